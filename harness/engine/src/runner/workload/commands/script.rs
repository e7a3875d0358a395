//! Finds the last error of a command without tests. Lines that the command always prints may follow it.
//!
//! A last check has had no success that shows these lines. If it has printed an expected error, it is started again, and
//! its success then decides about that failure.

use super::{
    closing::{Body, UsualEnd},
    errors::{self, Error},
    process::Started,
};
use crate::lock;
use std::{mem, sync::atomic::Ordering::Relaxed, time::Instant};

#[derive(Default)]
pub(super) struct Endings {
    usual: UsualEnd,
    /// The beginning and the output of each failure that a later success has to explain.
    open: Vec<(Instant, String)>,
}

impl Started<'_> {
    /// Returns the errors that have to be expected. Sets `doubt` if a line after them may be an error, too.
    pub(super) fn errors_of_script(&self, output: &str, doubt: &mut Option<String>) -> Vec<Error> {
        let all = errors::in_output(output);
        let Some((last, earlier)) = all.split_last() else { return all };
        if self.expects(last) || !self.are_expected(earlier) {
            return all;
        }
        let Body { lines, unclear } = self.body(output);
        let before_closing = errors::in_output(&lines.join("\n"));
        if self.are_expected(&before_closing) {
            if let Some(line) = unclear {
                *doubt = Some(self.doubt_about(&line));
            }
            return before_closing;
        }
        let starts_again = self.runner.may_check_too_early(&self.name) && !self.runner.is_resumed.load(Relaxed);
        if starts_again && errors::ends_with_text_after(output, |error| self.expects(error)) {
            self.with_endings(|endings| endings.open.push((self.begun, output.to_owned())));
            return Vec::new();
        }
        if lines.is_empty() || unclear.is_some() { all } else { before_closing }
    }

    /// Notes the output of a success. Returns a sentence if it does not explain each open failure.
    pub(super) fn note_ending(&self, output: &str) -> Option<String> {
        let open = self.with_endings(|endings| {
            endings.usual.note_success(output);
            mem::take(&mut endings.open)
        });
        for (_, output) in open {
            let Body { lines, unclear } = self.body(&output);
            let unexpected = errors::in_output(&lines.join("\n")).into_iter().find(|error| !self.expects(error));
            if let Some(line) = unexpected.map(|error| error.summary).or(unclear) {
                return Some(self.doubt_about(&line));
            }
        }
        None
    }

    /// Returns the lines of an excused failure up to its expected error.
    pub(super) fn up_to_error(&self, lines: &[String]) -> Vec<String> {
        let is_open = self.with_endings(|endings| endings.open.last().is_some_and(|(begun, _)| *begun == self.begun));
        match lines.iter().rposition(|line| self.is_listed(line)) {
            Some(error) if is_open => lines[..=error].to_vec(),
            _ => self.body(&lines.join("\n")).lines,
        }
    }

    fn body(&self, output: &str) -> Body {
        self.with_endings(|endings| endings.usual.body(output, |line| self.is_listed(line)))
    }

    fn with_endings<T>(&self, action: impl FnOnce(&mut Endings) -> T) -> T {
        action(lock(&self.runner.state).suites.endings.entry(self.name.clone()).or_default())
    }

    fn are_expected(&self, errors: &[Error]) -> bool {
        errors.iter().all(|error| self.expects(error))
    }

    fn doubt_about(&self, line: &str) -> String {
        format!(
            "{} failed, and printed `{line}` after an expected error; if that line is a failure, begin it with \
             `FAIL: `, and otherwise print the error last",
            self.name
        )
    }
}
