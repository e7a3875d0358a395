//! Tries each part of a system's description once, and prints what is wrong or how long it took.

use super::{
    keys::{KEYS, Keys},
    operations,
};
use crate::{
    checker::{
        Verdict,
        replicas::{Dump, Entries},
    },
    client::{Client, ClientSpec, DataType, Endpoint, OperationKind, ReadConsistency, resp::StandardMapping},
    cluster::Cluster,
    future::within,
    runner::{NotUp, await_cluster, offered, wait_for_service},
    span::Span,
    store::RunDir,
    system::{ActionTarget, Hook, System},
    test::RunSpec,
    workload::Workload,
};
use std::{
    cell::Cell,
    fs,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// The pause before an operation or a question is repeated.
const PAUSE: Duration = Duration::from_millis(100);
/// The factor by which a failover may exceed its limit before the wait ends. A measured time helps more than "too slow".
const OVERTIME: u32 = 3;

pub(super) struct Lines<'a> {
    print: &'a dyn Fn(&str),
    is_wrong: &'a Cell<bool>,
}

impl Lines<'_> {
    /// Prints the outcome of a step, and returns whether it has worked.
    pub fn say(&self, step: &str, outcome: Result<String, String>) -> bool {
        let (Ok(text) | Err(text)) = &outcome;
        let word = if outcome.is_ok() { "ok" } else { "wrong" };
        (self.print)(&format!("{word:8} {step}: {}", text.trim_end().replace('\n', "\n         ")));
        self.is_wrong.set(self.is_wrong.get() || outcome.is_err());
        outcome.is_ok()
    }
}

pub(super) fn since(start: Instant) -> String {
    rounded(start.elapsed())
}

fn rounded(time: Duration) -> String {
    match time {
        time if time < Duration::from_secs(1) => format!("{} ms", time.as_millis()),
        time => format!("{:.1} s", time.as_secs_f64()),
    }
}

/// Prints a line for each step, and sets `is_wrong` as soon as one fails. `usual` is the workload of the test.
pub async fn examine(
    test: &RunSpec,
    system: Arc<dyn System>,
    mut usual: Option<Box<dyn Workload>>,
    run: &RunDir,
    print: &dyn Fn(&str),
    is_wrong: &Cell<bool>,
) {
    let lines = &Lines { print, is_wrong };
    if test.checks_only_health() {
        print(
            "note     workload: without a client or --commands, a test checks only that the services become healthy again",
        );
        return super::health::examine(test, system, run, lines).await;
    }
    let (kinds, parts) = operations::offered(|kind, function| system.offers(kind.defining(function), function));
    if let Some(workload) = usual.take_if(|_| test.commands.is_some()) {
        lines.say("commands", super::commands::try_all(test, Arc::clone(&system), workload, run).await);
        if kinds.is_empty() {
            return;
        }
    }
    let usual = usual.map(|workload| offered(workload, &*system).map(|it| it.kind()));
    let Some(kind) = usual.clone().and_then(Result::ok).or(kinds.first().map(|(_, kind, _)| *kind)) else {
        lines.say("operations", Err("they are not enough for any workload".to_owned()));
        return;
    };
    if let Some(Err(refusal)) = usual {
        print(&format!("note     {refusal}; choose another one with --workload, or `workload` in [test]"));
    }
    let start = Instant::now();
    let cluster = match Cluster::start(Arc::clone(&system), test, run).await {
        Ok(cluster) => cluster,
        Err(error) => {
            lines.say("start", Err(error.to_string()));
            return;
        }
    };
    let subject = Subject { cluster: &cluster, nodes: cluster.client_endpoints().into(), kind };
    let steps = async {
        if !lines.say("start", subject.come_up(start).await) {
            return;
        }
        for (name, kind, tries) in kinds.iter().chain(&parts) {
            lines.say(name, subject.try_operations(kind.data(), tries).await);
        }
        if cluster.profile().names_leader {
            lines.say("leader", subject.leader(None).await.map(|leader| format!("{leader} leads")));
        }
        for action in system.spec().actions.clone() {
            let nodes = action.role.and_then(|role| test.nodes_of(&role)).unwrap_or_else(|| test.first_nodes());
            let leader = if action.target == ActionTarget::Leader { subject.leader(None).await.ok() } else { None };
            let (node, start) = (leader.as_ref().unwrap_or(&nodes[0]), Instant::now());
            let acted = system
                .capabilities()
                .operator
                .act(&action.name, cluster.spec(node))
                .await
                .map_err(|error| format!("{node}: {error}"));
            lines.say(&format!("action {}", action.name), acted.map(|()| format!("{} at {node}", since(start))));
        }
        if let Some(dump) =
            cluster.nodes().iter().find_map(|node| system.capabilities().inspector.dump(cluster.spec(node)))
        {
            lines.say("replicas", within(cluster.start_limit(), dump).await.map(told).map_err(|it| it.to_string()));
        }
        subject.kill_and_restart(lines).await;
        let _unwritten = fs::write(run.history(), "");
        if let Some(check) =
            system.capabilities().inspector.own_check(cluster.spec(&cluster.nodes()[0]), &run.history())
        {
            let result = check.await;
            let said = format!("{} with an empty history: {}", result.verdict, result.summary);
            lines.say("check", if result.verdict == Verdict::Valid { Ok(said) } else { Err(said) });
        }
    };
    tokio::select! {
        () = steps => {}
        never = cluster.restart_stopped() => match never {},
    }
    finish(&cluster, lines).await;
}

/// Reports the hooks and the nodes that have crashed, and stops the others.
pub(super) async fn finish(cluster: &Cluster, lines: &Lines<'_>) {
    cluster.run_all_pre_stops().await;
    let failures = cluster.hook_failures();
    let has_hooks = |node: &String| cluster.has_hook(node, Hook::PostStart) || cluster.has_hook(node, Hook::PreStop);
    if failures.is_empty() && cluster.nodes().iter().any(has_hooks) {
        lines.say("hooks", Ok("each command of `post_start` and `pre_stop` has succeeded".to_owned()));
    }
    for failure in failures {
        lines.say("hooks", Err(failure.sentence));
    }
    for exit in cluster.unexpected_exits() {
        lines.say("processes", Err(format!("{}; its last output:\n{}", exit.summary(), exit.last_output)));
    }
    cluster.stop().await;
}

fn told(Dump { revision, content }: Dump) -> String {
    let entries = Entries::of(&content, false).count();
    match revision {
        Some(revision) => format!("a node is at revision {revision} (entries: {entries})"),
        None => format!("a node shows no revision, so different data is only a missed limit (entries: {entries})"),
    }
}

/// The cluster that is examined.
struct Subject<'a> {
    cluster: &'a Cluster,
    nodes: Arc<[Endpoint]>,
    /// The operations with which the system shows that it serves.
    kind: OperationKind,
}

impl Subject<'_> {
    async fn come_up(&self, start: Instant) -> Result<String, String> {
        let ready = since(start);
        await_cluster(self.cluster, self.kind).await.map_err(|(NotUp::System(it) | NotUp::Description(it))| it)?;
        self.service(self.cluster.start_limit()).await?;
        let leader = self.cluster.leader().await.map(|(leader, _)| format!(", and {leader} leads")).unwrap_or_default();
        Ok(format!("the nodes were ready after {ready}, and served after {}{leader}", since(start)))
    }

    fn timeout(&self) -> Duration {
        Duration::from_millis(self.cluster.test().operation_timeout_ms)
    }

    async fn service(&self, limit: Duration) -> Result<(), String> {
        let served =
            wait_for_service(self.cluster.system(), self.kind, &self.nodes, self.nodes.len(), self.timeout(), limit);
        served.await.map(drop).map_err(|error| format!("the cluster did not serve within {}: {error}", Span(limit)))
    }

    /// Waits until a node leads that is not `old`.
    async fn leader(&self, old: Option<&str>) -> Result<String, String> {
        let (start, limit) = (Instant::now(), OVERTIME * self.cluster.profile().fail_over);
        while start.elapsed() < limit {
            match self.cluster.leader().await {
                Some((leader, _)) if Some(leader.as_str()) != old => return Ok(leader),
                _ => sleep(PAUSE).await,
            }
        }
        Err(format!("no node said within {} that it leads", Span(limit)))
    }

    /// Returns the client with this number. Clients take turns among the nodes.
    fn client(&self, data: DataType, process: u64) -> Box<dyn Client> {
        let (homes, reads) = (self.nodes.len(), ReadConsistency::Leader);
        let spec = ClientSpec { nodes: Arc::clone(&self.nodes), homes, process, concurrency: 1, data, reads };
        self.cluster.system().client(spec, Arc::new(StandardMapping { data, reads }))
    }

    /// An operation that changed nothing is repeated at the next node, because a follower may refuse it or be behind.
    async fn try_operations(&self, data: DataType, tries: &[operations::Try]) -> Result<String, String> {
        let (homes, client) = (self.nodes.len(), |process| self.client(data, process));
        let (mut process, mut current, mut times, mut kept) = (0, client(0), Vec::new(), 0.into());
        for one in tries {
            let (first, begun) = (process, Instant::now());
            let recovery = Duration::from_millis(self.cluster.test().recovery_ms);
            let patience = if one.waits() { recovery } else { 2 * self.timeout() };
            loop {
                current.prepare().await;
                // The first operation on a key may have to create a table or a queue.
                let (start, limit) = (Instant::now(), self.timeout().max(self.cluster.profile().fail_over));
                let wait = (2 * begun.elapsed()).min(patience.saturating_sub(begun.elapsed()));
                let Err(miss) = one.with(&mut *current, limit, wait, &mut kept).await else {
                    break times.push(format!("{} {}", one.operation.f, since(start)));
                };
                if !miss.is_harmless || process - first >= homes as u64 && begun.elapsed() > patience {
                    return Err(miss.sentence);
                }
                process += 1;
                current = client(process);
                sleep(PAUSE).await;
            }
        }
        Ok(times.join(", "))
    }

    /// Measures the time until the others serve, from now on. `node` was just killed.
    async fn try_fail_over(&self, node: &str, has_led: bool, keys: Option<&mut Keys<'_>>) -> Result<String, String> {
        let (start, limit) = (Instant::now(), self.cluster.profile().fail_over);
        let successor = match has_led {
            true => format!("{} leads, and", self.leader(Some(node)).await?),
            false => "the file names no leader;".to_owned(),
        };
        let elected = has_led.then(|| start.elapsed());
        let time = if let Some(keys) = keys {
            let unserved = |error| format!("a key was not served within {}: {error}", Span(OVERTIME * limit));
            let interruption = keys.interruption(start, OVERTIME * limit).await.map_err(unserved)?;
            self.service(OVERTIME * limit).await?;
            interruption.or(elected)
        } else {
            self.service(OVERTIME * limit).await?;
            Some(start.elapsed())
        };
        let Some(time) = time else {
            return Ok(format!("none was measured, because the kill of {node} interrupted none of {KEYS} keys"));
        };
        let said = format!("{successor} the cluster served {} after the kill of {node}", rounded(time));
        match time > limit {
            true => Err(format!("{said}; raise `fail_over`, which is {}", Span(limit))),
            false => Ok(format!("{said}; `fail_over` allows {}", Span(limit))),
        }
    }

    /// Kills the leader, or the first node, waits for the others to serve if they should, and starts it again.
    async fn kill_and_restart(&self, lines: &Lines<'_>) {
        let (cluster, test) = (self.cluster, self.cluster.test());
        let limit = cluster.profile().fail_over;
        let leader = if cluster.profile().names_leader { self.leader(None).await.ok() } else { None };
        let node = leader.as_ref().unwrap_or(&cluster.nodes()[0]);
        if super::roles::kill().spares(cluster.role_spec(node)) {
            (lines.print)("note     restart: not tried, because the first role is exempt from kills");
            return;
        }
        let first = test.first_nodes().len();
        let can_fail_over =
            first > test.roles.first().map(|role| role.needs).unwrap_or_default().of(first) && first > 1;
        let data = if cluster.system().offers(OperationKind::REGISTER, "write") {
            DataType::Register
        } else {
            self.kind.data()
        };
        let connect = |process| self.client(data, process);
        let others = (0..).zip(&*self.nodes).filter(|(_, other)| other.name != *node).map(|(number, _)| number);
        let has_update = operations::update(data, 0)
            .is_some_and(|update| cluster.system().offers(OperationKind::Data(data), &update.f));
        let mut keys = match can_fail_over && has_update && test.demands_service() {
            true => Keys::prepare(data, (others.collect(), &connect), self.timeout(), limit).await,
            false => None,
        };
        if let Err(error) =
            self.service(cluster.start_limit()).await.and(cluster.kill(node).await.map_err(|it| it.to_string()))
        {
            lines.say("restart", Err(error));
            return;
        }
        if !test.demands_service() {
            (lines.print)("note     failover: not tried, because the file has no `fail_over`");
        } else if can_fail_over {
            lines.say("failover", self.try_fail_over(node, leader.is_some(), keys.as_mut()).await);
        } else {
            (lines.print)("note     failover: not tried, because the system needs each of these nodes");
        }
        let start = Instant::now();
        let restarted = async {
            cluster.restart(node).map_err(|error| error.to_string())?;
            cluster.wait_answering(node, cluster.restart_limit()).await.map_err(|error| error.to_string())?;
            let ready = since(start);
            self.service(Duration::from_millis(test.recovery_ms)).await?;
            Ok(format!("{node} was ready after {ready}, and the cluster served after {}", since(start)))
        };
        lines.say("restart", restarted.await);
    }
}
