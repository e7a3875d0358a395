//! The checks that the checker of messages has skipped, each with its reason.

use super::{RaftMessages, rules::RULES};
use std::fmt;

/// Its text completes "did not check …".
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Skipped {
    /// The messages may not be those of one Raft.
    AllRules {
        reason: String,
    },
    /// Messages may be missing, so only those rules count that two messages can break.
    RulesThatNeedAllMessages {
        reason: String,
    },
    CommitsWithoutAcknowledgements,
    CommitsThatNeverRose,
    /// The members may have changed, and no entry says how.
    AllQuorums,
    /// Elections and commits whose voters follow from entries that no message has shown.
    QuorumsOfUnknownVoters {
        count: u64,
    },
    CommitsByHalf {
        count: u64,
    },
    /// Acknowledgements that only an unrecorded snapshot can justify.
    UnfoundedAcknowledgements {
        count: u64,
    },
    /// Acknowledgements that name neither a request nor an index.
    VagueAcknowledgements {
        count: u64,
    },
    /// Agreements to an earlier term that only a restart can justify.
    ForgottenTerms {
        count: u64,
    },
    UnreadVotes {
        count: u64,
    },
    UnreadAcknowledgements {
        count: u64,
    },
    ContentsOfEntries,
    PromisesBeforeDataLoss {
        nodes: Vec<String>,
    },
    PromisesBeforeRemoval {
        nodes: Vec<String>,
    },
}

impl Skipped {
    /// Returns a name that no later version changes.
    pub fn kind(&self) -> &'static str {
        match self {
            Skipped::AllRules { .. } => "all-rules",
            Skipped::RulesThatNeedAllMessages { .. } => "rules-that-need-all-messages",
            Skipped::CommitsWithoutAcknowledgements => "commits-without-acknowledgements",
            Skipped::CommitsThatNeverRose => "commits-that-never-rose",
            Skipped::AllQuorums => "all-quorums",
            Skipped::QuorumsOfUnknownVoters { .. } => "quorums-of-unknown-voters",
            Skipped::CommitsByHalf { .. } => "commits-by-half",
            Skipped::UnfoundedAcknowledgements { .. } => "unfounded-acknowledgements",
            Skipped::VagueAcknowledgements { .. } => "vague-acknowledgements",
            Skipped::ForgottenTerms { .. } => "forgotten-terms",
            Skipped::UnreadVotes { .. } => "unread-votes",
            Skipped::UnreadAcknowledgements { .. } => "unread-acknowledgements",
            Skipped::ContentsOfEntries => "contents-of-entries",
            Skipped::PromisesBeforeDataLoss { .. } => "promises-before-data-loss",
            Skipped::PromisesBeforeRemoval { .. } => "promises-before-removal",
        }
    }
}

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Skipped::AllRules { reason } => write!(f, "all rules, because {reason}"),
            Skipped::RulesThatNeedAllMessages { reason } => {
                let rules = Vec::from_iter(RULES.iter().filter(|rule| !rule.needs_all).map(|rule| rule.name));
                write!(f, "all rules except {}, because {reason}", rules.join(", "))
            }
            Skipped::CommitsWithoutAcknowledgements => write!(f, "commits, because no acknowledgement was recognised"),
            Skipped::CommitsThatNeverRose => write!(f, "commits, because no `leader_commit` has risen"),
            Skipped::AllQuorums => write!(f, "quorums, because the members may have changed, and no entry says how"),
            Skipped::QuorumsOfUnknownVoters { count } => {
                write!(f, "{count} quorums, because no message shows who had a vote")
            }
            Skipped::CommitsByHalf { count } => {
                write!(f, "{count} commits by half of the voters, which are wrong unless the leader had removed one")
            }
            Skipped::UnfoundedAcknowledgements { count } => {
                write!(f, "{count} acknowledgements, which are false unless a snapshot is missing from the record")
            }
            Skipped::VagueAcknowledgements { count } => {
                write!(f, "{count} acknowledgements, because they lack both `in_reply_to` and `match_index`")
            }
            Skipped::ForgottenTerms { count } => write!(
                f,
                "{count} agreements to an earlier term, which are wrong unless a restart came before the later term was stored"
            ),
            Skipped::UnreadVotes { count } => {
                write!(f, "{count} answers to requests for votes, because they lack `vote_granted`")
            }
            Skipped::UnreadAcknowledgements { count } => {
                write!(f, "{count} answers to appends, because they lack `success`")
            }
            Skipped::ContentsOfEntries => {
                write!(f, "the contents of entries, because their `term` or `op` was not recognised")
            }
            Skipped::PromisesBeforeDataLoss { nodes } => {
                write!(f, "the earlier promises of {}, whose data a fault has removed", nodes.join(", "))
            }
            Skipped::PromisesBeforeRemoval { nodes } => {
                write!(f, "the earlier promises of {}, because a removed member may lose its data", nodes.join(", "))
            }
        }
    }
}

impl RaftMessages {
    /// Returns each thing that was not checked.
    pub fn skipped(&self) -> Vec<Skipped> {
        if let Some(reason) = self.confusion.clone() {
            return vec![Skipped::AllRules { reason }];
        }
        let counts = &self.counts;
        let any = |count: u64| (count > 0).then_some(count);
        let named = |nodes| (nodes != 0).then(|| Vec::from_iter(self.each_name(nodes).map(str::to_owned)));
        let quorums = match (self.may_have_changed(), self.knows_changes()) {
            (false, _) => None,
            (true, false) => Some(Skipped::AllQuorums),
            (true, true) => any(counts.assumed_quorums).map(|count| Skipped::QuorumsOfUnknownVoters { count }),
        };
        let lacks_contents = 2 * counts.entries_without_content > counts.commits.max(self.entries.len() as u64);
        let all = [
            self.gap().map(|reason| Skipped::RulesThatNeedAllMessages { reason: reason.to_owned() }),
            (counts.acknowledgements == 0).then_some(Skipped::CommitsWithoutAcknowledgements),
            (counts.commits == 0 && counts.acknowledgements > 0).then_some(Skipped::CommitsThatNeverRose),
            quorums,
            any(counts.unsent_changes).map(|count| Skipped::CommitsByHalf { count }),
            any(counts.unfounded).map(|count| Skipped::UnfoundedAcknowledgements { count }),
            any(counts.vague_acknowledgements).map(|count| Skipped::VagueAcknowledgements { count }),
            any(counts.forgotten_terms).map(|count| Skipped::ForgottenTerms { count }),
            any(counts.unread_votes).map(|count| Skipped::UnreadVotes { count }),
            any(counts.unread_acknowledgements).map(|count| Skipped::UnreadAcknowledgements { count }),
            lacks_contents.then_some(Skipped::ContentsOfEntries),
            named(self.damaged).map(|nodes| Skipped::PromisesBeforeDataLoss { nodes }),
            named(self.removed & !self.damaged).map(|nodes| Skipped::PromisesBeforeRemoval { nodes }),
        ];
        all.into_iter().flatten().collect()
    }

    /// Returns the texts of [`RaftMessages::skipped`].
    pub fn unchecked(&self) -> Vec<String> {
        self.skipped().iter().map(Skipped::to_string).collect()
    }
}
