//! Measures the cost of a layer between the nodes of a test while it only forwards messages. One cluster with it and one
//! without run side by side and take turns with each load.

use super::{
    Measured,
    options::PairOptions,
    place::{Place, Site},
    plan,
    speed::etcd_version,
    table::{cell, spread},
};
use crate::{Load, Measurement, Operation, RunningCluster, Target, Wiring};
use serde::Serialize;
use whitewater_engine::world::sandbox;
use whitewater_model::exit::Failure;

const DISKS_TITLE: &str =
    "what the disks that Whitewater serves cost etcd without faults, compared with the disk below them";

/// The results, as `--format json` prints them.
#[derive(Debug, Serialize)]
struct Report {
    #[serde(flatten)]
    site: Site,
    #[serde(skip)]
    title: &'static str,
    /// The time of a round trip between two nodes, in µs, for each round: with the layer, and without it. It is measured
    /// only for some layers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    round_trips_us: Vec<[f64; 2]>,
    value_bytes: usize,
    duration_ms: u64,
    rounds: usize,
    rows: Vec<Row>,
}

/// The measurements of one load. Entries with the same index in both lists belong to the same round.
#[derive(Debug, Serialize)]
struct Row {
    operation: Operation,
    clients: usize,
    // Programs read these fields by the names that they had when the only layer was the proxies.
    #[serde(rename = "without_proxies")]
    without: Vec<Measurement>,
    #[serde(rename = "with_proxies")]
    with: Vec<Measurement>,
}

/// Runs the measurements of the layer `with`, and returns a table. For all but the proxies, this process must be in a sandbox.
pub async fn run(options: &PairOptions, with: Wiring) -> Result<Measured, Failure> {
    options.check().map_err(Failure::bad_input)?;
    let test = plan(options.nodes, options.common.seed, None)?;
    let (target, without, title) = match with {
        Wiring::Switch => {
            (Target::Etcd, Wiring::Bridge, "what a sandbox costs etcd without faults, compared with a kernel bridge")
        }
        Wiring::SwitchAndDisks => (Target::Etcd, Wiring::Switch, DISKS_TITLE),
        _ => (Target::Raft, Wiring::Direct, "what the proxies between the nodes cost without faults"),
    };
    if target == Target::Etcd {
        etcd_version(&test)?;
    }
    let round_trips_us = match with {
        Wiring::Switch => sandbox::measure_round_trips(options.rounds).map_err(Failure::trouble)?,
        _ => Vec::new(),
    };
    let place = Place::make(&options.common.data)?;
    let mut clusters = Vec::new();
    for (folder, wiring) in [("without", without), ("with", with)] {
        let setup = options.store.setup(wiring);
        clusters.push(RunningCluster::start(target, &test, &place.of(folder), setup).await?);
    }
    let rows = measure(options, test.seed, &clusters).await?;
    for cluster in clusters {
        cluster.stop().await;
    }
    let report = Report {
        site: place.site(options.nodes),
        title,
        round_trips_us,
        value_bytes: options.store.value_bytes,
        duration_ms: options.duration.0.as_millis() as u64,
        rounds: options.rounds,
        rows,
    };
    Measured::new(&report, report.table())
}

async fn measure(options: &PairOptions, seed: u64, clusters: &[RunningCluster]) -> Result<Vec<Row>, Failure> {
    let mut rows: Vec<Row> = [Operation::Put, Operation::Get]
        .into_iter()
        .flat_map(|operation| options.clients.iter().map(move |&clients| (operation, clients)))
        .map(|(operation, clients)| Row { operation, clients, without: vec![], with: vec![] })
        .collect();
    let (rounds, duration) = (options.rounds, options.duration.0);
    for round in 1..=rounds {
        for row in &mut rows {
            let (operation, connections) = (row.operation, row.clients);
            let seed = seed.wrapping_add(round as u64);
            let load = Load { operation, connections, warm_up: duration / 5, duration, seed };
            // The order of the clusters alternates, so that slow changes of the machine affect both equally.
            for turn in 0..2 {
                let place = (round + turn) % 2;
                let found = load.drive(&clusters[place]).await?;
                if place == 0 { &mut row.without } else { &mut row.with }.push(found);
            }
            let last = |found: &[Measurement]| {
                found.last().map_or((0.0, 0.0), |found| (found.throughput, found.latency_ms_p50))
            };
            let ((without, without_p50), (with, with_p50)) = (last(&row.without), last(&row.with));
            eprintln!(
                "round {round}/{rounds}  {operation}  {connections:>4} clients  {without:.0}/s p50 {without_p50:.3} ms  with the layer {with:.0}/s p50 {with_p50:.3} ms"
            );
        }
    }
    Ok(rows)
}

impl Report {
    fn table(&self) -> String {
        let Report { title, site: Site { host, filesystem, nodes, .. }, value_bytes, rounds, .. } = self;
        let seconds = self.duration_ms as f64 / 1e3;
        let mut text = format!(
            "{title}\n{nodes} nodes on {filesystem}, values of {value_bytes} bytes; {host}\n\
             medians of {rounds} rounds of {seconds} s each, in turns; in parentheses the lowest and the highest\n\n\
             {:<8}{:>8}{:>24}{:>24}{:>24}{:>26}{:>22}\n",
            "",
            "clients",
            "ops/s without",
            "ops/s with",
            "throughput lost %",
            "median latency more, µs",
            "CPU more, µs/op",
        );
        for Row { operation, clients, without, with } in &self.rows {
            let pairs = || without.iter().zip(with);
            let lost = spread(pairs().map(|(without, with)| 100.0 * (1.0 - with.throughput / without.throughput)));
            let more = spread(pairs().map(|(without, with)| 1e3 * (with.latency_ms_p50 - without.latency_ms_p50)));
            // The layer runs in the same process as the clients.
            let cpu = |found: &Measurement| found.server_cpu_us + found.client_cpu_us;
            let spent = spread(pairs().map(|(without, with)| cpu(with) - cpu(without)));
            let throughput = |found: &[Measurement]| spread(found.iter().map(|found| found.throughput));
            text += &format!("{:<8}{clients:>8}", format!("{operation}s"));
            text += &cell(throughput(without), 24, 0, "");
            text += &cell(throughput(with), 24, 0, "");
            text += &format!("{}{}{}\n", cell(lost, 24, 1, ""), cell(more, 26, 0, ""), cell(spent, 22, 0, ""));
        }
        text += "\nlost and more: of the two clusters in the same round; CPU: the time of nodes, clients and harness\n";
        if !self.round_trips_us.is_empty() {
            let of = |number: fn(&[f64; 2]) -> f64| spread(self.round_trips_us.iter().map(number));
            let ([_, with, _], [_, without, _]) = (of(|[with, _]| *with), of(|[_, without]| *without));
            let [low, ratio, high] = of(|[with, without]| with / without);
            text += &format!(
                "\na round trip between two nodes takes {with:.1} µs with it and {without:.1} µs without: {ratio:.2}× ({low:.2}–{high:.2})\n"
            );
        }
        text
    }
}
