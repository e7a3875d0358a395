//! Traffic that gets no faults.

use serde::{Deserialize, Serialize};

/// The reason why bytes are not read as HTTP/1.1 or as Kafka. They pass unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unreadable {
    Tls,
    Http2,
    Malformed,
    Oversized,
    MalformedKafka,
    OversizedKafka,
    UnknownKafka,
}

impl Unreadable {
    pub const ALL: [Unreadable; 7] = [
        Unreadable::Tls,
        Unreadable::Http2,
        Unreadable::Malformed,
        Unreadable::Oversized,
        Unreadable::MalformedKafka,
        Unreadable::OversizedKafka,
        Unreadable::UnknownKafka,
    ];

    /// Returns the name under which the evidence of a fault stores it.
    pub fn name(self) -> &'static str {
        match self {
            Unreadable::Tls => "saw_tls",
            Unreadable::Http2 => "saw_http2",
            Unreadable::Malformed => "saw_malformed_http",
            Unreadable::Oversized => "saw_oversized_http",
            Unreadable::MalformedKafka => "saw_malformed_kafka",
            Unreadable::OversizedKafka => "saw_oversized_kafka",
            Unreadable::UnknownKafka => "saw_unknown_kafka",
        }
    }

    /// Recognises the first bytes of a connection.
    pub fn of_opening(bytes: &[u8]) -> Option<Unreadable> {
        match bytes {
            // A record of the handshake, with a ClientHello.
            [22, 3, 0..=4, _, _, 1, ..] => Some(Unreadable::Tls),
            _ if bytes.starts_with(b"PRI * HTTP/2") => Some(Unreadable::Http2),
            _ => None,
        }
    }

    /// Also recognises a request on a connection whose beginning is not known.
    pub fn of_request(bytes: &[u8]) -> Option<Unreadable> {
        match *bytes {
            // A record of application data.
            [23, 3, 3, ..] => Some(Unreadable::Tls),
            // A frame HEADERS with the flag END_HEADERS, in a stream that the client has opened.
            [0, _, _, 1, flags, 0, _, _, stream, ..] if flags & 4 != 0 && stream % 2 == 1 => Some(Unreadable::Http2),
            _ => Unreadable::of_opening(bytes),
        }
    }

    /// Returns what such traffic is, and how it can get faults.
    pub fn words(self) -> &'static str {
        match self {
            Unreadable::Tls => "traffic under TLS got no error answers; if it is HTTP, use an `http://` address",
            Unreadable::Http2 => "traffic of HTTP/2 got no error answers; let its client use HTTP/1.1, if it can",
            Unreadable::Malformed => "malformed HTTP passed unchanged",
            Unreadable::Oversized => "HTTP with a head of over 64 KiB or 256 fields passed unchanged",
            Unreadable::MalformedKafka => "a malformed frame of Kafka passed unchanged",
            Unreadable::OversizedKafka => "a frame of Kafka with over 16 MiB passed unchanged",
            Unreadable::UnknownKafka => "a request of Kafka with an unknown kind or version passed unchanged",
        }
    }
}
