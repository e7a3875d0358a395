//! The brokers of one run: the state that its clients, its actions and its cases share.

use crate::{
    AdapterCommand, Server,
    admin::{ALL_REPLICAS, Admin, Partition, Target, message::OffsetFetch},
    cases::{Case, Explorer, FINISH_TIME, GRACE_UNDER_FAULTS, Mode, Tally},
    load::{self, GROUP, LoadClient, TOPIC},
    operator::{self, Aim},
    replicas::{self, Comparison},
    servers::{Route, Servers},
};
use std::{
    io,
    net::IpAddr,
    sync::{Arc, Mutex, OnceLock},
    time::{Duration, Instant},
};
use whitewater_engine::{
    client::{Client, ClientSpec, HostNames},
    system::{Audit, Auditor, Damage, Excuse, WrongSetup},
};
use whitewater_model::{
    checker::{Situation, SituationKind, Violation},
    features::{Feature, Group},
    future::BoxFuture,
    lock,
    store::RunDir,
    test::{Conventions, RunSpec},
    verdict::{Gap, Topic},
    words::plural,
};

/// The feature that runs the small cases in their order.
const SMALL_CASES: &str = "small-cases";
/// The feature that runs scenarios of the library under the faults of the nemesis.
const LIBRARY: &str = "library";
const REPLICAS_AGREE: &str = "Replicas Agree";
/// One try to prepare the cluster takes about this time, and the runner repeats it.
const PREPARATION_TIME: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub struct Settings {
    pub port: u16,
    /// Whether a send of the load waits only for the leader.
    pub awaits_only_leader: bool,
    pub replicas_max: usize,
    pub adapter: Option<AdapterCommand>,
}

impl Settings {
    pub fn features(&self, nodes: usize) -> Vec<Feature> {
        let feature = |name, group, per_run| Feature::new(name, Group { name: group, per_run });
        let mut features = Vec::new();
        if self.adapter.is_some() {
            features.push(Feature { time_after_load: Some(FINISH_TIME), ..feature(SMALL_CASES, SMALL_CASES, 0..=0) });
            features.push(Feature { time_after_load: Some(GRACE_UNDER_FAULTS), ..feature(LIBRARY, LIBRARY, 1..=1) });
        }
        features.extend(Aim::ALL.iter().filter(|_| nodes > 1).map(|aim| feature(aim.feature(), "aim", 1..=1)));
        features
    }

    /// Lets the load keep to the partitions of one topic.
    pub fn shape(&self, conventions: &mut Conventions) {
        (conventions.key_count, conventions.writes_per_key) = (Some(load::KEYS), Some(u32::MAX));
    }
}

pub struct Brokers {
    settings: Settings,
    servers: Arc<Servers>,
    /// The time for an action, and for the replicas to catch up.
    patience: Duration,
    aim: Aim,
    mode: Option<Mode>,
    features: Vec<String>,
    /// The error is a mistake of the user.
    stored: Result<Vec<Case>, String>,
    /// `None` if the run has no cases.
    explorer: Option<(tokio::sync::Mutex<Explorer>, Arc<Mutex<Tally>>)>,
    /// The start of the workload.
    start: OnceLock<Instant>,
    /// The results of the comparison of the replicas.
    audit: Mutex<Audit>,
}

impl Brokers {
    pub fn new(settings: Settings, test: &RunSpec, run: &RunDir, start_limit: Duration) -> Brokers {
        let has = |feature: &str| test.features.iter().any(|name| name == feature);
        let mode = [(SMALL_CASES, Mode::Exploring), (LIBRARY, Mode::BesideFaults)].into_iter().find(|it| has(it.0));
        let host_names = HostNames::of(test, &test.conventions());
        let servers = Arc::new(Servers::new(settings.port, settings.replicas_max, host_names));
        let command = settings.adapter.clone().filter(|_| mode.is_some() || !test.cases.is_empty());
        let explorer = command.map(|command| {
            let explorer = Explorer::new(&servers, run, test.seed, command, start_limit);
            let tally = explorer.tally();
            (explorer.into(), tally)
        });
        let parse = |(number, text): (u32, &String)| match &explorer {
            Some(_) => Case::parse(text).map_err(|error| format!("case {number} of `cases` cannot be read: {error}")),
            None => Err("`cases` needs an adapter as the `command` of [client]".to_owned()),
        };
        Brokers {
            stored: (1..).zip(&test.cases).map(parse).collect(),
            patience: Duration::from_millis(test.recovery_ms),
            aim: Aim::ALL.into_iter().find(|aim| has(aim.feature())).unwrap_or(Aim::PartitionLeader),
            mode: mode.map(|(_, mode)| mode),
            features: test.features.clone(),
            start: OnceLock::new(),
            audit: Mutex::default(),
            settings,
            servers,
            explorer,
        }
    }

    pub fn note_start(&self, server: Server) {
        self.servers.add(server);
    }

    fn admin(&self, patience: Duration) -> Admin {
        Admin::new(&self.servers, Route::Control, 0, patience)
    }

    fn at(&self, host: IpAddr) -> Target {
        Target::At((host, self.settings.port).into())
    }

    /// Returns the node that faults aim at, as the broker at this address knows it.
    pub async fn leader(&self, host: IpAddr, limit: Duration) -> io::Result<Option<String>> {
        self.aim.leader(&mut self.admin(Duration::ZERO), &self.at(host), limit).await.map_err(io::Error::other)
    }

    pub async fn act(&self, action: &str, host: IpAddr) -> io::Result<()> {
        operator::act(action, &mut self.admin(PREPARATION_TIME), &self.at(host)).await.map_err(io::Error::other)
    }

    /// Creates the topic of the load and that of the groups, and starts the adapter. It is meant to be repeated until it succeeds.
    pub async fn prepare(&self) -> io::Result<()> {
        self.stored.as_ref().map_err(|error| WrongSetup::error(error.clone()))?;
        let mut admin = self.admin(PREPARATION_TIME);
        admin.create_topic(TOPIC, load::PARTITIONS).await.map_err(io::Error::other)?;
        let request = OffsetFetch { group: GROUP, partition: &Partition::new(TOPIC, 0) };
        admin.ask(&Target::group(GROUP), &request).await.map_err(io::Error::other)?;
        match &self.explorer {
            Some((explorer, _)) => explorer.lock().await.prepare().await.map_err(WrongSetup::error),
            None => Ok(()),
        }
    }

    pub fn client(&self, spec: &ClientSpec) -> Box<dyn Client> {
        let home = &spec.nodes[spec.home()].name;
        let position = self.servers.all().iter().position(|server| server.name == *home).unwrap_or_default();
        Box::new(LoadClient {
            admin: Admin::new(&self.servers, Route::Client, position, Duration::ZERO),
            acks: if self.settings.awaits_only_leader { 1 } else { ALL_REPLICAS },
            home: home.clone(),
        })
    }

    fn now(&self) -> u64 {
        self.start.get().map_or(0, |start| start.elapsed().as_nanos() as u64)
    }

    async fn compare_replicas(&self) {
        let comparison = replicas::compare_all(&mut self.admin(self.patience)).await;
        let mut audit = lock(&self.audit);
        audit.audits += 1;
        match comparison {
            Comparison::Same => {}
            Comparison::Incomplete(reason) => {
                audit.gaps.push(Gap::skipped(Topic::SomeReplicas, &format!(": {reason}")))
            }
            Comparison::Different(difference) => audit.damage.push(Damage {
                property: REPLICAS_AGREE,
                excuse: Excuse::LostCommits,
                node: difference.node,
                time: self.now(),
                summary: difference.sentence,
                explanation: Vec::new(),
                constructs: None,
            }),
        }
    }
}

impl Auditor for Brokers {
    fn accompany_load(self: Arc<Self>, start: Instant) -> BoxFuture<'static, !> {
        self.start.get_or_init(|| start);
        Box::pin(async move {
            match (&self.explorer, self.mode) {
                (Some((explorer, _)), Some(mode)) => explorer.lock().await.run(mode).await,
                _ => std::future::pending().await,
            }
        })
    }

    fn accompany_recovery(self: Arc<Self>) -> BoxFuture<'static, !> {
        Box::pin(std::future::pending())
    }

    fn audit_finally(self: Arc<Self>, _nodes: Vec<String>) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async move {
            self.compare_replicas().await;
            if let (Some((explorer, _)), Ok(stored)) = (&self.explorer, &self.stored) {
                explorer.lock().await.finish(stored).await;
            }
            Ok(())
        })
    }

    fn replicas(self: Arc<Self>) -> BoxFuture<'static, Vec<String>> {
        Box::pin(async { Vec::new() })
    }

    fn reproduce(self: Arc<Self>, _: Violation) -> BoxFuture<'static, Result<Option<String>, String>> {
        Box::pin(async { Ok(None) })
    }

    fn note_fault(&self) {
        if let Some((_, tally)) = &self.explorer {
            lock(tally).has_faults = true;
        }
    }

    fn so_far(&self) -> Audit {
        let (mut audit, servers) = (lock(&self.audit).clone(), self.servers.all());
        let mut examined = Vec::from_iter((servers.len() > 1).then(|| "the comparison of the replicas".to_owned()));
        let mut cases = 0;
        if let (Some((_, tally)), Some(start)) = (&self.explorer, self.start.get()) {
            let tally = lock(tally);
            tally.add_to(&mut audit, &servers[0].name, *start);
            cases = tally.judged();
            examined.insert(0, format!("{} of {}", plural(cases, "small case", "small cases"), tally.library));
        }
        for name in &self.features {
            let (count, summary) = match name.as_str() {
                SMALL_CASES | LIBRARY => (cases, "scenarios that the client library has run"),
                _ => (1, "the role that counts as the leader"),
            };
            audit.situations.push(Situation {
                name: SituationKind::Feature(name).name(),
                summary: summary.into(),
                count,
            });
        }
        audit.examined =
            if examined.is_empty() { "a read of each partition".to_owned() } else { examined.join(" and ") };
        audit
    }
}
