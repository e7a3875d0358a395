//! The arguments with which calls limit their waits, and the structures that have a time.

use super::error;
use crate::{
    clock::{MICROSECOND, MILLISECOND, NEVER, SECOND},
    kernel::{Kernel, Reply},
    linux::{Pointer, Unpadded},
};
use nix::libc::{EINVAL, timespec, timeval};

/// A `timespec` or a `timeval`.
pub trait Time: Unpadded {
    fn from_ns(ns: i64) -> Self;
    /// Fails with EINVAL if the time is negative, or if its fraction is a second or more.
    fn to_ns(self) -> Reply<i64>;
}

impl Time for timespec {
    fn from_ns(ns: i64) -> timespec {
        timespec { tv_sec: ns.div_euclid(SECOND), tv_nsec: ns.rem_euclid(SECOND) }
    }

    fn to_ns(self) -> Reply<i64> {
        if self.tv_sec < 0 || !(0..SECOND).contains(&self.tv_nsec) {
            return error(EINVAL);
        }
        Ok(self.tv_sec.saturating_mul(SECOND).saturating_add(self.tv_nsec).min(NEVER))
    }
}

impl Time for timeval {
    fn from_ns(ns: i64) -> timeval {
        timeval { tv_sec: ns.div_euclid(SECOND), tv_usec: ns.rem_euclid(SECOND) / MICROSECOND }
    }

    fn to_ns(self) -> Reply<i64> {
        timespec { tv_sec: self.tv_sec, tv_nsec: self.tv_usec.saturating_mul(MICROSECOND) }.to_ns()
    }
}

/// A negative number and a null pointer mean no limit.
#[derive(Clone, Copy)]
pub enum Timeout {
    Milliseconds(i32),
    Timespec(Option<Pointer<timespec>>),
    Timeval(Option<Pointer<timeval>>),
}

impl Kernel {
    /// Returns the length of a timeout in ns.
    pub(super) fn length(&self, timeout: Timeout) -> Reply<Option<i64>> {
        match timeout {
            Timeout::Milliseconds(..0) | Timeout::Timespec(None) | Timeout::Timeval(None) => Ok(None),
            Timeout::Milliseconds(count) => Ok(Some(i64::from(count) * MILLISECOND)),
            Timeout::Timespec(Some(time)) => self.memory.read(time)?.to_ns().map(Some),
            Timeout::Timeval(Some(time)) => {
                // select(2) accepts more than a million microseconds.
                const PER_SECOND: i64 = SECOND / MICROSECOND;
                let time = self.memory.read(time)?;
                let tv_sec = time.tv_sec.saturating_add(time.tv_usec / PER_SECOND);
                timeval { tv_sec, tv_usec: time.tv_usec % PER_SECOND }.to_ns().map(Some)
            }
        }
    }

    /// Gives the call its deadline when it begins.
    pub(super) fn limit(&mut self, timeout: Timeout) -> Reply<()> {
        if !self.call.is_resumed {
            self.set_timeout(self.length(timeout)?);
        }
        Ok(())
    }

    /// Writes the time that is left of a timeout, if the call has one.
    pub(super) fn put_time_left<T: Time>(&self, timeout: Timeout, place: Option<Pointer<T>>) -> Reply<()> {
        // The deadline is later than the program has asked for.
        if let Some(left) = self.time_left().min(self.length(timeout)?) {
            self.memory.write_optional(place, &T::from_ns(left))?;
        }
        Ok(())
    }
}
