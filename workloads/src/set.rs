//! The set workload: every element is added once, and each read returns a whole set.
//!
//! Every read must contain all elements that were acknowledged, or returned by another read, before it began. So an
//! element that is lost, appears late or disappears again shows in the next read. A key is retired after a bounded
//! number of operations, so that reads stay short.

use crate::additions::Additions;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{Checker, Linearizability, SetFull, objects::ObjectKind},
    generator::Generator,
    test::RunSpec,
};

const ADD: &str = "add";

#[derive(Clone, Copy, Debug, Default)]
pub struct Set;

impl Workload for Set {
    fn name(&self) -> &'static str {
        "set"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Set)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Additions::new(test, ADD, |number| number))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Linearizability { kind: ObjectKind::Set, ..Linearizability::default() }), Box::new(SetFull)]
    }
}

#[cfg(test)]
mod tests;
