//! Long trials without faults, for a feature that needs the machine for itself. In such a trial, hundreds of small cases share one
//! running system, and each brings its own fault.

use super::{Source, Stage};
use crate::search::{Settings, Trial, corpus::Corpus, draw::Draw};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Each trial begins with the same controls, so a shorter one would try little else.
const LENGTH_MIN: Duration = Duration::from_secs(20);
/// The findings of a trial are saved only at its end.
const LENGTH_MAX: Duration = Duration::from_secs(1200);
/// The usual clients only show that the system serves, and leave the CPUs to the cases.
const RATE: f64 = 5.0;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct SmallCases {
    has_begun: bool,
}

impl Source for SmallCases {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        let mut alone = space.profile.features.iter().filter(|feature| feature.is_alone());
        let feature = alone.find_map(|feature| Some((feature.name, feature.time_after_load?)));
        let Some((name, after_load)) = feature.filter(|_| space.is_free("features") && !space.usual.deterministic)
        else {
            return Ok(None);
        };
        // The faults of the nemesis need their share of the time.
        let has_all_time = space.kinds.is_empty() && !space.has_others;
        let share = if has_all_time { draw.left } else { draw.left / 2 };
        let length = share.saturating_sub(after_load + draw.profile.overhead.0 + Duration::from_secs(1));
        // A further trial that is shorter than the first one mostly repeats its cases.
        if self.has_begun && length < if has_all_time { LENGTH_MIN } else { LENGTH_MAX } {
            return Ok(None);
        }
        let mut trial = space.trial(Settings {
            seed: draw.seed,
            workload: space.workloads.first().cloned(),
            rate: Some(RATE),
            time_limit: space.is_free("time_limit").then_some(length.clamp(LENGTH_MIN, LENGTH_MAX)),
            ..Settings::default()
        })?;
        trial.test.features = vec![name.to_owned()];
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
