//! Runs the commands that check the system after the faults.
//!
//! Ready nodes need not serve yet. So a check that fails only with expected errors is repeated for the time for recovery. After
//! that the system is late, but the check goes on for a while, because it may still find wrong data. Without faults, the system
//! gets the same time to finish its work, and the next failure is a violation.

use super::{CommandRunner, unless};
use crate::{
    history::{EventType, ProcessId},
    lock,
    runner::Clients,
    span::Span,
    system::Endings,
    test::CommandKind::{self, Anytime, Eventually, Finally},
    verdict::{Retry, RetryOutcome},
};
use std::{io, sync::atomic::Ordering::Relaxed, time::Duration};

/// The pause before a check is repeated is this part of the time for recovery.
const PAUSE_PARTS: u32 = 10;
/// A check is given up after so many times the time for recovery.
const OVERTIME: u32 = 4;

impl<'a> CommandRunner<'a> {
    /// Returns the commands of these kinds that a run has at its end.
    pub(super) fn endings(&self, kinds: &[CommandKind]) -> Vec<&'a str> {
        let seed = self.cluster.activity.branch_seed.get().copied().unwrap_or(self.cluster.test().seed);
        match self.rules.endings {
            Endings::One => Vec::from_iter(self.commands.one_of(kinds, seed)),
            Endings::All => kinds.iter().flat_map(|kind| self.commands.of(&[*kind])).collect(),
        }
    }

    pub(super) fn last_checks(&self) -> Vec<&'a str> {
        let has_unfinished = lock(&self.state).has_unfinished;
        self.endings(if has_unfinished { &[Eventually] } else { &[Finally, Eventually] })
    }

    /// Returns the commands that run after the faults.
    pub(super) fn last_commands(&self) -> Vec<&'a str> {
        let mut checks = if self.has_last_checks() { self.last_checks() } else { Vec::new() };
        if self.cluster.activity.are_commands_stopped.load(Relaxed) {
            checks.splice(0..0, self.commands.of(&[Anytime]));
        }
        self.with_creation(checks)
    }

    /// Returns whether a command is a last check that may have begun before the system has recovered. Without a server,
    /// nothing recovers with time.
    pub(super) fn may_check_too_early(&self, name: &str) -> bool {
        if !CommandKind::is(name, &[Finally, Eventually]) || !self.cluster.profile().has_server {
            return false;
        }
        let state = lock(&self.state);
        !state.is_walking && !state.tries.is_last_start
    }

    /// Runs commands one by one at the healed nodes. Returns false if one of them did not end in time.
    pub(super) async fn run_each(
        &self,
        names: &[&str],
        clients: &Clients,
        process: &mut ProcessId,
        healed: &[String],
    ) -> io::Result<bool> {
        for &name in names {
            let place = &self.places[name];
            let copies = if place.is_on_node && self.rules.endings == Endings::All { usize::MAX } else { 1 };
            for node in place.nodes.iter().filter(|node| healed.contains(node)).take(copies) {
                if !self.run_until_served(name, node, clients, process).await? {
                    return Ok(false);
                }
                if *self.interrupt.borrow() {
                    return Ok(true);
                }
            }
        }
        Ok(true)
    }

    /// Returns false if the command did not end in time.
    async fn run_until_served(
        &self,
        name: &str,
        node: &str,
        clients: &Clients,
        process: &mut ProcessId,
    ) -> io::Result<bool> {
        let recovery = Duration::from_millis(self.cluster.test().recovery_ms);
        let (first_start, mut late, mut repeated) = (self.cluster.now(), None, None);
        while let Some(started) = self.start(name, node)? {
            let (ability, begun) = (started.ability(None), self.cluster.now());
            let waited = begun - first_start;
            lock(&self.state).tries.is_last_start = repeated.is_some() && waited >= recovery && !self.has_had_faults();
            let cut = Box::pin(unless(self.interrupt, self.timeout()));
            let event = self.perform(clients, *process, started, cut).await?;
            lock(&self.state).tries.is_last_start = false;
            if event.kind == EventType::Ok && self.may_check_too_early(name) {
                let took = self.cluster.now() - begun;
                let is_slow = took > recovery && late.is_none() && self.has_had_faults();
                let seconds = Span(Duration::from_secs(took.as_secs()));
                let slow = is_slow.then(|| Retry::new(ability.clone(), RetryOutcome::Waited, seconds.to_string()));
                let tries = &mut lock(&self.state).tries;
                tries.unserved_checks.extend(repeated.take().filter(|_| late.is_none()).into_iter().chain(slow));
                tries.passed_checks.push(ability);
                break;
            }
            if event.kind != EventType::Info {
                break;
            }
            if self.cluster.now() - begun >= self.rules.timeout {
                return Ok(false);
            }
            *process += 1;
            let Some(error) = lock(&self.state).tries.error_of_check.take() else { break };
            if *self.interrupt.borrow() {
                break;
            }
            repeated.get_or_insert_with(|| Retry::new(ability.clone(), RetryOutcome::Repeated, &error));
            if waited >= recovery && late.is_none() {
                late = Some(Retry { time: Some(event.time), ..Retry::new(ability, RetryOutcome::Failed, error) });
            }
            if waited >= OVERTIME * recovery {
                break;
            }
            self.cluster.sleep(if late.is_some() { recovery } else { recovery / PAUSE_PARTS }).await;
        }
        lock(&self.state).tries.unserved_checks.extend(late);
        Ok(true)
    }
}
