//! The hooks `post_start` and `pre_stop`: commands of the user that run on a node, one after the other, and share its faults.
//!
//! A fault may make a command fail, and a node without its work may rightly misbehave. So a failed command is repeated, as an
//! operator would do it, and a node is ready only when its `post_start` is complete. Each failure becomes a remark.

use super::Cluster;
use crate::{
    crash,
    future::join_all,
    lock,
    mask::plain,
    output::Output,
    span::Span,
    system::Hook,
    threads,
    verdict::{Gap, Topic},
    world::{ProcessState, WorldError, open_output},
};
use nix::sys::signal::Signal;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    os::unix::process::ExitStatusExt,
    path::PathBuf,
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

/// The file with the output of a node's hooks, beside its data folder.
const LOG: &str = "hooks";
/// The pause before a failed command is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

#[derive(Default)]
pub(super) struct Hooks {
    /// The nodes whose `post_start` is not complete.
    starting: Mutex<BTreeMap<String, Sequence>>,
    /// The nodes whose `pre_stop` has begun since their last start. It may tell them to exit.
    stopping: Mutex<BTreeSet<String>>,
    /// The first failure of each hook of each role.
    failures: Mutex<BTreeMap<(String, Hook), String>>,
}

/// The commands of one hook on one node.
struct Sequence {
    hook: Hook,
    position: usize,
    attempt: Option<Attempt>,
    /// The time before which no command begins.
    due: Instant,
    /// The last failure of the command at `position`.
    error: Option<String>,
}

enum Progress {
    UnderWay,
    /// The command is repeated if the sequence goes on.
    Failed,
    Complete,
}

/// One run of a command. Dropping it kills the command, but not what a finished one has left in the background.
struct Attempt {
    child: Child,
    begun: Instant,
    output: Output,
    log: PathBuf,
    /// The length of that file before the command.
    log_start: u64,
}

impl Drop for Attempt {
    fn drop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            threads::kill_together(|| threads::family(self.child.id(), threads::all().collect()));
            let _already_reaped = self.child.wait();
        }
    }
}

impl Attempt {
    fn last_line(&self) -> Option<String> {
        self.output.flush();
        crash::last_words(&self.log, self.log_start, &self.log).lines().rfind(|line| !line.trim().is_empty()).map(plain)
    }
}

impl Cluster {
    #[doc(hidden)]
    pub fn has_hook(&self, node: &str, hook: Hook) -> bool {
        self.hook_command(node, hook, 0).is_some()
    }

    /// Begins the `post_start` of a node whose main process has just been started.
    pub(super) fn begin_post_start(&self, node: &str) {
        lock(&self.hooks.stopping).remove(node);
        if self.has_hook(node, Hook::PostStart) {
            lock(&self.hooks.starting).insert(node.to_owned(), self.sequence(Hook::PostStart));
            self.advance_post_starts();
        }
    }

    /// Lets the `post_start` of each node go on. All nodes take part, because the hook of one may wait for that of another.
    pub(super) fn advance_post_starts(&self) {
        lock(&self.hooks.starting).retain(|node, sequence| {
            self.state(node) != ProcessState::Dead && !matches!(self.advance(node, sequence), Progress::Complete)
        });
    }

    /// # Errors
    /// If the `post_start` of this node is not complete.
    pub(super) fn check_post_start(&self, node: &str) -> io::Result<()> {
        self.advance_post_starts();
        match lock(&self.hooks.starting).get(node) {
            None => Ok(()),
            Some(Sequence { error: Some(error), .. }) => {
                Err(io::Error::other(format!("its hook `post_start` fails: {error}")))
            }
            Some(_) => Err(io::Error::other("its hook `post_start` has not ended")),
        }
    }

    /// Waits until the `post_start` of a node is complete, or the node has ended.
    pub(super) async fn await_post_start(&self, node: &str) -> Result<(), WorldError> {
        let (start, limit) = (self.now(), self.start_limit());
        while let Err(error) = self.check_post_start(node) {
            if self.now() - start >= limit {
                return Err(WorldError::NotReady {
                    node: node.to_owned(),
                    limit,
                    error,
                    stderr: self.last_output(node),
                });
            }
            self.sleep(self.poll_pause(start)).await;
        }
        Ok(())
    }

    /// Runs the `pre_stop` of a node. It repeats a command only if a fault other than the stop may have made it fail, and for
    /// at most the time of a start. After a failure, the remaining commands are left out.
    pub(crate) async fn run_pre_stop(&self, node: &str) {
        lock(&self.hooks.starting).remove(node);
        if self.state(node) == ProcessState::Dead || !self.has_hook(node, Hook::PreStop) {
            return;
        }
        lock(&self.hooks.stopping).insert(node.to_owned());
        let (start, life, mut sequence) = (self.now(), self.life(node), self.sequence(Hook::PreStop));
        let mut calm_since = start;
        while self.life(node) == life {
            let is_disturbed = *self.activity.faults.borrow() > 1 || self.activity.last_heal() > Some(calm_since);
            let has_time = self.now() - start < self.start_limit();
            match self.advance(node, &mut sequence) {
                Progress::Complete => return,
                Progress::Failed if is_disturbed && has_time => calm_since = self.now(),
                Progress::Failed => return,
                Progress::UnderWay if !has_time && sequence.attempt.is_none() => {
                    return self.note_failure(node, Hook::PreStop, "other faults have kept it from running");
                }
                Progress::UnderWay => {}
            }
            self.sleep(self.poll_pause(start)).await;
        }
    }

    /// Runs the `pre_stop` of all nodes that run, before the cluster is stopped.
    #[doc(hidden)]
    pub async fn run_all_pre_stops(&self) {
        let running = self.nodes().iter().filter(|node| self.state(node) == ProcessState::Running);
        join_all(running.map(|node| self.run_pre_stop(node))).await;
    }

    pub(super) fn has_begun_pre_stop(&self, node: &str) -> bool {
        lock(&self.hooks.stopping).contains(node)
    }

    /// Returns a remark for each hook of a role that has failed.
    #[doc(hidden)]
    pub fn hook_failures(&self) -> Vec<Gap> {
        let gap = |((role, hook), error): (&(String, Hook), &String)| {
            Gap::skipped(Topic::FailedHook { role: role.clone(), hook: hook.name().to_owned() }, error)
        };
        lock(&self.hooks.failures).iter().map(gap).collect()
    }

    fn sequence(&self, hook: Hook) -> Sequence {
        Sequence { hook, position: 0, attempt: None, due: self.now(), error: None }
    }

    fn hook_command(&self, node: &str, hook: Hook, position: usize) -> Option<Command> {
        self.system.capabilities().startup.hook_command(hook, position, &self.test, self.spec(node))
    }

    /// Notes the end of a command, and starts the next one. It never waits.
    fn advance(&self, node: &str, sequence: &mut Sequence) -> Progress {
        if let Some(attempt) = &mut sequence.attempt {
            let failure = match attempt.child.try_wait() {
                Ok(Some(status)) if status.success() => None,
                // A fault is killing the node.
                Ok(Some(status)) if status.signal() == Some(Signal::SIGKILL as i32) && self.is_being_killed(node) => {
                    (sequence.attempt, sequence.due) = (None, self.now() + RETRY_PAUSE);
                    return Progress::UnderWay;
                }
                Ok(Some(status)) => Some(status.to_string()),
                Ok(None) if self.now() - attempt.begun < self.start_limit() => return Progress::UnderWay,
                Ok(None) => Some(format!("it took over {}", Span(self.start_limit()))),
                Err(error) => Some(error.to_string()),
            };
            if let Some(failure) = failure {
                let said = attempt.last_line().map(|line| format!(", after `{line}`")).unwrap_or_default();
                return self.fail(node, sequence, failure + &said);
            }
            *sequence = Sequence { position: sequence.position + 1, ..self.sequence(sequence.hook) };
        }
        if self.now() < sequence.due {
            return Progress::UnderWay;
        }
        let Some(command) = self.hook_command(node, sequence.hook, sequence.position) else {
            return Progress::Complete;
        };
        // No program starts on a paused node.
        if self.state(node) == ProcessState::Running {
            let program = plain(&command.get_program().to_string_lossy());
            match self.begin_attempt(node, command) {
                Ok(attempt) => sequence.attempt = Some(attempt),
                Err(error) => return self.fail(node, sequence, format!("{program} cannot start: {error}")),
            }
        }
        Progress::UnderWay
    }

    fn is_being_killed(&self, node: &str) -> bool {
        self.state(node) == ProcessState::Dead || *self.activity.faults.borrow() > 0
    }

    fn fail(&self, node: &str, sequence: &mut Sequence, error: String) -> Progress {
        self.note_failure(node, sequence.hook, &error);
        (sequence.attempt, sequence.due, sequence.error) = (None, self.now() + RETRY_PAUSE, Some(error));
        Progress::Failed
    }

    fn note_failure(&self, node: &str, hook: Hook, error: &str) {
        let key = (self.test.role_name(node).to_owned(), hook);
        lock(&self.hooks.failures).entry(key).or_insert_with(|| format!(" on {node}: {error}"));
    }

    fn begin_attempt(&self, node: &str, mut command: Command) -> io::Result<Attempt> {
        let log = self.spec(node).data.with_file_name(LOG);
        let output = open_output(&log, &Arc::default())?;
        let log_start = fs::metadata(&log)?.len();
        command.stdin(Stdio::null()).stdout(output.stream()?).stderr(output.stream()?);
        self.follow_assertions(node, &mut command);
        Ok(Attempt { child: self.spawn_on(node, command)?, begun: self.now(), output, log, log_start })
    }
}
