//! Lets gdb stop and step the threads of one process, without a change to the run.
//!
//! A thread can have only one tracer, so the simulator serves gdb's remote protocol. While gdb waits for its user, the whole
//! simulation waits. While any thread goes on, all do, in the order that the seed gives. gdb's breakpoints are in the memory
//! only while a thread runs whose hit gdb expects. So they are in no child process, and the simulator never reads them.

use super::{
    Kernel,
    remote::{Connection, Order, signal_for_gdb},
};
use crate::{
    Debugging,
    cpu::{
        BREAKPOINT, SingleStep,
        libc::{SIGINT, SIGTRAP, SYS_clone, SYS_exit, SYS_exit_group, SYS_fork, SYS_vfork},
    },
    linux::{Event, Tid},
};
use std::{collections::BTreeSet, io, os::unix::net::UnixListener, thread, time::Duration};

/// The real time between two looks for a connection.
const POLL: Duration = Duration::from_millis(20);

#[derive(Default)]
pub struct Debugger {
    /// A socket for each process that was there when the simulation stopped.
    listeners: Vec<(Tid, UnixListener)>,
    session: Option<Session>,
}

pub struct Session {
    pub connection: Connection,
    pub pid: Tid,
    /// The thread that has stopped last, and the one whose registers gdb reads.
    pub stopped: Tid,
    pub chosen: Tid,
    pub breakpoints: BTreeSet<u64>,
    /// The signals at which gdb does not want to stop, by its own numbers.
    pub passed: BTreeSet<u64>,
    order: Order,
}

impl Kernel {
    /// Opens the sockets, and serves gdb until it lets the simulation go on.
    pub(super) fn begin_debugging(&mut self, debugging: &Debugging) {
        let pids = self.processes.keys().filter(|pid| **pid != self.first);
        let listen = |pid: &Tid| {
            let listener = UnixListener::bind(debugging.directory.join(pid.to_string()))?;
            listener.set_nonblocking(true).map(|()| (*pid, listener))
        };
        match pids.map(listen).collect::<io::Result<_>>() {
            Ok(listeners) => self.debugger.listeners = listeners,
            Err(error) => return self.fail(format!("no socket for gdb can be opened: {error}")),
        }
        (debugging.on_stop)(self.recorder.fingerprint());
        self.serve_gdb(None);
    }

    /// Tells the present session of a stop, and returns when any session gives the order to go on.
    fn serve_gdb(&mut self, news: Option<String>) {
        let mut session = self.debugger.session.take();
        if let Some((session, news)) = session.as_mut().zip(news) {
            session.connection.send(news.as_bytes());
        }
        loop {
            let mut present = session.take().unwrap_or_else(|| self.await_gdb());
            if let Some(order) = self.answer_gdb(&mut present) {
                self.debugger.session = Some(Session { order, ..present });
                return;
            }
        }
    }

    fn await_gdb(&mut self) -> Session {
        loop {
            // gdb gets an error for a process that has ended.
            self.debugger.listeners.retain(|(pid, _)| self.processes.contains_key(pid));
            for (pid, listener) in &self.debugger.listeners {
                if let Some(connection) = Connection::accept(listener) {
                    let first = self.processes[pid].threads[0];
                    let breakpoints = BTreeSet::new();
                    return Session {
                        connection,
                        pid: *pid,
                        stopped: first,
                        chosen: first,
                        breakpoints,
                        passed: BTreeSet::new(),
                        order: Order::default(),
                    };
                }
            }
            thread::sleep(POLL);
        }
    }

    fn stop_for_gdb(&mut self, tid: Tid, signal: i32, reason: &str) {
        if let Some(session) = &mut self.debugger.session {
            session.stopped = tid;
            session.chosen = tid;
        }
        self.serve_gdb(Some(format!("T{:02x}thread:{tid:x};{reason}", signal_for_gdb(signal))));
    }

    /// Stops before the current thread gets a signal. It gets it whatever gdb orders.
    pub(super) fn show_signal_to_gdb(&mut self, signal: i32) {
        let is_wanted = self.debugger.session.as_ref().is_some_and(|it| !it.passed.contains(&signal_for_gdb(signal)));
        if is_wanted && self.wishes_of_gdb().is_some() {
            self.stop_for_gdb(self.current, signal, "");
        }
    }

    /// Stops between two turns if gdb's user has pressed Ctrl-C.
    pub(super) fn heed_gdb(&mut self) {
        let Some(session) = &mut self.debugger.session else { return };
        if session.connection.is_interrupted() {
            let first = self.processes[&session.pid].threads[0];
            self.stop_for_gdb(first, SIGINT, "");
        }
    }

    /// Ends the session of a process that has ended or has loaded another program. The simulation then runs to its end.
    pub(super) fn end_session(&mut self, pid: Tid, code: i32) {
        if let Some(mut session) = self.debugger.session.take_if(|session| session.pid == pid) {
            let has_exited = self.threads.get(&self.current).is_some_and(|thread| thread.pid == pid)
                && [SYS_exit, SYS_exit_group].contains(&self.call.number);
            let news = match code > 128 && !has_exited {
                true => format!("X{:02x}", signal_for_gdb(code - 128)),
                false => format!("W{code:02x}"),
            };
            session.connection.send(news.as_bytes());
            session.connection.await_acknowledgement();
        }
    }

    /// Returns whether gdb awaits a step of the current thread, and the breakpoints that the thread has to stop at.
    fn wishes_of_gdb(&self) -> Option<(bool, Vec<u64>)> {
        let session =
            self.debugger.session.as_ref().filter(|session| session.pid == self.threads[&self.current].pid)?;
        let is_stepping = session.order.stepping == Some(self.current);
        let is_expected = is_stepping || session.order.continues(self.current);
        // The next event is the start of the child, which would inherit the breakpoints.
        let is_cloning = [SYS_clone, SYS_fork, SYS_vfork].contains(&self.call.number);
        is_expected.then(|| (is_stepping, session.breakpoints.iter().copied().filter(|_| !is_cloning).collect()))
    }

    /// Lets the current thread run until an event that is not for gdb. Returns `None` if gdb has no interest in the thread,
    /// which then still has to run.
    pub(super) fn resume_for_gdb(&mut self, signal: &mut i32) -> Option<Event> {
        loop {
            let (is_stepping, breakpoints) = self.wishes_of_gdb()?;
            let tracee = &self.thread().tracee;
            let step = is_stepping.then(|| SingleStep::before(tracee, *signal));
            let replace = |address| Some((address, tracee.replace_code(address, BREAKPOINT)?));
            let originals = Vec::from_iter(breakpoints.into_iter().filter_map(replace));
            let signal = std::mem::take(signal);
            if is_stepping {
                tracee.begin_step(signal)
            } else {
                tracee.resume(signal)
            }
            let event = self.await_resumed(signal);
            if matches!(event, Event::Executed | Event::Ended(_)) {
                return Some(event);
            }
            let tracee = &self.thread().tracee;
            originals.iter().for_each(|(address, code)| _ = tracee.replace_code(*address, *code));
            if event != Event::Signal(SIGTRAP) {
                return Some(event);
            }

            let reason = match tracee.hit() {
                Some(hit) if originals.iter().any(|(address, _)| *address == hit) => {
                    tracee.jump(hit);
                    "swbreak:;"
                }
                _ if step.is_some_and(|step| step.end(tracee)) => "",
                _ => return Some(event),
            };
            self.restore_trap_signal();
            self.stop_for_gdb(self.current, SIGTRAP, reason);
        }
    }
}
