//! Lets the runner test a [`Store`]. Its one node is a process that does nothing.

use crate::store::{Behaviour, RECOVERY, Store, TIME_LIMIT, TIMEOUT};
use std::{
    io,
    net::SocketAddr,
    process::Command,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};
use tokio::{runtime, sync::watch, time::sleep};
use whitewater_engine::{
    client::{Answer, Client, ClientSpec, OperationKind, resp::RespMapping},
    runner,
    system::{BoxFuture, NodeSpec, NodeStatus, Profile, System, SystemSpec},
};
use whitewater_model::{
    checker::Results,
    history::Invocation,
    outcome::CallError,
    test::{RunSpec, Test},
};
use whitewater_plan::promise;

pub fn test(workload: &str, promise: Option<&str>) -> RunSpec {
    RunSpec::new(Test {
        workload: workload.to_owned(),
        consistency: promise.map(str::to_owned),
        nodes: 1,
        concurrency: 4,
        rate: Some(30.0),
        time_limit_ms: TIME_LIMIT.as_millis() as u64,
        operation_timeout_ms: TIMEOUT.as_millis() as u64,
        recovery_ms: RECOVERY.as_millis() as u64,
        deterministic: true,
        ..Test::example()
    })
}

pub fn run(mut test: RunSpec, behaviour: Behaviour) -> Results {
    let workload = promise::workload(&test).expect("a workload");
    test.functions = workload.functions().iter().map(ToString::to_string).collect();
    let store = Arc::new(Mutex::new(Store::new(workload.kind(), behaviour)));
    let system = Arc::new(InMemory { spec: SystemSpec::new("in-memory", "", &[]), store });
    let (_interrupt, interrupted) = watch::channel(false);
    let runtime = runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(runner::run(test, system, workload, Vec::new(), &[], interrupted)).expect("results").0
}

struct InMemory {
    spec: SystemSpec,
    store: Arc<Mutex<Store>>,
}

impl System for InMemory {
    fn spec(&self) -> &SystemSpec {
        &self.spec
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        Profile { has_links: false, names_leader: false, may_assert: false, ..Profile::new(test, test.fail_over()) }
    }

    fn command(&self, _: &RunSpec, _: &NodeSpec) -> Command {
        let mut command = Command::new("sleep");
        command.arg("3600");
        command
    }

    fn status(&self, _: SocketAddr, _: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(async { Ok(NodeStatus::default()) })
    }

    fn client(&self, spec: ClientSpec, _: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(Connection { store: Arc::clone(&self.store), node: spec.nodes[0].name.clone(), since: Instant::now() })
    }

    fn offers(&self, _: OperationKind, _: &str) -> bool {
        true
    }
}

struct Connection {
    store: Arc<Mutex<Store>>,
    node: String,
    since: Instant,
}

impl Client for Connection {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let delay = self.store.lock().expect("no panic").delay(operation);
            if !delay.is_zero() {
                sleep(delay.min(timeout)).await;
            }
            let result = if delay < timeout {
                Ok(self.store.lock().expect("no panic").answer(operation, self.since.elapsed()))
            } else {
                Err(CallError::Timeout)
            };
            Answer::of(result, operation, self.node.clone())
        })
    }
}
