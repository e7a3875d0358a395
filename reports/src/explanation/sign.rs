//! Signs that a node should not have given an answer. Each follows from the records, but that it caused the violation is
//! only likely.

use super::{effect::effect, records::Records};
use crate::{lane::State, text::at};
use harness::{checker::WitnessOperation, history::Fault};

/// An operation that belongs to a violation, and that a node answered.
#[derive(Clone, Copy)]
pub struct Answer<'a> {
    /// The node that answered.
    pub node: &'a str,
    pub operation: &'a WitnessOperation,
    pub end: u64,
}

/// A sign that a node should not have given an answer.
pub struct Sign<'a> {
    /// A clause that describes it.
    pub text: String,
    /// The fault that explains it, if the records show which one it is.
    pub fault: Option<&'a Fault>,
}

type Search = for<'a> fn(&Records<'a>, Answer<'a>) -> Option<Sign<'a>>;

/// The signs, the most conclusive first.
const SEARCHES: [Search; 5] = [isolated, deposed, behind, uncommitted, lost];

/// Returns the most conclusive sign, with the answer that shows it. Of several answers, the first one counts.
pub fn find<'a>(records: &Records<'a>, answers: &[Answer<'a>]) -> Option<(Answer<'a>, Sign<'a>)> {
    SEARCHES.iter().find_map(|search| answers.iter().find_map(|answer| Some((*answer, search(records, *answer)?))))
}

/// Returns the failed operation among `context` that explains an impossible answer: the answer shows its value, so it
/// took effect.
pub fn find_denied<'a>(
    records: &Records<'a>,
    operations: &'a [WitnessOperation],
    context: &'a [WitnessOperation],
) -> Option<(Answer<'a>, Sign<'a>)> {
    // An answer that is impossible alone shows a value that no operation wrote.
    let [seen] = operations else { return None };
    let value = |operation: &'a WitnessOperation| operation.text.rsplit(' ').next();
    let is_denied = |operation: &&WitnessOperation| operation.outcome == "fail" && !operation.text.contains(" met ");
    let operation = context.iter().filter(is_denied).find(|denied| value(denied) == value(seen))?;
    let answer = Answer { node: records.answered_by(operation)?, operation, end: operation.end? };
    let text = format!("{} reported `{}` as failed, but it took effect", answer.node, operation.text);
    Some((answer, Sign { text, fault: None }))
}

/// Another leader had been elected, to whose log a node adapts its own. Returns also the former leader.
pub fn replaced<'a>(records: &Records<'a>, node: &str, time: u64) -> Option<(Sign<'a>, &'a str)> {
    let (leader, leadership) = records.last_leader(time)?;
    let (former, _) = records.last_leader(leadership.start).filter(|(former, _)| *former != leader)?;
    let suspects = records.suspects(Some(former), &[], (leadership.start, leadership.start));
    let fault = suspects.into_iter().find(|fault| effect(fault, former).is_some())?;
    let text = format!("{node} followed {leader}, which had replaced {former} as the leader");
    Some((Sign { text, fault: Some(fault) }, former))
}

/// The node could not reach a majority.
fn isolated<'a>(records: &Records<'a>, Answer { node, operation, end }: Answer<'a>) -> Option<Sign<'a>> {
    let fault = records.isolating(node, (operation.start, end)).filter(|_| records.needs_majority)?;
    let successor = records.last_leader(operation.start).filter(|(leader, _)| *leader != node);
    let why = match successor {
        // Some systems report no terms.
        Some((leader, last)) if last.term == 0 => format!("{leader} led and {node} itself"),
        Some((leader, last)) => format!("{leader} led term {} and {node} itself", last.term),
        None => "it".to_owned(),
    };
    let text = format!("{node} answered although {why} could not reach a majority of the nodes");
    Some(Sign { text, fault: Some(fault) })
}

/// Another node had become the leader.
fn deposed<'a>(records: &Records<'a>, Answer { node, operation, end }: Answer<'a>) -> Option<Sign<'a>> {
    let own = records.state(node, end).filter(|state| state.role == State::Leader)?;
    let (leader, leadership) = records.last_leader(operation.start).filter(|(_, last)| last.term > own.term)?;
    let (since, term) = (at(leadership.start), leadership.term);
    let text = format!(
        "{node} answered as the leader of term {}, although {leader} had led term {term} since {since}",
        own.term
    );
    Some(Sign { text, fault: None })
}

/// The node had the entry, and restarted without it.
fn lost<'a>(records: &Records<'a>, answer: Answer<'a>) -> Option<Sign<'a>> {
    let Answer { node, operation, end } = answer;
    let before = appended_after(records, answer)?;
    let log = records.logs.iter().find(|log| log.node == node)?;
    let mut starts = log.positions.iter().filter(|position| position.is_start && position.time > end);
    let start = starts.find(|start| start.last.index <= before)?;
    let text = format!("{node} acknowledged `{}`, and started at {} without it", operation.text, at(start.time));
    Some(Sign { text, fault: records.suspects(Some(node), &[], (start.time, start.time)).first().copied() })
}

/// Another node knew more entries to be committed before the operation began.
fn behind<'a>(records: &Records<'a>, Answer { node, operation, end }: Answer<'a>) -> Option<Sign<'a>> {
    let own = records.log(node, end)?.commit;
    // A node that is cut off may have committed by mistake.
    let is_reliable = |other: &str| records.isolating(other, (operation.start, operation.start)).is_none();
    let commits = records.logs.iter().filter(|log| log.node != node && is_reliable(&log.node));
    let commits = commits.filter_map(|log| Some((log.at(operation.start)?.commit, &log.node)));
    let (commit, other) = commits.max().filter(|(commit, _)| *commit > own)?;
    let text = format!(
        "{node} answered with an old state: its commit index was {own}, and that of {other} was {commit} before the operation began"
    );
    Some(Sign { text, fault: None })
}

/// The entry was not committed yet.
fn uncommitted<'a>(records: &Records<'a>, answer: Answer<'a>) -> Option<Sign<'a>> {
    let Answer { node, operation, end } = answer;
    let before = appended_after(records, answer)?;
    let is_committed = records.log(node, end)?.commit > before;
    let text = format!("{node} acknowledged `{}` before it was committed", operation.text);
    (!is_committed).then_some(Sign { text, fault: None })
}

/// Returns the last index of the leader's log before it appended the entry of an operation. Returns `None` if there is
/// no such entry, because the operation only reads.
fn appended_after(records: &Records, Answer { node, operation, end }: Answer) -> Option<u64> {
    let known = records.operations.binary_search_by_key(&operation.index, |known| known.call);
    let is_read = known.is_ok_and(|known| records.operations[known].f == "read")
        || operation.text.split(", ").all(|part| part.starts_with("read "));
    let [before, after] = [operation.start, end].map(|moment| records.log(node, moment).map(|log| log.last.index));
    before.filter(|_| !is_read && before < after)
}
