//! The work beside the clients: jobs of maintenance, batches on the filler rows, and the commits that clients have left open.
//! None of it changes a row of a client, and each statement may fail.

use crate::{
    Database, Isolation, Server, audit, catalog::Entry, error::Error, selection::Rng, session::Session,
    template::fill_with, transaction::NAME_PREFIX,
};
use rand::{RngExt, seq::IndexedRandom};
use std::{future::pending, ops::Range, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};
use whitewater_model::{lock, seed, store::Sender};

/// The mean pause between two jobs.
const JOB_PAUSE: Duration = Duration::from_millis(50);
/// The same between the statements of a batch, for each of its rows. The server should have time to clean up dead rows.
const BATCH_PAUSE_PER_ROW: Duration = Duration::from_micros(60);
/// A job takes almost no virtual time, so a simulation adds this for each row, and the cost of so many rows for any job.
const SIMULATED_PAUSE_PER_ROW: Duration = Duration::from_micros(50);
const SIMULATED_ROWS_MIN: i64 = 8192;
/// The sizes of batches. A large one changes many pages once. A small one is repeated for a while, so its rows get long
/// chains of versions, as counters and queues do. Clients cannot do that, because their lists would grow.
const LARGE_BATCH: i64 = 4096;
const SMALL_BATCH: i64 = 32;
const REPEAT_TIME: Duration = Duration::from_secs(1);
/// The time between two searches for prepared transactions. Their locks block the clients meanwhile.
const ORPHAN_PAUSE: Duration = Duration::from_millis(250);

pub(crate) async fn run(database: &Arc<Database>) -> ! {
    tokio::select! {
        biased;
        never = run_jobs(database) => never,
        never = run_batches(database) => never,
        never = commit_orphans(database) => never,
    }
}

/// An audit comes before the next job, which could repair the damage.
async fn run_jobs(database: &Arc<Database>) -> ! {
    let jobs = database.selection().parts(|entry| entry.job.as_ref());
    let mut worker = Worker::new(database, "jobs");
    let mut auditor = audit::Sessions::default();
    loop {
        worker.pause(JOB_PAUSE).await;
        auditor.audit_due(database).await;
        let Some((entry, _)) = jobs.choose(&mut worker.rng) else { continue };
        let Some(session) = worker.session(Sender::Maintenance).await else { continue };
        let result = run_job(session, entry).await;
        database.journal().interrupted_jobs += u64::from(result.as_ref().is_err_and(Error::ends_session));
        worker.note(entry, result);
        lock(&database.unaudited).extend(database.servers());
        auditor.audit_due(database).await;
    }
}

pub(crate) async fn run_job(session: &mut Session, entry: &Entry) -> Result<(), Error> {
    session.try_all(&entry.cleanup).await?;
    session.query_all(entry.job.as_deref().unwrap_or_default()).await
}

async fn run_batches(database: &Arc<Database>) -> ! {
    let batches = database.selection().parts(|entry| entry.batch.as_ref());
    let rows = database.selection().filler_rows();
    let mut worker = Worker::new(database, "batches");
    // After an error, a statement may have been left out, or may still take effect.
    let mut are_rows_known = database.are_sessions_ordered;
    for (entry, _) in batches.iter().cycle() {
        // Small batches would send more statements than clients with a limited rate.
        let is_small = !database.has_rate && !database.is_simulated && worker.rng.random();
        let size = if is_small { SMALL_BATCH } else { LARGE_BATCH };
        let low = worker.rng.random_range(0..rows) / size * size - rows;
        let statements = batch(entry, low..(low + size).min(0));
        let end = Instant::now() + if is_small { REPEAT_TIME } else { Duration::ZERO };
        for (position, statement) in statements.iter().enumerate().cycle() {
            worker.pause(BATCH_PAUSE_PER_ROW * size as u32).await;
            are_rows_known &= worker.session.as_ref().is_none_or(Session::is_usable);
            let Some(session) = worker.session(Sender::Batch).await else { break };
            let result = session.query(statement).await;
            match &result {
                Ok(reply) if are_rows_known && reply.count.is_some() => {
                    audit::check_batch_count(session, statement, reply, size.min(rows) as u64 / 2);
                }
                Ok(_) => database.journal().has_unchecked_batches = true,
                Err(_) => are_rows_known = false,
            }
            worker.note(entry, result.map(drop));
            if position + 1 == statements.len() && Instant::now() >= end {
                break;
            }
        }
    }
    pending().await
}

pub(crate) fn batch(entry: &Entry, ids: Range<i64>) -> Vec<String> {
    let (low, high) = (ids.start, ids.end - 1);
    entry.batch.iter().flatten().map(|statement| fill_with(statement, &[("low", &low), ("high", &high)])).collect()
}

struct Worker<'a> {
    database: &'a Arc<Database>,
    rng: Rng,
    session: Option<Session>,
    /// The end of the last pause.
    busy_since: Instant,
}

impl<'a> Worker<'a> {
    fn new(database: &'a Arc<Database>, name: &str) -> Worker<'a> {
        Worker { database, rng: seed::rng(database.seed, name), session: None, busy_since: Instant::now() }
    }

    /// Beside clients with a limited rate, a worker rests for half of the time or more.
    async fn pause(&mut self, usual: Duration) {
        let rows =
            if self.database.is_simulated { self.database.selection().filler_rows() + SIMULATED_ROWS_MIN } else { 0 };
        let mean = usual + SIMULATED_PAUSE_PER_ROW * rows as u32;
        let rest = if self.database.has_rate { self.busy_since.elapsed() } else { Duration::ZERO };
        sleep(rest + mean.mul_f64(self.rng.random_range(0.0..2.0))).await;
        self.busy_since = Instant::now();
    }

    async fn session(&mut self, sender: Sender) -> Option<&mut Session> {
        if !self.session.as_ref().is_some_and(Session::is_usable) {
            self.session = self.database.open_primary(Isolation::ReadCommitted).await.ok();
        }
        let session = self.session.as_mut()?;
        session.begin_unit(sender, self.database.patience);
        Some(session)
    }

    fn note(&self, entry: &'static Entry, result: Result<(), Error>) {
        let mut journal = self.database.journal();
        match result {
            Ok(()) => journal.count(&[entry]),
            Err(error) => _ = journal.errors.insert(&entry.name, format!("each try during the load failed ({error})")),
        }
    }
}

/// Commits the prepared transactions whose clients have given up, as a coordinator does. Their outcomes are unknown.
pub(crate) async fn commit_orphans(database: &Arc<Database>) -> ! {
    if database.selection().0.iter().filter_map(|entry| entry.frame.as_ref()).all(|frame| frame.prepare.is_empty()) {
        pending::<!>().await;
    }
    loop {
        sleep(ORPHAN_PAUSE).await;
        for server in database.servers() {
            let _is_repeated = commit_orphans_at(database, &server).await;
        }
    }
}

async fn commit_orphans_at(database: &Arc<Database>, server: &Server) -> Result<(), Error> {
    let mut session = database.open(server, Isolation::ReadCommitted).await?;
    if session.is_replica {
        return Ok(());
    }
    let statements = database.statements();
    for row in session.query(&statements.list_prepared).await?.rows() {
        let unit = row.last().and_then(|name| name.strip_prefix(NAME_PREFIX)?.parse::<u64>().ok());
        if let Some(unit) = unit.filter(|unit| !lock(&database.committing).contains(unit)) {
            // A proof shows the statement with those of the transaction.
            session.unit = unit;
            let commit = fill_with(&statements.commit_prepared, &[("name", &format!("{NAME_PREFIX}{unit}"))]);
            session.try_query(&commit).await?;
        }
    }
    Ok(())
}
