//! futex(2), within a process and in shared memory.

use super::{error, has, map::maps, timeout::Timeout};
use crate::{
    Clock,
    kernel::{Inode, Kernel, Reply, Restart, Stop},
    linux::{Memory, Pointer, Tid},
};
use nix::libc::*;
use std::cell::OnceCell;

pub struct Waiter {
    tid: Tid,
    word: Word,
    value: i32,
    bits: u32,
}

struct Word {
    pid: Tid,
    address: u64,
    may_be_shared: bool,
    /// The shared memory that has the word, with the offset. It takes long to find, and is rarely needed.
    origin: OnceCell<Option<(Inode, u64)>>,
}

impl Word {
    fn origin(&self) -> Option<(Inode, u64)> {
        *self.origin.get_or_init(|| {
            let map = maps(self.pid).into_iter().find(|map| map.addresses.contains(&self.address))?;
            Some((map.inode, map.offset + self.address - map.addresses.start))
        })
    }

    fn is(&self, other: &Word) -> bool {
        let may_be_same =
            self.may_be_shared && other.may_be_shared && (self.address ^ other.address).is_multiple_of(4096);
        (self.pid, self.address) == (other.pid, other.address)
            || may_be_same && other.origin().is_some() && self.origin() == other.origin()
    }
}

impl Kernel {
    pub(super) fn futex(&mut self) -> Reply {
        let ([address, operation, value, fourth, second, last], pid) = (self.call.arguments, self.thread().pid);
        let word = |address| Word {
            pid,
            address,
            may_be_shared: !has(operation, FUTEX_PRIVATE_FLAG),
            origin: OnceCell::new(),
        };
        let (count, command) = ((value as i32).max(1) as usize, operation as i32 & FUTEX_CMD_MASK);
        let bits = if [FUTEX_WAIT_BITSET, FUTEX_WAKE_BITSET].contains(&command) { last as u32 } else { !0 };
        let woken = match command {
            _ if !address.is_multiple_of(4) || bits == 0 => return error(EINVAL),
            FUTEX_WAIT | FUTEX_WAIT_BITSET if self.call.is_resumed => return self.await_wake(),
            FUTEX_WAIT | FUTEX_WAIT_BITSET => {
                let clock = if has(operation, FUTEX_CLOCK_REALTIME) { Clock::Wall } else { Clock::Monotonic };
                match self.length(Timeout::Timespec(Pointer::new(fourth).non_null()))? {
                    _ if self.memory.int(address)? != value as i32 => return error(EAGAIN),
                    Some(time) if command == FUTEX_WAIT_BITSET => self.set_deadline((clock, time)),
                    timeout => self.set_timeout(timeout),
                }
                self.waiters.push(Waiter { tid: self.current, word: word(address), value: value as i32, bits });
                return self.await_wake();
            }
            FUTEX_WAKE | FUTEX_WAKE_BITSET => self.wake_at(&word(address), bits, count),
            FUTEX_CMP_REQUEUE if self.memory.int(address)? != last as i32 => return error(EAGAIN),
            FUTEX_REQUEUE | FUTEX_CMP_REQUEUE => {
                let first = word(address);
                let woken = self.wake_at(&first, bits, value as u32 as usize);
                let moved =
                    self.waiters.iter_mut().filter(|waiter| first.is(&waiter.word)).take(fourth as u32 as usize);
                moved.fold(woken, |count, waiter| {
                    waiter.word = word(second);
                    count + 1
                })
            }
            FUTEX_WAKE_OP => {
                // The real kernel changes the second word. Its waiters have to expect wake-ups without a reason.
                self.perform()?;
                self.wake_at(&word(address), bits, count) + self.wake_at(&word(second), bits, usize::MAX)
            }
            FUTEX_UNLOCK_PI | FUTEX_TRYLOCK_PI => return Err(Stop::Pass),
            _ => return Err(Stop::Unsupported("with priority inheritance")),
        };
        if woken > 0 { self.progress(woken) } else { Ok(0) }
    }

    fn await_wake(&mut self) -> Reply {
        let Some(place) = self.waiters.iter().rposition(|waiter| waiter.tid == self.current) else {
            return self.progress(0);
        };
        let waited = self.wait(Restart::IfAsked);
        if waited != Err(Stop::Park) {
            self.waiters.remove(place);
        }
        waited.and(error(ETIMEDOUT))
    }

    fn wake_at(&mut self, word: &Word, bits: u32, most: usize) -> usize {
        self.wake_waiters(most, &|waiter| waiter.bits & bits != 0 && word.is(&waiter.word))
    }

    fn wake_waiters(&mut self, most: usize, is_meant: &dyn Fn(&Waiter) -> bool) -> usize {
        let woken: Vec<Waiter> = self.waiters.extract_if(.., |waiter| is_meant(waiter)).take(most).collect();
        woken.iter().for_each(|waiter| self.wake(waiter.tid));
        woken.len()
    }

    /// At the end of a thread, the real kernel changes the word for `pthread_join` and those of its robust mutexes.
    pub fn wake_after_exit(&mut self, tid: Tid) {
        self.wake_waiters(usize::MAX, &|Waiter { tid: waiting, word, value, .. }| {
            *waiting == tid || word.may_be_shared && Memory(*waiting).int(word.address) != Ok(*value)
        });
    }
}
