//! Removes faults from a schedule as long as the rest shows a bug. It chooses the parts to try; its caller runs them, and
//! decides when a part counts as showing the bug. Several parts may be tried at a time.

use super::cut::{Cut, causes, cuts, retained};
use crate::nemesis::PlannedFault;

/// A part is a list of positions in the whole schedule.
pub struct Reducer {
    whole: Vec<PlannedFault>,
    /// The smallest part that has shown the bug.
    left: Vec<usize>,
    begun: Vec<Vec<usize>>,
    rejected: Vec<Vec<usize>>,
}

impl Reducer {
    pub fn new(whole: Vec<PlannedFault>, left: Vec<usize>) -> Reducer {
        Reducer { whole, left, begun: Vec::new(), rejected: Vec::new() }
    }

    pub fn faults(&self, part: &[usize]) -> Vec<PlannedFault> {
        retained(&self.whole, |position| part.contains(&position))
    }

    /// Returns the parts that a function cuts from the faults that are left.
    pub fn parts(&self, cut: impl Fn(&[PlannedFault]) -> Vec<Cut>) -> Vec<Cut> {
        let in_whole = |cut: Cut| Cut { kept: cut.kept.iter().map(|position| self.left[*position]).collect(), ..cut };
        cut(&self.faults(&self.left)).into_iter().map(in_whole).collect()
    }

    /// Returns the next part to try. A part of a rejected one is unlikely to do better. But a rejection may have been bad
    /// luck, so those with faults that are gone by now only delay it.
    pub fn next(&self) -> Option<Cut> {
        let rejections = |cut: &Cut| Vec::from_iter(self.rejected.iter().filter(|it| is_within(&cut.kept, it)));
        let open = self.parts(cuts).into_iter().filter(|cut| !self.has_begun(&cut.kept));
        let open = open.filter(|cut| !rejections(cut).iter().any(|it| is_within(it, &self.left)));
        open.min_by_key(|cut| !rejections(cut).is_empty())
    }

    pub fn has_begun(&self, part: &[usize]) -> bool {
        self.begun.iter().any(|it| it == part)
    }

    pub fn is_smaller_part(&self, part: &[usize]) -> bool {
        part.len() < self.left.len() && is_within(part, &self.left)
    }

    pub fn is_rejected(&self, part: &[usize]) -> bool {
        self.rejected.iter().any(|it| it == part)
    }

    pub fn begin(&mut self, part: &[usize]) {
        self.begun.push(part.to_vec());
    }

    /// Notes whether a part has shown the bug. Returns whether it is the smallest one now.
    pub fn end(&mut self, part: Vec<usize>, has_shown: bool) -> bool {
        if !has_shown {
            self.rejected.push(part);
            return false;
        }
        let (nemeses, known) = (causes(&self.faults(&part)), causes(&self.faults(&self.left)));
        let is_smaller = nemeses.is_subset(&known) && (nemeses.len(), part.len()) < (known.len(), self.left.len());
        if is_smaller {
            self.left = part;
        }
        is_smaller
    }
}

fn is_within(part: &[usize], other: &[usize]) -> bool {
    part.iter().all(|position| other.contains(position))
}
