//! Reads text files in UTF-8 or UTF-16, with any line ends.

use crate::Error;
use std::{
    fs::File,
    io::{self, Read},
    path::Path,
};

const MEBIBYTES_MAX: usize = 4;

pub fn read(path: &Path) -> Result<String, Error> {
    read_bytes(path).and_then(decode).map_err(|error| Error::Read { path: path.to_owned(), error })
}

fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let (mut bytes, limit) = (Vec::new(), MEBIBYTES_MAX << 20);
    File::open(path)?.take(limit as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > limit {
        return Err(io::Error::other(format!("it is larger than {MEBIBYTES_MAX} MiB")));
    }
    Ok(bytes)
}

fn decode(bytes: Vec<u8>) -> io::Result<String> {
    let text = match bytes[..] {
        [0xFF, 0xFE, ..] | [_, 0, ..] => utf16(&bytes, u16::from_le_bytes),
        [0xFE, 0xFF, ..] | [0, _, ..] => utf16(&bytes, u16::from_be_bytes),
        _ => String::from_utf8(bytes).ok(),
    };
    match text {
        Some(text) if !text.contains('\0') => {
            Ok(text.trim_start_matches('\u{FEFF}').replace("\r\n", "\n").replace('\r', "\n"))
        }
        _ => Err(io::Error::other("its encoding is neither UTF-8 nor UTF-16; save it as UTF-8")),
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, []) = bytes.as_chunks() else { return None };
    char::decode_utf16(pairs.iter().copied().map(unit)).map(Result::ok).collect()
}
