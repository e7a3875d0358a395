//! Records the facts about each node that ends by itself or deadlocks. [`crate::verdict`] decides which of them is excused.

use super::Cluster;
use crate::{
    lock,
    system::{LogRules, Restart},
    verdict::{EndFacts, Manner, Rule, Stall},
    world::{ChildEnd, Ended, ProcessEnd, ProcessState, UnexpectedExit},
};
use simulator::guest::{self, CrashKind, Deadlock};
use std::{
    os::unix::process::ExitStatusExt,
    process::ExitStatus,
    time::{Duration, Instant},
};

#[derive(Clone)]
pub(crate) struct NodeEnd {
    pub node: String,
    pub pid: u32,
    /// The program of a descendant of that process, if only the descendant has ended.
    pub child: Option<String>,
    /// When the node was last started before this.
    pub begun: Instant,
    pub noticed: Instant,
    /// `None` for a process in a deadlock, which still exists.
    pub status: Option<ExitStatus>,
    pub last_output: String,
    pub facts: EndFacts,
    /// Whether a fault may have caused it, or the failures that have led to it.
    pub is_after_fault: bool,
    /// Whether that is so although its process began when the time for recovery was over.
    pub has_begun_late: bool,
}

impl NodeEnd {
    pub fn is_supervised_failure(&self) -> bool {
        self.facts.excuse() == Some(Rule::Supervised) && self.status.is_some_and(|status| !status.success())
    }

    /// The main process of a container has the same ID after each start.
    pub fn has_same_process(&self, other: &NodeEnd) -> bool {
        self.pid == other.pid && self.begun == other.begun
    }

    pub fn summary(&self) -> String {
        let node = &self.node;
        match (&self.child, self.status) {
            (_, None) => format!("node {node} cannot go on: {}", Stall::Deadlock),
            (Some(program), Some(status)) => format!("a process of node {node} crashed: {program}, {status}"),
            (None, Some(status)) => format!("node {node} ended by itself: {status}"),
        }
    }

    /// Returns the exit of the node itself, unless a rule excuses it.
    pub fn crash(&self) -> Option<UnexpectedExit> {
        if self.facts.excuse().is_some() || self.child.is_some() {
            return None;
        }
        let NodeEnd { node, noticed, status, last_output, .. } = self.clone();
        Some(UnexpectedExit { node, status: status?, last_output, noticed })
    }
}

impl Cluster {
    pub(super) fn examine_end(
        &self,
        end: ProcessEnd,
        is_changing: bool,
        is_damaged: bool,
        earlier: &[NodeEnd],
    ) -> NodeEnd {
        let ProcessEnd { pid, exit, was_asked_to_end, was_failure_expected } = end;
        let UnexpectedExit { node, status, last_output, noticed } = exit;
        let rules = &self.system.spec().log_rules;
        let is_announced = self.system.capabilities().inspector.has_announced_stop(rules, &node, &last_output)
            && !has_panicked(status, &last_output, rules);
        let begun = self.begun(&node);
        // A node that has not stayed up since a fault may only be late. The phase of recovery judges that.
        let previous = earlier.iter().rfind(|end| end.node == node && end.child.is_none());
        let is_relapse = previous.is_some_and(|end| end.is_after_fault && end.is_supervised_failure())
            && noticed - begun <= Duration::from_millis(self.test.recovery_ms);
        let is_after_fault = self.may_feel_fault(begun) || is_relapse;
        let has_reason = status.success() || is_after_fault || self.may_be_early(begun, noticed);
        let is_supervised = match self.role_spec(&node).restart {
            Restart::Never => false,
            Restart::OnFailure => !status.success(),
            Restart::Always => true,
        };
        let conditions = [
            (Rule::AskedToStop, was_asked_to_end || self.has_begun_pre_stop(&node)),
            (Rule::OwnDisk, was_failure_expected && status.code().is_some_and(|code| code != 0)),
            (Rule::Membership, is_changing),
            // A system whose files are known has to refuse them in its own way.
            (Rule::DamagedFile, is_damaged && self.system.capabilities().data_files.is_none()),
            (Rule::Announced, has_reason && is_announced),
            (Rule::Supervised, has_reason && is_supervised),
            (Rule::Completed, status.success() && self.may_be_job(&node) && self.state(&node) == ProcessState::Dead),
            (Rule::DiskError, self.has_disk_error(&node)),
        ];
        let mut facts = EndFacts::new(Manner::of(status, guest::has_bad_access(pid), &last_output, rules), conditions);
        let is_exposed = matches!(facts.excuse(), Some(Rule::Announced | Rule::Supervised)) && is_after_fault;
        facts.is_late = is_exposed && !status.success() && !self.may_feel_fault(noticed);
        let has_begun_late = !self.may_feel_fault(begun) && is_relapse;
        NodeEnd {
            node,
            pid,
            child: None,
            begun,
            noticed,
            status: Some(status),
            last_output,
            facts,
            is_after_fault,
            has_begun_late,
        }
    }

    /// Returns the end if it is a bad access. A parent may handle each other failure of its child.
    pub(super) fn examine_child_end(&self, ChildEnd { root, program, exit }: ChildEnd) -> Option<NodeEnd> {
        let UnexpectedExit { node, status, last_output, noticed } = exit;
        let manner = Manner::of(status, false, &last_output, &self.system.spec().log_rules);
        if manner != Manner::BadAccess {
            return None;
        }
        let facts = EndFacts::new(manner, []);
        let begun = self.begun(&node);
        Some(NodeEnd {
            is_after_fault: false,
            has_begun_late: false,
            node,
            pid: root,
            begun,
            child: Some(program),
            noticed,
            status: Some(status),
            last_output,
            facts,
        })
    }

    /// A shell that has started the server dies of the stop signal first, so its wait status hides a later crash of the server.
    /// A simulation sees that crash.
    pub(super) fn hidden_crash(&self, ended: &Ended, since: Instant) -> Option<ProcessEnd> {
        let noticed = self.now();
        let crashes = [CrashKind::BadAccess, CrashKind::Abort].map(|kind| guest::last_crash(ended.pid, kind));
        let crash = crashes.into_iter().flatten().find(|crash| crash.age <= noticed - since)?;
        let status = ExitStatus::from_raw(crash.wait_status);
        let exit =
            UnexpectedExit { node: ended.node.clone(), status, last_output: self.last_output(&ended.node), noticed };
        Some(ProcessEnd { pid: ended.pid, exit, was_asked_to_end: true, was_failure_expected: false })
    }

    /// Returns the main process of a node if it waits for a lock for ever. A server may have other reasons to wait for ever.
    pub(super) fn deadlock(&self, node: &str) -> Option<NodeEnd> {
        let pid = self.pid(node).filter(|pid| guest::deadlock(*pid) == Some(Deadlock::AtLock))?;
        Some(NodeEnd {
            is_after_fault: false,
            has_begun_late: false,
            node: node.to_owned(),
            pid,
            child: None,
            begun: self.begun(node),
            noticed: self.now(),
            status: None,
            last_output: self.last_output(node),
            facts: EndFacts::new(Manner::Deadlock, [(Rule::DiskError, self.has_disk_error(node))]),
        })
    }

    /// Returns whether nothing shows that a node is meant to keep running.
    pub(super) fn may_be_job(&self, node: &str) -> bool {
        let role = self.role_spec(node);
        if role.may_end_unchecked {
            return !self.was_ever_ready(node);
        }
        role.lacks_health_check && self.first_ports(node).is_empty()
    }

    /// Returns when the last process of a node was started.
    pub(crate) fn begun(&self, node: &str) -> Instant {
        lock(&self.activity.starts).get(node).copied().unwrap_or_else(|| self.now())
    }

    fn has_disk_error(&self, node: &str) -> bool {
        self.disk(node).is_some_and(|disk| disk.last_error().is_some())
    }
}

/// The exit code alone does not count: a program may stop on purpose with the code of a panic.
fn has_panicked(status: ExitStatus, output: &str, rules: &LogRules) -> bool {
    !status.success() && rules.ends_with_panic(output)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_announcement_excuses_no_signal_of_a_crash_and_no_panic() {
        let rules: LogRules = serde_json::from_value(json!({"stops": ["evicted"]})).expect("rules");
        let is_crash = |status, output: &str| {
            let status = ExitStatus::from_raw(status);
            let conditions = [(Rule::Announced, !has_panicked(status, output, &rules))];
            EndFacts::new(Manner::of(status, false, output, &rules), conditions).excuse().is_none()
        };
        let traceback = "Traceback (most recent call last):\n  File \"a.py\", line 1, in f\nKeyError: 7";
        for status in [11, 6, 7, 139 << 8, 134 << 8] {
            assert!(is_crash(status, "evicted"), "{status}");
        }
        assert!(is_crash(1 << 8, &format!("evicted\n{traceback}")) && is_crash(2 << 8, "evicted\npanic: no log"));
        assert!(is_crash(101 << 8, "thread 'a' panicked at a.rs:1:1:\nno log\nevicted"));
        for status in [0, 1 << 8, 2 << 8, 15, 9] {
            assert!(!is_crash(status, "evicted") && !is_crash(status, &format!("{traceback}\nevicted")), "{status}");
        }
        assert!(!is_crash(2 << 8, "panic: evicted") && !is_crash(0, &format!("evicted\n{traceback}")));
    }
}
