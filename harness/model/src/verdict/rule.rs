//! All rules that excuse the end of a program. `docs/reference/verdicts.md` has the same table for users.

use super::{Manner, Weight};
use serde::{Deserialize, Serialize};
use std::fmt;

/// Each rule has a condition, which the runner records, and allows some manners of ending. The rules of faults come before
/// those of troubles, because a run with a trouble is not valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rule {
    /// A fault has killed a command, or the test has ended early.
    Killed,
    /// A node has got its stop signal from Whitewater.
    AskedToStop,
    /// The node of a command has got it.
    NodeStopped,
    /// A node that simulates its own disk had a failing sync or a damaged file, and has reported an error.
    OwnDisk,
    /// A node was being added or removed.
    Membership,
    DamagedFile,
    /// A node has printed a line that `stops` lists, and no panic has followed.
    Announced,
    /// The disk has returned an error, and the program has not worked normally since.
    DiskError,
    /// The role of a node has a supervisor, and a fault may have caused its failure.
    Supervised,
    /// A node without a health check and without a port has exited with 0. After a fault, a control run has to do so, too.
    Completed,
    /// A command has failed under a fault, and only with errors that `expected` lists.
    Expected,
    /// A driver was tried again after the last checks, which may have taken its data. A control run judges it.
    Retried,
    /// Nothing shows that a command is meant to end.
    Endless,
    /// A program has gone on after the abort of its child. It may have caused that on purpose.
    ChildCrash,
    /// All nodes were stopped at once after the test, which many systems call an error.
    FinalStop,
    /// A program cannot start, also without faults.
    SetUp,
    /// Whitewater or the machine has failed, or lacks something that the program has asked for.
    Whitewater,
}

impl Rule {
    pub(super) const ALL: [Rule; 17] = {
        use Rule::*;
        [
            Killed,
            AskedToStop,
            NodeStopped,
            OwnDisk,
            Membership,
            DamagedFile,
            Announced,
            DiskError,
            Supervised,
            Completed,
            Expected,
            Retried,
            Endless,
            ChildCrash,
            FinalStop,
            SetUp,
            Whitewater,
        ]
    };

    pub(super) fn allows(self, manner: Manner) -> bool {
        use Manner::{Abort, Deadlock, Exit, Hang, Panic};
        match self {
            Rule::Killed | Rule::AskedToStop | Rule::Membership | Rule::Completed => manner == Exit,
            Rule::OwnDisk | Rule::Announced | Rule::Supervised | Rule::Expected => matches!(manner, Exit | Panic),
            Rule::NodeStopped | Rule::DamagedFile | Rule::DiskError => matches!(manner, Exit | Panic | Abort),
            Rule::Retried => matches!(manner, Exit | Panic | Abort | Deadlock),
            Rule::Endless => matches!(manner, Hang | Deadlock),
            Rule::ChildCrash => manner == Abort,
            Rule::FinalStop | Rule::SetUp | Rule::Whitewater => true,
        }
    }

    /// Returns words that follow "it ended".
    pub fn condition(self) -> &'static str {
        match self {
            Rule::Killed => "because it was killed",
            Rule::AskedToStop => "when it was asked to stop",
            Rule::NodeStopped => "when its node was asked to stop",
            Rule::OwnDisk => "after a fault of its own disk",
            Rule::Membership => "while it was added or removed",
            Rule::DamagedFile => "with a damaged file",
            Rule::Announced => "after a line that `stops` lists",
            Rule::DiskError => "after an error of its disk",
            Rule::Supervised => "under a supervisor",
            Rule::Completed => "with 0, as a one-off task does",
            Rule::Expected => "with an expected error",
            Rule::Retried => "when it was tried again after the last checks",
            Rule::Endless => "only when it was killed after the faults",
            Rule::ChildCrash => "after it had ignored a crash",
            Rule::FinalStop => "with a crash when it was stopped after the test",
            Rule::SetUp => "because it cannot start",
            Rule::Whitewater => "after a failure or at a limit of Whitewater",
        }
    }

    /// Returns the weight of the gap for its use. The other rules are a routine part of their faults, or come with a gap or a
    /// trouble of their own.
    pub(super) fn weight(self) -> Option<Weight> {
        match self {
            Rule::Membership | Rule::DamagedFile | Rule::Announced | Rule::DiskError => Some(Weight::Warning),
            Rule::ChildCrash | Rule::FinalStop => Some(Weight::Remark),
            _ => None,
        }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(formatter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_each_rule_with_the_ends_that_it_allows() {
        let manners = [
            (Manner::Exit, "exit"),
            (Manner::Panic, "panic"),
            (Manner::Abort, "abort"),
            (Manner::BadAccess, "bad access"),
            (Manner::Deadlock, "deadlock"),
            (Manner::Hang, "hang"),
        ];
        let rows =
            include_str!("../../../../docs/reference/verdicts.md").lines().filter(|line| line.starts_with("| `"));
        assert_eq!(rows.clone().count(), Rule::ALL.len());
        for (rule, row) in Rule::ALL.into_iter().zip(rows) {
            let allowed = Vec::from_iter(manners.iter().filter(|(it, _)| rule.allows(*it)).map(|(_, word)| *word));
            let allowed = if allowed.len() == manners.len() { "any".to_owned() } else { allowed.join(", ") };
            assert!(row.starts_with(&format!("| `{rule}` |")) && row.ends_with(&format!("| {allowed} |")), "{row}");
        }
    }
}
