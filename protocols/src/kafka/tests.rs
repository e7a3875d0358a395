use super::{Code, FRAME_BYTES_MAX, wire::Writer};
use crate::{Answer, End, Exchange, Plan, Request, RequestKind, Requests, Unreadable};
use proptest::{collection::vec, prelude::*, test_runner::RngSeed};

const ANSWERS: usize = 7;

fn code(name: &str) -> Code {
    Code::named(name).expect("a code")
}

fn answer(position: usize) -> Answer {
    let code = code("NOT_COORDINATOR");
    let all: [Answer; ANSWERS] = [
        Answer::Code(code),
        Answer::CodeAfter(code),
        Answer::ResetAfter,
        Answer::ResetBefore,
        Answer::SlowReply,
        Answer::LateRequest,
        Answer::CutOff,
    ];
    all[position]
}

fn frame([key, version]: [i16; 2], correlation: i32, body: &[u8]) -> Vec<u8> {
    let mut writer = Writer { bytes: Vec::new(), is_flexible: false };
    writer.short(key).short(version).int(correlation).string(b"shop").raw(body).frame()
}

fn end_txn(correlation: i32, commits: bool) -> Vec<u8> {
    frame([26, 1], correlation, &[b"\0\x02tx", &[0; 10][..], &[commits.into()]].concat())
}

/// Sends the record `abc` to the partition 5 of the topic `t`, in version 9.
fn produce(acks: u8) -> Vec<u8> {
    frame([0, 9], 7, &[b"\0\0\0", &[acks][..], b"\0\0\0\x09\x02\x02t\x02\0\0\0\x05\x04abc\0\0\0"].concat())
}

/// The response to version 1 of `EndTxn`.
fn response(correlation: i32, code: i16) -> Vec<u8> {
    Writer { bytes: Vec::new(), is_flexible: false }.int(correlation).int(0).short(code).frame()
}

fn kind(frame: &[u8]) -> RequestKind {
    RequestKind::of(&Request::at_start(frame).expect("a request"))
}

fn begin(frame: &[u8], answer: Answer) -> Box<dyn Exchange> {
    let request = Request::at_start(frame).expect("a request");
    let rest = frame[request.bytes().len()..].to_vec();
    let mut exchange = request.exchange(Plan::Fault(answer, 0), 0);
    exchange.add_from_client(&rest);
    exchange
}

/// Removes the bytes that are ready for the server and for the client.
fn take(exchange: &mut dyn Exchange) -> [Vec<u8>; 2] {
    let output = exchange.output_mut();
    [std::mem::take(&mut output.to_server), std::mem::take(&mut output.to_client)]
}

#[test]
fn a_request_has_the_name_of_its_api_and_its_purpose() {
    for (frame, name) in [
        (end_txn(1, true), "EndTxn commit"),
        (end_txn(1, false), "EndTxn abort"),
        (produce(1), "Produce"),
        (produce(0), "Produce unacknowledged"),
        (frame([10, 4], 1, b"\0\x01\x02\x02g\0"), "FindCoordinator transaction"),
        (frame([10, 0], 1, b"\0\x01g"), "FindCoordinator group"),
        (frame([22, 0], 1, b"\xff\xff\0\0\0\x01"), "InitProducerId idempotent"),
        (frame([1, 25], 1, b"any"), "Fetch"),
    ] {
        assert_eq!(kind(&frame).to_string(), name);
        assert_eq!(RequestKind::parse(name), Some(Ok(kind(&frame))));
    }
    let covers = |name| RequestKind::parse(name).expect("a name").expect("a right one");
    let commit = Request::at_start(&end_txn(1, true)).expect("a request");
    assert_eq!(["EndTxn", "EndTxn abort", "Fetch"].map(|name| covers(name).covers(&commit)), [true, false, false]);
    assert_eq!(RequestKind::parse("Fetch rows"), None);
}

#[test]
fn other_protocols_and_responses_are_no_requests() {
    let zookeeper = b"\0\0\0\x0f\0\0\0\x05\0\0\0\x04\0\0\0\x02/a\0";
    let postgres = b"\0\0\0\x17\0\x03\0\0user\0postgres\0\0";
    assert!([&zookeeper[..], postgres].iter().all(|bytes| Requests::beginning_with(bytes).is_none()));
    for correlation in 0..32 {
        let mut produced = Writer { bytes: Vec::new(), is_flexible: false };
        produced.int(correlation).int(1).string(b"orders").int(1).int(3).short(0).long(7).long(-1).long(0).int(0);
        let request = Request::at_start(&produced.frame());
        assert!(request.is_none(), "{request:?}");
    }
}

#[test]
fn a_code_fits_only_where_a_broker_may_give_it() {
    let fits =
        |frame: &[u8], name| [Answer::Code, Answer::CodeAfter].map(|answer| answer(code(name)).fits(&kind(frame)));
    assert_eq!(fits(&produce(1), "NOT_ENOUGH_REPLICAS"), [true, false]);
    assert_eq!(fits(&produce(1), "REQUEST_TIMED_OUT"), [false, true]);
    assert_eq!(fits(&produce(1), "NOT_COORDINATOR"), [false, false]);
    assert_eq!(fits(&frame([12, 0], 1, b""), "COORDINATOR_LOAD_IN_PROGRESS"), [false, false]);
    assert!((0..ANSWERS).all(|position| !answer(position).fits(&kind(&produce(0)))));
    assert!(!Answer::SlowReply.fits(&kind(b"GET / HTTP/1.1\r\n\r\n")) && !Answer::CutBody.fits(&kind(&produce(1))));
    let may_get = |name| RequestKind::parse(name).expect("a name").expect("a right one").may_get(answer(0));
    let names = ["InitProducerId", "InitProducerId idempotent", "Produce", "PUT /a"];
    assert_eq!(names.map(may_get), [true, false, false, false]);
    assert!(Code::BEFORE.iter().chain(&Code::AFTER).all(|name| Code::named(name).is_some()));
}

#[test]
fn a_refusal_has_each_partition_of_its_request() {
    let mut exchange = begin(&produce(1), Answer::Code(code("NOT_ENOUGH_REPLICAS")));
    exchange.add_from_server(&response(7, 0));
    let expected = [&b"\0\0\0\x07\0\x02\x02t\x02\0\0\0\x05\0\x13"[..], &[0xff; 24], b"\x01\0\0\0\0\0\0\0\0"].concat();
    assert_eq!(take(&mut *exchange)[1][4..], expected);
}

#[test]
fn a_refusal_comes_behind_earlier_responses_and_later_requests_go_on() {
    for piece in [1, 1000] {
        let mut exchange = begin(&end_txn(7, true), Answer::Code(code("NOT_COORDINATOR")));
        end_txn(8, true).chunks(piece).for_each(|bytes| exchange.add_from_client(bytes));
        assert_eq!(take(&mut *exchange), [frame([18, 0], 7, b""), vec![]]);
        [response(6, 0), response(7, 0)].concat().chunks(piece).for_each(|bytes| exchange.add_from_server(bytes));
        assert_eq!(take(&mut *exchange), [vec![], [response(6, 0), response(7, 16)].concat()]);
        assert_eq!(exchange.output().end, Some(End::Replaced));

        assert!(exchange.next_request().is_some());
        exchange.go_on(Some(Plan::Fault(Answer::CodeAfter(code("COORDINATOR_NOT_AVAILABLE")), 1)));
        response(8, 0).chunks(piece).for_each(|bytes| exchange.add_from_server(bytes));
        assert_eq!(take(&mut *exchange), [end_txn(8, true), response(8, 15)]);
    }
}

#[test]
fn a_refusal_that_ends_before_its_response_lets_the_request_pass() {
    let mut exchange = begin(&end_txn(7, true), answer(0));
    take(&mut *exchange);
    exchange.give_up();
    exchange.add_from_server(&response(7, 35));
    assert_eq!(take(&mut *exchange), [end_txn(7, true), vec![]]);
    exchange.add_from_server(&response(7, 0));
    assert_eq!((take(&mut *exchange), exchange.output().end), ([vec![], response(7, 0)], Some(End::Unchanged)));
}

#[test]
fn a_held_message_comes_when_its_fault_ends() {
    let mut late = begin(&end_txn(7, true), Answer::LateRequest);
    assert_eq!((take(&mut *late), late.output().is_holding), ([vec![], vec![]], true));
    late.give_up();
    assert_eq!((take(&mut *late), late.output().is_holding), ([end_txn(7, true), vec![]], true));
    late.add_from_server(&response(7, 0));
    assert_eq!((take(&mut *late), late.output().is_holding), ([vec![], response(7, 0)], false));

    let mut slow = begin(&end_txn(7, true), Answer::SlowReply);
    slow.add_from_server(&[response(6, 0), response(7, 0)].concat());
    assert_eq!((take(&mut *slow), slow.output().is_holding), ([end_txn(7, true), response(6, 0)], true));
    slow.give_up();
    assert_eq!(take(&mut *slow), [vec![], response(7, 0)]);
}

#[test]
fn a_takeover_in_the_middle_of_a_response_changes_nothing() {
    let mut exchange = begin(&end_txn(7, true), answer(1));
    exchange.add_from_server(b"the rest of some records");
    assert_eq!(take(&mut *exchange), [end_txn(7, true), b"the rest of some records".to_vec()]);
    assert_eq!(exchange.output().end, Some(End::Unchanged));
    let mut refused = begin(&end_txn(7, true), answer(0));
    refused.add_from_server(b"the rest of some records");
    assert_eq!(refused.output().end, Some(End::Broken));
}

#[test]
fn unreadable_frames_pass_unchanged_with_their_reason() {
    let oversized = [&(FRAME_BYTES_MAX as u32 + 1).to_be_bytes()[..], &end_txn(8, true)[4..]].concat();
    for (bytes, reason) in [
        (frame([26, 9], 8, b""), Unreadable::UnknownKafka),
        (frame([120, 0], 8, b""), Unreadable::UnknownKafka),
        (frame([26, 1], 8, b"\x7f"), Unreadable::MalformedKafka),
        (oversized, Unreadable::OversizedKafka),
    ] {
        let found = Requests::beginning_with(&bytes).expect("a header").next(&mut &bytes[..]);
        assert_eq!(found.err(), Some(reason));
        let mut exchange = begin(&end_txn(7, true), answer(1));
        exchange.add_from_server(&response(7, 0));
        take(&mut *exchange);
        exchange.add_from_client(&bytes);
        assert_eq!((&take(&mut *exchange)[0], exchange.output().unreadable), (&bytes, Some(reason)));
    }
    let mut cut = produce(1);
    cut.truncate(cut.len() - 5);
    cut[3] -= 5;
    let mut exchange = begin(&cut, answer(0));
    assert_eq!((&take(&mut *exchange)[0], exchange.output().end), (&cut, Some(End::Unchanged)));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 2000, ..ProptestConfig::default() })]

    #[test]
    fn requests_are_found_in_pieces_of_any_size(lengths in vec(0..3000_usize, 1..5), piece in 1..2000_usize) {
        let bytes = Vec::from_iter(lengths.iter().flat_map(|length| frame([1, 4], 1, &vec![0; *length])));
        let (mut requests, mut found) = (Requests::beginning_with(&bytes).expect("a header"), 0);
        for mut part in bytes.chunks(piece) {
            while !part.is_empty() {
                found += usize::from(requests.next(&mut part).expect("whole frames").is_some());
            }
        }
        prop_assert_eq!(found, lengths.len());
    }

    /// Small numbers are likely to be lengths and counts.
    #[test]
    fn any_request_reaches_the_broker_whole_or_not_at_all(
        key in prop::sample::select(vec![0_i16, 8, 9, 10, 11, 12, 13, 14, 22, 24, 25, 26, 28, 68]),
        version in 0..14_i16,
        body in vec(prop_oneof![0..4_u8, any::<u8>()], 0..80),
        from_server in vec(any::<u8>(), 0..20),
        position in 0..ANSWERS,
    ) {
        let request = frame([key, version], 7, &body);
        if Request::at_start(&request).is_some() {
            let mut exchange = begin(&request, answer(position));
            exchange.add_from_server(&from_server);
            exchange.give_up();
            exchange.note_end();
            let [sent, _] = take(&mut *exchange);
            prop_assert!([request, frame([18, 0], 7, b""), Vec::new()].contains(&sent));
            prop_assert!(exchange.output().end.is_some() && !exchange.output().is_holding);
        }
    }
}
