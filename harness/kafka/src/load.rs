//! The client for the workload `kafka`. Each key is a partition of one topic.

use crate::admin::{
    Admin, Code, Error, Partition, Target,
    batch::{self, Record},
    message::{Fetch, Isolation, OffsetCommit, OffsetFetch, Produce},
};
use serde_json::{Map, Value, json};
use std::time::Duration;
use tokio::time::Instant;
use whitewater_engine::client::{Answer, Client};
use whitewater_model::{
    future::BoxFuture,
    history::Invocation,
    outcome::{CallError, Completion},
};

pub const TOPIC: &str = "whitewater";
pub const GROUP: &str = "whitewater";
/// The keys of the workload begin at 1, and the probes use 0.
pub const KEYS: usize = 4;
pub const PARTITIONS: i32 = KEYS as i32 + 1;

pub struct LoadClient {
    pub admin: Admin,
    pub acks: i16,
    pub home: String,
}

/// Returns the value of a history for a record. The workloads send numbers.
pub fn value_of(text: &str) -> Value {
    match text.parse::<i64>() {
        Ok(number) if number.to_string() == text => number.into(),
        _ => text.into(),
    }
}

pub fn pairs(records: &[Record]) -> Value {
    records.iter().map(|record| json!([record.offset, value_of(&record.value)])).collect()
}

fn partition(key: &str) -> Partition {
    Partition::new(TOPIC, key.parse().expect("the workload has numbers as its keys"))
}

fn offsets(value: &Value) -> impl Iterator<Item = (&String, i64)> {
    let offsets = value.as_object().expect("the workload names an offset for each key");
    offsets.iter().map(|(key, offset)| (key, offset.as_i64().expect("an offset is a number")))
}

impl LoadClient {
    async fn perform(&mut self, Invocation { f, value }: &Invocation, deadline: Instant) -> Result<Value, CallError> {
        let left = || deadline.saturating_duration_since(Instant::now());
        let (mut answer, coordinator) = (Map::new(), &Target::group(GROUP));
        match f.as_str() {
            "send" => {
                let partition = partition(value[0].as_str().expect("a key is a string"));
                let request = Produce::plain(&partition, &[value[1].to_string()], self.acks);
                let offset = self.admin.ask_once(&Target::Leader(partition.clone()), &request, left()).await?;
                return Ok(json!([value[0], [offset, value[1]]]));
            }
            "poll" => {
                for (key, offset) in offsets(value) {
                    let records = self.poll(&partition(key), offset, left()).await.map_err(without_effect)?;
                    answer.insert(key.clone(), pairs(&records));
                }
            }
            "commit_offsets" => {
                for (position, (key, last)) in offsets(value).enumerate() {
                    let request = OffsetCommit { group: GROUP, partition: &partition(key), offset: last + 1 };
                    match self.admin.ask_once(coordinator, &request, left()).await {
                        Ok(()) => {}
                        Err(error) if position == 0 => return Err(error.into()),
                        Err(error) => return Err(CallError::Unclear(error.to_string())),
                    }
                }
                return Ok(value.clone());
            }
            "list_committed_offsets" => {
                for key in value.as_array().into_iter().flatten().filter_map(Value::as_str) {
                    let request = OffsetFetch { group: GROUP, partition: &partition(key) };
                    let next = self.admin.ask_once(coordinator, &request, left()).await.map_err(without_effect)?;
                    answer.insert(key.to_owned(), next.map(|next| next - 1).into());
                }
            }
            _ => unreachable!("the system offers only the workload of logs"),
        }
        Ok(answer.into())
    }

    async fn poll(&mut self, partition: &Partition, offset: i64, limit: Duration) -> Result<Vec<Record>, Error> {
        let request = Fetch { partition, offset, isolation: Isolation::Uncommitted };
        let mut records = match self.admin.ask_once(&Target::Leader(partition.clone()), &request, limit).await {
            Ok(fetched) => batch::records(fetched.batches),
            // The log lacks this offset. That is an answer about its content, which the checker has to judge.
            Err(Error::Code(Code::OUT_OF_RANGE)) => Vec::new(),
            Err(error) => return Err(error),
        };
        records.retain(|record| record.offset >= offset);
        Ok(records)
    }
}

fn without_effect(error: Error) -> CallError {
    CallError::Unavailable(error.to_string())
}

impl Client for LoadClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let result = self.perform(operation, Instant::now() + timeout).await;
            Answer::of(result.map(Completion::ok), operation, self.home.clone())
        })
    }

    fn knows_node(&self) -> bool {
        false
    }
}
