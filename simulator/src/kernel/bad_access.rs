//! Notes the processes that end because of a bad memory access, instruction or division. An exit status may not show that:
//! a handler may print the stack and exit, and a script ends with a code of its own.

use super::Kernel;
use crate::linux::Tid;
use nix::{
    libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV},
    sys::signal::Signal,
};
use std::{collections::BTreeMap, fs, path::PathBuf};

const SIGNALS: [i32; 4] = [SIGSEGV, SIGBUS, SIGILL, SIGFPE];

#[derive(Default)]
pub struct BadAccesses {
    /// The last such signal of each thread. Some runtimes handle them as a routine.
    signals: BTreeMap<Tid, BadAccess>,
    /// The last such end and its time, by the child of the first process from which the ended one descends.
    ends: BTreeMap<Tid, (i64, BadAccess)>,
}

struct BadAccess {
    signal: i32,
    program: PathBuf,
}

impl Kernel {
    /// Returns the time since the last such end in ns, and words for it.
    pub fn last_bad_access(&self, root: Tid) -> Option<(i64, String)> {
        let (time, BadAccess { signal, program }) = self.bad_accesses.ends.get(&root)?;
        let name = program.file_name().unwrap_or_default().display();
        Some((self.now - time, format!("{name} died of {}", Signal::try_from(*signal).ok()?)))
    }

    /// Notes a signal that the current thread is about to get.
    pub(super) fn note_crash_signal(&mut self, signal: i32) {
        if SIGNALS.contains(&signal) {
            let program = fs::read_link(format!("/proc/{}/exe", self.current)).unwrap_or_default();
            self.bad_accesses.signals.insert(self.current, BadAccess { signal, program });
        } else if signal == SIGABRT {
            self.note_end_in_handler();
        }
    }

    /// The current thread is about to end its process. Linux blocks a signal for as long as its handler runs.
    pub fn note_end_in_handler(&mut self) {
        let last = self.bad_accesses.signals.remove(&self.current);
        if let Some(access) = last.filter(|last| is_blocked(self.current, last.signal)) {
            let lineage = self.process().lineage.clone();
            self.note_bad_access(&lineage, access);
        }
    }

    /// `code` is the exit code, or 128 and the signal.
    pub(super) fn note_end_by_signal(&mut self, lineage: &[Tid], threads: &[Tid], code: i32) {
        for thread in threads {
            if let Some(access) = self.bad_accesses.signals.remove(thread).filter(|last| last.signal == code - 128) {
                self.note_bad_access(lineage, access);
            }
        }
    }

    fn note_bad_access(&mut self, lineage: &[Tid], access: BadAccess) {
        self.bad_accesses.ends.extend(lineage.get(1).map(|root| (*root, (self.now, access))));
    }
}

fn is_blocked(tid: Tid, signal: i32) -> bool {
    let status = fs::read(format!("/proc/{tid}/status")).unwrap_or_default();
    let mask = |line: &str| u64::from_str_radix(line.strip_prefix("SigBlk:\t")?, 16).ok();
    String::from_utf8_lossy(&status).lines().find_map(mask).is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}
