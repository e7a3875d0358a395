//! Follows the leader by what the nodes report. A node that was cut off may go on claiming to lead, and many systems have no
//! terms. So of two claims with the same term, the newer one counts.

use crate::system::NodeStatus;
use std::{io, time::Instant};

/// The leaders of a cluster so far.
#[derive(Default)]
pub(super) struct Leaders {
    /// The nodes whose last answer was that they lead, each with its term, the newest claim last.
    claims: Vec<(String, u64)>,
    /// Each leader that differs from the one before, with the time at which it was first seen.
    pub seen: Vec<(Instant, String)>,
}

impl Leaders {
    pub fn note(&mut self, now: Instant, statuses: &[(String, io::Result<NodeStatus>)]) {
        for (node, status) in statuses {
            let Ok(status) = status else { continue };
            match (status.role == "leader", self.claims.iter_mut().find(|(claimant, _)| claimant == node)) {
                (true, Some((_, term))) => *term = status.term,
                (true, None) => self.claims.push((node.clone(), status.term)),
                (false, _) => self.claims.retain(|(claimant, _)| claimant != node),
            }
        }
        let has_answered = |leader: &String| statuses.iter().any(|(node, status)| node == leader && status.is_ok());
        if let Some((leader, _)) = self.claims.iter().max_by_key(|(_, term)| term)
            && has_answered(leader)
            && self.seen.last().is_none_or(|(_, last)| last != leader)
        {
            self.seen.push((now, leader.clone()));
        }
    }

    /// Returns a number that is greater for a newer claim.
    pub fn recency(&self, node: &str) -> Option<usize> {
        self.claims.iter().position(|(claimant, _)| claimant == node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A round has a letter for each node: `L` leads, `f` follows, and `-` does not answer.
    fn seen(rounds: &[&str]) -> String {
        let mut leaders = Leaders::default();
        for round in rounds {
            let status = |letter| match letter {
                '-' => Err(io::ErrorKind::TimedOut.into()),
                'L' => Ok(NodeStatus { role: "leader".to_owned(), ..NodeStatus::default() }),
                _ => Ok(NodeStatus::default()),
            };
            let statuses = (1..).zip(round.chars()).map(|(number, letter)| (format!("n{number}"), status(letter)));
            leaders.note(Instant::now(), &statuses.collect::<Vec<_>>());
        }
        leaders.seen.into_iter().map(|(_, node)| node).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn an_old_claim_is_no_change_of_the_leader() {
        assert_eq!(seen(&["ffL", "LfL", "LfL", "Lff"]), "n3 n1", "n3 is cut off");
        assert_eq!(seen(&["Lff", "-ff", "-Lf", "LLf", "fLf"]), "n1 n2", "n1 continues after a pause");
        assert_eq!(seen(&["Lff", "LLf", "L-f", "LLf"]), "n1 n2", "n2 is slow to answer");
        assert_eq!(seen(&["Lff", "-Lf", "-ff", "-fL"]), "n1 n2 n3", "n1 stays dead");
        assert_eq!(seen(&["Lff", "fff", "Lff"]), "n1");
    }
}
