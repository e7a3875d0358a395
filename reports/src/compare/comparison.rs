//! The differences between two groups of runs.

use super::measured::{Measure, MeasuredRun};
use crate::{
    previous::fields,
    text::{listed, plural},
    wrap::beside,
};
use serde::Serialize;
use std::{
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
};
use whitewater_model::{statistics::Difference, test::Test};

/// The fields of a test that may differ between compared runs without a remark.
const FREE: [&str; 8] = ["nemesis", "seed", "out", "program", "program_version", "binaries", "reproduce", "replay_of"];

/// The differences between a first and a second group of runs.
#[derive(Debug, Serialize)]
pub struct Comparison {
    /// One row for each quantity that was measured in both groups.
    pub rows: Vec<Row>,
    /// The number of runs without a counterpart. They are not compared.
    pub unpaired: usize,
    /// The settings in which compared runs differ.
    pub settings: BTreeSet<String>,
}

/// The difference in one quantity.
#[derive(Debug, Serialize)]
pub struct Row {
    pub measure: Measure,
    #[serde(flatten)]
    pub difference: Difference,
    pub change: Change,
}

/// The meaning of a difference for users of the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Change {
    Better,
    Worse,
    /// The difference cannot be told from noise.
    Unclear,
}

fn pairs<'a>(first: &'a [MeasuredRun], second: &'a [MeasuredRun]) -> Vec<(&'a MeasuredRun, &'a MeasuredRun)> {
    let mut plans = BTreeMap::<_, [Vec<&MeasuredRun>; 2]>::new();
    for (group, runs) in [first, second].into_iter().enumerate() {
        for run in runs {
            plans.entry(plan(&run.test)).or_default()[group].push(run);
        }
    }
    plans.into_values().flat_map(|[first, second]| first.into_iter().zip(second)).collect()
}

impl Comparison {
    /// Compares runs in pairs. The runs of a pair have the same workload and nemeses.
    pub fn of(first: &[MeasuredRun], second: &[MeasuredRun]) -> Comparison {
        let pairs = pairs(first, second);
        let measures: BTreeSet<&Measure> = pairs.iter().flat_map(|(first, _)| first.measures.keys()).collect();
        let row = |measure: &Measure| {
            let values = |(first, second): &(&MeasuredRun, &MeasuredRun)| {
                Some((*first.measures.get(measure)?, *second.measures.get(measure)?))
            };
            let difference = Difference::of(&pairs.iter().filter_map(values).collect::<Vec<_>>())?;
            Some(Row { change: Change::of(measure, &difference), measure: measure.clone(), difference })
        };
        Comparison {
            rows: measures.into_iter().filter_map(row).collect(),
            unpaired: first.len() + second.len() - 2 * pairs.len(),
            settings: pairs.iter().flat_map(|(first, second)| differing(&first.test, &second.test)).collect(),
        }
    }

    /// Returns the latencies and the time to recover that are worse in the second group by more than this share.
    pub fn slowdowns(&self, limit: f64) -> impl Iterator<Item = &Row> {
        let is_slower = move |row: &&Row| row.change == Change::Worse && row.difference.ratio > 1.0 + limit;
        self.rows.iter().filter(|row| row.measure != Measure::Throughput).filter(is_slower)
    }

    /// Returns a sentence for each quantity of which the runs show neither that it keeps this limit nor that it misses it: it
    /// is over the limit but within the noise, an operation succeeds only in the first group, or only the second has outages.
    #[doc(hidden)]
    pub fn undecided(first: &[MeasuredRun], second: &[MeasuredRun], limit: f64) -> Vec<String> {
        let (rows, pairs) = (Comparison::of(first, second).rows, pairs(first, second));
        let mut one_sided: BTreeSet<&Measure> = pairs.iter().flat_map(|(first, _)| first.measures.keys()).collect();
        one_sided.retain(|measure| matches!(measure, Measure::Latency(_)));
        let outages = pairs.iter().filter(|(_, second)| second.measures.contains_key(&Measure::Recovery)).count();
        if 2 * outages > pairs.len() {
            one_sided.insert(&Measure::Recovery);
        }
        one_sided.retain(|measure| rows.iter().all(|row| row.measure != **measure));
        let is_open = |row: &&Row| row.change == Change::Unclear && row.difference.ratio > 1.0 + limit;
        let open = rows.iter().filter(|row| row.measure != Measure::Throughput).filter(is_open);
        let noisy = open.map(|row| format!("{} {} %, which may be noise", row.measure, percent(row.difference.ratio)));
        noisy.chain(one_sided.iter().map(|measure| format!("only one side has a {measure}"))).collect()
    }

    /// Returns whether operations outside faults were measured in both groups.
    pub fn has_latency(&self) -> bool {
        self.rows.iter().any(|row| matches!(row.measure, Measure::Latency(_)))
    }

    /// Returns the table and remarks on it. The names are those of the groups.
    pub fn text(&self, [first, second]: [&str; 2]) -> String {
        let width = self.rows.iter().map(|row| row.measure.to_string().chars().count()).max().unwrap_or_default();
        let mut text =
            format!("{:width$}  {first:>8}  {second:>8}  {:>10}  {:>17}\n", "", "difference", "95 % interval");
        for Row { measure, difference, change } in &self.rows {
            let [first, second] = difference.means.map(|mean| measure.text(mean));
            let (by, interval) = (percent(difference.ratio), difference.interval);
            let interval = interval.map(|(low, high)| format!("{} to {} %", percent(low), percent(high)));
            let (name, interval) = (measure.to_string(), interval.unwrap_or_else(|| "–".to_owned()));
            let word = change.word();
            let _ = writeln!(text, "{name:width$}  {first:>8}  {second:>8}  {by:>8} %  {interval:>17}  {word}");
        }
        let remarks = self.remarks();
        if !remarks.is_empty() {
            text.push('\n');
        }
        text.extend(remarks.iter().map(|remark| beside("", remark)));
        text
    }

    fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        if self.rows.iter().any(|row| row.change == Change::Unclear) {
            let unclear = "unclear: the difference cannot be told from noise. More runs show smaller differences.";
            remarks.push(unclear.to_owned());
        }
        if self.unpaired > 0 {
            let runs = plural(self.unpaired as u64, "run was", "runs were");
            remarks.push(format!("{runs} left out: the other side has too few with this workload and these nemeses."));
        }
        if !self.settings.is_empty() {
            let settings: Vec<String> = self.settings.iter().cloned().collect();
            remarks.push(format!("The runs also differ in {}.", listed(&settings)));
        }
        remarks
    }
}

impl Change {
    fn of(measure: &Measure, difference: &Difference) -> Change {
        match (difference.direction(), measure) {
            (Ordering::Equal, _) => Change::Unclear,
            (Ordering::Greater, Measure::Throughput) | (Ordering::Less, Measure::Latency(_) | Measure::Recovery) => {
                Change::Better
            }
            _ => Change::Worse,
        }
    }

    fn word(self) -> &'static str {
        match self {
            Change::Better => "better",
            Change::Worse => "worse",
            Change::Unclear => "unclear",
        }
    }
}

/// Returns what the runs of a pair have in common: the workload and the nemeses. Those of a swarm depend on the seed.
fn plan(test: &Test) -> (&str, bool, &[String]) {
    let nemeses: &[String] = if test.swarm { &[] } else { &test.nemesis };
    (&test.workload, test.swarm, nemeses)
}

/// Returns the names of the settings in which two tests differ.
fn differing(first: &Test, second: &Test) -> Vec<String> {
    let [first, second] = [first, second].map(fields);
    let names: BTreeSet<&String> = first.keys().chain(second.keys()).collect();
    let differs = |name: &&&String| !FREE.contains(&name.as_str()) && first.get(**name) != second.get(**name);
    names.iter().filter(differs).map(|name| (*name).clone()).collect()
}

/// Returns a ratio as the difference from 1 in percent, such as `+30.0`.
pub fn percent(ratio: f64) -> String {
    format!("{:+.1}", 100.0 * (ratio - 1.0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::checker::Performance;

    fn run(nemesis: &str, seed: u64, read_ms: f64, recovery_ms: Option<f64>) -> MeasuredRun {
        let test = Test { nemesis: vec![nemesis.to_owned()], seed, ..Test::example() };
        let performance = Performance { latency_ms: BTreeMap::from([("read".to_owned(), read_ms)]), recovery_ms };
        MeasuredRun::new(test, 100.0 + seed as f64, &performance)
    }

    #[test]
    fn runs_are_compared_with_those_of_the_same_plan() {
        let old = [run("kill", 1, 10.0, Some(200.0)), run("pause", 1, 40.0, None), run("kill", 2, 10.0, Some(400.0))];
        let new = [run("pause", 5, 52.0, None), run("kill", 5, 13.1, Some(410.0)), run("kill", 6, 12.9, Some(190.0))];
        let comparison = Comparison::of(&old, &new);
        let rows = comparison.rows.iter().map(|row| (row.measure.to_string(), row.difference.pairs, row.change));
        let expected = [
            ("read latency", 3, Change::Worse),
            ("throughput", 3, Change::Better),
            ("time to recover", 2, Change::Unclear),
        ];
        assert!(rows.eq(expected.map(|(name, pairs, change)| (name.to_owned(), pairs, change))), "{comparison:?}");
        assert_eq!((comparison.unpaired, comparison.settings.len()), (0, 0));
        let slower = |limit| comparison.slowdowns(limit).map(|row| row.measure.to_string()).collect::<Vec<_>>();
        assert_eq!((slower(0.2), slower(0.4)), (vec!["read latency".to_owned()], vec![]));
        let text = comparison.text(["A", "B"]);
        assert!(text.lines().any(|line| line.starts_with("read latency") && line.ends_with("worse")), "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    }

    #[test]
    fn what_cannot_be_compared_is_named() {
        let other = run("kill", 3, 20.0, None);
        let other = MeasuredRun { test: Test { nodes: 5, ..other.test }, ..other };
        let comparison = Comparison::of(&[run("kill", 1, 10.0, None), run("kill", 2, 10.0, None)], &[other]);
        assert_eq!((comparison.unpaired, comparison.settings.iter().next().map(String::as_str)), (1, Some("nodes")));
        assert!(comparison.rows.iter().all(|row| row.change == Change::Unclear), "one pair shows no noise");
        let text = comparison.text(["A", "B"]);
        assert!(text.contains("1 run was left out") && text.contains("differ in nodes"), "{text}");
        assert!(Comparison::of(&[run("kill", 1, 10.0, None)], &[run("pause", 1, 10.0, None)]).rows.is_empty());
    }
}
