//! Calls on descriptors that the standard library lacks.

use super::{Plain, Tid};
use nix::{errno::Errno, libc::*};
use std::{
    fs::File,
    io::{self, Read},
    os::fd::{AsRawFd, FromRawFd},
};

/// The most events that one call takes from an epoll instance of the real kernel.
pub const EVENTS_MAX: usize = 64;

// The crate `libc` lacks these.
pub const F_SETSIG: i32 = 10;
const F_GETSIG: i32 = 11;
pub const F_SETOWN_EX: i32 = 15;
const F_GETOWN_EX: i32 = 16;
const F_OWNER_TID: i32 = 0;
const F_OWNER_PID: i32 = 1;
pub const FIOSETOWN: u64 = 0x8901;
pub const SIOCSPGRP: u64 = 0x8902;

/// Takes over the result of a call.
///
/// # Safety
/// The call must return a new descriptor.
pub(super) unsafe fn own(result: i64) -> Result<File, Errno> {
    // SAFETY: nothing else owns a new descriptor.
    Errno::result(result).map(|number| unsafe { File::from_raw_fd(number as i32) })
}

/// Returns a descriptor that stands for a process.
pub fn of_process(pid: Tid) -> Result<File, Errno> {
    // SAFETY: the call takes numbers, and returns a new descriptor.
    unsafe { own(syscall(SYS_pidfd_open, pid, 0)) }
}

/// Duplicates a descriptor of another process.
pub fn borrow(process: &File, descriptor: i32) -> Result<File, Errno> {
    // SAFETY: the call takes numbers, and returns a new descriptor.
    unsafe { own(syscall(SYS_pidfd_getfd, process.as_raw_fd(), descriptor, 0)) }
}

pub fn flags(file: &File) -> i32 {
    // SAFETY: the call takes numbers.
    unsafe { fcntl(file.as_raw_fd(), F_GETFL) }
}

pub fn set_flags(file: &File, flags: i32) {
    // SAFETY: the call takes numbers.
    unsafe { fcntl(file.as_raw_fd(), F_SETFL, flags) };
}

/// The receiver of the signals of a file with O_ASYNC.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SignalOwner {
    Thread(Tid),
    Process(Tid),
    Group(Tid),
}

pub fn signal_owner(file: &File) -> Option<SignalOwner> {
    let mut kind_and_id = [0_i32; 2];
    // SAFETY: the array has the layout of a `struct f_owner_ex`.
    unsafe { fcntl(file.as_raw_fd(), F_GETOWN_EX, &raw mut kind_and_id) };
    match kind_and_id {
        [_, 0] => None,
        [F_OWNER_TID, id] => Some(SignalOwner::Thread(id)),
        [F_OWNER_PID, id] => Some(SignalOwner::Process(id)),
        [_, id] => Some(SignalOwner::Group(id)),
    }
}

/// Returns the signal that F_SETSIG has given a file.
pub fn chosen_signal(file: &File) -> Option<i32> {
    // SAFETY: the call takes numbers.
    let signal = unsafe { fcntl(file.as_raw_fd(), F_GETSIG) };
    (signal > 0).then_some(signal)
}

/// Fills in the events of each descriptor, without waiting.
pub fn poll_all(descriptors: &mut [pollfd]) {
    // SAFETY: the kernel uses only this slice.
    while Errno::result(unsafe { poll(descriptors.as_mut_ptr(), descriptors.len() as u64, 0) }) == Err(Errno::EINTR) {}
}

pub fn events(file: &File) -> i16 {
    let mut polled = [pollfd { fd: file.as_raw_fd(), events: POLLIN | POLLOUT | POLLPRI | POLLRDHUP, revents: 0 }];
    poll_all(&mut polled);
    polled[0].revents
}

/// Takes at most so many events from an epoll instance, without waiting.
pub fn take_events(epoll: &File, most: usize) -> Vec<epoll_event> {
    let mut events = [epoll_event::zeroed(); EVENTS_MAX];
    // SAFETY: the array has room for the events.
    let count = unsafe { epoll_wait(epoll.as_raw_fd(), events.as_mut_ptr(), most.min(EVENTS_MAX) as i32, 0) };
    events[..count.max(0) as usize].to_vec()
}

/// Returns the next bytes of a socket or a pipe, and leaves them there. Does not wait.
pub fn peek(stream: &File, most: usize) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; most];
    // SAFETY: the kernel writes at most so many bytes.
    let count = match Errno::result(unsafe {
        recv(stream.as_raw_fd(), bytes.as_mut_ptr().cast(), most, MSG_PEEK | MSG_DONTWAIT)
    }) {
        Err(Errno::ENOTSOCK) => {
            let (mut reader, writer) = io::pipe()?;
            // SAFETY: the call takes numbers.
            Errno::result(unsafe { tee(stream.as_raw_fd(), writer.as_raw_fd(), most, SPLICE_F_NONBLOCK) })?;
            drop(writer);
            reader.read(&mut bytes)?
        }
        count => count? as usize,
    };
    bytes.truncate(count);
    Ok(bytes)
}

/// Returns the value of a socket's option, followed by zeros, or `None` if the file lacks the option.
pub fn option<T: Plain>(socket: &File, level: i32, name: i32) -> Option<T> {
    let mut value = T::zeroed();
    let mut length = size_of::<T>() as socklen_t;
    // SAFETY: the kernel writes at most `length` bytes, and each pattern of bits is valid.
    let result = unsafe { getsockopt(socket.as_raw_fd(), level, name, (&raw mut value).cast(), &mut length) };
    (result == 0).then_some(value)
}

pub fn set_option(socket: &File, level: i32, name: i32, value: &[u8]) -> Result<(), Errno> {
    // SAFETY: the kernel reads at most the bytes of the value.
    let result =
        unsafe { setsockopt(socket.as_raw_fd(), level, name, value.as_ptr().cast(), value.len() as socklen_t) };
    Errno::result(result).map(drop)
}

/// Starts the loopback device in the network namespace of this thread.
pub fn start_loopback() -> Result<(), Errno> {
    // SAFETY: the call takes numbers, and returns a new descriptor.
    let socket = unsafe { own(socket(AF_INET, SOCK_DGRAM, 0).into()) }?;
    let mut request = ifreq::zeroed();
    request.ifr_name[..2].copy_from_slice(&b"lo".map(|byte| byte as c_char));
    request.ifr_ifru.ifru_flags = IFF_UP as i16;
    // SAFETY: the kernel reads a `struct ifreq`.
    Errno::result(unsafe { ioctl(socket.as_raw_fd(), SIOCSIFFLAGS, &raw const request) }).map(drop)
}

/// Returns the user of the process that has connected to a Unix socket.
pub fn peer_user(socket: &impl AsRawFd) -> Option<uid_t> {
    let mut peer = ucred { pid: 0, uid: 0, gid: 0 };
    let mut length = size_of::<ucred>() as socklen_t;
    // SAFETY: the kernel writes at most `length` bytes, and the length itself.
    let result =
        unsafe { getsockopt(socket.as_raw_fd(), SOL_SOCKET, SO_PEERCRED, (&raw mut peer).cast(), &mut length) };
    (result == 0).then_some(peer.uid)
}
