//! The messages of etcd, in the encoding of Protocol Buffers.

pub(super) use crate::protocol::grpc::Message;
use crate::{
    outcome::CallError,
    protocol::grpc::{put_bytes, put_number},
};

pub(super) fn parsed(message: &[u8]) -> Result<Message<'_>, CallError> {
    Message::parse(message).ok_or_else(|| CallError::Garbled("the answer is no message".to_owned()))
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
