//! aarch64.

use crate::vdso::{Mapping, Patch};
use nix::libc;
use std::{ffi::CStr, io};

std::arch::global_asm!(include_str!("aarch64.s"), options(raw));

/// The functions of the vDSO that read the time, each with the system call that does the same.
pub const CLOCKS: &[(&CStr, libc::c_long)] =
    &[(c"__kernel_clock_gettime", libc::SYS_clock_gettime), (c"__kernel_gettimeofday", libc::SYS_gettimeofday)];
/// The length of `svc`.
pub const CALL_BYTES: i64 = 4;
pub const JUMP_BYTES_MAX: usize = 8;
/// The instruction `b`, without its distance in words.
const JUMP: u32 = 0x1400_0000;
const JUMP_MASK: u32 = 0xfc00_0000;
/// `bti c`. A CPU that checks the targets of branches allows an indirect call only to such an instruction.
const LANDING_PAD: u32 = 0xd503_245f;

/// Positions in `struct user_regs_struct`.
pub mod register {
    pub const COUNT: usize = 34;
    pub const ARGUMENTS: [usize; 6] = [0, 1, 2, 3, 4, 5];
    pub const RESULT: usize = 0;
    pub const NUMBER: usize = 8;
    pub const INSTRUCTION: usize = 32;
    pub const STACK: usize = 31;
    /// At the beginning of a call, this has the value that the result replaces.
    pub const REPLACED: usize = ARGUMENTS[0];
    /// Whether PTRACE_POKEUSER sets one.
    pub const CAN_BE_POKED: bool = false;
}

/// Lets the function at an offset of the vDSO jump to a later offset.
pub fn jump(offset: u64, target: u64) -> io::Result<Patch> {
    let mut first = [0; 4];
    Mapping::own()?.read(offset, &mut first)?;
    // A function that only jumps has no room for a landing pad, and shows that the kernel demands none.
    let only_jumps = u32::from_le_bytes(first) & JUMP_MASK == JUMP;
    let distance = (target - offset) as u32 / 4;
    let words = if only_jumps { vec![JUMP | distance] } else { vec![LANDING_PAD, JUMP | (distance - 1)] };
    Ok(Patch { offset, code: words.into_iter().flat_map(u32::to_le_bytes).collect() })
}
