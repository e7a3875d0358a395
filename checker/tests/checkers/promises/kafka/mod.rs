//! Tests of the checker `kafka`: with a model of a broker, and with short histories in EDN.

mod cluster;

use crate::scaled;
use cluster::{Cluster, Commits, Flaw};
use proptest::prelude::*;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use whitewater_checker::{
    Budget, CheckResult, Checker, Kafka, Record, Verdict, Witness, history::Operation, judge::is_judged,
    reader::read_any_history,
};

const ALL_COMMITS: [Commits; 3] = [Commits::Automatic, Commits::Manual, Commits::InTransactions];

fn judge(checker: Kafka, operations: Vec<Operation>) -> CheckResult {
    checker.check(&Record { operations, ..Record::default() }, Budget::default())
}

fn properties(result: &CheckResult) -> Vec<&str> {
    Vec::from_iter(BTreeSet::from_iter(result.violations.iter().map(|violation| violation.property.as_str())))
}

#[test]
fn a_correct_broker_is_never_accused() {
    for seed in 0..scaled(4000) {
        let (commits, has_audit) = (ALL_COMMITS[seed as usize % 3], seed % 4 != 0);
        let operations = Cluster::history(seed, commits, None, 600, has_audit);
        for checker in [Kafka::default(), Kafka::READ_UNCOMMITTED, Kafka::AT_LEAST_ONCE] {
            let result = judge(checker, operations.clone());
            assert_eq!(result.violations.first(), None, "seed {seed}, {commits:?}, {checker:?}");
            assert!(!has_audit || result.verdict == Verdict::Valid && is_judged(&result), "seed {seed}: {result:?}");
        }
    }
}

#[test]
fn each_flaw_of_a_broker_or_a_client_is_found_under_its_name() {
    use Commits::{Automatic, InTransactions, Manual};
    const SEEDS: u64 = 30;
    for (flaw, commits, property) in [
        (Flaw::LosesRecord, Manual, "Lost Message"),
        (Flaw::StoresTwice, Manual, "Duplicated Message"),
        (Flaw::Misroutes, Manual, "Misrouted Message"),
        (Flaw::SwapsRecords, Manual, "Order of Offsets"),
        (Flaw::ShowsAborted, Manual, "G1a"),
        (Flaw::AbortsOneRecord, Manual, "Torn Transaction"),
        (Flaw::SkipsRecord, Automatic, "Skipped Message"),
        (Flaw::FetchesAgain, Automatic, "Repeated Message"),
        (Flaw::SharesPartition, Manual, "Two Owners"),
        (Flaw::ForgetsCommit, Automatic, "Repeated Message"),
        (Flaw::ForgetsCommit, Manual, "Committed Offset"),
        (Flaw::BeginsAtEnd, Automatic, "Skipped Message"),
        (Flaw::FencesNobody, InTransactions, "Copied Twice"),
        (Flaw::KeepsAbortedOffsets, InTransactions, "Never Copied"),
    ] {
        let mut found = BTreeMap::<String, u64>::new();
        for seed in 0..SEEDS {
            let result = judge(Kafka::default(), Cluster::history(seed, commits, Some(flaw), 3000, true));
            properties(&result).into_iter().for_each(|name| *found.entry(name.to_owned()).or_default() += 1);
            for violation in &result.violations {
                let Witness::Operations { operations, .. } = &violation.witness else { panic!("{violation:?}") };
                assert!((1..=6).contains(&operations.len()), "{violation:?}");
            }
        }
        assert!(found.get(property).is_some_and(|count| *count >= SEEDS / 2), "{flaw:?}: {found:?}");
    }
}

/// Reads lines such as `0 ok send [[:send :x [0 1]]]`. Each is an invocation and its completion, with further members after `|`.
fn history(text: &str) -> Vec<Operation> {
    let mut edn = String::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (line, members) = line.split_once('|').unwrap_or((line, ""));
        let [process, outcome, f, value] = Vec::from_iter(line.splitn(4, ' '))[..] else { panic!("{line}") };
        for kind in ["invoke", outcome] {
            edn += &format!("{{:process {process} :type :{kind} :f :{f} :value {value} {members}}}\n");
        }
    }
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, edn).expect("room");
    let recorded = read_any_history(file.path(), &Value::Null, u64::MAX);
    assert!(recorded.error.is_none(), "{:?}", recorded.error);
    recorded.operations
}

/// Asserts the violated properties of a history that begins with three records in the partition 7. No property means valid.
#[track_caller]
fn assert_after_sends(text: &str, expected: &[&str]) {
    let sends = "9 ok send [[:send 7 [0 :a]] [:send 7 [2 :b]] [:send 7 [5 :c]]]";
    let audit = "8 ok audit [[:audit {7 [[0 :a] [2 :b] [5 :c]]}]]";
    let result = judge(Kafka::default(), history(&format!("{sends}\n{text}\n{audit}")));
    assert_eq!(properties(&result), expected, "{result:?}");
    assert_ne!(result.verdict, Verdict::Unknown, "{result:?}");
}

#[test]
fn a_consumer_reads_on_unless_it_has_moved() {
    let between =
        |step: &str| format!("0 ok poll [[:poll {{7 [[0 :a]]}}]]\n{step}\n0 ok poll [[:poll {{7 [[5 :c]]}}]]");
    for step in ["", "0 ok assign [7 8]", "0 fail poll [[:poll]]", "0 fail txn [[:poll {7 [[2 :b]]}]]"] {
        assert_after_sends(&between(step), &["Skipped Message"]);
    }
    for step in [
        "0 ok poll [[:poll {7 [[2 :b]]}]]",
        "0 ok assign [8]",
        "0 ok assign [7] | :seek-to-beginning? true",
        "1 ok poll [[:poll {7 [[2 :b]]}]]\n0 ok subscribe [7]",
        "0 ok poll [[:seek [7]]]",
        "0 fail txn [[:poll] [:send 8 :d]]",
    ] {
        assert_after_sends(&between(step), &[]);
    }
}

#[test]
fn a_consumer_gets_the_records_of_a_failed_first_poll_again() {
    let then = |record: &str| format!("0 fail txn [[:poll {{7 [[2 :b]]}}]]\n0 ok poll [[:poll {{7 [{record}]}}]]");
    assert_after_sends(&then("[5 :c]"), &["Skipped Message"]);
    assert_after_sends(&then("[2 :b] [5 :c]"), &[]);
    assert_after_sends(&then("[0 :a]"), &[]);
}

#[test]
fn some_member_of_a_group_gets_each_record() {
    let after = |step: &str| format!("0 ok subscribe [7]\n{step}\n0 ok poll [[:poll {{7 [[5 :c]]}}]]");
    for step in ["", "0 ok poll [[:poll {7 [[0 :a]]}]]", "1 ok commit [[:commit {7 2}]]"] {
        assert_after_sends(&after(step), &["Skipped Message"]);
    }
    for step in [
        "1 ok subscribe [7]\n1 ok poll [[:poll {7 [[0 :a] [2 :b]]}]]",
        "1 ok commit [[:commit {7 3}]]",
        "0 ok poll [[:seek [7]]]",
        "1 info poll [[:poll]]",
    ] {
        assert_after_sends(&after(step), &[]);
    }
}

#[test]
fn a_record_that_a_group_passes_after_a_seek_is_counted() {
    let text = "0 ok send [[:send :x [0 :a]] [:send :x [1 :b]]]
                1 ok subscribe [:x]
                1 ok poll [[:seek [:x]] [:poll {:x [[1 :b]]}]]
                2 ok audit [[:audit {:x [[0 :a] [1 :b]]}]]";
    let result = judge(Kafka::default(), history(text));
    assert!(result.summary.ends_with("allowed: skips in a group whose member has moved (1)"), "{result:?}");
}

#[test]
fn a_later_send_of_any_producer_gets_a_higher_offset() {
    let mut sends = history("0 ok send [[:send :x [1 :a]]]\n1 ok send [[:send :x [0 :b]]]");
    assert_eq!(properties(&judge(Kafka::AT_LEAST_ONCE, sends.clone())), ["Order of Offsets"]);
    sends[0].ret = Some(100);
    assert_eq!(judge(Kafka::default(), sends).violations, []);
}

#[test]
fn duplicates_excuse_no_changed_order_and_no_lost_copy() {
    let swapped = history("0 ok send [[:send :x [1 :a]] [:send :x [0 :b]]]");
    assert_eq!(properties(&judge(Kafka::MAY_REPEAT, swapped)), ["Order of Offsets"]);
    let audited = |log: &str| history(&format!("0 ok send [[:send :x [0 :a]]]\n1 ok audit [[:audit {{:x [{log}]}}]]"));
    assert_eq!(properties(&judge(Kafka::AT_LEAST_ONCE, audited("[7 :a]"))), ["Lost Message"]);
    assert_eq!(judge(Kafka::AT_LEAST_ONCE, audited("[0 :a] [7 :a]")).verdict, Verdict::Valid);
}

#[test]
fn a_subscriber_is_judged_only_where_it_tells_of_its_rebalances() {
    let two_polls = "0 ok subscribe [7]\n0 ok poll [[:poll {7 [[0 :a]]}] [:poll {7 [[0 :a]]}]]";
    assert_after_sends(two_polls, &[]);
    assert_after_sends(&format!("{two_polls} | :rebalance-log [{{:keys [7]}}]"), &[]);
    assert_after_sends(&format!("{two_polls} | :rebalance-log [{{:keys [8]}}]"), &["Repeated Message"]);
    assert_after_sends("0 ok subscribe [7]\n0 ok poll [[:poll {7 [[0 :a] [5 :c]]}]]", &["Skipped Message"]);
}

#[test]
fn only_a_clean_handover_forbids_repeats() {
    let handover = |step: &str| {
        let poll = "[:poll {7 [[0 :a]]}]]";
        format!("0 ok poll [[:assigned [7] 1] {poll}\n0 ok poll [[:{step} [7]]]\n1 ok poll [[:assigned [7] 2] {poll}")
    };
    assert_after_sends(&handover("revoked"), &["Repeated Message"]);
    assert_after_sends(&handover("lost"), &[]);
}

#[test]
fn a_member_gets_no_record_of_a_partition_that_it_has_given_up() {
    let between = |step: &str| {
        format!("0 ok poll [[:assigned [7] 1] [:poll {{7 [[0 :a]]}}]]\n{step}\n0 ok poll [[:poll {{7 [[2 :b]]}}]]")
    };
    for step in ["0 ok poll [[:revoked [7]]]", "0 ok poll [[:lost [7]]]", "0 ok subscribe [8]"] {
        assert_after_sends(&between(step), &["Two Owners"]);
    }
    for step in [
        "0 ok poll [[:revoked [7]] [:assigned [7] 2]]",
        "0 ok poll [[:revoked [8]]]",
        "0 ok poll [[:revoked [7]]]\n0 ok assign [7]",
        "0 fail subscribe [8]",
    ] {
        assert_after_sends(&between(step), &[]);
    }
}

#[test]
fn a_member_gets_no_record_of_a_partition_that_it_has_never_got() {
    let after = |steps: &str| format!("{steps}\n0 ok poll [[:poll {{7 [[0 :a]]}}]]");
    assert_after_sends(&after("0 ok poll [[:assigned [8] 1]]"), &["Two Owners"]);
    for steps in [
        "0 ok poll [[:assigned [7] 1]]\n0 ok poll [[:assigned [8] 2]]",
        "0 ok poll [[:assigned [8] 1]]\n0 ok subscribe [7 8]",
        "0 ok subscribe [8]",
    ] {
        assert_after_sends(&after(steps), &[]);
    }
    let chosen = history(&after("1 ok send [[:send 7 [0 :a]]]\n0 ok assign [8]"));
    assert!(judge(Kafka::default(), chosen).summary.ends_with("polls of a partition that was not chosen (1)"));
}

#[test]
fn a_committed_offset_beyond_the_last_record_is_counted() {
    let summary = |offset: i64| {
        let polled = "0 ok send [[:send :x [0 :a]]]\n1 ok poll [[:poll {:x [[0 :a]]}]]";
        judge(Kafka::default(), history(&format!("{polled}\n2 ok audit [[:committed {{:x {offset}}}]]"))).summary
    };
    assert!(summary(9).ends_with("allowed: committed offsets beyond the last record (1)"), "{}", summary(9));
    assert!(!summary(1).contains("allowed"), "{}", summary(1));
}

#[test]
fn a_commit_may_arrive_late_unless_it_was_sent_once() {
    let commits = |first: &str| format!("{first}\n1 ok commit [[:commit {{7 5}}]]\n2 ok audit [[:committed {{7 2}}]]");
    assert_after_sends(&commits("0 ok commit [[:commit {7 2} :once]]"), &["Committed Offset"]);
    assert_after_sends(&commits("0 ok commit [[:commit {7 0}]]"), &["Committed Offset"]);
    assert_after_sends(&commits("1 ok commit [[:commit {7 2}]]"), &[]);
    assert_after_sends(&commits("0 info commit [[:commit {7 2}]]"), &[]);
    assert_after_sends(&commits("1 ok commit [[:commit {7 2} :info]]"), &[]);
}

#[test]
fn a_consumer_commits_only_what_it_has_polled() {
    let commit = |before: &str| format!("{before}\n0 ok commit [[:commit {{7 5}}]]\n1 ok audit [[:committed {{7 5}}]]");
    assert_after_sends(&commit("0 ok poll [[:poll {7 [[0 :a]]}]]"), &["Committed Offset"]);
    let unread = |outcome: &str| format!("0 ok poll [[:poll {{7 [[0 :a]]}}]]\n0 {outcome} commit [[:commit {{7 5}}]]");
    assert_after_sends(&unread("ok"), &["Committed Offset"]);
    assert_after_sends(&unread("info"), &[]);
    for before in ["", "0 ok poll [[:poll {7 [[0 :a] [2 :b]]}]]", "0 ok poll [[:poll {7 [[0 :a]]}] [:seek [7]]]"] {
        assert_after_sends(&commit(before), &[]);
    }
}

#[test]
fn a_copy_may_retry_its_batch_or_leave_before_its_first_transaction() {
    let (poll, copy) = ("[:poll {7 [[0 :a]]}]]", "txn [[:commit {7 1}]]");
    let retry = |between: &str| format!("0 ok poll [{poll}\n0 fail {copy}\n{between}\n0 ok {copy}");
    assert_after_sends(&retry(""), &[]);
    assert_after_sends(&retry("0 ok poll [[:rewind [7]]]"), &["Never Copied"]);
    let first = format!("0 ok poll [[:assigned [7] 1] {poll}\n0 ok close [[:revoked [7]]]");
    assert_after_sends(&format!("{first}\n1 ok poll [[:assigned [7] 2] {poll}\n1 ok {copy}"), &[]);
}

#[test]
fn a_transaction_whose_records_are_there_has_committed_its_offsets() {
    let copy = "0 ok poll [[:poll {7 [[0 :a]]}]]\n0 info txn [[:send 8 :d] [:commit {7 1}]]";
    let audited =
        |records: &str| format!("{copy}\n1 ok audit [[:audit {{8 [{records}]}}]]\n1 ok audit [[:committed {{7 nil}}]]");
    assert_after_sends(&audited("[0 :d]"), &["Committed Offset"]);
    assert_after_sends(&audited(""), &[]);
    let in_one = format!("{copy}\n1 ok audit [[:audit {{8 [[0 :d]]}}] [:committed {{7 nil}}]]");
    assert_after_sends(&in_one, &["Committed Offset"]);
    let (poll, read) = ("1 ok poll [[:poll {8 [[0 :d]]}]]", "1 ok audit [[:committed {7 nil}]]");
    assert_after_sends(&format!("{copy}\n{poll}\n{read}"), &["Committed Offset"]);
    assert_after_sends(&format!("{copy}\n{read}\n{poll}"), &[]);
    assert_after_sends(&format!("{}\n{poll}\n{read}", copy.replace("txn", "send")), &[]);
}

#[test]
fn a_record_that_no_poll_has_reached_is_not_called_lost() {
    let sent = "0 ok send [[:send :x [0 :a]] [:send :x [1 :b]]]";
    let verdict = |text: &str| judge(Kafka::default(), history(&format!("{sent}\n{text}"))).verdict;
    assert_eq!(verdict("1 ok poll [[:poll {:x [[0 :a]]}]]"), Verdict::Unknown);
    assert_eq!(verdict("1 ok poll [[:poll {:x [[1 :b]]}]]"), Verdict::Invalid);
    assert_eq!(verdict("1 ok audit [[:audit {:x [[0 :a]]}]]"), Verdict::Invalid);
    assert_eq!(verdict("1 ok poll [[:poll {:x [[0 :a] [1 :b]]}]]"), Verdict::Valid);
}

#[test]
fn a_polled_record_may_not_vanish_although_its_send_had_no_answer() {
    let text = "0 info send [[:send :x :a]]\n1 ok poll [[:poll {:x [[0 :a]]}]]\n2 ok audit [[:audit {:x []}]]";
    assert_eq!(properties(&judge(Kafka::default(), history(text))), ["Lost Message"]);
}

#[test]
fn only_a_transaction_is_all_or_nothing() {
    let half =
        |f: &str| format!("0 info {f} [[:send :x :a] [:send :y :b]]\n1 ok audit [[:audit {{:x [[0 :a]] :y []}}]]");
    assert_eq!(properties(&judge(Kafka::default(), history(&half("txn")))), ["Torn Transaction"]);
    assert_eq!(judge(Kafka::default(), history(&half("send"))).verdict, Verdict::Valid);
}

#[test]
fn transactions_cannot_poll_their_own_records_or_each_other() {
    let own = history("0 ok txn [[:send :x [0 :a]] [:poll {:x [[0 :a]]}]]");
    assert_eq!(properties(&judge(Kafka::default(), own)), ["Precommitted Read"]);
    let mut circle = history(
        "0 ok txn [[:send :x [0 :a]] [:poll {:y [[0 :b]]}]]
         1 ok txn [[:send :y [0 :b]] [:poll {:z [[0 :c]]}]]
         2 ok txn [[:send :z [0 :c]] [:poll {:x [[0 :a]]}]]
         3 ok txn [[:poll {:x [[0 :a]]}]]",
    );
    circle.iter_mut().for_each(|operation| operation.ret = Some(100));
    let result = judge(Kafka::default(), circle.clone());
    assert_eq!((properties(&result), result.violations[0].explanation.len()), (vec!["G1c"], 3));
    assert_eq!(judge(Kafka::READ_UNCOMMITTED, circle).verdict, Verdict::Valid);
}

#[test]
fn a_weaker_promise_allows_its_anomalies_and_counts_them() {
    let retried =
        history("0 ok send [[:send :x [2 :a]] [:send :x [0 :b]]]\n1 ok poll [[:poll {:x [[0 :b] [1 :a] [2 :a]]}]]");
    assert_eq!(
        properties(&judge(Kafka::READ_UNCOMMITTED, retried.clone())),
        ["Duplicated Message", "Order of Offsets"]
    );
    let result = judge(Kafka::AT_LEAST_ONCE, retried);
    assert!(result.summary.ends_with("allowed: duplicates (1), reordered sends (1)"), "{result:?}");
    let aborted = history("0 fail txn [[:send :x :a]]\n1 ok poll [[:poll {:x [[0 :a]]}]]");
    assert_eq!(properties(&judge(Kafka::default(), aborted.clone())), ["G1a"]);
    assert_eq!(judge(Kafka::READ_UNCOMMITTED, aborted).verdict, Verdict::Valid);
}

#[test]
fn a_second_audit_cannot_hide_the_first() {
    let audits = "0 ok send [[:send :x [0 :a]]]\n1 ok audit [[:audit {:x []}]]\n1 ok audit [[:audit {:x [[0 :a]]}]]";
    let result = judge(Kafka::default(), history(audits));
    assert!(result.verdict == Verdict::Unknown && result.summary.contains("second audit"), "{result:?}");
}

#[test]
fn a_history_of_another_form_is_not_judged() {
    for text in [
        "0 ok send [:x 1]",
        "0 ok read nil",
        "0 ok poll [[:poll {:x [3]}]]",
        "0 ok send [[:send :x 1] [:send :x 1]]",
        "0 ok audit [[:audit {:x [[0 :a] [0 :a]]}]]",
    ] {
        let result = judge(Kafka::default(), history(text));
        assert!(result.verdict == Verdict::Unknown && result.summary.starts_with("event 0: "), "{result:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_changed_history_gets_a_verdict(seed: u64, swaps in prop::collection::vec((0..100_usize, 0..100_usize), 1..8)) {
        let mut operations = Cluster::history(seed, ALL_COMMITS[seed as usize % 3], None, 600, true);
        for (to, from) in swaps {
            let other = operations[from].clone();
            (operations[to].f, operations[to].outcome) = (other.f, other.outcome);
            if operations[to].input[0][0] == "poll" && other.input[0][0] == "poll" {
                operations[to].output = other.output;
            }
        }
        let result = judge(Kafka::default(), operations);
        prop_assert_eq!(result.verdict == Verdict::Invalid, !result.violations.is_empty());
    }
}
