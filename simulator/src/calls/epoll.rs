//! epoll(7). The real instance has the streams of the real kernel, and the simulator has all other files.

use super::{error, timeout::Timeout};
use crate::{
    kernel::{FileId, Kernel, Kind, Reply},
    linux::descriptor::{self, EPOLL_EVENT_BYTES},
};
use nix::libc::*;
use std::collections::{BTreeMap, VecDeque};

/// A file, and the descriptor with which it was added.
type Key = (FileId, i32);

#[derive(Default)]
pub struct Epoll {
    interests: BTreeMap<Key, Interest>,
    /// The interests that may have events.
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
    data: i64,
}

impl Epoll {
    /// Notes that a file may have these events. Returns whether they are of interest.
    pub fn note(&mut self, file: FileId, events: i16) -> bool {
        let (events, mut is_wanted) = (i32::from(events | (events & (POLLIN | POLLOUT)) << 6), false);
        for (key, _) in self.interests.range((file, 0)..(file + 1, 0)).filter(|(_, it)| it.events & events != 0) {
            is_wanted = true;
            if !self.candidates.contains(key) {
                self.candidates.push_back(*key);
            }
        }
        is_wanted
    }

    pub fn remove_file(&mut self, file: FileId) {
        self.remove(&|key| key.0 == file);
    }

    fn remove(&mut self, is_meant: &dyn Fn(&Key) -> bool) {
        self.interests.retain(|key, _| !is_meant(key));
        self.candidates.retain(|key| !is_meant(key));
        self.inner.retain(|inner| self.interests.keys().any(|key| key.0 == *inner));
    }
}

impl Kernel {
    pub(super) fn epoll_control(&mut self, instance: u64, operation: i32, descriptor: u64, event: u64) -> Reply {
        let ((id, own_kind), (file, kind)) = (self.find(instance)?, self.find(descriptor)?);
        if own_kind != Kind::Epoll
            || id == file
            || matches!(kind, Kind::Private(_) | Kind::Plain | Kind::Random | Kind::Stream)
        {
            self.file(id).epoll.has_streams |= own_kind == Kind::Epoll && kind == Kind::Stream;
            // A thread that waits already has to look at the streams, too.
            self.notify(id, 0);
            return self.pass();
        }
        let key = (file, descriptor as i32);
        match (operation, self.file(id).epoll.interests.contains_key(&key)) {
            (EPOLL_CTL_ADD, true) => return error(EEXIST),
            (EPOLL_CTL_ADD, false) if self.contains(file, id) => return error(ELOOP),
            (EPOLL_CTL_MOD | EPOLL_CTL_DEL, false) => return error(ENOENT),
            (EPOLL_CTL_DEL, true) => self.file(id).epoll.remove(&|other| *other == key),
            (EPOLL_CTL_ADD | EPOLL_CTL_MOD, _) => {
                let (events, [data]) = (self.memory.int(event)? | EPOLLERR | EPOLLHUP, self.memory.words(event + 4)?);
                if !self.file(file).observers.contains(&id) {
                    self.file(file).observers.push(id);
                }
                let (present, epoll) = (self.events(file), &mut self.file(id).epoll);
                if epoll.interests.insert(key, Interest { events, data }).is_none() && kind == Kind::Epoll {
                    epoll.inner.push(file);
                }
                if epoll.note(file, present) || kind == Kind::Epoll {
                    self.notify(id, POLLIN);
                }
            }
            _ => return error(EINVAL),
        }
        Ok(0)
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
        candidates.any(|key| i32::from(self.events(key.0)) & self.file(id).epoll.interests[&key].events != 0)
            || descriptor::events(&self.file(id).duplicate) & POLLIN != 0
    }

    pub(super) fn epoll_wait(&mut self, instance: u64, address: u64, most: u64, timeout: Timeout, mask: u64) -> Reply {
        let ((id, Kind::Epoll), most @ 1..) = (self.hold(instance)?, most as i32) else { return error(EINVAL) };
        self.limit(timeout)?;
        let (mut events, epoll) = (Vec::new(), &mut self.file(id).epoll);
        epoll.prefers_streams ^= true;
        for is_streams in [epoll.prefers_streams, !epoll.prefers_streams] {
            let (room, file) = (most as usize - events.len() / EPOLL_EVENT_BYTES, self.file(id));
            if !is_streams {
                events.extend(self.take_events(id, room));
            } else if file.epoll.has_streams {
                events.extend(descriptor::take_events(&file.duplicate, room));
            }
        }
        if events.is_empty() {
            self.await_file(id, POLLIN);
            return self.wait_with_mask(crate::linux::Pointer::new(mask).non_null()).map(|()| 0);
        }
        self.memory.put(address, &events)?;
        self.progress(events.len() / EPOLL_EVENT_BYTES)
    }

    fn take_events(&mut self, id: FileId, most: usize) -> Vec<u8> {
        let mut taken = Vec::new();
        for _ in 0..self.candidates(id).len() {
            let has_room = taken.len() < most * EPOLL_EVENT_BYTES;
            let Some(key) = has_room.then(|| self.file(id).epoll.candidates.pop_front()).flatten() else { break };
            let (present, epoll) = (i32::from(self.events(key.0)), &mut self.file(id).epoll);
            let Interest { events, data } = epoll.interests[&key];
            if present & events != 0 {
                taken.extend_from_slice(&(present & events).to_le_bytes());
                taken.extend_from_slice(&data.to_le_bytes());
                if events & EPOLLONESHOT != 0 {
                    epoll.interests.insert(key, Interest { events: 0, data });
                } else if events & EPOLLET == 0 {
                    epoll.candidates.push_back(key);
                }
            }
        }
        taken
    }
}
