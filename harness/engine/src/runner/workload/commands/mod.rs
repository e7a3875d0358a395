//! Runs the files of [`Test::commands`](crate::test::Test::commands) in place of clients. Each start is an operation: `ok`
//! after the exit code 0, `info` if a rule of the verdict excuses another end or if the command hangs, and `fail` otherwise.

mod actors;
mod checks;
mod closing;
mod confirmation;
mod console;
mod ending;
mod errors;
mod evidence;
mod exits;
mod first;
mod junit;
mod load;
mod outcomes;
mod place;
mod process;
mod quiet;
mod script;
mod suite;
mod tries;
mod usual;
mod walk;

pub use exits::{check_commands, remarks_on_commands};

use super::{
    actors::{CommandEnds, Setting, Work},
    clients::told,
};
use crate::{
    cluster::Cluster,
    future::BoxFuture,
    generator::Next,
    history::{Event, EventType, Outcome, Process, ProcessId},
    lock,
    points::Recorder,
    runner::Clients,
    seed,
    system::CommandRules,
    test::{
        CommandKind::{self, Finally, First, Singleton},
        Commands,
    },
    verdict::{End, Gap, Topic},
    world::ProcessState,
};
use ending::{Cut, Finished};
use futures_util::{StreamExt as _, stream::FuturesUnordered};
use place::Place;
use process::Started;
use rand::seq::IndexedRandom;
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::PathBuf,
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{
    sync::{Notify, watch},
    time::{sleep, sleep_until},
};

/// How often to look for a node that runs, and for a request.
const POLL: Duration = Duration::from_millis(20);
/// A filter of a command's output may still have assertions to write.
const CHILDREN_WAIT: Duration = Duration::from_secs(2);

struct CommandRunner<'a> {
    commands: &'a Commands,
    cluster: &'a Cluster,
    interrupt: &'a watch::Receiver<bool>,
    points: &'a Recorder,
    rules: CommandRules,
    /// The folder for output, requests and the notes of the commands.
    folder: PathBuf,
    /// The folder that all commands of a run share, and that no fault touches.
    notes: PathBuf,
    /// The place of each command, by its name.
    places: BTreeMap<String, Place>,
    /// Whether the drivers have begun again after the final checks.
    is_resumed: AtomicBool,
    /// Whether the last checks are still to come, because the load goes first.
    are_checks_postponed: AtomicBool,
    /// Tells the measure of recovery of each command that has ended since then.
    has_ended: Notify,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    starts: u64,
    /// The result of the command `first_`, until there is a history.
    first: Option<(String, Finished)>,
    /// Whether a command `first_` that runs under faults has yet to succeed.
    is_creating: bool,
    ends: CommandEnds,
    has_failed: bool,
    /// The names of the commands that have succeeded.
    succeeded: BTreeSet<String>,
    /// Those that have done so while no fault was in force. An endless driver may end only because of an error.
    succeeded_calmly: BTreeSet<String>,
    tries: tries::Tries,
    suites: suite::Suites,
    has_driven: bool,
    /// Whether a disk has a crash state of a walk.
    is_walking: bool,
    /// Whether a command did not end by itself.
    has_unfinished: bool,
    /// A sentence for each command that has failed after a call that only the served disk refuses.
    refusals: BTreeSet<String>,
    /// The tools that a script has not found, and other parts of the commands' work that were left out.
    omissions: BTreeSet<Topic>,
    /// The process groups of commands that have left processes behind.
    left_behind: Vec<process::Group>,
}

impl<'a> CommandRunner<'a> {
    fn new(commands: &'a Commands, setting: Setting<'a>) -> io::Result<CommandRunner<'a>> {
        let Setting { cluster, run, interrupt, points, .. } = setting;
        let rules = cluster.system().spec().command_rules.clone();
        let places = place::places(commands, cluster);
        let (folder, notes) = (run.commands(), run.notes());
        fs::create_dir_all(&notes)?;
        quiet::install(&folder)?;
        Ok(CommandRunner {
            commands,
            cluster,
            interrupt,
            points,
            rules,
            folder,
            notes,
            places,
            is_resumed: AtomicBool::new(false),
            are_checks_postponed: AtomicBool::new(cluster.test().postpones_last_checks),
            has_ended: Notify::new(),
            state: Mutex::default(),
        })
    }

    async fn timeout(&self) -> Cut {
        sleep(self.rules.timeout).await;
        Cut::Timeout(self.rules.timeout)
    }

    fn complete(&self, clients: &Clients, invocation: &Event, node: &str, finished: Finished) -> io::Result<Event> {
        let name = invocation.f.as_str();
        let Finished { pid, completion, failure, is_unfinished } = finished;
        clients.counts.add(completion.outcome);
        let mut state = lock(&self.state);
        let has_run_through =
            completion.outcome == Outcome::Ok || failure.as_ref().is_some_and(|(_, facts)| facts.is_expected());
        state.has_driven |= has_run_through && CommandKind::is(name, CommandKind::DRIVERS);
        if completion.outcome == Outcome::Ok {
            state.succeeded.insert(name.to_owned());
            state.succeeded_calmly.extend((*self.cluster.activity.faults.borrow() == 0).then(|| name.to_owned()));
        }
        state.has_unfinished |= is_unfinished;
        if completion.outcome == Outcome::Ok && CommandKind::is(name, &[First]) {
            state.is_creating = false;
            self.points.note_creation(false);
        }
        let node = self.places[name].is_on_node.then(|| node.to_owned());
        let event = clients.history.complete(invocation.process, name, completion, node.clone())?;
        if let Some((status, facts)) = failure {
            let end = End { node, command: Some(name.to_owned()), process: pid, time: event.time, status, facts };
            state.ends.insert(invocation.index, end);
        }
        if event.kind == EventType::Fail {
            state.has_failed = true;
            // The failure has to be in the file, whatever happens to the run.
            clients.history.flush()?;
        }
        Ok(event)
    }

    async fn perform(
        &self,
        clients: &Clients,
        process: ProcessId,
        started: Started<'_>,
        cut: BoxFuture<'_, Cut>,
    ) -> io::Result<Event> {
        let invocation = clients.history.invoke(Process::Client(process), &started.name, Value::Null)?;
        self.complete(clients, &invocation, started.node, started.end(cut).await?)
    }

    /// Starts commands until the time `end` or until `stop` is true, and then calls `heal`. The commands that still run
    /// get some time after `healed`, unless `abort` is true. The processes begin at `first_process`. Returns the next one.
    async fn run_drivers(&self, work: &mut Work<'_>, first_process: ProcessId) -> io::Result<ProcessId> {
        let Work { clients, ref mut generator, end, stop, heal, healed, abort } = *work;
        let (clock, is_over) = (clients.clock, watch::Sender::new(false));
        let (over, mut rng) = (&is_over.subscribe(), seed::rng(self.cluster.test().seed, "nodes of commands"));
        let (mut idle, mut running) =
            (Vec::from_iter((first_process..first_process + clients.concurrency).rev()), FuturesUnordered::new());
        let (mut due, mut next_process) = (None, first_process + clients.concurrency);
        while !*stop.borrow() && clock.now() < end {
            let mut wake = clock.now() + POLL.as_nanos() as u64;
            let first = self.unfinished_first();
            if first.is_some() {
                due = first.filter(|_| running.is_empty()).map(Into::into);
            } else {
                self.cluster.activity.end_of_setup.get_or_init(|| self.cluster.now());
            }
            match idle
                .last()
                .filter(|_| due.is_none() && first.is_none())
                .map(|process| generator.next(clock.now(), *process))
            {
                Some(Next::Invoke(command)) => due = Some(command.f),
                Some(Next::Wait(until)) => wake = until.min(end),
                Some(Next::Done) => break,
                None => {}
            }
            if let Some(name) = &due
                && !self.cluster.activity.are_commands_stopped.load(Relaxed)
                && let Some(node) = self.open_nodes(&self.places[name]).choose(&mut rng)
                && let Some(started) = self.start(name, node)?
            {
                let is_singleton = CommandKind::is(name, &[Singleton]);
                let (has_to_end, name) = (started.has_to_end(), started.name.clone());
                let patience = async move {
                    tokio::join!(told(over), told(healed));
                    self.patience(&name, is_singleton || has_to_end()).await
                };
                let process = idle.pop().expect("the command was drawn for an idle process");
                running.push(self.perform(clients, process, started, Box::pin(unless(abort, patience))));
                (due, wake) = (None, 0);
            }
            tokio::select! {
                biased;
                Some(event) = running.next() => {
                    let event = event?;
                    match first {
                        // No driver can work without its store.
                        Some(_) if event.kind == EventType::Fail => break,
                        Some(_) => {}
                        None => generator.complete(&event),
                    }
                    let Process::Client(process) = event.process else { continue };
                    let is_lost = event.kind == EventType::Info;
                    idle.push(process + if is_lost { clients.concurrency } else { 0 });
                    next_process = next_process.max(process + 2 * clients.concurrency);
                    if self.is_resumed.load(Relaxed) {
                        // The measure may need no further start.
                        self.has_ended.notify_one();
                        wake = 0;
                    }
                }
                () = sleep_until(clock.instant(wake).into()) => {}
                () = told(stop) => {}
            }
            if wake == 0 {
                // A start blocks this task. At a high rate, the loop would never wait, and no fault or timer would have a turn.
                tokio::task::yield_now().await;
            }
        }
        heal();
        is_over.send_replace(true);
        while let Some(event) = running.next().await {
            generator.complete(&event?);
        }
        if let Some(name) = due {
            generator.complete(&never_started(name));
        }
        Ok(next_process)
    }

    fn has_had_faults(&self) -> bool {
        self.cluster.activity.calm_before(self.cluster.now()).is_some()
    }

    fn open_nodes<'p>(&self, place: &'p Place) -> Vec<&'p String> {
        place.nodes.iter().filter(|node| self.can_start(place, node)).collect()
    }

    fn can_start(&self, place: &Place, node: &str) -> bool {
        !place.is_on_node || self.cluster.state(node) == ProcessState::Running
    }

    /// Waits for as long as a command may go on after the faults. A driver may run for ever, so it gets the whole timeout
    /// only if the verdict needs its end.
    async fn patience(&self, name: &str, is_awaited: bool) -> Cut {
        if self.is_resumed.load(Relaxed) && lock(&self.state).tries.endless.contains(name) {
            return Cut::Stopped("the test has ended");
        }
        let recovery = Duration::from_millis(self.cluster.test().recovery_ms);
        let is_needed = || {
            let state = lock(&self.state);
            let may_hang = self.has_had_faults() && state.succeeded_calmly.contains(name);
            let is_asked = self.cluster.test().abilities_to_repeat.iter().any(|ability| ability.key() == name);
            is_awaited
                || is_asked
                || may_hang
                || !state.has_driven
                || !state.has_unfinished && !self.commands.of(&[Finally]).is_empty()
        };
        let sooner = async {
            sleep(recovery).await;
            while is_needed() {
                sleep(POLL).await;
            }
        };
        tokio::select! {
            reason = self.timeout() => reason,
            () = sooner => Cut::Recovery(recovery),
        }
    }

    /// Waits a moment for the processes that commands have left behind. Returns a remark if some still run.
    async fn await_children(&self) -> Option<Gap> {
        let start = self.cluster.now();
        while lock(&self.state).left_behind.iter().any(process::Group::exists) {
            if self.cluster.now() - start > CHILDREN_WAIT {
                return Some(Gap::skipped(Topic::LeftoverProcess, ""));
            }
            self.cluster.sleep(POLL).await;
        }
        None
    }
}

/// Returns the completion that tells the generator that a command which it has chosen does not run.
fn never_started(name: String) -> Event {
    let (process, kind) = (Process::Client(0), EventType::Fail);
    Event { index: 0, time: 0, process, kind, f: name, value: Value::Null, error: None, found: None, node: None }
}

async fn unless(abort: &watch::Receiver<bool>, reason: impl Future<Output = Cut>) -> Cut {
    tokio::select! {
        () = told(abort) => Cut::Stopped("the test was stopped"),
        reason = reason => reason,
    }
}
