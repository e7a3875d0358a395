//! An episode in which nodes can forget their votes. A node syncs again soon after a vote, and the new leader tells it the term
//! again, so a crash at a random time or at a file operation hardly ever shows that a vote was not durable.

use super::{
    Moments,
    timeline::{Hit, Timeline},
};
use crate::{
    checker::raft_messages::{VOTE, VOTE_REQUEST},
    history::Processes,
    nemesis::{Aim, EPISODE, Event, PlannedFault, Purpose, Target, Wait},
};
use rand::RngExt;
use std::time::Duration;

/// The first episodes after a vote was seen are of this kind, and then this share of them.
const FIRST_TRIES: u64 = 3;
const SHARE: f64 = 0.04;

fn sent(message: &'static str) -> Wait {
    Wait::Event { node: None, event: Event::Message(message), times: 1 }
}

impl Timeline<'_> {
    /// Adds such an episode if it is the turn of one, and returns its expected end.
    pub fn strike_votes(&mut self, moments: &mut Moments, begin: Duration) -> Option<Duration> {
        let votes = moments.0.get_mut(&Event::Message(VOTE))?;
        if votes.tried >= FIRST_TRIES && !self.rng.random_bool(SHARE) {
            return None;
        }
        let kill = self.best(Purpose::Absence, |kind| kind.processes == Processes::Killed)?;
        let crash = self.best(Purpose::PowerLoss, |_| true).unwrap_or(kill);
        let kill = self.fault(kill, Hit::Chosen(Aim::Nodes(Target::Leader)))?;
        let crash = self.fault(crash, Hit::Chosen(Aim::Nodes(Target::All)))?;
        votes.tried += 1;

        // The leader is back in time to vote. Slow links let all nodes vote before the candidate gets the first answer.
        let (brief, delay) = (self.time(0.02, 0.05), self.time(0.03, 0.06));
        let election = self.inputs.start + 2 * self.inputs.fail_over;
        let slow = self.delay_all(delay);
        let pause = if slow.is_some() { delay / 2 } else { Duration::ZERO };
        slow.map(|slow| self.add(slow, begin, election));
        let killed = self.add(kill, begin, brief);
        let when = vec![Wait::Begun(killed), sent(VOTE)];
        let crashed = self.add(PlannedFault { when, ..crash }, pause, brief);

        // Another node has to ask for votes in the same term. In an episode of its own, the first node is that of the event.
        let first = self.inputs.test.first_nodes().swap_remove(0);
        if let Some(mut cut) = self.best(Purpose::Cut, |_| true).and_then(|it| self.fault(it, Hit::Nodes(vec![first])))
        {
            cut.parameters.set_name(EPISODE.name, &format!("event {}", self.faults.len()));
            cut.when = vec![Wait::Begun(killed), sent(VOTE_REQUEST), Wait::Begun(crashed)];
            self.add(cut, Duration::ZERO, election);
        }
        Some(begin + self.inputs.fail_over + election)
    }
}
