//! The last output of a node, as far as it explains why the node ended.

use crate::{crash::Report, mask::plain};
use std::{
    fs::File,
    io::{Read, Seek, SeekFrom},
    path::Path,
};

/// How much of the end of the file is searched. A backtrace alone can have a hundred thousand bytes.
const BYTES_READ: u64 = 1 << 20;
const LINES_SHOWN: usize = 20;
/// The limit if the output starts with a panic.
const PANIC_LINES_SHOWN: usize = 50;
/// The frames of each Java exception that are shown. All of them would leave no room for its message.
const JAVA_FRAMES_SHOWN: usize = 3;
const CHARACTERS_SHOWN: usize = 2000;

/// Returns the relevant last lines of a file, but none from before the offset `from`. Read errors are ignored, because
/// this function is used to explain another error.
pub(super) fn last_words(path: &Path, from: u64) -> String {
    let mut bytes = Vec::new();
    if let Ok(mut file) = File::open(path) {
        let length = file.metadata().map_or(0, |metadata| metadata.len());
        let from = from.max(length.saturating_sub(BYTES_READ));
        let _ = file.seek(SeekFrom::Start(from)).and_then(|_| file.take(BYTES_READ).read_to_end(&mut bytes));
    }
    telling(&String::from_utf8_lossy(&bytes), path)
}

/// Returns the last words on standard error, unless there are none, or only those on standard output report a crash.
pub(super) fn more_telling(errors: String, output: String) -> String {
    let has_report = |words: &str| Report::fatal(&words.lines().map(plain).collect::<Vec<_>>()).is_some();
    if errors.trim().is_empty() || has_report(&output) && !has_report(&errors) { output } else { errors }
}

/// Returns the last lines without Rust's backtraces and with the tops of Java's. If the report of a crash is further back,
/// returns the lines from there on. The lines that tell this crash from others are always among them.
fn telling(text: &str, path: &Path) -> String {
    let all: Vec<&str> = text.lines().collect();
    let report = Report::fatal(&all.iter().map(|line| plain(&shortened(line))).collect::<Vec<_>>());
    let mut chosen = report.map(|report| report.lines).unwrap_or_default();
    let (mut has_backtrace, mut java_frames) = (false, 0);
    let is_telling = |at: &usize| {
        let line = all[*at];
        if line.starts_with("\tat ") || line.starts_with("\t... ") {
            java_frames += 1;
            return java_frames <= JAVA_FRAMES_SHOWN;
        }
        java_frames = 0;
        let begins = line == "stack backtrace:";
        has_backtrace |= begins;
        !(begins || has_backtrace && is_frame(line) || is_hint(line))
    };
    let lines: Vec<usize> = (0..all.len()).filter(is_telling).collect();
    let tail = lines.len().saturating_sub(LINES_SHOWN);
    let from = chosen.first().map_or(tail, |first| lines.partition_point(|at| at < first).min(tail));
    chosen.extend(lines[from..].iter().take(PANIC_LINES_SHOWN));
    let mut shown: Vec<String> = chosen.into_iter().map(|at| shortened(all[at])).collect();
    if has_backtrace {
        shown.push(format!("(the backtrace is in {})", path.display()));
    }
    shown.join("\n")
}

fn shortened(line: &str) -> String {
    match line.char_indices().nth(CHARACTERS_SHOWN) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// Returns whether this line is part of a backtrace: an indented frame such as `12: tokio::runtime::park`, or below it
/// an indented location such as `at /src/park.rs:7:5`.
fn is_frame(line: &str) -> bool {
    let text = line.trim_start();
    let number = text.split_once(": ").is_some_and(|(number, _)| number.parse::<u32>().is_ok());
    text.len() < line.len() && (number || text.starts_with("at "))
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
            last_words(&path, 0)
        };
        let place = format!("\n(the backtrace is in {})", path.display());
        let said = words(format!("{}{panic}stack backtrace:\n{frames}{hint}", lines(0..9)));
        assert_eq!(said, format!("{}{}{place}", lines(0..9), panic.trim_end()));
        // Other threads may continue for a while after the panic.
        let said = words(format!("{}{panic}stack backtrace:\n{frames}{hint}{}", lines(0..9), lines(9..99)));
        assert!(said.starts_with(panic) && said.ends_with(&format!("line 56{place}")), "{said}");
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
        assert_eq!(telling(&exception(30, "\t... 4 more\n"), Path::new("stderr")), exception(JAVA_FRAMES_SHOWN, ""));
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
    fn of_other_programs_the_last_lines_are_shown() {
        let text = lines(0..50) + "   3: a list\n   at the end";
        let said = telling(&text, Path::new("stderr"));
        assert!(said.starts_with("line 32\n") && said.ends_with("line 49\n   3: a list\n   at the end"), "{said}");
        assert_eq!(last_words(Path::new("/does/not/exist"), 0), "");
    }
}
