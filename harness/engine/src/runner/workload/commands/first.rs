//! The command `first_`, which creates the store. It runs before the faults, unless the system's file says that it can bear
//! them. Then it is the first command of the workload, and runs again until it has succeeded.

use super::CommandRunner;
use crate::{history::Process, lock, runner::Clients, test::CommandKind::First};
use serde_json::Value;
use std::io;

impl<'a> CommandRunner<'a> {
    /// Returns the one of the commands `first_` that this run has.
    pub(super) fn first(&self) -> Option<&'a str> {
        self.commands.one_of(&[First], self.cluster.test().seed)
    }

    /// Returns that command if it runs under faults, and has not succeeded yet.
    pub(super) fn unfinished_first(&self) -> Option<&'a str> {
        self.first().filter(|_| lock(&self.state).is_creating)
    }

    /// Returns these checks. If the store is not complete, they are followed by its creation, and then run again.
    pub(super) fn with_creation(&self, checks: Vec<&'a str>) -> Vec<&'a str> {
        match self.unfinished_first() {
            Some(first) => [&checks[..], &[first], &checks].concat(),
            None => checks,
        }
    }

    /// Runs it before the workload, if that is its place. Returns why the workload cannot begin, if it cannot.
    pub(super) async fn run_first(&self) -> io::Result<Option<String>> {
        let Some(name) = self.first() else { return Ok(None) };
        if self.cluster.system().spec().has_faults_in_first {
            lock(&self.state).is_creating = true;
            self.points.note_creation(true);
            self.cluster.settle_disks();
            return Ok(None);
        }
        let node = &self.places[name].nodes[0];
        let Some(started) = self.start(name, node)? else {
            return Ok(Some(format!("{name} did not run, because {node} is down")));
        };
        let finished = started.end(self.timeout()).await?;
        let obstacle = finished.completion.error.as_ref().map(|error| format!("{name} did not succeed: {error}"));
        lock(&self.state).first = Some((name.to_owned(), finished));
        self.cluster.settle_disks();
        Ok(obstacle)
    }

    /// Enters a command that has run before the workload at the beginning of the history.
    pub(super) fn record_first(&self, clients: &Clients) -> io::Result<()> {
        let Some((name, finished)) = lock(&self.state).first.take() else { return Ok(()) };
        let invocation = clients.history.invoke(Process::Client(0), &name, Value::Null)?;
        self.complete(clients, &invocation, &self.places[&name].nodes[0], finished).map(drop)
    }
}
