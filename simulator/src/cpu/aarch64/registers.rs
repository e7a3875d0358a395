//! The registers of a stopped thread. A request cannot write a single one, but it can end after the first ones.

use crate::linux::{
    Invocation, Pointer, Tid,
    request::{read_set, write_set},
    unwind::{Cfa, Frame, Layout},
};
use gimli::{AArch64, Register, Vendor};
use nix::libc::{NT_PRFPREG, NT_PRSTATUS, user_regs_struct};

pub const RESULT_REPLACES_ARGUMENT: bool = true;
/// Linux uses `x7` to tell the beginning of a call from its end, and restores it when the thread goes on.
pub const IS_ONE_HIDDEN_AFTER_CALL: bool = true;

pub const VENDOR: Vendor = Vendor::AArch64;
pub const STACK_POINTER: Register = AArch64::SP;
pub const FRAME_POINTER: Register = AArch64::X29;
pub const RETURN_ADDRESS: Register = AArch64::X30;
pub const AT_ENTRY: Layout = Layout { cfa: Cfa::FromStack(0), return_address: None, base: None };

const NT_ARM_TLS: i32 = 0x401;
const NT_ARM_SYSTEM_CALL: i32 = 0x404;
/// The register from which `svc` takes the number of a call.
const NUMBER: usize = 8;

pub fn set_position(tid: Tid, address: u64) {
    write_set(tid, NT_PRSTATUS, user_regs_struct { pc: address, ..read_set(tid, NT_PRSTATUS) });
}

pub fn set_number(tid: Tid, number: i64) {
    write_set(tid, NT_ARM_SYSTEM_CALL, number as i32);
}

pub fn set_arguments(tid: Tid, old: [u64; 6], new: [u64; 6]) {
    if old != new {
        write_set(tid, NT_PRSTATUS, new);
    }
}

pub fn set_result(tid: Tid, result: i64) {
    write_set(tid, NT_PRSTATUS, result);
}

pub fn aim_at_call(tid: Tid, number: i64, address: u64) {
    let mut all = user_regs_struct { pc: address, ..read_set(tid, NT_PRSTATUS) };
    all.regs[NUMBER] = number as u64;
    write_set(tid, NT_PRSTATUS, all);
}

pub fn call(tid: Tid, all: &user_regs_struct) -> Invocation {
    let number: i32 = read_set(tid, NT_ARM_SYSTEM_CALL);
    Invocation { number: number.into(), arguments: std::array::from_fn(|position| all.regs[position]) }
}

pub fn with_call(mut all: user_regs_struct, call: Invocation) -> user_regs_struct {
    all.regs[..call.arguments.len()].copy_from_slice(&call.arguments);
    all
}

pub fn with_start(all: user_regs_struct, instruction: u64, stack: u64) -> user_regs_struct {
    user_regs_struct { pc: instruction, sp: stack, ..all }
}

pub fn frame(all: &user_regs_struct) -> Frame {
    let [.., base, link] = all.regs;
    Frame { instruction: all.pc, stack: all.sp, base, link: Some(link) }
}

pub fn general(all: &mut user_regs_struct) -> Vec<&mut u64> {
    all.regs.iter_mut().chain([&mut all.sp]).collect()
}

/// Returns the halves of the 32 vector registers, and a word with `fpsr` and `fpcr`.
pub fn vectors(tid: Tid) -> Vec<u64> {
    read_set::<[u64; 65]>(tid, NT_PRFPREG).to_vec()
}

pub fn thread_table(tid: Tid, has_musl: bool) -> Pointer<u64> {
    let thread_pointer: u64 = read_set(tid, NT_ARM_TLS);
    Pointer::new(if has_musl { thread_pointer.wrapping_sub(8) } else { thread_pointer })
}

pub fn for_gdb(tid: Tid, all: &user_regs_struct) -> Vec<Option<u8>> {
    let mut bytes = Vec::from_iter(all.regs.into_iter().chain([all.sp, all.pc]).flat_map(u64::to_le_bytes));
    bytes.extend((all.pstate as u32).to_le_bytes());
    bytes.extend(vectors(tid).into_iter().flat_map(u64::to_le_bytes));
    bytes.into_iter().map(Some).collect()
}
