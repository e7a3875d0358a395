//! Single steps of a run, with the released types.

use super::cluster::Cluster;
use crate::released::{System, SystemAdapter, Workload, WorkloadAdapter, released_workload};
use std::{sync::Arc, time::Duration};
use whitewater_engine::{
    client::{DataType, Endpoint, OperationKind},
    runner::{self, NotUp},
};

/// A [`DataType`] calls watches and leases registers, and jobs a queue. The operations of the system tell them apart.
fn kind_of(data: DataType, system: &dyn whitewater_engine::system::System) -> OperationKind {
    let usual = OperationKind::Data(data);
    let others = [
        (OperationKind::Watch, "watch", "read"),
        (OperationKind::Lease, "grant", "write"),
        (OperationKind::Jobs, "submit", "enqueue"),
    ];
    for (kind, own, lacking) in others {
        if kind.data() == data && system.offers(kind, own) && !system.offers(usual, lacking) {
            return kind;
        }
    }
    usual
}

pub async fn await_cluster(cluster: &Cluster, data: DataType) -> Result<(), NotUp> {
    runner::await_cluster(&cluster.inner, kind_of(data, cluster.inner.system())).await
}

pub fn offered(workload: Box<dyn Workload>, system: &dyn System) -> Result<Box<dyn Workload>, String> {
    runner::offered(Box::new(WorkloadAdapter(workload)), &SystemAdapter::new(system)).map(released_workload)
}

pub async fn wait_for_service(
    system: &dyn System,
    data: DataType,
    nodes: &Arc<[Endpoint]>,
    homes: usize,
    timeout: Duration,
    limit: Duration,
) -> Result<Duration, String> {
    let system = SystemAdapter::new(system);
    runner::wait_for_service(&system, kind_of(data, &system), nodes, homes, timeout, limit).await
}

pub fn with_long_values(workload: Box<dyn Workload>, most: Option<u64>) -> Result<Box<dyn Workload>, String> {
    runner::with_long_values(Box::new(WorkloadAdapter(workload)), most).map(released_workload)
}
