//! Runs the stored cases of a replay or of a saved test.

use super::{
    bench::{Bench, Outcome},
    finding::{self, Finding},
    judge::Skip,
    plan::WrittenCase,
};
use crate::{Database, error::Error};
use std::time::Duration;
use tokio::time::{Instant, sleep};

const RECONNECT_PAUSE: Duration = Duration::from_millis(50);

pub fn parse(texts: &[String]) -> Result<Vec<WrittenCase>, String> {
    let parse = |(number, text): (u32, &String)| {
        WrittenCase::parse(text).map_err(|error| format!("case {number} of `cases` cannot be read: {error}"))
    };
    (1..).zip(texts).map(parse).collect()
}

pub async fn run(database: &Database, cases: &[WrittenCase]) {
    for (number, case) in (1..).zip(cases) {
        // A failure counts only if it comes again, as for a new case.
        match (run_once(database, case, number, 0).await, run_once(database, case, number, 1).await) {
            (Ok(Outcome::Alarm(first)), Ok(Outcome::Alarm(alarm))) if first.symptom == alarm.symptom => {
                database.journal().cases.failed += 1;
                Finding { database, case, alarm: &alarm }.report();
            }
            (Err(error), _) | (_, Err(error)) => database.journal().cases.abandon(&error),
            (Ok(Outcome::Alarm(_)), _) | (_, Ok(Outcome::Alarm(_))) => database.journal().cases.unrepeated += 1,
            // A repaired server often gives up one of the transactions that had no serial order.
            (_, Ok(Outcome::Passed | Outcome::Skipped(Skip::FewCommits, _))) => database.journal().cases.passed += 1,
            (_, Ok(Outcome::Skipped(skip, error))) => {
                let error = error.map(|error| format!(": {error}")).unwrap_or_default();
                database.journal().cases.abandon(&format!("in case {number}, {}{error}", skip.words()));
            }
        }
    }
}

/// After a crash, the server needs time to come back.
async fn run_once(database: &Database, case: &WrittenCase, number: u32, repeat: u32) -> Result<Outcome, Error> {
    let start = Instant::now();
    loop {
        match Bench::open(database, 2 * number + repeat).await {
            Ok(mut bench) => {
                let outcome = bench.run(case).await;
                if let Some(execution) = bench.executions.first() {
                    finding::save_answers(database, number, case, execution);
                    let conflict = execution.first_conflict().map(|sent| (number, sent.answer.to_string()));
                    database.journal().cases.conflicts.extend(conflict);
                }
                return outcome;
            }
            Err(error) if error.is_outage() && start.elapsed() < database.patience => sleep(RECONNECT_PAUSE).await,
            Err(error) => return Err(error),
        }
    }
}
