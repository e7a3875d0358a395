//! Clients as the actors of a run.

use super::{
    actors::{ActorKind, Actors, CommandEnds, Ending, NewClient, Resumption, Setting, Unfinished, Work},
    client_load::ClientLoad,
    clients::told,
};
use crate::{
    checker::{self, Record, Remark, Situation},
    client::Client,
    future::{BoxFuture, join_all},
    generator::Generator,
    history::ProcessId,
    lock,
    runner::{
        Clients, Phase, RunError,
        check::fail_over::Leaders,
        recovery::{comeback, measure::Load},
    },
    test::Test,
    verdict::{Gap, GapKind, Weight},
};
use std::{
    io, mem,
    sync::{Arc, Mutex},
};

pub(crate) struct ClientKind;

impl ActorKind for ClientKind {
    fn create<'a>(&'a self, setting: Setting<'a>) -> Result<Box<dyn Actors + 'a>, RunError> {
        Ok(Box::new(ClientActors { setting, first: Mutex::default() }))
    }

    fn awaits_setup(&self) -> bool {
        false
    }

    fn shows_service(&self) -> bool {
        true
    }

    fn rate(&self, test: &Test) -> Option<f64> {
        test.rate
    }

    fn coverage(&self, record: &Record) -> Vec<Situation> {
        checker::coverage(record)
    }

    fn gaps(&self, _record: &Record, _ends: &CommandEnds, remarks: Vec<Remark>) -> Vec<Gap> {
        let mut gaps = Vec::new();
        for Remark { sentence, example, is_decisive } in remarks {
            gaps.push(Gap::remark(GapKind::Operations, sentence, is_decisive));
            gaps.extend((!example.is_empty()).then(|| Gap::new(GapKind::Operations, Weight::Warning, example)));
        }
        gaps
    }
}

struct ClientActors<'a> {
    setting: Setting<'a>,
    /// The clients of the first processes, from their preparation until the workload.
    first: Mutex<Vec<Box<dyn Client>>>,
}

impl Actors for ClientActors<'_> {
    fn prepare<'a>(&'a self, new_client: &'a NewClient<'a>) -> BoxFuture<'a, Result<Option<String>, RunError>> {
        let prepared = (0..self.setting.cluster.test().concurrency as u64).map(|process| async move {
            let mut client = new_client(process);
            client.prepare().await;
            client
        });
        let prepared = join_all(prepared);
        Box::pin(async {
            let clients = prepared.await;
            *lock(&self.first) = clients;
            Ok(None)
        })
    }

    fn work<'a>(&'a self, work: Work<'a>) -> BoxFuture<'a, io::Result<(Box<dyn Generator>, ProcessId)>> {
        let first = mem::take(&mut *lock(&self.first));
        let cluster = self.setting.cluster;
        cluster.activity.end_of_setup.get_or_init(|| cluster.now());
        Box::pin(work.clients.run_with(
            (0..).zip(first).collect(),
            work.generator,
            &cluster.activity,
            work.end,
            work.stop,
        ))
    }

    fn finish<'a>(&'a self, ending: Ending<'a>) -> BoxFuture<'a, Result<Unfinished, RunError>> {
        Box::pin(async {
            // A cluster that drops writes still answers, and its final reads show what it has lost.
            if !ending.answers || !self.await_final_reads().await {
                return Ok(Unfinished::default());
            }
            let unfinished = self.read_finally(ending).await?;
            Ok(if *self.setting.interrupt.borrow() { Unfinished::default() } else { unfinished })
        })
    }

    fn resume<'a>(&'a self, resumption: Resumption<'a>) -> Result<Option<Box<dyn Load + 'a>>, RunError> {
        let test = self.setting.cluster.test();
        if !test.has_probes() || !test.demands_service() {
            return Ok(None);
        }
        Ok(Some(Box::new(ClientLoad::new(self.setting, resumption)?)))
    }
}

impl ClientActors<'_> {
    /// Waits until the final reads are due. Returns `false` if the run is interrupted before that.
    async fn await_final_reads(&self) -> bool {
        tokio::select! {
            biased;
            () = told(self.setting.interrupt) => false,
            () = self.setting.cluster.wait_for_final_reads() => true,
        }
    }

    /// Runs the final reads with new processes. They show whether operations with an unknown outcome took effect.
    async fn read_finally(&self, ending: Ending<'_>) -> Result<Unfinished, RunError> {
        let Setting { cluster, run, watchers, interrupt, .. } = self.setting;
        let Ending { clients, generator, next_process, core, .. } = ending;
        let reads = generator.final_operations(clients.clock.now());
        if !reads.is_empty() {
            watchers.phase(Phase::FinalReads);
        }
        let clients = Clients {
            system: Arc::clone(&clients.system),
            nodes: Arc::clone(&core.nodes),
            homes: core.homes,
            workload: Arc::clone(&clients.workload),
            history: Arc::clone(&clients.history),
            counts: Arc::clone(&clients.counts),
            ..*clients
        };
        let leaders = Leaders::of(cluster, clients.clock);
        let read = comeback::read_finally(cluster, &clients, &leaders, (&reads, next_process), interrupt).await;
        let shortfalls = read.map_err(|error| RunError::of_clients(run, error))?;
        Ok(Unfinished { failures: shortfalls.failures, gaps: shortfalls.remarks, ..Unfinished::default() })
    }
}
