//! The CPU that programs see: a Haswell with two cores, which has the instructions of x86-64-v3.
//!
//! Libraries choose their code by the answers to `cpuid`, so a run would otherwise depend on the machine. Instructions
//! whose results vary, such as `rdrand`, are left out. So are those that the real CPU lacks.

use super::traps;
use crate::{
    cpu::cache::{CACHE_LEVELS, Cache, LINE_BYTES},
    kernel::machine::PROCESSORS,
};

const VENDOR: &str = "GenuineIntel";
const MODEL_NAME: &str = "Whitewater simulated CPU";
const FAMILY: u32 = 6;
const MODEL: u32 = 0x3c;
const STEPPING: u32 = 4;

/// The registers `eax`, `ebx`, `ecx` and `edx`.
pub type Answer = [u32; 4];
const EBX: usize = 1;
const ECX: usize = 2;
const EDX: usize = 3;

/// The leaves of `cpuid`, as Intel's manual describes them.
const HIGHEST_AND_VENDOR: u32 = 0;
const VERSION_AND_FEATURES: u32 = 1;
const CACHE_DESCRIPTORS: u32 = 2;
const CACHES: u32 = 4;
const MORE_FEATURES: u32 = 7;
const TOPOLOGY: u32 = 0xb;
const SAVED_STATE: u32 = 0xd;
const HIGHEST_EXTENDED: u32 = 0x8000_0000;
const EXTENDED_FEATURES: u32 = 0x8000_0001;
const FIRST_OF_NAME: u32 = 0x8000_0002;
const LAST_OF_NAME: u32 = 0x8000_0004;
const SECOND_CACHE: u32 = 0x8000_0006;
const ADDRESS_BITS: u32 = 0x8000_0008;

const CORES: u32 = PROCESSORS as u32;

/// The features in one register of one leaf: the bit of each, and its name in `/proc/cpuinfo`.
struct Features {
    leaf: u32,
    register: usize,
    bits: &'static [(u32, &'static str)],
}

#[rustfmt::skip]
const FEATURES: [Features; 5] = [
    Features { leaf: VERSION_AND_FEATURES, register: EDX, bits: &[
        (0, "fpu"), (4, "tsc"), (8, "cx8"), (15, "cmov"), (19, "clflush"), (23, "mmx"), (24, "fxsr"), (25, "sse"),
        (26, "sse2"), (28, "ht"),
    ] },
    Features { leaf: EXTENDED_FEATURES, register: EDX, bits: &[(11, "syscall"), (20, "nx"), (27, "rdtscp"), (29, "lm")] },
    Features { leaf: VERSION_AND_FEATURES, register: ECX, bits: &[
        (0, "pni"), (1, "pclmulqdq"), (9, "ssse3"), (12, "fma"), (13, "cx16"), (19, "sse4_1"), (20, "sse4_2"),
        (22, "movbe"), (23, "popcnt"), (25, "aes"), (26, "xsave"), (27, "osxsave"), (28, "avx"), (29, "f16c"),
    ] },
    Features { leaf: EXTENDED_FEATURES, register: ECX, bits: &[(0, "lahf_lm"), (5, "abm")] },
    Features { leaf: MORE_FEATURES, register: EBX, bits: &[(3, "bmi1"), (5, "avx2"), (8, "bmi2")] },
];

/// Returns the answer to `cpuid`. `real` asks the real CPU for a leaf and a subleaf.
pub fn describe(leaf: u32, subleaf: u32, real: impl Fn(u32, u32) -> Answer) -> Answer {
    let mut answer = match leaf {
        HIGHEST_AND_VENDOR => {
            let [ebx, edx, ecx, _] = text_at(VENDOR, 0);
            [SAVED_STATE, ebx, ecx, edx]
        }
        VERSION_AND_FEATURES => {
            let version = (MODEL >> 4) << 16 | FAMILY << 8 | (MODEL & 0xf) << 4 | STEPPING;
            [version, CORES << 16 | (LINE_BYTES / 8) << 8, 0, 0]
        }
        // One descriptor, which refers to the leaf `CACHES`.
        CACHE_DESCRIPTORS => [0xff01, 0, 0, 0],
        CACHES => CACHE_LEVELS.get(subleaf as usize).map(Cache::describe).unwrap_or_default(),
        // Each level has the bits of an ID that it uses, its number of CPUs, and its type: threads, and then cores.
        TOPOLOGY if subleaf == 0 => [0, 1, 1 << 8, 0],
        TOPOLOGY if subleaf == 1 => [CORES.ilog2(), CORES, 2 << 8 | 1, 0],
        TOPOLOGY => [0, 0, subleaf & 0xff, 0],
        // `xsave` stores the registers of the real CPU, so a program needs their true size.
        SAVED_STATE if real(HIGHEST_AND_VENDOR, 0)[0] >= SAVED_STATE => real(leaf, subleaf),
        HIGHEST_EXTENDED => [ADDRESS_BITS, 0, 0, 0],
        FIRST_OF_NAME..=LAST_OF_NAME => text_at(MODEL_NAME, (leaf - FIRST_OF_NAME) as usize * size_of::<Answer>()),
        // 256 KiB, and the code for eight ways.
        SECOND_CACHE => [0, 0, 256 << 16 | 6 << 12 | LINE_BYTES, 0],
        // The bits of a virtual and of a physical address.
        ADDRESS_BITS => [48 << 8 | 40, 0, 0, 0],
        _ => Answer::default(),
    };
    let has_features = leaf != MORE_FEATURES || subleaf == 0;
    for features in FEATURES.iter().filter(|features| features.leaf == leaf && has_features) {
        answer[features.register] = features.present(&real).map(|(bit, _)| 1 << bit).sum();
    }
    answer
}

/// Returns the value of AT_HWCAP that programs get for the real one.
pub fn capabilities(real: u64) -> u64 {
    /// The features that each x86-64 CPU has.
    const BASELINE: u64 = 0x078b_fbff;
    real & BASELINE
}

/// Returns the part of `/proc/cpuinfo` for one CPU.
pub fn cpuinfo(cpu: u64) -> String {
    let fields = [
        ("processor\t", cpu.to_string()),
        ("vendor_id\t", VENDOR.to_owned()),
        ("cpu family\t", FAMILY.to_string()),
        ("model\t\t", MODEL.to_string()),
        ("model name\t", MODEL_NAME.to_owned()),
        ("stepping\t", STEPPING.to_string()),
        ("cpu MHz\t\t", "2000.000".to_owned()),
        ("physical id\t", "0".to_owned()),
        ("siblings\t", PROCESSORS.to_string()),
        ("core id\t\t", cpu.to_string()),
        ("cpu cores\t", PROCESSORS.to_string()),
        ("flags\t\t", flags(traps::cpuid).join(" ")),
        ("bogomips\t", "4000.00".to_owned()),
        ("clflush size\t", LINE_BYTES.to_string()),
        ("cache_alignment\t", LINE_BYTES.to_string()),
    ];
    fields.map(|(name, value)| format!("{name}: {value}\n")).concat() + "\n"
}

/// Returns the names of the features that [`describe`] shows.
fn flags(real: impl Fn(u32, u32) -> Answer) -> Vec<&'static str> {
    FEATURES.iter().flat_map(|features| features.present(&real)).map(|(_, name)| name).collect()
}

impl Features {
    fn present(&self, real: &impl Fn(u32, u32) -> Answer) -> impl Iterator<Item = (u32, &'static str)> {
        let highest = real(self.leaf & HIGHEST_EXTENDED, 0)[0];
        let register = if self.leaf <= highest { real(self.leaf, 0)[self.register] } else { 0 };
        // This bit only says that the leaf has the number of CPUs.
        self.bits.iter().copied().filter(move |(bit, name)| register >> bit & 1 == 1 || *name == "ht")
    }
}

impl Cache {
    /// Each number is one less than its meaning.
    fn describe(&self) -> Answer {
        let initialises_itself = 1 << 8;
        let eax = (CORES - 1) << 26 | (self.sharing_cores - 1) << 14 | initialises_itself | self.level << 5 | self.kind;
        let sets = self.bytes / self.ways / LINE_BYTES;
        [eax, (self.ways - 1) << 22 | (LINE_BYTES - 1), sets - 1, 0]
    }
}

/// Returns 16 bytes of a text, with zeros after its end.
fn text_at(text: &str, offset: usize) -> Answer {
    let byte = |position: usize| text.as_bytes().get(offset + position).copied().unwrap_or(0);
    [0, 4, 8, 12].map(|start| u32::from_le_bytes([0, 1, 2, 3].map(|position| byte(start + position))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_everything(_: u32, _: u32) -> Answer {
        [u32::MAX; 4]
    }

    #[test]
    fn two_cpus_with_the_features_look_the_same() {
        let just_enough = |leaf, subleaf| describe(leaf, subleaf, with_everything);
        for leaf in (0..0x30).chain(0x4000_0000..0x4000_0002).chain(HIGHEST_EXTENDED..0x8000_0030) {
            for subleaf in 0..6 {
                assert_eq!(describe(leaf, subleaf, just_enough), describe(leaf, subleaf, with_everything), "{leaf:x}");
            }
        }
        let [version, _, ecx, _] = just_enough(VERSION_AND_FEATURES, 0);
        let rdrand = 1 << 30;
        assert_eq!((version, ecx & rdrand), (0x306c4, 0));
        assert_eq!(just_enough(HIGHEST_AND_VENDOR, 0), [0xd, 0x756e_6547, 0x6c65_746e, 0x4965_6e69]);
    }

    #[test]
    fn a_feature_that_the_real_cpu_lacks_is_not_shown() {
        let older = |leaf, _| if leaf == HIGHEST_AND_VENDOR { [CACHES, 0, 0, 0] } else { [u32::MAX; 4] };
        assert_eq!(describe(MORE_FEATURES, 0, older), Answer::default());
        assert!(flags(older).contains(&"sse4_2") && !flags(older).contains(&"avx2"));
        assert!(flags(with_everything).contains(&"avx2"));
    }
}
