//! The standard operations. The function of an operation does not say everything: a `read` of a set is not a `read` of a
//! counter.

/// The word in the error of an `increment` whose session has expired.
pub const EXPIRED: &str = "EXPIRED";
/// The function of a step that reads. All other steps of a transaction write.
pub const READ: &str = "r";
/// The key of the counter from which unique ids are drawn.
pub const IDS: &str = "ids";
/// The value of a lock that is held.
pub const HELD: &str = "held";

/// The type of the data that a workload uses. With the function and the value of an operation, it determines what a
/// client does.
///
/// Unless stated otherwise, the value of an operation is `[key, argument]`, and that of its completion `[key, result]`.
/// An operation that only changes data returns its argument.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DataType {
    /// `read` returns the value, or null if there is none. `write` sets it. `cas` with the argument `[old, new]` sets it
    /// if it is `old`, and fails with the current value otherwise.
    #[default]
    Register,
    /// `add-and-get` adds its argument and returns `[argument, sum]`. `read` returns the sum.
    Counter,
    /// `add` adds an element. `read` returns all elements.
    Set,
    /// `enqueue` adds an element at the end. `dequeue` removes the first element and returns it, or null if there is
    /// none.
    Queue,
    /// `generate`, without a key, returns a number that was not returned before.
    UniqueIds,
    /// A lock with fencing tokens, and a list that is written under it. `acquire` and `release` fail if the lock is not
    /// free or not held. `draw` returns a greater token than before. `append` adds an element to the list, and `read`
    /// returns the list.
    Lock,
    /// The accounts with these names. `open` of `{account: balance}` sets the balance of an account that has none.
    /// `transfer` of `{"from": account, "to": account, "amount": amount}` moves money. `read` returns the balances of
    /// all accounts by name.
    Bank(&'static [&'static str]),
    /// Lists. `txn` is a transaction of the steps `["append", key, element]` and `["r", key, null]`. It returns the
    /// steps, with the whole list in place of each null.
    ListAppend,
    /// Registers. `txn` is a transaction of the steps `["w", key, value]` and `["r", key, null]`.
    RwRegister,
    /// Registers that are read together. `write` has one step `["w", key, value]`, and `read` has several steps `["r",
    /// key, null]`.
    RegisterGroup,
    /// Counters that are incremented in sessions. `open`, without a key, returns the number of a new session.
    /// `increment` with the argument `[session, number]` adds 1 and returns the sum. If it is repeated with the same
    /// argument, it adds nothing and returns the same sum. `read` returns the sum.
    SessionCounter,
    /// `echo`, without a key, returns its argument.
    Echo,
    /// One set. `broadcast` adds an element, and `read` returns all elements that have reached the node.
    Broadcast,
    /// The same with `add` and `read`.
    GrowingSet,
    /// One counter. `add` adds its argument, and `read` returns the sum of the additions that have reached the node.
    Sum {
        /// Whether arguments can be negative.
        may_fall: bool,
    },
    /// Logs of messages with offsets (see [`whitewater_checker::MessageLog`] for the operations).
    Log,
}

impl DataType {
    /// Returns whether the standard commands of Redis, or conditional writes on versions, can express this type.
    pub fn is_standard(self) -> bool {
        use DataType::{Broadcast, Echo, GrowingSet, Log, SessionCounter, Sum};
        !matches!(self, SessionCounter | Echo | Broadcast | GrowingSet | Sum { .. } | Log)
    }

    /// Returns the functions of the operations on this type of data.
    pub fn functions(self) -> &'static [&'static str] {
        match self {
            DataType::Register => &["read", "write", "cas"],
            DataType::Counter => &["read", "add-and-get"],
            DataType::Set | DataType::GrowingSet | DataType::Sum { .. } => &["read", "add"],
            DataType::Queue => &["enqueue", "dequeue"],
            DataType::UniqueIds => &["generate"],
            DataType::Lock => &["acquire", "release", "draw", "append", "read"],
            DataType::Bank(_) => &["open", "transfer", "read"],
            DataType::ListAppend | DataType::RwRegister => &["txn"],
            DataType::RegisterGroup => &["read", "write"],
            DataType::SessionCounter => &["open", "increment", "read"],
            DataType::Echo => &["echo"],
            DataType::Broadcast => &["read", "broadcast"],
            DataType::Log => &["send", "poll", "commit_offsets", "list_committed_offsets"],
        }
    }
}

/// The consistency that a workload expects of reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReadConsistency {
    /// Reads are linearizable, and the leader answers them.
    #[default]
    Leader,
    /// Reads are linearizable, and any node answers them.
    AnyNode,
    /// The node that is asked answers with the state that it has, which may be old.
    Stale,
}
