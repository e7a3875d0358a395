//! Looks for damage that clients may never see. Each check is one statement, so it needs no pause of the load.

use crate::{
    Database, Isolation, Server,
    catalog::{Entry, Index},
    error::{Class, Error},
    session::Session,
    setup::PAD,
    step::FIRST_OTHER_ID,
    template::fill_with,
    wire::Reply,
};
use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, atomic::Ordering::SeqCst},
    time::Duration,
};
use tokio::time::sleep;
use whitewater_engine::system::Excuse;
use whitewater_model::{checker::replicas::Dump, lock, store::Sender};

/// At this level, a query of either dialect reads one snapshot and takes no locks, also at a replica.
const LEVEL: Isolation = Isolation::RepeatableRead;
/// A job that the end of the load has left running may disturb the last audit.
const LAST_TRIES: u32 = 8;
const LAST_PAUSE: Duration = Duration::from_millis(250);
const SUMS: &str = "COUNT(*), SUM(id), SUM(n)";
const BULK_CHANGES: &str = "Bulk Changes";

/// The sessions of the audits, by their nodes.
#[derive(Default)]
pub(crate) struct Sessions(BTreeMap<String, Session>);

impl Sessions {
    /// A server stays due until its audit has ended.
    pub async fn audit_due(&mut self, database: &Arc<Database>) {
        let due = mem::take(&mut *lock(&database.unaudited));
        for server in due {
            if self.audit(database, &server).await.is_err() {
                lock(&database.unaudited).insert(server);
            }
        }
    }

    async fn audit(&mut self, database: &Arc<Database>, server: &Server) -> Result<(), Error> {
        let mut session = match self.0.remove(&server.name).filter(Session::is_usable) {
            Some(session) => session,
            None => database.open(server, LEVEL).await?,
        };
        begin(&mut session).await?;
        // A replica may lack these rows after a restart. Its dump has to have them in the end.
        if !session.is_replica {
            check_untouched_rows(&mut session).await?;
        }
        check_ids(&mut session).await?;
        check_batch_rows(&mut session).await?;
        for entry in &database.selection().0 {
            match check_entry(&mut session, entry).await {
                // The index of a job exists only at times, and MySQL refuses a hint without it.
                Err(error) if entry.job.is_some() && !error.ends_session() => {}
                checked => checked?,
            }
        }
        session.query("COMMIT").await?;
        database.journal().audit.audits += 1;
        self.0.insert(server.name.clone(), session);
        Ok(())
    }
}

pub(crate) async fn finally(database: &Arc<Database>, nodes: &[String]) -> Result<(), String> {
    let mut result = Ok(());
    for server in database.servers().iter().filter(|server| nodes.contains(&server.name)) {
        let mut tries = 1..LAST_TRIES;
        while let Err(error) = audit_with_plans(database, server).await {
            if tries.next().is_none() || matches!(error, Error::Timeout) {
                result = Err(format!("{}: {error}", server.name));
                break;
            }
            sleep(LAST_PAUSE).await;
        }
    }
    result
}

/// Also fails if the audit of an index reads only the table, and so proves nothing.
async fn audit_with_plans(database: &Arc<Database>, server: &Server) -> Result<(), Error> {
    Sessions::default().audit(database, server).await?;
    let Some([table_scan, index_scan]) = &database.statements().plan_words else { return Ok(()) };
    let mut session = database.open(server, LEVEL).await?;
    begin(&mut session).await?;
    for (_, index) in database.selection().parts(|entry| entry.index.as_ref().filter(|_| entry.job.is_none())) {
        let plan = session.query(&format!("EXPLAIN SELECT {SUMS} FROM ww_lists WHERE {}", index.all)).await?;
        let plan = plan.rows().concat().concat();
        if plan.contains(table_scan) && !plan.contains(index_scan) {
            return Err(Error::UnusedIndex(index.name.clone(), index.all.clone()));
        }
    }
    session.query("COMMIT").await.map(drop)
}

async fn begin(session: &mut Session) -> Result<(), Error> {
    session.begin_unit(Sender::Audit, session.database.patience);
    let begin = fill_with(&session.statements().begin, &[("level", &LEVEL.keywords())]);
    session.query(&begin).await?;
    session.stay_at_primary().await?;
    // A pooler may give each transaction another session of the server.
    session.query_all(&session.settings.clone()).await
}

fn table(hint: &str) -> String {
    format!("ww_lists {hint}").trim_end().to_owned()
}

/// The filler rows that no statement changes. Batches change those with even IDs.
struct Untouched {
    /// A condition that fits no index.
    filter: &'static str,
    count: i64,
    sum_of_ids: i64,
}

impl Untouched {
    fn of(database: &Database) -> Untouched {
        let rows = database.selection().filler_rows();
        if database.selection().0.iter().any(|entry| entry.batch.is_some()) {
            Untouched { filter: "MOD(id, 2) = -1", count: rows / 2, sum_of_ids: -rows * rows / 4 }
        } else {
            Untouched { filter: "SIGN(id) = -1", count: rows, sum_of_ids: -rows * (rows + 1) / 2 }
        }
    }
}

/// Returns the query for the untouched rows that still have their values.
pub(crate) fn untouched_rows(session: &Session) -> String {
    let table = table(&session.statements().table_hint);
    let filter = Untouched::of(&session.database).filter;
    format!(
        "SELECT COUNT(*), SUM(id) FROM {table} WHERE {filter} AND code = id AND n + LENGTH(list) = 0 AND pad = {PAD}"
    )
}

pub(crate) fn has_untouched_rows(database: &Database, reply: &Reply) -> bool {
    let Untouched { count, sum_of_ids, .. } = Untouched::of(database);
    reply.rows().first().is_some_and(|row| numbers(row) == [Some(count as f64), Some(sum_of_ids as f64)])
}

/// A server may print a sum with a fraction.
fn numbers(values: &[String]) -> Vec<Option<f64>> {
    values.iter().map(|value| value.parse().ok()).collect()
}

async fn check_untouched_rows(session: &mut Session) -> Result<(), Error> {
    let query = untouched_rows(session);
    let reply = session.query(&query).await?;
    if !has_untouched_rows(&session.database, &reply) {
        let Untouched { count, sum_of_ids, .. } = Untouched::of(&session.database);
        let found = reply.first_value().unwrap_or("0");
        // The node may be a pooler, so the claim does not say who has lost or changed the rows.
        let claim = format!("returns {found} intact rows of the {count} that no statement changes");
        let expected = format!("The right answer is `({count}, {sum_of_ids})`.");
        session.accuse("Untouched Rows", Excuse::LostCommits, &claim, vec![told(&query, &reply), expected]);
    }
    Ok(())
}

/// Clients read only their own keys, so they would miss a row with a higher ID.
async fn check_ids(session: &mut Session) -> Result<(), Error> {
    let query = format!("SELECT MIN(id), MAX(id) FROM ww_lists WHERE id < {FIRST_OTHER_ID}");
    let reply = session.query(&query).await?;
    let known = -session.database.selection().filler_rows()..=session.database.highest_id.load(SeqCst) as i64;
    if let Some(id) = reply.rows().concat().iter().find(|id| id.parse().is_ok_and(|id: i64| !known.contains(&id))) {
        let claim = format!("has the row {id}, which no statement has inserted");
        session.accuse("Known Rows", Excuse::DamagedFile, &claim, vec![told(&query, &reply)]);
    }
    Ok(())
}

/// Batches delete these rows, insert them again, and move the `y` in their `pad`.
async fn check_batch_rows(session: &mut Session) -> Result<(), Error> {
    if session.database.selection().0.iter().all(|entry| entry.batch.is_none()) {
        return Ok(());
    }
    let is_intact = format!("n = 0 AND list = '' AND LENGTH(pad) = LENGTH({PAD}) AND TRIM(BOTH 'x' FROM pad) = 'y'");
    let query = format!("SELECT * FROM ww_lists WHERE id < 0 AND MOD(id, 2) = 0 AND ({is_intact}) IS NOT TRUE LIMIT 3");
    let reply = session.query(&query).await?;
    if let Some(id) = reply.first_value() {
        let claim = format!("has values in the row {id} that no statement has written");
        session.accuse_part("values", BULK_CHANGES, Excuse::DamagedFile, &claim, vec![told(&query, &reply)]);
    }
    Ok(())
}

pub(crate) fn check_batch_count(session: &Session, statement: &str, reply: &Reply, expected: u64) {
    if let Some(count) = reply.count.filter(|count| *count != expected) {
        let claim = format!("changes {count} rows with a statement that has to change {expected}");
        let reason = "Only this session changes these rows, and all its earlier statements have succeeded.".to_owned();
        session.accuse_part("count", BULK_CHANGES, Excuse::LostCommits, &claim, vec![told(statement, reply), reason]);
    }
}

async fn check_entry(session: &mut Session, entry: &Entry) -> Result<(), Error> {
    if let Some(rule) = &entry.rule {
        let query = format!("SELECT * FROM ww_lists WHERE ({rule}) IS NOT TRUE LIMIT 3");
        let reply = session.query(&query).await?;
        if let Some(id) = reply.first_value() {
            let claim = format!("has the row {id}, in which `{rule}` does not hold");
            session.accuse_part(rule, "Derived Columns", Excuse::DamagedFile, &claim, vec![told(&query, &reply)]);
            // With this query, the proof can find the writers of the row.
            if let Ok(id) = id.parse::<u64>() {
                session.row = Some(id);
                session.query(&format!("SELECT * FROM ww_lists WHERE id = {id}")).await?;
                session.row = None;
            }
        }
    }
    match &entry.index {
        Some(index) => check_index(session, index).await,
        None => Ok(()),
    }
}

async fn check_index(session: &mut Session, Index { name, hint, all }: &Index) -> Result<(), Error> {
    let through_index = format!("FROM {} WHERE {all}", table(hint));
    // No index has `pad`, so the server has to read the table.
    let through_table = format!("FROM {} WHERE COALESCE(LENGTH(pad), 0) >= 0", table(&session.statements().table_hint));
    let query = format!("SELECT 'index', {SUMS} {through_index} UNION ALL SELECT 'table', {SUMS} {through_table}");
    let reply = session.query(&query).await?;
    let side = |name: &str| reply.rows().iter().find(|row| row.len() > 1 && row[0] == name).map(|row| &row[1..]);
    let (Some(index), Some(table)) = (side("index"), side("table")) else {
        return Err(Error::Abandoned("an audit has got no sums"));
    };
    if numbers(index) == numbers(table) {
        return Ok(());
    }
    let claim = match index[0] == table[0] {
        true => format!("finds other rows through the index {name} than in the table"),
        false => format!("finds {} rows through the index {name}, and {} in the table", index[0], table[0]),
    };
    session.accuse_part(name, "Index Agreement", Excuse::DamagedFile, &claim, vec![told(&query, &reply)]);
    // This costly query names the rows for the proof.
    let both = format!("SELECT id, n, 'index' AS side {through_index} UNION ALL SELECT id, n, 'table' {through_table}");
    let differing =
        format!("SELECT id, n, MIN(side), COUNT(*) FROM ({both}) AS sides GROUP BY id, n HAVING COUNT(*) <> 2");
    session.query(&differing).await.map(drop)
}

fn told(query: &str, reply: &Reply) -> String {
    format!("`{query}` returned `{reply}`.")
}

/// Returns each row of the clients, and sums of the filler rows with equal values.
pub(crate) async fn dump(database: &Arc<Database>, server: &Server) -> Result<Dump, Error> {
    let mut session = database.open(server, LEVEL).await?;
    let entries = match entries(&mut session).await {
        Err(error) if error.class() == Some(Class::MissingTable) => vec!["no table ww_lists".to_owned()],
        entries => entries?,
    };
    Ok(Dump { revision: None, content: entries.into() })
}

async fn entries(session: &mut Session) -> Result<Vec<String>, Error> {
    let values = "code - id, n, list, LENGTH(pad), POSITION('y' IN pad), REPLACE(pad, 'x', '')";
    let filler = format!("SELECT COUNT(*), SUM(id), {values} FROM ww_lists WHERE id < 0 GROUP BY {values}");
    begin(session).await?;
    let mut entries = Vec::new();
    for (label, query) in [
        ("row", "SELECT id, code, n, list, pad FROM ww_lists WHERE id >= 0"),
        ("filler rows", &filler),
        ("untouched rows", &untouched_rows(session)),
    ] {
        let rows = session.query(query).await?.rows.unwrap_or_default();
        entries.extend(
            rows.into_iter().map(|row| format!("{label} {}", Reply { rows: Some(vec![row]), ..Reply::default() })),
        );
    }
    session.query("COMMIT").await?;
    Ok(entries)
}
