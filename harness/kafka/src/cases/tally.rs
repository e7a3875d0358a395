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
    verdict::{Gap, GapKind, INTEGRITY, Topic, Weight},
    words::plural,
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
    /// For each anomaly that the checker has allowed, the number of its cases.
    allowed: BTreeMap<String, u64>,
    /// The cases that had not ended in time.
    pub unfinished: u64,
    /// The numbers of the cases that have not begun: those up to the first rank, and all.
    pub left: Option<[u64; 2]>,
    /// The controls whose faults were not tried, because they have not reached their ends.
    pub failed_controls: BTreeSet<Case>,
    /// The scenarios and habits that were left out.
    pub omissions: Vec<Gap>,
    /// The reason why no further case can run.
    pub obstacle: Option<String>,
    violations: Vec<Failed>,
    /// The smallest violation of each identity, whose files are saved.
    findings: Vec<Finding>,
    /// The failures that depend on time, until they are gathered. Those that a violation explains then stay here.
    stalls: Vec<Failed>,
    /// The groups of the other ones.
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
        for anomaly in &report.allowed {
            *self.allowed.entry(anomaly.clone()).or_default() += 1;
        }
        for alarm in &report.alarms {
            if !alarm.symptom.depends_on_time() {
                self.add_violation(run, report, alarm);
            } else if self.has_faults {
                self.excused += 1;
            } else {
                self.stalls.push(Failed { case: report.case.clone(), alarm: alarm.clone() });
            }
        }
    }

    pub fn add_violation(&mut self, run: &RunDir, report: &Report, alarm: &Alarm) {
        let failed = Failed { case: report.case.clone(), alarm: alarm.clone() };
        let identity = failed.identity();
        self.findings
            .retain(|known| known.failed.identity() != identity || known.failed.case.size() <= failed.case.size());
        if self.findings.iter().all(|known| known.failed.identity() != identity) {
            self.findings.push(Finding::new(run, report, alarm));
        }
        self.violations.push(failed);
    }

    /// Returns whether a case without a fault has shown a violation like this one.
    pub fn needs_no_fault(&self, scenario: Scenario, alarm: &Alarm) -> bool {
        let is_control = |case: &Case| case.scenario == scenario && case.fault.is_none() && case.habits.is_empty();
        self.violations.iter().any(|known| is_control(&known.case) && known.alarm.symptom.is_like(alarm.symptom))
    }

    /// Gathers the failures that depend on time. Those that may follow from a violation need no repeat.
    pub fn gather_suspects(&mut self) {
        assert!(self.suspects.is_empty());
        let causes = gather(self.violations.clone());
        let open = self.stalls.extract_if(.., |stall| !causes.iter().any(|cause| cause.explains(stall)));
        self.suspects = gather(open.collect());
    }

    /// Notes the failure that a group of suspects has shown alone, or that it has shown none.
    pub fn add_repeat(&mut self, group: usize, finding: Option<Finding>) {
        self.repeats.insert(group, finding);
    }

    pub fn add_to(&self, audit: &mut Audit, node: &str, start: Instant) {
        let mut groups = gather(self.violations.clone());
        for stall in &self.stalls {
            let cause = groups.iter_mut().find(|group| group.explains(stall));
            cause.into_iter().for_each(|group| group.members.push(stall.clone()));
        }
        let violations = groups.iter().map(|group| {
            let finding = self.findings.iter().find(|it| it.failed.identity() == group.smallest().identity());
            (finding.expect("each identity has one"), group)
        });
        let repeats = self.repeats.iter().filter_map(|(group, it)| Some((it.as_ref()?, &self.suspects[*group])));
        for (finding, group) in violations.chain(repeats) {
            let damage = finding.damage(&self.library, self.has_faults, node, start, &group.members);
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
        audit.gaps.extend(self.notes());
    }

    fn doubts(&self) -> Vec<String> {
        let mut doubts =
            Vec::from_iter(self.obstacle.iter().map(|reason| format!("the small cases have stopped: {reason}")));
        // An interruption leaves the stalls as they are.
        let causes = gather(self.violations.clone());
        let stalls = self.stalls.iter().filter(|stall| !causes.iter().any(|cause| cause.explains(stall)));
        let groups = self.suspects.iter().enumerate().filter(|(group, _)| !self.repeats.contains_key(group));
        let open = Vec::from_iter(groups.map(|(_, group)| group.smallest()).chain(stalls));
        if let Some(Failed { case, alarm }) = open.first() {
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

    fn notes(&self) -> Vec<Gap> {
        let mut notes = self.omissions.clone();
        if let Some([left_of_first_rank, left]) = self.left {
            let topic =
                Topic::CasesLeft { library: self.library.clone(), judged: self.judged(), left, left_of_first_rank };
            notes.push(Gap::skipped(topic, ""));
        }
        if let Some(smallest) = self.failed_controls.iter().min_by_key(|case| case.size()) {
            let controls = self.failed_controls.len() as u64;
            notes.push(Gap::skipped(Topic::FailedControls { controls, smallest: smallest.to_string() }, ""));
        }
        if !self.allowed.is_empty() {
            notes.push(Gap::skipped(Topic::AllowedInCases { anomalies: self.allowed.clone() }, ""));
        }
        if self.missed > 0 {
            notes.push(Gap::skipped(Topic::MissedRequests { cases: self.missed }, ""));
        }
        let cases = self.unfinished + self.spoiled.values().map(|(number, _)| number).sum::<u64>();
        if cases > 0 {
            let detail = match self.spoiled.values().next() {
                Some((_, reason)) => format!("; in one, {reason}"),
                None => ", because the run ended first".to_owned(),
            };
            notes.push(Gap::skipped(Topic::UnjudgedCases { cases }, &detail));
        }
        let mut vanished = self.repeats.iter().filter(|(_, finding)| finding.is_none());
        if let Some((group, _)) = vanished.next() {
            let Failed { case, alarm } = self.suspects[*group].smallest();
            let (failures, example) = (1 + vanished.count() as u64, format!("{case}: {alarm}"));
            notes.push(Gap::skipped(Topic::FailuresNotAlone { failures, example }, ""));
        }
        if self.excused > 0 {
            notes.push(Gap::skipped(Topic::StallsUnderNemesis, &format!(" ({} in all)", self.excused)));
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
        let (allowed, last_places, trace, events) = Default::default();
        let (case, doubt) = (Case::control(scenario, &[]), doubt.map(str::to_owned));
        Report { case, has_missed: false, alarms, doubt, allowed, last_places, trace, events, has_left_client: false }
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
    fn the_verdict_counts_the_cases_with_an_allowed_anomaly() {
        let (mut tally, plain) = (Tally::default(), report(Scenario::Produce, Vec::new(), None));
        let doubled = Report { allowed: ["duplicates".to_owned()].into(), ..plain.clone() };
        [&doubled, &plain, &doubled].into_iter().for_each(|report| tally.add(&RunDir::new("unused"), report));
        assert_eq!(tally.notes()[0].sentence, "the checker allowed these in small cases: duplicates (2 cases)");
    }

    #[test]
    fn a_stall_stays_undecided_until_it_has_run_alone() {
        let (mut tally, stall) = (Tally::default(), Alarm::new(Symptom::Stall(Goal::Send), ""));
        tally.add(&RunDir::new("unused"), &report(Scenario::Produce, vec![stall], None));
        tally.unfinished = 2;
        assert!(tally.doubts()[0].starts_with("1 failure of small cases could not be repeated alone"));
        tally.gather_suspects();
        assert_eq!(tally.doubts().len(), 1);
        tally.add_repeat(0, None);
        assert_eq!(tally.doubts(), [""; 0]);
        // A search keeps only the topics of a trial that has passed.
        let topics = Vec::from_iter(tally.notes().into_iter().map(|gap| gap.kind));
        let example = "produce, no fault: sends keep failing".to_owned();
        let expected = [Topic::UnjudgedCases { cases: 2 }, Topic::FailuresNotAlone { failures: 1, example }];
        assert_eq!(topics, expected.map(|topic| GapKind::Skipped { topic }));
    }
}
