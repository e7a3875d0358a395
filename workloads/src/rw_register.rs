//! The register workload with transactions: they write unique values to registers and read them.
//!
//! A register shows only its last write, so the order of its versions is less certain than that of the elements of a
//! list. But most systems have registers.

use crate::transactions::Transactions;
use std::sync::Arc;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{
        Checker, WriteCycles,
        transactions::{KeyType, Transactions as Judge},
    },
    generator::Generator,
    test::RunSpec,
};

#[derive(Clone, Copy, Debug, Default)]
pub struct RwRegister;

impl Workload for RwRegister {
    fn name(&self) -> &'static str {
        "rw-register"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::RwRegister)
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Transactions::new(test, "w"))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Judge { kind: KeyType::RwRegister })]
    }
}

/// The same workload under a promise so weak that only the last values show the order of writes.
pub struct WeakRwRegister {
    /// The checker of the promise.
    pub isolation: Arc<dyn Checker>,
    pub cycles: WriteCycles,
}

impl Workload for WeakRwRegister {
    fn name(&self) -> &'static str {
        RwRegister.name()
    }

    fn kind(&self) -> OperationKind {
        RwRegister.kind()
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Transactions::new(test, "w").with_pairs())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Arc::clone(&self.isolation)), Box::new(self.cycles)]
    }
}

#[cfg(test)]
mod tests;
