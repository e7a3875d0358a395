//! A watch on the keys of the workloads. The field numbers are those in etcd's `rpc.proto` and `kv.proto`.

use super::message::{Message, bytes, number, parsed};
use crate::{
    outcome::CallError,
    protocol::{
        grpc::{Channel, Stream},
        versioned::{parse, until},
    },
};
use futures_util::future::poll_immediate;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The range of the keys that begin with `k`.
const KEYS: [&[u8]; 2] = [b"k", b"l"];
const DELETE: u64 = 1;

pub(super) struct Watch {
    stream: Stream,
    /// The greatest revision that the watch has passed; `None` after a compaction has ended it.
    revision: Option<u64>,
}

/// Performs the operation `watch`, and returns its changes. An open watch is kept if it is at the position of the request.
pub(super) async fn changes(
    channel: &mut Channel,
    open: &mut Option<Watch>,
    request: &Value,
    deadline: Instant,
) -> Result<Value, CallError> {
    let [after, wait_ms] = ["after", "wait_ms"].map(|name| request[name].as_u64().unwrap_or_default());
    let mut changes = Vec::new();
    let mut watch = match open.take().filter(|watch| watch.revision == Some(after)) {
        Some(watch) => watch,
        None => until(deadline, Watch::open(channel, after, &mut changes)).await?,
    };
    let end = deadline.min(Instant::now() + Duration::from_millis(wait_ms));
    while watch.revision.is_some() {
        let response = match changes.is_empty() {
            true => timeout_at(end, watch.stream.next()).await.ok(),
            false => poll_immediate(watch.stream.next()).await,
        };
        let Some(response) = response else { break };
        watch.read(&response?, &mut changes)?;
    }
    *open = Some(watch);
    Ok(changes.into())
}

impl Watch {
    /// Waits until the member has confirmed the watch.
    async fn open(channel: &mut Channel, after: u64, changes: &mut Vec<Value>) -> Result<Watch, CallError> {
        let create = [bytes(1, KEYS[0]), bytes(2, KEYS[1]), number(3, after.saturating_add(1))].concat();
        let stream = channel.stream("/etcdserverpb.Watch/Watch", &bytes(1, &create)).await?;
        let mut watch = Watch { stream, revision: Some(after) };
        let confirmation = watch.stream.next().await?;
        watch.read(&confirmation, changes)?;
        Ok(watch)
    }

    /// Adds the content of a `WatchResponse` to the changes.
    fn read(&mut self, response: &[u8], changes: &mut Vec<Value>) -> Result<(), CallError> {
        let response = parsed(response)?;
        let text = |message: &Message<'_>, field| String::from_utf8_lossy(message.bytes(field)).into_owned();
        for event in response.repeated(11) {
            let event = parsed(event)?;
            let pair = parsed(event.bytes(2))?;
            let value = if event.number(1) == DELETE { Value::Null } else { parse(pair.bytes(5)) };
            let revision = pair.number(3);
            changes.push(json!([revision, text(&pair, 1), value]));
            self.revision = self.revision.max(Some(revision));
        }
        let (is_canceled, compacted) = (response.number(4) != 0, response.number(5));
        if compacted > 0 {
            // A watch may begin at the revision of the compaction.
            changes.push(json!([compacted - 1, null, null]));
            self.revision = None;
        } else if is_canceled {
            return Err(CallError::Unavailable(format!("the watch was canceled: {}", text(&response, 6))));
        }
        Ok(())
    }
}
