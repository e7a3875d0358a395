//! A workload as Maelstrom runs it: with its mix of requests, its keys and its values, and without final reads where it has
//! none.

mod anomalies;
mod generators;
#[cfg(test)]
mod tests;

use anomalies::Forbidding;
use generators::{Constant, Logs, Registers, Transactions};
use harness::released;
use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{Checker, Durability, WriteCycles, transactions::KeyType},
    generator::Generator,
    test::{RunSpec, Test},
};

/// The checkers of a workload, with the requests of Maelstrom.
pub struct AsMaelstrom {
    workload: Box<dyn Workload>,
    forbidden_anomalies: Vec<String>,
}

impl AsMaelstrom {
    /// Returns the workload as this test runs it.
    pub fn adapt(workload: Box<dyn Workload>, test: &Test) -> Box<dyn Workload> {
        match test.maelstrom.as_ref().filter(|nodes| nodes.as_maelstrom) {
            Some(nodes) => Box::new(AsMaelstrom { workload, forbidden_anomalies: nodes.forbidden_anomalies.clone() }),
            None => workload,
        }
    }

    #[deprecated(note = "use `plan::registry::workload`")]
    pub fn if_asked(workload: Box<dyn released::Workload>, test: &Test) -> Box<dyn released::Workload> {
        released::released_workload(AsMaelstrom::adapt(Box::new(released::WorkloadAdapter(workload)), test))
    }

    /// Returns whether transactions end with final reads, which only the search for write cycles adds.
    fn seeks_cycles(&self) -> bool {
        self.workload.checkers().iter().any(|checker| checker.name() == WriteCycles::NAME)
    }
}

impl Workload for AsMaelstrom {
    fn name(&self) -> &'static str {
        self.workload.name()
    }

    fn kind(&self) -> OperationKind {
        self.workload.kind()
    }

    fn conditional_functions(&self) -> &'static [&'static str] {
        &[]
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        match self.kind().data() {
            DataType::Echo => Box::new(Constant::echo(test)),
            DataType::UniqueIds => Box::new(Constant::generate(test)),
            DataType::Register => Box::new(Registers::new(test)),
            DataType::ListAppend => Box::new(Transactions::new(test, "append", false)),
            DataType::RwRegister => Box::new(Transactions::new(test, "w", self.seeks_cycles())),
            DataType::Log => Box::new(Logs::new(test)),
            _ => self.workload.generator(test),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let kind = if self.kind().data() == DataType::ListAppend { KeyType::ListAppend } else { KeyType::RwRegister };
        let forbidding = |checker: Box<dyn Checker>| match self.forbidden_anomalies.clone() {
            anomalies if anomalies.is_empty() => checker,
            anomalies => Box::new(Forbidding { checker, kind, anomalies }),
        };
        let has_evidence = |name| name != Durability::NAME || self.seeks_cycles();
        self.workload.checkers().into_iter().filter(|checker| has_evidence(checker.name())).map(forbidding).collect()
    }
}
