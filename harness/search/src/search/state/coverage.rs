//! Counts the faults and workloads that a search has tried, and the situations that its trials have reached.

use super::{features::FeatureCoverage, unchecked::UncheckedFaults};
use crate::search::{Moments, Points, checked::Checked};
use crate::{
    checker::{Results, SituationKind},
    history::{Effect, Fault},
    nemesis::{ACTION, Need, PlannedFault},
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Coverage {
    /// The faults by their kind, and how many of them took effect and were checked.
    pub faults: BTreeMap<String, Tally>,
    /// The same for each action.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub actions: BTreeMap<String, Tally>,
    /// The trials by their workload, and in how many of them an operation succeeded.
    pub workloads: BTreeMap<String, Tally>,
    /// The situations that the results of a run count, each with the time of the search at which it was first seen, in
    /// seconds; `None` if it never was.
    pub situations: BTreeMap<String, Option<f64>>,
    /// The same for each pair of kinds whose second fault began while the first one was in force. Stored searches
    /// have names such as `kill during pause`, which must not change.
    pub overlaps: BTreeMap<String, f64>,
    #[serde(default)]
    pub moments: Moments,
    #[doc(hidden)]
    #[serde(default)]
    pub points: Points,
    #[doc(hidden)]
    #[serde(default)]
    pub messages: Points,
    /// The faults by the kind of their request, and then by their answer.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub answers: BTreeMap<String, BTreeMap<String, Tally>>,
    /// The faults of each role that every system should bear, by names such as `kill worker`.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub plain_faults: BTreeMap<String, Tally>,
    /// The judged trials of each scenario that the system allows.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub scenarios: BTreeMap<String, u64>,
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "FeatureCoverage::is_empty")]
    pub features: FeatureCoverage,
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "UncheckedFaults::is_empty")]
    pub unchecked: UncheckedFaults,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub tried: u64,
    pub worked: u64,
}

impl Tally {
    /// After so many tries without a success, more are unlikely to help.
    pub(in crate::search) const TRIES: u64 = 3;

    #[doc(hidden)]
    pub fn is_hopeless(self) -> bool {
        self.worked == 0 && self.tried >= Tally::TRIES
    }

    pub(super) fn merge(tallies: &mut BTreeMap<String, Tally>, others: BTreeMap<String, Tally>) {
        for (name, other) in others {
            let tally = tallies.entry(name).or_default();
            tally.tried += other.tried;
            tally.worked += other.worked;
        }
    }

    pub(in crate::search) fn add(&mut self, has_worked: bool) {
        self.tried += 1;
        self.worked += u64::from(has_worked);
    }
}

impl Coverage {
    /// Adds a trial with this plan, which has ended at `now_s`.
    pub fn add_trial(&mut self, plan: &[PlannedFault], results: &Results, now_s: f64) {
        self.add_checked(plan, results, Checked::Wholly, now_s);
    }

    /// The same for a trial that may have left faults without a check. Returns whether it has.
    pub(in crate::search) fn add_checked(
        &mut self,
        plan: &[PlannedFault],
        results: &Results,
        checked: Checked,
        now_s: f64,
    ) -> bool {
        let mut unchecked = BTreeSet::new();
        let named = |fault: &'_ Fault| Some(plan.iter().find(|planned| planned.id == fault.id)?.kind.full_name());
        let has_worked = |fault: &Fault| fault.evidence.effect == Effect::Installed;
        for (fault, name) in results.faults.iter().filter_map(|fault| Some((fault, named(fault)?))) {
            if has_worked(fault) && !checked.includes(fault) {
                if checked.misses(fault) {
                    unchecked.insert(nemesis_of(&name).to_owned());
                }
                continue;
            }
            let is_earlier = |other: &&Fault| {
                other.started < fault.started && other.healed.is_none_or(|healed| Some(healed) > fault.started)
            };
            let earlier =
                results.faults.iter().filter(|other| has_worked(other) && has_worked(fault)).filter(is_earlier);
            for other in earlier.filter_map(named) {
                self.overlaps.entry(format!("{name} during {other}")).or_insert(now_s);
            }
            self.faults.entry(name).or_default().add(has_worked(fault));
            let is_action = plan.iter().any(|planned| planned.id == fault.id && planned.kind.needs == Need::Actions);
            if is_action && let Some(action) = fault.parameters.get(ACTION.name).and_then(|name| name.as_str()) {
                self.actions.entry(action.to_owned()).or_default().add(has_worked(fault));
            }
        }
        for situation in &results.coverage {
            let first = self.situations.entry(situation.name.clone()).or_default();
            // A command and an assertion check themselves.
            let is_checked = matches!(checked, Checked::Wholly | Checked::Until(_))
                || matches!(situation.kind(), SituationKind::Command(_) | SituationKind::Assertion { .. });
            if situation.count > 0 && is_checked {
                first.get_or_insert(now_s);
            }
        }
        for nemesis in &unchecked {
            *self.unchecked.nemeses.entry(nemesis.clone()).or_default() += 1;
        }
        !unchecked.is_empty()
    }

    /// Adds the coverage of a search that ran at the same time.
    pub fn merge(&mut self, other: Coverage) {
        Tally::merge(&mut self.faults, other.faults);
        Tally::merge(&mut self.actions, other.actions);
        Tally::merge(&mut self.plain_faults, other.plain_faults);
        Tally::merge(&mut self.workloads, other.workloads);
        for (request, tallies) in other.answers {
            Tally::merge(self.answers.entry(request).or_default(), tallies);
        }
        for (name, time) in other.situations {
            let first = self.situations.entry(name).or_default();
            *first = first.iter().copied().chain(time).reduce(f64::min);
        }
        for (name, time) in other.overlaps {
            self.overlaps.entry(name).and_modify(|first| *first = first.min(time)).or_insert(time);
        }
        for (name, trials) in other.scenarios {
            *self.scenarios.entry(name).or_default() += trials;
        }
        self.features.merge(other.features);
        self.unchecked.merge(other.unchecked);
        self.moments.merge(other.moments);
        self.points.merge(Vec::from(other.points));
        self.messages.merge(Vec::from(other.messages));
    }

    /// Returns the times at which situations, overlaps and events were first seen, in order.
    pub fn discoveries(&self) -> Vec<f64> {
        let mut times: Vec<f64> = self.situations.values().flatten().chain(self.overlaps.values()).copied().collect();
        times.extend(self.moments.0.values().map(|row| row.first_s));
        times.extend(self.points.rows().chain(self.messages.rows()).map(|row| row.first_s));
        times.sort_by(f64::total_cmp);
        times
    }

    /// Returns the lists that a search works through, each with the number of its items that have had a try, and of all.
    pub(in crate::search) fn lists(&self) -> [(&'static str, usize, usize); 4] {
        let plain = self.plain_faults.values();
        let of_points = |name, all: &Points| (name, all.rows().filter(|row| row.is_tried()).count(), all.rows().len());
        [
            ("plain faults", plain.clone().filter(|tally| tally.worked > 0).count(), plain.len()),
            of_points("crash points", &self.points),
            of_points("messages", &self.messages),
            ("answers", self.all_answers().filter(|tally| tally.worked > 0).count(), self.all_answers().count()),
        ]
    }

    /// Returns the tally of each pair of a request and an answer.
    #[doc(hidden)]
    pub fn all_answers(&self) -> impl Iterator<Item = &Tally> + Clone {
        self.answers.values().flat_map(BTreeMap::values)
    }

    pub fn untested_actions(&self) -> Vec<&str> {
        self.actions.iter().filter(|(_, tally)| tally.worked == 0).map(|(name, _)| name.as_str()).collect()
    }

    /// Returns the faults by their nemesis.
    pub(in crate::search) fn nemeses(&self) -> BTreeMap<&str, Tally> {
        let mut nemeses = BTreeMap::<&str, Tally>::new();
        for (kind, tally) in &self.faults {
            let sum = nemeses.entry(nemesis_of(kind)).or_default();
            sum.tried += tally.tried;
            sum.worked += tally.worked;
        }
        nemeses
    }

    /// Returns the nemeses of which no fault took effect.
    pub(in crate::search) fn untested_nemeses(&self) -> Vec<&str> {
        self.nemeses().into_iter().filter(|(_, tally)| tally.worked == 0).map(|(name, _)| name).collect()
    }

    /// Returns the kinds of faults that never took effect, the workloads that never ran, and the situations that never arose.
    pub fn unreached(&self) -> [Vec<&str>; 3] {
        let [faults, workloads] = [&self.faults, &self.workloads].map(|tallies| {
            tallies.iter().filter(|(_, tally)| tally.worked == 0).map(|(name, _)| name.as_str()).collect()
        });
        let unseen = self.situations.iter().filter(|(_, first)| first.is_none());
        [faults, workloads, unseen.map(|(name, _)| name.as_str()).collect()]
    }
}

/// Returns the first word of the full name of a kind of fault.
pub(in crate::search) fn nemesis_of(kind: &str) -> &str {
    kind.split(' ').next().unwrap_or(kind)
}
