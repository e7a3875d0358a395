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
    CATCH_UP,
    // A partial partition can leave a leader that cannot work.
    &[Step::main(PartialCut, &[Leader, Leader, FirstFollower])],
    &[Step { links: Links::Incoming, ..ISOLATION }],
];

pub const CATCH_UP: &[Step] = &[
    Step::main(Removal, &[Laggards, Laggards, Leader]),
    Step::of(Slowing, &[Same], &[BeforeHeal]).until(AfterRecovery).optional(),
    Step::of(Any, &[Same, Same, Leader], &[InRecovery]).optional(),
    Step::of(Operation, &[FirstFollower], &[AtOnce]).optional(),
    Step::burst(&[InRecovery]).optional(),
];
pub const SECOND_START: &[Step] = &[Step::main(LastRestart, &[Same])];
/// Only the former laggards get the last writes of the leader, so one of them has to replace it.
pub const PROMOTION: &[Step] = &[Step::main(Absence, &[Leader]), Step::of(Cut, &[UpToDate], &[Before]).until(Start)];

pub const LEADER_CHANGE: &[Step] = &[
    Step::main(Cut, &[Leader, LeaderSide]),
    // The last leader and the next one get many writes, few or none.
    Step::burst(&[AtOnce]).optional(),
    Step::burst(&[AfterElection]).optional(),
    Step::of(Silence, &[Electors], &[Start]).until(InRecovery).optional(),
    Step::of(Restart, &[Leader, FirstFollower, Electors], &[InElection, BeforeHeal]).instant().optional(),
    Step::of(Any, &[Leader, FirstFollower, Followers], &[AtOnce, BeforeHeal]).optional(),
];

/// The faults beside a series of crashes. Messages are then still on their way when a node is back.
pub const BESIDE_CRASHES: &[Step] = &[
    Step::main(Lag, &[Laggards, Followers]).optional(),
    BACKGROUND.optional(),
    Step::of(Operation, &[FirstFollower], &[AtOnce]).optional(),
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

/// The size of the log, for systems that let a test choose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Data {
    Usual,
    /// Nodes take a snapshot after a few entries.
    ShortLog,
    /// They hardly ever take one.
    LongLog,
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
    // All nodes lose their power at a vote, and another node has to ask for votes in the same term.
    of_reads(
        "lost-votes",
        &[
            kill(&[Leader], &[Start]).instant(),
            Step { message: Some(VOTE), ..Step::main(PowerLoss, &[All]).instant() },
            Step { message: Some(VOTE_REQUEST), ..ISOLATION },
        ],
    ),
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
