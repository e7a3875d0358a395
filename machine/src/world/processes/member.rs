//! The processes of a node. The main one stands for the node: its ID, its state and its end are the node's. Signals
//! reach all of them.

use super::{Connect, launcher::Launcher, node_process::NodeProcess};
use crate::{
    launch::FailedStarts,
    lock,
    world::{
        LastWords, MAIN_PROCESS, NodeCommands, NodeSpec, OwnEnd, ProcessEnd, SiteNode, WorldError,
        kernel::{Spawn, spawn_with_new_id},
    },
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, atomic::AtomicU64},
};

/// A node and its processes.
pub(super) struct Member {
    pub spec: NodeSpec,
    pub main: Arc<NodeProcess>,
    others: Mutex<BTreeMap<String, Arc<NodeProcess>>>,
    /// The names of the processes that were killed alone since the last start.
    killed: Mutex<BTreeSet<String>>,
    /// The files for the output of the main process. Those of the others have its name added.
    output: [PathBuf; 2],
    last_words: LastWords,
    pub launcher: Launcher,
    failed_starts: Arc<FailedStarts>,
    /// See [`crate::world::World::terminations`].
    pub terminations: AtomicU64,
}

impl Member {
    pub fn new(
        spec: NodeSpec,
        files: &SiteNode,
        last_words: LastWords,
        launcher: Launcher,
        pipes: Option<Connect>,
        failed_starts: &Arc<FailedStarts>,
    ) -> Member {
        let output = [files.stdout.clone(), files.stderr.clone()];
        let main =
            NodeProcess::new(&spec, format!("node {}", spec.name), output.clone(), last_words, pipes, failed_starts);
        let main = Arc::new(main.with_record(files.states.clone()));
        Member {
            spec,
            main,
            others: Mutex::default(),
            killed: Mutex::default(),
            output,
            last_words,
            launcher,
            failed_starts: Arc::clone(failed_starts),
            terminations: AtomicU64::new(0),
        }
    }

    /// Starts the processes. `spawn` starts the main one, and `may_end` is a way in which it may end by itself.
    pub fn start(&self, commands: NodeCommands, spawn: Spawn, may_end: Option<OwnEnd>) -> Result<u32, WorldError> {
        let data = &self.spec.data;
        // The parent directory exists from the beginning. If it was deleted, so was the data that the node has to keep.
        // The start must fail then, instead of creating an empty data directory.
        match fs::create_dir(data) {
            Err(source) if source.kind() != io::ErrorKind::AlreadyExists => {
                return Err(WorldError::File { node: self.spec.name.clone(), path: data.clone(), source });
            }
            _ => {}
        }
        self.take_killed();
        let pid = self.main.spawn(&self.launcher, commands.main, spawn, may_end)?;
        for (name, command) in commands.others {
            let mut others = lock(&self.others);
            let process = others.entry(name).or_insert_with_key(|name| {
                let file = |path: &PathBuf| path.with_file_name(format!("{}-{name}", file_name(path)));
                let title = format!("the process `{name}` of {}", self.spec.name);
                Arc::new(NodeProcess::new(
                    &self.spec,
                    title,
                    self.output.each_ref().map(file),
                    self.last_words,
                    None,
                    &self.failed_starts,
                ))
            });
            process.spawn(&self.launcher, command, spawn_with_new_id(), None)?;
        }
        Ok(pid)
    }

    pub fn process(&self, name: &str) -> Result<Arc<NodeProcess>, WorldError> {
        let other = lock(&self.others).get(name).cloned();
        let found = other.or_else(|| (name == MAIN_PROCESS).then(|| Arc::clone(&self.main)));
        found.ok_or_else(|| WorldError::NoProcess { node: self.spec.name.clone(), process: name.to_owned() })
    }

    pub fn note_killed(&self, name: &str) {
        lock(&self.killed).insert(name.to_owned());
    }

    fn take_killed(&self) -> BTreeSet<String> {
        std::mem::take(&mut lock(&self.killed))
    }

    /// See [`crate::world::World::start_killed`].
    pub fn start_killed(&self, commands: impl FnOnce(bool) -> NodeCommands) -> Result<(), WorldError> {
        let killed = self.take_killed();
        if killed.is_empty() || self.pids().is_empty() {
            return Ok(());
        }
        let has_main = !self.main.is_alive();
        let NodeCommands { main, others } = commands(has_main);
        if has_main {
            self.main.spawn(&self.launcher, main, spawn_with_new_id(), None)?;
        }
        for (name, command) in others.into_iter().filter(|(name, _)| killed.contains(name)) {
            self.process(&name)?.spawn(&self.launcher, command, spawn_with_new_id(), None)?;
        }
        Ok(())
    }

    pub fn pids(&self) -> Vec<u32> {
        self.processes().filter_map(|process| process.pid()).collect()
    }

    pub async fn pause(&self) -> Result<u32, WorldError> {
        let pid = self.main.pause().await?;
        for other in self.living_others() {
            other.pause().await?;
        }
        Ok(pid)
    }

    pub async fn resume(&self) -> Result<u32, WorldError> {
        for other in self.living_others() {
            other.resume().await?;
        }
        self.main.resume().await
    }

    /// Expects that the node will end in this way. A power failure ends all processes, and other faults only the main one.
    pub fn expect(&self, end: OwnEnd) {
        self.main.expect(end);
        if end == OwnEnd::Killed {
            self.others().iter().for_each(|other| other.expect(end));
        }
    }

    /// Revokes one call of [`Member::expect`].
    pub fn no_longer_expect(&self, end: OwnEnd) {
        self.main.no_longer_expect(end);
        if end == OwnEnd::Killed {
            self.others().iter().for_each(|other| other.no_longer_expect(end));
        }
    }

    pub fn ends(&self) -> Vec<ProcessEnd> {
        let mut ends = Vec::from_iter(self.others().iter().flat_map(|other| other.ends()));
        ends.extend(self.main.ends());
        ends.sort_by_key(|end| end.exit.noticed);
        ends
    }

    pub fn outputs(&self) -> Vec<PathBuf> {
        self.processes().flat_map(|process| process.outputs()).collect()
    }

    /// Returns all processes, the main one first.
    pub fn processes(&self) -> impl Iterator<Item = Arc<NodeProcess>> + use<> {
        [Arc::clone(&self.main)].into_iter().chain(self.others())
    }

    fn others(&self) -> Vec<Arc<NodeProcess>> {
        lock(&self.others).values().cloned().collect()
    }

    fn living_others(&self) -> Vec<Arc<NodeProcess>> {
        self.others().into_iter().filter(|other| other.is_alive()).collect()
    }
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
