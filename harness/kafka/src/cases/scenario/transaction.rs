//! One transaction, with the handling of errors that the libraries' manuals ask for.

use crate::{
    adapter::{Ability, Failure, Then},
    cases::{
        client::{Called, Client, Offsets, commit_step},
        history::OperationId,
        scene::{Scene, Stop},
    },
};
use serde_json::json;
use tokio::time::sleep;
use whitewater_model::history::Outcome;

#[derive(Clone, Copy)]
pub struct Transaction<'a> {
    /// The partitions of each group of records.
    pub sends: &'a [&'a [i32]],
    pub offsets: Option<&'a Offsets>,
    pub commits: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    AsPlanned,
    /// The transaction was aborted after an error.
    Aborted,
    /// The client is a new one, which begins at the committed offsets.
    Replaced,
}

pub async fn perform(scene: &Scene, client: &mut Client, planned: Transaction<'_>) -> Result<Ending, Stop> {
    let operation = client.begin("txn");
    if let Err(failure) = client.insist("begin", json!({})).await? {
        scene.history().drop_operation(operation);
        client.recover(&failure).await?;
        return Ok(if failure.then == Then::Replace { Ending::Replaced } else { Ending::Aborted });
    }
    let mut result = fill(scene, client, operation, planned).await?;
    let has_tried_commit = planned.commits && result.is_ok();
    if has_tried_commit {
        result = client.insist("commit", json!({})).await?;
        if result.is_ok() {
            scene.end(operation, Outcome::Ok);
            client.unfenced_commit = (!scene.has(Ability::Fencing)).then_some(operation);
            return Ok(Ending::AsPlanned);
        }
    }
    let aborted = match &result {
        Err(Failure { then: Then::Aborted, .. }) => Ok(()),
        Err(Failure { then: Then::Replace, .. }) => result.clone(),
        _ => client.insist("abort", json!({})).await?,
    };
    match aborted {
        Ok(()) | Err(Failure { then: Then::Aborted, .. }) => {
            scene.end(operation, Outcome::Fail);
            Ok(if result.is_ok() { Ending::AsPlanned } else { Ending::Aborted })
        }
        // A client that cannot abort has no way to its next transaction.
        Err(failure) => {
            scene.end(operation, if has_tried_commit { Outcome::Info } else { Outcome::Fail });
            client.recover(&Failure { then: Then::Replace, ..failure }).await?;
            Ok(Ending::Replaced)
        }
    }
}

async fn fill(
    scene: &Scene,
    client: &Client,
    operation: OperationId,
    planned: Transaction<'_>,
) -> Result<Called, Stop> {
    for (position, partitions) in planned.sends.iter().enumerate() {
        let mut result = client.send(operation, partitions).await?;
        if result.is_ok() && scene.case.awaits_sends(position + 1 == planned.sends.len()) {
            result = client.flush(operation).await?.1;
        }
        scene.late.step().await;
        if result.is_err() {
            return Ok(result);
        }
    }
    let Some(offsets) = planned.offsets else { return Ok(Ok(())) };
    sleep(scene.case.work()).await;
    scene.history().steps(operation).push(commit_step(offsets).into());
    client.insist("send_offsets", json!({"offsets": Vec::from_iter(offsets)})).await
}
