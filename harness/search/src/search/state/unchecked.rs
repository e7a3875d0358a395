//! The faults that took effect, but were followed by no check. They do not count as tried.

use super::{Coverage, Tally};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct UncheckedFaults {
    /// The trials that had such a fault, by its nemesis.
    pub(in crate::search) nemeses: BTreeMap<String, u64>,
    /// The kills and the power failures at crash points, and the faults at messages.
    pub(in crate::search) crashes: u64,
    pub(in crate::search) messages: u64,
}

impl UncheckedFaults {
    pub(super) fn is_empty(&self) -> bool {
        *self == UncheckedFaults::default()
    }

    pub(super) fn merge(&mut self, other: UncheckedFaults) {
        for (nemesis, trials) in other.nemeses {
            *self.nemeses.entry(nemesis).or_default() += trials;
        }
        self.crashes += other.crashes;
        self.messages += other.messages;
    }
}

impl Coverage {
    /// Returns why the search proves nothing, if faults of one sort were tried several times and never checked. More time
    /// is unlikely to change that.
    pub(super) fn never_checked(&self) -> Option<String> {
        let UncheckedFaults { nemeses, crashes, messages } = &self.unchecked;
        let has_checked_crash = self.points.rows().any(|row| row.kills + row.power_failures > 0);
        if *crashes >= Tally::TRIES && !has_checked_crash {
            return Some("no check followed any crash at a crash point; an `eventually_` command would".to_owned());
        }
        if *messages >= Tally::TRIES && !self.messages.rows().any(|row| row.is_tried()) {
            return Some("no check followed any fault at a message".to_owned());
        }
        let untested = self.untested_nemeses();
        let nemesis = untested.iter().find(|name| nemeses.get(**name).is_some_and(|trials| *trials >= Tally::TRIES))?;
        Some(format!("no check followed any fault of the nemesis {nemesis}"))
    }
}
