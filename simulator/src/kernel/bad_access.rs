//! Notes the processes that end because of a bad memory access, instruction or division. An exit status may not show that:
//! a handler may print the stack and exit, and a script ends with a code of its own.

use super::Kernel;
use crate::linux::Tid;
use nix::libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};
use std::{collections::BTreeMap, fs};

const SIGNALS: [i32; 4] = [SIGSEGV, SIGBUS, SIGILL, SIGFPE];

#[derive(Default)]
pub struct BadAccesses {
    /// The last such signal of each thread. Some runtimes handle them as a routine.
    signals: BTreeMap<Tid, i32>,
    /// The time of the last such end, by the child of the first process from which the ended one descends.
    ends: BTreeMap<Tid, i64>,
}

impl Kernel {
    /// In ns.
    pub fn since_bad_access(&self, root: Tid) -> Option<i64> {
        self.bad_accesses.ends.get(&root).map(|time| self.now - time)
    }

    /// Notes a signal that the current thread is about to get.
    pub(super) fn note_crash_signal(&mut self, signal: i32) {
        if SIGNALS.contains(&signal) {
            self.bad_accesses.signals.insert(self.current, signal);
        } else if signal == SIGABRT {
            self.note_end_in_handler();
        }
    }

    /// The current thread is about to end its process. Linux blocks a signal for as long as its handler runs.
    pub fn note_end_in_handler(&mut self) {
        let signal = self.bad_accesses.signals.remove(&self.current);
        if signal.is_some_and(|signal| is_blocked(self.current, signal)) {
            let lineage = self.process().lineage.clone();
            self.note_bad_access(&lineage);
        }
    }

    /// `code` is the exit code, or 128 and the signal.
    pub(super) fn note_end_by_signal(&mut self, lineage: &[Tid], threads: &[Tid], code: i32) {
        for thread in threads {
            if self.bad_accesses.signals.remove(thread) == Some(code - 128) {
                self.note_bad_access(lineage);
            }
        }
    }

    fn note_bad_access(&mut self, lineage: &[Tid]) {
        self.bad_accesses.ends.extend(lineage.get(1).map(|root| (*root, self.now)));
    }
}

fn is_blocked(tid: Tid, signal: i32) -> bool {
    let status = fs::read(format!("/proc/{tid}/status")).unwrap_or_default();
    let mask = |line: &str| u64::from_str_radix(line.strip_prefix("SigBlk:\t")?, 16).ok();
    String::from_utf8_lossy(&status).lines().find_map(mask).is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}
