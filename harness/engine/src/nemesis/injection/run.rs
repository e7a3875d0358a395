//! Executes a plan. Every fault goes through the same steps: wait, choose targets, inject, wait, undo, collect
//! evidence. All faults run concurrently within one task, so a fault that takes long to undo does not delay the others.

use super::{
    Aim, Exemptions, PlannedFault, Reservation, Reservations, Target,
    role::{self, ROLE},
    wait::Stage,
};
use crate::{
    cluster::Cluster,
    future::join_all,
    history::{Effect, Fault},
    nemesis::{has_stopped_drivers, plan::point::CALL_NUMBER},
    world::OwnEnd,
};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{OnceLock, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};
use tokio::sync::{Mutex, mpsc, watch};

/// How often to check whether a node is back, or whether a condition is met.
pub(crate) const POLL_NS: u64 = 20_000_000;
/// How long a file operation waits for the fault that it has started. Some faults, such as a pause, begin only after it.
pub(in crate::nemesis) const HOLD_MAX: Duration = Duration::from_millis(100);

/// A receiver of notifications about the faults of a run. Its methods must return quickly, because they are called from
/// the task that runs all faults.
pub trait Sink: Send + Sync {
    /// Reports that a fault is in force. Its evidence contains what is known so far.
    fn started(&self, fault: &Fault);
    /// Reports that a fault is over. It was undone, or its note says why it could not be. Its evidence is complete.
    fn healed(&self, fault: &Fault);
    /// Reports that a fault never came into force. Its note gives the reason.
    fn skipped(&self, _fault: &Fault) {}
    /// Reports the core: the nodes that are healed at the end of the run, because not all are.
    fn core_chosen(&self, _core: &[String]) {}
}

/// Injects the faults of a plan, and undoes each of them when its time is over. All of them are undone at once as soon
/// as `stop` becomes true or its sender is dropped. If the test sets `leave_broken`, they are then undone only within a
/// core of the nodes (`core.rs`).
///
/// When the function returns, everything else is undone or cannot be undone. The faults are returned in the order of
/// the plan. Times count from `epoch`. If the future is dropped before it completes, nothing is undone.
pub async fn run(
    plan: Vec<PlannedFault>,
    cluster: &Cluster,
    epoch: Instant,
    stop: watch::Receiver<bool>,
    sink: &dyn Sink,
) -> Vec<Fault> {
    let context = &NemesisContext::new(plan.len(), cluster, epoch, stop, sink);
    let faults = join_all(plan.iter().map(|planned| context.live(planned))).await;
    if cluster.test().leave_broken {
        context.core();
    }
    faults
}

/// As [`run`], for a plan whose faults arrive one by one, until their sender is dropped.
pub(crate) async fn run_cued(
    mut plan: mpsc::UnboundedReceiver<PlannedFault>,
    cluster: &Cluster,
    epoch: Instant,
    stop: watch::Receiver<bool>,
    sink: &dyn Sink,
) -> Vec<Fault> {
    let context = &NemesisContext { is_cued: true, ..NemesisContext::new(0, cluster, epoch, stop, sink) };
    let lives = stream::poll_fn(|task| plan.poll_recv(task)).map(|planned| {
        context.stages.send_modify(|stages| stages.resize(stages.len().max(planned.id as usize + 1), Stage::Waiting));
        async move { context.live(&planned).await }
    });
    let mut faults: Vec<Fault> = lives.buffer_unordered(usize::MAX).collect().await;
    faults.sort_by_key(|fault| fault.id);
    if cluster.test().leave_broken {
        context.core();
    }
    faults
}

/// Injects each fault as soon as it is requested, and undoes it when its time is over. Its times count from the request.
/// As long as `stop` is true, all faults are undone, and none begins.
///
/// The function returns when the sender of the requests is dropped and all faults are over.
pub async fn run_requested(
    mut requests: mpsc::UnboundedReceiver<PlannedFault>,
    cluster: &Cluster,
    stop: watch::Receiver<bool>,
    sink: &dyn Sink,
) {
    let context = &NemesisContext::new(0, cluster, cluster.now(), stop, sink);
    let requests = stream::poll_fn(|task| requests.poll_recv(task));
    requests.for_each_concurrent(None, |planned| context.live_from_now(planned).map(drop)).await;
}

/// The nodes that a fault has waited for, its plan with the updated end, and remarks on the choice.
pub(crate) struct Choice {
    pub planned: PlannedFault,
    pub nodes: Vec<String>,
    pub notes: Vec<String>,
}

/// The state that the faults of a run share.
pub(crate) struct NemesisContext<'a> {
    pub cluster: &'a Cluster,
    pub reservations: &'a Reservations,
    pub(super) exemptions: Exemptions,
    /// Locked by a fault that changes the members or damages their data, until that is undone, so that there is only
    /// one such fault at a time. True if the original members could not be restored.
    pub operator: Mutex<bool>,
    /// The nodes that are healed at the end of the run, if not all are.
    pub(super) core: OnceLock<Vec<String>>,
    /// Every set of voters that may be in force.
    pub(super) voters: std::sync::Mutex<Vec<BTreeSet<String>>>,
    /// The position of the leader among the nodes when each episode began.
    pub(super) episodes: Mutex<BTreeMap<String, usize>>,
    epoch: Instant,
    /// Whether the faults arrive one by one during the workload.
    is_cued: bool,
    stop: watch::Receiver<bool>,
    pub(super) sink: &'a dyn Sink,
    /// The stage that each fault has reached, by its number.
    stages: watch::Sender<Vec<Stage>>,
}

impl<'a> NemesisContext<'a> {
    /// Creates the state for this number of faults that can wait for each other.
    pub(super) fn new(
        faults: usize,
        cluster: &'a Cluster,
        epoch: Instant,
        stop: watch::Receiver<bool>,
        sink: &'a dyn Sink,
    ) -> NemesisContext<'a> {
        NemesisContext {
            cluster,
            reservations: &cluster.reservations,
            exemptions: Exemptions::of(cluster.system(), cluster.test()),
            operator: Mutex::default(),
            core: OnceLock::new(),
            episodes: Mutex::default(),
            voters: std::sync::Mutex::new(vec![cluster.test().first_nodes().into_iter().collect()]),
            epoch,
            is_cued: false,
            stop,
            sink,
            stages: watch::Sender::new(vec![Stage::Waiting; faults]),
        }
    }

    async fn live_from_now(&self, planned: PlannedFault) -> Fault {
        let now = self.now();
        let planned = PlannedFault { start_ns: planned.start_ns + now, end_ns: planned.end_ns + now, ..planned };
        self.live(&planned).await
    }

    pub(super) async fn live(&self, planned: &PlannedFault) -> Fault {
        let mut fault = Fault {
            id: planned.id,
            nemesis: planned.kind.family().name.to_owned(),
            kind: planned.kind.name.to_owned(),
            summary: planned.kind.full_name(),
            processes: Some(planned.kind.processes),
            parameters: planned.parameters.written(),
            planned: (planned.start_ns, planned.end_ns),
            ..Fault::default()
        };
        if let Err(why) = self.carry_out(planned, &mut fault).await {
            fault.evidence.note = why;
        }
        self.cluster.activity.are_commands_stopped.fetch_or(has_stopped_drivers(&fault), Relaxed);
        self.reach(fault.id, Stage::Over);
        if fault.started.is_some() {
            self.sink.healed(&fault)
        } else {
            self.sink.skipped(&fault)
        }
        fault
    }

    /// # Errors
    /// Returns the reason why the fault did not begin.
    async fn carry_out(&self, planned: &PlannedFault, fault: &mut Fault) -> Result<(), String> {
        let activity = &self.cluster.activity;
        let (mut planned, mut hold) = self.await_turn(planned).await?;
        if *activity.is_quiet.borrow() {
            return Err("a command had asked for a time without faults".to_owned());
        } else if activity.later_seed.get().is_some() {
            return Err("the run went on with another seed, and without new faults".to_owned());
        }
        if let Some(hold) = hold.as_ref().filter(|_| planned.awaits_point()) {
            fault.parameters.insert(CALL_NUMBER.to_owned(), hold.number().into());
        }
        let mut trap = None;
        if planned.awaits_message() {
            hold = None;
            self.resolve_names(&mut planned).await;
            trap = Some(self.await_message(&mut planned, fault).await?);
        }
        activity.begin_fault(self.cluster.now());
        if let Some(auditor) = self.cluster.system().capabilities().inspector.auditor() {
            auditor.note_fault();
        }
        if !planned.kind.needs.starts_programs() {
            self.cluster.note_fault();
        }
        if trap.is_none() {
            self.resolve_names(&mut planned).await;
        }
        fault.planned = (planned.start_ns, planned.end_ns);
        let release = async {
            if hold.is_some() {
                tokio::select! {
                    () = self.await_stage(planned.id, Stage::Begun) => {}
                    () = self.cluster.sleep(HOLD_MAX) => {}
                }
            }
            drop(hold);
        };
        tokio::join!(biased; (planned.kind.inject)(self, &planned, fault), release);
        drop(trap);
        activity.end_fault(self.cluster.now(), fault.started.is_none() || fault.healed.is_some());
        Ok(())
    }

    /// Waits until a fault has reached a stage.
    pub(super) async fn await_stage(&self, id: u64, stage: Stage) {
        let is_reached = |stages: &Vec<Stage>| stages.get(id as usize).is_none_or(|reached| *reached >= stage);
        drop(self.stages.subscribe().wait_for(is_reached).await);
    }

    /// Waits until the run is told to stop.
    pub(super) async fn stopped(&self) {
        drop(self.stop.clone().wait_for(|stop| *stop).await);
    }

    /// Records the stage that a fault has reached.
    fn reach(&self, id: u64, stage: Stage) {
        self.stages.send_modify(|stages| {
            if let Some(reached) = stages.get_mut(id as usize) {
                *reached = stage.max(*reached);
            }
        });
    }

    /// Ends a fault that is [kept in force](NemesisContext::keep_in_force) before its planned end.
    pub(super) fn end_now(&self, id: u64) {
        self.reach(id, Stage::Due);
    }

    /// Returns the nodes to hit, and records them in the fault. If the plan does not name them, they are chosen now.
    /// Remarks on the choice are added to `notes`.
    pub async fn choose(
        &self,
        is_eligible: impl Fn(&str) -> bool,
        planned: &PlannedFault,
        fault: &mut Fault,
        notes: &mut Vec<String>,
    ) -> Vec<String> {
        let (target, nodes) = match planned.aim {
            Aim::Nodes(target) if planned.nodes.is_empty() => {
                let leader = if target == Target::Leader { self.cluster.leader().await } else { None };
                let leader = leader.as_ref().map(|(node, _)| node.as_str());
                let candidates = self.candidates(target, planned);
                let leader = leader.filter(|leader| candidates.iter().any(|node| node == leader));
                let (mut chosen, nodes) = target.choose(&candidates, is_eligible, leader, planned.random);
                if self.cluster.test().is_one_machine() {
                    // Each target is the same node there.
                    chosen = Target::One;
                } else if target == Target::Leader && chosen == Target::One {
                    notes.push("no leader was known, so a random node was chosen".to_owned());
                }
                (chosen.name(), nodes)
            }
            // A fault that waits for a message learns its node only then.
            _ => (Fault::NAMED, self.without_completed(self.exemptions.open_to(planned.kind, planned.nodes.clone()))),
        };
        let names = if nodes.is_empty() { "no node".to_owned() } else { nodes.join(" ") };
        fault.target = target.to_owned();
        fault.summary += &format!(" {names}");
        fault.nodes.clone_from(&nodes);
        nodes
    }

    /// Returns the nodes among which a target is chosen. A minority or a majority is one of the first role, unless that has a
    /// single node in a stack: each member of a cluster may have a role of its own.
    fn candidates(&self, target: Target, planned: &PlannedFault) -> Vec<String> {
        let test = self.cluster.test();
        let mut nodes = self.without_completed(role::candidates(planned, self.cluster.system(), test));
        if matches!(target, Target::Minority | Target::Majority) && planned.parameters.name(ROLE.name).is_none() {
            let first = nodes.first().and_then(|node| test.role_of(node));
            if !test.is_stack() || nodes.iter().filter(|node| test.role_of(node) == first).count() > 1 {
                nodes.retain(|node| test.role_of(node) == first);
            }
        }
        nodes
    }

    pub(super) fn without_completed(&self, mut nodes: Vec<String>) -> Vec<String> {
        nodes.retain(|node| !self.cluster.has_completed(node));
        nodes
    }

    /// Waits until a node is eligible, and chooses the nodes as [`NemesisContext::choose`] does.
    /// Returns `None` if no node could be chosen, and records the reason in the fault.
    /// `lived` is the verb for this reason, such as "ran", and describes what makes a node eligible.
    pub async fn choose_awaited(
        &self,
        lived: &str,
        is_eligible: impl Fn(&str) -> bool,
        planned: &PlannedFault,
        fault: &mut Fault,
    ) -> Option<Choice> {
        let planned = self.await_victim(lived, &is_eligible, planned, fault).await?;
        let mut notes = Vec::new();
        let nodes = self.choose(&is_eligible, &planned, fault, &mut notes).await;
        if nodes.is_empty() {
            fault.evidence.note = format!("the last node that {lived} was hit by another fault at that moment");
            return None;
        }
        Some(Choice { planned, nodes, notes })
    }

    /// Chooses nodes as [`NemesisContext::choose_awaited`] does, among those whose process is running or stopped.
    pub async fn choose_living(&self, planned: &PlannedFault, fault: &mut Fault) -> Option<Choice> {
        let is_alive = |node: &str| self.lives(node) && !self.reservations.is_held(node, Reservation::Killed);
        self.choose_awaited("lived", is_alive, planned, fault).await
    }

    /// Reports that a fault is in force, and waits until its planned end, or until the run is stopped.
    pub async fn keep_in_force(&self, planned: &PlannedFault, fault: &Fault) {
        self.tell(fault);
        self.await_end(planned, fault).await;
        // A driver could reach a node that is back before Whitewater has seen it answer.
        self.cluster.activity.are_commands_stopped.fetch_or(has_stopped_drivers(fault), Relaxed);
    }

    /// Waits until the planned end of a fault, or until the run is stopped.
    pub async fn await_end(&self, planned: &PlannedFault, fault: &Fault) {
        let mut stages = self.stages.subscribe();
        tokio::select! {
            _ = self.wait_until(planned.end_ns) => {}
            _ = stages.wait_for(|stages| stages.get(fault.id as usize) == Some(&Stage::Due)) => {}
        }
    }

    /// Returns whether a fault may go on waiting for its effect. After its planned end it may do so for the time of a start,
    /// unless another fault is in force: a busy machine is then the likely cause of the delay.
    pub(crate) fn may_wait(&self, planned: &PlannedFault) -> bool {
        let overtime = if self.is_alone(planned.id) && !self.is_over() {
            self.cluster.restart_limit().as_nanos() as u64
        } else {
            0
        };
        self.now() < planned.end_ns.saturating_add(overtime)
    }

    /// Returns whether no other fault than this one is in force, or is still being undone.
    pub fn is_alone(&self, id: u64) -> bool {
        let is_other = |(other, stage): (u64, &Stage)| other != id && matches!(stage, Stage::Begun | Stage::Due);
        !(0..).zip(self.stages.borrow().iter()).any(is_other)
    }

    /// Records and reports that a fault begins now, whose effect is measured later.
    pub fn begin(&self, fault: &mut Fault, note: &str) {
        fault.started = Some(self.now());
        fault.evidence.effect = Effect::Indeterminate;
        fault.evidence.note = note.to_owned();
        self.tell(fault);
    }

    /// Reserves nodes that are about to die, so that no other fault that ends processes chooses them as well.
    pub fn expect_deaths(&self, nodes: &[String]) {
        for node in nodes {
            self.reservations.take(node, Reservation::Killed);
            self.cluster.expect(node, OwnEnd::Killed);
        }
    }

    /// Reports that a fault is in force.
    pub fn tell(&self, fault: &Fault) {
        self.sink.started(fault);
        self.reach(fault.id, Stage::Begun);
    }

    /// Waits until there is a node that a fault can affect. If other faults have killed all nodes, this fault begins
    /// when the first node is back, and keeps its duration. Returns `None` if the run was stopped before.
    pub(super) async fn await_victim(
        &self,
        lived: &str,
        is_victim: impl Fn(&str) -> bool,
        planned: &PlannedFault,
        fault: &mut Fault,
    ) -> Option<PlannedFault> {
        let mut planned = planned.clone();
        let length = planned.end_ns.saturating_sub(planned.start_ns);
        let open = self.exemptions.open_to(planned.kind, self.cluster.nodes().to_vec());
        while !open.iter().any(|node| is_victim(node)) {
            if !self.wait_until(self.now() + POLL_NS).await {
                fault.evidence.note = format!("no node {lived} until the end");
                return None;
            }
            planned.end_ns = self.now() + length;
        }
        Some(planned)
    }

    /// Waits for `time`, but not beyond the planned end of the fault. Returns whether the fault continues after that.
    pub async fn pass(&self, planned: &PlannedFault, time: Duration) -> bool {
        let until = self.now() + time.as_nanos() as u64;
        self.wait_until(until.min(planned.end_ns)).await && until < planned.end_ns
    }

    /// Returns whether the run was told to stop.
    pub fn is_over(&self) -> bool {
        *self.stop.borrow()
    }

    /// Returns whether the planned faults may still be in force. They may stop the cluster for minutes, so a repair must not be
    /// given up before. A paced run has short faults, and waits for each repair.
    pub fn has_planned_time(&self) -> bool {
        let test = self.cluster.test();
        // A trial learns its time limit only when that has come.
        let has_time = self.is_cued || self.now() / 1_000_000 < test.time_limit_ms;
        !self.is_over() && test.pacing.is_none() && has_time
    }

    /// Returns the time in ns since the start of the run.
    pub fn now(&self) -> u64 {
        (self.cluster.now() - self.epoch).as_nanos() as u64
    }

    /// Lets a fault wait as [`NemesisContext::sleep_until`] does. Also returns false if a command asks for a time without
    /// faults.
    pub async fn wait_until(&self, time_ns: u64) -> bool {
        tokio::select! {
            biased;
            () = self.cluster.activity.await_quiet(true) => false,
            has_come = self.sleep_until(time_ns) => has_come,
        }
    }

    /// Waits until `time_ns`, in ns since the start of the run. Returns false if the run was stopped before.
    pub(super) async fn sleep_until(&self, time_ns: u64) -> bool {
        tokio::select! {
            biased;
            () = self.stopped() => false,
            () = self.cluster.sleep_until(self.epoch + Duration::from_nanos(time_ns)) => true,
        }
    }
}
