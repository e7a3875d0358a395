//! A parser for values in JSON and in EDN.
//!
//! All values are converted to JSON. EDN keywords, symbols and characters become strings. Lists and sets become arrays,
//! and sets are sorted, so that equal sets are equal arrays. Tags are ignored. The notation of a number does not
//! matter: `12`, `12.0` and `12N` are equal. No number is rounded: see [`crate::number`].

use serde_json::{Map, Value};
use std::borrow::Cow;

/// The maximum nesting depth of values.
const DEPTH_MAX: usize = 128;
/// The maximum length of quoted text in error messages, in characters.
const SHOWN_CHARS: usize = 40;

/// A notation for values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notation {
    Json,
    /// EDN, including forms that only Clojure prints.
    Edn,
}

/// The reason why a value cannot be parsed.
#[derive(Debug, PartialEq, Eq)]
pub enum Stop {
    /// The text ends within the value.
    End,
    /// The text is not a valid value. The string describes the error.
    Wrong(String),
}

/// An incremental parser for the values of a text.
#[derive(Clone, Debug)]
pub struct Parser<'a> {
    notation: Notation,
    text: &'a str,
    at: usize,
    depth: usize,
}

impl Notation {
    /// Parses a text that consists of one value.
    ///
    /// # Errors
    /// If the text is not a single valid value. The error describes the problem.
    pub fn value(self, text: &str) -> Result<Value, String> {
        let mut parser = Parser::new(self, text);
        let whole = parser.value().and_then(|value| match parser.next_byte() {
            Err(Stop::End) => Ok(value),
            _ => Err(Stop::Wrong(format!("`{}` follows a value", parser.shown()))),
        });
        whole.map_err(|stop| match stop {
            Stop::End => format!("`{}` ends too early", shown(text)),
            Stop::Wrong(reason) => reason,
        })
    }

    /// Returns the word in a text that consists of one string, keyword or symbol; `None` if it is another value.
    pub fn word(self, text: &str) -> Option<Cow<'_, str>> {
        match text.as_bytes() {
            // Most words need no trimming.
            [b'"', inside @ .., b'"'] if inside.iter().all(u8::is_ascii_alphanumeric) => {
                Some(Cow::Borrowed(&text[1..text.len() - 1]))
            }
            [b'"', inside @ .., b'"'] if !inside.contains(&b'\\') => {
                Some(Cow::Borrowed(text[1..text.len() - 1].trim()))
            }
            [b':', ..] if self == Notation::Edn => Some(Cow::Borrowed(&text[1..])),
            _ => match self.value(text) {
                Ok(Value::String(word)) => Some(Cow::Owned(word.trim().to_owned())),
                _ => None,
            },
        }
    }
}

impl<'a> Parser<'a> {
    /// Creates a parser at the beginning of a text.
    pub fn new(notation: Notation, text: &'a str) -> Parser<'a> {
        Parser { notation, text, at: 0, depth: 0 }
    }

    /// Returns the number of parsed bytes.
    pub fn at(&self) -> usize {
        self.at
    }

    /// Returns the remaining text.
    pub fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    /// Skips the byte that [`Parser::next_byte`] returned.
    pub fn pass(&mut self) {
        self.at += 1;
    }

    /// Skips the tags of a value. For example, `#jepsen.history.Op{…}` is treated as the map.
    ///
    /// # Errors
    /// As for [`Parser::next_byte`].
    pub fn untag(&mut self) -> Result<(), Stop> {
        while self.next_byte()? == b'#' && self.rest()[1..].starts_with(char::is_alphabetic) {
            self.token();
        }
        Ok(())
    }

    /// Returns the beginning of the remaining text for error messages.
    pub fn shown(&self) -> String {
        shown(&self.text[self.at..])
    }

    /// Skips white space, comments and discarded forms, and returns the next byte without consuming it.
    ///
    /// # Errors
    /// If the text ends, or a discarded form is not a valid value.
    pub fn next_byte(&mut self) -> Result<u8, Stop> {
        let (is_edn, bytes) = (self.notation == Notation::Edn, self.text.as_bytes());
        loop {
            match bytes.get(self.at) {
                None => return Err(Stop::End),
                Some(b' ' | b'\n' | b',' | b'\t' | b'\r' | 0x0C) => self.at += 1,
                Some(b';') if is_edn => {
                    let comment = bytes[self.at..].iter().position(|&byte| byte == b'\n');
                    self.at = comment.map_or(bytes.len(), |end| self.at + end);
                }
                Some(b'#') if is_edn && bytes.get(self.at + 1) == Some(&b'_') => {
                    self.at += 2;
                    self.skip()?;
                }
                Some(&byte) if byte.is_ascii() => return Ok(byte),
                Some(&byte) => match self.text[self.at..].chars().next() {
                    Some(blank) if blank.is_whitespace() || blank == '\u{feff}' => self.at += blank.len_utf8(),
                    _ => return Ok(byte),
                },
            }
        }
    }

    /// Consumes the next byte if it is `byte`, and returns whether it was.
    ///
    /// # Errors
    /// As for [`Parser::next_byte`].
    pub fn takes(&mut self, byte: u8) -> Result<bool, Stop> {
        let is_next = self.next_byte()? == byte;
        self.at += usize::from(is_next);
        Ok(is_next)
    }

    /// Parses the next value.
    ///
    /// # Errors
    /// If there is no valid value.
    pub fn value(&mut self) -> Result<Value, Stop> {
        self.read(true)
    }

    /// Skips the next value and returns its text. Quotes and brackets in it are balanced, but it is not validated
    /// otherwise.
    ///
    /// # Errors
    /// As for [`Parser::value`].
    pub fn skip(&mut self) -> Result<&'a str, Stop> {
        self.next_byte()?;
        let start = self.at;
        self.read(false)?;
        Ok(&self.text[start..self.at])
    }

    /// Skips the next name in a map and returns its text.
    ///
    /// # Errors
    /// As for [`Parser::value`], or if in JSON no colon follows.
    pub fn name(&mut self) -> Result<&'a str, Stop> {
        let name = self.skip()?;
        if self.notation == Notation::Json && !self.takes(b':')? {
            return Err(Stop::Wrong(format!("a `:` is missing before `{}`", self.shown())));
        }
        Ok(name)
    }

    /// Parses the next value. If it is not `wanted`, only its end is determined, and the result has no meaning.
    fn read(&mut self, wanted: bool) -> Result<Value, Stop> {
        if self.depth == DEPTH_MAX {
            return Err(Stop::Wrong(format!("values are nested more than {DEPTH_MAX} deep")));
        }
        self.depth += 1;
        let value = match self.next_byte()? {
            b'"' => self.string(wanted).map(Value::String),
            b'[' => self.elements(b']', wanted).map(Value::Array),
            b'{' => self.map(wanted),
            b'(' if self.notation == Notation::Edn => self.elements(b')', wanted).map(Value::Array),
            b'#' if self.notation == Notation::Edn => self.dispatch(wanted),
            b'^' if self.notation == Notation::Edn => {
                self.at += 1;
                self.skip()?;
                self.read(wanted)
            }
            b'\\' if self.notation == Notation::Edn => self.character(),
            b']' | b'}' | b')' => Err(Stop::Wrong(format!("`{}` closes nothing", self.shown()))),
            _ => self.scalar(wanted),
        };
        self.depth -= 1;
        value
    }

    fn elements(&mut self, close: u8, wanted: bool) -> Result<Vec<Value>, Stop> {
        self.at += 1;
        let mut elements = Vec::new();
        while !self.takes(close)? {
            let element = self.read(wanted)?;
            if wanted {
                if elements.is_empty() {
                    // Most arrays are pairs, and there may be millions of them.
                    elements.reserve_exact(2);
                }
                elements.push(element);
            }
        }
        Ok(elements)
    }

    fn map(&mut self, wanted: bool) -> Result<Value, Stop> {
        self.at += 1;
        let mut map = Map::new();
        while !self.takes(b'}')? {
            let name = self.name()?;
            let value = self.read(wanted)?;
            if wanted {
                let name = match self.notation.value(name).map_err(Stop::Wrong)? {
                    Value::String(name) => name,
                    other => other.to_string(),
                };
                map.insert(name, value);
            }
        }
        Ok(Value::Object(map))
    }

    /// Parses a form that begins with `#`: a set, a regular expression, a symbolic value such as `##NaN`, a var, a Java
    /// object, or a tag with its value.
    fn dispatch(&mut self, wanted: bool) -> Result<Value, Stop> {
        self.at += 1;
        match self.text.as_bytes().get(self.at) {
            None => Err(Stop::End),
            Some(b'{') => {
                let mut elements = self.elements(b'}', wanted)?;
                crate::sort::by_key(&mut elements, |element| (element.as_i64(), element.to_string()));
                Ok(Value::Array(elements))
            }
            Some(b'"') => {
                let start = self.at + 1;
                self.string(false)?;
                Ok(Value::from(&self.text[start..self.at - 1]))
            }
            Some(b'#' | b'\'') => {
                self.at += 1;
                Ok(Value::from(self.token()))
            }
            Some(b'<') => {
                let length = self.text[self.at..].find('>').ok_or(Stop::End)?;
                let start = self.at + 1;
                self.at += length + 1;
                Ok(Value::from(&self.text[start..self.at - 1]))
            }
            Some(_) => {
                self.token();
                self.read(wanted)
            }
        }
    }

    fn character(&mut self) -> Result<Value, Stop> {
        let rest = &self.text[self.at + 1..];
        let first = rest.chars().next().ok_or(Stop::End)?;
        self.at += 1 + first.len_utf8();
        // A character is `\a`, a name such as `\space` or `\newline`, or a code such as `\u0041`.
        let name = [first.to_string().as_str(), self.token()].concat();
        let named = [
            ("newline", '\n'),
            ("space", ' '),
            ("tab", '\t'),
            ("return", '\r'),
            ("backspace", '\u{8}'),
            ("formfeed", '\u{c}'),
        ];
        let code = || {
            char::from_u32(u32::from_str_radix(name.strip_prefix('u').filter(|digits| digits.len() == 4)?, 16).ok()?)
        };
        let character = named.iter().find(|(known, _)| *known == name).map(|(_, character)| *character).or_else(code);
        Ok(Value::from(character.map_or(name, String::from)))
    }

    /// Consumes the text up to the next white space, quote or bracket.
    fn token(&mut self) -> &'a str {
        let rest = &self.text[self.at..];
        let is_end =
            |byte: u8| byte <= b' ' || matches!(byte, b',' | b'"' | b';' | b'[' | b']' | b'{' | b'}' | b'(' | b')');
        let length = rest.bytes().position(is_end).unwrap_or(rest.len());
        self.at += length;
        &rest[..length]
    }

    /// Parses a number, a keyword, a symbol, or a constant such as `true`.
    fn scalar(&mut self, wanted: bool) -> Result<Value, Stop> {
        let token = self.token();
        if token.is_empty() {
            return Err(Stop::Wrong(format!("`{}` is no value", self.shown())));
        }
        if !wanted {
            return Ok(Value::Null);
        }
        Ok(match (self.notation, token) {
            (_, "true") => Value::Bool(true),
            (_, "false") => Value::Bool(false),
            (Notation::Json, "null") | (Notation::Edn, "nil") => Value::Null,
            (notation, token) => match (number(token), notation) {
                (Some(number), _) => number,
                (None, Notation::Edn) => Value::from(token.strip_prefix(':').unwrap_or(token)),
                (None, Notation::Json) => return Err(Stop::Wrong(format!("`{}` is no value in JSON", shown(token)))),
            },
        })
    }

    fn string(&mut self, wanted: bool) -> Result<String, Stop> {
        self.at += 1;
        let bytes = self.text.as_bytes();
        let (mut string, mut start) = (String::new(), self.at);
        loop {
            match bytes.get(self.at) {
                None => return Err(Stop::End),
                Some(b'"') => break,
                Some(b'\\') if wanted => {
                    string.push_str(&self.text[start..self.at]);
                    string.push(self.escaped()?);
                    start = self.at;
                }
                Some(b'\\') => self.at += 2,
                Some(_) => self.at += 1,
            }
        }
        if wanted {
            string.push_str(&self.text[start..self.at]);
        }
        self.at += 1;
        Ok(string)
    }

    /// Parses an escape sequence of JSON or Clojure, and returns its character.
    fn escaped(&mut self) -> Result<char, Stop> {
        let rest = &self.text[self.at + 1..];
        let first = rest.chars().next().ok_or(Stop::End)?;
        let wrong =
            || Stop::Wrong(format!("`\\{}` is no character", shown(&rest[..rest.find('"').unwrap_or(rest.len())])));
        let (character, length) = match first {
            'n' => ('\n', 1),
            't' => ('\t', 1),
            'r' => ('\r', 1),
            'b' => ('\u{8}', 1),
            'f' => ('\u{c}', 1),
            '"' | '\\' | '/' | '\'' => (first, 1),
            'u' => {
                let unit = |at: usize| u16::from_str_radix(rest.get(at..at + 4)?, 16).ok();
                let one = unit(1).ok_or_else(wrong)?;
                // A character beyond 16 bits is written as two escape sequences.
                let two = rest[5..].strip_prefix("\\u").and_then(|_| unit(7));
                let units: Vec<u16> =
                    [Some(one), two.filter(|_| (0xD800..0xDC00).contains(&one))].into_iter().flatten().collect();
                let character =
                    char::decode_utf16(units.iter().copied()).next().and_then(Result::ok).ok_or_else(wrong)?;
                (character, if character.len_utf16() == 2 { 11 } else { 5 })
            }
            '0'..='7' => {
                let length = rest.bytes().take(3).take_while(|byte| (b'0'..=b'7').contains(byte)).count();
                let code = u32::from_str_radix(&rest[..length], 8).ok().and_then(char::from_u32);
                (code.ok_or_else(wrong)?, length)
            }
            _ => return Err(wrong()),
        };
        self.at += 1 + length;
        Ok(character)
    }
}

/// Parses a number; returns `None` if the token is not one.
fn number(token: &str) -> Option<Value> {
    crate::number::parse(token.strip_suffix(['N', 'M']).unwrap_or(token))
}

/// Returns the beginning of the first line of a text, for error messages.
pub fn shown(text: &str) -> String {
    let line = text.lines().next().unwrap_or_default();
    match line.char_indices().nth(SHOWN_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}
