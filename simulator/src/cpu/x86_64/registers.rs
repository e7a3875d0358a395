//! The registers of a stopped thread. Writing all of them takes about as long as three single ones.

use crate::linux::{
    Invocation, Pointer, Tid,
    request::{check, read_set},
    unwind::{Cfa, Frame, Layout},
};
use gimli::{Register, Vendor, X86_64};
use nix::libc::*;

/// Whether a call returns its result in the register of its first argument.
pub const RESULT_REPLACES_ARGUMENT: bool = false;
/// Whether Linux hides a register from the tracer while a thread is stopped at the end of a call.
pub const IS_ONE_HIDDEN_AFTER_CALL: bool = false;
/// The request of ptrace(2) that reads the general registers, besides PTRACE_GETREGSET.
pub const OLD_REQUEST: Option<u32> = Some(PTRACE_GETREGS);

/// The dialect of call frame information, and the numbers of the registers there.
pub const VENDOR: Vendor = Vendor::Default;
pub const STACK_POINTER: Register = X86_64::RSP;
pub const FRAME_POINTER: Register = X86_64::RBP;
pub const RETURN_ADDRESS: Register = X86_64::RA;
/// The layout before the first instruction of any function.
pub const AT_ENTRY: Layout = Layout { cfa: Cfa::FromStack(8), return_address: Some(-8), base: None };

const ARGUMENTS: [i32; 6] = [RDI, RSI, RDX, R10, R8, R9];
/// The registers of the x87 have 10 of their 16 bytes, and its 8 control registers have 4 each.
const X87_BYTES: usize = 10;
const X87_CONTROL_BYTES: usize = 32;

/// Sets a register, by its position in `user_regs_struct`. Has no effect if the thread was killed.
fn set_register(tid: Tid, register: i32, value: u64) {
    // SAFETY: the request uses no memory of this process.
    let result = unsafe { ptrace(PTRACE_POKEUSER, tid, register as usize * size_of::<u64>(), value) };
    check(result, PTRACE_POKEUSER);
}

pub fn set_position(tid: Tid, address: u64) {
    set_register(tid, RIP, address);
}

/// Changes the call in which the thread is.
pub fn set_number(tid: Tid, number: i64) {
    set_register(tid, ORIG_RAX, number as u64);
}

pub fn set_arguments(tid: Tid, old: [u64; 6], new: [u64; 6]) {
    for position in 0..ARGUMENTS.len() {
        if old[position] != new[position] {
            set_register(tid, ARGUMENTS[position], new[position]);
        }
    }
}

pub fn set_result(tid: Tid, result: i64) {
    set_register(tid, RAX, result as u64);
}

/// Lets the thread make a call with the instruction at an address, when it goes on.
pub fn aim_at_call(tid: Tid, number: i64, address: u64) {
    set_register(tid, RAX, number as u64);
    set_position(tid, address);
}

/// Returns the call in which the thread is. Outside of one, the number is negative.
pub fn call(_: Tid, all: &user_regs_struct) -> Invocation {
    Invocation { number: all.orig_rax as i64, arguments: [all.rdi, all.rsi, all.rdx, all.r10, all.r8, all.r9] }
}

pub fn with_call(all: user_regs_struct, call: Invocation) -> user_regs_struct {
    let [rdi, rsi, rdx, r10, r8, r9] = call.arguments;
    user_regs_struct { orig_rax: call.number as u64, rdi, rsi, rdx, r10, r8, r9, ..all }
}

pub fn with_start(all: user_regs_struct, instruction: u64, stack: u64) -> user_regs_struct {
    user_regs_struct { rip: instruction, rsp: stack, ..all }
}

pub fn frame(all: &user_regs_struct) -> Frame {
    Frame { instruction: all.rip, stack: all.rsp, base: all.rbp, link: None }
}

/// Returns the general registers, in the order of their numbers.
pub fn general(registers: &mut user_regs_struct) -> [&mut u64; 16] {
    let user_regs_struct { rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, .. } =
        registers;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

/// Returns the registers for floating point and for vectors, without the upper halves of the latter.
pub fn vectors(tid: Tid) -> Vec<u64> {
    let vectors: user_fpregs_struct = read_set(tid, NT_PRFPREG);
    let halves = [&vectors.st_space[..], &vectors.xmm_space].concat();
    halves.as_chunks().0.iter().map(|[low, high]| u64::from(*high) << 32 | u64::from(*low)).collect()
}

/// Returns where the C library keeps the address of the table of thread-local blocks.
pub fn thread_table(tid: Tid, _has_musl: bool) -> Pointer<u64> {
    Pointer::new(read_set::<user_regs_struct>(tid, NT_PRSTATUS).fs_base.wrapping_add(8))
}

/// Returns the bytes of the registers in the order that gdb assumes, with `None` for an unknown one.
pub fn for_gdb(tid: Tid, all: &user_regs_struct) -> Vec<Option<u8>> {
    let vectors = Vec::from_iter(vectors(tid).into_iter().flat_map(u64::to_le_bytes));
    let (x87, xmm) = vectors.split_at(8 * 16);
    let old = [all.rax, all.rbx, all.rcx, all.rdx, all.rsi, all.rdi, all.rbp, all.rsp];
    let new = [all.r8, all.r9, all.r10, all.r11, all.r12, all.r13, all.r14, all.r15, all.rip];
    let narrow = [all.eflags, all.cs, all.ss, all.ds, all.es, all.fs, all.gs];
    let mut bytes = Vec::from_iter(old.into_iter().chain(new).flat_map(u64::to_le_bytes));
    bytes.extend(narrow.into_iter().flat_map(|value| (value as u32).to_le_bytes()));
    bytes.extend(x87.chunks(16).flat_map(|register| &register[..X87_BYTES]));
    bytes.into_iter().map(Some).chain([None; X87_CONTROL_BYTES]).chain(xmm.iter().copied().map(Some)).collect()
}
