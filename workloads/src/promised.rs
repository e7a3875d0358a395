//! A workload whose history is judged by a weaker promise than its own.

use harness::{
    checker::Checker,
    client::{Command, DataType, ReadConsistency, Reply},
    generator::{Generator, Invocation},
    outcome::Completion,
    test::Test,
    workload::Workload,
};
use std::sync::Arc;

/// The operations of a workload, with another checker in place of its own.
pub struct Promised {
    pub workload: Box<dyn Workload>,
    pub checker: Arc<dyn Checker>,
}

impl Workload for Promised {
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

    fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
        Some(Box::new(Promised { workload: self.workload.without(function)?, checker: Arc::clone(&self.checker) }))
    }

    fn generator(&self, test: &Test) -> Box<dyn Generator> {
        self.workload.generator(test)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Arc::clone(&self.checker))]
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
