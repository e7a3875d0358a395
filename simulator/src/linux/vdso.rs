//! Replaces the functions of the vDSO, with which programs read the time without a system call.
//!
//! The new functions read a page that all processes share with this one. Only one thread runs at a time, so the page has
//! the clocks of that thread. Each reading advances them, and after a number of readings the functions make a call.

use nix::libc::*;
use std::{
    arch::global_asm,
    fs::File,
    io,
    mem::offset_of,
    os::{fd::AsRawFd, unix::fs::FileExt},
    ptr,
    sync::atomic::{AtomicI64, Ordering::Relaxed},
};
use whitewater_linux::vdso::{self, CLOCKS, Mapping, Patch};

/// The place of the shared memory in each traced process: a page of clocks, a page of code, and room for the arguments of
/// calls. Linux maps libraries downwards from above this address, and sanitizers allow it.
pub const ADDRESS: u64 = 0x7f00_0000_0000;
pub const BYTES: u64 = 5 << 12;
const CODE: u64 = ADDRESS + (1 << 12);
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
struct SharedClock {
    time: AtomicI64,
    step: AtomicI64,
}

/// The first page of the shared memory.
#[repr(C)]
struct Page {
    readings: AtomicI64,
    readings_max: AtomicI64,
    monotonic: SharedClock,
    wall: SharedClock,
    steps: [AtomicI64; READINGS_MAX + 1],
}

const _: () = assert!(size_of::<Page>() as u64 <= CODE - ADDRESS);

global_asm!(
    ".pushsection .rodata",
    ".globl whitewater_simulated_vdso",
    ".hidden whitewater_simulated_vdso",
    "whitewater_simulated_vdso:",
    // clock_gettime. The masks have a bit for each ID of a wall clock, and of a monotonic one.
    "   mov eax, {clock_gettime}; cmp edi, 31; ja 8f",
    "   mov r8d, {wall}; mov ecx, 0x21; bt ecx, edi; jc 2f",
    "   mov r8d, {monotonic}; mov ecx, 0xd2; bt ecx, edi; jnc 8f",
    "2: call 6f; mov [rsi], rax; mov [rsi + 8], rdx; xor eax, eax; ret",
    ".org whitewater_simulated_vdso + 128",
    "   mov eax, {gettimeofday}; test rdi, rdi; jz 8f; mov r8d, {wall}; call 6f",
    "   mov [rdi], rax; mov eax, edx; xor edx, edx; mov ecx, 1000; div ecx; mov [rdi + 8], rax",
    "   xor eax, eax; test rsi, rsi; jz 3f; mov [rsi], rax",
    "3: ret",
    ".org whitewater_simulated_vdso + 256",
    "   mov eax, {time}; mov r8d, {wall}; call 6f; test rdi, rdi; jz 3b; mov [rdi], rax; ret",
    // Returns the seconds in rax and the ns in rdx, or lets its caller return the result of the call in rax.
    "6: movabs r9, {page}; mov rcx, [r9 + {readings}]; cmp rcx, [r9 + {readings_max}]; jae 7f",
    "   inc rcx; mov [r9 + {readings}], rcx; mov rax, [r9 + 8 * rcx + {steps}]",
    "   imul rax, [r9 + r8 + {clock_step}]; add rax, [r9 + r8 + {clock_time}]",
    "   xor edx, edx; mov ecx, 1000000000; div rcx; ret",
    "7: pop rcx",
    "8: syscall; ret",
    ".org whitewater_simulated_vdso + 512",
    ".popsection",
    clock_gettime = const SYS_clock_gettime,
    gettimeofday = const SYS_gettimeofday,
    time = const SYS_time,
    page = const ADDRESS,
    readings = const offset_of!(Page, readings),
    readings_max = const offset_of!(Page, readings_max),
    monotonic = const offset_of!(Page, monotonic),
    wall = const offset_of!(Page, wall),
    steps = const offset_of!(Page, steps),
    clock_time = const offset_of!(SharedClock, time),
    clock_step = const offset_of!(SharedClock, step),
);

// SAFETY: the assembly above defines so many constant bytes.
unsafe extern "C" {
    #[link_name = "whitewater_simulated_vdso"]
    safe static FUNCTIONS: [u8; 512];
}

pub struct Vdso {
    page: &'static Page,
    /// The new beginning of each function.
    patches: Vec<Patch>,
    /// The offset of an instruction `syscall` in a changed vDSO.
    pub call_offset: u64,
}

/// Returns the code `mov eax, NUMBER; syscall; ret`.
fn calling(number: i64) -> Vec<u8> {
    [&[0xb8][..], &(number as u32).to_le_bytes(), &[0x0f, 0x05, 0xc3]].concat()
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
        let getcpu = vdso::offset_of(c"__vdso_getcpu")?;
        let mut patches = vec![Patch { offset: getcpu, code: calling(SYS_getcpu) }];
        for (number, (name, _)) in (0..).zip(CLOCKS) {
            // movabs rax, ADDRESS; jmp rax
            let code = [&[0x48, 0xb8][..], &(CODE + 128 * number).to_le_bytes(), &[0xff, 0xe0]].concat();
            patches.push(Patch { offset: vdso::offset_of(name)?, code });
        }
        // push -ENOSYS; pop rax; ret
        let code = vec![0x6a, -ENOSYS as u8, 0x58, 0xc3];
        patches.extend(vdso::offset_of(c"__vdso_getrandom").map(|offset| Patch { offset, code }));
        Ok(Vdso { page, patches, call_offset: getcpu + 5 })
    }

    /// Changes the vDSO at this address of a traced process.
    pub fn replace(&self, pid: i32, address: u64) -> io::Result<()> {
        Mapping::at(pid.cast_unsigned(), address)?.apply(&self.patches)
    }

    /// Sets the clocks for the thread that runs next, and the number of readings after which it makes a call.
    pub fn set(&self, monotonic: Reading, wall: Reading, readings_max: usize) {
        assert!(readings_max <= READINGS_MAX, "each reading has its steps");
        self.page.readings_max.store(readings_max as i64, Relaxed);
        for (shared, reading) in [(&self.page.monotonic, monotonic), (&self.page.wall, wall)] {
            shared.time.store(reading.time, Relaxed);
            shared.step.store(reading.step, Relaxed);
        }
    }

    /// Returns how often the time was read since the last call.
    pub fn take_readings(&self) -> usize {
        // Any program can write to the page.
        self.page.readings.swap(0, Relaxed).clamp(0, READINGS_MAX as i64) as usize
    }
}

/// Returns the true time of so many readings between two calls.
pub fn time_of(readings: usize) -> i64 {
    STEPS[readings] * READING_TIME
}

/// Lets this process read the real time by calls, so that it needs no `rdtsc`.
pub fn bypass() -> io::Result<()> {
    let patch = |&(name, number)| Some(Patch { offset: vdso::offset_of(name).ok()?, code: calling(number) });
    Mapping::own()?.apply(&Vec::from_iter(CLOCKS.iter().filter_map(patch)))
}
