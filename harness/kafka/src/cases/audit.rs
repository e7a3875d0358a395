//! Reads the logs at the end of a case, without the library.

use super::{
    alarm::Goal,
    history::key,
    scene::{PARTITIONS, Scene, Stop},
};
use crate::{
    admin::{
        ALL_REPLICAS, Admin, Partition, Target, batch,
        message::{Fetch, InitProducerId, Isolation, Produce},
    },
    load::pairs,
};
use serde_json::{Map, json};

/// The value of the record that the auditor appends to each partition. A new leader may show too short a log at first, so the
/// auditor has to reach this record.
const LAST_VALUE: &str = "end";

struct End {
    /// The offset of the auditor's record.
    last_record: i64,
    /// A late copy of a record may lie between both offsets.
    stable_end: i64,
}

impl Scene {
    /// Ends all transactions, and reads the committed records of each partition.
    pub async fn audit(&self, admin: &mut Admin) -> Result<(), Stop> {
        for id in &self.transactional_ids() {
            admin.ask(&Target::transaction(id), &InitProducerId(id)).await?;
        }
        let mut ends = Vec::new();
        for (topic, index) in self.topics().iter().flat_map(|topic| (0..PARTITIONS).map(move |index| (*topic, index))) {
            ends.push((topic, index, self.end_partition(admin, &self.partition(topic, index)).await?));
        }
        let process = self.history().new_process();
        let (operation, mut logs) = (self.begin(process, "audit", Vec::new()), Map::new());
        for (topic, index, End { last_record, stable_end }) in ends {
            let partition = self.partition(topic, index);
            let leader = Target::Leader(partition.clone());
            let batches = admin.read(&leader, &partition, Isolation::Committed, stable_end).await?;
            if batches.last().is_none_or(|last| last.end <= last_record) {
                return Err(Stop::Spoiled("the auditor has not reached its own last record".to_owned()));
            }
            let mut records = batch::records(batches);
            records.retain(|record| record.value != LAST_VALUE);
            logs.insert(key(topic, index), pairs(&records));
        }
        self.complete(operation, vec![json!(["audit", logs])]);
        Ok(())
    }

    /// Appends the last record, and waits until no transaction is open before it.
    async fn end_partition(&self, admin: &mut Admin, partition: &Partition) -> Result<End, Stop> {
        let (leader, since) = (&Target::Leader(partition.clone()), self.now());
        let offset = admin.ask(leader, &Produce::plain(partition, &[LAST_VALUE.to_owned()], ALL_REPLICAS)).await?;
        loop {
            let fetched = admin.ask(leader, &Fetch { partition, offset, isolation: Isolation::Uncommitted }).await?;
            if fetched.stable_end > offset {
                return Ok(End { last_record: offset, stable_end: fetched.stable_end });
            }
            self.wait_for(Goal::EndOfTransactions, since).await?;
        }
    }
}
