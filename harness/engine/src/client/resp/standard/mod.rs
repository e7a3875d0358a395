//! The standard mapping. It uses only commands that Redis or Valkey have.

mod bank;
mod lock;
mod object;
mod transaction;
mod value;

pub use value::{number, word};

use super::{Command, Reply, RespMapping};
use crate::{
    client::{DataType, OperationKind, ReadConsistency},
    history::Invocation,
    outcome::Completion,
};

/// The standard mapping of the operations on one type of data.
#[derive(Clone, Copy, Debug, Default)]
pub struct StandardMapping {
    pub data: DataType,
    pub reads: ReadConsistency,
}

impl StandardMapping {
    #[doc(hidden)]
    pub fn supports(kind: OperationKind) -> bool {
        kind.is_standard() || matches!(kind, OperationKind::Delete | OperationKind::Remove)
    }
}

impl RespMapping for StandardMapping {
    fn greeting(&self) -> Option<Command> {
        // No command of Redis makes any node answer linearizable reads, so these are left to the leader.
        (self.reads == ReadConsistency::Stale).then(|| Command::new(["READONLY"]))
    }

    /// # Panics
    /// If there is no standard command for the operation.
    fn command(&self, operation: &Invocation) -> Command {
        let command = match self.data {
            DataType::Lock => lock::command(operation),
            DataType::Bank(accounts) => bank::command(accounts, operation),
            DataType::ListAppend | DataType::RwRegister | DataType::RegisterGroup => {
                transaction::command(self.data, operation)
            }
            _ => object::command(self.data, operation),
        };
        command.unwrap_or_else(|| panic!("RESP has no standard command for {operation:?} on {:?}", self.data))
    }

    fn completion(&self, operation: &Invocation, reply: &Reply) -> Completion {
        let completion = match self.data {
            DataType::Lock => lock::completion(operation, reply),
            DataType::Bank(accounts) => bank::completion(accounts, operation, reply),
            DataType::ListAppend | DataType::RwRegister | DataType::RegisterGroup => {
                transaction::completion(self.data, operation, reply)
            }
            _ => object::completion(self.data, operation, reply),
        };
        completion.unwrap_or_else(|| Completion::unexpected(operation.value.clone(), reply))
    }
}

#[cfg(test)]
mod tests;
