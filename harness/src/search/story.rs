//! The outlines of episodes. They follow published studies of failures: most need a change of the leader, and at most two
//! more faults close to it.

use crate::nemesis::Purpose;
use {Group::*, Purpose::*, Start::*};

impl Purpose {
    /// Returns the share of the faults that end before a fail-over can.
    pub(super) fn brief(self) -> f64 {
        match self {
            Restart | PowerLoss | DiskError => 0.5,
            Silence | Lag => 0.0,
            _ => 0.15,
        }
    }

    /// Returns the share of the faults of links that do not hit all links around their nodes.
    pub(super) fn partial(self) -> f64 {
        match self {
            Cut => 0.0,
            Slowing => 0.7,
            PartialCut => 1.0,
            _ => 0.3,
        }
    }
}

/// The nodes of a fault, named by their roles at the beginning of the episode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Group {
    Leader,
    /// The leader with as many followers as are still a minority.
    LeaderSide,
    /// A minority of followers, without the first follower.
    Laggards,
    /// All nodes but the [`Group::LeaderSide`].
    Electors,
    /// All nodes but the [`Group::Laggards`].
    Majority,
    FirstFollower,
    Followers,
    All,
    /// A node of another role, such as a proxy.
    Other,
}

/// The start of a fault, relative to the first fault of its story.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    AtOnce,
    /// At once, and the fault outlasts the first one.
    Throughout,
    /// While the others replace a leader, or soon afterwards.
    InElection,
    /// While a new leader takes its first requests.
    AfterElection,
    /// Just before the first fault ends.
    AtHeal,
    /// While the cluster recovers from the first fault.
    InRecovery,
}

/// A fault of a story. One of the groups and one of the starts are drawn.
#[derive(Clone, Copy, Debug)]
pub struct Step(pub Purpose, pub &'static [Group], pub &'static [Start]);

const LEADER: &[Group] = &[Leader, Leader, LeaderSide];
const FOLLOWERS: &[Group] = &[FirstFollower, Followers];
pub const ANY_GROUP: &[Group] =
    &[Leader, Leader, Leader, LeaderSide, Laggards, FirstFollower, FirstFollower, Followers, All, Other, Other, Other];
const ANY_START: &[Start] = &[AtOnce, InElection, InElection, AfterElection, AtHeal, InRecovery];
const FIRST: &[Start] = &[AtOnce];

const FAIL_OVER: Step = Step(Removal, LEADER, FIRST);
/// The nodes that are slow during a whole story.
pub const SLOW: &[Group] = &[Followers, Followers, Followers, All, All, FirstFollower, FirstFollower, Leader];

/// The story in which each kind of fault can have its first try.
pub const MIXED: &[Step] =
    &[Step(Any, ANY_GROUP, FIRST), Step(Any, ANY_GROUP, ANY_START), Step(Any, ANY_GROUP, ANY_START)];

/// The stories, each with how often it is drawn.
pub const STORIES: &[(&[Step], u32)] = &[
    (&[FAIL_OVER], 4),
    (&[FAIL_OVER, Step(Any, ANY_GROUP, ANY_START)], 3),
    // The leader has a second fault while the others replace it.
    (&[FAIL_OVER, Step(Removal, &[Leader], &[AtOnce, InElection])], 2),
    // The leader restarts with requests that only it has, and misses the first messages of the next one.
    (&[Step(Cut, LEADER, FIRST), Step(Restart, &[Leader], &[InElection, AtHeal])], 3),
    // The same, and the next leader gets too few requests to overtake it.
    (
        &[
            Step(Cut, &[Leader], FIRST),
            Step(Restart, &[Leader], &[InElection, AtHeal]),
            Step(Silence, &[Followers], &[AtOnce, AfterElection, AfterElection]),
        ],
        3,
    ),
    // The leader goes on after a pause, and cannot learn that it was replaced.
    (&[Step(Pause, &[Leader], FIRST), Step(Cut, &[Leader], &[Throughout])], 2),
    // The nodes that elect the next leader restart.
    (&[FAIL_OVER, Step(Restart, FOLLOWERS, &[AtOnce, InElection])], 2),
    (&[FAIL_OVER, Step(Operation, &[Leader, FirstFollower], &[AtOnce, InElection])], 4),
    (&[Step(Operation, &[FirstFollower], FIRST), Step(Removal, &[Leader, Leader, Laggards], &[AtOnce, InElection])], 3),
    (&[Step(Operation, &[FirstFollower], FIRST)], 3),
    // A node learns late that the leader has changed.
    (&[Step(Lag, &[Leader, Laggards], FIRST), Step(HandOver, &[FirstFollower], &[InElection])], 4),
    // Nodes miss a compaction, or a change of the members.
    (&[Step(Removal, &[Laggards], FIRST), Step(Operation, &[Leader, FirstFollower], &[AtOnce])], 2),
    // Nodes fall behind, and are then needed for a majority.
    (&[Step(Removal, &[Laggards], FIRST), Step(Removal, &[Leader], &[AtHeal, InElection])], 2),
    (
        &[
            Step(Removal, &[Laggards], FIRST),
            Step(Removal, &[Leader], &[AtHeal]),
            Step(Restart, &[FirstFollower], &[AtHeal]),
        ],
        3,
    ),
    // Nodes fall behind, and the leader restarts just before they are back.
    (&[Step(Removal, &[Laggards], FIRST), Step(PowerLoss, &[Leader], &[AtHeal])], 2),
    (&[Step(Restart, &[Leader, Leader, FirstFollower, All], FIRST)], 3),
    // A majority loses its power, and then goes on without the nodes that could repair it.
    (&[Step(PowerLoss, &[Electors], FIRST), Step(Removal, &[LeaderSide], &[AtHeal])], 2),
    (&[Step(PowerLoss, &[Majority], FIRST), Step(Removal, &[Laggards], &[AtHeal])], 2),
    // Nodes start from the files that an error has left.
    (&[Step(DiskError, &[Leader, Leader, Majority], FIRST), Step(Restart, &[Leader, Majority], &[InRecovery])], 2),
    (MIXED, 4),
];

/// The faults that last until availability is judged. A partial partition can leave a leader that cannot work.
pub const LONG: &[Step] = &[
    Step(PartialCut, &[Leader], FIRST),
    Step(PartialCut, &[Leader], FIRST),
    Step(PartialCut, &[Leader, FirstFollower], FIRST),
    Step(Any, ANY_GROUP, FIRST),
];

/// The only story for a system that promises a stable leader while a majority is healthy.
pub const QUIET: &[Step] = &[Step(Removal, &[Laggards], FIRST)];
