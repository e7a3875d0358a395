//! One consumer reads a partition in which the transactions of several producers interleave. The auditor writes it.

use crate::{
    admin::{
        Admin, Target,
        batch::Producer,
        message::{AddPartitionToTxn, EndTxn, InitProducerId, Produce},
    },
    cases::{
        alarm::Goal,
        client::Client,
        fault::Role,
        history::{OperationId, key},
        scenario::input::Input,
        scene::{INPUT, Scene, Stop},
    },
};
use rand::RngExt;
use serde_json::json;
use std::sync::Arc;
use tokio::time::sleep;
use whitewater_model::{
    history::{Outcome, ProcessId},
    seed,
};

const WRITERS: usize = 3;
const STEPS: usize = 18;
/// The chance that a step of a writer ends its open transaction.
const END_CHANCE: f64 = 0.4;

struct Writer {
    id: String,
    producer: Producer,
    process: ProcessId,
    sequence: i32,
    open: Option<OperationId>,
}

pub async fn play(scene: &Arc<Scene>) -> Result<(), Stop> {
    write_log(scene).await?;
    let (mut input, since) = (Input::new(scene), scene.now());
    while input.ends[&0] == 0 {
        input.append(0, 1).await;
        scene.wait_for(Goal::EndOfTransactions, since).await?;
    }
    let mut client = Client::open(scene, Role::First).await?;
    let mut since = scene.now();
    loop {
        match client.poll().await?.offsets().get(&0) {
            Some(offset) if *offset >= input.ends[&0] => return client.close().await,
            Some(_) if scene.now() < 2 * scene.setting.patience => since = scene.now(),
            _ => scene.wait_for(Goal::Consume(Role::First), since).await?,
        }
        scene.late.step().await;
        sleep(scene.case.pause() / 10).await;
    }
}

async fn write_log(scene: &Scene) -> Result<(), Stop> {
    let (mut admin, mut writers) = (scene.admin(), Vec::new());
    for number in 0..WRITERS {
        let id = format!("{}-writer-{number}", scene.name);
        let producer = admin.ask(&Target::transaction(&id), &InitProducerId(&id)).await?;
        writers.push(Writer { id, producer, process: scene.history().new_process(), sequence: 0, open: None });
    }
    let mut rng = seed::rng(scene.case.log.into(), "log");
    for _ in 0..STEPS {
        let writer = &mut writers[rng.random_range(0..WRITERS)];
        if writer.open.is_some() && rng.random_bool(END_CHANCE) {
            writer.end(scene, &mut admin, rng.random_bool(0.5)).await?;
        } else {
            writer.append(scene, &mut admin).await?;
        }
    }
    for writer in &mut writers {
        writer.end(scene, &mut admin, rng.random_bool(0.5)).await?;
    }
    Ok(())
}

impl Writer {
    async fn append(&mut self, scene: &Scene, admin: &mut Admin) -> Result<(), Stop> {
        let (transaction, producer, partition) = (self.id.as_str(), self.producer, &scene.partition(INPUT, 0));
        if self.open.is_none() {
            admin
                .ask(&Target::transaction(transaction), &AddPartitionToTxn { transaction, producer, partition })
                .await?;
        }
        let operation = *self.open.get_or_insert_with(|| scene.begin(self.process, "txn", Vec::new()));
        let values = [scene.new_value(), scene.new_value()];
        scene.history().steps(operation).extend(values.map(|value| json!(["send", key(INPUT, 0), [null, value]])));
        let request = Produce::in_transaction(
            partition,
            &values.map(|it| it.to_string()),
            transaction,
            (producer, self.sequence),
        );
        admin.ask(&Target::Leader(partition.clone()), &request).await?;
        self.sequence += values.len() as i32;
        Ok(())
    }

    /// Tries once, because the first request of a retry could end the next transaction.
    async fn end(&mut self, scene: &Scene, admin: &mut Admin, commits: bool) -> Result<(), Stop> {
        let Some(operation) = self.open.take() else { return Ok(()) };
        let request = EndTxn { transaction: &self.id, producer: self.producer, commits };
        admin.ask_once(&Target::transaction(&self.id), &request, scene.setting.audit_patience).await?;
        scene.end(operation, if commits { Outcome::Ok } else { Outcome::Fail });
        Ok(())
    }
}
