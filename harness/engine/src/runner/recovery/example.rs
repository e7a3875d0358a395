//! Operations for the tests of this module.

use crate::history::{Operation, Outcome};
use serde_json::json;
use std::{ops::Range, sync::Arc};

/// Returns an operation on the key `k1` at the node `n1`, which has failed if it has an error.
pub(super) fn operation(function: &str, time: Range<u64>, error: Option<&str>) -> Operation {
    let value = Arc::new(json!(["k1", time.start]));
    Operation {
        process: 0,
        f: function.into(),
        input: Arc::clone(&value),
        outcome: if error.is_some() { Outcome::Fail } else { Outcome::Ok },
        output: value,
        error: error.map(Into::into),
        found: None,
        node: Some("n1".into()),
        call: 0,
        ret: Some(1),
        call_time: time.start,
        end_time: Some(time.end),
    }
}
