//! The calls that create, duplicate, change and close descriptors.

use super::{argument::registers, interface};
use crate::{
    kernel::{Descriptor, Kernel, Kind, Reply, Stop},
    linux::{
        Pointer,
        descriptor::{F_SETOWN_EX, F_SETSIG, FIOSETOWN, SIOCSPGRP},
    },
};
use nix::{errno::Errno, libc::*};

impl Kernel {
    /// Lets the real kernel make a call that returns the placeholder for a new file.
    pub(super) fn create(&mut self, kind: Kind, count: u32) -> Reply {
        let descriptor = self.perform()?;
        let file = self.adopt(descriptor.into(), kind)?;
        self.file(file).count = count.into();
        Ok(descriptor)
    }

    pub(super) fn sys_eventfd(&mut self, count: u32) -> Reply {
        self.sys_eventfd2(count, 0)
    }

    pub(super) fn sys_eventfd2(&mut self, count: u32, flags: i32) -> Reply {
        self.create(Kind::Counter { is_semaphore: flags & EFD_SEMAPHORE != 0 }, count)
    }

    pub(super) fn sys_close(&mut self, descriptor: Descriptor) -> Reply {
        self.assign(descriptor, None);
        Err(Stop::Pass)
    }

    pub(super) fn sys_close_range(&mut self, first: u32, last: u32, flags: u32) -> Reply {
        if flags == CLOSE_RANGE_CLOEXEC {
            return self.close_on_exec(first..=last);
        }
        self.perform()?;
        let [first, last] = [first, last].map(|number| i32::try_from(number).unwrap_or(i32::MAX));
        self.forget_closed(first..=last);
        self.files.are_streams_touched = true;
        Ok(0)
    }

    pub(super) fn sys_dup(&mut self, old: Descriptor) -> Reply {
        let new = self.perform()?;
        let file = self.process().descriptors.get(&old.0).copied();
        self.assign(new.into(), file);
        Ok(new)
    }

    /// Also serves the other calls that duplicate a descriptor at or above a given number.
    pub(super) fn sys_dup2(&mut self, old: Descriptor, new: u32) -> Reply {
        if self.is_beyond_machine(new.into()) {
            return Err(Stop::Exhausted(Errno::EMFILE));
        }
        self.sys_dup(old)
    }

    pub(super) fn sys_fcntl(&mut self, descriptor: Descriptor, command: i32, argument: u64) -> Reply {
        match command {
            F_DUPFD | F_DUPFD_CLOEXEC => self.sys_dup2(descriptor, argument as u32),
            F_SETLKW => self.lock_range(descriptor, Pointer::new(argument)),
            F_OFD_SETLKW => self.retry(registers![descriptor, F_OFD_SETLK, argument], EAGAIN),
            F_SETLEASE => Err(Stop::Unsupported("to get a signal when another process opens a file (F_SETLEASE)")),
            F_NOTIFY => Err(Stop::Unsupported("to get a signal when a directory changes (F_NOTIFY)")),
            F_SETOWN | F_SETOWN_EX | F_SETSIG => self.configure_signal_io(descriptor),
            // Before Linux 6.6, files in memory refuse O_DIRECT. It has no effect on them.
            F_SETFL if argument as i32 & O_DIRECT != 0 && matches!(self.find(descriptor)?, (_, Kind::Private(_))) => {
                self.execute(SYS_fcntl, registers![descriptor, F_SETFL, argument as i32 & !O_DIRECT])
            }
            F_SETFL if argument as i32 & O_ASYNC != 0 => self.configure_signal_io(descriptor),
            F_SETPIPE_SZ => self.pass(),
            _ => Err(Stop::Pass),
        }
    }

    pub(super) fn sys_ioctl(&mut self, descriptor: Descriptor, request: u32, argument: Pointer<i32>) -> Reply {
        let count = match (u64::from(request), self.find(descriptor)?.1) {
            (FIONREAD, Kind::Socket(socket)) => self.network().socket(socket).unread(),
            (TIOCOUTQ, Kind::Socket(socket)) => self.network().socket(socket).unacknowledged(),
            (FIOASYNC | FIOSETOWN | SIOCSPGRP, _) => return self.configure_signal_io(descriptor),
            // The C library asks through a Unix socket.
            (request, Kind::Socket(_) | Kind::Stream) if interface::REQUESTS.contains(&request) => {
                return self.control_interface(request, argument.cast());
            }
            _ => return Err(Stop::Pass),
        };
        self.memory.write(argument, &(count as i32))?;
        Ok(0)
    }
}
