//! The format of patterns. A pattern is a list of steps: a main fault, and others that begin in a phase of it. Nodes are named
//! by their roles, and times are multiples of a failover, so a pattern fits any system.

use crate::nemesis::{FaultKind, Purpose};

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
    /// The followers in the [`Group::Majority`].
    UpToDate,
    FirstFollower,
    Followers,
    All,
    /// A node of another role, such as a proxy.
    Other,
    /// The nodes of the main fault.
    Same,
}

/// The links that a fault of the network hits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Links {
    /// All or some of those between its nodes and the others.
    Around,
    Incoming,
}

/// A period around the main fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    Before,
    Start,
    AtOnce,
    /// While the others replace a leader.
    InElection,
    /// While a new leader takes its first requests.
    AfterElection,
    BeforeHeal,
    Heal,
    InRecovery,
    AfterRecovery,
}

impl Phase {
    /// Returns its limits in failovers. From [`Phase::BeforeHeal`] on, they count from the end of the main fault.
    pub(super) fn limits(self) -> [f64; 2] {
        match self {
            Phase::Before => [-0.7, 0.1],
            Phase::Start | Phase::Heal => [0.0, 0.0],
            Phase::AtOnce => [0.01, 0.2],
            Phase::InElection => [0.4, 1.3],
            Phase::AfterElection => [1.1, 1.7],
            Phase::BeforeHeal => [-0.3, -0.1],
            Phase::InRecovery => [0.0, 0.7],
            Phase::AfterRecovery => [2.0, 3.0],
        }
    }

    pub(super) fn counts_from_heal(self) -> bool {
        matches!(self, Phase::BeforeHeal | Phase::Heal | Phase::InRecovery | Phase::AfterRecovery)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Length {
    Drawn,
    /// The nodes are back before the others notice.
    Instant,
    /// The fault lasts from the beginning of its phase to the end of this one.
    Until(Phase),
}

/// A fault of a pattern. One of its groups and one of its phases are drawn.
#[derive(Clone, Copy)]
pub struct Step {
    pub purpose: Purpose,
    /// Chooses among the kinds of faults that serve the purpose.
    pub fits: fn(&FaultKind) -> bool,
    pub groups: &'static [Group],
    pub links: Links,
    pub phases: &'static [Phase],
    /// The fault waits until a node has sent this message and the step before has begun. That node counts as the leader.
    pub message: Option<&'static str>,
    pub length: Length,
    /// Only half of the episodes have such a step, and the pattern does not need it.
    pub is_optional: bool,
}

impl Step {
    pub const fn of(purpose: Purpose, groups: &'static [Group], phases: &'static [Phase]) -> Step {
        let links = if matches!(purpose, Purpose::Lag) { Links::Incoming } else { Links::Around };
        Step {
            purpose,
            fits: |_| true,
            groups,
            links,
            phases,
            message: None,
            length: Length::Drawn,
            is_optional: false,
        }
    }

    pub const fn main(purpose: Purpose, groups: &'static [Group]) -> Step {
        Step::of(purpose, groups, &[Phase::Start]).until(Phase::Heal)
    }

    pub const fn any(groups: &'static [Group]) -> Step {
        Step::main(Purpose::Any, groups)
    }

    /// Returns a burst of operations that fills this phase.
    pub const fn burst(phase: &'static [Phase; 1]) -> Step {
        Step::of(Purpose::Load, &[Group::All], phase).until(phase[0])
    }

    pub const fn until(self, phase: Phase) -> Step {
        Step { length: Length::Until(phase), ..self }
    }

    pub const fn instant(self) -> Step {
        Step { length: Length::Instant, ..self }
    }

    pub const fn only(self, fits: fn(&FaultKind) -> bool) -> Step {
        Step { fits, ..self }
    }

    pub const fn optional(self) -> Step {
        Step { is_optional: true, ..self }
    }

    pub fn kinds(&self, all: &[&'static FaultKind]) -> Vec<&'static FaultKind> {
        all.iter().copied().filter(|kind| self.purpose.weight(kind) > 0.0 && (self.fits)(kind)).collect()
    }
}

pub fn is_possible(steps: &[Step], kinds: &[&'static FaultKind]) -> bool {
    steps.iter().all(|step| step.is_optional || !step.kinds(kinds).is_empty())
}
