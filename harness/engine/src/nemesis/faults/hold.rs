//! Holds: the simulator stops one thread or one connection of a node, while the rest of the node goes on. That shows races
//! which a pause of the whole process cannot. The evidence is the simulator's word on what it has held, and for how long.

use super::*;
use crate::{system::Profile, words::duration_of};
use simulator::guest::{Hold, Sort};

pub(super) const FAMILY: Family = Family {
    name: "hold",
    summary: "hold one thread, one call or one connection of a node; needs --deterministic",
    kinds: &[&THREAD, &CALL, &CONNECTION],
};

const SKIP: Parameter = Parameter {
    name: "skip",
    summary: "the number of fitting calls that pass first",
    allowed: Domain::Count(0, 1_000_000),
    drawn: Domain::Count(0, 20),
};
const CALLS: [&str; 6] = ["sync", "write", "send", "receive", "open", "rename"];
const SORTS: [Sort; 6] = [Sort::Sync, Sort::Write, Sort::Send, Sort::Receive, Sort::Open, Sort::Rename];

const THREAD: FaultKind = FaultKind {
    name: "thread",
    summary: "the next thread that makes a system call stops before it",
    needs: Need::Simulator,
    parameters: &[SKIP],
    aims: Aims::Nodes(&[Leader, Leader, One]),
    processes: Processes::Held,
    purposes: &[(Any, 1.0)],
    traits: Traits { words: Words::Shown("held a thread of {nodes}"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Sort::Any)),
};

const CALL: FaultKind = FaultKind {
    name: "call",
    summary: "the next call of one sort waits, and its thread with it",
    parameters: &[
        Parameter::new("call", "the sort of the call", Domain::Words(&CALLS)),
        Parameter { drawn: Domain::Count(0, 1), ..SKIP },
    ],
    purposes: &[(Any, 2.0), (Slowing, 0.5)],
    traits: Traits {
        strikes: &[(2, Whom::It)],
        varies: Some(("call", Variation::Word)),
        words: Words::Shown("held a call of {nodes}"),
        ..Traits::NONE
    },
    inject: |context, planned, fault| {
        let position = CALLS.iter().position(|call| *call == planned.parameters.word("call"));
        Box::pin(inject(context, planned, fault, SORTS[position.unwrap_or_default()]))
    },
    ..THREAD
};

const CONNECTION: FaultKind = FaultKind {
    name: "connection",
    summary: "all that a node sends on one TCP connection to another one arrives only when the fault ends",
    needs: Need::SimulatedTcp,
    parameters: &[Parameter { drawn: Domain::Count(0, 3), ..SKIP }],
    purposes: &[(Any, 2.0), (Slowing, 0.5)],
    traits: Traits { strikes: &[(4, Whom::It)], words: Words::Shown("held a connection of {nodes}"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Sort::Connection)),
    ..THREAD
};

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault, sort: Sort) {
    let Some(Choice { planned, nodes, notes }) = context.choose_living(planned, fault).await else { return };
    let holds = Vec::from_iter(nodes.iter().map(|node| {
        let skip = planned.parameters.count(SKIP.name);
        // Without a server, the commands that begin later are the node.
        if !Profile::flags_of(context.cluster.system()).has_server {
            return Hold::begin_in_node(context.cluster.pid(node)?, sort, skip).ok();
        }
        let pids = context.cluster.pids(node);
        let pid = pids.get((planned.random as usize).checked_rem(pids.len())?)?;
        Hold::begin(*pid, sort, skip).ok()
    }));
    context.begin(fault, "under way");
    context.await_end(&planned, fault).await;
    let mut said = Vec::new();
    for (node, hold) in nodes.iter().zip(holds) {
        let Some((held, time)) = hold.and_then(Hold::end) else {
            said.push(match planned.parameters.count(SKIP.name) {
                0 => format!("{node} made no such call"),
                skip => format!("{node} made no such call beyond the {skip} to skip"),
            });
            continue;
        };
        if time >= NOTICEABLE {
            fault.evidence.effect = Effect::Installed;
        }
        fault.evidence.numbers.insert(format!("{node} held ms"), time.as_millis() as u64);
        said.push(format!("{node}: held {held} for {}", duration_of(time)));
    }
    (fault.healed, fault.evidence.note) = (Some(context.now()), [said, notes].concat().join("; "));
}
