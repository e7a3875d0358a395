//! Updates many keys, because in a system with shards the kill of a node interrupts only some of them.

use super::operations;
use crate::{
    client::{Client, DataType},
    history::{Invocation, Outcome},
};
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// With five shards, one of these keys is in a given shard in 99 of 100 cases.
pub const KEYS: usize = 24;
const PAUSE: Duration = Duration::from_millis(100);

pub struct Keys<'a> {
    updates: Vec<Invocation>,
    /// Returns a client of the node with this number.
    connect: &'a dyn Fn(u64) -> Box<dyn Client>,
    /// The numbers of the nodes that stay up. The first one has `client`.
    nodes: Vec<u64>,
    client: Box<dyn Client>,
    timeout: Duration,
    /// An update that takes longer than this has waited for something.
    usual: Duration,
}

impl<'a> Keys<'a> {
    /// Updates each key once, so that its table or its queue exists. Returns `None` if the data has no keys, or if that
    /// does not succeed within `limit`.
    pub async fn prepare(
        data: DataType,
        (nodes, connect): (Vec<u64>, &'a dyn Fn(u64) -> Box<dyn Client>),
        timeout: Duration,
        limit: Duration,
    ) -> Option<Keys<'a>> {
        let updates = (0..KEYS).map(|number| operations::update(data, number)).collect::<Option<_>>()?;
        let client = connect(*nodes.first()?);
        let mut keys = Keys { updates, connect, nodes, client, timeout, usual: Duration::ZERO };
        let mut times = Vec::new();
        for key in 0..KEYS {
            times.push(keys.update(key, Instant::now() + limit).await.ok()?.0);
        }
        times.sort();
        keys.usual = 10 * times[KEYS / 2] + PAUSE;
        Some(keys)
    }

    /// Updates each key until it succeeds. Returns the time from `start` to the success of the last key that was interrupted.
    pub async fn interruption(&mut self, start: Instant, limit: Duration) -> Result<Option<Duration>, String> {
        let (mut last, mut end) = (None, start + limit);
        for key in 0..KEYS {
            let (took, has_failed) = self.update(key, end).await?;
            if has_failed || took > self.usual {
                last = Some(start.elapsed());
            } else {
                end += took;
            }
        }
        Ok(last)
    }

    /// Returns how long the successful attempt took, and whether one before it has failed.
    async fn update(&mut self, key: usize, end: Instant) -> Result<(Duration, bool), String> {
        let mut failures = 0;
        loop {
            self.client.prepare().await;
            let (begun, update) = (Instant::now(), &self.updates[key]);
            let answer = self.client.call(update, self.timeout).await;
            if answer.completion.outcome == Outcome::Ok {
                return Ok((begun.elapsed(), failures > 0));
            }
            failures += 1;
            if failures % self.nodes.len() == 0 {
                if Instant::now() > end {
                    let error = answer.completion.error.unwrap_or_default();
                    return Err(format!("`{}` of {} at {}: {error}", update.f, update.value, answer.node));
                }
                sleep(PAUSE).await;
            }
            self.nodes.rotate_left(1);
            self.client = (self.connect)(self.nodes[0]);
        }
    }
}
