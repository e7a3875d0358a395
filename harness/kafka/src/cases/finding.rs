//! Gathers the failed cases of one bug, and writes the smallest one down.

use super::{alarm::Alarm, case::Case, scene::Report};
use std::{fs, io, time::Instant};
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
    pub fn has_fault_of(&self, other: &Failed) -> bool {
        let faults = self.case.fault.as_ref().zip(other.case.fault.as_ref());
        faults.is_some_and(|(one, other)| one.place.api() == other.place.api() && one.harm.kind() == other.harm.kind())
    }

    /// Two failures are taken for one bug if they have one fault, one last error, or one symptom at one kind of request. A
    /// failure without a fault also stands for the same one with a fault, unless a busy machine is a likely cause.
    fn is_like(&self, other: &Failed) -> bool {
        let [symptom, others] = [self, other].map(|failed| failed.alarm.symptom);
        if symptom.depends_on_time() != others.depends_on_time() {
            return false;
        }
        let is_alike = symptom.is_like(others) && self.case.scenario == other.case.scenario;
        let has_same_error = symptom.is_standstill()
            && symptom == others
            && !self.alarm.detail.is_empty()
            && masked(&self.alarm.detail) == masked(&other.alarm.detail);
        let includes = |small: &Case, large: &Case| {
            small.fault.is_none()
                && small.habits.is_subset(&large.habits)
                && (large.fault.is_none() || !symptom.is_standstill())
        };
        let has_same_place = match (&self.case.fault, &other.case.fault) {
            (Some(one), Some(another)) => one.place.api() == another.place.api(),
            _ => includes(&self.case, &other.case) || includes(&other.case, &self.case),
        };
        self.has_fault_of(other) || has_same_error || is_alike && has_same_place
    }
}

/// The failed cases of one bug.
#[derive(Default)]
pub struct Group(Vec<Failed>);

impl Group {
    pub fn has_place_for(&self, failed: &Failed) -> bool {
        self.0.iter().any(|known| known.is_like(failed))
    }

    /// Keeps the smallest case first.
    pub fn add(&mut self, failed: Failed) {
        let position = self.0.partition_point(|known| known.case.size() <= failed.case.size());
        self.0.insert(position, failed);
    }

    /// Returns so many cases, from the smallest to the largest. A busy machine may have caused some.
    pub fn sample(&self, count: usize) -> Vec<Case> {
        (0..count).map(|position| self.0[position * self.0.len() / count].case.clone()).collect()
    }

    pub fn into_members(self) -> Vec<Failed> {
        self.0
    }

    pub fn members(&self) -> &[Failed] {
        &self.0
    }
}

/// Adds a failed case to the group of its bug.
pub fn gather(groups: &mut Vec<Group>, failed: Failed) -> usize {
    let position = groups.iter().position(|group| group.has_place_for(&failed)).unwrap_or_else(|| {
        groups.push(Group::default());
        groups.len() - 1
    });
    groups[position].add(failed);
    position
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
        let identity = Identity::of_case(alarm.symptom.property(), &failed.case.constructs());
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
    pub fn damage(&self, library: &str, node: &str, start: Instant, others: &[Failed]) -> Damage {
        let Failed { case, alarm } = &self.failed;
        let mut explanation = vec![format!("In the scenario, {}.", case.scenario.words())];
        explanation.extend(case.fault.iter().map(|it| format!("The fault hits {}: {}.", it.place, it.harm)));
        explanation.extend(self.excerpt.iter().chain(&alarm.proof).cloned());
        if alarm.symptom.depends_on_time() {
            explanation.push("This is a repeat, in a new process and on idle CPUs.".to_owned());
        }
        explanation.extend(list_others(case, others));
        explanation.push(match &self.files {
            Ok([trace, history]) => format!("The run's folder has all calls in {trace}, and the history in {history}."),
            Err(error) => format!("The files of the case could not be saved: {error}."),
        });
        Damage {
            property: alarm.symptom.property(),
            excuse: Excuse::LostCommits,
            node: node.to_owned(),
            time: self.found.saturating_duration_since(start).as_nanos() as u64,
            summary: format!("{library}, {case}: {alarm}"),
            explanation,
            constructs: Some(case.constructs()),
        }
    }
}

fn list_others(case: &Case, others: &[Failed]) -> Option<String> {
    let others = Vec::from_iter(others.iter().filter(|other| other.case != *case));
    let mut names = Vec::new();
    for other in &others {
        let name = format!("{} ({})", other.case, other.alarm.symptom.property());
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
            alarm::{Goal, Symptom},
            case::Scenario,
            fault::{Fault, Harm, Phase, Place, Role},
        },
        *,
    };

    fn failed(request: &str, harm: Harm, symptom: Symptom, detail: &str) -> Failed {
        let place = Place { number: 1, role: Role::Producer, phase: Phase::Start, request: request.to_owned() };
        let case = Case { fault: Some(Fault { harm, place }), ..Case::control(Scenario::Transact, &[]) };
        Failed { case, alarm: Alarm::new(symptom, detail) }
    }

    #[test]
    fn failures_are_one_bug_only_if_they_have_much_in_common() {
        let (late, stall) = (Harm::LateRequest { steps: 1 }, Symptom::Stall(Goal::Commit));
        let failures = [
            failed("EndTxn commit", late.clone(), Symptom::Violation("G1a"), ""),
            failed("EndTxn abort", late.clone(), Symptom::Violation("Torn Transaction"), ""),
            failed("InitProducerId transactional", late.clone(), Symptom::Violation("Lost Message"), ""),
            failed("EndTxn commit", late, stall, "timed out after 3 s"),
            failed("Produce", Harm::SlowReply, stall, "timed out after 4 s"),
            failed("AddPartitionsToTxn", Harm::Kill, stall, "fenced"),
        ];
        let mut groups = Vec::new();
        assert_eq!(failures.map(|failed| gather(&mut groups, failed)), [0, 0, 1, 2, 2, 3]);
    }
}
