//! The ways in which a program can fail.

use crate::{
    crash::{self, Defect, Report},
    log_rules::LogRules,
    mask::plain,
    span::Span,
};
use nix::sys::signal::Signal::{self, SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGKILL, SIGSEGV, SIGSYS, SIGTERM, SIGTRAP};
use serde::{Deserialize, Serialize};
use std::{fmt, os::unix::process::ExitStatusExt, process::ExitStatus};

/// The exit codes of a panic in Go and in Rust.
const PANIC_CODES: [i32; 2] = [2, 101];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Manner {
    /// An exit code or a signal that none of the others has.
    Exit,
    /// The exit code of a panic.
    Panic,
    /// A signal with which programs end themselves.
    Abort,
    /// An invalid memory access, instruction or division. No program makes one on purpose.
    BadAccess,
    /// The simulator or the program's runtime has proved that it can never go on.
    Deadlock,
    /// It did not end within its time.
    Hang,
}

/// The evidence that a program does not end by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stall {
    Deadlock,
    Recovery(Span),
    Timeout(Span),
}

impl fmt::Display for Stall {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (limit, setting) = match self {
            Stall::Deadlock => return formatter.write_str("its threads are in a deadlock"),
            Stall::Recovery(limit) => (limit, "--recovery"),
            Stall::Timeout(limit) => (limit, "`timeout` in [commands]"),
        };
        write!(formatter, "it did not end within {limit} ({setting}), not counting the time of faults")
    }
}

impl Manner {
    /// `has_bad_access` says whether a simulation has seen one, which a signal handler or a parent process may have hidden.
    /// The output can only make an end worse, so no program is excused by its own words.
    pub fn of(status: ExitStatus, has_bad_access: bool, output: &str, rules: &LogRules) -> Manner {
        // A shell adds 128 to the signal that has ended its command.
        let signal = status.signal().or(status.code().map(|code| code - 128));
        let by_status = match signal.and_then(|number| Signal::try_from(number).ok()) {
            Some(SIGKILL | SIGTERM) => return Manner::Exit,
            Some(SIGSEGV | SIGBUS | SIGILL | SIGFPE) => return Manner::BadAccess,
            _ if has_bad_access => return Manner::BadAccess,
            _ if status.success() => return Manner::Exit,
            Some(SIGABRT | SIGSYS | SIGTRAP) => Manner::Abort,
            _ if status.code().is_some_and(|code| PANIC_CODES.contains(&code)) => Manner::Panic,
            _ => Manner::Exit,
        };
        let lines = Vec::from_iter(output.lines().map(plain));
        let is_listed = |report: &Report| rules.allows(&report.message) || rules.announces_stop(&report.message);
        match Report::fatal(&lines).filter(|it| !is_listed(it)).and_then(|it| it.defect(&lines)) {
            Some(Defect::BadAccess) => Manner::BadAccess,
            Some(Defect::Deadlock) => Manner::Deadlock,
            None if crash::has_child_with_bad_access(&lines) => Manner::BadAccess,
            None => by_status,
        }
    }

    pub(super) fn noun(self) -> &'static str {
        match self {
            Manner::Exit => "exit",
            Manner::Panic => "panic",
            Manner::Abort => "abort",
            Manner::BadAccess => "bad memory access, instruction or division",
            Manner::Deadlock => "deadlock",
            Manner::Hang => "hang",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Manner::*, *};

    fn of_code(code: i32, output: &str) -> Manner {
        Manner::of(ExitStatus::from_raw(code << 8), false, output, &LogRules::default())
    }

    #[test]
    fn a_signal_counts_also_behind_a_shell() {
        for (signal, manner) in [(SIGSEGV, BadAccess), (SIGFPE, BadAccess), (SIGABRT, Abort), (SIGTERM, Exit)] {
            assert_eq!(Manner::of(ExitStatus::from_raw(signal as i32), false, "", &LogRules::default()), manner);
            assert_eq!(of_code(128 + signal as i32, ""), manner);
        }
        assert_eq!([0, 1, 2, 101, 255].map(|code| of_code(code, "")), [Exit, Exit, Panic, Panic, Exit]);
    }

    #[test]
    fn a_runtime_tells_a_bad_access_from_a_panic_on_purpose() {
        let rust = |message| format!("thread 'main' panicked at a.rs:1:1:\n{message}");
        let java = |class| format!("Exception in thread \"main\" {class}\n\tat a.Log.add(Log.java:7)");
        for (code, output, manner) in [
            (2, "panic: runtime error: invalid memory address or nil pointer dereference", BadAccess),
            (2, "panic: runtime error: slice bounds out of range [:9] with capacity 4", BadAccess),
            (2, "unexpected fault address 0x7f00\nfatal error: fault", BadAccess),
            (2, "fatal error: all goroutines are asleep - deadlock!", Deadlock),
            (2, "panic: write log: no space left on device", Panic),
            (2, "panic: cannot commit: index out of range", Panic),
            (1, "http: panic serving a:1: runtime error: index out of range [1]\nthe disk is full", Exit),
            (101, &rust("index out of bounds: the len is 0 but the index is 0"), BadAccess),
            (101, &rust("called `Result::unwrap()` on an `Err` value: Os { code: 28 }"), Panic),
            (1, &java("java.lang.NullPointerException"), BadAccess),
            (1, &java("java.io.IOException: No space left on device"), Exit),
            (
                134,
                "# A fatal error has been detected by the Java Runtime Environment:\n#\n#  SIGSEGV (0xb) at pc=0x7",
                BadAccess,
            ),
            (1, "==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x6", BadAccess),
            (1, "c.c:12:27: runtime error: store to null pointer of type 'int'", BadAccess),
            (1, "c.c:12:27: runtime error: left shift of negative value -1\nthe disk is full", Exit),
            (101, &rust("end byte index 7 is out of bounds of `str`"), BadAccess),
            (101, &rust("removal index (is 6) should be < len (is 1)"), BadAccess),
            (134, "a.h:1: T& std::vector<T>::operator[](size_type): Assertion '__n < this->size()' failed.", BadAccess),
            (23, "==7==ERROR: LeakSanitizer: detected memory leaks", Exit),
            (134, "free(): double free detected in tcache 2", BadAccess),
            (134, "db: log.c:10: append: Assertion `written > 0' failed.", Abort),
            (1, "Segmentation fault (core dumped)\nput failed", BadAccess),
            (1, "./put: line 3:    41 Segmentation fault      ./store put", BadAccess),
            (1, "stopping, to avoid a Segmentation fault", Exit),
            (1, "malloc(): Cannot allocate memory", Exit),
        ] {
            assert_eq!(of_code(code, output), manner, "{output}");
        }
    }
}
