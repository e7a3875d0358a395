//! Reads the extension headers that stand before an entry of a tar file.
//!
//! A record of the format pax begins with its length, and may contain any bytes. `tar` splits the records at line feeds
//! instead, so it misses those after a binary attribute, and may take a part of the attribute for a record.

use crate::Problem;
use std::collections::BTreeMap;
use tar::{EntryType, Header};

pub const BLOCK_BYTES: usize = 512;

/// The last value of each key. GNU's long names have the keys `path` and `linkpath`, too.
pub type Records = BTreeMap<Vec<u8>, Vec<u8>>;

/// `blocks` has all headers of one entry, which `tar` has accepted.
pub fn records(mut blocks: &[u8]) -> Result<Records, Problem> {
    let damaged = || Problem::Damaged("an extended header of a tar file is malformed".to_owned());
    let (mut records, mut long_names) = (Records::new(), Records::new());
    while let Some((header, rest)) = blocks.split_at_checked(BLOCK_BYTES) {
        let header = Header::from_byte_slice(header);
        let key = match header.entry_type() {
            EntryType::XHeader => None,
            EntryType::GNULongName => Some("path"),
            EntryType::GNULongLink => Some("linkpath"),
            _ => break,
        };
        let size = header.entry_size().map_err(Problem::in_stream)? as usize;
        let content = rest.get(..size).ok_or_else(damaged)?;
        match key {
            Some(key) => {
                drop(long_names.insert(key.into(), content.iter().copied().take_while(|byte| *byte != 0).collect()))
            }
            None => records.extend(parse(content).ok_or_else(damaged)?),
        }
        blocks = rest.get(size.next_multiple_of(BLOCK_BYTES)..).ok_or_else(damaged)?;
    }
    records.extend(long_names);
    // An empty value stands for that of the ordinary header.
    records.retain(|_, value| !value.is_empty());
    Ok(records)
}

/// Each record is `LENGTH KEY=VALUE` and a line feed. The length counts all its bytes.
fn parse(mut content: &[u8]) -> Option<Records> {
    let mut records = Records::new();
    while content.first().is_some_and(|byte| *byte != 0) {
        let space = content.iter().position(|byte| *byte == b' ')?;
        let length = str::from_utf8(&content[..space]).ok()?.parse().ok()?;
        let (record, rest) = content.split_at_checked(length)?;
        let pair = record.get(space + 1..)?.strip_suffix(b"\n")?;
        let equals = pair.iter().position(|byte| *byte == b'=')?;
        records.insert(pair[..equals].to_vec(), pair[equals + 1..].to_vec());
        content = rest;
    }
    Some(records)
}
