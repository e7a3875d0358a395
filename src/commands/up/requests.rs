//! The requests of the user: from the terminal, and from `whitewater inject`, which sends one line through a socket.

use crate::{commands::print, exit::Exit};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::{UnixListener, UnixStream},
    sync::{
        mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
        watch,
    },
    time::sleep,
};
use whitewater_engine::{
    cluster::Cluster,
    nemesis::{PlannedFault, Sink},
    system::NodeStatus,
};
use whitewater_model::{
    history::{Effect, Fault},
    seed,
};

/// The name of the socket in the folder of the cluster.
pub const CONTROL: &str = "control";
/// The greatest length of a request, in bytes.
const REQUEST_BYTES_MAX: u64 = 4096;
/// How often to check whether all faults are over.
const POLL: Duration = Duration::from_millis(10);

/// A line of the answer to a request.
#[derive(Debug, Serialize, Deserialize)]
pub struct Reply {
    pub text: String,
    /// The outcome of the request, in the last line.
    pub exit: Option<Exit>,
}

type Replies = UnboundedSender<Reply>;

pub struct Requests {
    cluster: Arc<Cluster>,
    /// The addresses of the nodes for clients.
    addresses: Vec<(String, SocketAddr)>,
    faults: UnboundedSender<PlannedFault>,
    /// All faults end as long as this is true.
    stop: watch::Sender<bool>,
    /// The receivers of the replies for each fault that is not over.
    waiting: Mutex<BTreeMap<u64, Replies>>,
    next: AtomicU64,
}

impl Requests {
    pub fn new(
        cluster: Arc<Cluster>,
        addresses: Vec<(String, SocketAddr)>,
        faults: UnboundedSender<PlannedFault>,
        stop: watch::Sender<bool>,
    ) -> Requests {
        Requests { cluster, addresses, faults, stop, waiting: Mutex::default(), next: AtomicU64::new(0) }
    }

    /// Carries out the lines that the user types, and never returns.
    pub async fn prompt(self: Arc<Self>, mut lines: UnboundedReceiver<String>) {
        while let Some(line) = lines.recv().await {
            let requests = Arc::clone(&self);
            tokio::spawn(async move {
                let mut replies = requests.carry_out(line).await;
                while let Some(reply) = replies.recv().await {
                    let label = if reply.exit == Some(Exit::BadInput) { "error: " } else { "" };
                    print(&format!("{label}{}", reply.text));
                }
            });
        }
        // Standard input has ended, but other terminals can still inject faults.
        std::future::pending().await
    }

    /// Carries out the requests of `whitewater inject`.
    pub async fn listen(self: Arc<Self>, control: UnixListener) {
        loop {
            match control.accept().await {
                Ok((stream, _)) => drop(tokio::spawn(Arc::clone(&self).serve(stream))),
                Err(_) => sleep(POLL).await,
            }
        }
    }

    async fn serve(self: Arc<Self>, stream: UnixStream) -> io::Result<()> {
        let (read, mut write) = stream.into_split();
        let mut line = String::new();
        BufReader::new(read.take(REQUEST_BYTES_MAX)).read_line(&mut line).await?;
        let mut replies = self.carry_out(line).await;
        while let Some(reply) = replies.recv().await {
            write.write_all(format!("{}\n", serde_json::to_string(&reply)?).as_bytes()).await?;
        }
        Ok(())
    }

    async fn carry_out(&self, line: String) -> UnboundedReceiver<Reply> {
        let (replies, received) = unbounded_channel();
        let (text, exit) = match line.trim() {
            "" => return received,
            "status" => (self.status().await, Exit::Valid),
            "heal" => (self.heal().await, Exit::Valid),
            words => match self.inject(words, &replies) {
                Ok(()) => return received,
                Err(error) => (error, Exit::BadInput),
            },
        };
        // The program that sent the request may have ended.
        let _ = replies.send(Reply { text, exit: Some(exit) });
        received
    }

    /// Requests a fault. Its effects are reported to `replies`.
    fn inject(&self, words: &str, replies: &Replies) -> Result<(), String> {
        let (id, test) = (self.next.fetch_add(1, Relaxed), self.cluster.test());
        let random = seed::derive(test.seed, &format!("inject/{id}"));
        let planned = whitewater_plan::fault_words::parse(words, random, test, self.cluster.system())?;
        self.waiting().insert(id, replies.clone());
        self.faults.send(PlannedFault { id, ..planned }).map_err(|_| "the cluster is being removed".to_owned())
    }

    async fn heal(&self) -> String {
        self.stop.send_replace(true);
        while !self.waiting().is_empty() {
            sleep(POLL).await;
        }
        self.stop.send_replace(false);
        "all faults are over".to_owned()
    }

    async fn status(&self) -> String {
        let line = |(node, status): (String, io::Result<NodeStatus>)| {
            let address = self.addresses.iter().find(|(name, _)| *name == node);
            let address = address.map(|(_, address)| address.to_string()).unwrap_or_default();
            match status {
                Ok(NodeStatus { role, term, .. }) => {
                    format!("{node}  {address}  {role}, term {term}\n")
                }
                Err(error) => format!("{node}  {address}  {error}\n"),
            }
        };
        self.cluster.statuses().await.into_iter().map(line).collect()
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<u64, Replies>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reports the end of a fault.
    fn end(&self, fault: &Fault, what: &str) {
        let exit = if fault.evidence.effect == Effect::Installed { Exit::Valid } else { Exit::Nothing };
        let text = format!("{} {what}: {}", name(fault), fault.evidence.note);
        if let Some(replies) = self.waiting().remove(&fault.id) {
            let _ = replies.send(Reply { text, exit: Some(exit) });
        }
    }
}

/// Returns the summary of a fault with its nemesis, such as `partition n1 | n2 n3`.
fn name(fault: &Fault) -> String {
    let Fault { nemesis, summary, .. } = fault;
    if summary.starts_with(nemesis.as_str()) { summary.clone() } else { format!("{nemesis} {summary}") }
}

impl Sink for Requests {
    fn started(&self, fault: &Fault) {
        if let Some(replies) = self.waiting().get(&fault.id) {
            let _ = replies.send(Reply { text: format!("{} is in force", name(fault)), exit: None });
        }
    }

    fn healed(&self, fault: &Fault) {
        self.end(fault, "is over");
    }

    fn skipped(&self, fault: &Fault) {
        self.end(fault, "did not begin");
    }
}
