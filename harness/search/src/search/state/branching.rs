//! What earlier versions stored about their *branches*: trials that began at a checkpoint of a running simulation. A
//! checkpoint could miss some state, so the failure of a branch counted only after a *cold* run from the beginning.

use crate::words::plural;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct BranchAccount {
    /// The trials that went on from a checkpoint, and those of them whose checkpoint was later than the start.
    pub branched: u64,
    pub branched_later: u64,
    /// The other simulations, by the reason why they ran from the beginning.
    pub cold_because: BTreeMap<String, u64>,
    /// The first of these reasons that is a checkpoint which could not be saved or restored.
    pub refusal: Option<String>,
    /// The counted faults that took effect before the checkpoint of their trial, and so did not run again.
    pub inherited_faults: u64,
    /// The runs with checkpoints whose cold replays had their fingerprints.
    pub confirmed: u64,
    /// The CPU time of the runs that cold replays have replaced. No source counts it.
    pub replaced_cpu_s: f64,
    /// The clean trials that used checkpoints and were not replayed, and those that a difference has made undecided.
    pub trusted: u64,
    pub discarded: u64,
    pub difference: Option<Difference>,
    pub suspects: Vec<Suspect>,
}

/// The first branch whose cold replay had another fingerprint.
#[derive(Debug, Serialize, Deserialize)]
pub struct Difference {
    /// Says when the runs first differ.
    pub sentence: String,
    pub cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// No second cold replay has ended.
    Unknown,
    /// Two cold replays were equal.
    Checkpoint,
    /// Two cold replays differed, too.
    System,
}

/// A failure that only a branch has shown so far. It is no finding, and keeps the search from being valid.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Suspect {
    /// The name of its folder.
    pub id: u64,
    pub summary: String,
    /// The number of its trial, if a source has proposed that.
    pub number: Option<u64>,
    pub is_bearable: bool,
    /// Whether a cold replay has ended without it.
    pub is_replayed: bool,
}

impl Suspect {
    pub(in crate::search) fn folder(&self, search: &Path) -> PathBuf {
        search.join("branches").join(self.id.to_string())
    }

    fn remark(&self) -> String {
        let replay = if self.is_replayed {
            "its cold replay took another course"
        } else {
            "it was not replayed cold, which --resume does"
        };
        format!(
            "the branch in {} is no finding, because {replay}: {}",
            self.folder(Path::new("")).display(),
            self.summary
        )
    }
}

impl BranchAccount {
    pub(in crate::search) fn waiting_suspects(&self) -> Vec<Suspect> {
        self.suspects.iter().filter(|suspect| !suspect.is_replayed).cloned().collect()
    }

    pub(super) fn merge(&mut self, other: BranchAccount) {
        self.branched += other.branched;
        self.branched_later += other.branched_later;
        for (reason, trials) in other.cold_because {
            *self.cold_because.entry(reason).or_default() += trials;
        }
        self.refusal = self.refusal.take().or(other.refusal);
        self.inherited_faults += other.inherited_faults;
        self.confirmed += other.confirmed;
        self.replaced_cpu_s += other.replaced_cpu_s;
        self.trusted += other.trusted;
        self.discarded += other.discarded;
        self.difference = self.difference.take().or(other.difference);
        self.suspects.extend(other.suspects);
    }

    /// Returns whether branches still count as tested although checkpoints may be wrong.
    fn has_doubtful_branches(&self) -> bool {
        self.trusted > 0 && self.difference.as_ref().is_some_and(|it| it.cause != Cause::System)
    }

    /// Returns whether branches count as tested although none was compared with a cold run.
    fn is_unchecked(&self) -> bool {
        self.trusted > 0 && self.confirmed == 0 && self.difference.is_none()
    }

    /// Returns the reason why the search proves nothing, if its branches give one.
    pub(super) fn obstacle(&self) -> Option<&'static str> {
        if !self.suspects.is_empty() {
            return Some("a branch has failed, and no cold replay has confirmed or refuted that");
        }
        self.has_doubtful_branches().then_some("a branch differed from its cold replay, so others may be wrong, too")
    }

    pub(super) fn remarks(&self) -> impl Iterator<Item = String> {
        let unchecked =
            self.is_unchecked().then(|| "no trial with checkpoints was compared with a cold run".to_owned());
        self.difference_remark().or(unchecked).into_iter().chain(self.suspects.iter().map(Suspect::remark))
    }

    fn difference_remark(&self) -> Option<String> {
        let reason = match self.difference.as_ref()?.cause {
            Cause::Unknown => "a branch differed from its cold replay",
            Cause::Checkpoint => "a branch differed from two equal cold replays, which is a limit of Whitewater",
            Cause::System => "even cold runs of this system do not repeat, so branches cannot be checked",
        };
        let mut remark = format!("the search went on without checkpoints, because {reason}");
        if self.discarded > 0 {
            let branches = plural(self.discarded, "earlier branch does", "earlier branches do");
            remark += &format!("; {branches} not count as tested, and the counts of faults and coverage began anew");
        }
        Some(remark)
    }
}
