//! The system calls that take a deadline, and a seccomp filter that stops a thread before them.

use nix::libc;
use whitewater_linux::seccomp::{Action, Condition, Filter, Rule};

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

/// Returns the filter that stops a thread for its tracer before each call with a deadline.
pub(super) fn filter() -> Filter {
    let rule = |call: &TimedCall| {
        let (argument, mask, value) = call.condition;
        let has_deadline = Condition::Equals { argument, mask: mask as u32, value: value as u32 };
        // Most waits have the address 0, and so no deadline.
        let conditions = vec![has_deadline, Condition::IsNotZero { argument: call.deadline }];
        Rule { call: call.number, conditions, action: Action::Trace }
    };
    Filter::new(&CALLS.each_ref().map(rule), Action::Allow, Action::Allow)
}
