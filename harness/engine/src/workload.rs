//! Workloads: the operations that clients perform, and the guarantees that are checked.

use crate::{
    checker::Checker,
    client::{
        Command, OperationKind, ReadConsistency, Reply,
        resp::{RespMapping, StandardMapping},
    },
    generator::{Generator, Invocation},
    history::Event,
    outcome::Completion,
    test::RunSpec,
};

/// A workload: the operations that clients perform, and the checkers that judge them.
///
/// [`Workload::greeting`], [`Workload::command`] and [`Workload::completion`] concern only systems that speak RESP. A
/// workload defines them if its operations are not the standard ones of a [`DataType`](crate::client::DataType).
pub trait Workload: Send + Sync {
    /// Returns the name on the command line.
    fn name(&self) -> &'static str;
    /// Returns one sentence about what the workload does and which errors it can find.
    fn summary(&self) -> &'static str {
        ""
    }
    fn kind(&self) -> OperationKind {
        OperationKind::REGISTER
    }
    /// Returns the consistency that the workload expects of reads.
    fn reads(&self) -> ReadConsistency {
        ReadConsistency::default()
    }
    /// Returns the greatest length of the texts that clients write in place of the numbers of registers, if they do.
    fn value_bytes(&self) -> Option<u64> {
        None
    }

    /// Returns the functions of the operations.
    fn functions(&self) -> &'static [&'static str] {
        self.kind().own_functions()
    }
    /// Returns the functions of which a run has to send a request that the system must refuse.
    fn conditional_functions(&self) -> &'static [&'static str] {
        self.kind().conditional_functions()
    }
    /// Returns an operation with which the same process goes on after this final operation.
    fn after_final(&self, _completion: &Event) -> Option<Invocation> {
        None
    }
    /// Returns this workload without the operations of one function, for a system that does not offer them. Returns
    /// `None` if the workload needs them.
    fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
        let _ = function;
        None
    }
    /// Creates an endless generator of operations. The runner controls the rate and the time limit.
    fn generator(&self, test: &RunSpec) -> Box<dyn Generator>;
    /// Returns the checkers that judge the operations.
    fn checkers(&self) -> Vec<Box<dyn Checker>>;
    /// Returns a command that a client sends first on each connection, if there is one. It must affect only the
    /// connection.
    fn greeting(&self) -> Option<Command> {
        standard(self).greeting()
    }
    /// Translates an operation into a command.
    fn command(&self, invocation: &Invocation) -> Command {
        standard(self).command(invocation)
    }
    /// Interprets a reply. It is never an error reply: [`crate::outcome`] interprets those.
    fn completion(&self, invocation: &Invocation, reply: &Reply) -> Completion {
        standard(self).completion(invocation, reply)
    }
}

fn standard(workload: &(impl Workload + ?Sized)) -> StandardMapping {
    StandardMapping { data: workload.kind().data(), reads: workload.reads() }
}

impl RespMapping for dyn Workload {
    fn greeting(&self) -> Option<Command> {
        Workload::greeting(self)
    }

    fn command(&self, operation: &Invocation) -> Command {
        Workload::command(self, operation)
    }

    fn completion(&self, operation: &Invocation, reply: &Reply) -> Completion {
        Workload::completion(self, operation, reply)
    }
}
