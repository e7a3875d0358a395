//! This crate has no code. Cargo chooses the features of a dependency from the crates that a command selects, so the tests of
//! one crate would compile the simulator and the checkers again. A crate avoids that with this one as a dev-dependency.
