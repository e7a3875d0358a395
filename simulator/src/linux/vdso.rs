//! Replaces the functions of the vDSO, with which programs read the time without a system call.
//!
//! The new functions read a page that all processes share with this one. Only one thread runs at a time, so the page has
//! the clocks of that thread. Each reading advances them, and after a number of readings the functions make a call.

use crate::cpu::vdso::{FUNCTIONS, patches};
use nix::libc::*;
use std::{
    fs::File,
    io,
    os::{fd::AsRawFd, unix::fs::FileExt},
    ptr,
    sync::atomic::{AtomicI64, Ordering::Relaxed},
};
use whitewater_linux::vdso::{Mapping, Patch};

pub use crate::cpu::vdso::ADDRESS;

/// The shared memory has the clocks, the code, and room for the arguments of calls.
pub const BYTES: u64 = 5 << 12;
pub const CODE: u64 = ADDRESS + (1 << 12);
pub const SCRATCH: u64 = ADDRESS + (2 << 12);
/// The most readings between two calls.
pub const READINGS_MAX: usize = 200;
/// The true time of one step of a clock, in ns.
pub const READING_TIME: i64 = 40;

/// The steps by which the clocks have advanced after each number of readings.
///
/// A program that measures a short piece of its code needs a clock that has advanced by more than that code could take. So
/// each of the first readings takes twice as long as the one before, up to 20 µs. A longer series is a loop that looks at a
/// deadline, and its readings are short again.
const STEPS: [i64; READINGS_MAX + 1] = {
    let mut steps = [0; READINGS_MAX + 1];
    let mut before = 0;
    while before < READINGS_MAX {
        let step = match before {
            0..10 => 1 << before,
            10..32 => 128,
            _ => 8,
        };
        steps[before + 1] = steps[before] + step;
        before += 1;
    }
    steps
};

/// The time of a clock before the first reading, and the length of its steps, in ns.
pub struct Reading {
    pub time: i64,
    pub step: i64,
}

#[repr(C)]
pub struct SharedClock {
    pub time: AtomicI64,
    pub step: AtomicI64,
}

/// The first page of the shared memory.
#[repr(C)]
pub struct Page {
    pub readings: AtomicI64,
    pub readings_max: AtomicI64,
    pub monotonic: SharedClock,
    pub wall: SharedClock,
    pub steps: [AtomicI64; READINGS_MAX + 1],
}

const _: () = assert!(size_of::<Page>() as u64 <= CODE - ADDRESS);

pub struct Vdso {
    page: &'static Page,
    /// The new beginning of each function.
    patches: Vec<Patch>,
    /// The offset of an instruction that makes a call, in a changed vDSO.
    pub call_offset: u64,
}

impl Vdso {
    /// Creates the shared memory in an empty file.
    pub fn create(path: &str) -> io::Result<Vdso> {
        let file = File::options().read(true).write(true).open(path)?;
        file.set_len(BYTES)?;
        file.write_all_at(&FUNCTIONS, CODE - ADDRESS)?;
        // SAFETY: the map is never removed, and any bytes are a `Page`, which has only atomic integers.
        let page: &Page = unsafe {
            match mmap(ptr::null_mut(), size_of::<Page>(), PROT_READ | PROT_WRITE, MAP_SHARED, file.as_raw_fd(), 0) {
                MAP_FAILED => return Err(io::Error::last_os_error()),
                page => &*page.cast(),
            }
        };
        page.steps.iter().zip(STEPS).for_each(|(shared, steps)| shared.store(steps, Relaxed));
        let (patches, call_offset) = patches()?;
        Ok(Vdso { page, patches, call_offset })
    }

    /// Changes the vDSO at this address of a traced process.
    pub fn replace(&self, pid: i32, address: u64) -> io::Result<()> {
        Mapping::at(pid.cast_unsigned(), address)?.apply(&self.patches)
    }

    /// Sets the clocks for the thread that runs next, and the number of readings after which it makes a call.
    pub fn set(&self, monotonic: Reading, wall: Reading, readings_max: usize) {
        assert!(readings_max <= READINGS_MAX, "each reading has its steps");
        self.page.readings.store(0, Relaxed);
        self.page.readings_max.store(readings_max as i64, Relaxed);
        for (shared, reading) in [(&self.page.monotonic, monotonic), (&self.page.wall, wall)] {
            shared.time.store(reading.time, Relaxed);
            shared.step.store(reading.step, Relaxed);
        }
    }

    /// Returns how often the time was read since the clocks were set.
    pub fn readings(&self) -> usize {
        // Any program can write to the page.
        self.page.readings.load(Relaxed).clamp(0, READINGS_MAX as i64) as usize
    }
}

/// Returns the true time of so many readings between two calls.
pub fn time_of(readings: usize) -> i64 {
    STEPS[readings] * READING_TIME
}
