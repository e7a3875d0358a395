//! Applies the table of [`Shortfall::excused_by`] to a cluster. No other step of the recovery asks for damage.

use crate::{
    cluster::Cluster,
    verdict::{DamageAt, Shortfall},
};

/// Returns whether damaged data excuses this shortfall of a node.
pub(super) fn excuses(cluster: &Cluster, shortfall: Shortfall, node: &str) -> bool {
    match shortfall.excused_by() {
        DamageAt::NoNode => false,
        DamageAt::OwnNode => cluster.has_damaged_data(node),
        DamageAt::AnyNode => cluster.nodes().iter().any(|other| cluster.has_damaged_data(other)),
    }
}

pub(super) fn excuses_all(cluster: &Cluster, shortfall: Shortfall) -> bool {
    cluster.nodes().iter().all(|node| excuses(cluster, shortfall, node))
}
