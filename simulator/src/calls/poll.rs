//! poll(2) and select(2).

use super::{error, time::Timeout};
use crate::kernel::{Kernel, Reply, Stop};
use nix::libc::*;

const DESCRIPTORS_MAX: usize = 16384;
/// The events for which select(2) reports a descriptor in each of its sets.
const SETS: [i16; 3] = [POLLIN | POLLHUP | POLLERR, POLLOUT | POLLERR, POLLPRI];

impl Kernel {
    /// Returns those of the events that a descriptor has. If there are none, the thread is woken when that changes.
    fn poll_one(&mut self, descriptor: u64, wanted: i16) -> Reply<i16> {
        let (file, _) = self.find(descriptor)?;
        let events = self.events(file) & wanted;
        if events == 0 {
            self.await_file(file, wanted);
        }
        Ok(events)
    }

    fn end_poll(&mut self, ready: usize, timeout: Timeout, mask: u64) -> Reply {
        let reply = if ready > 0 { self.progress(ready) } else { self.wait_with_mask(mask).map(|()| 0) };
        if let (Timeout::At(address, _), false) = (timeout, reply == Err(Stop::Park)) {
            let _read_only = self.put_time_left(timeout, address);
        }
        reply
    }

    pub(super) fn poll(&mut self, address: u64, count: u64, timeout: Timeout, mask: u64) -> Reply {
        let count @ ..=DESCRIPTORS_MAX = count as u32 as usize else { return error(EINVAL) };
        self.limit(timeout)?;
        let (mut entries, mut ready) = (self.memory.bytes(address, 8 * count)?, 0);
        for entry in entries.as_chunks_mut().0 {
            let both = i64::from_le_bytes(*entry);
            let events = match both as i32 {
                ..0 => 0,
                descriptor => {
                    self.poll_one(descriptor as u64, (both >> 32) as i16 | POLLERR | POLLHUP).unwrap_or(POLLNVAL)
                }
            };
            entry[6..].copy_from_slice(&events.to_le_bytes());
            ready += usize::from(events != 0);
        }
        let reply = self.end_poll(ready, timeout, mask);
        if reply != Err(Stop::Park) {
            self.memory.put(address, &entries)?;
        }
        reply
    }

    /// `mask` is the address of the address of the blocked signals.
    pub(super) fn select(&mut self, count: u64, addresses: [u64; 3], timeout: Timeout, mask: u64) -> Reply {
        let Ok(count) = usize::try_from(count as i32).map(|count| count.min(DESCRIPTORS_MAX)) else {
            return error(EINVAL);
        };
        self.limit(timeout)?;
        let (mut sets, mut ready) = (Vec::new(), 0);
        for (address, wanted) in addresses.into_iter().zip(SETS).filter(|(address, _)| *address != 0) {
            let asked = self.memory.bytes(address, count.div_ceil(64) * 8)?;
            let mut set = vec![0; asked.len()];
            for descriptor in (0..count).filter(|descriptor| asked[descriptor / 8] >> (descriptor % 8) & 1 == 1) {
                if self.poll_one(descriptor as u64, wanted)? != 0 {
                    set[descriptor / 8] |= 1 << (descriptor % 8);
                    ready += 1;
                }
            }
            sets.push((address, set));
        }
        let [mask] = if mask == 0 { [0] } else { self.memory.words(mask)? };
        let ready = self.end_poll(ready, timeout, mask as u64)?;
        sets.iter().try_for_each(|(address, set)| self.memory.put(*address, set))?;
        Ok(ready)
    }
}
