//! The calls that create, duplicate, change and close descriptors.

use super::has;
use crate::kernel::{Kernel, Kind, Reply, Stop};
use nix::libc::*;

impl Kernel {
    pub(super) fn create(&mut self, kind: Kind, count: u32) -> Reply {
        let descriptor = self.perform()?;
        let file = self.adopt(descriptor, kind)?;
        self.file(file).count = count.into();
        Ok(descriptor)
    }

    pub(super) fn close(&mut self, descriptor: u64) -> Reply {
        self.assign(descriptor as i32, None);
        Err(Stop::Pass)
    }

    pub(super) fn close_range(&mut self, first: u64, last: u64) -> Reply {
        self.perform()?;
        let [first, last] = [first, last].map(|number| i32::try_from(number as u32).unwrap_or(i32::MAX));
        self.forget_closed(first..=last);
        self.files.are_streams_touched = true;
        Ok(0)
    }

    pub(super) fn duplicate(&mut self, old: u64) -> Reply {
        let (new, file) = (self.perform()?, self.process().descriptors.get(&(old as i32)).copied());
        self.assign(new as i32, file);
        Ok(new)
    }

    pub(super) fn control_descriptor(&mut self, descriptor: u64, command: i32, argument: u64) -> Reply {
        match command {
            F_DUPFD | F_DUPFD_CLOEXEC => self.duplicate(descriptor),
            F_SETLKW => self.lock_range(descriptor.into(), crate::linux::Pointer::new(argument)),
            F_OFD_SETLKW => self.retry(&[descriptor, F_OFD_SETLK as u64, argument], EAGAIN),
            F_SETLEASE | F_NOTIFY => Err(Stop::Unsupported("with F_SETLEASE or F_NOTIFY")),
            F_SETFL if has(argument, O_ASYNC) => Err(Stop::Unsupported("with O_ASYNC")),
            F_SETPIPE_SZ => self.pass(),
            _ => Err(Stop::Pass),
        }
    }

    pub(super) fn control_device(&mut self, descriptor: u64, request: u64, address: u64) -> Reply {
        let count = match (u64::from(request as u32), self.find(descriptor)?.1) {
            (FIONREAD, Kind::Socket(socket)) => self.network().socket(socket).unread(),
            (TIOCOUTQ, Kind::Socket(socket)) => self.network().socket(socket).unacknowledged(),
            (FIOASYNC, _) => return Err(Stop::Unsupported("with FIOASYNC")),
            _ => return Err(Stop::Pass),
        };
        self.memory.put_int(address, count as i32)?;
        Ok(0)
    }
}
