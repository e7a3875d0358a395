//! Trials in which nodes miss many writes, so that they may need a snapshot, and are disturbed while they catch up. Then they
//! restart, which shows wrong files, or have to lead, which shows wrong data. Further writes could repair both, so there are few.

use super::Source;
use crate::search::{
    Trial,
    corpus::Corpus,
    draw::{Chance, Draw, patterns},
};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
pub(super) struct CatchUps;

impl Source for CatchUps {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        if !draw.allows(patterns::CATCH_UP) {
            return Ok(None);
        }
        let settings = draw.settings(None);
        let mut timeline = draw.quiet_timeline(settings)?;
        let steps = draw.some_of(patterns::CATCH_UP);
        let unit = timeline.fail_over;
        let mut now = timeline.long_time();
        // The nodes already have data, and perhaps a snapshot of their own.
        timeline.burst(unit / 2, now - unit / 2);
        let (mut costly, others) = (draw.actions(true), draw.actions(false));
        loop {
            let length = unit + timeline.long_time();
            timeline.large_burst(now, length);
            // Many systems shorten their log only on request.
            for action in std::mem::take(&mut costly).iter().chain(others.iter().filter(|_| draw.rng.half())) {
                timeline.act(action, now + length / 2);
            }
            now = timeline.episode(&steps, now, unit, length).max(now + length + 2 * unit);
            if draw.rng.half() {
                let length = timeline.instant();
                now = timeline.steps(patterns::SECOND_START, now, unit, length) + unit;
            }
            let is_last = now >= draw.last_start() * 3 / 2;
            if is_last || draw.rng.half() {
                now = timeline.steps(patterns::PROMOTION, now, unit, 2 * unit) + unit / 2;
            }
            if is_last {
                return Ok(Some(timeline.finish(now)));
            }
        }
    }
}
