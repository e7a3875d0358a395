//! Records the facts about a command that has not succeeded. [`crate::verdict`] decides whether it is excused.

use super::{
    CommandRunner, Place,
    process::{Started, is_killed},
};
use crate::{
    crash,
    disk::refusal,
    history::Outcome,
    lock,
    mask::plain,
    outcome::Completion,
    span::Span,
    test::CommandKind::{self, Eventually, Finally, First},
    threads,
    verdict::{EndFacts, Manner, Rule, Stall, Topic, line_of_crashed_child},
    world::Life,
};
use simulator::guest::{self, CrashKind, Deadlock};
use std::{future::pending, process::ExitStatus, sync::atomic::Ordering::Relaxed, time::Duration};
use tokio::time::sleep;

/// How often to look for a deadlock. At the end of the run, a fault may have killed the command.
const DEADLOCK_POLL: Duration = Duration::from_millis(200);
const CRASHED_CHILD: &str = "one of its processes crashed";

/// The reason why the runner kills a command.
#[derive(Clone, Copy)]
pub(super) enum Cut {
    /// The run no longer needs it.
    Stopped(&'static str),
    /// It has had the time for recovery, which is less than a command may take.
    Recovery(Duration),
    Timeout(Duration),
    Deadlock(Deadlock),
}

impl Cut {
    fn stall(self) -> Option<Stall> {
        match self {
            Cut::Stopped(_) => None,
            Cut::Deadlock(_) => Some(Stall::Deadlock),
            Cut::Recovery(limit) => Some(Stall::Recovery(Span(limit))),
            Cut::Timeout(limit) => Some(Stall::Timeout(Span(limit))),
        }
    }
}

pub(super) struct Finished {
    pub pid: u32,
    pub completion: Completion,
    /// The status in words and the facts, unless the command has succeeded without a crash.
    pub failure: Option<(String, EndFacts)>,
    /// Whether it may have left its work half done. That stays so if a test that it has reported makes it a failure.
    pub is_unfinished: bool,
}

struct CrashedChild {
    manner: Manner,
    words: String,
}

/// The facts about a node that change when a fault hits its programs.
#[derive(Default)]
pub(super) struct NodeState {
    pub main: Option<Life>,
    terminations: u64,
    disk_errors: i64,
    is_damaged: bool,
}

impl CommandRunner<'_> {
    pub(super) fn node_state(&self, place: &Place, node: &str) -> NodeState {
        if !place.is_on_node {
            return NodeState::default();
        }
        let cluster = self.cluster;
        let counts = cluster.disk(node).into_iter().flat_map(|disk| disk.counts());
        NodeState {
            main: cluster.life(node),
            terminations: cluster.terminations(node),
            disk_errors: counts.filter(|(name, _)| name != "syncs_delayed").map(|(_, count)| count).sum(),
            is_damaged: cluster.has_damaged_data(node),
        }
    }

    /// A driver may wait for ever on purpose, but not at a lock, and not if it has shown that it can succeed.
    fn may_wait_for_ever(&self, name: &str, deadlock: Deadlock) -> bool {
        deadlock != Deadlock::AtLock && !has_timeout(name) && !lock(&self.state).succeeded.contains(name)
    }
}

fn has_timeout(name: &str) -> bool {
    CommandKind::is(name, &[First, Finally, Eventually])
}

impl<'a> Started<'a> {
    /// Returns a function that says whether the command has to end within the timeout. It has to if it can succeed and has
    /// met a disk error, because most deadlocks cannot be proved.
    pub(super) fn has_to_end(&self) -> impl Fn() -> bool + use<'a> {
        let Started { runner, place, node, .. } = *self;
        let (name, errors_before) = (self.name.clone(), self.before.disk_errors);
        move || {
            let has_disk_error = runner.node_state(place, node).disk_errors != errors_before;
            has_disk_error && lock(&runner.state).succeeded.contains(&name)
        }
    }

    /// Waits until the command is in a deadlock that cannot be on purpose.
    pub(super) fn await_deadlock(&self) -> impl Future<Output = Cut> + use<'a> {
        let (runner, name, pid) = (self.runner, self.name.clone(), self.pid());
        async move {
            while runner.cluster.test().deterministic {
                sleep(DEADLOCK_POLL).await;
                if let Some(deadlock) = guest::deadlock(pid).filter(|it| !runner.may_wait_for_ever(&name, *it)) {
                    return Cut::Deadlock(deadlock);
                }
            }
            pending().await
        }
    }

    /// Returns the deadlock of a command that is about to be killed, or else the given reason.
    pub(super) fn examine_cut(&self, cut: Cut) -> Cut {
        guest::deadlock(self.pid()).map_or(cut, Cut::Deadlock)
    }

    /// `output` is the end of all output, and `lines` are those that explain a failure.
    pub(super) fn finished(
        &self,
        status: ExitStatus,
        cut: Option<Cut>,
        output: &str,
        mut lines: Vec<String>,
    ) -> Finished {
        let (cluster, pid) = (self.runner.cluster, self.pid());
        let is_denied = cluster.assertions().is_some_and(|all| all.note_refusal(&self.name, output));
        // The calls that the disk has refused to a command excuse no other program.
        let refused = cluster.disk(self.node).and_then(|disk| disk.take_refusal(pid));
        let mut completion =
            Completion { outcome: Outcome::Ok, value: serde_json::Value::Null, error: None, found: None };
        if let Some(tool) = self.launch.skipped_tool(output) {
            lock(&self.runner.state)
                .omissions
                .insert(Topic::MissingTool { command: self.name.clone(), tool: tool.to_owned() });
        }
        // An abort adds nothing to a failure of the command itself.
        let aborted = || self.crashed_child(CrashKind::Abort, output).filter(|_| status.success() || is_killed(status));
        let child = self.crashed_child(CrashKind::BadAccess, output).or_else(aborted);
        if status.success() && child.is_none() {
            return Finished { pid, completion, failure: None, is_unfinished: false };
        }
        let mut facts = self.facts(status, cut, &lines);
        // An expected error might still excuse the end of the command itself.
        let is_worse = |child: &CrashedChild| child.manner == Manner::BadAccess && facts.manner != Manner::BadAccess;
        let hidden = child.filter(|child| status.success() || facts.excuse().is_some() || is_worse(child));
        let hidden_words = hidden.as_ref().map(|child| format!("{CRASHED_CHILD}: {}", child.words));
        if let Some(child) = hidden {
            facts.manner = child.manner;
            facts.exit = None;
            // The later output of the script does not tell one crash from another.
            lines = vec![child.words];
            if child.manner == Manner::Abort {
                facts.conditions.insert(Rule::ChildCrash);
            }
        }
        if status.success() && facts.excuse().is_some() {
            let failure = hidden_words.map(|words| (words, facts));
            return Finished { pid, completion, failure, is_unfinished: false };
        }
        if facts.excuse().is_none() && cut.is_none() && self.is_mistake(status, output) {
            facts.conditions.insert(Rule::SetUp);
        }
        if is_denied || refused.is_some() || self.has_broken_disk() {
            facts.conditions.insert(Rule::Whitewater);
        }
        if let (Some(Rule::Whitewater), Some(refused)) = (facts.excuse(), refused) {
            lock(&self.runner.state).refusals.insert(format!("{} failed after {}", self.name, refusal(refused.call)));
        }
        let words = match (hidden_words, cut, facts.stall) {
            (Some(words), ..) => words,
            (None, Some(Cut::Stopped(reason)), _) => reason.to_owned(),
            (None, _, Some(stall)) => stall.to_string(),
            (None, _, None) => status.to_string(),
        };
        completion.error = Some(match (facts.excuse(), cut) {
            (Some(rule), None) => format!("it ended {} ({status})", rule.condition()),
            _ => words.clone(),
        });
        let is_unfinished = facts.excuse().is_some() || facts.manner == Manner::Hang;
        if is_unfinished {
            completion.outcome = Outcome::Info;
        } else {
            completion.outcome = Outcome::Fail;
            completion.value = lines.into();
        }
        Finished { pid, completion, failure: Some((words, facts)), is_unfinished }
    }

    /// Outside of a simulation, only the line of a shell shows such a crash.
    fn crashed_child(&self, kind: CrashKind, output: &str) -> Option<CrashedChild> {
        let (manner, is_report): (_, fn(&str) -> bool) = if kind == CrashKind::BadAccess {
            (Manner::BadAccess, crash::reports_child_with_bad_access)
        } else {
            (Manner::Abort, crash::reports_aborted_child)
        };
        let words = if self.runner.cluster.test().deterministic {
            let crash = guest::last_crash(self.pid(), kind)?;
            line_of_crashed_child(&crash.program, crash.wait_status.try_into().ok()?)
        } else {
            output.lines().map(plain).find(|line| is_report(line))?
        };
        Some(CrashedChild { manner, words })
    }

    fn facts(&self, status: ExitStatus, cut: Option<Cut>, lines: &[String]) -> EndFacts {
        let Started { runner, name, before, .. } = self;
        let (manner, may_be_endless) = match cut {
            Some(Cut::Stopped(_)) => (Manner::Exit, false),
            Some(Cut::Deadlock(deadlock)) => (Manner::Deadlock, runner.may_wait_for_ever(name, deadlock)),
            Some(Cut::Recovery(_)) => (Manner::Hang, true),
            Some(Cut::Timeout(_)) => (Manner::Hang, !has_timeout(name) && !self.has_to_end()()),
            None => {
                let rules = &runner.cluster.system().spec().log_rules;
                (Manner::of(status, guest::has_bad_access(self.pid()), &lines.join("\n"), rules), false)
            }
        };
        let now = runner.node_state(self.place, self.node);
        let was_killed = || threads::was_killed(self.pid(), self.begun) || now.main != before.main;
        let conditions = [
            (Rule::Killed, matches!(cut, Some(Cut::Stopped(_)))),
            (Rule::Killed, cut.is_none() && is_killed(status) && was_killed()),
            (Rule::NodeStopped, now.terminations > before.terminations),
            (Rule::DamagedFile, now.is_damaged || before.is_damaged),
            (Rule::DiskError, now.disk_errors != before.disk_errors),
            (Rule::Endless, may_be_endless),
        ];
        let is_overdue =
            matches!(cut, Some(Cut::Timeout(_))) && runner.has_had_faults() && !runner.is_resumed.load(Relaxed);
        let exit = cut.is_none().then_some(status);
        EndFacts { is_overdue, stall: cut.and_then(Cut::stall), exit, ..EndFacts::new(manner, conditions) }
    }

    /// Returns whether Whitewater has failed to serve the disk. The cluster reports that trouble.
    fn has_broken_disk(&self) -> bool {
        let disk = self.runner.cluster.disk(self.node);
        self.place.is_on_node && disk.is_some_and(|disk| disk.own_failure(self.node).is_some())
    }

    fn is_mistake(&self, status: ExitStatus, output: &str) -> bool {
        // A crash state may lack a program. The run that repeats the crash decides whether that is a mistake.
        let is_walking = lock(&self.runner.state).is_walking;
        let starts = self.runner.cluster.failed_starts();
        !is_walking && starts.is_some_and(|starts| starts.note_end(&self.launch, status, output).is_some())
    }
}
