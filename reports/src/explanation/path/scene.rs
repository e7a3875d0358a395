//! All that the steps and sentences about a timeline refer to.

use super::{
    subject::Case,
    trail::{Sighting, Transfer},
};
use crate::{
    explanation::{Records, crash::Caller, story::Who},
    run::Run,
};
use std::collections::BTreeMap;
use whitewater_explain::{
    source_lines,
    timeline::{Parties, Party},
};
use whitewater_model::store::RunDir;

const FRAMES_MAX: usize = 3;

pub(super) struct Scene<'a> {
    pub run: &'a Run,
    /// The folder of the replay that has recorded the timeline.
    pub replay: &'a RunDir,
    pub records: &'a Records<'a>,
    pub case: &'a Case<'a>,
    pub parties: &'a Parties,
    pub epoch: u64,
    /// The end of the part of the timeline that was read.
    pub until: u64,
}

impl Scene<'_> {
    pub fn receiver(&self, sent: &Transfer) -> Option<Party> {
        let party = sent.read.map(|(_, party)| party).or_else(|| self.parties.receiver(sent.flow))?;
        // A node opens no connection to a client, but to a proxy whose other side is not known.
        (party != Party::Clients || sent.seen.party == party || !sent.flow.id.is_from_opener()).then_some(party)
    }

    pub fn label(&self, seen: &Sighting) -> Who {
        self.label_at(seen.party, seen.time)
    }

    pub fn label_at(&self, party: Party, time: u64) -> Who {
        Who::at(self.run, self.records, self.parties.name(party), time)
    }

    /// Returns the first frames of the program's own code in each stack.
    pub fn sources(&self, stacks: impl Iterator<Item = u64>) -> BTreeMap<u64, Vec<String>> {
        let mut sources = BTreeMap::new();
        for (stack, frames) in source_lines::frames(self.replay, &Vec::from_iter(stacks)) {
            let named = frames.iter().map(Caller::of).filter(|frame| !frame.is_runtime && frame.is_named());
            sources.insert(stack, named.take(FRAMES_MAX).map(|frame| frame.to_string()).collect());
        }
        sources
    }
}
