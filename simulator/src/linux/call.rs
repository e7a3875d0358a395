//! A thread that is stopped in a system call: reads the call, makes other ones in its place, and gives it a result.
//!
//! This code runs at each stop. Reading or writing all registers takes about as long as three single ones, so it writes
//! only those that change.

use super::{
    Event, Tracee,
    request::{Command, GET_CALL, SET_BLOCKED, set_register},
};
use nix::libc::{ORIG_RAX, R8, R9, R10, RAX, RDI, RDX, RIP, RSI, SYS_getpid, user_regs_struct};

/// The length of the instruction `syscall`.
const CALL_BYTES: u64 = 2;
/// The number of a call that the kernel skips.
const NO_CALL: i64 = -1;
const ARGUMENT_REGISTERS: [i32; 6] = [RDI, RSI, RDX, R10, R8, R9];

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

    /// Returns the number of the thread's last call.
    pub fn call_number(&self) -> i64 {
        self.call.own.number
    }

    /// Returns the registers of a thread that is in a call, with the arguments that the program has given.
    pub fn registers_in_call(&self) -> user_regs_struct {
        let [rdi, rsi, rdx, r10, r8, r9] = self.call.own.arguments;
        user_regs_struct { orig_rax: self.call.own.number as u64, rdi, rsi, rdx, r10, r8, r9, ..self.read_registers() }
    }

    fn set_number(&mut self, number: i64) {
        if self.call.present.number != number {
            set_register(self.tid, ORIG_RAX, number as u64);
            self.call.present.number = number;
        }
    }

    /// Sets the first arguments. The others keep their values.
    fn set_arguments(&mut self, arguments: &[u64]) {
        assert!(arguments.len() <= ARGUMENT_REGISTERS.len(), "a call has six registers");
        for (position, &argument) in arguments.iter().enumerate() {
            if self.call.present.arguments[position] != argument {
                set_register(self.tid, ARGUMENT_REGISTERS[position], argument);
                self.call.present.arguments[position] = argument;
            }
        }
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
        set_register(self.tid, RAX, self.call.own.number as u64);
        set_register(self.tid, RIP, self.call.return_address - CALL_BYTES);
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
        self.call.result = Some(GET_CALL.get(self.tid).number_or_result);
        self.call.result
    }

    /// Leaves the thread's call to the kernel.
    pub fn pass(&mut self) {
        self.enter();
    }

    /// Ends the thread's call with a result.
    pub fn finish(&mut self, result: i64) {
        self.restore_arguments();
        if self.call.result.is_none() {
            self.set_number(NO_CALL);
        }
        if self.call.result != Some(result) {
            set_register(self.tid, RAX, result as u64);
        }
    }

    /// Ends the thread's call for a pending signal. The kernel's code, such as ERESTARTSYS, decides whether it is repeated.
    pub fn finish_for_signal(&mut self, code: i64) {
        if self.call.result.is_none() {
            self.execute(SYS_getpid, &[]);
        }
        self.set_number(self.call.own.number);
        self.finish(-code);
    }

    /// Lets a thread that has loaded a program make calls before its first instruction. `instruction` is the address of a
    /// `syscall`, and `trapped` the number of any call that the filter stops.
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
    }

    fn interpose(
        &mut self,
        instruction: u64,
        trapped: i64,
        calls: impl FnOnce(&mut Tracee) -> Option<()>,
    ) -> Option<()> {
        let first = self.read_registers();
        let arguments = [first.rdi, first.rsi, first.rdx, first.r10, first.r8, first.r9];
        self.call = CallState {
            own: Invocation { number: trapped, arguments },
            return_address: instruction + CALL_BYTES,
            present: Invocation { number: first.orig_rax as i64, arguments },
            result: Some(first.rax as i64),
        };
        calls(self)?;
        self.store(first);
        Some(())
    }
}
