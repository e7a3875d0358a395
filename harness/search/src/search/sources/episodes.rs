//! Trials with episodes of random patterns, under random settings.

use super::Source;
use crate::search::{Trial, corpus::Corpus, draw::Draw};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Episodes;

impl Source for Episodes {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        draw.space.allows_episodes().then(|| draw.episodes(None)).transpose()
    }
}
