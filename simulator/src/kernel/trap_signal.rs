//! Keeps breakpoints from changing the signals of a program.
//!
//! If a thread traps while SIGTRAP is blocked or ignored, Linux unblocks it and resets its action before the tracer hears of
//! it. So the simulator has to know both beforehand, and to restore them. For that, a simulation with breakpoints also stops
//! at the calls that change them. These stops leave no trace.

use super::Kernel;
use crate::{
    calls::{Dispositions, argument::registers},
    linux::{Event, Invocation, Pointer, vdso::SCRATCH},
};
use nix::libc::{SA_RESETHAND, SIG_DFL, SIG_IGN, SIGTRAP, SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn};

const TRAP_BIT: u64 = 1 << (SIGTRAP - 1);

/// The `struct sigaction` of the kernel: the handler, the flags, the restorer and the mask.
#[derive(Clone, Copy, Default)]
pub struct Action([u64; 4]);

impl Action {
    fn is(self, handler: usize) -> bool {
        self.0[0] == handler as u64
    }

    fn is_used_once(self) -> bool {
        self.0[1] & u64::from(SA_RESETHAND.cast_unsigned()) != 0
    }

    /// Returns the action after execve(2).
    pub fn in_new_program(self) -> Action {
        if self.is(SIG_IGN) { Action([SIG_IGN as u64, 0, 0, 0]) } else { Action::default() }
    }
}

impl Kernel {
    /// Carries out the call of an event if it changes a mask or an action. Returns whether it does.
    pub(super) fn follow_signal_call(&mut self, event: Event) -> bool {
        if event != Event::Call {
            return false;
        }
        let Invocation { number, arguments: [signal, action, ..] } = self.thread().tracee.begin_call();
        if ![SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn].contains(&number) {
            return false;
        }
        if number != SYS_rt_sigaction {
            self.thread().tracee.execute(number, &[]);
            self.read_trap_mask();
        } else if signal as i32 == SIGTRAP {
            let words = self.memory.read_array::<u64>(Pointer::new(action), 4).unwrap_or_default();
            if self.thread().tracee.execute(number, &[]) == Some(0)
                && let Ok(words) = words.try_into()
            {
                self.process().own_code.trap_action = Action(words);
            }
        }
        true
    }

    pub(super) fn read_trap_mask(&mut self) {
        let thread = self.thread();
        thread.blocks_trap = Some(thread.tracee.blocked() & TRAP_BIT != 0);
    }

    /// Delivers a signal that has a handler, and stops the thread before the handler's first instruction, where its mask is
    /// known. Returns `None` without a handler, and otherwise the event that has come in place of that stop, if any.
    pub(super) fn enter_handler(&mut self, signal: i32) -> Option<Option<Event>> {
        (signal != 0 && Dispositions::of(self.current).caught & 1 << (signal - 1) != 0).then_some(())?;
        let event = self.thread().tracee.step_into_handler(signal);
        self.read_trap_mask();
        let action = &mut self.process().own_code.trap_action;
        if signal == SIGTRAP && action.is_used_once() {
            action.0[0] = SIG_DFL as u64;
        }
        Some(event)
    }

    /// Undoes the effects of a breakpoint or of a single step on the signals of the current thread.
    pub(super) fn restore_trap_signal(&mut self) {
        let is_blocked = self.thread().blocks_trap == Some(true);
        if is_blocked {
            let tracee = &self.thread().tracee;
            tracee.set_blocked(tracee.blocked() | TRAP_BIT);
        }
        let code = &self.process().own_code;
        let action = code.trap_action;
        let instruction = code.call_instruction;
        let is_reset = action.is(SIG_IGN) || is_blocked && !action.is(SIG_DFL);
        if is_reset && self.memory.write_array(Pointer::new(SCRATCH), &action.0).is_ok() {
            let arguments = registers![SIGTRAP, SCRATCH, 0, size_of::<u64>()];
            self.thread().tracee.insert_call(instruction, SYS_rt_sigaction, arguments);
        }
    }
}
