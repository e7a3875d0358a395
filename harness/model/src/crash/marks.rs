//! The lines with which runtimes begin the report of a crash.

use crate::{mask::is_calendar, pattern};

/// Patterns for the start of a line, after its time. Elsewhere, these words occur in harmless sentences.
const STARTS: &[&str] = &[
    // Rust
    "fatal runtime error: ",
    "memory allocation of * bytes failed",
    // Go
    "panic: ",
    "fatal error: ",
    "SIGSEGV: segmentation violation",
    "WARNING: DATA RACE",
    // C and C++
    "Assertion failed",
    "Check failed: ",
    "terminate called ",
    "libc++abi: terminating",
    "free(): ",
    "malloc(): ",
    "realloc(): invalid ",
    "munmap_chunk(): invalid ",
    "double free or corruption",
    "corrupted size vs. prev_size",
    "corrupted double-linked list",
    // Java
    "Exception in thread \"",
    "java.lang.AssertionError",
    "java.lang.OutOfMemoryError",
    "java.lang.StackOverflowError",
    "A fatal error has been detected by the Java Runtime",
    // Python
    "Fatal Python error: ",
    // Node.js
    "FATAL ERROR: *out of memory",
    // Erlang and Elixir
    "=CRASH REPORT====",
    "Kernel pid terminated",
];

/// Patterns for any part of a line.
const PARTS: &[&str] = &[
    // Rust
    "thread '*panicked at",
    "thread '* has overflowed its stack",
    // Go, also if the program recovers
    ": panic serving ",
    "runtime error: index out of range",
    "runtime error: slice bounds out of range",
    "runtime error: invalid memory address",
    "runtime error: integer divide by zero",
    // C and C++
    "Assertion `*failed",
    "Assertion '*' failed",
    ": Assertion failure in ",
    "ERROR: *Sanitizer: ",
    "WARNING: ThreadSanitizer: *(pid=",
    "WARNING: MemorySanitizer: use-of-",
    " stack smashing detected ",
    " buffer overflow detected *: terminated",
    // PostgreSQL, MySQL and Redis
    "TRAP: failed Assert(",
    "TRAP: FailedAssertion(",
    ") was terminated by signal 11",
    " got signal 11 ;",
    " got signal 6 ;",
    "=== ASSERTION FAILED ===",
    " crashed by signal: ",
    " Guru Meditation: ",
    // Java
    ": java.lang.AssertionError",
    " java.lang.OutOfMemoryError: ",
    ": java.lang.StackOverflowError",
    // Python
    "Traceback (most recent call last)",
    // Ruby
    ": [BUG] ",
];

const UNDEFINED_BEHAVIOUR: &str = "FILE:LINE:COLUMN: runtime error: ";
const RUBY: &str = "FILE:LINE:in 'METHOD': MESSAGE (CLASS)";
const NODE: &str = "FILE:LINE, a line of code, and ^";
/// The values with which a line such as `panic: off` prints a setting or a count.
const SETTINGS: [&str; 9] = ["on", "off", "true", "false", "enabled", "disabled", "none", "no", "0"];
/// The levels that may stand between the time and the report.
const LEVELS: [&str; 7] = ["error", "err", "fatal", "crit", "critical", "severe", "stderr"];

/// Returns the pattern by which this line alone begins the report of a crash.
pub fn mark(line: &str) -> Option<&'static str> {
    let body = body(line);
    let first = |pattern: &'static str| pattern.split('*').next().unwrap_or(pattern);
    let is_setting = |it| SETTINGS.iter().any(|value| body[first(it).len()..].eq_ignore_ascii_case(value));
    let starts = |it: &&'static str| body.starts_with(first(it)) && pattern::occurs(it, body) && !is_setting(it);
    // `contains` is much faster than a pattern, and nearly all lines fail it.
    let occurs = |it: &&'static str| line.contains(first(it)) && pattern::occurs(it, line);
    let listed = STARTS.iter().copied().find(starts).or_else(|| PARTS.iter().copied().find(occurs));
    listed
        .or_else(|| undefined_behaviour(line).map(|_| UNDEFINED_BEHAVIOUR))
        .or_else(|| ruby_exception(line).map(|_| RUBY))
}

/// Returns the pattern by which a report begins at a line, if that shows only with the lines after it.
pub fn mark_of_lines(lines: &[String], at: usize) -> Option<&'static str> {
    let [place, _, carets] = lines.get(at..at + 3)? else { return None };
    let is_marked = carets.ends_with('^') && carets.trim().bytes().all(|letter| letter == b'^');
    (is_marked && without_number(place).is_some_and(|file| file.contains(['/', '.', ':', ']']))).then_some(NODE)
}

/// Returns a line without the time, the process and the place that a logger puts before it.
pub(crate) fn body(line: &str) -> &str {
    let mut rest = line.trim_start_matches(|letter: char| letter.is_whitespace() || letter == '\u{feff}');
    while let Some((word, after)) = rest.split_once([' ', '\t']) {
        let bare = word.trim_matches(|letter: char| !letter.is_alphanumeric());
        let is_number = bare.is_empty() || bare.contains(|letter: char| letter.is_ascii_digit());
        let is_level = || {
            let is_report = ["fatal error: ", "fatal runtime ", "FATAL ERROR: ", "Fatal Python "];
            LEVELS.iter().any(|it| it.eq_ignore_ascii_case(bare)) && !is_report.iter().any(|it| rest.starts_with(it))
        };
        if !(is_number || is_level() || is_calendar(bare)) {
            break;
        }
        rest = after.trim_start();
    }
    rest
}

/// Returns whether a line begins with a time, as those of a logger do.
pub(crate) fn is_log_record(line: &str) -> bool {
    let prefix = &line.as_bytes()[..line.len() - body(line).len()];
    prefix.windows(3).any(|letters| matches!(letters, [b'0'..=b'9', b':', b'0'..=b'9']))
}

/// Returns a place such as `log.c:12` without its last number.
pub(super) fn without_number(place: &str) -> Option<&str> {
    let (rest, number) = place.rsplit_once(':')?;
    number.parse::<u32>().is_ok().then_some(rest)
}

/// Returns the file and the message of a report of UndefinedBehaviorSanitizer.
pub(super) fn undefined_behaviour(line: &str) -> Option<(&str, &str)> {
    let (place, message) = line.contains(": runtime error: ").then(|| line.split_once(": runtime error: "))??;
    let file = without_number(without_number(place)?)?.rsplit(' ').next()?;
    file.contains('.').then_some((file, message)).filter(|_| file.ends_with(char::is_alphabetic))
}

/// Returns the place and the message of an exception that Ruby prints.
pub(super) fn ruby_exception(line: &str) -> Option<(&str, &str)> {
    let (place, message) = (line.ends_with(')') && line.contains(":in ")).then(|| line.split_once("': "))??;
    let class = message.rsplit_once(" (")?.1.strip_suffix(')')?;
    let is_class = class.starts_with(char::is_uppercase) && !class.contains(' ');
    (is_class && without_number(place.split_once(":in ")?.0).is_some()).then_some((place, message))
}
