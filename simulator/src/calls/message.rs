//! sendmsg(2) and recvmsg(2), with the descriptors that they pass between processes.

use super::transfer::{MessageFlags, Transfer};
use crate::{
    kernel::{Descriptor, FileId, Inode, Kernel, Kind, Reply, Stop},
    linux::{Buffer, Plain, Pointer, ResultBuffer, field},
};
use nix::libc::*;

impl Kernel {
    fn transfer_of(&self, descriptor: Descriptor, message: Pointer<msghdr>, flags: MessageFlags) -> Reply<Transfer> {
        let header = self.memory.read(message)?;
        let buffers = self.memory.read_buffers(Pointer::from_raw(header.msg_iov), header.msg_iovlen as _)?;
        let mut transfer = Transfer::new(descriptor, buffers).with_flags(flags);
        let peer = Pointer::from_raw(header.msg_name).non_null();
        transfer.destination = peer.map(|start| Buffer { start, length: header.msg_namelen as usize });
        transfer.source = peer.map(|start| ResultBuffer { start, length: field!(message, msghdr.msg_namelen) });
        transfer.result_flags = Some(field!(message, msghdr.msg_flags));
        Ok(transfer)
    }

    pub(super) fn sys_sendmsg(
        &mut self,
        descriptor: Descriptor,
        message: Pointer<msghdr>,
        flags: MessageFlags,
    ) -> Reply {
        let is_first_part = self.call.transferred() == 0;
        let reply = self.write(self.transfer_of(descriptor, message, flags)?);
        let has_sent = reply.is_ok() || self.call.transferred() > 0;
        if is_first_part && has_sent && self.hold(descriptor)?.1 == Kind::Stream {
            for passed in self.passed_descriptors(message)? {
                match self.find(passed)? {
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

    pub(super) fn sys_recvmsg(
        &mut self,
        descriptor: Descriptor,
        message: Pointer<msghdr>,
        flags: MessageFlags,
    ) -> Reply {
        let count = self.read(self.transfer_of(descriptor, message, flags)?)?;
        if self.hold(descriptor)?.1 != Kind::Stream {
            self.memory.write(field!(message, msghdr.msg_controllen), &0)?;
        } else if !self.files.in_flight.is_empty() {
            self.passed_descriptors(message)?.into_iter().try_for_each(|passed| self.reunite(passed))?;
        }
        Ok(count)
    }

    /// Connects a received descriptor with its socket, if it is a placeholder.
    fn reunite(&mut self, descriptor: Descriptor) -> Reply<()> {
        let (received, _) = self.find(descriptor)?;
        let in_flight = self.files.in_flight.clone();
        let mut inode = |file: FileId| self.file(file).duplicate.metadata().map(|status| Inode::from(&status)).ok();
        if let Some(position) = in_flight.into_iter().position(|file| inode(file) == inode(received)) {
            let file = self.files.in_flight.remove(position);
            self.assign(descriptor, Some(file));
            self.release(file);
        }
        Ok(())
    }

    /// Reads the descriptors of a message that the real kernel has accepted or written.
    fn passed_descriptors(&self, message: Pointer<msghdr>) -> Reply<Vec<Descriptor>> {
        let message = self.memory.read(message)?;
        let control: Vec<u8> =
            self.memory.read_array(Pointer::from_raw(message.msg_control), message.msg_controllen)?;
        let mut rest = &control[..];
        let mut passed = Vec::new();
        while let Some(header) = cmsghdr::from_prefix(rest)
            && let Some(data) = rest.get(size_of::<cmsghdr>()..header.cmsg_len)
        {
            if header.cmsg_level == SOL_SOCKET && header.cmsg_type == SCM_RIGHTS {
                passed.extend(data.as_chunks().0.iter().map(|number| Descriptor(i32::from_ne_bytes(*number))));
            }
            rest = rest.get(header.cmsg_len.next_multiple_of(align_of::<cmsghdr>())..).unwrap_or_default();
        }
        Ok(passed)
    }

    /// Also serves recvmmsg(2). Both may handle fewer messages than they are given, so this handles only the first one.
    pub(super) fn sys_sendmmsg(
        &mut self,
        descriptor: Descriptor,
        first: Pointer<mmsghdr>,
        count: u32,
        flags: MessageFlags,
    ) -> Reply {
        let message = field!(first, mmsghdr.msg_hdr);
        let length = match self.hold(descriptor)?.1 {
            _ if count == 0 => return Ok(0),
            Kind::Stream => return Err(Stop::Unsupported("on a Unix socket")),
            _ if self.call.number == SYS_sendmmsg => self.sys_sendmsg(descriptor, message, flags)?,
            _ => self.sys_recvmsg(descriptor, message, flags)?,
        };
        self.memory.write(field!(first, mmsghdr.msg_len), &(length as u32))?;
        Ok(1)
    }
}
