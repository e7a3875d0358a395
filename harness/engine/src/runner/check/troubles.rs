//! The failures of the machine during a run. Each says what it may have caused.

use crate::{
    cluster::Cluster,
    machine::{self, Mend},
    net::Traffic,
    own_failure::Part,
    runner::Clock,
    store::RunDir,
    verdict::{Harm, Trouble, TroubleKind},
    world::UnexpectedExit,
};
use nix::sys::statvfs::statvfs;

/// A disk with less free space than this, in bytes, counts as full.
const DISK_FREE_MIN: u64 = 1 << 20;
/// Other programs may notice the end of a node so much sooner than the harness does, in ns.
const NOTICE_NS: u64 = 500_000_000;
/// The harm of a failure whose time is not known.
const ANY_PROGRAM: Harm = Harm::Programs { node: None, since: 0 };

pub(crate) fn full_disk(run: &RunDir) -> Option<Trouble> {
    let disk = statvfs(run.path()).ok()?;
    let is_full = disk.blocks_available() as u64 * (disk.fragment_size() as u64) < DISK_FREE_MIN;
    is_full.then(|| Trouble::of_harness(ANY_PROGRAM, format!("{}: the disk is full", run.path().display())))
}

/// After a refusal, operations may not have been sent, and nodes may have been disconnected. `before` is the number of
/// refusals before this run.
pub(crate) fn refused_connection(before: u64) -> Option<Trouble> {
    let sentence = || format!("this machine refused the harness a connection: {}", Mend(&machine::last_refusal()));
    (machine::refusals() > before).then(|| Trouble::of_harness(ANY_PROGRAM, sentence()))
}

pub(crate) fn of_pipes(traffic: &Traffic) -> Option<Trouble> {
    traffic.failure.as_ref().map(|sentence| Trouble::of_harness(ANY_PROGRAM, sentence))
}

/// Returns the first program that could not start, and the failures of the parts of Whitewater that serve the nodes.
pub(crate) fn of_cluster(cluster: &Cluster, clock: Clock) -> Vec<Trouble> {
    let programs = |time| Harm::Programs { node: None, since: clock.time(time) };
    let mistake = cluster.cannot_start().map(|it| Trouble::new(TroubleKind::SetUp, programs(it.time), it.to_string()));
    let failures = cluster.own_failures().into_iter().map(|failure| {
        let harm = match failure.part {
            Part::Output => Harm::Nothing,
            // The end of the program may have been noticed before that of its tracer.
            Part::Tracer => ANY_PROGRAM,
            Part::Assertions | Part::Start => programs(failure.time),
            // A node with a damaged disk can make the whole cluster give wrong answers.
            _ => Harm::Everything { since: clock.time(failure.time) },
        };
        Trouble::of_harness(harm, failure.to_string())
    });
    mistake.into_iter().chain(failures).collect()
}

/// Nothing starts such a node again, so other programs may fail for want of it.
pub(crate) fn ended_from_outside(exits: &[UnexpectedExit], clock: Clock) -> Option<Trouble> {
    let first = exits.iter().filter(|exit| exit.is_from_outside()).min_by_key(|exit| exit.noticed)?;
    let UnexpectedExit { node, status, noticed, .. } = first;
    let harm = Harm::Programs { node: None, since: clock.time(*noticed).saturating_sub(NOTICE_NS) };
    let cause = "by another program, or for want of memory";
    Some(Trouble::of_harness(harm, format!("node {node} was ended from outside of this test ({status}): {cause}")))
}
