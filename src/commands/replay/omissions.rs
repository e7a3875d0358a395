//! Finds the faults and SQL features that a failed run used and its replays skipped. `replay` then exits with 4, not 0.

use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::{
    checker::Results,
    history::{Effect, Fault},
    store::RunDir,
    verdict::{Evidence, GapKind, Topic},
    words::plural,
};

pub struct Omissions<'a> {
    recorded: &'a Results,
    failed_before: BTreeSet<String>,
    /// The features that only a replay could not use.
    features: BTreeSet<String>,
    /// For each nemesis and kind, the greatest number of faults that one replay has injected.
    injected: BTreeMap<(String, String), usize>,
}

impl<'a> Omissions<'a> {
    pub fn of(run: &RunDir, recorded: &'a Results) -> Omissions<'a> {
        let failed_before = failed_features(run, recorded);
        Omissions { recorded, failed_before, features: BTreeSet::new(), injected: BTreeMap::new() }
    }

    pub fn note_features(&mut self, replay: &RunDir, results: &Results) {
        self.features.extend(failed_features(replay, results).difference(&self.failed_before).cloned());
    }

    /// A fault counts even without a measured effect, because that often depends on timing.
    pub fn note_faults(&mut self, replay: &Results) {
        for (kind, count) in by_kind(&replay.faults, |effect| effect != Effect::Skipped) {
            let most = self.injected.entry(kind).or_default();
            *most = count.max(*most);
        }
    }

    /// Returns a phrase for each omission.
    pub fn phrases(&self) -> Vec<String> {
        let mut phrases = Vec::from_iter(self.features.iter().map(|feature| format!("the feature {feature}")));
        for (kind, count) in by_kind(&self.recorded.faults, |effect| effect == Effect::Installed) {
            let skipped = count.saturating_sub(self.injected.get(&kind).copied().unwrap_or_default());
            if skipped > 0 {
                phrases.push(format!("{} of nemesis {}", plural(skipped as u64, "fault", "faults"), kind.0));
            }
        }
        phrases
    }
}

fn by_kind(faults: &[Fault], is_counted: impl Fn(Effect) -> bool) -> BTreeMap<(String, String), usize> {
    let mut counts = BTreeMap::new();
    for fault in faults.iter().filter(|fault| is_counted(fault.evidence.effect)) {
        *counts.entry((fault.nemesis.clone(), fault.kind.clone())).or_default() += 1;
    }
    counts
}

fn failed_features(run: &RunDir, results: &Results) -> BTreeSet<String> {
    let feature = |kind| match kind {
        GapKind::Skipped { topic: Topic::FailedFeature { feature } } => Some(feature),
        _ => None,
    };
    Evidence::read(run, results).gaps.into_iter().filter_map(|gap| feature(gap.kind)).collect()
}
