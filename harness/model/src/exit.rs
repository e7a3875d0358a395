//! The exit codes. They are a public interface: the help text and the manual contain this table.

mod failure;

pub use failure::Failure;

use crate::checker::Results;
use serde::{Deserialize, Serialize};

/// The outcome of a run or of the program, in the order of severity: of several, the greatest counts. So nothing hides a
/// violation. [`Exit::meaning`] describes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "i32", into = "i32")]
pub enum Exit {
    Valid,
    Nothing,
    Gate,
    Unknown,
    Trouble,
    BadInput,
    Interrupted,
    Violation,
}

impl Exit {
    const ALL: [Exit; 8] = [
        Exit::Valid,
        Exit::Violation,
        Exit::Unknown,
        Exit::Gate,
        Exit::Nothing,
        Exit::Interrupted,
        Exit::BadInput,
        Exit::Trouble,
    ];

    /// Returns the exit code.
    pub fn code(self) -> u8 {
        match self {
            Exit::Valid => 0,
            Exit::Violation => 1,
            Exit::Unknown => 2,
            Exit::Gate => 3,
            Exit::Nothing => 4,
            Exit::Interrupted => 130,
            Exit::BadInput => 254,
            Exit::Trouble => 255,
        }
    }

    /// Returns the meaning of the exit code, as the help text shows it.
    pub fn meaning(self) -> &'static str {
        match self {
            Exit::Valid => "no violation was found",
            Exit::Violation => "a violation was found",
            Exit::Unknown => "no violation was found, but a checker could not decide",
            Exit::Gate => "no violation was found, but the system missed a service limit, such as the time to recover",
            Exit::Nothing => "the test proved nothing: for example, no operation succeeded, or no fault had an effect",
            Exit::Interrupted => "the test was interrupted",
            Exit::BadInput => "an option or a file is wrong",
            Exit::Trouble => "nothing was judged: the nodes did not get ready, or Whitewater or the machine failed",
        }
    }

    pub fn of(results: &Results) -> Exit {
        results.exit_code.into()
    }

    /// Returns the table of exit codes, one per line.
    pub fn table() -> String {
        let lines = Exit::ALL.map(|exit| format!("  {:>3}  {}\n", exit.code(), exit.meaning()));
        format!("Exit codes:\n{}", lines.concat())
    }
}

impl From<i32> for Exit {
    /// Any number that is no exit code means [`Exit::Trouble`].
    fn from(code: i32) -> Exit {
        Exit::ALL.into_iter().find(|exit| i32::from(*exit) == code).unwrap_or(Exit::Trouble)
    }
}

impl From<Exit> for i32 {
    fn from(exit: Exit) -> i32 {
        exit.code().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_several_runs_the_worst_decides() {
        let worst = |exits: &[Exit]| exits.iter().copied().max();
        assert_eq!(worst(&[Exit::Valid, Exit::Trouble, Exit::Violation, Exit::Interrupted]), Some(Exit::Violation));
        assert_eq!(worst(&[Exit::Unknown, Exit::Trouble, Exit::Gate]), Some(Exit::Trouble));
        assert_eq!(worst(&[Exit::Valid, Exit::Nothing]), Some(Exit::Nothing));
    }
}
