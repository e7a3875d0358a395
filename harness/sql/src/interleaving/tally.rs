//! The numbers of the cases of a run, for its coverage and its verdict.

use super::judge::Skip;
use std::collections::BTreeMap;
use whitewater_engine::system::Audit;
use whitewater_model::{
    checker::Situation,
    verdict::{Gap, GapKind, Topic},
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
    /// The tries that an error of Whitewater's own statements has ended.
    pub abandoned: u64,
    pub last_error: Option<String>,
}

impl Tally {
    pub fn skip(&mut self, reason: Skip, error: Option<String>) {
        self.skipped.entry(reason).or_insert((0, error)).0 += 1;
    }

    pub fn judged(&self) -> u64 {
        self.passed + self.failed
    }

    pub fn add_to(&self, audit: &mut Audit) {
        let mut add = |name: String, summary: &str, count| {
            audit.situations.push(Situation { name, summary: summary.to_owned(), count });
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
        if self.unrepeated > 0 {
            let cases = plural(self.unrepeated, "case", "cases");
            audit.gaps.push(Gap::skipped(Topic::UnrepeatedCases, &format!(": {cases}")));
        }
        if let (1.., 1.., Some(error)) = (self.judged(), self.abandoned, &self.last_error) {
            let sentence =
                format!("{} could not be run: {error}", plural(self.abandoned, "interleaving", "interleavings"));
            audit.gaps.push(Gap::remark(GapKind::Operations, sentence, false));
        }
        if self.judged() == 0 {
            let cause = self.last_error.as_deref().unwrap_or("each one was skipped");
            audit.gaps.push(Gap::remark(GapKind::Operations, format!("no interleaving was judged: {cause}"), true));
        }
    }
}
