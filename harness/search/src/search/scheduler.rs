//! Divides the time of one variant between the sources, by weighted fair queueing: each trial adds its cost to the *debt* of
//! its source, divided by the weight of that source. The source whose debt would be least after its next trial goes next.

use super::{
    Space, State, Trial,
    corpus::Corpus,
    draw::Draw,
    sources::{Ended, Entry, SOURCES, Source},
    trial::equip,
};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;
use std::{collections::BTreeMap, time::Duration};

#[derive(Serialize, Deserialize)]
pub(super) struct Scheduler {
    slots: Vec<Slot>,
    corpus: Corpus,
    /// The mean cost of the last trials.
    usual_cost: Duration,
    /// The trials that have not ended, by their numbers.
    open: BTreeMap<u64, Open>,
}

#[derive(Deserialize)]
#[serde(try_from = "StoredSlot")]
struct Slot {
    entry: &'static Entry,
    source: Box<dyn Source>,
    debt: Duration,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Open {
    pub source: String,
    pub trial: Trial,
    expected: Duration,
    /// A trial that was stored while it ran begins again.
    #[serde(skip)]
    is_running: bool,
}

impl Default for Scheduler {
    fn default() -> Scheduler {
        let (slots, corpus) = (Vec::new(), Corpus::default());
        Scheduler { slots, corpus, usual_cost: Duration::from_secs(1), open: BTreeMap::new() }.with_all_sources()
    }
}

impl Scheduler {
    /// The checkpoint of an earlier version lacks the sources that were added since.
    pub fn with_all_sources(mut self) -> Scheduler {
        let debt = self.slots.iter().map(|slot| slot.debt).min().unwrap_or_default();
        for entry in SOURCES {
            if self.slots.iter().all(|slot| slot.entry.name != entry.name) {
                self.slots.push(Slot { entry, source: (entry.new)(), debt });
            }
        }
        self
    }

    /// Returns the trial of the first source in turn that has one. `cost` is `None` for a trial that exceeds the budget.
    pub fn propose(
        &mut self,
        draw: &mut Draw<'_>,
        is_enabled: impl Fn(&str) -> bool,
        mut cost: impl FnMut(&Trial) -> Option<Duration>,
    ) -> Result<Option<Trial>, String> {
        let mut order = Vec::from_iter((0..self.slots.len()).filter(|at| is_enabled(self.slots[*at].entry.name)));
        order.sort_by_cached_key(|at| {
            let slot = &self.slots[*at];
            (
                slot.source.stage(draw),
                draw.are_faults_due && !slot.source.has_faults(),
                self.next_debt(slot, draw.space),
            )
        });
        for (turn, at) in order.iter().enumerate() {
            let slot = &mut self.slots[*at];
            let Some(mut trial) = slot.source.propose(draw, &mut self.corpus)? else { continue };
            let needs_features = trial.prefix_ns.is_none() && !slot.source.chooses_features();
            if needs_features && draw.space.has_features() && draw.space.is_free("features") {
                trial.test.features = draw.state.choose_features(draw.space, draw.seed, !trial.faults.is_empty());
            }
            equip(&mut trial.test, &trial.faults);
            draw.make_cheaper(&mut trial);
            draw.choose_setups(&mut trial);
            let Some(expected) = cost(&trial) else { continue };
            let (source, debt) = (slot.entry.name.to_owned(), slot.debt);
            // A source saves no time for later while it has no trial.
            for idle in &order[..turn] {
                self.slots[*idle].debt = debt.max(self.slots[*idle].debt);
            }
            self.open.insert(draw.number, Open { source, trial: trial.clone(), expected, is_running: true });
            return Ok(Some(trial));
        }
        Ok(None)
    }

    fn next_debt(&self, slot: &Slot, space: &Space) -> Duration {
        let open = self.open.values().filter(|open| open.source == slot.entry.name).map(|open| open.expected);
        slot.debt + (open.sum::<Duration>() + self.usual_cost) / slot.entry.weight(&*slot.source, space)
    }

    /// Begins a trial again that an earlier search has not ended. Also returns its number.
    pub fn restart(&mut self) -> Option<(u64, Trial)> {
        let (number, open) = self.open.iter_mut().find(|(_, open)| !open.is_running)?;
        open.is_running = true;
        Some((*number, open.trial.clone()))
    }

    pub fn open(&self, number: u64) -> Option<&Open> {
        self.open.get(&number)
    }

    /// Shows a trial to all sources. One that `is_repeatable` joins the corpus.
    pub fn observe(&mut self, mut ended: Ended<'_>, is_repeatable: bool, state: &mut State) {
        let open = ended.number.and_then(|number| self.open.remove(&number));
        ended.in_corpus = is_repeatable.then(|| self.corpus.add(ended.trial.clone()));
        for slot in &mut self.slots {
            ended.is_own = open.as_ref().is_some_and(|open| open.source == slot.entry.name);
            if ended.is_own {
                slot.debt += ended.cost / slot.entry.weight(&*slot.source, ended.space);
                self.usual_cost = (self.usual_cost + ended.cost) / 2;
            }
            slot.source.observe(&ended, state, &mut self.corpus);
        }
    }
}

#[derive(Serialize, Deserialize)]
struct StoredSlot {
    name: String,
    debt: Duration,
    state: Value,
}

impl Serialize for Slot {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let state = self.source.save().map_err(serde::ser::Error::custom)?;
        StoredSlot { name: self.entry.name.to_owned(), debt: self.debt, state }.serialize(serializer)
    }
}

impl TryFrom<StoredSlot> for Slot {
    type Error = String;

    fn try_from(StoredSlot { name, debt, state }: StoredSlot) -> Result<Slot, String> {
        let entry = SOURCES.iter().find(|entry| entry.name == name).ok_or(format!("{name} is no source"))?;
        Ok(Slot { entry, source: (entry.load)(state).map_err(|error| error.to_string())?, debt })
    }
}
