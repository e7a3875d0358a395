//! A cluster of real processes with proxies between them, and the operations that the tests need.

use std::{
    collections::BTreeMap,
    os::unix::process::ExitStatusExt,
    path::Path,
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};
use whitewater_engine::{
    client::{Command, Endpoint, Reply, RespClient},
    cluster::Cluster,
    net::LinkCounters,
    system::NodeStatus,
    world::OwnEnd,
};
use whitewater_model::{
    checker::{CheckResult, NodeTrace, Verdict, raft_safety},
    history::Link,
    outcome::CallError,
    store::RunDir,
    test::{RunSpec, Test},
};
use whitewater_systems::raft::RaftSystem;

/// The greatest time to wait for any event. In a working cluster, every event happens much earlier.
const PATIENCE: Duration = Duration::from_secs(60);
/// The timeout of a request. It is longer than an election.
const REQUEST: Duration = Duration::from_millis(1500);
/// The timeout of a request that no node can answer.
const VAIN_REQUEST: Duration = Duration::from_millis(300);

/// A cluster of nodes named `n1`, `n2`, …
pub struct Group {
    cluster: Arc<Cluster>,
    endpoints: Arc<[Endpoint]>,
    run: RunDir,
    _folder: crate::Folder,
}

/// Returns the plan of a test with this cluster.
fn test(nodes: usize, snapshot_bytes: u64, out: &Path) -> RunSpec {
    RunSpec::new(Test {
        nodes,
        concurrency: 1,
        rate: None,
        recovery_ms: 30_000,
        election_timeout_ms_min: 200,
        election_timeout_ms_max: 400,
        snapshot_bytes: Some(snapshot_bytes),
        out: out.to_owned(),
        program: env!("CARGO_BIN_EXE_whitewater").into(),
        ..Test::example()
    })
}

impl Group {
    /// Starts nodes that never take a snapshot.
    pub async fn start(nodes: usize) -> Group {
        Group::with_snapshots(nodes, 1 << 30).await
    }

    /// Starts nodes that take a snapshot after this number of bytes in the log.
    pub async fn with_snapshots(nodes: usize, snapshot_bytes: u64) -> Group {
        Group::with(nodes, |test| test.snapshot_bytes = Some(snapshot_bytes)).await
    }

    /// Starts the nodes of a test whose settings `change` modifies.
    pub async fn with(nodes: usize, change: impl FnOnce(&mut RunSpec)) -> Group {
        let folder = crate::folder_in_memory();
        let mut test = test(nodes, 1 << 30, folder.path());
        change(&mut test);
        let run = RunDir::create(&test, SystemTime::now()).unwrap();
        let cluster = Cluster::start(Arc::new(RaftSystem), &test, &run).await.unwrap();
        let endpoint = |name: &String| Endpoint { name: name.clone(), address: cluster.client_address(name) };
        let endpoints = cluster.nodes().iter().map(endpoint).collect();
        Group { cluster: Arc::new(cluster), endpoints, run, _folder: folder }
    }

    /// Returns the names of all nodes.
    pub fn all(&self) -> Vec<String> {
        self.cluster.nodes().to_vec()
    }

    /// Returns the names of all nodes except these.
    pub fn without(&self, nodes: &[impl AsRef<str>]) -> Vec<String> {
        let is_named = |node: &String| nodes.iter().any(|name| name.as_ref() == node);
        self.all().into_iter().filter(|node| !is_named(node)).collect()
    }

    pub fn cluster(&self) -> &Arc<Cluster> {
        &self.cluster
    }

    pub fn endpoints(&self) -> Arc<[Endpoint]> {
        Arc::clone(&self.endpoints)
    }

    // ---- network

    /// Returns all links between a node and the others, in both directions.
    fn links(&self, node: &str) -> Vec<Link> {
        let others = self.without(&[node]);
        let both = |other: String| {
            [(node.to_owned(), other.clone()), (other, node.to_owned())].map(|(from, to)| Link { from, to })
        };
        others.into_iter().flat_map(both).collect()
    }

    /// Cuts nodes off from all others, and from each other.
    pub fn disconnect(&self, nodes: &[impl AsRef<str>]) {
        nodes.iter().for_each(|node| self.cluster.links().cut(&self.links(node.as_ref())));
    }

    /// Restores the links that [`Group::disconnect`] has cut.
    pub fn connect(&self, nodes: &[impl AsRef<str>]) {
        nodes.iter().for_each(|node| self.cluster.links().restore(&self.links(node.as_ref())));
    }

    pub fn counters(&self) -> BTreeMap<Link, LinkCounters> {
        self.cluster.links().counters()
    }

    // ---- processes

    pub async fn kill(&self, nodes: &[impl AsRef<str>]) {
        for node in nodes {
            self.cluster.kill(node.as_ref()).await.unwrap();
        }
    }

    /// Restarts killed nodes and waits until they answer.
    pub async fn restart(&self, nodes: &[impl AsRef<str>]) {
        for node in nodes {
            self.cluster.restart(node.as_ref()).unwrap();
        }
        for node in nodes {
            self.cluster.wait_answering(node.as_ref(), PATIENCE).await.unwrap();
        }
    }

    /// Injects a fault with the command `FAULT` of the node.
    pub async fn fault(&self, node: &str, words: &str) {
        let words: Vec<&str> = ["FAULT"].into_iter().chain(words.split(' ')).collect();
        assert_eq!(self.ask(node, &words, REQUEST).await.unwrap(), Reply::Simple("OK".into()), "{words:?}");
    }

    /// Injects a fault that will kill the node. Returns the id of its current process.
    pub async fn deadly_fault(&self, node: &str, words: &str) -> u32 {
        let pid = self.cluster.pid(node).unwrap();
        self.cluster.expect(node, OwnEnd::Killed);
        self.fault(node, words).await;
        pid
    }

    /// Waits until the process has been killed, and checks that the fault `of` was the reason.
    pub async fn dies(&self, node: &str, pid: u32, of: &str) {
        let ended =
            self.cluster.await_own_end(node, pid, PATIENCE).await.unwrap_or_else(|| panic!("{node} lives: {of}"));
        assert_eq!(ended.status.signal(), Some(9), "{of}");
        assert!(self.cluster.last_output(node).contains(of), "{}", self.cluster.last_output(node));
    }

    // ---- status of the nodes

    async fn statuses(&self, nodes: &[String]) -> Vec<(String, NodeStatus)> {
        let asked = self.cluster.statuses().await.into_iter();
        asked.filter_map(|(node, status)| Some((node, status.ok()?))).filter(|(node, _)| nodes.contains(node)).collect()
    }

    /// Waits until one of these nodes is the leader and all others follow it in the same term. Returns its name and the
    /// term.
    pub async fn leader_and_term(&self, nodes: &[String]) -> (String, u64) {
        eventually("a leader whom everybody follows", async || {
            let statuses = self.statuses(nodes).await;
            let (leader, status) = statuses.iter().find(|(_, status)| status.role == "leader")?;
            let follows =
                |(_, other): &(String, NodeStatus)| other.term == status.term && other.leader.as_ref() == Some(leader);
            let is_agreed = statuses.len() == nodes.len() && statuses.iter().all(follows);
            is_agreed.then(|| (leader.clone(), status.term))
        })
        .await
    }

    pub async fn leader(&self, nodes: &[String]) -> String {
        self.leader_and_term(nodes).await.0
    }

    /// Returns the current leader, if any node claims to be one.
    pub async fn present_leader(&self) -> Option<String> {
        self.cluster.leader().await.map(|(leader, _)| leader)
    }

    /// Waits until none of these nodes is a leader.
    pub async fn nobody_leads(&self, nodes: &[String]) {
        eventually("nobody leads", async || {
            let statuses = self.statuses(nodes).await;
            let nobody = statuses.len() == nodes.len() && statuses.iter().all(|(_, status)| status.role != "leader");
            nobody.then_some(())
        })
        .await;
    }

    /// Waits until these nodes have applied every entry that was committed before the call. They must be a majority.
    pub async fn agree(&self, nodes: &[String]) {
        let leader = self.leader(nodes).await;
        let commit = self.number(&leader, "commit").await;
        eventually("everybody has applied everything", async || {
            let statuses = self.statuses(nodes).await;
            let agree = statuses.len() == nodes.len() && statuses.iter().all(|(_, status)| status.applied >= commit);
            agree.then_some(())
        })
        .await;
    }

    /// Returns a number from a node's `RAFT STATUS`.
    pub async fn number(&self, node: &str, field: &str) -> u64 {
        eventually(&format!("{field} of {node}"), async || {
            let Ok(Reply::Array(fields)) = self.ask(node, &["RAFT", "STATUS"], REQUEST).await else { return None };
            let value = fields.chunks(2).find(|pair| pair[0] == Reply::Bulk(field.into()))?[1].clone();
            match value {
                Reply::Integer(number) => u64::try_from(number).ok(),
                Reply::Bulk(digits) => String::from_utf8(digits).ok()?.parse().ok(),
                _ => None,
            }
        })
        .await
    }

    // ---- requests

    /// Sends a request to this node, without following redirections.
    pub async fn ask(&self, node: &str, words: &[&str], limit: Duration) -> Result<Reply, CallError> {
        let endpoint = self.endpoints.iter().find(|endpoint| endpoint.name == node).unwrap();
        let mut client = RespClient::new([endpoint.clone()].into(), 0, 1);
        client.call(&Command::new(words.iter().copied()), limit).await.result
    }

    /// Writes to the leader of these nodes, and repeats this until the write is acknowledged.
    pub async fn write(&self, nodes: &[String], key: &str, value: &str) {
        eventually(&format!("{key} is written"), async || {
            let leader = self.leader(nodes).await;
            let reply = self.ask(&leader, &["SET", key, value], REQUEST).await;
            reply.is_ok_and(|reply| reply == Reply::Simple("OK".into())).then_some(())
        })
        .await;
    }

    /// Sends a write to a node that cannot commit it, and checks that it is not acknowledged.
    pub async fn write_in_vain(&self, node: &str, key: &str, value: &str) {
        let reply = self.ask(node, &["SET", key, value], VAIN_REQUEST).await;
        assert!(reply.is_err(), "{node} answered {reply:?} without a majority");
    }

    /// Sends `count` such writes at the same time, so that the node's log contains many entries that are never
    /// committed.
    pub async fn pour(&self, node: &str, key: &str, count: usize) {
        let names: Vec<String> = (0..count).map(|number| format!("{key}-{number}")).collect();
        let writes = names.iter().map(|name| Box::pin(self.write_in_vain(node, name, "in vain")));
        all_of(writes.collect()).await;
    }

    /// Reads a key from the leader of these nodes, and repeats this until it answers.
    pub async fn read(&self, nodes: &[String], key: &str) -> Option<String> {
        let reply = eventually(&format!("{key} is read"), async || {
            let leader = self.leader(nodes).await;
            self.ask(&leader, &["GET", key], REQUEST).await.ok()
        })
        .await;
        match reply {
            Reply::Bulk(value) => Some(String::from_utf8(value).unwrap()),
            Reply::Nil => None,
            other => panic!("{key}: {other:?}"),
        }
    }

    // ---- end

    /// Stops the nodes and checks their traces. No property of Raft may be violated, and no node may have ended
    /// unexpectedly.
    pub async fn finish(self) -> CheckResult {
        self.cluster.stop().await;
        let exits = self.cluster.unexpected_exits();
        assert!(exits.is_empty(), "{exits:?}");
        let trace = |node: String| -> NodeTrace {
            let text = std::fs::read_to_string(self.run.node_trace(&node)).unwrap();
            raft_safety::parse(&node, &text)
        };
        let traces: Vec<_> = self.all().into_iter().map(trace).collect();
        let result = raft_safety::judge(&traces, &self.all(), 0);
        assert_eq!(result.verdict, Verdict::Valid, "{result:#?}");
        result
    }
}

/// Repeats `attempt` until it returns a result. The time limit is no requirement on the cluster. It only prevents a
/// failed test from running for ever.
pub async fn eventually<T>(what: &str, mut attempt: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        if let Some(result) = attempt().await {
            return result;
        }
        assert!(Instant::now() < deadline, "in vain: {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Waits until all futures have completed. They run concurrently.
pub async fn all_of<F: Future<Output = ()> + Unpin>(mut futures: Vec<F>) {
    std::future::poll_fn(|context| {
        futures.retain_mut(|future| std::pin::Pin::new(future).poll(context).is_pending());
        if futures.is_empty() { std::task::Poll::Ready(()) } else { std::task::Poll::Pending }
    })
    .await;
}

/// A pseudo-random number generator with a fixed seed, so that each run of a test makes the same choices.
pub struct Dice {
    seed: u64,
    throws: u64,
}

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice { seed, throws: 0 }
    }

    pub fn below(&mut self, bound: usize) -> usize {
        self.throws += 1;
        (whitewater_model::seed::derive(self.seed, &self.throws.to_string()) % bound as u64) as usize
    }

    /// Returns `count` different nodes.
    pub fn pick(&mut self, nodes: &[String], count: usize) -> Vec<String> {
        let mut left = nodes.to_vec();
        (0..count).map(|_| left.swap_remove(self.below(left.len()))).collect()
    }
}
