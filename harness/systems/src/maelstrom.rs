//! Programs that were written for Maelstrom: nodes that exchange lines of JSON on their standard input and output.

use crate::{
    client::{Client, ClientSpec, DataType, OperationKind, resp::RespMapping},
    lock,
    net::{Pipes, Post},
    protocol::program::PipedClient,
    shell::quote,
    store::RunDir,
    system::{BoxFuture, Capabilities, NodeSpec, NodeStatus, Profile, Startup, System, SystemSpec},
    test::{Maelstrom, NetworkKind, RaftSettings, RunSpec},
};
use std::{
    fs::File,
    io::{self, Read},
    net::SocketAddr,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
    sync::{Arc, Mutex},
    time::Duration,
};

/// The time of a fail-over, for the length of faults, if the nodes state none.
const FAIL_OVER: Duration = Duration::from_secs(5);
/// How long a single node may take to answer `init`, as in Maelstrom. Each further node needs the processors, too.
const START_LIMIT: Duration = Duration::from_secs(10);
const START_LIMIT_PER_NODE: Duration = Duration::from_secs(1);

pub struct MaelstromSystem {
    spec: SystemSpec,
    settings: Maelstrom,
    /// The folder in which the files of the command are looked up.
    folder: PathBuf,
    raft: Option<RaftSettings>,
    post: Mutex<Option<Post>>,
}

impl MaelstromSystem {
    pub fn new(name: impl Into<String>, settings: Maelstrom, folder: impl Into<PathBuf>) -> MaelstromSystem {
        let spec = SystemSpec {
            program_names: settings.command.iter().filter(|word| !word.starts_with('-')).cloned().collect(),
            maelstrom: Some(settings.clone()),
            ..SystemSpec::new(name, "nodes that speak Maelstrom's protocol", &[])
        };
        MaelstromSystem { spec, settings, folder: folder.into(), raft: None, post: Mutex::default() }
    }

    /// Takes the table `[raft]` of the system's file. Without it, the messages show whether the nodes speak Raft.
    pub fn with_raft(self, raft: Option<RaftSettings>) -> MaelstromSystem {
        MaelstromSystem { raft, ..self }
    }

    /// Returns why the program of the nodes cannot be started, if it names a file and that shows a reason.
    pub fn obstacle(&self) -> Option<String> {
        let program = self.settings.command.first()?;
        let (path, mut start) = (self.folder.join(program), Vec::new());
        if let Err(error) = File::open(&path).and_then(|file| file.take(256).read_to_end(&mut start)) {
            return program.contains('/').then(|| format!("{program} cannot be read: {error}"));
        }
        if path.metadata().is_ok_and(|file| file.permissions().mode() & 0o111 == 0) {
            return Some(format!("{program} is not executable; run `chmod +x {}`", quote(program)));
        }
        let start = String::from_utf8_lossy(&start);
        let line = start.split('\n').next()?;
        let is_script = path.extension().is_some_and(|kind| ["py", "js", "rb"].iter().any(|script| kind == *script));
        let reason = match line.strip_prefix("#!").and_then(|rest| rest.split_whitespace().next()) {
            Some(_) if line.ends_with('\r') => "which has a Windows line end; save the file with LF".to_owned(),
            Some(interpreter) if !Path::new(interpreter).exists() => format!("but {interpreter} does not exist"),
            None if is_script => "but a script needs a first line such as `#!/usr/bin/env python3`".to_owned(),
            _ => return None,
        };
        Some(format!("{program} begins with `{}`, {reason}", line.trim_end().escape_debug()))
    }

    fn data(&self) -> DataType {
        match self.settings.workload.as_str() {
            "echo" => DataType::Echo,
            "unique-ids" => DataType::UniqueIds,
            "broadcast" => DataType::Broadcast,
            "g-set" => DataType::GrowingSet,
            "g-counter" => DataType::Sum { may_fall: false },
            "pn-counter" => DataType::Sum { may_fall: true },
            "kafka" => DataType::Log,
            "txn-list-append" => DataType::ListAppend,
            "txn-rw-register" => DataType::RwRegister,
            _ => DataType::Register,
        }
    }
}

impl System for MaelstromSystem {
    fn spec(&self) -> &SystemSpec {
        &self.spec
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        let Maelstrom { names, fail_over, start_limit, .. } = &self.settings;
        let raft = self.raft.clone().unwrap_or(RaftSettings { is_guessed: true, ..RaftSettings::default() }).if_on();
        let profile = Profile {
            network: Some(NetworkKind::Pipes),
            has_addresses: false,
            nodes_noun: "nodes of Maelstrom",
            nodes_max: Some(if names.is_empty() { Pipes::NODES_MAX } else { names.len().min(Pipes::NODES_MAX) }),
            names_leader: raft.as_ref().is_some_and(|raft| !raft.is_guessed && test.nodes > 1),
            raft,
            offers_stale_reads: false,
            states_fail_over: fail_over.is_some(),
            start_limit: START_LIMIT + START_LIMIT_PER_NODE * (test.nodes as u32).saturating_sub(1),
            short_timeout: Duration::from_millis(test.operation_timeout_ms),
            ..Profile::new(test, fail_over.map_or(FAIL_OVER, |limit| limit.0))
        };
        profile.starting_within(start_limit.map(|limit| limit.0))
    }

    /// All nodes run in one folder, as in Maelstrom. It is new in each run, so words that name files become absolute paths.
    /// Maelstrom does that only to the program.
    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
        let mut words = self.settings.command.iter().enumerate().map(|(position, word)| {
            let may_be_file = position == 0 || !self.settings.as_maelstrom;
            let file = Some(self.folder.join(word)).filter(|file| may_be_file && file.is_file());
            test.binaries.get(word).cloned().or(file).unwrap_or_else(|| word.into())
        });
        let mut command = Command::new(words.next().unwrap_or_default());
        command.args(words).current_dir(RunDir::of_node_data(&node.data).node_data(&test.node_names()[0]));
        command
    }

    fn status(&self, client: SocketAddr, _: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        let post = lock(&self.post).clone();
        Box::pin(async move {
            let delay = post.ok_or(io::ErrorKind::NotConnected)?.delay(client.port().into()).await;
            delay.map_or_else(|| Ok(NodeStatus::default()), |reason| Err(io::Error::other(reason)))
        })
    }

    fn client(&self, spec: ClientSpec, _: Arc<dyn RespMapping>) -> Box<dyn Client> {
        let post = lock(&self.post).clone().expect("clients use a cluster that was started");
        Box::new(PipedClient { post, spec })
    }

    fn offers(&self, kind: OperationKind, _function: &str) -> bool {
        kind == OperationKind::Data(self.data())
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities { startup: self, ..Capabilities::default() }
    }
}

impl Startup for MaelstromSystem {
    fn use_pipes(&self, post: Post) {
        *lock(&self.post) = Some(post);
    }
}
