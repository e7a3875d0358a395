//! Shared functions for faults that a node injects into itself on request.

use super::{Choice, NemesisContext, PlannedFault, Reservation};
use crate::{
    future::join_all,
    history::Fault,
    system::{InnerFault, InnerRequest, NodePart},
    world::{Life, ProcessState},
};
use std::{collections::BTreeMap, io, time::Duration};

/// How long to repeat a command to a node that does not answer, such as the one that ends a fault.
const PATIENCE: Duration = Duration::from_secs(15);
/// How long a node that was just started may take to accept connections.
const START_PATIENCE: Duration = Duration::from_secs(2);
/// The pause between two attempts.
const STEP: Duration = Duration::from_millis(50);

/// A node that was told to inject a fault, and its process at that time.
pub(crate) struct Victim {
    pub node: String,
    pub life: Life,
}

impl NemesisContext<'_> {
    /// Returns whether a fault keeps a node dead or stopped, or is about to.
    pub fn is_held_down(&self, node: &str) -> bool {
        [Reservation::Killed, Reservation::Paused].into_iter().any(|kind| self.reservations.is_held(node, kind))
    }

    /// Returns whether a node can receive commands: it runs, and no other fault is about to kill or stop it.
    pub fn listens(&self, node: &str) -> bool {
        self.cluster.state(node) == ProcessState::Running && !self.is_held_down(node)
    }

    /// Chooses nodes as [`NemesisContext::choose_awaited`] does, among those that can receive commands.
    pub async fn choose_listeners(&self, planned: &PlannedFault, fault: &mut Fault) -> Option<Choice> {
        self.choose_awaited("ran", |node| self.listens(node), planned, fault).await
    }

    /// Injects the same fault in all of these nodes, and returns those that may obey. The errors of the others are
    /// added to `notes`.
    pub async fn inject_inside(&self, nodes: &[String], fault: &InnerFault, notes: &mut Vec<String>) -> Vec<Victim> {
        let request = InnerRequest::Inject(fault.clone());
        let told = join_all(nodes.iter().map(|node| self.tell_to(node, &request))).await;
        let (obedient, others): (Vec<_>, Vec<_>) = told.into_iter().partition(Result::is_ok);
        notes.extend(others.into_iter().filter_map(Result::err));
        obedient.into_iter().filter_map(Result::ok).collect()
    }

    /// Returns whether a request concerns a part of the node that does not end with its process. The harness changes a clock
    /// for all processes of a node, also for those that start later.
    fn is_lasting(&self, node: &str, request: &InnerRequest) -> bool {
        request.concerns_clock() && self.cluster.clock(node).is_some()
    }

    /// Sends a request to a node. Retries while the node does not accept connections, because it may have just been
    /// started.
    ///
    /// # Errors
    /// Returns the reason why the node did not accept the request.
    async fn tell_to(&self, node: &str, request: &InnerRequest) -> Result<Victim, String> {
        let begun = self.cluster.now();
        loop {
            let life = self.cluster.life(node).ok_or_else(|| format!("{node} was dead"))?;
            let answer = self.cluster.inner_fault(node, request).await;
            let now = self.cluster.life(node);
            let is_same = now == Some(life);
            match answer {
                // A node may end because of the fault as soon as it has answered.
                Ok(_) if is_same || now.is_none() || self.is_lasting(node, request) => {
                    return Ok(Victim { node: node.to_owned(), life });
                }
                // The node may still obey, so the fault has to be taken back.
                Err(error) if is_same && error.kind() == io::ErrorKind::TimedOut => {
                    return Ok(Victim { node: node.to_owned(), life });
                }
                Err(error) if is_same && error.kind() != io::ErrorKind::ConnectionRefused => {
                    return Err(format!("{node} did not obey: {error}"));
                }
                _ if self.cluster.now() - begun >= START_PATIENCE => return Err(format!("{node} did not listen")),
                _ => self.cluster.sleep(STEP).await,
            }
        }
    }

    /// Queries a node until it answers. Returns `None` if its process has ended, or does not answer in time.
    pub async fn ask(&self, victim: &Victim, request: &InnerRequest) -> Option<BTreeMap<String, i64>> {
        let Victim { node, life } = victim;
        let begun = self.cluster.now();
        let is_lasting = self.is_lasting(node, request);
        while (is_lasting || self.cluster.life(node) == Some(*life)) && self.cluster.now() - begun < PATIENCE {
            if let Ok(numbers) = self.cluster.inner_fault(node, request).await {
                return Some(numbers);
            }
            // Another fault may have stopped the process, which will continue later.
            self.cluster.sleep(STEP).await;
        }
        None
    }

    /// Ends the faults in a part of a node, unless the node is to be left as it is at the end of the run.
    ///
    /// # Errors
    /// Returns an error if the node is left as it is, or if its process exists but does not answer.
    pub async fn mend(&self, victim: &Victim, part: NodePart) -> Result<(), String> {
        if self.mends(&victim.node) {
            self.take_back(victim, part).await
        } else {
            Err(format!("{} is left so", victim.node))
        }
    }

    /// Ends the faults in a part of a node. If the process has ended, they have ended with it.
    ///
    /// # Errors
    /// Returns an error if the process exists but does not answer.
    pub async fn take_back(&self, victim: &Victim, part: NodePart) -> Result<(), String> {
        let Victim { node, life } = victim;
        match self.ask(victim, &InnerRequest::End(part)).await {
            None if self.cluster.life(node) == Some(*life) => Err(format!("{node} cannot be told that it is over")),
            _ => Ok(()),
        }
    }
}
