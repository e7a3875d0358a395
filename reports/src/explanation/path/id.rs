//! Follows an ID that a failure names, if the test itself has sent it.

use super::{Clue, Thread, scene::Scene, stored, traffic::Call, trail::Trail};
use crate::run::Run;
use std::collections::BTreeSet;
use whitewater_explain::timeline::{Parties, Party};
use whitewater_model::{
    mask::masked,
    test::CommandKind,
    verdict::{Accusation, Identity, Origin},
};

/// Fewer processes may all belong to one piece of work, such as a request and its retries.
const SENDERS_MIN: usize = 4;

/// Returns the parties on which the programs of the test run.
pub(super) fn test_parties(run: &Run, parties: &Parties) -> BTreeSet<Party> {
    let commands = run.operations.iter().filter(|operation| CommandKind::of(&operation.f).is_some());
    let nodes = commands.filter_map(|command| parties.named(command.node.as_deref()?));
    nodes.chain([Party::Clients]).collect()
}

/// Follows the first clue that is an ID of the test. Each long clue comes with its trail through files.
pub(super) fn follow(
    clues: &[(Clue, Option<Trail>)],
    accusation: &Accusation,
    mut calls: Vec<Call>,
    scene: &Scene,
) -> Option<Thread> {
    let test = test_parties(scene.run, scene.parties);
    let is_request = |call: &&Call| call.is_from_opener() && test.contains(&call.ends(scene)[0]);
    let is_sent = |clue: &Clue| calls.iter().filter(is_request).any(|call| clue.is_named_in(&call.request.text));
    // A trail also has the ends of long requests, and what the test gives to a library that writes it to a file.
    let begins_at_test = |trail: &Trail| trail.sightings().any(|seen| test.contains(&seen.party));
    let own = clues.iter().filter(|(clue, trail)| is_sent(clue) || trail.as_ref().is_some_and(begins_at_test));
    let own = Vec::from_iter(own);

    // A check only looks at the damage, so its own calls would hide how that came about.
    if let Origin { identity: Identity::Command { command, .. }, process: Some(check), .. } = &accusation.origin
        && CommandKind::is(command, CommandKind::CHECKS)
    {
        calls.retain(|call| !scene.parties.descends_from(call.process(), *check));
    }
    let requests = Vec::from_iter(calls.iter().filter(is_request));
    let (clue, trail) = own.into_iter().find(|(clue, _)| !is_constant(clue, &requests))?;
    match (Thread::follow(clue, &calls, scene), trail) {
        (Some(mut thread), Some(trail)) => {
            stored::add_disk_loss(&mut thread, trail, scene);
            Some(thread)
        }
        (None, Some(trail)) => stored::follow(clue, trail, scene),
        (thread, None) => thread,
    }
}

/// An ID belongs to one piece of work. A word that many processes send, and that no request of its kind lacks, is a
/// setting or a limit.
fn is_constant(clue: &Clue, requests: &[&Call]) -> bool {
    let (own, others): (Vec<&Call>, Vec<_>) = requests.iter().partition(|call| clue.is_named_in(&call.request.text));
    let kinds = BTreeSet::from_iter(own.iter().map(|call| masked(&call.request.text)));
    let senders = BTreeSet::from_iter(own.iter().map(|call| call.process()));
    senders.len() >= SENDERS_MIN && !others.iter().any(|call| kinds.contains(&masked(&call.request.text)))
}
