//! The promise by which a test or a history is judged: which promises fit which data, and their checkers.

use crate::{consistency::Consistency, registry};
use harness::released::released_workload;
use serde_json::Value;
use std::{sync::Arc, time::Duration};
use whitewater_engine::workload::Workload;
use whitewater_model::{
    checker::{
        AtLeastOnce, Bank, BankTotal, ChangeStream, Checker, Durability, Kafka, WriteCycles, WriteOrder,
        objects::ObjectKind,
        promise::{Eventual, Promise, Sequential},
        transactions::{Isolation, KeyType, models::Model},
    },
    test::RunSpec,
};
use workloads::{AlsoChecked, Promised, WeakRwRegister};

/// The kinds of data that have a choice of promises.
#[derive(Clone, Copy)]
enum Data {
    Object(ObjectKind),
    Transactions(KeyType),
    Bank,
    LongFork,
    Changes,
    Partitions,
}

/// What a checker needs to know besides the history.
#[derive(Clone, Default)]
struct Setting {
    initial: Value,
    recovery: Duration,
    reconnects: bool,
}

impl Data {
    fn of_workload(name: &str) -> Option<Data> {
        match name {
            "register" | "follower-reads" => Some(Data::Object(ObjectKind::CasRegister)),
            "append" | "rows" => Some(Data::Transactions(KeyType::ListAppend)),
            // It is Maelstrom's exercise, which has no transactions.
            Kafka::NAME => None,
            // The other workloads have the name of their model.
            name => Data::of_model(name),
        }
    }

    fn of_model(name: &str) -> Option<Data> {
        let objects = ObjectKind::ALL.map(|kind| (kind.name(), Data::Object(kind)));
        let transactions = KeyType::ALL.map(|kind| (kind.name(), Data::Transactions(kind)));
        let others = [
            ("bank", Data::Bank),
            ("long-fork", Data::LongFork),
            ("watch", Data::Changes),
            (Kafka::NAME, Data::Partitions),
        ];
        let mut all = objects.into_iter().chain(transactions).chain(others);
        all.find(|(known, _)| *known == name).map(|(_, data)| data)
    }

    fn fits(self, promise: Consistency) -> bool {
        use ObjectKind::{CasRegister, Counter, Queue, Set};
        // Only a list shows the order of its versions, which the promises with fresh reads need.
        let Consistency::Released(promise) = promise else {
            return matches!(self, Data::Transactions(KeyType::ListAppend));
        };
        match (self, promise) {
            (Data::Object(kind), Promise::Linearizable) => kind != Queue,
            (Data::Object(CasRegister), Promise::Sequential)
            | (Data::Object(CasRegister | Set | Counter), Promise::Eventual)
            | (Data::Object(Queue) | Data::Changes, Promise::Fifo | Promise::AtLeastOnce)
            | (
                Data::Partitions,
                Promise::AtLeastOnce | Promise::Isolation(Model::ReadUncommitted | Model::ReadCommitted),
            )
            | (Data::Transactions(_), Promise::Isolation(_)) => true,
            // A wrong total is a G-single cycle, and a long fork is a G-nonadjacent one.
            (Data::Bank | Data::LongFork, Promise::Isolation(model)) if model.implies(Model::RepeatableRead) => true,
            (Data::Bank, Promise::Isolation(model)) => model.implies(Model::ConsistentView),
            (Data::LongFork, Promise::Isolation(model)) => model.implies(Model::SnapshotIsolation),
            _ => false,
        }
    }

    /// Returns the checker of a promise that fits, or `None` if the usual checkers demand just that.
    fn checker(
        self,
        promise: Consistency,
        Setting { initial, recovery, reconnects }: Setting,
    ) -> Option<Box<dyn Checker>> {
        let promise = match promise {
            Consistency::Released(promise) => promise,
            Consistency::Fresh(fresh) => return Some(Box::new(fresh)),
        };
        Some(match (self, promise) {
            (_, Promise::Sequential) => Box::new(Sequential { initial, reconnects }),
            (Data::Object(kind), Promise::Eventual) => Box::new(Eventual { kind, initial, recovery }),
            (Data::Changes, Promise::AtLeastOnce) => {
                Box::new(ChangeStream { patience: registry::patience(recovery), may_repeat: true })
            }
            (Data::Partitions, Promise::AtLeastOnce) => Box::new(Kafka::AT_LEAST_ONCE),
            (Data::Partitions, Promise::Isolation(Model::ReadUncommitted)) => Box::new(Kafka::READ_UNCOMMITTED),
            (_, Promise::AtLeastOnce) => Box::new(AtLeastOnce { recovery }),
            (Data::Transactions(kind), Promise::Isolation(model)) if model != Model::StrictSerializable => {
                Box::new(Isolation { kind, model, reconnects })
            }
            (Data::Bank, Promise::Isolation(model)) if !model.implies(Model::StrongSnapshotIsolation) => {
                Box::new(BankTotal(Bank { total: initial.as_i64(), may_overdraw: false }))
            }
            _ => return None,
        })
    }

    /// Returns the checker of durability for a run, unless the checkers of the promise demand that already.
    fn durability(self, promise: Option<Consistency>, recovery: Duration, may_lose: bool) -> Option<Durability> {
        let order = match (self, promise.and_then(Consistency::released)) {
            (_, Some(Promise::Sequential)) => WriteOrder::Sessions,
            (Data::Object(_) | Data::Changes, _) => return None,
            // Any node answers its reads, and each key is written once.
            (Data::LongFork, _) => WriteOrder::Dependencies,
            (_, Some(Promise::Isolation(model))) if !model.implies(Model::StrongSessionSnapshotIsolation) => {
                WriteOrder::Dependencies
            }
            (_, Some(Promise::Isolation(model))) if !model.implies(Model::StrongSnapshotIsolation) => {
                WriteOrder::Sessions
            }
            _ => WriteOrder::RealTime,
        };
        let recovery = if order == WriteOrder::RealTime { Duration::ZERO } else { recovery };
        Some(Durability { recovery, order, may_lose })
    }
}

/// Returns the promise with this name.
///
/// # Errors
/// If there is none. The error is a sentence that suggests the nearest name.
pub fn named(name: &str) -> Result<Promise, String> {
    Consistency::named(name)?.released().ok_or_else(|| format!("the promise `{name}` can be chosen only by its name"))
}

/// Returns the data if the promise fits it. `subject` names the data in the error, such as `the workload set`.
fn fitting(data: Option<Data>, subject: &str, promise: Consistency) -> Result<Data, String> {
    let fits = |promise: &Consistency| data.is_some_and(|data| data.fits(*promise));
    data.filter(|data| data.fits(promise)).ok_or_else(|| {
        let others = match Vec::from_iter(Consistency::all().filter(fits).map(Consistency::name))[..] {
            [] => "it has no choice of promises".to_owned(),
            [one] => format!("only {one} does"),
            ref names => format!("these do: {}", names.join(", ")),
        };
        format!("--consistency {} does not fit {subject}; {others}", promise.name())
    })
}

/// Returns the name of a promise.
///
/// # Errors
/// If there is no such promise, or it does not fit the workload. The error is a sentence that names those that do.
pub fn chosen(workload: &str, name: &str) -> Result<String, String> {
    let promise = Consistency::named(name)?;
    fitting(Data::of_workload(workload), &format!("the workload {workload}"), promise)?;
    Ok(promise.name().to_owned())
}

/// Returns the workload of a test, with the checkers of its promise. Returns `None` if either is unknown, or if they do
/// not fit.
pub fn workload(test: &RunSpec) -> Option<Box<dyn Workload>> {
    let workload = isolated(test)?;
    let promise = test.consistency.as_deref().and_then(|name| Consistency::named(name).ok());
    let recovery = Duration::from_millis(test.recovery_ms);
    let data = Data::of_workload(&test.workload);
    let workload: Box<dyn Workload> =
        match data.and_then(|data| data.durability(promise, recovery, test.may_lose_commits)) {
            Some(durability) => {
                Box::new(AlsoChecked { workload: released_workload(workload), checker: Arc::new(durability) })
            }
            None => workload,
        };
    Some(registry::adapted(workload, test))
}

/// The same, without the checker of durability.
fn isolated(test: &RunSpec) -> Option<Box<dyn Workload>> {
    let recovery = Duration::from_millis(test.recovery_ms);
    let workload = registry::workload(&test.workload, test)?;
    let Some(name) = &test.consistency else { return Some(workload) };
    let promise = Consistency::named(name).ok()?;
    let data = Data::of_workload(&test.workload).filter(|data| data.fits(promise))?;
    let setting = Setting { recovery, reconnects: true, ..Setting::default() };
    let is_weak = matches!(promise.released(), Some(Promise::Isolation(Model::ReadUncommitted | Model::ReadCommitted)));
    let needs_last_values =
        is_weak && test.conventions().answers_locally && matches!(data, Data::Transactions(KeyType::RwRegister));
    Some(match data.checker(promise, setting) {
        Some(checker) if needs_last_values => {
            Box::new(WeakRwRegister { isolation: Arc::from(checker), cycles: WriteCycles { recovery } })
        }
        Some(checker) => Box::new(Promised { workload: released_workload(workload), checker: Arc::from(checker) }),
        None => workload,
    })
}

/// Returns the checker of a model for a history from a file, as [`registry::checker_of`] does, but for a promise.
///
/// # Errors
/// If the promise or the initial value does not fit the model.
pub fn checker_of(model: &str, initial: Value, promise: Promise) -> Result<Box<dyn Checker>, String> {
    checker_for(model, initial, Consistency::Released(promise))
}

/// As [`checker_of`], for any promise.
pub(crate) fn checker_for(model: &str, initial: Value, promise: Consistency) -> Result<Box<dyn Checker>, String> {
    let data = fitting(Data::of_model(model), &format!("--model {model}"), promise)?;
    if promise.released() == Some(Promise::AtLeastOnce) && !initial.is_null() {
        return Err(format!("--initial {initial}: at-least-once knows only queues that are empty at first"));
    }
    let usual = registry::checker_of(model, initial.clone())?;
    let recovery = if matches!(data, Data::Changes) { registry::RECORDED_RECOVERY } else { Duration::ZERO };
    Ok(data.checker(promise, Setting { initial, recovery, ..Setting::default() }).unwrap_or(usual))
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::{
        checker::OnPrefix,
        test::{Commands, Test},
    };

    fn promises_of(workload: &str) -> String {
        let names = Consistency::all().filter_map(|promise| chosen(workload, promise.name()).ok());
        names.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn each_workload_has_the_promises_that_imply_what_it_checks() {
        assert_eq!(promises_of("follower-reads"), "linearizable sequential eventual");
        assert_eq!([promises_of("set"), promises_of("counter")], ["linearizable eventual"; 2]);
        assert_eq!(promises_of("queue"), "fifo at-least-once");
        assert_eq!(
            ["append", "rows", "rw-register"].map(|workload| promises_of(workload).split(' ').count()),
            [13, 13, 10]
        );
        assert!(promises_of("bank").ends_with(" snapshot-isolation repeatable-read consistent-view"));
        assert!(promises_of("long-fork").ends_with(" snapshot-isolation repeatable-read"));
        assert_eq!(["lock", "session", "unique-ids", "stale-read"].map(promises_of), [""; 4]);
    }

    #[test]
    fn each_checker_judges_a_prefix_unless_it_needs_the_final_reads_or_only_measures() {
        let commands = Some(Commands { folder: "/".into(), names: Vec::new() });
        for (name, _) in registry::WORKLOADS.iter() {
            let promises = Consistency::all().filter_map(|promise| chosen(name, promise.name()).ok());
            for consistency in promises.map(Some).chain([None]) {
                let test = Test { workload: name.into(), consistency, commands: commands.clone(), ..Test::example() };
                for checker in workload(&RunSpec::new(test)).expect("a workload").checkers() {
                    let is_exempt = [Durability::NAME, "staleness"].contains(&checker.name());
                    assert_eq!(checker.on_prefix() == OnPrefix::Nothing, is_exempt, "{}", checker.name());
                }
            }
        }
    }

    #[test]
    fn a_wrong_promise_is_answered_with_the_right_ones() {
        let error = |workload, name| chosen(workload, name).unwrap_err();
        assert_eq!(error("set", "eventaul"), "no promise is named `eventaul`; did you mean `eventual`?");
        let misfit = "--consistency sequential does not fit the workload set; these do: linearizable, eventual";
        assert_eq!(error("set", "sequential"), misfit);
        assert!(error("lock", "eventual").ends_with("it has no choice of promises"));
    }

    #[test]
    fn a_promise_replaces_the_checkers_even_without_cas() {
        let checkers = |consistency: &str| {
            let test = RunSpec::new(Test {
                workload: "register".into(),
                consistency: Some(consistency.into()),
                ..Test::example()
            });
            let workload = workload(&test).and_then(|workload| workload.without("cas")).expect("a workload");
            workload.checkers().iter().map(|checker| checker.name()).collect::<Vec<_>>()
        };
        assert_eq!(checkers("linearizable"), ["linearizability"]);
        assert_eq!(checkers("eventual"), [Eventual::NAME]);
        assert_eq!(checkers("sequential"), [Sequential::NAME, Durability::NAME]);
    }

    #[test]
    fn a_run_demands_durability_under_each_level_of_isolation_and_a_recorded_history_does_not() {
        for name in ["append", "rows", "rw-register", "bank", "long-fork"] {
            for promise in promises_of(name).split(' ') {
                let test =
                    RunSpec::new(Test { workload: name.into(), consistency: Some(promise.into()), ..Test::example() });
                let checkers = workload(&test).expect("a workload").checkers();
                assert_eq!(checkers[1..].iter().map(|it| it.name()).collect::<Vec<_>>(), [Durability::NAME]);
            }
        }
        let checker = checker_of("list-append", Value::Null, Promise::Isolation(Model::Serializable));
        assert_eq!(checker.expect("a checker").name(), "transactions");
    }
}
