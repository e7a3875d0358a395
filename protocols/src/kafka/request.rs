//! The head of a request, and the framing of a client's bytes.

use super::{Api, FRAME_BYTES_MAX, SIZE_BYTES, api::UNACKNOWLEDGED, wire::Reader};
use crate::Unreadable;
use std::{mem, ops::RangeInclusive};

/// A head has so many bytes, unless its frame is shorter. They have all that names a request, and fit into one TCP segment.
const HEAD_BYTES: usize = 1024;
/// With room for later releases.
const KEYS: RangeInclusive<i16> = 0..=127;
const VERSIONS: RangeInclusive<i16> = 0..=31;

#[derive(Clone, Debug)]
pub struct Request {
    /// As the client has sent them, with the size.
    pub(crate) bytes: Vec<u8>,
    pub(crate) api: Api,
    pub(crate) detail: Option<&'static str>,
    pub(crate) client_id: String,
    pub version: i16,
    pub correlation: i32,
    /// The position of the body in the frame. It is known only for a request with a layout.
    pub(super) body: usize,
}

/// The fields that all versions begin with.
struct Header<'a> {
    key: i16,
    version: i16,
    correlation: i32,
    client_id: &'a str,
}

impl<'a> Header<'a> {
    /// Other protocols also begin with a size and small numbers. A name behind these tells this one from them.
    fn read(reader: &mut Reader<'a>) -> Option<Header<'a>> {
        let (size, key, version, correlation) = (reader.int()?, reader.short()?, reader.short()?, reader.int()?);
        let client_id = str::from_utf8(reader.string()??).ok()?;
        let is_name = !client_id.is_empty() && !client_id.contains(char::is_control);
        let has_room = usize::try_from(size).is_ok_and(|size| size >= 10 + client_id.len());
        let is_usual = KEYS.contains(&key) && VERSIONS.contains(&version) && correlation >= 0;
        (is_name && has_room && is_usual).then_some(Header { key, version, correlation, client_id })
    }
}

/// Returns the length of the frame that these bytes begin, with its size, once that size has come.
pub(super) fn frame_bytes(bytes: &[u8]) -> Result<Option<usize>, Unreadable> {
    let Some(size) = bytes.first_chunk().map(|size| i32::from_be_bytes(*size)) else { return Ok(None) };
    match usize::try_from(size) {
        Ok(size) if size <= FRAME_BYTES_MAX => Ok(Some(SIZE_BYTES + size)),
        Ok(_) => Err(Unreadable::OversizedKafka),
        Err(_) => Err(Unreadable::MalformedKafka),
    }
}

impl Request {
    pub fn api_name(&self) -> &'static str {
        self.api.name
    }

    /// Returns whether it and its response have a flexible version. That is known only if it can get an error code.
    pub fn is_flexible(&self) -> Option<bool> {
        self.api.layout().map(|layout| self.version >= layout.flexible_from)
    }

    /// Reads the head of a frame.
    pub(super) fn parse(frame: &[u8]) -> Result<Request, Unreadable> {
        let bytes = &frame[..frame.len().min(HEAD_BYTES)];
        let mut reader = Reader { bytes, is_flexible: false };
        let Header { key, version, correlation, client_id } =
            Header::read(&mut reader).ok_or(Unreadable::MalformedKafka)?;
        let api = Api::of_key(key).ok_or(Unreadable::UnknownKafka)?;
        let client_id = client_id.to_owned();
        let mut request =
            Request { bytes: bytes.to_vec(), api, detail: None, client_id, version, correlation, body: 0 };
        let Some(layout) = api.layout() else { return Ok(request) };
        if !layout.versions.contains(&version) {
            return Err(Unreadable::UnknownKafka);
        }
        reader.is_flexible = version >= layout.flexible_from;
        reader.end().ok_or(Unreadable::MalformedKafka)?;
        request.body = bytes.len() - reader.bytes.len();
        request.detail = request.read_detail(reader, layout.details).ok_or(Unreadable::MalformedKafka)?;
        Ok(request)
    }

    /// Returns `None` if the body is malformed.
    fn read_detail(&self, mut body: Reader<'_>, details: &[&'static str]) -> Option<Option<&'static str>> {
        let position = match self.api.name {
            "Produce" => {
                let (transaction, acks, _timeout) = (body.string()?, body.short()?, body.int()?);
                // The response to this request can have a header that looks like that of a request.
                let is_request = transaction.is_none_or(|id| !id.is_empty()) && body.count()? > 0;
                return (is_request && (-1..=1).contains(&acks)).then_some((acks == 0).then_some(UNACKNOWLEDGED));
            }
            "EndTxn" => {
                let _producer = (body.string()?, body.take(10)?);
                body.byte()?.into()
            }
            "InitProducerId" => body.string()?.is_some().into(),
            "FindCoordinator" if self.version == 0 => 0,
            "FindCoordinator" => {
                if self.version < 4 {
                    body.string()?;
                }
                body.byte()?.into()
            }
            _ => return Some(None),
        };
        Some(details.get::<usize>(position).copied())
    }
}

/// Finds the requests in the bytes of a client.
#[derive(Default)]
pub struct Requests {
    head: Vec<u8>,
    /// The number of bytes that the last frame has yet to bring.
    rest: usize,
}

impl Requests {
    pub(crate) fn may_begin_with(bytes: &[u8]) -> bool {
        Header::read(&mut Reader { bytes, is_flexible: false }).is_some()
    }

    /// Consumes bytes up to the end of the next head, and returns its request. After an error, the framing is unknown.
    pub(crate) fn next(&mut self, input: &mut &[u8]) -> Result<Option<Request>, Unreadable> {
        let passed = self.rest.min(input.len());
        (self.rest, *input) = (self.rest - passed, &input[passed..]);
        self.fill_head(input, SIZE_BYTES);
        let Some(length) = frame_bytes(&self.head)? else { return Ok(None) };
        self.fill_head(input, length.min(HEAD_BYTES));
        if self.head.len() < length.min(HEAD_BYTES) {
            return Ok(None);
        }
        self.rest = length - self.head.len();
        Request::parse(&mem::take(&mut self.head)).map(Some)
    }

    fn fill_head(&mut self, input: &mut &[u8], length: usize) {
        let (taken, rest) = input.split_at(length.saturating_sub(self.head.len()).min(input.len()));
        self.head.extend_from_slice(taken);
        *input = rest;
    }
}
