//! One producer works in rounds, with or without transactions.

use super::transaction::{self, Ending, Transaction};
use crate::cases::{
    alarm::{Alarm, Goal, Symptom},
    case::{Habit, Scenario},
    client::Client,
    fault::{Phase, Role},
    scene::{Scene, Stop},
};
use serde_json::Value;
use std::{collections::HashSet, sync::Arc};
use whitewater_model::history::Outcome;

/// A library with the usual limit of five requests has several batches of one partition under way.
const PARTITIONS_OF_ROUND: [i32; 6] = [0, 0, 1, 0, 0, 1];
/// The records of a round with large batches. They fill several batches of the Java client.
const MANY_RECORDS: usize = 2000;
/// The round whose transaction is aborted, so that it has a commit before and after it.
const ABORTED_ROUND: usize = 1;
const PHASES: [Phase; 3] = [Phase::Start, Phase::SecondRound, Phase::ThirdRound];

pub async fn play(scene: &Arc<Scene>) -> Result<(), Stop> {
    let mut client = Client::open(scene, Role::Producer).await?;
    let goal = if scene.case.scenario == Scenario::Produce { Goal::Send } else { Goal::Commit };
    let mut since = scene.now();
    for round in 0.. {
        scene.enter(PHASES[round.min(PHASES.len() - 1)]);
        // The round after a late request shows whether that has done harm.
        let may_be_last = round >= PHASES.len() && !scene.late.is_held();
        let count = if scene.case.has(Habit::LargeBatches) && round < PHASES.len() { MANY_RECORDS } else { 6 };
        let partitions = Vec::from_iter(PARTITIONS_OF_ROUND.into_iter().cycle().take(count));
        let has_worked = if goal == Goal::Send {
            send(scene, &mut client, &partitions).await?
        } else {
            let (first, second) = partitions.split_at(count / 2);
            let planned = Transaction { sends: &[first, second], offsets: None, commits: round != ABORTED_ROUND };
            transaction::perform(scene, &mut client, planned).await? == Ending::AsPlanned
        };
        scene.late.step().await;
        if !has_worked {
            scene.wait_for(goal, since).await?;
        } else if may_be_last && !scene.late.is_held() {
            break;
        } else {
            since = scene.now();
        }
    }
    client.close().await
}

/// Returns whether all records were acknowledged. Any other one may be stored, or not.
async fn send(scene: &Scene, client: &mut Client, partitions: &[i32]) -> Result<bool, Stop> {
    let operation = client.begin("send");
    let handed = client.send(operation, partitions).await?;
    let (stored, flushed) = client.flush(operation).await?;
    let stored: HashSet<Value> = stored.into_iter().collect();
    for step in scene.history().steps(operation).iter_mut().filter(|step| !stored.contains(&step[2][1])) {
        step.as_array_mut().expect("a step is a list").push("info".into());
    }
    scene.end(operation, Outcome::Ok);
    match [handed, flushed].into_iter().filter_map(Result::err).max_by_key(|failure| failure.then) {
        Some(failure) => client.recover(&failure).await.map(|()| false),
        None if stored.len() == partitions.len() => Ok(true),
        None => Err(Stop::Alarm(Alarm::new(Symptom::SilentSend, ""))),
    }
}
