//! poll(2) and select(2).

use super::{error, signal::SignalSet, timeout::Timeout};
use crate::{
    kernel::{Descriptor, Kernel, Reply, Stop},
    linux::Pointer,
};
use nix::libc::*;

const DESCRIPTORS_MAX: usize = 16384;
/// The events for which select(2) reports a descriptor in each of its sets.
const EVENTS_OF_SETS: [i16; 3] = [POLLIN | POLLHUP | POLLERR, POLLOUT | POLLERR, POLLPRI];
const DESCRIPTORS_PER_WORD: usize = u64::BITS as usize;

/// The first word of an `fd_set`. The kernel uses only as many words as the highest descriptor needs.
type DescriptorSet = Option<Pointer<u64>>;

impl Kernel {
    pub(super) fn sys_poll(&mut self, entries: Pointer<pollfd>, count: u32, timeout_ms: i32) -> Reply {
        self.poll(entries, count as usize, Timeout::Milliseconds(timeout_ms), None)
    }

    pub(super) fn sys_ppoll(
        &mut self,
        entries: Pointer<pollfd>,
        count: u32,
        timeout: Option<Pointer<timespec>>,
        mask: Option<Pointer<SignalSet>>,
    ) -> Reply {
        self.poll(entries, count as usize, Timeout::Timespec(timeout), mask)
    }

    pub(super) fn sys_select(
        &mut self,
        count: i32,
        readable: DescriptorSet,
        writable: DescriptorSet,
        exceptional: DescriptorSet,
        timeout: Option<Pointer<timeval>>,
    ) -> Reply {
        self.select(count, [readable, writable, exceptional], Timeout::Timeval(timeout), None)
    }

    pub(super) fn sys_pselect6(
        &mut self,
        count: i32,
        readable: DescriptorSet,
        writable: DescriptorSet,
        exceptional: DescriptorSet,
        timeout: Option<Pointer<timespec>>,
        mask: Option<Pointer<iovec>>,
    ) -> Reply {
        let mask = self.indirect_mask(mask)?;
        self.select(count, [readable, writable, exceptional], Timeout::Timespec(timeout), mask)
    }

    fn poll(
        &mut self,
        array: Pointer<pollfd>,
        count: usize,
        timeout: Timeout,
        mask: Option<Pointer<SignalSet>>,
    ) -> Reply {
        if count > DESCRIPTORS_MAX {
            return error(EINVAL);
        }
        self.limit(timeout)?;
        let mut entries = self.memory.read_array(array, count)?;
        for entry in &mut entries {
            entry.revents = match entry.fd {
                ..0 => 0,
                number => self.poll_one(Descriptor(number), entry.events | POLLERR | POLLHUP).unwrap_or(POLLNVAL),
            };
        }
        let ready = entries.iter().filter(|entry| entry.revents != 0).count();
        let reply = self.end_poll(ready, timeout, mask);
        if reply != Err(Stop::Park) {
            self.memory.write_array(array, &entries)?;
        }
        reply
    }

    fn select(
        &mut self,
        count: i32,
        sets: [DescriptorSet; 3],
        timeout: Timeout,
        mask: Option<Pointer<SignalSet>>,
    ) -> Reply {
        let Ok(count) = usize::try_from(count) else { return error(EINVAL) };
        let count = count.min(DESCRIPTORS_MAX);
        self.limit(timeout)?;
        let mut results = Vec::new();
        let mut ready = 0;
        for (set, wanted) in sets.into_iter().zip(EVENTS_OF_SETS) {
            let Some(set) = set else { continue };
            let mut words = self.memory.read_array(set, count.div_ceil(DESCRIPTORS_PER_WORD))?;
            for number in 0..words.len() * DESCRIPTORS_PER_WORD {
                let word = &mut words[number / DESCRIPTORS_PER_WORD];
                let bit = 1 << (number % DESCRIPTORS_PER_WORD);
                if *word & bit != 0 && number < count && self.poll_one(Descriptor(number as i32), wanted)? != 0 {
                    ready += 1;
                } else {
                    *word &= !bit;
                }
            }
            results.push((set, words));
        }
        let ready = self.end_poll(ready, timeout, mask)?;
        for (set, words) in results {
            self.memory.write_array(set, &words)?;
        }
        Ok(ready)
    }

    /// Returns those of the events that a descriptor has. If there are none, the thread is woken when that changes.
    fn poll_one(&mut self, descriptor: Descriptor, wanted: i16) -> Reply<i16> {
        let (file, _) = self.find(descriptor)?;
        let events = self.events(file) & wanted;
        if events == 0 {
            self.await_file(file, wanted);
        }
        Ok(events)
    }

    fn end_poll(&mut self, ready: usize, timeout: Timeout, mask: Option<Pointer<SignalSet>>) -> Reply {
        let reply = if ready > 0 { self.progress(ready) } else { self.wait_with_mask(mask).map(|()| 0) };
        if reply != Err(Stop::Park) {
            // Linux ignores it if the timeout is in read-only memory.
            let _read_only = match timeout {
                Timeout::Milliseconds(_) => Ok(()),
                Timeout::Timespec(place) => self.put_time_left(timeout, place),
                Timeout::Timeval(place) => self.put_time_left(timeout, place),
            };
        }
        reply
    }
}
