//! How each trial of a search has ended: clean, with a finding, or undecided.

use crate::{
    exit::Exit,
    search::{Accepted, Observed},
    series::Outcome,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The reason why a trial is neither clean nor has a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Undecided {
    Failure,
    Refused,
    Unknown,
    Nothing,
    Interrupted,
    Unconfirmed,
    NotRecovered,
    NotRepeated,
    Overloaded,
}

impl Undecided {
    /// Returns what has kept a trial from a verdict, with a sentence. A violation does not hide it.
    pub(in crate::search) fn of(outcome: &Outcome, has_faults: bool) -> Option<(Undecided, String)> {
        let Some(results) = &outcome.results else {
            return Some((Undecided::with_exit(outcome.exit), outcome.reason.clone()));
        };
        let obstacles = &results.obstacles;
        let reason_if = |is_true: bool| is_true.then(|| outcome.reason.clone());
        let reasons = [
            (Undecided::Failure, obstacles.trouble.clone().or(reason_if(outcome.exit == Exit::Trouble))),
            (Undecided::Interrupted, reason_if(obstacles.interrupted || outcome.exit == Exit::Interrupted)),
            (Undecided::Unknown, obstacles.unknown.clone()),
            (Undecided::Nothing, obstacles.not_judged.clone()),
            // A trial has many nemeses, and has still tested something if only one of them had an effect.
            (Undecided::Nothing, (has_faults && outcome.faults == 0).then(|| "no fault took effect".to_owned())),
        ];
        reasons.into_iter().find_map(|(kind, reason)| Some((kind, reason?)))
    }

    pub(in crate::search) fn with_exit(exit: Exit) -> Undecided {
        match exit {
            Exit::BadInput => Undecided::Refused,
            Exit::Unknown => Undecided::Unknown,
            Exit::Nothing => Undecided::Nothing,
            Exit::Interrupted => Undecided::Interrupted,
            _ => Undecided::Failure,
        }
    }

    /// Returns the exit code of such a trial.
    pub(in crate::search) fn exit(self) -> Exit {
        match self {
            Undecided::Failure => Exit::Trouble,
            Undecided::Refused => Exit::BadInput,
            Undecided::Unknown => Exit::Unknown,
            Undecided::Nothing => Exit::Nothing,
            Undecided::Interrupted => Exit::Interrupted,
            Undecided::Unconfirmed | Undecided::NotRecovered | Undecided::NotRepeated | Undecided::Overloaded => {
                Exit::Gate
            }
        }
    }

    /// Returns the exit code that one such trial gives a search at least.
    pub(in crate::search) fn exit_of_search(self) -> Exit {
        match self {
            Undecided::Failure | Undecided::Refused => self.exit(),
            Undecided::Unconfirmed | Undecided::NotRecovered => Exit::Nothing,
            _ => Exit::Valid,
        }
    }

    /// Returns the words that follow `3 trials`.
    pub fn phrase(self) -> &'static str {
        match self {
            Undecided::Failure => "ended with a failure of Whitewater or of the machine",
            Undecided::Refused => "could not be run with the system's file and the options",
            Undecided::Unknown => "had a checker that could not decide",
            Undecided::Nothing => "proved nothing",
            Undecided::Interrupted => "did not run to the end",
            Undecided::Unconfirmed => "missed a limit that no replay has confirmed or ruled out",
            Undecided::NotRecovered => "did not recover after the load, although replays with more time did",
            Undecided::NotRepeated => "missed a limit that replays with other seeds kept",
            Undecided::Overloaded => "missed a limit under a load that the system need not bear",
        }
    }

    /// Returns the folder for the first run of this kind.
    pub(in crate::search) fn folder(self, search: &Path) -> PathBuf {
        let name = serde_json::to_value(self).unwrap_or_default();
        search.join("undecided").join(name.as_str().unwrap_or_default())
    }
}

/// The result of a trial.
#[derive(Debug, Default)]
pub struct Shown {
    pub obstacle: Option<(Undecided, String)>,
    /// Whether it has shown a finding that is not accepted, and one that is.
    pub has_open: bool,
    pub has_accepted: bool,
    /// The number of the doubt that it has raised or repeated.
    pub doubt: Option<u32>,
    /// A missed limit that is not replayed.
    pub limit: Option<(Undecided, String)>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum End {
    Clean,
    Finding,
    Accepted,
    /// The replays of the doubt with this number decide.
    Doubted(u32),
    Undecided(Undecided, String),
}

impl Shown {
    pub fn add_findings(&mut self, findings: &[Observed], features: &[String], accepted: &Accepted) {
        self.has_open |= findings.iter().any(|observed| !accepted.covers(observed, features));
        self.has_accepted |= findings.iter().any(|observed| accepted.covers(observed, features));
    }

    /// Returns whether the trial did not run to its end, so that its limits say nothing.
    pub fn is_cut_short(&self) -> bool {
        matches!(self.obstacle, Some((Undecided::Failure | Undecided::Refused | Undecided::Interrupted, _)))
    }

    /// Returns the end of the trial. An accepted finding hides nothing else.
    pub fn end(self) -> End {
        match (self.obstacle, self.doubt, self.limit) {
            (Some((kind, reason)), ..) if kind.exit_of_search() != Exit::Valid => End::Undecided(kind, reason),
            _ if self.has_open => End::Finding,
            (_, Some(number), _) => End::Doubted(number),
            (Some((kind, reason)), ..) | (.., Some((kind, reason))) => End::Undecided(kind, reason),
            _ if self.has_accepted => End::Accepted,
            _ => End::Clean,
        }
    }
}

/// The undecided trials of one kind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub trials: u64,
    /// The reason of the first one.
    pub reason: String,
    /// The command that repeats the first one, if it is kept. It is empty until the search is saved.
    pub reproduce: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Account {
    pub clean: u64,
    /// With those whose findings are accepted.
    pub with_finding: u64,
    /// With those whose missed limits still wait for replays.
    pub undecided: u64,
    /// The drawn trials that were judged to their end, and showed nothing but accepted findings.
    pub passed: u64,
    /// The trials whose missed limits count as consequences of accepted crashes.
    #[serde(default)]
    pub excused_by_crash: u64,
    /// The trials with more different lines or messages than became findings.
    #[serde(default)]
    pub with_unlisted: u64,
    pub kinds: BTreeMap<Undecided, Group>,
}

impl Account {
    /// Counts undecided trials, and returns their group.
    pub(in crate::search) fn add(&mut self, kind: Undecided, trials: u64, reason: &str) -> &mut Group {
        let group = self.kinds.entry(kind).or_insert_with(|| Group { reason: reason.to_owned(), ..Group::default() });
        group.trials += trials;
        group
    }

    pub(in crate::search) fn merge(&mut self, other: Account) {
        self.clean += other.clean;
        self.with_finding += other.with_finding;
        self.passed += other.passed;
        self.excused_by_crash += other.excused_by_crash;
        self.with_unlisted += other.with_unlisted;
        for (kind, group) in other.kinds {
            let own = self.add(kind, group.trials, &group.reason);
            if own.reproduce.is_none() && group.reproduce.is_some() {
                (own.reason, own.reproduce) = (group.reason, group.reproduce);
            }
        }
    }
}
