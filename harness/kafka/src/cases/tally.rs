//! The results of all cases of a run: its findings, and all that they leave open.

use super::{
    alarm::Alarm,
    case::{Case, Scenario, name_of},
    finding::{Failed, Finding, Group, gather},
    scene::Report,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Instant,
};
use whitewater_engine::system::Audit;
use whitewater_model::{
    checker::Situation,
    store::RunDir,
    verdict::{Gap, GapKind, INTEGRITY, Weight},
    words::{count, plural},
};

#[derive(Default)]
pub struct Tally {
    pub library: String,
    /// Whether a nemesis may have disturbed the cases. Only violations count then.
    pub has_faults: bool,
    /// The numbers of the judged cases.
    judged: BTreeMap<Scenario, u64>,
    /// The cases whose faults have hit no request.
    missed: u64,
    /// For each scenario, the number of the cases that were not judged in full, and the first reason.
    spoiled: BTreeMap<Scenario, (u64, String)>,
    /// The cases that had not ended in time.
    pub unfinished: u64,
    /// The numbers of the cases that have not begun: those up to the first rank, and all.
    pub left: Option<[u64; 2]>,
    /// The controls whose faults were not tried, because they have not reached their ends.
    pub failed_controls: BTreeSet<Case>,
    /// The reasons why scenarios or habits were left out.
    pub omissions: Vec<String>,
    /// The reason why no further case can run.
    pub obstacle: Option<String>,
    violations: Vec<Group>,
    /// The smallest case of each group of violations.
    findings: BTreeMap<usize, Finding>,
    /// The failures that depend on time.
    pub suspects: Vec<Group>,
    /// For each group of those that has run alone: its failure there, if it had one.
    repeats: BTreeMap<usize, Option<Finding>>,
    /// The number of the stalls and errors that were not judged, because a nemesis was active.
    excused: u64,
}

impl Tally {
    pub fn judged(&self) -> u64 {
        self.judged.values().sum()
    }

    pub fn add(&mut self, run: &RunDir, report: &Report) {
        match (&report.doubt, report.has_missed) {
            (Some(reason), _) if report.alarms.is_empty() => {
                self.spoiled.entry(report.case.scenario).or_insert((0, reason.clone())).0 += 1
            }
            (_, true) => self.missed += 1,
            _ => *self.judged.entry(report.case.scenario).or_default() += 1,
        }
        for alarm in &report.alarms {
            if !alarm.symptom.depends_on_time() {
                self.add_violation(run, report, alarm);
            } else if self.has_faults {
                self.excused += 1;
            } else {
                gather(&mut self.suspects, Failed { case: report.case.clone(), alarm: alarm.clone() });
            }
        }
    }

    pub fn add_violation(&mut self, run: &RunDir, report: &Report, alarm: &Alarm) {
        let group = gather(&mut self.violations, Failed { case: report.case.clone(), alarm: alarm.clone() });
        if self.findings.get(&group).is_none_or(|known| report.case.size() < known.failed.case.size()) {
            self.findings.insert(group, Finding::new(run, report, alarm));
        }
    }

    /// Adds the suspects to a violation that has the same fault as each of them. They then need no repeat.
    pub fn explain_suspects(&mut self) {
        assert!(self.repeats.is_empty(), "they refer to the positions of the suspects");
        for group in std::mem::take(&mut self.suspects) {
            let explains = |cause: &&mut Group| {
                group.members().iter().all(|failed| cause.members().iter().any(|it| it.has_fault_of(failed)))
            };
            match self.violations.iter_mut().find(explains) {
                Some(cause) => group.into_members().into_iter().for_each(|failed| cause.add(failed)),
                None => self.suspects.push(group),
            }
        }
    }

    /// Notes the failure that a group of suspects has shown alone, or that it has shown none.
    pub fn add_repeat(&mut self, group: usize, finding: Option<Finding>) {
        self.repeats.insert(group, finding);
    }

    pub fn add_to(&self, audit: &mut Audit, node: &str, start: Instant) {
        let violations = self.findings.iter().map(|(group, finding)| (finding, &self.violations[*group]));
        let repeats = self.repeats.iter().filter_map(|(group, it)| Some((it.as_ref()?, &self.suspects[*group])));
        for (finding, group) in violations.chain(repeats) {
            let mut damage = finding.damage(&self.library, node, start, group.members());
            // A case that has met the faults of the nemesis may not fail by itself.
            damage.constructs.take_if(|_| self.has_faults);
            if !audit.damage.iter().any(|it| (it.property, &it.constructs) == (damage.property, &damage.constructs)) {
                audit.damage.push(damage);
            }
        }
        for (scenario, count) in &self.judged {
            let (name, summary) = (format!("small case: {}", name_of(scenario)), scenario.words().to_owned());
            audit.situations.push(Situation { name, summary, count: *count });
        }
        let undecided = |it| Gap::new(GapKind::Undecided { checker: INTEGRITY.to_owned() }, Weight::Unknown, it);
        audit.gaps.extend(self.doubts().into_iter().map(undecided));
        audit.gaps.extend(self.lack().map(|sentence| Gap::remark(GapKind::Operations, sentence, !self.has_faults)));
        audit.gaps.extend(self.notes().into_iter().map(|sentence| Gap::remark(GapKind::Operations, sentence, false)));
    }

    fn doubts(&self) -> Vec<String> {
        let mut doubts =
            Vec::from_iter(self.obstacle.iter().map(|reason| format!("the small cases have stopped: {reason}")));
        let open = Vec::from_iter((0..self.suspects.len()).filter(|group| !self.repeats.contains_key(group)));
        if let Some(first) = open.first() {
            let Failed { case, alarm } = &self.suspects[*first].members()[0];
            let failures = plural(open.len() as u64, "failure", "failures");
            doubts.push(format!("{failures} of small cases could not be repeated alone, such as {case}: {alarm}"));
        }
        doubts
    }

    /// Returns why the cases prove nothing.
    fn lack(&self) -> Option<String> {
        let judged = self.judged();
        let mut spoiled = self.spoiled.iter();
        match spoiled.find(|(scenario, (spoiled, _))| self.judged.get(scenario).is_none_or(|judged| judged < spoiled)) {
            Some((scenario, (_, reason))) => {
                Some(format!("most small cases of `{}` were not judged: {reason}", name_of(scenario)))
            }
            _ if judged == 0 && self.missed > 0 => Some("the fault of each small case has hit no request".to_owned()),
            _ if judged == 0 && self.obstacle.is_none() => Some("no small case has ended in time".to_owned()),
            _ => None,
        }
    }

    fn notes(&self) -> Vec<String> {
        let cases = |number: u64| plural(number, "small case", "small cases");
        let mut notes = self.omissions.clone();
        if let Some([first, all]) = self.left.filter(|[_, all]| *all > 0) {
            let (judged, library) = (cases(self.judged()), &self.library);
            let of_first =
                if first > 0 { format!(", {} of them of the first rank", count(first)) } else { String::new() };
            notes.push(format!("{judged} of {library} ran, and {} are left{of_first}", count(all)));
        }
        if self.unfinished > 0 {
            notes.push(format!("{} had not ended with the run, and had no verdict", cases(self.unfinished)));
        }
        if let Some(first) = self.failed_controls.iter().min_by_key(|case| case.size()) {
            let controls = plural(self.failed_controls.len() as u64, "control", "controls");
            notes.push(format!("{controls} did not reach the end, and so got no faults; the first is {first}"));
        }
        notes.extend((self.missed > 0).then(|| format!("in {}, the fault hit no request", cases(self.missed))));
        if let Some((_, reason)) = self.spoiled.values().next() {
            let number = self.spoiled.values().map(|(number, _)| number).sum();
            notes.push(format!("{} had no verdict; in one, {reason}", cases(number)));
        }
        let mut vanished = self.repeats.iter().filter(|(_, finding)| finding.is_none());
        if let Some((group, _)) = vanished.next() {
            let Failed { case, alarm } = &self.suspects[*group].members()[0];
            let failures = plural(1 + vanished.count() as u64, "failure", "failures");
            notes.push(format!("{failures} of small cases did not repeat alone, such as {case}: {alarm}"));
        }
        if self.excused > 0 {
            notes.push(format!("{} stalled or failed under the nemesis, which is not judged", cases(self.excused)));
        }
        notes
    }
}

#[cfg(test)]
mod tests {
    use super::{
        super::alarm::{Goal, Symptom},
        *,
    };

    fn report(scenario: Scenario, alarms: Vec<Alarm>, doubt: Option<&str>) -> Report {
        let (last_places, trace, events) = Default::default();
        let (case, doubt) = (Case::control(scenario, &[]), doubt.map(str::to_owned));
        Report { case, has_missed: false, alarms, doubt, last_places, trace, events, has_left_client: false }
    }

    #[test]
    fn the_cases_of_one_scenario_do_not_stand_for_those_of_another() {
        let (mut tally, run) = (Tally::default(), RunDir::new("unused"));
        (0..5).for_each(|_| tally.add(&run, &report(Scenario::Produce, Vec::new(), None)));
        tally.add(&run, &report(Scenario::Read, Vec::new(), Some("a step is malformed")));
        assert_eq!(tally.lack().unwrap(), "most small cases of `read` were not judged: a step is malformed");
        tally.add(&run, &report(Scenario::Read, Vec::new(), None));
        assert_eq!(tally.lack(), None);
    }

    #[test]
    fn a_stall_stays_undecided_until_it_has_run_alone() {
        let (mut tally, stall) = (Tally::default(), Alarm::new(Symptom::Stall(Goal::Send), ""));
        tally.add(&RunDir::new("unused"), &report(Scenario::Produce, vec![stall], None));
        tally.unfinished = 2;
        assert!(tally.doubts()[0].starts_with("1 failure of small cases could not be repeated alone"));
        tally.add_repeat(0, None);
        assert_eq!(tally.doubts(), [""; 0]);
        assert!(
            tally.notes()[0].starts_with("2 small cases had not ended") && tally.notes()[1].contains("did not repeat")
        );
    }
}
