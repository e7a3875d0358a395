//! The numbers of the cases of a run, for its coverage and its verdict.

use super::judge::Skip;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
};
use whitewater_engine::system::Audit;
use whitewater_model::{
    checker::Situation,
    verdict::{Gap, GapKind, INTEGRITY, Weight},
    words::plural,
};

#[derive(Default)]
pub struct Tally {
    pub passed: u64,
    pub failed: u64,
    /// The number for each reason, and the first error with it.
    skipped: BTreeMap<Skip, (u64, Option<String>)>,
    /// The failed cases that did not fail again on new tables.
    pub unrepeated: u64,
    /// The failed cases that were taken for a known finding without a reduction.
    pub unreduced: u64,
    /// The error that has kept the first case from its end.
    abandoned: Option<String>,
    pub last_error: Option<String>,
    /// The error with which the server has given up a transaction of a stored case, by the number of that.
    pub conflicts: BTreeMap<u32, String>,
    /// The errors that scripts have got beside others, by their files and lines.
    pub script_errors: BTreeMap<(String, usize), String>,
    /// The columns whose values come from sequences, clocks or chance.
    pub masked_columns: BTreeSet<String>,
    /// Each script by its file, with the lines of the statements that no interleaving has reached.
    pub untried_lines: BTreeMap<String, BTreeSet<usize>>,
    pub has_invariant: bool,
}

impl Tally {
    pub fn skip(&mut self, reason: Skip, error: Option<String>) {
        self.skipped.entry(reason).or_insert((0, error)).0 += 1;
    }

    pub fn abandon(&mut self, error: &dyn Display) {
        self.abandoned.get_or_insert(error.to_string());
    }

    pub fn judged(&self) -> u64 {
        self.passed + self.failed
    }

    /// `has_faults` tells whether a fault may have disturbed a case.
    pub fn add_to(&self, audit: &mut Audit, has_faults: bool) {
        self.add_situations(&mut audit.situations);
        let mut doubts = Vec::from_iter(
            self.abandoned.iter().map(|error| format!("not all interleavings could be judged: {error}")),
        );
        if self.unrepeated > 0 {
            let cases = plural(self.unrepeated, "interleaving", "interleavings");
            doubts.push(format!("{cases} failed once, and not again on new tables"));
        }
        let weight = if has_faults { Weight::Remark } else { Weight::Unknown };
        audit
            .gaps
            .extend(doubts.iter().map(|it| Gap::new(GapKind::Undecided { checker: INTEGRITY.to_owned() }, weight, it)));
        if self.judged() == 0 {
            let mut reasons =
                self.skipped.iter().map(|(reason, (_, error))| error.as_deref().unwrap_or(reason.words()));
            let error = self.last_error.as_deref().or(self.abandoned.as_deref());
            let cause = error.or(reasons.next()).unwrap_or("the run ended before the first one");
            audit.gaps.push(Gap::remark(GapKind::Operations, format!("no interleaving was judged: {cause}"), true));
        } else {
            audit.gaps.extend(self.notes().into_iter().map(|it| Gap::remark(GapKind::Operations, it, false)));
        }
    }

    fn add_situations(&self, situations: &mut Vec<Situation>) {
        let mut add = |name: String, summary: &str, count| {
            situations.push(Situation { name, summary: summary.to_owned(), count });
        };
        for (reason, (count, error)) in &self.skipped {
            let example = error.as_ref().map(|error| format!("; the first got {error}")).unwrap_or_default();
            add(
                format!("skipped case: {}", reason.words()),
                &format!("interleavings that prove nothing{example}"),
                *count,
            );
        }
        if self.unreduced > 0 {
            let summary = "failed interleavings that have all constructs of an earlier one, and were not reduced";
            add("repeated failure".to_owned(), summary, self.unreduced);
        }
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        let skipped: u64 = self.skipped.values().map(|(count, _)| count).sum();
        // Some reasons are normal, so only a larger share is worth a note.
        if let Some((reason, _)) = self.skipped.iter().max_by_key(|(_, (count, _))| count)
            && (skipped > self.judged() || self.skipped.contains_key(&Skip::HalfScript))
        {
            let all = skipped + self.judged();
            notes.push(format!(
                "{skipped} of {all} interleavings were not judged, most often because {}",
                reason.words()
            ));
        }
        for (number, error) in &self.conflicts {
            notes.push(format!("in case {number}, the server gave up a transaction: {error}"));
        }
        for ((file, line), error) in &self.script_errors {
            notes.push(format!(
                "{file}, line {line}, can fail beside another script, so its caller has to handle this: {error}"
            ));
        }
        if !self.masked_columns.is_empty() {
            let columns = Vec::from_iter(self.masked_columns.iter().cloned()).join(", ");
            notes.push(format!(
                "these columns differ from run to run, and were not compared, so only an invariant shows a lost update in \
                 them: {columns}"
            ));
        }
        if self.failed == 0 && !self.untried_lines.is_empty() {
            notes.extend(self.limits_of_scripts());
        }
        notes
    }

    /// A misnamed file, or a branch that never runs, would otherwise pass unseen. After a failure, a pair has orders left.
    fn limits_of_scripts(&self) -> Vec<String> {
        let names = Vec::from_iter(self.untried_lines.keys().cloned()).join(", ");
        let invariant = if self.has_invariant { "an" } else { "no" };
        let mut notes = vec![format!("the folder has {invariant} invariant.sql, and these scripts: {names}")];
        for (file, lines) in self.untried_lines.iter().filter(|(_, lines)| !lines.is_empty()) {
            let lines = Vec::from_iter(lines.iter().map(|line| format!("line {line}"))).join(", ");
            notes.push(format!(
                "{file} never reached {lines}; change the rows of the schema, or give that branch a script of its own"
            ));
        }
        notes
    }
}
