//! How a violation becomes a finding: it is compared with the known ones, saved, shrunk and replayed.

use super::{Search, space::Trial, state::Finding};
use crate::{Failure, commands::carry_out::render, plan, recorded::Recorded, schedule};
use harness::{
    nemesis::{Round, Targets},
    search::{Attempt, Reduction, Suspect},
    store::RunDir,
    test::Test,
};
use std::{fs, path::Path, time::Duration};

/// The share of the machine's time for shrinking, and for replays of missed limits.
pub(super) const SHARE: f64 = 0.35;
/// A candidate is tried only if so many trials of its length fit into the rest of the budget, one after the other.
const LAST_TRIALS: f64 = 2.5;

/// A finding while it is shrunk and replayed.
pub(super) struct Shrinking {
    test: Test,
    reduction: Reduction,
}

impl Search<'_> {
    /// Counts the violations of a run. If one is new, the run is moved to the folder of its finding.
    pub(super) fn note(&mut self, suspects: Vec<Suspect>, run: &Path) -> Result<(), Failure> {
        let mut counted = Vec::new();
        for suspect in suspects {
            let Suspect { signature, symptom, summary, .. } = &suspect;
            let findings = &mut self.state.findings;
            // Until a finding is shrunk, any of its nemeses may be the cause.
            let is_open = |it: &Finding| {
                !it.is_shrunk
                    && !it.is_accepted
                    && it.signature.kind == signature.kind
                    && !it.signature.nemeses.is_disjoint(&signature.nemeses)
            };
            let known = findings.iter().position(|it| it.signature.explains(signature));
            if let Some(position) = known.or_else(|| findings.iter().position(is_open)) {
                let finding = &mut findings[position];
                finding.trials += u64::from(!counted.contains(&finding.number));
                finding.symptoms.insert(symptom.to_string());
                counted.push(finding.number);
            } else if run.exists() {
                self.state.last_number += 1;
                let number = self.state.last_number;
                self.say(&format!("finding {number}: {signature}: {summary}"));
                self.state.findings.push(Finding::new(number, &suspect, self.now_s()));
                counted.push(number);
                self.keep(number, run)?;
                self.begin_shrinking(number, suspect.time)?;
                self.merge(number)?;
            }
        }
        self.save()
    }

    pub(super) fn finding(&mut self, number: u32) -> &mut Finding {
        self.state.findings.iter_mut().find(|finding| finding.number == number).expect("the finding is known")
    }

    fn folder_of(&mut self, number: u32) -> std::path::PathBuf {
        let search = self.folder.clone();
        self.finding(number).folder(&search)
    }

    /// Makes a run that of a finding.
    fn keep(&mut self, number: u32, run: &Path) -> Result<(), Failure> {
        let folder = self.folder_of(number);
        let _absent = fs::remove_dir_all(folder.join("run"));
        fs::create_dir_all(&folder).and_then(|()| fs::rename(run, folder.join("run"))).map_err(Failure::trouble)?;
        self.finding(number).name_command(&folder).map_err(Failure::trouble)
    }

    /// Saves the test of a finding, and lets it be shrunk if it is a violation. The machine's load could cause a missed limit.
    pub(super) fn begin_shrinking(&mut self, number: u32, seen_ns: Option<u64>) -> Result<(), Failure> {
        let (test, round) = recorded(&self.folder_of(number).join("run"), &self.trials_folder())?;
        if !self.finding(number).symptom.is_safety() {
            return self.save_test(number, &test, (&round, 1));
        }
        let reduction = Reduction::new(&round, seen_ns);
        self.save_test(number, &test, (&reduction.best.round, reduction.rounds_to_save()))?;
        self.shrinking.insert(number, Shrinking { test, reduction });
        Ok(())
    }

    fn save_test(&mut self, number: u32, test: &Test, (round, rounds): (&Round, u32)) -> Result<(), Failure> {
        let (file, finding) = (self.folder_of(number).join("test.toml"), self.finding(number));
        (finding.faults, finding.rounds) = (round.faults.len(), rounds);
        let (head, test) = (format!("{}\n{}", finding.signature, finding.summary), trial(test, round, rounds).test);
        let text = schedule::with_settings(&head, &test, (round, rounds)).map_err(Failure::trouble)?;
        fs::write(file, text).map_err(Failure::trouble)
    }

    /// Returns whether shrinking and replays have used up their share of the budget.
    pub(super) fn is_share_spent(&self) -> bool {
        self.refining >= self.budget.mul_f64(SHARE)
    }

    /// Returns the next trial of a finding, if one fits into the rest of the budget.
    pub(super) fn next_attempt(&mut self) -> Option<(u32, Attempt, Trial)> {
        let open = self.state.findings.iter().filter(|finding| !finding.is_accepted);
        let attempts = open.filter_map(|finding| {
            let Shrinking { test, reduction } = self.shrinking.get(&finding.number)?;
            // The replays need their time after the last candidate.
            let has_time =
                |it: &Attempt| self.cost(&trial(test, &it.round, it.rounds).test).mul_f64(LAST_TRIALS) <= self.left();
            let attempt = reduction.next(self.is_share_spent())?;
            let attempt = if has_time(&attempt) { attempt } else { reduction.next(true)? };
            let trial = trial(test, &attempt.round, attempt.rounds);
            (self.cost(&trial.test) <= self.left()).then_some((finding.number, attempt, trial))
        });
        let (number, attempt, trial) = attempts.min_by_key(|(number, ..)| self.shrinking[number].reduction.begun())?;
        self.shrinking.get_mut(&number)?.reduction.begin(&attempt);
        Some((number, attempt, trial))
    }

    /// Notes the violations in a trial of a finding.
    pub(super) fn end_attempt(
        &mut self,
        (number, attempt): (u32, Attempt),
        mut suspects: Vec<Suspect>,
        run: &Path,
    ) -> Result<(), Failure> {
        // The finding may have turned out to be another one meanwhile.
        let Some(mut shrinking) = self.shrinking.remove(&number) else { return self.note(suspects, run) };
        let (reduction, kind) = (&mut shrinking.reduction, self.finding(number).signature.kind.clone());
        let shown = suspects.iter().position(|suspect| suspect.signature.kind == kind);
        let is_replay = attempt.is_replay;
        if let (true, Some(shown)) = (reduction.end(attempt, shown.is_some()), shown) {
            let (Suspect { signature, symptom, summary, .. }, finding) = (suspects.remove(shown), self.finding(number));
            finding.symptoms.insert(symptom.to_string());
            (finding.signature, finding.symptom, finding.summary) = (signature, symptom, summary);
            self.keep(number, run)?;
        }
        let finding = self.finding(number);
        let is_news = !std::mem::replace(&mut finding.is_shrunk, reduction.is_shrunk()) && finding.is_shrunk;
        finding.replays = is_replay.then_some(reduction.replays);
        // A candidate can also show that other nemeses are a cause of their own.
        suspects.retain(
            |Suspect { signature, .. }| {
                if is_replay { signature.kind != kind } else { !finding.signature.explains(signature) }
            },
        );
        if is_news {
            let line = format!("finding {number} is shrunk: {}", finding.signature);
            self.say(&line);
        }
        self.save_test(number, &shrinking.test, (&reduction.best.round, reduction.rounds_to_save()))?;
        self.shrinking.insert(number, shrinking);
        self.merge(number)?;
        self.note(suspects, run)
    }

    /// Joins the findings that this one explains, or that explain it.
    fn merge(&mut self, number: u32) -> Result<(), Failure> {
        for (same, kept) in self.state.join(number) {
            self.say(&format!("finding {} is the same as finding {kept}", same.number));
            self.shrinking.remove(&same.number);
            self.save()?;
            fs::remove_dir_all(same.folder(&self.folder)).map_err(Failure::trouble)?;
        }
        Ok(())
    }

    /// Writes the reports of the findings.
    pub(super) fn conclude(&mut self) -> Result<(), Failure> {
        let runs = self.state.findings.iter().map(|finding| RunDir::new(finding.folder(&self.folder).join("run")));
        runs.filter(|run| !run.report().exists()).for_each(|run| render(&run));
        self.save()
    }
}

/// Returns the trial that has so many rounds, with the settings of this test.
pub(super) fn trial(test: &Test, round: &Round, rounds: u32) -> Trial {
    let (nemesis, time_limit_ms) = (plan::families(&round.faults), (round.length * rounds).as_millis() as u64);
    let test = Test { nemesis, time_limit_ms, fail_fast: true, ..test.clone() };
    Trial { test, faults: round.repeated(rounds), is_bearable: false }
}

/// Returns the test of a run, and its faults.
pub(super) fn recorded(run: &Path, out: &Path) -> Result<(Test, Round), Failure> {
    let recorded = Recorded::read(run, Some(out)).map_err(Failure::trouble)?;
    let faults = recorded.plan(Targets::Anew).map_err(Failure::trouble)?;
    let length = Duration::from_millis(recorded.test.time_limit_ms);
    Ok((recorded.test, Round { faults, length }))
}
