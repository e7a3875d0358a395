//! The operations on each log.

use crate::history::{Operation, Outcome};
use serde_json::Value;
use std::collections::BTreeMap;

pub const SEND: &str = "send";
pub const POLL: &str = "poll";
pub const COMMIT: &str = "commit_offsets";
pub const LIST: &str = "list_committed_offsets";

/// The operations on one key that have not failed, each kind in the order of their starts.
#[derive(Default)]
pub struct Log<'a> {
    pub key: &'a str,
    /// Each has its offset if it was acknowledged.
    pub sends: Vec<(&'a Operation, Option<i64>)>,
    pub polls: Vec<Poll<'a>>,
    pub commits: Vec<(&'a Operation, i64)>,
    /// The answers about the committed offset, which may leave the key out.
    pub lists: Vec<(&'a Operation, Option<i64>)>,
}

pub struct Poll<'a> {
    pub operation: &'a Operation,
    pub from: i64,
    pub messages: Vec<(i64, &'a Value)>,
}

type Logs<'a> = BTreeMap<&'a str, Log<'a>>;

/// Sorts operations by their keys.
///
/// # Errors
/// If one of them is no operation on logs: a sentence that names it.
pub fn read(operations: &[Operation]) -> Result<impl Iterator<Item = Log<'_>>, String> {
    let mut logs = Logs::new();
    for operation in operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
        let wrong = || format!("event {}: this `{}` is no operation on logs", operation.call, operation.f);
        add(&mut logs, operation).ok_or_else(wrong)?;
    }
    Ok(logs.into_values())
}

fn add<'a>(logs: &mut Logs<'a>, operation: &'a Operation) -> Option<()> {
    let (input, output, is_ok) = (&*operation.input, &*operation.output, operation.outcome == Outcome::Ok);
    match operation.f.as_str() {
        SEND => {
            let offset = if is_ok { Some(output[1][0].as_i64()?) } else { None };
            log(logs, input[0].as_str()?).sends.push((operation, offset));
        }
        COMMIT => {
            for (key, offset) in input.as_object()? {
                log(logs, key).commits.push((operation, offset.as_i64()?));
            }
        }
        POLL | LIST if !is_ok => {}
        POLL => {
            for (key, from) in input.as_object()? {
                let pairs = output[key].as_array().into_iter().flatten();
                let messages = pairs.map(|pair| Some((pair[0].as_i64()?, &pair[1]))).collect::<Option<_>>()?;
                log(logs, key).polls.push(Poll { operation, from: from.as_i64()?, messages });
            }
        }
        LIST => {
            for key in input.as_array()? {
                let key = key.as_str()?;
                log(logs, key).lists.push((operation, output[key].as_i64()));
            }
        }
        _ => return None,
    }
    Some(())
}

fn log<'a, 'b>(logs: &'b mut Logs<'a>, key: &'a str) -> &'b mut Log<'a> {
    logs.entry(key).or_insert_with(|| Log { key, ..Log::default() })
}
