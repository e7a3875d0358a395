//! `whitewater test --baseline`: compares the speed of a program with that of an older one.
//!
//! Both programs run at the same time, each with a cluster of its own, because the speed of a machine changes with time. So
//! whatever slows one of them down concerns the other one as well. Each pair of runs has the same seed, so the same
//! operations and faults. If the new program seems to be slower, as many pairs are run again, and all of them
//! decide: one interval in twenty does not contain the true difference, and a gate must not fail that often.

use super::{
    carry_out::{enter_network, folder, series},
    print,
};
use crate::{
    Failure,
    cli::{BaselineOptions, Format, Percent, TestCommandOptions},
    exit::Exit,
    interrupt::{exit_of, is_interrupted, remember_violation},
};
use reports::{
    compare::{Comparison, MeasuredRun, percent, read_runs},
    wrap::beside,
};
use serde_json::json;
use std::path::Path;
use whitewater_plan::{Options, Planner, TestOptions};
use whitewater_search::series::{Keep, Outcome, Proposal, Strategy};

/// The names of both sides in the output, and of the folders with their runs.
const SIDES: [&str; 2] = ["old", "new"];
const OLD: usize = 0;
const NEW: usize = 1;
const ROUNDS: usize = 2;

/// The strategy: a run of each side at the same time, with one seed after the other.
struct Pairs<'a> {
    planner: Planner,
    options: &'a BaselineOptions,
    /// The sides that run, each with its own settings.
    sides: Vec<(usize, Options)>,
    seed: u64,
    /// The numbers of runs that were proposed, and of those that have ended.
    proposed: usize,
    ended: usize,
    measured: [Vec<MeasuredRun>; 2],
    /// The worst outcome of a run of the new program.
    worst: Exit,
}

/// Runs both programs side by side, or only the new one if there are earlier runs, and prints the differences.
pub fn run(options: &TestCommandOptions) -> Result<Exit, Failure> {
    let baseline = &options.comparison.baseline;
    let planner = Planner::new(&options.test).map_err(Failure::bad_input)?;
    let (first, _) = planner.plan(&Options::default()).map_err(Failure::bad_input)?;
    first.check_real_time().map_err(Failure::bad_input)?;
    let earlier = match baseline.as_slice() {
        [folder] if Path::new(folder).is_dir() => Some(read_runs(Path::new(folder)).map_err(Failure::bad_input)?),
        _ => None,
    };
    let mut sides = vec![(NEW, Options::default())];
    if earlier.is_none() {
        sides.insert(0, (OLD, whitewater_plan::with_baseline(&first, baseline).map_err(Failure::bad_input)?));
    }
    enter_network(first.network)?;
    let out = folder(&first.out, "baseline")?;
    for (side, options) in &mut sides {
        options.out = Some(out.join(SIDES[*side]));
    }
    let is_fair = earlier.is_none();
    let (options, format, measured) = (&options.comparison, options.format, [earlier.unwrap_or_default(), Vec::new()]);
    let mut pairs =
        Pairs { planner, options, sides, seed: first.seed, proposed: 0, ended: 0, measured, worst: Exit::Valid };
    series(Keep::FailuresAndResults, 2)?.run(&mut pairs)?;
    conclude(&pairs.comparison(), options.max_slowdown, is_fair, pairs.worst, format).map(exit_of)
}

impl Pairs<'_> {
    fn comparison(&self) -> Comparison {
        Comparison::of(&self.measured[OLD], &self.measured[NEW])
    }
}

impl Strategy for Pairs<'_> {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        let (sides, times) = (self.sides.len(), self.options.times as usize);
        let (pair, place) = (self.proposed / sides, self.proposed % sides);
        if place == 0 && (self.ended < self.proposed || pair == ROUNDS * times) {
            return Ok(None);
        }
        if place == 0 && pair > 0 && pair % times == 0 {
            if sides == 1 || self.comparison().slowdowns(self.options.max_slowdown.share()).next().is_none() {
                return Ok(None);
            }
            eprintln!("the new program seems to be slower: both run {times} times again");
        }
        self.proposed += 1;
        let (side, test) = &self.sides[place];
        let plan = self
            .planner
            .plan(&test.with(|base| TestOptions { seed: Some(self.seed.wrapping_add(pair as u64)), ..base }));
        Ok(Some(Proposal::new(SIDES[*side], plan.map_err(Failure::bad_input)?)))
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        self.ended += 1;
        let side = if proposal.label == SIDES[OLD] { OLD } else { NEW };
        let refuse = |why: &str| Failure::bad_input(format!("--baseline {}: {why}", self.options.baseline.join(",")));
        let results =
            outcome.judged().map_err(|failure| if side == OLD { refuse(&outcome.reason) } else { failure })?;
        // Violations of the old program are no reason to refuse the new one.
        if side == NEW {
            remember_violation(outcome.exit);
            self.worst = self.worst.max(outcome.exit);
        } else if results.stats.latency_ms.is_empty() && !is_interrupted() {
            return Err(refuse("it served no client within --time-limit"));
        }
        let performance = results.performance.clone().unwrap_or_default();
        self.measured[side].push(MeasuredRun::new(proposal.test.base.clone(), results.stats.rate, &performance));
        Ok(())
    }
}

/// Prints the differences, and returns the outcome. Compared with earlier runs, a slower program is only a warning,
/// because the machine may have changed.
fn conclude(
    comparison: &Comparison,
    limit: Percent,
    is_fair: bool,
    worst: Exit,
    format: Format,
) -> Result<Exit, Failure> {
    let slowdowns = comparison.slowdowns(limit.share());
    let slowdowns: Vec<String> = slowdowns
        .map(|row| format!("{} {} %, and --max-slowdown allows {limit}", row.measure, percent(row.difference.ratio)))
        .collect();
    let speed = match (slowdowns.is_empty(), comparison.has_latency()) {
        (false, _) if is_fair => Exit::Gate,
        (_, false) => Exit::Nothing,
        (_, true) => Exit::Valid,
    };
    let exit = worst.max(speed);
    if !is_fair {
        for slowdown in &slowdowns {
            eprintln!("warning: {slowdown}; but the machine may have been faster during the earlier runs");
        }
    }
    match format {
        Format::Json => {
            let result = json!({"comparison": comparison, "slowdowns": slowdowns, "exit": exit});
            print(&result.to_string());
        }
        Format::Human => {
            let verdict = match speed {
                Exit::Nothing => "– nothing to compare: no operation succeeded outside faults on both sides".to_owned(),
                Exit::Gate => format!("✗ slower: {}", slowdowns.join("; ")),
                _ if slowdowns.is_empty() => format!("✓ not slower by more than {limit}, as far as these runs show"),
                _ => format!("? slower than the earlier runs: {}", slowdowns.join("; ")),
            };
            print(&format!("{}\n{}", comparison.text(SIDES), beside("", &verdict)));
        }
    }
    Ok(exit)
}
