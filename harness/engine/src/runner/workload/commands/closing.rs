//! Tells the lines that a command prints at its end in any case, such as a summary, from its last error.

use super::errors::lines_of;
use crate::{crash, mask::masked};

/// The lines with which a command has ended its latest success, the last one first.
#[derive(Default)]
pub(super) struct UsualEnd(Vec<String>);

/// The output of a failed command, without its closing lines.
#[derive(Debug, PartialEq)]
pub(super) struct Body {
    pub lines: Vec<String>,
    /// A closing line whose numbers differ from those of the success. It may count failures.
    pub changed: Option<String>,
}

/// The number of lines that are compared.
const LINES_MAX: usize = 20;

impl UsualEnd {
    pub fn of(output: &str) -> UsualEnd {
        let last = output.lines().rev().flat_map(lines_of);
        UsualEnd(last.filter(|line| !line.is_empty()).take(LINES_MAX).collect())
    }

    /// A success may have handled an expected error, so no line that `is_listed` is a closing one.
    pub fn body(&self, output: &str, is_listed: impl Fn(&str) -> bool) -> Body {
        let (mut body, mut usual) = (Body { lines: lines_of(output), changed: None }, self.0.iter());
        while let Some(line) = body.lines.last().filter(|line| !is_listed(line)) {
            if !line.is_empty() {
                match usual.next() {
                    Some(usual) if usual == line => {}
                    Some(usual) if masked(usual) == masked(line) => body.changed = Some(line.clone()),
                    _ if crash::is_closing(line) => {}
                    _ => break,
                }
            }
            body.lines.pop();
        }
        body
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_that_a_success_has_too_are_removed() {
        let usual = UsualEnd::of("refused\nwrote 3 rows\n\nthe lock is released\n");
        let body = |output: &str| {
            let Body { lines, changed } = usual.body(output, |line| line == "refused");
            (lines.join("|"), changed)
        };
        assert_eq!(body("refused\nwrote 3 rows\nthe lock is released\n"), ("refused".to_owned(), None));
        assert_eq!(body("refused\nlost a row\nthe lock is released\n"), ("refused|lost a row".to_owned(), None));
        assert_eq!(body("refused\nCleaning up...\n"), ("refused".to_owned(), None));
        let changed = Some("wrote 0 rows".to_owned());
        assert_eq!(body("refused\nwrote 0 rows\nthe lock is released"), ("refused".to_owned(), changed));
    }
}
