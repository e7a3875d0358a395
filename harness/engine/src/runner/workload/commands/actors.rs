//! Commands as the actors of a run.

use super::{
    CommandRunner, evidence, exits,
    load::{CommandLoad, unused_process},
};
use crate::{
    checker::{self, Record, Remark, Situation},
    future::BoxFuture,
    generator::Generator,
    history::{Fault, Operation, ProcessId},
    lock,
    runner::{
        Clients, RunError,
        recovery::measure::Load,
        workload::actors::{
            ActorKind, Actors, CommandEnds, Core, Ending, NewClient, Resumption, Setting, Unfinished, Work,
        },
    },
    test::{Ability, CommandKind, Commands, Test},
    verdict::{Gap, Harm, Judged, Retry, RetryOutcome, Topic, Trouble},
};
use std::{collections::BTreeSet, io, mem, sync::atomic::Ordering::Relaxed, time::Duration};
use whitewater_model::labels::NodeLabels;

impl ActorKind for Commands {
    fn create<'a>(&'a self, setting: Setting<'a>) -> Result<Box<dyn Actors + 'a>, RunError> {
        match CommandRunner::new(self, setting) {
            Ok(runner) => Ok(Box::new(runner)),
            Err(error) => Err(RunError::Io { path: setting.run.commands(), error }),
        }
    }

    fn awaits_setup(&self) -> bool {
        true
    }

    fn shows_service(&self) -> bool {
        // Only a command knows whether the system has served it.
        false
    }

    fn rate(&self, _test: &Test) -> Option<f64> {
        None
    }

    fn has_latency(&self, function: &str) -> bool {
        // Such a command runs before the history begins.
        !CommandKind::is(function, &[CommandKind::First])
    }

    fn discount_faults(&self, faults: &mut [Fault], operations: &[Operation], ends: &CommandEnds, has_server: bool) {
        evidence::discount_idle_faults(faults, operations, ends, has_server);
    }

    fn failures(&self, record: &Record, ends: &CommandEnds, test: &Test) -> Option<Judged> {
        Some(exits::failures(record, ends, &NodeLabels::of(test)))
    }

    fn coverage(&self, record: &Record) -> Vec<Situation> {
        checker::protocol_coverage(record).into_iter().chain(evidence::situations(self, &record.operations)).collect()
    }

    fn gaps(&self, record: &Record, ends: &CommandEnds, _remarks: Vec<Remark>) -> Vec<Gap> {
        // The checkers give no remarks after a violation. But a search may accept the failure of one command, and then it
        // still matters what the others have tested.
        exits::gaps(self, record, ends)
    }
}

impl Actors for CommandRunner<'_> {
    fn serve(&self) -> BoxFuture<'_, !> {
        Box::pin(self.grant_quiet())
    }

    fn prepare<'a>(&'a self, _new_client: &'a NewClient<'a>) -> BoxFuture<'a, Result<Option<String>, RunError>> {
        Box::pin(async { self.run_first().await.map_err(|error| self.run_error(error)) })
    }

    fn begin(&self, clients: &Clients) -> io::Result<()> {
        self.record_first(clients)
    }

    fn work<'a>(&'a self, mut work: Work<'a>) -> BoxFuture<'a, io::Result<(Box<dyn Generator>, ProcessId)>> {
        Box::pin(async move {
            let next_process = self.run_drivers(&mut work, 0).await?;
            Ok((work.generator, next_process))
        })
    }

    fn resume<'a>(&'a self, resumption: Resumption<'a>) -> Result<Option<Box<dyn Load + 'a>>, RunError> {
        let Resumption { clients, calm, generator, .. } = resumption;
        Ok(Some(Box::new(CommandLoad { runner: self, clients, calm, generator: Some(generator).into() })))
    }

    fn finish<'a>(&'a self, ending: Ending<'a>) -> BoxFuture<'a, Result<Unfinished, RunError>> {
        let Ending { clients, next_process, core, has_recovered, .. } = ending;
        Box::pin(async move {
            if !has_recovered || *self.interrupt.borrow() {
                return Ok(Unfinished::default());
            }
            let (mut process, last, begun) = (next_process, self.last_commands(), self.cluster.now());
            self.run_each(&last, clients, &mut process, &core.names).await.map_err(|error| self.run_error(error))?;
            let Unfinished { failures, retries, passed, .. } = self.shortfalls_of_checks();
            let has_recovered = failures.is_empty() && retries.iter().all(|it| it.outcome != RetryOutcome::Failed);
            let checks = if self.has_last_checks() { self.cluster.now() - begun } else { Duration::ZERO };
            let is_postponed = self.are_checks_postponed.load(Relaxed);
            let gaps = if is_postponed { Vec::new() } else { Vec::from_iter(self.await_children().await) };
            if let Some(walk) = self.cluster.test().walk.as_ref().filter(|_| has_recovered) {
                self.walk(walk, clients, &mut process).await.map_err(|error| self.run_error(error))?;
            }
            Ok(Unfinished { failures, retries, passed, gaps, checks })
        })
    }

    fn check_last<'a>(&'a self, clients: &'a Clients, core: &'a Core) -> BoxFuture<'a, Result<Unfinished, RunError>> {
        Box::pin(async move {
            let checks = self.last_checks();
            if !self.are_checks_postponed.swap(false, Relaxed) || checks.is_empty() {
                return Ok(Unfinished::default());
            }
            self.is_resumed.store(false, Relaxed);
            let process = &mut unused_process(clients);
            self.run_each(&checks, clients, process, &core.names).await.map_err(|error| self.run_error(error))?;
            Ok(Unfinished { gaps: Vec::from_iter(self.await_children().await), ..self.shortfalls_of_checks() })
        })
    }

    fn confirm<'a>(&'a self, check: &'a Ability, has_failed: bool) -> BoxFuture<'a, Result<Option<Retry>, RunError>> {
        Box::pin(async move { self.confirm_check(check, has_failed).await.map_err(|error| self.run_error(error)) })
    }

    fn troubles(&self) -> Vec<Trouble> {
        lock(&self.state).refusals.iter().map(|sentence| Trouble::of_harness(Harm::Nothing, sentence)).collect()
    }

    fn gaps(&self) -> Vec<Gap> {
        let remark = |topic: &Topic| Gap::skipped(topic.clone(), "");
        let state = lock(&self.state);
        let layouts = self.cluster.test().conventions().layouts;
        let all = BTreeSet::from_iter(layouts.containers.values().flat_map(|it| it.templates.keys().cloned()));
        let has_others = all.len() > 1 && layouts.template(&self.commands.folder).next().is_some();
        let of_templates = has_others.then(|| Topic::OneTemplate { templates: Vec::from_iter(all) });
        state
            .omissions
            .iter()
            .chain(&of_templates)
            .map(remark)
            .chain(state.suites.gaps())
            .chain(state.tries.gaps())
            .collect()
    }

    fn ends(&self) -> CommandEnds {
        lock(&self.state).ends.clone()
    }
}

impl CommandRunner<'_> {
    fn shortfalls_of_checks(&self) -> Unfinished {
        let mut state = lock(&self.state);
        let retries = mem::take(&mut state.tries.unserved_checks);
        let passed = mem::take(&mut state.tries.passed_checks);
        Unfinished { failures: exits::hangs(&state.ends), retries, passed, ..Unfinished::default() }
    }

    fn run_error(&self, error: io::Error) -> RunError {
        RunError::Io { path: self.folder.clone(), error }
    }
}
