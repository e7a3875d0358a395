//! `whitewater bench check`: measures how long the checkers take, by the size and the kind of the history.

use super::{
    Measured,
    histories::{self, Group},
    options::CheckOptions,
    table::spread,
};
use crate::{GeneratedHistory, TransactionRecipe, coordination, transactions};
use serde::Serialize;
use std::{io::Write as _, time::Instant};
use whitewater_model::{
    checker::{
        Budget, Verdict,
        replicas::{self, Agreement, Entries, Replica},
        transactions::{History, judge},
    },
    exit::Failure,
    memory::{forget_peak, free_bytes, peak_bytes},
    store::read_history,
    synthetic::{Injection, Recipe, Synthetic, transactions_on_rows},
};

/// The number of concurrent clients.
const CLIENTS: u32 = 20;
/// The number of operations in the history that is read from a file.
const READ_OPERATIONS: u64 = 100_000;

/// A kind of history.
struct Sort {
    name: &'static str,
    keys: u32,
    unknown: f64,
    cas: f64,
    values: Option<u64>,
    injection: Option<Injection>,
    /// The number of operations, if it differs from those on the command line.
    operations: Option<u64>,
}

const PLAIN: Sort = Sort {
    name: "reads and writes",
    keys: 100,
    unknown: 0.0,
    cas: 0.0,
    values: None,
    injection: None,
    operations: None,
};

const SORTS: [Sort; 10] = [
    PLAIN,
    Sort { name: "reads and writes", keys: 1, ..PLAIN },
    Sort { name: "5 % of unknown outcome", keys: 100, unknown: 0.05, ..PLAIN },
    Sort { name: "5 % of unknown outcome", keys: 1, unknown: 0.05, ..PLAIN },
    Sort { name: "20 % compare-and-sets", keys: 100, cas: 0.2, ..PLAIN },
    Sort { name: "20 % compare-and-sets", keys: 1, cas: 0.2, ..PLAIN },
    Sort { name: "reads and writes, one stale read", keys: 100, injection: Some(Injection::StaleRead), ..PLAIN },
    Sort { name: "reads and writes of five values", keys: 100, values: Some(5), ..PLAIN },
    Sort { name: "reads and writes of five values", keys: 1, values: Some(5), operations: Some(1_000), ..PLAIN },
    // This kind is the hardest to check.
    Sort {
        name: "five values, 5 % of unknown outcome",
        keys: 1,
        values: Some(5),
        unknown: 0.05,
        operations: Some(100_000),
        ..PLAIN
    },
];

/// The transactions have the defaults of Elle's own generator: the number of keys in use at a time, and the number of
/// appends to each key.
const KEYS: u32 = 10;
const APPENDS: usize = 32;
/// Longer histories would take minutes and several gigabytes.
const TRANSACTIONS_MAX: u64 = 1_000_000;

/// The results, as `--format json` prints them.
#[derive(Debug, Serialize)]
struct Report {
    /// The version of this format: 1.
    version: u32,
    host: String,
    rounds: usize,
    clients: u32,
    rows: Vec<Row>,
    /// The results for recorded histories.
    recorded: Vec<Group>,
    /// The number of events per second that are read from JSON lines.
    events_per_second_read: f64,
}

/// The results for one history.
#[derive(Debug, Serialize)]
struct Row {
    sort: &'static str,
    keys: u32,
    /// The number of operations. For generated reads and writes, only those that the checker has to consider are
    /// counted.
    operations: usize,
    verdict: Verdict,
    /// The reason why the verdict is unknown, or what was not examined.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// The time of each round.
    ms: Vec<f64>,
    /// The greatest amount of memory that the process used while it checked the history, including the history itself.
    peak_bytes: u64,
}

/// Checks histories of each kind and returns a table.
pub fn run(options: &CheckOptions) -> Result<Measured, Failure> {
    options.check().map_err(Failure::bad_input)?;
    let recorded = match &options.histories {
        Some(folder) => histories::measure(folder, options.rounds)?,
        None => Vec::new(),
    };
    let mut rows = Vec::new();
    for sort in &SORTS {
        for operations in sort.operations.map_or_else(|| options.operations.clone(), |operations| vec![operations]) {
            eprintln!("{operations} operations: {}, keys: {}", sort.name, sort.keys);
            rows.push(measure(sort, operations, options)?);
        }
    }
    for &count in options.operations.iter().filter(|count| **count <= TRANSACTIONS_MAX) {
        eprintln!("{count} transactions on lists, keys at a time: {KEYS}");
        rows.push(measure_transactions("transactions of 1 to 4 on lists, 1 % unknown", transactions, count, options)?);
        rows.push(measure_transactions(
            "the same with predicates and deletions",
            transactions_on_rows,
            count,
            options,
        )?);
        for sort in &coordination::SORTS {
            eprintln!("{count} operations: {}", sort.name);
            rows.push(measure_coordination(sort, count, options)?);
        }
        rows.push(measure_replicas(count, options)?);
    }
    let report = Report {
        version: 1,
        host: whitewater_plan::host(),
        rounds: options.rounds,
        clients: CLIENTS,
        rows,
        recorded,
        events_per_second_read: reading(options.seed)?,
    };
    Measured::new(&report, report.table())
}

fn recipe(sort: &Sort, operations: u64, seed: u64) -> Recipe {
    let Sort { keys, unknown, cas, values, injection, .. } = *sort;
    Recipe { operations, keys, clients: CLIENTS, unknown, reads: 0.5, cas, values, found: true, injection, seed }
}

fn measure(sort: &Sort, operations: u64, options: &CheckOptions) -> Result<Row, Failure> {
    let judging = GeneratedHistory::new(recipe(sort, operations, options.seed));
    let (mut ms, mut verdict, mut reason) = (Vec::new(), Verdict::Unknown, None);
    forget_peak().map_err(Failure::trouble)?;
    for _ in 0..options.rounds {
        let judged = judging.judge(Budget::default());
        let judged = judged.map_err(|reason| Failure::trouble(std::io::Error::other(reason)))?;
        ms.push(judged.taken.as_secs_f64() * 1e3);
        (verdict, reason) = (judged.verdict, judged.reason);
    }
    let peak_bytes = peak_bytes(std::process::id()).map_err(Failure::trouble)?;
    Ok(Row { sort: sort.name, keys: sort.keys, operations: judging.operations(), verdict, reason, ms, peak_bytes })
}

fn measure_transactions(
    sort: &'static str,
    generate: fn(TransactionRecipe) -> History,
    count: u64,
    options: &CheckOptions,
) -> Result<Row, Failure> {
    let (clients, seed) = (CLIENTS, options.seed);
    let recipe = TransactionRecipe { transactions: count, keys: KEYS, appends: APPENDS, clients, unknown: 0.01, seed };
    let history = generate(recipe);
    let mut is_incomplete = false;
    let row = timed(sort, (KEYS, history.len()), options, || {
        let judgement = judge(&history, Budget::default());
        is_incomplete = judgement.is_incomplete();
        judgement.verdict()
    })?;
    let reason = "not examined: answers with several explanations (the search needs a larger budget)";
    Ok(Row { reason: is_incomplete.then(|| reason.to_owned()), ..row })
}

fn measure_coordination(sort: &coordination::Sort, count: u64, options: &CheckOptions) -> Result<Row, Failure> {
    let checker =
        whitewater_plan::registry::checker_of(sort.model, serde_json::Value::Null).map_err(Failure::trouble)?;
    let record = sort.record(count);
    timed(sort.name, (coordination::KEYS, record.operations.len()), options, || {
        checker.check(&record, Budget::default()).verdict
    })
}

fn measure_replicas(count: u64, options: &CheckOptions) -> Result<Row, Failure> {
    let content = (0..count).map(|key| (format!("k{key}"), key)).collect();
    let replica = |node: &str| {
        let entries = Entries::of(&content, false);
        Replica { node: node.to_owned(), revision: None, entries, start: 0, end: 0, since: 0 }
    };
    timed("three replicas, a key for each operation", (count as u32, count as usize), options, || {
        match replicas::compare(&["n1", "n2", "n3"].map(replica), 0) {
            Agreement::Equal => Verdict::Valid,
            _ => Verdict::Invalid,
        }
    })
}

fn timed(
    sort: &'static str,
    (keys, operations): (u32, usize),
    options: &CheckOptions,
    mut judge: impl FnMut() -> Verdict,
) -> Result<Row, Failure> {
    let (mut ms, mut verdict) = (Vec::new(), Verdict::Unknown);
    forget_peak().map_err(Failure::trouble)?;
    for _ in 0..options.rounds {
        let start = Instant::now();
        verdict = judge();
        ms.push(start.elapsed().as_secs_f64() * 1e3);
    }
    let peak_bytes = peak_bytes(std::process::id()).map_err(Failure::trouble)?;
    Ok(Row { sort, keys, operations, verdict, reason: None, ms, peak_bytes })
}

/// Returns the number of events per second that are read from a file.
fn reading(seed: u64) -> Result<f64, Failure> {
    let mut file = tempfile::NamedTempFile::new().map_err(Failure::trouble)?;
    let mut write = || -> std::io::Result<()> {
        let mut file = std::io::BufWriter::new(&mut file);
        for step in Synthetic::new(recipe(&PLAIN, READ_OPERATIONS, seed)) {
            serde_json::to_writer(&mut file, &step.event())?;
            file.write_all(b"\n")?;
        }
        file.flush()
    };
    write().map_err(Failure::trouble)?;
    let start = Instant::now();
    let recorded = read_history(file.path(), free_bytes());
    let taken = start.elapsed().as_secs_f64();
    match recorded.error {
        Some(error) => Err(Failure::trouble(error)),
        None => Ok(recorded.events as f64 / taken),
    }
}

impl Report {
    fn table(&self) -> String {
        let Report { host, rounds, clients, .. } = self;
        let mut text = format!(
            "judging histories that lie in memory, {clients} clients, half of the operations reads; {host}\n\
             medians of {rounds} rounds; in parentheses the lowest and the highest\n\
             growth: the time by n·log n, compared with the first history of the sort\n\n\
             {:<46}{:>6}{:>12}{:>26}{:>8}{:>10}{:>8}  verdict\n",
            "", "keys", "operations", "ns/op", "growth", "ms", "MiB"
        );
        let sort = |row: &Row| (row.sort, row.keys);
        for rows in self.rows.chunk_by(|a, b| sort(a) == sort(b)) {
            let by_n_log_n = |row: &Row| {
                let n = row.operations as f64;
                spread(row.ms.iter().copied())[1] / (n * (n + 1.0).log2())
            };
            for (i, row) in rows.iter().enumerate() {
                let (sort, keys) = if i == 0 { (row.sort, row.keys.to_string()) } else { ("", String::new()) };
                let [low, median, high] = spread(row.ms.iter().copied());
                let each = |ms: f64| ms * 1e6 / row.operations as f64;
                let time = format!("{:.0} ({:.0}–{:.0})", each(median), each(low), each(high));
                let growth = by_n_log_n(row) / by_n_log_n(&rows[0]);
                let mib = row.peak_bytes as f64 / f64::from(1 << 20);
                text += &format!(
                    "{sort:<46}{keys:>6}{:>12}{time:>26}{growth:>8.2}{median:>10.1}{mib:>8.0}  {}\n",
                    row.operations, row.verdict
                );
            }
        }
        for (row, reason) in self.rows.iter().filter_map(|row| Some((row, row.reason.as_ref()?))) {
            text += &format!("\n{}, keys: {}, {} operations: {reason}\n", row.sort, row.keys, row.operations);
        }
        if !self.recorded.is_empty() {
            text += &format!(
                "\n{:<46}{:<20}{:>6}{:>12}{:>26}{:>26}  verdict\n",
                "recorded", "model", "files", "operations", "µs/file", "and told why"
            );
            text.extend(self.recorded.iter().map(Group::line));
        }
        text + &format!(
            "\nreading JSON lines: {:.0} events a second; it is in no other number\n",
            self.events_per_second_read
        )
    }
}
