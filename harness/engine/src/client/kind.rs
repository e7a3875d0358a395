//! The kinds of operations that a workload asks for, and that a system offers.

use super::DataType;
use crate::history::{Operation, Outcome};

/// `docs/reference/client-protocol.md` has the values of the operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationKind {
    /// The reads and updates of a type of data.
    Data(DataType),
    /// Registers that can be deleted.
    Delete,
    /// Sets whose elements can be removed.
    Remove,
    /// A stream of the changes of keys.
    Watch,
    /// Keys that a client holds for a limited time.
    Lease,
    /// Jobs that are delivered until they are acknowledged.
    Jobs,
    /// Lists whose transactions also have the steps `select`, `exists` and `delete`.
    Rows,
}

impl OperationKind {
    pub const REGISTER: OperationKind = OperationKind::Data(DataType::Register);

    /// Returns the functions that this kind defines. It takes others from the kind that it extends.
    pub fn own_functions(self) -> &'static [&'static str] {
        match self {
            OperationKind::Data(data) => data.functions(),
            OperationKind::Delete => &["delete"],
            OperationKind::Remove => &["remove"],
            OperationKind::Watch => &["watch"],
            OperationKind::Lease => &["grant", "renew"],
            OperationKind::Jobs => &["submit", "take", "ack"],
            OperationKind::Rows => &["txn"],
        }
    }

    /// Returns a conditional function that can succeed, to judge by the last read.
    pub(crate) fn due_function(self, history: &[Operation]) -> Option<&'static str> {
        let last = history.iter().rfind(|it| it.f == "read" && it.outcome == Outcome::Ok)?;
        (matches!(self, OperationKind::Lease) && last.output[1].is_null()).then_some("grant")
    }

    /// Returns the functions that a system has to refuse if their condition does not hold.
    pub fn conditional_functions(self) -> &'static [&'static str] {
        match self {
            OperationKind::Data(DataType::Register) => &["cas"],
            OperationKind::Data(DataType::Lock) => &["acquire", "release"],
            OperationKind::Lease => &["grant", "renew"],
            _ => &[],
        }
    }

    fn extended(self) -> OperationKind {
        match self {
            OperationKind::Data(_) => self,
            OperationKind::Delete | OperationKind::Lease => OperationKind::REGISTER,
            OperationKind::Remove => OperationKind::Data(DataType::Set),
            OperationKind::Watch => OperationKind::Delete,
            OperationKind::Jobs => OperationKind::Data(DataType::Queue),
            OperationKind::Rows => OperationKind::Data(DataType::ListAppend),
        }
    }

    /// Returns the kind that defines a function of this one. For example, a lease is read like a register.
    pub fn defining(self, function: &str) -> OperationKind {
        if matches!(self, OperationKind::Data(_)) || self.own_functions().contains(&function) {
            self
        } else {
            self.extended().defining(function)
        }
    }

    /// Returns the type of the data that the operations read and change.
    pub fn data(self) -> DataType {
        match self {
            OperationKind::Data(data) => data,
            _ => self.extended().data(),
        }
    }

    /// See [`DataType::is_standard`].
    pub fn is_standard(self) -> bool {
        matches!(self, OperationKind::Data(data) if data.is_standard())
    }
}
