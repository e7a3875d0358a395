//! A process that measures how wrong its clocks are. System calls return the true time, so it compares the two.

#![allow(unsafe_code)]

use super::{
    deviation_ns,
    forked::{Forked, receive, send},
    read_ns,
};
use nix::{libc, time::ClockId};
use std::{
    io,
    os::{fd::AsRawFd, unix::net::UnixStream},
};

/// How long the process reads its clock, so that it sees one that is wrong only for a part of each millisecond.
const LENGTH_NS: i64 = 3_000_000;

/// Starts a process, lets `set` change its clocks, and returns the greatest deviations from the true time that it sees,
/// in ns: of the wall clock, and of the monotonic clock.
pub(super) fn measure(set: impl FnOnce(u32) -> io::Result<()>) -> io::Result<[i64; 2]> {
    let (stream, its_stream) = UnixStream::pair()?;
    // SAFETY: `answer` only makes system calls and reads the time.
    let process = unsafe { Forked::start(&[its_stream.as_raw_fd()], || drop(answer(&its_stream))) }?;
    drop(its_stream);
    let [_ready] = receive(&stream)?;
    set(process.pid())?;
    send(&stream, [0])?;
    receive(&stream)
}

fn answer(stream: &UnixStream) -> io::Result<()> {
    // SAFETY: these calls take numbers. Outside of a sandbox, Yama would not let another child of the harness attach.
    unsafe { libc::prctl(libc::PR_SET_PTRACER, libc::getppid() as libc::c_ulong) };
    send(stream, [0])?;
    let [_set] = receive(stream)?;
    let (start_ns, mut greatest_ns) = (true_ns(ClockId::CLOCK_MONOTONIC), [0_i64; 2]);
    loop {
        for (clock, greatest_ns) in
            [ClockId::CLOCK_REALTIME, ClockId::CLOCK_MONOTONIC].into_iter().zip(&mut greatest_ns)
        {
            let now_ns = deviation_ns(true_ns(clock), read_ns(clock), true_ns(clock));
            *greatest_ns = std::cmp::max_by_key(*greatest_ns, now_ns, |ns| ns.abs());
        }
        if true_ns(ClockId::CLOCK_MONOTONIC) - start_ns >= LENGTH_NS {
            return send(stream, greatest_ns);
        }
    }
}

/// Returns the time of a clock, in ns, as the kernel itself reads it.
fn true_ns(clock: ClockId) -> i64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the kernel writes the time into this variable.
    unsafe { libc::syscall(libc::SYS_clock_gettime, clock.as_raw(), &raw mut time) };
    time.tv_sec * 1_000_000_000 + time.tv_nsec
}
