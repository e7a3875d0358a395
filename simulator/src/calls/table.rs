//! The calls without a handler, by the way in which the simulator treats them.

use super::{error, handlers::SERVED, placement::SMALL_BYTES_MAX, version::ADVICE_MAX};
use crate::{
    cpu::libc::*,
    kernel::{Reply, Stop},
    linux::process::Unseen,
};

pub type Calls = &'static [(i64, &'static str)];

macro_rules! calls {
    ($($name:ident)*) => { &[$(($name, stringify!($name))),*] };
}

/// These calls never wait, and tell nothing about the real machine. They cause no stop.
const UNSEEN: Calls = calls!(
    SYS_munmap SYS_brk SYS_rt_sigaction SYS_rt_sigprocmask SYS_rt_sigreturn SYS_sigaltstack
    SYS_getpid SYS_gettid SYS_lseek SYS_arch_prctl
    SYS_set_robust_list SYS_set_tid_address SYS_getpgid SYS_fadvise64
);

/// The same holds for these, but a thread may call them in a loop, or they may make a stream ready.
const PASSED: Calls = calls!(
    SYS_access SYS_faccessat SYS_faccessat2 SYS_getdents SYS_getcwd SYS_chdir SYS_fchdir
    SYS_chmod SYS_fchmodat SYS_chown SYS_fchown SYS_lchown SYS_fchownat SYS_umask
    SYS_readahead SYS_sync_file_range SYS_umount2
    SYS_inotify_add_watch SYS_inotify_rm_watch SYS_shmget SYS_shmat SYS_shmdt
    SYS_shmctl SYS_semget SYS_semctl SYS_msgget SYS_msgctl SYS_fork SYS_vfork SYS_execve SYS_execveat
    SYS_sethostname SYS_setdomainname SYS_getppid SYS_getpgrp SYS_setpgid SYS_getsid SYS_setsid SYS_setuid SYS_setgid
    SYS_setreuid SYS_setregid SYS_setresuid SYS_setresgid SYS_getresuid SYS_getresgid SYS_setfsuid SYS_setfsgid
    SYS_setgroups SYS_capget SYS_capset SYS_rt_sigpending
    SYS_sched_getparam SYS_sched_getscheduler SYS_sched_get_priority_max SYS_sched_get_priority_min SYS_sched_getattr
    SYS_sched_rr_get_interval SYS_ioprio_get
    SYS_get_robust_list SYS_timer_getoverrun SYS_process_vm_readv SYS_process_vm_writev SYS_kcmp
    SYS_pkey_free SYS_pkey_mprotect SYS_chroot SYS_pivot_root
);

/// These only advise the real kernel on scheduling and paging, and succeed without an effect.
const IGNORED: Calls = calls!(
    SYS_sched_setaffinity SYS_sched_setparam SYS_sched_setscheduler SYS_sched_setattr SYS_setpriority SYS_ioprio_set
    SYS_mlock SYS_mlock2 SYS_munlock SYS_mlockall SYS_munlockall
);

/// An ordinary user may not make these.
const FORBIDDEN: Calls = calls!(
    SYS_settimeofday SYS_clock_settime SYS_reboot SYS_swapon SYS_swapoff SYS_acct SYS_iopl SYS_ioperm SYS_syslog
    SYS_init_module SYS_finit_module SYS_delete_module SYS_kexec_load SYS_kexec_file_load SYS_vhangup SYS_quotactl
);

/// Kernels in use lack these, because of their age or their configuration, so programs do without them. The same holds for
/// all other calls after `rseq`.
const MISSING: Calls = calls!(
    SYS_rseq SYS_clone3 SYS_io_uring_setup SYS_openat2 SYS_pidfd_open SYS_perf_event_open SYS_bpf SYS_userfaultfd
    SYS_seccomp SYS_mbind SYS_get_mempolicy SYS_set_mempolicy SYS_move_pages SYS_migrate_pages SYS_add_key
    SYS_request_key SYS_keyctl SYS_fanotify_init SYS_name_to_handle_at SYS_open_by_handle_at SYS__sysctl
);

/// The names of other calls. Those besides the first nine end the simulation.
const OTHERS: Calls = calls!(
    SYS_getpriority SYS_pkey_alloc SYS_mprotect SYS_mremap SYS_madvise SYS_getuid SYS_geteuid SYS_getgid SYS_getegid
    SYS_mq_open SYS_mq_unlink SYS_modify_ldt SYS_remap_file_pages SYS_restart_syscall SYS_ustat SYS_sysfs SYS_uselib
);

/// Returns the calls that cause no stop. Those that may let a program write to a file through its memory do, and so
/// do those that map code, or whose result differs between kernels. With breakpoints, so do those that change the mask or
/// the action of a signal.
pub fn unseen(has_breakpoints: bool) -> Vec<Unseen> {
    let always = |number| Unseen { number, unless: Vec::new(), up_to: None };
    let mut calls = Vec::from_iter(UNSEEN.iter().map(|(number, _)| always(*number)));
    calls.extend([
        Unseen {
            number: SYS_mmap,
            unless: vec![(3, MAP_TYPE & !MAP_PRIVATE | MAP_LOCKED), (2, PROT_EXEC)],
            up_to: Some((1, SMALL_BYTES_MAX)),
        },
        Unseen { unless: vec![(2, PROT_WRITE)], ..always(SYS_mprotect) },
        Unseen { up_to: Some((2, SMALL_BYTES_MAX)), ..always(SYS_mremap) },
        Unseen { up_to: Some((2, ADVICE_MAX)), ..always(SYS_madvise) },
    ]);
    if has_breakpoints {
        calls.retain(|call| call.number != SYS_rt_sigreturn);
        for call in calls.iter_mut().filter(|call| [SYS_rt_sigaction, SYS_rt_sigprocmask].contains(&call.number)) {
            // Without a second argument, the call only reads.
            call.unless.push((1, !0));
        }
    }
    calls
}

/// Returns the reply to a call without a handler.
pub(super) fn reply(number: i64) -> Reply {
    let is_in = |calls: Calls| calls.iter().any(|call| call.0 == number);
    match number {
        // This stands for the nice value 0.
        SYS_getpriority => Ok(20),
        // This is the answer for a CPU without protection keys.
        SYS_pkey_alloc => error(ENOSPC),
        _ if is_in(PASSED) => Err(Stop::Pass),
        _ if is_in(IGNORED) => Ok(0),
        _ if is_in(FORBIDDEN) => error(EPERM),
        _ if is_in(MISSING) || !(0..SYS_rseq).contains(&number) => error(ENOSYS),
        _ => Err(Stop::Unsupported("")),
    }
}

pub fn name(number: i64) -> String {
    let found =
        [SERVED, OTHERS, PASSED, IGNORED, FORBIDDEN, MISSING].into_iter().flatten().find(|call| call.0 == number);
    found.map_or_else(|| format!("#{number}"), |(_, name)| name["SYS_".len()..].to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_call_is_treated_in_one_way() {
        let mut calls = [SERVED, UNSEEN, PASSED, IGNORED, FORBIDDEN, MISSING, OTHERS].concat();
        calls.sort_unstable();
        assert_eq!(calls.windows(2).find(|pair| pair[0].0 == pair[1].0), None);
    }
}
