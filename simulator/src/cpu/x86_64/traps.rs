//! Makes the instructions `cpuid` and `rdtsc` fault in this process.
//!
//! A switch between processes is much slower if only one of them has these settings, above all in a virtual machine.

use nix::libc::*;
use std::{arch::x86_64::__cpuid_count, mem, ptr, sync::OnceLock};

pub const ARCH_SET_CPUID: u64 = 0x1012;

const CPUID: [u8; 2] = [0x0f, 0xa2];

/// The action for SIGSEGV that [`answer_cpuid`] has replaced. It reports an overflow of the stack.
static EARLIER_ACTION: OnceLock<sigaction> = OnceLock::new();

/// Returns whether the processor supports it. The instruction still works in this process, through a signal handler,
/// because a library may ask for the features of the CPU at any time.
pub fn trap_cpuid(is_trapped: bool) -> bool {
    EARLIER_ACTION.get_or_init(catch_faults);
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

/// Installs [`answer_cpuid`], and returns the earlier action.
fn catch_faults() -> sigaction {
    // SAFETY: zeros are a valid action, and the handler only makes system calls.
    unsafe {
        let mut earlier = mem::zeroed();
        let sa_sigaction = answer_cpuid as *const () as usize;
        sigaction(SIGSEGV, &sigaction { sa_sigaction, sa_flags: SA_SIGINFO | SA_ONSTACK, ..earlier }, &mut earlier);
        earlier
    }
}

extern "C" fn answer_cpuid(_: i32, signal: &siginfo_t, context: &mut ucontext_t) {
    let registers = &mut context.uc_mcontext.gregs;
    let instruction = registers[REG_RIP as usize] as *const [u8; 2];
    // SAFETY: with this code, the CPU has read the instruction, and refused it.
    if signal.si_code != SI_KERNEL || unsafe { *instruction } != CPUID {
        // The instruction runs again, and its fault then goes to the earlier action.
        // SAFETY: the kernel has given out that action.
        EARLIER_ACTION.get().inspect(|earlier| _ = unsafe { sigaction(SIGSEGV, *earlier, ptr::null_mut()) });
        return;
    }
    let answer = cpuid(registers[REG_RAX as usize] as u32, registers[REG_RCX as usize] as u32);
    for (register, value) in [REG_RAX, REG_RBX, REG_RCX, REG_RDX].into_iter().zip(answer) {
        registers[register as usize] = value.into();
    }
    registers[REG_RIP as usize] += CPUID.len() as i64;
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{self, Write};

    #[test]
    fn the_simulator_itself_can_run_cpuid_while_it_is_trapped() {
        let ask = || [0, 7].map(|leaf| __cpuid_count(std::hint::black_box(leaf), 0));
        let real = ask();
        if !trap_cpuid(true) {
            // libtest hides what `eprintln!` prints in a test that passes.
            let line = "\nSKIPPED the_simulator_itself_can_run_cpuid_while_it_is_trapped: this CPU cannot trap cpuid\n";
            return io::stderr().write_all(line.as_bytes()).expect("the standard error is open");
        }
        let trapped = ask();
        trap_cpuid(false);
        assert_eq!(trapped, real);
    }
}
