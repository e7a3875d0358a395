//! The requests that Whitewater sends itself. Each has one version, which Kafka 2.5 and later accept, and concerns one partition.

use super::{
    Code, Partition,
    batch::{self, Aborted, Batch, Producer},
};
use std::collections::BTreeMap;
use whitewater_protocols::kafka::wire::{Reader, Writer};

/// The time for which a broker may wait for other nodes, in ms.
const TIMEOUT_MS: i32 = 5000;
const FETCH_BYTES: i32 = 1 << 20;
const TRANSACTION_TIMEOUT_MS: i32 = 60_000;
const BROKER_RESOURCE: u8 = 4;
const METADATA_TOPIC: &str = "__cluster_metadata";

/// `None` stands for a response that cannot be read.
type Read<T> = Option<Result<T, Code>>;

pub trait Message: Sync {
    const NAME: &str;
    const KEY: i16;
    const VERSION: i16;
    const IS_FLEXIBLE: bool = false;
    type Response;

    fn write(&self, body: &mut Writer);

    /// Reads the fields that are needed, and may leave the rest.
    fn read(body: &mut Reader<'_>) -> Read<Self::Response>;
}

fn text(body: &mut Reader<'_>) -> Option<String> {
    Some(String::from_utf8_lossy(body.string()?.unwrap_or_default()).into_owned())
}

fn list<T>(body: &mut Reader<'_>, element: impl Fn(&mut Reader<'_>) -> Option<T>) -> Option<Vec<T>> {
    (0..body.count()?).map(|_| element(body)).collect()
}

/// Reads an error code, and then the rest if there is no error.
fn unless_error<T>(body: &mut Reader<'_>, rest: impl FnOnce(&mut Reader<'_>) -> Read<T>) -> Read<T> {
    match Code(body.short()?) {
        Code::NONE => rest(body),
        code => Some(Err(code)),
    }
}

fn only_error(body: &mut Reader<'_>) -> Read<()> {
    unless_error(body, |_| Some(Ok(())))
}

fn after_throttle<'r, 'a>(body: &'r mut Reader<'a>) -> Option<&'r mut Reader<'a>> {
    body.int().map(|_| body)
}

/// Goes on to the fields of the only partition of the only topic.
fn in_partition<'r, 'a>(body: &'r mut Reader<'a>) -> Option<&'r mut Reader<'a>> {
    let (topics, _name, partitions, _index) = (body.count()?, body.string()?, body.count()?, body.int()?);
    (topics == 1 && partitions == 1).then_some(body)
}

fn name_partition<'w>(body: &'w mut Writer, partition: &Partition) -> &'w mut Writer {
    body.count(1).string(partition.topic.as_bytes()).count(1).int(partition.index)
}

pub struct Metadata<'a>(pub Option<&'a str>);

pub struct Layout {
    /// The host and the port of each broker, by its ID.
    pub brokers: BTreeMap<i32, (String, u16)>,
    /// The partitions of the topic, by their indexes.
    pub partitions: BTreeMap<i32, Placement>,
}

#[derive(Clone)]
pub struct Placement {
    /// Negative if there is none.
    pub leader: i32,
    pub replicas: Vec<i32>,
    pub in_sync: Vec<i32>,
}

impl Message for Metadata<'_> {
    const NAME: &'static str = "Metadata";
    const KEY: i16 = 3;
    const VERSION: i16 = 4;
    type Response = Layout;

    fn write(&self, body: &mut Writer) {
        match self.0 {
            Some(topic) => body.count(1).string(topic.as_bytes()),
            None => body.count(0),
        };
        let _creates_no_topic = body.raw(&[0]);
    }

    fn read(body: &mut Reader<'_>) -> Read<Layout> {
        let brokers = list(after_throttle(body)?, |it| {
            let (id, host, port, _rack) = (it.int()?, text(it)?, it.int()?, it.string()?);
            Some((id, (host, u16::try_from(port).ok()?)))
        })?;
        let (brokers, _cluster, _controller) = (BTreeMap::from_iter(brokers), body.string()?, body.int()?);
        if body.count()? == 0 {
            return Some(Ok(Layout { brokers, partitions: BTreeMap::new() }));
        }
        unless_error(body, |body| {
            let (_name, _is_internal) = (body.string()?, body.byte()?);
            let partitions = list(body, |it| {
                let (_error, index, leader) = (it.short()?, it.int()?, it.int()?);
                let (replicas, in_sync) = (list(it, |it| it.int())?, list(it, |it| it.int())?);
                Some((index, Placement { leader, replicas, in_sync }))
            })?;
            Some(Ok(Layout { brokers, partitions: BTreeMap::from_iter(partitions) }))
        })
    }
}

pub struct CreateTopic<'a> {
    pub name: &'a str,
    pub partitions: i32,
    pub replicas: i16,
}

impl Message for CreateTopic<'_> {
    const NAME: &'static str = "CreateTopics";
    const KEY: i16 = 19;
    const VERSION: i16 = 3;
    type Response = ();

    fn write(&self, body: &mut Writer) {
        body.count(1).string(self.name.as_bytes()).int(self.partitions).short(self.replicas).count(0).count(0);
        let _is_no_dry_run = body.int(TIMEOUT_MS).raw(&[0]);
    }

    fn read(body: &mut Reader<'_>) -> Read<()> {
        let (_topics, _name) = (after_throttle(body)?.count()?, body.string()?);
        // An earlier try may have created it.
        only_error(body).map(|result| if result == Err(Code::TOPIC_EXISTS) { Ok(()) } else { result })
    }
}

pub struct DeleteTopic<'a>(pub &'a str);

impl Message for DeleteTopic<'_> {
    const NAME: &'static str = "DeleteTopics";
    const KEY: i16 = 20;
    const VERSION: i16 = 3;
    type Response = ();

    fn write(&self, body: &mut Writer) {
        body.count(1).string(self.0.as_bytes()).int(TIMEOUT_MS);
    }

    fn read(body: &mut Reader<'_>) -> Read<()> {
        let (_topics, _name) = (after_throttle(body)?.count()?, body.string()?);
        only_error(body)
    }
}

pub struct Produce<'a> {
    pub partition: &'a Partition,
    pub transaction: Option<&'a str>,
    pub acks: i16,
    pub batch: Vec<u8>,
}

impl Message for Produce<'_> {
    const NAME: &'static str = "Produce";
    const KEY: i16 = 0;
    const VERSION: i16 = 7;
    /// The offset of the first record.
    type Response = i64;

    fn write(&self, body: &mut Writer) {
        match self.transaction {
            Some(id) => body.string(id.as_bytes()),
            None => body.null_string(),
        };
        body.short(self.acks).int(TIMEOUT_MS);
        name_partition(body, self.partition).count(self.batch.len()).raw(&self.batch);
    }

    fn read(body: &mut Reader<'_>) -> Read<i64> {
        unless_error(in_partition(body)?, |body| body.long().map(Ok))
    }
}

/// Reads records, without waiting for new ones. A follower answers from its own copy.
pub struct Fetch<'a> {
    pub partition: &'a Partition,
    pub offset: i64,
    pub isolation: Isolation,
}

#[derive(Clone, Copy)]
pub enum Isolation {
    Uncommitted = 0,
    Committed = 1,
}

pub struct Fetched {
    pub high_watermark: i64,
    /// No transaction is open below this offset.
    pub stable_end: i64,
    pub batches: Vec<Batch>,
}

impl Message for Fetch<'_> {
    const NAME: &'static str = "Fetch";
    const KEY: i16 = 1;
    const VERSION: i16 = 11;
    type Response = Fetched;

    fn write(&self, body: &mut Writer) {
        let (consumer, no_wait, unknown) = (-1, 0, -1);
        body.int(consumer).int(no_wait).int(1).int(FETCH_BYTES);
        let _no_session = body.raw(&[self.isolation as u8]).int(0).int(-1);
        name_partition(body, self.partition).int(unknown).long(self.offset).long(unknown.into()).int(FETCH_BYTES);
        let _no_forgotten_topics_or_rack = body.count(0).string(b"");
    }

    fn read(body: &mut Reader<'_>) -> Read<Fetched> {
        unless_error(after_throttle(body)?, |body| {
            let _session = body.int()?;
            unless_error(in_partition(body)?, |body| {
                let (high_watermark, stable_end, _start) = (body.long()?, body.long()?, body.long()?);
                let aborted = list(body, |it| Some(Aborted { producer: it.long()?, first_offset: it.long()? }))?;
                let (_preferred_replica, size) = (body.int()?, body.count()?);
                let mut batches = batch::decode(body.take(size)?)?;
                batch::skip_aborted(&mut batches, aborted);
                Some(Ok(Fetched { high_watermark, stable_end, batches }))
            })
        })
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FindCoordinator {
    Group(String),
    Transaction(String),
}

impl Message for FindCoordinator {
    const NAME: &'static str = "FindCoordinator";
    const KEY: i16 = 10;
    const VERSION: i16 = 2;
    /// The host and the port of the coordinator.
    type Response = (String, u16);

    fn write(&self, body: &mut Writer) {
        match self {
            FindCoordinator::Group(key) => body.string(key.as_bytes()).raw(&[0]),
            FindCoordinator::Transaction(key) => body.string(key.as_bytes()).raw(&[1]),
        };
    }

    fn read(body: &mut Reader<'_>) -> Read<(String, u16)> {
        unless_error(after_throttle(body)?, |body| {
            let (_message, _id) = (body.string()?, body.int()?);
            Some(Ok((text(body)?, u16::try_from(body.int()?).ok()?)))
        })
    }
}

/// A commit for a group without members.
pub struct OffsetCommit<'a> {
    pub group: &'a str,
    pub partition: &'a Partition,
    pub offset: i64,
}

impl Message for OffsetCommit<'_> {
    const NAME: &'static str = "OffsetCommit";
    const KEY: i16 = 8;
    const VERSION: i16 = 5;
    type Response = ();

    fn write(&self, body: &mut Writer) {
        let _no_generation_or_member = body.string(self.group.as_bytes()).int(-1).string(b"");
        name_partition(body, self.partition).long(self.offset).string(b"");
    }

    fn read(body: &mut Reader<'_>) -> Read<()> {
        only_error(in_partition(after_throttle(body)?)?)
    }
}

/// This request fails while a transaction has an offset of that partition.
pub struct OffsetFetch<'a> {
    pub group: &'a str,
    pub partition: &'a Partition,
}

impl Message for OffsetFetch<'_> {
    const NAME: &'static str = "OffsetFetch";
    const KEY: i16 = 9;
    const VERSION: i16 = 7;
    const IS_FLEXIBLE: bool = true;
    type Response = Option<i64>;

    fn write(&self, body: &mut Writer) {
        let _requires_stable = name_partition(body.string(self.group.as_bytes()), self.partition).end().raw(&[1]);
    }

    fn read(body: &mut Reader<'_>) -> Read<Option<i64>> {
        let topics = list(after_throttle(body)?, |topic| {
            topic.string()?;
            let partitions = list(topic, |it| {
                let (_index, offset, _epoch, _metadata, code) =
                    (it.int()?, it.long()?, it.int()?, it.string()?, it.short()?);
                it.end().map(|()| (offset, Code(code)))
            });
            topic.end().and(partitions)
        })?;
        let result = unless_error(body, |_| match *topics.first()?.first()? {
            (offset, Code::NONE) => Some(Ok((offset >= 0).then_some(offset))),
            (_, code) => Some(Err(code)),
        })?;
        // Some servers say this of a group without a commit.
        Some(if result == Err(Code::UNKNOWN_GROUP) { Ok(None) } else { result })
    }
}

/// This request aborts the open transaction of an earlier producer with this ID.
pub struct InitProducerId<'a>(pub &'a str);

impl Message for InitProducerId<'_> {
    const NAME: &'static str = "InitProducerId";
    const KEY: i16 = 22;
    const VERSION: i16 = 1;
    type Response = Producer;

    fn write(&self, body: &mut Writer) {
        body.string(self.0.as_bytes()).int(TRANSACTION_TIMEOUT_MS);
    }

    fn read(body: &mut Reader<'_>) -> Read<Producer> {
        unless_error(after_throttle(body)?, |body| Some(Ok(Producer { id: body.long()?, epoch: body.short()? })))
    }
}

pub struct AddPartitionToTxn<'a> {
    pub transaction: &'a str,
    pub producer: Producer,
    pub partition: &'a Partition,
}

impl Message for AddPartitionToTxn<'_> {
    const NAME: &'static str = "AddPartitionsToTxn";
    const KEY: i16 = 24;
    const VERSION: i16 = 1;
    type Response = ();

    fn write(&self, body: &mut Writer) {
        body.string(self.transaction.as_bytes()).long(self.producer.id).short(self.producer.epoch);
        name_partition(body, self.partition);
    }

    fn read(body: &mut Reader<'_>) -> Read<()> {
        only_error(in_partition(after_throttle(body)?)?)
    }
}

pub struct EndTxn<'a> {
    pub transaction: &'a str,
    pub producer: Producer,
    pub commits: bool,
}

impl Message for EndTxn<'_> {
    const NAME: &'static str = "EndTxn";
    const KEY: i16 = 26;
    const VERSION: i16 = 1;
    type Response = ();

    fn write(&self, body: &mut Writer) {
        body.string(self.transaction.as_bytes()).long(self.producer.id).short(self.producer.epoch);
        body.raw(&[self.commits.into()]);
    }

    fn read(body: &mut Reader<'_>) -> Read<()> {
        only_error(after_throttle(body)?)
    }
}

/// Asks the broker with this ID for all its settings.
pub struct DescribeConfigs(pub i32);

impl Message for DescribeConfigs {
    const NAME: &'static str = "DescribeConfigs";
    const KEY: i16 = 32;
    const VERSION: i16 = 1;
    type Response = BTreeMap<String, String>;

    fn write(&self, body: &mut Writer) {
        let (all_keys, no_synonyms) = (-1, 0);
        body.count(1).raw(&[BROKER_RESOURCE]).string(self.0.to_string().as_bytes()).int(all_keys).raw(&[no_synonyms]);
    }

    fn read(body: &mut Reader<'_>) -> Read<Self::Response> {
        after_throttle(body)?.count()?;
        unless_error(body, |body| {
            let (_message, _resource, _name) = (body.string()?, body.byte()?, body.string()?);
            let settings = list(body, |it| {
                let (name, value, _flags, _synonyms) = (text(it)?, text(it)?, it.take(3)?, it.count()?);
                Some((name, value))
            })?;
            Some(Ok(BTreeMap::from_iter(settings)))
        })
    }
}

/// Makes the first replica of each partition its leader, if that one is in sync.
pub struct ElectLeaders;

impl Message for ElectLeaders {
    const NAME: &'static str = "ElectLeaders";
    const KEY: i16 = 43;
    const VERSION: i16 = 1;
    type Response = ();

    fn write(&self, body: &mut Writer) {
        let (preferred, all_topics) = (0, -1);
        body.raw(&[preferred]).int(all_topics).int(TIMEOUT_MS);
    }

    fn read(body: &mut Reader<'_>) -> Read<()> {
        only_error(after_throttle(body)?)
    }
}

pub struct Reassign<'a> {
    pub partition: &'a Partition,
    pub replicas: &'a [i32],
}

impl Message for Reassign<'_> {
    const NAME: &'static str = "AlterPartitionReassignments";
    const KEY: i16 = 45;
    const VERSION: i16 = 0;
    const IS_FLEXIBLE: bool = true;
    type Response = ();

    fn write(&self, body: &mut Writer) {
        name_partition(body.int(TIMEOUT_MS), self.partition).count(self.replicas.len());
        for replica in self.replicas {
            body.int(*replica);
        }
        body.end().end();
    }

    fn read(body: &mut Reader<'_>) -> Read<()> {
        unless_error(after_throttle(body)?, |body| {
            let _message = body.string()?;
            only_error(in_partition(body)?)
        })
    }
}

pub struct DescribeQuorum;

impl Message for DescribeQuorum {
    const NAME: &'static str = "DescribeQuorum";
    const KEY: i16 = 55;
    const VERSION: i16 = 0;
    const IS_FLEXIBLE: bool = true;
    /// The ID of the active controller.
    type Response = i32;

    fn write(&self, body: &mut Writer) {
        name_partition(body, &Partition::new(METADATA_TOPIC, 0)).end().end();
    }

    fn read(body: &mut Reader<'_>) -> Read<i32> {
        unless_error(body, |body| unless_error(in_partition(body)?, |body| body.int().map(Ok)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*, sample::select};

    fn reads<M: Message>(bytes: &[u8]) -> bool {
        M::read(&mut Reader { bytes, is_flexible: M::IS_FLEXIBLE }).is_some()
    }

    proptest! {
        #[test]
        fn any_response_is_read_or_refused(bytes in vec(select(&[0, 0, 0, 1, 2, 0x7f, 0xff][..]), 0..120)) {
            let readers = [reads::<Metadata>, reads::<Fetch>, reads::<OffsetFetch>, reads::<DescribeConfigs>];
            for read in readers {
                prop_assert!(!read(&bytes) || bytes.len() >= 6);
            }
        }
    }
}
