//! Checks that no more leaders are elected than the test allows.
//!
//! Raft is safe however often it elects a leader, and clients may hardly notice. But a leader may be deposed by a node
//! that returns, or by nodes that merely cannot hear it. This interrupts the service again and again, and finally all
//! the time. The number of acceptable elections depends on the faults of a run, so the test must specify it. As far as
//! the record shows, the explanation relates the elections to the faults: it names those that were in force at each
//! election, or had ended shortly before.

use crate::history::Fault;
use crate::history::trace::{Role, TraceEventKind};
use crate::{Budget, CheckResult, Checker, OnPrefix, Record, Verdict, Violation, Witness, WitnessEvent, text::listed};
use std::collections::BTreeMap;

pub const NAME: &str = "elections";

/// How long after its end a fault is still related to an election, in election timeouts: one until a node becomes a
/// candidate, and one for the election.
const TIMEOUTS: u32 = 2;
/// The maximum number of terms, or faults, that a sentence names.
const NAMED_MAX: usize = 8;

/// The rule that limits the number of elections while clients work. A violation concerns liveness, not safety.
#[derive(Clone, Copy, Debug)]
pub struct ElectionsRule {
    /// The maximum number of elections.
    pub most: u64,
}

impl Checker for ElectionsRule {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let elections = elections(record);
        let count = elections.len() as u64;
        let counts = crate::sort::tree([("elections".to_owned(), count)]);
        let summary =
            format!("{count} leaders were elected while clients worked, of {} that the test allows", self.most);
        if record.traces.is_empty() {
            return CheckResult::not_judged("no node has a trace that tells of elections".to_owned());
        }
        let Some(first_of_too_many) = elections.values().nth(usize::try_from(self.most).unwrap_or(usize::MAX)) else {
            return CheckResult { verdict: Verdict::Valid, summary, counts, ..CheckResult::default() };
        };
        let violation = Violation {
            property: "Elections".into(),
            summary: summary.clone(),
            explanation: circumstances(record, &elections),
            time: Some(first_of_too_many.time),
            witness: Witness::Nodes { events: elections.into_values().collect() },
        };
        CheckResult { verdict: Verdict::Invalid, summary, violations: vec![violation], counts }
    }
}

/// Says which faults were in force, or had just ended, when leaders were elected.
fn circumstances(record: &Record, elections: &BTreeMap<u64, WitnessEvent>) -> Vec<String> {
    let shortly = u64::try_from((record.election_timeout * TIMEOUTS).as_nanos()).unwrap_or(u64::MAX);
    let end = |fault: &Fault| fault.healed.unwrap_or(u64::MAX);
    let in_force = |fault: &&Fault, time| fault.started.is_some_and(|started| started <= time) && time <= end(fault);
    let just_ended =
        |fault: &&Fault, time| fault.started.is_some() && end(fault) < time && time - end(fault) <= shortly;
    let (mut under, mut after) = (Elected::default(), Elected::default());
    let (mut quiet, mut first) = (Elected::default(), Elected::default());
    for (term, election) in elections {
        let during: Vec<&Fault> = record.faults.iter().filter(|fault| in_force(fault, election.time)).collect();
        let before: Vec<&Fault> = record.faults.iter().filter(|fault| just_ended(fault, election.time)).collect();
        match (during.is_empty(), before.is_empty()) {
            (false, _) => under.add(*term, &during),
            (true, false) => after.add(*term, &before),
            (true, true) if is_first(record, election) => first.add(*term, &[]),
            (true, true) => quiet.add(*term, &[]),
        }
    }
    let within = format!("within {TIMEOUTS} election timeouts ({} ms)", shortly / 1_000_000);
    let is_ever = record.faults.iter().any(|fault| fault.started.is_some());
    let quietly = match (is_ever, shortly) {
        (false, _) => "although there was no fault in the whole run".to_owned(),
        (true, 0) => "when no fault was in force".to_owned(),
        (true, _) => format!("when no fault was in force, and none had ended {within} before"),
    };
    let sentences = [
        (&first, "elected when there had been no leader before".to_owned()),
        (&under, format!("elected while a fault was in force ({})", listed(&under.faults, NAMED_MAX))),
        (&after, format!("elected {within} after the end of a fault ({})", listed(&after.faults, NAMED_MAX))),
        (&quiet, format!("elected {quietly}")),
    ];
    let told = sentences.into_iter().filter(|(elected, _)| !elected.terms.is_empty());
    told.map(|(elected, how)| format!("{} {how}.", elected.text())).collect()
}

/// The leaders that were elected under similar circumstances, by their terms.
#[derive(Default)]
struct Elected {
    terms: Vec<String>,
    /// The summaries of the faults that are related to these elections, without duplicates.
    faults: Vec<String>,
}

impl Elected {
    fn add(&mut self, term: u64, faults: &[&Fault]) {
        self.terms.push(term.to_string());
        for fault in faults {
            if !self.faults.contains(&fault.summary) {
                self.faults.push(fault.summary.clone());
            }
        }
    }

    /// Formats the subject of a sentence: `The leaders of terms 4 and 5 were`.
    fn text(&self) -> String {
        match &self.terms[..] {
            [term] => format!("The leader of term {term} was"),
            terms => format!("The leaders of terms {} were", listed(terms, NAMED_MAX)),
        }
    }
}

/// Returns whether no node had been leader before this election, according to the traces.
fn is_first(record: &Record, election: &WitnessEvent) -> bool {
    let lines = record.traces.iter().flat_map(|trace| &trace.lines);
    let mut led = lines.filter(|(_, event)| matches!(event.kind, TraceEventKind::Role { role: Role::Leader, .. }));
    led.all(|(_, event)| event.t >= record.epoch + election.time)
}

/// Returns the elections that were won while clients worked, by term.
fn elections(record: &Record) -> BTreeMap<u64, WitnessEvent> {
    let mut elections = BTreeMap::new();
    for trace in &record.traces {
        for (line, event) in &trace.lines {
            let (TraceEventKind::Role { role: Role::Leader, term }, Some(time)) =
                (&event.kind, event.t.checked_sub(record.epoch))
            else {
                continue;
            };
            if time <= record.workload_end {
                let text = format!("became leader of term {term}");
                let won = WitnessEvent { node: trace.node.clone(), line: *line, time, text };
                elections.entry(*term).or_insert(won);
            }
        }
    }
    elections
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{NodeTrace, history::trace::TraceEvent, verdict::is_judged};

    /// Returns a run from 100 to 200 in which leaders were elected at these times, in successive terms.
    fn run(times: &[u64]) -> Record {
        let line = |(term, t): (u64, &u64)| {
            (term, TraceEvent { t: *t, kind: TraceEventKind::Role { role: Role::Leader, term } })
        };
        let follows = TraceEvent { t: 150, kind: TraceEventKind::Role { role: Role::Follower, term: 9 } };
        let mut lines: Vec<_> = (1..).zip(times).map(line).collect();
        lines.push((9, follows));
        let traces = vec![NodeTrace { node: "n1".into(), lines, broken: vec![] }];
        Record { traces, epoch: 100, workload_end: 100, ..Record::default() }
    }

    fn check(record: &Record, most: u64) -> CheckResult {
        ElectionsRule { most }.check(record, Budget::default())
    }

    #[test]
    fn elections_are_counted_while_clients_work() {
        let record = run(&[50, 99, 100, 150, 200, 201]);
        assert_eq!(check(&record, 3).verdict, Verdict::Valid);
        let result = check(&record, 2);
        assert_eq!((result.verdict, result.counts["elections"]), (Verdict::Invalid, 3));
        assert_eq!(result.violations[0].time, Some(100), "the third of them");
        assert_eq!(check(&record, 0).violations[0].time, Some(0));
    }

    #[test]
    fn it_is_told_what_was_done_to_the_cluster_when_leaders_were_elected() {
        let fault = |summary: &str, started, healed| Fault {
            summary: summary.into(),
            started: Some(started),
            healed,
            ..Fault::default()
        };
        let second = 1_000_000_000;
        let times = [0, 2, 3, 6, 9, 12].map(|time| 100 + time * second);
        let faults =
            vec![fault("kill n2", second, Some(4 * second)), fault("n1 | n2 n3", 11 * second, None), Fault::default()];
        let election_timeout = std::time::Duration::from_secs(1);
        let record = Record { faults, election_timeout, workload_end: 20 * second, ..run(&times) };
        assert_eq!(
            check(&record, 3).violations[0].explanation,
            [
                "The leader of term 1 was elected when there had been no leader before.",
                "The leaders of terms 2, 3 and 6 were elected while a fault was in force (kill n2 and n1 | n2 n3).",
                "The leader of term 4 was elected within 2 election timeouts (2000 ms) after the end of a fault (kill n2).",
                "The leader of term 5 was elected when no fault was in force, and none had ended within 2 election timeouts \
                 (2000 ms) before.",
            ]
        );
        let record = Record { faults: vec![], workload_end: 20 * second, ..run(&times[..2]) };
        assert_eq!(
            check(&record, 1).violations[0].explanation,
            [
                "The leader of term 1 was elected when there had been no leader before.",
                "The leader of term 2 was elected although there was no fault in the whole run.",
            ]
        );
    }

    #[test]
    fn who_says_nothing_is_not_judged() {
        let silent = Record { epoch: 100, workload_end: 100, ..Record::default() };
        assert!(!is_judged(&check(&silent, 1)));
        assert_eq!(check(&run(&[]), 0).verdict, Verdict::Valid);
    }
}
