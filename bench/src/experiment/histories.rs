//! Measures how long the checkers take for recorded histories with known verdicts.

use super::table::{cell, spread};
use serde::Serialize;
use std::{collections::BTreeMap, io, path::Path, time::Instant};
use whitewater_model::{
    checker::{Budget, Checker, Linearizability, Record, Verdict},
    exit::Failure,
    memory::free_bytes,
    store::{KnownHistory, known_histories, read_any_history},
};

/// The histories of one folder that have the same model and the same verdict. Violations are counted separately,
/// because it takes longer to prove and explain them.
#[derive(Debug, Serialize)]
pub struct Group {
    folder: String,
    model: String,
    verdict: Verdict,
    histories: usize,
    operations: usize,
    /// The average time for each certified verdict, in µs, of each round.
    us: Vec<f64>,
    /// The average time for each verdict with the explanations of all violations, in µs, of each round.
    told_us: Vec<f64>,
}

impl Group {
    /// Returns the line of the table for this group.
    pub fn line(&self) -> String {
        let Group { folder, model, verdict, histories, operations, .. } = self;
        let time = |us: &[f64]| cell(spread(us.iter().copied()), 0, 1, "");
        let (time, told) = (time(&self.us), time(&self.told_us));
        format!("{folder:<46}{model:<20}{histories:>6}{operations:>12}{time:>26}{told:>26}  {verdict}\n")
    }
}

/// Checks all histories in the table of this folder whose model is checked for linearizability.
pub fn measure(folder: &Path, rounds: usize) -> Result<Vec<Group>, Failure> {
    let mut groups: BTreeMap<(String, String, Verdict), Vec<KnownHistory>> = BTreeMap::new();
    for known in known_histories(folder).map_err(Failure::bad_input)? {
        if known.kind().is_some() {
            let folder = known.file.rsplit_once('/').map_or(String::new(), |(folder, _)| folder.to_owned());
            let verdict = if known.is_good { Verdict::Valid } else { Verdict::Invalid };
            groups.entry((folder, known.model.clone(), verdict)).or_default().push(known);
        }
    }
    groups.into_iter().map(|(sort, known)| group(sort, &known, rounds)).collect()
}

/// A history with its checker.
type Question = (Linearizability, Record);

fn group(sort: (String, String, Verdict), known: &[KnownHistory], rounds: usize) -> Result<Group, Failure> {
    let (folder, model, verdict) = sort;
    let mut questions = Vec::new();
    for history in known {
        let Some(kind) = history.kind() else { continue };
        let recorded = read_any_history(&history.path, &history.initial, free_bytes());
        if let Some(error) = recorded.error {
            return Err(Failure::bad_input(error.to_string()));
        }
        let record = Record { operations: recorded.operations, ..Record::default() };
        questions.push((Linearizability { initial: history.initial.clone(), kind }, record));
    }
    let judge = |(checker, record): &Question| checker.verdict(&record.operations, Budget::default());
    let tell = |(checker, record): &Question| Ok(checker.check(record, Budget::default()).verdict);
    let (mut us, mut told_us) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        for (us, judge) in [(&mut us, &judge as &dyn Fn(&Question) -> Result<Verdict, String>), (&mut told_us, &tell)] {
            let start = Instant::now();
            let found: Result<Vec<Verdict>, String> = questions.iter().map(judge).collect();
            us.push(start.elapsed().as_secs_f64() * 1e6 / questions.len() as f64);
            let found = found.map_err(io::Error::other).map_err(Failure::trouble)?;
            if let Some((known, found)) = known.iter().zip(found).find(|(_, found)| *found != verdict) {
                let told = format!("{}: judged {found}, but known to be {verdict}", known.path.display());
                return Err(Failure::trouble(io::Error::other(told)));
            }
        }
    }
    let operations = questions.iter().map(|(_, record)| record.operations.len()).sum();
    Ok(Group { folder, model, verdict, histories: known.len(), operations, us, told_us })
}
