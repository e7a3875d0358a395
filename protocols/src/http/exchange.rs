//! A request of HTTP under a fault. Its bytes are never changed, so signatures stay valid. Each changed answer ends its connection,
//! so no later request can get the wrong one. If the server's answer does not allow the fault, the client gets it unchanged.

use super::{Body, HeadBuffer, Request, Response};
use crate::{Answer, End, Exchange, Output, Plan, RequestKind, Unreadable, answer::success_with, s3};
use std::mem;

/// The most bytes of one message that are kept. A page of a listing, or a batch of keys, has far fewer.
const KEPT_BYTES_MAX: usize = 16 << 20;

pub(crate) struct HttpExchange {
    output: Output,
    plan: Plan,
    request: Request,
    /// `None` after its end.
    request_body: Option<Body>,
    response_head: HeadBuffer,
    response: Option<Response>,
    /// The bytes that are held back from each side: later requests, and the response.
    held_from_server: Vec<u8>,
    held_from_client: Vec<u8>,
    /// The content of the one body that the plan needs.
    content: Vec<u8>,
    /// The bytes of a body with a length that the client gets before the cut.
    left_to_cut: Option<u64>,
}

impl HttpExchange {
    /// Begins with the head of the request.
    pub fn new(request: Request, plan: Plan) -> HttpExchange {
        let (to_server, to_client) = match &plan {
            Plan::RestOfPage(rest) => (rest.request.bytes.clone(), Vec::new()),
            Plan::Fault(answer, _) if answer.is_uncertain() => (request.bytes.clone(), Vec::new()),
            // A client that has sent its body has to rewind it for a retry, which is the harder case.
            Plan::Fault(..) if request.expects_continue() => (Vec::new(), b"HTTP/1.1 100 Continue\r\n\r\n".to_vec()),
            Plan::Fault(..) => (Vec::new(), Vec::new()),
        };
        let mut exchange = HttpExchange {
            output: Output { to_client, to_server, ..Output::default() },
            plan,
            request_body: Some(request.body()),
            request,
            response_head: HeadBuffer::default(),
            response: None,
            held_from_server: Vec::new(),
            held_from_client: Vec::new(),
            content: Vec::new(),
            left_to_cut: None,
        };
        exchange.add_from_client(&[]);
        exchange
    }

    /// Notes that the server already has so many bytes of the head.
    pub fn note_passed(&mut self, count: usize) {
        self.output.to_server.drain(..count.min(self.output.to_server.len()));
        // It can then get no other head on this connection.
        if count > 0 {
            self.continue_first_page();
        }
    }

    /// If the request asks for the rest of a page, answers it without the server.
    fn continue_first_page(&mut self) {
        if let Plan::RestOfPage(rest) = &self.plan {
            let page = rest.answer(&self.request, None);
            self.output.to_server.clear();
            self.close_with(&success_with(&page, &self.request));
        }
    }

    /// Returns the fault that answers in place of the server, if there is one.
    fn refusal(&self) -> Option<Answer> {
        match self.plan {
            Plan::Fault(answer, _) if !answer.is_uncertain() => Some(answer),
            _ => None,
        }
    }

    fn close_with(&mut self, bytes: &[u8]) {
        self.output.to_client.extend_from_slice(bytes);
        self.output.end.get_or_insert(End::Close);
    }

    /// Passes on the held bytes of the response, except for so many at their end.
    fn pass_all_but(&mut self, kept: usize) {
        let count = self.held_from_client.len() - kept;
        self.output.to_client.extend(self.held_from_client.drain(..count));
    }

    fn read_response(&mut self, mut input: &[u8]) -> Result<(), Unreadable> {
        while self.response.is_none() {
            let Some(head) = self.response_head.take(&mut input)? else { return Ok(()) };
            let response = Response::parse(&head, &self.request)?;
            match response.status {
                101 => return Err(Unreadable::Http2),
                ..200 => self.pass_all_but(input.len()),
                status => (self.output.status, self.response) = (Some(status), Some(response)),
            }
        }
        match self.plan {
            Plan::Fault(Answer::CutBody, _) => self.cut(input),
            _ => self.replace(input),
        }
    }

    /// A client cannot notice a cut in a body that lasts until the end of its connection, so that one stays whole.
    fn cut(&mut self, mut input: &[u8]) -> Result<(), Unreadable> {
        self.pass_all_but(input.len());
        let response = self.response.as_mut().expect("the head was read");
        match (response.status, &mut response.body) {
            (200..300, Body::Length(length @ 1..)) => {
                let left = self.left_to_cut.get_or_insert(*length / 2);
                let count = (*left).min(input.len() as u64);
                *left -= count;
                self.output.to_client.extend_from_slice(&input[..count as usize]);
                self.held_from_client.clear();
                if *left == 0 {
                    self.output.end = Some(End::Close);
                }
            }
            (200..300, body @ Body::Chunked { .. }) => {
                // A stream may never end, so it is cut in its first chunk.
                let (whole, mut first) = (input, None);
                let has_ended = body.take(&mut input, |content| first = first.or(whole.subslice_range(content)))?;
                if let Some(content) = first {
                    self.close_with(&whole[..content.start.midpoint(content.end)]);
                } else if has_ended {
                    self.give_up();
                }
            }
            _ => self.give_up(),
        }
        Ok(())
    }

    fn replace(&mut self, mut input: &[u8]) -> Result<(), Unreadable> {
        let response = self.response.as_mut().expect("the head was read");
        let has_ended = response.body.take(&mut input, |content| self.content.extend_from_slice(content))?;
        let is_page = response.status == 200 && !response.is_encoded;
        // These calls send their status before they have their effect. Any other body may be endless.
        let is_at_work = !has_ended && Answer::ErrorIn200.fits(&RequestKind::of_http(&self.request));
        let content = if has_ended { mem::take(&mut self.content) } else { Vec::new() };
        let page = match self.plan {
            Plan::Fault(Answer::ErrorAfter(_) | Answer::ResetAfter, _) if is_at_work => return Ok(()),
            Plan::Fault(Answer::ErrorAfter(status), _) => {
                self.close_with(&status.error(&self.request));
                return Ok(());
            }
            Plan::Fault(Answer::ResetAfter, _) => {
                self.output.end = Some(End::Reset);
                return Ok(());
            }
            _ if !is_page => None,
            _ if !has_ended => return Ok(()),
            Plan::RestOfPage(ref rest) => Some(rest.answer(&self.request, Some(&content))),
            Plan::Fault(_, number) => s3::short_page(&content, &self.request, number).map(|(page, rest)| {
                self.output.rest_of_page = Some(rest);
                page
            }),
        };
        match page {
            Some(page) => self.close_with(&success_with(&page, &self.request)),
            None => self.give_up(),
        }
        Ok(())
    }
}

impl Exchange for HttpExchange {
    fn output(&self) -> &Output {
        &self.output
    }

    fn output_mut(&mut self) -> &mut Output {
        &mut self.output
    }

    fn is_refusal(&self) -> bool {
        self.refusal().is_some()
    }

    fn add_from_client(&mut self, bytes: &[u8]) {
        match self.output.end {
            Some(End::Unchanged) => return self.output.to_server.extend_from_slice(bytes),
            Some(_) => return,
            None => {}
        }
        let (refusal, mut rest) = (self.refusal(), bytes);
        let keep = |content: &[u8]| {
            if refusal == Some(Answer::FailedKeys) && self.content.len() < KEPT_BYTES_MAX {
                self.content.extend_from_slice(content);
            }
        };
        let has_ended = self.request_body.as_mut().map_or(Ok(true), |body| body.take(&mut rest, keep));
        if let Some(answer) = refusal {
            if has_ended != Ok(false) {
                self.close_with(&answer.refusal(&self.request, &self.content));
            }
            return;
        }
        self.output.to_server.extend_from_slice(&bytes[..bytes.len() - rest.len()]);
        self.held_from_server.extend_from_slice(rest);
        match has_ended {
            Ok(false) => {}
            Ok(true) if self.held_from_server.len() < KEPT_BYTES_MAX => self.request_body = None,
            _ => self.give_up(),
        }
    }

    fn add_from_server(&mut self, bytes: &[u8]) {
        match self.output.end {
            Some(End::Unchanged) => return self.output.to_client.extend_from_slice(bytes),
            Some(_) => return,
            None if self.refusal().is_some() => return,
            None => {}
        }
        self.held_from_client.extend_from_slice(bytes);
        if self.read_response(bytes).is_err() || self.held_from_client.len() > KEPT_BYTES_MAX {
            self.give_up();
        }
    }

    /// Lets all bytes pass, unless the request has already been kept from the server.
    fn give_up(&mut self) {
        if self.output.end.is_some() || self.is_refusal() {
            return;
        }
        // The server has answered another request than the client's, for example with a signature that has expired.
        if matches!(self.plan, Plan::RestOfPage(_)) && self.output.status.is_some() {
            return self.continue_first_page();
        }
        self.output.to_server.append(&mut self.held_from_server);
        self.output.to_client.append(&mut self.held_from_client);
        self.output.end = Some(End::Unchanged);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Status;
    use proptest::{prelude::*, test_runner::RngSeed};

    const PUT: &str = "PUT /lake/a HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n";
    const GET: &str = "GET /lake/a HTTP/1.1\r\n\r\n";
    const CONTINUE: &str = "HTTP/1.1 100 Continue\r\n\r\n";
    const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n";
    const CHUNKED: &str = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";

    fn status(code: u16) -> Status {
        Status::of_error(code).expect("an error")
    }

    fn of_s3(line: &str, length: usize) -> String {
        format!("{line} HTTP/1.1\r\nx-amz-content-sha256: 0\r\nContent-Length: {length}\r\n\r\n")
    }

    /// Returns what the server and the client get, and the end.
    fn carry(answer: Answer, [head, body, response]: [&str; 3], piece: usize) -> (String, String, Option<End>) {
        let mut exchange =
            HttpExchange::new(Request::at_start(head.as_bytes()).expect("a head"), Plan::Fault(answer, 0));
        body.as_bytes().chunks(piece).for_each(|bytes| exchange.add_from_client(bytes));
        response.as_bytes().chunks(piece).for_each(|bytes| exchange.add_from_server(bytes));
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (text(&exchange.output.to_server), text(&exchange.output.to_client), exchange.output.end)
    }

    #[test]
    fn an_error_comes_after_the_whole_request_which_the_server_never_gets() {
        assert_eq!(carry(Answer::Error(status(429)), [PUT, "dat", ""], 1), (String::new(), CONTINUE.into(), None));
        let (server, client, end) = carry(Answer::Error(status(429)), [PUT, "data", ""], 1);
        assert_eq!((server.as_str(), end), ("", Some(End::Close)));
        assert!(client.starts_with(&format!("{CONTINUE}HTTP/1.1 429")) && client.contains("Retry-After: 1\r\n"));
        let (_, client, _) = carry(Answer::Error(status(500)), ["HEAD /a HTTP/1.1\r\n\r\n", "", ""], 1);
        assert!(client.ends_with("\r\n\r\n"), "{client}");
    }

    #[test]
    fn an_error_after_the_effect_keeps_the_next_request_from_the_server() {
        for piece in [1, 1000] {
            let sent = [PUT, &format!("data{GET}"), &format!("{CONTINUE}{OK}stored")];
            let (server, client, end) = carry(Answer::ErrorAfter(status(502)), sent, piece);
            assert_eq!((server, end), (format!("{PUT}data"), Some(End::Close)));
            assert!(client.starts_with(&format!("{CONTINUE}HTTP/1.1 502")) && !client.contains("200"), "{client}");
        }
    }

    #[test]
    fn a_call_that_answers_before_its_effect_is_reset_only_at_its_end() {
        let end =
            |body| carry(Answer::ResetAfter, [&of_s3("POST /b/a?uploadId=1", 0), "", &format!("{OK}{body}")], 9).2;
        assert_eq!([end("   "), end("   ok.")], [None, Some(End::Reset)]);
    }

    #[test]
    fn a_body_is_cut_only_where_the_client_can_notice_it() {
        let cut = |response: &str| carry(Answer::CutBody, [GET, "", response], 1000);
        assert_eq!(cut(&format!("{OK}abcdef")), (GET.into(), format!("{OK}abc"), Some(End::Close)));
        assert_eq!(cut(&format!("{CHUNKED}4\r\nabcd\r\n0\r\n\r\n")).1, format!("{CHUNKED}4\r\nab"));
        for whole in ["HTTP/1.1 200 OK\r\n\r\nall", &format!("{CHUNKED}0\r\n\r\n"), &OK.replace("200", "404")] {
            assert_eq!(cut(whole), (GET.into(), whole.into(), Some(End::Unchanged)));
        }
    }

    #[test]
    fn each_key_of_a_batch_fails_with_its_own_spelling() {
        let batch = "<Delete><Quiet/><Object><Key>a&amp;b</Key></Object><Object><Key>c</Key></Object></Delete>";
        let (_, client, _) = carry(Answer::FailedKeys, [&of_s3("POST /b?delete", batch.len()), batch, ""], 7);
        assert!(client.starts_with("HTTP/1.1 200") && client.contains("<Error><Key>a&amp;b</Key><Code>"), "{client}");
        assert_eq!(client.matches("InternalError").count(), 2);
    }

    #[test]
    fn the_rest_of_a_page_comes_also_if_the_first_request_cannot_be_repeated() {
        let request =
            |query| Request::at_start(of_s3(&format!("GET /b?list-type=2{query}"), 0).as_bytes()).expect("a head");
        let page = b"<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>";
        let (_, rest) = s3::short_page(page, &request(""), 1).expect("a page");
        let begin = || HttpExchange::new(request("&continuation-token=whitewater1x"), Plan::RestOfPage(rest.clone()));
        let (mut refused, mut divided) = (begin(), begin());
        refused.add_from_server(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n");
        divided.note_passed(9);
        for exchange in [refused, divided] {
            let client = String::from_utf8_lossy(&exchange.output.to_client);
            assert!(client.starts_with("HTTP/1.1 200") && client.contains("<Key>a</Key>"), "{client}");
            assert_eq!((exchange.output.to_server.len(), exchange.output.end), (0, Some(End::Close)));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn a_response_passes_whole_unless_the_fault_ends_its_connection(
            response in "(HTTP/1.1 (100|101|200|404) A\r\n|Content-Length: [0-3]\r\n|Transfer-Encoding: chunked\r\n|\r\n|[0-2x]){0,14}",
            answer in prop::sample::select(&[Answer::CutBody, Answer::ResetAfter, Answer::ShortPage][..]),
            piece in 1..50_usize,
        ) {
            let (server, client, end) = carry(answer, [GET, "", &response], piece);
            prop_assert_eq!(server, GET);
            prop_assert!(response.starts_with(&client));
            prop_assert!(end != Some(End::Unchanged) || client == response);
        }
    }
}
