//! Waits for the conditions of a fault.

use super::{
    Event, PlannedFault, Wait,
    run::{NemesisContext, POLL_NS},
    wait::Stage,
};
use crate::{
    cluster::{Cluster, Tail},
    disk::{FileCall, Hold},
    history::{
        Occurrences,
        trace::{TraceEvent, TraceEventKind},
    },
    nemesis::{EPISODE, plan::point::AwaitedPoint},
    pattern::occurs,
};
use futures_util::future::{OptionFuture, select_all};
use std::{future::pending, time::Duration};
use tokio::{io::AsyncReadExt, net::unix::pipe::Receiver, time::timeout};

/// How often to look for a new line, role or process. The moment of such an event is soon over.
const EVENT_POLL: Duration = Duration::from_millis(3);
const POLL: Duration = Duration::from_nanos(POLL_NS);

impl NemesisContext<'_> {
    /// Waits until the conditions of a fault are met, and then until its start. In the returned plan, times count from
    /// the start of the run. A file operation is still held if the fault begins right at it.
    ///
    /// # Errors
    /// Returns the reason why the fault did not begin.
    pub(super) async fn await_turn(&self, planned: &PlannedFault) -> Result<(PlannedFault, Option<Hold>), String> {
        let (mut planned, mut hold) = (planned.clone(), None);
        let has_waited = self.cluster.test().is_cued() && matches!(planned.when.first(), Some(Wait::Time(_)));
        for wait in &planned.when[usize::from(has_waited)..] {
            // The node goes on only when its next operation can be held, too.
            let next = async { tokio::join!(biased; self.await_condition(&planned, wait), async { drop(hold) }).0 };
            hold = tokio::select! {
                biased;
                () = self.stopped() => return Err(format!("the workload was over before this could be said: {wait}")),
                held = next => held.filter(|_| planned.start_ns == 0),
            };
        }
        if !planned.when.is_empty() {
            let now = self.now();
            planned.start_ns += now;
            planned.end_ns += now;
        }
        // A timer would wait for the next whole millisecond.
        let has_come = self.now() >= planned.start_ns && !self.is_over() || self.sleep_until(planned.start_ns).await;
        if has_come && !self.cluster.profile().has_server && !planned.awaits_node() {
            self.cluster.activity.await_driver(planned.random).await;
            planned.end_ns += self.now().saturating_sub(planned.start_ns);
        }
        if let Some((file, times)) = planned.awaited_write().filter(|_| has_come) {
            let next = async { tokio::join!(biased; self.await_write(&planned, file, times), async { drop(hold) }).0 };
            hold = tokio::select! {
                biased;
                () = self.stopped() => return Err(format!("the workload was over before that write of `{file}`")),
                held = next => held,
            };
            planned.end_ns += self.now().saturating_sub(planned.start_ns);
        }
        if let Some(awaited) = planned.awaited_point()?.filter(|_| has_come) {
            drop(hold);
            let (node, held) = tokio::select! {
                biased;
                () = self.stopped() => return Err(format!("the workload was over before that {}", awaited.point)),
                reached = self.await_point(&planned, &awaited) => reached,
            };
            let now = self.now();
            (planned.start_ns, planned.end_ns) = (now, now + planned.end_ns - planned.start_ns);
            planned.nodes = vec![node];
            planned.parameters.remove(EPISODE.name);
            hold = held;
        }
        has_come.then_some((planned, hold)).ok_or_else(|| "the workload ended before the fault began".to_owned())
    }

    /// Returns the nodes of a fault, or those of the first role if it names none.
    async fn awaited_nodes(&self, planned: &PlannedFault) -> Vec<String> {
        let mut nodes = if planned.nodes.is_empty() { self.cluster.test().first_nodes() } else { Vec::new() };
        for node in &planned.nodes {
            nodes.push(self.resolve(planned, node).await);
        }
        nodes
    }

    /// Returns the first of the nodes of a fault that comes to its point.
    async fn await_point(&self, planned: &PlannedFault, awaited: &AwaitedPoint) -> (String, Option<Hold>) {
        let AwaitedPoint { point, times } = awaited;
        let mut nodes = self.awaited_nodes(planned).await;
        nodes.retain(|node| self.cluster.disk(node).is_some());
        let disks = nodes.iter().filter_map(|node| self.cluster.disk(node));
        let calls =
            Vec::from_iter(disks.map(|it| it.hold_before_in(Some(point.context), point.call, &point.file, *times)));
        if calls.is_empty() {
            return pending().await;
        }
        let (hold, position, _) = select_all(calls).await;
        (nodes.swap_remove(position), hold.ok())
    }

    /// Waits until one of the nodes of a fault is about to write a file for the last of so many times.
    async fn await_write(&self, planned: &PlannedFault, file: &str, times: u64) -> Option<Hold> {
        let nodes = self.awaited_nodes(planned).await;
        let disks = nodes.iter().filter_map(|node| self.cluster.disk(node));
        let writes = Vec::from_iter(disks.map(|disk| disk.hold_before(FileCall::Write, file, times)));
        if writes.is_empty() { pending().await } else { select_all(writes).await.0.ok() }
    }

    async fn await_condition(&self, planned: &PlannedFault, wait: &Wait) -> Option<Hold> {
        let cluster = self.cluster;
        match wait {
            Wait::Begun(fault) => self.await_stage(*fault, Stage::Begun).await,
            Wait::Healed(fault) => self.await_stage(*fault, Stage::Over).await,
            Wait::Time(time) => cluster.sleep(*time).await,
            Wait::Leader => {
                while cluster.leader().await.is_none() {
                    cluster.sleep(POLL).await;
                }
            }
            Wait::Snapshot(node) => {
                let mut trace = Tail::from_start(cluster.spec(&self.resolve(planned, node).await).trace.clone());
                let is_install = |line: &str| {
                    serde_json::from_str(line)
                        .is_ok_and(|it: TraceEvent| matches!(it.kind, TraceEventKind::Install { .. }))
                };
                while !trace.lines().lines().any(is_install) {
                    cluster.sleep(POLL).await;
                }
            }
            Wait::Event { node: Some(node), event, times } => {
                return await_event(cluster, &self.resolve(planned, node).await, event, *times).await;
            }
            Wait::Event { node: None, event, times } => {
                let nodes = cluster.test().first_nodes();
                let each = nodes.iter().map(|node| Box::pin(await_event(cluster, node, event, *times)));
                let (hold, position, _) = select_all(each).await;
                self.begin_episode_at(planned, position).await;
                return hold;
            }
        }
        None
    }
}

/// Waits until there may be a new line. A simulation reports each at once, before its writer goes on.
struct News<'a> {
    cluster: &'a Cluster,
    appends: Option<Receiver>,
}

impl News<'_> {
    fn of(cluster: &Cluster) -> News<'_> {
        News { cluster, appends: simulator::guest::open_appends().and_then(Receiver::from_file_unchecked).ok() }
    }

    async fn wait(&mut self) {
        match &mut self.appends {
            // A program may write its lines without appending, and a decoder takes its time.
            Some(appends) => drop(timeout(POLL, appends.read_u64()).await),
            None => self.cluster.sleep(EVENT_POLL).await,
        }
    }
}

/// Waits until an event has happened so many times from now on.
async fn await_event(cluster: &Cluster, node: &str, event: &Event, times: u64) -> Option<Hold> {
    let mut seen = 0;
    match event {
        Event::File(event) => {
            let Some(disk) = cluster.disk(node) else { return pending().await };
            let mut held = disk.hold_at(event.clone(), times).await;
            while held.is_err() {
                held = disk.hold_at(event.clone(), 1).await;
            }
            return held.ok();
        }
        Event::Line(pattern) => {
            let (mut news, mut output) = (News::of(cluster), Tail::from_end(cluster.outputs(node)));
            while seen < times {
                news.wait().await;
                seen += output.lines().lines().filter(|line| occurs(pattern, line)).count() as u64;
            }
        }
        Event::Assertion(_) | Event::Message(_) => {
            let is_meant = |counted: &Event| match (event, counted) {
                (Event::Assertion(pattern), Event::Assertion(message)) => occurs(pattern, message),
                _ => event == counted,
            };
            let count = || {
                counted_events(cluster, node).iter().filter(|(it, _)| is_meant(it)).map(|it| it.1.count).sum::<u64>()
            };
            let (mut news, is_message) = (News::of(cluster), matches!(event, Event::Message(_)));
            let is_exact = news.appends.is_some();
            let (monitor, assertions) = (
                cluster.monitor().filter(|_| is_exact && is_message),
                cluster.assertions().filter(|_| is_exact && !is_message),
            );
            let catch_up = || OptionFuture::from(assertions.map(|all| all.catch_up(false)));
            catch_up().await;
            let before = count();
            while count() - before < times {
                tokio::select! {
                    () = news.wait() => {}
                    Some(()) = OptionFuture::from(monitor.map(|it| it.has_seen.notified())) => {}
                }
                catch_up().await;
            }
        }
        Event::Role(wanted) => {
            let mut has_role = cluster.role(node).await.is_some_and(|role| role == *wanted);
            while seen < times {
                let asked = cluster.now();
                if let Some(role) = cluster.role(node).await {
                    seen += u64::from(!has_role && role == *wanted);
                    has_role = role == *wanted;
                }
                if seen < times {
                    // A command that prints the leader may need much of the processors.
                    cluster.sleep((cluster.now() - asked).max(3 * EVENT_POLL)).await;
                }
            }
        }
        Event::Start => {
            let mut last = cluster.life(node);
            while seen < times {
                cluster.sleep(EVENT_POLL).await;
                let life = cluster.life(node);
                seen += u64::from(life.is_some() && life != last);
                last = life;
            }
        }
    }
    None
}

/// Returns the assertions that a node has reached and the rare messages that it has sent.
pub(crate) fn counted_events(cluster: &Cluster, node: &str) -> Vec<(Event, Occurrences)> {
    let sent = cluster.monitor().into_iter().flat_map(|monitor| monitor.events(node));
    let mut events = Vec::from_iter(sent.map(|(kind, count)| (Event::Message(kind), count)));
    if let Some(all) = cluster.assertions().map(|all| all.so_far()) {
        let named = all.reached(node).filter(|(message, _)| !message.trim().is_empty());
        events.extend(named.map(|(message, count)| (Event::Assertion(message.to_owned()), count)));
    }
    events
}
