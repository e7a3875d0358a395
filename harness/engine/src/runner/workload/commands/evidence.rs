//! Decides which faults and commands count as tested.

use crate::{
    checker::{Situation, SituationKind},
    history::{Effect, Fault, Operation, Outcome},
    nemesis::FaultKind,
    runner::workload::actors::CommandEnds,
    test::{CommandKind, Commands},
};

/// Takes back the evidence of faults that no command can have felt.
pub fn discount_idle_faults(faults: &mut [Fault], operations: &[Operation], ends: &CommandEnds, has_server: bool) {
    for fault in faults.iter_mut().filter(|fault| fault.evidence.effect == Effect::Installed) {
        let (from, to) = (fault.started.unwrap_or_default(), fault.healed.unwrap_or(u64::MAX));
        let is_setup = |it: &Operation| it.outcome == Outcome::Ok && CommandKind::is(&it.f, &[CommandKind::First]);
        let mut later = operations.iter().filter(|it| it.last_time() >= from && !is_setup(it));
        // A server or a disk keeps the harm for later commands.
        let lasts = has_server || FaultKind::of(fault).is_some_and(|kind| kind.traits.loses_unsynced);
        let note = if !lasts && !later.clone().any(|it| it.call_time <= to) {
            "no command ran at that time"
        } else if !later.any(|it| it.outcome != Outcome::Info || has_expected_error(it, ends)) {
            "no command ended by itself after it"
        } else {
            continue;
        };
        fault.evidence.effect = Effect::Indeterminate;
        fault.evidence.note = format!("{note}; {}", fault.evidence.note);
    }
}

pub fn has_expected_error(command: &Operation, ends: &CommandEnds) -> bool {
    ends.get(&command.call).is_some_and(|end| end.facts.is_expected())
}

pub fn situations(commands: &Commands, operations: &[Operation]) -> Vec<Situation> {
    let situation = |name: &String| Situation {
        name: SituationKind::Command(name).name(),
        summary: "it succeeded".to_owned(),
        count: operations.iter().filter(|it| *it.f == **name && it.outcome == Outcome::Ok).count() as u64,
    };
    commands.names.iter().map(situation).collect()
}
