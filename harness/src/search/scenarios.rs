//! Scenarios: episodes in which clients can see a mistake of a replicated system only for a few milliseconds, or only if several
//! faults come in the right order. A story seldom meets these conditions, so each scenario has fixed steps, with bursts of
//! operations at the moments that matter.

use super::story::Group;
use crate::{
    history::Processes,
    nemesis::{FaultKind, Need, Purpose, Variation},
};
use std::ops::RangeInclusive;
use {Group::*, Purpose::*};

/// A range of times, in failovers.
pub(super) type Times = RangeInclusive<f64>;

pub(super) struct Scenario {
    /// Stored searches count the trials by this name.
    pub name: &'static str,
    pub steps: &'static [Step],
    /// The workloads that show its mistakes. Others are drawn only if the system has none of these.
    pub workloads: &'static [&'static str],
    pub data: Data,
}

/// The size of the log and of its entries, for systems that let a test choose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Data {
    Usual,
    /// Nodes take a snapshot after a few entries.
    ShortLog,
    /// An entry fills pages of its own, which no later entry writes again.
    LongValues,
}

pub(super) struct Step {
    pub purpose: Purpose,
    /// Chooses among the kinds of faults that serve the purpose.
    pub fits: fn(&FaultKind) -> bool,
    pub place: Place,
    pub start: f64,
    pub length: Length,
    pub strength: Strength,
    /// The share of the episodes that have this step. The scenario needs it only if that is 1.
    pub share: f64,
}

#[derive(Clone, Copy)]
pub(super) enum Place {
    /// These nodes, or all links between them and the others.
    Nodes(Group),
    LinksTo(Group),
    LinksBetween(Group, Group),
}

#[derive(Clone, Copy)]
pub(super) enum Length {
    FailOvers(f64),
    /// Longer than a failover may take, so that availability is judged.
    UntilJudged,
}

pub(super) enum Strength {
    Drawn,
    Delay(Times),
    /// The share of the messages that the fault hits.
    Share(RangeInclusive<f64>),
    /// The value of the fault's first parameter that is a count.
    Count(RangeInclusive<u64>),
}

impl Step {
    const fn of(purpose: Purpose, group: Group, start: f64, length: f64) -> Step {
        Step::at(purpose, Place::Nodes(group), start, length)
    }

    const fn at(purpose: Purpose, place: Place, start: f64, length: f64) -> Step {
        let length = Length::FailOvers(length);
        Step { purpose, fits: |_| true, place, start, length, strength: Strength::Drawn, share: 1.0 }
    }

    const fn burst(start: f64, length: f64, operations: RangeInclusive<u64>) -> Step {
        Step { strength: Strength::Count(operations), ..Step::of(Load, All, start, length) }
    }

    const fn kill(group: Group, start: f64, length: f64) -> Step {
        Step { fits: |kind| kind.processes == Processes::Killed, ..Step::of(Absence, group, start, length) }
    }

    const fn change(group: Group, start: f64, length: f64) -> Step {
        Step { fits: |kind| kind.needs == Need::Members, ..Step::of(Operation, group, start, length) }
    }

    const fn slow_disks(group: Group, start: f64, length: f64, share: f64) -> Step {
        let strength = Strength::Delay(0.1..=0.3);
        Step { fits: |kind| kind.needs == Need::Disk, strength, share, ..Step::of(Slowing, group, start, length) }
    }

    const fn lag(group: Group, start: f64, length: f64, share: f64) -> Step {
        Step { strength: Strength::Delay(0.15..=0.4), share, ..Step::at(Lag, Place::LinksTo(group), start, length) }
    }
}

/// A counter shows an old value in each answer. It cannot tell two logs of the same length apart, but a set can.
const FOR_STALE_READS: &[&str] = &["counter", "counter", "register"];
const FOR_OTHER_ENTRIES: &[&str] = &["set"];

pub(super) const SCENARIOS: &[Scenario] = &[
    // The next leader takes requests before the last one knows that it is cut off.
    Scenario {
        name: "two-leaders",
        steps: &[
            Step::of(Cut, Leader, 0.0, 2.3),
            Step { fits: |kind| kind.needs == Need::Clock, share: 0.7, ..Step::of(Slowing, Leader, 0.0, 2.3) },
            Step::burst(0.5, 0.8, 60..=100),
        ],
        workloads: FOR_STALE_READS,
        data: Data::Usual,
    },
    // The last leader has a longer log than the next one. It restarts, so it misses the first messages, which would repair its
    // log. Then it catches up slowly.
    Scenario {
        name: "longer-log",
        steps: &[
            Step::of(Cut, Leader, 0.0, 2.0),
            Step::burst(0.01, 0.2, 70..=100),
            Step::burst(1.2, 0.4, 30..=60),
            Step::kill(Leader, 1.75, 0.03),
            Step::slow_disks(Leader, 1.85, 2.6, 0.6),
            Step::lag(Leader, 1.85, 2.6, 0.4),
        ],
        workloads: FOR_OTHER_ENTRIES,
        data: Data::ShortLog,
    },
    // The leader goes on after a pause, and cannot learn that it was replaced.
    Scenario {
        name: "paused-leader",
        steps: &[Step::of(Cut, Leader, 0.0, 3.2), Step::of(Pause, Leader, 0.0, 2.0), Step::burst(1.5, 0.8, 50..=80)],
        workloads: FOR_STALE_READS,
        data: Data::Usual,
    },
    // The leader is heard, and hears no other node.
    Scenario {
        name: "deaf-leader",
        steps: &[
            Step { length: Length::UntilJudged, ..Step::at(Cut, Place::LinksTo(Leader), 0.0, 0.0) },
            Step::burst(0.01, 0.3, 20..=40),
        ],
        workloads: FOR_STALE_READS,
        data: Data::Usual,
    },
    // The next leader commits slowly, while the last one comes back with entries of its own, and loses some messages.
    Scenario {
        name: "slow-commit",
        steps: &[
            Step::of(Cut, Leader, 0.0, 2.0),
            Step::slow_disks(Followers, 0.0, 3.3, 1.0),
            Step::burst(0.01, 0.2, 70..=100),
            Step::burst(0.8, 0.8, 30..=60),
            Step { share: 0.7, ..Step::kill(Leader, 1.75, 0.03) },
            Step {
                fits: |kind| matches!(kind.traits.varies, Some((_, Variation::Share))),
                strength: Strength::Share(0.35..=0.6),
                ..Step::of(Slowing, Leader, 1.85, 2.0)
            },
        ],
        workloads: FOR_OTHER_ENTRIES,
        data: Data::ShortLog,
    },
    // The leader dies before the others know its last commits, and the next one takes requests while its disk is slow.
    Scenario {
        name: "unknown-commits",
        steps: &[
            Step::slow_disks(Followers, 0.0, 3.3, 1.0),
            Step::burst(0.0, 0.8, 30..=50),
            Step::kill(Leader, 0.7, 2.3),
            Step::burst(1.3, 1.4, 60..=100),
        ],
        workloads: FOR_STALE_READS,
        data: Data::Usual,
    },
    // The leader hands over, and learns late that its successor leads.
    Scenario {
        name: "late-handover",
        steps: &[
            Step::lag(Leader, 0.0, 2.2, 1.0),
            Step::of(HandOver, FirstFollower, 0.5, 1.0),
            Step::burst(0.5, 1.3, 80..=120),
        ],
        workloads: FOR_STALE_READS,
        data: Data::Usual,
    },
    // A follower with a complete log asks for votes again and again. The other one restarts just as the leader is cut off.
    Scenario {
        name: "early-vote",
        steps: &[
            Step::of(Silence, All, 0.0, 1.3),
            Step::at(Cut, Place::LinksBetween(Leader, Laggards), 0.07, 2.5),
            Step::of(Cut, Leader, 1.3, 1.3),
            Step::kill(FirstFollower, 1.3, 0.005),
            Step::burst(1.35, 0.4, 40..=60),
        ],
        workloads: FOR_STALE_READS,
        data: Data::Usual,
    },
    // A sync fails at all nodes, so none has a good copy when the power fails.
    Scenario {
        name: "failed-sync",
        steps: &[
            Step {
                fits: |kind| kind.traits.loses_unsynced,
                strength: Strength::Count(1..=1),
                ..Step::of(DiskError, All, 0.0, 0.6)
            },
            Step::burst(0.02, 0.3, 10..=20),
            Step::of(PowerLoss, All, 0.8, 0.1),
        ],
        workloads: &["register"],
        data: Data::LongValues,
    },
    // A node misses a change of the members, learns of it from a snapshot, and then leads.
    Scenario {
        name: "members-in-snapshot",
        steps: &[
            Step::change(FirstFollower, 0.0, 1.0),
            Step::kill(Laggards, 0.8, 2.2),
            Step::burst(1.8, 1.0, 60..=100),
            Step::of(HandOver, Laggards, 4.5, 1.0),
        ],
        workloads: FOR_OTHER_ENTRIES,
        data: Data::ShortLog,
    },
    // A leader that is cut off begins a change of the members, which the next leader undoes. Then it leads again.
    Scenario {
        name: "undone-members",
        steps: &[
            Step::of(Cut, Leader, 0.0, 2.0),
            Step::change(Laggards, 0.02, 0.7),
            Step::of(HandOver, Leader, 5.0, 1.0),
        ],
        workloads: FOR_OTHER_ENTRIES,
        data: Data::Usual,
    },
];
