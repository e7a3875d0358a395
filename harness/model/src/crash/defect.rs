//! Recognises the reports of failures that no program causes on purpose.

use super::{CAUSE_LINES, Kind, Report, spoken};
use crate::pattern::matches;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    BadAccess,
    Deadlock,
}

/// Patterns for whole messages, because a program's own message may quote such words.
const PANICS: &[&str] = &[
    // Go
    "panic: runtime error: invalid memory address*",
    "panic: runtime error: index out of range*",
    "panic: runtime error: slice bounds out of range*",
    "panic: runtime error: integer divide by zero*",
    "panic: assignment to entry in nil map*",
    "fatal error: fault",
    "fatal error: unexpected signal*",
    "fatal error: stack overflow",
    "SIGSEGV: segmentation violation",
    // Rust
    "index out of bounds: the len is *",
    "range * index * out of range for slice of length *",
    "slice index starts at * but ends at *",
    "*byte index * is out of bounds of *",
    "* index (is *) should be <* len (is *)",
    "Out of bounds access",
    "mid > len",
    "null pointer dereference occurred",
    "misaligned pointer dereference: *",
    "attempt to divide by zero",
    // Java
    "java.lang.NullPointerException*",
    "java.lang.*IndexOutOfBoundsException*",
    "java.lang.ArithmeticException: / by zero",
    "java.lang.StackOverflowError*",
];
const NATIVE: &[&str] = &[
    // Rust
    "has overflowed its stack",
    // MySQL and MariaDB
    "got signal 11",
    // Sanitizers
    "*Sanitizer: SEGV*",
    "*Sanitizer: BUS*",
    "*Sanitizer: FPE*",
    "*Sanitizer: *use-after-*",
    "AddressSanitizer: *flow*",
    "AddressSanitizer: attempting *free*",
    "AddressSanitizer: negative-size-param*",
    "MemorySanitizer: use-of-*",
    // The checked containers of libstdc++
    "*operator[]*: Assertion '__* <* failed.",
    // glibc
    "free(): *",
    "malloc(): *corrupt*",
    "malloc(): invalid *",
    "malloc(): unaligned *",
    "realloc(): invalid *",
    "munmap_chunk(): invalid *",
    "double free or corruption*",
    "corrupted *",
    "stack smashing detected *",
    "buffer overflow detected *",
];
/// A program goes on after a report of UndefinedBehaviorSanitizer, unless it was built to stop there.
const UNDEFINED: &[&str] = &[
    "* null pointer of type *",
    "index * out of bounds for type *",
    "* with insufficient space for an object of type *",
    "division by zero",
];
const GO_DEADLOCK: &str = "fatal error: all goroutines are asleep*";
/// The JVM names the signal in a line of its own, and then aborts.
const JVM_SIGNAL: &str = "#  SIG* at pc=*";
/// The words of shells for the signals of a bad access.
const SIGNALS: [&str; 4] = ["Segmentation fault", "Bus error", "Illegal instruction", "Floating point exception"];
const OF_PYTHON: &str = "*CalledProcessError: * died with <Signals.SIGSEGV*";

impl Report {
    /// `lines` are those from which the report was read. A program that has caught an exception may still end on purpose.
    pub fn defect(&self, lines: &[String]) -> Option<Defect> {
        let is_among = |patterns: &[&str]| patterns.iter().any(|pattern| matches(pattern, &self.message));
        let is_bad_access = match self.kind {
            Kind::Native => is_among(NATIVE) || lines.iter().any(|line| matches(JVM_SIGNAL, line)),
            Kind::Panic => is_among(PANICS),
            Kind::Exception => is_among(UNDEFINED),
        };
        if is_bad_access { Some(Defect::BadAccess) } else { is_among(&[GO_DEADLOCK]).then_some(Defect::Deadlock) }
    }
}

/// Returns whether the last output of a script says that its child has died of a bad access.
pub fn has_child_with_bad_access(lines: &[String]) -> bool {
    spoken(lines)
        .rev()
        .take(CAUSE_LINES)
        .any(|line| line.starts_with(SIGNALS[0]) || reports_child_with_bad_access(line))
}

/// Returns whether a shell or Python says in this line that its child has died of a bad access.
pub fn reports_child_with_bad_access(line: &str) -> bool {
    SIGNALS.iter().any(|signal| is_line_of_shell(line, signal)) || matches(OF_PYTHON, line)
}

/// Returns whether a shell says in this line that its child has died of SIGABRT.
pub fn reports_aborted_child(line: &str) -> bool {
    is_line_of_shell(line, "Aborted")
}

/// dash prints only the words for the signal, and bash puts its place and the ID of the child before them.
fn is_line_of_shell(line: &str, signal: &str) -> bool {
    let Some((before, after)) = line.split_once(signal) else { return false };
    let has_pid = before.split_whitespace().last().is_some_and(|word| word.parse::<u32>().is_ok());
    before.is_empty() && ["", " (core dumped)"].contains(&after) || has_pid && matches("*: line *: * ", before)
}
