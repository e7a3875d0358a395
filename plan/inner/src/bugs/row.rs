//! A row of the table of bugs, and the table itself.

use crate::recipe::Recipe;
use serde::{Serialize, Serializer, ser::SerializeStruct};
use std::collections::BTreeMap;
use whitewater_model::{
    statistics::{Median, Rate},
    words::markdown,
};
use whitewater_search::series::Outcome;

/// The findings for one bug.
#[derive(Clone, Debug, Default)]
pub struct Row {
    pub bug: String,
    /// The recipe for finding the bug, or `None` if there is none yet.
    pub recipe: Option<Recipe>,
    /// The findings of the runs with the bug.
    pub with_bug: Vec<Outcome>,
    /// The findings of the replays of the first run that showed the bug.
    pub replayed: Vec<Outcome>,
    /// The findings of the runs of correct nodes with the same recipe.
    pub correct: Vec<Outcome>,
}

impl Row {
    /// Returns in how many runs the bug was found.
    pub fn rate(&self) -> Rate {
        rate(&self.with_bug)
    }

    /// Returns the median time until the bug was found.
    fn median(&self) -> Option<Median> {
        let times: Vec<f64> = self.with_bug.iter().filter_map(|found| found.time_s).collect();
        Median::of(&times)
    }

    /// Returns the symptoms and the number of runs in which each was found, the most frequent first.
    fn seen_by(&self) -> Vec<(String, usize)> {
        let mut counts = BTreeMap::<String, usize>::new();
        for symptom in self.with_bug.iter().filter_map(|found| found.symptom.as_ref()) {
            *counts.entry(symptom.to_string()).or_default() += 1;
        }
        let mut counts: Vec<_> = counts.into_iter().collect();
        counts.sort_by_key(|(_, count)| usize::MAX - count);
        counts
    }

    /// Returns how many replays showed a symptom that the bug had shown before.
    fn replays(&self) -> Rate {
        let known = |found: &&Outcome| self.with_bug.iter().any(|other| other.symptom == found.symptom);
        let shown = self.replayed.iter().filter(|found| found.symptom.is_some()).filter(known).count();
        Rate { shown: shown as u32, trials: self.replayed.len() as u32 }
    }

    /// Returns the command that repeats the first run that found the bug. If the recipe has a written schedule, the
    /// command is `bugs`, which reads the schedule from the recipe.
    fn reproduce(&self) -> Option<String> {
        let found = self.with_bug.iter().find(|found| found.symptom.is_some())?;
        let Some(recipe) = self.recipe.as_ref().filter(|recipe| !recipe.faults.is_empty()) else {
            return Some(found.reproduce.clone());
        };
        let world = recipe.world();
        Some(format!("{} bugs --bug {}{world} --seed {} --times 1", crate::start_command(), self.bug, found.seed))
    }

    fn cells(&self) -> [String; 8] {
        let Some(recipe) = &self.recipe else {
            let mut cells: [String; 8] = Default::default();
            (cells[0], cells[1]) = (format!("`{}`", self.bug), "no recipe yet".to_owned());
            return cells;
        };
        let replays = self.replays();
        let median = self.median().map(|Median { median, low, high, confidence }| {
            // With fewer than six values, there is no 95 % confidence interval for the median.
            let how_sure = if confidence < 0.95 { " (all)" } else { "" };
            format!("{median:.1} s ({low:.1}–{high:.1} s{how_sure})")
        });
        let seen_by = match self.seen_by().as_slice() {
            [(one, _)] => one.clone(),
            several => several.iter().map(|(by, count)| format!("{by} ({count})")).collect::<Vec<_>>().join(", "),
        };
        [
            format!("`{}`", self.bug),
            recipe.nemesis(),
            share(self.rate()),
            median.unwrap_or_default(),
            seen_by,
            share(rate(&self.correct)),
            if replays.trials == 0 { String::new() } else { format!("{} of {}", replays.shown, replays.trials) },
            self.reproduce().map(|command| format!("`{command}`")).unwrap_or_default(),
        ]
    }
}

impl Serialize for Row {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut row = serializer.serialize_struct("Row", 12)?;
        row.serialize_field("bug", &self.bug)?;
        row.serialize_field("nemesis", &self.recipe.as_ref().map(Recipe::nemesis))?;
        row.serialize_field("workload", &self.recipe.as_ref().map(Recipe::workload))?;
        row.serialize_field("options", &self.recipe.as_ref().map(|recipe| &recipe.options))?;
        row.serialize_field("found", &self.rate())?;
        row.serialize_field("interval", &self.rate().interval())?;
        row.serialize_field("median_time_s", &self.median())?;
        row.serialize_field("seen_by", &self.seen_by())?;
        row.serialize_field("reproduce", &self.reproduce())?;
        row.serialize_field("replayed", &self.replays())?;
        row.serialize_field("runs", &self.with_bug)?;
        row.serialize_field("correct_node", &self.correct)?;
        row.end()
    }
}

fn rate(runs: &[Outcome]) -> Rate {
    let shown = runs.iter().filter(|found| found.symptom.is_some()).count();
    Rate { shown: shown as u32, trials: runs.len() as u32 }
}

/// Formats a rate with its interval, such as `7 of 10 (40–89 %)`.
fn share(rate: Rate) -> String {
    let (low, high) = rate.interval();
    format!("{} of {} ({:.0}–{:.0} %)", rate.shown, rate.trials, 100.0 * low, 100.0 * high)
}

/// Returns the table in Markdown. The last row shows the correct nodes.
pub fn table(rows: &[Row]) -> String {
    const HEAD: [&str; 8] =
        ["bug", "nemesis", "found in", "median time to it", "seen by", "correct node", "replayed", "reproduce with"];
    // Bugs with the same recipe share the runs of correct nodes, which must be counted only once.
    let mut controls: Vec<&Row> = Vec::new();
    for row in rows {
        let Some(recipe) = &row.recipe else { continue };
        if !controls.iter().any(|other| other.recipe.as_ref().is_some_and(|other| other.is_like(recipe))) {
            controls.push(row);
        }
    }
    let correct: Vec<Outcome> = controls.iter().flat_map(|row| row.correct.clone()).collect();
    let recipes = format!("all {} recipes", controls.len());
    let none = String::new;
    let control = ["none (control)".to_owned(), recipes, share(rate(&correct)), none(), none(), none(), none(), none()];
    markdown(HEAD, rows.iter().map(Row::cells).chain([control]))
        + "\nIn brackets: 95 % intervals (Wilson's of the rate, of the median by the ranks of the values). (all): the least and the greatest of fewer than six values.\n"
}
