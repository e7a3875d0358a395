//! A thread that is stopped in a system call: reads the call, makes other ones in its place, and gives it a result.
//!
//! This code runs at each stop, so it writes only the registers that change.

use super::{
    Event, Tracee,
    request::{Command, GET_CALL, SET_BLOCKED},
};
use crate::cpu::{
    CALL,
    registers::{self, RESULT_REPLACES_ARGUMENT},
};
use nix::libc::{SYS_getpid, user_regs_struct};

const CALL_BYTES: u64 = CALL.len() as u64;
/// The number of a call that the kernel skips.
const NO_CALL: i64 = -1;

/// The registers that describe a call.
#[derive(Clone, Copy, Default)]
pub struct Invocation {
    pub number: i64,
    pub arguments: [u64; 6],
}

#[derive(Default)]
pub(super) struct CallState {
    /// The call that the program has made, and the address after its instruction.
    own: Invocation,
    return_address: u64,
    /// The real registers. They differ from `own` once the thread has made another call.
    present: Invocation,
    /// The result of the last call, if the thread is at its end and no longer at its beginning.
    result: Option<i64>,
}

impl Tracee {
    /// Reads the call after [`Event::Call`].
    pub fn begin_call(&mut self) -> Invocation {
        let info = GET_CALL.get(self.tid);
        let own = Invocation { number: info.number_or_result, arguments: info.arguments };
        self.call = CallState { own, return_address: info.instruction_pointer, present: own, result: None };
        own
    }

    /// Returns the thread's last call.
    pub fn last_call(&self) -> Invocation {
        self.call.own
    }

    /// Returns the registers of a thread that is in a call, with the arguments that the program has given.
    pub fn registers_in_call(&self) -> user_regs_struct {
        registers::with_call(self.read_registers(), self.call.own)
    }

    fn set_number(&mut self, number: i64) {
        if self.call.present.number != number {
            registers::set_number(self.tid, number);
            self.call.present.number = number;
        }
    }

    /// Sets the first arguments. The others keep their values.
    fn set_arguments(&mut self, arguments: &[u64]) {
        let old = self.call.present.arguments;
        self.call.present.arguments[..arguments.len()].copy_from_slice(arguments);
        registers::set_arguments(self.tid, old, self.call.present.arguments);
    }

    /// Programs expect that a call leaves its arguments in their registers.
    fn restore_arguments(&mut self) {
        let arguments = self.call.own.arguments;
        self.set_arguments(&arguments);
    }

    /// Changes an argument of the thread's own call for good.
    pub fn replace_argument(&mut self, position: usize, value: u64) {
        self.call.own.arguments[position] = value;
        self.restore_arguments();
    }

    /// Lets the thread make its call again when it goes on.
    pub fn rewind(&mut self) {
        self.restore_arguments();
        self.set_number(NO_CALL);
        registers::aim_at_call(self.tid, self.call.own.number, self.call.return_address - CALL_BYTES);
    }

    /// Brings the thread to the beginning of a call, without the delivery of a signal.
    fn enter(&mut self) -> Option<()> {
        if self.call.result.take().is_some() {
            let mut blocked = self.blocked();
            SET_BLOCKED.send(self.tid, &mut !0);
            self.rewind();
            (self.go(Command::Continue) == Event::Call).then_some(())?;
            self.call.present = self.call.own;
            SET_BLOCKED.send(self.tid, &mut blocked);
        }
        Some(())
    }

    /// Lets a thread that is in a call make any call that does not wait. `arguments` must have all that the call reads.
    /// Returns its result, or `None` if the thread was killed.
    pub fn execute(&mut self, number: i64, arguments: &[u64]) -> Option<i64> {
        self.enter()?;
        self.set_number(number);
        self.set_arguments(arguments);
        (self.go(Command::FinishCall) == Event::Returned).then_some(())?;
        let result = GET_CALL.get(self.tid).number_or_result;
        if RESULT_REPLACES_ARGUMENT {
            self.call.present.arguments[0] = result as u64;
        }
        self.call.result = Some(result);
        self.call.result
    }

    /// Leaves the thread's call to the kernel.
    pub fn pass(&mut self) {
        self.enter();
    }

    /// Ends the thread's call with a result.
    pub fn finish(&mut self, result: i64) {
        if self.call.result.is_none() {
            self.set_number(NO_CALL);
        }
        let mut arguments = self.call.own.arguments;
        if RESULT_REPLACES_ARGUMENT {
            arguments[0] = result as u64;
        } else if self.call.result != Some(result) {
            registers::set_result(self.tid, result);
        }
        self.set_arguments(&arguments);
    }

    /// Ends the thread's call for a pending signal. The kernel's code, such as ERESTARTSYS, decides whether it is repeated.
    pub fn finish_for_signal(&mut self, code: i64) {
        // For a repetition, the kernel restores the first argument of the last call, which may have been another one.
        if self.call.result.is_none_or(|result| RESULT_REPLACES_ARGUMENT && result != -code) {
            self.execute(SYS_getpid, &[]);
        }
        self.set_number(self.call.own.number);
        self.finish(-code);
    }

    /// Lets a thread that has loaded a program make calls before its first instruction. `instruction` is the address of a
    /// [`CALL`], and `trapped` the number of any call that the filter stops.
    pub fn prepare(
        &mut self,
        instruction: u64,
        trapped: i64,
        calls: impl FnOnce(&mut Tracee) -> Option<()>,
    ) -> Option<()> {
        (self.go(Command::FinishCall) == Event::Returned).then_some(())?;
        self.interpose(instruction, trapped, calls)
    }

    /// Lets a thread that stands between two instructions make a call that the filter stops, and that does not wait.
    pub fn insert_call(&mut self, instruction: u64, number: i64, arguments: &[u64]) {
        self.interpose(instruction, number, |tracee| {
            // The filter has to see the arguments.
            tracee.call.own.arguments[..arguments.len()].copy_from_slice(arguments);
            tracee.execute(number, arguments).map(drop)
        });
        if registers::IS_ONE_HIDDEN_AFTER_CALL {
            // The thread stops again before its next instruction, and before any signal.
            let _killed = Command::Interrupt.send(self.tid, 0);
            self.resume(0);
            self.wait();
        }
    }

    fn interpose(
        &mut self,
        instruction: u64,
        trapped: i64,
        calls: impl FnOnce(&mut Tracee) -> Option<()>,
    ) -> Option<()> {
        let first = self.read_registers();
        let present = registers::call(self.tid, &first);
        self.call = CallState {
            own: Invocation { number: trapped, ..present },
            return_address: instruction + CALL_BYTES,
            present,
            // The thread is not at the beginning of a call. The value is never read.
            result: Some(0),
        };
        calls(self)?;
        self.set_number(present.number);
        self.store(first);
        Some(())
    }
}
