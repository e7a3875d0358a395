//! Turns the options of Maelstrom into a system file, and into a test of that system.

use super::{models::Demand, options::NodeTestOptions};
use crate::{Options, TestOptions, config::Span, registry};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
    time::Duration,
};
use whitewater_engine::{
    nemesis::{Aim, PlannedFault, Purpose},
    net::grudge::Shape,
};
use whitewater_model::{
    seed,
    store::read_text,
    test::{Limits, Maelstrom, Printed, RunSpec},
};
use whitewater_systems::maelstrom::MaelstromSystem;

const WAIT: Span = Span(Duration::from_secs(10));
/// The shapes of Maelstrom's partitions. A run begins with one of the first two, which leave no way between their sides.
const SHAPES: [Shape; 3] = [Shape::Halves, Shape::One, Shape::MajoritiesRing];
const NO_COMMAND: &str = "; as in Maelstrom, --bin is the path of one file, and no command. Begin a script with a line such as \
                          `#!/usr/bin/env python3`, make it executable with `chmod +x`, and give its path to --bin";

impl NodeTestOptions {
    /// Returns the test with this seed, and its faults.
    ///
    /// # Errors
    /// If an option is invalid. The error is a sentence that names it.
    pub fn run_spec(&self, seed: Option<u64>) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let settings = self.settings()?;
        let nodes =
            if settings.names.is_empty() { self.node_count.map_or(0, usize::from) } else { settings.names.len() };
        let file = self.save(&settings).map_err(|error| format!("--out {}: {error}", self.own.out.display()))?;
        let has_models = self.has_transactions() && !self.consistency_models.is_empty();
        let nemesis = Vec::from_iter(self.nemesis.iter().map(|name| name.trim().to_owned()));
        let none = || vec![registry::NONE.to_owned()];
        let (mut test, mut faults) = crate::plan(&Options::new(TestOptions {
            system: Some(file.display().to_string()),
            consistency: has_models.then_some(self.demand()?.promise.name().to_owned()),
            nemesis: Some(if nemesis.is_empty() { none() } else { nemesis }),
            nodes: Some(nodes),
            concurrency: Some(self.clients(nodes)?),
            rate: Some(self.rate),
            time_limit: Some(self.time_limit),
            nemesis_interval: Some(Span(self.nemesis_interval.0.saturating_mul(2))),
            seed,
            deterministic: self.own.deterministic,
            out: Some(self.own.out.clone()),
            ..TestOptions::default()
        }))?;
        test.rate = Some(self.rate);
        test.maelstrom.iter_mut().for_each(|nodes| nodes.printed = settings.printed);
        for (number, fault) in faults.iter_mut().filter(|fault| Purpose::Cut.weight(fault.kind) > 0.0).enumerate() {
            let choices = if number == 0 { 2 } else { SHAPES.len() };
            fault.aim = Aim::Links(SHAPES[fault.random as usize % choices]);
        }
        Ok((test, faults))
    }

    fn settings(&self) -> Result<Maelstrom, String> {
        let (usual, own) = (Maelstrom::default(), &self.own);
        let program = if self.bin.contains('/') { self.bin.clone() } else { format!("./{}", self.bin) };
        let mut settings = Maelstrom {
            command: [program].into_iter().chain(self.arguments.iter().cloned()).collect(),
            workload: self.workload.clone(),
            names: self.names()?,
            latency: Span(Duration::from_millis(self.latency.into())),
            latency_dist: self.latency_dist,
            topology: self.topology.unwrap_or_default(),
            wait: if self.has_wait() { own.wait.unwrap_or(WAIT) } else { usual.wait },
            key_count: self.key_count,
            max_txn_length: self.max_txn_length.unwrap_or(usual.max_txn_length),
            max_writes_per_key: self.max_writes_per_key.unwrap_or(usual.max_writes_per_key),
            as_maelstrom: true,
            forbidden_anomalies: self.demand()?.forbidden,
            limits: Limits {
                availability: self.availability,
                messages_per_operation: own.max_msgs_per_op,
                median_latency: own.max_median_latency,
                max_latency: own.max_latency,
            },
            printed: Printed { logs: self.log_stderr, sent: self.log_net_send, received: self.log_net_recv },
            ..usual
        };
        settings.check().map_err(|(_, sentence)| sentence)?;
        let program = self.program(&settings)?;
        settings.command.splice(..1, program);
        Ok(settings)
    }

    fn names(&self) -> Result<Vec<String>, String> {
        if self.node_count.is_some() && self.node.is_empty() && self.nodes_file.is_none() {
            return Ok(Vec::new());
        }
        let read =
            |path: &PathBuf| read_text(path).map_err(|error| format!("--nodes-file {}: {error}", path.display()));
        let listed = self.nodes_file.as_ref().map(read).transpose()?.unwrap_or_default();
        // `--node-count` replaces only `--nodes`.
        let counted = self.node_count.map(|count| Vec::from_iter((0..count).map(|number| format!("n{number}"))));
        let names = listed
            .lines()
            .chain(counted.as_ref().unwrap_or(&self.nodes).iter().chain(&self.node).map(String::as_str))
            .map(str::trim);
        let names: Vec<String> = names.filter(|name| !name.is_empty()).map(str::to_owned).collect();
        crate::within("the number of node names", names.len(), 0, whitewater_engine::net::Pipes::NODES_MAX)?;
        Ok(if names.is_empty() { (1..=5).map(|number| format!("n{number}")).collect() } else { names })
    }

    fn clients(&self, nodes: usize) -> Result<usize, String> {
        let (number, factor) =
            self.concurrency.strip_suffix('n').map_or((self.concurrency.as_str(), 1), |it| (it, nodes));
        let wrong = |_| {
            format!("--concurrency {} is neither a number nor a multiple of the nodes, such as 2n", self.concurrency)
        };
        Ok(number.parse::<usize>().map_err(wrong)?.saturating_mul(factor))
    }

    /// Returns how transactions are checked. Other workloads ignore the models.
    ///
    /// # Errors
    /// If a model is unknown.
    pub fn demand(&self) -> Result<Demand, String> {
        Demand::of(if self.has_transactions() { &self.consistency_models } else { &[] })
    }

    /// Returns the words that start `--bin`. As in Maelstrom, it is a path from the current folder, and its links are followed.
    fn program(&self, settings: &Maelstrom) -> Result<Vec<String>, String> {
        let path = Path::new(&settings.command[0]);
        if let Some(obstacle) = MaelstromSystem::new("", settings.clone(), ".").obstacle() {
            let is_command = !path.exists() && (!self.bin.contains('/') || self.bin.contains(' '));
            return Err(format!("--bin: {obstacle}{}", if is_command { NO_COMMAND } else { "" }));
        }
        let (mut start, refuse) = (Vec::new(), |error| format!("--bin {}: {error}", self.bin));
        File::open(path).and_then(|file| file.take(256).read_to_end(&mut start)).map_err(refuse)?;
        // Java hands a text without `#!` to the shell.
        let shell = (!start.starts_with(b"#!") && !start.contains(&0)).then(|| "/bin/sh".to_owned());
        Ok(shell.into_iter().chain([fs::canonicalize(path).map_err(refuse)?.display().to_string()]).collect())
    }

    /// Writes the system file, and returns its path. Other settings get another folder, so that earlier runs keep theirs.
    fn save(&self, settings: &Maelstrom) -> io::Result<PathBuf> {
        let text = toml::to_string(&BTreeMap::from([("maelstrom", settings)])).map_err(io::Error::other)?;
        let folder = self.own.out.join("systems").join(format!("{:08x}", seed::derive(0, &text) as u32));
        let name = Path::new(&self.bin).file_stem().unwrap_or_default().to_string_lossy();
        fs::create_dir_all(&folder)?;
        let (path, mut file) = (folder.join(format!("{name}.toml")), tempfile::NamedTempFile::new_in(&folder)?);
        file.write_all(text.as_bytes())?;
        file.persist(&path)?;
        Ok(path)
    }
}
