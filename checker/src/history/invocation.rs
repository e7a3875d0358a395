//! An operation that has not been invoked yet.

use serde_json::Value;

/// An operation to invoke.
#[derive(Clone, Debug, PartialEq)]
pub struct Invocation {
    /// The function: `read`, `write`, `cas`, ...
    pub f: String,
    /// The argument, in the form described at [`super::Event::value`].
    pub value: Value,
}

impl Invocation {
    pub fn new(f: impl Into<String>, value: Value) -> Invocation {
        Invocation { f: f.into(), value }
    }
}
