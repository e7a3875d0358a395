//! `whitewater bench restart`: measures how long a killed follower takes to serve reads again, and how much memory
//! nodes use.

use super::{
    Measured,
    options::RestartOptions,
    place::{Place, Site},
    plan,
    speed::systems,
    table::{cell, spread},
};
use crate::{ClusterSetup, Restart, RunningCluster, Wiring};
use serde::Serialize;
use whitewater_model::exit::Failure;

/// The results, as `--format json` prints them.
#[derive(Debug, Serialize)]
struct Report {
    #[serde(flatten)]
    site: Site,
    keys: u32,
    value_bytes: usize,
    systems: Vec<Row>,
}

/// The results for one system.
#[derive(Debug, Serialize)]
struct Row {
    system: String,
    version: String,
    /// The restart of each round. Entries of several systems with the same index belong to the same round.
    restarts: Vec<Restart>,
}

/// Fills the clusters with keys, kills followers, and returns a table.
pub async fn run(options: &RestartOptions) -> Result<Measured, Failure> {
    options.check().map_err(Failure::bad_input)?;
    let test = plan(options.nodes, options.common.seed, None)?;
    let place = Place::make(&options.common.data)?;
    let (mut clusters, mut rows) = (Vec::new(), Vec::new());
    let setup = ClusterSetup { keys: options.keys, value_bytes: options.value_bytes, wiring: Wiring::Direct };
    for (target, version) in systems(&test, options.against)? {
        let system = target.name().to_owned();
        eprintln!("{system}: writing {} keys", options.keys);
        clusters.push(RunningCluster::start(target, &test, &place.of(&system), setup).await?);
        rows.push(Row { system, version, restarts: Vec::new() });
    }
    for round in 1..=options.rounds {
        for (cluster, row) in clusters.iter().zip(&mut rows) {
            let restart = cluster.restart_follower().await?;
            let (time, memory) = (restart.time_ms, mib(restart.resident_bytes_after));
            eprintln!("round {round}/{}  {:<10}  {time:>8.0} ms  {memory:.0} MiB", options.rounds, row.system);
            row.restarts.push(restart);
        }
    }
    for cluster in clusters {
        cluster.stop().await;
    }
    let report =
        Report { site: place.site(options.nodes), keys: options.keys, value_bytes: options.value_bytes, systems: rows };
    Measured::new(&report, report.table())
}

fn mib(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

impl Report {
    fn table(&self) -> String {
        let Report { site: Site { host, filesystem, nodes, .. }, keys, value_bytes, .. } = self;
        let systems: Vec<String> = self.systems.iter().map(|row| format!("{} {}", row.system, row.version)).collect();
        let mut text = format!(
            "time from the start of a follower that was killed until it serves a linearizable read\n{}\n\
             {nodes} nodes on {filesystem}, {keys} keys with values of {value_bytes} bytes; {host}\n\n{:<12}{:>32}{:>14}{:>14}\n",
            systems.join(" and "),
            "",
            "restart ms (lowest–highest)",
            "MiB before",
            "MiB after",
        );
        for row in &self.systems {
            let of = |number: fn(&Restart) -> f64| spread(row.restarts.iter().map(number));
            let [_, before, _] = of(|restart| mib(restart.resident_bytes_before));
            let [_, after, _] = of(|restart| mib(restart.resident_bytes_after));
            let time = cell(of(|restart| restart.time_ms), 32, 0, "");
            text += &format!("{:<12}{time}{before:>14.0}{after:>14.0}\n", row.system);
        }
        if let [ours, theirs] = &self.systems[..] {
            let pairs = ours.restarts.iter().zip(&theirs.restarts);
            let ratio = cell(spread(pairs.map(|(ours, theirs)| ours.time_ms / theirs.time_ms)), 32, 2, "×");
            text += &format!("{:<12}{ratio}\n", "ratio");
        }
        text + "\nmemory: what the follower held (VmRSS) before it was killed, and when it served the read\n"
    }
}
