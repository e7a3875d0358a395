//! The credentials of the threads of a tracer. Only `new` allocates memory.

use nix::{
    errno::Errno,
    fcntl::{OFlag, open},
    sys::{
        signal::{Signal, kill},
        stat::Mode,
    },
    unistd::{Pid, read},
};
use std::{ffi::CStr, io::Write};
use whitewater_linux::{
    cpu::register::{ARGUMENTS, NUMBER, RESULT},
    tracee::{Event, Tracee},
    users::{self, Call, Credentials, published},
};

/// Unused room costs no memory.
const THREADS_MAX: usize = 1 << 15;

pub(crate) struct Threads {
    /// Sorted by their IDs. Empty until one has asked for the emulation.
    all: Vec<Thread>,
    turn: usize,
}

struct Thread {
    tracee: Tracee,
    credentials: Option<Credentials>,
    /// The call whose result has to be corrected.
    call: Option<Call>,
}

impl Threads {
    pub fn new() -> Threads {
        Threads { all: Vec::with_capacity(THREADS_MAX), turn: 0 }
    }

    /// The kernel reports the newest threads first, so that a few busy ones would starve the others without turns.
    pub(super) fn next_in_turn(&mut self) -> Option<(Tracee, Event)> {
        self.turn = (self.turn + 1) % self.all.len().max(1);
        Tracee::next(Some(self.all.get(self.turn)?.tracee))
    }

    /// Has to get each event. Returns whether the thread has to stop again after its call.
    pub fn attend(&mut self, tracee: Tracee, event: Event) -> bool {
        if event == Event::Ended {
            self.remove(tracee);
            return false;
        }
        // A new thread may stop before its creator reports it, which cannot go on until then.
        if !self.all.is_empty() && self.find(tracee).is_none() {
            let inherited = creating_process(tracee).and_then(|creator| self.find(creator)?.credentials);
            self.insert(tracee, inherited);
        }
        match event {
            Event::BeforeCall => return self.begin_call(tracee).is_some(),
            Event::AfterCall => self.end_call(tracee),
            Event::Signal(0) if tracee.has_cloned() => self.add_child(tracee),
            Event::Executed => self.begin_program(tracee),
            _ => None,
        };
        false
    }

    /// This method and the next three return `None` if there is nothing to do, or if the thread was killed meanwhile.
    fn begin_call(&mut self, tracee: Tracee) -> Option<()> {
        let registers = tracee.registers().ok()?;
        let call = Call::decode(registers[NUMBER], ARGUMENTS.map(|position| registers[position].cast_unsigned()))?;
        if self.all.is_empty() {
            self.insert(tracee, None);
        }
        let thread = self.find(tracee)?;
        thread.call = call.needs_correction(thread.credentials.as_ref()).then_some(call);
        thread.call.map(drop)
    }

    fn end_call(&mut self, tracee: Tracee) -> Option<()> {
        let thread = self.find(tracee)?;
        let call = thread.call.take()?;
        let real = match tracee.registers().ok()?[RESULT] {
            result @ 0.. => Ok(result),
            error => Err(Errno::from_raw(-error as i32)),
        };
        let old_ids = thread.credentials.as_ref().map(Credentials::effective);
        let result = call.correct(tracee.0, &mut thread.credentials, real, published::get);
        let ids = thread.credentials?.effective();
        if old_ids != Some(ids) {
            published::set(tracee.0, ids);
        }
        // `Errno` cannot keep the codes with which the kernel repeats a call.
        if result == real {
            return None;
        }
        tracee.set_register(RESULT, result.unwrap_or_else(|error| -(error as i64))).ok()
    }

    fn add_child(&mut self, parent: Tracee) -> Option<()> {
        let credentials = self.find(parent)?.credentials;
        let child = parent.named_in_event().ok()?;
        // The child may have run, and even ended.
        if self.find(child).is_none() && child.is_traced() {
            self.insert(child, credentials);
        }
        Some(())
    }

    /// The thread that has loaded the program takes the ID of the first one.
    fn begin_program(&mut self, tracee: Tracee) -> Option<()> {
        let mut credentials = self.remove(tracee.named_in_event().ok()?)?.credentials;
        if let Some(credentials) = &mut credentials {
            credentials.begin_program();
        }
        self.insert(tracee, credentials);
        users::correct_auxiliary_vector(tracee, &credentials?).ok()
    }

    fn position(&self, tracee: Tracee) -> Result<usize, usize> {
        self.all.binary_search_by_key(&tracee.0, |thread| thread.tracee.0)
    }

    fn find(&mut self, tracee: Tracee) -> Option<&mut Thread> {
        let position = self.position(tracee).ok()?;
        Some(&mut self.all[position])
    }

    fn remove(&mut self, tracee: Tracee) -> Option<Thread> {
        let position = self.position(tracee).ok()?;
        Some(self.all.remove(position))
    }

    fn insert(&mut self, tracee: Tracee, credentials: Option<Credentials>) {
        let thread = Thread { tracee, credentials, call: None };
        match self.position(tracee) {
            Ok(position) => self.all[position] = thread,
            Err(position) if self.all.len() < THREADS_MAX => self.all.insert(position, thread),
            // With wrong IDs, a program could be accused. One that dies with its tracer was ended from outside.
            Err(_) => _ = kill(Pid::this(), Signal::SIGKILL),
        }
    }
}

/// Returns the process of a new thread, or the parent of a new process.
fn creating_process(Tracee(id): Tracee) -> Option<Tracee> {
    let mut path = [0; 32];
    write!(&mut path[..], "/proc/{id}/status").ok()?;
    let file = open(CStr::from_bytes_until_nul(&path).ok()?, OFlag::O_RDONLY, Mode::empty()).ok()?;
    // Both numbers are in the first lines.
    let mut status = [0; 512];
    read(file, &mut status).ok()?;
    let number = |name: &[u8]| {
        let value = status.split(|byte| *byte == b'\n').find_map(|line| line.strip_prefix(name))?;
        str::from_utf8(value).ok()?.parse::<u32>().ok()
    };
    let process = number(b"Tgid:\t")?;
    Some(Tracee(if process == id { number(b"PPid:\t")? } else { process }))
}
