//! Tries the start of a system without a workload, and one restart of each role.

use super::{
    roles::kill,
    system::{Lines, finish, since},
};
use crate::{cluster::Cluster, store::RunDir, system::System, test::RunSpec};
use std::{sync::Arc, time::Instant};

pub(super) async fn examine(test: &RunSpec, system: Arc<dyn System>, run: &RunDir, lines: &Lines<'_>) {
    let start = Instant::now();
    let cluster = match Cluster::start(system, test, run).await {
        Ok(cluster) => cluster,
        Err(error) => {
            lines.say("start", Err(error.to_string()));
            return;
        }
    };
    let mut nodes = [test.job_names(), test.node_names()].concat();
    nodes.dedup_by_key(|node| test.role_name(node));
    let steps = async {
        let healthy = cluster.await_all_healthy().await;
        if !lines.say("start", healthy.map(|()| format!("the nodes were ready after {}", since(start)))) {
            return;
        }
        for node in &nodes {
            let outcome = if test.job_names().contains(node) || cluster.has_completed(node) {
                Ok("it has exited with 0, and gets no faults".to_owned())
            } else if kill().spares(cluster.role_spec(node)) {
                Ok(format!("{node} is exempt from kills, so it was not restarted"))
            } else {
                restart(&cluster, node).await
            };
            if !lines.say(&format!("role {}", whitewater_model::words::role_name(test.role_name(node))), outcome)
                || cluster.has_crashed_node()
            {
                break;
            }
        }
    };
    tokio::select! {
        () = steps => {}
        never = cluster.restart_stopped() => match never {},
    }
    finish(&cluster, lines).await;
}

async fn restart(cluster: &Cluster, node: &str) -> Result<String, String> {
    let start = Instant::now();
    // A node that is down already waits for its supervisor.
    if cluster.kill(node).await.is_ok() {
        cluster.restart(node).map_err(|error| error.to_string())?;
    }
    cluster.wait_answering(node, cluster.health_limit()).await.map_err(|error| error.to_string())?;
    let ready = format!("{node} was ready {} after a kill", since(start));
    if cluster.role_spec(node).can_repeat_check() {
        return Ok(ready);
    }
    let ports = Vec::from_iter(cluster.first_ports(node).iter().map(u16::to_string));
    let demand = if ports.is_empty() { "run".to_owned() } else { format!("listen on port {}", ports.join(", ")) };
    Ok(format!("{ready}; it has no health check, so it only has to {demand}"))
}
