//! Finds the lost changes that cause a violation, with replays in which the others are kept.
//!
//! A replay is the same as its run up to a power failure, and keeps more from there on. That also shifts its timing, so
//! the violation may vanish by chance. A set of changes therefore counts as the cause only if pairs of replays that differ
//! in nothing but this set agree, with each of several seeds.
//!
//! The questions come in this order: whether any loss matters, which loss of which node, which files, which changes, and
//! whether other seeds agree. If the time ends, the result is the smallest set with which a replay has had the violation.
//!
//! One bug may damage several keys or jobs, each through another change. If the first proof is about another one than the
//! violation of the run, a second pass accepts only that very violation.

#[cfg(test)]
mod tests;

use crate::{
    checker::Violation,
    disk::{ChangeId, DataLoss, Keeping},
    verdict::Accusation,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The seeds with which the pairs go on after the power failure. `None` is that of the run.
const SEEDS: [Option<u64>; 3] = [None, Some(1), Some(2)];

/// The content of `cause.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Investigation {
    pub subject: Accusation,
    pub replays: usize,
    pub conclusion: Conclusion,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "kebab-case")]
pub enum Conclusion {
    /// The violation also happens if the disks lose nothing.
    NotTheLoss,
    /// A replay without the loss has failed in another way, or has no verdict.
    Unclear,
    /// The time ended before the first replay did.
    OutOfTime,
    Suspect(Box<Suspect>),
}

/// Lost changes without which the violation has not happened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Suspect {
    pub node: String,
    /// The time of their [`DataLoss`].
    pub time: u64,
    pub changes: BTreeSet<ChangeId>,
    /// Whether the time was enough to drop all changes that are not needed.
    pub is_smallest: bool,
    /// The number of pairs of replays, and of those in which the loss of these changes has led to the violation.
    pub pairs: usize,
    pub shown: usize,
    /// The violation in the first of them. It may concern another acknowledged write than that of the run.
    pub violation: Option<Violation>,
    /// The headline of that violation, if it is only similar to that of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub similar: Option<String>,
}

impl Suspect {
    pub fn is_proved(&self) -> bool {
        self.shown == SEEDS.len()
    }
}

impl Conclusion {
    /// Returns whether more time could tell more.
    pub fn is_cut_short(&self) -> bool {
        match self {
            Conclusion::OutOfTime => true,
            Conclusion::Suspect(suspect) => !suspect.is_smallest || suspect.pairs < SEEDS.len(),
            Conclusion::NotTheLoss | Conclusion::Unclear => false,
        }
    }
}

/// The result of a replay.
#[derive(Clone, Debug)]
pub enum Replayed {
    /// It has the violation, as its results list it.
    Shown(Option<Box<Violation>>),
    /// It has the same bug, but on other data.
    Similar {
        violation: Option<Box<Violation>>,
        headline: String,
    },
    Gone,
    /// It has another violation than the run, or no verdict.
    Unclear,
}

pub trait Replayer {
    type Error;

    /// Returns the result of each replay, or `None` for one that did not end in time.
    ///
    /// # Errors
    /// If a replay cannot start, or does not repeat the run up to the loss.
    fn replay(&mut self, keepings: &[Keeping]) -> Result<Vec<Option<Replayed>>, Self::Error>;

    /// Returns the number of replays that can run at a time.
    fn width(&self) -> usize;
}

pub struct NodeLoss<'a> {
    pub node: &'a str,
    pub loss: &'a DataLoss,
    /// The files that the node has named in its output afterwards. They are tried first.
    pub named_files: BTreeSet<u64>,
}

impl NodeLoss<'_> {
    fn losing_named_files(&self) -> Option<Keeping> {
        let changes = self.loss.changes.iter().map(|change| change.id);
        let lost = BTreeSet::from_iter(changes.filter(|change| self.named_files.contains(&change.file)));
        if lost.is_empty() { None } else { Some(losing(self.loss, lost, None)) }
    }
}

/// Investigates the losses before a violation. They are in the order of their times, and there is at least one.
///
/// # Errors
/// If a replay has one.
pub fn investigate<R: Replayer>(
    subject: &Accusation,
    losses: &[NodeLoss],
    replayer: &mut R,
) -> Result<Investigation, R::Error> {
    let mut replays = Replays { replayer, known: BTreeMap::new(), is_cut_short: false, accepts_similar: true };
    let mut conclusion = replays.conclude(losses)?;
    if let Conclusion::Suspect(first) = &mut conclusion
        && first.is_proved()
        && first.similar.is_some()
    {
        replays.accepts_similar = false;
        match replays.conclude(losses)? {
            Conclusion::Suspect(exact) if exact.is_proved() => *first = exact,
            other => first.is_smallest &= !other.is_cut_short(),
        }
    }
    Ok(Investigation { subject: subject.clone(), replays: replays.known.len(), conclusion })
}

struct Replays<'a, R> {
    replayer: &'a mut R,
    known: BTreeMap<Keeping, Replayed>,
    /// Whether the time has ended.
    is_cut_short: bool,
    accepts_similar: bool,
}

/// Changes that are kept or lost together.
type Group = Vec<ChangeId>;

fn losing(loss: &DataLoss, lost: BTreeSet<ChangeId>, seed: Option<u64>) -> Keeping {
    Keeping { time: loss.time, lost: loss.with_later_appends(lost), seed }
}

fn losing_nothing(loss: &DataLoss, seed: Option<u64>) -> Keeping {
    losing(loss, BTreeSet::new(), seed)
}

impl<R: Replayer> Replays<'_, R> {
    fn conclude(&mut self, losses: &[NodeLoss]) -> Result<Conclusion, R::Error> {
        assert!(losses.is_sorted_by_key(|loss| loss.loss.time));
        let harmless = |position: usize| losing_nothing(losses[position].loss, None);
        let first_try = losses.iter().find_map(NodeLoss::losing_named_files);
        self.run([harmless(0)].into_iter().chain(first_try).collect())?;
        match self.known.get(&harmless(0)) {
            Some(Replayed::Gone) => {}
            Some(Replayed::Shown(_) | Replayed::Similar { .. }) => return Ok(Conclusion::NotTheLoss),
            Some(Replayed::Unclear) => return Ok(Conclusion::Unclear),
            None => return Ok(Conclusion::OutOfTime),
        }
        // The last loss from which on everything has to be kept.
        let found = &losses[self.last_where(losses.len(), harmless, Self::is_gone)?];
        let NodeLoss { node, loss, .. } = *found;
        let mut files = by_file(loss);
        if let Some(named) = found.losing_named_files() {
            self.run(vec![named.clone()])?;
            if self.shows(&named) {
                files.retain(|changes| found.named_files.contains(&changes[0].file));
            }
        }
        let in_files = self.narrow(loss, files)?;
        let mut changes = self.narrow(loss, in_files.into_iter().map(|change| vec![change]).collect())?;
        if self.is_cut_short {
            changes = self.smallest_shown(loss);
        }
        let suspect = Suspect {
            node: node.to_owned(),
            time: loss.time,
            changes: loss.with_later_appends(changes),
            is_smallest: !self.is_cut_short,
            pairs: 0,
            shown: 0,
            violation: None,
            similar: None,
        };
        self.confirm(loss, suspect)
    }

    /// Replays a pair with each seed.
    fn confirm(&mut self, loss: &DataLoss, mut suspect: Suspect) -> Result<Conclusion, R::Error> {
        let pairs = SEEDS.map(|seed| [losing_nothing(loss, seed), losing(loss, suspect.changes.clone(), seed)]);
        self.run(pairs.concat())?;
        for [kept, lost] in pairs {
            let (Some(without_loss), Some(with_loss)) = (self.known.get(&kept), self.known.get(&lost)) else { break };
            if !self.is_gone(&kept) {
                // An earlier loss may have caused it, or with another seed, another bug with the same symptom.
                return Ok(Conclusion::Unclear);
            }
            suspect.pairs += 1;
            // With another seed, other requests meet the damage.
            let may_differ = self.accepts_similar || (lost.seed.is_some() && matches!(without_loss, Replayed::Gone));
            let (violation, similar) = match with_loss.clone() {
                Replayed::Shown(violation) => (violation, None),
                Replayed::Similar { violation, headline } if may_differ => (violation, Some(headline)),
                _ => continue,
            };
            if suspect.shown == 0 {
                suspect.violation = violation.map(|violation| *violation);
                suspect.similar = similar;
            }
            suspect.shown += 1;
        }
        Ok(Conclusion::Suspect(Box::new(suspect)))
    }

    /// Returns the changes of the groups that have to be lost for the violation, which the loss of all of them shows. It
    /// keeps as many of the first groups as it can, as a disk does that stores them in order. The next one is then needed.
    fn narrow(&mut self, loss: &DataLoss, groups: Vec<Group>) -> Result<BTreeSet<ChangeId>, R::Error> {
        let mut needed = BTreeSet::new();
        let mut rest = &groups[..];
        while !rest.is_empty() && !self.is_cut_short {
            let losing_from = |first: usize| {
                losing(loss, needed.iter().chain(rest[first..].iter().flatten()).copied().collect(), None)
            };
            let first = self.last_where(rest.len(), losing_from, Self::shows)?;
            let all = losing_from(first);
            needed.extend(&rest[first]);
            rest = &rest[first + 1..];
            let alone = losing(loss, needed.clone(), None);
            self.run(vec![alone.clone(), all.clone()])?;
            if self.shows(&alone) {
                break;
            }
            if !self.shows(&all) {
                // The violation needs the timing of the run, too. Fewer changes would tell nothing.
                needed.extend(rest.iter().flatten());
                break;
            }
        }
        Ok(needed)
    }

    /// Returns the fewest changes of a loss with which a replay has had the violation, or else all of them.
    fn smallest_shown(&self, loss: &DataLoss) -> BTreeSet<ChangeId> {
        let shown = self.known.keys().filter(|keeping| keeping.time == loss.time && self.shows(keeping));
        match shown.min_by_key(|keeping| keeping.lost.len()) {
            Some(keeping) => keeping.lost.clone(),
            None => loss.changes.iter().map(|change| change.id).collect(),
        }
    }

    /// Returns the last number below `count` for whose replay a condition holds. It holds for 0. Each round divides the
    /// range into one more part than replays can run at a time.
    fn last_where(
        &mut self,
        count: usize,
        keeping: impl Fn(usize) -> Keeping,
        holds: fn(&Self, &Keeping) -> bool,
    ) -> Result<usize, R::Error> {
        let mut range = 0..count;
        while range.len() > 1 && !self.is_cut_short {
            let parts = range.len().min(self.replayer.width() + 1);
            assert!(parts > 1);
            let probes = Vec::from_iter((1..parts).map(|part| range.start + part * range.len() / parts));
            self.run(probes.iter().map(|probe| keeping(*probe)).collect())?;
            for probe in probes.into_iter().rev() {
                if holds(self, &keeping(probe)) {
                    range.start = probe;
                    break;
                }
                range.end = probe;
            }
        }
        Ok(range.start)
    }

    fn shows(&self, keeping: &Keeping) -> bool {
        match self.known.get(keeping) {
            Some(Replayed::Shown(_)) => true,
            Some(Replayed::Similar { .. }) => self.accepts_similar,
            Some(Replayed::Gone | Replayed::Unclear) | None => false,
        }
    }

    fn is_gone(&self, keeping: &Keeping) -> bool {
        match self.known.get(keeping) {
            Some(Replayed::Gone) => true,
            Some(Replayed::Similar { .. }) => !self.accepts_similar,
            Some(Replayed::Shown(_) | Replayed::Unclear) | None => false,
        }
    }

    /// Makes the replays whose results are not known.
    fn run(&mut self, mut keepings: Vec<Keeping>) -> Result<(), R::Error> {
        keepings.retain(|keeping| !self.known.contains_key(keeping));
        keepings.dedup();
        if keepings.is_empty() || self.is_cut_short {
            return Ok(());
        }
        let results = self.replayer.replay(&keepings)?;
        assert_eq!(results.len(), keepings.len());
        for (keeping, result) in keepings.into_iter().zip(results) {
            match result {
                Some(replayed) => _ = self.known.insert(keeping, replayed),
                None => self.is_cut_short = true,
            }
        }
        Ok(())
    }
}

/// Returns the changes of each file, in the order of the files' last changes.
fn by_file(loss: &DataLoss) -> Vec<Group> {
    let mut files = BTreeMap::<u64, Group>::new();
    for change in &loss.changes {
        files.entry(change.id.file).or_default().push(change.id);
    }
    let mut groups = Vec::from_iter(files.into_values());
    groups.sort_by_key(|group| group.last().copied());
    groups
}
