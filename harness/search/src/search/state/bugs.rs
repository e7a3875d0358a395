//! Decides which findings are one bug.
//!
//! While a search runs, it keeps a failure under other nemeses or at another step apart: each is shrunk, and is accepted or not,
//! by itself. At its end, it gathers those of one bug as the *parts* of one finding. A resumed search takes them apart again.
//!
//! Two findings are one bug if they are the same failure, if one fault at one step causes both, if one never shows without
//! the other, or if one is a lost write that explains the other. But they stay two if replays have proved two causes.

use super::{Finding, SavedTest, State};
use crate::{
    checker::{assertions, objects::WrongAnswer},
    nemesis::{Family, Need, StepPlace, StruckStep},
    search::{Identity, Observed},
    shrink::cut::FEW_FAULTS,
    verdict::INTEGRITY,
};
use std::collections::BTreeSet;

/// A failure that faults cause at more places than this does not depend on the place.
const PLACES_MAX: usize = 3;
/// A word of a message with more values than this is data.
const VALUES_MAX: usize = 3;
/// A rare failure beside a frequent one may be another bug. It is rare if the other one has more than so many times its trials.
const RARITY_MAX: u64 = 3;

/// Returns the places of those steps that can tell two bugs apart.
fn places(steps: &BTreeSet<StruckStep>) -> BTreeSet<&StepPlace> {
    steps.iter().filter(|step| !step.loses_data).map(|step| &step.place).collect()
}

/// Returns whether the step of a fault may tell this violation from that of another bug.
fn may_depend_on_step(observed: &Observed) -> bool {
    let is_check = matches!(observed.identity, Identity::OwnCheck { .. });
    observed.symptom.is_safety() && (is_check || !observed.identity.has_message())
}

/// Returns whether it only says that data is wrong. One bug gives many such violations.
fn is_wrong_data(identity: &Identity) -> bool {
    match identity {
        Identity::WrongAnswer { .. } => true,
        Identity::Property { checker, .. } => checker == INTEGRITY && identity.case().is_none(),
        _ => false,
    }
}

/// Returns the position of the only word in which two messages of one command differ.
fn only_other_word(one: &Identity, other: &Identity) -> Option<usize> {
    let (Identity::Command { command, message }, Identity::Command { command: failed, message: said }) = (one, other)
    else {
        return None;
    };
    let [own, others] = [message, said].map(|text| Vec::from_iter(text.split(' ')));
    let mut positions = (0..own.len()).filter(|at| others.get(*at) != Some(&own[*at]));
    let is_alike = command == failed && own.len() == others.len() && own.len() > 2;
    positions.next().filter(|_| is_alike && positions.next().is_none())
}

/// Returns whether a violation may come from the bug of another one in its trial. Lines, assertions and interleavings fail by
/// themselves.
fn may_accompany(observed: &Observed) -> bool {
    let is_alone = match &observed.identity {
        Identity::ForbiddenLine { .. } => true,
        Identity::Property { checker, .. } if checker == assertions::NAME => true,
        identity => identity.is_overflow() || identity.case().is_some(),
    };
    observed.symptom.is_safety() && !is_alone
}

impl Finding {
    /// Returns the findings that it has gathered, or else itself.
    #[doc(hidden)]
    pub fn parts(&self) -> &[Finding] {
        if self.parts.is_empty() { std::slice::from_ref(self) } else { &self.parts }
    }

    /// Returns the part that has the case at this position, with the position of the case in it.
    #[doc(hidden)]
    pub fn part_of(&self, position: usize) -> (&Finding, usize) {
        let mut cases = self.parts().iter().flat_map(|part| (0..part.cases.len()).map(move |own| (part, own)));
        cases.nth(position).expect("each case is that of a part")
    }

    pub(super) fn has_cases_of_parts(&self) -> bool {
        let is_plain = |part: &Finding| part.parts.is_empty() && !part.cases.is_empty();
        self.parts().iter().all(is_plain)
            && self.parts()[0].number == self.number
            && self.parts().iter().map(|part| part.cases.len()).sum::<usize>() == self.cases.len()
    }

    /// Returns whether the steps of its faults allow it to take the other one in. A replay may still prove two causes.
    pub(super) fn has_steps_of(&self, other: &Finding) -> bool {
        let (own, others) = (places(&self.steps), places(&other.steps));
        let is_anywhere = self.nemeses().is_empty() || !may_depend_on_step(other.first());
        is_anywhere || own == others || !own.is_disjoint(&others)
    }

    fn nemeses(&self) -> &BTreeSet<String> {
        &self.first().signature.nemeses
    }

    /// Returns the steps of its faults, if so few are left that it needs them.
    fn proved_steps(&self) -> Option<&BTreeSet<StruckStep>> {
        let is_minimal = self.faults == 1 || self.is_shrunk && self.faults <= FEW_FAULTS;
        (is_minimal && !self.steps.is_empty()).then_some(&self.steps)
    }

    /// Returns whether it needs a disk that fails, and whether it needs damaged files. Other faults only interrupt programs and
    /// their messages, so that one can stand for another.
    fn proved_harm(&self) -> Option<[bool; 2]> {
        let has = |needs: [Need; 2]| {
            let mut families = self.nemeses().iter().filter_map(|name| Family::find(name));
            families.any(|family| needs.iter().any(|need| family.needs(*need)))
        };
        let is_known = self.is_shrunk || self.nemeses().len() == 1;
        (is_known && may_depend_on_step(self.first()))
            .then(|| [[Need::Disk, Need::ServedDisk], [Need::DataFiles, Need::UnknownFiles]].map(has))
    }

    fn is_same_failure(&self, other: &Finding) -> bool {
        let (one, another) = (&self.first().identity, &other.first().identity);
        let fits = |one: &Finding, other: &Finding| one.can_show_as(other.first(), other.kept_features());
        let may_cause = |one: &Finding, other: &Finding| one.may_cause(other.first(), other.kept_features());
        let has_features = fits(self, other) && fits(other, self) && may_cause(self, other) && may_cause(other, self);
        one.has_same_message(another) || (one.covers(another) || another.covers(one)) && has_features
    }

    fn has_same_cause(&self, other: &Finding) -> bool {
        let is_related = may_accompany(self.first()) && may_accompany(other.first());
        is_related && self.proved_steps().is_some() && self.proved_steps() == other.proved_steps()
    }

    /// Returns whether it has only come with the other one, and needs nothing that the other one does not need.
    fn follows(&self, other: &Finding) -> bool {
        let is_companion = |observed: &Observed| {
            observed.variant == self.first().variant
                && self.companions.as_ref().is_some_and(|all| all.contains(&observed.identity))
        };
        if !may_accompany(self.first()) || !other.cases.iter().any(|case| is_companion(&case.observed)) {
            return false;
        }
        let may_need_fewer =
            !self.is_shrunk && !other.nemeses().is_empty() && other.nemeses().is_subset(self.nemeses());
        if self.nemeses() != other.nemeses() && !may_need_fewer {
            return false;
        }
        // All violations of a trial are noted at one time.
        let is_first_seen_together = self.first_s == other.first_s;
        if is_wrong_data(&self.first().identity) && is_wrong_data(&other.first().identity) {
            is_first_seen_together || other.trials <= RARITY_MAX * self.trials
        } else {
            // Many faults may hit several bugs, and so may a trial without any.
            is_first_seen_together && (1..=FEW_FAULTS).contains(&self.faults)
        }
    }

    /// Returns whether it is a lost write, and the other one is what another checker sees after such a loss: a gap, or a later
    /// write in its place. Checkers of two workloads never judge one trial, so only the needed nemeses can connect them.
    fn loses_data_of(&self, other: &Finding) -> bool {
        let (loss, effect) = (self.first(), other.first());
        let may_follow_loss = match effect.identity {
            Identity::WrongAnswer { class } => [WrongAnswer::Missed, WrongAnswer::Diverged].contains(&class),
            Identity::Property { .. } => may_accompany(effect) && !is_wrong_data(&effect.identity),
            _ => false,
        };
        loss.identity == Identity::WrongAnswer { class: WrongAnswer::Lost }
            && may_follow_loss
            && loss.symptom.checker != effect.symptom.checker
            && loss.variant == effect.variant
            && self.nemeses().len() == 1
            && self.nemeses() == other.nemeses()
    }

    fn is_related(&self, other: &Finding) -> bool {
        let is_effect = |one: &Finding, cause: &Finding| one.follows(cause) || cause.loses_data_of(one);
        self.is_same_failure(other) || self.has_same_cause(other) || is_effect(self, other) || is_effect(other, self)
    }

    fn needed_features(&self) -> &[String] {
        self.features.as_ref().map_or(&[], |features| &features.needed)
    }

    /// Returns one finding with the cases of these, in their order. It has the number of the first.
    pub(in crate::search) fn of_parts(parts: Vec<Finding>) -> Finding {
        assert!(parts.len() > 1 && parts.iter().all(|part| part.parts.is_empty()));
        let mut whole = parts[0].clone();
        for part in &parts[1..] {
            let offset = whole.cases.len();
            whole
                .saved_tests
                .extend(part.saved_tests.iter().map(|saved| SavedTest { case: offset + saved.case, ..*saved }));
            whole.cases.extend(part.cases.iter().cloned());
            whole.symptoms.extend(part.symptoms.iter().cloned());
            if part.first_s < whole.first_s {
                whole.first_s = part.first_s;
                whole.source.clone_from(&part.source);
            }
            // One trial may have shown both.
            whole.trials =
                if parts[0].is_same_failure(part) { whole.trials + part.trials } else { whole.trials.max(part.trials) };
        }
        Finding { parts, ..whole }
    }
}

impl State {
    /// Returns whether other steps still make other findings of this failure.
    fn tells_steps_apart(&self, observed: &Observed) -> bool {
        let same = self.findings.iter().filter(|finding| finding.first().identity.is_shown_by(&observed.identity));
        let mut apart = Vec::<BTreeSet<&StepPlace>>::new();
        for own in same.map(|finding| places(&finding.steps)) {
            if !own.is_empty() && apart.iter().all(|known| known.is_disjoint(&own)) {
                apart.push(own);
            }
        }
        may_depend_on_step(observed) && apart.len() <= PLACES_MAX
    }

    /// Returns whether a violation after faults at these steps may have another cause than this finding of its failure.
    pub(in crate::search) fn is_elsewhere(
        &self,
        finding: &Finding,
        observed: &Observed,
        steps: &BTreeSet<StruckStep>,
    ) -> bool {
        let own = places(steps);
        let has_other_place = !own.is_empty() && own.is_disjoint(&places(&finding.steps));
        has_other_place && !finding.nemeses().is_empty() && !finding.is_accepted && self.tells_steps_apart(observed)
    }

    /// Notes which violations one trial has shown together.
    pub(in crate::search) fn note_company(&mut self, violations: &[Observed]) {
        let shown = BTreeSet::from_iter(violations.iter().filter(|it| may_accompany(it)).map(|it| it.identity.clone()));
        for finding in &mut self.findings {
            if violations.iter().any(|violation| violation.identity == finding.first().identity) {
                finding.companions.get_or_insert_with(|| shown.clone()).retain(|identity| shown.contains(identity));
            }
        }
    }

    /// Returns whether two messages differ only in a word that has many values under the same nemeses, as the name of a user has.
    fn differ_in_data(&self, one: &Finding, other: &Finding) -> bool {
        let identity = &one.first().identity;
        let Some(word) = only_other_word(identity, &other.first().identity) else { return false };
        let identities = self.findings.iter().filter(|finding| finding.nemeses() == one.nemeses());
        let mut values = BTreeSet::from_iter(identities.flat_map(|it| &it.cases).map(|case| &case.observed.identity));
        values.retain(|another| only_other_word(identity, another) == Some(word));
        one.nemeses() == other.nemeses() && values.len() >= VALUES_MAX
    }

    fn are_two_bugs(&self, one: &Finding, other: &Finding) -> bool {
        let [own, others] = [one, other].map(|finding| finding.proved_steps().map(places).unwrap_or_default());
        let has_two_places = !own.is_empty()
            && !others.is_empty()
            && own.is_disjoint(&others)
            && [one, other].iter().all(|finding| self.tells_steps_apart(finding.first()));
        let has_two_harms = one.proved_harm().zip(other.proved_harm()).is_some_and(|(harm, another)| harm != another);
        let (needed, others) = (one.needed_features(), other.needed_features());
        let has_two_features = !needed.is_empty() && !others.is_empty() && !needed.iter().any(|it| others.contains(it));
        has_two_places || has_two_harms || has_two_features
    }

    /// Returns the numbers of the findings of each bug that has several, in their order.
    pub(in crate::search) fn same_bugs(&self) -> Vec<Vec<u32>> {
        assert!(self.findings.iter().all(|finding| finding.parts.is_empty()));
        let can_join = |one: &[&Finding], other: &[&Finding]| {
            let pairs = || one.iter().flat_map(|first| other.iter().map(move |second| (*first, *second)));
            // The first part decides whether the finding counts, and with which exit code.
            one[0].exit() == other[0].exit()
                && pairs().any(|(first, second)| first.is_related(second) || self.differ_in_data(first, second))
                && !pairs().any(|(first, second)| self.are_two_bugs(first, second))
        };
        let mut bugs = Vec::<Vec<&Finding>>::new();
        for finding in &self.findings {
            let mut bug = vec![finding];
            while let Some(position) = bugs.iter().position(|known| can_join(known, &bug)) {
                bug.extend(bugs.remove(position));
            }
            bug.sort_by_key(|part| part.number);
            bugs.push(bug);
            bugs.sort_by_key(|bug| bug[0].number);
        }
        bugs.iter().filter(|bug| bug.len() > 1).map(|bug| bug.iter().map(|part| part.number).collect()).collect()
    }
}
