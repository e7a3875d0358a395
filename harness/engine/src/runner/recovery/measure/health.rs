//! Lets the health checks go on at their intervals. A node whose check has failed since the last fault may be healthy only now
//! and then.

use super::{Answer, Calm, Failure, Load, Series, Try};
use crate::{
    cluster::{Cluster, health::CHECK_INTERVAL},
    future::{BoxFuture, join_all},
    runner::{Clock, recovery::health::last_line, workload::clients::told},
    test::Ability,
};
use std::{io, time::Duration};
use tokio::sync::watch;

pub(crate) struct HealthLoad<'a> {
    pub cluster: &'a Cluster,
    pub nodes: Vec<String>,
    pub clock: Clock,
    pub calm: &'a Calm,
}

pub(crate) fn ability(cluster: &Cluster, node: &str) -> Ability {
    Ability::Health { role: cluster.test().role_name(node).to_owned(), node: node.to_owned() }
}

impl Load for HealthLoad<'_> {
    fn series(&self) -> Vec<Series> {
        let mut all = Vec::new();
        for node in &self.nodes {
            let tries = self.cluster.health_checks(node).into_iter().map(|check| Try {
                begun: self.clock.time(check.begun),
                ended: self.clock.time(check.ended),
                answer: match check.error {
                    Some(error) => Answer::Failure(Failure::Error, last_line(&error).into()),
                    None => Answer::Success,
                },
            });
            let series = Series::new(ability(self.cluster, node), tries.collect(), self.calm);
            all.push(Series { is_awaited: true, ..series });
        }
        all
    }

    fn may_run(&self) -> bool {
        !self.cluster.has_crashed_node()
    }

    fn follows_checks(&self) -> bool {
        false
    }

    fn run<'a>(&'a self, stop: &'a watch::Receiver<bool>) -> BoxFuture<'a, io::Result<()>> {
        let repeat_check = move |node: &'a String| async move {
            loop {
                self.cluster.sleep(CHECK_INTERVAL).await;
                self.cluster.await_next_check(node).await;
                let _is_recorded = self.cluster.check_health(node).await;
            }
        };
        Box::pin(async move {
            tokio::select! {
                biased;
                () = told(stop) => {}
                _ = join_all(self.nodes.iter().map(repeat_check)) => {}
            }
            Ok(())
        })
    }

    fn changed(&self, _waited: Duration) -> BoxFuture<'_, ()> {
        Box::pin(self.cluster.sleep(CHECK_INTERVAL / 4))
    }
}
