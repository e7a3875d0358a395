//! How a violation becomes a finding: it is compared with the known ones, saved, replayed and shrunk.

use super::{Search, state::Finding};
use crate::{
    Failure,
    cli::ShrinkOptions,
    commands::{carry_out::render, shrink},
    config::Span,
    interrupt::is_interrupted,
    plan,
    recorded::Recorded,
    schedule,
};
use harness::{
    nemesis::{PlannedFault, Targets},
    search::Suspect,
    series::{Keep, Proposal},
    shell::quote,
    shrink::Symptom,
    statistics::Rate,
    store::{RunDir, replace_json},
    test::Test,
};
use reports::text::from_here;
use serde_json::Value;
use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

/// The share of the budget for replays and for shrinking.
const SHARE: f64 = 0.35;
/// The number of replays in which a missed limit has to come back, each with no other trial beside it.
const ALONE: u32 = 2;
/// The factor by which these replays wait longer for the cluster to recover.
const MORE_RECOVERY: u64 = 3;
/// The least and the greatest time for shrinking a finding, in lengths of its trial.
const SHRINK_TRIALS: (u32, u32) = (3, 10);
const SHRINK_MIN: Duration = Duration::from_secs(5);

impl Search<'_> {
    /// Counts the violations of a run. If one is new, the run is moved to the folder of its finding.
    pub(super) fn note(&mut self, suspects: Vec<Suspect>, run: &Path) -> Result<(), Failure> {
        let mut counted = Vec::new();
        for Suspect { signature, symptom, summary } in suspects {
            let findings = &mut self.state.findings;
            let known = findings.iter().position(|it| it.signature.explains(&signature));
            // Until a finding is shrunk, any of its nemeses may be the cause.
            let is_open = |it: &Finding| {
                !it.is_shrunk
                    && it.signature.kind == signature.kind
                    && !it.signature.nemeses.is_disjoint(&signature.nemeses)
            };
            let position = known.or_else(|| findings.iter().position(|it| is_open(it) && !it.is_accepted));
            if let Some(finding) = position.map(|position| &mut findings[position]) {
                finding.trials += u64::from(!counted.contains(&finding.number));
                finding.symptoms.insert(symptom.to_string());
                counted.push(finding.number);
                let is_simpler = signature.nemeses.len() < finding.signature.nemeses.len();
                if known.is_some() || !is_simpler || !run.exists() {
                    continue;
                }
                (finding.signature, finding.symptom, finding.summary, finding.replays) =
                    (signature, symptom, summary, None);
                let number = finding.number;
                self.keep(number, run)?;
            } else if run.exists() {
                self.state.last_number += 1;
                let (number, first_s, symptoms) = (self.state.last_number, self.now_s(), [symptom.to_string()].into());
                self.say(&format!("finding {number}: {signature}: {summary}"));
                let (replays, reproduce, is_shrunk, is_accepted) = (None, String::new(), false, false);
                self.state.findings.push(Finding {
                    number,
                    signature,
                    symptom,
                    symptoms,
                    summary,
                    trials: 1,
                    first_s,
                    replays,
                    is_shrunk,
                    is_accepted,
                    faults: 0,
                    reproduce,
                });
                counted.push(number);
                self.keep(number, run)?;
            }
        }
        self.save()
    }

    fn finding(&mut self, number: u32) -> &mut Finding {
        self.state.findings.iter_mut().find(|finding| finding.number == number).expect("the finding is known")
    }

    /// Makes a run that of a finding, and saves its test.
    fn keep(&mut self, number: u32, run: &Path) -> Result<(), Failure> {
        let folder = self.folder.clone();
        let folder = self.finding(number).folder(&folder);
        let (kept, file) = (folder.join("run"), folder.join("test.toml"));
        let _absent = fs::remove_dir_all(&kept);
        fs::create_dir_all(&folder).and_then(|()| fs::rename(run, &kept)).map_err(Failure::trouble)?;
        let (test, faults) = recorded(&kept, &kept)?;
        let finding = self.finding(number);
        let head = format!("{}\n{}", finding.signature, finding.summary);
        fs::write(&file, schedule::with_settings(&head, &test, &faults).map_err(Failure::trouble)?)
            .map_err(Failure::trouble)?;
        finding.faults = faults.len();
        finding.reproduce =
            format!("{} test --schedule {} --seed {}", plan::start_command(), quote(from_here(&file)), test.seed);
        // The report of the run shows this command, too.
        let (kept, reproduce) = (RunDir::new(kept), finding.reproduce.clone());
        for path in [kept.test(), kept.results()] {
            let mut file: Value = crate::recorded::read(&path).map_err(Failure::trouble)?;
            file["reproduce"] = reproduce.as_str().into();
            replace_json(&path, &file).map_err(Failure::trouble)?;
        }
        Ok(())
    }

    /// Returns the time that is left for replays and for shrinking.
    fn allowance(&self) -> Duration {
        self.budget.mul_f64(SHARE).saturating_sub(self.refining).min(self.left())
    }

    /// Returns a finding that can be shrunk in the time that is left, with the time that it gets.
    pub(super) fn next_to_shrink(&self) -> Option<(u32, Duration)> {
        let is_due =
            |finding: &&Finding| !finding.is_shrunk && !finding.is_accepted && !self.refined.contains(&finding.number);
        let with_time = |finding: &Finding| {
            let (test, _) = recorded(&finding.folder(&self.folder).join("run"), &self.folder).ok()?;
            let (least, most) = SHRINK_TRIALS;
            // Later findings need time, too.
            let time =
                (self.cost(&test) * most).min(self.allowance() / 2).max(self.cost(&test) * least).max(SHRINK_MIN);
            (time <= self.allowance()).then_some((finding.number, time))
        };
        self.state.findings.iter().filter(is_due).find_map(with_time)
    }

    pub(super) fn shrink(&mut self, number: u32, time: Duration) -> Result<(), Failure> {
        let (start, search, jobs) = (Instant::now(), self.folder.clone(), self.series.jobs.unwrap_or(1));
        self.refined.push(number);
        self.say(&format!("finding {number}: shrinking it for up to {} s", time.as_secs()));
        let finding = self.finding(number).clone();
        let options = ShrinkOptions {
            run: finding.folder(&search).join("run"),
            property: Some(finding.symptom.property.clone()),
            budget: Some(Span(time)),
            jobs: Some(if finding.symptom.is_safety() { jobs as u16 } else { 1 }),
            out: Some(self.trials_folder()),
            is_quiet: true,
            ..ShrinkOptions::default()
        };
        match shrink::search(&options)? {
            Ok((shrunk, Some(run))) => {
                let results =
                    Recorded::read(run.path(), None).and_then(|it| it.results().cloned()).map_err(Failure::trouble)?;
                let suspect = Suspect::all(&results).into_iter().find(|suspect| suspect.symptom == shrunk.symptom);
                // Another crash has the same symptom.
                if let Some(suspect) = suspect.filter(|suspect| suspect.signature.kind == finding.signature.kind) {
                    let found = self.finding(number);
                    (found.signature, found.symptom, found.summary) =
                        (suspect.signature, suspect.symptom, suspect.summary);
                    (found.replays, found.is_shrunk) = (Some(shrunk.rate()), true);
                    self.keep(number, run.path())?;
                    self.merge(number)?;
                }
            }
            _ if is_interrupted() => {}
            _ => self.say(&format!("finding {number}: it did not come back in that time")),
        }
        self.refining += start.elapsed();
        self.save()
    }

    /// Joins the findings that a shrunk one explains, or that explain it.
    fn merge(&mut self, number: u32) -> Result<(), Failure> {
        let signature = self.finding(number).signature.clone();
        let simplest = self.state.findings.iter().find(|it| it.is_shrunk && it.signature.explains(&signature));
        let Finding { number: kept, signature, .. } = simplest.expect("a signature explains itself").clone();
        let is_same = |other: &mut Finding| other.number != kept && signature.explains(&other.signature);
        for same in self.state.findings.extract_if(.., is_same).collect::<Vec<_>>() {
            self.say(&format!("finding {}: it is the same as finding {kept}", same.number));
            let finding = self.finding(kept);
            (finding.trials, finding.first_s) = (finding.trials + same.trials, finding.first_s.min(same.first_s));
            finding.symptoms.extend(same.symptoms.clone());
            self.save()?;
            fs::remove_dir_all(same.folder(&self.folder)).map_err(Failure::trouble)?;
        }
        self.say(&format!("finding {kept}: {signature}"));
        Ok(())
    }

    /// Replays the run of a missed limit alone. If the limit is missed each time, that is a finding.
    pub(super) fn confirm(&mut self, suspect: Suspect, run: &Path) -> Result<(), Failure> {
        let (mut test, faults) = recorded(run, &self.trials_folder())?;
        test.recovery_ms *= MORE_RECOVERY;
        let has_time = self.cost(&test) * ALONE <= self.allowance();
        let mut shown = 0;
        while has_time && shown < ALONE && self.replay((test.clone(), faults.clone()), &suspect.symptom, 1)?.shown == 1
        {
            shown += 1;
        }
        if shown < ALONE {
            self.state.unconfirmed += 1;
            return Ok(());
        }
        let known = self.state.last_number;
        self.note(vec![suspect], run)?;
        self.state
            .findings
            .iter_mut()
            .filter(|it| it.number > known)
            .for_each(|it| it.replays = Some(Rate { shown, trials: ALONE }));
        Ok(())
    }

    /// Returns the time that replays of all findings without any would take.
    pub(super) fn time_for_replays(&self) -> Duration {
        let unreplayed = self.state.findings.iter().filter(|it| it.replays.is_none() && !it.is_accepted);
        let tests =
            unreplayed.filter_map(|finding| recorded(&finding.folder(&self.folder).join("run"), &self.folder).ok());
        tests.map(|(test, _)| self.cost(&test)).sum()
    }

    /// Replays each finding that was not shrunk, as far as the budget allows, and writes the reports.
    pub(super) fn conclude(&mut self) -> Result<(), Failure> {
        for finding in self.state.findings.clone() {
            let run = finding.folder(&self.folder).join("run");
            let (test, faults) = recorded(&run, &self.trials_folder())?;
            if finding.replays.is_none() && !finding.is_accepted && !self.is_over() {
                let rate = self.replay((test, faults), &finding.symptom, self.series.jobs.unwrap_or(1))?;
                self.finding(finding.number).replays = (rate.trials > 0).then_some(rate);
            }
            if !RunDir::new(&run).report().exists() {
                render(&RunDir::new(run));
            }
        }
        self.save()
    }

    fn replay(&mut self, plan: (Test, Vec<PlannedFault>), symptom: &Symptom, times: usize) -> Result<Rate, Failure> {
        let (start, wanted) = (Instant::now(), symptom.clone());
        (self.series.keep, self.series.wanted) = (Keep::Nothing, Box::new(move |symptom: &Symptom| *symptom == wanted));
        let outcomes =
            self.series.run_all(vec![Proposal::new("replay", plan); times], &mut |_| Ok::<(), Failure>(()))?;
        self.refining += start.elapsed();
        let shown = outcomes.iter().filter(|outcome| outcome.symptom.is_some()).count() as u32;
        Ok(if is_interrupted() { Rate::default() } else { Rate { shown, trials: outcomes.len() as u32 } })
    }
}

/// Returns the test of a run, and its faults.
fn recorded(run: &Path, out: &Path) -> Result<(Test, Vec<PlannedFault>), Failure> {
    let recorded = Recorded::read(run, Some(out)).map_err(Failure::trouble)?;
    let faults = recorded.plan(Targets::Anew).map_err(Failure::trouble)?;
    Ok((recorded.test, faults))
}
