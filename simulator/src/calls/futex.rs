//! futex(2), within a process and in shared memory.

use super::{argument::Argument, error, map::maps, timeout::Timeout};
use crate::{
    Clock,
    kernel::{Inode, Kernel, Reply, Restart, Stop},
    linux::{Memory, Pointer, Tid, page_bytes},
};
use nix::libc::*;
use std::cell::OnceCell;

pub struct Waiter {
    tid: Tid,
    word: Word,
    /// The value of the word when the wait began.
    value: u32,
    bits: u32,
}

/// Memory is shared in whole pages.
const ALL_BITS: u32 = FUTEX_BITSET_MATCH_ANY as u32;

#[derive(Clone)]
struct Word {
    pid: Tid,
    pointer: Pointer<u32>,
    may_be_shared: bool,
    /// The shared memory that has the word, with the offset. It takes long to find, and is rarely needed.
    origin: OnceCell<Option<(Inode, u64)>>,
}

impl Word {
    fn origin(&self) -> Option<(Inode, u64)> {
        *self.origin.get_or_init(|| {
            let address = self.pointer.address();
            let map = maps(self.pid).into_iter().find(|map| map.addresses.contains(&address))?;
            Some((map.inode, map.offset + address - map.addresses.start))
        })
    }

    fn is(&self, other: &Word) -> bool {
        let difference = self.pointer.address() ^ other.pointer.address();
        if self.pid == other.pid && difference == 0 {
            return true;
        }
        let may_be_same = self.may_be_shared && other.may_be_shared && difference.is_multiple_of(page_bytes());
        may_be_same && other.origin().is_some() && self.origin() == other.origin()
    }
}

impl Kernel {
    /// The fourth argument is a timeout for a wait, and otherwise a count. `third_value` has the bits of a wait or a wake,
    /// or the value that a requeue expects.
    pub(super) fn sys_futex(
        &mut self,
        first: Pointer<u32>,
        operation: i32,
        value: u32,
        timeout: Option<Pointer<timespec>>,
        second: Pointer<u32>,
        third_value: u32,
    ) -> Reply {
        let pid = self.memory_owner();
        let may_be_shared = operation & FUTEX_PRIVATE_FLAG == 0;
        let word = |pointer| Word { pid, pointer, may_be_shared, origin: OnceCell::new() };
        let command = operation & FUTEX_CMD_MASK;
        let bits = if [FUTEX_WAIT_BITSET, FUTEX_WAKE_BITSET].contains(&command) { third_value } else { ALL_BITS };
        // Linux wakes one thread even if it is asked for none.
        let count = value.cast_signed().max(1) as usize;
        let woken = match command {
            _ if !first.address().is_multiple_of(size_of::<u32>() as u64) || bits == 0 => return error(EINVAL),
            FUTEX_WAIT | FUTEX_WAIT_BITSET if self.call.is_resumed => return self.await_wake(),
            FUTEX_WAIT | FUTEX_WAIT_BITSET => {
                let clock = if operation & FUTEX_CLOCK_REALTIME != 0 { Clock::Wall } else { Clock::Monotonic };
                match self.length(Timeout::Timespec(timeout))? {
                    _ if self.memory.read(first)? != value => return error(EAGAIN),
                    Some(time) if command == FUTEX_WAIT_BITSET => self.set_deadline((clock, time)),
                    timeout => self.set_timeout(timeout),
                }
                assert!(self.waiters.iter().all(|waiter| waiter.tid != self.current), "a thread waits once");
                self.waiters.push(Waiter { tid: self.current, word: word(first), value, bits });
                return self.await_wake();
            }
            FUTEX_WAKE | FUTEX_WAKE_BITSET => self.wake_at(&word(first), bits, count),
            FUTEX_CMP_REQUEUE if self.memory.read(first)? != third_value => return error(EAGAIN),
            FUTEX_REQUEUE | FUTEX_CMP_REQUEUE => {
                let source = word(first);
                let mut affected = self.wake_at(&source, bits, value as usize);
                let moved_max = u32::from_register(timeout.to_register()) as usize;
                for waiter in self.waiters.iter_mut().filter(|waiter| source.is(&waiter.word)).take(moved_max) {
                    waiter.word = word(second);
                    affected += 1;
                }
                affected
            }
            FUTEX_WAKE_OP => {
                // The real kernel changes the second word. Its waiters have to expect wake-ups without a reason.
                self.perform()?;
                self.wake_at(&word(first), bits, count) + self.wake_at(&word(second), bits, usize::MAX)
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

    /// Returns the value at which a thread waits for a futex, if that is in memory that no other process has.
    pub fn awaited_private_futex(&self, tid: Tid) -> Option<u32> {
        let is_private = |word: &Word| !word.may_be_shared || word.origin().is_none();
        self.waiters.iter().find(|waiter| waiter.tid == tid && is_private(&waiter.word)).map(|waiter| waiter.value)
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
            *waiting == tid || word.may_be_shared && Memory(*waiting).read(word.pointer) != Ok(*value)
        });
    }
}
