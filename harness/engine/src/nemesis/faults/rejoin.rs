//! Changes of the members of a system whose removed nodes never return with their data. A removed node is killed, and its
//! data is deleted. A new member starts empty.
//!
//! Each change is repeated until the system confirms it, even after the planned end of the fault. Otherwise a request that
//! is executed late could remove a node whose end would then count as a crash.

use super::{
    NemesisContext, Reservation,
    kill::{ANSWER_STEP, bring_back},
    membership::Members,
};
use crate::{
    history::Fault,
    system::{Change, Joining},
    world::ProcessState,
};
use std::time::{Duration, Instant};

/// The pause between two requests, and between two starts of a node that has not joined.
const PAUSE: Duration = Duration::from_millis(250);
/// The longest time that the members get to learn of a new node before it starts.
const HEAD_START_MAX: Duration = Duration::from_secs(4);

const ENDS: &str = "ends of joining nodes";
const GIVEN_UP: &str = "changes given up";

pub(super) fn gaps(faults: &[Fault], _nodes: &[String]) -> Vec<String> {
    let given_up = faults.iter().filter(|fault| fault.evidence.numbers.contains_key(GIVEN_UP));
    given_up.map(|_| "a change of the members was given up: it did not end in time".to_owned()).collect()
}

pub(super) fn warning(faults: &[Fault]) -> Option<String> {
    let given_up = faults.iter().filter(|fault| fault.evidence.numbers.contains_key(GIVEN_UP));
    let parts = Vec::from_iter(given_up.map(|it| format!("{} stayed in force: {}", it.summary, it.evidence.note)));
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// Changes the members, and knows them by the changes that the system has confirmed.
pub(super) struct Rejoiner<'a> {
    context: &'a NemesisContext<'a>,
    fault: u64,
    members: Members,
    /// Whether a change was given up, so that the members are not known.
    is_lost: bool,
    pub requests: u64,
    /// How often a node has ended by itself while it joined.
    ends: u64,
}

impl<'a> Rejoiner<'a> {
    pub fn new(context: &'a NemesisContext<'a>, fault: u64, members: Members) -> Rejoiner<'a> {
        Rejoiner { context, fault, members, is_lost: false, requests: 0, ends: 0 }
    }

    /// Adds what went wrong to the evidence of a fault.
    pub fn report(&self, fault: &mut Fault) {
        let numbers = [(ENDS, self.ends), (GIVEN_UP, self.is_lost.into())].into_iter().filter(|(_, count)| *count > 0);
        fault.evidence.numbers.extend(numbers.map(|(name, count)| (name.to_owned(), count)));
    }

    /// Removes and then adds nodes, until these are the members.
    pub async fn reach(&mut self, wanted: &Members) -> Result<(), String> {
        if self.is_lost {
            return Err("the last change was not confirmed".to_owned());
        }
        self.is_lost = true;
        for node in &self.members - wanted {
            self.remove(&node).await?;
        }
        for node in wanted - &self.members {
            self.add(&node).await?;
        }
        self.is_lost = false;
        Ok(())
    }

    async fn remove(&mut self, node: &str) -> Result<(), String> {
        let (context, cluster) = (self.context, self.context.cluster);
        // No other fault may start the node until it has joined again.
        context.reservations.take(node, Reservation::Killed);
        cluster.set_changing(node, true);
        let others: Members = self.members.iter().filter(|member| *member != node).cloned().collect();
        context.may_vote(others.clone());
        let mut patience = Patience::new(context, self.fault);
        while let Err(error) = self.ask(&Change::Remove(node), &others).await {
            if !patience.wait().await {
                bring_back(context, node).await;
                return Err(error);
            }
        }
        context.vote(others.clone());
        self.members = others;
        cluster.erase(node).await.map_err(|error| error.to_string())
    }

    async fn add(&mut self, node: &str) -> Result<(), String> {
        let (context, cluster, others) = (self.context, self.context.cluster, self.members.clone());
        let all: Members = others.iter().cloned().chain([node.to_owned()]).collect();
        cluster.set_changing(node, true);
        cluster.let_join(node, &others);
        context.may_vote(all.clone());
        let (mut patience, mut head_start) = (Patience::new(context, self.fault), Duration::ZERO);
        while !self.try_to_join(node, head_start, &mut patience).await? {
            self.ends += 1;
            self.withdraw(node, &mut patience).await?;
            if !patience.wait().await {
                return Err(format!("{node} ended by itself each time that it was added"));
            }
            head_start = (2 * head_start).clamp(PAUSE, HEAD_START_MAX);
        }
        cluster.set_changing(node, false);
        cluster.disk(node).inspect(|disk| disk.settle());
        context.vote(all.clone());
        self.members = all;
        bring_back(context, node).await;
        Ok(())
    }

    /// Adds an empty node, and waits until it answers. Returns false if it ends by itself.
    ///
    /// A node may end because the others do not know it yet. With a `head_start`, the request comes that long before it.
    async fn try_to_join(
        &mut self,
        node: &str,
        head_start: Duration,
        patience: &mut Patience<'_>,
    ) -> Result<bool, String> {
        let (cluster, others) = (self.context.cluster, self.members.clone());
        let starts_first =
            cluster.system().capabilities().membership.is_some_and(|it| it.joining() == Joining::EmptyBeforeRequest);
        let add = Change::Add(node, cluster.spec(node).listen, cluster.client_address(node));
        let mut changes = vec![Change::Promote(node), add];
        if !head_start.is_zero() && self.ask(&changes[1], &others).await.is_ok() {
            changes.pop();
            cluster.sleep(head_start).await;
        }
        loop {
            let mut step = async || {
                if (starts_first || changes.len() < 2) && !self.context.lives(node) {
                    if cluster.take_excused_end(node) {
                        return Ok(Some(false));
                    }
                    cluster.restart(node).map_err(|error| error.to_string())?;
                }
                let Some(change) = changes.last() else {
                    let answer = cluster.wait_answering(node, ANSWER_STEP).await;
                    return answer.map(|_| Some(true)).map_err(|error| error.to_string());
                };
                self.ask(change, &others).await?;
                changes.pop();
                Ok(None)
            };
            match step().await {
                Ok(Some(has_joined)) => return Ok(has_joined),
                Err(error) if !patience.wait().await => return Err(error),
                _ => {}
            }
        }
    }

    /// Deletes the data of a node that gave up joining, because it may have stored an outdated view of the members. It may
    /// also have acknowledged entries, so the system has to confirm its removal first.
    async fn withdraw(&mut self, node: &str, patience: &mut Patience<'_>) -> Result<(), String> {
        let (cluster, others) = (self.context.cluster, self.members.clone());
        while let Err(error) = self.ask(&Change::Remove(node), &others).await {
            if !patience.wait().await {
                return Err(format!("{node} ended by itself while it joined, and its removal failed: {error}"));
            }
            // The removal may need the vote of the node.
            if !self.context.lives(node) {
                cluster.restart(node).map_err(|error| error.to_string())?;
            }
        }
        cluster.erase(node).await.map_err(|error| error.to_string())?;
        cluster.take_excused_end(node);
        Ok(())
    }

    /// Sends one request to the leader or, if the system names none, to one of `others` after the other.
    async fn ask(&mut self, change: &Change<'_>, others: &Members) -> Result<(), String> {
        let cluster = self.context.cluster;
        let asked = if cluster.profile().names_leader {
            cluster.leader().await.map(|(leader, _)| leader).ok_or("no node leads")?
        } else {
            let running: Vec<_> = others.iter().filter(|node| cluster.state(node) == ProcessState::Running).collect();
            (*running.get(self.requests as usize % running.len().max(1)).ok_or("no member runs")?).clone()
        };
        self.requests += 1;
        cluster.ask_for_change(&asked, change, cluster.test().fail_over()).await
    }
}

/// The time that a change may still take. It is given up only if it has had all of that time without another fault.
pub(super) struct Patience<'a> {
    context: &'a NemesisContext<'a>,
    fault: u64,
    calm_since: Instant,
}

impl<'a> Patience<'a> {
    pub fn new(context: &'a NemesisContext<'a>, fault: u64) -> Patience<'a> {
        Patience { context, fault, calm_since: context.cluster.now() }
    }

    pub fn has_time(&mut self) -> bool {
        let (context, cluster) = (self.context, self.context.cluster);
        // A fault that is to be left in place ends only with the workload, which may wait for this change.
        let is_hindered = !context.is_alone(self.fault) && !cluster.test().leave_broken;
        if is_hindered || context.has_planned_time() {
            self.calm_since = cluster.now();
        }
        cluster.now() - self.calm_since < cluster.start_limit() + cluster.restart_limit()
    }

    /// Waits until the next attempt. Returns false if there is no time for one.
    async fn wait(&mut self) -> bool {
        self.context.cluster.sleep(PAUSE).await;
        self.has_time()
    }
}
