//! The functions that read the shared clocks, and the jumps to them.

use crate::linux::vdso::{CODE, Page, SharedClock};
use nix::libc::*;
use std::{arch::global_asm, io, mem::offset_of};
use whitewater_linux::vdso::{self, CLOCKS, Mapping, Patch};

/// The place of the shared memory in each traced process. Linux maps libraries downwards from above this address, and
/// sanitizers allow it.
pub const ADDRESS: u64 = 0x7f00_0000_0000;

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
    pub safe static FUNCTIONS: [u8; 512];
}

/// Returns the code `mov eax, NUMBER; syscall; ret`.
fn calling(number: i64) -> Vec<u8> {
    [&[0xb8][..], &(number as u32).to_le_bytes(), &[0x0f, 0x05, 0xc3]].concat()
}

/// Returns the changes to the vDSO, and the offset of an instruction there that makes a call.
pub fn patches() -> io::Result<(Vec<Patch>, u64)> {
    let getcpu = vdso::offset_of(c"__vdso_getcpu")?;
    let mut patches = vec![Patch { offset: getcpu, code: calling(SYS_getcpu) }];
    patches.push(Patch { offset: vdso::offset_of(c"__vdso_clock_getres")?, code: calling(SYS_clock_getres) });
    for (number, (name, _)) in (0..).zip(CLOCKS) {
        // movabs rax, ADDRESS; jmp rax
        let code = [&[0x48, 0xb8][..], &(CODE + 128 * number).to_le_bytes(), &[0xff, 0xe0]].concat();
        patches.push(Patch { offset: vdso::offset_of(name)?, code });
    }
    // push -ENOSYS; pop rax; ret
    let code = vec![0x6a, -ENOSYS as u8, 0x58, 0xc3];
    patches.extend(vdso::offset_of(c"__vdso_getrandom").map(|offset| Patch { offset, code }));
    Ok((patches, getcpu + 5))
}

/// Lets this process read the real time by calls, so that it needs no `rdtsc`.
pub(super) fn bypass() -> io::Result<()> {
    let patch = |(name, number)| Some(Patch { offset: vdso::offset_of(name).ok()?, code: calling(number) });
    Mapping::own()?.apply(&Vec::from_iter(CLOCKS.iter().copied().filter_map(patch)))
}
