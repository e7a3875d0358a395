//! The messages of etcd, in the encoding of Protocol Buffers.

use crate::client::grpc::{Field, fields, put_bytes, put_number};

/// A well-formed message. A field that it lacks is 0 or empty.
pub(super) struct Message<'a>(Vec<(u64, Field<'a>)>);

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

/// Encodes a field of bytes, text, or an embedded message. A message is a sequence of fields.
pub(super) fn bytes(field: u64, bytes: &[u8]) -> Vec<u8> {
    let mut message = Vec::new();
    put_bytes(&mut message, field, bytes);
    message
}

pub(super) fn number(field: u64, value: u64) -> Vec<u8> {
    let mut message = Vec::new();
    put_number(&mut message, field, value);
    message
}
