//! Wraps text for a terminal, and replaces control characters.

use whitewater_model::{mask::is_control, shell};

/// The width for which all console output is formatted.
pub const COLUMNS: usize = 80;

/// A space at which lines are not broken, unless the words that it connects are longer than a line.
pub const NO_BREAK: char = '\u{a0}';

/// Splits a text into lines of at most `width` characters, between words if possible. Only a path or a command can make
/// a line longer, because a reader must be able to copy it.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for piece in with_whole_commands(parts(text)).iter().flat_map(|part| pieces(part, width)) {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + piece.chars().count() <= width => {
                line.push(' ');
                line.push_str(&piece);
            }
            _ => lines.push(piece),
        }
    }
    lines
}

/// Splits a part that is longer than a line: into its words, and those into letters.
fn pieces(part: &str, width: usize) -> Vec<String> {
    if part.chars().count() <= width || is_command(part) {
        return vec![part.to_owned()];
    }
    let of_word = |word: &str| match word.contains('/') {
        true => vec![word.to_owned()],
        false => Vec::from_iter(word.chars()).chunks(width.max(1)).map(String::from_iter).collect(),
    };
    part.split(' ').flat_map(of_word).collect()
}

/// Joins the parts of each command between backquotes.
fn with_whole_commands(parts: Vec<String>) -> Vec<String> {
    let mut joined = Vec::new();
    let mut quotation: Vec<String> = Vec::new();
    let mut backquotes: usize = 0;
    for part in parts {
        backquotes += part.matches('`').count();
        quotation.push(part);
        if backquotes.is_multiple_of(2) {
            let whole = quotation.join(" ");
            if is_command(&whole) {
                quotation = vec![whole];
            }
            joined.append(&mut quotation);
        }
    }
    joined.append(&mut quotation);
    joined
}

fn is_command(part: &str) -> bool {
    part.contains("`whitewater ") || part.contains('`') && part.contains(" --")
}

/// Returns `start` followed by a text, whose further lines are indented to the same column. Returns an empty string if
/// the text is empty.
pub fn beside(start: &str, text: &str) -> String {
    let column = start.chars().count();
    match wrap(text, COLUMNS.saturating_sub(column)).as_slice() {
        [] => String::new(),
        lines => format!("{start}{}\n", lines.join(&format!("\n{:column$}", ""))),
    }
}

/// Splits a command into lines. Each line except the last ends with a backslash, so that the command can be pasted into
/// a shell. Whitewater's own output has each command on one line.
pub fn command(text: &str) -> String {
    let mut lines = vec![String::new()];
    for option in options(text) {
        // The last two columns are reserved for the backslash.
        match lines.last_mut() {
            Some(line) if line.is_empty() => *line = option,
            Some(line) if line.chars().count() + 1 + option.chars().count() <= COLUMNS - 2 => {
                line.push(' ');
                line.push_str(&option);
            }
            _ => lines.push(format!("  {option}")),
        }
    }
    lines.join(" \\\n")
}

/// Splits a command into its options, each with its value.
pub fn options(command: &str) -> Vec<String> {
    let (mut options, mut start) = (Vec::new(), 0);
    for (space, _) in command.match_indices(" --") {
        if shell::is_complete(&command[start..space]) {
            options.push(command[start..space].to_owned());
            start = space + 1;
        }
    }
    options.push(command[start..].to_owned());
    options
}

/// Splits a text into the parts that should stay on one line: words, numbers with the following word, and words with
/// the following separator.
fn parts(text: &str) -> Vec<String> {
    let mut parts: Vec<String> = Vec::new();
    for word in text.split(|letter: char| letter.is_whitespace() && letter != NO_BREAK).filter(|word| !word.is_empty())
    {
        let shown = |letter: char| match letter {
            NO_BREAK => ' ',
            _ if is_control(letter) => '\u{fffd}',
            _ => letter,
        };
        let word: String = word.chars().map(shown).collect();
        match parts.last_mut() {
            Some(last) if word == "·" || is_number(last) && !is_number(&word) => {
                last.push(' ');
                last.push_str(&word);
            }
            _ => parts.push(word),
        }
    }
    parts
}

fn is_number(word: &str) -> bool {
    let digits = word.trim_start_matches('(');
    digits.ends_with(|last: char| last.is_ascii_digit())
        && digits.chars().all(|letter| letter.is_ascii_digit() || ",.".contains(letter))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_end_between_words_and_never_between_a_number_and_its_unit() {
        assert_eq!(wrap("no outage of 3 s, in 16.3 s", 14), ["no outage of", "3 s, in 16.3 s"]);
        assert_eq!(wrap("12 ok · 3 fail · 1 info", 12), ["12 ok ·", "3 fail ·", "1 info"]);
        assert_eq!(wrap("7 of 10 (70 %), 1 2 3", 9), ["7 of 10", "(70 %), 1", "2 3"]);
        assert_eq!(wrap("a leader\u{a0}changed now", 15), ["a", "leader changed", "now"]);
        assert_eq!(wrap("", 12), Vec::<String>::new());
    }

    #[test]
    fn a_word_without_end_does_not_widen_the_text() {
        assert_eq!(wrap("a 123456789012 b", 5), ["a", "12345", "67890", "12 b"]);
    }

    #[test]
    fn neither_a_path_nor_a_command_is_broken() {
        assert_eq!(wrap("step 2 runs/search/findings now", 10), ["step 2", "runs/search/findings", "now"]);
        assert_eq!(wrap("run `whitewater report x`, then", 10), ["run", "`whitewater report x`,", "then"]);
        assert_eq!(wrap("add `git gc --auto`", 10), ["add", "`git gc --auto`"]);
        assert_eq!(wrap("it said `no such key` and `so on", 10), ["it said", "`no such", "key` and", "`so on"]);
    }

    #[test]
    fn a_text_stays_beside_its_name() {
        let text = "word ".repeat(16);
        assert_eq!(beside("name  ", &text), format!("name  {}word\n      word\n", "word ".repeat(14)));
        assert_eq!(beside("name  ", ""), "");
    }

    #[test]
    fn a_long_command_can_be_pasted_as_it_stands() {
        assert_eq!(command("whitewater test --seed 1"), "whitewater test --seed 1");
        let long = format!("whitewater test --schedule {}.toml --seed 1 --fail-fast", "long/".repeat(12));
        let lines = format!("whitewater test \\\n  --schedule {}.toml \\\n  --seed 1 --fail-fast", "long/".repeat(12));
        assert_eq!(command(&long), lines);
    }

    #[test]
    fn a_value_cannot_command_the_terminal() {
        assert_eq!(wrap("read \x1b[2J\u{9b}1A", 80), ["read \u{fffd}[2J\u{fffd}1A"]);
        assert_eq!(wrap("a\u{202e}b\u{2066}c", 80), ["a\u{fffd}b\u{fffd}c"]);
    }
}
