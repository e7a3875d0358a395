//! The file that describes a system, as data.

use super::{
    ready::Ready,
    template::{Template, Values},
};
use crate::{client::program::REQUESTS, nearest, span::Span};
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Description {
    pub node: NodeDescription,
    pub client: ClientDescription,
}

/// How a node is started and observed.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeDescription {
    /// Starts the node.
    pub command: CommandLine,
    /// Starts the first node of the cluster for the first time, in place of `command`.
    pub first_command: Option<CommandLine>,
    /// Prepares each node before it is started for the first time.
    pub setup: Option<CommandLine>,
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
    #[serde(default = "Template::host", deserialize_with = "Template::of_peer")]
    pub peers: Template,
    /// Whether clock faults leave the monotonic clock right, so that the node need not be traced.
    #[serde(default)]
    pub(super) wall_clock_only: bool,
    pub ready: Ready,
    /// Prints the name of the node that leads, as the node that is asked knows it.
    pub leader: Option<CommandLine>,
    /// How long a change of leader may take.
    pub fail_over: Option<Span>,
}

/// How clients reach the system.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "ClientTable")]
pub struct ClientDescription {
    pub access: Access,
    /// The requests that are supported; `None` for all that the protocol has.
    pub operations: Option<Vec<OperationName>>,
}

#[derive(Clone, Debug)]
pub enum Access {
    /// A program of the user (see [`crate::client::program`]).
    Program(CommandLine),
    /// A protocol that Whitewater speaks, at this port.
    Protocol(Protocol, u16),
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Protocol {
    Redis,
}

/// The fields of [`ClientDescription`] as the file contains them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ClientTable {
    command: Option<CommandLine>,
    protocol: Option<Protocol>,
    port: Option<u16>,
    operations: Option<Vec<OperationName>>,
}

impl TryFrom<ClientTable> for ClientDescription {
    type Error = &'static str;

    fn try_from(table: ClientTable) -> Result<ClientDescription, &'static str> {
        let ClientTable { command, protocol, port, operations } = table;
        let access = match (command, protocol, port) {
            (Some(_), None, None) if operations.is_none() => {
                return Err(
                    "`operations` is missing; it lists what the client program can do, such as [\"read\", \"write\"]",
                );
            }
            (Some(command), None, None) => Access::Program(command),
            (None, Some(protocol), Some(port)) => Access::Protocol(protocol, port),
            (None, Some(_), None) => return Err("`port` is missing; it is the port at which nodes speak `protocol`"),
            _ => return Err("a client has either a `command`, or a `protocol` and a `port`"),
        };
        Ok(ClientDescription { access, operations })
    }
}

/// The type of a request to a client program.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct OperationName(pub String);

impl TryFrom<String> for OperationName {
    type Error = String;

    fn try_from(name: String) -> Result<OperationName, String> {
        if REQUESTS.contains(&name.as_str()) {
            Ok(OperationName(name))
        } else {
            Err(format!("no operation is named `{name}`{}", nearest(&name, REQUESTS)))
        }
    }
}

/// A program and its arguments.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "Vec<Template>")]
pub struct CommandLine(Vec<Template>);

impl TryFrom<Vec<Template>> for CommandLine {
    type Error = &'static str;

    fn try_from(words: Vec<Template>) -> Result<CommandLine, &'static str> {
        if words.is_empty() { Err("a command has at least the name of a program") } else { Ok(CommandLine(words)) }
    }
}

impl CommandLine {
    /// Returns the words that can be names of files, except those that differ between the nodes.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(Template::text).filter(|word| !word.starts_with('-') && !word.contains(['{', ' ']))
    }

    /// Returns the command with other files in place of these words.
    pub fn with(&self, files: &BTreeMap<String, PathBuf>) -> CommandLine {
        let word = |word: &Template| match files.get(word.text()) {
            Some(file) => Template::path(file),
            None => word.clone(),
        };
        CommandLine(self.0.iter().map(word).collect())
    }

    /// Returns the program and its arguments for a node. A program that is named with a `/` is looked up from `folder`.
    pub fn words(&self, values: &Values, folder: &Path) -> (String, Vec<String>) {
        let mut words = self.0.iter().map(|word| word.fill(values));
        let program = words.next().expect("a command is not empty");
        let program = if program.contains('/') { folder.join(program).display().to_string() } else { program };
        (program, words.collect())
    }
}
