//! Runs the replays with which `explain` finds the lost changes that cause a violation.

use crate::{
    Failure,
    commands::{carry_out::interruptible, replay::with_placeholders_if_exact},
    exit::Exit,
    interrupt::is_interrupted,
};
use harness::{
    cause::{NodeLoss, Replayed, Replayer, investigate},
    checker::Results,
    disk::{FileRecord, Keeping},
    nemesis::{PlannedFault, Targets},
    simulation::{Record, Simulated},
    store::{RunDir, read_json, replace_json},
    test::{SystemFile, Test},
    verdict::{Accusation, Evidence},
    words::plural,
};
use plan::recorded::Recorded;
use std::{
    fs,
    time::{Duration, Instant},
};

pub const BUDGET: Duration = Duration::from_secs(120);

/// A replay starts the programs that the files of the run name, so a stranger's run needs the user's consent.
pub fn check_consent(run: &RunDir, recorded: &Recorded, budget: Option<Duration>) -> Result<(), Failure> {
    let made_on = read_json::<Test>(&run.test()).map_err(Failure::bad_input)?.host;
    let is_at_hand = |file: &SystemFile| fs::read_to_string(&file.path).is_ok_and(|text| text == file.text);
    if budget.is_none() && !(made_on == recorded.test.host && recorded.test.system_file.iter().all(is_at_hand)) {
        return Err(Failure::bad_input(
            "the run is from another machine or another system file; with --budget, replays start its programs here",
        ));
    }
    Ok(())
}

/// Saves the result in the run's folder, and renders the report again.
pub fn find_cause(run: &RunDir, subject: &Accusation, budget: Option<Duration>) -> Result<(), Failure> {
    if budget == Some(Duration::ZERO) {
        return Ok(());
    }
    let earlier = Record::read(run).map_err(Failure::bad_input)?;
    let mut recorded = Recorded::read(run.path(), None).map_err(Failure::bad_input)?;
    check_consent(run, &recorded, budget)?;
    let results = recorded.results().map_err(Failure::bad_input)?.clone();
    let nodes = recorded.test.node_names().into_iter().chain(recorded.test.spare_names());
    let records: Vec<(String, FileRecord)> =
        nodes.filter_map(|node| read_json(&run.node_files(&node)).ok().map(|record| (node, record))).collect();
    let until = subject.time.map_or(u64::MAX, |time| results.epoch + time);
    let losses =
        records.iter().flat_map(|(node, record)| record.losses.iter().map(move |loss| NodeLoss { node, loss }));
    let mut losses = Vec::from_iter(losses.filter(|it| it.loss.time <= until && !it.loss.changes.is_empty()));
    losses.sort_by_key(|it| it.loss.time);
    if losses.is_empty() {
        return Ok(());
    }

    if let Some(project) = recorded.use_project(None).map_err(Failure::bad_input)? {
        eprintln!("{project}");
    }
    let (test, faults) = recorded.again(Targets::Recorded).map_err(Failure::bad_input)?;
    let budget = budget.unwrap_or(BUDGET);
    eprintln!("replaying the run with lost changes kept, for at most {}", harness::span::Span(budget));
    let mut replays = Simulations {
        begun: Instant::now(),
        budget,
        count: 0,
        test: with_placeholders_if_exact(test, &faults, &recorded),
        faults,
        earlier,
        epoch: results.epoch,
        subject,
        original: Evidence::read(run, &results),
    };
    let investigation = investigate(subject, &losses, &mut replays)?;
    replace_json(&run.cause(), &investigation)
        .map_err(|error| Failure::trouble(format!("{}: {error}", run.cause().display())))?;
    crate::commands::carry_out::render(run);
    Ok(())
}

struct Simulations<'a> {
    begun: Instant,
    budget: Duration,
    count: u32,
    test: Test,
    faults: Vec<PlannedFault>,
    earlier: Record,
    epoch: u64,
    subject: &'a Accusation,
    original: Evidence,
}

impl Replayer for Simulations<'_> {
    type Error = Failure;

    fn replay(&mut self, keeping: &Keeping) -> Result<Option<Replayed>, Failure> {
        let out = tempfile::tempdir().map_err(Failure::machine)?;
        let test = Test { out: out.path().to_owned(), ..self.test.clone() };
        let left = self.budget.saturating_sub(self.begun.elapsed());
        let ended = interruptible(async |interrupt| {
            let mut simulated = Simulated::start_keeping(test, &self.faults, keeping)?;
            let followed = tokio::time::timeout(left, simulated.follow(&[], interrupt)).await;
            followed.ok().map(|followed| followed.map(|_| simulated.run.clone())).transpose()
        });
        if is_interrupted() {
            return Err(Failure { exit: Exit::Interrupted, text: "the replays were interrupted".to_owned() });
        }
        let Some(run) = ended? else { return Ok(None) };
        let record = Record::read(&run).map_err(Failure::trouble)?;
        record
            .repeats_until(&self.earlier, self.epoch, keeping.time)
            .map_err(|why| Failure::trouble(format!("a replay does not repeat the run: {why}")))?;
        let replayed = self.judge(&run, &read_json(&run.results()).map_err(Failure::trouble)?);
        self.count += 1;
        self.tell(keeping, &replayed);
        Ok(Some(replayed))
    }

    fn has_time_for(&self, replays: usize) -> bool {
        let used = self.begun.elapsed();
        used + used / self.count.max(1) * replays as u32 <= self.budget
    }
}

impl Simulations<'_> {
    fn judge(&self, run: &RunDir, results: &Results) -> Replayed {
        let evidence = Evidence::read(run, results);
        let standing = evidence.standing();
        if let Some(shown) = standing.iter().find(|it| it.is_same_bug(self.subject)) {
            let mut listed = results.checkers.get(&shown.checker).into_iter().flat_map(|result| &result.violations);
            let violation = listed.find(|it| evidence.find(&shown.checker, it) == Some(shown));
            return Replayed::Shown(violation.cloned().map(Box::new));
        }
        let is_new = |it: &&Accusation| !self.original.accusations.iter().any(|known| known.is_same_bug(it));
        let is_judged = matches!(Exit::of(results), Exit::Valid | Exit::Nothing | Exit::Gate | Exit::Violation);
        if is_judged && !standing.iter().any(is_new) { Replayed::Gone } else { Replayed::Unclear }
    }

    fn tell(&self, keeping: &Keeping, replayed: &Replayed) {
        let lost = match keeping.lost.len() as u64 {
            0 => "nothing".to_owned(),
            count => plural(count, "change", "changes"),
        };
        let time = reports::text::at(keeping.time.saturating_sub(self.epoch));
        let seed = if keeping.seed.is_some() { ", another seed" } else { "" };
        let result = match replayed {
            Replayed::Shown(_) => "the violation is there",
            Replayed::Gone => "the violation is gone",
            Replayed::Unclear => "another failure",
        };
        eprintln!("replay {}: {lost} lost from {time} on{seed}: {result}", self.count);
    }
}
