//! A network between programs that exchange lines of JSON on their standard input and output, in the protocol of Maelstrom
//! (<https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md>).
//!
//! One thread carries all messages. A message first waits for the latency of the network, and then meets the faults of its
//! link. The link is that of the node which has printed the message, whatever its `src` says. Messages of clients and
//! services have no link.

mod carrier;
mod datum;
mod mailbox;
mod message;
mod router;
mod services;
mod traffic;

pub use traffic::{Mistake, Passed, Traffic};

use super::{ClientProxyCounters, LinkTable, Links};
use crate::test::{Maelstrom, Test};
use carrier::{Carrier, Order};
use router::Router;
use serde_json::Value;
use std::{
    io::{self, PipeWriter, Write},
    ops::Deref,
    panic::{AssertUnwindSafe, catch_unwind},
    process::{ChildStdin, ChildStdout},
    sync::{Arc, OnceLock, mpsc},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// How long a node may take to end when its input is closed.
const LAST_WORDS: Duration = Duration::from_millis(500);
/// The nodes themselves may keep the thread busy, so a wait is not extended for ever.
const WAITS_MAX: u32 = 3;

/// The links of such a network. Dropping it closes all pipes.
pub struct Pipes {
    links: LinkTable,
    post: Post,
    thread: Option<JoinHandle<()>>,
}

/// A handle with which clients and the harness reach the thread that carries the messages. It names nodes by position.
#[derive(Clone)]
pub struct Post {
    orders: mpsc::Sender<Order>,
    /// Wakes the thread.
    bell: Arc<PipeWriter>,
    names: Arc<[String]>,
    settings: Arc<Maelstrom>,
    /// The reason why the thread has ended before its time.
    failure: Arc<OnceLock<String>>,
}

impl Pipes {
    /// The greatest number of nodes. Their links cost little.
    pub const NODES_MAX: usize = 100;

    /// Starts the pipes of a test.
    pub fn of(test: &Test) -> io::Result<Pipes> {
        Pipes::start(&test.node_names(), &test.maelstrom.clone().unwrap_or_default(), test.seed)
    }

    /// Starts the thread. The random choices of rules, latencies and services are derived from `seed`.
    ///
    /// # Errors
    /// If the system refuses a thread or a pipe.
    pub fn start(nodes: &[String], settings: &Maelstrom, seed: u64) -> io::Result<Pipes> {
        let links = LinkTable::between(nodes, seed);
        let ((rung, bell), (orders, inbox)) = (io::pipe()?, mpsc::channel());
        carrier::set_non_blocking(&bell);
        let mut carrier = Carrier::new(Router::new(nodes, &links, settings, seed));
        let (names, settings) = (nodes.into(), Arc::new(settings.clone()));
        let post = Post { orders, bell: Arc::new(bell), names, settings, failure: Arc::default() };
        let failure = Arc::clone(&post.failure);
        let carry = move || {
            // The pipes and the orders stay open until the failure is known, so that no node is blamed for it.
            if let Err(panic) = catch_unwind(AssertUnwindSafe(|| carrier.run(&rung, &inbox))) {
                let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref().copied());
                _ = failure.set(format!("the thread that carries the messages panicked: {}", text.unwrap_or_default()));
            }
        };
        Ok(Pipes { links, post, thread: Some(thread::Builder::new().name("pipes".to_owned()).spawn(carry)?) })
    }

    pub fn post(&self) -> &Post {
        &self.post
    }

    fn change_cuts(&self, nodes: &[String], change: i32) {
        for node in nodes.iter().filter_map(|node| self.post.position(node)) {
            self.post.order(move |carrier| carrier.router.nodes[node].client_cuts += change);
        }
    }
}

impl Post {
    pub fn position(&self, node: &str) -> Option<usize> {
        self.names.iter().position(|name| name == node)
    }

    pub fn settings(&self) -> &Maelstrom {
        &self.settings
    }

    /// Returns the reason why the run cannot go on: the first mistake of a node, or the failure of the thread.
    pub async fn mistake(&self) -> Option<String> {
        let first = self.ask(|router| Some(router.journal.traffic.mistakes.first()?.sentence.clone())).await;
        first.unwrap_or_else(|| self.failure.get().cloned())
    }

    /// Waits for this time. As far as the thread did not keep up in it, the nodes have lost it, so it is made up for.
    pub async fn wait(&self, mut time: Duration) {
        for _ in 0..WAITS_MAX {
            let start = Instant::now();
            tokio::time::sleep(time).await;
            let lost = move |(from, to): &(Instant, Instant)| to.saturating_duration_since(start.max(*from));
            let lost = self.ask(move |router| router.journal.traffic.stalls.iter().map(lost).sum());
            time = time.min(lost.await.unwrap_or_default());
        }
    }

    /// Connects a new process of a node, and sends it `init`.
    pub fn connect(&self, node: usize, pid: u32, pipes: (ChildStdin, ChildStdout)) {
        self.order(move |carrier| carrier.connect(node, pid, pipes));
    }

    /// Sends a request of a client, which gives up its earlier one. Returns the `msg_id`, and the line of the answer.
    /// Returns `None` if the request was not sent, because the node is down.
    pub async fn request(&self, client: u64, node: usize, body: Value) -> Option<(u64, Vec<u8>)> {
        let (answer, answered) = oneshot::channel();
        self.order(move |carrier| carrier.router.request(client, node, body, answer));
        match answered.await {
            Ok(answer) => answer,
            // The request may have been sent, so its outcome must stay unknown.
            Err(_) => std::future::pending().await,
        }
    }

    /// Returns why a node is not ready for clients, if it is not.
    pub async fn delay(&self, node: usize) -> Option<String> {
        self.ask(move |router| router.nodes[node].delay()).await.unwrap_or_else(|| Some("it is gone".to_owned()))
    }

    /// Returns the counts and the mistakes so far.
    pub async fn traffic(&self) -> Traffic {
        let traffic = self.ask(|router| router.journal.traffic()).await;
        traffic.unwrap_or_else(|| Traffic { failure: self.failure.get().cloned(), ..Traffic::default() })
    }

    /// Returns the first messages from or to a node in a period, or those of all nodes, as far as they are kept.
    pub async fn passed(&self, node: Option<usize>, period: (Instant, Instant), most: usize) -> Vec<Passed> {
        self.ask(move |router| router.journal.passed(node, period, most)).await.unwrap_or_default()
    }

    /// Closes the input of each node that was asked and has not answered since its start. Most programs then end, and
    /// write what they have not flushed, which becomes a [`Mistake`].
    pub async fn end_silent_nodes(&self) {
        let (answer, answered) = oneshot::channel();
        self.order(move |carrier| _ = answer.send(carrier.close_silent()));
        if answered.await == Ok(true) {
            tokio::time::sleep(LAST_WORDS).await;
        }
    }

    async fn ask<T: Send + 'static>(&self, question: impl FnOnce(&Router) -> T + Send + 'static) -> Option<T> {
        let (answer, answered) = oneshot::channel();
        self.order(move |carrier| _ = answer.send(question(&carrier.router)));
        answered.await.ok()
    }

    fn order(&self, order: impl FnOnce(&mut Carrier) + Send + 'static) {
        // After the end of the thread, an order is dropped. A full bell has been rung already.
        let _ = self.orders.send(Box::new(order));
        let _ = (&*self.bell).write(&[0]);
    }
}

impl Deref for Pipes {
    type Target = LinkTable;

    fn deref(&self) -> &LinkTable {
        &self.links
    }
}

impl Links for Pipes {
    fn cut_clients(&self, nodes: &[String]) {
        self.change_cuts(nodes, 1);
    }

    fn restore_clients(&self, nodes: &[String]) {
        self.change_cuts(nodes, -1);
    }

    fn client_counters(&self, nodes: &[String]) -> ClientProxyCounters {
        let nodes: Vec<usize> = nodes.iter().filter_map(|node| self.post.position(node)).collect();
        let (answer, answered) = mpsc::channel();
        self.post.order(move |carrier| {
            _ = answer.send(ClientProxyCounters::total(nodes.iter().map(|node| carrier.router.nodes[*node].cut_off)));
        });
        answered.recv().unwrap_or_default()
    }
}

impl Drop for Pipes {
    fn drop(&mut self) {
        self.post.order(|carrier| carrier.is_over = true);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pipes() -> Pipes {
        Pipes::start(&["n0".to_owned()], &Maelstrom::default(), 1).expect("a thread")
    }

    #[tokio::test]
    async fn a_panic_of_the_thread_ends_the_run_as_a_failure_of_the_harness() {
        let pipes = pipes();
        assert_eq!((pipes.post().mistake().await, pipes.post().traffic().await.failure), (None, None));
        pipes.post().order(|_| panic!("a planted mistake"));
        let failure = pipes.post().traffic().await.failure;
        assert!(failure.as_ref().is_some_and(|it| it.ends_with("panicked: a planted mistake")), "{failure:?}");
        assert_eq!(pipes.post().mistake().await, failure);
    }

    #[tokio::test]
    async fn a_wait_makes_up_for_the_time_in_which_the_thread_was_held_up() {
        let (pipes, start, time) = (pipes(), Instant::now(), Duration::from_millis(200));
        let ((begun, has_begun), (go_on, may_go_on)) = (oneshot::channel(), mpsc::channel::<()>());
        pipes.post().order(move |_| _ = (begun.send(()), may_go_on.recv()));
        has_begun.await.expect("the thread runs");
        let release = async {
            tokio::time::sleep(2 * time).await;
            drop(go_on);
        };
        tokio::join!(biased; pipes.post().wait(time), release);
        assert!(start.elapsed() >= 3 * time, "{:?}", start.elapsed());
    }
}
