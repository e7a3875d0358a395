//! The wait for a cluster whose nodes have started. Faults and clients must not begin before it can serve.

use crate::{
    client::{Endpoint, OperationKind},
    cluster::Cluster,
    runner::{
        recovery::service::{KEY, NotServed, PLAIN_KEY, Persistence, await_service},
        workload::actors::kind_of,
    },
    span::Span,
};
use std::{sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

const POLL: Duration = Duration::from_millis(50);

/// The reason why a cluster did not come up, in a sentence.
#[derive(Debug)]
pub enum NotUp {
    /// The system has failed.
    System(String),
    /// The description of the system is wrong.
    Description(String),
}

/// Waits until the cluster has its first leader or, if nodes do not say who leads, until it serves.
pub async fn await_cluster(cluster: &Cluster, kind: OperationKind) -> Result<(), NotUp> {
    let (system, limit) = (cluster.system(), cluster.start_limit());
    let needs_leader = kind_of(cluster.test()).awaits_setup() && cluster.profile().names_leader;
    if !cluster.test().has_probes() && !needs_leader {
        return Ok(());
    }
    if !cluster.profile().names_leader {
        let timeout = Duration::from_millis(cluster.test().operation_timeout_ms);
        let nodes: Arc<[Endpoint]> = cluster.client_endpoints().into();
        let homes = nodes.iter().filter(|node| cluster.nodes().contains(&node.name)).count();
        let persistence = Persistence { limit, rate: cluster.test().limited_rate(), usual: None };
        let served = await_service(system, kind, &nodes, homes, timeout, persistence).await;
        let sentence = |NotServed { sentence: error, has_timed_out, .. }| {
            let option = if has_timed_out { "--operation-timeout" } else { "--recovery" };
            let key = if cluster.profile().has_user_probes {
                format!(". Requests with a key use `{KEY}`, or `{PLAIN_KEY}` if that fails")
            } else {
                String::new()
            };
            format!(
                "the cluster, unharmed, did not serve within {}: {error}; {option} can allow more time{key}",
                Span(limit)
            )
        };
        return served.map(drop).map_err(sentence).map_err(NotUp::System);
    }
    let leader = async {
        while cluster.leader().await.is_none() {
            sleep(POLL).await;
        }
    };
    if timeout(limit, leader).await.is_ok() {
        return Ok(());
    }
    let sentence = format!("the cluster, unharmed, elected no leader within {}", Span(limit));
    if let Some(monitor) = cluster.monitor() {
        monitor.finish().await.map_err(NotUp::Description)?;
    }
    if let Some(checker) = cluster.monitor().map(|it| it.checker()).filter(|checker| checker.role(0).is_none()) {
        let why = checker.gap().map(str::to_owned).or(checker.judge(0).map(|result| result.summary));
        let why = why.unwrap_or_else(|| "none was recognised; see [raft] in the system's file".to_owned());
        return Err(NotUp::Description(format!("no message of Raft showed a leader within {}: {why}", Span(limit))));
    }
    if !cluster.profile().has_user_probes {
        return Err(NotUp::System(sentence));
    }
    let printed = cluster.statuses().await.into_iter().filter_map(|(_, status)| status.ok()?.leader);
    Err(match printed.into_iter().find(|name| !cluster.nodes().contains(name)) {
        Some(text) => NotUp::Description(format!(
            "the command `leader` printed `{}` after {}, which is no node's name; it has to print one of {}, or nothing, and so does a client that answers `leader`",
            text.chars().take(200).collect::<String>().escape_debug(),
            Span(limit),
            cluster.nodes().join(", ")
        )),
        None => NotUp::System(format!(
            "{sentence}: on no node did `leader` give the name of that node; if the election takes longer, raise `fail_over`"
        )),
    })
}
