//! A violation with what the records say about it: who answered, and under which faults.

use super::{
    account::Account,
    effect::FaultEffect,
    observation::Observation,
    outage::Outage,
    records::{NodeState, Records},
    relevance::Relevance,
};
use serde::Serialize;
use whitewater_engine::runner::PROCESS_LIVENESS;
use whitewater_model::{
    checker::{Violation, Witness},
    verdict::{INTEGRITY, Identity, Origin},
};

/// A violation with its circumstances.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ExplainedViolation {
    /// The name of the checker that found it.
    pub checker: String,
    /// The guarantee that was violated.
    pub property: String,
    /// The violation in one sentence.
    pub summary: String,
    /// The lines with which the program itself has given the reason, such as the message of a panic. For an
    /// interleaving of a SQL database, they are its steps and their answers.
    pub said: Vec<String>,
    /// The time in ns since the start of the run.
    pub time: Option<u64>,
    /// The key of the object, if the violation is about one.
    pub key: Option<String>,
    /// The node that gave the answer, or did the step, that shows the violation.
    pub node: Option<DecisiveNode>,
    /// The faults that have hit what failed, followed by the others that may matter, the latest first.
    pub faults: Vec<FaultEffect>,
    /// The IDs of the earlier faults without which a replay has had the violation, too.
    pub needless: Vec<u64>,
    /// The leaders and the outcomes of operations, if the violation is an outage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<Outage>,
    /// Whether it is known that no fault had begun when it happened.
    pub is_before_faults: bool,
    /// The recorded facts about its answers and their nodes, if there are any.
    pub cause: Option<Cause>,
}

/// The node that gave the answer, or did the step, that shows a violation.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct DecisiveNode {
    pub name: String,
    /// Its role in the system file, if that has several.
    pub role: Option<String>,
    /// The answer or the step, such as `read → 3` or `became leader of term 3`.
    pub did: Option<String>,
    /// The time in ns since the start of the run.
    pub time: u64,
    /// The state of the node at that time, if it is recorded.
    pub state: Option<NodeState>,
    /// Whether the violation is that its process ended. The state is then the last one before.
    #[serde(skip)]
    pub has_ended: bool,
}

/// The recorded facts about the answers of a violation and their nodes.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Cause {
    /// The facts in a few sentences.
    pub text: String,
    /// The number of the first fault that they name, if there is one.
    pub fault: Option<u64>,
    /// Whether one of them is unusual for a node that serves, such as an answer without a majority.
    pub is_shown: bool,
}

impl ExplainedViolation {
    /// If the violation is an outage, `outage` is its period.
    pub(super) fn of(
        records: &Records,
        (checker, violation): (&str, &Violation),
        account: &Account,
        relevance: &Relevance,
        outage: Option<(u64, u64)>,
    ) -> Self {
        let node = DecisiveNode::of(records, violation, account);
        let name = node.as_ref().map(|node| node.name.as_str());
        let key = match &violation.witness {
            Witness::Operations { key, .. } if checker != whitewater_model::checker::replicas::NAME => {
                Some(key.clone())
            }
            _ => None,
        };
        ExplainedViolation {
            checker: checker.to_owned(),
            property: violation.property.clone(),
            summary: violation.summary.clone(),
            said: Vec::new(),
            time: violation.time,
            key,
            faults: relevance.listed.iter().map(|fault| FaultEffect::with_leader(records, fault, name)).collect(),
            node,
            needless: relevance.needless.clone(),
            outage: outage.map(|period| Outage::new(records, period)),
            is_before_faults: relevance.is_before_faults,
            cause: Cause::of(records, account, &relevance.needless),
        }
    }

    /// Returns whether it is an interleaving of a SQL database, which is reduced and needs no fault.
    pub(crate) fn is_case(&self) -> bool {
        self.checker == INTEGRITY && self.time.is_none()
    }

    /// Returns the node whose end is the violation.
    pub(super) fn crashed_node(&self) -> Option<&str> {
        match &self.node {
            Some(node) if node.has_ended => Some(&node.name),
            _ => None,
        }
    }
}

impl DecisiveNode {
    fn of(records: &Records, violation: &Violation, account: &Account) -> Option<DecisiveNode> {
        let answer = account.answer.as_ref()?;
        let name = answer.node?;
        Some(DecisiveNode {
            name: name.to_owned(),
            role: None,
            did: (!answer.text.is_empty()).then(|| answer.text.clone()),
            time: answer.end,
            state: if account.period.is_some() { records.active_state(name, answer.period()) } else { None },
            has_ended: violation.property == PROCESS_LIVENESS,
        })
    }
}

impl Cause {
    /// Leaves out what has followed from the `needless` faults.
    fn of(records: &Records, account: &Account, needless: &[u64]) -> Option<Cause> {
        let matters =
            |observation: &&Observation| observation.fault().is_none_or(|fault| !needless.contains(&fault.id));
        let observations = Vec::from_iter(account.observations.iter().filter(matters));
        if observations.is_empty() {
            return None;
        }
        Some(Cause {
            text: Vec::from_iter(observations.iter().map(|observation| observation.sentence(records))).join(" "),
            fault: observations.iter().find_map(|observation| Some(observation.fault()?.id)),
            is_shown: observations.iter().any(|observation| observation.is_unusual()),
        })
    }
}

/// Returns the words of a program that the summary of its violation lacks, in the order in which it has printed them.
/// An error of several lines comes first, as one.
pub(super) fn said(origin: &Origin, violation: &Violation) -> Vec<String> {
    if origin.identity.case().is_some() {
        return violation.explanation.clone();
    }
    let mut lines: Vec<&str> = Vec::new();
    // Python underlines a part of its source with a line of carets.
    let spoken = origin.said.lines().map(str::trim).filter(|line| line.contains(char::is_alphanumeric));
    for line in spoken.filter(|line| !violation.summary.contains(line)) {
        if !lines.iter().any(|known| known.contains(line)) {
            lines.retain(|known| !line.contains(known));
            lines.push(line);
        }
    }
    let place = |line: &str| violation.explanation.iter().rposition(|printed| printed.contains(line));
    // If a stack follows the message, the last lines are only its outermost frames.
    if let Identity::Crash { frames, .. } = &origin.identity
        && let Some(function) = frames.first().and_then(|frame| frame.rsplit(['.', ':']).next())
        && let Some(message) = lines.first().and_then(|line| place(line))
        && let Some(distance) =
            violation.explanation[message + 1..].iter().position(|line| line.contains(&format!("{function}(")))
    {
        lines.retain(|line| place(line) <= Some(message + distance));
        lines.push(violation.explanation[message + 1 + distance].trim());
    }
    lines.sort_by_key(|line| place(line));
    if let Some(error) = origin.error.as_deref()
        && !violation.summary.contains(error)
    {
        lines.retain(|line| !error.contains(line));
        lines.insert(0, error);
    }
    lines.into_iter().map(str::to_owned).collect()
}

/// Returns the moments at which an explanation needs the state of the nodes, in order.
pub fn moments(violation: &Violation) -> Vec<u64> {
    let mut moments: Vec<u64> = match &violation.witness {
        Witness::Operations { operations, context, .. } => {
            let operations = operations.iter().chain(context);
            operations.flat_map(|operation| [Some(operation.start), operation.end]).flatten().collect()
        }
        Witness::Nodes { events } => events.iter().map(|event| event.time).collect(),
        Witness::None => Vec::new(),
    };
    moments.extend(violation.time);
    moments.sort_unstable();
    moments.dedup();
    moments
}
