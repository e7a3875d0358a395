//! Builds and installs seccomp filters, and answers the calls that they hold (seccomp(2) and seccomp_unotify(2)).
//!
//! The crate `seccompiler` does not fit: it has no notifications, and kills each program for 32 bits.

use nix::{
    errno::Errno,
    libc::{self, BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JGT, BPF_JMP, BPF_JSET, BPF_LD, BPF_RET},
    libc::{seccomp_data, seccomp_notif, seccomp_notif_resp, sock_filter, sock_fprog},
    poll::{PollFd, PollFlags, PollTimeout, poll},
};
use std::{
    mem::{self, offset_of},
    os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd},
};

/// The bit that marks an architecture with 64 bits. Programs for 32 bits have other numbers for their calls.
const ARCHITECTURE_64: u32 = 1 << 31;
/// The position of the first rule in a filter, after the test of the architecture.
const FIRST_RULE: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub enum Action {
    Allow = libc::SECCOMP_RET_ALLOW,
    /// Stops the thread for its tracer.
    Trace = libc::SECCOMP_RET_TRACE,
    /// Sends SIGSYS to the thread.
    Trap = libc::SECCOMP_RET_TRAP,
    /// Holds the thread until the [`Listener`] has answered.
    Notify = libc::SECCOMP_RET_USER_NOTIF,
}

/// A condition on an argument, counted from 0. Masks and bits concern its lower 32 bits.
#[derive(Clone, Copy, Debug)]
pub enum Condition {
    Equals { argument: usize, mask: u32, value: u32 },
    HasAny { argument: usize, bits: u32 },
    IsNotZero { argument: usize },
}

/// The action for a system call that meets all conditions.
#[derive(Clone, Debug)]
pub struct Rule {
    pub call: libc::c_long,
    pub conditions: Vec<Condition>,
    pub action: Action,
}

pub struct Filter(Vec<sock_filter>);

fn instruction(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, k, jt: 0, jf: 0 }
}

fn load(offset: usize) -> sock_filter {
    instruction(BPF_LD | BPF_ABS, offset as u32)
}

/// Skips so many instructions, depending on a test of the loaded number.
fn skip(test: u32, k: u32, if_true: usize, if_false: usize) -> sock_filter {
    let [jt, jf] = [if_true, if_false].map(|count| u8::try_from(count).expect("a rule has few conditions"));
    sock_filter { jt, jf, ..instruction(BPF_JMP | test, k) }
}

fn end_with(action: Action) -> sock_filter {
    instruction(BPF_RET, action as u32)
}

/// Returns the offsets of the lower and the upper half of an argument.
fn halves(argument: usize) -> [usize; 2] {
    let start = offset_of!(seccomp_data, args) + 8 * argument;
    if cfg!(target_endian = "big") { [start + 4, start] } else { [start, start + 4] }
}

impl Condition {
    /// Returns instructions that skip the `rest` of their rule unless the condition is met.
    fn compile(self, rest: usize) -> Vec<sock_filter> {
        match self {
            Condition::Equals { argument, mask, value } => {
                vec![load(halves(argument)[0]), instruction(BPF_ALU | BPF_AND, mask), skip(BPF_JEQ, value, 0, rest)]
            }
            Condition::HasAny { argument, bits } => vec![load(halves(argument)[0]), skip(BPF_JSET, bits, 0, rest)],
            Condition::IsNotZero { argument } => {
                let [lower, upper] = halves(argument);
                vec![load(lower), skip(BPF_JEQ, 0, 0, 2), load(upper), skip(BPF_JEQ, 0, rest, 0)]
            }
        }
    }
}

impl Filter {
    /// The first rule that a call meets decides. `of_32_bits` is the action for all calls of programs for 32 bits.
    pub fn new(rules: &[Rule], otherwise: Action, of_32_bits: Action) -> Filter {
        let load_call = load(offset_of!(seccomp_data, nr));
        let is_native = skip(BPF_JSET, ARCHITECTURE_64, 1, 0);
        let mut program = vec![load(offset_of!(seccomp_data, arch)), is_native, end_with(of_32_bits), load_call];
        for rule in rules {
            let mut body = vec![end_with(rule.action)];
            for condition in rule.conditions.iter().rev() {
                body = [condition.compile(body.len()), body].concat();
            }
            if !rule.conditions.is_empty() {
                body.push(load_call);
            }
            program.push(skip(BPF_JEQ, rule.call as u32, 0, body.len()));
            program.extend(body);
        }
        program.push(end_with(otherwise));
        Filter(program)
    }

    /// Adds a rule before all others, which traces a call if the 64 bits of an argument are above a limit.
    #[doc(hidden)]
    pub fn trace_above(&mut self, call: libc::c_long, argument: usize, limit: u32) {
        let [lower, upper] = halves(argument);
        let body = [
            load(upper),
            skip(BPF_JEQ, 0, 0, 2),
            load(lower),
            skip(BPF_JGT, limit, 0, 1),
            end_with(Action::Trace),
            load(offset_of!(seccomp_data, nr)),
        ];
        let is_call = skip(BPF_JEQ, call as u32, 0, body.len());
        self.0.splice(FIRST_RULE..FIRST_RULE, [is_call].into_iter().chain(body));
    }

    /// Applies the filter to this thread and all that it starts. Allocates no memory.
    pub fn install(&self) -> nix::Result<()> {
        // Without this flag, older kernels slow the process down to protect it from speculative execution.
        self.install_with(libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW).map(drop)
    }

    /// As [`Filter::install`], for a filter with [`Action::Notify`].
    pub fn listen(&self) -> nix::Result<Listener> {
        let listen = |flags| self.install_with(flags | libc::SECCOMP_FILTER_FLAG_NEW_LISTENER);
        // With this flag of Linux 5.19, a signal does not interrupt a call that the listener has received.
        let descriptor = listen(libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV).or_else(|_| listen(0))?;
        // SAFETY: the descriptor is new, so nothing else owns it.
        Ok(Listener(unsafe { OwnedFd::from_raw_fd(descriptor as i32) }))
    }

    fn install_with(&self, flags: libc::c_ulong) -> nix::Result<libc::c_long> {
        let program = sock_fprog { len: self.0.len() as u16, filter: self.0.as_ptr().cast_mut() };
        // SAFETY: the kernel only reads the program, which lives until the call returns.
        Errno::result(unsafe { libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &program) })
    }
}

/// Receives the calls that a filter holds.
pub struct Listener(OwnedFd);

impl Listener {
    /// Waits for the next call. Returns `None` if no thread has the filter any more.
    pub fn receive(&self) -> Option<seccomp_notif> {
        loop {
            let mut polled = [PollFd::new(self.0.as_fd(), PollFlags::POLLIN)];
            let _interrupted = poll(&mut polled, PollTimeout::NONE);
            let events = polled[0].revents()?;
            if events.contains(PollFlags::POLLHUP) {
                return None;
            }
            if events.contains(PollFlags::POLLIN) {
                // SAFETY: the structure consists of integers, and is the one that this request fills.
                unsafe {
                    let mut notice: seccomp_notif = mem::zeroed();
                    // This fails if the caller was killed meanwhile.
                    if libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut notice) == 0 {
                        return Some(notice);
                    }
                }
            }
        }
    }

    /// Ends a call with a result, or leaves it to the kernel for `None`.
    pub fn respond(&self, id: u64, result: Option<Result<(), Errno>>) {
        let flags = if result.is_none() { libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32 } else { 0 };
        let error = result.and_then(Result::err).map_or(0, |error| -(error as i32));
        let mut response = seccomp_notif_resp { id, val: 0, error, flags };
        // SAFETY: the structure is the one that this request reads.
        unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut response) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use nix::sys::prctl;
    use proptest::{collection::vec, prelude::*};
    use std::thread;

    /// These calls ignore their arguments, and never fail by themselves.
    const CALLS: [libc::c_long; 3] = [libc::SYS_getppid, libc::SYS_getegid, libc::SYS_getgid];

    fn rule() -> impl Strategy<Value = Rule> {
        let condition = prop_oneof![
            (0..6_usize, 0..4_u32, 0..4_u32).prop_map(|(argument, mask, value)| Condition::Equals {
                argument,
                mask,
                value
            }),
            (0..6_usize, 0..4_u32).prop_map(|(argument, bits)| Condition::HasAny { argument, bits }),
            (0..6_usize).prop_map(|argument| Condition::IsNotZero { argument }),
        ];
        let action = prop_oneof![Just(Action::Allow), Just(Action::Trace)];
        (0..3_usize, vec(condition, 0..3), action).prop_map(|(call, conditions, action)| Rule {
            call: CALLS[call],
            conditions,
            action,
        })
    }

    fn is_met(condition: &Condition, arguments: &[u64]) -> bool {
        match *condition {
            Condition::Equals { argument, mask, value } => arguments[argument] as u32 & mask == value,
            Condition::HasAny { argument, bits } => arguments[argument] as u32 & bits != 0,
            Condition::IsNotZero { argument } => arguments[argument] != 0,
        }
    }

    proptest! {
        #[test]
        fn the_kernel_takes_the_action_of_the_first_rule_that_is_met(
            rules in vec(rule(), 0..8),
            arguments in vec(prop_oneof![0..4_u64, Just(1 << 32)], 6),
            limit in 0..4_u32,
        ) {
            let applies = |rule: &&Rule| rule.conditions.iter().all(|condition| is_met(condition, &arguments));
            let first = |call| rules.iter().filter(applies).find(|rule| rule.call == call);
            let mut expected = CALLS.map(|call| first(call).is_some_and(|rule| rule.action == Action::Trace));
            let mut filter = Filter::new(&rules, Action::Allow, Action::Trap);
            filter.trace_above(CALLS[0], 1, limit);
            expected[0] |= arguments[1] > u64::from(limit);
            let try_calls = move || {
                prctl::set_no_new_privs().and_then(|()| filter.install()).expect("a filter");
                let [a, b, c, d, e, f] = arguments[..] else { unreachable!("there are six") };
                // SAFETY: the calls use no argument. Without a tracer, one that is to be traced fails.
                CALLS.map(|call| unsafe { libc::syscall(call, a, b, c, d, e, f) } == -1)
            };
            prop_assert_eq!(thread::spawn(try_calls).join().expect("no panic"), expected);
        }
    }
}
