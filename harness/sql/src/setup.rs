//! Finds the features that a server supports, and creates the table with them.

use crate::{
    Database, Isolation, Server, audit,
    catalog::Entry,
    error::Error,
    maintenance,
    selection::{Chooser, Selection},
    session::Session,
    step::{Action, Step},
    transaction::Transaction,
};
use std::{io, sync::Arc};
use whitewater_engine::system::WrongSetup;
use whitewater_model::{lock, outcome::CallError, store::Sender};

const CREATE: &str = "CREATE TABLE ww_lists (id int PRIMARY KEY, code int NOT NULL, n int NOT NULL, list text NOT NULL, pad varchar(200))";
/// The value of `pad` in filler rows.
pub(crate) const PAD: &str = "RPAD('y', 200, 'x')";
/// The table for the probes has fewer rows than any other, so that a replica with it does not seem to have caught up.
const PROBE_ROWS: i64 = 2;

/// An error, with the entry whose statement has caused it.
struct Failure(Option<&'static Entry>, CallError);

fn of(entry: Option<&'static Entry>) -> impl Fn(Error) -> Failure {
    move |error| Failure(entry.filter(|entry| !entry.is_plain()), error.before_commit())
}

pub(crate) async fn prepare(database: &Arc<Database>) -> io::Result<()> {
    if database.supported.get().is_none() {
        let selection = create_supported(database).await?;
        // These entries have no statement whose successes could be counted.
        let is_passive =
            |entry: &&Entry| !has_form(entry) && entry.job.is_none() && entry.batch.is_none() && !entry.has_cases;
        database.journal().count(&Vec::from_iter(selection.0.iter().copied().filter(is_passive)));
        database.supported.get_or_init(|| selection);
    }
    for server in database.servers() {
        check_copy(database, &server).await.map_err(|error| {
            let mut advice =
                "the nodes that clients use have to replicate one database, and its log may say why it does not"
                    .to_owned();
            if database.requested.0.iter().any(|entry| !entry.is_plain()) {
                advice += ". If it starts with `--features none`, a feature has stopped the replication";
            }
            io::Error::other(format!("{} has not got the new table ({error}); {advice}", server.name))
        })?;
    }
    lock(&database.unaudited).clear();
    Ok(())
}

async fn create_supported(database: &Arc<Database>) -> io::Result<Selection> {
    let mut selection = database.requested.clone();
    loop {
        let mut session =
            database.open_primary(database.settings.isolation).await.map_err(|error| match error.is_denial() {
                true => WrongSetup::error(format!(
                    "clients cannot log in: {error}; see `user`, `password` and `database` in [client]"
                )),
                false => io::Error::other(error),
            })?;
        match Box::pin(probe_and_create(&mut session, &selection)).await {
            Ok(()) => return Ok(selection),
            Err(Failure(Some(entry), CallError::Refused(error) | CallError::Unclear(error))) => {
                database.journal().errors.insert(&entry.name, error);
                selection.0.retain(|other| other.name != entry.name);
            }
            Err(Failure(None, CallError::Refused(error))) => {
                return Err(WrongSetup::error(format!(
                    "{} refuses `{}`, which each test needs: {error}",
                    session.node, session.failed
                )));
            }
            Err(Failure(_, error)) if session.failed.is_empty() => return Err(io::Error::other(error)),
            Err(Failure(_, error)) => {
                let Session { node, failed, .. } = session;
                return Err(io::Error::other(format!(
                    "{node}: {error}; the last statement that failed was `{failed}`"
                )));
            }
        }
    }
}

async fn probe_and_create(session: &mut Session, selection: &Selection) -> Result<(), Failure> {
    let database = Arc::clone(&session.database);
    session.begin_unit(Sender::Other, database.patience);
    create_table(session, selection).await?;
    fill_table(session, PROBE_ROWS).await.map_err(of(None))?;
    probe_forms(session, &database.plain).await.map_err(|error| Failure(None, error))?;
    for entry in selection.0.iter().filter(|entry| !entry.is_plain()) {
        probe(session, entry).await.map_err(|error| Failure(Some(entry), error))?;
    }
    session.begin_unit(Sender::Schema, database.patience);
    session.try_query("SELECT version()").await.map_err(of(None))?;
    create_table(session, selection).await?;
    fill_table(session, selection.filler_rows()).await.map_err(of(None))
}

async fn create_table(session: &mut Session, selection: &Selection) -> Result<(), Failure> {
    session.query("DROP TABLE IF EXISTS ww_lists CASCADE").await.map_err(of(None))?;
    match selection.parts(|entry| entry.table_options.as_ref()).pop() {
        Some((entry, options)) => session.query(&format!("{CREATE} {options}")).await.map_err(of(Some(entry)))?,
        None => session.query(CREATE).await.map_err(of(None))?,
    };
    for entry in &selection.0 {
        session.query_all(&entry.schema).await.map_err(of(Some(entry)))?;
    }
    Ok(())
}

/// Each statement doubles the rows, because the dialects share no way to generate a series.
async fn fill_table(session: &mut Session, rows: i64) -> Result<(), Error> {
    let insert = "INSERT INTO ww_lists (id, code, n, list, pad)";
    session.query(&format!("{insert} VALUES (-{rows}, -{rows}, 0, '', {PAD})")).await?;
    for offset in (0..rows.ilog2()).map(|power| 1 << power) {
        session.query(&format!("{insert} SELECT id + {offset}, code + {offset}, n, list, pad FROM ww_lists")).await?;
    }
    Ok(())
}

fn has_form(entry: &Entry) -> bool {
    let steps = [&entry.append, &entry.read, &entry.exists, &entry.delete];
    steps.into_iter().any(Option::is_some) || entry.path.is_some() || entry.wrap.is_some() || entry.frame.is_some()
}

async fn probe(session: &mut Session, entry: &'static Entry) -> Result<(), CallError> {
    session.query_all(&entry.settings).await.map_err(Error::before_commit)?;
    if entry.frame.as_ref().is_some_and(|frame| !frame.prepare.is_empty()) {
        // Without the right to this statement, a transaction that its client has left would keep its locks.
        session.query(&session.statements().list_prepared).await.map_err(Error::before_commit)?;
    }
    if has_form(entry) {
        let selection = Selection([&session.database.plain.0[..], &[entry]].concat());
        probe_forms(session, &selection).await?;
    }
    maintenance::run_job(session, entry).await.map_err(Error::before_commit)?;
    for statement in maintenance::batch(entry, -PROBE_ROWS..0) {
        session.query(&statement).await.map_err(Error::before_commit)?;
    }
    Ok(())
}

/// Sends each step for a missing row and for an existing one. The workload judges the answers.
async fn probe_forms(session: &mut Session, selection: &Selection) -> Result<(), CallError> {
    use Action::{Append, Delete, Exists, Read, Select};
    for actions in [&[Exists, Append(1), Append(2), Exists, Read, Delete][..], &[Select(1)]] {
        let steps = Vec::from_iter(actions.iter().map(|action| Step { action: *action, keys: vec![("", 0)] }));
        Transaction { session, chooser: Chooser { selection, rng: None, used: Vec::new() } }.run(&steps).await?;
    }
    Ok(())
}

/// Succeeds if a server has the filled table. A logical replica without any table gets one, and subscribes.
async fn check_copy(database: &Arc<Database>, server: &Server) -> io::Result<()> {
    let mut session = database.open(server, Isolation::RepeatableRead).await.map_err(io::Error::other)?;
    session.begin_unit(Sender::Other, database.patience);
    if session.is_replica {
        database.journal().replica_reads = Some(0);
    }
    let counted = session.query(&audit::untouched_rows(&session)).await;
    if let Some(statement) = database.settings.subscribe.as_ref().filter(|_| session.is_replica && counted.is_err()) {
        subscribe(&mut session, statement).await.map_err(|Failure(_, error)| io::Error::other(error))?;
    }
    let has_all = audit::has_untouched_rows(database, &counted.map_err(io::Error::other)?);
    if has_all { Ok(()) } else { Err(io::Error::other("it lacks rows")) }
}

async fn subscribe(session: &mut Session, statement: &str) -> Result<(), Failure> {
    let database = Arc::clone(&session.database);
    session.query_all(&database.statements().allow_writes).await.map_err(of(None))?;
    create_table(session, database.selection()).await?;
    let subscribed = session.query(statement).await;
    if subscribed.is_err() {
        // The next attempt then begins anew, and reports this error again.
        session.query("DROP TABLE ww_lists CASCADE").await.map_err(of(None))?;
    }
    subscribed.map(drop).map_err(of(None))
}
