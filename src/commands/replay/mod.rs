//! `whitewater replay`: repeats a run with the same plan and schedule, and counts how often the verdict is the same.

mod omissions;
pub mod pack;
mod stop;

use super::{
    carry_out::{Program, enter_world, writable},
    print,
};
use crate::{
    Failure,
    cli::ReplayOptions,
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
};
use omissions::Omissions;
use reports::wrap::beside;
use std::{collections::BTreeSet, mem};
use whitewater_engine::{
    nemesis::{PlannedFault, Targets},
    simulation::{Record, have_same_history, pack::Manifest},
};
use whitewater_model::{
    checker::Results,
    history::Effect,
    shell::quote,
    store::RunDir,
    test::{Packing, RunSpec, Test, Transactions},
    verdict::{Accusation, Evidence},
    words::plural,
};
use whitewater_plan::recorded::Recorded;
use whitewater_search::{
    series::{Keep, Outcome, Proposal, Series},
    shrink::{RECOVERY, by_call_numbers},
};

/// A changed program makes another run, which may miss the violation by chance. So many other seeds are tried then.
const OTHER_SEEDS: u64 = 10;
/// The lengths to try for the values of missing variables. A run saves none, because they may be those of secrets.
const PLACEHOLDER_BYTES: [usize; 4] = [8, 16, 32, 64];
const OTHER_FAILURE: &str = "has failed in another way, which may be the same bug with another message";

/// Replays a run `--times` times, each into a folder of its own, and prints how often the recorded verdict occurred
/// again.
pub fn run(options: &ReplayOptions) -> Result<Exit, Failure> {
    let (test, plan, recorded) = recorded(options).map_err(Failure::bad_input)?;
    if options.pack {
        return pack::pack(&recorded, &recorded.folder).map(|()| Exit::Valid);
    }
    writable(&test)?;
    let is_same = test.deterministic
        && Targets::from(options.targets) == Targets::Recorded
        && test.file_system == recorded.test.file_system;
    let test = if is_same { with_placeholders_if_exact(test, &plan, &recorded) } else { test };
    if let Some(time) = options.stop_at {
        return stop::run((test, plan), &recorded, time);
    }
    enter_world(&test)?;
    whitewater_plan::no_effect::warn_of_file_system(options.file_system, &test);
    let earlier =
        is_same.then(|| Record::read(&RunDir::new(&recorded.folder))).transpose().map_err(Failure::bad_input)?;
    // The faults of such a replay are known, and would push its result off the screen.
    let shows_tests = options.verbose || !is_same;
    if !shows_tests {
        eprintln!("replaying the run with its {}", plural(plan.len() as u64, "fault", "faults"));
    }
    let mut series = Program { shows_tests }.series(Keep::All)?;
    let (mut number, mut times, mut has_diverged) = (0, 0, false);
    let before = recorded.results().map(|results| Expected::of(&RunDir::new(&recorded.folder), results));
    if let Some([bug]) = before.as_ref().ok().map(|before| &before.bugs[..]) {
        eprint!("{}", beside("looking for: ", &bug.headline()));
    }
    let mut omissions = recorded.results().ok().map(Omissions::of);
    let proposal = Proposal::new("replay", (test, plan));
    let outcomes = series.run_all(vec![proposal.clone(); options.times as usize], &mut |outcome| {
        let (results, folder) = (outcome.judged()?, outcome.folder.clone().unwrap_or_default());
        number += 1;
        if let Some(omissions) = &mut omissions {
            omissions.note(outcome.exit, results);
        }
        if is_same && !options.packed && outcome.exit == Exit::Valid {
            before.iter().filter(|before| !before.bugs.is_empty()).for_each(|before| print(&before.passing(results)));
        }
        print(&format!("run {number} of {}: {}", options.times, reports::verdict_line(results, &folder)));
        results.warnings.iter().for_each(|warning| eprint!("{}", beside("warning: ", warning)));
        if !options.packed {
            remember_violation(outcome.exit);
        }
        if let Some(earlier) = &earlier {
            has_diverged |= !compare(&RunDir::new(folder), earlier, &recorded)?;
        }
        times += usize::from(before.as_ref().is_ok_and(|before| before.is_shown_by(outcome, results)));
        Ok::<_, Failure>(())
    })?;
    print(&match before.as_ref().map(Expected::phrase) {
        Ok(verdict) => format!("the recorded verdict, {verdict}, came back in {times} of {} runs", outcomes.len()),
        Err(missing) => format!("there is no recorded verdict to compare with: {missing}"),
    });
    let mut exit = outcomes.iter().map(|outcome| outcome.exit).max().unwrap_or(Exit::Trouble);
    if options.packed && has_diverged && times == 0 {
        print(
            "this replay proves nothing: it went another way, where programs may have missed files that are not packed",
        );
        return Ok(exit_of(Exit::Nothing));
    }
    if has_diverged && !options.packed && has_usable_pack(&RunDir::new(&recorded.folder)) {
        print("with --packed, the replay uses the programs and files of the first run");
    }
    let missed = before.as_ref().ok().filter(|before| times == 0 && !before.bugs.is_empty());
    if let Some((before, mut omissions)) = missed.zip(omissions) {
        if is_failure(exit) {
            print(&format!("but the replay {OTHER_FAILURE}"));
        }
        if has_diverged {
            let mut series = super::carry_out::series(Keep::Failures, 1)?;
            exit = exit.max(try_other_seeds(&mut series, proposal, before, &mut omissions)?);
        }
        let skipped = omissions.phrases();
        if exit == Exit::Valid && !skipped.is_empty() {
            print(&format!(
                "but that proves nothing: unlike the failed run, the replay skipped {}",
                skipped.join(", ")
            ));
            print("its report says why. If your change rules that out on purpose, test the change with `search`");
            exit = Exit::Nothing;
        }
    }
    Ok(exit_of(exit))
}

/// The size of the environment can decide when a garbage collector runs, so a replay may need the variables of CI even
/// if no program uses them. A made-up value can make a program fail, so it is used only if a trial with it is exact.
pub fn with_placeholders_if_exact(test: RunSpec, faults: &[PlannedFault], recorded: &Recorded) -> RunSpec {
    let Some(earlier) = Record::read(&RunDir::new(&recorded.folder)).ok().filter(Record::has_unset_variables) else {
        return test;
    };
    eprintln!("some variables of the run are not set here; trying whether it repeats with made-up values");
    let is_exact = |bytes: &usize| {
        let Ok(out) = tempfile::tempdir() else { return false };
        let trial = test.with(|base| Test { out: out.path().to_owned(), placeholder_bytes: Some(*bytes), ..base });
        let record = pack::simulate(trial, faults).ok().and_then(|run| Record::read(&run).ok());
        record.is_some_and(|record| record.repeats(&earlier, None).is_ok())
    };
    let placeholder_bytes = PLACEHOLDER_BYTES.into_iter().take_while(|_| !is_interrupted()).find(is_exact);
    test.with(|base| Test { placeholder_bytes, ..base })
}

fn has_usable_pack(run: &RunDir) -> bool {
    Manifest::exists(run) && Record::read(run).is_ok_and(|record| record.other_architecture().is_none())
}

fn is_failure(exit: Exit) -> bool {
    matches!(exit, Exit::Violation | Exit::Gate)
}

/// Prints how well a replay repeats the run. Returns whether it is exact.
fn compare(replay: &RunDir, earlier: &Record, recorded: &Recorded) -> Result<bool, Failure> {
    let record = Record::read(replay).map_err(Failure::trouble)?;
    let compared = record.repeats(earlier, recorded.results().ok().map(|before| before.epoch));
    print(&match &compared {
        Ok(hash) => format!("exact: the same fingerprint, {hash}"),
        Err(why) if have_same_history(replay, &RunDir::new(&recorded.folder)) => {
            beside("NOT EXACT, but the same history: ", why)
        }
        Err(why) => beside("NOT EXACT: ", why),
    });
    Ok(compared.is_ok())
}

/// Runs the same faults with other seeds, until the recorded verdict comes back. Returns the worst exit code. A
/// fault can miss by chance, so one seed that passes makes up for those that prove nothing.
fn try_other_seeds(
    series: &mut Series,
    mut proposal: Proposal,
    before: &Expected,
    omissions: &mut Omissions,
) -> Result<Exit, Failure> {
    eprintln!("a change also shifts the timing, so trying {OTHER_SEEDS} other seeds; Ctrl-C stops that");
    let (mut exits, mut is_back, mut tried) = (Vec::new(), false, 0);
    // A new build has other crash points, so every second run counts calls instead, at first with the seed of the failure.
    let mut other_plan = proposal
        .faults
        .iter()
        .any(PlannedFault::awaits_point)
        .then(|| by_call_numbers(&proposal.faults, &before.results.faults));
    while !is_back && tried < OTHER_SEEDS && !series.is_interrupted() {
        if let Some(plan) = &mut other_plan {
            mem::swap(plan, &mut proposal.faults);
        }
        if tried > 0 || other_plan.is_none() {
            proposal.test.seed = proposal.test.seed.wrapping_add(1);
        }
        tried += 1;
        series.run_all(vec![proposal.clone()], &mut |outcome| {
            exits.push(outcome.exit);
            omissions.note(outcome.exit, outcome.judged()?);
            is_back = before.is_shown_by(outcome, outcome.judged()?);
            remember_violation(outcome.exit);
            Ok::<_, Failure>(())
        })?;
    }
    let vain = exits.extract_if(.., |exit| *exit == Exit::Nothing).count();
    let worst = exits.into_iter().max().unwrap_or(if vain > 0 { Exit::Nothing } else { Exit::Valid });
    print(&match is_back {
        true => format!("with the same faults and the seed {}, the failure came back", proposal.test.seed),
        false if is_failure(worst) => format!("with the same faults and {tried} other seeds, a run {OTHER_FAILURE}"),
        false => format!("with the same faults and {tried} other seeds, the failure did not come back"),
    });
    if vain > 0 && !is_back {
        print(&format!("{vain} of these runs proved nothing"));
    }
    Ok(worst)
}

/// Returns the test and the faults to replay, and the recorded run.
fn recorded(options: &ReplayOptions) -> Result<(RunSpec, Vec<PlannedFault>, Recorded), String> {
    let mut recorded = Recorded::read(&options.run, options.out.as_deref())?;
    let run = RunDir::new(&recorded.folder);
    let is_packed = has_usable_pack(&run);
    if options.packed {
        let files = Manifest::read(&run)?.contents().count();
        if let Some(other) = Record::read(&run)?.other_architecture() {
            return Err(format!(
                "{other}, so its packed programs cannot run here. Without --packed, `replay` repeats its faults with your programs"
            ));
        }
        eprintln!("system: the {files} files that are packed in the run. Their programs run with your rights");
        recorded.test.packing = Packing::Uses;
    } else {
        let hint = if is_packed { ". Or add --packed, which runs the programs that are packed in the run" } else { "" };
        if let Some(project) = recorded.use_project(options.system.as_deref()).map_err(|error| error + hint)? {
            eprintln!("{project}");
        }
    }
    let targets = Targets::from(options.targets);
    let (mut test, mut plan) = recorded.again(targets)?;
    let cases = recorded.results().map(|results| Expected::of(&run, results).stored_cases(&run)).unwrap_or_default();
    if !cases.is_empty() && (!test.deterministic || !options.binary.is_empty()) {
        (test, plan) = (test.with_only_cases(cases), Vec::new());
    }
    if let Some(Transactions { folder, .. }) =
        test.transactions.as_ref().filter(|it| it.folder.exists() && !options.packed)
    {
        test.transactions = Some(whitewater_plan::transactions::read(folder)?);
    }
    if !options.binary.is_empty() {
        let system = whitewater_plan::system_file::system(&test)?;
        test.binaries.extend(whitewater_plan::binaries("--binary", &*system, &options.binary)?);
    }
    if let Some(failed) = recorded.results().ok().filter(|results| is_failure(Exit::of(results))) {
        test.idle_nemeses = idle_nemeses(&test, failed);
    }
    test.reproduce = format!("{} replay {}", whitewater_plan::start_command(), quote(&recorded.folder));
    test.reproduce.extend(options.system.as_ref().map(|file| format!(" --system {}", quote(file))));
    if !options.binary.is_empty() {
        test.reproduce.push_str(&format!(" --binary {}", quote(options.binary.join(","))));
    }
    if options.packed {
        test.reproduce.push_str(" --packed");
    }
    if targets == Targets::Anew {
        test.reproduce.push_str(" --targets anew");
    }
    if let Some(file_system) = options.file_system {
        test.file_system = file_system;
        test.reproduce.push_str(&format!(" --file-system {}", file_system.name()));
    }
    Ok((test, plan, recorded))
}

fn idle_nemeses(test: &Test, results: &Results) -> Vec<String> {
    let felt = Vec::from_iter(results.faults.iter().filter(|fault| fault.evidence.effect == Effect::Installed));
    test.nemesis.iter().filter(|name| felt.iter().all(|fault| fault.nemesis != **name)).cloned().collect()
}

/// The verdict that a replay should repeat.
struct Expected<'a> {
    results: &'a Results,
    /// The violation for which a search has kept the run, or else all that decide its exit code.
    bugs: Vec<Accusation>,
}

impl<'a> Expected<'a> {
    fn of(run: &RunDir, results: &'a Results) -> Expected<'a> {
        let evidence = Evidence::read(run, results);
        let mut bugs = evidence.subject(run).map_or_else(|| evidence.standing(), |subject| vec![subject]);
        let is_safe = bugs.iter().all(|it| it.is_limit());
        bugs.retain(|it| it.is_limit() == is_safe);
        Expected { results, bugs: bugs.into_iter().cloned().collect() }
    }

    /// Returns the interleavings of a SQL database that show these bugs, or none if a bug needs the whole run.
    fn stored_cases(&self, run: &RunDir) -> Vec<String> {
        let cases: Option<_> = self.bugs.iter().map(|bug| bug.origin.identity.stored_case(run)).collect();
        cases.unwrap_or_default()
    }

    /// One bug can violate many properties, and not always the same ones, so one in common is enough. The exit code of an
    /// interrupted run says nothing about the system, so only its verdict is compared.
    fn is_shown_by(&self, outcome: &Outcome, results: &Results) -> bool {
        let evidence = Evidence::read(&RunDir::new(outcome.folder.clone().unwrap_or_default()), results);
        match Exit::of(self.results) {
            Exit::Interrupted => results.verdict == self.results.verdict,
            Exit::Violation | Exit::Gate => {
                evidence.standing().iter().any(|shown| self.bugs.iter().any(|bug| bug.is_same_bug(shown)))
            }
            exit => exit == Exit::of(results),
        }
    }

    /// Returns the first line about a replay that is valid. A fault may wait for a message that the program no longer sends.
    fn passing(&self, replay: &Results) -> String {
        let felt = |results: &Results| {
            BTreeSet::from_iter(
                results.faults.iter().filter(|it| it.evidence.effect == Effect::Installed).map(|it| it.id),
            )
        };
        match felt(self.results).difference(&felt(replay)).count() {
            0 => "the same faults now pass".to_owned(),
            vain => format!("the same faults now pass, but {vain} of them no longer took effect"),
        }
    }

    /// Returns a short text, such as `invalid (raft-safety: Durability)` or `valid`.
    fn phrase(&self) -> String {
        let named = self.bugs.iter().filter(|it| it.checker != RECOVERY).map(|it| it.symptom().phrase());
        let (verdict, violated) = (self.results.verdict, Vec::from_iter(BTreeSet::from_iter(named)).join(", "));
        match Exit::of(self.results) {
            Exit::Gate if !violated.is_empty() => format!("a missed limit ({violated})"),
            Exit::Gate => "a missed limit".to_owned(),
            _ if !violated.is_empty() => format!("{verdict} ({violated})"),
            Exit::Valid | Exit::Violation | Exit::Interrupted => verdict.to_string(),
            exit => format!("{verdict} with exit code {} ({})", exit.code(), exit.meaning()),
        }
    }
}
