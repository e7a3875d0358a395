//! Removes faults that are not needed to show the violation.

use super::{
    Scenario, TrialRunner,
    search::{FEW_FAULTS, Search},
};
use std::collections::BTreeSet;

/// The minimum number of remaining faults for a second pass.
const SECOND_PASS_MIN: usize = 3;

impl<R: TrialRunner> Search<'_, R> {
    /// Removes as many faults as possible. Unless the search ends early, the last pass has tried to remove each
    /// remaining fault on its own, and the symptom then no longer showed as often.
    ///
    /// The responsible faults are mostly among the last ones before the violation, and trials with few faults are
    /// short. So the last 0, 1, 2, 4, … faults are tried first. From the first set that shows the symptom, faults are
    /// then removed, first in large groups and then in small ones.
    ///
    /// In the first pass, the idle time that a removed fault leaves behind is removed too. A fault may then seem
    /// necessary only because of the time that it takes. So a second pass tries to remove each fault while all others
    /// keep their times. With fewer than [`SECOND_PASS_MIN`] faults left, it is omitted.
    pub(super) fn remove_faults(&mut self) -> Result<(), R::Error> {
        let mut removes_idle_time = true;
        loop {
            let whole = self.current().clone();
            let all: Vec<usize> = (0..whole.faults.len()).collect();
            let mut removal = Removal { whole: &whole, removes_idle_time, tried: BTreeSet::from([all.clone()]) };
            let mut kept = all.clone();
            if removes_idle_time && all.len() > FEW_FAULTS {
                kept = removal.keep_the_last(self, &kept)?;
            }
            removal.thin_out(self, kept)?;
            if !removes_idle_time || self.current().faults.len() < SECOND_PASS_MIN {
                return Ok(());
            }
            removes_idle_time = false;
        }
    }
}

/// The state of one pass of removing faults from a scenario.
struct Removal<'a> {
    whole: &'a Scenario,
    /// Whether the idle time that a removed fault leaves behind is removed too.
    removes_idle_time: bool,
    /// The sets of faults, by position, that need not be tried again.
    tried: BTreeSet<Vec<usize>>,
}

impl Removal<'_> {
    fn keep_the_last<R: TrialRunner>(
        &mut self,
        search: &mut Search<'_, R>,
        all: &[usize],
    ) -> Result<Vec<usize>, R::Error> {
        let mut count = 0;
        while count < all.len() && !search.is_over() {
            let last = &all[all.len() - count..];
            let change = match count {
                0 => "without faults".to_owned(),
                1 => "with the last fault alone".to_owned(),
                _ => format!("with the last {count} of {} faults", all.len()),
            };
            if self.attempt(search, &change, last)? {
                return Ok(last.to_vec());
            }
            count = (2 * count).max(1);
        }
        Ok(all.to_vec())
    }

    fn thin_out<R: TrialRunner>(&mut self, search: &mut Search<'_, R>, mut kept: Vec<usize>) -> Result<(), R::Error> {
        let mut piece = (kept.len() / 2).max(1);
        loop {
            let (before, mut from) = (kept.len(), 0);
            while from < kept.len() && !search.is_over() {
                let to = (from + piece).min(kept.len());
                let rest = [&kept[..from], &kept[to..]].concat();
                let change = match to - from {
                    1 => format!("without fault {} of {}", from + 1, kept.len()),
                    _ => format!("without faults {} to {to} of {}", from + 1, kept.len()),
                };
                if self.attempt(search, &change, &rest)? {
                    kept = rest;
                } else {
                    from = to;
                }
            }
            if search.is_over() || piece == 1 && kept.len() == before {
                return Ok(());
            }
            piece = (piece / 2).max(1);
        }
    }

    fn attempt<R: TrialRunner>(
        &mut self,
        search: &mut Search<'_, R>,
        change: &str,
        kept: &[usize],
    ) -> Result<bool, R::Error> {
        if !self.tried.insert(kept.to_vec()) {
            return Ok(false);
        }
        let candidate = self.whole.keeping(|place| kept.contains(&place));
        search.attempt(change, if self.removes_idle_time { search.tempo.tightened(&candidate) } else { candidate })
    }
}
