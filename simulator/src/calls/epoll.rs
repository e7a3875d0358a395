//! epoll(7). The real instance has the streams of the real kernel, and the simulator has all other files.

use super::{error, signal::SignalSet, timeout::Timeout};
use crate::{
    kernel::{Descriptor, FileId, Kernel, Kind, Reply, with_normal_events},
    linux::{Pointer, descriptor},
};
use nix::libc::*;
use std::collections::{BTreeMap, VecDeque};

/// A file, and the descriptor with which it was added.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    file: FileId,
    descriptor: Descriptor,
}

#[derive(Default)]
pub struct Epoll {
    interests: BTreeMap<Key, Interest>,
    /// The interests that may have events. Each is in `interests`.
    candidates: VecDeque<Key>,
    pub has_streams: bool,
    /// The instances that this one has.
    pub inner: Vec<FileId>,
    /// Whether the streams come first in the next result, so that neither group starves the other.
    prefers_streams: bool,
}

#[derive(Clone, Copy)]
struct Interest {
    events: i32,
    data: u64,
}

impl Epoll {
    /// Notes that a file may have these events. Returns whether they are of interest.
    pub fn note(&mut self, file: FileId, events: i16) -> bool {
        let events = i32::from(with_normal_events(events));
        let keys = Key { file, descriptor: Descriptor(0) }..=Key { file, descriptor: Descriptor(i32::MAX) };
        let mut is_wanted = false;
        for (key, _) in self.interests.range(keys).filter(|(_, it)| it.events & events != 0) {
            is_wanted = true;
            if !self.candidates.contains(key) {
                self.candidates.push_back(*key);
            }
        }
        is_wanted
    }

    pub fn remove_file(&mut self, file: FileId) {
        self.remove(&|key| key.file == file);
    }

    fn remove(&mut self, is_meant: &dyn Fn(&Key) -> bool) {
        self.interests.retain(|key, _| !is_meant(key));
        self.candidates.retain(|key| !is_meant(key));
        self.inner.retain(|inner| self.interests.keys().any(|key| key.file == *inner));
    }
}

/// On some processors, an event has padding, which must be the same in each run.
fn encode(event: &epoll_event) -> [u8; size_of::<epoll_event>()] {
    let mut bytes = [0; _];
    bytes[..size_of::<u32>()].copy_from_slice(&event.events.to_ne_bytes());
    bytes[std::mem::offset_of!(epoll_event, u64)..].copy_from_slice(&event.u64.to_ne_bytes());
    bytes
}

impl Kernel {
    /// Serves epoll_create1(2), too.
    pub(super) fn sys_epoll_create(&mut self) -> Reply {
        self.create(Kind::Epoll, 0)
    }

    pub(super) fn sys_epoll_ctl(
        &mut self,
        instance: Descriptor,
        operation: i32,
        descriptor: Descriptor,
        event: Pointer<epoll_event>,
    ) -> Reply {
        let (id, own_kind) = self.find(instance)?;
        let (file, kind) = self.find(descriptor)?;
        // The real kernel has the streams, and refuses the others of these.
        let is_real = matches!(kind, Kind::Private(_) | Kind::Plain | Kind::Random | Kind::Stream);
        if own_kind != Kind::Epoll || id == file || is_real {
            self.file(id).epoll.has_streams |= own_kind == Kind::Epoll && kind == Kind::Stream;
            // A thread that waits already has to look at the streams, too.
            self.notify(id, 0);
            return self.pass();
        }
        let key = Key { file, descriptor };
        match (operation, self.file(id).epoll.interests.contains_key(&key)) {
            (EPOLL_CTL_ADD, true) => return error(EEXIST),
            (EPOLL_CTL_ADD, false) if self.contains(file, id) => return error(ELOOP),
            (EPOLL_CTL_MOD | EPOLL_CTL_DEL, false) => return error(ENOENT),
            (EPOLL_CTL_DEL, true) => self.file(id).epoll.remove(&|other| *other == key),
            (EPOLL_CTL_ADD | EPOLL_CTL_MOD, _) => {
                let event = self.memory.read(event)?;
                self.set_interest(
                    id,
                    key,
                    Interest { events: event.events as i32 | EPOLLERR | EPOLLHUP, data: event.u64 },
                );
            }
            _ => return error(EINVAL),
        }
        Ok(0)
    }

    fn set_interest(&mut self, id: FileId, key: Key, interest: Interest) {
        let file = self.file(key.file);
        let is_instance = file.kind == Kind::Epoll;
        if !file.observers.contains(&id) {
            file.observers.push(id);
        }
        let present = self.events(key.file);
        let epoll = &mut self.file(id).epoll;
        if epoll.interests.insert(key, interest).is_none() && is_instance {
            epoll.inner.push(key.file);
        }
        if epoll.note(key.file, present) || is_instance {
            self.notify(id, POLLIN);
        }
    }

    fn contains(&mut self, outer: FileId, wanted: FileId) -> bool {
        outer == wanted || self.file(outer).epoll.inner.clone().into_iter().any(|inner| self.contains(inner, wanted))
    }

    /// Returns the candidates of an instance. The streams of an inner one become ready without a notice.
    fn candidates(&mut self, id: FileId) -> &mut VecDeque<Key> {
        let epoll = &mut self.file(id).epoll;
        epoll.inner.clone().into_iter().for_each(|inner| _ = epoll.note(inner, POLLIN));
        &mut epoll.candidates
    }

    pub fn has_events(&mut self, id: FileId) -> bool {
        let mut candidates = self.candidates(id).clone().into_iter();
        candidates.any(|key| i32::from(self.events(key.file)) & self.file(id).epoll.interests[&key].events != 0)
            || descriptor::events(&self.file(id).duplicate) & POLLIN != 0
    }

    pub(super) fn sys_epoll_wait(
        &mut self,
        instance: Descriptor,
        events: Pointer<epoll_event>,
        most: i32,
        timeout_ms: i32,
    ) -> Reply {
        self.await_events(instance, events, most, Timeout::Milliseconds(timeout_ms), None)
    }

    pub(super) fn sys_epoll_pwait(
        &mut self,
        instance: Descriptor,
        events: Pointer<epoll_event>,
        most: i32,
        timeout_ms: i32,
        mask: Option<Pointer<SignalSet>>,
    ) -> Reply {
        self.await_events(instance, events, most, Timeout::Milliseconds(timeout_ms), mask)
    }

    pub(super) fn sys_epoll_pwait2(
        &mut self,
        instance: Descriptor,
        events: Pointer<epoll_event>,
        most: i32,
        timeout: Option<Pointer<timespec>>,
        mask: Option<Pointer<SignalSet>>,
    ) -> Reply {
        self.await_events(instance, events, most, Timeout::Timespec(timeout), mask)
    }

    fn await_events(
        &mut self,
        instance: Descriptor,
        array: Pointer<epoll_event>,
        most: i32,
        timeout: Timeout,
        mask: Option<Pointer<SignalSet>>,
    ) -> Reply {
        let (id, kind) = self.hold(instance)?;
        if kind != Kind::Epoll || most <= 0 {
            return error(EINVAL);
        }
        self.limit(timeout)?;
        let epoll = &mut self.file(id).epoll;
        epoll.prefers_streams ^= true;
        let mut events = Vec::new();
        for is_streams in [epoll.prefers_streams, !epoll.prefers_streams] {
            let room = most as usize - events.len();
            let file = self.file(id);
            if !is_streams {
                events.extend(self.take_events(id, room));
            } else if file.epoll.has_streams {
                events.extend(descriptor::take_events(&file.duplicate, room));
            }
        }
        if events.is_empty() {
            self.await_file(id, POLLIN);
            return self.wait_with_mask(mask).map(|()| 0);
        }
        self.memory.write_array(array.cast(), &Vec::from_iter(events.iter().map(encode)))?;
        self.progress(events.len())
    }

    /// Takes the events of the files that the simulator has.
    fn take_events(&mut self, id: FileId, most: usize) -> Vec<epoll_event> {
        let mut taken = Vec::new();
        for _ in 0..self.candidates(id).len() {
            if taken.len() == most {
                break;
            }
            let key = self.file(id).epoll.candidates.pop_front().expect("each round takes one candidate");
            let present = i32::from(self.events(key.file));
            let epoll = &mut self.file(id).epoll;
            let Interest { events, data } = epoll.interests[&key];
            if present & events == 0 {
                continue;
            }
            taken.push(epoll_event { events: (present & events) as u32, u64: data });
            if events & EPOLLONESHOT != 0 {
                epoll.interests.insert(key, Interest { events: 0, data });
            } else if events & EPOLLET == 0 {
                // A level-triggered file stays a candidate until it is found without events.
                epoll.candidates.push_back(key);
            }
        }
        taken
    }
}
