//! Serves the requests of [`crate::guest`].

use super::{EffectWatch, argument::registers, error, map::WHOLE};
use crate::{
    Clock, Relation,
    clock::NEVER,
    guest::{Direct, NewFile, Request},
    kernel::{Descriptor, FileId, Inode, Kernel, Kind, Reply, Scope, sysfs},
    linux::Pointer,
    net::{self, HostId, Joint, SocketId, Way},
};
use nix::{
    errno::Errno,
    libc::{EFD_CLOEXEC, EFD_NONBLOCK, EINVAL, POLLIN, SYS_eventfd2},
};
use std::{net::Ipv4Addr, time::Duration};

/// No encoded request is longer.
const REQUEST_BYTES_MAX: usize = 1 << 16;

impl Kernel {
    /// Serves prctl(2) with [`crate::guest::OPTION`]. An empty request only asks whether there is a simulator.
    pub(super) fn serve_guest(
        &mut self,
        _option: i32,
        request: Pointer<u8>,
        length: usize,
        text: Pointer<u8>,
        room: usize,
    ) -> Reply {
        if length == 0 {
            return Ok(0);
        }
        let request = self.memory.read_array(request, length.min(REQUEST_BYTES_MAX))?;
        match postcard::from_bytes(&request).map_err(|_| Errno::EINVAL)? {
            Request::Open(file) => return self.open_for_guest(file).map(i64::from),
            Request::SetDirect { from, to, direct: Direct::Nothing } => {
                let host = self.host_at(from)?;
                self.network().hosts[host].direct.remove(&to.into());
            }
            Request::SetDirect { from, to, direct } => {
                let way = Way { host: self.host_at(to)?, takes_all: direct == Direct::All, ends: [from, to] };
                let host = self.host_at(from)?;
                self.network().hosts[host].direct.insert(to.into(), way);
            }
            Request::AddAlias { from, to, from_alias, to_alias } => {
                let way = Way { host: self.host_at(to)?, takes_all: true, ends: [from_alias, to] };
                let host = self.host_at(from)?;
                self.network().hosts[host].direct.insert(to_alias.into(), way);
            }
            Request::ChecksumErrors { host } => {
                let host = self.host_at(host)?;
                return Ok(self.network().hosts[host].checksum_errors as i64);
            }
            Request::SetClocks { host, wall, monotonic_rate } => {
                let host = self.host_at(host)?;
                self.hosts[host].clocks.change(Relation::decode(wall), monotonic_rate, self.now);
                self.follow_clocks(host);
            }
            Request::SetBootId { host, text } => {
                let host = self.host_at(host)?;
                self.hosts[host].boot_id = text;
            }
            Request::ReadDeviation { host, is_wall } => {
                let host = self.host_at(host)?;
                let clock = if is_wall { Clock::Wall } else { Clock::Monotonic };
                let right = self.right_clocks.read(clock, self.now);
                return Ok(self.hosts[host].clocks.read(clock, self.now) - right + NEVER);
            }
            Request::Answer { ticket, error: None } => self.answer(ticket, Ok(())),
            Request::Answer { ticket, error: Some(code) } => self.answer(ticket, Err(Errno::from_raw(code))),
            Request::CutWrite { ticket, count } => self.cut_write(ticket, count),
            Request::ReportMapsEarly { watch } => self.change_watch(watch, |disk| disk.reports_maps_early = true)?,
            Request::AskBeforeWrites { watch } => self.change_watch(watch, |disk| disk.asks_before_writes = true)?,
            Request::AskForStacks { watch } => self.change_watch(watch, |disk| disk.asks_for_stacks = true)?,
            Request::ShowAs { watch, inode, numbers, changed_ns } => {
                let (_, Kind::Watch(device)) = self.find(Descriptor(watch))? else { return error(EINVAL) };
                self.show_as(Inode { device, number: inode }, numbers, changed_ns);
            }
            Request::ChangeSeed { seed } => self.change_seed(seed),
            Request::UseOneProcessor => self.usable_processors = 1,
            Request::EndWatch { watch } => self.change_watch(watch, |disk| disk.has_ended = true)?,
            Request::GrownAt { file, length } => {
                let file = self.inode_in_memory(file)?;
                return Ok(self.cues.grown_at(file, length).ok_or(Errno::ENODATA)?);
            }
            Request::KeepAsLog { file } => {
                let inode = self.inode_in_memory(file)?;
                let (id, _) = self.find(Descriptor(file))?;
                let path = self.file(id).path();
                self.appended.add_log(inode, path);
            }
            Request::Unflushed { file } => {
                let file = self.inode_in_memory(file)?;
                return Ok(self.unflushed(file) as i64);
            }
            Request::Hold { pid, sort, passing } => {
                return Ok(self.add_hold(Scope::of_family(pid as i32), sort, passing) as i64);
            }
            Request::HoldInNode { pid, sort, passing } => {
                return Ok(self.add_hold(self.scope_of_node(pid as i32), sort, passing) as i64);
            }
            Request::Preempt(plan) => return Ok(self.add_preemption(plan).ok_or(Errno::ENOTSUP)? as i64),
            Request::EndPreemption { number } => {
                let totals = self.end_preemption(number).ok_or(Errno::ESRCH)?;
                self.write_answer(postcard::to_stdvec(&totals), text, room)?;
            }
            Request::Deadlock { pid } => return Ok(self.deadlock(pid.cast_signed()).map_or(0, |it| it as i64)),
            Request::LastCrash { pid, kind } => {
                let crash = self.last_crash(pid.cast_signed(), kind).ok_or(Errno::ESRCH)?;
                self.write_answer(postcard::to_stdvec(&crash), text, room)?;
            }
            Request::EndHold { number } => {
                let (time, words) = self.end_hold(number).ok_or(Errno::ESRCH)?;
                self.memory.write_array(text, &words.as_bytes()[..words.len().min(room)])?;
                return Ok(time);
            }
            Request::Join { splicer, source, target, header_bytes } => {
                let joint = Joint { splicer, target: self.socket_behind(target)?, header_bytes: header_bytes.into() };
                let source = self.socket_behind(source)?;
                // The header has the length, and a socket that sends to itself would never end.
                if usize::from(header_bytes) < size_of::<u32>() || source == joint.target {
                    return error(EINVAL);
                }
                self.trace_relay([source, joint.target]);
                self.network().join(source, joint);
            }
            Request::Spare { host } => {
                let host = self.host_at(host)?;
                self.spared_hosts.insert(host);
            }
            Request::RepeatIds { host } => {
                let host = self.host_at(host)?;
                self.repeat_ids(host);
            }
            Request::WatchEffects { host, own_folders, shift } => {
                let id = self.host_at(host)?;
                self.effect_watches.insert(id, EffectWatch::new(host, own_folders, shift));
            }
            Request::Effects { host } => {
                let host = self.host_at(host)?;
                let effects = self.effects_of(host).ok_or(Errno::ENODATA)?;
                self.write_answer(postcard::to_stdvec(&effects), text, room)?;
            }
            Request::BeginSample => self.messages.begin_sample(),
            Request::EndSample => {
                let sample = self.messages.end_sample();
                self.write_answer(postcard::to_stdvec(&sample), text, room)?;
            }
            Request::Catch { trap } => {
                let (counter, _) = self.find(Descriptor(trap))?;
                let sent = self.messages.catch(counter).ok_or(Errno::ENODATA)?;
                self.write_answer(postcard::to_stdvec(sent), text, room)?;
            }
            Request::EndTrap { trap } => {
                let (counter, _) = self.find(Descriptor(trap))?;
                self.end_trap(counter);
            }
            Request::PartAll { splicer } => self.network().part_all(splicer),
            Request::Totals { splicer } => {
                let totals = self.network().moved.entry(splicer).or_default().totals;
                self.write_answer(postcard::to_stdvec(&totals), text, room)?;
            }
            Request::LastFrames { splicer } => {
                let now = self.now;
                let frames = self.network().moved.entry(splicer).or_default().frames.iter();
                let aged = frames.map(|(time, frame)| (Duration::from_nanos((now - time).cast_unsigned()), frame));
                let answer = postcard::to_stdvec(&Vec::from_iter(aged));
                self.write_answer(answer, text, room)?;
            }
        }
        Ok(0)
    }

    fn open_for_guest(&mut self, file: NewFile) -> Reply<Descriptor> {
        match file {
            NewFile::Device { address } => {
                let host = self.thread().host;
                let (descriptor, device) = self.open_placeholder(Kind::Device(host), EFD_NONBLOCK)?;
                self.network().hosts[host].device = Some((address, device));
                sysfs::add_interface(net::DEVICE)?;
                Ok(descriptor)
            }
            NewFile::Watch { folder } => {
                let device = self.inode_in_memory(folder)?.device;
                let (descriptor, watch) = self.open_placeholder(Kind::Watch(device), 0)?;
                self.add_watch(device, watch);
                self.write_back_regularly(watch);
                Ok(descriptor)
            }
            NewFile::Cues { epoch_ns } => {
                let (descriptor, counter) =
                    self.open_placeholder(Kind::Counter { is_semaphore: true }, EFD_NONBLOCK)?;
                self.retain(counter);
                self.cues.listener = Some((counter, epoch_ns as i64));
                self.cues.calls_before = self.recorder.so_far.calls;
                Ok(descriptor)
            }
            NewFile::Trap(awaited) => {
                let (descriptor, counter) =
                    self.open_placeholder(Kind::Counter { is_semaphore: false }, EFD_NONBLOCK)?;
                self.add_trap(counter, awaited);
                Ok(descriptor)
            }
            NewFile::Appends => {
                let (descriptor, counter) =
                    self.open_placeholder(Kind::Counter { is_semaphore: false }, EFD_NONBLOCK)?;
                self.cues.counters.push(counter);
                Ok(descriptor)
            }
        }
    }

    /// Gives the current process a descriptor for a file whose data the simulator has.
    fn open_placeholder(&mut self, kind: Kind, flags: i32) -> Reply<(Descriptor, FileId)> {
        let descriptor = Descriptor::from(self.execute(SYS_eventfd2, registers![0, EFD_CLOEXEC | flags])?);
        Ok((descriptor, self.adopt(descriptor, kind)?))
    }

    fn write_answer(&mut self, answer: postcard::Result<Vec<u8>>, text: Pointer<u8>, room: usize) -> Reply<()> {
        let answer = answer.ok().filter(|answer| answer.len() <= room).ok_or(Errno::ERANGE)?;
        Ok(self.memory.write_array(text, &answer)?)
    }

    fn socket_behind(&mut self, descriptor: i32) -> Reply<SocketId> {
        match self.find(Descriptor(descriptor))? {
            (_, Kind::Socket(id)) => Ok(id),
            _ => error(EINVAL),
        }
    }

    fn host_at(&mut self, address: Ipv4Addr) -> Reply<HostId> {
        Ok(self.network().host_at(address).ok_or(Errno::ENODEV)?)
    }

    fn inode_in_memory(&mut self, descriptor: i32) -> Reply<Inode> {
        match self.find(Descriptor(descriptor))? {
            (_, Kind::Private(inode)) => Ok(inode),
            _ => error(EINVAL),
        }
    }

    /// Changes a watch, after it has got the writes through maps so far.
    fn change_watch(&mut self, descriptor: i32, change: fn(&mut super::disk::Disk)) -> Reply<()> {
        let (watch, Kind::Watch(device)) = self.find(Descriptor(descriptor))? else { return error(EINVAL) };
        self.write_back(device, None, WHOLE);
        self.disks.0.entry(device).and_modify(change);
        self.notify(watch, POLLIN);
        Ok(())
    }
}
