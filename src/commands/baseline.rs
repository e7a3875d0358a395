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
    cli::{BaselineOptions, Format, TestCommandOptions},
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
    whitewater_plan::no_effect::warn(&options.test, &[&first]);
    let out = folder(&first.out, "baseline")?;
    for (side, options) in &mut sides {
        options.out = Some(out.join(SIDES[*side]));
    }
    let is_fair = earlier.is_none();
    let (options, format, measured) = (&options.comparison, options.format, [earlier.unwrap_or_default(), Vec::new()]);
    let mut pairs =
        Pairs { planner, options, sides, seed: first.seed, proposed: 0, ended: 0, measured, worst: Exit::Valid };
    series(Keep::FailuresAndResults, 2)?.run(&mut pairs)?;
    conclude(&pairs.measured, options, is_fair, pairs.worst, format).map(exit_of)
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
            if sides == 1 || [Exit::Valid, Exit::Nothing].contains(&speed(&self.measured, self.options, true)) {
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

/// Returns the verdict on the speed. Earlier runs cannot prove a slowdown, because the machine may have changed. They give
/// only a warning, unless the user has named a limit.
fn speed([old, new]: &[Vec<MeasuredRun>; 2], options: &BaselineOptions, is_fair: bool) -> Exit {
    let comparison = Comparison::of(old, new);
    let limit = options.limit().share();
    let is_slower = comparison.slowdowns(limit).next().is_some();
    let may_be_slower = is_slower || !Comparison::undecided(old, new, limit).is_empty();
    if is_slower && is_fair {
        Exit::Gate
    } else if !comparison.has_latency() {
        Exit::Nothing
    } else if may_be_slower && (is_fair || options.max_slowdown.is_some()) {
        Exit::Unknown
    } else {
        Exit::Valid
    }
}

/// Prints the differences, and returns the outcome.
fn conclude(
    measured: &[Vec<MeasuredRun>; 2],
    options: &BaselineOptions,
    is_fair: bool,
    worst: Exit,
    format: Format,
) -> Result<Exit, Failure> {
    let limit = options.limit();
    let comparison = Comparison::of(&measured[OLD], &measured[NEW]);
    let undecided = Comparison::undecided(&measured[OLD], &measured[NEW], limit.share());
    let slowdowns = comparison.slowdowns(limit.share());
    let slowdowns: Vec<String> = slowdowns
        .map(|row| format!("{} {} %, and --max-slowdown allows {limit}", row.measure, percent(row.difference.ratio)))
        .collect();
    let speed = speed(measured, options, is_fair);
    let exit = worst.max(speed);
    if !is_fair {
        for slowdown in &slowdowns {
            eprintln!("warning: {slowdown}; but the machine may have been faster during the earlier runs");
        }
    }
    match format {
        Format::Json => {
            let result =
                json!({"comparison": comparison, "slowdowns": slowdowns, "undecided": undecided, "exit": exit});
            print(&result.to_string());
        }
        Format::Human => {
            let verdict = match speed {
                Exit::Nothing => "– nothing to compare: no operation succeeded outside faults on both sides".to_owned(),
                Exit::Gate => format!("✗ slower: {}", slowdowns.join("; ")),
                _ if !slowdowns.is_empty() => format!("? slower than the earlier runs: {}", slowdowns.join("; ")),
                _ if !undecided.is_empty() => {
                    format!("? the limit of {limit} was not judged: {}", undecided.join("; "))
                }
                _ => format!("✓ not slower by more than {limit}, as far as these runs show"),
            };
            print(&format!("{}\n{}", comparison.text(SIDES), beside("", &verdict)));
        }
    }
    Ok(exit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::{checker::Performance, test::Test};

    /// Returns runs with these latencies of writes, of which 0 means that none succeeded.
    fn runs(writes_ms: [f64; 3], recovery_ms: Option<f64>) -> [MeasuredRun; 3] {
        writes_ms.map(|write_ms| {
            let latency_ms = [("read".to_owned(), 1.0), ("write".to_owned(), write_ms)].into();
            MeasuredRun::new(Test::example(), 100.0, &Performance { latency_ms, recovery_ms })
        })
    }

    fn verdict(new: &[MeasuredRun], limit: Option<&str>, is_fair: bool) -> Exit {
        let max_slowdown = limit.map(|text| text.parse().expect("a percentage"));
        let options = BaselineOptions { baseline: Vec::new(), times: 3, max_slowdown };
        speed(&[runs([10.0; 3], None).to_vec(), new.to_vec()], &options, is_fair)
    }

    #[test]
    fn a_limit_on_the_slowdown_that_was_not_judged_is_not_kept() {
        let slower = runs([20.0, 21.0, 22.0], None);
        assert_eq!(verdict(&runs([7.0, 10.0, 15.0], None), None, true), Exit::Valid);
        assert_eq!(verdict(&slower, None, true), Exit::Gate);
        assert_eq!(verdict(&runs([9.0, 30.0, 90.0], None), None, true), Exit::Unknown, "noise");
        assert_eq!(verdict(&runs([0.0; 3], None), None, true), Exit::Unknown, "no write succeeds");
        assert_eq!(verdict(&runs([10.0; 3], Some(900.0)), None, true), Exit::Unknown, "new outages");
        assert_eq!([None, Some("20%")].map(|limit| verdict(&slower, limit, false)), [Exit::Valid, Exit::Unknown]);
    }
}
