//! Finds the instructions of a function that can have a breakpoint. One at any other byte would change the program.

use crate::{guest::Places, linux::elf::contains};
use iced_x86::{Decoder, DecoderOptions, FlowControl, Instruction, Mnemonic, OpKind};
use nix::libc::SI_KERNEL;
use std::ops::Range;

/// `int3`.
pub const BREAKPOINT: [u8; 1] = [0xcc];
/// The `si_code` of a hit, and the bytes by which the thread is then past the breakpoint.
pub const BREAKPOINT_CODE: i32 = SI_KERNEL;
pub const BREAKPOINT_ADVANCE: u64 = 1;
const PAUSE: [u8; 2] = [0xf3, 0x90];
pub const HINT_BYTES: u64 = PAUSE.len() as u64;
/// `syscall`.
pub const CALL: [u8; 2] = [0x0f, 0x05];

/// Returns offsets in a file, for the function at these offsets.
pub fn places(file: &[u8], function: &Range<u64>, sort: Places) -> Vec<u64> {
    let Some(code) = file.get(function.start as usize..function.end as usize).filter(|code| !code.is_empty()) else {
        return Vec::new();
    };
    let mut places = Vec::from_iter((sort != Places::Atomics).then_some(function.start));
    let instructions = if sort == Places::Functions { None } else { decode(code, function) };
    for instruction in instructions.into_iter().flatten() {
        if is_atomic(&instruction) {
            places.extend([instruction.ip(), instruction.next_ip()]);
        } else if sort == Places::Blocks && instruction.flow_control() != FlowControl::Next {
            places.push(instruction.next_ip());
            places.extend(branch_target(&instruction));
        }
    }
    // The simulator lets a thread repeat its `syscall`, and expects no other stop then.
    let is_fit = |rest: &[u8]| !rest.starts_with(&BREAKPOINT) && !rest.starts_with(&CALL);
    places.retain(|place| function.contains(place) && is_fit(&file[*place as usize..]));
    places.sort_unstable();
    places.dedup();
    places
}

/// Returns the offsets of the instructions `pause` in these functions of a file.
pub fn spin_hints(file: &[u8], functions: &[Range<u64>]) -> Vec<u64> {
    let mut offsets = Vec::new();
    for function in functions {
        let code = file.get(function.start as usize..function.end as usize).filter(|code| contains(code, &PAUSE));
        let instructions = code.and_then(|code| decode(code, function)).unwrap_or_default();
        let hints = instructions.iter().filter(|it| it.mnemonic() == Mnemonic::Pause && it.len() == PAUSE.len());
        offsets.extend(hints.map(Instruction::ip));
    }
    offsets
}

fn is_atomic(instruction: &Instruction) -> bool {
    instruction.has_lock_prefix()
        || instruction.mnemonic() == Mnemonic::Xchg && instruction.op0_kind() == OpKind::Memory
}

fn branch_target(instruction: &Instruction) -> Option<u64> {
    (instruction.op0_kind() == OpKind::NearBranch64).then(|| instruction.near_branch_target())
}

/// Returns the instructions of a function, unless it shows a sign of data or of instructions that overlap: bytes that are no
/// instruction, an operand or a call that points into the function, or a branch into the middle of an instruction.
fn decode(code: &[u8], function: &Range<u64>) -> Option<Vec<Instruction>> {
    let instructions = Vec::from_iter(Decoder::with_ip(64, code, function.start, DecoderOptions::NONE));
    let is_inside = |offset: &u64| function.contains(offset) && *offset != function.start;
    let is_start = |offset: u64| instructions.binary_search_by_key(&offset, Instruction::ip).is_ok();
    let is_plain = |instruction: &Instruction| {
        let has_data = instruction.is_ip_rel_memory_operand() && is_inside(&instruction.ip_rel_memory_address());
        // Assembly calls over a table to get its address.
        let is_jump = |target| is_start(target) && instruction.flow_control() != FlowControl::Call;
        !instruction.is_invalid() && !has_data && branch_target(instruction).filter(is_inside).is_none_or(is_jump)
    };
    instructions.iter().all(is_plain).then_some(instructions)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(code: &[u8], sort: Places) -> Vec<u64> {
        places(code, &(0..code.len() as u64), sort)
    }

    #[test]
    fn each_sort_has_its_instructions() {
        // test eax, eax; jz 8; nop; lock inc dword [rdi]; syscall; ret
        let code = [0x85, 0xc0, 0x74, 0x04, 0x90, 0xf0, 0xff, 0x07, 0x0f, 0x05, 0xc3];
        assert_eq!(of(&code, Places::Functions), [0]);
        assert_eq!(of(&code, Places::Atomics), [5]);
        assert_eq!(of(&code, Places::Blocks), [0, 4, 5, 10]);
    }

    #[test]
    fn a_function_with_data_or_overlapping_instructions_has_only_its_entry() {
        // lea rax, [rip + 1]; ret; a table that looks like `ret; nop`
        let with_table = [0x48, 0x8d, 0x05, 0x01, 0, 0, 0, 0xc3, 0xc3, 0x90];
        // jz 3; lock inc dword [rdi]; ret
        let over_prefix = [0x74, 0x01, 0xf0, 0xff, 0x07, 0xc3];
        let cut_short = [0xc3, 0x90, 0x48];
        // call 6; a table that looks like `nop`; pop rax; ret
        let called_over = [0xe8, 0x01, 0, 0, 0, 0x90, 0x58, 0xc3];
        for code in [&with_table[..], &over_prefix, &cut_short, &called_over] {
            assert_eq!(of(code, Places::Blocks), [0]);
        }
    }

    #[test]
    fn a_function_beyond_its_file_has_no_place() {
        assert_eq!(places(&[0x90], &(0..2), Places::Blocks), []);
    }
}
