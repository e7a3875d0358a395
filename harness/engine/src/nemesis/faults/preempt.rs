//! Preemptions: the simulator pauses single threads between their system calls, at breakpoints in the system's own code. That
//! shows races in memory. The evidence is the simulator's count of the pauses.

use super::*;
use crate::{
    nemesis::pauses::{EVERY, LONGEST, MOST, OVERLAPS, PART, PART_MAX, PAUSES, PLACE, PLACES, SKIP, SORTS, UNLIMITED},
    words::{count, duration_of, plural},
};
use simulator::guest::{Places, Preemption, PreemptionPlan, PreemptionTotals};

const SORTS_OF_PLACES: [Places; 3] = [Places::Functions, Places::Atomics, Places::Blocks];

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "preempt",
    summary: "pause threads inside of their code, between system calls; needs --deterministic",
    needs: Need::Simulator,
    parameters: &[
        Parameter::new(PLACES, "the instructions before which a thread may pause", Domain::Words(&SORTS)),
        Parameter {
            name: EVERY,
            summary: "the number of system calls for each pause",
            allowed: Domain::Count(1, 1_000_000),
            drawn: Domain::Count(32, 2),
        },
        Parameter {
            name: LONGEST,
            summary: "the length of the longest pause",
            allowed: Domain::Time(Duration::from_micros(1), Duration::from_secs(10)),
            drawn: Domain::Time(Duration::from_millis(4), Duration::from_millis(32)),
        },
        Parameter::new(PLACE, "the only place, as `explain` names it", Domain::Name),
        Parameter {
            name: SKIP,
            summary: "the number of pauses that are left out first",
            allowed: Domain::Count(0, UNLIMITED),
            drawn: Domain::Count(0, 0),
        },
        Parameter {
            name: MOST,
            summary: "the greatest number of pauses",
            allowed: Domain::Count(0, UNLIMITED),
            drawn: Domain::Count(UNLIMITED, UNLIMITED),
        },
        Parameter {
            name: PART,
            summary: "the part of the places: 1 has all, and 2n and 2n + 1 are the halves of n",
            allowed: Domain::Count(1, PART_MAX),
            drawn: Domain::Count(1, 1),
        },
    ],
    aims: Aims::Nodes(&[All, Leader, One]),
    processes: Processes::Held,
    purposes: &[(Any, 1.0)],
    traits: Traits { is_inside_code: true, words: Words::Shown("paused threads of {nodes}"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let Some(Choice { planned, nodes, notes }) = context.choose_living(planned, fault).await else { return };
    let parameters = &planned.parameters;
    let sort = SORTS.iter().position(|name| *name == parameters.word(PLACES));
    let plan = PreemptionPlan {
        label: fault.id,
        seed: planned.random,
        nodes: nodes.iter().filter_map(|node| Some((node.clone(), context.cluster.pid(node)?))).collect(),
        places: SORTS_OF_PLACES[sort.unwrap_or_default()],
        place: parameters.name(PLACE).map(str::to_owned),
        part: parameters.count(PART),
        calls_per_pause: parameters.count(EVERY),
        longest: parameters.time(LONGEST),
        skipped: parameters.count(SKIP),
        most: Some(parameters.count(MOST)).filter(|most| *most < UNLIMITED),
    };
    let preemption = match Preemption::begin(plan) {
        Ok(preemption) => preemption,
        Err(error) => {
            fault.evidence.note = format!("the simulator has refused it: {error}");
            return;
        }
    };
    context.begin(fault, "under way");
    context.await_end(&planned, fault).await;
    let totals = preemption.end().unwrap_or_default();
    fault.healed = Some(context.now());
    if totals.pauses > 0 {
        fault.evidence.effect = Effect::Installed;
    }
    fault.evidence.numbers.insert(PAUSES.to_owned(), totals.pauses);
    fault.evidence.numbers.insert(OVERLAPS.to_owned(), totals.overlaps);
    fault.evidence.note = [vec![describe(totals)], notes].concat().join("; ");
}

fn describe(PreemptionTotals { places, reached, pauses, paused, .. }: PreemptionTotals) -> String {
    if places == 0 {
        return "no process that shares memory has such a place in compiled code of the system".to_owned();
    }
    let pauses = plural(pauses, "pause", "pauses");
    format!("{pauses} of {} in all; {} of {} places ran", duration_of(paused), count(reached), count(places))
}
