//! A client that uses no library. It finds the broker for each request, and forgets all that it has found after an error.

pub mod batch;
mod error;
pub mod message;

pub use error::{Code, Error};

use crate::servers::{Route, Server, Servers};
use batch::{Batch, Producer};
use message::{CreateTopic, Fetch, FindCoordinator, Isolation, Layout, Message, Metadata, Produce};
use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{Instant, sleep, timeout},
};
use whitewater_protocols::kafka::wire::{Reader, Writer};

pub const ALL_REPLICAS: i16 = -1;
const CLIENT_ID: &[u8] = b"whitewater";
/// A connection has one request at a time.
const CORRELATION: i32 = 1;
const RESPONSE_BYTES_MAX: u32 = 64 << 20;
/// A paused broker must not keep a request from the others for longer.
const TRY_LIMIT: Duration = Duration::from_secs(8);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    pub topic: String,
    pub index: i32,
}

impl Partition {
    pub fn new(topic: &str, index: i32) -> Partition {
        Partition { topic: topic.to_owned(), index }
    }
}

/// The receiver of a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    Any,
    Leader(Partition),
    Coordinator(FindCoordinator),
    At(SocketAddr),
}

impl Target {
    pub fn group(name: &str) -> Target {
        Target::Coordinator(FindCoordinator::Group(name.to_owned()))
    }

    pub fn transaction(id: &str) -> Target {
        Target::Coordinator(FindCoordinator::Transaction(id.to_owned()))
    }
}

pub struct Admin {
    servers: Arc<Servers>,
    route: Route,
    /// The time for which [`Admin::ask`] repeats a request.
    pub patience: Duration,
    /// The position of the server that stands for [`Target::Any`].
    home: usize,
    found: BTreeMap<Target, SocketAddr>,
    /// A connection is taken out during its request, so it is dropped with a future that is.
    idle: BTreeMap<SocketAddr, TcpStream>,
}

impl Admin {
    pub fn new(servers: &Arc<Servers>, route: Route, home: usize, patience: Duration) -> Admin {
        Admin { servers: Arc::clone(servers), route, patience, home, found: BTreeMap::new(), idle: BTreeMap::new() }
    }

    /// Repeats a request until it succeeds, or until the patience is over.
    pub async fn ask<M: Message>(&mut self, target: &Target, message: &M) -> Result<M::Response, Error> {
        let start = Instant::now();
        loop {
            match self.ask_once(target, message, TRY_LIMIT).await {
                Err(_) if start.elapsed() < self.patience => {}
                result => return result,
            }
            sleep(RETRY_PAUSE.max(start.elapsed() / 10)).await;
        }
    }

    pub async fn ask_once<M: Message>(
        &mut self,
        target: &Target,
        message: &M,
        limit: Duration,
    ) -> Result<M::Response, Error> {
        let start = Instant::now();
        let result = match timeout(limit, self.find(target)).await.unwrap_or(Err(Error::Timeout)) {
            Ok(address) => {
                let left = limit.saturating_sub(start.elapsed());
                timeout(left, self.exchange(address, message)).await.unwrap_or(Err(Error::Timeout))
            }
            Err(error) => Err(Error::NoBroker(Box::new(error))),
        };
        if result.is_err() {
            self.found.clear();
            self.home += 1;
        }
        result
    }

    async fn find(&mut self, target: &Target) -> Result<SocketAddr, Error> {
        if let Some(address) = self.found.get(target) {
            return Ok(*address);
        }
        let all = self.servers.all();
        let home = all[self.home % all.len()].address(self.route, self.servers.port);
        let (host, port) = match target {
            Target::Any => return Ok(home),
            Target::At(address) => return Ok(*address),
            Target::Coordinator(key) => self.exchange(home, key).await?,
            Target::Leader(partition) => {
                let layout = self.exchange(home, &Metadata(Some(&partition.topic))).await?;
                layout.leader(partition.index).ok_or(Error::Code(Code::NO_LEADER))?.clone()
            }
        };
        let address = self.server(&host)?.address(self.route, port);
        self.found.insert(target.clone(), address);
        Ok(address)
    }

    pub fn server(&self, host: &str) -> Result<Server, Error> {
        self.servers.find(host).ok_or_else(|| Error::UnknownHost(host.to_owned()))
    }

    async fn exchange<M: Message>(&mut self, address: SocketAddr, message: &M) -> Result<M::Response, Error> {
        let mut stream = match self.idle.remove(&address).filter(whitewater_engine::client::is_quiet) {
            Some(stream) => stream,
            None => TcpStream::connect(address).await.map_err(Error::NotConnected)?,
        };
        let mut request = Writer { bytes: Vec::new(), is_flexible: false };
        request.short(M::KEY).short(M::VERSION).int(CORRELATION).string(CLIENT_ID);
        request.is_flexible = M::IS_FLEXIBLE;
        message.write(request.end());
        stream.write_all(&request.end().frame()).await.map_err(Error::Lost)?;
        let bytes = read_frame(&mut stream).await.map_err(Error::Lost)?;
        let mut response = Reader { bytes: &bytes, is_flexible: M::IS_FLEXIBLE };
        let header = response.int().filter(|correlation| *correlation == CORRELATION).and_then(|_| response.end());
        let result = header.and_then(|()| M::read(&mut response)).ok_or(Error::Garbled(M::NAME))?;
        self.idle.insert(address, stream);
        result.map_err(Error::Code)
    }

    /// Creates a topic, and waits until the leader of each partition serves it.
    pub async fn create_topic(&mut self, name: &str, partitions: i32) -> Result<(), Error> {
        let replicas = self.servers.all().len().min(self.servers.replicas_max) as i16;
        self.ask(&Target::Any, &CreateTopic { name, partitions, replicas }).await?;
        for index in 0..partitions {
            let partition = &Partition::new(name, index);
            let request = Fetch { partition, offset: 0, isolation: Isolation::Uncommitted };
            self.ask(&Target::Leader(partition.clone()), &request).await?;
        }
        Ok(())
    }

    /// Returns the batches of a partition, up to the one with the offset before `end`, or to the last one.
    pub async fn read(
        &mut self,
        target: &Target,
        partition: &Partition,
        isolation: Isolation,
        end: i64,
    ) -> Result<Vec<Batch>, Error> {
        let (mut batches, mut offset) = (Vec::new(), 0);
        while offset < end {
            let fetched = self.ask(target, &Fetch { partition, offset, isolation }).await?;
            let before = offset;
            for batch in fetched.batches {
                if (offset + 1..).contains(&batch.end) && offset < end {
                    offset = batch.end;
                    batches.push(batch);
                }
            }
            if offset == before {
                break;
            }
        }
        Ok(batches)
    }
}

impl Layout {
    /// Returns the host and the port of the leader of a partition.
    pub fn leader(&self, index: i32) -> Option<&(String, u16)> {
        self.brokers.get(&self.partitions.get(&index)?.leader)
    }
}

impl<'a> Produce<'a> {
    pub fn plain(partition: &'a Partition, values: &[String], acks: i16) -> Produce<'a> {
        Produce { partition, transaction: None, acks, batch: batch::encode(values, None, now_ms()) }
    }

    /// `writer` is the producer, with the sequence number of the first value.
    pub fn in_transaction(
        partition: &'a Partition,
        values: &[String],
        id: &'a str,
        writer: (Producer, i32),
    ) -> Produce<'a> {
        let batch = batch::encode(values, Some(writer), now_ms());
        Produce { partition, transaction: Some(id), acks: ALL_REPLICAS, batch }
    }
}

/// A broker deletes old records by their times.
fn now_ms() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64
}

async fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let size = stream.read_u32().await?;
    if size > RESPONSE_BYTES_MAX {
        return Err(io::Error::other("the port does not speak Kafka's protocol, or needs TLS"));
    }
    let mut bytes = vec![0; size as usize];
    stream.read_exact(&mut bytes).await?;
    Ok(bytes)
}
