//! Keeps the first finding of each rule. Later messages may show that a rule does not apply, so only the verdict decides
//! which findings count.

use super::{
    Index, Message, RaftMessages,
    rules::{COMMIT_QUORUM, COMMIT_RULE, Rule},
};
use crate::{CheckResult, Violation, Witness, WitnessEvent};

pub(super) struct Finding {
    rule: Rule,
    /// For a rule about quorums: whether it assumes that the members never change.
    assumes_founders: Option<bool>,
    summary: String,
    proof: Vec<Message>,
    logs: Vec<String>,
}

impl RaftMessages {
    pub(super) fn accuse(&mut self, rule: Rule, summary: String, proof: impl IntoIterator<Item = Message>) {
        self.keep(Finding { rule, assumes_founders: None, summary, proof: Vec::from_iter(proof), logs: Vec::new() });
    }

    pub(super) fn accuse_of_quorum(
        &mut self,
        rule: Rule,
        assumes_founders: bool,
        summary: String,
        proof: impl IntoIterator<Item = Message>,
    ) {
        self.keep(Finding {
            rule,
            assumes_founders: Some(assumes_founders),
            summary,
            proof: Vec::from_iter(proof),
            logs: Vec::new(),
        });
    }

    fn keep(&mut self, mut new: Finding) {
        if !self.findings.iter().any(|known| (known.rule, known.assumes_founders) == (new.rule, new.assumes_founders)) {
            new.proof.sort_by_key(|message| message.time);
            new.proof.dedup();
            new.logs = self.logs();
            self.findings.push(new);
        }
    }

    /// Describes the log of each node, as far as the messages so far reveal it.
    fn logs(&self) -> Vec<String> {
        let log = |(node, name): (usize, &String)| {
            self.terms.iter().rev().find_map(|(term, record)| {
                let (how, end) = match record.leader?.from == node {
                    true => ("shown as the leader of", Index::MAX),
                    false => ("acknowledged in", record.followers.get(&node)?.held?.0),
                };
                let entries = Some(record.describe(end)).filter(|entries| !entries.is_empty())?;
                Some(format!("The end of {name}'s log, as {how} term {term}: {entries}."))
            })
        };
        self.cluster.nodes.iter().enumerate().filter_map(log).chain(self.numbering.note()).collect()
    }

    pub(super) fn knows_changes(&self) -> bool {
        self.counts.changes > 0 && self.counts.unknown_changes == 0
    }

    fn counts_against(&self, Finding { rule, assumes_founders, .. }: &Finding) -> bool {
        let lacks_answers = [COMMIT_QUORUM, COMMIT_RULE].contains(rule) && self.counts.acknowledgements == 0;
        let lacks_voters =
            self.may_have_changed() && assumes_founders.is_some_and(|assumes| assumes || !self.knows_changes());
        !(self.confusion.is_some() || rule.needs_all && self.gap().is_some() || lacks_answers || lacks_voters)
    }

    /// Returns the verdict, unless no message was one of Raft. Times count from `epoch`.
    pub fn judge(&self, epoch: u64) -> Option<CheckResult> {
        let mut findings = Vec::from_iter(self.findings.iter().filter(|finding| self.counts_against(finding)));
        findings.dedup_by_key(|finding| finding.rule);
        let violations = findings.into_iter().map(|finding| self.violation(finding, epoch)).collect();
        let leaders = self.terms.values().filter(|record| record.leader.is_some()).count() as u64;
        let (messages, commits) = (self.counts.messages, self.counts.commits);
        let counts = [("messages", messages), ("leaders", leaders), ("votes", self.counts.votes), ("commits", commits)];
        let valid = || format!("{messages} messages keep the rules of Raft (leaders: {leaders}, commits: {commits})");
        let mut result = CheckResult::of(violations, counts, valid)
            .not_judged_unless(leaders > 0 && self.confusion.is_none(), "no leader was followed");
        result.summary.extend(self.skipped().iter().map(|skipped| format!("; not checked: {skipped}")));
        self.terms.values().any(|record| record.leader.is_some() || !record.candidates.is_empty()).then_some(result)
    }

    /// Returns the last vote or acknowledgement before each restart of a node. Times count from `epoch`.
    #[doc(hidden)]
    pub fn promises_before_restarts(&self, epoch: u64) -> Vec<WitnessEvent> {
        self.last_promises.iter().map(|message| self.event(message, epoch)).collect()
    }

    fn event(&self, message: &Message, epoch: u64) -> WitnessEvent {
        let ends = [message.from, message.to].map(|node| self.name(node));
        WitnessEvent::sent(ends, message.time.saturating_sub(epoch), message)
    }

    fn violation(&self, finding: &Finding, epoch: u64) -> Violation {
        let events = Vec::from_iter(finding.proof.iter().map(|message| self.event(message, epoch)));
        let told = events.iter().map(|event| format!("{} {}.", event.node, event.text));
        Violation {
            property: finding.rule.name.to_owned(),
            summary: finding.summary.clone(),
            explanation: [finding.rule.statement.to_owned()]
                .into_iter()
                .chain(told)
                .chain(finding.logs.clone())
                .collect(),
            time: events.last().map(|event| event.time),
            witness: Witness::Nodes { events },
        }
    }
}
