//! The interests of the real epoll instances, and the order of their pending events.

use super::{Found, Opened, OpeningId, table::Table};
use crate::{
    branch::Step,
    calls::argument::registers,
    kernel::checkpoint::{Leaders, Result, unsupported},
    linux::{
        Tid,
        descriptor::{self, EVENTS_MAX},
    },
};
use nix::libc::*;
use std::{
    collections::{BTreeMap, BTreeSet},
    os::unix::fs::MetadataExt,
};

struct Interest {
    /// Linux knows an interest by the number of its descriptor. So a process that has this number has to add it.
    pid: Tid,
    instance: i32,
    target: i32,
    event: epoll_event,
}

impl Interest {
    /// Reads a line such as `tfd: 5 events: 19 data: 2a pos:0 ino:3f1 sdev:e`.
    fn parse(line: &str, id: OpeningId, found: &[Found], tables: &BTreeMap<Tid, Table>) -> Option<Interest> {
        let words = Vec::from_iter(line.split([' ', ':']).filter(|word| !word.is_empty()));
        let ["tfd", target, "events", events, "data", data, "pos", _, "ino", inode, ..] = words[..] else {
            return None;
        };
        let target = target.parse().ok()?;
        let [events, data, inode] = [events, data, inode].map(|digits| u64::from_str_radix(digits, 16).ok());
        tables.iter().find_map(|(&pid, table)| {
            table.get(&target).filter(|slot| Some(found[slot.opening].status.ino()) == inode)?;
            let (&instance, _) = table.iter().find(|(_, slot)| slot.opening == id)?;
            Some(Interest { pid, instance, target, event: epoll_event { events: events? as u32, u64: data? } })
        })
    }

    fn control(&self, operation: i32, leaders: &Leaders) -> Result<()> {
        let process = leaders[&self.pid];
        let call = |event: u64| process.call(SYS_epoll_ctl, registers![self.instance, operation, self.target, event]);
        process.lend(self.event).and_then(call).map(drop).to("restore an epoll instance")
    }
}

pub struct Instance {
    id: OpeningId,
    quiet: Vec<Interest>,
    /// The interests with an event that the program has not seen, in their order.
    ready: Vec<Interest>,
}

impl Instance {
    pub(super) fn save(
        id: OpeningId,
        found: &[Found],
        tables: &BTreeMap<Tid, Table>,
        leaders: &Leaders,
    ) -> Result<Instance> {
        let Found { pid, file, info, .. } = &found[id];
        let lines = info.lines().filter(|line| line.starts_with("tfd:"));
        let Some(mut quiet) = lines.map(|line| Interest::parse(line, id, found, tables)).collect::<Option<Vec<_>>>()
        else {
            return unsupported(*pid, "has a descriptor in an epoll instance that it has closed");
        };
        let mut ready = Vec::new();
        if descriptor::events(file) & POLLIN != 0 {
            let distinct = BTreeSet::from_iter(quiet.iter().map(|interest| interest.event.u64));
            if distinct.len() < quiet.len() || quiet.len() > EVENTS_MAX {
                return unsupported(*pid, "has events of epoll that it has not read");
            }
            // Linux shows events only by handing them out. Adding their interests anew brings them back.
            for event in descriptor::take_events(file, EVENTS_MAX) {
                ready.extend(quiet.extract_if(.., |interest| interest.event.u64 == event.u64));
            }
            for interest in &ready {
                interest.control(EPOLL_CTL_DEL, leaders)?;
                interest.control(EPOLL_CTL_ADD, leaders)?;
            }
        }
        Ok(Instance { id, quiet, ready })
    }

    pub fn restore(&self, leaders: &Leaders, opened: &Opened) -> Result<()> {
        for interest in &self.quiet {
            interest.control(EPOLL_CTL_ADD, leaders)?;
            // The program has seen this edge already.
            descriptor::take_events(&opened[&self.id], 1);
        }
        self.ready.iter().try_for_each(|interest| interest.control(EPOLL_CTL_ADD, leaders))
    }
}
