//! Decides which faults an explanation names.
//!
//! A fault is *direct* if the records show that it has hit the failing request, value or node. It is *needless* if a
//! replay has had the violation without it. The story has only the direct faults that are not needless. If there are
//! none, it has those that replays could not remove, or the only fault that had an effect.

use super::{account::Account, effect::has_effect, observation::Observation, records::Records};
use std::cmp::Reverse;
use whitewater_model::history::Fault;
use whitewater_search::shrink::NeededFaults;

/// The greatest number of faults in a story.
const TOLD_MAX: usize = 3;

pub struct Relevance<'a> {
    /// The faults that may matter: the direct ones, and then the others, the latest first.
    pub listed: Vec<&'a Fault>,
    /// Those of them that are steps of the story.
    pub told: Vec<&'a Fault>,
    pub direct: Vec<u64>,
    pub needless: Vec<u64>,
    /// The faults that had begun before the violation.
    pub begun: Vec<&'a Fault>,
    pub is_before_faults: bool,
}

impl<'a> Relevance<'a> {
    /// `traced` are the IDs of the faults that are direct, besides those that the account names.
    pub fn of(
        records: &Records<'a>,
        account: &Account<'a>,
        outage: Option<(u64, u64)>,
        traced: &[u64],
        needed: Option<&NeededFaults>,
    ) -> Relevance<'a> {
        let period = outage.or(account.period);
        let begun = Vec::from_iter(records.in_force((0, period.map_or(u64::MAX, |(_, end)| end))));
        let mut direct = traced.to_vec();
        direct.extend(account.observations.iter().filter_map(Observation::fault).map(|fault| fault.id));

        let is_needless = |id: &u64| needed.is_some_and(|needed| !needed.enough.contains(id));
        let needless = Vec::from_iter(begun.iter().map(|fault| fault.id).filter(is_needless));
        direct.retain(|id| !needless.contains(id));
        let is_reduced = needed.is_some_and(|needed| !needed.is_cut_short);
        let is_in_period = |fault: &Fault| period.is_some_and(|(start, _)| fault.healed.is_none_or(|end| end >= start));
        let may_matter = |fault: &&Fault| {
            if direct.contains(&fault.id) {
                true
            } else if needless.contains(&fault.id) || !has_effect(fault) {
                false
            } else {
                is_reduced || is_in_period(fault)
            }
        };
        let mut listed = Vec::from_iter(begun.iter().copied().filter(may_matter));
        listed.sort_by_key(|fault| (!direct.contains(&fault.id), Reverse(fault.started)));

        let mut told = Vec::from_iter(listed.iter().copied().filter(|fault| direct.contains(&fault.id)));
        let left = begun.iter().filter(|fault| has_effect(fault) && !needless.contains(&fault.id)).count();
        if told.is_empty() && (left == 1 || (is_reduced && left <= TOLD_MAX)) {
            told.clone_from(&listed);
        }
        told.truncate(TOLD_MAX);
        Relevance { is_before_faults: begun.is_empty(), listed, told, direct, needless, begun }
    }

    /// Puts the fault first whose loss of data replays have shown to matter. That outweighs a replay without it, in which
    /// a later fault may have lost the same data.
    pub fn add_proved(&mut self, fault: &'a Fault) {
        self.needless.retain(|id| *id != fault.id);
        self.direct.retain(|id| *id != fault.id);
        self.direct.insert(0, fault.id);
        self.listed.retain(|listed| listed.id != fault.id);
        self.listed.insert(0, fault);
        self.told.retain(|told| told.id != fault.id && self.direct.contains(&told.id));
        self.told.insert(0, fault);
    }

    pub fn is_told(&self, fault: u64) -> bool {
        self.told.iter().any(|told| told.id == fault)
    }
}
