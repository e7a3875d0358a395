//! The list workload: transactions append unique elements to lists and read whole lists.
//!
//! A list shows the order of its appends. So the checker can derive the order of most transactions from the reads, and
//! few anomalies between keys stay hidden.

use crate::transactions::Transactions;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{
        Checker,
        transactions::{KeyType, Transactions as Judge},
    },
    generator::Generator,
    test::RunSpec,
};

#[derive(Clone, Copy, Debug, Default)]
pub struct Append;

impl Workload for Append {
    fn name(&self) -> &'static str {
        "append"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::ListAppend)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Transactions::new(test, "append"))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Judge { kind: KeyType::ListAppend })]
    }
}

#[cfg(test)]
mod tests;
