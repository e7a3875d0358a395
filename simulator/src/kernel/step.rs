//! The state of a thread before one instruction, as far as a loop depends on it.

use crate::{
    fingerprint::mix,
    linux::{Memory, Pointer, Tracee},
};
use iced_x86::{
    Decoder, DecoderOptions, Instruction, InstructionInfoFactory, Mnemonic, OpAccess, OpKind, Register, RflagsBits,
};
use nix::libc::user_regs_struct;
use std::ops::Range;

const INSTRUCTION_BYTES_MAX: usize = 15;
const PAGE_BYTES: u64 = 4096;
/// The bits of `eflags` that show the result of a comparison: carry, zero, sign and overflow.
const ORDER_FLAGS: u64 = 0x8c1;
const PARITY_FLAG: u64 = 0x4;
const TRAP_FLAG: u64 = 0x100;
const PUSHES_OF_FLAGS: [Mnemonic; 2] = [Mnemonic::Pushf, Mnemonic::Pushfq];
/// The distances from the stack pointer that count as local variables.
const FRAME: Range<i64> = -128..4096;

pub struct Step {
    pub instruction: Instruction,
    pub registers: user_regs_struct,
    /// A hash of all that must be the same in each lap of a loop: the address of the instruction, those of its operands,
    /// the vector registers, and the flags if it reads them.
    pub place: u64,
    pub inputs: Vec<Input>,
    /// The memory that the instruction writes, with the old values.
    pub outputs: Vec<Cell>,
}

/// A value that an instruction reads.
pub struct Input {
    pub value: u64,
    /// Whether it is in memory, and no local variable.
    pub is_shared: bool,
}

/// Up to 8 bytes of memory.
pub struct Cell {
    pub address: Pointer<u8>,
    pub bytes: usize,
    pub value: u64,
}

/// Returns the general registers, in the order of their numbers.
pub fn general(registers: &mut user_regs_struct) -> [&mut u64; 16] {
    let user_regs_struct { rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, .. } =
        registers;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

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
    read(INSTRUCTION_BYTES_MAX).or_else(|| read((PAGE_BYTES - address % PAGE_BYTES) as usize))
}

/// Returns whether the next instruction of a stopped thread saves its flags. In a single step, they include the trap flag.
pub fn saves_flags(tracee: &Tracee) -> bool {
    let code = read_code(Memory(tracee.tid), tracee.read_registers().rip).unwrap_or_default();
    PUSHES_OF_FLAGS.contains(&Decoder::new(64, &code, DecoderOptions::NONE).decode().mnemonic())
}

/// Removes the trap flag after a single step, also from the flags that the step has saved. After a step over `popf`, Linux takes
/// the flag for the program's own, and leaves it set.
pub fn hide_trap_flag(tracee: &Tracee, has_saved_flags: bool) {
    let mut registers = tracee.read_registers();
    if has_saved_flags {
        let (memory, place) = (Memory(tracee.tid), Pointer::<u64>::new(registers.rsp));
        let _killed = memory.read(place).and_then(|flags| memory.write(place, &(flags & !TRAP_FLAG)));
    }
    if registers.eflags & TRAP_FLAG != 0 {
        registers.eflags &= !TRAP_FLAG;
        tracee.store(registers);
    }
}

impl Step {
    /// Returns `None` if the stopped thread must not make a single step, because that would begin or repeat a call, or show
    /// the trap flag.
    pub fn observe(tracee: &Tracee) -> Option<Step> {
        let registers = tracee.read_registers();
        let memory = Memory(tracee.tid);
        let code = read_code(memory, registers.rip)?;
        let instruction = Decoder::with_ip(64, &code, registers.rip, DecoderOptions::NONE).decode();
        let enters_kernel = [Mnemonic::Syscall, Mnemonic::Int, Mnemonic::Int3].contains(&instruction.mnemonic());
        let shows_step = PUSHES_OF_FLAGS.contains(&instruction.mnemonic());
        if enters_kernel || shows_step || instruction.is_invalid() || registers.orig_rax.cast_signed() >= 0 {
            return None;
        }
        let flags = match instruction.rflags_read() {
            RflagsBits::NONE | RflagsBits::DF => 0,
            read if read & RflagsBits::PF != 0 => ORDER_FLAGS | PARITY_FLAG,
            _ => ORDER_FLAGS,
        };
        let place = tracee.vectors().into_iter().fold(mix(registers.rip, registers.eflags & flags), mix);
        let mut step = Step { instruction, registers, place, inputs: Vec::new(), outputs: Vec::new() };
        step.add_operands(memory)?;
        Some(step)
    }

    fn add_operands(&mut self, memory: Memory) -> Option<()> {
        let registers = self.registers;
        let mut factory = InstructionInfoFactory::new();
        let info = factory.info(&self.instruction);
        let read = info.used_registers().iter().filter(|used| reads(used.access()));
        let values = read.filter_map(|used| value_of(used.register(), registers));
        self.inputs.extend(values.map(|value| Input { value, is_shared: false }));
        for operand in info.used_memory() {
            let start = operand.virtual_address(0, |register, _, _| value_of(register, registers))?;
            self.place = mix(self.place, start);
            // A string instruction has no size of its own, and each step is one of its rounds.
            let is_string = self.instruction.is_string_instruction();
            let size = if is_string { self.instruction.memory_size() } else { operand.memory_size() }.size();
            // The instruction may fault, or have a mask that leaves the missing bytes out.
            let bytes = memory.read_array::<u8>(Pointer::new(start), size).unwrap_or_default();
            for (index, part) in bytes.chunks(8).enumerate() {
                let address = start + 8 * index as u64;
                let value = part.iter().rev().fold(0, |value, byte| value << 8 | u64::from(*byte));
                if reads(operand.access()) {
                    let is_local = FRAME.contains(&address.wrapping_sub(registers.rsp).cast_signed());
                    self.inputs.push(Input { value, is_shared: !is_local });
                }
                if writes(operand.access()) {
                    self.outputs.push(Cell { address: Pointer::new(address), bytes: part.len(), value });
                }
            }
        }
        Some(())
    }

    pub fn input_values(&self) -> impl Iterator<Item = u64> {
        self.inputs.iter().map(|input| input.value)
    }

    /// Returns whether the results of the instruction only rise or only fall if an input does, until they overflow. A test
    /// of single bits or a remainder may have the same result in two laps, and another one between them.
    pub fn is_monotonic(&self) -> bool {
        use Mnemonic::*;
        let instruction = &self.instruction;
        match instruction.mnemonic() {
            Mov | Movzx | Movsx | Movsxd | Cdqe | Push | Pop | Xchg | Cmpxchg => true,
            Cmp | Neg | Imul | Shl | Shr | Sar => true,
            Test => {
                instruction.op1_kind() == OpKind::Register && instruction.op0_register() == instruction.op1_register()
            }
            // These are all conditional moves.
            mnemonic => (Cmova..=Cmovs).contains(&mnemonic) || self.sum_bytes().is_some(),
        }
    }

    pub fn is_atomic(&self) -> bool {
        self.instruction.has_lock_prefix() || self.instruction.mnemonic() == Mnemonic::Xchg
    }

    /// Returns the size of the result, if the instruction adds or subtracts.
    pub fn sum_bytes(&self) -> Option<usize> {
        use Mnemonic::*;
        let instruction = &self.instruction;
        [Add, Sub, Inc, Dec, Lea, Xadd].contains(&instruction.mnemonic()).then(|| match instruction.op0_kind() {
            OpKind::Register => instruction.op0_register().size(),
            _ => instruction.memory_size().size(),
        })
    }
}
