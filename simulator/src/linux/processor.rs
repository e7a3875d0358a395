//! Makes the instructions `cpuid` and `rdtsc` fault in this process.
//!
//! A switch between processes is much slower if only one of them has these settings, above all in a virtual machine.

use nix::libc::*;
use std::arch::x86_64::__cpuid_count;

pub const ARCH_SET_CPUID: u64 = 0x1012;

/// Returns whether the processor supports it.
pub fn trap_cpuid(is_trapped: bool) -> bool {
    // SAFETY: the call takes numbers.
    unsafe { syscall(SYS_arch_prctl, ARCH_SET_CPUID, u64::from(!is_trapped)) == 0 }
}

pub fn trap_rdtsc(is_trapped: bool) {
    // SAFETY: the call takes numbers.
    unsafe { prctl(PR_SET_TSC, if is_trapped { PR_TSC_SIGSEGV } else { PR_TSC_ENABLE }) };
}

/// Runs `cpuid` while it is trapped.
pub fn cpuid(leaf: u32, subleaf: u32) -> [u32; 4] {
    trap_cpuid(false);
    let answer = __cpuid_count(leaf, subleaf);
    trap_cpuid(true);
    [answer.eax, answer.ebx, answer.ecx, answer.edx]
}
