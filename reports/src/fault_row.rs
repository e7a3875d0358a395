//! Groups the faults of a run by nemesis: as rows of bars for charts, and as evidence for texts.

use crate::{
    palette::{self, Color},
    text::{count, plural},
};
use std::collections::BTreeMap;
use whitewater_model::history::{Effect, Fault, merged};

/// The number of reasons for missing effects that are listed for each nemesis. The table of all faults contains the
/// others.
const DOUBTS_TOLD: usize = 2;

/// The period in which a fault was in force.
#[derive(Clone, Copy, Debug)]
pub struct Window<'a> {
    /// The start in ns.
    pub start: u64,
    /// The end in ns.
    pub end: u64,
    pub fault: &'a Fault,
}

/// The faults of one nemesis that were in force at some time.
#[derive(Clone, Debug)]
pub struct FaultRow<'a> {
    pub nemesis: &'a str,
    pub color: Color,
    /// The periods of its faults, in the order of their starts.
    pub windows: Vec<Window<'a>>,
    /// The periods in which at least one of the faults was in force, without overlaps.
    pub merged: Vec<(u64, u64)>,
}

impl<'a> FaultRow<'a> {
    /// Returns the rows, sorted by the name of the nemesis. A nemesis without a fault that was in force has no row.
    pub fn of(faults: &'a [Fault], end: u64) -> Vec<FaultRow<'a>> {
        let mut rows: BTreeMap<&str, Vec<Window>> = BTreeMap::new();
        for fault in faults {
            let row = rows.entry(&fault.nemesis).or_default();
            if let (Some(start), true) = (fault.started, fault.evidence.effect != Effect::Skipped) {
                row.push(Window { start, end: fault.healed.unwrap_or(end).max(start), fault });
            }
        }
        let rows = rows.into_iter().enumerate().map(|(position, (nemesis, mut windows))| {
            windows.sort_by_key(|window| (window.start, window.end));
            let merged = merged(windows.iter().map(|window| (window.start, window.end)));
            FaultRow { nemesis, color: palette::nemesis(nemesis, position), windows, merged }
        });
        rows.filter(|row| !row.windows.is_empty()).collect()
    }

    /// Returns the name of the row, such as `partition ×12`.
    pub fn label(&self) -> String {
        match self.windows.len() {
            1 => self.nemesis.to_owned(),
            many => format!("{} ×{many}", self.nemesis),
        }
    }
}

/// A summary of all faults of one nemesis, with the evidence of their effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FaultSummary {
    pub nemesis: String,
    /// The number of faults that took effect.
    pub installed: u64,
    /// The number of faults that were not attempted.
    pub skipped: u64,
    /// The number of faults without evidence of an effect.
    pub indeterminate: u64,
    /// The sums of the evidence numbers. Numbers for single links and nodes (`n1→n2 dropped`, `n1 pid`) are left out.
    pub numbers: BTreeMap<String, u64>,
    /// The reasons why faults were skipped or had no visible effect, with their frequencies.
    pub doubts: BTreeMap<String, u64>,
}

impl FaultSummary {
    /// Returns the summaries, sorted by the name of the nemesis.
    pub fn of(faults: &[Fault]) -> Vec<FaultSummary> {
        let mut families: BTreeMap<&str, FaultSummary> = BTreeMap::new();
        for fault in faults {
            let family = families.entry(&fault.nemesis).or_default();
            family.nemesis.clone_from(&fault.nemesis);
            let evidence = &fault.evidence;
            match evidence.effect {
                Effect::Installed => family.installed += 1,
                Effect::Skipped => family.skipped += 1,
                Effect::Indeterminate => family.indeterminate += 1,
            }
            if evidence.effect != Effect::Installed && !evidence.note.is_empty() {
                let clause = evidence.note.split(';').next().unwrap_or_default();
                *family.doubts.entry(clause.to_owned()).or_default() += 1;
            }
            for (name, number) in evidence.numbers.iter().filter(|(name, _)| !name.contains(['→', ' '])) {
                let sum = family.numbers.entry(name.clone()).or_default();
                *sum = sum.saturating_add(*number);
            }
        }
        families.into_values().collect()
    }

    /// Returns the number of all faults.
    pub fn total(&self) -> u64 {
        self.installed + self.skipped + self.indeterminate
    }

    /// Returns how many faults took effect, such as `3 of 4 faults took effect`.
    pub fn effect(&self) -> String {
        if self.installed == self.total() {
            return format!("{} took effect", plural(self.total(), "fault", "faults"));
        }
        format!("{} of {} took effect", count(self.installed), plural(self.total(), "fault", "faults"))
    }

    /// Returns the evidence, such as `1,204 messages dropped, 12 link cuts`.
    pub fn evidence(&self) -> String {
        let numbers = self.numbers.iter().filter(|(_, number)| **number > 0);
        numbers.map(|(name, number)| format!("{} {}", count(*number), words(name))).collect::<Vec<_>>().join(", ")
    }

    /// Returns the most frequent reasons for missing effects, such as `2 × no leader was known; 3 for other reasons`.
    pub fn doubt(&self) -> String {
        let mut doubts: Vec<_> = self.doubts.iter().collect();
        doubts.sort_by_key(|(_, times)| std::cmp::Reverse(**times));
        let (told, others) = doubts.split_at(doubts.len().min(DOUBTS_TOLD));
        let times = |times: u64| if times == 1 { String::new() } else { format!("{} × ", count(times)) };
        let mut told: Vec<_> = told.iter().map(|(note, number)| format!("{}{note}", times(**number))).collect();
        if !others.is_empty() {
            told.push(format!("{} for other reasons", count(others.iter().map(|(_, times)| **times).sum())));
        }
        told.join("; ")
    }
}

/// Returns the summary of a fault without the name of its nemesis, such as `n1 n3 | n2 n4 n5` or `n2`, for rows that
/// already show this name.
pub fn in_row(fault: &Fault) -> &str {
    let rest = fault.summary.strip_prefix(&fault.nemesis).unwrap_or_default().trim_start();
    if rest.is_empty() { &fault.summary } else { rest }
}

/// Returns a description of a fault without repetitions, such as `partition halves: n1 n3 | n2 n4 n5` or `kill n2`.
pub fn short_name(fault: &Fault) -> String {
    let Fault { nemesis, kind, summary, .. } = fault;
    match (summary.starts_with(nemesis.as_str()), kind == nemesis || kind == Fault::NAMED) {
        (true, _) => summary.clone(),
        (false, true) => format!("{nemesis}: {summary}"),
        (false, false) => format!("{nemesis} {kind}: {summary}"),
    }
}

/// As [`short_name`], with the message for which the fault has waited.
pub fn named(fault: &Fault) -> String {
    let name = short_name(fault);
    match fault.parameters.get(Fault::MESSAGE).and_then(|message| message.as_str()) {
        Some(message) => format!("{name}, as {message}"),
        None => name,
    }
}

/// Returns the name of a number as words, such as `messages dropped` for `messages_dropped`.
pub fn words(name: &str) -> String {
    match name {
        // A link that is cut several times is counted each time.
        "links_cut" => "link cuts".to_owned(),
        _ => name.replace('_', " "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::history::Evidence;

    #[test]
    fn of_many_reasons_for_doubt_the_most_frequent_are_told() {
        let fault = |note: &str| Fault {
            nemesis: "loss".to_owned(),
            evidence: Evidence {
                effect: Effect::Indeterminate,
                note: note.to_owned(),
                numbers: [("messages_lost".to_owned(), 0)].into(),
            },
            ..Fault::default()
        };
        let notes = ["a", "b; no leader was known", "b", "c", "d", "d", "d; the node was dead"];
        let families = FaultSummary::of(&notes.map(fault));
        assert_eq!(families[0].doubt(), "3 × d; 2 × b; 2 for other reasons");
        assert_eq!(families[0].evidence(), "", "nothing was lost");
    }
}
