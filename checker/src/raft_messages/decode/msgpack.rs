//! Reads MessagePack from a stream that may end in the middle of a value.

use super::{NUMBER_MAX, Stop, take};

const DEPTH_MAX: usize = 16;

#[derive(Debug, PartialEq)]
pub(super) enum Packed<'a> {
    Nil,
    /// Also a truth value. Negative numbers and fractions are not needed, and are 0.
    Number(u64),
    /// Also a text or an extension.
    Bytes(&'a [u8]),
    /// Also a map, as its keys and values in turns.
    List(Vec<Packed<'a>>),
}

fn number(bytes: &mut &[u8], width: usize) -> Result<u64, Stop> {
    Ok(take(bytes, width)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

impl<'a> Packed<'a> {
    pub fn take(bytes: &mut &'a [u8]) -> Result<Packed<'a>, Stop> {
        Packed::take_at(bytes, 0)
    }

    fn take_at(bytes: &mut &'a [u8], depth: usize) -> Result<Packed<'a>, Stop> {
        let tag = number(bytes, 1)?;
        let mut after = |first: u64, least: usize| number(bytes, least << (tag - first));
        let (length, is_list) = match tag {
            _ if depth > DEPTH_MAX => return Err(Stop::Garbled),
            0..=0x7f => return Ok(Packed::Number(tag)),
            0xc0 => return Ok(Packed::Nil),
            0xc1 => return Err(Stop::Garbled),
            0xc2 | 0xc3 => return Ok(Packed::Number(tag & 1)),
            0xca | 0xcb => return after(0xca, 4).map(|_| Packed::Number(0)),
            0xcc..=0xd3 => return after(tag & !3, 1).map(Packed::Number),
            0xe0.. => return Ok(Packed::Number(0)),
            0x80..=0x8f => (2 * (tag & 15), true),
            0x90..=0x9f => (tag & 15, true),
            0xdc | 0xdd => (after(0xdc, 2)?, true),
            0xde | 0xdf => (2 * after(0xde, 2)?, true),
            0xa0..=0xbf => (tag & 31, false),
            0xc4..=0xc6 => (after(0xc4, 1)?, false),
            0xc7..=0xc9 => (after(0xc7, 1)? + 1, false),
            0xd4..=0xd8 => ((1 << (tag - 0xd4)) + 1, false),
            0xd9..=0xdb => (after(0xd9, 1)?, false),
        };
        match is_list {
            true => (0..length).map(|_| Packed::take_at(bytes, depth + 1)).collect::<Result<_, _>>().map(Packed::List),
            false => take(bytes, length as usize).map(Packed::Bytes),
        }
    }

    pub fn items(&self) -> &[Packed<'a>] {
        if let Packed::List(items) = self { items } else { &[] }
    }

    pub fn bytes(&self) -> &'a [u8] {
        if let Packed::Bytes(bytes) = self { bytes } else { &[] }
    }

    pub fn field(&self, name: &str) -> &Packed<'a> {
        self.items()
            .as_chunks::<2>()
            .0
            .iter()
            .find(|pair| pair[0].bytes() == name.as_bytes())
            .map_or(&Packed::Nil, |pair| &pair[1])
    }

    pub fn number(&self, name: &str) -> Result<i64, Stop> {
        match *self.field(name) {
            Packed::Number(number) if number < NUMBER_MAX as u64 => Ok(number as i64),
            _ => Err(Stop::Garbled),
        }
    }
}
