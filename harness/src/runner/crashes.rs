//! The nodes that have ended by themselves. That is a violation, whatever else was correct.

use super::Clock;
use crate::{
    checker::{Violation, Witness},
    crash,
    mask::plain,
    verdict::{Identity, Judged, Origin},
    world::UnexpectedExit,
};
use std::{collections::BTreeMap, time::Instant};

/// The property that a node violates if it ends by itself.
pub const PROCESS_LIVENESS: &str = "Process Liveness";

pub(super) fn judge(exits: &[UnexpectedExit], processes: &BTreeMap<Instant, u32>, clock: Clock) -> Judged {
    let found = exits.iter().map(|exit| (violation(exit, clock), origin(exit, processes.get(&exit.noticed).copied())));
    Judged::of(found.collect(), [("exits", exits.len() as u64)], || "no node crashed by itself".to_owned())
}

fn origin(exit: &UnexpectedExit, process: Option<u32>) -> Origin {
    let status = crash::status_in(&exit.status.to_string());
    let output = Vec::from_iter(exit.last_output.trim_end().lines().map(plain));
    Origin::new(Identity::of_end(&status, &output), Some(&exit.node)).ended(process, &status, &output)
}

fn violation(exit: &UnexpectedExit, clock: Clock) -> Violation {
    let mut explanation =
        vec![format!("{} ended, and no fault or request to stop explains how: {}", exit.node, exit.status)];
    if exit.status.success() {
        explanation.push("each command of a node has to stay in the foreground, and must not end".to_string());
    }
    if exit.last_output.trim().is_empty() {
        explanation.push("it printed nothing".to_string());
    } else {
        explanation.push("its last output:".to_string());
        explanation.extend(exit.last_output.trim_end().lines().map(str::to_string));
    }
    Violation {
        property: PROCESS_LIVENESS.to_string(),
        summary: exit.summary(),
        explanation,
        time: Some(clock.time(exit.noticed)),
        witness: Witness::None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::Verdict;
    use std::{os::unix::process::ExitStatusExt, process::ExitStatus};

    #[test]
    fn a_node_that_died_by_itself_is_a_violation_and_its_last_words_are_told() {
        let clock = Clock::start().expect("a clock");
        let exit = UnexpectedExit {
            node: "n2".to_owned(),
            status: ExitStatus::from_raw(6),
            last_output: "assertion failed\nnote: in append\n".to_owned(),
            noticed: clock.instant(7),
        };
        let Judged { result, origins } = judge(&[exit], &[(clock.instant(7), 42)].into(), clock);
        assert_eq!((result.verdict, result.violations[0].time), (Verdict::Invalid, Some(7)));
        assert_eq!(result.violations[0].explanation.last().expect("an explanation"), "note: in append");
        assert_eq!((origins[0].node.as_deref(), origins[0].process), (Some("n2"), Some(42)));
        assert_eq!(origins[0].identity.to_string(), "crash (assertion failed)");
    }
}
