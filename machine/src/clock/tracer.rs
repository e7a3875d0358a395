//! The process that traces those of a node. Newer kernels let only a tracer write to the vDSO.
//!
//! A thread of the harness would not do: the kernel would report the stops of a node to every thread that waits for its end.

// Only this file knows that its code allocates no memory after a fork.
#![allow(unsafe_code)]

use super::{
    Relation,
    forked::{Forked, receive, send},
    readers::Readers,
    timed_call,
    tracee::Tracee,
    vdso::Vdso,
};
use crate::machine::raise_open_files;
use nix::{
    libc,
    poll::{PollFd, PollFlags, PollTimeout, poll},
    sys::{signal::Signal, signalfd::SignalFd},
};
use std::{
    io,
    os::{
        fd::{AsFd, AsRawFd},
        unix::{net::UnixStream, process::CommandExt},
    },
    process::{self, Command},
    sync::Arc,
};

// A request has one of these kinds, an argument, and a relation. Its answer has the argument and an `errno`.
const FOLLOW: i64 = 0;
const ADOPT: i64 = 1;
const CHANGE: i64 = 2;

/// A tracer. Only one thread may use it at a time, and only one command may start at a time.
pub(super) struct Tracer {
    requests: UnixStream,
    /// For the requests of processes that are about to execute a command.
    starts: Arc<UnixStream>,
    _process: Forked,
}

impl Tracer {
    pub fn start(vdso: &Vdso) -> io::Result<Tracer> {
        // The tracer has an open file for each thread.
        raise_open_files();
        let ((requests, its_requests), (starts, its_starts)) = (UnixStream::pair()?, UnixStream::pair()?);
        let (streams, mut readers) = ([&its_requests, &its_starts], Readers::new(vdso));
        // SAFETY: `serve` makes only system calls, uses the room that `readers` has, and creates its errors from numbers.
        let process =
            unsafe { Forked::start(&streams.map(AsRawFd::as_raw_fd), || drop(serve(&mut readers, streams))) }?;
        Ok(Tracer { requests, starts: Arc::new(starts), _process: process })
    }

    /// Makes the process of a command wait until it is traced.
    pub fn follow(&self, command: &mut Command) {
        let (starts, filter) = (Arc::clone(&self.starts), timed_call::filter());
        // SAFETY: between fork and exec, only async-signal-safe functions may be called, and no memory may be allocated.
        // The closure makes only system calls, and creates its errors from numbers.
        unsafe {
            command.pre_exec(move || {
                ask(&starts, FOLLOW, process::id().into(), Relation::RIGHT)?;
                Ok(filter.install()?)
            });
        }
    }

    /// See [`Readers::adopt`].
    pub fn adopt(&self, pid: u32) -> io::Result<()> {
        ask(&self.requests, ADOPT, pid.into(), Relation::RIGHT)
    }

    /// See [`Readers::change`].
    pub fn change(&self, wall: Relation, monotonic_rate: i64) -> io::Result<()> {
        ask(&self.requests, CHANGE, monotonic_rate, wall)
    }
}

fn ask(stream: &UnixStream, kind: i64, argument: i64, relation: Relation) -> io::Result<()> {
    let [a, b, c, d, e] = relation.encode();
    send(stream, [kind, argument, a, b, c, d, e])?;
    loop {
        match receive(stream)? {
            // A process was killed before it read its answer.
            [other, _] if other != argument => {}
            [_, 0] => return Ok(()),
            [_, errno] => return Err(io::Error::from_raw_os_error(errno as i32)),
        }
    }
}

/// Returns when the harness has ended.
fn serve(readers: &mut Readers<'_>, streams: [&UnixStream; 2]) -> io::Result<()> {
    // The handler of the harness may have switched off the signals for stops.
    whitewater_linux::process::restore_default_action(Signal::SIGCHLD)?;
    let events = SignalFd::new(&Signal::SIGCHLD.into())?;
    loop {
        let attended = readers.next_event().map(|(thread, event)| readers.attend(thread, event));
        let mut polls =
            [streams[0].as_fd(), streams[1].as_fd(), events.as_fd()].map(|file| PollFd::new(file, PollFlags::POLLIN));
        // One signal can stand for many events.
        poll(&mut polls, if attended.is_some() { PollTimeout::ZERO } else { PollTimeout::NONE })?;
        readers.forget_ended();
        let [are_asked @ .., has_signal] = polls.map(|poll| poll.any() == Some(true));
        if has_signal {
            events.read_signal()?;
        }
        for (stream, _) in streams.into_iter().zip(are_asked).filter(|(_, is_asked)| *is_asked) {
            answer(readers, stream)?;
        }
    }
}

fn answer(readers: &mut Readers<'_>, stream: &UnixStream) -> io::Result<()> {
    let [kind, argument, relation @ ..] = receive::<7>(stream)?;
    let done = match kind {
        FOLLOW => Tracee(argument as u32).follow().map_err(io::Error::from),
        ADOPT => readers.adopt(Tracee(argument as u32)),
        _ => {
            readers.change(Relation::decode(relation), argument);
            Ok(())
        }
    };
    let errno = done.err().map_or(0, |error| error.raw_os_error().unwrap_or(libc::ENOEXEC));
    send(stream, [argument, errno.into()])
}
