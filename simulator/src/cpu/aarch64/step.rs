//! Describes the next instruction of a thread that makes single steps.
//!
//! A loop is recognized by what its instructions read, so their classes suffice. A loop with an instruction of an unknown
//! class counts as one that computes.

use super::word::Word;
use crate::{
    cpu::{Effect, Operands},
    linux::{Memory, Pointer, Tracee},
};
use nix::libc::{SI_USER, TRAP_TRACE, user_regs_struct};

/// The bits of `pstate` that show the result of a comparison: negative, zero, carry and overflow.
pub(super) const FLAGS: u64 = 0xf000_0000;

/// The lowest bits of the fields that name registers.
pub(super) const RT: u32 = 0;
pub(super) const RN: u32 = 5;
pub(super) const RA: u32 = 10;
pub(super) const RM: u32 = 16;
/// The number of the register that is always 0. As the base of an address, it means the stack pointer.
pub(super) const ZERO: u32 = 31;

pub struct SingleStep;

impl SingleStep {
    /// A program cannot see that it makes single steps, so there is nothing to note.
    pub fn before(_: &Tracee, _signal: i32) -> SingleStep {
        SingleStep
    }

    pub fn end(self, tracee: &Tracee) -> bool {
        let signal = tracee.signal();
        // A step out of a call ends with a signal that no process has sent.
        signal.code == TRAP_TRACE || signal.code == SI_USER && signal.sender == 0
    }
}

/// Returns `None` for an instruction that is unknown, that enters the kernel, or that always fails in a single step.
pub fn next_instruction(memory: Memory, registers: user_regs_struct) -> Option<(Effect, Operands)> {
    let word = Word(memory.read(Pointer::new(registers.pc)).ok()?);
    let mut decoder = Decoder { word, registers, effect: Effect::default(), operands: Operands::default() };
    match word.field(25, 4) {
        0b1000 | 0b1001 => decoder.with_immediate()?,
        0b0101 | 0b1101 => decoder.with_registers()?,
        0b1010 | 0b1011 => decoder.branch_or_system()?,
        0b0100 | 0b0110 | 0b1100 | 0b1110 => decoder.load_or_store()?,
        0b0111 | 0b1111 => decoder.with_vectors(),
        _ => return None,
    }
    Some((decoder.effect, decoder.operands))
}

pub(super) struct Decoder {
    pub word: Word,
    pub registers: user_regs_struct,
    pub effect: Effect,
    pub operands: Operands,
}

impl Decoder {
    /// Notes that the instruction reads the lowest bytes of the register in a field, and returns them.
    pub fn read_part(&mut self, field: u32, bytes: usize) -> u64 {
        let whole = self.registers.regs.get(self.word.field(field, 5) as usize).unwrap_or(&0);
        let value = whole & u64::MAX >> (64 - 8 * bytes);
        self.operands.values.push(value);
        value
    }

    fn operand_bytes(&self) -> usize {
        if self.word.bit(31) { 8 } else { 4 }
    }

    fn read(&mut self, fields: &[u32]) {
        for field in fields {
            self.read_part(*field, self.operand_bytes());
        }
    }

    fn read_flags(&mut self) {
        self.effect.flags_read = 1;
        self.operands.condition = self.registers.pstate & FLAGS;
    }

    fn sum(&mut self, fields: &[u32]) {
        self.read(fields);
        self.effect.is_monotonic = true;
        self.effect.flags_written = self.word.field(29, 1);
        // `cmp` discards its result.
        self.effect.sum_bytes = (self.word.field(RT, 5) != ZERO).then(|| self.operand_bytes());
    }

    fn logic(&mut self, fields: &[u32]) {
        self.read(fields);
        self.effect.flags_written = (self.word.field(29, 2) == 0b11).into();
        // `mov` is an `orr` with 0.
        self.effect.is_monotonic = self.word.field(RN, 5) == ZERO;
    }

    fn with_immediate(&mut self) -> Option<()> {
        let word = self.word;
        match (word.field(23, 3), word.field(29, 2)) {
            (0b010, _) => self.sum(&[RN]),
            (0b100, _) => self.logic(&[RN]),
            // movk
            (0b101, 0b11) => self.read(&[RT]),
            // adr, adrp, movn and movz
            (0b000 | 0b001 | 0b101, _) => {}
            // bfm
            (0b110, 0b01) => self.read(&[RT, RN]),
            // sbfm and ubfm, which include the shifts
            (0b110, _) => {
                self.read(&[RN]);
                let (highest, rotation) = (word.field(10, 6), word.field(16, 6));
                self.effect.is_monotonic = highest == 31 || highest == 63 || highest + 1 == rotation;
            }
            // extr
            (0b111, _) => self.read(&[RN, RM]),
            _ => return None,
        }
        Some(())
    }

    fn with_registers(&mut self) -> Option<()> {
        let word = self.word;
        match (word.bit(28), word.field(21, 4)) {
            (false, ..0b1000) => self.logic(&[RN, RM]),
            (false, _) => self.sum(&[RN, RM]),
            // adc, ccmp and csel
            (true, class @ (0b0000 | 0b0010 | 0b0100)) => {
                let has_immediate = word.bit(11);
                self.read(if has_immediate { &[RN] } else { &[RN, RM] });
                self.read_flags();
                self.effect.flags_written = word.field(29, 1);
                self.effect.is_monotonic = class != 0;
            }
            // One source, as in clz, or two, as in udiv.
            (true, 0b0110) => self.read(if word.bit(30) { &[RN] } else { &[RN, RM] }),
            // madd
            (true, class @ 0b1000..) => {
                self.read(&[RN, RM, RA]);
                self.effect.is_monotonic = class == 0b1000;
            }
            _ => return None,
        }
        Some(())
    }

    fn branch_or_system(&mut self) -> Option<()> {
        let word = self.word;
        if word.branches_on_flags() {
            self.read_flags();
        } else if word.branches_on_zero() || word.branches_on_bit() {
            let value = self.read_part(RT, self.operand_bytes());
            let sign = value >> (8 * self.operand_bytes() - 1);
            let tests_sign = word.field(19, 5) == 31;
            self.operands.condition = sign << 1 | u64::from(value == 0);
            self.effect.tests_value = true;
            self.effect.is_monotonic = word.branches_on_zero() || tests_sign;
        } else {
            let is_hint_or_barrier = word.is(0xffff_e01f, 0xd503_201f);
            let reads_thread_pointer = word.is(0xffff_ffe0, 0xd53b_d040);
            (word.is_direct_branch() || word.is_indirect_branch() || is_hint_or_barrier || reads_thread_pointer)
                .then_some(())?;
        }
        Some(())
    }

    /// The vector registers have to be the same in each lap, so only the other operands count.
    fn with_vectors(&mut self) {
        let word = self.word;
        let is_conversion = word.is(0x5f20_fc00, 0x1e20_0000) || word.is(0x5f20_0000, 0x1e00_0000);
        let is_dup_or_ins = word.is(0xbfe0_ec00, 0x0e00_0c00);
        if is_dup_or_ins || is_conversion && matches!(word.field(16, 3), 0b010 | 0b011 | 0b111) {
            self.read_part(RN, 8);
        }
        let is_fcmp = word.is(0x5f20_3c00, 0x1e20_2000);
        let is_fccmp = word.is(0x5f20_0c00, 0x1e20_0400);
        let is_fcsel = word.is(0x5f20_0c00, 0x1e20_0c00);
        if is_fccmp || is_fcsel {
            self.read_flags();
        }
        self.effect.flags_written = (is_fcmp || is_fccmp).into();
    }
}
