//! Workloads whose history is judged by other checkers than their own.

use std::sync::Arc;
use whitewater_engine::{
    client::{Command, DataType, ReadConsistency, Reply},
    workload::Workload,
};
use whitewater_model::{
    checker::Checker,
    generator::{Generator, Invocation},
    history::Event,
    outcome::Completion,
    test::Test,
};

/// The operations of a workload, with another checker in place of its own.
pub struct Promised {
    pub workload: Box<dyn Workload>,
    pub checker: Arc<dyn Checker>,
}

/// A workload with one more checker.
pub struct AlsoChecked {
    pub workload: Box<dyn Workload>,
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

            fn data(&self) -> DataType {
                self.workload.data()
            }

            fn reads(&self) -> ReadConsistency {
                self.workload.reads()
            }

            fn functions(&self) -> &'static [&'static str] {
                self.workload.functions()
            }

            fn extra_functions(&self) -> &'static [&'static str] {
                self.workload.extra_functions()
            }

            fn after_final(&self, completion: &Event) -> Option<Invocation> {
                self.workload.after_final(completion)
            }

            fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
                Some(Box::new($type { workload: self.workload.without(function)?, checker: Arc::clone(&self.checker) }))
            }

            fn generator(&self, test: &Test) -> Box<dyn Generator> {
                self.workload.generator(test)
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
