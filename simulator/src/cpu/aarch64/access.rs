//! Finds the memory and the registers that a load or a store uses.

use super::step::{Decoder, RA, RM, RN, RT, ZERO};
use crate::cpu::Access;

/// The mode in which the offset is added to the base only after the access.
const POST_INDEX: u32 = 0b01;

impl Decoder {
    pub fn load_or_store(&mut self) -> Option<()> {
        let word = self.word;
        self.effect.is_monotonic = true;
        if word.is_ordered() {
            self.ordered()?;
        } else if word.is_atomic_operation() {
            self.atomic_operation()?;
        } else if word.is(0x3a00_0000, 0x2800_0000) {
            self.pair();
        } else if word.is(0x3a00_0000, 0x3800_0000) || word.is(0x3f20_0c00, 0x1900_0000) {
            self.single()?;
        } else if word.is(0xbf00_0000, 0x0c00_0000) {
            self.whole_vectors();
        } else {
            // A literal never changes.
            word.loads_literal().then_some(())?;
        }
        Some(())
    }

    fn has_vectors(&self) -> bool {
        self.word.bit(26)
    }

    fn integer_bytes(&self) -> usize {
        1 << self.word.field(30, 2)
    }

    fn base(&mut self) -> u64 {
        if self.word.field(RN, 5) == ZERO { self.registers.sp } else { self.read_part(RN, 8) }
    }

    /// Notes a load or a store of the registers in these fields, each with so many bytes.
    fn transfer(&mut self, fields: &[u32], bytes: usize, offset: i64, is_load: bool) {
        let mut address = self.base().wrapping_add_signed(offset);
        for field in fields {
            if !is_load && !self.has_vectors() {
                self.read_part(*field, bytes);
            }
            self.operands.memory.push(Access { address, bytes, reads: is_load, writes: !is_load });
            address = address.wrapping_add(bytes as u64);
        }
    }

    /// Notes an atomic change of memory by the registers in these fields.
    fn update(&mut self, fields: &[u32]) {
        let (address, bytes) = (self.base(), self.integer_bytes());
        for field in fields {
            self.read_part(*field, bytes);
        }
        self.operands.memory.push(Access { address, bytes, reads: true, writes: true });
        self.effect.is_atomic = true;
    }

    fn ordered(&mut self) -> Option<()> {
        let word = self.word;
        match (word.bit(23), word.bit(21)) {
            // In single steps, its loop would never end, and so seem to spin.
            _ if word.is_exclusive_store() => return None,
            (_, false) => self.transfer(&[RT], self.integer_bytes(), 0, word.bit(22)),
            // cas
            (true, true) => self.update(&[RM, RT]),
            (false, true) => return None,
        }
        Some(())
    }

    fn atomic_operation(&mut self) -> Option<()> {
        const ADD: u32 = 0b0000;
        const SWAP: u32 = 0b1000;
        const LOAD: u32 = 0b1100;
        match self.word.field(12, 4) {
            LOAD => self.transfer(&[RT], self.integer_bytes(), 0, true),
            operation @ ADD..=SWAP => {
                self.update(&[RM]);
                self.effect.is_monotonic = matches!(operation, ADD | SWAP);
                self.effect.sum_bytes = (operation == ADD).then(|| self.integer_bytes());
            }
            _ => return None,
        }
        Some(())
    }

    fn pair(&mut self) {
        let word = self.word;
        let scale = 2 + if self.has_vectors() { word.field(30, 2) } else { word.field(31, 1) };
        let offset = if word.field(23, 2) == POST_INDEX { 0 } else { word.signed(15, 7) << scale };
        self.transfer(&[RT, RA], 1 << scale, offset, word.bit(22));
    }

    fn single(&mut self) -> Option<()> {
        let word = self.word;
        // Bit 23 means 16 bytes for a vector, and a signed load otherwise.
        let scale = if self.has_vectors() && word.bit(23) { 4 } else { word.field(30, 2) };
        let is_load = word.bit(22) || !self.has_vectors() && word.bit(23);
        let has_unsigned_offset = word.bit(24) && word.bit(29);
        let offset = match (word.bit(21), word.field(10, 2)) {
            _ if has_unsigned_offset => i64::from(word.field(10, 12)) << scale,
            (false, POST_INDEX) => 0,
            (false, _) => word.signed(12, 9),
            (true, 0b10) => self.index() << if word.bit(12) { scale } else { 0 },
            (true, _) => return None,
        };
        self.transfer(&[RT], 1 << scale, offset, is_load);
        Some(())
    }

    fn index(&mut self) -> i64 {
        const UXTW: u32 = 0b010;
        const SXTW: u32 = 0b110;
        match self.word.field(13, 3) {
            UXTW => self.read_part(RM, 4) as i64,
            SXTW => (self.read_part(RM, 4) as i32).into(),
            _ => self.read_part(RM, 8) as i64,
        }
    }

    /// `ld1` to `ld4`, and their stores.
    fn whole_vectors(&mut self) {
        let count = match self.word.field(12, 4) {
            0b0111 => 1,
            0b1000 | 0b1010 => 2,
            0b0100 | 0b0110 => 3,
            _ => 4,
        };
        let bytes = if self.word.bit(30) { 16 } else { 8 };
        self.transfer(&[RT], count * bytes, 0, self.word.bit(22));
    }
}
