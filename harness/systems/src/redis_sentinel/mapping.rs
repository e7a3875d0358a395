//! The commands of Redis for the operations of a workload.

use super::coordination;
use crate::{
    client::{
        Command, DataType, Reply,
        resp::{RespMapping, compare_and_set},
    },
    history::Invocation,
    outcome::Completion,
};
use std::sync::Arc;

/// The mapping of a workload, with a script for compare-and-set, and with leases and jobs.
pub(super) struct RedisMapping {
    pub data: DataType,
    pub workload: Arc<dyn RespMapping>,
}

impl RespMapping for RedisMapping {
    fn greeting(&self) -> Option<Command> {
        // A replica answers reads without being asked to. `READONLY` is only for Redis Cluster.
        None
    }

    fn command(&self, operation: &Invocation) -> Command {
        if self.data != DataType::Register || operation.f != "cas" {
            return coordination::command(operation).unwrap_or_else(|| self.workload.command(operation));
        }
        compare_and_set(operation)
    }

    fn completion(&self, operation: &Invocation, reply: &Reply) -> Completion {
        match coordination::FUNCTIONS.contains(&operation.f.as_str()) {
            true => coordination::completion(operation, reply),
            false => self.workload.completion(operation, reply),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::{ReadConsistency, resp::StandardMapping};
    use serde_json::json;

    #[test]
    fn only_a_comparison_is_a_script() {
        let standard = StandardMapping { data: DataType::Register, reads: ReadConsistency::Stale };
        let mapping = RedisMapping { data: DataType::Register, workload: Arc::new(standard) };
        let compare = mapping.command(&Invocation::new("cas", json!(["k1", [7, 8]])));
        assert_eq!(compare.words()[0], b"EVAL");
        assert_eq!(compare.words()[2..], *Command::new(["1", "k1", "7", "8"]).words());
        let write = Invocation::new("write", json!(["k1", 7]));
        assert_eq!(mapping.command(&write), standard.command(&write));
        assert_eq!(mapping.greeting(), None);
    }
}
