//! Finds the end of a body.

use super::{Unreadable, head::take_line};

/// The longest line with the size of a chunk, or with a field of the trailer.
const LINE_BYTES_MAX: usize = 8 << 10;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Body {
    /// So many bytes are left.
    Length(u64),
    Chunked {
        next: Part,
        /// The beginning of a line whose end has not arrived.
        line: Vec<u8>,
    },
    UntilClose,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Part {
    Size,
    Data(u64),
    EndOfData,
    Trailer,
    Nothing,
}

impl Body {
    pub fn chunked() -> Body {
        Body::Chunked { next: Part::Size, line: Vec::new() }
    }

    /// Consumes bytes up to the end of the body, and passes on its content without the framing. Returns whether it has ended.
    pub fn take(&mut self, input: &mut &[u8], mut content: impl FnMut(&[u8])) -> Result<bool, Unreadable> {
        match self {
            Body::Length(left) => {
                *left -= take_content(input, *left, &mut content);
                Ok(*left == 0)
            }
            Body::UntilClose => {
                take_content(input, u64::MAX, &mut content);
                Ok(false)
            }
            Body::Chunked { next, line } => {
                while *next != Part::Nothing && !input.is_empty() {
                    if let Part::Data(length) = *next {
                        let left = length - take_content(input, length, &mut content);
                        *next = if left == 0 { Part::EndOfData } else { Part::Data(left) };
                    } else if take_line(input, line, LINE_BYTES_MAX)? {
                        *next = next.after(line.trim_ascii())?;
                        line.clear();
                    }
                }
                Ok(*next == Part::Nothing)
            }
        }
    }
}

impl Part {
    /// Returns the part that follows if this one is that line.
    fn after(self, line: &[u8]) -> Result<Part, Unreadable> {
        match self {
            Part::Size => {
                let digits = line.split(|byte| *byte == b';').next().unwrap_or_default().trim_ascii();
                let size = str::from_utf8(digits).ok().and_then(|digits| u64::from_str_radix(digits, 16).ok());
                match size {
                    Some(0) => Ok(Part::Trailer),
                    Some(size) => Ok(Part::Data(size)),
                    None => Err(Unreadable::Malformed),
                }
            }
            Part::EndOfData if line.is_empty() => Ok(Part::Size),
            Part::EndOfData => Err(Unreadable::Malformed),
            Part::Trailer if line.is_empty() => Ok(Part::Nothing),
            Part::Trailer => Ok(Part::Trailer),
            Part::Data(_) | Part::Nothing => unreachable!("{self:?} is no line"),
        }
    }
}

/// Passes on at most so many bytes, and returns their number.
fn take_content(input: &mut &[u8], most: u64, content: &mut impl FnMut(&[u8])) -> u64 {
    let (taken, rest) = input.split_at(most.min(input.len() as u64) as usize);
    *input = rest;
    if !taken.is_empty() {
        content(taken);
    }
    taken.len() as u64
}
