//! The checker of messages sees each simulated world through the frames of the real transport. It must never accuse a
//! correct core, although it gets the messages of each node in another order than they were made.

use ::node::{
    raft::{Incarnation, Message},
    transport::{Stamp, encode},
};
use bytes::BytesMut;
use whitewater_checker::raft_messages::{
    Cluster, RaftMessages,
    decode::{Connection, Protocol},
};

pub fn checker(founders: u64, may_change_members: bool) -> RaftMessages {
    let nodes = (1..=128).map(|number| format!("n{number}")).collect();
    RaftMessages::new(Cluster {
        nodes,
        founders: (1 << founders) - 1,
        may_change_members,
        is_cautious: true,
        ..Cluster::default()
    })
}

pub fn record(checker: &mut RaftMessages, message: &Message, now: u64) {
    let (mut frame, ends) = (BytesMut::new(), [message.from, message.to].map(|id| id.0 as usize - 1));
    encode(Stamp { cluster: 1, incarnation: Incarnation(1) }, message, &mut frame);
    let find = |name: &str| name[1..].parse::<usize>().ok().map(|number| number - 1);
    Connection::new(Protocol::Whitewater, ends, 0).read((ends[0], now), &frame, checker, &find);
}

/// Runs a world, and returns the checker. With an odd seed, a message is recorded only just before it arrives.
fn observe(seed: u64, plan: crate::Plan) -> RaftMessages {
    let observer = Some((checker(plan.size, plan.changes > 0.0), seed % 2 == 1));
    let mut world = crate::World::new(seed, crate::Plan { has_rules: false, ..plan });
    world.observer = observer;
    let _may_have_bugs = crate::guarded(|| (0..3000).try_for_each(|_| world.disturb().and_then(|()| world.tick())));
    world.observer.expect("it was set").0
}

#[test]
fn the_messages_of_a_correct_core_break_no_rule() {
    let (mut accused, mut commits) = (Vec::new(), 0);
    for seed in crate::seeds(200) {
        let plans = [crate::Plan::drawn(seed), crate::Plan::drawn(seed), crate::Plan::slow(3 + seed % 4 / 2)];
        let checker = observe(seed, plans[seed as usize % 3].clone());
        assert_eq!(checker.gap(), None, "seed {seed}");
        let Some(result) = checker.judge(0) else { continue };
        accused.extend(result.violations.first().map(|it| (seed, it.summary.clone(), it.explanation.clone())));
        commits += result.counts["commits"];
    }
    assert!(accused.is_empty() && commits > 0, "{} accused: {:#?}", accused.len(), &accused[..accused.len().min(5)]);
}

#[test]
#[cfg(feature = "seeded-bugs")]
fn the_messages_of_a_core_with_a_bug_break_its_rule() {
    use ::node::raft::Bug::*;
    // A world ends at a broken property of Figure 3, before a message shows it. The checker has its own tests for those.
    let rules = [
        (VoteTwice, "One Vote"),
        (ForgetTerm, "One Vote"),
        (CountLateVotes, "Election Quorum"),
        (SkipLogCheck, "Election Restriction"),
        (HalfQuorum, "Commit Quorum"),
        (StaleMatch, "Commit Quorum"),
        (JointUnion, "Commit Quorum"),
        (CommitOlderTerm, "Commit Rule"),
        (ChangeTooEarly, "Safe Change"),
        (AckOwnLast, "True Acknowledgement"),
        (TruncateAlways, "Kept Entries"),
        (ReplyBeforeIo, "Kept Entries"),
    ];
    let missed = rules.into_iter().filter(|(bug, rule)| {
        !(0..600).any(|seed| {
            let plan =
                [crate::Plan::rough(4), crate::Plan::slow(3), crate::Plan::drawn(seed)][seed as usize % 3].clone();
            let result = observe(seed, crate::Plan { bugs: vec![*bug], ..plan }).judge(0).unwrap_or_default();
            result.violations.iter().any(|violation| violation.property == *rule)
        })
    });
    assert_eq!(Vec::from_iter(missed), []);
}
