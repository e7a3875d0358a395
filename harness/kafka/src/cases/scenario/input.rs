//! The auditor's work on the input of consumers. It uses no library, and meets no fault of the case.

use crate::{
    admin::{
        ALL_REPLICAS, Admin, Target,
        message::{OffsetCommit, OffsetFetch, Produce},
    },
    cases::{
        client::{Offsets, commit_step},
        history::key,
        scene::{INPUT, PARTITIONS, Scene, Stop},
    },
};
use serde_json::{Map, Value, json};
use std::time::Duration;
use whitewater_model::history::{Outcome, ProcessId};

const LIMIT: Duration = Duration::from_secs(5);

pub struct Input<'a> {
    scene: &'a Scene,
    admin: Admin,
    process: ProcessId,
    /// The offset after the last acknowledged record of each partition.
    pub ends: Offsets,
    pub last_append: Duration,
}

impl<'a> Input<'a> {
    pub fn new(scene: &'a Scene) -> Input<'a> {
        let (process, ends) = (scene.history().new_process(), (0..PARTITIONS).map(|index| (index, 0)).collect());
        Input { scene, admin: scene.admin(), process, ends, last_append: scene.now() }
    }

    /// Tries once, because a retry could store the records again.
    pub async fn append(&mut self, index: i32, count: usize) {
        let (scene, partition) = (self.scene, self.scene.partition(INPUT, index));
        self.last_append = scene.now();
        let values = Vec::from_iter((0..count).map(|_| scene.new_value()));
        let step = |offset: Option<i64>, value: u64| json!(["send", key(INPUT, index), [offset, value]]);
        let operation = scene.begin(self.process, "send", values.iter().map(|value| step(None, *value)).collect());
        let request = Produce::plain(&partition, &Vec::from_iter(values.iter().map(u64::to_string)), ALL_REPLICAS);
        match self.admin.ask_once(&Target::Leader(partition.clone()), &request, LIMIT).await {
            Ok(first) => {
                scene.complete(operation, (first..).zip(values).map(|(at, value)| step(Some(at), value)).collect());
                self.ends.insert(index, first + count as i64);
            }
            Err(_) => {
                scene.end(operation, Outcome::Info);
                self.process = scene.history().new_process();
            }
        }
    }

    /// Commits for the group before it has members.
    pub async fn commit(&mut self, offset: i64) -> Result<(), Stop> {
        let (scene, offsets) = (self.scene, Offsets::from_iter((0..PARTITIONS).map(|index| (index, offset))));
        // A broker refuses a late copy of this request once the group has members.
        let step = Value::from([commit_step(&offsets), vec!["once".into()]].concat());
        let operation = scene.begin(self.process, "commit", vec![step]);
        for index in 0..PARTITIONS {
            let request = OffsetCommit { group: &scene.name, partition: &scene.partition(INPUT, index), offset };
            self.admin.ask(&Target::group(&scene.name), &request).await?;
        }
        scene.end(operation, Outcome::Ok);
        Ok(())
    }

    /// Reads the group's offsets. It lacks those that an open transaction is about to change.
    pub async fn committed(&mut self) -> Offsets {
        let (scene, mut offsets) = (self.scene, Offsets::new());
        let operation = scene.begin(self.process, "poll", Vec::new());
        for index in 0..PARTITIONS {
            let request = OffsetFetch { group: &scene.name, partition: &scene.partition(INPUT, index) };
            if let Ok(offset) = self.admin.ask_once(&Target::group(&scene.name), &request, LIMIT).await {
                offsets.insert(index, offset.unwrap_or(-1));
            }
        }
        let by_key = Map::from_iter(offsets.iter().map(|(index, offset)| (key(INPUT, *index), json!(offset))));
        scene.complete(operation, vec![json!(["committed", by_key])]);
        offsets
    }
}
