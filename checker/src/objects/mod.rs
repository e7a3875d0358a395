//! The objects by which histories can be judged. To add one, write its model in a file of its own, add it to
//! [`ObjectKind`], and let `linearizability` know it.

#[doc(hidden)]
pub mod append_list;
mod cas_register;
#[doc(hidden)]
pub mod counter;
mod interner;
#[doc(hidden)]
pub mod kv;
mod model;
#[doc(hidden)]
pub mod multi_register;
#[doc(hidden)]
pub mod mutex;
mod object;
#[doc(hidden)]
pub mod queue;
#[doc(hidden)]
pub mod set;
mod wrong_answer;

#[doc(hidden)]
pub use crate::deprecated::objects::*;
pub use append_list::{AppendList, ListOp};
pub use cas_register::{CasRegister, RegisterOp, ValueId};
pub use counter::{Counter, CounterOp};
pub(crate) use interner::Interner;
pub use kv::Text;
pub use model::{Model, OpKind};
pub use multi_register::MultiRegister;
pub use mutex::{Mutex, MutexOp};
pub use object::{Call, Entry, Item, NEVER, Noun, Object};
pub use queue::{Queue, QueueOp};
pub use set::{Set, SetOp};
pub use wrong_answer::WrongAnswer;

/// The kind of object that the operations act on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ObjectKind {
    /// A register with reads, writes and compare-and-set.
    #[default]
    CasRegister,
    /// A set with addition, removal and reads of all elements.
    Set,
    /// A counter with additions and reads of the sum.
    Counter,
    /// A lock with an owner.
    Mutex,
    /// A first-in, first-out queue.
    Queue,
    /// A list with appends and reads of the whole list.
    AppendList,
    /// A text with puts, appends and reads.
    Kv,
    /// Several registers that are read and written in one transaction.
    MultiRegister,
}

impl ObjectKind {
    pub const ALL: [ObjectKind; 8] = [
        ObjectKind::CasRegister,
        ObjectKind::Set,
        ObjectKind::Counter,
        ObjectKind::Mutex,
        ObjectKind::Queue,
        ObjectKind::AppendList,
        ObjectKind::Kv,
        ObjectKind::MultiRegister,
    ];

    /// Returns the name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            ObjectKind::CasRegister => "cas-register",
            ObjectKind::Set => "set",
            ObjectKind::Counter => "counter",
            ObjectKind::Mutex => "mutex",
            ObjectKind::Queue => "queue",
            ObjectKind::AppendList => "append-list",
            ObjectKind::Kv => "kv",
            ObjectKind::MultiRegister => "multi-register",
        }
    }

    /// Describes the operations and the initial state in a sentence.
    pub const fn summary(self) -> &'static str {
        match self {
            ObjectKind::CasRegister => "a register per key: `read`, `write`, `cas` [old new]; at first nil",
            ObjectKind::Set => "`add`, `remove`, `read` of all elements; at first empty",
            ObjectKind::Counter => {
                "`add`, `increment`, `decrement`, `read`, `add-and-get` with the answer [number-added new-sum]; at first 0"
            }
            ObjectKind::Mutex => "a lock: `acquire`, and `release` by the process that holds the lock; at first free",
            ObjectKind::Queue => {
                "`enqueue`, `dequeue` returns the oldest element, or nil if the queue is empty; at first empty"
            }
            ObjectKind::AppendList => "`append`, `read` of the whole list; at first empty",
            ObjectKind::Kv => "a text per key: `put`, `append`, `get`; at first \"\"",
            ObjectKind::MultiRegister => {
                "`txn` of [[read x v] [write y v] …] over several registers; --initial gives the first values"
            }
        }
    }

    /// Returns whether a history may contain several such objects, each with its own key.
    pub const fn has_keys(self) -> bool {
        !matches!(self, ObjectKind::MultiRegister)
    }
}
