//! Unix sockets: their state as sock_diag(7) reports it, and the calls that the standard library lacks.

use super::{Plain, Unpadded, descriptor::own};
use linux_raw_sys::netlink::{nlmsghdr, rtattr};
use nix::{errno::Errno, libc::*};
use std::{
    fs::File,
    io::{self, Read, Write},
    os::fd::AsRawFd,
    ptr,
};

/// SCM_MAX_FD of Linux.
pub const FILES_PER_MESSAGE_MAX: usize = 253;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const STATE_LISTENING: u8 = 10;
/// The sizes of a `struct unix_diag_msg`, and of the longest answer.
const MESSAGE_BYTES: usize = 16;
const ANSWER_BYTES_MAX: usize = 1024;

/// The attributes of an answer. The number of each is also the bit that asks for it.
mod attribute {
    pub const NAME: u16 = 0;
    pub const FILE: u16 = 1;
    pub const PEER: u16 = 2;
    pub const QUEUES: u16 = 4;
    /// Each answer has this one.
    pub const SHUTDOWN: u16 = 6;
}

#[derive(Default)]
pub struct State {
    /// Such as SOCK_STREAM.
    pub kind: i32,
    /// A path, or an abstract name after a null byte. An accepted socket has the name of its listener.
    pub name: Option<Vec<u8>>,
    /// The lower half of the inode number of the file to which it is bound.
    pub file: Option<u32>,
    /// The inode number of its peer; 0 if that is closed, or not yet accepted.
    pub peer: Option<u32>,
    /// `None` if it does not listen.
    pub backlog: Option<u32>,
    /// The number of waiting connections, or else of unread bytes.
    pub queued: u32,
    /// The argument of shutdown(2) that gives it its state.
    pub shutdown: Option<i32>,
}

/// Answers for the sockets of the network namespace in which it was opened.
pub struct Diagnosis(File);

impl Diagnosis {
    pub fn open() -> Result<Diagnosis, Errno> {
        // SAFETY: the call takes numbers, and returns a new descriptor.
        unsafe { own(socket(AF_NETLINK, SOCK_DGRAM, NETLINK_SOCK_DIAG).into()) }.map(Diagnosis)
    }

    /// Returns `None` for a socket of another namespace, and on a kernel without CONFIG_UNIX_DIAG.
    pub fn state(&self, inode: u32) -> io::Result<Option<State>> {
        use attribute::*;
        let wanted = 1 << NAME | 1 << FILE | 1 << PEER | 1 << QUEUES;
        // A `struct unix_diag_req`, for all states and without a cookie.
        let request = [AF_UNIX as u32, !0, inode, wanted, !0, !0];
        let header = nlmsghdr {
            nlmsg_len: (size_of::<nlmsghdr>() + size_of_val(&request)) as u32,
            nlmsg_type: SOCK_DIAG_BY_FAMILY,
            nlmsg_flags: NLM_F_REQUEST as u16,
            ..nlmsghdr::zeroed()
        };
        (&self.0).write_all(&[header.as_bytes(), request.as_bytes()].concat())?;
        let mut answer = [0; ANSWER_BYTES_MAX];
        let length = (&self.0).read(&mut answer)?;
        Ok(decode(&answer[..length]))
    }
}

fn decode(answer: &[u8]) -> Option<State> {
    nlmsghdr::from_prefix(answer).filter(|header| header.nlmsg_type == SOCK_DIAG_BY_FAMILY)?;
    let (&[_family, kind, phase, ..], mut rest) =
        answer[size_of::<nlmsghdr>()..].split_first_chunk::<MESSAGE_BYTES>()?;
    let mut state = State { kind: kind.into(), ..State::default() };
    while let Some(header) = rtattr::from_prefix(rest) {
        let value = rest.get(size_of::<rtattr>()..header.rta_len.into())?;
        match header.rta_type {
            attribute::NAME => state.name = Some(value.to_vec()),
            attribute::FILE => state.file = u32::from_prefix(value),
            attribute::PEER => state.peer = u32::from_prefix(value),
            attribute::QUEUES => {
                let [queued, limit] = <[u32; 2]>::from_prefix(value)?;
                state.queued = queued;
                state.backlog = (phase == STATE_LISTENING).then_some(limit);
            }
            attribute::SHUTDOWN => state.shutdown = value.first()?.checked_sub(1).map(i32::from),
            _ => {}
        }
        rest = rest.get(usize::from(header.rta_len).next_multiple_of(4)..).unwrap_or_default();
    }
    Some(state)
}

pub fn accept_from(listener: &File) -> Result<File, Errno> {
    // SAFETY: the call gets no memory, and returns a new descriptor.
    unsafe { own(accept4(listener.as_raw_fd(), ptr::null_mut(), ptr::null_mut(), SOCK_NONBLOCK).into()) }
}

pub fn shut_down(socket: &File, how: i32) -> Result<(), Errno> {
    // SAFETY: the call takes numbers.
    Errno::result(unsafe { shutdown(socket.as_raw_fd(), how) }).map(drop)
}

/// Sends an empty datagram with descriptors.
pub fn send_files(socket: &File, files: &[&File]) -> Result<(), Errno> {
    let length = size_of::<cmsghdr>() + files.len() * size_of::<i32>();
    let mut control = cmsghdr { cmsg_len: length, cmsg_level: SOL_SOCKET, cmsg_type: SCM_RIGHTS }.as_bytes().to_vec();
    control.extend(files.iter().flat_map(|file| file.as_raw_fd().to_ne_bytes()));
    let message = msghdr { msg_control: control.as_mut_ptr().cast(), msg_controllen: length, ..msghdr::zeroed() };
    // SAFETY: the kernel reads only the structure and `length` bytes of the vector.
    Errno::result(unsafe { sendmsg(socket.as_raw_fd(), &message, MSG_DONTWAIT) }).map(drop)
}
