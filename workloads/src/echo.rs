//! The echo workload: each request has to get its own text back. It shows whether a program speaks the protocol.

use whitewater_engine::{
    client::{DataType, OperationKind},
    workload::Workload,
};
use whitewater_model::{
    checker::{Budget, CheckResult, Checker, OnPrefix, Record, Violation, WitnessOperation, property::Property},
    generator::{Generator, Invocation, Next},
    history::{Operation, Outcome, ProcessId},
    test::RunSpec,
};

const ECHO: &str = "echo";

/// The workload, and its checker.
#[derive(Clone, Copy, Debug, Default)]
pub struct Echo;

impl Workload for Echo {
    fn name(&self) -> &'static str {
        ECHO
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Echo)
    }

    fn generator(&self, _test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Texts(0))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Echo)]
    }
}

impl Checker for Echo {
    fn name(&self) -> &'static str {
        ECHO
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let answered = || record.operations.iter().filter(|operation| operation.outcome == Outcome::Ok);
        let accuse = |operation: &Operation| {
            let Operation { process, input, output, .. } = operation;
            let shown = vec![WitnessOperation::of(operation, format!("echo {input} → {output}"))];
            let summary = format!("process {process} sent {input}, and got {output} back");
            Violation::shown(Property::Echo.name(), (ECHO, "nil"), summary, Vec::new(), shown)
        };
        let (violations, count) = (answered().filter(|it| it.input != it.output).map(accuse), answered().count());
        CheckResult::of(violations.collect(), [("answers", count as u64)], || format!("all {count} texts came back"))
            .not_judged_unless(count > 0, "no request was answered")
    }
}

/// The generator, with the number of its texts so far.
struct Texts(u64);

impl Generator for Texts {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        self.0 += 1;
        Next::Invoke(Invocation::new(ECHO, format!("Text number {}", self.0).into()))
    }
}
