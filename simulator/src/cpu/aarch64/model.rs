//! The CPU that programs see: a Neoverse N1, without the features that the real CPU lacks.
//!
//! Libraries choose their code by the auxiliary vector, so a run would otherwise depend on the machine. Without the feature
//! `cpuid`, they do not read the registers that identify the real CPU.

use nix::libc::{AT_HWCAP, getauxval};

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

pub fn capabilities(real: u64) -> u64 {
    FEATURES.iter().map(|(bit, _)| real & 1 << bit).sum()
}
