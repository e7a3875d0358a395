//! Repeats the actions and the changes of members whose last try has failed. The nemesis carries them out, as in the workload.
//! Each is a fault, and may be meant to happen seldom, so one success is enough.

use crate::{
    history::{Effect, Fault, Processes},
    nemesis::{self, ACTION, Aim, Aims, Family, FaultKind, Need, PlannedFault, Sink},
    runner::{Clock, test_run::TestRun},
    seed,
    test::{Ability, Test},
    verdict::{Retry, RetryOutcome},
};
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// The planned length of a request, in ns. A request that no other fault hinders may take longer.
const LENGTH_NS: u64 = 200_000_000;
/// One try may outlast the time for recovery, and may only have made a program notice its broken connection.
const TRIES_MIN: u32 = 3;
/// The pause between two tries is this part of the time for recovery.
const PAUSE_PARTS: u32 = 50;

/// Spreads tries over the time for recovery. A control run needs a success at each, so that it cannot pass on data left over.
struct Tries {
    recovery: Duration,
    begun: Instant,
    count: u32,
    was_late: bool,
}

impl Tries {
    fn new(test: &Test) -> Tries {
        Tries { recovery: Duration::from_millis(test.recovery_ms), begun: Instant::now(), count: 0, was_late: false }
    }

    /// Waits until the next try, and returns whether there is one. The last one begins after the time for recovery.
    async fn next(&mut self) -> bool {
        if self.was_late && self.count >= TRIES_MIN {
            return false;
        }
        if self.count > 0 {
            sleep(self.recovery / PAUSE_PARTS).await;
        }
        self.count += 1;
        self.was_late = self.begun.elapsed() >= self.recovery;
        true
    }
}

/// Returns whether a fault is a change of the members that has begun, and was not undone.
pub(crate) fn is_open_change(fault: &Fault) -> bool {
    fault.processes() == Processes::Replaced && fault.started.is_some() && fault.healed.is_none()
}

fn has_worked(fault: &Fault) -> bool {
    fault.evidence.effect == Effect::Installed && fault.healed.is_some()
}

fn action_of(fault: &Fault) -> Option<&str> {
    fault.parameters.get(ACTION.name)?.as_str()
}

fn ability_of(fault: &Fault) -> Ability {
    let action = action_of(fault).map(str::to_owned);
    Ability::Request { nemesis: fault.nemesis.clone(), kind: fault.kind.clone(), action }
}

fn need_of_request(fault: &Fault) -> Option<Need> {
    Some(FaultKind::of(fault)?.needs).filter(|need| matches!(need, Need::Members | Need::Transfer | Need::Actions))
}

/// Returns the tries of each kind of request, in order. All changes of the members are one kind, because each adds a node and
/// removes one.
fn tries_by_kind(faults: &[Fault]) -> Vec<Vec<&Fault>> {
    let mut tries = BTreeMap::<_, Vec<_>>::new();
    let mut begun = Vec::from_iter(faults.iter().filter(|fault| fault.started.is_some()));
    begun.sort_by_key(|fault| fault.started);
    for fault in begun {
        if let Some(need) = need_of_request(fault) {
            tries.entry((need as u8, action_of(fault))).or_default().push(fault);
        }
    }
    tries.into_values().collect()
}

/// Returns why the success of the last try does not show that a request works as it did before the faults.
fn doubt(last: &Fault, tries: &[&Fault], faults: &[Fault]) -> Option<Retry> {
    let ability = ability_of(last);
    if faults.iter().any(|fault| need_of_request(fault).is_none() && fault.started > last.healed) {
        return Some(Retry::new(ability, RetryOutcome::NotRequested, ""));
    }
    let successes = tries.iter().filter(|it| has_worked(it) && action_of(it).is_some());
    let mut last_tries = successes.filter_map(|success| tries.iter().rfind(|it| it.nodes == success.nodes));
    let failure = last_tries.find(|it| !has_worked(it))?;
    let error = format!("at {}: {}", failure.nodes.join(", "), failure.evidence.note);
    Some(Retry::new(ability, RetryOutcome::WorkedElsewhere, error))
}

impl TestRun<'_> {
    pub(crate) async fn retry_requests(&self, faults: &[Fault], clock: Clock) -> Vec<Retry> {
        let is_healed = self.are_undone(faults);
        if !self.test.abilities_to_repeat.is_empty() {
            return self.repeat_requests(is_healed, clock).await;
        }
        let are_others_healed = self.are_undone(faults.iter().filter(|fault| !is_open_change(fault)));
        let mut retries = Vec::new();
        for tries in tries_by_kind(faults) {
            let Some(&fault) = tries.last() else { continue };
            if has_worked(fault) {
                retries.extend(doubt(fault, &tries, faults));
                continue;
            }
            let has_worked_before = tries.iter().any(|it| has_worked(it));
            // An action may work only once, and a system file may describe a change wrongly.
            let is_repeatable = action_of(fault).is_none() && (has_worked_before || self.test.system_file.is_none());
            let ability = ability_of(fault);
            let mut retry = Retry::new(ability, RetryOutcome::NotHealed, &fault.evidence.note);
            if is_open_change(fault) && self.test.leave_broken {
                continue;
            } else if is_open_change(fault) && are_others_healed {
                // The nemesis has repeated it for longer than the time for recovery, and without any other fault.
                retry.outcome = RetryOutcome::Failed;
            } else if !has_worked_before {
                continue;
            } else if is_healed {
                self.watchers.warn(format!("{} failed at its last try, so it is repeated at the end", retry.ability));
                self.request_until_success(&mut retry, clock).await;
            }
            if retry.outcome == RetryOutcome::Failed && !is_repeatable {
                retry.outcome = RetryOutcome::Suspect;
            }
            retries.push(retry);
        }
        retries
    }

    /// Makes the requests about which a control run has to decide.
    async fn repeat_requests(&self, is_healed: bool, clock: Clock) -> Vec<Retry> {
        let mut retries = Vec::new();
        for ability in self.test.abilities_to_repeat.iter().filter(|it| matches!(it, Ability::Request { .. })) {
            let outcome = if is_healed { RetryOutcome::Worked } else { RetryOutcome::NotHealed };
            let mut retry = Retry::new(ability.clone(), outcome, "");
            let mut tries = Tries::new(self.test);
            while retry.outcome == RetryOutcome::Worked && tries.next().await {
                self.request_until_success(&mut retry, clock).await;
            }
            if retry.outcome == RetryOutcome::Failed {
                retry.outcome = RetryOutcome::NotRepeatable;
            }
            retries.push(retry);
        }
        retries
    }

    async fn request_until_success(&self, retry: &mut Retry, clock: Clock) {
        retry.outcome = RetryOutcome::NotTried;
        let mut tries = Tries::new(self.test);
        while !self.is_interrupted()
            && tries.next().await
            && let Some(planned) = self.plan_request(&retry.ability, tries.count, clock.now())
        {
            let faults =
                nemesis::run(vec![planned], self.cluster, clock.instant(0), self.interrupt.clone(), &Unrecorded).await;
            let Some(fault) = faults.iter().find(|fault| fault.started.is_some()) else { continue };
            if has_worked(fault) {
                retry.outcome = RetryOutcome::Worked;
                return;
            }
            retry.outcome = RetryOutcome::Failed;
            retry.error.clone_from(&fault.evidence.note);
            if is_open_change(fault) {
                return;
            }
        }
    }

    /// Each try draws its node anew, because only some nodes may take the request.
    fn plan_request(&self, ability: &Ability, number: u32, start_ns: u64) -> Option<PlannedFault> {
        let Ability::Request { nemesis, kind, action } = ability else { return None };
        let kind = Family::find(nemesis)?.kinds.iter().find(|it| it.name == kind)?;
        let aim = match (action, kind.aims) {
            (None, Aims::Nodes([target, ..])) => Aim::Nodes(*target),
            // An action has a target of its own.
            _ => Aim::Named,
        };
        let random = seed::derive(self.test.seed, &format!("retry/{number}"));
        let mut planned = PlannedFault {
            start_ns,
            end_ns: start_ns + LENGTH_NS,
            ..PlannedFault::drawn(kind, aim, random, self.test)
        };
        if let Some(action) = action {
            planned.parameters.set_name(ACTION.name, action);
        }
        Some(planned)
    }
}

/// A replay makes these requests by itself, so they must not enter the schedule.
struct Unrecorded;

impl Sink for Unrecorded {
    fn started(&self, _fault: &Fault) {}

    fn healed(&self, _fault: &Fault) {}
}
