//! `whitewater bench growth`: measures whether new keys take longer in a large store than in an empty one.

use super::{
    Measured,
    options::GrowthOptions,
    place::{Place, Site},
    plan,
    table::spread,
};
use crate::{BenchError, ClusterSetup, RunningCluster, TRANSACTION_KEYS, Target, Wiring};
use serde::Serialize;
use std::time::Duration;
use whitewater_model::exit::Failure;

/// The length of the values, in bytes.
const VALUE_BYTES: usize = 100;
/// The number of transactions that each cluster gets in a round. The next round has a new empty cluster.
const TRANSACTIONS: usize = 5;
/// The pause before a transaction, in which followers apply the one before it. They learn with the next heartbeat that it
/// is committed.
const PAUSE: Duration = super::HEARTBEAT.saturating_mul(2);

/// The results, as `--format json` prints them.
#[derive(Debug, Serialize)]
struct Report {
    #[serde(flatten)]
    site: Site,
    keys: u32,
    rounds: Vec<Round>,
}

/// The median times of a transaction in one round.
#[derive(Debug, Serialize)]
struct Round {
    empty_ms: f64,
    large_ms: f64,
}

/// Fills a cluster, writes new keys to it and to empty clusters in turns, and returns a table.
pub async fn run(options: &GrowthOptions) -> Result<Measured, Failure> {
    options.check().map_err(Failure::bad_input)?;
    let test = plan(options.nodes, options.common.seed, None)?;
    let place = Place::make(&options.common.data)?;
    let start = async |name: &str| {
        let setup = ClusterSetup { keys: 0, value_bytes: VALUE_BYTES, wiring: Wiring::Direct };
        RunningCluster::start(Target::Raft, &test, &place.of(name), setup).await
    };
    eprintln!("writing {} keys", options.keys);
    let large = start("large").await?;
    large.fill(0..options.keys).await?;
    let (mut next_key, mut rounds) = (options.keys, Vec::new());
    for number in 1..=options.rounds {
        let empty = start(&format!("empty-{number}")).await?;
        let round = measure(&empty, &large, &mut next_key).await?;
        empty.stop().await;
        eprintln!("round {number}/{}  empty {:.1} ms  large {:.1} ms", options.rounds, round.empty_ms, round.large_ms);
        rounds.push(round);
    }
    large.stop().await;
    let report = Report { site: place.site(options.nodes), keys: options.keys, rounds };
    Measured::new(&report, report.table())
}

async fn measure(empty: &RunningCluster, large: &RunningCluster, next_key: &mut u32) -> Result<Round, BenchError> {
    let mut times_ms = [Vec::new(), Vec::new()];
    for _ in 0..TRANSACTIONS {
        let keys = *next_key..*next_key + TRANSACTION_KEYS;
        *next_key = keys.end;
        for (cluster, times_ms) in [empty, large].into_iter().zip(&mut times_ms) {
            tokio::time::sleep(PAUSE).await;
            times_ms.push(cluster.put_all(keys.clone()).await?.as_secs_f64() * 1e3);
        }
    }
    let [[_, empty_ms, _], [_, large_ms, _]] = times_ms.map(|times| spread(times.into_iter()));
    Ok(Round { empty_ms, large_ms })
}

impl Report {
    fn table(&self) -> String {
        let Report { site: Site { host, filesystem, nodes, .. }, keys, rounds, .. } = self;
        let row = |name: &str, unit: &str, number: fn(&Round) -> f64| {
            let [low, median, high] = spread(rounds.iter().map(number));
            format!("{name:<16}{median:>8.2} {unit:<2} ({low:.2}–{high:.2})\n")
        };
        format!(
            "time of a transaction with {TRANSACTION_KEYS} new keys: median of the rounds (lowest–highest)\n\
             {nodes} nodes on {filesystem}, values of {VALUE_BYTES} bytes; {host}\n\n{}{}{}",
            row("empty store", "ms", |round| round.empty_ms),
            row(&format!("{keys} keys"), "ms", |round| round.large_ms),
            row("ratio", "×", |round| round.large_ms / round.empty_ms),
        )
    }
}
