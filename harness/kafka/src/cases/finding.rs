//! Gathers the failed cases of one bug, and writes the smallest one down.

use super::{
    alarm::{Alarm, Symptom},
    case::Case,
    scene::Report,
};
use std::{cmp::Reverse, collections::BTreeSet, fs, io, time::Instant};
use whitewater_engine::system::{Damage, Excuse};
use whitewater_model::{
    mask::masked,
    store::{CASE_EXTENSION, RunDir},
    verdict::Identity,
    words::plural,
};

/// The number of the other cases of a finding that its explanation names.
const OTHERS_SHOWN: usize = 6;
const TRACE_EXTENSION: &str = "txt";
const HISTORY_EXTENSION: &str = "jsonl";

#[derive(Clone)]
pub struct Failed {
    pub case: Case,
    pub alarm: Alarm,
}

impl Failed {
    /// Returns whether both have one harm at one kind of request.
    fn has_fault_of(&self, other: &Failed) -> bool {
        let faults = self.case.fault.as_ref().zip(other.case.fault.as_ref());
        faults.is_some_and(|(one, other)| one.place.api() == other.place.api() && one.harm.kind() == other.harm.kind())
    }

    /// Returns whether both have one symptom, and also one last error, one call that hangs, or one target of their faults. A failure
    /// without a fault also stands for the same one with a fault, unless a busy machine is a likely cause.
    fn is_like(&self, other: &Failed) -> bool {
        let [symptom, others] = [self, other].map(|failed| failed.alarm.symptom);
        let is_alike = symptom.is_like(others) && self.case.scenario == other.case.scenario;
        let has_same_error = symptom.is_standstill()
            && !self.alarm.detail.is_empty()
            && masked(&self.alarm.detail) == masked(&other.alarm.detail);
        let has_same_sign = symptom == others && (has_same_error || matches!(symptom, Symptom::Hang(_)));
        let includes = |small: &Case, large: &Case| {
            small.fault.is_none()
                && small.habits.is_subset(&large.habits)
                && (large.fault.is_none() || !symptom.is_standstill())
        };
        let has_same_place = match (&self.case.fault, &other.case.fault) {
            (Some(one), Some(another)) => {
                one.place.api() == another.place.api()
                    || one.harm.hits_all_requests() && another.harm.hits_all_requests()
            }
            _ => includes(&self.case, &other.case) || includes(&other.case, &self.case),
        };
        has_same_sign || is_alike && has_same_place
    }

    /// Returns whether it may be another effect of the other's cause. A stall does not explain a violation, and nothing
    /// excuses a call that ignores its timeout.
    fn may_follow(&self, other: &Failed) -> bool {
        let [symptom, others] = [self, other].map(|failed| failed.alarm.symptom);
        self.has_fault_of(other)
            && (self.case.scenario == other.case.scenario || symptom == others)
            && (symptom.depends_on_time() || !others.depends_on_time())
            && !matches!(symptom, Symptom::Hang(_))
    }

    pub fn identity(&self) -> Identity {
        Identity::of_case(self.alarm.symptom.property(), &self.case.constructs())
    }
}

/// The failed cases of one bug.
pub struct Group {
    pub members: Vec<Failed>,
    /// The members that draw further ones into it, from the smallest on. One that has joined only by its fault could draw in
    /// all cases of another bug.
    anchors: Vec<Failed>,
}

impl Group {
    pub fn of(failed: Failed) -> Group {
        Group { members: vec![failed.clone()], anchors: vec![failed] }
    }

    pub fn smallest(&self) -> &Failed {
        &self.anchors[0]
    }

    /// A bug that needs no fault shows under any, so it explains no other failure under one of them.
    pub fn explains(&self, failed: &Failed) -> bool {
        self.smallest().case.fault.is_some() && self.anchors.iter().any(|cause| failed.may_follow(cause))
    }

    pub fn has_place_for(&self, failed: &Failed) -> bool {
        self.members.iter().any(|known| known.is_like(failed) || failed.may_follow(known))
    }

    /// Returns so many cases, from the smallest to the largest, because a busy machine may have caused some. One kind of fault
    /// may show a bug always, and another one only by a race. So up to as many cases follow, one for each further kind, with
    /// the most frequent kind first. A case that has failed twice is the least likely to have failed by chance, and comes last.
    pub fn sample(&self, count: usize) -> Vec<Case> {
        let cases = Vec::from_iter(self.anchors.iter().map(|anchor| &anchor.case));
        let harm = |case: &Case| case.fault.as_ref().map(|fault| fault.harm.kind());
        let mut sample = Vec::from_iter((0..count).map(|position| cases[position * cases.len() / count].clone()));
        let mut by_frequency = cases.clone();
        by_frequency.sort_by_cached_key(|case| Reverse(cases.iter().filter(|it| harm(it) == harm(case)).count()));
        for case in by_frequency {
            if sample.len() < 2 * count && sample.iter().all(|known| harm(known) != harm(case)) {
                sample.push(case.clone());
            }
        }
        let twice = cases.chunk_by(|one, other| one == other).filter(|runs| runs.len() > 1).map(|runs| runs[0]);
        let further = Vec::from_iter(twice.filter(|case| !sample.contains(case)).take(count).cloned());
        [sample, further].concat()
    }
}

/// Returns a group for each bug. The smallest cases found the groups, so the order in which the cases have run does not matter.
pub fn gather(mut failures: Vec<Failed>) -> Vec<Group> {
    failures.sort_by(|one, other| one.case.size().cmp(&other.case.size()));
    let mut groups = Vec::<Group>::new();
    for failed in failures {
        let alike = groups.iter().position(|group| group.anchors.iter().any(|anchor| failed.is_like(anchor)));
        match (alike, groups.iter().position(|group| group.explains(&failed))) {
            (Some(position), _) => {
                groups[position].anchors.push(failed.clone());
                groups[position].members.push(failed);
            }
            (None, Some(position)) => groups[position].members.push(failed),
            (None, None) => groups.push(Group::of(failed)),
        }
    }
    groups
}

/// A failure that counts.
pub struct Finding {
    pub failed: Failed,
    /// The fault and the errors in its trace.
    excerpt: Vec<String>,
    /// The paths of its trace and its history within the run's folder, or the reason why they are missing.
    files: Result<[String; 2], String>,
    found: Instant,
}

impl Finding {
    /// Saves the files of a failed case.
    pub fn new(run: &RunDir, report: &Report, alarm: &Alarm) -> Finding {
        let failed = Failed { case: report.case.clone(), alarm: alarm.clone() };
        let identity = failed.identity();
        let save = |extension: &str, text: String| {
            let file = identity.case_file(run, extension).expect("it is the identity of a case");
            fs::create_dir_all(run.cases()).and_then(|()| fs::write(&file, text))?;
            io::Result::Ok(file.strip_prefix(run.path()).unwrap_or(&file).display().to_string())
        };
        let lines = report.events.iter().map(|event| serde_json::to_string(event).expect("it has only JSON") + "\n");
        let files = save(CASE_EXTENSION, failed.case.text())
            .and_then(|_| Ok([save(TRACE_EXTENSION, report.trace.text())?, save(HISTORY_EXTENSION, lines.collect())?]));
        Finding {
            failed,
            excerpt: report.trace.excerpt(),
            files: files.map_err(|error| error.to_string()),
            found: Instant::now(),
        }
    }

    /// `others` are the failed cases of its group, which may include its own. `start` is that of the workload.
    pub fn damage(&self, library: &str, has_nemesis: bool, node: &str, start: Instant, others: &[Failed]) -> Damage {
        let Failed { case, alarm } = &self.failed;
        let name = |case: &Case| match case.fault {
            None if has_nemesis => case.application(),
            _ => case.to_string(),
        };
        let mut explanation = vec![format!("In the scenario, {}.", case.scenario.words())];
        explanation.extend(case.fault.iter().map(|it| format!("The fault hits {}: {}.", it.place, it.harm)));
        explanation.extend(self.excerpt.iter().chain(&alarm.proof).cloned());
        if alarm.symptom.depends_on_time() {
            explanation.push("This is a repeat, in a new process and on idle CPUs.".to_owned());
        }
        explanation.extend(list_others(case, others, name));
        explanation.push(match &self.files {
            Ok([trace, history]) => format!("The run's folder has all calls in {trace}, and the history in {history}."),
            Err(error) => format!("The files of the case could not be saved: {error}."),
        });
        Damage {
            property: alarm.symptom.property(),
            excuse: Excuse::LostCommits,
            node: node.to_owned(),
            time: self.found.saturating_duration_since(start).as_nanos() as u64,
            summary: format!("{library}, {}: {alarm}", name(case)),
            explanation,
            // A case that has met the faults of the nemesis may not fail by itself.
            constructs: (!has_nemesis).then(|| case.constructs()),
        }
    }
}

fn list_others(case: &Case, others: &[Failed], name: impl Fn(&Case) -> String) -> Option<String> {
    let mut others = Vec::from_iter(others.iter().filter(|other| other.case != *case));
    // The list is cut, so the first case of each property comes first.
    let mut properties = BTreeSet::new();
    others.sort_by_cached_key(|other| !properties.insert(other.alarm.symptom.property()));
    let mut names = Vec::new();
    for other in &others {
        let code = other.case.fault.as_ref().and_then(|fault| fault.harm.code());
        let code = code.map(|code| format!(" with {code}")).unwrap_or_default();
        let name = format!("{}{code} ({})", name(&other.case), other.alarm.symptom.property());
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let more = if names.len() > OTHERS_SHOWN { "; and others" } else { "" };
    names.truncate(OTHERS_SHOWN);
    let count = plural(others.len() as u64, "similar failure is", "similar failures are");
    (!others.is_empty())
        .then(|| format!("{count} taken for the same bug, without a proof: {}{more}.", names.join("; ")))
}

#[cfg(test)]
mod tests {
    use super::{
        super::{
            alarm::Goal,
            case::{Habit, Scenario},
            fault::{Fault, Harm, Phase, Place, Role},
        },
        *,
    };

    fn failed(request: &str, harm: Harm, symptom: Symptom, detail: &str) -> Failed {
        let place = Place { number: 1, role: Role::Producer, phase: Phase::Start, request: request.to_owned() };
        let case = Case { fault: Some(Fault { harm, place }), ..Case::control(Scenario::Transact, &[]) };
        Failed { case, alarm: Alarm::new(symptom, detail) }
    }

    /// Returns the details of the members of each group.
    fn grouped(failures: &[Failed]) -> Vec<String> {
        let details = |group: Group| BTreeSet::from_iter(group.members.into_iter().map(|it| it.alarm.detail));
        let groups = gather(failures.to_vec()).into_iter().map(|group| Vec::from_iter(details(group)).join(" "));
        Vec::from_iter(BTreeSet::from_iter(groups))
    }

    #[test]
    fn failures_are_one_bug_only_if_they_have_much_in_common() {
        let (late, stall) = (Harm::LateRequest { steps: 1 }, Symptom::Stall(Goal::Commit));
        let failures = [
            failed("EndTxn commit", late.clone(), Symptom::Violation("G1a"), "a"),
            failed("EndTxn abort", late.clone(), Symptom::Violation("Torn Transaction"), "b"),
            failed("InitProducerId transactional", late.clone(), Symptom::Violation("Lost Message"), "c"),
            failed("AddPartitionsToTxn", Harm::ResetAfter, stall, "timed out after 3 s"),
            failed("Produce", Harm::SlowReply, stall, "timed out after 4 s"),
            failed("Metadata", Harm::Kill, stall, "d"),
            failed("FindCoordinator transaction", Harm::Pause, stall, "e"),
            failed("EndTxn abort", late, Symptom::Hang("commit"), "f"),
            failed("Metadata", Harm::ResetAfter, Symptom::Hang("commit"), "g"),
        ];
        assert_eq!(grouped(&failures), ["a b", "c", "d e", "f g", "timed out after 3 s timed out after 4 s"]);
    }

    #[test]
    fn similar_failures_are_named_with_their_error_codes() {
        let refused = |code: &str| {
            failed("Produce", Harm::CodeBefore { code: code.to_owned() }, Symptom::Violation("Lost Message"), "")
        };
        let failures = [refused("MESSAGE_TOO_LARGE"), refused("NOT_ENOUGH_REPLICAS")];
        let list = list_others(&failures[0].case, &failures, Case::to_string).unwrap();
        assert!(
            list.ends_with(": transact, code-before at Produce with NOT_ENOUGH_REPLICAS (Lost Message)."),
            "{list}"
        );
    }

    #[test]
    fn a_finding_under_a_nemesis_does_not_say_that_it_needs_no_fault() {
        let alarm = Alarm::new(Symptom::Violation("Lost Message"), "");
        let failed = Failed { case: Case::control(Scenario::Produce, &[]), alarm };
        let finding = Finding { failed, excerpt: Vec::new(), files: Ok(Default::default()), found: Instant::now() };
        for has_nemesis in [false, true] {
            let damage = finding.damage("library", has_nemesis, "n1", finding.found, &[]);
            assert_eq!(damage.summary.contains("no fault"), !has_nemesis);
            assert_eq!(damage.constructs.is_some(), !has_nemesis);
        }
    }

    #[test]
    fn a_group_is_repeated_with_each_of_its_frequent_faults() {
        let harms = [Harm::ResetAfter, Harm::SlowReply, Harm::Pause, Harm::Pause];
        let groups = gather(harms.map(|harm| failed("Produce", harm, Symptom::Stall(Goal::Send), "")).into());
        let sample = |count| Vec::from_iter(groups[0].sample(count).into_iter().map(|it| it.fault.unwrap().harm));
        assert_eq!(sample(1), [Harm::ResetAfter, Harm::Pause]);
        assert_eq!(sample(2), [Harm::ResetAfter, Harm::Pause, Harm::SlowReply]);
    }

    #[test]
    fn a_case_that_has_failed_twice_is_repeated_also_among_those_that_a_busy_machine_has_failed() {
        let stalled = |habits: &[Habit]| Failed {
            case: Case::control(Scenario::Consume, habits),
            alarm: Alarm::new(Symptom::Stall(Goal::Consume(Role::First)), ""),
        };
        let (twice, others) = (stalled(&[Habit::ShortPolls]), [stalled(&[]), stalled(&[Habit::ManualCommits])]);
        let groups = gather(vec![twice.clone(), others[0].clone(), others[1].clone(), twice.clone()]);
        assert_eq!(groups[0].sample(1), [others[0].case.clone(), twice.case]);
    }

    #[test]
    fn a_violation_without_a_fault_stands_for_those_that_were_seen_before_it() {
        let lost = Symptom::Violation("Lost Message");
        let mut failures = vec![failed("Produce", Harm::Lag, lost, "a"), failed("Metadata", Harm::Lag, lost, "b")];
        assert_eq!(grouped(&failures), ["a", "b"]);
        failures.push(Failed { case: Case::control(Scenario::Transact, &[]), alarm: Alarm::new(lost, "c") });
        assert_eq!(grouped(&failures), ["a b c"]);
        failures.push(failed("Produce", Harm::Lag, Symptom::Violation("G1a"), "d"));
        assert_eq!(grouped(&failures), ["a b c", "d"]);
    }
}
