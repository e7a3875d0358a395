//! Trials without faults for a feature that has to be alone. In such a trial, a SQL client tries short transactions in chosen
//! orders, and reduces each failure by itself.

use super::{Source, Stage};
use crate::search::{
    Settings, Trial,
    corpus::Corpus,
    draw::{Draw, PARTS_MIN},
    space::LENGTH_MIN,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use whitewater_model::verdict::NO_CRASH;

/// Each trial finds and reduces the frequent bugs again, so a short one would find no other.
const LENGTH_MAX: Duration = Duration::from_secs(20);
/// The usual clients only show that the server serves, and leave the CPU to the cases.
const RATE: f64 = 20.0;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Interleavings {
    has_begun: bool,
}

impl Source for Interleavings {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        let feature =
            space.profile.features.iter().find(|feature| feature.is_alone() && feature.time_after_load.is_none());
        let Some(feature) = feature.filter(|_| space.is_free("features") && !space.usual.deterministic) else {
            return Ok(None);
        };
        let mut trial = space.trial(Settings {
            seed: draw.seed,
            workload: space.workloads.first().cloned(),
            rate: Some(RATE),
            time_limit: space.is_free("time_limit").then_some((draw.left / PARTS_MIN).clamp(LENGTH_MIN, LENGTH_MAX)),
            ..Settings::default()
        })?;
        trial.test.features = vec![feature.name.to_owned()];
        let cases = draw.state.findings.iter().filter_map(|finding| finding.first().identity.case());
        let crashes = cases.filter(|(property, _)| *property == NO_CRASH);
        trial.test.known_crashes = crashes.map(|(_, names)| names.into_iter().map(str::to_owned).collect()).collect();
        self.has_begun = true;
        Ok(Some(trial))
    }

    fn stage(&self, _: &Draw<'_>) -> Stage {
        if self.has_begun { Stage::Shared } else { Stage::FirstCases }
    }

    fn has_faults(&self) -> bool {
        false
    }

    fn chooses_features(&self) -> bool {
        true
    }
}
