//! Lets the clients of the workload go on after the final reads. Their operations have a file of their own, which no checker reads.

use super::{
    actors::{Resumption, Setting},
    clients::told,
};
use crate::{
    checker::is_served,
    client::{OperationKind, home},
    cluster::activity::{Activity, Kept},
    future::BoxFuture,
    generator::Generator,
    history::{Operation, ProcessId},
    lock,
    runner::{
        Clients, RunError,
        recovery::{
            measure::{
                Calm, Load, Series,
                left_keys::{LeftKeys, ToLeftKeys},
                operations::Kinds,
                watchers,
            },
            service::patient,
        },
    },
    store::HistoryWriter,
    test::Ability,
    verdict::Retry,
};
use std::{
    collections::BTreeSet,
    fs, io, mem,
    path::PathBuf,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{sync::watch, time::sleep};

/// The least time between two looks at the operations. It grows to a tenth of the time so far.
const POLL: Duration = Duration::from_millis(50);

pub(super) struct ClientLoad<'a> {
    clients: Arc<Clients>,
    calm: &'a Calm,
    kinds: Kinds,
    left_keys: LeftKeys,
    generator: Mutex<Option<Box<dyn Generator>>>,
    /// The operations before the final reads, if the clients watch.
    watched: Vec<Operation>,
    kept: Mutex<Kept>,
    kept_processes: BTreeSet<ProcessId>,
    first_new_process: ProcessId,
    path: PathBuf,
}

impl<'a> ClientLoad<'a> {
    pub fn new(setting: Setting<'_>, resumption: Resumption<'a>) -> Result<ClientLoad<'a>, RunError> {
        let Resumption { clients, calm, kept, generator } = resumption;
        let (path, clock) = (setting.run.retries(), clients.clock);
        let history = HistoryWriter::create(&path, move || clock.now());
        let history = history.map_err(|error| RunError::Io { path: path.clone(), error })?;
        let mut operations = clients.history.so_far();
        let last_process = operations.iter().map(|operation| operation.process).max().unwrap_or(0);
        let (workload, recovery) = (&clients.workload, Duration::from_nanos(calm.recovery));
        let due = workload.kind().due_function(&operations);
        operations.retain(|operation| operation.call_time < calm.pause.start);
        let kinds = Kinds::new(&operations, calm, workload.conditional_functions(), due);
        let left_keys = LeftKeys::of(&operations);
        let clients = Clients {
            system: Arc::clone(&clients.system),
            nodes: Arc::clone(&clients.nodes),
            workload: Arc::clone(workload),
            history: Arc::new(history.buffered(setting.cluster.test().deterministic)),
            counts: Arc::default(),
            // Some clients wait for slow answers, and the others try often.
            timeouts: [clients.timeouts[0].max(recovery), patient(clients.timeouts[0], recovery)],
            ..**clients
        };
        Ok(ClientLoad {
            first_new_process: (last_process + 1).next_multiple_of(clients.concurrency * clients.homes as u64),
            calm,
            kinds,
            generator: Mutex::new(Some(Box::new(ToLeftKeys { inner: generator, keys: left_keys.clone() }))),
            left_keys,
            watched: if workload.kind() == OperationKind::Watch { operations } else { Vec::new() },
            kept_processes: kept.values().map(|(process, _)| *process).collect(),
            kept: Mutex::new(kept),
            clients: Arc::new(clients),
            path,
        })
    }

    fn watchers(&self, later: &[Operation]) -> (Vec<Series>, Vec<Retry>) {
        if self.watched.is_empty() {
            return Default::default();
        }
        watchers::series(&Vec::from_iter(self.watched.iter().chain(later)), self.clients.concurrency, self.calm)
    }
}

impl Load for ClientLoad<'_> {
    fn series(&self) -> Vec<Series> {
        let Clients { history, nodes, homes, concurrency, .. } = &*self.clients;
        let mut later = history.so_far();
        let (mut all, _) = self.watchers(&later);
        // The first operation of a client may only make it notice its broken connection.
        let mut unused = self.kept_processes.clone();
        later.retain(|operation| !unused.remove(&operation.process) || is_served(operation));
        for open in later.iter_mut().filter(|operation| operation.end_time.is_none()) {
            open.node = Some(nodes[home(open.process, *concurrency, *homes)].name.as_str().into());
        }
        for mut series in self.kinds.series(&later, self.calm) {
            if let Ability::Operation { function, only_reads: false, .. } = &series.ability {
                series.left_key = self.left_keys.of_function(function);
            }
            all.push(series);
        }
        all
    }

    fn unmeasured(&self) -> Vec<Retry> {
        self.watchers(&self.clients.history.so_far()).1
    }

    fn may_run(&self) -> bool {
        true
    }

    fn follows_checks(&self) -> bool {
        false
    }

    fn run<'a>(&'a self, stop: &'a watch::Receiver<bool>) -> BoxFuture<'a, io::Result<()>> {
        let generator = lock(&self.generator).take().expect("a load runs once");
        Box::pin(async move {
            let clients = self.clients.resume(mem::take(&mut *lock(&self.kept)), self.first_new_process);
            let activity = Activity::default();
            tokio::select! {
                biased;
                // The open operations decide nothing any more, and a follower may never answer them.
                () = told(stop) => {}
                Err(error) = self.clients.run_with(clients, generator, &activity, u64::MAX, stop) => return Err(error),
            }
            self.clients.history.flush()
        })
    }

    fn changed(&self, waited: Duration) -> BoxFuture<'_, ()> {
        Box::pin(sleep(POLL.max(waited / 10)))
    }
}

impl Drop for ClientLoad<'_> {
    fn drop(&mut self) {
        if self.clients.history.so_far().is_empty() {
            let _stays_empty = fs::remove_file(&self.path);
        }
    }
}
