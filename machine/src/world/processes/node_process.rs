//! One process of a node, through all of its starts and ends. A signal is sent only while the process is known not to
//! have been reaped. Otherwise it could reach another process that was given the same ID.

use super::{Connect, POLL, launcher::Launcher};
use crate::{
    launch::{FailedStarts, Launch},
    output::Output,
    own_failure::{FirstError, OwnFailure, Part},
    program,
    threads::is_stopped,
    view::Viewer,
    world::{
        ChildEnd, Ended, LastWords, Life, NodeSpec, OutputStart, OwnEnd, ProcessEnd, ProcessState, StateChange,
        UnexpectedExit, WorldError,
        kernel::{
            Spawn,
            descendants::{Crash, Descendants},
            kernel,
        },
        open_output,
    },
};
use nix::{
    sys::signal::{self, Signal},
    unistd::Pid,
};
use std::{
    fs, io,
    net::IpAddr,
    os::unix::process::ExitStatusExt,
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Stdio},
    sync::{Arc, Mutex, MutexGuard},
    time::{Duration, Instant},
};
use tokio::time::sleep;
use whitewater_linux::child::Child;

/// How long a signal may take to have an effect. Usually it takes microseconds, but it can take much longer on an
/// overloaded machine.
pub(super) const SIGNAL_TIMEOUT: Duration = Duration::from_secs(10);

/// A process of a node.
pub(super) struct NodeProcess {
    node: String,
    /// The address by which the views of the node are found.
    address: IpAddr,
    /// The words for the process in a message.
    title: String,
    stdout: PathBuf,
    stderr: PathBuf,
    last_words: LastWords,
    output_error: Arc<FirstError>,
    failed_starts: Arc<FailedStarts>,
    /// Takes the standard input and output, if they are pipes.
    pipes: Option<Connect>,
    /// The file in which the changes of the state are recorded.
    record: Option<PathBuf>,
    process: Mutex<Process>,
}

#[derive(Default)]
struct Process {
    /// The process, until it is reaped.
    child: Option<Child>,
    launch: Option<Launch>,
    /// The standard output and the standard error since the last start.
    outputs: Vec<Output>,
    /// The reasons for which the process may end.
    asked: Asked,
    /// The ID and the exit status of each process that has ended, the oldest first.
    ended: Vec<(u32, ExitStatus)>,
    /// The offsets in the two files at which the output of the process begins.
    stdout_from: u64,
    stderr_from: u64,
    own_ends: Vec<ProcessEnd>,
    /// Those of the last start. They may outlive the process.
    descendants: Option<Descendants>,
    child_ends: Vec<ChildEnd>,
}

impl Process {
    fn flush(&self) {
        self.outputs.iter().for_each(Output::flush);
    }

    /// Returns the last process with this ID, or else the next one.
    fn life_of(&self, pid: u32) -> Life {
        let is_running = self.child.as_ref().is_some_and(|child| child.id() == pid);
        let position = if is_running { None } else { self.ended.iter().rposition(|(ended, _)| *ended == pid) };
        Life { pid, number: position.unwrap_or(self.ended.len()) }
    }

    fn status_of(&self, life: Life) -> Option<ExitStatus> {
        let (pid, status) = *self.ended.get(life.number)?;
        (pid == life.pid).then_some(status)
    }
}

/// The reasons for which a process may end. Several faults can hit a node at once, and it is not known which one ends
/// it.
#[derive(Clone, Copy, Default)]
struct Asked {
    to_end: Option<Signal>,
    killed: bool,
    /// How many faults may make the process end by itself: by SIGKILL, and with an error code.
    own_kills: u32,
    own_failures: u32,
}

impl Asked {
    fn by_itself(end: Option<OwnEnd>) -> Asked {
        let mut asked = Asked::default();
        if let Some(end) = end {
            *asked.own(end) += 1;
        }
        asked
    }

    fn own(&mut self, end: OwnEnd) -> &mut u32 {
        match end {
            OwnEnd::Killed => &mut self.own_kills,
            OwnEnd::Failed => &mut self.own_failures,
        }
    }

    /// Returns whether a process has ended just as it was told to, so that it has not failed.
    fn is_obeyed(self, status: ExitStatus) -> bool {
        let is_by = |signal: Signal| status.signal() == Some(signal as i32);
        self.to_end.is_some_and(|signal| status.success() || is_by(signal))
            || is_by(Signal::SIGKILL) && (self.killed || self.own_kills > 0)
    }
}

impl NodeProcess {
    /// Creates a process that was not started yet. `stdout` and `stderr` are the files for its output.
    pub fn new(
        node: &NodeSpec,
        title: String,
        [stdout, stderr]: [PathBuf; 2],
        last_words: LastWords,
        pipes: Option<Connect>,
        failed_starts: &Arc<FailedStarts>,
    ) -> NodeProcess {
        NodeProcess {
            node: node.name.clone(),
            address: node.client.ip(),
            title,
            stdout,
            stderr,
            last_words,
            output_error: Arc::default(),
            failed_starts: Arc::clone(failed_starts),
            pipes,
            record: None,
            process: Mutex::default(),
        }
    }

    /// Records each change of the state in this file.
    pub fn with_record(self, path: PathBuf) -> NodeProcess {
        NodeProcess { record: Some(path), ..self }
    }

    fn record(&self, state: ProcessState) {
        // No verdict depends on the record, so a full disk must not fail a fault here.
        let _ = self.record.as_ref().map(|path| StateChange::append(path, state));
    }

    /// Starts the process. `end` is a way in which it may end by itself.
    pub fn spawn(
        &self,
        launcher: &Launcher,
        mut command: Command,
        spawn: Spawn,
        end: Option<OwnEnd>,
    ) -> Result<u32, WorldError> {
        let mut process = self.look();
        if process.child.is_some() {
            drop(process);
            return Err(self.wrong_state("start"));
        }
        self.note_child_ends(&mut process);
        process.outputs.clear();
        let (stdout, stderr);
        (stdout, process.stdout_from) = self.append(&self.stdout, &mut process.outputs)?;
        (stderr, process.stderr_from) = self.append(&self.stderr, &mut process.outputs)?;
        match self.pipes {
            Some(_) => command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(stderr),
            None => command.stdin(Stdio::null()).stdout(stdout).stderr(stderr),
        };
        let program = program::readable(&command);
        let launch = Launch::of(self.title.clone(), &command).on(&self.node).in_view(self.address, Viewer::Node);
        let _ = self.record.as_ref().map(|path| OutputStart::append(path, process.stdout_from, process.stderr_from));
        let mut child = launcher.spawn(command, spawn).map_err(|source| {
            self.record(ProcessState::Dead);
            self.failed_starts.note_error(&launch, &source);
            let node = self.node.clone();
            WorldError::Spawn { node, program: program.clone(), source }
        })?;
        let pid = child.id();
        if let Some((connect, pipes)) = self.pipes.as_ref().zip(child.stdin.take().zip(child.stdout.take())) {
            connect(pid, pipes);
        }
        process.child = Some(child);
        process.launch = Some(launch);
        process.asked = Asked::by_itself(end);
        let unwatched = |source| WorldError::Spawn { node: self.node.clone(), program, source };
        process.descendants = Some(kernel().watch_descendants(pid).map_err(unwatched)?);
        Ok(pid)
    }

    pub fn state(&self) -> ProcessState {
        let process = self.look();
        match &process.child {
            Some(child) if is_stopped(child.id()) => ProcessState::Stopped,
            Some(_) => ProcessState::Running,
            None if !process.ended.is_empty() => ProcessState::Dead,
            None => ProcessState::NotStarted,
        }
    }

    pub fn pid(&self) -> Option<u32> {
        self.look().child.as_ref().map(Child::id)
    }

    pub fn life(&self) -> Option<Life> {
        let process = self.look();
        Some(process.life_of(process.child.as_ref()?.id()))
    }

    /// Returns the ID of the last process that has ended.
    pub fn last_pid(&self) -> Option<u32> {
        self.lock().ended.last().map(|(pid, _)| *pid)
    }

    pub fn ends(&self) -> Vec<ProcessEnd> {
        self.look().own_ends.clone()
    }

    pub fn take_child_ends(&self) -> Vec<ChildEnd> {
        let mut process = self.lock();
        self.note_child_ends(&mut process);
        std::mem::take(&mut process.child_ends)
    }

    fn note_child_ends(&self, process: &mut Process) {
        let Some(descendants) = &mut process.descendants else { return };
        let root = descendants.root;
        for Crash { program, status, time } in descendants.take_crashes() {
            let last_output = self.last_output_of(process);
            let exit = UnexpectedExit { node: self.node.clone(), status, last_output, noticed: time };
            process.child_ends.push(ChildEnd { root, program, exit });
        }
    }

    /// Declares that the harness is about to kill the process, if it is alive.
    pub fn doom(&self) {
        let mut process = self.look();
        process.asked.killed |= process.child.is_some();
    }

    /// Waits until the process is gone, after it was killed.
    pub async fn await_killed(&self) -> Result<(), WorldError> {
        let Some(life) = self.life() else { return Ok(()) };
        let status = self.await_reaped(life, SIGNAL_TIMEOUT).await;
        status.map(drop).ok_or_else(|| self.no_effect("SIGKILL", life.pid, "it is still there"))
    }

    /// Returns how the last process has ended, if the harness has killed it or has asked it to terminate.
    pub fn asked_end(&self) -> Option<Ended> {
        let process = self.look();
        let (pid, status) = *process.ended.last().filter(|_| process.asked.to_end.is_some() || process.asked.killed)?;
        Some(Ended { node: self.node.clone(), pid, status, is_killed: process.asked.killed })
    }

    pub async fn pause(&self) -> Result<u32, WorldError> {
        let pid = self.signal(Signal::SIGSTOP, "pause")?;
        self.await_state(pid, ProcessState::Stopped, "SIGSTOP").await.inspect(|_| self.record(ProcessState::Stopped))
    }

    pub async fn resume(&self) -> Result<u32, WorldError> {
        let pid = self.signal(Signal::SIGCONT, "resume")?;
        self.await_state(pid, ProcessState::Running, "SIGCONT").await
    }

    /// Asks the process to terminate. A stopped process is continued, because it does not react to any signal but
    /// SIGKILL.
    pub fn ask_to_end(&self, signal: Signal) {
        if self.signal(signal, "end").is_ok() {
            let _ = self.signal(Signal::SIGCONT, "resume");
        }
    }

    /// Declares that the process may end in this way by itself.
    pub fn expect(&self, end: OwnEnd) {
        *self.look().asked.own(end) += 1;
    }

    /// Revokes one call of [`NodeProcess::expect`].
    pub fn no_longer_expect(&self, end: OwnEnd) {
        let mut process = self.look();
        let count = process.asked.own(end);
        *count = count.saturating_sub(1);
    }

    /// Waits until the process with this ID has ended. Returns `None` if it still exists after `limit`.
    pub async fn await_own_end(&self, pid: u32, limit: Duration) -> Option<Ended> {
        let life = self.lock().life_of(pid);
        self.await_end_of(life, limit).await
    }

    pub async fn await_end_of(&self, life: Life, limit: Duration) -> Option<Ended> {
        let status = self.await_reaped(life, limit).await?;
        Some(Ended { node: self.node.clone(), pid: life.pid, status, is_killed: false })
    }

    /// Waits without an async runtime until the process is gone, after it was killed.
    pub fn reap_killed(&self) {
        let mut process = self.lock();
        if let Some(child) = process.child.take() {
            let _ = child.wait();
        }
        process.flush();
    }

    pub fn last_status(&self) -> Option<ExitStatus> {
        self.look().ended.last().map(|(_, status)| *status)
    }

    /// Returns the last lines that the process has printed: on standard error, or else on standard output, where some
    /// programs write their log.
    pub fn last_output(&self) -> String {
        self.last_output_of(&self.lock())
    }

    /// Completes the files of the output, and returns their failure.
    pub fn own_failure(&self) -> Option<OwnFailure> {
        self.lock().flush();
        self.output_error.failure(Part::Output, Some(&self.node))
    }

    pub fn outputs(&self) -> [PathBuf; 2] {
        self.lock().flush();
        [self.stdout.clone(), self.stderr.clone()]
    }

    fn last_output_of(&self, process: &Process) -> String {
        process.flush();
        (self.last_words)([(&self.stdout, process.stdout_from), (&self.stderr, process.stderr_from)])
    }

    /// Locks the process, and updates its state. Only this method detects and records that the process has ended.
    fn look(&self) -> MutexGuard<'_, Process> {
        let mut process = self.lock();
        if let Some(child) = &mut process.child {
            let pid = child.id();
            if let Ok(Some(status)) = child.try_wait() {
                self.record(ProcessState::Dead);
                process.child = None;
                process.ended.push((pid, status));
                process.flush();
                if !process.asked.is_obeyed(status) {
                    self.note_own_end(&mut process, pid, status);
                }
            }
        }
        process
    }

    fn note_own_end(&self, process: &mut Process, pid: u32, status: ExitStatus) {
        let last_output = self.last_output_of(process);
        let Asked { to_end, own_failures, .. } = process.asked;
        let launch = process.launch.as_ref().filter(|_| to_end.is_none());
        if launch.and_then(|launch| self.failed_starts.note_end(launch, status, &last_output)).is_some() {
            return;
        }
        let exit = UnexpectedExit { node: self.node.clone(), status, last_output, noticed: Instant::now() };
        process.own_ends.push(ProcessEnd {
            pid,
            exit,
            was_asked_to_end: to_end.is_some(),
            was_failure_expected: own_failures > 0,
        });
    }

    fn lock(&self) -> MutexGuard<'_, Process> {
        self.process.lock().expect("no panic while a process is looked at")
    }

    /// Sends a signal to the process. The lock is held meanwhile, so that the process cannot be reaped before the
    /// signal is sent.
    fn signal(&self, signal: Signal, action: &'static str) -> Result<u32, WorldError> {
        let mut process = self.look();
        let Some(pid) = process.child.as_ref().map(Child::id) else {
            drop(process);
            return Err(self.wrong_state(action));
        };
        match signal {
            Signal::SIGSTOP => {}
            Signal::SIGCONT => self.record(ProcessState::Running),
            _ => process.asked.to_end = Some(signal),
        }
        signal::kill(Pid::from_raw(pid.cast_signed()), signal)
            .map_err(|error| self.no_effect(signal.as_str(), pid, error.desc()))?;
        Ok(pid)
    }

    async fn await_reaped(&self, life: Life, limit: Duration) -> Option<ExitStatus> {
        let start = Instant::now();
        // Most processes end quickly, so the first checks follow each other closely.
        let mut pause = Duration::from_micros(200);
        loop {
            if let Some(status) = self.look().status_of(life) {
                return Some(status);
            }
            if start.elapsed() >= limit {
                return None;
            }
            sleep(pause).await;
            pause = (2 * pause).min(POLL);
        }
    }

    async fn await_state(&self, pid: u32, wanted: ProcessState, signal: &'static str) -> Result<u32, WorldError> {
        let start = Instant::now();
        loop {
            let state = self.state();
            if self.pid() != Some(pid) {
                return Err(self.no_effect(signal, pid, "it has ended"));
            }
            if state == wanted {
                return Ok(pid);
            }
            if start.elapsed() >= SIGNAL_TIMEOUT {
                return Err(self.no_effect(signal, pid, &format!("it is {state}")));
            }
            sleep(Duration::from_millis(1)).await;
        }
    }

    pub fn is_alive(&self) -> bool {
        self.pid().is_some()
    }

    /// Opens a file for the output of the process, and adds it to a list. Returns the stream, and the length of the file.
    fn append(&self, path: &Path, outputs: &mut Vec<Output>) -> Result<(Stdio, u64), WorldError> {
        let opened = open_output(path, &self.output_error).and_then(|output| {
            let stream = output.stream()?;
            output.note_times(path);
            outputs.push(output);
            io::Result::Ok((stream, fs::metadata(path)?.len()))
        });
        opened.map_err(|source| WorldError::File { node: self.node.clone(), path: path.to_owned(), source })
    }

    pub fn wrong_state(&self, action: &'static str) -> WorldError {
        WorldError::State { node: self.node.clone(), action, state: self.state() }
    }

    fn no_effect(&self, signal: &'static str, pid: u32, reason: &str) -> WorldError {
        WorldError::Signal { node: self.node.clone(), signal, pid, reason: reason.to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_end_is_recorded_except_the_one_that_was_asked_for() {
        let statuses = [9, 15, 0, 255 << 8, 6].map(ExitStatus::from_raw);
        let obeyed = |asked: Asked| statuses.map(|status| asked.is_obeyed(status));
        let nothing = Asked::default();
        assert_eq!(obeyed(nothing), [false; 5]);
        assert_eq!(obeyed(Asked { to_end: Some(Signal::SIGTERM), ..nothing }), [false, true, true, false, false]);
        assert_eq!(obeyed(Asked { killed: true, ..nothing }), [true, false, false, false, false]);
        assert_eq!(obeyed(Asked::by_itself(Some(OwnEnd::Killed))), [true, false, false, false, false]);
        assert_eq!(obeyed(Asked::by_itself(Some(OwnEnd::Failed))), [false; 5]);
    }
}
