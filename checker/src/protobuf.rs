//! Reads the part of Protocol Buffers that etcd uses.

/// The value of a field of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field<'a> {
    /// An integer of variable length.
    Number(u64),
    /// Bytes, text, or an embedded message.
    Bytes(&'a [u8]),
}

/// Returns the fields of a message with their numbers, in the order in which they occur. If the message cannot be
/// parsed to its end, the last element is `None`.
pub fn fields(mut message: &[u8]) -> impl Iterator<Item = Option<(u64, Field<'_>)>> {
    std::iter::from_fn(move || {
        if message.is_empty() {
            return None;
        }
        let field = take_field(&mut message);
        if field.is_none() {
            message = &[];
        }
        Some(field)
    })
}

fn take_field<'a>(message: &mut &'a [u8]) -> Option<(u64, Field<'a>)> {
    let key = take_number(message)?;
    let field = match key & 7 {
        0 => Field::Number(take_number(message)?),
        2 => {
            let length = usize::try_from(take_number(message)?).ok()?;
            let (bytes, rest) = message.split_at_checked(length)?;
            *message = rest;
            Field::Bytes(bytes)
        }
        // Messages of etcd have no fields of fixed length.
        _ => return None,
    };
    Some((key >> 3, field))
}

/// Removes a number of variable length: each byte has seven bits, the lowest first, and the highest bit says whether
/// more follow.
pub fn take_number(message: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let (&byte, rest) = message.split_first()?;
        *message = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

/// A well-formed message. A field that it lacks is 0 or empty.
pub struct Message<'a>(Vec<(u64, Field<'a>)>);

impl<'a> Message<'a> {
    pub fn parse(bytes: &'a [u8]) -> Option<Message<'a>> {
        fields(bytes).collect::<Option<_>>().map(Message)
    }

    pub fn number(&self, field: u64) -> u64 {
        let value = |found: &(u64, Field)| match *found {
            (at, Field::Number(value)) if at == field => Some(value),
            _ => None,
        };
        self.0.iter().rev().find_map(value).unwrap_or_default()
    }

    pub fn bytes(&self, field: u64) -> &'a [u8] {
        self.repeated(field).last().unwrap_or_default()
    }

    pub fn repeated(&self, field: u64) -> impl Iterator<Item = &'a [u8]> {
        self.0.iter().filter_map(move |found| match *found {
            (at, Field::Bytes(bytes)) if at == field => Some(bytes),
            _ => None,
        })
    }
}
