//! A parser for RESP replies (version 2 of the protocol). It accepts any input, also from a node that misbehaves.

use super::ErrorReply;

/// The maximum length of a reply, in bytes. It is far more than any workload needs.
const REPLY_BYTES_MAX: usize = 16 << 20;
/// The maximum length of a line, in bytes. A line is a simple string, an error, an integer, or the header of a bulk
/// string or an array.
const LINE_BYTES_MAX: usize = 64 << 10;
/// The maximum nesting depth of arrays.
const DEPTH_MAX: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// `+OK`
    Simple(String),
    /// `-ERR …`
    Error(ErrorReply),
    /// `:7`
    Integer(i64),
    /// `$3` and three bytes.
    Bulk(Vec<u8>),
    /// `$-1` or `*-1`: no value.
    Nil,
    /// `*2` and two replies.
    Array(Vec<Reply>),
}

/// The received bytes are not a valid reply, or exceed a limit.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Garbled(pub String);

/// An incremental parser that collects bytes until they form a reply. It does not recurse, and limits the total size,
/// so that no input can exhaust the stack or the memory of the harness.
#[derive(Debug, Default)]
pub struct ReplyReader {
    buffer: Vec<u8>,
    /// The offset of the next unread item of the current reply.
    position: usize,
    /// The incomplete arrays, outermost first.
    open: Vec<OpenArray>,
}

#[derive(Debug)]
struct OpenArray {
    missing: u64,
    items: Vec<Reply>,
}

/// An item that begins at the current position: a complete reply or the header of an array.
enum Item {
    Whole(Reply),
    Array(u64),
}

impl ReplyReader {
    /// Appends received bytes.
    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns whether no bytes are left in the buffer after the replies taken so far.
    pub fn is_empty(&self) -> bool {
        self.buffer.is_empty()
    }

    /// Removes and returns the first complete reply; `None` if more bytes are needed.
    ///
    /// # Errors
    /// If the bytes cannot become a valid reply. The reader must not be used after that.
    pub fn take(&mut self) -> Result<Option<Reply>, Garbled> {
        while let Some(item) = self.item()? {
            let mut value = match item {
                Item::Array(missing) if missing > 0 => {
                    if self.open.len() == DEPTH_MAX {
                        return Err(Garbled(format!("arrays nested deeper than {DEPTH_MAX}")));
                    }
                    self.open.push(OpenArray { missing, items: Vec::new() });
                    continue;
                }
                Item::Array(_) => Reply::Array(Vec::new()),
                Item::Whole(reply) => reply,
            };
            // Add the value to the innermost open array. If that completes the array, the array is the next value to
            // add.
            loop {
                let Some(array) = self.open.last_mut() else {
                    self.buffer.drain(..self.position);
                    self.position = 0;
                    return Ok(Some(value));
                };
                array.items.push(value);
                array.missing -= 1;
                if array.missing > 0 {
                    break;
                }
                value = Reply::Array(std::mem::take(&mut array.items));
                self.open.pop();
            }
        }
        if self.buffer.len() > REPLY_BYTES_MAX {
            return Err(Garbled(format!("a reply of more than {REPLY_BYTES_MAX} bytes")));
        }
        Ok(None)
    }

    /// Parses the next item and advances the position past it. Returns `None` if the item is not complete.
    fn item(&mut self) -> Result<Option<Item>, Garbled> {
        let rest = &self.buffer[self.position..];
        let Some(length) = rest.iter().take(LINE_BYTES_MAX).position(|&byte| byte == b'\n') else {
            if rest.len() >= LINE_BYTES_MAX {
                return Err(Garbled(format!("a line of more than {LINE_BYTES_MAX} bytes")));
            }
            // The line is incomplete, but an invalid first byte is already an error.
            return rest.first().map_or(Ok(None), |&kind| known(kind).map(|()| None));
        };
        let Some((&kind, line)) = rest[..length].strip_suffix(b"\r").and_then(<[u8]>::split_first) else {
            return Err(Garbled(format!("not a reply: {:?}", String::from_utf8_lossy(&rest[..length.min(60)]))));
        };
        known(kind)?;
        let after_line = self.position + length + 1;
        let text = || String::from_utf8_lossy(line).into_owned();
        let item = match kind {
            b'+' => Item::Whole(Reply::Simple(text())),
            b'-' => Item::Whole(Reply::Error(ErrorReply::parse(text()))),
            b':' => Item::Whole(integer(line)?),
            b'*' => match number(line)? {
                -1 => Item::Whole(Reply::Nil),
                count => Item::Array(size(count)? as u64),
            },
            _ => {
                let count = number(line)?;
                if count == -1 {
                    Item::Whole(Reply::Nil)
                } else {
                    let Some(bytes) = self.bulk(after_line, size(count)?)? else { return Ok(None) };
                    self.position = after_line + bytes.len() + 2;
                    return Ok(Some(Item::Whole(Reply::Bulk(bytes))));
                }
            }
        };
        self.position = after_line;
        Ok(Some(item))
    }

    /// Returns the bulk string of `length` bytes that begins at `start`; `None` if it is not complete.
    fn bulk(&self, start: usize, length: usize) -> Result<Option<Vec<u8>>, Garbled> {
        let Some(bytes) = self.buffer.get(start..start + length + 2) else { return Ok(None) };
        match bytes.strip_suffix(b"\r\n") {
            Some(bytes) => Ok(Some(bytes.to_vec())),
            None => Err(Garbled(format!("a bulk string of {length} bytes does not end there"))),
        }
    }
}

fn known(kind: u8) -> Result<(), Garbled> {
    if b"+-:$*".contains(&kind) { Ok(()) } else { Err(Garbled(format!("a reply cannot begin with byte {kind}"))) }
}

/// Parses an integer reply. One of more than 64 bits is kept as its digits.
fn integer(line: &[u8]) -> Result<Reply, Garbled> {
    let digits = line.strip_prefix(b"-").unwrap_or(line);
    match number(line) {
        Err(_) if !digits.is_empty() && digits.iter().all(u8::is_ascii_digit) => Ok(Reply::Bulk(line.to_vec())),
        number => number.map(Reply::Integer),
    }
}

fn number(line: &[u8]) -> Result<i64, Garbled> {
    let text = String::from_utf8_lossy(line);
    text.parse().map_err(|_| Garbled(format!("not a number: {:?}", text.chars().take(60).collect::<String>())))
}

fn size(count: i64) -> Result<usize, Garbled> {
    // Every item of an array takes at least one byte, so the limit for bytes also applies to the number of items.
    usize::try_from(count)
        .ok()
        .filter(|&count| count <= REPLY_BYTES_MAX)
        .ok_or_else(|| Garbled(format!("a length of {count}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Result<Vec<Reply>, Garbled> {
        let mut reader = ReplyReader::default();
        reader.push(bytes);
        let mut replies = Vec::new();
        while let Some(reply) = reader.take()? {
            replies.push(reply);
        }
        Ok(replies)
    }

    const ALL: &[u8] = b"+OK\r\n-ERR no\r\n:-7\r\n$5\r\na\r\nbc\r\n$-1\r\n*-1\r\n*0\r\n*2\r\n*1\r\n:1\r\n$0\r\n\r\n";

    fn all() -> Vec<Reply> {
        vec![
            Reply::Simple("OK".to_string()),
            Reply::Error(ErrorReply::Refused("ERR no".to_string())),
            Reply::Integer(-7),
            Reply::Bulk(b"a\r\nbc".to_vec()),
            Reply::Nil,
            Reply::Nil,
            Reply::Array(vec![]),
            Reply::Array(vec![Reply::Array(vec![Reply::Integer(1)]), Reply::Bulk(vec![])]),
        ]
    }

    #[test]
    fn every_kind_of_reply_is_read() {
        assert_eq!(read(ALL), Ok(all()));
    }

    #[test]
    fn replies_may_arrive_a_byte_at_a_time() {
        let (mut reader, mut replies) = (ReplyReader::default(), Vec::new());
        for byte in ALL {
            reader.push(&[*byte]);
            replies.extend(reader.take().expect("well formed"));
        }
        assert_eq!(replies, all());
        assert!(reader.is_empty());
    }

    #[test]
    fn nonsense_is_an_error_and_not_awaited() {
        let nested = b"*1\r\n".repeat(9);
        let endless = [b"+".as_slice(), &vec![b'x'; LINE_BYTES_MAX]].concat();
        let table: [&[u8]; 9] = [
            b"HTTP/1.1 400",
            b"OK\r\n",
            b"+OK\n",
            b"\r\n",
            b":seven\r\n",
            b"$-2\r\n",
            b"$99999999999\r\n",
            b"$2\r\nabc\r\n",
            &nested,
        ];
        for bytes in table.into_iter().chain([endless.as_slice()]) {
            assert!(read(bytes).is_err(), "{:?}", String::from_utf8_lossy(bytes));
        }
    }

    #[test]
    fn a_reply_beyond_all_bounds_is_an_error() {
        let mut reader = ReplyReader::default();
        reader.push(b"*9999\r\n");
        let item = [b"$60000\r\n".as_slice(), &vec![b'x'; 60_000], b"\r\n"].concat();
        let error = (0..9999).find_map(|_| {
            reader.push(&item);
            reader.take().err()
        });
        assert!(error.is_some());
        assert!(reader.buffer.len() < REPLY_BYTES_MAX + 2 * item.len(), "it stops at the bound");
    }
}
