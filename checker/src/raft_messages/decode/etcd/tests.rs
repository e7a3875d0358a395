use super::*;
use crate::raft_messages::{Cluster, MemberChange, Position, Voters};
use proptest::{collection::vec, prelude::*, test_runner::RngSeed};

fn varint(number: u64) -> Vec<u8> {
    if number < 0x80 { vec![number as u8] } else { [vec![number as u8 | 0x80], varint(number >> 7)].concat() }
}

fn numbers(fields: &[(u64, u64)]) -> Vec<u8> {
    fields.iter().flat_map(|(field, value)| [varint(field << 3), varint(*value)].concat()).collect()
}

fn nested(field: u64, bytes: &[u8]) -> Vec<u8> {
    [&varint(field << 3 | 2), &varint(bytes.len() as u64), bytes].concat()
}

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u64).to_be_bytes(), bytes].concat()
}

/// Returns a message of term 2. The ID of a node is its number.
fn message(kind: u64, from: u64, more: &[(u64, u64)]) -> Vec<u8> {
    [numbers(&[(1, kind), (2, 3 - from), (3, from), (4, 2)]), numbers(more)].concat()
}

fn chunked(head: &str, body: &[u8]) -> Vec<u8> {
    let chunks =
        body.chunks(11).flat_map(|chunk| [format!("{:x}\r\n", chunk.len()).as_bytes(), chunk, b"\r\n"].concat());
    format!("{head}\r\nTransfer-Encoding: chunked\r\n\r\n").bytes().chain(chunks).collect()
}

fn find(text: &str) -> Option<Node> {
    ["http://n1", "http://n2", "http://n3"].iter().position(|url| *url == text)
}

fn checker() -> RaftMessages {
    let nodes = vec!["n1".to_owned(), "n2".to_owned()];
    RaftMessages::new(Cluster { nodes, founders: 0b11, ..Cluster::default() })
}

/// n1 wins an election, and commits entry 4, of which n2 has acknowledged `matched`. The bytes come in parts of `length`.
fn election_and_commit(matched: u64, length: usize) -> RaftMessages {
    let post = |body: &[u8]| {
        [format!("POST /raft HTTP/1.1\r\nContent-Length: {}\r\n\r\n", body.len()).as_bytes(), body].concat()
    };
    let get = |stream: &str| format!("GET /raft/stream/{stream}/1 HTTP/1.1\r\n\r\n").into_bytes();
    let entry = |data: &[u8]| [numbers(&[(2, 2)]), nested(4, data)].concat();
    let continuation = |entries: &[Vec<u8>], commit: u64| {
        let count = (entries.len() as u64).to_be_bytes();
        [&[1][..], &count, &entries.iter().flat_map(|it| sized(it)).collect::<Vec<u8>>(), &commit.to_be_bytes()]
            .concat()
    };
    let first = [message(3, 1, &[(5, 1), (6, 2), (8, 2)]), nested(7, &entry(b""))].concat();
    let appends = [vec![0, 2], sized(&first), continuation(&[entry(b"x")], 2)].concat();
    let snapshot = [message(7, 1, &[]), nested(9, &nested(2, &numbers(&[(2, 2), (3, 1)])))].concat();
    let keep_alive = sized(&numbers(&[(1, 8)]));
    let pre_vote = sized(&message(18, 2, &[]));
    let commit = continuation(&[], 4);
    // Each step has the connection, the node that has opened it, the sender, and the bytes.
    let steps = [
        (1, 0, 0, post(&message(5, 1, &[(5, 1), (6, 2)]))),
        (1, 0, 1, b"HTTP/1.1 204 No Content\r\n\r\n".to_vec()),
        (1, 0, 0, get("message")),
        (1, 0, 1, chunked("HTTP/1.1 200 OK", &[keep_alive, pre_vote, sized(&message(6, 2, &[]))].concat())),
        (2, 1, 1, get("msgapp")),
        (2, 1, 0, [chunked("HTTP/1.1 404 Not Found", b"who are you?"), b"0\r\n\r\n".to_vec()].concat()),
        (2, 1, 1, get("msgapp")),
        (2, 1, 0, chunked("HTTP/1.1 200 OK", &appends)),
        (3, 0, 0, chunked("POST /raft/snapshot HTTP/1.1", &[&sized(&snapshot)[..], b"the database"].concat())),
        (4, 1, 1, post(&message(4, 2, &[(6, matched)]))),
        (5, 1, 1, b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec()),
        // This chunk never ends.
        (2, 1, 0, [&b"ff\r\n"[..], &commit].concat()),
    ];
    let (mut reader, mut checker) = (EtcdReader::default(), checker());
    for (number, opener, from, bytes) in steps {
        for part in bytes.chunks(length) {
            reader.read(number, [opener, 1 - opener], (from, 0), part, &mut checker, &find);
        }
    }
    checker
}

#[test]
fn each_way_of_a_message_is_read_however_the_bytes_are_split() {
    for length in 1..100 {
        for (matched, broken) in [(4, &[][..]), (3, &["Commit Quorum"])] {
            let checker = election_and_commit(matched, length);
            let result = checker.judge(0).expect("messages");
            assert_eq!((checker.gap(), result.counts["messages"]), (None, 7));
            assert_eq!(Vec::from_iter(result.violations.iter().map(|it| it.property.as_str())), broken);
        }
    }
}

#[test]
fn traffic_that_may_hide_messages_is_a_gap() {
    let unknown_stream = [b"GET /raft/stream/new/1 HTTP/1.1\r\n\r\n".to_vec(), chunked("HTTP/1.1 200 OK", b"?")];
    for sides in [[vec![0x16, 3, 1, 0], Vec::new()], unknown_stream] {
        let (mut reader, mut checker) = (EtcdReader::default(), checker());
        for (from, bytes) in sides.iter().enumerate() {
            reader.read(1, [0, 1], (from, 0), bytes, &mut checker, &find);
        }
        assert!(checker.gap().is_some(), "{sides:?}");
    }
}

#[test]
fn a_change_that_etcd_ignores_leaves_the_voters() {
    let change = |kind, id, context: &str| [numbers(&[(2, kind), (3, id)]), nested(4, context.as_bytes())].concat();
    let add = |kind, id, node: &str| change(kind, id, &format!(r#"{{"peerURLs": ["http://{node}"]}}"#));
    let promote = |id| change(0, id, r#"{"peerURLs": null, "isPromote": true}"#);
    let remove = |id| change(1, id, "");
    let mut all = Members::default();
    all.note_id(0, 1);
    all.note_id(1, 2);
    let mut members = all.at(Position { term: 1, index: 2 }, 0b011);
    for (what, data, voters) in [
        ("a learner", add(3, 30, "n3"), Some(0b011)),
        ("its promotion", promote(30), Some(0b111)),
        ("a learner with the URL of a voter", add(3, 31, "n3"), Some(0b111)),
        ("the removal of a founder", remove(2), Some(0b101)),
        ("a late promotion", promote(2), Some(0b101)),
        ("the node returns", add(0, 20, "n2"), Some(0b111)),
        ("a late removal of its first ID", remove(2), Some(0b111)),
        ("a repeated addition", add(0, 21, "n2"), Some(0b111)),
        ("the removal of that", remove(21), Some(0b111)),
        ("an unknown host", add(0, 40, "n4"), None),
        ("any later change", remove(1), None),
    ] {
        let expected = voters.map_or(MemberChange::Unknown, |voters| MemberChange::To(Voters::of(voters)));
        assert_eq!(all.apply(&mut members, 1, &data, &find), Some(expected), "{what}");
    }
}

#[test]
fn the_members_are_known_only_at_entries_that_were_sent() {
    let mut all = Members::default();
    let founders = all.at(Position { term: 1, index: 2 }, 0b11);
    for index in [3, 4, 3, 5] {
        all.note_entry(Position { term: 2, index }, &founders);
    }
    let is_known = |term, index| all.at(Position { term, index }, 0b11).is_some();
    assert!(is_known(2, 3) && is_known(2, 5));
    assert!(!is_known(2, 6) && !is_known(3, 4) && !is_known(1, 1));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(7), ..ProptestConfig::default() })]

    #[test]
    fn any_bytes_in_a_stream_are_read_or_a_gap(
        kind in 3..10_u64,
        fields in vec((4..12_u64, prop_oneof![0..5_u64, any::<u64>()]), 0..6),
        entry in vec(0..40_u8, 0..8),
        noise in vec(prop_oneof![0..3_u8, any::<u8>()], 0..40),
        is_of_appends: bool,
    ) {
        let frame = sized(&[message(kind, 2, &fields), nested(7, &entry)].concat());
        let (stream, start) = if is_of_appends { ("msgapp", vec![2]) } else { ("message", Vec::new()) };
        let request = format!("GET /raft/stream/{stream}/1 HTTP/1.1\r\n\r\n").into_bytes();
        let response = chunked("HTTP/1.1 200 OK", &[start, frame, noise.clone()].concat());
        let (mut reader, mut checker) = (EtcdReader::default(), checker());
        for (from, bytes) in [(0, request), (1, response), (0, noise.clone()), (1, noise)] {
            reader.read(1, [0, 1], (from, 0), &bytes, &mut checker, &find);
        }
        checker.judge(0);
    }
}
