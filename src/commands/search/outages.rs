//! How a missed limit becomes a finding. A busy machine can cause one, so it has to come back: once beside other trials,
//! and then alone.

use super::{
    Search,
    findings::{SHARE, recorded, trial},
    space::Trial,
};
use crate::{Failure, interrupt::is_interrupted};
use harness::{
    nemesis::Round,
    search::{Suspect, episode_at},
    series::{Keep, Proposal},
    shrink::Symptom,
    statistics::Rate,
    test::Test,
};
use std::{
    fs,
    path::{Path, PathBuf},
    time::Instant,
};

/// The number of replays in which a missed limit has to come back, each with no other trial beside it.
const ALONE: u32 = 2;
/// The factor by which replays wait longer for the cluster to recover.
const MORE_RECOVERY: u64 = 3;
/// The greatest number of missed limits that wait for their first replay.
const DOUBTS_MAX: usize = 4;

/// A missed limit that has not come back yet.
pub(super) struct Doubt {
    symptom: Symptom,
    test: Test,
    /// The faults to try, the next ones last: those of the whole trial, and those around the outage.
    rounds: Vec<Round>,
}

/// A missed limit that has come back beside other trials.
pub(super) struct Outage {
    suspect: Suspect,
    run: PathBuf,
    is_shrunk: bool,
}

impl Search<'_> {
    /// Notes the missed limits of a trial.
    pub(super) fn doubt(&mut self, suspects: Vec<Suspect>, run: &Path) -> Result<(), Failure> {
        let Some(Suspect { symptom, time, .. }) = suspects.iter().find(|suspect| !self.is_known(suspect)).cloned()
        else {
            return self.note(suspects, run);
        };
        let (mut test, whole) = recorded(run, &self.trials_folder())?;
        test.recovery_ms *= MORE_RECOVERY;
        let episode = time.map(|time| episode_at(&whole, time)).filter(|it| it.faults.len() < whole.faults.len());
        match self.doubts.len() < DOUBTS_MAX {
            true => self.doubts.push(Doubt { symptom, test, rounds: [whole].into_iter().chain(episode).collect() }),
            false => self.state.unconfirmed += 1,
        }
        Ok(())
    }

    fn is_known(&self, suspect: &Suspect) -> bool {
        self.state.findings.iter().any(|finding| finding.signature.explains(&suspect.signature))
    }

    /// Returns the next replay of a missed limit, if there is time for it and for those alone.
    pub(super) fn next_doubt(&mut self) -> Option<(Doubt, Trial)> {
        let mut doubt = self.doubts.pop()?;
        let trial = trial(&doubt.test, &doubt.rounds.pop()?, 1);
        let has_time = !self.is_share_spent() && self.cost(&trial.test) * (1 + ALONE) <= self.left();
        self.state.unconfirmed += u64::from(!has_time);
        has_time.then_some((doubt, trial))
    }

    /// Notes the missed limits in such a replay. The run is moved if it is still needed.
    pub(super) fn end_doubt(&mut self, doubt: Doubt, suspects: Vec<Suspect>, run: &Path) -> Result<(), Failure> {
        match suspects.into_iter().find(|suspect| suspect.symptom == doubt.symptom) {
            Some(suspect) => {
                let kept = run.with_extension("outage");
                fs::rename(run, &kept).map_err(Failure::trouble)?;
                self.outages.push(Outage { suspect, run: kept, is_shrunk: !doubt.rounds.is_empty() });
            }
            None if doubt.rounds.is_empty() => self.state.unconfirmed += 1,
            None => self.doubts.push(doubt),
        }
        Ok(())
    }

    /// Replays a missed limit alone. If the limit is missed each time, that is a finding.
    pub(super) fn confirm(&mut self, Outage { suspect, run, is_shrunk }: Outage) -> Result<(), Failure> {
        let (test, round) = recorded(&run, &self.trials_folder())?;
        let allowance = self.budget.mul_f64(SHARE).saturating_sub(self.refining).min(self.left());
        let (has_time, is_known) = (self.cost(&test) * ALONE <= allowance, self.is_known(&suspect));
        let mut shown = 0;
        while has_time && !is_known && shown < ALONE && self.shows_alone(&test, &round, &suspect.symptom)? {
            shown += 1;
        }
        if is_known || shown == ALONE {
            let last = self.state.last_number;
            self.note(vec![suspect], &run)?;
            for finding in self.state.findings.iter_mut().filter(|finding| finding.number > last) {
                finding.replays = Some(Rate { shown, trials: ALONE });
                finding.is_shrunk = is_shrunk || finding.signature.nemeses.len() <= 1;
            }
        } else {
            self.state.unconfirmed += 1;
        }
        let _moved = fs::remove_dir_all(run);
        self.save()
    }

    fn shows_alone(&mut self, test: &Test, round: &Round, symptom: &Symptom) -> Result<bool, Failure> {
        let (start, wanted) = (Instant::now(), symptom.clone());
        (self.series.keep, self.series.wanted) = (Keep::Nothing, Box::new(move |symptom: &Symptom| *symptom == wanted));
        let replay = Proposal::new("replay", (test.clone(), round.faults.clone()));
        let outcomes = self.series.run_all(vec![replay], &mut |_| Ok::<(), Failure>(()))?;
        self.refining += start.elapsed();
        Ok(!is_interrupted() && outcomes.iter().any(|outcome| outcome.symptom.is_some()))
    }
}
