//! Describes the next instruction of a thread that makes single steps.

use super::registers::general;
use crate::{
    cpu::{Access, Effect, Operands},
    linux::{Memory, PAGE_BYTES_MIN, Pointer, Tracee},
};
use iced_x86::{
    Decoder, DecoderOptions, Instruction, InstructionInfoFactory, Mnemonic, OpAccess, OpKind, Register, RflagsBits,
};
use nix::libc::{TRAP_BRKPT, TRAP_TRACE, user_regs_struct};

const INSTRUCTION_BYTES_MAX: usize = 15;
/// The bits of `eflags` that show the result of a comparison: carry, zero, sign and overflow.
const ORDER_FLAGS: u64 = 0x8c1;
const PARITY_FLAG: u64 = 0x4;
const TRAP_FLAG: u64 = 0x100;
const PUSHES_OF_FLAGS: [Mnemonic; 2] = [Mnemonic::Pushf, Mnemonic::Pushfq];

/// Returns the value of a general register or of a part of one, or the base of a segment.
fn value_of(register: Register, mut registers: user_regs_struct) -> Option<u64> {
    match register {
        Register::FS => Some(registers.fs_base),
        Register::GS => Some(registers.gs_base),
        _ if register.is_segment_register() => Some(0),
        _ if register.is_gpr() => {
            let whole = *general(&mut registers)[register.full_register().number()];
            let shift = if (Register::AH..=Register::BH).contains(&register) { 8 } else { 0 };
            Some(whole >> shift & u64::MAX >> (64 - 8 * register.size()))
        }
        _ => None,
    }
}

fn reads(access: OpAccess) -> bool {
    matches!(access, OpAccess::Read | OpAccess::CondRead | OpAccess::ReadWrite | OpAccess::ReadCondWrite)
}

fn writes(access: OpAccess) -> bool {
    matches!(access, OpAccess::Write | OpAccess::CondWrite | OpAccess::ReadWrite | OpAccess::ReadCondWrite)
}

/// Returns the bytes of the instruction at an address, and some that follow.
pub fn read_code(memory: Memory, address: u64) -> Option<Vec<u8>> {
    let read = |count| memory.read_array(Pointer::new(address), count).ok();
    // The next page may not exist.
    read(INSTRUCTION_BYTES_MAX).or_else(|| read((PAGE_BYTES_MIN - address % PAGE_BYTES_MIN) as usize))
}

/// A step over any instruction, which the program must not notice.
pub struct SingleStep {
    /// In a single step, the saved flags include the trap flag.
    saves_flags: bool,
}

impl SingleStep {
    /// The thread is about to go on with this signal.
    pub fn before(tracee: &Tracee, signal: i32) -> SingleStep {
        let code = read_code(Memory(tracee.tid), tracee.position()).unwrap_or_default();
        let mnemonic = Decoder::new(64, &code, DecoderOptions::NONE).decode().mnemonic();
        SingleStep { saves_flags: signal == 0 && PUSHES_OF_FLAGS.contains(&mnemonic) }
    }

    /// Returns whether the step has caused the thread's SIGTRAP. If so, removes the trap flag.
    pub fn end(self, tracee: &Tracee) -> bool {
        if ![TRAP_TRACE, TRAP_BRKPT].contains(&tracee.signal().code) {
            return false;
        }
        let mut registers = tracee.read_registers();
        if self.saves_flags {
            let (memory, place) = (Memory(tracee.tid), Pointer::<u64>::new(registers.rsp));
            let _killed = memory.read(place).and_then(|flags| memory.write(place, &(flags & !TRAP_FLAG)));
        }
        // After a step over `popf`, Linux takes the flag for the program's own, and leaves it set.
        if registers.eflags & TRAP_FLAG != 0 {
            registers.eflags &= !TRAP_FLAG;
            tracee.store(registers);
        }
        true
    }
}

/// Returns `None` if a single step would begin or repeat a call, or show the trap flag.
pub fn next_instruction(memory: Memory, registers: user_regs_struct) -> Option<(Effect, Operands)> {
    let code = read_code(memory, registers.rip)?;
    let instruction = Decoder::with_ip(64, &code, registers.rip, DecoderOptions::NONE).decode();
    let enters_kernel = [Mnemonic::Syscall, Mnemonic::Int, Mnemonic::Int3].contains(&instruction.mnemonic());
    let shows_step = PUSHES_OF_FLAGS.contains(&instruction.mnemonic());
    if enters_kernel || shows_step || instruction.is_invalid() || registers.orig_rax.cast_signed() >= 0 {
        return None;
    }
    let effect = Effect {
        flags_read: instruction.rflags_read(),
        flags_written: instruction.rflags_modified(),
        tests_value: false,
        is_monotonic: is_monotonic(&instruction),
        is_atomic: instruction.has_lock_prefix() || instruction.mnemonic() == Mnemonic::Xchg,
        sum_bytes: sum_bytes(&instruction),
    };
    Some((effect, operands(&instruction, registers)?))
}

fn operands(instruction: &Instruction, registers: user_regs_struct) -> Option<Operands> {
    let flags = match instruction.rflags_read() {
        RflagsBits::NONE | RflagsBits::DF => 0,
        read if read & RflagsBits::PF != 0 => ORDER_FLAGS | PARITY_FLAG,
        _ => ORDER_FLAGS,
    };
    let mut factory = InstructionInfoFactory::new();
    let info = factory.info(instruction);
    let read = info.used_registers().iter().filter(|used| reads(used.access()));
    let values = read.filter_map(|used| value_of(used.register(), registers)).collect();
    // A string instruction has no size of its own, and each step is one of its rounds.
    let is_string = instruction.is_string_instruction();
    let mut memory = Vec::new();
    for operand in info.used_memory() {
        memory.push(Access {
            address: operand.virtual_address(0, |register, _, _| value_of(register, registers))?,
            bytes: if is_string { instruction.memory_size() } else { operand.memory_size() }.size(),
            reads: reads(operand.access()),
            writes: writes(operand.access()),
        });
    }
    Some(Operands { values, memory, condition: registers.eflags & flags })
}

fn is_monotonic(instruction: &Instruction) -> bool {
    use Mnemonic::*;
    match instruction.mnemonic() {
        Mov | Movzx | Movsx | Movsxd | Cdqe | Push | Pop | Xchg | Cmpxchg => true,
        Cmp | Neg | Imul | Shl | Shr | Sar => true,
        Test => instruction.op1_kind() == OpKind::Register && instruction.op0_register() == instruction.op1_register(),
        // These are all conditional moves.
        mnemonic => (Cmova..=Cmovs).contains(&mnemonic) || sum_bytes(instruction).is_some(),
    }
}

fn sum_bytes(instruction: &Instruction) -> Option<usize> {
    use Mnemonic::*;
    [Add, Sub, Inc, Dec, Lea, Xadd].contains(&instruction.mnemonic()).then(|| match instruction.op0_kind() {
        OpKind::Register => instruction.op0_register().size(),
        _ => instruction.memory_size().size(),
    })
}
