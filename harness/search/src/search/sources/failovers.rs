//! Trials in which one leader after the other fails, often before the last one has caught up. The logs of the nodes then differ
//! in several terms, as in figure 8 of the Raft paper.

use super::Source;
use crate::search::{
    Trial,
    corpus::Corpus,
    draw::{Chance, Draw, patterns},
};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Failovers;

impl Source for Failovers {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        if !draw.allows(patterns::LEADER_CHANGE) {
            return Ok(None);
        }
        let settings = draw.settings(None);
        let mut timeline = draw.quiet_timeline(settings)?;
        let steps = draw.some_of(patterns::LEADER_CHANGE);
        let unit = timeline.fail_over;
        let mut now = unit;
        while now < draw.last_start().max(12 * unit) {
            let length = timeline.long_time();
            timeline.load = draw.rng.log_uniform(0.1, 1.0);
            timeline.episode(&steps, now, unit, length);
            now += length;
            now = if draw.rng.half() { now - timeline.instant() } else { now + 2 * timeline.brief_time() };
        }
        Ok(Some(timeline.finish(now + 2 * unit)))
    }
}
