//! Follows an ID that a failure names, if the test itself has sent it.

use super::{Clue, Thread, scene::Scene, stored, traffic::Call, trail::Trail};
use crate::run::Run;
use std::collections::BTreeSet;
use whitewater_explain::timeline::{Parties, Party};
use whitewater_model::{
    test::CommandKind,
    verdict::{Accusation, Identity, Origin},
};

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
    let is_sent = |clue: &Clue| {
        let mut requests = calls.iter().filter(|call| call.is_from_opener() && test.contains(&call.ends(scene)[0]));
        requests.any(|call| clue.is_named_in(&call.request.text))
    };
    // A trail also has the ends of long requests, and what the test gives to a library that writes it to a file.
    let begins_at_test = |trail: &Trail| trail.sightings().any(|seen| test.contains(&seen.party));
    let (clue, trail) =
        clues.iter().find(|(clue, trail)| is_sent(clue) || trail.as_ref().is_some_and(begins_at_test))?;

    // A check only looks at the damage, so its own calls would hide how that came about.
    if let Origin { identity: Identity::Command { command, .. }, process: Some(check), .. } = &accusation.origin
        && CommandKind::is(command, CommandKind::CHECKS)
    {
        calls.retain(|call| !scene.parties.descends_from(call.process(), *check));
    }
    match (Thread::follow(clue, &calls, scene), trail) {
        (Some(mut thread), Some(trail)) => {
            stored::add_disk_loss(&mut thread, trail, scene);
            Some(thread)
        }
        (None, Some(trail)) => stored::follow(clue, trail, scene),
        (thread, None) => thread,
    }
}
