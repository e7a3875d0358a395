//! The process around the consensus core: its disk, its network and its clock.
//!
//! ```text
//! clients ──RESP──▶ client ──Input──▶ driver ──Effect──▶ trace, disk thread, senders, clients
//! peers ──frames──▶ transport ─────────▲  ▲
//! disk thread ──a write is durable────────┤
//! snapshot threads ──taken or received────┘
//! ```
//!
//! All decisions are made by the replica, which contains the core, the state machine and the waiting clients, and has no
//! I/O (`replica/mod.rs`). The driver passes each input to the replica, and carries out the resulting effects in their
//! order. Other threads write the log and the files of snapshots, so that a slow disk delays only the work that depends
//! on it. `stable.rs` describes when the driver writes to the log itself.
//!
//! A founder with a new data directory waits before the driver starts, until the other founders know it: see
//! `founding.rs`.

mod address;
mod arguments;
mod bulk;
mod byte_size;
mod client;
mod clock;
mod command_table;
mod connections;
#[cfg(feature = "fault-injection")]
mod distortion;
mod driver;
#[cfg(feature = "fault-injection")]
mod fault;
mod founding;
mod identity;
mod info;
mod inline;
mod input;
mod input_limit;
mod introductions;
mod logging;
mod membership;
mod metrics;
mod metrics_http;
mod mistakes;
mod open_files;
mod output;
mod peers;
mod promise;
mod replica;
pub mod request;
pub mod resp;
mod snapshot;
mod stable;
mod status;
mod ticker;
mod topology;
mod trace;

pub use address::{Address, Peer};
pub use arguments::{Arguments, read_mode};
pub use byte_size::ByteSize;
pub use logging::{LogFormat, log_to_stderr};

use crate::{
    kv::Store,
    raft::{Config, EntryId, Incarnation, NodeId, Snapshot, Start, Term},
    storage::{self, Disk, Layout, OsDisk, SnapshotStore, StorageError},
    transport::{self, Frame, Passport, Reason, Refusal, Verdict},
};
use client::Clients;
use clock::Clock;
use connections::Connections;
use driver::{Driver, Reports};
use identity::{ClusterId, Identity, IdentityError};
use input::{Handle, Input};
use input_limit::InputLimit;
use introductions::{End, WaitingFounder};
use metrics::Metrics;
use metrics_http::Source;
use output::OutputLimits;
use peers::Peers;
use promise::Promise;
use replica::Replica;
use snapshot::{Preamble, Schedule, Snapshots};
use stable::Stable;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{future::Future, io, net::SocketAddr, path::PathBuf, time::Duration};
use tokio::{
    net::{TcpListener, TcpSocket},
    sync::mpsc,
};
use trace::Tracer;

/// The time after which a client is disconnected if it reads nothing while too many replies wait for it.
const CLIENT_PATIENCE: Duration = Duration::from_secs(10);
/// The time after which an unused thread for long work ends. The driver may wait milliseconds when it starts a new one.
const THREAD_IDLE: Duration = Duration::from_secs(3600);
/// The number of connections that may wait to be accepted. With the common value of 128, the kernel drops some
/// connections if 256 clients connect at once. It tries again only after a second, which delays the first requests of
/// those clients.
const LISTEN_BACKLOG: u32 = 1024;

/// The reason why a node does not start, or stops.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The options are invalid.
    #[error("{0}")]
    Arguments(String),
    /// Stable storage cannot be read, or can no longer be trusted after a failure.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The data directory belongs to another node or cluster, or does not say to which.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The cluster knows this node's name with another data directory.
    #[error(
        "{own} was known to {by} with another data directory (incarnation {known}): this one ({own_incarnation}) is empty or foreign; \
         remove {own} from the cluster and add it again under a new name, or restore its directory"
    )]
    Refused {
        own: NodeId,
        /// The member that refused this node, or a description of the cluster's configuration.
        by: String,
        /// The incarnation that the cluster knows.
        known: Incarnation,
        own_incarnation: Incarnation,
    },
    /// The snapshot after which the log begins cannot be decoded.
    #[error("{path}: the snapshot of entry {last}, after which the log begins, cannot be used: {source}", path = path.display())]
    Snapshot {
        /// The data directory.
        path: PathBuf,
        /// The snapshot's last entry.
        last: EntryId,
        source: snapshot::content::ContentError,
    },
    /// The log is from a later term than the hard state. The hard state is always written first, so it was lost.
    #[error("{path}: the log ends in term {log}, but the stored term is {stored}: the hard state was lost", path = path.display())]
    LostTerm {
        /// The data directory.
        path: PathBuf,
        /// The term of the log's last entry.
        log: Term,
        /// The term of the stored hard state.
        stored: Term,
    },
    #[error("cannot listen on {address} for {whom}: {source}")]
    Listen {
        address: SocketAddr,
        /// The purpose of the socket: `clients`, `peers` or `metrics`.
        whom: &'static str,
        source: io::Error,
    },
    /// The trace cannot be written. A node that was started with a trace does not run without it.
    #[error("trace {path}: {source}", path = path.display())]
    Trace {
        /// The trace file.
        path: PathBuf,
        source: io::Error,
    },
    /// The runtime, a thread or a signal handler cannot be created.
    #[error("{0}")]
    System(#[from] io::Error),
}

impl ServeError {
    /// Returns the process's exit code: 254 for invalid options, 255 for all other errors.
    pub fn exit_code(&self) -> u8 {
        if matches!(self, ServeError::Arguments(_)) { 254 } else { 255 }
    }
}

/// Runs a node until it receives SIGTERM or SIGINT, or until it cannot continue.
///
/// # Errors
/// If the node cannot start or cannot continue.
pub fn run(arguments: Arguments) -> Result<(), ServeError> {
    crate::allocator::start()?;
    // One thread runs everything except disk access and long work: the core is sequential, and a node that shares its
    // machine with others should use no more than it needs.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().thread_keep_alive(THREAD_IDLE).build()?;
    let ended = runtime.block_on(serve(arguments));
    // Do not wait for threads that still free memory or answer queries.
    runtime.shutdown_background();
    ended
}

async fn serve(arguments: Arguments) -> Result<(), ServeError> {
    arguments.check().map_err(ServeError::Arguments)?;
    open_files::make_room_for(arguments.clients_max);
    let (path, bugs) = (&arguments.data, arguments.bugs());
    let metrics = Arc::<Metrics>::default();
    let real_disk = || {
        let metrics = metrics.clone();
        OsDisk::observed(Arc::new(move |duration| metrics.syncs.observe(duration)))
    };
    #[cfg(feature = "fault-injection")]
    let faults = arguments.allow_faults.then(|| fault::Faults::over(real_disk()));
    let disk = || -> Box<dyn Disk> {
        #[cfg(feature = "fault-injection")]
        if let Some(faults) = &faults {
            return Box::new(faults.disk.clone());
        }
        Box::new(real_disk())
    };
    #[cfg(feature = "fault-injection")]
    let clock = faults.as_ref().map_or_else(Clock::start, |faults| faults.clock.clone());
    #[cfg(not(feature = "fault-injection"))]
    let clock = Clock::start();
    let (wal, snapshots, recovered) = storage::open(disk(), disk(), path, Layout { bugs, ..Layout::default() })?;
    // If the log has no entries after the snapshot, this is the last entry in the snapshot.
    let last = recovered.last();
    if bugs.has_lost_term(last.term > recovered.hard_state.term) {
        return Err(ServeError::LostTerm { path: path.clone(), log: last.term, stored: recovered.hard_state.term });
    }
    let has_log = recovered != storage::Recovered::default();
    let cluster = (!arguments.join).then(|| ClusterId::of(&arguments.cluster, &arguments.founders()));
    let identity = Arc::new(Identity::open(disk(), path, arguments.name, cluster, has_log, bugs)?);
    let begin = restore(path, &snapshots, recovered.snapshot)?;
    let open_trace = |path| Tracer::open(path, begin.last.index, begin.hash, &recovered.entries);
    let mut tracer = arguments.trace.as_deref().map(open_trace).transpose()?;
    if let Some(tracer) = &mut tracer {
        tracer.start(arguments.name, recovered.hard_state, last.index)?;
    }
    tracing::info!(name = %arguments.name, term = %recovered.hard_state.term, %last, snapshot = %begin.last, "recovered");
    let stamp = identity.stamp().get();
    tracing::info!(cluster = %ClusterId::from(stamp), incarnation = %stamp.incarnation, "identity");

    let config = Config {
        election_timeout: arguments.election_timeout.in_ms(),
        heartbeat: arguments.heartbeat.as_millis() as u64,
        seed: arguments.seed.unwrap_or_else(|| arguments.own_seed()),
        // A follower that needs older entries gets the snapshot instead.
        log_bytes_kept: (arguments.snapshot_bytes.0 / 8) as usize,
        reads: arguments.reads,
        bugs,
        is_traced: tracer.is_some(),
        ..Config::new(arguments.name, arguments.founders())
    };
    // Versions that did not record their promises promised at most the shortest election timeout.
    let assumed = if has_log { config.election_timeout.0 } else { 0 };
    let promise = Promise::open(disk(), path, config.promise(), assumed)?;
    let start = Start {
        hard_state: recovered.hard_state,
        snapshot: begin.snapshot,
        entries: recovered.entries,
        promised: promise.kept(),
    };
    tokio::spawn(promise.expire());

    let peers_listener = listen(arguments.listen, "peers")?;
    let clients_listener = listen(arguments.client, "clients")?;
    let metrics_listener = arguments.metrics.map(|address| listen(address, "metrics")).transpose()?;
    let (inputs, mut inbox) = mpsc::channel(input::INBOX_MAX);
    let deliver = {
        let (inputs, identity) = (inputs.clone(), identity.clone());
        move |stamp, frame: Frame| {
            let (inputs, identity) = (inputs.clone(), identity.clone());
            async move {
                match identity.admit(frame.from(), stamp) {
                    Ok(None) => {}
                    Ok(Some(refusal)) => return Verdict::Refused(refusal),
                    Err(error) => {
                        tracing::error!(peer = %frame.from(), %error, "a first meeting cannot be kept");
                        return Verdict::End;
                    }
                }
                let input = match frame {
                    Frame::Message(message) => Input::Message(message, stamp.incarnation),
                    Frame::Introduction(introduction) => Input::Introduction(introduction, stamp.incarnation),
                    Frame::Greeting(greeting) => Input::Greeting(greeting),
                    Frame::Refusal(_) => return Verdict::End,
                };
                inputs.send(input).await.map_or(Verdict::End, |()| Verdict::Taken)
            }
        }
    };
    let rejected = {
        let metrics = metrics.clone();
        move || metrics.frames_rejected.add_one()
    };
    tokio::spawn(transport::receive(peers_listener, identity.stamp(), deliver, rejected));
    let (refusals, refused) = mpsc::unbounded_channel();
    let passport = Passport { stamp: identity.stamp(), refusals };
    let (report, reports) = mpsc::unbounded_channel();
    let stable = Stable::start(wal, report, bugs)?;
    let (report, snapshot_reports) = mpsc::unbounded_channel();
    let snapshots = Snapshots::start(arguments.name, snapshots, report)?;
    let (own, handle) = (arguments.name, Handle::new(inputs));
    if let Some(listener) = metrics_listener {
        let source = Source { own, handle: handle.clone(), metrics: metrics.clone() };
        tokio::spawn(metrics_http::serve(listener, source));
    }
    let output = OutputLimits { bytes_max: arguments.client_output_bytes_max.0 as usize, patience: CLIENT_PATIENCE };
    let clients = Clients {
        own,
        handle,
        connections_max: arguments.clients_max as usize,
        connections: Connections::default(),
        input: InputLimit::new(arguments.client_input_bytes_max.0 as usize),
        output,
        metrics,
        #[cfg(feature = "fault-injection")]
        faults,
    };
    tokio::spawn(client::accept(clients_listener, Arc::new(clients)));

    let mut peers = Peers::new(own, arguments.given(), passport);
    let stop = stop_signal()?;
    let is_new = !arguments.join && !identity.is_founded();
    let running = async move {
        tokio::pin!(stop);
        if is_new {
            let founders = &config.founders;
            let newcomer = WaitingFounder::new(own, &identity, &mut peers, founders, arguments.reads);
            if newcomer.wait(&mut inbox, stop.as_mut()).await? == End::Stopped {
                tracing::info!("stopping");
                return tracer.as_mut().map_or(Ok(()), Tracer::stop);
            }
        }
        let schedule = Schedule::new(arguments.snapshot_bytes.0, begin.bytes);
        let driver = Driver {
            id: own,
            replica: Replica::new(config, start, begin.store, schedule, clock.now()),
            batch: tokio::task::JoinSet::new(),
            tracer,
            stable,
            snapshots,
            peers,
            identity,
            reads: arguments.reads,
            bugs,
            clock,
        };
        let reports = Reports { disk: reports, snapshots: snapshot_reports };
        driver.run(inbox, reports, stop).await
    };
    // Run this as a spawned task: the runtime polls the future of `block_on` only after it has asked the operating
    // system for events, which would add such a system call to each message.
    tokio::select! {
        ended = tokio::spawn(running) => match ended {
            Ok(ended) => ended,
            Err(panicked) => std::panic::resume_unwind(panicked.into_panic()),
        },
        refused = unwelcome(own, refused) => Err(refused),
    }
}

/// Waits until a member refuses this node because it knows the node's name with another data directory. A refusal
/// because of the cluster does not count: a node of another cluster may have taken over the address of a member that is
/// down.
async fn unwelcome(own: NodeId, mut refused: mpsc::UnboundedReceiver<Refusal>) -> ServeError {
    loop {
        match refused.recv().await {
            Some(Refusal { by, reason: Reason::Incarnation { known, theirs } }) => {
                return ServeError::Refused { own, by: by.to_string(), known, own_incarnation: theirs };
            }
            Some(Refusal { reason: Reason::Cluster { .. }, .. }) => {}
            None => std::future::pending().await,
        }
    }
}

/// The state after which the log begins: an empty one at first, later that of a snapshot.
#[derive(Default)]
struct Begin {
    last: EntryId,
    snapshot: Option<Snapshot>,
    hash: u64,
    store: Store,
    bytes: u64,
}

fn restore(path: &std::path::Path, snapshots: &SnapshotStore, last: Option<EntryId>) -> Result<Begin, ServeError> {
    let Some(last) = last else { return Ok(Begin::default()) };
    let reader = snapshots.read(last)?;
    let bytes = reader.meta().bytes;
    let failed = |source| ServeError::Snapshot { path: path.to_owned(), last, source };
    let (Preamble { configuration, hash }, store) = snapshot::content::read(reader).map_err(failed)?;
    Ok(Begin { last, snapshot: Some(Snapshot { last, configuration }), hash, store, bytes })
}

fn listen(address: SocketAddr, whom: &'static str) -> Result<TcpListener, ServeError> {
    let bound = || {
        let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(LISTEN_BACKLOG)
    };
    bound().map_err(|source| ServeError::Listen { address, whom, source })
}

/// Returns a future that resolves when the process receives SIGTERM or SIGINT.
fn stop_signal() -> io::Result<impl Future<Output = ()> + Send> {
    use tokio::signal::unix::{SignalKind, signal};
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    // The driver polls the future for each message, and polling a task is cheaper than polling signals.
    let signalled = tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    });
    Ok(async move { drop(signalled.await) })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
