//! Correct Rafts that differ from the paper. Each has a record that passes, and a similar one that must still fail.

use proptest::prelude::*;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_checker::raft_messages::{Cluster, RaftMessages, Skipped, decode::JsonReader};

/// The index and the term of an entry.
type Place = (i64, i64);

/// Printed messages, whose answers do not name their requests.
#[derive(Clone, Default)]
struct Record {
    lines: Vec<Value>,
    leader: i64,
    term: i64,
    /// The end of the leader's log, and its commit index.
    last: Place,
    commit: i64,
}

fn read(lines: &[Value], mut checker: RaftMessages) -> RaftMessages {
    let mut reader = JsonReader::new(&BTreeMap::new());
    reader.learns_nodes = checker.cluster.nodes.is_empty();
    lines.iter().for_each(|line| reader.read_line(&line.to_string(), |time| time.unwrap_or(0), &mut checker));
    checker
}

fn broken(checker: &RaftMessages) -> Vec<String> {
    checker.judge(0).expect("messages").violations.into_iter().map(|it| it.property).collect()
}

/// Returns the checker of a test with three founders and two spare nodes, which have all started.
fn of_test(is_self_reported: bool) -> RaftMessages {
    let nodes = ["n1", "n2", "n3", "n4", "n5"].map(str::to_owned).into();
    let cluster = Cluster { nodes, founders: 0b111, may_change_members: true, is_self_reported, ..Cluster::default() };
    let mut checker = RaftMessages::new(cluster);
    (0..5).for_each(|node| checker.note_start(node, false));
    checker
}

impl Record {
    fn say(mut self, src: i64, dest: i64, body: Value) -> Record {
        self.lines.push(json!({"src": format!("n{src}"), "dest": format!("n{dest}"), "term": self.term, "body": body}));
        self
    }

    /// Makes `leader` lead the next term without a request for votes. Its log ends at `last`.
    fn seize(self, leader: i64, last: Place) -> Record {
        Record { leader, last, term: self.term + 1, ..self }
    }

    fn ask(self, to: i64, (index, term): Place) -> Record {
        let from = self.leader;
        self.say(from, to, json!({"last_log_index": index, "last_log_term": term}))
    }

    fn vote(self, voter: i64, last: Place) -> Record {
        let candidate = self.leader;
        self.ask(voter, last).say(voter, candidate, json!({"vote_granted": true}))
    }

    /// A node with the leader's log asks n1 to n3, gets these votes, and sends its first entry.
    fn elect(self, leader: i64, voters: &[i64]) -> Record {
        let last = self.last;
        let asked = (1..=3).fold(self.seize(leader, last), |record, to| record.ask(to, last));
        voters.iter().fold(asked, |record, voter| record.vote(*voter, last)).add(json!({}), &[])
    }

    fn append(self, to: i64, (index, term): Place, entries: Value) -> Record {
        let (from, commit) = (self.leader, self.commit);
        let body = json!({"prev_log_index": index, "prev_log_term": term, "entries": entries, "leader_commit": commit});
        self.say(from, to, body)
    }

    fn acknowledge(self, from: i64, index: i64) -> Record {
        let to = self.leader;
        self.say(from, to, json!({"success": true, "match_index": index}))
    }

    /// The leader sends a new entry to the next node, and to these, which acknowledge it.
    fn add(mut self, mut entry: Value, followers: &[i64]) -> Record {
        entry["term"] = json!(self.term);
        entry["op"] = json!(self.last.0);
        let (prev, next) = (self.last, self.leader % 3 + 1);
        self.last = (prev.0 + 1, self.term);
        let sent = self.append(next, prev, json!([entry]));
        followers.iter().fold(sent, |it, to| it.append(*to, prev, json!([entry])).acknowledge(*to, prev.0 + 1))
    }

    /// The leader commits its whole log, and tells the next node.
    fn commit(mut self) -> Record {
        self.commit = self.last.0;
        let (last, next) = (self.last, self.leader % 3 + 1);
        self.append(next, last, json!([]))
    }

    fn write(self, followers: &[i64]) -> Record {
        self.add(json!({}), followers).commit()
    }

    fn change(self, entry: Value, followers: &[i64]) -> Record {
        self.add(entry, followers).commit()
    }

    fn line(mut self, line: Value) -> Record {
        self.lines.push(line);
        self
    }

    /// Returns the checker of `whitewater check`.
    fn checked(&self) -> RaftMessages {
        read(&self.lines, RaftMessages::new(Cluster { is_self_reported: true, ..Cluster::default() }))
    }

    fn tested(&self) -> RaftMessages {
        read(&self.lines, of_test(true))
    }
}

#[track_caller]
fn assert_rule(rule: &str, right: Record, wrong: Record) {
    for checker in [Record::checked, Record::tested] {
        assert_eq!((broken(&checker(&right)), checker(&right).gap()), (vec![], None));
        let broken = broken(&checker(&wrong));
        assert!(broken.iter().any(|it| it == rule), "{broken:?}");
    }
}

/// n1 leads, and all three nodes have two committed entries.
fn begun() -> Record {
    let sent = Record::default().elect(1, &[2]).append(3, (0, 0), json!([{"term": 1, "op": 0}]));
    sent.acknowledge(3, 1).write(&[2, 3])
}

fn additions_of_n4() -> [Value; 2] {
    [json!({"add_voter": "n4"}), json!({"voters": ["n1", "n2", "n3", "n4"]})]
}

#[test]
fn the_earlier_voters_elect_a_node_until_it_has_stored_the_commit_of_a_change() {
    for addition in additions_of_n4() {
        let logged = begun().add(addition, &[2, 3]);
        assert_rule("Election Quorum", logged.clone().elect(2, &[3]), logged.clone().elect(2, &[]));
        // A commit index without entries may be lost in a restart.
        let told = logged.commit().acknowledge(2, 3);
        let stored = told.clone().write(&[2, 3]);
        assert_rule("Election Quorum", told.elect(2, &[3]), stored.clone().elect(2, &[3]));
        assert_rule("Election Quorum", stored.clone().elect(2, &[3, 4]), stored.elect(2, &[4]));
    }
}

#[test]
fn the_voters_before_two_changes_elect_no_node() {
    let grown = begun().change(json!({"add_voter": "n4"}), &[2, 3]).add(json!({"add_voter": "n5"}), &[]);
    assert_rule("Election Quorum", grown.clone().elect(2, &[1, 3]), grown.elect(2, &[3]));
}

#[test]
fn a_learner_has_no_vote_until_it_is_promoted() {
    let learning = begun().change(json!({"add_learner": "n4"}), &[2]).write(&[2, 4]);
    assert_rule("Commit Quorum", learning.clone().write(&[2]), learning.clone().write(&[4]));
    let promoted = learning.clone().change(json!({"add_voter": "n4"}), &[2]).write(&[2, 4]);
    assert_rule("Election Quorum", promoted.elect(2, &[1, 4]), learning.elect(2, &[4]));
}

#[test]
fn the_old_voters_commit_until_the_leader_uses_a_joint_change() {
    let edit = json!({"add_voter": ["n4", "n5"], "remove_node": ["n2", "n3"], "joint": "enter"});
    for joint in [edit, json!({"voters": ["n1", "n4", "n5"], "old_voters": ["n1", "n2", "n3"]})] {
        let unapplied = begun().change(joint, &[2]).write(&[2]);
        let used = unapplied.clone().append(4, (0, 0), json!([]));
        assert_rule("Commit Quorum", unapplied, used.clone().write(&[2]));
        let left = used.change(json!({"joint": "leave"}), &[2, 4]);
        assert_rule("Commit Quorum", left.clone().write(&[5]), left.write(&[2, 3]));
    }
}

#[test]
fn entries_that_all_founders_have_from_the_start_hide_no_change() {
    let born = Record { term: 1, last: (3, 1), commit: 3, ..Record::default() };
    let shrunk = born.elect(1, &[2]).write(&[2, 3]).change(json!({"remove_node": "n3"}), &[2]).write(&[2]);
    assert_rule("Election Quorum", shrunk.clone().elect(2, &[1]), shrunk.elect(2, &[3]));
}

/// n1 has founded the cluster alone, and added n2 and n3.
fn founded(first_entries: Value, third: Value) -> Record {
    let alone = Record { leader: 1, term: 2, last: (3, 2), commit: 2, ..Record::default() };
    // It sends its log only after a refusal.
    let probed = alone.append(2, (3, 2), json!([])).say(2, 1, json!({"success": false}));
    probed.append(2, (0, 0), first_entries).acknowledge(2, 3).commit().change(third, &[2]).write(&[2, 3])
}

#[test]
fn a_lone_founder_leaves_all_rules_on() {
    let logs = [
        json!([{"term": 1, "voters": ["n1"]}, {"term": 2}, {"term": 2, "voters": ["n1", "n2"]}]),
        json!([{"term": 1}, {"term": 2}, {"term": 2, "voters": ["n1", "n2"]}]),
        json!([{"term": 1, "add_voter": "n1"}, {"term": 2}, {"term": 2, "add_voter": "n2"}]),
    ];
    for log in logs {
        let all = founded(log, json!({"add_voter": "n3"}));
        assert_rule("Commit Quorum", all.clone().write(&[3]), all.clone().write(&[]));
        assert_rule("Election Quorum", all.clone().elect(2, &[3]), all.clone().elect(1, &[]));
        let last = all.last;
        assert_rule("Election Quorum", all.clone().elect(1, &[3]), all.clone().seize(1, last).add(json!({}), &[]));
        let voted = |last| all.clone().seize(2, last).vote(3, last);
        assert_rule("Election Restriction", voted(last), voted((last.0 - 1, last.1)));
    }
}

#[test]
fn a_first_leader_without_votes_is_a_gap_unless_its_log_shows_that_it_was_alone() {
    let log = json!([{"term": 1, "voters": ["n1", "n2", "n3"]}, {"term": 2}, {"term": 2}]);
    let checker = founded(log, json!({})).write(&[]).checked();
    assert!(broken(&checker).is_empty() && checker.gap().is_some());
    assert_eq!(checker.skipped()[0].kind(), "rules-that-need-all-messages");
}

#[test]
fn a_snapshot_shows_the_voters_of_a_lone_founder() {
    let alone = Record { leader: 1, term: 2, last: (3, 2), commit: 3, ..Record::default() };
    let snapshot = json!({"last_included_index": 3, "last_included_term": 2, "voters": ["n1", "n2"]});
    let all = alone.say(1, 2, snapshot).acknowledge(2, 3).change(json!({"add_voter": "n3"}), &[2]).write(&[2]);
    assert_rule("Commit Quorum", all.clone().write(&[3]), all.write(&[]));
}

#[test]
fn a_vote_is_wrong_only_if_it_is_wrong_in_each_numbering() {
    let dummy = json!([{"term": 0}]);
    // Each has the end of an empty log in a request, what the first append is, and the index before the first entry.
    let numberings = [
        (1, (0, dummy.clone()), 1),
        (1, (0, json!([])), 1),
        (1, (0, json!([])), 0),
        (0, (-1, dummy), 0),
        (0, (0, json!([])), -1),
        (-1, (0, json!([])), -1),
    ];
    for (empty, (prev, entries), start) in numberings {
        let elected = Record { commit: -1, ..Record::default() }.seize(1, (start, 0)).vote(2, (empty, 0));
        let written = elected.append(2, (prev, 0), entries).add(json!({}), &[2]).add(json!({}), &[2]).write(&[2]);
        let voted = |length: i64| written.clone().seize(3, (0, 0)).vote(2, (empty + length, 1));
        assert_rule("Election Restriction", voted(3), voted(2));
    }
}

/// Returns the record of openraft in which each term is the pair of term 1 and its leader.
fn in_one_term(leaders: [i64; 2]) -> Record {
    let [first, second] = leaders.map(|leader| json!([1, leader]));
    let mut record = Record::default();
    let mut say = |src: i64, dest: i64, term: &Value, body: Value| {
        record.lines.push(json!({"src": format!("n{src}"), "dest": format!("n{dest}"), "term": term, "body": body}));
    };
    for (id, (leader, term)) in [(1, (leaders[0], &first)), (3, (leaders[1], &second))] {
        say(leader, 3, term, json!({"msg_id": id, "last_log_index": 0, "last_log_term": [0, 1]}));
        say(3, leader, term, json!({"in_reply_to": id, "vote_granted": true}));
        let entries = json!([{"term": term, "op": leader}]);
        say(leader, 3, term, json!({"prev_log_index": 0, "prev_log_term": [0, 1], "entries": entries}));
    }
    record
}

#[test]
fn a_term_may_have_several_leaders_if_their_numbers_rise() {
    assert_rule("Current Term", in_one_term([1, 2]), in_one_term([2, 1]));
}

#[test]
fn a_loss_of_data_excuses_only_earlier_promises() {
    let wiped = begun().line(json!({"lost_data": "n3"}));
    let short_vote = |record: Record| record.seize(2, (0, 0)).vote(3, (2, 1));
    let written = |record: Record| record.add(json!({}), &[3]);
    let before = short_vote(written(begun()).line(json!({"lost_data": "n3"})));
    assert_rule("Election Restriction", before.clone(), short_vote(written(wiped.clone())));
    assert!(before.checked().skipped().contains(&Skipped::PromisesBeforeDataLoss { nodes: vec!["n3".to_owned()] }));

    let vote = |record: Record, candidate| Record { leader: candidate, term: 2, ..record }.vote(3, (2, 1));
    let between = vote(vote(begun(), 1).line(json!({"lost_data": "n3"})), 2);
    assert_rule("One Vote", between, vote(vote(wiped, 1), 2));
}

#[test]
fn a_loss_of_data_finds_a_node_that_prints_its_number() {
    let request = json!({"src": 1, "dest": 2, "term": 1, "last_log_index": 0, "last_log_term": 0});
    let checker = Record::default().line(request).line(json!({"lost_data": "n2"})).checked();
    assert_eq!(checker.cluster.nodes, ["1", "2"]);
}

#[test]
fn an_acknowledgement_of_a_dead_process_may_be_recorded_after_the_loss() {
    let sent = begun().append(3, (2, 1), json!([{"term": 1}]));
    let broken_after = |rest: Record, is_self_reported, until| {
        let mut checker = read(&sent.lines, of_test(is_self_reported));
        checker.note_data_loss(2, until);
        broken(&read(&rest.seize(2, (0, 0)).vote(3, (2, 1)).lines, checker))
    };
    let rest = Record { lines: Vec::new(), ..sent.clone() };
    let late = rest.clone().acknowledge(3, 3);
    assert!(broken_after(late.clone(), false, 0).is_empty() && broken_after(late, true, 1).is_empty());
    let new = rest.append(3, (3, 1), json!([{"term": 1}])).acknowledge(3, 4);
    assert_eq!(broken_after(new, false, 0), ["Election Restriction"]);
}

#[test]
fn a_removed_node_may_return_without_its_data() {
    let removed = begun().change(json!({"remove_node": "n3"}), &[2]);
    let returned = removed.change(json!({"add_voter": "n3"}), &[2]);
    let stands_empty = |record: Record| record.seize(3, (0, 0)).ask(1, (0, 0));
    assert_eq!(broken(&stands_empty(returned.clone()).checked()), [""; 0]);
    // A test knows that the node has kept its data.
    assert_eq!(broken(&stands_empty(returned.clone()).tested()), ["Kept Entries"]);
    assert_eq!(broken(&stands_empty(returned.write(&[3])).checked()), ["Kept Entries"]);
}

#[test]
fn only_a_sure_member_has_to_catch_up() {
    let of_n3 = |record: &Record| [record.tested().progress(2), record.tested().progress_of_member(2)];
    assert_eq!(of_n3(&begun().write(&[2])), [None, Some([3, 2])]);
    let leaving = begun().add(json!({"remove_node": "n3"}), &[2]);
    assert_eq!(of_n3(&leaving), [None, None]);
    let returning = leaving.commit().add(json!({"add_voter": "n3"}), &[2]);
    assert_eq!(of_n3(&returning), [None, None]);
    assert_eq!(of_n3(&returning.commit()), [Some([4, 2]); 2]);
}

#[test]
fn a_success_without_request_and_index_shows_in_the_verdict() {
    let checker = begun().say(2, 1, json!({"success": true})).checked();
    assert_eq!(checker.skipped(), [Skipped::VagueAcknowledgements { count: 1 }]);
}

fn any_value() -> impl Strategy<Value = Value> {
    let words = ["n1", "n2", "n9", "enter", "leave", "request", "answer", ""];
    let single = prop_oneof![
        (-2..5i64).prop_map(Value::from),
        Just(json!(i64::MAX)),
        any::<bool>().prop_map(Value::from),
        prop::sample::select(words.to_vec()).prop_map(Value::from),
    ];
    prop_oneof![3 => single.clone(), 1 => prop::collection::vec(single, 0..3).prop_map(Value::from)]
}

fn any_object() -> impl Strategy<Value = Value> {
    let names = "term add_voter add_learner remove_node joint voters old_voters heartbeat success match_index \
        rejected_index reject_hint leader_commit last_included_index last_included_term last_log_index last_log_term";
    let name = prop::sample::select(Vec::from_iter(names.split_whitespace()));
    prop::collection::vec((name, any_value()), 0..6).prop_map(|fields| json!(BTreeMap::from_iter(fields)))
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_fields_give_a_verdict(steps in prop::collection::vec((0..3, 1..5i64, any_object()), 0..12)) {
        let record = steps.into_iter().fold(begun(), |record, (kind, node, object)| match kind {
            0 => record.change(object, &[node]),
            1 => record.say(node, node % 4 + 1, object),
            _ => record.elect(node, &[2]),
        });
        for checker in [record.checked(), record.tested()] {
            prop_assert!(checker.judge(0).is_some());
            prop_assert!(checker.progress(0).is_none() || checker.progress_of_member(0).is_some());
        }
    }
}
