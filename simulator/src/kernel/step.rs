//! The state of a thread before one instruction, as far as a loop depends on it.

use crate::{
    cpu::{self, Access, Effect, registers},
    fingerprint::mix,
    linux::{Memory, Pointer, Tracee, unwind::Frame},
};
use nix::libc::user_regs_struct;
use std::ops::Range;

/// The distances from the stack pointer that count as local variables.
const FRAME: Range<i64> = -128..4096;

pub struct Step {
    pub effect: Effect,
    pub registers: user_regs_struct,
    pub frame: Frame,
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

impl Step {
    /// Returns `None` if the stopped thread must not make a single step.
    pub fn observe(tracee: &Tracee) -> Option<Step> {
        let registers = tracee.read_registers();
        let memory = Memory(tracee.tid);
        let (effect, operands) = cpu::next_instruction(memory, registers)?;
        let frame = registers::frame(&registers);
        let place = registers::vectors(tracee.tid).into_iter().fold(mix(frame.instruction, operands.condition), mix);
        let inputs = operands.values.into_iter().map(|value| Input { value, is_shared: false }).collect();
        let mut step = Step { effect, registers, frame, place, inputs, outputs: Vec::new() };
        operands.memory.iter().for_each(|access| step.add_access(memory, access));
        Some(step)
    }

    fn add_access(&mut self, memory: Memory, access: &Access) {
        self.place = mix(self.place, access.address);
        // The instruction may fault, or have a mask that leaves the missing bytes out.
        let bytes = memory.read_array::<u8>(Pointer::new(access.address), access.bytes).unwrap_or_default();
        for (index, part) in bytes.chunks(8).enumerate() {
            let address = access.address + 8 * index as u64;
            let value = part.iter().rev().fold(0, |value, byte| value << 8 | u64::from(*byte));
            if access.reads {
                let is_local = FRAME.contains(&address.wrapping_sub(self.frame.stack).cast_signed());
                self.inputs.push(Input { value, is_shared: !is_local });
            }
            if access.writes {
                self.outputs.push(Cell { address: Pointer::new(address), bytes: part.len(), value });
            }
        }
    }

    pub fn input_values(&self) -> impl Iterator<Item = u64> {
        self.inputs.iter().map(|input| input.value)
    }
}
