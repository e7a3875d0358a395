//! The rules, each with the place in the Raft paper that states it.

mod acknowledgement;
mod commit;
mod election;
mod log;
mod promise;

pub(super) use log::KnownEntry;

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Rule {
    pub name: &'static str,
    pub statement: &'static str,
    /// Whether it holds only in a record that has all messages in their order.
    pub needs_all: bool,
}

macro_rules! rules {
    ($($constant:ident $name:literal $needs_all:literal $statement:literal;)*) => {
        $(pub(super) const $constant: Rule = Rule { name: $name, statement: $statement, needs_all: $needs_all };)*
        pub(super) const RULES: &[Rule] = &[$($constant),*];
    };
}

rules! {
    ONE_LEADER "Election Safety" false "A term has at most one leader (Raft paper, section 5.2).";
    ONE_VOTE "One Vote" false "A node votes for at most one candidate in a term, also across restarts (Raft paper, section 5.2).";
    ELECTION_QUORUM "Election Quorum" true "A leader needs the votes of a majority in its term (Raft paper, sections 5.2 and 6).";
    RESTRICTION "Election Restriction" true "A node votes only for a candidate whose log is at least as up to date as its own (Raft paper, section 5.4.1).";
    CURRENT_TERM "Current Term" true "A node refuses requests of earlier terms, also after a restart (Raft paper, section 5.1).";
    APPEND_ONLY "Leader Append-Only" false "A leader never overwrites or deletes entries of its log (Raft paper, section 5.3).";
    MATCHING "Log Matching" false "Two entries with the same index and term are equal, and so are all entries before them (Raft paper, section 5.3).";
    COMPLETENESS "Leader Completeness" false "A leader has all entries that were committed in earlier terms (Raft paper, section 5.4).";
    COMMIT_QUORUM "Commit Quorum" true "An entry is committed only when a majority has acknowledged it (Raft paper, sections 5.3 and 6).";
    COMMIT_RULE "Commit Rule" true "A leader commits an entry of an earlier term only together with one of its own term (Raft paper, section 5.4.2 and Figure 8).";
    SAFE_CHANGE "Safe Change" true "These nodes change the members only after a commit in the leader's term (Raft paper, section 6, and its correction of 2015).";
    TRUE_ACKNOWLEDGEMENT "True Acknowledgement" true "A follower acknowledges only entries that it has compared with the leader's (Raft paper, section 5.3).";
    KEPT_ENTRIES "Kept Entries" true "A node keeps the entries that it has acknowledged, also across restarts, unless they conflict with those of a later leader (Raft paper, section 5.3 and Figure 2).";
}
