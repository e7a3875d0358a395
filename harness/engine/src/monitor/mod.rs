//! Passes the messages between the nodes to the checker of Raft while a test runs. Each is seen before the faults of its link.

mod decoder;
mod printed;
mod streams;

use crate::{
    checker::raft_messages::{
        Cluster, RaftMessages,
        decode::{Connection, EtcdReader, JsonReader, Protocol},
    },
    client::{Endpoint, HostNames},
    history::Occurrences,
    lock,
    machine::monotonic_ns,
    net::LinkTable,
    store::RunDir,
    test::{Equipment, MessageSource, RaftSettings, Test},
};
use decoder::Decoder;
use printed::Printed;
use std::{
    collections::BTreeMap,
    io,
    process::Command,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use streams::{Segment, Streams};
use tokio::sync::Notify;

/// A decoder may print nothing for a moment, because a message is incomplete, or is none of Raft.
const SILENCE_MAX: Duration = Duration::from_secs(2);

type Shared = Arc<Mutex<RaftMessages>>;

pub struct Monitor {
    checker: Shared,
    nodes: Arc<[Endpoint]>,
    printed: Option<Mutex<Printed>>,
    decoder: Option<Arc<Decoder>>,
    /// Notified after each packet or message on a link.
    pub has_seen: Arc<Notify>,
}

impl Monitor {
    /// `nodes` begins with those of the first role. None of them may run yet.
    pub fn start(
        settings: &RaftSettings,
        nodes: Arc<[Endpoint]>,
        links: &LinkTable,
        test: &Test,
        run: &RunDir,
    ) -> io::Result<Monitor> {
        let checker = RaftMessages::new(Cluster {
            nodes: nodes.iter().map(|node| node.name.clone()).collect(),
            founders: (1 << test.first_nodes().len()) - 1,
            may_change_members: test.has(Equipment::SpareNode),
            has_disk_errors: test.has(Equipment::Disks),
            is_self_reported: settings.messages.is_self_reported(),
            is_cautious: settings.messages == MessageSource::Tcp(Protocol::Whitewater),
        });
        let checker = Arc::new(Mutex::new(checker));
        let host_names = HostNames::of(test, &test.conventions());
        let find = {
            let nodes = Arc::clone(&nodes);
            move |text: &str| host_names.find(&nodes, text).and_then(|node| nodes.iter().position(|it| it == node))
        };
        let mut reader = JsonReader::new(&settings.names).with_hosts(find.clone());
        let mut monitor = Monitor {
            checker: Arc::clone(&checker),
            nodes: Arc::clone(&nodes),
            printed: None,
            decoder: None,
            has_seen: Arc::default(),
        };
        let mut streams = Streams::new(settings.port.unwrap_or_default());
        match &settings.messages {
            MessageSource::Off => {}
            MessageSource::Printed => monitor.printed = Some(Mutex::new(Printed::create(run.raft_messages(), reader)?)),
            MessageSource::Pipes => {
                // Most nodes for Maelstrom are no Rafts, and some send very much.
                let mut may_be_raft = !settings.is_guessed;
                monitor.tap(links, move |ends, body| {
                    let body = str::from_utf8(body).unwrap_or_default();
                    may_be_raft = may_be_raft || body.contains("erm\"");
                    if may_be_raft {
                        reader.read_body(body, ends, monotonic_ns(), &mut lock(&checker));
                    }
                });
            }
            &MessageSource::Tcp(protocol) => {
                let mut connections = BTreeMap::new();
                monitor.tap(links, move |ends, packet| {
                    let Some(Segment { connection, ends: opened, bytes }) = streams.add(ends, packet) else { return };
                    let connection =
                        connections.entry(connection).or_insert_with(|| Connection::new(protocol, opened, connection));
                    connection.read((ends[0], monotonic_ns()), &bytes, &mut lock(&checker), &find);
                });
            }
            source if source.is_etcd() => {
                let mut etcd = EtcdReader::default();
                monitor.tap(links, move |ends, packet| {
                    let Some(Segment { connection, ends: opened, bytes }) = streams.add(ends, packet) else { return };
                    etcd.read(connection, opened, (ends[0], monotonic_ns()), &bytes, &mut lock(&checker), &find);
                });
            }
            MessageSource::Decoder(command) => {
                let decoder = Arc::new(Decoder::start(command, &settings.folder, run, reader, checker)?);
                monitor.decoder = Some(Arc::clone(&decoder));
                monitor.tap(links, move |ends, packet| {
                    streams
                        .add(ends, packet)
                        .inspect(|it| decoder.send(ends.map(|end| &*nodes[end].name), it.ends == ends, it));
                });
            }
        }
        Ok(monitor)
    }

    fn tap(&self, links: &LinkTable, see: impl FnMut([usize; 2], &[u8]) + Send + 'static) {
        let see = Arc::new(Mutex::new(see));
        links.tap(|link| {
            let (see, ends) = (Arc::clone(&see), [&link.from, &link.to].map(|node| self.position(node)));
            let has_seen = Arc::clone(&self.has_seen);
            Box::new(move |bytes| {
                lock(&see)(ends, bytes);
                has_seen.notify_waiters();
            })
        });
    }

    pub fn position(&self, node: &str) -> usize {
        self.nodes.iter().position(|known| known.name == node).expect("a node of the cluster")
    }

    /// Tells a program where to print its messages.
    pub fn direct(&self, command: &mut Command) {
        command.envs(self.printed.iter().map(|printed| ("WHITEWATER_RAFT_MESSAGES", lock(printed).path.clone())));
    }

    /// Returns the checker with the messages so far. No message passes while it is held.
    pub fn checker(&self) -> MutexGuard<'_, RaftMessages> {
        let mut checker = lock(&self.checker);
        self.printed.iter().for_each(|printed| lock(printed).read(&mut checker));
        checker
    }

    /// Notes that a node which does not run has lost data, so that it need not keep its promises so far.
    pub(crate) fn note_data_loss(&self, node: &str) {
        self.printed.iter().for_each(|printed| lock(printed).note_data_loss(node));
        // A decoder may be behind, and need not say when a message was sent.
        let until = self.decoder.as_ref().map_or(0, |_| monotonic_ns() + SILENCE_MAX.as_nanos() as u64);
        self.checker().note_data_loss(self.position(node), until);
    }

    /// Returns how often a node has sent each kind of rare message.
    pub fn events(&self, node: &str) -> impl Iterator<Item = (&'static str, Occurrences)> + use<> {
        self.checker().events(self.position(node))
    }

    /// Returns whether the user's decoder has printed nothing for the last part of the traffic.
    pub fn has_silent_decoder(&self) -> bool {
        self.decoder.as_ref().is_some_and(|decoder| decoder.silence() > SILENCE_MAX)
    }

    /// Waits until all messages are decoded.
    ///
    /// # Errors
    /// If the user's decoder has failed.
    pub async fn finish(&self) -> Result<(), String> {
        match &self.decoder {
            Some(decoder) => decoder.finish().await,
            None => Ok(()),
        }
    }
}
