//! The threads that read the clock of a node, as its tracer knows them. Only `new` allocates memory.

use super::{
    Relation,
    deadline::Deadline,
    times::Times,
    tracee::{Event, Tracee},
    vdso::{Parameters, Vdso},
};
use crate::users;
use nix::{errno::Errno, sys::signal::kill, unistd::Pid};
use std::io;

/// More than Linux allows by default for a whole machine with few processors. Unused room costs no memory.
const THREADS_MAX: usize = 1 << 16;

pub(super) struct Readers<'a> {
    vdso: &'a Vdso,
    times: Times,
    threads: Vec<Reader>,
    /// The position of the thread whose event comes first.
    turn: usize,
    /// A thread has only one tracer, so this one also emulates its user.
    users: users::Threads,
}

struct Reader {
    thread: Tracee,
    /// Whether the tracer stays attached. Otherwise it is only while it writes.
    is_followed: bool,
    parameters: Option<Parameters>,
    deadline: Option<Deadline>,
}

impl Readers<'_> {
    pub fn new(vdso: &Vdso) -> Readers<'_> {
        Readers {
            vdso,
            times: Times::RIGHT,
            threads: Vec::with_capacity(THREADS_MAX),
            turn: 0,
            users: users::Threads::new(),
        }
    }

    /// Makes a process read the clock until it executes another program.
    pub fn adopt(&mut self, process: Tracee) -> io::Result<()> {
        if self.position(process).is_some() && self.vdso.is_replaced(process.0)? {
            return Ok(());
        }
        // The process may have another tracer. Older kernels allow the writes nevertheless.
        let _ = process.visit();
        self.add(process, false)
    }

    /// Forgets processes that have ended while the tracer was not attached, before others get their IDs.
    pub fn forget_ended(&mut self) {
        self.threads
            .retain(|reader| reader.is_followed || kill(Pid::from_raw(reader.thread.0.cast_signed()), None).is_ok());
    }

    /// Changes the clock for all threads at the same moment.
    pub fn change(&mut self, wall: Relation, monotonic_rate: i64) {
        for reader in self.threads.iter().filter(|reader| !reader.is_followed) {
            let _ = reader.thread.visit();
        }
        let all = || self.threads.iter().filter_map(|reader| reader.parameters.as_ref());
        // Writes fail if the program has ended.
        all().for_each(|parameters| drop(parameters.lock(&self.times)));
        self.times.change(wall, monotonic_rate);
        all().for_each(|parameters| drop(parameters.write(&self.times)));
    }

    /// The kernel reports the newest threads first, so that a few busy ones would starve the others without turns.
    pub fn next_event(&mut self) -> Option<(Tracee, Event)> {
        self.turn = (self.turn + 1) % self.threads.len().max(1);
        self.threads.get(self.turn).and_then(|reader| Tracee::next(Some(reader.thread))).or_else(|| Tracee::next(None))
    }

    /// Lets a thread go on after an event. Fails if the thread was killed meanwhile.
    pub fn attend(&mut self, thread: Tracee, event: Event) -> nix::Result<()> {
        let awaits_result = self.users.attend(thread, event);
        if event == Event::Ended {
            self.threads.retain(|reader| reader.thread != thread);
            return Ok(());
        }
        // A new thread stops before its first instruction.
        if event == Event::Executed || self.position(thread).is_none() {
            let _unreached = self.add(thread, true);
        }
        let signal = if let Event::Signal(signal) = event { signal } else { 0 };
        let Some(position) = self.position(thread) else { return thread.resume(signal) };
        let reader = &mut self.threads[position];
        match event {
            _ if !reader.is_followed => return thread.detach(signal),
            Event::Paused => return thread.leave_paused(),
            Event::BeforeCall => reader.deadline = Deadline::begin(thread, &self.times),
            Event::AfterCall => reader.deadline.take().map_or(Ok(()), |deadline| deadline.end(thread, &self.times))?,
            _ => {}
        }
        if awaits_result || reader.deadline.is_some() {
            thread.resume_until_after_call()
        } else {
            thread.resume(signal)
        }
    }

    fn add(&mut self, thread: Tracee, is_followed: bool) -> io::Result<()> {
        self.threads.retain(|reader| reader.thread != thread);
        let position = self.threads.len();
        if position == THREADS_MAX {
            return Err(Errno::ENOMEM.into());
        }
        self.threads.push(Reader { thread, is_followed, parameters: None, deadline: None });
        self.threads[position].parameters = Some(self.vdso.replace(thread.0, &self.times)?);
        Ok(())
    }

    fn position(&self, thread: Tracee) -> Option<usize> {
        self.threads.iter().position(|reader| reader.thread == thread)
    }
}
