//! The file that describes a system, as data.

use super::{
    brokers::{self, BrokerAccess},
    command::CommandLine,
    hook::{self, HookCommand},
    http::Api,
    image::Pinned,
    lifecycle,
    mount::MountSource,
    pace::WrittenSchedule,
    ready::Ready,
    sql::SqlAccess,
    template::Template,
};
use crate::{
    nearest::find_named,
    nemesis::{ALL_FAULTS, exemption_words},
    protocol::program::operation_names,
    span::Span,
    system::{ActionTarget, Condition, Endings, LogRules, Pattern, Restart, StopProcess},
    test::{FIRST_ROLE, Needs, RaftSettings, Role, Source},
};
use nix::sys::signal::Signal;
use serde::{
    Deserialize, Deserializer,
    de::{
        Error, IgnoredAny, MapAccess, SeqAccess, Visitor,
        value::{I64Deserializer, MapAccessDeserializer, SeqAccessDeserializer, StrDeserializer},
    },
};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    marker::PhantomData,
    net::IpAddr,
    path::PathBuf,
    sync::Arc,
};
use whitewater_sql::{Dialect, Login};

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Description {
    /// The first role.
    #[serde(default)]
    pub node: NodeDescription,
    #[serde(default)]
    pub client: ClientDescription,
    /// It becomes the client, unless the file has both.
    pub(super) http: Option<Api>,
    #[serde(default)]
    pub(super) commands: CommandsDescription,
    pub(super) raft: Option<RaftSettings>,
    #[serde(skip)]
    pub(super) has_server: bool,
    #[serde(default)]
    pub(super) roles: BTreeMap<String, NodeDescription>,
    #[serde(default)]
    pub(super) cluster: ClusterDescription,
    #[serde(default, deserialize_with = "actions")]
    pub(super) actions: BTreeMap<String, ActionDescription>,
    pub(super) members: Option<MembersDescription>,
    #[serde(default)]
    pub(super) variants: BTreeMap<String, Variant>,
    #[serde(default)]
    pub(super) logs: LogRules,
    #[serde(default)]
    pub(super) pinned: BTreeMap<String, Pinned>,
    /// The defaults for the settings of a test, which the command line reads.
    #[serde(default, rename = "test")]
    _test: IgnoredAny,
}

impl<'de> Deserialize<'de> for Description {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Description, D::Error> {
        Description::deserialize(deserializer).map(Description::completed)
    }
}

impl Description {
    pub(super) fn first_role(&self) -> &str {
        self.node.role.as_deref().unwrap_or(FIRST_ROLE)
    }

    /// Returns the name and the description of each role, in the order of their nodes.
    pub(super) fn nodes(&self) -> impl Iterator<Item = (&str, &NodeDescription)> {
        [(self.first_role(), &self.node)].into_iter().chain(self.roles.iter().map(|(name, it)| (name.as_str(), it)))
    }

    pub(super) fn of_role(&self, role: Option<&str>) -> &NodeDescription {
        role.and_then(|role| self.roles.get(role)).unwrap_or(&self.node)
    }

    pub(super) fn all_roles(&self) -> Vec<Role> {
        let have_others_clients = self.roles.values().any(|role| role.clients == Some(true));
        let role = |(position, (name, node)): (usize, (&str, &NodeDescription))| Role {
            name: name.to_owned(),
            count: (position > 0).then(|| if node.job { 0 } else { node.count.unwrap_or(1) }),
            has_clients: node.clients.unwrap_or(position == 0 && !have_others_clients),
            needs: node.needs.unwrap_or_default(),
        };
        self.nodes().enumerate().map(role).collect()
    }

    pub(super) fn has_leader_source(&self) -> bool {
        self.node.leader.is_some() || self.client.offers("leader") || matches!(self.client.access, Access::Brokers(_))
    }
}

/// The commands that concern the whole cluster.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterDescription {
    /// Runs once, when all nodes are ready.
    pub setup: Option<CommandLine>,
    /// Gives a verdict after the final reads.
    pub check: Option<CommandLine>,
    /// Whether the workload waits until a program has reported that the set-up is complete.
    pub setup_complete: Option<bool>,
    /// The length of the longest text that a register takes.
    pub value_bytes_max: Option<u64>,
    #[serde(default)]
    pub(super) long_numbers: bool,
    /// Fails if this machine cannot run a variant.
    pub(super) requires: Option<CommandLine>,
}

/// How the files of `--commands` run.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CommandsDescription {
    /// The roles on whose nodes they run; `None` for beside the nodes, if these have a server.
    #[serde(deserialize_with = "one_or_more")]
    pub on: Option<Vec<String>>,
    pub root: Option<PathBuf>,
    pub(super) mounts: BTreeMap<PathBuf, Source>,
    pub environment: BTreeMap<String, Template>,
    pub timeout: Option<Span>,
    pub endings: Endings,
    pub(super) faults_in_first: bool,
    pub(super) expected: Vec<Pattern>,
}

/// Deserializes a name, or a list of names.
fn one_or_more<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Vec<String>>, D::Error> {
    Ok(Some(match Either::deserialize(deserializer)? {
        Either::List(names) => names,
        Either::Other(name) => vec![name],
    }))
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MembersDescription {
    pub add: CommandLine,
    pub remove: CommandLine,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a command as a list of words, or a table with `command`")]
pub struct ActionDescription {
    pub command: CommandLine,
    #[serde(default)]
    pub target: ActionTarget,
    pub role: Option<String>,
}

/// Deserializes actions, each of which is a table or only its command.
fn actions<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, ActionDescription>, D::Error> {
    let action = |(name, written)| match written {
        Either::List(command) => (name, ActionDescription { command, target: ActionTarget::One, role: None }),
        Either::Other(action) => (name, action),
    };
    Ok(BTreeMap::deserialize(deserializer)?.into_iter().map(action).collect())
}

/// Deserializes a truth value, a nemesis or a group of faults, or a list of these names.
fn exempt<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let written = match Value::deserialize(deserializer)? {
        Value::Bool(false) => Vec::new(),
        Value::Bool(true) => vec![ALL_FAULTS.into()],
        Value::Array(words) => words,
        word => vec![word],
    };
    let mut words = BTreeSet::new();
    for word in written {
        let word = word.as_str().ok_or_else(|| Error::custom("`exempt` is true, false, or a list of nemeses"))?;
        words.insert(find_named("nemesis or group", word, exemption_words(), |known| known).map_err(Error::custom)?);
    }
    Ok(words.into_iter().map(str::to_owned).collect())
}

/// The values for `{variant:NAME}`.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "BTreeMap<String, Value>")]
pub struct Variant {
    pub values: BTreeMap<String, String>,
}

impl TryFrom<BTreeMap<String, Value>> for Variant {
    type Error = String;

    fn try_from(mut table: BTreeMap<String, Value>) -> Result<Variant, String> {
        // The command line reads these defaults.
        table.remove("test");
        let text = |(name, value): (String, Value)| match value {
            Value::String(text) => Ok((name, text)),
            Value::Number(_) | Value::Bool(_) => Ok((name, value.to_string())),
            _ => Err(format!("`{name}` is no text, number or truth value; only `test` can be a table")),
        };
        Ok(Variant { values: table.into_iter().map(text).collect::<Result<_, _>>()? })
    }
}

/// How a node is started and observed.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeDescription {
    /// Starts the node.
    #[serde(default)]
    pub command: CommandLine,
    /// Starts the first node of the cluster for the first time, in place of `command`.
    pub first_command: Option<CommandLine>,
    /// Starts a node that was added to the members, in place of `command`.
    pub(super) join_command: Option<CommandLine>,
    /// Prepares each node before it is started for the first time.
    pub setup: Option<CommandLine>,
    /// Whether a search may give its trials the data that `setup` has written in another run. The default is true.
    pub(super) keep_setup: Option<bool>,
    /// The texts of files that are written into the node's data folder before `setup`, by name.
    #[serde(default)]
    pub files: BTreeMap<String, Template>,
    /// The commands of the node's other processes, by name.
    #[serde(default)]
    pub processes: BTreeMap<String, CommandLine>,
    /// The environment variables of all these commands.
    #[serde(default)]
    pub environment: BTreeMap<String, Template>,
    /// The form of each node in `{peers}`.
    #[serde(default, deserialize_with = "Template::of_peer")]
    pub peers: Option<Template>,
    /// The text between two nodes in `{peers}`.
    pub(super) separator: Option<String>,
    /// Second host names of the nodes of this role, in their order.
    #[serde(default)]
    pub(super) host_names: Vec<String>,
    /// Whether clock faults leave the monotonic clock right, so that the node need not be traced.
    #[serde(default)]
    pub(super) wall_clock_only: bool,
    #[serde(default)]
    pub ready: Ready,
    /// The time after which a repeated check `ready` counts as failed.
    pub(super) health_timeout: Option<Span>,
    pub(super) health_schedule: Option<WrittenSchedule>,
    #[serde(default, deserialize_with = "hook::commands")]
    pub(super) post_start: Vec<HookCommand>,
    #[serde(default, deserialize_with = "hook::commands")]
    pub(super) pre_stop: Vec<HookCommand>,
    /// Whether `ready` is the check of an image whose own command the role does not run.
    #[serde(skip)]
    pub(super) has_foreign_check: bool,
    /// Prints the name of the node that leads, as the node that is asked knows it.
    pub leader: Option<CommandLine>,
    /// Prints the node's own copy of the data, or a hash of it.
    pub(super) digest: Option<CommandLine>,
    #[serde(default, deserialize_with = "lifecycle::stop_signal")]
    pub(super) stop_signal: Option<Signal>,
    /// How long a change of leader may take.
    pub fail_over: Option<Span>,
    pub(super) start_limit: Option<Span>,
    /// Whether the commands must not see themselves as root.
    pub(super) ordinary_user: Option<bool>,
    /// The root folder of the commands, if it is not that of the machine.
    pub(super) root: Option<PathBuf>,
    /// The source for each path at which the commands see other files.
    #[serde(default)]
    pub(super) mounts: BTreeMap<PathBuf, MountSource>,
    /// The host names that all nodes of this role share.
    #[serde(default)]
    pub(super) aliases: Vec<String>,
    /// The next ten fields need this one.
    pub(super) image: Option<String>,
    pub(super) entrypoint: Option<Vec<Template>>,
    pub(super) working_directory: Option<PathBuf>,
    pub(super) user: Option<String>,
    #[serde(default)]
    pub(super) groups: Vec<String>,
    pub(super) hostname: Option<String>,
    pub(super) domainname: Option<String>,
    #[serde(default)]
    pub(super) extra_hosts: BTreeMap<String, IpAddr>,
    #[serde(default)]
    pub(super) read_only: BTreeSet<PathBuf>,
    #[serde(default)]
    pub(super) starts_empty: BTreeSet<PathBuf>,
    /// The variables of the image that the node does not get.
    #[serde(default)]
    pub(super) unset_environment: BTreeSet<String>,
    /// A folder with more commands of the workload, which run on these nodes.
    pub(super) commands: Option<PathBuf>,
    /// The name of the first role.
    pub(super) role: Option<String>,
    /// The number of nodes of another role.
    pub(super) count: Option<usize>,
    pub(super) clients: Option<bool>,
    pub(super) needs: Option<Needs>,
    #[serde(default)]
    pub(super) dependency: bool,
    #[serde(default, deserialize_with = "lifecycle::restart")]
    pub(super) supervised: Restart,
    #[serde(default, deserialize_with = "exempt")]
    pub(super) exempt: Vec<String>,
    #[serde(default)]
    pub(super) job: bool,
    #[serde(default)]
    pub(super) depends_on: BTreeMap<String, Condition>,
    pub(super) stop_process: Option<StopProcess>,
    pub(super) stop_grace: Option<Span>,
    /// The TCP ports that the image of the role declares. A node need not open them.
    #[serde(skip)]
    pub(super) exposed_ports: Vec<u16>,
}

impl NodeDescription {
    pub(super) fn has_setup_to_keep(&self) -> bool {
        self.setup.is_some() && self.keep_setup != Some(false)
    }

    /// Returns all commands, each with the keys that lead to it.
    pub(super) fn commands(&self) -> Vec<(Vec<&str>, &CommandLine)> {
        let ready = if let Ready::Command(command) = &self.ready { Some(command) } else { None };
        let single = [
            ("command", Some(&self.command)),
            ("first_command", self.first_command.as_ref()),
            ("join_command", self.join_command.as_ref()),
            ("setup", self.setup.as_ref()),
            ("leader", self.leader.as_ref()),
            ("digest", self.digest.as_ref()),
            ("ready", ready),
        ];
        let single = single.into_iter().filter_map(|(key, command)| Some((vec![key], command?)));
        let single = single.chain(self.hook_commands().map(|(key, hook)| (vec![key], &hook.command)));
        single.chain(self.processes.iter().map(|(name, command)| (vec!["processes", name.as_str()], command))).collect()
    }
}

/// How clients reach the system.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "ClientTable")]
pub struct ClientDescription {
    pub access: Access,
    /// The requests that are supported; `None` for all that the protocol has.
    pub operations: Option<Vec<OperationName>>,
    /// Whether a program goes on after it has answered with an unknown outcome.
    pub(super) reuse: bool,
}

impl ClientDescription {
    /// Returns whether `operations` lists a request.
    pub(super) fn offers(&self, request: &str) -> bool {
        self.operations.iter().flatten().any(|name| name.0 == request)
    }
}

#[derive(Clone, Debug, Default)]
pub enum Access {
    /// Only commands can test the system.
    #[default]
    None,
    Http(Arc<Api>),
    /// A program of the user (see [`crate::protocol::program`]).
    Program(CommandLine),
    /// The protocol of Redis, at this port.
    Redis(u16),
    Sql(Arc<SqlAccess>),
    Brokers(Arc<BrokerAccess>),
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Protocol {
    Redis,
    Postgres,
    Mysql,
    Kafka,
}

/// The fields of [`ClientDescription`] as the file contains them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ClientTable {
    command: Option<CommandLine>,
    protocol: Option<Protocol>,
    port: Option<u16>,
    #[serde(default)]
    reuse: bool,
    operations: Option<Vec<OperationName>>,
    user: Option<String>,
    password: Option<String>,
    database: Option<String>,
    isolation: Option<Template>,
    subscribe: Option<Template>,
    acks: Option<Template>,
    replicas: Option<Template>,
}

impl ClientTable {
    fn sql(self, dialect: Dialect) -> Result<ClientDescription, &'static str> {
        if self.command.is_some() || self.operations.is_some() || self.reuse {
            return Err("a client that speaks SQL has no `command`, `operations` or `reuse`");
        }
        let user = self.user.unwrap_or_else(|| dialect.usual_user().to_owned());
        let database = self.database.or_else(|| (dialect == Dialect::Postgres).then(|| user.clone()));
        let database = database.ok_or("`database` is missing; clients create their table there")?;
        let access = SqlAccess {
            dialect,
            port: self.port.unwrap_or(dialect.usual_port()),
            login: Login { user, password: self.password.unwrap_or_default(), database },
            isolation: self.isolation,
            subscribe: self.subscribe,
        };
        Ok(ClientDescription { access: Access::Sql(Arc::new(access)), operations: None, reuse: false })
    }

    fn brokers(self) -> Result<ClientDescription, &'static str> {
        if self.operations.is_some() || self.reuse {
            return Err("a client that speaks the protocol of Kafka has no `operations` or `reuse`");
        }
        let port = self.port.unwrap_or(brokers::USUAL_PORT);
        let access = BrokerAccess { port, acks: self.acks, replicas: self.replicas, adapter: self.command };
        Ok(ClientDescription { access: Access::Brokers(Arc::new(access)), operations: None, reuse: false })
    }

    fn has_sql_key(&self) -> bool {
        let has_login = self.user.is_some() || self.password.is_some() || self.database.is_some();
        has_login || self.isolation.is_some() || self.subscribe.is_some()
    }
}

impl TryFrom<ClientTable> for ClientDescription {
    type Error = &'static str;

    fn try_from(table: ClientTable) -> Result<ClientDescription, &'static str> {
        match table.protocol {
            Some(Protocol::Kafka) if !table.has_sql_key() => return table.brokers(),
            _ if table.acks.is_some() || table.replicas.is_some() => {
                return Err("`acks` and `replicas` need the `protocol` kafka, and no key of SQL");
            }
            Some(Protocol::Postgres) => return table.sql(Dialect::Postgres),
            Some(Protocol::Mysql) => return table.sql(Dialect::Mysql),
            _ if table.has_sql_key() => {
                return Err(
                    "`user`, `password`, `database`, `isolation` and `subscribe` need the `protocol` postgres or mysql",
                );
            }
            _ => {}
        }
        let ClientTable { command, protocol, port, operations, reuse, .. } = table;
        if reuse && command.is_none() {
            return Err("`reuse` is only for a client with a `command`");
        }
        let access = match (command, protocol, port) {
            (Some(_), None, None) if operations.is_none() => {
                return Err(
                    "`operations` is missing; it lists what the client program can do, such as [\"read\", \"write\"]",
                );
            }
            (Some(command), None, None) => Access::Program(command),
            (None, Some(_), Some(port)) => Access::Redis(port),
            (None, Some(_), None) => return Err("`port` is missing; it is the port at which nodes speak `protocol`"),
            _ => return Err("a client has either a `command`, or a `protocol` and a `port`"),
        };
        Ok(ClientDescription { access, operations, reuse })
    }
}

/// The type of a request to a client program.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct OperationName(pub String);

impl TryFrom<String> for OperationName {
    type Error = String;

    fn try_from(name: String) -> Result<OperationName, String> {
        find_named("operation", &name, operation_names(), |known| known).map(|_| OperationName(name))
    }
}

/// A field that is a list, or something else. Unlike an untagged enum, it keeps the error of the form that was written.
#[derive(Clone, Debug)]
pub enum Either<L, O> {
    List(L),
    Other(O),
}

impl<'de, L: Deserialize<'de>, O: Deserialize<'de>> Deserialize<'de> for Either<L, O> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Form<L, O>(PhantomData<(L, O)>);
        impl<'de, L: Deserialize<'de>, O: Deserialize<'de>> Visitor<'de> for Form<L, O> {
            type Value = Either<L, O>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a text, a list or a table")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Self::Value, A::Error> {
                L::deserialize(SeqAccessDeserializer::new(list)).map(Either::List)
            }

            fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Self::Value, A::Error> {
                O::deserialize(MapAccessDeserializer::new(table)).map(Either::Other)
            }

            fn visit_i64<E: Error>(self, number: i64) -> Result<Self::Value, E> {
                O::deserialize(I64Deserializer::new(number)).map(Either::Other)
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Self::Value, E> {
                O::deserialize(StrDeserializer::new(text)).map(Either::Other)
            }
        }
        deserializer.deserialize_any(Form(PhantomData))
    }
}
