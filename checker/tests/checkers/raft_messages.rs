//! Each rule has a record that breaks it, and a similar one that does not. `node/tests/simulation` has whole runs.

use proptest::prelude::*;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_checker::{
    CheckResult,
    raft_messages::{
        Cluster, RaftMessages,
        decode::{Connection, JsonReader, Protocol},
    },
};

#[derive(Clone, Default)]
struct Record(Vec<Value>);

fn checker() -> RaftMessages {
    RaftMessages::new(Cluster {
        nodes: ["n1", "n2", "n3"].map(str::to_owned).into(),
        founders: 0b111,
        ..Cluster::default()
    })
}

impl Record {
    fn ask(mut self, [src, dest, term]: [i64; 3], body: Value) -> Record {
        self.0.push(json!({"src": src, "dest": dest, "term": term, "msg_id": self.0.len() + 1, "body": body}));
        self
    }

    fn answer(mut self, body: Value) -> Record {
        let it = &self.0[self.0.len() - 1];
        self.0.push(json!({"src": it["dest"], "dest": it["src"], "term": it["term"], "in_reply_to": it["msg_id"], "body": body}));
        self
    }

    fn stand(self, envelope: [i64; 3], (index, term): (i64, i64)) -> Record {
        self.ask(envelope, json!({"lastLogIndex": index, "last-log-term": term}))
    }

    fn elect(self, envelope: [i64; 3], last: (i64, i64)) -> Record {
        self.stand(envelope, last).answer(json!({"vote_granted": true}))
    }

    fn append(self, envelope: [i64; 3], (index, term): (i64, i64), entries: &[(i64, &str)], commit: i64) -> Record {
        let entries = Vec::from_iter(entries.iter().map(|(term, op)| json!({"term": term, "op": op})));
        self.ask(
            envelope,
            json!({"prev_log_index": index, "prev_log_term": term, "entries": entries, "leader_commit": commit}),
        )
    }

    fn accepted(self) -> Record {
        self.answer(json!({"success": true}))
    }

    /// Adds an acknowledgement that does not name its request.
    fn matched(self, envelope: [i64; 3], index: i64) -> Record {
        self.ask(envelope, json!({"success": true, "match_index": index}))
    }

    /// Returns the result if each node has had so many processes.
    fn judged(&self, starts: usize) -> CheckResult {
        let (mut checker, mut reader) = (checker(), JsonReader::new(&BTreeMap::new()));
        (0..3 * starts).for_each(|start| checker.note_start(start % 3, false));
        self.0.iter().for_each(|line| reader.read_line(&line.to_string(), |_| 0, &mut checker));
        checker.judge(0).unwrap_or_default()
    }

    fn broken(&self) -> Vec<String> {
        self.judged(1).violations.into_iter().map(|it| it.property).collect()
    }

    #[track_caller]
    fn assert_unchecked(&self, starts: usize, words: &str) {
        let result = self.judged(starts);
        let unchecked = result.summary.split_once("not checked: ").map_or("", |(_, rest)| rest);
        assert!(result.violations.is_empty() && unchecked.contains(words), "{}", result.summary);
    }
}

/// n1 leads term 1, and has committed entry 1 together with n2.
fn begun() -> Record {
    let elected = Record::default().stand([1, 3, 1], (0, 0)).elect([1, 2, 1], (0, 0));
    elected.append([1, 2, 1], (0, 0), &[(1, "a")], 0).accepted().append([1, 2, 1], (1, 1), &[], 1)
}

#[track_caller]
fn assert_rule<T>(rule: &str, [right, wrong]: [T; 2], record: impl Fn(T) -> Record) {
    let (right, wrong) = (record(right).broken(), record(wrong).broken());
    assert!(right.is_empty() && wrong.iter().any(|it| it == rule), "{right:?} {wrong:?}");
}

#[test]
fn elections_have_rules() {
    assert_rule("Election Safety", [1, 2], |leader| begun().append([leader, 3, 1], (1, 1), &[], 1));
    assert_rule("One Vote", [1, 2], |other| begun().elect([1, 3, 2], (1, 1)).elect([other, 3, 2], (1, 1)));
    assert_rule("Election Quorum", [3, 2], |term| {
        begun().elect([2, 3, term], (1, 1)).append([2, 3, 3], (1, 1), &[], 1)
    });
    assert_rule("Election Restriction", [true, false], |is_pre_vote| {
        let request = json!({"last_log_index": 0, "last_log_term": 0, "pre_vote": is_pre_vote});
        begun().ask([3, 2, 2], request).answer(json!({"vote_granted": true}))
    });
    assert_rule("Current Term", [false, true], |success| {
        begun().elect([2, 3, 2], (1, 1)).append([1, 3, 1], (0, 0), &[(1, "a")], 1).answer(json!({"success": success}))
    });
}

#[test]
fn logs_have_rules() {
    assert_rule("Leader Append-Only", ["a", "b"], |op| begun().append([1, 3, 1], (0, 0), &[(1, op)], 1));
    assert_rule("Log Matching", ["a", "b"], |op| {
        begun().elect([2, 3, 2], (1, 1)).append([2, 3, 2], (0, 0), &[(1, op)], 1)
    });
    assert_rule("Leader Completeness", [(1, 1), (0, 0)], |last| {
        begun().elect([1, 3, 2], last).append([1, 3, 2], last, &[], 0)
    });
    assert_rule("Kept Entries", [(1, 1), (0, 0)], |last| begun().stand([2, 3, 2], last));
    assert_rule("True Acknowledgement", [1, 5], |index| {
        begun().ask([2, 1, 1], json!({"success": true, "match_index": index}))
    });
}

#[test]
fn commits_have_rules() {
    let sent = || begun().append([1, 2, 1], (1, 1), &[(1, "b")], 1);
    for excuse in [json!({"success": true}), json!({"gap": "lost"})] {
        assert_rule("Commit Quorum", [excuse, json!({"success": false})], |it| {
            sent().answer(it).append([1, 2, 1], (2, 1), &[], 2)
        });
    }
    assert_rule("Commit Rule", [&[(1, "b"), (2, "c")][..], &[(1, "b")]], |entries| {
        sent().elect([1, 2, 2], (2, 1)).append([1, 2, 2], (1, 1), entries, 1).accepted().append(
            [1, 2, 2],
            (2, 1),
            &[],
            2,
        )
    });
}

proptest! {
    #[test]
    fn messages_in_any_order_break_each_rule_at_most_twice(steps in prop::collection::vec((0..4, [1..4i64, 1..4, -1..4], (-1..4i64, -1..4i64)), 0..40)) {
        let record = steps.into_iter().fold(Record::default(), |record, (kind, envelope, last)| match kind {
            0 => record.elect(envelope, last),
            1 => record.append(envelope, last, &[(envelope[2], "a")], last.1).accepted(),
            2 => record.append(envelope, last, &[], last.0).answer(json!({"success": false})),
            _ => record.ask(envelope, json!({"success": true, "match_index": last.0})),
        });
        let broken = record.broken();
        prop_assert!(broken.iter().all(|rule| broken.iter().filter(|it| *it == rule).count() <= 2));
    }

    #[test]
    fn random_bytes_accuse_no_node(bytes in prop::collection::vec(any::<u8>(), 0..300), from in 0..2usize) {
        let mut checker = checker();
        for protocol in [Protocol::Hashicorp, Protocol::Whitewater] {
            Connection::new(protocol, [0, 1], 0).read((from, 0), &bytes, &mut checker, &|_| None);
        }
        JsonReader::new(&BTreeMap::new()).read_line(&String::from_utf8_lossy(&bytes), |_| 0, &mut checker);
        prop_assert!(checker.judge(0).is_none());
    }
}

#[test]
fn a_success_needs_the_entry_before_and_the_same_term() {
    assert_rule("True Acknowledgement", [2, 3], |to| begun().append([1, to, 1], (1, 1), &[(1, "b")], 1).accepted());
    assert_rule("Commit Quorum", [1, 2], |commit| {
        let mut stale = begun().elect([3, 2, 2], (1, 1)).append([1, 2, 1], (1, 1), &[(1, "b")], 1).accepted();
        stale.0.last_mut().expect("the answer")["term"] = json!(2);
        stale.append([1, 2, 1], (2, 1), &[], commit)
    });
}

/// hashicorp/raft does this after it has waited to reach a follower.
#[test]
fn a_late_append_may_have_the_commit_index_of_the_leaders_next_term() {
    let again = begun().elect([1, 2, 2], (1, 1)).append([1, 2, 2], (1, 1), &[(2, "b")], 1).accepted();
    assert_eq!(again.append([1, 3, 1], (0, 0), &[(1, "a")], 2).broken(), [""; 0]);
}

/// The same as [`begun`], with acknowledgements that do not name their requests.
fn begun_without_numbers() -> Record {
    let elected = Record::default().stand([1, 3, 1], (0, 0)).elect([1, 2, 1], (0, 0));
    elected.append([1, 2, 1], (0, 0), &[(1, "a")], 0).matched([2, 1, 1], 1).append([1, 2, 1], (1, 1), &[], 1)
}

#[test]
fn an_acknowledgement_without_a_number_answers_the_append_that_brought_its_entry() {
    assert_rule("True Acknowledgement", [2, 3], |to| {
        begun_without_numbers().append([1, to, 1], (1, 1), &[(1, "b")], 1).matched([to, 1, 1], 2)
    });
    let append = |record: Record| record.append([1, 2, 1], (1, 1), &[(1, "b")], 1);
    // An answer to the first of two appends may be recorded after the vote.
    assert_rule("Current Term", [append(begun_without_numbers()), begun_without_numbers()], |before| {
        append(before.elect([3, 2, 2], (2, 1))).matched([2, 1, 1], 2)
    });
}

#[test]
fn a_length_in_place_of_the_matched_index_accuses_no_node() {
    let sent = Record::default().elect([1, 2, 1], (0, 0)).append([1, 2, 1], (0, 0), &[(1, "a")], 0);
    let both = sent.append([1, 2, 1], (1, 1), &[(1, "b")], 0).matched([2, 1, 1], 2).matched([2, 1, 1], 3);
    both.assert_unchecked(1, "`match_index` seems to have another meaning");
}

#[test]
fn a_candidate_keeps_its_term_unless_it_restarts() {
    let record = |success| {
        begun().stand([2, 3, 2], (1, 1)).append([1, 2, 1], (1, 1), &[(1, "b")], 1).answer(json!({"success": success}))
    };
    assert_rule("Current Term", [false, true], record);
    for starts in [0, 2] {
        record(true).assert_unchecked(starts, "1 agreements to an earlier term");
    }
}

#[test]
fn a_leader_keeps_an_entry_only_if_its_commit_needed_that_copy() {
    let sent = || Record::default().stand([1, 3, 1], (0, 0)).elect([1, 2, 1], (0, 0));
    let committed = |followers: &[i64]| {
        let copied = |record: Record, to: &i64| record.append([1, *to, 1], (0, 0), &[(1, "a")], 0).accepted();
        followers.iter().fold(sent(), copied).append([1, 2, 1], (1, 1), &[], 1)
    };
    assert_rule("Kept Entries", [&[2, 3][..], &[2]], |followers| committed(followers).stand([1, 3, 2], (0, 0)));
    assert_rule("Election Restriction", [(1, 1), (0, 0)], |last| committed(&[2]).elect([3, 1, 2], last));
}

#[test]
fn an_answer_without_a_term_has_that_of_its_request() {
    assert_rule("One Vote", [1, 2], |other| {
        let mut record = begun().elect([1, 3, 2], (1, 1)).elect([other, 3, 2], (1, 1));
        record.0.iter_mut().filter(|it| it["in_reply_to"].is_u64()).for_each(|it| it["term"] = Value::Null);
        record
    });
}

#[test]
fn the_result_names_answers_and_lists_that_it_cannot_read() {
    let (asked, sent) = (begun().stand([2, 3, 2], (1, 1)), begun().append([1, 2, 1], (1, 1), &[(1, "b")], 1));
    asked.answer(json!({"vote": true})).assert_unchecked(1, "1 answers to requests for votes");
    sent.clone().answer(json!({"ok": true})).assert_unchecked(1, "1 answers to appends");
    let batch = sent.ask([2, 1, 1], json!({"all": [{"term": 1, "success": true, "match_index": 2}]}));
    batch.append([1, 2, 1], (2, 1), &[], 2).assert_unchecked(1, "a list of other messages");
    assert!(!begun().ask([2, 1, 1], json!({"all": [{"term": 1}]})).judged(1).summary.contains("not checked"));
}

#[test]
fn a_short_log_in_a_late_request_may_show_a_term_that_went_back() {
    let summary = &begun().stand([2, 3, 2], (0, 0)).judged(1).violations[0].summary;
    assert!(summary.ends_with("it has lost entries, or has gone back to term 1"), "{summary}");
}

#[test]
fn a_heartbeat_shows_a_leader_and_its_answer_justifies_no_commit() {
    let beat = |commit: i64| json!({"heartbeat": "request", "leader_commit": commit});
    assert_rule("Election Safety", [1, 2], |leader| begun().ask([leader, 3, 1], beat(0)));
    assert_rule("Commit Quorum", [1, 2], |commit| {
        let sent = begun().append([1, 2, 1], (1, 1), &[(1, "b")], 1).ask([1, 2, 1], beat(1));
        sent.ask([2, 1, 1], json!({"heartbeat": "answer", "success": true})).ask([1, 2, 1], beat(commit))
    });
}

#[test]
fn the_hint_of_a_refusal_shows_a_loss_unless_the_refusal_may_be_older() {
    let refusal = |rejected: i64, hint: i64| json!({"success": false, "rejected_index": rejected, "reject_hint": hint});
    assert_rule("Kept Entries", [1, 0], |hint| {
        begun_without_numbers().append([1, 2, 1], (2, 1), &[(1, "c")], 1).ask([2, 1, 1], refusal(2, hint))
    });
    let probed = begun_without_numbers().append([1, 3, 1], (1, 1), &[], 1);
    let repaired = probed.append([1, 3, 1], (0, 0), &[(1, "a")], 1).matched([3, 1, 1], 1);
    assert_eq!(repaired.append([1, 3, 1], (1, 1), &[], 1).ask([3, 1, 1], refusal(1, 0)).broken(), [""; 0]);
}

#[test]
fn the_last_new_promise_before_a_restart_is_kept() {
    let (mut checker, mut reader) = (checker(), JsonReader::new(&BTreeMap::new()));
    let record = Record::default().elect([1, 2, 1], (0, 0)).append([1, 2, 1], (0, 0), &[(1, "a")], 0);
    let record = record.matched([2, 1, 1], 1).matched([2, 1, 1], 1);
    for (time, line) in (0..).zip(&record.0) {
        reader.read_line(&line.to_string(), |_| time, &mut checker);
    }
    [0, 1, 1].into_iter().for_each(|node| checker.note_start(node, false));
    let promises = checker.promises_before_restarts(0);
    assert_eq!(Vec::from_iter(promises.iter().map(|event| (event.node.as_str(), event.time))), [("n2", 3)]);
}
