//! A node of a described system since its last start: its status, its clients, and the commands that concern it.

use super::{
    command::{CommandLine, Errand},
    description::NodeDescription,
    http::{Api, HttpClient},
    log::Log,
    pace::Pace,
    probe::Probe,
    ready::Ready,
    start::command_of,
    template::Values,
};
use crate::{
    assertions::Outlet,
    client::{ClientSpec, DataType, Endpoint, HostNames, ReadConsistency},
    future::{BoxFuture, within},
    launch::FailedStarts,
    protocol::{
        http,
        program::{ClientLog, ProgramClient, ProgramCommand},
    },
    span::Span,
    system::{NodeStatus, StatusPoller},
};
use std::{
    io,
    net::SocketAddr,
    path::PathBuf,
    process::Command,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{
    net::TcpStream,
    sync::Mutex,
    time::{Instant, sleep, timeout_at},
};
use whitewater_kafka::Brokers;
use whitewater_sql::Database;

/// The least and the longest pause before a command `ready` is repeated.
const READY_PAUSE_MIN: Duration = Duration::from_millis(100);
const READY_PAUSE_MAX: Duration = Duration::from_millis(500);
/// How long a node may take to create the program of its command `ready`, after its set-up.
const READY_PROGRAM_LIMIT: Duration = Duration::from_secs(5);

pub struct Node {
    pub name: String,
    pub address: SocketAddr,
    pub control: SocketAddr,
    /// All nodes that are or can become members, with this one.
    pub all: Vec<Endpoint>,
    pub host_names: HostNames,
    pub description: NodeDescription,
    pub is_of_first_role: bool,
    pub folder: PathBuf,
    pub values: Values,
    pub log: Log,
    /// The file that appears when the set-up of the node is complete, if it has one.
    pub setup_mark: Option<PathBuf>,
    pub assertions: Outlet,
    pub failed_starts: Arc<FailedStarts>,
    pub client_log: ClientLog,
    /// How long a client of the node may take to start.
    pub client_start_limit: Duration,
    /// How long a command that concerns the node may take.
    pub command_limit: Duration,
    pub questions: Questions,
    /// `None` if the check `ready` may run at any time.
    pub pace: Option<Pace>,
    /// All nodes of a run share these two.
    pub database: Option<Arc<Database>>,
    pub brokers: Option<Arc<Brokers>>,
    /// Whether the workload consists of the requests of clients.
    pub has_load: bool,
}

/// The state of the questions that programs answer.
#[derive(Default)]
pub struct Questions {
    is_ready: AtomicBool,
    /// When the command `ready` first ran after the set-up.
    asked_since: OnceLock<Instant>,
    ready: Probe,
    leader: Probe,
    api: Mutex<Option<HttpClient>>,
    client: Arc<Mutex<Option<ProgramClient>>>,
    /// The client that asked for the leader before the last start, until it is tried again.
    former_client: Arc<Mutex<Option<ProgramClient>>>,
}

impl Questions {
    /// Returns the state for the next start of the node. It takes the client, unless that one waits for an answer.
    pub fn after_restart(&self) -> Questions {
        let client = self.client.try_lock().ok().and_then(|mut client| client.take());
        Questions { former_client: Arc::new(Mutex::new(client)), ..Questions::default() }
    }
}

/// The way to ask a node for the leader.
pub enum LeaderSource {
    Command(CommandLine),
    Client(CommandLine),
    Http(Arc<Api>),
    Brokers(Arc<Brokers>),
}

/// Leaves out the check `ready` while the node names a leader, because that check needs a new connection.
pub struct LeaderPoller {
    pub node: Arc<Node>,
    pub source: LeaderSource,
    pub has_named_leader: bool,
}

impl StatusPoller for LeaderPoller {
    fn poll(&mut self, limit: Duration) -> BoxFuture<'_, io::Result<NodeStatus>> {
        Box::pin(async move {
            let status = match self.has_named_leader {
                true => self.node.ask_leader(Some(&self.source), Instant::now() + limit, limit).await?,
                false => self.node.status(Some(&self.source), limit).await?,
            };
            self.has_named_leader = status.leader.is_some();
            Ok(status)
        })
    }
}

impl Node {
    /// Returns a command with the environment and the user of the node.
    pub fn errand(&self, name: &str, command: &CommandLine, values: &Values) -> Errand {
        let words = command.words(values, self.description.folder(&self.folder));
        let mut command = command_of(words, &self.description, values, &self.folder);
        self.assertions.direct(&mut command);
        Errand {
            name: name.to_owned(),
            command,
            view: self.address.ip(),
            failed_starts: Arc::clone(&self.failed_starts),
        }
    }

    pub fn client(&self, command: &CommandLine, values: &Values, spec: ClientSpec) -> ProgramClient {
        let (program, arguments) = command.words(values, &self.folder);
        let command = ProgramCommand { program, arguments, folder: self.folder.clone() };
        let others = self.others(&spec);
        let client = ProgramClient::new(command, spec).with_others(others).with_failed_starts(&self.failed_starts);
        let client = client.with_host_names(self.host_names.clone());
        client.with_start_limit(self.client_start_limit).with_log(self.client_log.clone())
    }

    pub fn http_client(&self, api: &Arc<Api>, values: Values, spec: &ClientSpec) -> HttpClient {
        HttpClient::new(Arc::clone(api), values, spec).with_others(self.others(spec), self.host_names.clone())
    }

    /// Returns the nodes that a client does not begin with, such as those of a role without clients.
    pub fn others(&self, spec: &ClientSpec) -> Vec<Endpoint> {
        self.all.iter().filter(|node| spec.nodes.iter().all(|used| used.name != node.name)).cloned().collect()
    }

    pub async fn status(&self, leader: Option<&LeaderSource>, limit: Duration) -> io::Result<NodeStatus> {
        let (deadline, ready) = (Instant::now() + limit, &self.description.ready);
        let checked = within(limit, self.check_start(limit)).await;
        checked.map_err(|error| io::Error::new(error.kind(), format!("`ready` is {ready}: {error}")))?;
        self.ask_leader(leader, deadline, limit).await
    }

    async fn ask_leader(
        &self,
        leader: Option<&LeaderSource>,
        deadline: Instant,
        limit: Duration,
    ) -> io::Result<NodeStatus> {
        let (asked, what) = match leader {
            None => return Ok(NodeStatus::default()),
            Some(LeaderSource::Command(command)) => (timeout_at(deadline, self.run_leader(command)).await, "command"),
            Some(LeaderSource::Http(api)) => (timeout_at(deadline, self.ask_api(api, deadline)).await, "request"),
            Some(LeaderSource::Brokers(brokers)) => {
                let asked = async { Ok(brokers.leader(self.control.ip(), limit).await?.unwrap_or_default()) };
                (timeout_at(deadline, asked).await, "request")
            }
            Some(LeaderSource::Client(command)) => (timeout_at(deadline, self.ask_client(command)).await, "request"),
        };
        let late = |_| format!("the {what} `leader` took over {}, a fifth of `fail_over`", Span(limit));
        let said = asked.map_err(late).map_err(io::Error::other)??;
        let leader = self.host_names.find(&self.all, &said).map_or(said, |leader| leader.name.clone());
        let role = if leader == self.name { "leader" } else { "follower" }.to_owned();
        Ok(NodeStatus { role, leader: (!leader.is_empty()).then_some(leader), ..NodeStatus::default() })
    }

    /// Returns a fifth of the time for which the node has been asked, so that a measured start is at most that much too long.
    /// The pause is a part of the question, and has to leave most of its `limit` to the command.
    fn ready_pause(&self, limit: Duration) -> Duration {
        let waited = self.questions.asked_since.get().map(Instant::elapsed).unwrap_or_default();
        (waited / 5).min(limit / 4).clamp(READY_PAUSE_MIN, READY_PAUSE_MAX)
    }

    /// Checks whether the node has got ready since its start.
    async fn check_start(&self, limit: Duration) -> io::Result<()> {
        match &self.pace {
            None => self.check_ready(self.ready_pause(limit)).await,
            Some(pace) if pace.was_ever_ready() => Ok(()),
            Some(pace) => Box::pin(pace.run(self.check_ready(Duration::ZERO))).await,
        }
    }

    /// A command that fails is followed by `pause`.
    async fn check_ready(&self, pause: Duration) -> io::Result<()> {
        let host = self.control.ip();
        match &self.description.ready {
            Ready::Missing | Ready::Running => Ok(()),
            Ready::Tcp(port) => TcpStream::connect((host, *port)).await.map(drop),
            Ready::Http(port, path) => http::get((host, *port).into(), path, false).await.map(drop),
            // The setup may have printed the same text.
            Ready::Log(text) if self.log.contains(text)? && self.is_set_up() => Ok(()),
            Ready::Log(_) => Err(io::Error::other("the node has not printed this text")),
            Ready::Command(_) | Ready::Sql if self.questions.is_ready.load(Relaxed) => Ok(()),
            Ready::Sql => self.check_sql().await,
            Ready::Command(command) => {
                let errand = self.ready_errand(command);
                let limit = self.command_limit;
                let question = async move {
                    let answer = errand.run(limit).await;
                    sleep(if answer.is_ok() { Duration::ZERO } else { pause }).await;
                    answer
                };
                self.questions.ready.ask(question).await?;
                self.questions.is_ready.store(true, Relaxed);
                Ok(())
            }
        }
    }

    async fn check_sql(&self) -> io::Result<()> {
        self.database.as_ref().ok_or(io::ErrorKind::Unsupported)?.check_ready(self.control.ip()).await?;
        self.questions.is_ready.store(true, Relaxed);
        Ok(())
    }

    /// Runs the check `ready` if its schedule allows that, even if it has succeeded before. The caller limits the time.
    pub async fn check_health(&self) -> io::Result<()> {
        match &self.pace {
            Some(pace) => pace.run(self.check_again()).await,
            None => self.check_again().await,
        }
    }

    async fn check_again(&self) -> io::Result<()> {
        let ready = &self.description.ready;
        if *ready == Ready::Sql {
            return self.check_sql().await;
        }
        let Ready::Command(command) = ready else {
            return self
                .check_ready(Duration::ZERO)
                .await
                .map_err(|error| io::Error::other(format!("`ready` is {ready}: {error}")));
        };
        self.ready_errand(command).run(Duration::MAX).await?;
        self.questions.is_ready.store(true, Relaxed);
        Ok(())
    }

    fn ready_errand(&self, command: &CommandLine) -> Errand {
        let host = self.control.ip();
        let mut errand = Errand { view: host, ..self.errand("ready", command, &self.probe_values()) };
        if self.may_lack_ready_program() {
            errand.failed_starts = Arc::default();
        }
        errand
    }

    fn is_set_up(&self) -> bool {
        self.setup_mark.as_ref().is_none_or(|mark| mark.exists())
    }

    /// Returns whether it is no mistake yet if the command `ready` cannot start.
    fn may_lack_ready_program(&self) -> bool {
        let limit = READY_PROGRAM_LIMIT.min(self.command_limit / 2);
        !self.is_set_up() || self.questions.asked_since.get_or_init(Instant::now).elapsed() < limit
    }

    async fn run_leader(&self, leader: &CommandLine) -> io::Result<String> {
        let (program, arguments) = leader.words(&self.probe_values(), self.description.folder(&self.folder));
        let mut command = Command::new(program);
        command.args(arguments).current_dir(&self.folder);
        let failed_starts = Arc::clone(&self.failed_starts);
        Errand { name: "leader".to_owned(), command, view: self.control.ip(), failed_starts }
            .run(self.command_limit)
            .await
    }

    async fn ask_api(&self, api: &Arc<Api>, deadline: Instant) -> io::Result<String> {
        let new = || self.http_client(api, self.control_values(), &self.control_spec());
        self.questions.api.lock().await.get_or_insert_with(new).leader(deadline).await
    }

    async fn ask_client(&self, command: &CommandLine) -> io::Result<String> {
        let new = self.client(command, &self.control_values(), self.control_spec());
        let client = Arc::clone(&self.questions.client);
        // A program may wait for a connection that a fault has broken. It is replaced after this time.
        let limit = self.client_start_limit / 4;
        let former = Arc::clone(&self.questions.former_client);
        let question = async move {
            let mut client = client.lock().await;
            if let Some(mut former) = former.lock().await.take()
                && former.reconnects().await
            {
                *client = Some(former);
            }
            client.get_or_insert(new).leader(limit).await
        };
        self.questions.leader.ask(question).await
    }

    /// Describes a client that begins at this node, and reaches it whatever the faults of clients are.
    pub fn control_spec(&self) -> ClientSpec {
        let home = self.all.iter().position(|node| node.name == self.name).unwrap_or_default();
        let mut nodes = self.all.clone();
        nodes[home].address = self.control;
        ClientSpec {
            homes: nodes.len(),
            process: home as u64,
            concurrency: nodes.len() as u64,
            nodes: nodes.into(),
            data: DataType::default(),
            reads: ReadConsistency::default(),
        }
    }

    /// Returns the values for the commands that ask the node about its state. With an image, they run inside of it.
    pub fn probe_values(&self) -> Values {
        if self.description.image.is_some() { self.values.clone() } else { self.control_values() }
    }

    /// Returns the values for commands that must reach the node whatever the faults of clients are.
    pub fn control_values(&self) -> Values {
        self.values.with([("host", self.control.ip().to_string())])
    }
}
