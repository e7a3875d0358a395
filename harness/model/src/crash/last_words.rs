//! The last output of a program, as far as it explains why the program ended.

use super::Report;
use crate::mask::plain;
use std::{
    fs::File,
    io::{Read, Seek, SeekFrom},
    path::Path,
};

/// How much of the end of the file is searched, and how much if that begins within a stack. Go prints the stacks of all goroutines.
const BYTES_READ: [u64; 2] = [1 << 20, 16 << 20];
const LINES_SHOWN: usize = 20;
/// The limit if the output starts with a panic.
const PANIC_LINES_SHOWN: usize = 50;
/// The frames of each stack that are shown. All of them would leave no room for its message.
const FRAMES_SHOWN: usize = 3;
const CHARACTERS_SHOWN: usize = 2000;

/// Returns the relevant last lines of a file, but none from before the offset `from`. Read errors are ignored, because
/// this function is used to explain another error. `kept` is the file in which the user finds the whole output.
pub fn last_words(path: &Path, from: u64, kept: &Path) -> String {
    let read = |most: u64| {
        let mut bytes = Vec::new();
        if let Ok(mut file) = File::open(path) {
            let from = from.max(file.metadata().map_or(0, |metadata| metadata.len()).saturating_sub(most));
            let _ = file.seek(SeekFrom::Start(from)).and_then(|_| file.take(most).read_to_end(&mut bytes));
        }
        String::from_utf8_lossy(&bytes).into_owned()
    };
    let text = read(BYTES_READ[0]);
    let is_cut = text.len() as u64 >= BYTES_READ[0];
    let is_in_stack = is_cut && text.lines().skip(1).take(LINES_SHOWN).any(is_frame);
    telling(&if is_in_stack { read(BYTES_READ[1]) } else { text }, kept)
}

/// Returns the last words on standard error, unless there are none, or only those on standard output report a crash.
pub fn more_telling(errors: String, output: String) -> String {
    let has_report = |words: &str| Report::fatal(&words.lines().map(plain).collect::<Vec<_>>()).is_some();
    if errors.trim().is_empty() || has_report(&output) && !has_report(&errors) { output } else { errors }
}

/// Returns the last lines without Rust's backtraces and with the tops of other stacks. If the report of a crash is further back,
/// returns the lines from there on. The lines that tell this crash from others are always among them.
fn telling(text: &str, path: &Path) -> String {
    let all: Vec<&str> = text.lines().collect();
    let report = Report::fatal(&all.iter().map(|line| plain(&shortened(line))).collect::<Vec<_>>());
    let mut chosen = report.map(|report| report.lines).unwrap_or_default();
    let (mut has_backtrace, mut frames) = (false, 0);
    let is_telling = |at: &usize| {
        let line = all[*at];
        let begins = line.eq_ignore_ascii_case("stack backtrace:");
        has_backtrace |= begins;
        frames = if is_frame(line) { frames + 1 } else { 0 };
        !begins && !is_hint(line) && frames <= if has_backtrace { 0 } else { FRAMES_SHOWN }
    };
    let lines: Vec<usize> = (0..all.len()).filter(is_telling).collect();
    let tail = lines.len().saturating_sub(LINES_SHOWN);
    let from = chosen.first().map_or(tail, |first| lines.partition_point(|at| at < first).min(tail));
    chosen.extend(lines[from..].iter().take(PANIC_LINES_SHOWN));
    let mut shown: Vec<String> = chosen.into_iter().map(|at| shortened(all[at])).collect();
    if has_backtrace {
        shown.insert(0, format!("(the backtrace is in {})", path.display()));
    }
    shown.join("\n")
}

fn shortened(line: &str) -> String {
    match line.char_indices().nth(CHARACTERS_SHOWN) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// Returns whether this line is a part of a stack, such as `  12: tokio::runtime::park`, `  at /src/park.rs:7:5`,
/// `#3 0x4005d6 in main` or `    @ 0x4005d6 main`.
fn is_frame(line: &str) -> bool {
    let text = line.trim_start();
    let is_numbered = |text: &str, end| text.split_once(end).is_some_and(|(number, _)| number.parse::<u32>().is_ok());
    let is_indented = text.len() < line.len();
    is_indented
        && (is_numbered(text, ": ") || ["at ", "... ", "@ ", "from ", "/"].iter().any(|it| text.starts_with(it)))
        || text.strip_prefix('#').is_some_and(|rest| is_numbered(rest, " "))
}

/// Returns whether a line is a frame, or only announces a stack.
pub(crate) fn is_of_stack(line: &str) -> bool {
    let words = line.trim_matches(|letter: char| !letter.is_alphabetic()).to_lowercase();
    is_frame(line)
        || line.contains(':') && ["stack trace", "stacktrace", "backtrace"].iter().any(|it| words.ends_with(it))
}

/// Returns whether this is the hint that Rust prints after every panic.
fn is_hint(line: &str) -> bool {
    line.starts_with("note: ") && line.contains("`RUST_BACKTRACE=")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(numbers: std::ops::Range<u32>) -> String {
        numbers.map(|number| format!("line {number}\n")).collect()
    }

    #[test]
    fn a_crash_on_standard_output_is_shown_in_place_of_other_errors() {
        let (crash, noise) = ("panic: no log\n\ngoroutine 1 [running]:\nmain.main()", "warning: an old flag");
        let shown = |errors: &str, output: &str| more_telling(errors.to_owned(), output.to_owned());
        assert_eq!([shown(noise, crash), shown(crash, noise)], [crash; 2]);
        assert_eq!([shown(noise, "ready"), shown("", noise)], [noise; 2]);
    }

    #[test]
    fn a_panic_is_shown_with_its_place_and_without_its_backtrace() {
        let frames: String =
            (0..300).map(|n| format!("{n:>4}: core::panicking::panic\n             at /a.rs:7:5\n")).collect();
        let hint = "note: Some details are omitted, run with `RUST_BACKTRACE=full` for a verbose backtrace.\n";
        let panic = "thread 'main' (17) panicked at node/src/raft/log.rs:70:9:\nthe log has a hole\n";
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("stderr");
        let words = |text: String| {
            std::fs::write(&path, text).expect("written");
            last_words(&path, 0, &path)
        };
        let place = format!("(the backtrace is in {})\n", path.display());
        let said = words(format!("{}{panic}stack backtrace:\n{frames}{hint}", lines(0..9)));
        assert_eq!(said, format!("{place}{}{}", lines(0..9), panic.trim_end()));
        // Other threads may continue for a while after the panic.
        let said = words(format!("{}{panic}stack backtrace:\n{frames}{hint}{}", lines(0..9), lines(9..99)));
        assert!(said.starts_with(&format!("{place}{panic}")) && said.ends_with("line 56"), "{said}");
    }

    #[test]
    fn a_panic_is_shown_whole_whatever_follows_it() {
        let message = format!("panic: the log has\n{}a hole: {}", lines(0..30), "x".repeat(1900));
        let goroutines = "goroutine 1 [running]:\n".repeat(100);
        let said = telling(&format!("{}{message}\n{goroutines}", lines(0..50)), Path::new("stderr"));
        assert!(said.starts_with(&message), "{said}");
        assert_eq!(telling(&"é".repeat(5000), Path::new("stderr")), format!("{}…", "é".repeat(2000)));
    }

    #[test]
    fn a_java_exception_is_shown_with_its_message_and_its_cause() {
        let exception = |frames: usize, more: &str| {
            let frames = "\tat org.example.Log.read(Log.java:7)\n".repeat(frames);
            format!(
                "java.lang.RuntimeException: no start\n{frames}Caused by: java.io.EOFException\n{frames}{more}Exiting"
            )
        };
        assert_eq!(telling(&exception(30, "\t... 4 more\n"), Path::new("stderr")), exception(FRAMES_SHOWN, ""));
    }

    #[test]
    fn what_is_shown_of_a_crash_tells_it_from_others() {
        use crate::crash::tests::{REPORTS, cause};
        let deep = "  File \"/usr/lib/python3/a.py\", line 1, in f\n    f()\n".repeat(40);
        for (report, ..) in REPORTS {
            // In a group of exceptions, each line has a border.
            let deep = if report.contains("Exception Group") { "" } else { &deep };
            let report = report.replace("NUMBER", "7").replace("call last):\n", &format!("call last):\n{deep}"));
            let output = format!("{}{report}\n{}", lines(0..30), lines(0..5));
            assert_eq!(cause(&telling(&output, Path::new("stderr"))), cause(&report), "{report}");
        }
    }

    #[test]
    fn the_last_exception_of_a_long_chain_is_shown() {
        let stack = format!("Traceback (most recent call last):\n{}", "  File \"a.py\", line 1, in f\n".repeat(60));
        let link = "The above exception was the direct cause of the following exception:";
        let said =
            telling(&format!("{stack}OSError: refused\n\n{link}\n\n{stack}ValueError: lost"), Path::new("stderr"));
        assert!(said.contains("OSError: refused") && said.ends_with("ValueError: lost"), "{said}");
    }

    #[test]
    fn of_other_programs_the_last_lines_are_shown() {
        let text = lines(0..50) + "   3: a list\n   at the end";
        let said = telling(&text, Path::new("stderr"));
        assert!(said.starts_with("line 32\n") && said.ends_with("line 49\n   3: a list\n   at the end"), "{said}");
        assert_eq!(last_words(Path::new("/does/not/exist"), 0, Path::new("")), "");
    }
}
