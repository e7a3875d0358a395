//! Notes the processes that abort, panic, or end because of a bad memory access, instruction or division. An exit status may not show
//! that: a handler may print the stack and exit, and a script ends with a code of its own.

use super::Kernel;
use crate::{
    guest::{CrashKind, PANIC_CODES, PastCrash},
    linux::Tid,
};
use nix::libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};
use std::{collections::BTreeMap, fs, path::PathBuf, time::Duration};

const SIGNALS: [i32; 5] = [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT];

#[derive(Default)]
pub struct Crashes {
    /// The last such signal of each thread. Some runtimes handle them as a routine.
    signals: BTreeMap<Tid, Crash>,
    /// The last end of each kind with its time and process, by the child of the first process from which the ended one descends.
    ends: BTreeMap<(Tid, CrashKind), (i64, Tid, Crash)>,
}

struct Crash {
    wait_status: i32,
    program: PathBuf,
}

impl Kernel {
    pub fn last_crash(&self, root: Tid, kind: CrashKind) -> Option<PastCrash> {
        let (time, pid, Crash { wait_status, program }) = self.crashes.ends.get(&(root, kind))?;
        let program = program.file_name().unwrap_or_default().display().to_string();
        Some(PastCrash {
            pid: pid.cast_unsigned(),
            wait_status: *wait_status,
            program,
            age: Duration::from_nanos((self.now - time).cast_unsigned()),
        })
    }

    /// A new process has nothing to do with the crashes below an earlier one that had its ID.
    pub(super) fn forget_crashes(&mut self, root: Tid) {
        for kind in [CrashKind::BadAccess, CrashKind::Abort, CrashKind::Panic] {
            self.crashes.ends.remove(&(root, kind));
        }
    }

    /// Notes a signal that the current thread is about to get.
    pub(super) fn note_crash_signal(&mut self, signal: i32) {
        if signal == SIGABRT {
            self.note_end_in_handler();
        }
        if SIGNALS.contains(&signal) {
            self.crashes.signals.insert(self.current, self.crash_with(signal));
        }
    }

    fn crash_with(&self, wait_status: i32) -> Crash {
        Crash { wait_status, program: fs::read_link(format!("/proc/{}/exe", self.current)).unwrap_or_default() }
    }

    /// Notes that the current process is about to exit.
    pub fn note_exit_code(&mut self, code: i32) {
        self.note_end_in_handler();
        if PANIC_CODES.contains(&code) {
            let lineage = self.process().lineage.clone();
            self.note_crash(&lineage, self.crash_with(code << 8));
        }
    }

    /// The current thread is about to end its process. Linux blocks a signal for as long as its handler runs.
    fn note_end_in_handler(&mut self) {
        let last = self.crashes.signals.remove(&self.current);
        if let Some(crash) = last.filter(|last| is_blocked(self.current, last.wait_status)) {
            let lineage = self.process().lineage.clone();
            self.note_crash(&lineage, crash);
        }
    }

    /// `code` is the exit code, or 128 and the signal.
    pub(super) fn note_end_by_signal(&mut self, lineage: &[Tid], threads: &[Tid], code: i32) {
        for thread in threads {
            if let Some(crash) = self.crashes.signals.remove(thread).filter(|last| last.wait_status == code - 128) {
                self.note_crash(lineage, crash);
            }
        }
    }

    fn note_crash(&mut self, lineage: &[Tid], crash: Crash) {
        let kind = match crash.wait_status {
            SIGABRT => CrashKind::Abort,
            signal if SIGNALS.contains(&signal) => CrashKind::BadAccess,
            _ => CrashKind::Panic,
        };
        if let (Some(root), Some(pid)) = (lineage.get(1), lineage.last()) {
            self.crashes.ends.insert((*root, kind), (self.now, *pid, crash));
        }
    }
}

fn is_blocked(tid: Tid, signal: i32) -> bool {
    let status = fs::read(format!("/proc/{tid}/status")).unwrap_or_default();
    let mask = |line: &str| u64::from_str_radix(line.strip_prefix("SigBlk:\t")?, 16).ok();
    String::from_utf8_lossy(&status).lines().find_map(mask).is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}
