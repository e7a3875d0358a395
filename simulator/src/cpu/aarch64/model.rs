//! The CPU that programs see: a Neoverse N1, without the features that the real CPU lacks.
//!
//! Libraries choose their code by the auxiliary vector, so a run would otherwise depend on the machine. Without the feature
//! `cpuid`, they do not read the registers that identify the real CPU.

use crate::linux::{Memory, Pointer};
use nix::{
    errno::Errno,
    libc::{AT_HWCAP, AT_HWCAP2, AT_NULL, getauxval},
};

const AT_HWCAP3: u64 = 29;
const AT_HWCAP4: u64 = 30;

/// The bit of each feature in AT_HWCAP, and its name in `/proc/cpuinfo`.
#[rustfmt::skip]
const FEATURES: [(u32, &str); 14] = [
    (0, "fp"), (1, "asimd"), (3, "aes"), (4, "pmull"), (5, "sha1"), (6, "sha2"), (7, "crc32"), (8, "atomics"),
    (9, "fphp"), (10, "asimdhp"), (12, "asimdrdm"), (15, "lrcpc"), (16, "dcpop"), (20, "asimddp"),
];

fn features() -> impl Iterator<Item = (u32, &'static str)> {
    // SAFETY: the function takes a number.
    let real = unsafe { getauxval(AT_HWCAP) };
    FEATURES.into_iter().filter(move |(bit, _)| real >> bit & 1 == 1)
}

pub fn cpuinfo(cpu: u64) -> String {
    let fields = [
        ("processor\t", &*cpu.to_string()),
        ("BogoMIPS\t", "2000.00"),
        ("Features\t", &Vec::from_iter(features().map(|(_, name)| name)).join(" ")),
        ("CPU implementer\t", "0x41"),
        ("CPU architecture", "8"),
        ("CPU variant\t", "0x3"),
        ("CPU part\t", "0xd0c"),
        ("CPU revision\t", "1"),
    ];
    fields.map(|(name, value)| format!("{name}: {value}\n")).concat() + "\n"
}

/// Changes the auxiliary vector of a new program. On its stack, that follows the number of arguments, the arguments, and
/// the environment. Both lists end with a null pointer.
pub(super) fn show_features(memory: Memory, stack: Pointer<u64>) -> Result<(), Errno> {
    let mut variable = stack.element(memory.read(stack)? as usize + 2);
    while memory.read(variable)? != 0 {
        variable = variable.element(1);
    }
    let mut key = variable.element(1);
    loop {
        match memory.read(key)? {
            AT_NULL => return Ok(()),
            AT_HWCAP => memory.write(key.element(1), &features().map(|(bit, _)| 1 << bit).sum())?,
            AT_HWCAP2 | AT_HWCAP3 | AT_HWCAP4 => memory.write(key.element(1), &0)?,
            _ => {}
        }
        key = key.element(2);
    }
}
