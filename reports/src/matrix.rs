//! The outcomes of tests as a table, and as cases of a JUnit file.

use crate::{
    Ended,
    text::{count, duration, plural},
    verdict::{BULLET, reason_of},
    wrap::beside,
};
use std::{collections::BTreeMap, fmt::Write as _, time::Duration};
use whitewater_model::{exit::Exit, store::RunDir, verdict::Reason};
use whitewater_search::series::Outcome;

pub fn junit_case(outcome: &Outcome) -> Ended {
    let folder = outcome.folder.as_ref().filter(|_| outcome.exit != Exit::Valid);
    let report = folder.map(|folder| format!("report: {}\n", folder.join("report.html").display()));
    Ended {
        suite: format!("{}.{}", outcome.workload, outcome.nemesis),
        seed: outcome.seed,
        duration: Duration::from_nanos(outcome.duration),
        exit_code: outcome.exit.code(),
        reason: outcome.reason.clone(),
        details: format!("{}reproduce with: {}\n", report.unwrap_or_default(), outcome.reproduce),
    }
}

/// The totals of all tests with the same workload and the same nemesis.
#[derive(Default)]
struct Row {
    runs: u64,
    valid: u64,
    duration: u64,
    operations: u64,
    faults: u64,
}

impl Row {
    fn add(&mut self, outcome: &Outcome) {
        self.runs += 1;
        self.valid += u64::from(outcome.exit == Exit::Valid);
        self.duration += outcome.duration;
        self.operations += outcome.operations;
        self.faults += outcome.faults;
    }

    fn line(&self, nemesis: &str, workload: &str, widths: [usize; 2]) -> String {
        let Row { runs, valid, duration: time, operations, faults } = self;
        let valid = format!("{valid} of {runs}");
        line([nemesis, workload, &valid, &duration(*time), &count(*faults), &count(*operations)], widths)
    }
}

fn line([nemesis, workload, valid, time, faults, operations]: [&str; 6], [nemeses, workloads]: [usize; 2]) -> String {
    format!("{nemesis:nemeses$}  {workload:workloads$}  {valid:>12}  {time:>12}  {faults:>8}  {operations:>12}\n")
}

/// Returns the table, followed by the runs that were not valid. If fewer tests than `planned` were run, the last line
/// shows how many are missing.
pub fn table(outcomes: &[Outcome], planned: usize) -> String {
    let (mut rows, mut all) = (BTreeMap::<(Option<usize>, &str, &str), Row>::new(), Row::default());
    for outcome in outcomes {
        let place = outcomes.iter().position(|first| first.nemesis == outcome.nemesis);
        rows.entry((place, &outcome.nemesis, &outcome.workload)).or_default().add(outcome);
        all.add(outcome);
    }
    let width = |names: &mut dyn Iterator<Item = usize>| names.max().unwrap_or(0).max("workload".len());
    let widths = [
        width(&mut outcomes.iter().map(|outcome| outcome.nemesis.len())),
        width(&mut outcomes.iter().map(|outcome| outcome.workload.len())),
    ];
    let mut text = line(["nemesis", "workload", "valid", "tested for", "faults", "operations"], widths);
    text.extend(rows.iter().map(|((_, nemesis, workload), row)| row.line(nemesis, workload, widths)));
    text += &all.line("all", "", widths);
    for outcome in outcomes.iter().filter(|outcome| outcome.exit != Exit::Valid) {
        let line =
            format!("{}, {}, seed {}: {}", outcome.nemesis, outcome.workload, outcome.seed, outcome.exit.meaning());
        let reason = match (&outcome.results, &outcome.folder) {
            (Some(results), Some(folder)) => reason_of(results, &RunDir::new(folder)),
            _ => Reason::new(&outcome.reason),
        };
        text += &format!("\n{}{}", beside("", &line), beside("  ", &reason.line));
        text.extend(reason.remarks.iter().map(|remark| beside(BULLET, remark)));
        if let Some(folder) = &outcome.folder {
            let _ = writeln!(text, "  {}", folder.join("report.html").display());
        }
        let _ = writeln!(text, "  to reproduce it, run\n{}", outcome.reproduce);
    }
    let missing = planned - outcomes.len();
    if missing > 0 {
        let _ = write!(text, "\ninterrupted: {} not carried out\n", plural(missing as u64, "test was", "tests were"));
    }
    text
}
