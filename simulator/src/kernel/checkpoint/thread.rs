//! The state of threads. A fork has only one, with new registers and no pending signal.

use super::{Leaders, Result, read_proc, unsupported, value_of};
use crate::{
    branch::Step,
    calls::argument::registers,
    kernel::Kernel,
    linux::{
        Tid,
        injector::{Context, Injector},
        process::share_folders,
        request::{SignalInfo, queued_signals},
        vdso::SCRATCH,
    },
};
use nix::{errno::Errno, libc::*};
use std::{collections::BTreeMap, fs};

/// A restored thread inherits these namespaces, and these lines of `/proc/TID/status`, from the first one.
const NAMESPACES: [&str; 3] = ["net", "uts", "ipc"];
const CREDENTIALS: [&str; 5] = ["Uid", "Gid", "Groups", "CapEff", "CapPrm"];
/// The size of a `struct robust_list_head`.
const ROBUST_HEAD_BYTES: usize = 24;

/// The threads of each process, ready to make calls. Dropping this gives them their states back.
pub struct Seized(pub BTreeMap<Tid, Vec<(Injector, Context)>>);

impl Seized {
    pub fn all(kernel: &Kernel) -> Result<Seized> {
        kernel.processes.keys().try_for_each(|pid| check_threads(kernel, *pid))?;
        let mut seized = Seized(BTreeMap::new());
        for (pid, process) in &kernel.processes {
            for tid in &process.threads {
                let context = Context::of(*tid).to("read the registers of a thread")?;
                let thread = Injector::new(*tid, process.own_code.call_instruction);
                seized.0.entry(*pid).or_default().push((thread, context));
            }
        }
        Ok(seized)
    }

    pub fn leaders(&self) -> Leaders {
        self.0.iter().map(|(pid, threads)| (*pid, threads[0].0)).collect()
    }
}

impl Drop for Seized {
    fn drop(&mut self) {
        for (thread, context) in self.0.values().flatten() {
            // The next turn of the thread shows that it was killed.
            let _killed = thread.finish(context);
        }
    }
}

fn check_threads(kernel: &Kernel, pid: Tid) -> Result<()> {
    let inherited = |tid: Tid| -> Result<_> {
        let status = read_proc(tid, "status")?;
        let credentials = CREDENTIALS.map(|name| value_of(&status, name).map(str::to_owned));
        Ok((credentials, NAMESPACES.map(|kind| fs::read_link(format!("/proc/{tid}/ns/{kind}")).ok())))
    };
    let process = &kernel.processes[&pid];
    if process.inspection.is_some() || process.shares_with_parent {
        return unsupported(pid, "shares its memory or its working directory with another process");
    }
    let of_first = inherited(pid)?;
    for tid in &process.threads {
        let thread = &kernel.threads[tid];
        if thread.borrower.is_some() {
            return unsupported(pid, "is in the call vfork");
        } else if thread.tracee.has_temporary_mask() {
            return unsupported(pid, "is about to handle a signal");
        } else if !share_folders(pid, *tid).to("compare threads with `kcmp`")? || inherited(*tid)? != of_first {
            return unsupported(pid, "has a thread with its own namespace, working directory or user");
        }
    }
    Ok(())
}

pub struct SavedThread {
    pub tid: Tid,
    pub context: Context,
    name: [u8; 16],
    /// The address that the kernel clears when the thread ends.
    tid_address: u64,
    robust_list: u64,
    /// The start, the flags and the size.
    signal_stack: [u64; 3],
    pending: Vec<SignalInfo>,
}

impl SavedThread {
    pub fn save(thread: Injector, context: &Context) -> Result<SavedThread, Errno> {
        Ok(SavedThread {
            tid: thread.tid,
            context: context.clone(),
            name: thread.query(SYS_prctl, registers![PR_GET_NAME, SCRATCH])?,
            tid_address: thread.query(SYS_prctl, registers![PR_GET_TID_ADDRESS, SCRATCH])?,
            robust_list: thread.query(SYS_get_robust_list, registers![0, SCRATCH, SCRATCH + 8])?,
            signal_stack: thread.query(SYS_sigaltstack, registers![0, SCRATCH])?,
            pending: queued_signals(thread.tid, 0),
        })
    }

    /// `first` is the first thread of the process.
    pub fn restore(&self, thread: Injector, first: &SavedThread) -> Result<(), Errno> {
        thread.call(SYS_set_tid_address, &[self.tid_address])?;
        if self.name != first.name {
            thread.call(SYS_prctl, registers![PR_SET_NAME, thread.lend(self.name)?])?;
        }
        if self.robust_list != 0 {
            thread.call(SYS_set_robust_list, registers![self.robust_list, ROBUST_HEAD_BYTES])?;
        }
        let [start, flags, size] = self.signal_stack;
        if size != 0 {
            thread.call(SYS_sigaltstack, &[thread.lend([start, flags & !(SS_ONSTACK as u64), size])?])?;
        }
        // Only a thread itself may queue a signal with the details of the kernel.
        for signal in &self.pending {
            thread
                .call(SYS_rt_tgsigqueueinfo, registers![first.tid, self.tid, signal.number, thread.lend(*signal)?])?;
        }
        Ok(())
    }
}
