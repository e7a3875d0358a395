//! A process that measures how wrong its clocks are. System calls return the true time, so it compares the two.

use super::{
    deviation_ns,
    forked::{Forked, receive, send},
    read_ns,
};
use nix::time::ClockId;
use std::{
    io,
    os::{fd::AsRawFd, unix::net::UnixStream},
};
use whitewater_linux::process::{allow_tracing_by_siblings, kernel_time_ns};

/// How long the process reads its clock, so that it sees one that is wrong only for a part of each millisecond.
const LENGTH_NS: i64 = 3_000_000;

/// Starts a process, lets `set` change its clocks, and returns the greatest deviations from the true time that it sees,
/// in ns: of the wall clock, and of the monotonic clock.
#[allow(unsafe_code)]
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
    // Outside of a sandbox, the tracer could not attach otherwise.
    allow_tracing_by_siblings();
    send(stream, [0])?;
    let [_set] = receive(stream)?;
    let (start_ns, mut greatest_ns) = (kernel_time_ns(ClockId::CLOCK_MONOTONIC), [0_i64; 2]);
    loop {
        for (clock, greatest_ns) in
            [ClockId::CLOCK_REALTIME, ClockId::CLOCK_MONOTONIC].into_iter().zip(&mut greatest_ns)
        {
            let now_ns = deviation_ns(kernel_time_ns(clock), read_ns(clock), kernel_time_ns(clock));
            *greatest_ns = std::cmp::max_by_key(*greatest_ns, now_ns, |ns| ns.abs());
        }
        if kernel_time_ns(ClockId::CLOCK_MONOTONIC) - start_ns >= LENGTH_NS {
            return send(stream, greatest_ns);
        }
    }
}
