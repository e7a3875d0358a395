//! Words of commands for a shell.

use std::{ffi::OsStr, path::Path};

/// Returns a text or a path as one argument of a command.
pub fn quote(word: impl AsRef<OsStr>) -> String {
    let word = word.as_ref().to_string_lossy();
    // `shlex` also quotes lists and `NAME=VALUE`, which are common in options and mean nothing to a shell there.
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:,=+@%".contains(letter);
    if word.starts_with(|first| first != '=') && word.chars().all(is_plain) {
        return word.into_owned();
    }
    shlex::Quoter::new().allow_nul(true).quote(&word).expect("only a null byte is refused").into_owned()
}

/// Returns the arguments in a text, as a shell reads them. If a quote is not closed, only spaces have a meaning.
pub fn split(text: &str) -> Vec<String> {
    shlex::split(text).unwrap_or_else(|| text.split_whitespace().map(str::to_owned).collect())
}

/// Returns whether the beginning of a command ends outside of all quotes.
pub fn is_complete(command: &str) -> bool {
    shlex::split(command).is_some()
}

/// Returns a path relative to the working directory if it lies below it, because that is shorter and suits a command
/// line.
pub fn from_here(path: &Path) -> &Path {
    let here = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(here).unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::process::Command;

    proptest! {
        #[test]
        fn a_shell_reads_the_word_that_was_quoted(word in "[ -~\né]{0,8}") {
            let output = Command::new("sh").args(["-c", &format!("printf '<%s>' {}", quote(&word))]).output()?;
            prop_assert_eq!(String::from_utf8(output.stdout)?, format!("<{word}>"));
            prop_assert_eq!(split(&quote(&word)), [word]);
        }
    }
}
