//! The order of the effects, and the deadlines.

use super::*;

#[test]
fn write_is_sent_then_stored_and_answered_when_a_quorum_has_it() {
    let mut node = Node::leader(Bugs::NONE);
    node.has_slow_disk = true;
    assert_eq!(node.increment("a"), ["trace", "Append to n2", "Append to n3", "store"]);
    assert_eq!(node.accept(), [""; 0], "the leader does not count its own copy before it is durable");
    assert_eq!(node.persist(), ["trace", "trace applied 2", "a: Reply(Integer(1))"]);
}

#[test]
fn follower_promises_only_what_is_durable() {
    let mut node = Node::start(three());
    node.has_slow_disk = true;
    let first = entry(id(1, 1), Payload::Noop);
    assert_eq!(node.hear(N2, 1, append(EntryId::default(), &[first], 0)), ["trace", "store"]);
    assert_eq!(node.persist(), ["trace", "AppendAccepted to n2"]);
    let vote = Body::Vote { last: id(1, 1), by_transfer: true };
    node.tick(200);
    assert_eq!(node.hear(N3, 2, vote), ["trace", "store"]);
    assert_eq!(node.persist(), ["trace", "VoteResponse to n3"]);
}

/// Otherwise the peers and the disk would have to wait while a long series of entries is applied.
#[test]
fn entries_are_applied_after_the_messages_are_sent_and_the_write_has_begun() {
    let mut node = Node::start(three());
    let first = entry(id(1, 1), Payload::Noop);
    let body = append(EntryId::default(), &[first], 1);
    node.replica.step(Message { from: N2, to: N1, term: Term(1), body }, Incarnation(2));
    let is_store = |effect: &Effect<_>| matches!(effect, Effect::Store(_));
    assert!(std::iter::from_fn(|| node.replica.next_effect()).any(|effect| is_store(&effect)));
    assert_eq!(node.replica.applied(), EntryId::default());
    assert_eq!(node.run(), ["trace applied 1"]);
    assert_eq!(node.replica.applied(), id(1, 1));
}

#[test]
fn follower_acknowledges_a_quick_write_before_it_applies_entries() {
    let body = append(EntryId::default(), &[entry(id(1, 1), Payload::Noop)], 1);
    let effects = Node::start(three()).hear(N2, 1, body);
    assert_eq!(effects, ["trace", "store", "trace", "AppendAccepted to n2", "trace applied 1"]);
}

#[test]
fn nothing_happens_before_the_deadline() {
    let mut follower = Node::start(three());
    let timeout = follower.replica.deadline().0;
    assert!((150..=300).contains(&timeout));
    assert_eq!(follower.tick(timeout - 1), [""; 0]);
    assert_eq!(follower.tick(1), ["trace", "PreVote to n2", "PreVote to n3"]);
    assert!(follower.replica.deadline() > Ticks(timeout));

    let mut leader = Node::leader(Bugs::NONE);
    let heartbeat = leader.replica.deadline().0;
    assert_eq!(leader.tick(heartbeat - 1), [""; 0]);
    assert_eq!(leader.tick(1), ["Append to n2", "Append to n3"]);
    assert_eq!(leader.replica.deadline(), Ticks(2 * heartbeat));
}
