//! Counts how a checker's verdicts on random histories agree with brute force.

use crate::scaled;
use std::fmt;
use whitewater_checker::{CheckResult, Verdict, history::Operation};

/// The pairs count histories that brute force convicts, and those that it accepts.
pub struct Tally {
    wanted: usize,
    judged: [usize; 2],
    pub unknown: [usize; 2],
    /// The histories of transactions that only the search for an order convicts.
    searched: usize,
}

impl Tally {
    /// Wants this many histories of both sorts, or as many as `BRUTE_FORCE_HISTORIES` says.
    pub fn new(usually: usize) -> Tally {
        let wanted =
            std::env::var("BRUTE_FORCE_HISTORIES").map_or(scaled(usually), |text| text.parse().expect("a number"));
        Tally { wanted, judged: [0; 2], unknown: [0; 2], searched: 0 }
    }

    pub fn is_full(&self) -> bool {
        self.judged == [self.wanted; 2]
    }

    /// Checks a history if more of its sort are wanted. Panics if the verdict is wrong.
    pub fn add(&mut self, holds: bool, operations: &[Operation], check: impl FnOnce() -> CheckResult) {
        let sort = usize::from(holds);
        if self.judged[sort] == self.wanted {
            return;
        }
        let (result, wrong) = (check(), if holds { Verdict::Invalid } else { Verdict::Valid });
        let is_whole = !["contradictions", "searches_incomplete"].iter().any(|name| result.counts.contains_key(*name));
        let line = |it: &Operation| {
            let Operation { process, call, ret, outcome, f, input, output, error, found, .. } = it;
            format!("{process} {call}..{ret:?} {outcome:?} {f} {input} {output} {error:?} {found:?}\n")
        };
        let lines = || String::from_iter(operations.iter().map(line));
        assert!(result.verdict != wrong && is_whole, "{}: {}\n{}", result.verdict, result.summary, lines());
        self.judged[sort] += 1;
        self.searched += usize::from(result.counts.contains_key("no-order"));
        self.unknown[sort] += usize::from(result.verdict == Verdict::Unknown);
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ([convicted, correct], [one, other]) = (self.judged, self.unknown);
        write!(
            f,
            "{convicted} convicted ({one} unknown, {} no-order), {correct} correct ({other} unknown)",
            self.searched
        )
    }
}
