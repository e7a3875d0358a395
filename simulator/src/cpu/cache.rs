//! The caches of the CPU that programs see.

use crate::kernel::machine::PROCESSORS;

pub const LINE_BYTES: u32 = 64;

pub struct Cache {
    /// 1 for data, 2 for instructions, and 3 for both.
    pub kind: u32,
    pub level: u32,
    pub bytes: u32,
    pub ways: u32,
    pub sharing_cores: u32,
}

pub const CACHE_LEVELS: [Cache; 4] = [
    Cache { kind: 1, level: 1, bytes: 32 << 10, ways: 8, sharing_cores: 1 },
    Cache { kind: 2, level: 1, bytes: 32 << 10, ways: 8, sharing_cores: 1 },
    Cache { kind: 3, level: 2, bytes: 256 << 10, ways: 8, sharing_cores: 1 },
    Cache { kind: 3, level: 3, bytes: 8 << 20, ways: 16, sharing_cores: PROCESSORS as u32 },
];
