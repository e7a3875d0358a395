//! One instruction, and the classes of instructions that several files need.

pub const BYTES: u64 = 4;

#[derive(Clone, Copy)]
pub struct Word(pub u32);

pub fn words(code: &[u8]) -> impl Iterator<Item = Word> {
    code.as_chunks().0.iter().map(|bytes| Word(u32::from_le_bytes(*bytes)))
}

impl Word {
    pub fn is(self, mask: u32, value: u32) -> bool {
        self.0 & mask == value
    }

    pub fn field(self, lowest: u32, width: u32) -> u32 {
        self.0 >> lowest & ((1 << width) - 1)
    }

    pub fn signed(self, lowest: u32, width: u32) -> i64 {
        ((self.0 << (32 - lowest - width)).cast_signed() >> (32 - width)).into()
    }

    pub fn bit(self, position: u32) -> bool {
        self.field(position, 1) == 1
    }

    /// `b` or `bl`.
    pub fn is_direct_branch(self) -> bool {
        self.is(0x7c00_0000, 0x1400_0000)
    }

    /// `br`, `blr` or `ret`.
    pub fn is_indirect_branch(self) -> bool {
        self.is(0xfe00_0000, 0xd600_0000)
    }

    /// `bl`.
    pub fn is_direct_call(self) -> bool {
        self.is_direct_branch() && self.bit(31)
    }

    /// `b.cond`.
    pub fn branches_on_flags(self) -> bool {
        self.is(0xff00_0000, 0x5400_0000)
    }

    /// `cbz` or `cbnz`.
    pub fn branches_on_zero(self) -> bool {
        self.is(0x7e00_0000, 0x3400_0000)
    }

    /// `tbz` or `tbnz`.
    pub fn branches_on_bit(self) -> bool {
        self.is(0x7e00_0000, 0x3600_0000)
    }

    /// Returns the distance to the target of a branch, in words.
    pub fn branch_distance(self) -> Option<i64> {
        if self.is_direct_branch() {
            Some(self.signed(0, 26))
        } else if self.branches_on_bit() {
            Some(self.signed(5, 14))
        } else {
            (self.branches_on_flags() || self.branches_on_zero()).then(|| self.signed(5, 19))
        }
    }

    pub fn loads_literal(self) -> bool {
        self.is(0x3b00_0000, 0x1800_0000)
    }

    /// An exclusive access, one with an order such as `ldar`, or `cas`.
    pub fn is_ordered(self) -> bool {
        self.is(0x3f00_0000, 0x0800_0000)
    }

    /// `ldadd`, `swp` and their relatives.
    pub fn is_atomic_operation(self) -> bool {
        self.is(0x3f20_0c00, 0x3820_0000)
    }

    fn is_exclusive(self) -> bool {
        let is_casp = self.bit(21) && !self.bit(31);
        self.is_ordered() && !self.bit(23) && !is_casp
    }

    pub fn is_exclusive_load(self) -> bool {
        self.is_exclusive() && self.bit(22)
    }

    /// It fails if the thread has stopped since its exclusive load, and the program then repeats both.
    pub fn is_exclusive_store(self) -> bool {
        self.is_exclusive() && !self.bit(22)
    }
}
