//! Repeated restarts: of one node after the other, as in a rolling upgrade, or of the same nodes in a loop, as a
//! supervisor does with a process that keeps crashing. Each restart is a kill and a start with the existing data. The
//! evidence is that of kills: the wait statuses, and the answers of new processes. The fault is undone when the last
//! restart is complete.

use super::{
    kill::{Return, bring_back},
    *,
};
use std::os::unix::process::ExitStatusExt;

const MS: Duration = Duration::from_millis(1);

const PAUSES: &[Parameter] = &[
    Parameter {
        name: "down",
        summary: "the time until the node is started again",
        allowed: Domain::Time(MS, Duration::from_secs(3600)),
        drawn: Domain::Time(Duration::from_millis(10), Duration::from_millis(500)),
    },
    Parameter {
        name: "up",
        summary: "the time from its first answer to the next kill",
        allowed: Domain::Time(MS, Duration::from_secs(3600)),
        drawn: Domain::Time(Duration::from_millis(10), Duration::from_millis(1000)),
    },
];

pub(super) const FAMILY: Family = Family {
    name: "restart",
    summary: "restart nodes one after the other, or the same nodes again and again",
    kinds: &[&ROLLING, &CRASH_LOOP],
};

const ROLLING: FaultKind = FaultKind {
    name: "rolling-restart",
    summary: "restart one node after the other, again and again; each only after the previous node answers again",
    needs: Need::Processes,
    parameters: PAUSES,
    aims: Aims::Nodes(&[All]),
    processes: Processes::Restarted,
    purposes: &[(Any, 1.0)],
    traits: Traits { cause: Some(kill::FAMILY.name), words: Words::Shown("restarted {nodes}"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, true)),
};

const CRASH_LOOP: FaultKind = FaultKind {
    name: "crash-loop",
    summary: "kill nodes again soon after each restart",
    aims: Aims::Nodes(&[Leader, One, Minority]),
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, false)),
    ..ROLLING
};

/// The outcome of the restarts of some nodes.
#[derive(Default)]
struct Tally {
    killed: u64,
    answering: u64,
    notes: Vec<String>,
    has_failed: bool,
}

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault, is_in_turn: bool) {
    let mut tally = Tally::default();
    let is_alive = |node: &str| !context.reservations.is_held(node, Reservation::Killed);
    let nodes = context.choose(is_alive, planned, fault, &mut tally.notes).await;
    if nodes.is_empty() {
        fault.evidence.note = "every node was dead already, or about to die of another fault".to_owned();
        return;
    }
    // Which of the nodes are down changes all the time, so `nodes_down` stays empty. No service is then demanded of any
    // of the chosen nodes.
    context.begin(fault, "under way");
    if is_in_turn {
        tally.add(restart_in_turn(context, planned, &nodes).await);
    } else {
        let loops = nodes.iter().map(|node| restart_in_turn(context, planned, std::slice::from_ref(node)));
        join_all(loops).await.into_iter().for_each(|one| tally.add(one));
    }

    fault.healed = (!tally.has_failed).then(|| context.now());
    let numbers = &mut fault.evidence.numbers;
    numbers.insert("processes_killed".to_owned(), tally.killed);
    numbers.insert("answering_again".to_owned(), tally.answering);
    fault.evidence.effect = if tally.killed > 0 { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.note = format!("{} processes killed by SIGKILL, {} answering again", tally.killed, tally.answering);
    tally.notes.sort();
    tally.notes.dedup();
    tally.notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Restarts the nodes one after the other until the time is over. A restart that has begun is completed, so that no
/// node stays down.
async fn restart_in_turn(context: &NemesisContext<'_>, planned: &PlannedFault, nodes: &[String]) -> Tally {
    let cluster = context.cluster;
    let (down, up) = (planned.parameters.time("down"), planned.parameters.time("up"));
    let mut tally = Tally::default();
    for node in nodes.iter().cycle() {
        // A node that another fault keeps down is skipped until its next turn.
        if context.lives(node) {
            context.reservations.take(node, Reservation::Killed);
            match cluster.kill(node).await {
                Ok(ended) if ended.status.signal() == Some(9) => tally.killed += 1,
                Ok(ended) => tally.notes.push(format!("{node} ended by itself at that moment ({})", ended.status)),
                Err(error) => tally.notes.push(error.to_string()),
            }
            context.pass(planned, down).await;
            match bring_back(context, node).await {
                Return::Answering { .. } => tally.answering += 1,
                Return::Held(why) => tally.notes.push(why),
                Return::Left(why) | Return::Failed(why) => {
                    tally.has_failed = true;
                    tally.notes.push(why);
                    return tally;
                }
            }
        }
        if !context.pass(planned, up).await {
            return tally;
        }
    }
    tally
}

impl Tally {
    fn add(&mut self, other: Tally) {
        self.killed += other.killed;
        self.answering += other.answering;
        self.notes.extend(other.notes);
        self.has_failed |= other.has_failed;
    }
}
