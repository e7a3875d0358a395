//! The operations for which this node has commands of its own: linearizable reads at any node, and sessions.

use crate::{
    client::{
        Command, DataType, ReadConsistency, Reply,
        resp::{RespMapping, number},
    },
    history::Invocation,
    outcome::Completion,
};
use serde_json::{Value, json};
use std::sync::Arc;

/// The mapping of a workload, with this node's own commands in place of the standard ones.
pub(super) struct RaftMapping {
    pub(super) data: DataType,
    pub(super) reads: ReadConsistency,
    pub(super) workload: Arc<dyn RespMapping>,
}

impl RespMapping for RaftMapping {
    fn greeting(&self) -> Option<Command> {
        match self.reads {
            ReadConsistency::AnyNode => Some(Command::new(["READONLY", "LINEARIZABLE"])),
            ReadConsistency::Stale => Some(Command::new(["READONLY"])),
            ReadConsistency::Leader => self.workload.greeting(),
        }
    }

    fn command(&self, operation: &Invocation) -> Command {
        if self.data != DataType::SessionCounter {
            return self.workload.command(operation);
        }
        let (key, numbers) = (operation.value[0].as_str().unwrap_or_default(), &operation.value[1]);
        match operation.f.as_str() {
            "open" => Command::new(["RAFT", "SESSION", "NEW"]),
            "increment" => {
                let [session, number] = [&numbers[0], &numbers[1]].map(Value::to_string);
                Command::new(["RAFT", "SESSION", &session, &number, "INCR", key])
            }
            _ => Command::new(["GET", key]),
        }
    }

    fn completion(&self, operation: &Invocation, reply: &Reply) -> Completion {
        if self.data != DataType::SessionCounter {
            return self.workload.completion(operation, reply);
        }
        match (operation.f.as_str(), number(reply)) {
            ("open", Some(session)) if session.is_u64() => Completion::ok(session),
            ("increment" | "read", Some(sum)) if !matches!(reply, Reply::Simple(_)) => {
                Completion::ok(json!([operation.value[0], sum]))
            }
            _ => Completion::unexpected(operation.value.clone(), reply),
        }
    }

    fn is_err_definite(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{client::resp::StandardMapping, history::EventType};

    fn mapping(data: DataType, reads: ReadConsistency) -> RaftMapping {
        RaftMapping { data, reads, workload: Arc::new(StandardMapping { data, reads }) }
    }

    #[test]
    fn an_increment_has_its_number_in_its_session() {
        let sessions = mapping(DataType::SessionCounter, ReadConsistency::Leader);
        let open = Invocation::new("open", Value::Null);
        let increment = Invocation::new("increment", json!(["c0", [5, 1]]));
        let read = Invocation::new("read", json!(["c0", null]));
        assert_eq!(sessions.command(&open), Command::new(["RAFT", "SESSION", "NEW"]));
        assert_eq!(sessions.command(&increment), Command::new(["RAFT", "SESSION", "5", "1", "INCR", "c0"]));
        assert_eq!(sessions.command(&read), Command::new(["GET", "c0"]));
        assert_eq!(sessions.completion(&open, &Reply::Integer(5)), Completion::ok(json!(5)));
        assert_eq!(sessions.completion(&increment, &Reply::Integer(3)), Completion::ok(json!(["c0", 3])));
        assert_eq!(sessions.completion(&read, &Reply::Nil), Completion::ok(json!(["c0", 0])));
        assert_eq!(sessions.completion(&read, &Reply::Bulk(b"many".to_vec())), Completion::ok(json!(["c0", "many"])));
        assert_eq!(sessions.completion(&increment, &Reply::Simple("OK".to_owned())).event_type(), EventType::Info);
    }

    #[test]
    fn any_node_answers_reads_only_if_the_workload_wants_it() {
        let greeting = |reads| mapping(DataType::Register, reads).greeting();
        assert_eq!(greeting(ReadConsistency::Leader), None);
        assert_eq!(greeting(ReadConsistency::AnyNode), Some(Command::new(["READONLY", "LINEARIZABLE"])));
        assert_eq!(greeting(ReadConsistency::Stale), Some(Command::new(["READONLY"])));
    }
}
