//! The system calls of x86-64 that take a deadline, and a seccomp filter that stops a thread before them.

use nix::{
    errno::Errno,
    libc::{self, BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, sock_filter},
};
use std::mem::offset_of;

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;
const SYS_FUTEX_WAIT: libc::c_long = 455;

pub(super) struct TimedCall {
    number: libc::c_long,
    /// The call has a deadline if this argument, with this mask, has this value.
    condition: (usize, i32, i32),
    /// The argument with the address of the deadline.
    pub deadline: usize,
    pub clock: Clock,
}

/// Where the clock of a deadline is named.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Clock {
    Wall,
    Argument(usize),
    FutexFlag,
    /// In an earlier call. This one does not wait, and its deadline follows an interval.
    OfTimer,
}

const ALWAYS: (usize, i32, i32) = (0, 0, 0);
const IF_ABSOLUTE: (usize, i32, i32) = (1, libc::TIMER_ABSTIME, libc::TIMER_ABSTIME);

static CALLS: [TimedCall; 11] = [
    futex(libc::FUTEX_WAIT_BITSET, Clock::FutexFlag),
    futex(libc::FUTEX_WAIT_REQUEUE_PI, Clock::FutexFlag),
    futex(libc::FUTEX_LOCK_PI, Clock::Wall),
    futex(libc::FUTEX_LOCK_PI2, Clock::FutexFlag),
    TimedCall { number: libc::SYS_futex_waitv, condition: ALWAYS, deadline: 3, clock: Clock::Argument(4) },
    TimedCall { number: SYS_FUTEX_WAIT, condition: ALWAYS, deadline: 4, clock: Clock::Argument(5) },
    TimedCall { number: libc::SYS_clock_nanosleep, condition: IF_ABSOLUTE, deadline: 2, clock: Clock::Argument(0) },
    TimedCall { number: libc::SYS_mq_timedsend, condition: ALWAYS, deadline: 4, clock: Clock::Wall },
    TimedCall { number: libc::SYS_mq_timedreceive, condition: ALWAYS, deadline: 4, clock: Clock::Wall },
    TimedCall { number: libc::SYS_timerfd_settime, condition: IF_ABSOLUTE, deadline: 2, clock: Clock::OfTimer },
    TimedCall { number: libc::SYS_timer_settime, condition: IF_ABSOLUTE, deadline: 2, clock: Clock::OfTimer },
];

const fn futex(command: i32, clock: Clock) -> TimedCall {
    TimedCall { number: libc::SYS_futex, condition: (1, libc::FUTEX_CMD_MASK, command), deadline: 3, clock }
}

impl TimedCall {
    pub fn find(number: i64, arguments: [i64; 6]) -> Option<&'static TimedCall> {
        CALLS.iter().find(|call| {
            let (argument, mask, value) = call.condition;
            call.number == number && arguments[argument] as i32 & mask == value
        })
    }

    /// Returns what a wait returns when its time is over.
    pub fn timeout(&self) -> i64 {
        if self.number == libc::SYS_clock_nanosleep { 0 } else { -i64::from(libc::ETIMEDOUT) }
    }
}

pub(super) struct Filter(Vec<sock_filter>);

impl Filter {
    pub fn new() -> Filter {
        let step = |code: u32, k| sock_filter { code: code as u16, jt: 0, jf: 0, k };
        let load = |position: usize| step(BPF_LD | BPF_ABS, position as u32);
        // Skips `jt` steps if the loaded number is `k`, and otherwise `jf`.
        let skip = |k, jt, jf| sock_filter { jt, jf, ..step(BPF_JMP | BPF_JEQ, k) };
        let argument = |number| offset_of!(libc::seccomp_data, args) + 8 * number;
        let allow = step(BPF_RET, libc::SECCOMP_RET_ALLOW);
        let mut steps = vec![load(offset_of!(libc::seccomp_data, arch)), skip(AUDIT_ARCH_X86_64, 1, 0), allow];
        for &TimedCall { number, condition: (flags, mask, value), deadline, .. } in &CALLS {
            steps.extend([load(offset_of!(libc::seccomp_data, nr)), skip(number as u32, 0, 8)]);
            steps.extend([load(argument(flags)), step(BPF_ALU | BPF_AND, mask as u32), skip(value as u32, 0, 5)]);
            // Most waits have the address 0, and so no deadline.
            steps.extend([load(argument(deadline)), skip(0, 0, 2), load(argument(deadline) + 4), skip(0, 1, 0)]);
            steps.push(step(BPF_RET, libc::SECCOMP_RET_TRACE));
        }
        steps.push(allow);
        Filter(steps)
    }

    /// Applies the filter to this process and all that it starts. It must have a tracer, and the rights of a sandbox.
    #[allow(unsafe_code)]
    pub fn install(&self) -> nix::Result<()> {
        let program = libc::sock_fprog { len: self.0.len() as u16, filter: self.0.as_ptr().cast_mut() };
        // Without this flag, older kernels slow the process down to protect it from speculative execution.
        let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
        // SAFETY: the kernel only reads the program, which lives until the call returns.
        Errno::result(unsafe {
            libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program)
        })
        .map(drop)
    }
}
