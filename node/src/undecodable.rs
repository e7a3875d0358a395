//! Says in words why postcard cannot decode some bytes. Its own messages are only names, such as `Pop`.

use postcard::{DecodeError, DeserializerError, UnexpectedEnd};

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Undecodable {
    #[error("the data ends too early")]
    Short,
    #[error("the data has an invalid value")]
    Invalid,
}

impl From<DeserializerError<UnexpectedEnd, !>> for Undecodable {
    fn from(error: DeserializerError<UnexpectedEnd, !>) -> Undecodable {
        match error {
            DeserializerError::Decode(DecodeError::Pop(_)) => Undecodable::Short,
            _ => Undecodable::Invalid,
        }
    }
}
