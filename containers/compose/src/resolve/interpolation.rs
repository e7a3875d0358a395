//! Replaces `$NAME`, `${NAME}` and the forms with `-`, `+` and `?`.

use std::collections::BTreeSet;

const DEPTH_MAX: usize = 32;
/// Each line of an env file can double the value of the line before.
const BYTES_MAX: usize = 1 << 20;

#[derive(Debug, PartialEq, thiserror::Error)]
pub enum Mistake {
    #[error("`${{{0}` is no valid reference to a variable; write `$$` for a dollar sign")]
    Syntax(String),
    #[error("the variable {name} needs a value{hint}; set it in the environment or in .env")]
    Required { name: String, hint: String },
    #[error("the variables are nested too deeply, or expand to more than 1 MiB")]
    TooLarge,
}

/// The names of the variables that were asked for.
#[derive(Default)]
pub struct Usage {
    pub found: BTreeSet<String>,
    /// Those without a value and without a default.
    pub unset: BTreeSet<String>,
}

pub type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

pub fn interpolate(text: &str, lookup: Lookup<'_>, usage: &mut Usage) -> Result<String, Mistake> {
    Expansion { lookup, usage }.text(text, 0)
}

struct Expansion<'a> {
    lookup: Lookup<'a>,
    usage: &'a mut Usage,
}

impl Expansion<'_> {
    fn text(&mut self, mut rest: &str, depth: usize) -> Result<String, Mistake> {
        let mut result = String::new();
        while let Some((before, after)) = rest.split_once('$') {
            result += before;
            if depth > DEPTH_MAX || result.len() > BYTES_MAX {
                return Err(Mistake::TooLarge);
            }
            let (name, after_name) = split_name(after);
            if let Some(inside) = after.strip_prefix('{') {
                let end = closing_brace(inside).ok_or_else(|| Mistake::Syntax(split_name(inside).0.to_owned()))?;
                result += &self.reference(&inside[..end], depth)?;
                rest = &inside[end + 1..];
            } else if name.is_empty() {
                result.push('$');
                rest = after.strip_prefix('$').unwrap_or(after);
            } else {
                result += &self.reference(name, depth)?;
                rest = after_name;
            }
        }
        Ok(result + rest)
    }

    fn reference(&mut self, reference: &str, depth: usize) -> Result<String, Mistake> {
        let invalid = || Mistake::Syntax(format!("{reference}}}"));
        let (name, modifier) = split_name(reference);
        if name.is_empty() {
            return Err(invalid());
        }
        let value = (self.lookup)(name);
        if value.is_some() {
            self.usage.found.insert(name.to_owned());
        } else if modifier.is_empty() {
            self.usage.unset.insert(name.to_owned());
        }
        if modifier.is_empty() {
            return Ok(value.unwrap_or_default());
        }
        let (modifier, value) = match modifier.strip_prefix(':') {
            Some(modifier) => (modifier, value.filter(|value| !value.is_empty())),
            None => (modifier, value),
        };
        let (operator, argument) = modifier.split_at_checked(1).ok_or_else(invalid)?;
        match (operator, value) {
            ("-" | "?", Some(value)) => Ok(value),
            ("-", None) | ("+", Some(_)) => self.text(argument, depth + 1),
            ("+", None) => Ok(String::new()),
            ("?", None) => {
                let hint = self.text(argument, depth + 1)?;
                let hint = if hint.is_empty() { hint } else { format!(" ({hint})") };
                Err(Mistake::Required { name: name.to_owned(), hint })
            }
            _ => Err(invalid()),
        }
    }
}

fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|first: char| first.is_ascii_digit()) {
        return ("", text);
    }
    text.split_at(text.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || *byte == b'_').count())
}

/// If the braces of a default are not balanced, the last one ends it.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 0;
    for (position, character) in text.char_indices() {
        match character {
            '{' => open += 1,
            '}' if open == 0 => return Some(position),
            '}' => open -= 1,
            _ => {}
        }
    }
    text.rfind('}')
}
