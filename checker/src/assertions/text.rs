//! The structure of a line that is not quite JSON, or not complete.

use serde::de::IgnoredAny;

/// The numbers that JSON lacks, as Python and C++ write them.
const NOT_FINITE: [&str; 4] = ["NaN", "Infinity", "nan", "inf"];

/// The position of a byte in the structure. A bracket is inside of what it opens or closes, and so is a quotation mark.
#[derive(Clone, Copy)]
struct Position {
    depth: usize,
    is_in_string: bool,
}

fn positions(bytes: &[u8]) -> impl Iterator<Item = Position> {
    let mut next = Position { depth: 0, is_in_string: false };
    let mut is_escaped = false;
    bytes.iter().map(move |byte| {
        let before = next;
        match byte {
            _ if is_escaped => is_escaped = false,
            b'"' => next.is_in_string = !before.is_in_string,
            _ if before.is_in_string => is_escaped = *byte == b'\\',
            b'{' | b'[' => next.depth += 1,
            b'}' | b']' => next.depth = next.depth.saturating_sub(1),
            _ => {}
        }
        Position { depth: before.depth.max(next.depth), is_in_string: before.is_in_string || next.is_in_string }
    })
}

/// Returns the length of the object with which a text begins, if it is closed.
pub fn end_of_object(text: impl AsRef<[u8]>) -> Option<usize> {
    let bytes = text.as_ref();
    let closes = |(byte, at): (&u8, Position)| *byte == b'}' && at.depth == 1 && !at.is_in_string;
    bytes.first().filter(|first| **first == b'{')?;
    bytes.iter().zip(positions(bytes)).position(closes).map(|last| last + 1)
}

/// Returns whether these bytes are a line that lacks only its line break.
pub fn is_whole_object(bytes: &[u8]) -> bool {
    bytes.ends_with(b"}") && end_of_object(bytes) == Some(bytes.len())
}

/// Returns whether a text is the beginning of a JSON value.
pub fn is_cut(text: &str) -> bool {
    // A number or a word that is cut may look like a mistake.
    let start = text.trim_end_matches(|letter: char| letter.is_ascii_alphanumeric() || "+-.".contains(letter));
    start.starts_with('{') && serde_json::from_str::<IgnoredAny>(start).is_err_and(|error| error.is_eof())
}

/// Returns a text without the objects and lists that are deeper.
pub fn up_to_depth(text: &str, depth: usize) -> String {
    let kept = text.bytes().zip(positions(text.as_bytes())).filter(|(_, at)| at.depth <= depth);
    String::from_utf8_lossy(&Vec::from_iter(kept.map(|(byte, _)| byte))).into_owned()
}

/// Returns a line in which numbers that are not finite are strings, and halves of surrogate pairs are replaced.
pub fn repaired(line: &str) -> String {
    let is_in_string = Vec::from_iter(positions(line.as_bytes()).map(|at| at.is_in_string));
    let mut result = String::new();
    let mut rest = line;
    while let Some(letter) = rest.chars().next() {
        let length = if is_in_string[line.len() - rest.len()] {
            repair_escape(rest, &mut result)
        } else {
            repair_number(rest, &mut result)
        };
        if length.is_none() {
            result.push(letter);
        }
        rest = &rest[length.unwrap_or(letter.len_utf8())..];
    }
    result
}

/// Adds the number with which a text begins to the result, if it is not finite. Returns its length.
fn repair_number(text: &str, result: &mut String) -> Option<usize> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let word = NOT_FINITE.iter().find(|word| unsigned.starts_with(**word))?;
    let length = text.len() - unsigned.len() + word.len();
    *result += &format!("\"{}\"", &text[..length]);
    Some(length)
}

/// Adds the escape with which a text begins to the result, if there is one. Returns its length.
fn repair_escape(text: &str, result: &mut String) -> Option<usize> {
    let unit = |at: usize| u16::from_str_radix(text.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok();
    let (length, replacement) = match (unit(0), unit(6)) {
        (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => (12, None),
        (Some(0xd800..0xe000), _) => (6, Some("\u{fffd}")),
        _ if text.starts_with("\\\\") => (2, None),
        _ => return None,
    };
    *result += replacement.unwrap_or(&text[..length]);
    Some(length)
}
