//! Workloads whose history is judged by other checkers than their own.

use harness::released::WorkloadAdapter;
use std::sync::Arc;
use whitewater_engine::{
    client::{Command, OperationKind, ReadConsistency, Reply},
    workload::Workload,
};
use whitewater_model::{
    checker::Checker,
    generator::{Generator, Invocation},
    history::Event,
    outcome::Completion,
    test::RunSpec,
};

/// The operations of a workload, with another checker in place of its own.
pub struct Promised {
    pub workload: Box<dyn harness::workload::Workload>,
    pub checker: Arc<dyn Checker>,
}

/// A workload with one more checker.
pub struct AlsoChecked {
    pub workload: Box<dyn harness::workload::Workload>,
    pub checker: Arc<dyn Checker>,
}

/// Implements [`Workload`] for one of the two types. `$kept` says whether the workload keeps its own checkers.
macro_rules! with_checker {
    ($type:ident, $kept:literal) => {
        impl Workload for $type {
            fn name(&self) -> &'static str {
                self.workload.name()
            }

            fn summary(&self) -> &'static str {
                self.workload.summary()
            }

            fn kind(&self) -> OperationKind {
                WorkloadAdapter(&*self.workload).kind()
            }

            fn reads(&self) -> ReadConsistency {
                self.workload.reads()
            }

            fn functions(&self) -> &'static [&'static str] {
                self.workload.functions()
            }

            fn conditional_functions(&self) -> &'static [&'static str] {
                WorkloadAdapter(&*self.workload).conditional_functions()
            }

            fn after_final(&self, completion: &Event) -> Option<Invocation> {
                WorkloadAdapter(&*self.workload).after_final(completion)
            }

            fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
                Some(Box::new($type { workload: self.workload.without(function)?, checker: Arc::clone(&self.checker) }))
            }

            fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
                WorkloadAdapter(&*self.workload).generator(test)
            }

            fn checkers(&self) -> Vec<Box<dyn Checker>> {
                let mut checkers = if $kept { self.workload.checkers() } else { Vec::new() };
                checkers.push(Box::new(Arc::clone(&self.checker)));
                checkers
            }

            fn greeting(&self) -> Option<Command> {
                self.workload.greeting()
            }

            fn command(&self, invocation: &Invocation) -> Command {
                self.workload.command(invocation)
            }

            fn completion(&self, invocation: &Invocation, reply: &Reply) -> Completion {
                self.workload.completion(invocation, reply)
            }
        }
    };
}

with_checker!(Promised, false);
with_checker!(AlsoChecked, true);
