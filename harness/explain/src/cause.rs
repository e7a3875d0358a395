//! Finds the lost changes that cause a violation, with replays in which the others are kept.
//!
//! A replay is the same as its run up to a power failure, and keeps more from there on. That also shifts its timing, so
//! the violation may vanish by chance. A set of changes therefore counts as the cause only if pairs of replays that differ
//! in nothing but this set agree, with each of several seeds.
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

    /// Returns `None` if the time has ended.
    ///
    /// # Errors
    /// If the replay cannot start, or does not repeat the run up to the loss.
    fn replay(&mut self, keeping: &Keeping) -> Result<Option<Replayed>, Self::Error>;

    /// Returns whether the time is probably enough for so many more replays.
    fn has_time_for(&self, replays: usize) -> bool;
}

pub struct NodeLoss<'a> {
    pub node: &'a str,
    pub loss: &'a DataLoss,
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
    /// Whether a replay that narrows the changes down was left out.
    is_cut_short: bool,
    accepts_similar: bool,
}

/// Changes that are kept or lost together.
type Group = Vec<ChangeId>;

impl<R: Replayer> Replays<'_, R> {
    fn conclude(&mut self, losses: &[NodeLoss]) -> Result<Conclusion, R::Error> {
        match self.replay(losses[0].loss, BTreeSet::new(), None)? {
            Some(Replayed::Gone) => {}
            Some(Replayed::Shown(_) | Replayed::Similar { .. }) => return Ok(Conclusion::NotTheLoss),
            Some(Replayed::Unclear) => return Ok(Conclusion::Unclear),
            None => return Ok(Conclusion::OutOfTime),
        }
        // The last loss from which on everything has to be kept.
        let position = last_where(losses.len(), |position| {
            Ok(self.try_losing(losses[position].loss, BTreeSet::new())?.is_some_and(|it| self.is_gone(&it)))
        })?;
        let NodeLoss { node, loss } = losses[position];
        let in_files = self.narrow(loss, by_file(loss))?;
        let changes = self.narrow(loss, in_files.into_iter().map(|change| vec![change]).collect())?;
        let mut suspect = Suspect {
            node: node.to_owned(),
            time: loss.time,
            changes: loss.with_later_appends(changes),
            is_smallest: !self.is_cut_short,
            pairs: 0,
            shown: 0,
            violation: None,
            similar: None,
        };
        for seed in SEEDS {
            let Some(without_loss) = self.replay(loss, BTreeSet::new(), seed)? else { break };
            if !self.is_gone(&without_loss) {
                // An earlier loss may have caused it, or with another seed, another bug with the same symptom.
                return Ok(Conclusion::Unclear);
            }
            let Some(with_loss) = self.replay(loss, suspect.changes.clone(), seed)? else { break };
            suspect.pairs += 1;
            // With another seed, other requests meet the damage.
            let may_differ = self.accepts_similar || seed.is_some() && matches!(without_loss, Replayed::Gone);
            let (violation, similar) = match with_loss {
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
        while !rest.is_empty() {
            let first = last_where(rest.len(), |first| {
                self.shows(loss, needed.iter().chain(rest[first..].iter().flatten()).copied().collect())
            })?;
            needed.extend(&rest[first]);
            rest = &rest[first + 1..];
            if !rest.is_empty() && self.shows(loss, needed.clone())? {
                break;
            }
            if self.is_cut_short {
                needed.extend(rest.iter().flatten());
                break;
            }
        }
        Ok(needed)
    }

    fn shows(&mut self, loss: &DataLoss, lost: BTreeSet<ChangeId>) -> Result<bool, R::Error> {
        Ok(match self.try_losing(loss, lost)? {
            Some(Replayed::Shown(_)) => true,
            Some(Replayed::Similar { .. }) => self.accepts_similar,
            Some(Replayed::Gone | Replayed::Unclear) | None => false,
        })
    }

    fn is_gone(&self, replayed: &Replayed) -> bool {
        match replayed {
            Replayed::Gone => true,
            Replayed::Similar { .. } => !self.accepts_similar,
            Replayed::Shown(_) | Replayed::Unclear => false,
        }
    }

    /// Replays only if that leaves the time for the pairs.
    fn try_losing(&mut self, loss: &DataLoss, lost: BTreeSet<ChangeId>) -> Result<Option<Replayed>, R::Error> {
        self.is_cut_short |= !self.replayer.has_time_for(2 * SEEDS.len());
        let replayed = if self.is_cut_short { None } else { self.replay(loss, lost, None)? };
        self.is_cut_short |= replayed.is_none();
        Ok(replayed)
    }

    fn replay(
        &mut self,
        loss: &DataLoss,
        lost: BTreeSet<ChangeId>,
        seed: Option<u64>,
    ) -> Result<Option<Replayed>, R::Error> {
        let keeping = Keeping { time: loss.time, lost: loss.with_later_appends(lost), seed };
        if let Some(known) = self.known.get(&keeping) {
            return Ok(Some(known.clone()));
        }
        let replayed = self.replayer.replay(&keeping)?;
        self.known.extend(replayed.clone().map(|replayed| (keeping, replayed)));
        Ok(replayed)
    }
}

/// Returns the changes of each file, in the order of the files' last changes.
fn by_file(loss: &DataLoss) -> Vec<Group> {
    let mut files = BTreeMap::<u64, Group>::new();
    loss.changes.iter().for_each(|change| files.entry(change.id.file).or_default().push(change.id));
    let mut groups = Vec::from_iter(files.into_values());
    groups.sort_by_key(|group| group.last().copied());
    groups
}

/// Bisects for the last number below `count` for which a condition holds. It holds for 0.
fn last_where<E>(count: usize, mut holds: impl FnMut(usize) -> Result<bool, E>) -> Result<usize, E> {
    let mut range = 0..count;
    while range.len() > 1 {
        let middle = range.start.midpoint(range.end);
        range = if holds(middle)? { middle..range.end } else { range.start..middle };
    }
    Ok(range.start)
}
