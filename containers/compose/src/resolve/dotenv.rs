//! Reads env files in the dialect of Compose, which allows spaces without quotes, and `${NAME:-default}`.

use super::{
    interpolation::{self, Usage, interpolate},
    text,
};
use crate::{Error, Variables};
use serde::Deserialize;
use std::path::Path;

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    #[default]
    #[serde(skip)]
    Compose,
    Raw,
}

#[derive(Debug, thiserror::Error)]
enum Mistake {
    #[error("expected NAME=VALUE")]
    Name,
    #[error("the closing quote is missing")]
    Quote,
    #[error(transparent)]
    Interpolation(#[from] interpolation::Mistake),
}

/// Adds the variables of a file to `values`. References are looked up in `outer` first.
pub fn read(
    path: &Path,
    format: Format,
    outer: &Variables,
    values: &mut Variables,
    usage: &mut Usage,
) -> Result<(), Error> {
    let text = text::read(path)?;
    let mut reader = Reader { format, outer, values, usage };
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        match reader.statement(rest) {
            Ok(after) => rest = after.trim_start(),
            Err(mistake) => {
                let line = text[..text.len() - rest.len()].matches('\n').count() + 1;
                return Err(Error::Invalid { path: path.to_owned(), reason: format!("line {line}: {mistake}") });
            }
        }
    }
    Ok(())
}

struct Reader<'a> {
    format: Format,
    outer: &'a Variables,
    values: &'a mut Variables,
    usage: &'a mut Usage,
}

impl Reader<'_> {
    /// Reads one comment or variable, and returns the text after it.
    fn statement<'t>(&mut self, text: &'t str) -> Result<&'t str, Mistake> {
        let (line, next_lines) = split_line(text);
        if line.starts_with('#') {
            return Ok(next_lines);
        }
        let separator = line.find(['=', ':']);
        let words = Vec::from_iter(line[..separator.unwrap_or(line.len())].split_whitespace());
        let ([name] | ["export", name]) = words[..] else { return Err(Mistake::Name) };
        if !name.chars().all(|it| it.is_alphanumeric() || "_.-[]".contains(it)) {
            return Err(Mistake::Name);
        }
        let (value, rest) = match (separator, self.outer.get(name)) {
            (Some(at), _) if self.format == Format::Raw => (line[at + 1..].to_owned(), next_lines),
            (Some(at), _) => self.value(text[at + 1..].trim_start_matches([' ', '\t']))?,
            (None, Some(inherited)) => (inherited.clone(), next_lines),
            (None, None) => return Ok(next_lines),
        };
        self.values.insert(name.to_owned(), value);
        Ok(rest)
    }

    fn value<'t>(&mut self, text: &'t str) -> Result<(String, &'t str), Mistake> {
        let (value, rest) = match text.chars().next() {
            Some('\'') => return quoted(&text[1..], '\''),
            Some('"') => quoted(&text[1..], '"')?,
            _ => {
                let (line, rest) = split_line(text);
                (line[..line.find(" #").unwrap_or(line.len())].trim_end().to_owned(), rest)
            }
        };
        let lookup = |name: &str| self.outer.get(name).or(self.values.get(name)).cloned();
        Ok((interpolate(&value, &lookup, self.usage)?, rest))
    }
}

fn split_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

/// Returns the value up to the closing quote, and the text after that.
fn quoted(text: &str, quote: char) -> Result<(String, &str), Mistake> {
    let (mut value, mut characters) = (String::new(), text.chars());
    loop {
        match characters.next().ok_or(Mistake::Quote)? {
            '\\' => match characters.next().ok_or(Mistake::Quote)? {
                escaped if escaped == quote => value.push(quote),
                escaped if quote == '\'' => value.extend(['\\', escaped]),
                'a' => value.push('\x07'),
                'b' => value.push('\x08'),
                'f' => value.push('\x0C'),
                'n' => value.push('\n'),
                'r' => value.push('\r'),
                't' => value.push('\t'),
                'v' => value.push('\x0B'),
                '\\' => value.push('\\'),
                '$' => value += "$$",
                other => value.extend(['\\', other]),
            },
            character if character == quote => return Ok((value, characters.as_str())),
            character => value.push(character),
        }
    }
}
