//! The requests that show whether a system serves. Their key has a colon, which some APIs refuse.

use super::HttpClient;
use crate::{
    history::Invocation,
    outcome::{CallError, Completion},
    runner::{PLAIN_PROBE_KEY, PROBE_KEY},
};
use serde_json::Value;
use tokio::time::Instant;

/// The statuses with which a server or its router refuses a malformed key.
const KEY_REFUSALS: [u16; 5] = [400, 403, 404, 405, 422];

impl HttpClient {
    /// Probes are not part of the history, so one may be sent twice.
    pub(super) async fn probe(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        if !self.uses_plain_probe {
            self.status = None;
            let result = self.perform(operation, deadline).await;
            if result.is_ok() || self.status.is_none_or(|status| !KEY_REFUSALS.contains(&status)) {
                return result;
            }
        }
        let mut plain = operation.clone();
        replace(&mut plain.value, PROBE_KEY, PLAIN_PROBE_KEY);
        let mut completion = self.perform(&plain, deadline).await?;
        self.uses_plain_probe = true;
        replace(&mut completion.value, PLAIN_PROBE_KEY, PROBE_KEY);
        Ok(completion)
    }
}

pub(super) fn has_key(value: &Value) -> bool {
    match value {
        Value::String(text) => text.starts_with(PROBE_KEY),
        Value::Array(items) => items.iter().any(has_key),
        _ => false,
    }
}

fn replace(value: &mut Value, old: &str, new: &str) {
    match value {
        Value::String(text) => *text = text.replace(old, new),
        Value::Array(items) => items.iter_mut().for_each(|item| replace(item, old, new)),
        _ => {}
    }
}
