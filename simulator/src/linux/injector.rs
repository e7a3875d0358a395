//! Lets a stopped thread make any calls, and then gives it the state of the same or of another stopped thread.

use super::{
    Event, Invocation, Memory, Plain, Pointer, Tid, Tracee, descriptor,
    request::{Command, GET_CALL, read_whole_set, write_whole_set},
    vdso::SCRATCH,
};
use crate::cpu::registers;
use nix::{errno::Errno, libc::*};
use std::fs::File;

/// Any call that the filter stops.
const TRAPPED: i64 = SYS_getcpu;

/// The state of a stopped thread that injected calls change, or that a new thread lacks.
#[derive(Clone)]
pub struct Context {
    general: user_regs_struct,
    extended: Vec<u8>,
    blocked: u64,
    is_before_call: bool,
}

impl Context {
    pub fn of(tid: Tid) -> Result<Context, Errno> {
        let tracee = Tracee::new(tid);
        Ok(Context {
            general: tracee.read_registers(),
            extended: read_whole_set(tid, registers::EXTENDED_SET.ok_or(Errno::ENOTSUP)?)?,
            blocked: tracee.blocked(),
            is_before_call: GET_CALL.get(tid).is_before_call(),
        })
    }
}

/// A thread that runs none of its own code, and gets no signal.
#[derive(Clone, Copy)]
pub struct Injector {
    pub tid: Tid,
    /// The address of an instruction that makes a call.
    instruction: u64,
}

impl Injector {
    /// The thread must not be stopped within clone(2) or execve(2).
    pub fn new(tid: Tid, instruction: u64) -> Injector {
        Tracee::new(tid).set_blocked(!0);
        Injector { tid, instruction }
    }

    fn enter(self) -> Result<(), Errno> {
        if GET_CALL.get(self.tid).is_before_call() {
            return Ok(());
        }
        registers::set_number(self.tid, -1);
        registers::aim_at_call(self.tid, TRAPPED, self.instruction);
        if Tracee::new(self.tid).go(Command::Continue) == Event::Call { Ok(()) } else { Err(Errno::ESRCH) }
    }

    /// Makes a call that does not wait. Missing arguments are 0.
    pub fn call(self, number: i64, arguments: &[u64]) -> Result<i64, Errno> {
        self.enter()?;
        let tracee = Tracee::new(self.tid);
        let mut call = Invocation { number, arguments: [0; 6] };
        call.arguments[..arguments.len()].copy_from_slice(arguments);
        tracee.store(registers::with_call(tracee.read_registers(), call));
        loop {
            match tracee.go(Command::FinishCall) {
                Event::Cloned { .. } => {}
                Event::Returned => break,
                _ => return Err(Errno::ESRCH),
            }
        }
        match GET_CALL.get(self.tid).number_or_result {
            error @ -4095..0 => Err(Errno::from_raw(-error as i32)),
            result => Ok(result),
        }
    }

    /// Starts a thread or a process whose end sends no signal.
    pub fn start(self, flags: i32) -> Result<Injector, Errno> {
        let tid = self.call(SYS_clone, &[flags as u64])? as Tid;
        Tracee::new(tid).wait();
        Ok(Injector { tid, ..self })
    }

    /// Kills a process with one thread. It is a zombie afterwards, unless this process is its parent.
    pub fn kill(self) {
        if super::process::send(self.tid, SIGKILL).is_ok() {
            while !matches!(Tracee::new(self.tid).wait(), Event::Ended(_)) {}
        }
    }

    /// Reaps a child, or any child with -1. Returns whether one had ended.
    pub fn reap(self, child: Tid) -> bool {
        self.call(SYS_wait4, &[child as u64, 0, (WNOHANG | __WALL) as u64]).is_ok_and(|reaped| reaped > 0)
    }

    /// Returns the address of a copy of a value, which is valid until the next use of [`SCRATCH`].
    pub fn lend<T: Plain>(self, value: T) -> Result<u64, Errno> {
        Memory(self.tid).write_with(Pointer::new(SCRATCH), |copy| *copy = value).map(|()| SCRATCH)
    }

    /// As [`Injector::lend`], and appends a null byte.
    pub fn lend_string(self, bytes: &[u8]) -> Result<u64, Errno> {
        Memory(self.tid).write_array(Pointer::new(SCRATCH), &[bytes, &[0]].concat()).map(|()| SCRATCH)
    }

    /// Makes a call that writes a value to [`SCRATCH`], and returns that value.
    pub fn query<T: Plain>(self, number: i64, arguments: &[u64]) -> Result<T, Errno> {
        self.call(number, arguments)?;
        Memory(self.tid).read(Pointer::new(SCRATCH))
    }

    /// Moves a descriptor to this process. The thread must be the first of its process.
    pub fn take(self, number: i64) -> Result<File, Errno> {
        let file = descriptor::of_process(self.tid).and_then(|process| descriptor::borrow(&process, number as i32));
        self.call(SYS_close, &[number as u64])?;
        file
    }

    /// Makes the thread go on as the one with this context would, once it is resumed.
    pub fn finish(self, context: &Context) -> Result<(), Errno> {
        if context.is_before_call {
            self.enter()?;
        }
        let tracee = Tracee::new(self.tid);
        tracee.store(context.general);
        tracee.set_blocked(context.blocked);
        write_whole_set(self.tid, registers::EXTENDED_SET.ok_or(Errno::ENOTSUP)?, &context.extended)
    }
}
