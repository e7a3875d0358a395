//! A connection to a broker, from its first request with a fault on. An error code leaves the connection open, so further requests
//! can get faults. A broker works on one request of a connection at a time, so those behind a fault can wait here.
//!
//! A refusal has to come after the responses to all earlier requests, which may have been sent before the takeover. So the broker
//! gets a request without an effect in place of the refused one, and the response to that is replaced.

use super::{Request, SIZE_BYTES, refusal, request::frame_bytes, wire::Writer};
use crate::{Answer, End, Exchange, Output, Plan};
use std::mem;

const API_VERSIONS: i16 = 18;
/// The size and the correlation ID of a response.
const PREFIX_BYTES: usize = 8;
/// No client has more requests under way. So another ID shows that the takeover was in the middle of a response.
const UNDER_WAY_MAX: i32 = 1000;

pub struct KafkaExchange {
    output: Output,
    /// The client's bytes from the start of a frame on, which the broker has not got.
    from_client: Vec<u8>,
    /// The start of the broker's next response.
    prefix: Vec<u8>,
    response: Option<Response>,
    phase: Phase,
}

enum Phase {
    /// Whole requests pass, once the caller has seen each.
    Passing,
    Offered(Request),
    /// The rest of the request has yet to come.
    Collecting(Request, Answer),
    Awaiting(Awaited),
    /// The request waits until its fault ends.
    HoldingRequest(Request),
    /// These bytes of the broker wait until the fault ends.
    HoldingResponse(Vec<u8>),
    /// The framing is lost, and all bytes pass.
    Blind,
}

/// The response that a fault waits for.
struct Awaited {
    correlation: i32,
    /// `None` once the fault has ended.
    answer: Option<Answer>,
    replacement: Option<Vec<u8>>,
    /// The request that the broker has not got.
    refused: Option<Vec<u8>>,
}

struct Response {
    /// The number of its bytes that have yet to come.
    rest: usize,
    is_dropped: bool,
}

/// Begins with the first byte of a connection.
impl Default for KafkaExchange {
    fn default() -> KafkaExchange {
        let (output, from_client, prefix) = Default::default();
        KafkaExchange { output, from_client, prefix, response: None, phase: Phase::Passing }
    }
}

impl KafkaExchange {
    /// Begins with the head of the request.
    pub(crate) fn new(request: Request, answer: Answer) -> KafkaExchange {
        let (from_client, phase) = (request.bytes.clone(), Phase::Collecting(request, answer));
        let mut exchange = KafkaExchange { from_client, phase, ..KafkaExchange::default() };
        exchange.advance();
        exchange
    }

    /// Returns the length of the client's next frame, if all of it has come.
    fn whole_frame(&mut self) -> Option<usize> {
        match frame_bytes(&self.from_client) {
            Ok(length) => length.filter(|length| *length <= self.from_client.len()),
            Err(reason) => {
                (self.output.unreadable, self.phase) = (Some(reason), Phase::Blind);
                None
            }
        }
    }

    fn take_frame(&mut self) -> Vec<u8> {
        let length = self.whole_frame().expect("the phase began with a whole frame");
        self.from_client.drain(..length).collect()
    }

    fn advance(&mut self) {
        while matches!(self.phase, Phase::Passing | Phase::Collecting(..))
            && let Some(length) = self.whole_frame()
        {
            self.phase = match mem::replace(&mut self.phase, Phase::Passing) {
                Phase::Collecting(request, answer) => self.begin(request, answer),
                _ => match Request::parse(&self.from_client[..length]) {
                    Ok(request) => Phase::Offered(request),
                    Err(reason) => {
                        self.output.unreadable = Some(reason);
                        self.pass_frame()
                    }
                },
            };
        }
        if matches!(self.phase, Phase::Blind) {
            self.output.to_server.append(&mut self.from_client);
        }
        self.output.is_full = self.from_client.len() > 2 * super::FRAME_BYTES_MAX;
    }

    fn pass_frame(&mut self) -> Phase {
        let frame = self.take_frame();
        self.output.to_server.extend(frame);
        Phase::Passing
    }

    /// Returns the phase in which a fault begins with its whole request.
    fn begin(&mut self, request: Request, answer: Answer) -> Phase {
        let mut awaited =
            Awaited { correlation: request.correlation, answer: Some(answer), replacement: None, refused: None };
        match answer {
            Answer::ResetBefore => return self.end_with(End::Reset),
            Answer::LateRequest => {
                self.output.is_holding = true;
                return Phase::HoldingRequest(request);
            }
            Answer::Code(code) | Answer::CodeAfter(code) => {
                let length = self.whole_frame().expect("the caller has seen the whole frame");
                awaited.replacement = refusal::response(&request, &self.from_client[..length], code);
                if awaited.replacement.is_none() {
                    self.output.unreadable = Some(crate::Unreadable::MalformedKafka);
                    self.output.end = Some(End::Unchanged);
                    return self.pass_frame();
                }
            }
            _ => {}
        }
        if matches!(answer, Answer::Code(_)) {
            awaited.refused = Some(self.take_frame());
            let mut substitute = Writer { bytes: Vec::new(), is_flexible: false };
            substitute.short(API_VERSIONS).short(0).int(request.correlation).string(request.client_id.as_bytes());
            self.output.to_server.extend(substitute.frame());
        } else {
            self.pass_frame();
        }
        Phase::Awaiting(awaited)
    }

    fn end_with(&mut self, end: End) -> Phase {
        (self.output.end, self.output.is_holding) = (Some(end), false);
        if matches!(end, End::Reset | End::Broken) {
            self.from_client.clear();
        }
        Phase::Passing
    }

    /// Decides on the response whose prefix has come. Returns whether the client does not get it.
    fn meet_response(&mut self, correlation: i32) -> bool {
        let is_meant = |phase: &Phase| matches!(phase, Phase::Awaiting(it) if it.correlation == correlation);
        if !is_meant(&self.phase) {
            return false;
        }
        let Phase::Awaiting(Awaited { answer, replacement, refused, .. }) =
            mem::replace(&mut self.phase, Phase::Passing)
        else {
            unreachable!("the phase was just seen");
        };
        let is_dropped = refused.is_some() || answer.is_some_and(|answer| answer != Answer::SlowReply);
        self.phase = match (answer, replacement) {
            (None, _) => {
                self.output.to_server.extend(refused.unwrap_or_default());
                self.end_with(End::Unchanged)
            }
            (Some(_), Some(replacement)) => {
                self.output.to_client.extend(replacement);
                self.end_with(End::Replaced)
            }
            (Some(Answer::SlowReply), None) => {
                self.output.is_holding = true;
                Phase::HoldingResponse(Vec::new())
            }
            (Some(_), None) => self.end_with(End::Reset),
        };
        is_dropped
    }

    /// Reads the prefix of a response, and returns `None` if it cannot be one.
    fn begin_response(&mut self) -> Option<Response> {
        let [size, correlation] =
            [0, SIZE_BYTES].map(|at| i32::from_be_bytes(*self.prefix[at..].first_chunk().expect("a prefix")));
        let rest = usize::try_from(size).ok()?.checked_sub(PREFIX_BYTES - SIZE_BYTES)?;
        if let Phase::Awaiting(awaited) = &self.phase
            && !(0..=UNDER_WAY_MAX).contains(&awaited.correlation.wrapping_sub(correlation))
        {
            return None;
        }
        Some(Response { rest, is_dropped: self.meet_response(correlation) })
    }

    /// Lets all bytes pass from now on. If the broker has got a substitute, the connection cannot go on.
    fn stop_reading(&mut self) {
        match mem::replace(&mut self.phase, Phase::Blind) {
            Phase::Awaiting(Awaited { refused: Some(_), .. }) => {
                self.phase = self.end_with(End::Broken);
                return;
            }
            Phase::HoldingResponse(held) => self.output.to_client.extend(held),
            _ => {}
        }
        self.output.to_client.append(&mut self.prefix);
        self.output.is_holding = false;
        self.output.end.get_or_insert(End::Unchanged);
    }

    fn deliver(&mut self, bytes: &[u8]) {
        match &mut self.phase {
            Phase::HoldingResponse(held) => held.extend_from_slice(bytes),
            _ => self.output.to_client.extend_from_slice(bytes),
        }
    }

    fn is_closed(&self) -> bool {
        matches!(self.output.end, Some(End::Reset | End::Broken))
    }
}

impl Exchange for KafkaExchange {
    fn output(&self) -> &Output {
        &self.output
    }

    fn output_mut(&mut self) -> &mut Output {
        &mut self.output
    }

    fn add_from_client(&mut self, bytes: &[u8]) {
        if !self.is_closed() {
            self.from_client.extend_from_slice(bytes);
            self.advance();
        }
    }

    fn add_from_server(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() && !self.is_closed() {
            if let Some(Response { rest, is_dropped }) = self.response.take().filter(|response| response.rest > 0) {
                let part = bytes.split_off(..rest.min(bytes.len())).expect("it is within the bytes");
                self.response = Some(Response { rest: rest - part.len(), is_dropped });
                self.deliver(if is_dropped { &[] } else { part });
            } else if matches!(self.phase, Phase::Blind) {
                self.deliver(mem::take(&mut bytes));
            } else {
                let missing = (PREFIX_BYTES - self.prefix.len()).min(bytes.len());
                self.prefix.extend(bytes.split_off(..missing).expect("it is within the bytes"));
                if self.prefix.len() < PREFIX_BYTES {
                    break;
                }
                self.response = self.begin_response();
                match self.response {
                    Some(Response { is_dropped: true, .. }) => self.prefix.clear(),
                    Some(Response { is_dropped: false, .. }) => {
                        let prefix = mem::take(&mut self.prefix);
                        self.deliver(&prefix);
                    }
                    None => self.stop_reading(),
                }
            }
        }
        self.advance();
    }

    fn give_up(&mut self) {
        self.phase = match mem::replace(&mut self.phase, Phase::Passing) {
            Phase::Collecting(..) => self.end_with(End::Unchanged),
            Phase::Awaiting(awaited) => Phase::Awaiting(Awaited { answer: None, ..awaited }),
            // A broker may drop a request whose connection has ended. So the client's end waits for the response.
            Phase::HoldingRequest(Request { correlation, .. }) => {
                self.pass_frame();
                Phase::Awaiting(Awaited { correlation, answer: None, replacement: None, refused: None })
            }
            Phase::HoldingResponse(held) => {
                self.output.to_client.extend(held);
                self.end_with(End::Unchanged)
            }
            other @ (Phase::Passing | Phase::Offered(_) | Phase::Blind) => other,
        };
        self.advance();
    }

    fn note_end(&mut self) {
        if !self.is_closed() {
            self.stop_reading();
            self.advance();
        }
    }

    fn next_request(&self) -> Option<crate::Request> {
        match &self.phase {
            Phase::Offered(request) => Some(crate::Request::Kafka(request.clone())),
            _ => None,
        }
    }

    fn go_on(&mut self, plan: Option<Plan>) {
        let Phase::Offered(request) = mem::replace(&mut self.phase, Phase::Passing) else { panic!("no request waits") };
        self.phase = match plan {
            Some(Plan::Fault(answer, _)) => {
                self.output.end = None;
                Phase::Collecting(request, answer)
            }
            Some(Plan::RestOfPage(_)) | None => self.pass_frame(),
        };
        self.advance();
    }
}
