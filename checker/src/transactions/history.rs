//! A compact history of transactions in which keys, versions and transactions are represented by numbers.

pub(crate) mod rows;

use super::key_type::KeyType;
use crate::history::{Outcome, ProcessId};
use crate::values::Values;
use rows::RowStep;
use rustc_hash::FxHashMap;
use serde_json::Value;

/// The completion of a transaction that has no known end.
pub const NEVER: u64 = u64::MAX;
/// The number that stands for "no transaction" or "no version".
pub const NONE: u32 = u32::MAX;
/// The version of a register before its first write.
pub const INITIAL: u32 = u32::MAX - 1;

/// A micro-operation of a transaction. If the outcome of the transaction is unknown, only its writes are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Op {
    /// Appended an element to a list, or wrote a value to a register.
    Write {
        /// The key.
        key: u32,
        /// The element or the value.
        version: u32,
    },
    /// Read a list, which is stored as a range of [`History::elements`].
    List {
        /// The key.
        key: u32,
        /// The index of the first element.
        start: u32,
        /// The number of elements.
        len: u32,
    },
    /// Read a register.
    Value {
        /// The key.
        key: u32,
        /// The version that was read, or [`INITIAL`].
        version: u32,
    },
}

impl Op {
    pub fn key(self) -> u32 {
        match self {
            Op::Write { key, .. } | Op::List { key, .. } | Op::Value { key, .. } => key,
        }
    }

    /// Returns the version that was written, or that was read from a register. Returns `None` for a list.
    pub fn version(self) -> Option<u32> {
        match self {
            Op::Write { version, .. } | Op::Value { version, .. } => Some(version),
            Op::List { .. } => None,
        }
    }

    pub(super) fn written(self) -> Option<u32> {
        self.version().filter(|_| !self.is_read())
    }

    pub fn is_read(self) -> bool {
        !matches!(self, Op::Write { .. })
    }
}

/// A transaction and its position in the history.
#[derive(Clone, Copy, Debug)]
pub struct Transaction {
    /// The process that called the transaction.
    pub process: ProcessId,
    pub outcome: Outcome,
    /// The position of the invocation.
    pub call: u64,
    /// The position of the completion, or [`NEVER`].
    pub ret: u64,
    first: u32,
    end: u32,
    rows_end: u32,
}

/// A value that was written to a key, or only read from it.
#[derive(Clone, Copy, Debug)]
pub struct Version {
    pub key: u32,
    /// The number of the value.
    value: u32,
    /// The transaction that wrote the value, or [`NONE`].
    pub writer: u32,
    /// Whether this is the writer's last write to the key.
    pub is_last: bool,
}

/// The transactions, in order of invocation.
#[derive(Debug, Default)]
pub struct History {
    kind: KeyType,
    transactions: Vec<Transaction>,
    ops: Vec<Op>,
    rows: Vec<RowStep>,
    elements: Vec<u32>,
    versions: Vec<Version>,
    numbers: FxHashMap<(u32, u32), u32>,
    keys: Values,
    values: Values,
    /// The first transaction that wrote a version again, and that version.
    repeat: Option<(u32, u32)>,
}

impl History {
    /// Creates an empty history for keys of this type.
    pub fn new(kind: KeyType) -> History {
        History { kind, ..History::default() }
    }

    /// Returns the type of the keys.
    pub fn kind(&self) -> KeyType {
        self.kind
    }

    /// Returns the number of a key, and assigns one if the key is new.
    pub fn key(&mut self, key: &Value) -> u32 {
        self.keys.number(key)
    }

    /// Returns the number of a value of a key, and assigns one if the value is new.
    pub fn version(&mut self, key: u32, value: &Value) -> u32 {
        let value = self.values.number(value);
        *self.numbers.entry((key, value)).or_insert_with(|| {
            self.versions.push(Version { key, value, writer: NONE, is_last: false });
            u32::try_from(self.versions.len() - 1).unwrap_or(NONE)
        })
    }

    /// Stores these versions and returns the operation that reads them as a list.
    pub fn list(&mut self, key: u32, versions: impl IntoIterator<Item = u32>) -> Op {
        let start = self.elements.len();
        self.elements.extend(versions);
        let number = |count| u32::try_from(count).unwrap_or(NONE);
        Op::List { key, start: number(start), len: number(self.elements.len() - start) }
    }

    /// Adds a transaction. Transactions must be added in order of invocation.
    ///
    /// # Errors
    /// Returns a version that was written before.
    pub fn push(
        &mut self,
        process: ProcessId,
        outcome: Outcome,
        (call, ret): (u64, u64),
        ops: &[Op],
    ) -> Result<(), u32> {
        let number = |count| u32::try_from(count).unwrap_or(NONE);
        let (id, first) = (number(self.transactions.len()), number(self.ops.len()));
        self.ops.extend_from_slice(ops);
        let (end, rows_end) = (number(self.ops.len()), number(self.rows.len()));
        self.transactions.push(Transaction { process, outcome, call, ret, first, end, rows_end });
        for (at, op) in ops.iter().enumerate() {
            let Op::Write { key, version } = *op else { continue };
            let is_again = |later: &Op| !later.is_read() && later.key() == key;
            let is_last = !ops[at + 1..].iter().any(is_again);
            let known = &mut self.versions[version as usize];
            if known.writer != NONE {
                self.repeat.get_or_insert((id, version));
                return Err(version);
            }
            (known.writer, known.is_last) = (id, is_last);
        }
        Ok(())
    }

    /// Returns the first transaction that wrote a version again, and that version. If there is one, the operations of
    /// all transactions are complete, but the writers of the versions are not.
    pub(super) fn repeat(&self) -> Option<(u32, u32)> {
        self.repeat
    }

    /// Returns the number of transactions.
    pub fn len(&self) -> usize {
        self.transactions.len()
    }

    /// Returns whether there are no transactions.
    pub fn is_empty(&self) -> bool {
        self.transactions.is_empty()
    }

    /// Returns the number of keys.
    pub fn keys(&self) -> usize {
        self.keys.len()
    }

    /// Returns the number of versions.
    pub fn versions(&self) -> usize {
        self.versions.len()
    }

    /// Returns the number of micro-operations in all transactions.
    pub fn operations(&self) -> usize {
        self.ops.len() + self.rows.iter().filter(|row| !row.has_list()).count()
    }

    /// Returns the numbers of all transactions.
    pub fn ids(&self) -> std::ops::Range<u32> {
        0..u32::try_from(self.transactions.len()).unwrap_or(NONE)
    }

    pub fn transaction(&self, id: u32) -> &Transaction {
        &self.transactions[id as usize]
    }

    /// Returns the micro-operations of a transaction, in their order.
    pub fn ops(&self, id: u32) -> &[Op] {
        let Transaction { first, end, .. } = self.transactions[id as usize];
        &self.ops[first as usize..end as usize]
    }

    pub fn version_of(&self, version: u32) -> &Version {
        &self.versions[version as usize]
    }

    /// Returns a range of the list elements that [`Op::List`] refers to.
    pub fn elements(&self, start: u32, len: u32) -> &[u32] {
        &self.elements[start as usize..(start + len) as usize]
    }

    /// Returns the outcome of the transaction that wrote a version, or `None` if no transaction wrote it.
    pub fn fate(&self, version: u32) -> Option<Outcome> {
        let writer = self.versions.get(version as usize)?.writer;
        Some(self.transactions.get(writer as usize)?.outcome)
    }

    /// Returns the approximate memory usage in bytes.
    pub fn bytes(&self) -> usize {
        self.transactions.len() * size_of::<Transaction>()
            + self.ops.len() * size_of::<Op>()
            + self.rows.len() * size_of::<RowStep>()
            + self.elements.len() * size_of::<u32>()
            + self.versions.len() * (size_of::<Version>() + 2 * size_of::<(u32, u32, u32)>())
    }

    /// Returns the key for display.
    pub fn key_text(&self, key: u32) -> String {
        self.keys.word(key)
    }

    /// Returns the version for display.
    pub fn version_text(&self, version: u32) -> String {
        match self.versions.get(version as usize) {
            Some(known) => self.values.text(known.value),
            None => "nil".to_owned(),
        }
    }

    /// Detects that a text was read where a number was written, or the reverse. Returns descriptions of the version
    /// that was read and of the one that was written: `the text "7"` and `the number 7`.
    pub fn in_other_form(&self, version: u32) -> Option<(String, String)> {
        let Version { key, value, .. } = *self.version_of(version);
        let other = self.values.in_other_form(value)?;
        let written = *self.numbers.get(&(key, other))?;
        self.fate(written).map(|_| (self.values.with_form(value), self.values.with_form(other)))
    }

    /// Returns an operation for display.
    pub fn op_text(&self, op: Op) -> String {
        let key = self.key_text(op.key());
        match op {
            Op::Write { version, .. } => {
                let f = if self.kind == KeyType::ListAppend { "append" } else { "write" };
                format!("{f} {key} {}", self.version_text(version))
            }
            Op::List { start, len, .. } => format!("read {key} → {}", self.list_text(self.elements(start, len))),
            Op::Value { version, .. } => format!("read {key} → {}", self.version_text(version)),
        }
    }

    /// Returns a list for display. Of a long list, only the end is shown, because that is where appends change it.
    pub fn list_text(&self, elements: &[u32]) -> String {
        const SHOWN: usize = 8;
        let shown = &elements[elements.len().saturating_sub(SHOWN)..];
        let words: Vec<String> = shown.iter().map(|&version| self.version_text(version)).collect();
        let left_out = if shown.len() < elements.len() { "… " } else { "" };
        format!("[{left_out}{}]", words.join(" "))
    }
}

/// Calls `each` for every key of a transaction, with the operations on that key in their order. `scratch` is a reusable
/// buffer.
pub fn by_key(ops: &[Op], scratch: &mut Vec<Op>, mut each: impl FnMut(u32, &[Op])) {
    scratch.clear();
    scratch.extend_from_slice(ops);
    // The sort is stable, so it preserves the order within each key.
    scratch.sort_by_key(|op| op.key());
    for of_key in scratch.chunk_by(|one, other| one.key() == other.key()) {
        each(of_key[0].key(), of_key);
    }
}
