//! A database in one run: the state that its clients, its maintenance and its audits share.

use crate::{
    Dialect, Isolation, Login, audit,
    catalog::{Catalog, Entry, Statements},
    client::SqlClient,
    error::Error,
    interleaving::{
        Explorer, WrittenCase, proof,
        scripts::{self, Application},
        stored,
    },
    journal::Journal,
    maintenance,
    selection::Selection,
    session::Session,
    setup,
    wire::Connection,
};
use std::{
    collections::BTreeSet,
    io,
    net::IpAddr,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};
use tokio::time::timeout;
use whitewater_engine::{
    client::{Client, ClientSpec},
    system::{Audit, Auditor, WrongSetup},
};
use whitewater_model::{
    checker::{Violation, replicas::Dump},
    features::Feature,
    future::BoxFuture,
    lock,
    store::RunDir,
    test::{Conventions, RunSpec},
    words::plural,
};

/// The time for a session that is not a client's to begin. A paused node must not keep it from the others for long.
const CONNECT_LIMIT: Duration = Duration::from_secs(5);
/// The verdict waits for this try, and does not depend on it.
const REPRODUCTION_LIMIT: Duration = Duration::from_secs(20);

#[derive(Clone, Debug)]
pub struct Settings {
    pub dialect: Dialect,
    pub port: u16,
    pub login: Login,
    pub isolation: Isolation,
    /// The user's statement that starts logical replication at a replica, which needs a table of its own.
    pub subscribe: Option<String>,
}

impl Settings {
    /// Returns the features that keep their meaning under these settings.
    pub fn features(&self, nodes: usize) -> Vec<Feature> {
        let entries = Catalog::of(self.dialect).optional.iter().filter(|entry| !entry.not_at.contains(&self.isolation));
        let entries = entries.filter(|entry| !entry.has_cases || nodes == 1);
        entries.filter(|entry| !entry.changes_columns || self.subscribe.is_none()).map(Entry::feature).collect()
    }

    /// Gives the load the keys that these features ask for.
    pub fn shape(&self, conventions: &mut Conventions, features: &[String]) {
        let selection = Selection::new(self.dialect, features);
        conventions.key_count = selection.value(|entry| entry.active_keys);
        conventions.writes_per_key = selection.value(|entry| entry.writes_per_key);
    }
}

/// A node that clients use, with the address that no fault cuts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Server {
    pub name: String,
    pub host: IpAddr,
}

/// The transactions that a test names. They run after the load.
struct Given {
    application: Option<Application>,
    cases: Vec<WrittenCase>,
}

impl Given {
    fn of(test: &RunSpec, dialect: Dialect) -> Result<Given, String> {
        let application = test.transactions.as_ref().map(|it| Application::parse(&it.files, dialect)).transpose();
        let application = application.map_err(|error| format!("--transactions: {error}"))?;
        Ok(Given { application, cases: stored::parse(&test.cases)? })
    }
}

pub struct Database {
    pub(crate) settings: Settings,
    pub(crate) run: RunDir,
    pub(crate) seed: u64,
    pub(crate) is_simulated: bool,
    pub(crate) has_rate: bool,
    /// Whether a write has to see the earlier ones of its session. A proxy before several servers may send each to another.
    pub(crate) are_sessions_ordered: bool,
    /// The time for the set-up, for a job and for an audit.
    pub(crate) patience: Duration,
    pub(crate) plain: Selection,
    /// The entries of the test, and those of them that the server supports, once the table exists.
    pub(crate) requested: Selection,
    pub(crate) supported: OnceLock<Selection>,
    pub(crate) is_under_load: AtomicBool,
    servers: Mutex<BTreeSet<Server>>,
    /// The nodes that were read-only when they last answered.
    replicas: Mutex<BTreeSet<String>>,
    /// The servers that have had no audit since the last job, or since the last start of any node.
    pub(crate) unaudited: Mutex<BTreeSet<Server>>,
    /// The units whose clients are in the middle of a two-phase commit.
    pub(crate) committing: Mutex<BTreeSet<u64>>,
    /// The highest ID of a key of the workload that a client has used.
    pub(crate) highest_id: AtomicU64,
    units: AtomicU64,
    explorer: tokio::sync::Mutex<Explorer>,
    /// The error is a mistake of the user.
    given: Result<Given, String>,
    /// Whether the database for scripts and proofs has been created.
    pub(crate) has_own_database: AtomicBool,
    has_faults: AtomicBool,
    pub(crate) known_crashes: Vec<Vec<String>>,
    journal: Mutex<Journal>,
}

impl Database {
    pub fn new(settings: Settings, test: &RunSpec, run: &RunDir, patience: Duration) -> Database {
        let has_clients = |node: &String| test.role_of(node).is_none_or(|role| role.has_clients);
        Database {
            run: run.clone(),
            seed: test.seed,
            is_simulated: test.deterministic,
            has_rate: test.rate.is_some(),
            are_sessions_ordered: test.nodes <= 2 || test.node_names().iter().all(has_clients),
            patience,
            plain: Selection::new(settings.dialect, &[]),
            requested: Selection::new(settings.dialect, &test.features),
            supported: OnceLock::new(),
            is_under_load: AtomicBool::new(false),
            servers: Mutex::default(),
            replicas: Mutex::default(),
            unaudited: Mutex::default(),
            committing: Mutex::default(),
            highest_id: AtomicU64::new(0),
            units: AtomicU64::new(0),
            explorer: Default::default(),
            given: Given::of(test, settings.dialect),
            has_own_database: AtomicBool::new(false),
            known_crashes: test.known_crashes.clone(),
            has_faults: AtomicBool::new(false),
            journal: Mutex::new(Journal { file: run.statements(), ..Journal::default() }),
            settings,
        }
    }

    /// Notes the start of a node. One that clients do not use may still have the data, behind a pooler.
    pub fn note_start(&self, server: Option<Server>) {
        lock(&self.servers).extend(server);
        lock(&self.unaudited).extend(self.servers());
    }

    pub(crate) fn note_role(&self, node: &str, is_replica: bool) {
        if is_replica {
            lock(&self.replicas).insert(node.to_owned());
        } else {
            lock(&self.replicas).remove(node);
        }
    }

    pub fn servers(&self) -> Vec<Server> {
        lock(&self.servers).iter().cloned().collect()
    }

    /// Succeeds if the server at this address serves. It may refuse the login, because a later step may create the user.
    pub async fn check_ready(&self, host: IpAddr) -> io::Result<()> {
        match async { self.connect(host).await?.query(&self.statements().ping).await }.await {
            Err(error) if !error.is_denial() => Err(io::Error::other(error)),
            _ => Ok(()),
        }
    }

    /// Creates the table, and waits until all servers have it. It is meant to be repeated until it succeeds.
    pub fn prepare(self: Arc<Self>) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(async move {
            let given = self.given.as_ref().map_err(|error| WrongSetup::error(error.clone()))?;
            let result = setup::prepare(&self).await;
            self.journal().flush();
            match &given.application {
                Some(application) if result.is_ok() => scripts::check_alone(&self, application).await,
                _ => result,
            }
        })
    }

    pub fn client(self: Arc<Self>, spec: ClientSpec) -> Box<dyn Client> {
        Box::new(SqlClient::new(self, spec))
    }

    pub fn dump(self: Arc<Self>, server: Server) -> BoxFuture<'static, io::Result<Dump>> {
        Box::pin(async move { audit::dump(&self, &server).await.map_err(io::Error::other) })
    }

    pub(crate) async fn connect(&self, host: IpAddr) -> Result<Connection, Error> {
        let Settings { dialect, port, login, .. } = &self.settings;
        Connection::open(*dialect, (host, *port).into(), login).await
    }

    pub(crate) async fn open(self: &Arc<Self>, server: &Server, level: Isolation) -> Result<Session, Error> {
        Box::pin(Session::open(self, (&server.name, server.host), level, (Instant::now() + CONNECT_LIMIT).into())).await
    }

    /// Opens a session at the first server that takes writes.
    pub(crate) async fn open_primary(self: &Arc<Self>, level: Isolation) -> Result<Session, Error> {
        let mut first_error = None;
        for server in self.servers() {
            match self.open(&server, level).await {
                Ok(session) if !session.is_replica => return Ok(session),
                other => first_error = first_error.or(other.err()),
            }
        }
        Err(first_error.unwrap_or(io::Error::other("all nodes are read-only").into()))
    }

    pub(crate) fn statements(&self) -> &'static Statements {
        &Catalog::of(self.settings.dialect).statements
    }

    pub(crate) fn is_prepared(&self) -> bool {
        self.journal().start.is_some()
    }

    pub(crate) fn selection(&self) -> &Selection {
        self.supported.get().unwrap_or(&self.plain)
    }

    /// Returns the entries from which clients choose. Probes and final reads have to succeed, so they are plain.
    pub(crate) fn forms(&self) -> &Selection {
        if self.is_under_load.load(Relaxed) { self.selection() } else { &self.plain }
    }

    pub(crate) fn next_unit(&self) -> u64 {
        self.units.fetch_add(1, Relaxed)
    }

    pub(crate) fn journal(&self) -> MutexGuard<'_, Journal> {
        lock(&self.journal)
    }
}

impl Auditor for Database {
    fn accompany_load(self: Arc<Self>, start: Instant) -> BoxFuture<'static, !> {
        self.journal().start = Some(start);
        self.is_under_load.store(true, Relaxed);
        Box::pin(async move {
            let has_cases = self.selection().0.iter().any(|entry| entry.has_cases);
            tokio::select! {
                biased;
                never = maintenance::run(&self) => never,
                never = async { self.explorer.lock().await.run(&self).await }, if has_cases => never,
            }
        })
    }

    fn accompany_recovery(self: Arc<Self>) -> BoxFuture<'static, !> {
        self.is_under_load.store(false, Relaxed);
        Box::pin(async move { maintenance::commit_orphans(&self).await })
    }

    fn audit_finally(self: Arc<Self>, nodes: Vec<String>) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async move {
            let audited = audit::finally(&self, &nodes).await;
            self.explorer.lock().await.finish(&self).await;
            if let Ok(Given { application, cases }) = &self.given {
                stored::run(&self, cases).await;
                if let Some(application) = application {
                    scripts::try_all(&self, application).await;
                }
            }
            audited
        })
    }

    fn replicas(self: Arc<Self>) -> BoxFuture<'static, Vec<String>> {
        Box::pin(async move {
            for server in self.servers() {
                // A node that does not answer keeps its last known role.
                drop(self.open(&server, self.settings.isolation).await);
            }
            lock(&self.replicas).iter().cloned().collect()
        })
    }

    fn reproduce(self: Arc<Self>, violation: Violation) -> BoxFuture<'static, Result<Option<String>, String>> {
        Box::pin(async move {
            let tried = timeout(REPRODUCTION_LIMIT, proof::reproduce(&self, &violation)).await;
            tried.unwrap_or(Err(Error::Timeout)).map_err(|error| error.to_string())
        })
    }

    fn note_fault(&self) {
        self.has_faults.store(true, Relaxed);
    }

    fn so_far(&self) -> Audit {
        let mut journal = self.journal();
        journal.flush();
        let mut audit = journal.summed_up(&self.requested.0);
        audit.examined = format!("{} of the table and its indexes", plural(audit.audits, "audit", "audits"));
        let is_given = self.given.as_ref().is_ok_and(|it| it.application.is_some() || !it.cases.is_empty());
        if journal.start.is_some() && (is_given || self.requested.0.iter().any(|entry| entry.has_cases)) {
            journal.cases.add_to(&mut audit, self.has_faults.load(Relaxed) && !is_given);
        }
        if let cases @ 1.. = journal.cases.judged() {
            audit.examined = format!("{} and {}", plural(cases, "interleaving", "interleavings"), audit.examined);
        }
        audit
    }
}
