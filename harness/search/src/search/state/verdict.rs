//! The verdict of a search.

use super::{Finding, Gap, State, Undecided, coverage::nemesis_of};
use crate::{
    checker::{SituationKind, assertions},
    exit::Exit,
    nemesis::{AtCall, FAMILIES},
    search::variants::whole_seconds,
    test::CommandKind,
    verdict::Reason,
    words::plural,
};
use std::{collections::BTreeSet, time::Duration};

const ONLY_REAL: &str = "all trials were real, so none tried a crash point, a scenario or a race";

impl State {
    /// Returns remarks on what the search has not tested.
    fn untested(&self) -> Vec<String> {
        let [_, workloads, _] = self.coverage.unreached();
        let untested = [
            ("variant", "variants", self.untested_variants()),
            ("nemesis", "nemeses", self.coverage.untested_nemeses()),
            ("action", "actions", self.coverage.untested_actions()),
            ("feature", "features", self.coverage.features.untested()),
            ("workload", "workloads", workloads),
        ];
        let mut remarks = Vec::from_iter(untested.into_iter().filter_map(|(one, many, names)| match &names[..] {
            [] => None,
            [name] => Some(format!("the {one} {name} was not tested")),
            _ => Some(format!("the {many} {} were not tested", names.join(", "))),
        }));
        for (variant, features) in self.coverage.features.failing_in_variants() {
            remarks.push(format!("in the variant {variant}, these features never worked: {}", features.join(", ")));
        }
        let plain = self.coverage.plain_faults.iter().filter(|(_, tally)| tally.worked == 0);
        let plain = Vec::from_iter(plain.map(|(name, _)| name.as_str())).join("; ");
        remarks.extend((!plain.is_empty()).then(|| format!("these faults of roles were not tested: {plain}")));
        remarks.extend(self.untried());
        remarks.extend((self.deterministic_trials == 0 && self.trials > 0).then(|| ONLY_REAL.to_owned()));
        remarks
    }

    /// Returns why the options of the search have allowed no crash point.
    #[doc(hidden)]
    pub fn points_ruled_out(&self) -> Option<&'static str> {
        let mut at_calls = FAMILIES.iter().flat_map(|family| family.kinds).filter(|kind| kind.traits.at_call.is_some());
        if self.trials == 0 || self.coverage.points.rows().any(|row| row.is_tried()) || self.real_because.is_some() {
            None
        } else if self.deterministic_trials == 0 {
            Some("they need deterministic trials")
        } else if self.gaps.trials(&Gap::PointsRuledOut) > 0 {
            Some("the options fix the length or the faults of each trial")
        } else if !at_calls.any(|kind| self.coverage.faults.contains_key(&kind.full_name())) {
            Some("none of the chosen nemeses can hit one")
        } else {
            None
        }
    }

    pub(in crate::search) fn has_untried(&self) -> bool {
        let [kinds, workloads, _] = self.coverage.unreached();
        !kinds.is_empty() || !workloads.is_empty() || !self.untried().is_empty()
    }

    /// Returns the remarks that only count faults and places without a try. Reports show these numbers as shares.
    #[doc(hidden)]
    pub fn untried(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        let [kinds, ..] = self.coverage.unreached();
        let untested_nemeses = self.coverage.untested_nemeses();
        if kinds.iter().any(|kind| !untested_nemeses.contains(&nemesis_of(kind))) {
            remarks.push(format!(
                "kinds of faults that were not tested: {} of {}",
                kinds.len(),
                self.coverage.faults.len()
            ));
        }
        let points = || self.coverage.points.rows();
        for (name, table) in [("crash points", &self.coverage.points), ("kinds of messages", &self.coverage.messages)] {
            let untried = table.rows().filter(|point| !point.is_tried()).count();
            remarks.extend((untried > 0).then(|| format!("{name} without a try: {untried} of {}", table.rows().len())));
        }
        let answers = self.coverage.all_answers();
        let untried = answers.clone().filter(|tally| tally.worked == 0).count();
        remarks.extend(
            (untried > 0).then(|| format!("answers to requests without a try: {untried} of {}", answers.count())),
        );
        let kinds = FAMILIES.iter().flat_map(|family| family.kinds);
        let mut of_errors = kinds.filter(|kind| kind.traits.at_call == Some(AtCall::Error));
        let without_error = points().filter(|point| point.errors == 0).count();
        if without_error > 0 && of_errors.any(|kind| self.coverage.faults.contains_key(&kind.full_name())) {
            remarks.push(format!(
                "crash points at which an ignored error may be unseen: {without_error} of {}",
                points().len()
            ));
        }
        let scenarios = &self.coverage.scenarios;
        let untried = Some(scenarios.values().filter(|trials| **trials == 0).count()).filter(|untried| *untried > 0);
        remarks.extend(untried.map(|untried| format!("scenarios without a try: {untried} of {}", scenarios.len())));
        remarks
    }

    /// Returns remarks on what the search has left open although no exit code says so.
    fn remarks(&self) -> Vec<String> {
        // A search may end at its first finding, and its verdict then claims nothing about the rest.
        let mut gaps = if self.has_open_finding() { Vec::new() } else { self.untested() };
        let [_, _, situations] = self.coverage.unreached();
        let commands = situations.iter().filter_map(|name| command_of(name));
        gaps.extend(commands.map(|name| format!("the command {name} never succeeded")));
        let idle = self.judged_by.iter().filter(|(_, trials)| **trials == 0);
        gaps.extend(idle.map(|(name, _)| format!("the checker {name} judged no trial")));
        gaps.extend(assertions::gap(situations).filter(|_| !self.requires_assertions));
        for (gap, trials) in self.gaps.sentences() {
            // A number in the sentence is not the sum over the trials.
            let each = if trials > 1 && gap.contains(char::is_numeric) { "each of " } else { "" };
            gaps.push(format!("in {each}{}, {gap}", plural(trials, "trial", "trials")));
        }
        // The reason may be a violation that only a simulation has shown.
        gaps.extend(
            self.real_because.iter().map(|reason| format!("the search turned to real trials, because {reason}")),
        );
        gaps.extend(self.branching.remarks());
        let due = BTreeSet::from_iter(self.due_controls().map(|(finding, ..)| finding)).len() as u64;
        if due > 0 {
            let findings = plural(due, "accepted finding was", "accepted findings were");
            gaps.push(format!("{findings} not replayed without the accepted nemeses, and may not need them"));
        }
        for kind in [Undecided::NotRepeated, Undecided::Overloaded] {
            let group = self.account.kinds.get(&kind).filter(|group| group.trials > 0);
            gaps.extend(group.map(|group| format!("{} {}", plural(group.trials, "trial", "trials"), kind.phrase())));
        }
        if self.account.excused_by_crash > 0 {
            let trials = plural(self.account.excused_by_crash, "trial", "trials");
            gaps.push(format!("in {trials}, an outage or another missed limit was put down to an accepted crash"));
        }
        gaps
    }

    /// Returns whether there are commands that check, and none succeeded in any trial. Their failures may be accepted.
    fn are_checks_vain(&self) -> bool {
        let is_check = |name| CommandKind::is(name, CommandKind::CHECKS);
        let checks = || self.coverage.situations.iter().filter(|(name, _)| command_of(name).is_some_and(is_check));
        checks().count() > 0 && checks().all(|(_, first)| first.is_none())
    }

    /// Returns whether this checker has judged a trial, or this command has run in one.
    fn has_judged(&self, check: &str) -> bool {
        // A stored search may know only the successes of its commands.
        let mut situations = self.coverage.situations.iter();
        self.judged_by.get(check).is_some_and(|trials| *trials > 0)
            || self.started_commands.contains(check)
            || situations.any(|(name, first)| command_of(name) == Some(check) && first.is_some())
    }

    /// Returns a sentence with the budget that the search needs, if it had no time to try most of its nemeses.
    fn lack_of_time(&self) -> Option<String> {
        let nemeses = self.coverage.nemeses();
        let all = nemeses.len();
        let tried = nemeses.values().filter(|tally| tally.worked > 0 || tally.is_hopeless()).count();
        // Each trial begins with a kind of fault that has had no try. After a trial for each kind, time is not the cause.
        let has_had_time = self.account.passed >= self.coverage.faults.len() as u64;
        if 2 * tried >= all || has_had_time {
            return None;
        }
        let untried = all - tried;
        if self.gaps.has_chosen_sources() {
            return Some(format!(
                "{untried} of {all} nemeses had too few tries; search without --sources, or for longer"
            ));
        }
        let budget_s = (self.spent_s + self.unused_s).max(1.0);
        let factor = all as f64 / tried.max(1) as f64;
        let needed = match self.counts_trials {
            true => plural(((self.trials as f64 * factor).ceil() as u64).max(self.trials + 1), "trial", "trials"),
            false => whole_seconds(Duration::from_secs_f64(budget_s * factor)).to_string(),
        };
        Some(format!(
            "the budget is too short: {untried} of {all} nemeses had too few tries; a verdict needs {needed} or more"
        ))
    }

    /// Returns the exit code, with its reason in one sentence.
    pub fn verdict(&self) -> (Exit, String) {
        let (exit, reason) = self.verdict_in_parts();
        (exit, reason.to_string())
    }

    #[doc(hidden)]
    pub fn verdict_in_parts(&self) -> (Exit, Reason) {
        let groups = self.phrased_groups();
        let trials_of = |is_wanted: &dyn Fn(Undecided) -> bool| -> u64 {
            groups.iter().filter(|(kind, ..)| is_wanted(*kind)).map(|(.., group)| group.trials).sum()
        };
        let open = self.findings.iter().filter(|finding| !finding.is_accepted).count();
        let mut found = if open == 0 { "no finding".to_owned() } else { plural(open as u64, "finding", "findings") };
        found += &format!(" in {}", plural(self.trials, "trial", "trials"));
        if self.findings.len() > open {
            found += &format!(", besides {} accepted", self.findings.len() - open);
        }
        let with_undecided = match trials_of(&|_| true) {
            0 => found.clone(),
            count => format!("{found}; {count} undecided"),
        };
        let of_findings = self.findings.iter().map(Finding::exit).max().unwrap_or(Exit::Valid);
        let mut reasons = vec![(of_findings, Reason::new(&with_undecided))];
        if of_findings == Exit::Valid && !self.is_finished {
            reasons.push((Exit::Interrupted, Reason::new(format!("not finished; {with_undecided}"))));
        }
        reasons.extend(groups.iter().map(|(kind, phrase, _)| {
            let alike = groups.iter().filter(|(_, other, _)| other == phrase);
            let trials = plural(alike.map(|(.., group)| group.trials).sum::<u64>().max(1), "trial", "trials");
            (kind.exit_of_search(), Reason::new(format!("{trials} {phrase}")).with([found.clone()]))
        }));
        let cut_short = self.gaps.trials(&Gap::CutShort);
        let unjudged = trials_of(&|kind| [Undecided::Unknown, Undecided::Nothing].contains(&kind)) + cut_short;
        // Discarded branches say nothing on whether the trials of this system can be judged.
        let [unjudged, counted] = [unjudged, self.trials].map(|trials| trials.saturating_sub(self.branching.discarded));
        let faults = || self.coverage.faults.values();
        let lack_of_time = self.lack_of_time();
        let obstacle = self.gaps.obstacle().or(self.branching.obstacle()).map(str::to_owned);
        let obstacle = obstacle.or_else(|| self.coverage.never_checked());
        let lack = match self.needed.filter(|_| self.account.passed == 0) {
            Some(needed) => Some(format!("the budget is too short for this system, which needs {needed} or more")),
            None if obstacle.is_some() => obstacle,
            None if 2 * unjudged > counted => Some(format!("{unjudged} of {counted} trials gave no verdict")),
            None if lack_of_time.is_some() => lack_of_time,
            None if faults().count() > 0 && faults().all(|tally| tally.worked == 0) => {
                let has_effect = !self.coverage.unchecked.nemeses.is_empty();
                Some(if has_effect { "no check followed any fault" } else { "no fault took effect" }.to_owned())
            }
            None if self.account.passed == 0 && self.drawn == 0 && self.counts_trials => {
                Some("the trials only measured the system; give it more".to_owned())
            }
            None if self.account.passed == 0 => Some("none of the drawn trials was clean".to_owned()),
            None if self.are_checks_vain() => Some("none of the commands that check has succeeded".to_owned()),
            None => self.coverage.workloads.iter().chain(&self.variants).find_map(|(name, tally)| {
                tally.is_hopeless().then(|| format!("none of the {} trials of {name} gave a verdict", tally.tried))
            }),
        };
        let situations =
            Vec::from_iter(self.coverage.situations.iter().map(|(name, first)| (name.as_str(), first.is_some())));
        let missed = assertions::missed_gate(&situations).filter(|_| self.requires_assertions);
        reasons.extend(missed.map(|missed| (Exit::Gate, Reason::new(missed).with([found]))));
        reasons.extend(lack.map(|lack| (Exit::Nothing, Reason::new(lack))));
        for check in self.gaps.requested_checks().filter(|check| !self.has_judged(check)) {
            let sentence = format!("the check `{check}` was asked for, but judged no trial");
            reasons.push((Exit::Nothing, Reason::new(sentence)));
        }
        let (exit, reason) = reasons.into_iter().rev().max_by_key(|(exit, _)| *exit).expect("there is a first reason");
        (exit, reason.with(self.remarks()))
    }
}

fn command_of(situation: &str) -> Option<&str> {
    if let SituationKind::Command(name) = SituationKind::named(situation) { Some(name) } else { None }
}
