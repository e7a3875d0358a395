//! The patterns. They follow published studies of failures: most need a change of the leader, and at most two more faults
//! close to it. The patterns of one list are equally likely.

use super::pattern::{Group, Group::*, Links, Phase, Phase::*, Step};
use crate::{
    checker::raft_messages::{VOTE, VOTE_REQUEST},
    history::Processes,
    nemesis::{Need, Purpose::*, Variation},
};

const ANY_GROUP: &[Group] = &[Leader, Leader, LeaderSide, Laggards, FirstFollower, Followers, All, Other, Other];
const ANOTHER: Step = Step::of(Any, ANY_GROUP, &[AtOnce, InElection, AfterElection, BeforeHeal, InRecovery]);
const FAIL_OVER: Step = Step::main(Removal, &[Leader, Leader, LeaderSide]);
const LAGGING: Step = Step::main(Removal, &[Laggards]);
const ABSENCE: Step = Step::main(Absence, &[Leader, Laggards]);
const ISOLATION: Step = Step::main(Cut, &[Leader]);
const SOON: &[Phase] = &[AtOnce, InElection];

/// A fault that lasts for a whole episode, so that the others hit in the middle of a step.
pub(super) const BACKGROUND: Step = Step::main(Slowing, &[Followers, Followers, All, FirstFollower, Leader]);
/// The bursts that any episode can have.
pub(super) const BURSTS: [Step; 5] = [
    Step::burst(&[Before]),
    Step::burst(&[AtOnce]),
    Step::burst(&[InElection]),
    Step::burst(&[AfterElection]),
    Step::burst(&[InRecovery]),
];

pub const USUAL: &[&[Step]] = &[
    &[Step::any(ANY_GROUP), ANOTHER, ANOTHER.optional()],
    &[FAIL_OVER],
    &[FAIL_OVER, ANOTHER],
    // The leader, or those who replace it, have a second fault.
    &[FAIL_OVER, Step::of(Removal, &[Leader], SOON)],
    &[FAIL_OVER, Step::of(Restart, &[FirstFollower, Followers], SOON)],
    // The leader restarts with requests that only it has. The next one may get too few to overtake it.
    &[
        ISOLATION,
        Step::of(Restart, &[Leader], &[InElection, BeforeHeal]),
        Step::of(Silence, &[Followers], &[AtOnce, AfterElection]).optional(),
    ],
    // The leader goes on after a pause, and cannot learn that it was replaced.
    &[Step::main(Pause, &[Leader]), ISOLATION.until(InRecovery)],
    // A fault interrupts an operator, or an operator acts during a fault.
    &[Step::main(Operation, &[FirstFollower]), Step::of(Removal, &[Leader, Laggards], SOON).optional()],
    &[FAIL_OVER, Step::of(Operation, &[Leader, FirstFollower], SOON)],
    &[LAGGING, Step::of(Operation, &[Leader, FirstFollower], &[AtOnce])],
    // A node learns late that the leader has changed.
    &[Step::main(Lag, &[Leader, Laggards]), Step::of(HandOver, &[FirstFollower], &[InElection])],
    // Nodes fall behind, and are then needed for a majority.
    &[
        LAGGING,
        Step::of(Removal, &[Leader], &[BeforeHeal, InElection]),
        Step::of(Restart, &[FirstFollower], &[BeforeHeal]).optional(),
    ],
    &[LAGGING, Step::of(PowerLoss, &[Leader], &[BeforeHeal])],
    &[Step::main(Restart, &[Leader, FirstFollower, All])],
    // A majority loses its power, and then goes on without the nodes that could repair it.
    &[Step::main(PowerLoss, &[Electors]), Step::of(Removal, &[LeaderSide], &[BeforeHeal])],
    &[Step::main(PowerLoss, &[Majority]), Step::of(Removal, &[Laggards], &[BeforeHeal])],
    // Nodes start from the files that an error has left.
    &[Step::main(DiskError, &[Leader, Majority]), Step::of(Restart, &[Leader, Majority], &[InRecovery]).optional()],
];

/// The patterns whose main fault outlasts the time that a failover may take.
pub const LONG: &[&[Step]] = &[
    &[Step::any(ANY_GROUP)],
    &[Step::main(Removal, &[Majority, All])],
    // A node has much to catch up with, and is disturbed meanwhile.
    &[ABSENCE, Step::of(Slowing, &[Same], &[BeforeHeal]).until(AfterRecovery)],
    &[ABSENCE, Step::of(Any, &[Same], &[InRecovery]).optional()],
    &[LAGGING, Step::of(Operation, &[Leader], &[AfterElection]).optional()],
    // A partial partition can leave a leader that cannot work.
    &[Step::main(PartialCut, &[Leader, Leader, FirstFollower])],
    &[Step { links: Links::Incoming, ..ISOLATION }],
];

/// The only pattern for a system that promises a stable leader while a majority is healthy.
pub const QUIET: &[&[Step]] = &[&[LAGGING]];

/// A pattern with the settings that it needs.
pub struct Scenario {
    /// Stored searches count the trials by this name.
    pub name: &'static str,
    pub steps: &'static [Step],
    /// The workloads that show its mistakes, the best one first. Others are drawn only if the system has none of these.
    pub workloads: &'static [&'static str],
    pub data: Data,
}

/// The size of the log and of its entries, for systems that let a test choose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Data {
    Usual,
    /// Nodes take a snapshot after a few entries.
    ShortLog,
    /// An entry fills pages of its own, which no later entry writes again.
    LongValues,
}

/// A counter shows an old value in each answer.
const fn of_reads(name: &'static str, steps: &'static [Step]) -> Scenario {
    Scenario { name, steps, workloads: &["counter", "register"], data: Data::Usual }
}

/// A set tells two logs of the same length apart.
const fn of_logs(name: &'static str, data: Data, steps: &'static [Step]) -> Scenario {
    Scenario { name, steps, workloads: &["set"], data }
}

const fn kill(groups: &'static [Group], phases: &'static [Phase]) -> Step {
    Step::of(Absence, groups, phases).only(|kind| kind.processes == Processes::Killed)
}

const fn change(groups: &'static [Group], phases: &'static [Phase]) -> Step {
    Step::of(Operation, groups, phases).only(|kind| kind.needs == Need::Members)
}

const fn slow_disks(groups: &'static [Group], phases: &'static [Phase]) -> Step {
    Step::of(Slowing, groups, phases).only(|kind| kind.needs == Need::Disk)
}

pub const SCENARIOS: &[Scenario] = &[
    // The next leader takes requests before the last one knows that it is cut off.
    of_reads(
        "two-leaders",
        &[
            ISOLATION,
            Step::main(Slowing, &[Leader]).only(|kind| kind.needs == Need::Clock).optional(),
            Step::burst(&[InElection]),
        ],
    ),
    // The last leader has a longer log than the next one. It restarts, so it misses the first messages, which would repair its
    // log. Then it catches up slowly.
    of_logs(
        "longer-log",
        Data::ShortLog,
        &[
            ISOLATION,
            Step::burst(&[AtOnce]),
            Step::burst(&[AfterElection]).optional(),
            kill(&[Leader], &[BeforeHeal]).instant(),
            slow_disks(&[Leader], &[Heal]).until(AfterRecovery).optional(),
            Step::of(Lag, &[Leader], &[BeforeHeal]).until(AfterRecovery).optional(),
        ],
    ),
    // The last leader comes back with entries of its own just when the others have to elect a leader again.
    of_logs(
        "second-election",
        Data::Usual,
        &[
            ISOLATION,
            Step::burst(&[AtOnce]),
            kill(&[Followers], &[BeforeHeal]).instant(),
            Step::burst(&[AfterRecovery]),
        ],
    ),
    // The leader goes on after a pause, and cannot learn that it was replaced.
    of_reads(
        "paused-leader",
        &[ISOLATION.until(InRecovery), Step::main(Pause, &[Leader]), Step::burst(&[AfterElection]).until(InRecovery)],
    ),
    // The leader is heard, and hears no other node.
    of_reads("deaf-leader", &[Step { links: Links::Incoming, ..ISOLATION }, Step::burst(&[AtOnce])]),
    // The next leader commits slowly, while the last one comes back with entries of its own, and loses some messages.
    of_logs(
        "slow-commit",
        Data::ShortLog,
        &[
            ISOLATION,
            slow_disks(&[Followers], &[Start]).until(AfterRecovery),
            Step::burst(&[AtOnce]),
            Step::burst(&[AfterElection]),
            kill(&[Leader], &[BeforeHeal]).instant().optional(),
            Step::of(Slowing, &[Leader], &[BeforeHeal])
                .only(|kind| matches!(kind.traits.varies, Some((_, Variation::Share)))),
        ],
    ),
    // The leader dies before the others know its last commits, and the next one takes requests while its disk is slow.
    of_reads(
        "unknown-commits",
        &[
            kill(&[Leader], &[Start]).until(Heal),
            slow_disks(&[Followers], &[Before]).until(InRecovery),
            Step::burst(&[Before]),
            Step::burst(&[InElection]).until(Heal),
        ],
    ),
    // The leader hands over, and learns late that its successor leads.
    of_reads(
        "late-handover",
        &[
            Step::main(HandOver, &[FirstFollower]),
            Step::of(Lag, &[Leader], &[Before]).until(Heal),
            Step::burst(&[AtOnce]).until(InElection),
        ],
    ),
    // A follower with a complete log asks for votes again and again. The other one restarts just as the leader is cut off.
    of_reads(
        "early-vote",
        &[
            Step::main(Silence, &[All]),
            Step { links: Links::With(Laggards), ..Step::of(Cut, &[Leader], &[InElection]).until(InRecovery) },
            Step::of(Cut, &[Leader], &[Heal]).until(InRecovery),
            kill(&[FirstFollower], &[Heal]).instant(),
            Step::burst(&[InRecovery]),
        ],
    ),
    // All nodes lose their power at a vote, and another node has to ask for votes in the same term.
    of_reads(
        "lost-votes",
        &[
            kill(&[Leader], &[Start]).instant(),
            Step { message: Some(VOTE), ..Step::main(PowerLoss, &[All]).instant() },
            Step { message: Some(VOTE_REQUEST), ..ISOLATION },
        ],
    ),
    // A sync fails at all nodes, so none has a good copy when the power fails.
    Scenario {
        name: "failed-sync",
        steps: &[
            Step::main(DiskError, &[All]).only(|kind| kind.traits.loses_unsynced).until(InElection),
            Step::burst(&[AtOnce]),
            Step::of(PowerLoss, &[All], &[AfterElection]).instant(),
        ],
        workloads: &["register"],
        data: Data::LongValues,
    },
    // A node misses a change of the members, learns of it from a snapshot, and then leads.
    of_logs(
        "members-in-snapshot",
        Data::ShortLog,
        &[
            kill(&[Laggards], &[Start]).until(Heal),
            change(&[FirstFollower], &[Before]).until(AtOnce),
            Step::burst(&[AfterElection]),
            Step::of(HandOver, &[Laggards], &[AfterRecovery]).until(AfterRecovery),
        ],
    ),
    // A leader that is cut off begins a change of the members, which the next leader undoes. Then it leads again.
    of_logs(
        "undone-members",
        Data::Usual,
        &[
            ISOLATION,
            change(&[Laggards], &[AtOnce]).until(AtOnce),
            Step::of(HandOver, &[Leader], &[AfterRecovery]).until(AfterRecovery),
        ],
    ),
];
