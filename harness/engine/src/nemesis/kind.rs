//! Kinds of faults, and the targets at which they can be aimed.

use super::{
    AtCall, FAMILIES, Family, Need, Parameter, PlannedFault, Purpose, Target, Traits, injection::NemesisContext,
};
use crate::{
    future::BoxFuture,
    history::{Fault, Processes},
    net::grudge::Shape,
    test::{NetworkKind, Test},
};
use std::fmt;

/// A kind of fault, with everything that the rest of the program needs to know about it.
pub struct FaultKind {
    /// The name in a schedule, unique among all kinds. A family with a single kind has the same name as the kind.
    pub name: &'static str,
    /// The effect of the fault, in one sentence.
    pub summary: &'static str,
    /// The requirement for the system under test.
    pub needs: Need,
    /// The parameters of a fault of this kind, besides its time and its target.
    pub parameters: &'static [Parameter],
    /// The targets at which a fault of this kind can be aimed.
    pub aims: Aims,
    /// The effect on the processes of the nodes that are hit.
    pub processes: Processes,
    /// The purposes for which a search draws the kind, each with how often, relative to the other kinds. Most have 1.
    pub(super) purposes: &'static [(Purpose, f64)],
    pub traits: Traits,
    /// Injects a fault, waits until its time is over, undoes it, and records the outcome in the [`Fault`].
    pub(super) inject: Inject,
}

pub(super) type Inject = for<'a> fn(&'a NemesisContext<'a>, &'a PlannedFault, &'a mut Fault) -> BoxFuture<'a, ()>;

/// The targets at which faults of a kind can be aimed. When faults are drawn, the frequency of a target is proportional
/// to the number of times that it occurs in the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aims {
    /// Nodes, chosen by role or by name.
    Nodes(&'static [Target]),
    /// Links, chosen by shape or by name, or all links between the named nodes and the others.
    Links(&'static [Shape]),
}

/// The target of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Aim {
    /// The nodes that have this role when the fault begins.
    Nodes(Target),
    /// The links that belong to this shape when the fault begins.
    Links(Shape),
    /// The nodes or links that the schedule names.
    Named,
}

impl FaultKind {
    /// Returns the kind of a recorded fault. If that names none, as the shape of a partition, it is the first of its nemesis.
    pub fn of(fault: &Fault) -> Option<&'static FaultKind> {
        let kinds = Family::find(&fault.nemesis)?.kinds;
        kinds.iter().find(|kind| kind.name == fault.kind).or(kinds.first()).copied()
    }

    #[doc(hidden)]
    pub fn of_answers() -> impl Iterator<Item = &'static FaultKind> {
        FAMILIES.iter().flat_map(|family| family.kinds).copied().filter(|kind| kind.traits.answer.is_some())
    }

    /// Returns the family to which this kind belongs.
    ///
    /// # Panics
    /// Panics if no family contains this kind.
    pub fn family(&self) -> &'static Family {
        let family = FAMILIES.iter().find(|family| family.kinds.contains(&self));
        family.unwrap_or_else(|| panic!("{} is a kind of no family", self.name))
    }

    /// Returns whether a fault of links also hits those of clients. In a partition, clients have to reach both sides.
    #[doc(hidden)]
    pub fn reaches_clients(&self, test: &Test) -> bool {
        self.needs == Need::Links && !self.traits.fails_over && test.network == NetworkKind::Sandbox
    }

    /// Returns whether the fault tests the files, the threads or the clock of a node. A dependency is spared such faults.
    #[doc(hidden)]
    pub fn is_invasive(&self) -> bool {
        use Need::{Clock, CrashPoints, DataFiles, Disk, Power, ServedDisk, Simulator, UnknownFiles};
        matches!(self.needs, Clock | CrashPoints | DataFiles | Disk | ServedDisk | Simulator | UnknownFiles)
            || self.needs == Power && self.traits.at_call != Some(AtCall::WholeLoss)
    }

    /// Returns the name with that of the family, unless they are the same: `kill`, `disk full`.
    pub fn full_name(&self) -> String {
        let family = self.family().name;
        if self.name == family { family.to_owned() } else { format!("{family} {}", self.name) }
    }
}

impl PartialEq for FaultKind {
    fn eq(&self, other: &FaultKind) -> bool {
        self.name == other.name
    }
}

impl fmt::Debug for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl Aims {
    /// Returns the aim at the leader, or at its links.
    #[doc(hidden)]
    pub fn leader(self) -> Aim {
        match self {
            Aims::Nodes(_) => Aim::Nodes(Target::Leader),
            Aims::Links(_) => Aim::Links(Shape::Leader),
        }
    }

    /// Returns the targets to shuffle and draw from. A target that is to be drawn more often occurs several times.
    pub(super) fn deck(self) -> Vec<Aim> {
        match self {
            Aims::Nodes(targets) => targets.iter().copied().map(Aim::Nodes).collect(),
            Aims::Links(shapes) => shapes.iter().copied().map(Aim::Links).collect(),
        }
    }
}
