//! Operations on a store of keys with versions. It needs to offer only reads, and writes on the condition that other
//! keys are unchanged. Each operation reads the keys that it depends on, and writes the result unless one of them has
//! changed. If one has, the operation fails, and is not repeated.

mod operation;
mod values;

use crate::{
    client::DataType,
    history::Invocation,
    number,
    outcome::{CallError, Completion},
};
use operation::apply;
use serde_json::Value;
use std::collections::BTreeMap;
use tokio::time::{Instant, timeout_at};
use values::Values;

/// The keys that an operation has read, as it found them.
pub type Found = BTreeMap<String, Versioned>;

/// A connection to a store of keys with versions.
pub trait VersionedStore: Send {
    /// Returns the values of these keys. They may be old.
    fn read(&mut self, keys: Vec<String>) -> impl Future<Output = Result<Found, CallError>> + Send;

    /// Returns whether all keys had these versions at one moment since the call of [`VersionedStore::read`]. If the
    /// client accepts old values, it always returns true.
    fn confirm(&mut self, found: &Found) -> impl Future<Output = Result<bool, CallError>> + Send;

    /// Writes all values at once if each key in `found` still has its version. Returns whether they were written.
    fn write(
        &mut self,
        found: &Found,
        values: &BTreeMap<String, Vec<u8>>,
    ) -> impl Future<Output = Result<bool, CallError>> + Send;
}

/// A value and its version.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Versioned {
    /// A number that every write of the key changes; 0 if the key does not exist.
    pub version: u64,
    /// The value; empty if the key does not exist.
    pub value: Vec<u8>,
}

/// Performs an operation at most once. After the deadline, it returns an error.
///
/// # Errors
/// If the store does not answer, or if another client changes the same keys at the same time.
pub async fn perform(
    store: &mut impl VersionedStore,
    data: DataType,
    operation: &Invocation,
    deadline: Instant,
) -> Result<Completion, CallError> {
    // Which keys an operation reads does not depend on their values, so it can be found out with an empty store.
    let mut values = Values::default();
    if apply(data, operation, &mut values).is_none() {
        return Err(CallError::Refused(format!("there is no operation `{}` on {data:?}", operation.f)));
    }
    let keys = values.keys_read();
    let found = match keys.is_empty() {
        true => Found::new(),
        false => until(deadline, store.read(keys)).await.map_err(CallError::before_writing)?,
    };
    let mut values = Values::new(found.iter().map(|(key, found)| (key.clone(), parse(&found.value))));
    let Some(completion) = apply(data, operation, &mut values) else {
        return Err(CallError::Garbled(format!("{values:?}")).before_writing());
    };
    let written = values.written();
    let is_done = match written.is_empty() {
        true => until(deadline, store.confirm(&found)).await.map_err(CallError::before_writing)?,
        false => until(deadline, store.write(&found, &written)).await?,
    };
    let conflict = || CallError::Refused("another client changed the same keys".to_owned());
    is_done.then_some(completion).ok_or_else(conflict)
}

pub(crate) async fn until<T>(
    deadline: Instant,
    answer: impl Future<Output = Result<T, CallError>>,
) -> Result<T, CallError> {
    timeout_at(deadline, answer).await.unwrap_or(Err(CallError::Timeout))
}

/// Parses a value, which is null if the key does not exist. Text that no operation wrote is kept, so that the checker
/// can report it.
pub(crate) fn parse(bytes: &[u8]) -> Value {
    if bytes.is_empty() {
        return Value::Null;
    }
    number::from_json(bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes).into())
}

#[cfg(test)]
mod tests;
