//! The scenarios. Each goes on until its clients have made progress after the fault, or until its patience is over.

mod group;
mod input;
mod producer;
mod read;
mod transaction;

use super::{
    case::Scenario,
    scene::{Scene, Stop},
};
use std::sync::Arc;

pub async fn play(scene: &Arc<Scene>) -> Result<(), Stop> {
    match scene.case.scenario {
        Scenario::Produce | Scenario::Transact => producer::play(scene).await,
        Scenario::Read => read::play(scene).await,
        Scenario::Consume | Scenario::Copy => group::play(scene).await,
    }
}
