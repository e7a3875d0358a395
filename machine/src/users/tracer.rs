//! The process that traces one command and its descendants, and ends with the last of them. If it is killed, so are they.
//!
//! A thread of the harness would not do: the kernel would report the stops of a node to every thread that waits for its end.

// Only this file knows that its code allocates no memory after a fork.
#![allow(unsafe_code)]

use super::Threads;
use crate::own_failure::FirstError;
use std::{
    io,
    net::Shutdown,
    os::{fd::AsRawFd, unix::net::UnixStream},
    sync::Arc,
    thread,
};
use whitewater_linux::{
    forked::{Forked, receive, send},
    tracee::{Event, Tracee},
};

/// Returns the stream for [`whitewater_linux::users::Emulator::Tracer`]. `error` is set if the tracer is killed.
pub(super) fn start(error: Arc<FirstError>) -> io::Result<UnixStream> {
    let (ours, theirs) = UnixStream::pair()?;
    let mut threads = Threads::new();
    // SAFETY: `serve` makes only system calls, uses the room that `threads` has, and creates its errors from numbers.
    let process = unsafe { Forked::start(&[theirs.as_raw_fd()], || drop(serve(&mut threads, &theirs))) }?;
    thread::Builder::new().name("users".to_owned()).spawn(move || {
        if let Some(signal) = process.wait() {
            error.note(&io::Error::other(format!(
                "its tracer was ended by {signal}, from outside of this test or for want of memory"
            )));
        }
    })?;
    Ok(ours)
}

fn serve(threads: &mut Threads, stream: &UnixStream) -> io::Result<()> {
    let [pid] = receive(stream)?;
    // The tracer of a clock may have the process already. The process itself finds out if it has none.
    let _refused = Tracee(pid as u32).follow();
    send(stream, [pid])?;
    stream.shutdown(Shutdown::Both)?;
    while let Some((thread, event)) = threads.next_in_turn().or_else(Tracee::wait) {
        let awaits_result = threads.attend(thread, event);
        let _killed_meanwhile = match event {
            Event::Ended => Ok(()),
            Event::Paused => thread.leave_paused(),
            Event::Signal(signal) => thread.resume(signal),
            _ if awaits_result => thread.resume_until_after_call(),
            _ => thread.resume(0),
        };
    }
    Ok(())
}
