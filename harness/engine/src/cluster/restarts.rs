//! Tells clients how far each restarted node has come, so that they can return to it.

use crate::lock;
use std::{collections::BTreeMap, sync::Mutex};
use tokio::sync::watch::{Receiver, Sender};

/// The progress of a node since its last restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Started,
    /// The node has answered a probe. It may still refuse clients.
    Ready,
    /// A client has had a success at the node, or the node was never restarted.
    #[default]
    Serving,
}

#[derive(Default)]
pub(crate) struct Restarts(Mutex<BTreeMap<String, Sender<Stage>>>);

impl Restarts {
    pub fn begin(&self, node: &str) {
        lock(&self.0).entry(node.to_owned()).or_default().send_replace(Stage::Started);
    }

    /// Notes that a node has reached a stage, unless it is further already.
    pub fn advance(&self, node: &str, reached: Stage) {
        if let Some(stage) = lock(&self.0).get(node).filter(|stage| *stage.borrow() < reached) {
            stage.send_replace(reached);
        }
    }

    /// Returns a receiver for the changes from now on.
    pub fn follow(&self, node: &str) -> Receiver<Stage> {
        lock(&self.0).entry(node.to_owned()).or_default().subscribe()
    }
}
