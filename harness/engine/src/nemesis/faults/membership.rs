//! Changes of the members and of the leader, as an operator makes them. To undo the fault, the original members are
//! restored, except at the end of a run with `leave_broken`. The evidence is the configuration that a leader reports
//! afterwards, or which node leads.
//!
//! A change is requested until it is in effect, because other faults may cause answers to be lost and leaders to fail.
//! If it is never seen in effect, it is unknown whether it took place.
//!
//! A node that is removed continues to run, and returns with the data that it had. A node that is added has a process
//! only while it is needed. Its data directory is empty the first time. `rejoin.rs` has the steps for systems that do not
//! allow this.

use super::{
    rejoin::{self, Patience, Rejoiner},
    *,
};
use crate::{
    system::{Change, Joining, NodeStatus},
    world::ProcessState,
};
use std::collections::BTreeSet;

/// How long a request may take. A change is answered when it is committed.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause between two attempts.
const PAUSE: Duration = Duration::from_millis(50);

pub(super) const FAMILY: Family = Family {
    name: "membership",
    summary: "add, remove and replace nodes, and transfer the leadership",
    kinds: &[&GROW, &SHRINK, &REPLACE, &REMOVE_LEADER, &TRANSFER],
};

const GROW: FaultKind = FaultKind {
    name: "grow",
    summary: "add a new node to the members",
    needs: Need::Members,
    parameters: &[],
    // There is only one spare node, so there is nothing to choose.
    aims: Aims::Nodes(&[One]),
    processes: Processes::Replaced,
    purposes: &[(Any, 1.0), (Operation, 1.0)],
    traits: Traits {
        words: Words::Always("was to add a member"),
        needs_no_target: true,
        gaps: Some(rejoin::gaps),
        warning: Some(rejoin::warning),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(change_members(context, Wish::Grow, planned, fault)),
};

const SHRINK: FaultKind = FaultKind {
    name: "shrink",
    summary: "remove a node from the members",
    purposes: &[(Any, 1.0), (Operation, 3.0)],
    traits: Traits { words: Words::Shown("removed {nodes} from the members"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(change_members(context, Wish::Shrink, planned, fault)),
    ..GROW
};

const REPLACE: FaultKind = FaultKind {
    name: "replace",
    summary: "replace a member with a new node",
    purposes: &[(Any, 1.0), (Operation, 2.0)],
    inject: |context, planned, fault| Box::pin(change_members(context, Wish::Replace, planned, fault)),
    ..SHRINK
};

const REMOVE_LEADER: FaultKind = FaultKind {
    name: "remove-leader",
    summary: "remove the leader from the members",
    aims: Aims::Nodes(&[Leader]),
    purposes: &[(Any, 1.0), (Operation, 2.0)],
    ..SHRINK
};

const TRANSFER: FaultKind = FaultKind {
    name: "transfer",
    summary: "transfer the leadership to another node",
    needs: Need::Transfer,
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Operation, 3.0), (HandOver, 1.0)],
    traits: Traits { words: Words::Shown("made {nodes} the leader"), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(transfer(context, planned, fault)),
    ..GROW
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Wish {
    Grow,
    Shrink,
    Replace,
}

pub(super) type Members = BTreeSet<String>;

async fn change_members(context: &NemesisContext<'_>, wish: Wish, planned: &PlannedFault, fault: &mut Fault) {
    let (mut are_changed, cluster) = (context.operator.lock().await, context.cluster);
    let founders: Members = cluster.test().first_nodes().into_iter().collect();
    let rejoins =
        cluster.system().capabilities().membership.is_some_and(|members| members.joining() != Joining::WithData);
    let mut wanted = founders.clone();
    let mut notes = Vec::new();
    if let Some(reason) = obstacle(context, planned, if wish == Wish::Grow { 1 } else { 3 }) {
        fault.evidence.note = reason;
        return;
    }
    if *are_changed {
        fault.evidence.note = "an earlier change was not confirmed, so the members are not known".to_owned();
        return;
    }
    if wish != Wish::Grow {
        // The data of a node cannot be deleted while another fault works on it.
        let is_free = |node: &str| !(rejoins && context.reservations.is_held(node, Reservation::Killed));
        let is_eligible = |node: &str| founders.contains(node) && is_free(node);
        let Some(choice) = context.choose_awaited("lived", is_eligible, planned, fault).await else { return };
        wanted.retain(|node| !choice.nodes.contains(node));
        notes = choice.notes;
    }
    if wish != Wish::Shrink {
        let spare = &cluster.spares()[0];
        wanted.insert(spare.clone());
        fault.summary += &format!(" +{spare}");
    }

    fault.started = Some(context.now());
    let mut operator = Operator::new(context);
    operator.rejoiner = rejoins.then(|| Rejoiner::new(context, fault.id, founders.clone()));
    if rejoins {
        // These changes take seconds.
        context.tell(fault);
    }
    let reached = operator.reach(&wanted, || context.may_wait(planned)).await;
    // If no request was necessary, the members were already as wanted.
    let is_changed = reached.is_ok() && operator.requests > 0;
    fault.evidence.effect = if is_changed { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.note = told("voters", &wanted, &reached, rejoins);
    fault.evidence.numbers.insert("requests".to_owned(), operator.requests);
    match &operator.rejoiner {
        Some(rejoiner) => rejoiner.report(fault),
        None => context.tell(fault),
    }
    context.await_end(planned, fault).await;
    if context.leaves() {
        fault.evidence.note += "; left so";
        notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
        return;
    }

    let mut patience = Patience::new(context, fault.id);
    let restored = operator.reach(&founders, || patience.has_time()).await;
    *are_changed = restored.is_err();
    operator.rejoiner.iter().for_each(|rejoiner| rejoiner.report(fault));
    fault.healed = restored.is_ok().then(|| context.now());
    fault.evidence.numbers.insert("requests until undone".to_owned(), operator.requests);
    fault.evidence.note += &format!("; then {}", told("voters", &founders, &restored, rejoins));
    if restored.is_ok() && operator.stop_spares().await {
        notes.push("the process of who was added is gone".to_owned());
    }
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Transfers the leadership. There is nothing to undo, because the new leader may lead for the rest of the run.
async fn transfer(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let (_turn, mut notes) = (context.operator.lock().await, Vec::new());
    if let Some(reason) = obstacle(context, planned, 2) {
        fault.evidence.note = reason;
        return;
    }
    let before = context.cluster.leader().await.map(|(leader, _)| leader);
    let nodes = context.choose(|node| before.as_deref() != Some(node), planned, fault, &mut notes).await;
    let Some(target) = nodes.first() else {
        fault.evidence.note = "no other node can lead".to_owned();
        return;
    };
    fault.started = Some(context.now());
    let mut operator = Operator::new(context);
    // If the target is already the leader, another node is made the leader first. Otherwise nothing would happen.
    let mut has_led_before = before.as_ref() == Some(target);
    let is_up = |node: &&String| *node != target && context.cluster.state(node) == ProcessState::Running;
    if has_led_before && let Some(other) = context.cluster.nodes().iter().find(is_up) {
        has_led_before = operator.let_lead(other, planned).await.is_err();
    }
    let outcome = operator.let_lead(target, planned).await;
    let is_taken = outcome.is_ok() && !has_led_before && operator.requests > 0;
    fault.evidence.effect = if is_taken { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.numbers.insert("requests".to_owned(), operator.requests);
    let before = before.as_deref().unwrap_or("no node");
    fault.evidence.note = format!("{before} led; {}", told("leader", &[target.clone()].into(), &outcome, false));
    fault.healed = Some(context.now());
}

/// Returns the reason why a change cannot be made, if there is one.
fn obstacle(context: &NemesisContext<'_>, planned: &PlannedFault, nodes_min: usize) -> Option<String> {
    let cluster = context.cluster;
    let nodes = cluster.test().first_nodes().len();
    if nodes < nodes_min {
        return Some(format!("{nodes} nodes are too few"));
    }
    (context.now() >= planned.end_ns).then(|| "the change before was under way until the end".to_owned())
}

/// Describes an outcome: `voters n1 n2, read back`, or why it was not reached.
fn told(what: &str, wanted: &Members, outcome: &Result<(), String>, is_only_confirmed: bool) -> String {
    let names = wanted.iter().cloned().collect::<Vec<_>>().join(" ");
    match outcome {
        Ok(()) if is_only_confirmed => format!("{what} {names}, confirmed by the system"),
        Ok(()) => format!("{what} {names}, read back"),
        Err(error) => format!("{what} {names} wanted and not seen: {error}"),
    }
}

/// Requests changes, as an operator does.
struct Operator<'a> {
    context: &'a NemesisContext<'a>,
    requests: u64,
    /// Changes the members in place of this operator, if removed nodes cannot return with their data.
    rejoiner: Option<Rejoiner<'a>>,
}

impl<'a> Operator<'a> {
    fn new(context: &'a NemesisContext<'a>) -> Operator<'a> {
        Operator { context, requests: 0, rejoiner: None }
    }

    /// Sends one request to the leader. After an error it is unknown whether the change will take place.
    async fn ask(&mut self, leader: &str, change: &Change<'_>) -> Result<(), String> {
        self.requests += 1;
        self.context.cluster.ask_for_change(leader, change, ANSWER_TIMEOUT).await
    }

    /// Repeats the request until this node leads, or until the time is over.
    async fn let_lead(&mut self, target: &String, planned: &PlannedFault) -> Result<(), String> {
        let mut last = "there was no time to ask".to_owned();
        loop {
            let leader = self.context.cluster.leader().await.map(|(leader, _)| leader);
            match &leader {
                Some(leader) if leader == target => return Ok(()),
                _ if !self.context.may_wait(planned) => return Err(last),
                Some(leader) => {
                    let asked = self.ask(leader, &Change::Transfer(target)).await;
                    last = asked.err().unwrap_or_else(|| format!("{leader} leads"));
                }
                None => last = "no node leads".to_owned(),
            }
            // The old leader answers as soon as it is a follower. The new one may need a moment to learn that it leads.
            self.context.cluster.sleep(PAUSE).await;
        }
    }

    /// Requests one change after the other until exactly the wanted nodes vote, and there are no other members. Nodes
    /// are removed before others are added. This keeps the number of voters low, so a majority of the nodes that stay
    /// is always sufficient.
    async fn reach(&mut self, wanted: &Members, mut has_time: impl FnMut() -> bool) -> Result<(), String> {
        if let Some(rejoiner) = &mut self.rejoiner {
            let reached = rejoiner.reach(wanted).await;
            self.requests = rejoiner.requests;
            return reached;
        }
        let cluster = self.context.cluster;
        let mut last = "there was no time to ask".to_owned();
        while has_time() {
            if self.context.leaves() {
                // The core is being chosen from the nodes that may vote now, so the members must not change any more.
                return Err("the workload was over".to_owned());
            }
            let asked = match cluster.leader_status().await {
                Some((_, status)) if is_reached(&status, wanted) => {
                    self.context.vote(wanted.clone());
                    return Ok(());
                }
                Some((leader, status)) => self.next_change(&leader, &status, wanted).await,
                None => Err("no node leads".to_owned()),
            };
            if let Err(error) = asked {
                last = error;
                cluster.sleep(PAUSE).await;
            }
        }
        Err(last)
    }

    async fn next_change(&mut self, leader: &str, status: &NodeStatus, wanted: &Members) -> Result<(), String> {
        let (context, cluster) = (self.context, self.context.cluster);
        let mut voters: Members = status.voters.iter().cloned().collect();
        let members = || status.voters.iter().chain(&status.learners);
        if let Some(extra) = members().find(|member| !wanted.contains(*member)) {
            voters.remove(extra);
            context.may_vote(voters);
            return self.ask(leader, &Change::Remove(extra)).await;
        }
        let Some(missing) = wanted.iter().find(|node| !status.voters.contains(node)) else { return Ok(()) };
        if status.learners.contains(missing) {
            voters.insert(missing.clone());
            context.may_vote(voters);
            return self.ask(leader, &Change::Promote(missing)).await;
        }
        if cluster.spares().contains(missing) && cluster.state(missing) != ProcessState::Running {
            cluster.restart(missing).map_err(|error| error.to_string())?;
        }
        self.ask(leader, &Change::Add(missing, cluster.spec(missing).listen, cluster.client_address(missing))).await
    }

    /// Kills the spare nodes that are running, because they are no longer members. Returns whether there were any.
    async fn stop_spares(&self) -> bool {
        let cluster = self.context.cluster;
        let mut is_one_stopped = false;
        for spare in cluster.spares().iter().filter(|spare| cluster.state(spare) == ProcessState::Running) {
            is_one_stopped |= cluster.kill(spare).await.is_ok();
        }
        is_one_stopped
    }
}

fn is_reached(status: &NodeStatus, wanted: &Members) -> bool {
    let voters: Members = status.voters.iter().cloned().collect();
    voters == *wanted && status.learners.is_empty() && !status.is_joint
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_as_wanted_when_nothing_is_left_to_do() {
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        let wanted: Members = names(&["n1", "n2"]).into_iter().collect();
        let status = |voters: &[&str], learners: &[&str], is_joint| NodeStatus {
            voters: names(voters),
            learners: names(learners),
            is_joint,
            ..NodeStatus::default()
        };
        assert!(is_reached(&status(&["n2", "n1"], &[], false), &wanted));
        assert!(!is_reached(&status(&["n1", "n2", "n3"], &[], true), &wanted));
        assert!(!is_reached(&status(&["n1", "n2"], &["n3"], false), &wanted));
        assert!(!is_reached(&status(&["n1"], &["n2"], false), &wanted));
    }
}
