//! Replaces the functions of the vDSO, with which programs read the time without a system call.
//!
//! The new functions read a page that all processes share with this one. Only one thread runs at a time, so the page has
//! the clocks of that thread. Each reading advances them a little, and after many readings the functions make a call.

use nix::libc::*;
use std::{
    arch::global_asm,
    ffi::CStr,
    fs::File,
    io,
    os::{fd::AsRawFd, unix::fs::FileExt},
    ptr, slice,
    sync::atomic::{AtomicI64, Ordering::Relaxed},
};

/// The place of the shared memory in each traced process: a page of clocks, a page of code, and room for the arguments of
/// calls. Linux maps libraries downwards from above this address, and sanitizers allow it.
pub const ADDRESS: u64 = 0x7f00_0000_0000;
pub const BYTES: u64 = 5 << 12;
const CODE: u64 = ADDRESS + (1 << 12);
pub const SCRATCH: u64 = ADDRESS + (2 << 12);
const READINGS_MAX: i64 = 200;

// The page has the number of readings, and then the time and the step of the monotonic clock and of the wall clock.
global_asm!(
    ".pushsection .rodata",
    ".globl whitewater_simulated_vdso",
    ".hidden whitewater_simulated_vdso",
    "whitewater_simulated_vdso:",
    // clock_gettime. The masks have a bit for each ID of a wall clock, and of a monotonic one.
    "   mov eax, {clock_gettime}; cmp edi, 31; ja 8f",
    "   mov r8d, 24; mov ecx, 0x21; bt ecx, edi; jc 2f",
    "   mov r8d, 8; mov ecx, 0xd2; bt ecx, edi; jnc 8f",
    "2: call 6f; mov [rsi], rax; mov [rsi + 8], rdx; xor eax, eax; ret",
    ".org whitewater_simulated_vdso + 128",
    "   mov eax, {gettimeofday}; test rdi, rdi; jz 8f; mov r8d, 24; call 6f",
    "   mov [rdi], rax; mov eax, edx; xor edx, edx; mov ecx, 1000; div ecx; mov [rdi + 8], rax",
    "   xor eax, eax; test rsi, rsi; jz 3f; mov [rsi], rax",
    "3: ret",
    ".org whitewater_simulated_vdso + 256",
    "   mov eax, {time}; mov r8d, 24; call 6f; test rdi, rdi; jz 3b; mov [rdi], rax; ret",
    // Returns the seconds in rax and the ns in rdx, or lets its caller return the result of the call in rax.
    "6: movabs r9, {page}; cmp qword ptr [r9], {most}; jae 7f",
    "   inc qword ptr [r9]; mov rax, [r9]; imul rax, [r9 + r8 + 8]; add rax, [r9 + r8]",
    "   xor edx, edx; mov ecx, 1000000000; div rcx; ret",
    "7: pop rcx",
    "8: syscall; ret",
    ".org whitewater_simulated_vdso + 512",
    ".popsection",
    clock_gettime = const SYS_clock_gettime,
    gettimeofday = const SYS_gettimeofday,
    time = const SYS_time,
    page = const ADDRESS,
    most = const READINGS_MAX,
);

// SAFETY: the assembly above defines so many constant bytes.
unsafe extern "C" {
    #[link_name = "whitewater_simulated_vdso"]
    safe static FUNCTIONS: [u8; 512];
}

/// The functions that read the time, in the order of their replacements, each with its call.
const CLOCKS: [(&CStr, i64); 3] = [
    (c"__vdso_clock_gettime", SYS_clock_gettime),
    (c"__vdso_gettimeofday", SYS_gettimeofday),
    (c"__vdso_time", SYS_time),
];

pub struct Vdso {
    page: &'static [AtomicI64],
    /// The new beginning of each function, with its offset.
    patches: Vec<(u64, Vec<u8>)>,
    /// The offset of an instruction `syscall` in a changed vDSO.
    pub call_offset: u64,
}

/// Returns the address of a function in this process, and its offset.
fn find(name: &CStr) -> Option<(u64, u64)> {
    // SAFETY: the library is loaded already, and the names end with a null byte.
    unsafe {
        let library = ptr::NonNull::new(dlopen(c"linux-vdso.so.1".as_ptr(), RTLD_LAZY | RTLD_NOLOAD))?;
        let address = ptr::NonNull::new(dlsym(library.as_ptr(), name.as_ptr()))?.as_ptr() as u64;
        Some((address, address - getauxval(AT_SYSINFO_EHDR)))
    }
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
        // SAFETY: the map is never removed, and other processes change it only while this one waits.
        let page = unsafe {
            match mmap(ptr::null_mut(), 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file.as_raw_fd(), 0) {
                MAP_FAILED => return Err(io::Error::last_os_error()),
                page => slice::from_raw_parts(page.cast(), 5),
            }
        };
        let offset =
            |name| find(name).map(|(_, offset)| offset).ok_or_else(|| io::Error::other("the kernel has no vDSO"));
        let getcpu = offset(c"__vdso_getcpu")?;
        let mut patches = vec![(getcpu, calling(SYS_getcpu))];
        for (number, (name, _)) in (0..).zip(CLOCKS) {
            // movabs rax, ADDRESS; jmp rax
            patches.push((
                offset(name)?,
                [&[0x48, 0xb8][..], &(CODE + 128 * number).to_le_bytes(), &[0xff, 0xe0]].concat(),
            ));
        }
        // push -ENOSYS; pop rax; ret
        patches.extend(offset(c"__vdso_getrandom").map(|offset| (offset, vec![0x6a, -ENOSYS as u8, 0x58, 0xc3])));
        Ok(Vdso { page, patches, call_offset: getcpu + 5 })
    }

    /// Changes the vDSO at this address of a traced process.
    pub fn replace(&self, pid: i32, address: u64) -> io::Result<()> {
        let memory = File::options().write(true).open(format!("/proc/{pid}/mem"))?;
        self.patches.iter().try_for_each(|(offset, code)| memory.write_all_at(code, address + offset))
    }

    /// Sets the time and the step of the monotonic clock, and then of the wall clock.
    pub fn set(&self, clocks: [[i64; 2]; 2]) {
        self.page[1..].iter().zip(clocks.as_flattened()).for_each(|(word, value)| word.store(*value, Relaxed));
    }

    /// Returns how often the time was read since the last call.
    pub fn take_readings(&self) -> i64 {
        self.page[0].swap(0, Relaxed).clamp(0, READINGS_MAX)
    }
}

/// Lets this process read the real time by calls, so that it needs no `rdtsc`.
pub fn bypass() -> io::Result<()> {
    let memory = File::options().write(true).open("/proc/self/mem")?;
    let mut functions = CLOCKS.into_iter().filter_map(|(name, number)| Some((find(name)?.0, number)));
    functions.try_for_each(|(address, number)| memory.write_all_at(&calling(number), address))
}
