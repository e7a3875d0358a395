//! sendmsg(2) and recvmsg(2), with the descriptors that they pass between processes.

use super::transfer::{MessageFlags, Transfer};
use crate::{
    kernel::{FileId, Kernel, Kind, Reply, Stop},
    linux::{Buffer, Pointer, ResultBuffer, field},
};
use nix::libc::*;
use std::{mem::offset_of, os::unix::fs::MetadataExt};

impl Kernel {
    /// Returns the transfer of a `msghdr`.
    fn message(&self, descriptor: u64, header: u64, flags: u64) -> Reply<Transfer> {
        let pointer = Pointer::<msghdr>::new(header);
        let header = self.memory.read(pointer)?;
        let buffers = self.memory.read_buffers(Pointer::from_raw(header.msg_iov), header.msg_iovlen as _)?;
        let flags = MessageFlags::from_bits_retain(flags as i32);
        let mut transfer = Transfer::new(descriptor.into(), buffers).with_flags(flags);
        let peer = Pointer::from_raw(header.msg_name).non_null();
        transfer.destination = peer.map(|start| Buffer { start, length: header.msg_namelen as usize });
        transfer.source = peer.map(|start| ResultBuffer { start, length: field!(pointer, msghdr.msg_namelen) });
        transfer.result_flags = Some(field!(pointer, msghdr.msg_flags));
        Ok(transfer)
    }

    pub(super) fn send_message(&mut self, descriptor: u64, header: u64, flags: u64) -> Reply {
        let is_first = self.call.transferred() == 0;
        let reply = self.write(self.message(descriptor, header, flags)?);
        if is_first && (reply.is_ok() || self.call.transferred() > 0) && self.hold(descriptor)?.1 == Kind::Stream {
            for passed in self.passed_descriptors(header)? {
                match self.find(passed as u64)? {
                    (_, Kind::Private(_) | Kind::Plain | Kind::Random | Kind::Stream | Kind::Output) => {}
                    (file, Kind::Socket(_)) => {
                        self.retain(file);
                        self.files.in_flight.push(file);
                    }
                    _ => return Err(Stop::Unsupported("with an epoll instance, an eventfd, a timerfd or a signalfd")),
                }
            }
        }
        reply
    }

    pub(super) fn receive_message(&mut self, descriptor: u64, header: u64, flags: u64) -> Reply {
        let count = self.read(self.message(descriptor, header, flags)?)?;
        if self.hold(descriptor)?.1 != Kind::Stream {
            self.memory.put_words(header + offset_of!(msghdr, msg_controllen) as u64, &[0])?;
        } else if !self.files.in_flight.is_empty() {
            self.passed_descriptors(header)?.into_iter().try_for_each(|passed| self.recognise(passed))?;
        }
        Ok(count)
    }

    /// Connects a received descriptor with its socket, if it is a placeholder.
    fn recognise(&mut self, descriptor: i32) -> Reply<()> {
        let (received, in_flight) = (self.find(descriptor as u64)?.0, self.files.in_flight.clone());
        let mut inode =
            |file: FileId| self.file(file).duplicate.metadata().map(|status| (status.dev(), status.ino())).ok();
        if let Some(place) = in_flight.into_iter().position(|file| inode(file) == inode(received)) {
            let file = self.files.in_flight.remove(place);
            self.assign(descriptor, Some(file));
            self.release(file);
        }
        Ok(())
    }

    /// Reads the descriptors of a message that the real kernel has accepted or written.
    fn passed_descriptors(&self, header: u64) -> Reply<Vec<i32>> {
        let [address, length] = self.memory.words(header + offset_of!(msghdr, msg_control) as u64)?;
        let control = self.memory.bytes(address as u64, length as usize)?;
        let numbers = Vec::from_iter(control.as_chunks().0.iter().copied().map(i32::from_le_bytes));
        let (mut rest, mut passed) = (&numbers[..], Vec::new());
        while let [length @ 16..=i32::MAX, _, level, kind, ref data @ ..] = *rest {
            if (level, kind) == (SOL_SOCKET, SCM_RIGHTS) {
                passed.extend(data.iter().take(length as usize / 4 - 4));
            }
            rest = rest.get((length as usize).div_ceil(8) * 2..).unwrap_or_default();
        }
        Ok(passed)
    }

    /// sendmmsg(2) and recvmmsg(2) may handle fewer messages than they are given.
    pub(super) fn transfer_first_message(&mut self, descriptor: u64, header: u64, count: u64, flags: u64) -> Reply {
        let length = match self.hold(descriptor)?.1 {
            _ if count as u32 == 0 => return Ok(0),
            Kind::Stream => return Err(Stop::Unsupported("on a Unix socket")),
            _ if self.call.number == SYS_sendmmsg => self.send_message(descriptor, header, flags)?,
            _ => self.receive_message(descriptor, header, flags)?,
        };
        self.memory.put_int(header + offset_of!(mmsghdr, msg_len) as u64, length as i32)?;
        Ok(1)
    }
}
