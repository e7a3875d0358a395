//! The nodes that have ended by themselves, or are in a deadlock. That is a violation, unless a rule excuses it.

use crate::{
    checker::{Violation, Witness},
    cluster::end::NodeEnd,
    crash,
    mask::plain,
    runner::Clock,
    verdict::{End, Identity, Judged, Origin, Rule, Stall, deadlock_of_node},
};

/// The property that a node violates if it ends by itself.
pub const PROCESS_LIVENESS: &str = "Process Liveness";

pub(crate) fn judge(ends: &[NodeEnd], clock: Clock) -> Judged {
    let crashes = ends.iter().filter(|end| end.facts.excuse().is_none());
    let found = Vec::from_iter(crashes.map(|end| (violation(end, ends, clock), origin(end))));
    let counts = [("exits", found.len() as u64)];
    Judged::of(found, counts, || "no node crashed by itself".to_owned())
}

/// `time` is in ns since the start of the workload.
pub(crate) fn recorded(end: &NodeEnd, time: u64) -> End {
    let status = end.status.map_or(Stall::Deadlock.to_string(), |status| status.to_string());
    End { node: Some(end.node.clone()), command: None, process: end.pid, time, status, facts: end.facts.clone() }
}

fn origin(end: &NodeEnd) -> Origin {
    let Some(status) = end.status else {
        // Its last output says nothing about the deadlock.
        return Origin { process: Some(end.pid), ..Origin::new(deadlock_of_node(), Some(&end.node)) };
    };
    let status = crash::status_name(status);
    let output = Vec::from_iter(end.last_output.trim_end().lines().map(plain));
    Origin::new(Identity::of_end(&status, &output), Some(&end.node)).ended(Some(end.pid), &status, &output)
}

fn violation(end: &NodeEnd, all: &[NodeEnd], clock: Clock) -> Violation {
    let node = &end.node;
    let previous = all.iter().rfind(|other| other.node == *node && other.noticed <= end.begun);
    let is_repeated = previous.is_some_and(|it| it.status == end.status && it.facts.excuse() == Some(Rule::Supervised));
    let mut explanation = vec![match (end.status, end.facts.objection()) {
        (None, _) => format!("a thread of {node} waits for a lock, and no other one can ever run again"),
        _ if end.child.is_some() => {
            "a bad access counts in every process of a node, also if the node goes on".to_owned()
        }
        (Some(status), Some(objection)) => format!("{node} ended {objection}: {status}"),
        (Some(status), None) if is_repeated => {
            format!("{node} keeps failing under its supervisor, and its time to recover is over: {status}")
        }
        (Some(status), None) => format!("{node} ended, and no fault or request to stop explains how: {status}"),
    }];
    if end.status.is_some_and(|status| status.success()) {
        explanation.push("each command of a node has to stay in the foreground, and must not end".to_string());
    }
    if end.last_output.trim().is_empty() {
        explanation.push("it printed nothing".to_string());
    } else {
        explanation.push("its last output:".to_string());
        explanation.extend(end.last_output.trim_end().lines().map(str::to_string));
    }
    Violation {
        property: PROCESS_LIVENESS.to_string(),
        summary: end.summary(),
        explanation,
        time: Some(clock.time(end.noticed)),
        witness: Witness::None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        checker::Verdict,
        verdict::{EndFacts, Manner},
    };
    use std::{os::unix::process::ExitStatusExt, process::ExitStatus};

    #[test]
    fn a_node_that_died_by_itself_is_a_violation_and_its_last_words_are_told() {
        let clock = Clock::start().expect("a clock");
        let end = NodeEnd {
            is_after_fault: false,
            has_begun_late: false,
            pid: 42,
            child: None,
            facts: EndFacts::new(Manner::Abort, []),
            node: "n2".to_owned(),
            status: Some(ExitStatus::from_raw(6)),
            last_output: "assertion failed\nnote: in append\n".to_owned(),
            begun: clock.instant(0),
            noticed: clock.instant(7),
        };
        let Judged { result, origins } = judge(&[end], clock);
        assert_eq!((result.verdict, result.violations[0].time), (Verdict::Invalid, Some(7)));
        assert_eq!(result.violations[0].explanation.last().expect("an explanation"), "note: in append");
        assert_eq!((origins[0].node.as_deref(), origins[0].process), (Some("n2"), Some(42)));
        assert_eq!(origins[0].identity.to_string(), "crash (assertion failed)");
    }
}
