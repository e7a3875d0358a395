//! Serves the requests of [`crate::guest`].

use super::{error, map::WHOLE};
use crate::{
    Clock, Relation,
    clock::NEVER,
    guest::*,
    kernel::{Kernel, Kind, Reply},
    net::Way,
};
use nix::{
    errno::Errno,
    libc::{EFD_CLOEXEC, EFD_NONBLOCK, EINVAL, POLLIN, SYS_eventfd2},
};
use std::net::Ipv4Addr;

impl Kernel {
    pub(super) fn serve_guest(&mut self, request: u64, [a, b, c]: [u64; 3]) -> Reply {
        let addresses = [a, b].map(|number| Ipv4Addr::from(number as u32));
        let [host, other] = addresses.map(|address| self.network().host_at(address).ok_or(Errno::ENODEV));
        match request {
            GREET => {}
            OPEN_DEVICE => {
                let descriptor = self.execute(SYS_eventfd2, &[0, (EFD_CLOEXEC | EFD_NONBLOCK) as u64])?;
                let host = self.thread().host;
                self.network().hosts[host].device = Some((addresses[0], self.adopt(descriptor, Kind::Device(host))?));
                crate::kernel::sysfs::add_interface(crate::net::DEVICE)?;
                return Ok(descriptor);
            }
            SET_DIRECT if c == Direct::Nothing as u64 => {
                _ = self.network().hosts[host?].direct.remove(&addresses[1].into())
            }
            SET_DIRECT => {
                let way = Way { host: other?, takes_all: c == Direct::All as u64, ends: addresses };
                self.network().hosts[host?].direct.insert(addresses[1].into(), way);
            }
            ADD_ALIAS => {
                let [from, to] = [c >> 32, c].map(|number| Ipv4Addr::from(number as u32));
                let way = Way { host: other?, takes_all: true, ends: [from, addresses[1]] };
                self.network().hosts[host?].direct.insert(to.into(), way);
            }
            CHECKSUM_ERRORS => return Ok(self.network().hosts[host?].checksum_errors as i64),
            SET_CLOCKS => {
                self.hosts[host?].clocks.change(Relation::decode(self.memory.words(b)?), c as i64, self.now);
                self.follow_clocks(host?);
            }
            READ_CLOCK => {
                let clock = if b == Clock::Wall as u64 { Clock::Wall } else { Clock::Monotonic };
                return Ok(
                    self.hosts[host?].clocks.read(clock, self.now) - self.right_clocks.read(clock, self.now) + NEVER
                );
            }
            WATCH => {
                let (_, Kind::Private((device, _))) = self.find(a)? else { return error(EINVAL) };
                let descriptor = self.execute(SYS_eventfd2, &[0, EFD_CLOEXEC as u64])?;
                let watch = self.adopt(descriptor, Kind::Watch(device))?;
                self.add_watch(device, watch);
                self.write_back_regularly(watch);
                return Ok(descriptor);
            }
            ANSWER => return self.answer(a as i32, b as i32),
            ASK_BEFORE_WRITES | END_WATCH => {
                let (watch, Kind::Watch(device)) = self.find(a)? else { return error(EINVAL) };
                self.write_back(device, None, WHOLE);
                let disk = self.disks.0.entry(device).or_default();
                *(if request == END_WATCH { &mut disk.has_ended } else { &mut disk.asks_before_writes }) = true;
                self.notify(watch, POLLIN);
            }
            OPEN_CUES => {
                let descriptor = self.execute(SYS_eventfd2, &[0, (EFD_CLOEXEC | EFD_NONBLOCK) as u64])?;
                let counter = self.adopt(descriptor, Kind::Counter { is_semaphore: true })?;
                self.retain(counter);
                self.cues.listener = Some((counter, a as i64));
                return Ok(descriptor);
            }
            OPEN_APPENDS => {
                let descriptor = self.execute(SYS_eventfd2, &[0, (EFD_CLOEXEC | EFD_NONBLOCK) as u64])?;
                let counter = self.adopt(descriptor, Kind::Counter { is_semaphore: false })?;
                self.cues.counters.push(counter);
                return Ok(descriptor);
            }
            GROWN_AT => {
                let (_, Kind::Private(file)) = self.find(a)? else { return error(EINVAL) };
                return Ok(self.cues.grown_at(file, b).ok_or(Errno::ENODATA)?);
            }
            KEEP_AS_LOG => {
                let (_, Kind::Private(file)) = self.find(a)? else { return error(EINVAL) };
                self.appended.add_log(file);
            }
            UNFLUSHED => {
                let (_, Kind::Private(file)) = self.find(a)? else { return error(EINVAL) };
                return Ok(self.unflushed(file) as i64);
            }
            HOLD => return Ok(self.add_hold(a as i32, *Sort::ALL.get(b as usize).ok_or(Errno::EINVAL)?, c) as i64),
            END_HOLD => {
                let (time, words) = self.end_hold(a).ok_or(Errno::ESRCH)?;
                self.memory.put(b, &words.as_bytes()[..words.len().min(c as usize)])?;
                return Ok(time);
            }
            _ => return error(EINVAL),
        }
        Ok(0)
    }
}
