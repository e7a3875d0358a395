//! Trials in which a few nemeses inject their faults independently, as in `test`. They assume nothing about the system.

use super::Source;
use crate::search::{Trial, corpus::Corpus, draw::Draw};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Random;

impl Source for Random {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        // These faults may hit the leader, and so cause elections.
        if draw.space.usual.elections_max.is_some() && draw.space.allows_episodes() {
            return Ok(None);
        }
        let settings = draw.settings(None);
        draw.independent(settings).map(Some)
    }
}
