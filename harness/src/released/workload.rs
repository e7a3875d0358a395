//! The trait with which other projects describe a workload, and its conversions from and to that of the engine.

use std::ops::Deref;
use whitewater_engine::{
    client::{
        Command, DataType, OperationKind, ReadConsistency, Reply,
        resp::{RespMapping, StandardMapping},
    },
    workload as engine,
};
use whitewater_model::{
    checker::Checker,
    generator::{Generator, Invocation},
    history::Event,
    outcome::Completion,
    test::{RunSpec, Test},
};

/// A workload: the operations that clients perform, and the checkers that judge them.
///
/// [`Workload::greeting`], [`Workload::command`] and [`Workload::completion`] concern only systems that speak RESP. A
/// workload defines them if its operations are not the standard ones of a [`DataType`].
pub trait Workload: Send + Sync {
    /// Returns the name on the command line.
    fn name(&self) -> &'static str;
    /// Returns one sentence about what the workload does and which errors it can find.
    fn summary(&self) -> &'static str {
        ""
    }
    /// Returns the type of the data that the operations use.
    fn data(&self) -> DataType {
        DataType::default()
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
        self.data().functions()
    }
    /// Returns this workload without the operations of one function, for a system that does not offer them. Returns
    /// `None` if the workload needs them.
    fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
        let _ = function;
        None
    }
    /// Creates an endless generator of operations. The runner controls the rate and the time limit.
    fn generator(&self, test: &Test) -> Box<dyn Generator>;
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
    /// Returns this workload as the engine knows it, if it is one of Whitewater's own.
    #[doc(hidden)]
    fn built_in(&self) -> Option<&dyn engine::Workload> {
        None
    }
}

fn standard(workload: &(impl Workload + ?Sized)) -> StandardMapping {
    StandardMapping { data: workload.data(), reads: workload.reads() }
}

// `.ci/api` cannot see this promise.
const _: fn(&std::sync::Arc<dyn Workload>) -> &dyn RespMapping = |workload| workload;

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

/// Defines the methods that both traits have, as calls of those of `$target`.
macro_rules! forward {
    ($self:ident => $target:expr) => {
        fn name(&$self) -> &'static str {
            $target.name()
        }
        fn summary(&$self) -> &'static str {
            $target.summary()
        }
        fn reads(&$self) -> ReadConsistency {
            $target.reads()
        }
        fn value_bytes(&$self) -> Option<u64> {
            $target.value_bytes()
        }
        fn functions(&$self) -> &'static [&'static str] {
            $target.functions()
        }
        fn checkers(&$self) -> Vec<Box<dyn Checker>> {
            $target.checkers()
        }
        fn greeting(&$self) -> Option<Command> {
            $target.greeting()
        }
        fn command(&$self, operation: &Invocation) -> Command {
            $target.command(operation)
        }
        fn completion(&$self, operation: &Invocation, reply: &Reply) -> Completion {
            $target.completion(operation, reply)
        }
    };
}

impl<W: engine::Workload> Workload for W {
    forward!(self => self as &dyn engine::Workload);
    fn data(&self) -> DataType {
        self.kind().data()
    }
    fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
        engine::Workload::without(self, function).map(released_workload)
    }
    fn generator(&self, test: &Test) -> Box<dyn Generator> {
        engine::Workload::generator(self, &RunSpec::new(test.clone()))
    }
    fn built_in(&self) -> Option<&dyn engine::Workload> {
        Some(self)
    }
}

/// Returns a workload of the engine for the functions that take a released one.
pub fn released_workload(workload: Box<dyn engine::Workload>) -> Box<dyn Workload> {
    Box::new(Boxed(workload))
}

struct Boxed(Box<dyn engine::Workload>);

impl Workload for Boxed {
    forward!(self => self.0);
    fn data(&self) -> DataType {
        self.0.kind().data()
    }
    fn without(&self, function: &str) -> Option<Box<dyn Workload>> {
        self.0.without(function).map(released_workload)
    }
    fn generator(&self, test: &Test) -> Box<dyn Generator> {
        self.0.generator(&RunSpec::new(test.clone()))
    }
    fn built_in(&self) -> Option<&dyn engine::Workload> {
        Some(&*self.0)
    }
}

/// A pointer to a released workload, as a workload of the engine.
pub struct WorkloadAdapter<P>(pub P);

impl<P: Deref<Target: Workload> + Send + Sync> engine::Workload for WorkloadAdapter<P> {
    forward!(self => self.0);
    fn kind(&self) -> OperationKind {
        self.0.built_in().map_or(OperationKind::Data(self.0.data()), engine::Workload::kind)
    }
    fn conditional_functions(&self) -> &'static [&'static str] {
        self.0.built_in().map_or(&[], |workload| workload.conditional_functions())
    }
    fn after_final(&self, completion: &Event) -> Option<Invocation> {
        self.0.built_in()?.after_final(completion)
    }
    fn without(&self, function: &str) -> Option<Box<dyn engine::Workload>> {
        Some(Box::new(WorkloadAdapter(self.0.without(function)?)))
    }
    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        match self.0.built_in() {
            Some(built_in) => built_in.generator(test),
            None => self.0.generator(test),
        }
    }
}
