//! A parser for operation maps in JSON or EDN. The maps are either separate or in one array, vector or list.

use super::{
    Refused,
    notation::{Notation, Parser, Stop},
    text::Text,
    written::{Lexicon, Member, Members, Written},
};

/// An incremental parser for operation maps.
#[derive(Debug)]
pub struct Maps {
    notation: Notation,
    /// The brackets of the array, vector or list that contains the maps; `None` if the maps are separate.
    brackets: Option<(u8, u8)>,
    place: Place,
}

/// The position of the parser relative to the brackets.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Place {
    Before,
    Inside,
    Behind,
}

impl Maps {
    /// Detects the form of a text from its beginning. Returns `None` if it does not consist of operation maps.
    pub fn of(beginning: &str) -> Option<Maps> {
        let mut parser = Parser::new(Notation::Edn, beginning);
        let brackets = match parser.next_byte().ok()? {
            b'[' => Some((b'[', b']')),
            b'(' => Some((b'(', b')')),
            _ => None,
        };
        let place = if brackets.is_some() { Place::Before } else { Place::Inside };
        if let Some((_, close)) = brackets {
            parser.pass();
            if parser.next_byte() == Ok(close) {
                return Some(Maps { notation: Notation::Edn, brackets, place });
            }
        }
        parser.untag().ok()?;
        if parser.next_byte() != Ok(b'{') {
            return None;
        }
        parser.pass();
        let is_json = parser.next_byte() == Ok(b'"') && parser.skip().is_ok() && is_colon(&mut parser);
        let notation = if is_json { Notation::Json } else { Notation::Edn };
        Some(Maps { notation, brackets, place })
    }

    /// Returns the notation of the values.
    pub fn notation(&self) -> Notation {
        self.notation
    }

    /// Returns whether the maps are separate, and not in an array.
    pub fn are_rows(&self) -> bool {
        self.brackets.is_none()
    }

    /// Returns the next event; `None` at the end.
    ///
    /// # Errors
    /// If the text that follows is not an event. The error contains the line number.
    pub fn next(&mut self, text: &mut Text, lexicon: &mut Lexicon) -> Result<Option<Written>, Refused> {
        loop {
            let mut parser = Parser::new(self.notation, text.rest());
            let next = parser.next_byte();
            let before = parser.at();
            match next {
                Ok(byte) if self.place == Place::Before && self.brackets.is_some_and(|(open, _)| open == byte) => {
                    self.place = Place::Inside;
                    text.pass(before + 1);
                }
                Ok(byte) if self.place == Place::Inside && self.brackets.is_some_and(|(_, close)| close == byte) => {
                    self.place = Place::Behind;
                    text.pass(before + 1);
                }
                Ok(_) => {
                    text.pass(before);
                    break;
                }
                Err(Stop::End) if !text.is_end() => text.more().map_err(Refused::Io)?,
                Err(Stop::End) => {
                    text.pass(before);
                    let is_open = self.brackets.is_some() && self.place == Place::Inside;
                    return if is_open { Err(Refused::Cut { line: text.line() }) } else { Ok(None) };
                }
                Err(Stop::Wrong(reason)) => return Err(Refused::Line { line: text.line(), reason }),
            }
        }
        let line = text.line();
        if self.place == Place::Behind {
            let reason = "another history begins where the first is closed; a file holds one".to_owned();
            return Err(Refused::Line { line, reason });
        }
        loop {
            let mut parser = Parser::new(self.notation, text.rest());
            let event = members(&mut parser).and_then(|members| lexicon.event(line, &members).map_err(Stop::Wrong));
            let end = parser.at();
            match event {
                Ok(event) => {
                    text.pass(end);
                    return Ok(Some(event));
                }
                Err(Stop::End) if !text.is_end() => text.more().map_err(Refused::Io)?,
                Err(Stop::End) => return Err(Refused::Cut { line }),
                Err(Stop::Wrong(reason)) => return Err(Refused::Line { line, reason }),
            }
        }
    }
}

/// Returns whether a colon follows that is not part of a keyword, as in `"f": true`, but not in `"f" :read`.
fn is_colon(parser: &mut Parser<'_>) -> bool {
    parser.next_byte() == Ok(b':') && {
        let value = parser.rest()[1..].trim_start_matches(char::is_alphanumeric);
        let word = &parser.rest()[1..parser.rest().len() - value.len()];
        word.is_empty() || word.starts_with(|c: char| c.is_ascii_digit()) || ["true", "false", "null"].contains(&word)
    }
}

/// Parses the next operation map, and returns the members that are relevant for an event.
pub fn members<'a>(parser: &mut Parser<'a>) -> Result<Members<'a>, Stop> {
    parser.untag()?;
    if !parser.takes(b'{')? {
        return Err(Stop::Wrong(format!("`{}` is not an operation map", parser.shown())));
    }
    let mut members = Members::default();
    while !parser.takes(b'}')? {
        let name = parser.name()?;
        let value = parser.skip()?;
        if let Some(member) = Member::of(name.strip_prefix(':').unwrap_or_else(|| name.trim_matches('"'))) {
            members.set(member, Some(value));
        }
    }
    Ok(members)
}
