//! `whitewater bench branches`: runs tests from checkpoints, and compares each with its cold run.

use crate::{
    Failure,
    cli::{CheckpointOptions, Format},
    commands::carry_out::{branching_series, folder, writable},
    exit::Exit,
    interrupt::exit_of,
};
use serde::Serialize;
use std::{
    fs,
    path::{Path, PathBuf},
};
use whitewater_engine::{
    nemesis::{self, Cue, PlannedFault},
    simulation::{Start, Variation},
};
use whitewater_model::{
    seed,
    test::{Branching, RunSpec, Test},
};
use whitewater_plan::{Options, TestOptions, system_file};
use whitewater_search::{
    replays::{Replay, Replays},
    series::Proposal,
};

/// One branch in so many begins right after the start, and the others at the last checkpoint of the run before them.
const DEPTH: u64 = 3;

/// Options of `bench branches`: those of `test`, and its own.
#[derive(Debug, clap::Args)]
pub struct BranchesOptions {
    /// The number of branches. Each has other faults
    #[arg(long, value_name = "N", default_value = "6", value_parser = clap::value_parser!(u64).range(1..))]
    branches: u64,
    #[command(flatten)]
    checkpoints: CheckpointOptions,
    #[command(flatten)]
    test: Options,
}

#[derive(Serialize)]
struct Comparison {
    pairs: Vec<Pair>,
    peak_bytes: u64,
    bytes_max: u64,
}

/// A run that may use checkpoints, and its cold run.
#[derive(Serialize)]
struct Pair {
    start: Start,
    no_checkpoint: Option<String>,
    faults: u64,
    exit: Exit,
    cpu_s: f64,
    cold_cpu_s: f64,
    difference: Option<String>,
    /// It has both runs, if they differ.
    folder: Option<PathBuf>,
}

pub fn run(options: &BranchesOptions, format: Format) -> Result<Exit, Failure> {
    let given = options.test.with(|base| TestOptions { deterministic: true, ..base });
    let (planned, written) = whitewater_plan::plan(&given).map_err(Failure::bad_input)?;
    writable(&planned)?;
    let out = folder(&planned.out, "branches")?;
    let test = planned.with(|base| Test {
        equipment: nemesis::equipment(&planned),
        notes_events: true,
        pacing: None,
        end_after_faults_ms: None,
        out: out.join("runs"),
        ..base
    });
    eprintln!("seed {} · {}", test.seed, test.system);
    let proposals = draw(&test, given.schedule.is_some().then_some(written), options.branches)?;
    let mut replays = Replays::new(branching_series(options.checkpoints)?);
    let mut pairs = Vec::new();
    for (number, proposal) in proposals.into_iter().enumerate() {
        let Some(branch) = replays.run(proposal, &Variation::None) else { break };
        branch.outcome.judged()?;
        let Some(cold) = replays.repeat_cold(&branch) else { break };
        let pair = Pair::new(branch, cold, &out.join(number.to_string()))?;
        eprintln!("{number:>3}  {}", pair.text());
        pairs.push(pair);
    }
    let _absent = fs::remove_dir_all(&test.out);
    let _has_differences = fs::remove_dir(out);
    let checkpoints = &replays.series.checkpoints;
    let comparison = Comparison { pairs, peak_bytes: checkpoints.peak_bytes(), bytes_max: checkpoints.bytes_max() };
    format.print(&comparison, || comparison.text())?;
    Ok(exit_of(comparison.exit()))
}

/// Returns the first run, which has the `written` faults if there are some, and then the branches.
fn draw(test: &RunSpec, mut written: Option<Vec<PlannedFault>>, branches: u64) -> Result<Vec<Proposal>, Failure> {
    let system = system_file::system(test).map_err(Failure::bad_input)?;
    let mut proposals = Vec::new();
    let mut faults = Vec::new();
    let mut saved_at = 0;
    for number in 0..=branches {
        let seed = seed::derive(test.seed, &format!("branch/{number}"));
        let drawn =
            written.take().unwrap_or_else(|| nemesis::plan_for(&*system, &test.with(|base| Test { seed, ..base })));
        let fork = if number % DEPTH == 0 { 0 } else { saved_at };
        faults = spliced(&faults, &drawn, fork);
        saved_at = time_to_save(&faults, fork, test.time_limit_ms * 1_000_000, seed);
        let mut test = test.clone();
        test.branch_seed = Some(number / DEPTH);
        test.branching =
            Some(Branching { save_at_ns: Vec::from_iter(((number + 1) % DEPTH != 0).then_some(saved_at)) });
        proposals.push(Proposal::new("branch", (test, faults.clone())));
    }
    let awaits_files = proposals.iter().flat_map(|proposal| &proposal.faults).any(PlannedFault::awaits_file);
    proposals.iter_mut().for_each(|proposal| proposal.test.awaits_files |= awaits_files);
    Ok(proposals)
}

/// Returns the faults of one schedule before a time, and those of another one from then on.
fn spliced(before: &[PlannedFault], after: &[PlannedFault], time: u64) -> Vec<PlannedFault> {
    if time == 0 {
        return after.to_vec();
    }
    let early = before.iter().zip(Cue::times(before)).filter(|(_, cue)| *cue < time);
    let mut faults = PlannedFault::number(early.map(|(fault, _)| fault.clone()).collect());
    for (fault, cue) in after.iter().zip(Cue::times(after)) {
        if cue >= time && fault.when.iter().all(|wait| wait.fault().is_none()) {
            faults.push(PlannedFault { id: faults.len() as u64, ..fault.clone() });
        }
    }
    faults
}

/// Returns a time in the first half of the rest of a run. For every other seed, it is in the middle of a fault.
fn time_to_save(faults: &[PlannedFault], fork: u64, end: u64, seed: u64) -> u64 {
    let drawn = fork + seed % (end.saturating_sub(fork) / 2).max(1);
    let amid_faults = faults.iter().map(|fault| fault.start_ns.midpoint(fault.end_ns));
    let nearest = amid_faults.filter(|time| (fork + 1..end).contains(time)).min_by_key(|time| time.abs_diff(drawn));
    nearest.filter(|_| seed.is_multiple_of(2)).unwrap_or(drawn)
}

impl Pair {
    fn new(branch: Replay, cold: Replay, folder: &Path) -> Result<Pair, Failure> {
        let difference = branch.difference(&cold);
        let pair = Pair {
            start: branch.start(),
            no_checkpoint: branch.record.as_ref().and_then(|record| record.no_checkpoint.clone()),
            faults: branch.outcome.faults,
            exit: branch.outcome.exit,
            cpu_s: branch.cpu.as_secs_f64(),
            cold_cpu_s: cold.cpu.as_secs_f64(),
            folder: difference.is_some().then(|| folder.to_owned()),
            difference,
        };
        for (name, replay) in [("branch", branch), ("cold", cold)] {
            if pair.folder.is_some() && replay.outcome.folder.is_some() {
                fs::create_dir_all(folder)
                    .and_then(|()| replay.keep_as(&folder.join(name)))
                    .map_err(Failure::machine)?;
            }
        }
        Ok(pair)
    }

    fn text(&self) -> String {
        let Pair { faults, cpu_s, cold_cpu_s, .. } = self;
        let start = match self.start {
            Start::Cold => "cold".to_owned(),
            Start::Saving => "saving".to_owned(),
            Start::Branch { from_ns, .. } => format!("from {}", reports::text::at(from_ns)),
        };
        let result = if self.difference.is_some() { "DIFFERENT" } else { "equal" };
        let exit = self.exit.code();
        let mut lines = vec![format!(
            "{result:<9}  {start:<13}  {faults:>3} faults  exit {exit}  CPU {cpu_s:.2} s, cold {cold_cpu_s:.2} s"
        )];
        lines.extend(self.no_checkpoint.iter().map(|reason| format!("no checkpoint: {reason}")));
        lines.extend(self.difference.clone());
        lines.extend(self.folder.iter().map(|folder| format!("both runs are in {}", folder.display())));
        lines.join("\n     ")
    }
}

impl Comparison {
    fn branches(&self) -> impl Iterator<Item = &Pair> {
        self.pairs.iter().filter(|pair| matches!(pair.start, Start::Branch { .. }))
    }

    fn differences(&self) -> usize {
        self.pairs.iter().filter(|pair| pair.difference.is_some()).count()
    }

    fn exit(&self) -> Exit {
        match (self.differences(), self.branches().count()) {
            (1.., _) => Exit::Trouble,
            (0, 0) => Exit::Nothing,
            (0, _) => Exit::Valid,
        }
    }

    fn text(&self) -> String {
        let runs = self.pairs.len();
        let sum = |time: fn(&Pair) -> f64| self.branches().fold(0.0, |sum, pair| sum + time(pair));
        [
            format!("equal     {} of {runs} runs", runs - self.differences()),
            format!("branches  {} of {runs} runs", self.branches().count()),
            format!("CPU time  {:.2} s as branches, {:.2} s cold", sum(|it| it.cpu_s), sum(|it| it.cold_cpu_s)),
            format!("memory    {} of {} MiB\n", self.peak_bytes.div_ceil(1 << 20), self.bytes_max >> 20),
        ]
        .join("\n")
    }
}
