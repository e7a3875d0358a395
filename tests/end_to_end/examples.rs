//! The examples that `init` writes.
