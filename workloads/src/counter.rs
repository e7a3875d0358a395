//! The counter workload: increments by one, each of which returns the new sum, and reads.
//!
//! Because an increment returns the sum, the history shows at once if one is lost, executed twice or based on an
//! outdated value: two increments return the same sum, or one skips a sum that no other increment can have produced.

use crate::additions::Additions;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{Checker, Linearizability, objects::ObjectKind},
    generator::Generator,
    test::RunSpec,
};

pub(crate) const ADD: &str = "add-and-get";

#[derive(Clone, Copy, Debug, Default)]
pub struct Counter;

impl Workload for Counter {
    fn name(&self) -> &'static str {
        "counter"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Counter)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Additions::new(test, ADD, |_| 1))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Linearizability { kind: ObjectKind::Counter, ..Linearizability::default() })]
    }
}

#[cfg(test)]
mod tests;
