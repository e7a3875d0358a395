//! Tells the lines that a command prints at its end in any case, such as a summary, from its last error.

use super::errors::lines_of;
use crate::{crash, mask::masked};

/// The number of lines that are compared.
const LINES_MAX: usize = 20;

/// The lines with which a command has ended its latest success, the last one first.
#[derive(Default)]
pub(super) struct UsualEnd(Vec<UsualLine>);

struct UsualLine {
    masked: String,
    /// A word is `None` if it differs between successes, as a time does.
    words: Vec<Option<String>>,
}

/// The output of a failed command, without its closing lines.
pub(super) struct Body {
    pub lines: Vec<String>,
    /// A closing line that may count failures, or may show that the command went on after its error, and failed later.
    pub unclear: Option<String>,
}

impl UsualLine {
    fn new(line: &str, earlier: Option<&UsualLine>) -> UsualLine {
        let mut words = Vec::from_iter(line.split_whitespace().map(|word| Some(word.to_owned())));
        let masked = masked(line);
        for (word, earlier) in
            words.iter_mut().zip(earlier.filter(|it| it.masked == masked).map_or(&[][..], |it| &it.words))
        {
            if word != earlier {
                *word = None;
            }
        }
        UsualLine { masked, words }
    }

    fn has_words_of(&self, line: &str) -> bool {
        let words = Vec::from_iter(line.split_whitespace());
        words.len() == self.words.len()
            && self.words.iter().zip(words).all(|(usual, word)| usual.as_ref().is_none_or(|usual| usual == word))
    }
}

impl UsualEnd {
    pub fn note_success(&mut self, output: &str) {
        let last = output.lines().rev().flat_map(lines_of).filter(|line| !line.is_empty()).take(LINES_MAX);
        self.0 = last.enumerate().map(|(at, line)| UsualLine::new(&line, self.0.get(at))).collect();
    }

    /// A success may have handled an expected error, so no line that `is_listed` is a closing one.
    pub fn body(&self, output: &str, is_listed: impl Fn(&str) -> bool) -> Body {
        let (mut body, mut usual) = (Body { lines: lines_of(output), unclear: None }, self.0.iter());
        while let Some(line) = body.lines.last().filter(|line| !is_listed(line)) {
            if !line.is_empty() {
                match usual.next().filter(|usual| usual.masked == masked(line)) {
                    Some(usual) if usual.has_words_of(line) && crash::may_be_closing(line) => {}
                    Some(_) => body.unclear = Some(line.clone()),
                    None if crash::is_closing(line) => {}
                    None => break,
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
    fn only_lines_that_successes_have_too_are_removed() {
        let mut usual = UsualEnd::default();
        for time in [5, 7, 7] {
            usual.note_success(&format!("refused\ndone with 3 rows in {time} ms\n\nremoving the lock\n"));
        }
        let body = |output: &str| {
            let Body { lines, unclear } = usual.body(output, |line| line == "refused");
            (lines.join("|"), unclear)
        };
        assert_eq!(body("refused\ndone with 3 rows in 9 ms\nremoving the lock\n"), ("refused".to_owned(), None));
        assert_eq!(body("refused\nlost a row\nremoving the lock\n"), ("refused|lost a row".to_owned(), None));
        assert_eq!(body("refused\nCleaning up...\n"), ("refused".to_owned(), None));
        let unclear = Some("done with 0 rows in 7 ms".to_owned());
        assert_eq!(body("refused\ndone with 0 rows in 7 ms\nremoving the lock"), ("refused".to_owned(), unclear));
        usual.note_success("connected");
        assert_eq!(usual.body("refused\nconnected", |line| line == "refused").unclear.as_deref(), Some("connected"));
    }
}
