//! `whitewater bench`: measures puts and linearizable gets for each number of clients. If another system is given, the
//! systems take turns.

use super::{
    Measured,
    options::{Rival, SpeedOptions},
    place::{Place, Site},
    plan, table,
};
use crate::{Load, Measurement, Operation, RunningCluster, Target, Wiring};
use serde::Serialize;
use whitewater_engine::system::System;
use whitewater_model::{exit::Failure, test::Test};
use whitewater_systems::etcd::EtcdSystem;

const ROUNDS: usize = 1;
const ROUNDS_BESIDE: usize = 3;

/// The results, as `--format json` prints them.
#[derive(Debug, Serialize)]
pub struct Report {
    #[serde(flatten)]
    pub site: Site,
    /// The name and the version of each system.
    pub systems: Vec<(String, String)>,
    pub value_bytes: usize,
    pub duration_ms: u64,
    pub rounds: usize,
    seed: u64,
    pub rows: Vec<Row>,
}

/// The results for one system under one load.
#[derive(Debug, Serialize)]
pub struct Row {
    pub operation: Operation,
    pub connections: usize,
    pub system: String,
    /// The measurement of each round. Entries of several systems with the same index belong to the same round.
    pub rounds: Vec<Measurement>,
}

/// Runs the measurements and returns a table.
pub async fn run(options: &SpeedOptions) -> Result<Measured, Failure> {
    options.check().map_err(Failure::bad_input)?;
    let test = plan(options.nodes, options.common.seed, None)?;
    let systems = systems(&test, options.against)?;
    let rounds = options.rounds.unwrap_or(if systems.len() > 1 { ROUNDS_BESIDE } else { ROUNDS });

    let place = Place::make(&options.common.data)?;
    let mut clusters = Vec::new();
    let setup = options.store.setup(Wiring::Direct);
    for (target, _) in &systems {
        let run = place.of(target.name());
        clusters.push(RunningCluster::start(*target, &test, &run, setup).await?);
    }
    let rows = measure(options, rounds, test.seed, &clusters).await?;
    for cluster in clusters {
        cluster.stop().await;
    }

    let report = Report {
        site: place.site(options.nodes),
        systems: systems.into_iter().map(|(target, version)| (target.name().to_owned(), version)).collect(),
        value_bytes: options.store.value_bytes,
        duration_ms: options.duration.0.as_millis() as u64,
        rounds,
        seed: test.seed,
        rows,
    };
    Measured::new(&report, table::speed(&report))
}

/// Runs all rounds. The systems take turns with each load, so that other work on the machine affects all of them.
async fn measure(
    options: &SpeedOptions,
    rounds: usize,
    seed: u64,
    clusters: &[RunningCluster],
) -> Result<Vec<Row>, Failure> {
    let mut rows = Vec::new();
    for operation in [Operation::Put, Operation::Get] {
        for &connections in &options.clients {
            rows.extend(clusters.iter().map(|cluster| Row {
                operation,
                connections,
                system: cluster.target.name().to_owned(),
                rounds: Vec::new(),
            }));
        }
    }
    for round in 1..=rounds {
        for (turn, row) in rows.iter_mut().enumerate() {
            let cluster = &clusters[turn % clusters.len()];
            let Row { operation, connections, .. } = *row;
            let duration = options.duration.0;
            let load =
                Load { operation, connections, warm_up: duration / 5, duration, seed: seed.wrapping_add(round as u64) };
            let found = load.drive(cluster).await?;
            let (throughput, p50, cpu) = (found.throughput, found.latency_ms_p50, found.server_cpu_us);
            eprintln!(
                "round {round}/{rounds}  {operation}  {connections:>4} clients  {:<10}  {throughput:>7.0}/s  p50 {p50:.3} ms  {cpu:.0} µs",
                row.system
            );
            row.rounds.push(found);
        }
    }
    Ok(rows)
}

/// Returns the systems to measure with their versions: the harness's own store, and the other system if one is given.
pub fn systems(test: &Test, against: Option<Rival>) -> Result<Vec<(Target, String)>, Failure> {
    let mut systems = vec![(Target::Raft, test.program_version.clone())];
    if against == Some(Rival::Etcd) {
        systems.push((Target::Etcd, etcd_version(test)?));
    }
    Ok(systems)
}

/// Returns the version of the installed etcd, or an error that says how to install it.
pub fn etcd_version(test: &Test) -> Result<String, Failure> {
    let version = EtcdSystem.spec().programs.first().and_then(|etcd| etcd.version(test));
    version.ok_or_else(|| {
        Failure::bad_input("there is no program `etcd` in the PATH; Debian's package `etcd-server` has it")
    })
}
