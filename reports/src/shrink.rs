//! The result of `shrink`, as text and as JSON.

use crate::{
    text::{duration_of, from_here, listed, plural},
    wrap::beside,
};
use serde::Serialize;
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};
use whitewater_engine::nemesis::{Schedule, ScheduledFault};
use whitewater_model::{
    shell::quote,
    span::Span,
    statistics::Rate,
    store::{RunDir, save_json},
    test::RunSpec,
};
use whitewater_search::shrink::{Ending, NeededFeatures, Shrinking, Shrunk, Symptom};

/// The result, as in `shrunk.json` and as `--format json` prints it.
#[derive(Debug, Serialize)]
pub struct ShrinkResult {
    version: u32,
    /// The symptom that the schedule still causes.
    pub symptom: Symptom,
    #[serde(skip_serializing_if = "Option::is_none")]
    features: Option<NeededFeatures>,
    /// The smallest schedule.
    schedule: Schedule,
    /// The file that contains the schedule.
    schedule_file: PathBuf,
    /// The test that causes the symptom with this schedule.
    test: RunSpec,
    /// How often the schedule causes the symptom.
    rate: Estimate,
    /// How often the scenario at the start of the search caused it.
    start_rate: Estimate,
    /// The sizes of the original run, the start of the search, and the smallest scenario.
    sizes: [String; 3],
    /// The reason why the search ended.
    ending: &'static str,
    trials: u32,
    duration: Span,
    /// The folder of a run that shows the symptom.
    run: Option<PathBuf>,
    /// The command that repeats the test.
    reproduce: String,
}

/// An observed rate with its confidence interval.
#[derive(Debug, Serialize)]
struct Estimate {
    #[serde(flatten)]
    rate: Rate,
    /// The 95 % interval.
    interval: (f64, f64),
    /// Whether the rate comes from trials that had no influence on the search. If not, the rate is too high.
    fresh: bool,
}

impl Estimate {
    fn new(rate: Rate, fresh: bool) -> Estimate {
        Estimate { rate, interval: rate.interval(), fresh }
    }
}

impl ShrinkResult {
    /// `reproduce` returns the command for a test with the given options for its faults.
    pub fn of(
        shrinking: &Shrinking,
        shrunk: Shrunk,
        (folder, run): (&Path, Option<&RunDir>),
        reproduce: impl Fn(&RunSpec, &str) -> String,
    ) -> ShrinkResult {
        let schedule_file = from_here(&folder.join("schedule.toml")).to_owned();
        let mut test = shrinking.test.with(|base| shrunk.scenario.test(&base));
        test.reproduce = reproduce(&test, &format!("--schedule {}", quote(&schedule_file)));
        // No option of `test` repeats a trial of a search exactly.
        if let Some((run, (program, _))) = run.filter(|_| test.is_cued()).zip(test.reproduce.split_once(" test ")) {
            test.reproduce = format!("{program} replay {}", quote(from_here(run.path())));
        }
        let schedule = Schedule { epoch: None, ..Schedule::of(0, &shrunk.scenario.faults, &BTreeMap::new()) };
        ShrinkResult {
            version: 1,
            features: shrinking.features.clone(),
            schedule,
            schedule_file,
            rate: Estimate::new(shrunk.rate, shrunk.is_fresh),
            start_rate: Estimate::new(shrunk.start_rate, false),
            sizes: [shrinking.whole(), &shrunk.start, &shrunk.scenario].map(ToString::to_string),
            ending: match shrunk.ending {
                Ending::Minimal => "the search is complete",
                Ending::Budget => "the budget is spent",
                Ending::Interrupted => "interrupted",
            },
            trials: shrunk.trials,
            duration: Span(Duration::from_millis(shrunk.spent.as_millis() as u64)),
            run: run.map(|run| from_here(run.path()).to_owned()),
            reproduce: test.reproduce.clone(),
            symptom: shrunk.symptom,
            test,
        }
    }

    /// Writes `schedule.toml` and `shrunk.json`.
    pub fn save(&self) -> io::Result<()> {
        fs::write(&self.schedule_file, self.toml())?;
        save_json(&self.schedule_file.with_file_name("shrunk.json"), self)
    }

    fn toml(&self) -> String {
        toml::to_string(&self.schedule).expect("a schedule can be written as TOML: a test does")
    }

    /// Returns the faults of the smallest schedule as a short text, such as `partition leader for 2s`.
    pub fn faults(&self) -> String {
        let fault = |fault: &ScheduledFault| {
            let words = [Some(&fault.nemesis), fault.kind.as_ref(), fault.shape.as_ref(), fault.target.as_ref()];
            let words: Vec<&str> = words.into_iter().flatten().map(String::as_str).collect();
            format!("{} for {}", words.join(" "), fault.duration)
        };
        match self.schedule.faults.as_slice() {
            [] => "no fault".to_owned(),
            faults => faults.iter().map(fault).collect::<Vec<_>>().join(", then "),
        }
    }

    /// Returns the result as text.
    pub fn text(&self) -> String {
        let [whole, _, smallest] = &self.sizes;
        let mut text = format!(
            "the failure ({}) still happens with\n  {smallest}\ninstead of\n  {whole}\n\n{}\n",
            self.symptom.phrase(),
            self.toml().trim_end()
        );
        let fresh = if self.rate.fresh { "" } else { ", counted while it was searched for, and so too high" };
        let start = match self.start_rate.rate {
            Rate { trials: 0, .. } => String::new(),
            rate => format!("; the start: {rate}"),
        };
        let rates = match self.test.deterministic {
            true => "exact, by the command below, or by a replay of the report's run".to_owned(),
            false => format!("{}{fresh}{start}", self.rate.rate),
        };
        text += &format!("\n{}", beside("reproduction  ", &rates));
        text.extend(self.features.as_ref().map(|features| beside("features      ", &needs(features))));
        let search = format!("{} trials in {}; {}", self.trials, duration_of(self.duration.0), self.ending);
        text += &beside("search        ", &search);
        text += &format!("schedule      {}\n", self.schedule_file.display());
        if let Some(run) = &self.run {
            text += &format!("report        {}\n", run.join("report.html").display());
        }
        text + &format!("\nto reproduce it, run\n{}\n", self.reproduce)
    }
}

/// Returns words such as `needs the features merge and trigger`.
pub(crate) fn needs(NeededFeatures { kept, needed }: &NeededFeatures) -> String {
    let named = |names: &[String]| format!("the feature{} {}", if names.len() == 1 { "" } else { "s" }, listed(names));
    let others = Vec::from_iter(kept.iter().filter(|name| !needed.contains(name)).cloned());
    match (needed.is_empty(), others.is_empty()) {
        (true, true) => "needs no feature".to_owned(),
        (true, false) => format!("had {}, which it may not need", named(&others)),
        (false, true) => format!("needs {}", named(needed)),
        (false, false) => format!("needs {}, and perhaps {}", named(needed), listed(&others)),
    }
}

/// Returns the text for a violation that did not come back, with the number and a reason of each kind of trial.
pub fn without_result(budget: Duration, failures: &[(u64, String)]) -> String {
    let lines =
        failures.iter().map(|(count, reason)| beside(&format!("  {}: ", plural(*count, "trial", "trials")), reason));
    format!(
        "the violation did not come back within --budget {}: there is nothing to shrink; `replay` counts how often it does\n{}",
        Span(budget),
        lines.collect::<String>()
    )
}
