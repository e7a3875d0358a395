//! The connections of clients. Each one reads requests, and sends the replies in the order of the requests.

use super::{
    bulk,
    connections::Connections,
    info,
    input::{Handle, Input},
    input_limit::InputLimit,
    metrics::Metrics,
    output::{Closed, Output, OutputLimits},
    replica::Answer,
    request::{self, Request},
    resp::{Limits, RequestBuffer, Version},
    status::NodeStatus,
    topology::{Topology, text},
};
use crate::{
    kv::{Command, Operation, Query, Reply, Transaction, Work},
    raft::NodeId,
};
use bytes::Bytes;
use smallvec::{SmallVec, smallvec};
use std::{collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::{Semaphore, oneshot},
    task::yield_now,
};

/// The free space in the input buffer before each read.
const READ_BYTES: usize = 16 << 10;
/// The number of requests of a connection that may be in progress at the same time.
const PIPELINE_MAX: usize = 256;
/// The maximum size of a transaction, in requests and in bytes. It becomes a single entry of the log.
const TRANSACTION_REQUESTS_MAX: usize = 4096;
const TRANSACTION_BYTES_MAX: usize = 4 << 20;
/// The maximum number and total length of the keys that a connection may watch. They are written to the log with the
/// transaction.
const WATCHED_MAX: usize = 1024;
const WATCHED_BYTES_MAX: usize = 1 << 20;

const NOT_IN_TRANSACTION: &str = "ERR Command not allowed inside a transaction";
const TOO_MUCH_INPUT: &str =
    "ERR too many bytes of half-sent requests wait at this node, and this one is the largest; not executed";
const TRANSACTION_BROKEN: &str = "EXECABORT Transaction discarded because of previous errors.";

/// The settings and resources that all client connections share.
#[derive(Debug)]
pub struct Clients {
    pub own: NodeId,
    pub handle: Handle,
    pub connections_max: usize,
    pub connections: Connections,
    pub input: InputLimit,
    pub output: OutputLimits,
    pub metrics: Arc<Metrics>,
    /// `None` if the node was started without `--allow-faults`.
    #[cfg(feature = "fault-injection")]
    pub faults: Option<super::fault::Faults>,
}

/// Accepts clients, without end. Refuses further clients while the maximum number is connected.
pub async fn accept(listener: TcpListener, clients: Arc<Clients>) {
    let places = Arc::new(Semaphore::new(clients.connections_max));
    let (mut connections, mut refuses) = (0, false);
    loop {
        match listener.accept().await {
            Ok((mut stream, from)) => {
                let Ok(address) = stream.local_addr() else { continue };
                let Ok(place) = places.clone().try_acquire_owned() else {
                    if !std::mem::replace(&mut refuses, true) {
                        let max = clients.connections_max;
                        tracing::warn!(%from, max, "client refused, as others will be: too many are connected");
                    }
                    clients.metrics.clients_refused.add_one();
                    let _ = stream.try_write(b"-ERR max number of clients reached\r\n");
                    let _ = stream.shutdown().await;
                    continue;
                };
                refuses = false;
                connections += 1;
                clients.metrics.clients_accepted.add_one();
                clients.connections.add(connections, from, address);
                let mut connection = Connection::new(connections, address, clients.clone());
                tokio::spawn(bulk::run(async move {
                    match connection.serve(stream).await {
                        Ok(()) => {}
                        Err(Closed::Lost(error)) => tracing::debug!(%from, %error, "client connection lost"),
                        Err(error @ (Closed::NotReading { .. } | Closed::TooMuchInput { .. })) => {
                            connection.clients.metrics.clients_cut_off.add_one();
                            tracing::warn!(%from, %error, "client disconnected");
                        }
                    }
                    connection.clients.connections.remove(connection.id);
                    connection.clients.metrics.clients_gone.add_one();
                    drop(place);
                }));
            }
            Err(error) => {
                // The process is probably out of file descriptors, which is temporary.
                tracing::warn!(%error, "cannot accept a client");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
}

struct Connection {
    /// The connection's number, counted from 1 since the node started.
    id: i64,
    /// The address at which the client reached this node.
    address: SocketAddr,
    clients: Arc<Clients>,
    reads: Reads,
    /// Reads that follow each other directly, and are not started yet. One confirmation by a quorum is enough for all.
    queries: Vec<Query>,
    /// The transaction that the client has begun with `MULTI`.
    queue: Option<Queue>,
    /// The keys that the client watches, with the version of each when the watch began.
    watched: BTreeMap<Bytes, u64>,
}

/// The way in which a connection's reads are answered.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reads {
    /// The leader answers them.
    AtLeader,
    /// This node answers them after it has applied everything that was committed when the read arrived. The client
    /// requests this with `READONLY LINEARIZABLE`.
    Here,
    /// This node answers them from its present state, which may be out of date. The client requests this with
    /// `READONLY`.
    Stale,
}

/// A transaction between `MULTI` and `EXEC`.
#[derive(Default)]
struct Queue {
    operations: Vec<Operation>,
    /// The reply to each request.
    replies: Vec<Queued>,
    /// The total length of the arguments.
    bytes: usize,
    /// The memory that the arguments need beside their content, in bytes.
    overhead: usize,
    /// Whether a request was refused, so that the transaction must not be executed.
    is_broken: bool,
}

/// The reply to a request in a transaction.
enum Queued {
    Known(Reply),
    /// The result of the next operation.
    Result,
    /// The result of the next operation, which is a `SETNX`.
    SetNx,
}

/// A reply that is known already, or will arrive.
enum Pending {
    Reply(Reply),
    Answer(oneshot::Receiver<Answer>),
    /// The answer to a `SETNX`.
    SetNx(oneshot::Receiver<Answer>),
    /// The result of the next one of [`Connection::queries`].
    Read,
    /// The answer to a transaction, and the replies in it that are known already.
    Transaction(oneshot::Receiver<Answer>, Vec<Queued>),
}

impl Connection {
    fn new(id: i64, address: SocketAddr, clients: Arc<Clients>) -> Connection {
        let (queries, watched) = (Vec::new(), BTreeMap::new());
        Connection { id, address, clients, reads: Reads::AtLeader, queries, queue: None, watched }
    }

    /// Serves the client until it disconnects, sends `QUIT` or violates the protocol.
    async fn serve(&mut self, mut stream: TcpStream) -> Result<(), Closed> {
        stream.set_nodelay(true)?;
        let (mut reader, writer) = stream.split();
        let mut input = RequestBuffer::new(Limits::default());
        let mut output = Output::new(writer, self.clients.output);
        let mut pending: Vec<Pending> = Vec::new();
        loop {
            let mut is_over = false;
            // Start all requests that have arrived. Then send their replies together, in order.
            loop {
                let next = input.next();
                if next.as_ref().is_ok_and(|request| request.as_deref().is_some_and(is_heavy)) {
                    bulk::enter().await;
                }
                match next {
                    Ok(Some(arguments)) => match request::parse(&arguments) {
                        Ok(Request::Quit) => {
                            pending.push(Pending::Reply(Reply::Ok));
                            is_over = true;
                        }
                        Ok(request) if self.is_queued(&request) => {
                            pending.push(Pending::Reply(self.enqueue(request, &arguments)));
                        }
                        Ok(request) => self.start(request, &mut pending, &mut output).await?,
                        Err(refusal) => {
                            self.queue.iter_mut().for_each(|queue| queue.is_broken = true);
                            pending.push(Pending::Reply(Reply::Error(refusal)));
                        }
                    },
                    Ok(None) => break,
                    Err(error) => {
                        pending.push(Pending::Reply(Reply::Error(error.to_string())));
                        is_over = true;
                    }
                }
                if is_over || pending.len() >= PIPELINE_MAX {
                    break;
                }
            }
            let was_full = pending.len() >= PIPELINE_MAX;
            self.finish(&mut pending, &mut output).await?;
            if is_over {
                return output.end().await;
            }
            output.send()?;
            if was_full {
                yield_now().await;
                continue;
            }
            self.choose_thread(&mut input, &output).await;
            // Reserve room for many requests. A buffer that grows by a few bytes at a time needs several reads for one
            // request.
            input.bytes_mut().reserve(READ_BYTES);
            let bytes = input.unfinished_bytes();
            let mut unfinished = self.clients.input.count(self.id, bytes);
            let read = loop {
                tokio::select! {
                    () = unfinished.refused() => {
                        drop(input);
                        output.add(Reply::Error(TOO_MUCH_INPUT.to_owned())).await?;
                        output.end().await?;
                        return Err(Closed::TooMuchInput { bytes });
                    }
                    read = reader.read_buf(input.bytes_mut()) => break read?,
                    sent = output.send_some(), if !output.is_empty() => sent?,
                }
            };
            if read == 0 {
                // The client has closed its sending side, but may still read replies.
                return output.end().await;
            }
            if read >= READ_BYTES {
                // The next read will probably not have to wait, and so not let other tasks run.
                yield_now().await;
            }
        }
    }

    /// Moves to a bulk thread if the connection holds much data, and back when it holds none.
    async fn choose_thread(&self, input: &mut RequestBuffer, output: &Output<'_>) {
        let bytes = input.unfinished_bytes() + self.queue.as_ref().map_or(0, |queue| queue.bytes + queue.overhead);
        if bytes >= bulk::BYTES {
            bulk::enter().await;
        } else if bytes == 0 && output.is_empty() && bulk::is_entered() {
            // A large buffer would allow large reads.
            *input = RequestBuffer::new(Limits::default());
            bulk::leave().await;
        }
    }

    /// Starts a request, and adds its reply to `pending`.
    async fn start(
        &mut self,
        request: Request,
        pending: &mut Vec<Pending>,
        output: &mut Output<'_>,
    ) -> Result<(), Closed> {
        // The requests of a connection take effect in order: a read must see the earlier writes of the connection, and
        // must not see the later ones. At most one of the reads that are started together has a long result.
        let follows_read = !self.queries.is_empty();
        let must_wait = match &request {
            Request::Read(query) if query.is_short() => !follows_read,
            Request::Read(_) | Request::Watch(_) => true,
            _ => follows_read,
        };
        if must_wait && !pending.is_empty() {
            self.finish(pending, output).await?;
        }
        let next = match request {
            Request::Write(change) => Pending::Answer(self.clients.handle.write(change.into()).await),
            Request::SetNx(change) => Pending::SetNx(self.clients.handle.write(change.into()).await),
            Request::Read(query) => {
                self.queries.push(query);
                Pending::Read
            }
            Request::Watch(keys) => Pending::Reply(self.watch(keys).await),
            Request::Exec => self.execute(Command::Work).await,
            Request::OpenSession => Pending::Answer(self.clients.handle.write(Command::OpenSession).await),
            Request::CloseSession(session) => {
                let command = Command::CloseSession { session };
                Pending::Answer(self.clients.handle.write(command).await)
            }
            Request::InSession { session, sequence, request } => {
                let numbered = |work| Command::InSession { session, sequence, work };
                match *request {
                    Request::Write(change) => {
                        let command = numbered(Work::Change(change));
                        Pending::Answer(self.clients.handle.write(command).await)
                    }
                    // The only other request with a sequence number is `EXEC`.
                    _ => self.execute(numbered).await,
                }
            }
            Request::RaftTransfer(target) => {
                Pending::Answer(self.clients.handle.ask(|answer| Input::Transfer(target, answer)).await)
            }
            Request::RaftChange(wish) => {
                Pending::Answer(self.clients.handle.ask(|answer| Input::Change(wish, answer)).await)
            }
            Request::RaftConfig => Pending::Reply(self.show(|status, _| info::raft_config(status)).await),
            Request::RaftStatus => Pending::Reply(
                self.show(|status, _| info::raft_status(self.clients.own, status, &self.clients.metrics)).await,
            ),
            Request::Topology(question) => Pending::Reply(self.show(|_, topology| topology.answer(question)).await),
            #[cfg(feature = "fault-injection")]
            Request::Fault(fault) => Pending::Reply(super::fault::inject(self.clients.faults.as_ref(), &fault)),
            Request::Info(sections) => {
                let metrics = &self.clients.metrics;
                let show =
                    |status: &_, topology: &_| info::info(&sections, self.clients.own, status, topology, metrics);
                Pending::Reply(self.show(show).await)
            }
            Request::Hello { version, name } => return self.hello(version, name, pending, output).await,
            Request::Reset => {
                // Earlier requests are answered in the version that was in force when they arrived.
                self.finish(pending, output).await?;
                output.set_version(Version::default());
                self.reset();
                Pending::Reply(Reply::Simple("RESET".to_owned()))
            }
            other => Pending::Reply(self.reply_to_connection_command(other)),
        };
        pending.push(next);
        Ok(())
    }

    /// Returns whether a request must wait for `EXEC`.
    fn is_queued(&self, request: &Request) -> bool {
        use Request::{Discard, Exec, InSession, Multi, Reset, Watch};
        let is_immediate = match request {
            Multi | Exec | Discard | Watch(_) | Reset => true,
            InSession { request, .. } => **request == Exec,
            _ => false,
        };
        self.queue.is_some() && !is_immediate
    }

    /// Adds a request to the transaction, and returns the reply to it.
    fn enqueue(&mut self, request: Request, arguments: &[Bytes]) -> Reply {
        let (operation, reply) = match request {
            Request::Write(change) => (Some(Operation::Change(change)), Queued::Result),
            Request::SetNx(change) => (Some(Operation::Change(change)), Queued::SetNx),
            // A transaction delays all other clients, and these take too long.
            Request::Read(Query::Keys { .. } | Query::Scan(_)) => {
                return self.break_transaction(NOT_IN_TRANSACTION.to_owned());
            }
            Request::Read(query) => (Some(Operation::Query(query)), Queued::Result),
            // `EXEC` ends all watches in any case.
            Request::Unwatch => (None, Queued::Known(Reply::Ok)),
            Request::Constant(reply) => (None, Queued::Known(reply)),
            _ => return self.break_transaction(NOT_IN_TRANSACTION.to_owned()),
        };
        let Some(queue) = &mut self.queue else { return Reply::Error(NOT_IN_TRANSACTION.to_owned()) };
        queue.bytes += arguments.iter().map(Bytes::len).sum::<usize>();
        queue.overhead += size_of_val(arguments);
        if queue.replies.len() == TRANSACTION_REQUESTS_MAX || queue.bytes > TRANSACTION_BYTES_MAX {
            return self.break_transaction(format!(
                "ERR the transaction has more than {TRANSACTION_REQUESTS_MAX} requests or {TRANSACTION_BYTES_MAX} bytes"
            ));
        }
        // A transaction that will not be executed need not be kept.
        if !queue.is_broken {
            queue.operations.extend(operation);
            queue.replies.push(reply);
        }
        Reply::Simple("QUEUED".to_owned())
    }

    fn break_transaction(&mut self, refusal: String) -> Reply {
        self.queue = Some(Queue { is_broken: true, ..Queue::default() });
        Reply::Error(refusal)
    }

    /// Sends the transaction to the driver as a single command.
    async fn execute(&mut self, command: impl FnOnce(Work) -> Command) -> Pending {
        let Some(queue) = self.queue.take() else {
            return Pending::Reply(Reply::Error("ERR EXEC without MULTI".to_owned()));
        };
        let watched = std::mem::take(&mut self.watched);
        if queue.is_broken {
            return Pending::Reply(Reply::Error(TRANSACTION_BROKEN.to_owned()));
        }
        if watched.is_empty() && queue.operations.is_empty() {
            return Pending::Reply(merge(Reply::Array(vec![]), queue.replies));
        }
        let transaction = Transaction { watched: watched.into_iter().collect(), operations: queue.operations };
        let command = command(Work::Transaction(transaction));
        let answer = self.clients.handle.write(command).await;
        Pending::Transaction(answer, queue.replies)
    }

    /// Stores the present versions of the keys. The leader always reads them, even if the client accepts stale reads.
    async fn watch(&mut self, mut keys: Vec<Bytes>) -> Reply {
        if self.queue.is_some() {
            return Reply::Error("ERR WATCH inside MULTI is not allowed".to_owned());
        }
        // A key that is watched already keeps the version that was stored first.
        keys.retain(|key| !self.watched.contains_key(key));
        let bytes: usize = self.watched.keys().chain(&keys).map(Bytes::len).sum();
        if self.watched.len() + keys.len() > WATCHED_MAX || bytes > WATCHED_BYTES_MAX {
            return Reply::Error(format!(
                "ERR more than {WATCHED_MAX} keys or {WATCHED_BYTES_MAX} bytes of keys would be watched; not executed"
            ));
        }
        let query = Query::Versions { keys: keys.clone() };
        let reply = reply(self.clients.handle.ask(|answer| Input::Read(query, answer)).await.await);
        let Reply::Array(versions) = reply else { return reply };
        for (key, version) in keys.into_iter().zip(versions) {
            if let Reply::Integer(version) = version {
                // Copy the key, because it is a part of the input buffer, which should not stay in memory for it.
                self.watched.insert(Bytes::copy_from_slice(&key), version.unsigned_abs());
            }
        }
        Reply::Ok
    }

    /// Replies to a request that concerns only this connection.
    fn reply_to_connection_command(&mut self, request: Request) -> Reply {
        match request {
            Request::Constant(reply) => reply,
            Request::ClientSetName(name) => {
                self.clients.connections.rename(self.id, &name);
                Reply::Ok
            }
            Request::ClientGetName => match self.clients.connections.name(self.id) {
                name if name.is_empty() => Reply::Nil,
                name => Reply::Bulk(name),
            },
            Request::ClientId => Reply::Integer(self.id),
            Request::ClientInfo => text(self.clients.connections.describe(Some(self.id))),
            Request::ClientList => text(self.clients.connections.describe(None)),
            Request::ReadOnly { is_linearizable } => {
                self.reads = if is_linearizable { Reads::Here } else { Reads::Stale };
                Reply::Ok
            }
            Request::ReadWrite => {
                self.reads = Reads::AtLeader;
                Reply::Ok
            }
            Request::Multi if self.queue.is_some() => Reply::Error("ERR MULTI calls can not be nested".to_owned()),
            Request::Multi => {
                self.queue = Some(Queue::default());
                Reply::Ok
            }
            Request::Discard if self.queue.is_none() => Reply::Error("ERR DISCARD without MULTI".to_owned()),
            Request::Discard | Request::Unwatch => {
                self.queue = None;
                self.watched.clear();
                Reply::Ok
            }
            // The other requests need no action, or were handled before.
            _ => Reply::Ok,
        }
    }

    /// Returns the connection to the state that it had at first, except for the version of the protocol.
    fn reset(&mut self) {
        self.clients.connections.rename(self.id, b"");
        self.reads = Reads::AtLeader;
        self.queue = None;
        self.watched.clear();
    }

    /// Replies to `HELLO`. The new version of the protocol begins with this reply.
    async fn hello(
        &mut self,
        version: Option<Version>,
        name: Option<Bytes>,
        pending: &mut Vec<Pending>,
        output: &mut Output<'_>,
    ) -> Result<(), Closed> {
        // Earlier requests are answered in the version that was in force when they arrived.
        self.finish(pending, output).await?;
        let Some(status) = self.status().await else { return output.add(ending()).await };
        self.clients.metrics.count_request(&Reply::Ok);
        if let Some(name) = name {
            self.clients.connections.rename(self.id, &name);
        }
        output.set_version(version.unwrap_or(output.version()));
        let bulk = |text: &'static str| Reply::Bulk(Bytes::from_static(text.as_bytes()));
        let fields = [
            ("server", bulk("whitewater")),
            ("version", bulk(env!("CARGO_PKG_VERSION"))),
            ("proto", Reply::Integer(output.version().number())),
            ("id", Reply::Integer(self.id)),
            ("mode", bulk("cluster")),
            ("role", bulk(if status.raft.leader == Some(self.clients.own) { "master" } else { "replica" })),
            ("modules", Reply::Array(Vec::new())),
        ];
        output.add_map(&fields).await
    }

    /// Returns the status of the node, or `None` if the node is stopping.
    async fn status(&self) -> Option<NodeStatus> {
        self.clients.handle.ask(Input::Status).await.await.ok()
    }

    fn topology(&self, status: &NodeStatus) -> Topology {
        Topology::new(self.clients.own, self.address, &status.raft, status.applied, &status.others)
    }

    async fn show(&self, show: impl FnOnce(&NodeStatus, &Topology) -> Reply) -> Reply {
        match self.status().await {
            Some(status) => show(&status, &self.topology(&status)),
            None => ending(),
        }
    }

    /// Waits for all pending replies, and adds them to the output.
    async fn finish(&mut self, pending: &mut Vec<Pending>, output: &mut Output<'_>) -> Result<(), Closed> {
        let mut results = self.read().await.into_iter();
        for next in pending.drain(..) {
            let reply = match next {
                Pending::Reply(reply) => reply,
                Pending::Read => results.next().unwrap_or_else(ending),
                Pending::Answer(answer) => reply(answer.await),
                Pending::SetNx(answer) => as_flag(reply(answer.await)),
                Pending::Transaction(answer, replies) => merge(reply(answer.await), replies),
            };
            self.clients.metrics.count_request(&reply);
            output.add(reply).await?;
        }
        Ok(())
    }

    /// Carries out the reads that wait, and returns the reply to each.
    async fn read(&mut self) -> SmallVec<[Reply; 1]> {
        let count = self.queries.len();
        let query = match count {
            0 => return SmallVec::new(),
            1 => self.queries.remove(0),
            _ => Query::Several(std::mem::take(&mut self.queries)),
        };
        let input = match self.reads {
            Reads::AtLeader => Input::Read,
            Reads::Here => Input::ReadHere,
            Reads::Stale => Input::StaleRead,
        };
        let answer = self.clients.handle.ask(|answer| input(query, answer)).await.await;
        match reply(answer) {
            reply if count == 1 => [reply].into(),
            Reply::Array(replies) => replies.into(),
            refusal => smallvec![refusal; count],
        }
    }
}

fn reply(answer: Result<Answer, oneshot::error::RecvError>) -> Reply {
    let Ok(answer) = answer else { return ending() };
    match answer {
        Answer::Reply(reply) => reply,
        // This is the format of Redis Cluster. The leader has all slots, so the slot does not matter, and is always
        // 0.
        Answer::NotLeader(Some(address)) => Reply::Error(format!("MOVED 0 {address}")),
        Answer::NotLeader(None) => Reply::Error("CLUSTERDOWN no leader is known; not executed".to_owned()),
        Answer::NotFounded(missing) => {
            Reply::Error(format!("CLUSTERDOWN the cluster is not founded yet: waiting for {missing}; not executed"))
        }
        Answer::TooLong => {
            Reply::Error("ERR the command is longer than an entry of the log may be; not executed".to_owned())
        }
        Answer::Full => Reply::Error("ERR no space is left on this node's disk; not executed".to_owned()),
        Answer::Busy => Reply::Error("ERR too many writes are waiting to be committed; not executed".to_owned()),
        Answer::Unknown => {
            Reply::Error("UNKNOWN the leadership was lost before the outcome was known; it may take effect".to_owned())
        }
    }
}

/// Returns whether a request has many arguments, or may ask for a table that takes long to make.
fn is_heavy(arguments: &[Bytes]) -> bool {
    let is = |position: usize, name: &[u8]| arguments.get(position).is_some_and(|word| word.eq_ignore_ascii_case(name));
    size_of_val(arguments) >= bulk::BYTES || is(0, b"COMMAND") || is(0, b"CLIENT") && is(1, b"LIST")
}

/// Combines the replies of the state machine with those that were known before, in the order of the requests.
fn merge(reply: Reply, replies: Vec<Queued>) -> Reply {
    let Reply::Array(results) = reply else { return reply };
    let mut results = results.into_iter();
    let place = |reply| match reply {
        Queued::Known(reply) => Some(reply),
        Queued::Result => results.next(),
        Queued::SetNx => results.next().map(as_flag),
    };
    Reply::Array(replies.into_iter().filter_map(place).collect())
}

/// Returns the reply to `SETNX` for the reply to a `SET` with `NX`.
fn as_flag(reply: Reply) -> Reply {
    match reply {
        Reply::Ok => Reply::Integer(1),
        Reply::Nil => Reply::Integer(0),
        reply => reply,
    }
}

/// Returns the reply for requests whose answer is lost because the driver has ended. They may be in the log already.
fn ending() -> Reply {
    Reply::Error("UNKNOWN the node is stopping".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::Store;
    use std::sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    };
    use tokio::sync::mpsc;

    /// The time after which the node answers a read. A real one confirms before that it is still the leader.
    const CONFIRMATION: Duration = Duration::from_millis(5);

    /// A node that executes writes at once, and answers reads with a delay.
    struct Node {
        address: SocketAddr,
        confirmations: Arc<AtomicUsize>,
    }

    const OUTPUT: OutputLimits = OutputLimits { bytes_max: 64 << 20, patience: Duration::from_secs(60) };

    impl Node {
        async fn start() -> Node {
            Node::start_with(16, OUTPUT).await
        }

        async fn start_with(connections_max: usize, output: OutputLimits) -> Node {
            let (inputs, mut inbox) = mpsc::channel(16);
            let confirmations = Arc::new(AtomicUsize::new(0));
            let counter = confirmations.clone();
            tokio::spawn(async move {
                let store = Arc::new(Mutex::new(Store::new()));
                while let Some(input) = inbox.recv().await {
                    match input {
                        Input::Write(command, client) => {
                            let command: Command = Command::decode(&command.bytes).unwrap();
                            let _ = client.send(Answer::Reply(store.lock().unwrap().apply(&command)));
                        }
                        Input::Read(query, client) => {
                            counter.fetch_add(1, Ordering::Relaxed);
                            let store = store.clone();
                            tokio::spawn(async move {
                                tokio::time::sleep(CONFIRMATION).await;
                                let _ = client.send(Answer::Reply(store.lock().unwrap().query(&query)));
                            });
                        }
                        other => panic!("{other:?}"),
                    }
                }
            });
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            let (handle, metrics) = (Handle::new(inputs), Arc::default());
            let clients = Clients {
                own: NodeId(1),
                handle,
                connections_max,
                connections: Connections::default(),
                input: InputLimit::new(1 << 20),
                output,
                metrics,
                #[cfg(feature = "fault-injection")]
                faults: None,
            };
            tokio::spawn(accept(listener, Arc::new(clients)));
            Node { address, confirmations }
        }

        async fn connect(&self) -> Client {
            Client(TcpStream::connect(self.address).await.unwrap())
        }
    }

    struct Client(TcpStream);

    impl Client {
        /// Sends requests, which `; ` separates, and compares the replies. In `expected`, a space stands for the end of
        /// a line, and `_` for a space.
        async fn says(&mut self, lines: &str, expected: &str) {
            self.0.write_all(lines.replace("; ", "\r\n").as_bytes()).await.unwrap();
            self.0.write_all(b"\r\n").await.unwrap();
            let expected = format!("{}\r\n", expected.replace(' ', "\r\n").replace('_', " "));
            let mut reply = vec![0; expected.len()];
            let read = tokio::time::timeout(Duration::from_secs(10), self.0.read_exact(&mut reply)).await;
            let reply = String::from_utf8_lossy(&reply).into_owned();
            assert!(read.is_ok_and(|read| read.is_ok()) && reply == expected, "{lines}: {reply:?}, not {expected:?}");
        }
    }

    #[tokio::test]
    async fn requests_of_a_connection_happen_in_their_order() {
        let mut client = Node::start().await.connect().await;
        client.says("get k; set k 1; get k; incr k; ping; get k", "$-1 +OK $1 1 :2 +PONG $1 2").await;
        client.says("get k; raft session new; get k; multi; incr k; exec", "$1 2 :3 $1 2 +OK +QUEUED *1 :3").await;
    }

    #[tokio::test]
    async fn reads_of_a_pipeline_are_confirmed_together() {
        let node = Node::start().await;
        let mut client = node.connect().await;
        client.says("set k 1", "+OK").await;
        let reads = 200;
        client.says(&vec!["get k"; reads].join("; "), &vec!["$1 1"; reads].join(" ")).await;
        let confirmations = node.confirmations.load(Ordering::Relaxed);
        assert!(confirmations < reads / 10, "{confirmations}");
        client
            .says(
                "get k; lrange l 0 1; get; type k; set k 2; get k",
                "$1 1 *0 -ERR_wrong_number_of_arguments_for_'get'_command +string +OK $1 2",
            )
            .await;
    }

    #[tokio::test]
    async fn transaction_replies_to_each_request_in_its_place() {
        let mut client = Node::start().await.connect().await;
        client
            .says("multi; set k 1; ping; incr k; select 0; get k", "+OK +QUEUED +QUEUED +QUEUED +QUEUED +QUEUED")
            .await;
        client.says("exec", "*5 +OK +PONG :2 +OK $1 2").await;
        client.says("exec", "-ERR_EXEC_without_MULTI").await;
        client.says("multi; ping; exec; multi; exec", "+OK +QUEUED *1 +PONG +OK *0").await;
        client.says("multi; set k 9; discard; get k; discard", "+OK +QUEUED +OK $1 2 -ERR_DISCARD_without_MULTI").await;
    }

    #[tokio::test]
    async fn large_requests_and_replies_keep_their_order_among_small_ones() {
        let mut client = Node::start().await.connect().await;
        let (part, keys) = ("x".repeat(50_000), vec!["k"; 3000].join(" "));
        let value = format!("$100000 {part}{part}");
        for _ in 0..3 {
            let transaction = format!("multi; set k {part}; append k {part}; exec; strlen k");
            client.says(&transaction, "+OK +QUEUED +QUEUED *2 +OK :100000 :100000").await;
            client.says("get k; ping; get k", &format!("{value} +PONG {value}")).await;
            client.says(&format!("exists {keys}; del k; exists {keys}"), ":3000 :1 :0").await;
        }
    }

    #[tokio::test]
    async fn setnx_replies_with_a_number() {
        let mut client = Node::start().await.connect().await;
        client.says("setnx k v; setnx k w; get k", ":1 :0 $1 v").await;
        client.says("multi; setnx k w; setnx l w; ping; exec", "+OK +QUEUED +QUEUED +QUEUED *3 :0 :1 +PONG").await;
    }

    #[tokio::test]
    async fn reset_connection_is_like_a_new_one() {
        let mut client = Node::start().await.connect().await;
        client.says("client setname me; client getname; watch k; multi; set k 1", "+OK $2 me +OK +OK +QUEUED").await;
        client.says("reset; client getname; get k; exec", "+RESET $-1 $-1 -ERR_EXEC_without_MULTI").await;
    }

    #[tokio::test]
    async fn clients_are_listed_by_name() {
        let node = Node::start().await;
        let (mut one, mut other) = (node.connect().await, node.connect().await);
        one.says("client setname one", "+OK").await;
        other.says("client setname other", "+OK").await;
        let lines = async |client: &mut Client, request: &[u8]| {
            client.0.write_all(request).await.unwrap();
            let mut reply = vec![0; 4096];
            let length = client.0.read(&mut reply).await.unwrap();
            String::from_utf8(reply[..length].to_vec()).unwrap()
        };
        let list = lines(&mut one, b"client list\r\n").await;
        assert!(list.contains("id=1 addr=127.0.0.1:") && list.contains(" name=other age="), "{list}");
        let info = lines(&mut other, b"client info\r\n").await;
        assert!(info.contains("id=2 ") && !info.contains("id=1 "), "{info}");
        drop(other);
        while lines(&mut one, b"client list\r\n").await.contains("name=other") {}
    }

    #[tokio::test]
    async fn refused_request_breaks_the_transaction() {
        let mut client = Node::start().await.connect().await;
        let aborted = "-EXECABORT_Transaction_discarded_because_of_previous_errors.";
        let arity = "-ERR_wrong_number_of_arguments_for_'get'_command";
        client
            .says("multi; set k 1; get; set k 2; exec; get k", &format!("+OK +QUEUED {arity} +QUEUED {aborted} $-1"))
            .await;
        let refused = "-ERR_Command_not_allowed_inside_a_transaction";
        client.says("multi; set k 1; raft status; exec; get k", &format!("+OK +QUEUED {refused} {aborted} $-1")).await;
        let [nested, watch] = ["-ERR_MULTI_calls_can_not_be_nested", "-ERR_WATCH_inside_MULTI_is_not_allowed"];
        client.says("multi; multi; watch k; set k 1; exec", &format!("+OK {nested} {watch} +QUEUED *1 +OK")).await;
        client
            .says(
                "watch w; multi; set w 1; get; exec; multi; get w; exec",
                &format!("+OK +OK +QUEUED {arity} {aborted} +OK +QUEUED *1 $-1"),
            )
            .await;
    }

    #[tokio::test]
    async fn watched_key_that_changed_stops_the_transaction() {
        let node = Node::start().await;
        let (mut one, mut other) = (node.connect().await, node.connect().await);
        one.says("watch k l; get k; multi; set k mine", "+OK $-1 +OK +QUEUED").await;
        other.says("set l 1; del l", "+OK :1").await;
        one.says("exec; get k", "*-1 $-1").await;
        one.says("multi; set k mine; exec", "+OK +QUEUED *1 +OK").await;
        one.says("watch k; set k again; watch k; multi; get k; exec", "+OK +OK +OK +OK +QUEUED *-1").await;
        one.says("watch k; set k third; unwatch; multi; get k; exec", "+OK +OK +OK +OK +QUEUED *1 $5 third").await;
        one.says("watch k; multi; discard; set k v; multi; get k; exec", "+OK +OK +OK +OK +OK +QUEUED *1 $1 v").await;
        one.says("watch k; multi; ping; exec", "+OK +OK +QUEUED *1 +PONG").await;
        one.says("watch k; set k 1; multi; ping; exec", "+OK +OK +OK +QUEUED *-1").await;
    }

    #[tokio::test]
    async fn request_in_a_session_is_executed_once() {
        let node = Node::start().await;
        let mut client = node.connect().await;
        client.says("raft session new", ":1").await;
        client.says("raft session 1 1 incr k; raft session 1 1 incr k; raft session 1 2 incr k", ":1 :1 :2").await;
        client.says("multi; incr k; ping; raft session 1 3 exec", "+OK +QUEUED +QUEUED *2 :3 +PONG").await;
        let mut again = node.connect().await;
        again.says("multi; incr k; ping; raft session 1 3 exec; get k", "+OK +QUEUED +QUEUED *2 :3 +PONG $1 3").await;
        let expired = "-SESSIONEXPIRED_session_9_is_unknown_or_has_expired;_not_executed_now";
        again.says("raft session 9 1 incr k; get k", &format!("{expired} $1 3")).await;
        let refused = "-ERR_Command_not_allowed_inside_a_transaction";
        again.says("multi; raft session 1 4 incr k; discard; get k", &format!("+OK {refused} +OK $1 3")).await;
        again.says("raft session 1 4 exec", "-ERR_EXEC_without_MULTI").await;
        again.says("raft session close 1; raft session close 1", ":1 :0").await;
        let expired = expired.replace('9', "1");
        client.says("raft session 1 3 incr k; get k", &format!("{expired} $1 3")).await;
    }

    #[tokio::test]
    async fn transaction_has_a_limit() {
        let mut client = Node::start().await.connect().await;
        client.says("multi", "+OK").await;
        let (requests, replies) = (vec!["ping"; TRANSACTION_REQUESTS_MAX], vec!["+QUEUED"; TRANSACTION_REQUESTS_MAX]);
        client.says(&requests.join("; "), &replies.join(" ")).await;
        let refused = format!(
            "-ERR_the_transaction_has_more_than_{TRANSACTION_REQUESTS_MAX}_requests_or_{TRANSACTION_BYTES_MAX}_bytes"
        );
        client
            .says("ping; exec", &format!("{refused} {}", TRANSACTION_BROKEN.replace(' ', "_").replace("EXEC", "-EXEC")))
            .await;
    }

    #[tokio::test]
    async fn client_too_many_is_told_so_and_another_may_come_when_one_goes() {
        let node = Node::start_with(2, OUTPUT).await;
        let (mut one, mut other) = (node.connect().await, node.connect().await);
        one.says("ping", "+PONG").await;
        other.says("ping", "+PONG").await;
        let mut refusal = String::new();
        node.connect().await.0.read_to_string(&mut refusal).await.unwrap();
        assert_eq!(refusal, "-ERR max number of clients reached\r\n");
        one.says("ping", "+PONG").await;
        drop(one);
        // The node notices the end of a connection with a delay.
        loop {
            let mut third = node.connect().await.0;
            let mut mark = [0];
            if third.write_all(b"ping\r\n").await.is_ok() && third.read_exact(&mut mark).await.is_ok() && mark == *b"+"
            {
                break;
            }
        }
        other.says("ping", "+PONG").await;
    }

    /// Returns requests with long replies.
    fn echoes(count: usize) -> Vec<u8> {
        let word = vec![b'x'; 64 << 10];
        [format!("*2\r\n$4\r\necho\r\n${}\r\n", word.len()).as_bytes(), &word, b"\r\n"].concat().repeat(count)
    }

    #[tokio::test]
    async fn client_may_send_a_long_pipeline_before_it_reads() {
        let mut client = Node::start().await.connect().await.0;
        // This is much more than the operating system buffers for both sides.
        let requests = echoes(512);
        let mut replies = vec![0; 512 * (8 + (64 << 10) + 2)];
        let talk = async {
            client.write_all(&requests).await.unwrap();
            client.read_exact(&mut replies).await.unwrap();
        };
        tokio::time::timeout(Duration::from_secs(60), talk).await.expect("neither side waits for the other");
    }

    #[tokio::test]
    async fn client_that_never_reads_is_disconnected() {
        let output = OutputLimits { bytes_max: 1 << 20, patience: Duration::from_millis(50) };
        let mut client = Node::start_with(16, output).await.connect().await.0;
        let requests = echoes(16);
        let cut_off = async { while client.write_all(&requests).await.is_ok() {} };
        tokio::time::timeout(Duration::from_secs(60), cut_off).await.expect("the connection ends");
    }

    #[tokio::test]
    async fn largest_half_sent_request_is_refused_when_there_are_too_many() {
        let node = Node::start().await;
        let (mut one, mut other) = (node.connect().await, node.connect().await);
        let begin = |bytes: usize| format!("*2\r\n$4\r\necho\r\n$800000\r\n{}", "x".repeat(bytes));
        one.0.write_all(begin(700_000).as_bytes()).await.unwrap();
        other.0.write_all(begin(400_000).as_bytes()).await.unwrap();
        let mut refusal = vec![0; TOO_MUCH_INPUT.len() + 1];
        one.0.read_exact(&mut refusal).await.unwrap();
        assert_eq!(String::from_utf8_lossy(&refusal), format!("-{TOO_MUCH_INPUT}"));
        other.0.write_all("x".repeat(400_000).as_bytes()).await.unwrap();
        other.says("", &format!("$800000 {}", "x".repeat(800_000))).await;
    }

    #[tokio::test]
    async fn watched_keys_have_a_limit() {
        let mut client = Node::start().await.connect().await;
        let key = |letter: &str| letter.repeat(WATCHED_BYTES_MAX / 2);
        let watch = |letter| format!("*2\r\n$5\r\nwatch\r\n${}\r\n{}", WATCHED_BYTES_MAX / 2, key(letter));
        client.says(&watch("a"), "+OK").await;
        client.says(&watch("b"), "+OK").await;
        // Keys that are watched already do not count again.
        client.says(&watch("a"), "+OK").await;
        let refused = format!(
            "-ERR_more_than_{WATCHED_MAX}_keys_or_{WATCHED_BYTES_MAX}_bytes_of_keys_would_be_watched;_not_executed"
        );
        client.says("watch c", &refused).await;
        client.says("unwatch; watch c; multi; exec", "+OK +OK +OK *0").await;
    }
}
