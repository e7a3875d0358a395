//! Trials without faults, in which clients work as fast as they can. The bugs of a system's features need many concurrent
//! operations, for which outages leave little time.

use super::Source;
use crate::search::{
    Settings, Trial,
    corpus::Corpus,
    draw::{Draw, PARTS_MIN, SIMULATED_RATE_MAX},
    space::LENGTH_MIN,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The load lasts for so many starts of the system. Longer trials would have fewer combinations of features.
const STARTS: u32 = 2;
const LENGTH_MAX: Duration = Duration::from_secs(12);

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Contention;

impl Source for Contention {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        if !space.profile.speaks_sql {
            return Ok(None);
        }
        let length = (draw.profile.overhead.0 * STARTS).min(draw.left / PARTS_MIN).clamp(LENGTH_MIN, LENGTH_MAX);
        let (rate, length) = if space.usual.deterministic { (SIMULATED_RATE_MAX, LENGTH_MIN) } else { (0.0, length) };
        let mut trial = space.trial(Settings {
            seed: draw.seed,
            workload: space.workloads.first().cloned(),
            rate: Some(rate),
            time_limit: space.is_free("time_limit").then_some(length),
            ..Settings::default()
        })?;
        trial.is_bearable = !space.varies_rate();
        Ok(Some(trial))
    }

    fn has_faults(&self) -> bool {
        false
    }
}
