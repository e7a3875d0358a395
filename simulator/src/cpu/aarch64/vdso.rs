//! The functions that read the shared clocks, and the jumps to them.

use super::places::CALL;
use crate::linux::vdso::{CODE, Page, SharedClock};
use nix::libc::{ENOSYS, SYS_clock_getres, SYS_clock_gettime, SYS_gettimeofday};
use std::{arch::global_asm, io, mem::offset_of};
use whitewater_linux::vdso::{self, CLOCKS, Patch};

/// The place of the shared memory in each traced process. Kernels have addresses of 39 to 52 bits, so it is a low one.
/// Programs with fixed addresses end below it, and sanitizers allow it.
pub const ADDRESS: u64 = 0xf000_0000;
/// The distance between the functions: clock_gettime, gettimeofday, clock_getres, and getrandom, which fails.
const SPACING: u64 = 128;
/// The room in the vDSO for a `svc` and four far jumps.
const ROOM_BYTES: u64 = 52;

global_asm!(
    ".pushsection .rodata",
    ".balign 8",
    ".globl whitewater_simulated_vdso",
    ".hidden whitewater_simulated_vdso",
    "whitewater_simulated_vdso:",
    // clock_gettime. The masks have a bit for each ID of a wall clock, and of a monotonic one.
    "   mov x8, {clock_gettime}; cmp w0, 31; b.hi 8f",
    "   mov x3, x1; mov x4, 1; mov x5, 0",
    "   mov x2, {wall}; mov w9, 0x21; lsr w9, w9, w0; tbnz w9, 0, 6f",
    "   mov x2, {monotonic}; mov w9, 0xd2; lsr w9, w9, w0; tbnz w9, 0, 6f",
    "   b 8f",
    ".org whitewater_simulated_vdso + {spacing}",
    "   mov x8, {gettimeofday}; cbz x0, 8f",
    "   mov x2, {wall}; mov x3, x0; mov x4, 1000; mov x5, x1",
    // Writes the clock x2 to x3, with a fraction in units of x4 ns, and clears the time zone at x5.
    "6: mov x9, {page}; ldr x10, [x9, {readings}]; ldr x11, [x9, {readings_max}]",
    "   cmp x10, x11; b.hs 8f",
    "   add x10, x10, 1; str x10, [x9, {readings}]",
    "   add x10, x9, x10, lsl 3; ldr x10, [x10, {steps}]",
    "   add x2, x9, x2; ldr x11, [x2, {clock_step}]; ldr x12, [x2, {clock_time}]; madd x10, x10, x11, x12",
    "   ldr w11, 9f; udiv x12, x10, x11; msub x10, x12, x11, x10; udiv x10, x10, x4; stp x12, x10, [x3]",
    "   cbz x5, 7f; str xzr, [x5]",
    "7: mov x0, 0; ret",
    "8: svc 0; ret",
    "9: .word 1000000000",
    ".org whitewater_simulated_vdso + 2 * {spacing}",
    "   mov x8, {clock_getres}; b 8b",
    ".org whitewater_simulated_vdso + 3 * {spacing}",
    "   mov x0, -{missing}; ret",
    ".org whitewater_simulated_vdso + 512",
    ".popsection",
    clock_gettime = const SYS_clock_gettime,
    gettimeofday = const SYS_gettimeofday,
    clock_getres = const SYS_clock_getres,
    missing = const ENOSYS,
    spacing = const SPACING,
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

/// Returns the code `movz x16, LOW; movk x16, HIGH, lsl 16; br x16`.
fn far_jump(address: u32) -> [u32; 3] {
    [0xd280_0010 | (address & 0xffff) << 5, 0xf2a0_0010 | (address >> 16) << 5, 0xd61f_0200]
}

/// A function may be too short for a far jump, so it jumps to one at the end of the vDSO.
pub fn patches() -> io::Result<(Vec<Patch>, u64)> {
    let unused = vdso::unused_offsets()?;
    let start = unused.end - ROOM_BYTES;
    if start < unused.start {
        return Err(io::Error::other("the code with which processes read the time has no room for a change"));
    }
    let mut functions = CLOCKS.iter().map(|(name, _)| vdso::offset_of(name)).collect::<io::Result<Vec<_>>>()?;
    functions.push(vdso::offset_of(c"__kernel_clock_getres")?);
    functions.extend(vdso::offset_of(c"__kernel_getrandom"));
    let mut code = CALL.to_vec();
    let mut patches = Vec::new();
    for (number, function) in (0..).zip(functions) {
        patches.push(vdso::jump(function, start + code.len() as u64)?);
        code.extend(far_jump((CODE + SPACING * number) as u32).into_iter().flat_map(u32::to_le_bytes));
    }
    patches.push(Patch { offset: start, code });
    Ok((patches, start))
}
