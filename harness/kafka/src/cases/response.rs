//! Reads the responses that a proxy passes on. Each function gets a frame without its size.

use crate::admin::Code;
use whitewater_protocols::kafka::{
    Request,
    wire::{Reader, Writer},
};

const UUID_BYTES: usize = 16;
const METADATA_FLEXIBLE_FROM: i16 = 9;

/// Returns a reader behind the header, and behind the time of the throttle if this version has it there.
fn body<'a>(frame: &'a [u8], request: &Request, is_flexible: bool, throttle_from: i16) -> Option<Reader<'a>> {
    let mut reader = Reader { bytes: frame, is_flexible };
    let _header = (reader.int()?, reader.end()?);
    if request.version >= throttle_from {
        reader.int()?;
    }
    Some(reader)
}

/// Returns the error code of a response to a producer or a member, or that of its first partition.
pub fn code(frame: &[u8], request: &Request) -> Option<Code> {
    let never = i16::MAX;
    // The second number is the first version whose topics have IDs, for a response with topics.
    let (throttle_from, topics) = match request.api_name() {
        "Produce" => (never, Some(13)),
        "OffsetCommit" => (3, Some(10)),
        "TxnOffsetCommit" => (0, Some(6)),
        "AddPartitionsToTxn" => (0, Some(never)),
        "JoinGroup" => (2, None),
        "Heartbeat" | "LeaveGroup" | "SyncGroup" => (1, None),
        "ConsumerGroupHeartbeat" | "InitProducerId" | "AddOffsetsToTxn" | "EndTxn" => (0, None),
        _ => return None,
    };
    let mut body = body(frame, request, request.is_flexible()?, throttle_from)?;
    if let Some(ids_from) = topics {
        body.count().filter(|topics| *topics > 0)?;
        let _topic = if request.version >= ids_from { body.take(UUID_BYTES)? } else { body.string()?? };
        let _partition = (body.count().filter(|partitions| *partitions > 0)?, body.int()?);
    }
    body.short().map(Code)
}

/// Copies a response, and replaces the addresses in it.
struct Copy<'a, F> {
    read: Reader<'a>,
    /// The bytes that `written` does not have yet.
    rest: &'a [u8],
    written: Writer,
    replace: F,
}

impl<F: FnMut(&str, u16) -> Option<(String, u16)>> Copy<'_, F> {
    /// Replaces the host and the port behind the ID of a node, which comes next.
    fn node(&mut self) -> Option<()> {
        self.read.int()?;
        let before = &self.rest[..self.rest.len() - self.read.bytes.len()];
        let (host, port) = (self.read.string()?.unwrap_or_default(), self.read.int()?);
        // A response with an error has no address.
        if let Ok(port @ 1..) = u16::try_from(port) {
            let (host, port) = (self.replace)(str::from_utf8(host).ok()?, port)?;
            self.written.raw(before).string(host.as_bytes()).int(port.into());
            self.rest = self.read.bytes;
        }
        Some(())
    }

    fn metadata(&mut self, version: i16) -> Option<()> {
        for _ in 0..self.read.count()? {
            self.node()?;
            if version >= 1 {
                let _rack = self.read.string()?;
            }
            self.read.end()?;
        }
        Some(())
    }

    fn coordinators(&mut self, version: i16) -> Option<()> {
        if version < 4 {
            self.read.short()?;
            if version >= 1 {
                let _message = self.read.string()?;
            }
            return self.node();
        }
        for _ in 0..self.read.count()? {
            let _key = self.read.string()?;
            self.node()?;
            let _error = (self.read.short()?, self.read.string()?, self.read.end()?);
        }
        Some(())
    }
}

/// Returns the whole frame of a response, with other addresses for its brokers. Returns `None` if it cannot be read, or if
/// `replace` knows no address.
pub fn redirected(
    frame: &[u8],
    request: &Request,
    replace: impl FnMut(&str, u16) -> Option<(String, u16)>,
) -> Option<Vec<u8>> {
    let copy = |is_flexible: bool, throttle_from: i16| {
        let (read, written) = (body(frame, request, is_flexible, throttle_from)?, Vec::new());
        Some(Copy { read, rest: frame, written: Writer { bytes: written, is_flexible }, replace })
    };
    let mut copy = match request.api_name() {
        "Metadata" => {
            let mut copy = copy(request.version >= METADATA_FLEXIBLE_FROM, 3)?;
            copy.metadata(request.version).map(|()| copy)?
        }
        "FindCoordinator" => {
            let mut copy = copy(request.is_flexible()?, 1)?;
            copy.coordinators(request.version).map(|()| copy)?
        }
        _ => return Some([&(frame.len() as u32).to_be_bytes()[..], frame].concat()),
    };
    Some(copy.written.raw(copy.rest).frame())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*, sample::select};

    fn request(key: i16, version: i16) -> Request {
        let mut header = Writer { bytes: Vec::new(), is_flexible: false };
        header.short(key).short(version).int(7).string(b"c").raw(&[0, 1, 0, 0, 0]);
        match whitewater_protocols::Request::at_start(&header.frame()) {
            Some(whitewater_protocols::Request::Kafka(request)) => request,
            _ => panic!("no request"),
        }
    }

    fn metadata(is_flexible: bool, hosts: &[(&str, i32)]) -> Writer {
        let mut response = Writer { bytes: Vec::new(), is_flexible };
        response.int(7).end().int(0).count(hosts.len());
        for (id, (host, port)) in (1..).zip(hosts) {
            response.int(id).string(host.as_bytes()).int(*port).null_string().end();
        }
        response.raw(b"the rest");
        response
    }

    #[test]
    fn each_broker_of_a_metadata_response_gets_its_new_address() {
        for (version, is_flexible) in [(4, false), (12, true)] {
            let (old, new) = ([("n1", 9092), ("n2", 9093)], [("of n1", 92), ("of n2", 93)]);
            let replace = |host: &str, port| Some((format!("of {host}"), port - 9000));
            let frame = redirected(&metadata(is_flexible, &old).bytes, &request(3, version), replace);
            assert_eq!(frame, Some(metadata(is_flexible, &new).frame()));
        }
    }

    proptest! {
        #[test]
        fn a_response_without_other_addresses_is_unchanged_or_refused(
            (key, version) in select(&[(3, 0), (3, 8), (3, 13), (10, 1), (10, 4), (8, 9), (11, 5)][..]),
            frame in vec(select(&[0, 0, 0, 1, 2, 3][..]), 0..60),
        ) {
            let request = request(key, version);
            let _ = code(&frame, &request);
            let copied = redirected(&frame, &request, |host, port| (!host.is_empty()).then(|| (host.to_owned(), port)));
            prop_assert!(copied.is_none_or(|copied| copied[4..] == frame));
        }
    }
}
