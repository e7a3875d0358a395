//! Follows an ID that a failure names, if the test itself has sent it.

use super::{Clue, Thread, scene::Scene, stored, traffic::Call, trail::Trail};
use crate::run::Run;
use std::collections::BTreeSet;
use whitewater_explain::timeline::{Parties, Party};
use whitewater_model::{
    test::CommandKind,
    verdict::{Accusation, Identity, Origin},
};

/// With fewer processes or requests of the test, a word in most of them may still be an ID.
const PROCESSES_MIN: usize = 4;
const REQUESTS_MIN: usize = 8;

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
    let requests = Vec::from_iter(calls.iter().filter(is_request));
    let (clue, trail) = clues.iter().find(|(clue, trail)| is_id(clue, trail.as_ref(), &requests, &test))?;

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

/// A test sends an ID in a request, or gives it to a library that writes it to a file. A word in most of its requests is
/// the name of a queue or a bucket, and tells no piece of work from another.
fn is_id(clue: &Clue, trail: Option<&Trail>, requests: &[&Call], test: &BTreeSet<Party>) -> bool {
    let own = Vec::from_iter(requests.iter().copied().filter(|call| clue.is_named_in(&call.request.text)));
    let is_in_trail = |trail: &Trail| {
        let sent = trail.sent.iter().map(|sent| &sent.seen);
        sent.chain(trail.copies.iter().map(|copy| &copy.seen)).any(|seen| test.contains(&seen.party))
    };
    if own.is_empty() {
        return trail.is_some_and(is_in_trail);
    }
    let processes = |calls: &[&Call]| BTreeSet::from_iter(calls.iter().map(|call| call.process())).len();
    let is_common = if processes(requests) >= PROCESSES_MIN {
        2 * processes(&own) > processes(requests)
    } else {
        requests.len() >= REQUESTS_MIN && 2 * own.len() > requests.len()
    };
    // A word with several digits is an ID even in a test that does little else.
    !is_common || (!clue.may_be_name() && !clue.is_ambiguous())
}
