//! Each client is answered once, and with the truth.

use super::{super::request::COMMAND_BYTES_MAX, *};
use crate::{kv::Condition, raft::ReadMode, server::membership::MembershipChange};

#[test]
fn read_is_answered_when_a_quorum_has_confirmed_the_leader() {
    let mut node = Node::leader(Bugs::NONE);
    assert_eq!(node.read("a"), ["Append to n2", "Append to n3"]);
    node.increment("b");
    let late = Body::AppendAccepted { matched: LogIndex(1), round: 0, statement: Default::default() };
    assert_eq!(node.hear(N3, 2, late), [""; 0], "this answer was sent before the read arrived");
    assert_eq!(node.accept(), ["trace", "trace applied 2", "b: Reply(Integer(1))", "a: Reply(Bulk(b\"1\"))"]);
}

#[test]
fn lease_allows_reads_until_it_has_expired() {
    let mut node = Node::start(Config { reads: ReadMode::Lease, ..Config::new(N1, [N1, N2, N3]) });
    node.tick(200);
    node.hear(N2, 1, append(EntryId::default(), &[], 0));
    node.hear(N2, 1, Body::TimeoutNow);
    node.hear(N3, 2, Body::VoteResponse { granted: true });
    node.accept();
    node.tick(50);
    node.accept();
    assert_eq!(node.read("a"), ["a: Reply(Nil)"]);
    node.replica.tick(Ticks(node.now + 150));
    assert!(!node.read("b").iter().any(|line| line.starts_with("b:")));
    node.accept(); // This append was sent before the read arrived.
    assert_eq!(node.accept(), ["b: Reply(Nil)"]);
}

#[test]
fn lost_leadership_is_told_once_to_everybody_who_waits() {
    let mut node = Node::leader(Bugs::NONE);
    node.increment("writer");
    node.read("reader");
    node.replica.change(MembershipChange::Remove(N3), "operator");
    node.replica.transfer(N2, "another operator");
    node.run();
    let mut lines = node.hear(N3, 3, append(id(1, 2), &[], 1));
    lines.retain(|line| line.contains(':'));
    let expected = ["reader: ask n3", "writer: Unknown", "operator: Unknown", "another operator: Reply(Ok)"];
    assert_eq!(lines, expected);
    // Their entries are committed after all.
    let noop = entry(id(4, 3), Payload::Noop);
    assert!(!node.hear(N3, 3, append(id(3, 2), &[noop], 4)).iter().any(|line| line.contains(':')));
    assert_eq!(node.replica.applied(), id(4, 3));
    assert_eq!(node.counted(), Reply::Bulk("1".into()));
}

#[test]
fn follower_redirects_all_but_stale_reads() {
    let mut node = Node::start(three());
    assert_eq!(node.increment("a"), ["a: no leader is known"]);
    node.hear(N2, 1, append(EntryId::default(), &[], 0));
    assert_eq!(node.increment("a"), ["a: ask n2"]);
    assert_eq!(node.read("a"), ["a: ask n2"]);
    node.replica.change(MembershipChange::Remove(N3), "a");
    node.replica.transfer(N1, "b");
    node.replica.read_stale(counter(), "c");
    assert_eq!(node.run(), ["a: ask n2", "b: ask n2", "c: Reply(Nil)"]);
    node.replica.read_here(counter(), "a");
    assert_eq!(node.run(), ["ReadIndex to n2"]);
}

#[test]
fn command_of_a_new_kind_is_refused_until_all_members_know_it() {
    let mut node = Node::leader(Bugs::NONE);
    node.replica.write(&Change::Flush.into(), "a");
    let [refusal] = &node.run()[..] else { panic!("it is not refused") };
    assert!(refusal.contains("not all members are known to run a version that has this command"), "{refusal}");
    let statement = Statement { version: Version::OWN, promise: 0, is_full: false };
    node.hear(N3, 2, Body::AppendAccepted { matched: LogIndex(1), round: 0, statement });
    node.replica.write(&Change::Flush.into(), "b");
    node.run();
    assert_eq!(node.accept().last().unwrap(), "b: Reply(Ok)");
}

#[test]
fn long_work_is_left_to_other_threads() {
    let mut node = Node::start(Config::new(N1, [N1])).alone();
    let members = (0..20_000).map(|number: u32| number.to_string().into()).collect();
    node.replica.write(&Change::Sadd { key: "s".into(), members }.into(), "a");
    assert_eq!(node.run().last().unwrap(), "apply");
    assert_eq!(node.apply(), ["a: Reply(Integer(20000))"]);
    node.replica.read(Query::Smembers { key: "s".into() }, "b");
    assert_eq!(node.run(), ["later: b"]);
    node.replica.write(&Change::Flush.into(), "c");
    let lines = node.run();
    assert_eq!(lines[lines.len() - 2..], ["free", "c: Reply(Ok)"]);
}

#[test]
fn leader_with_a_full_disk_refuses_writes_only() {
    let mut node = Node::start(Config::new(N1, [N1])).alone();
    node.replica.storage_full(&"no space");
    assert_eq!(node.increment("a"), ["a: Full"]);
    assert_eq!(node.read("a"), ["a: Reply(Nil)"]);
    node.persist();
    assert_eq!(node.increment("a").last().unwrap(), "a: Reply(Integer(1))");
}

#[test]
fn leader_with_a_full_disk_hands_over_to_a_voter_that_has_space() {
    let mut node = Node::leader(Bugs::NONE);
    node.has_slow_disk = true;
    node.increment("a");
    node.replica.storage_full(&"no space");
    assert_eq!(node.increment("b"), ["b: no leader is known"], "the leadership is being transferred");
    // The others have the entry of the first client, which gets its answer before another node leads.
    let statement = Statement { version: Version::OWN, promise: 0, is_full: false };
    let accepted = Body::AppendAccepted { matched: LogIndex(2), round: 0, statement };
    node.hear(N2, 2, accepted.clone());
    let lines = node.hear(N3, 2, accepted);
    assert_eq!(lines, ["trace", "TimeoutNow to n3", "trace applied 2", "a: Reply(Integer(1))"]);
}

#[test]
fn leader_with_a_full_disk_stays_if_all_disks_are_full() {
    let mut node = Node::leader(Bugs::NONE);
    let statement = Statement { version: Version::OWN, promise: 0, is_full: true };
    for id in [N2, N3] {
        node.hear(id, 2, Body::AppendAccepted { matched: LogIndex(1), round: 0, statement });
    }
    node.replica.storage_full(&"no space");
    assert_eq!(node.increment("a"), ["a: Full"]);
}

#[test]
fn command_that_is_too_long_never_enters_the_log() {
    let mut node = Node::start(Config::new(N1, [N1])).alone();
    let mut set = |bytes| {
        let value = vec![b'x'; bytes].into();
        let change = Change::Set { key: "k".into(), value, condition: Condition::Always, get: false };
        node.replica.write(&change.into(), "a");
        node.run()
    };
    assert_eq!(set(COMMAND_BYTES_MAX), ["a: TooLong"]);
    set(COMMAND_BYTES_MAX - 100);
    assert_eq!(node.apply(), ["a: Reply(Ok)"]);
}

#[test]
fn transfer_is_answered_when_it_has_ended() {
    let mut node = Node::leader(Bugs::NONE);
    node.replica.transfer(N1, "a");
    node.replica.transfer(NodeId(9), "b");
    let refused = "b: Reply(Error(\"ERR n9 is not a voter of this cluster\"))";
    assert_eq!(node.run(), [refused, "a: Reply(Ok)"]);
    node.replica.transfer(N2, "a");
    assert_eq!(node.run(), ["TimeoutNow to n2"]);
    assert_eq!(node.increment("b"), ["b: no leader is known"]);
    node.tick(200);
    node.accept();
    let failed = "a: Reply(Error(\"ERR n2 did not take the leadership within an election timeout\"))";
    assert_eq!(node.tick(100).last().unwrap(), failed);
}

/// Lets n1 append an increment as entry 2 of term 2. Then n3 leads term 3, and commits either another entry 2, which is
/// an increment too, or this one. Returns the answers to the client.
fn leader_replaced(bugs: Bugs, is_overwritten: bool) -> Vec<String> {
    let mut node = Node::leader(bugs);
    node.increment("a");
    let (prev, new) = match is_overwritten {
        true => (id(1, 2), entry(id(2, 3), Payload::Command(Command::Work(increment()).encode()))),
        false => (id(2, 2), entry(id(3, 3), Payload::Noop)),
    };
    let end = new.id;
    let mut lines = node.hear(N3, 3, append(prev, &[new], 1));
    lines.extend(node.hear(N3, 3, append(end, &[], end.index.0)));
    assert_eq!((node.replica.applied(), node.counted()), (end, Reply::Bulk("1".into())));
    lines.retain(|line| line.starts_with("a:"));
    lines
}

#[test]
fn outcome_is_unknown_whatever_the_next_leader_does() {
    assert_eq!(leader_replaced(Bugs::NONE, false), ["a: Unknown"]);
    assert_eq!(leader_replaced(Bugs::NONE, true), ["a: Unknown"]);
}

#[cfg(feature = "seeded-bugs")]
#[test]
fn seeded_bugs_tell_clients_what_is_not_true() {
    use crate::raft::Bug;
    // The increment has happened.
    assert_eq!(leader_replaced(Bugs::from_iter([Bug::UnknownIsFailure]), false), ["a: ask n3"]);
    // The client gets the reply to another entry at the same index.
    assert_eq!(leader_replaced(Bugs::from_iter([Bug::WrongWaiter]), true), ["a: Reply(Integer(1))"]);
}
