//! Signs that a node should not have given an answer. Each follows from the records, but that it caused the violation is
//! only likely.

use super::{
    data::{is_same, seen, times, writers, written},
    effect::{deed, hits, kills},
    records::Records,
};
use crate::{
    lane::State,
    text::{at, between, clip, plural},
};
use whitewater_model::{
    checker::WitnessOperation,
    history::{Fault, Operation, Outcome},
};

/// The greatest length of an operation's text in a sentence.
const TEXT_MAX: usize = 50;

/// An operation that has ended, or a step of a node's protocol.
#[derive(Clone)]
pub struct Answer<'a> {
    /// The node that answered, if that is known.
    pub node: Option<&'a str>,
    pub text: String,
    pub start: u64,
    pub end: u64,
    /// Whether it is an update that succeeded.
    pub is_update: bool,
}

/// A sign that a node should not have given an answer.
pub struct Sign<'a> {
    pub text: String,
    /// The fault that explains it, if the records show which one it is.
    pub fault: Option<&'a Fault>,
    /// Whether the records show a mistake of the node, and not only that a fault came before its answer.
    pub is_shown: bool,
}

impl<'a> Sign<'a> {
    pub fn shown(text: String, fault: Option<&'a Fault>) -> Sign<'a> {
        Sign { text, fault, is_shown: true }
    }

    pub fn circumstantial(text: String, fault: Option<&'a Fault>) -> Sign<'a> {
        Sign { text, fault, is_shown: false }
    }
}

/// The answer that an explanation is about, and the cause in whole sentences, if the records show one.
pub struct Blame<'a> {
    pub answer: Answer<'a>,
    pub sign: Option<Sign<'a>>,
}

impl<'a> Answer<'a> {
    pub fn of(records: &Records<'a>, operation: &'a WitnessOperation) -> Option<Answer<'a>> {
        let WitnessOperation { text, start, end, outcome, .. } = operation;
        let only_reads = match records.operation(operation) {
            Some(known) => known.only_reads(),
            None => text.split(", ").all(|part| part.starts_with("read ")),
        };
        let (node, is_update) = (records.answered_by(operation), outcome == "ok" && !only_reads);
        let text =
            records.operation(operation).and_then(|known| of_whole_set(known, text)).unwrap_or_else(|| text.clone());
        Some(Answer { node, text, start: *start, end: (*end)?, is_update })
    }

    pub fn of_history(records: &Records<'a>, operation: &'a Operation, text: String) -> Option<Answer<'a>> {
        let is_update = operation.outcome == Outcome::Ok && !operation.only_reads();
        Some(Answer {
            node: records.node_of(operation),
            text,
            start: operation.call_time,
            end: operation.end_time?,
            is_update,
        })
    }

    pub fn period(&self) -> (u64, u64) {
        (self.start, self.end)
    }

    fn quoted(&self) -> String {
        format!("`{}`", clip(&self.text, TEXT_MAX))
    }

    /// Returns a clause such as ``n1 acknowledged `write 5` at 0.962 s``.
    pub fn told(&self) -> String {
        let (verb, text, time) =
            (if self.is_update { "acknowledged" } else { "answered" }, self.quoted(), at(self.end));
        match self.node {
            Some(node) => format!("{node} {verb} {text} at {time}"),
            None => format!("{text} was {verb} at {time}"),
        }
    }
}

/// Returns a text for the read of a set, if the text of the witness has only the elements that matter to the proof.
fn of_whole_set(read: &Operation, text: &str) -> Option<String> {
    let shown = text.strip_prefix("read → {")?.strip_suffix('}')?;
    let size = read.output[1].as_array()?.len();
    let among = if shown.is_empty() { String::new() } else { format!(", among them {shown}") };
    (shown.split_whitespace().count() < size)
        .then(|| format!("read of {}{among}", plural(size as u64, "element", "elements")))
}

/// Returns a sign in the answer of a node, as whole sentences.
pub type Search = for<'a> fn(&Records<'a>, &str, &Answer<'a>) -> Option<Sign<'a>>;

/// The signs that the roles and the logs of the nodes give, the most conclusive first.
pub const IN_TRACES: [Search; 4] = [deposed, behind, uncommitted, lost];

/// Returns the first of these signs that an answer shows. Of several answers, the first one counts.
pub fn find<'a>(records: &Records<'a>, answers: &[Answer<'a>], searches: &[Search]) -> Option<Blame<'a>> {
    let blame = |search: Search, answer: &Answer<'a>| {
        Some(Blame { sign: Some(search(records, answer.node?, answer)?), answer: answer.clone() })
    };
    searches.iter().find_map(|search| answers.iter().find_map(|answer| blame(*search, answer)))
}

/// Returns a clause for what had last happened to a node when it acted in a period, such as `under a fault that …`. It
/// looks back as far as `since`, or as a fail-over takes.
pub fn circumstance<'a>(records: &Records<'a>, node: &str, since: u64, (start, end): (u64, u64)) -> Option<Sign<'a>> {
    let since = since.min(start.saturating_sub(records.recently()));
    let restart = records.life(node).restarts((since, end)).pop().map(|restart| {
        let fault = records.killer(node, restart);
        let after = fault.map(|fault| format!(", which followed a fault that {}", deed(records, fault, None)));
        (
            (1, restart),
            Sign::circumstantial(format!("after its restart at {}{}", at(restart), after.unwrap_or_default()), fault),
        )
    });
    let faults = records.in_force((since, end)).filter(|fault| hits(fault, node));
    // If the record has no restart of the node, the fault has not ended its process yet, or only one of several.
    let is_told = |fault: &Fault| kills(fault, node) && !fault.parameters.contains_key("process");
    let is_known = records.life(node).is_recorded || restart.is_some();
    let faults = faults.filter(|fault| !(is_told(fault) && is_known)).map(|fault| {
        let deed = deed(records, fault, Some(node));
        let (text, time) = match fault.healed.filter(|healed| *healed < start) {
            Some(healed) => (format!("{} after the end of a fault that {deed}", between(healed, start)), healed),
            // The node acted, so it was not down or stopped all that time.
            None if !fault.nodes_down.is_empty() => (format!("after a fault that {deed}"), fault.started.unwrap_or(0)),
            None => (format!("under a fault that {deed}"), end),
        };
        // A cut that leaves the node with a majority says least about it.
        let is_direct = fault.links_cut.is_empty() || records.isolates(fault, node);
        ((u8::from(is_direct), time), Sign::circumstantial(text, Some(fault)))
    });
    let signs: Vec<_> = faults.collect();
    signs.into_iter().chain(restart).max_by_key(|(rank, _)| *rank).map(|(_, sign)| sign)
}

/// Returns the fault that was in force in a period, if there was only one.
pub fn only_fault<'a>(records: &Records<'a>, period: (u64, u64)) -> Option<&'a Fault> {
    let mut faults = records.in_force(period);
    faults.next().filter(|_| faults.next().is_none())
}

/// Completes a clause about an answer with what had last happened to its node.
fn completed<'a>(records: &Records<'a>, node: &str, answer: &Answer<'a>, clause: &str) -> Sign<'a> {
    match circumstance(records, node, answer.start, answer.period()) {
        Some(Sign { text, fault, .. }) => Sign::shown(format!("{clause}, {text}."), fault),
        None => Sign::shown(format!("{clause}."), None),
    }
}

/// Returns the failed operation among `context` whose value `last` saw, although no other operation wrote it.
pub fn find_denied<'a>(
    records: &Records<'a>,
    last: &WitnessOperation,
    context: &'a [WitnessOperation],
) -> Option<Blame<'a>> {
    let seen = seen(records.operation(last)?);
    let took_effect = |denied: &&WitnessOperation| {
        let items = records.operation(denied).map(written).unwrap_or_default();
        items.iter().any(|item| {
            let shows = |value| is_same(value, item.value) || times(value, item.value) > 0;
            seen.iter().any(|(key, value)| *key == item.key && shows(value))
                && writers(records.operations, item.key, item.value).is_empty()
        })
    };
    let mut denied = context.iter().filter(|it| it.outcome == "fail" && Some(it.start) <= last.end).filter(took_effect);
    // Of several attempts with one value, any may have been the one.
    let answer = Answer::of(records, denied.next().filter(|_| denied.next().is_none())?)?;
    let sign = match answer.node {
        Some(node) => {
            let clause = format!("{node} reported {} as failed, but it took effect", answer.quoted());
            completed(records, node, &answer, &clause)
        }
        None => Sign::shown(format!("{} was reported as failed, but it took effect.", answer.quoted()), None),
    };
    Some(Blame { answer, sign: Some(sign) })
}

/// The node removed entries in the term of a leader that had replaced another one.
pub fn replaced<'a>(records: &Records<'a>, node: &str, time: u64) -> Option<Sign<'a>> {
    let term = records.state(node, time)?.term;
    let (leader, leadership) = records.leaderships().find(|(leader, span)| span.term == term && *leader != node)?;
    let elected = leadership.start;
    let (former, _) = records.last_leader(elected).filter(|(former, _)| *former != leader)?;
    let fault = records.last_hit(former, (elected.saturating_sub(records.recently()), elected))?;
    let deed = deed(records, fault, Some(former));
    let text =
        format!("{node} followed {leader}, which had replaced {former} as the leader after a fault that {deed}.");
    Some(Sign::circumstantial(text, Some(fault)))
}

/// The node could not reach a majority.
pub fn isolated<'a>(records: &Records<'a>, node: &str, answer: &Answer<'a>) -> Option<Sign<'a>> {
    let fault = records.isolating(node, answer.period()).filter(|_| records.needs_majority)?;
    let why = match records.leader(answer.start).filter(|(leader, _)| *leader != node) {
        // Some systems report no terms.
        Some((leader, last)) if last.term == 0 => format!("{leader} led and {node} itself"),
        Some((leader, last)) => format!("{leader} led term {} and {node} itself", last.term),
        None => "it".to_owned(),
    };
    let deed = deed(records, fault, Some(node));
    let text =
        format!("{node} answered although {why} could not reach a majority of the nodes, under a fault that {deed}.");
    Some(Sign::shown(text, Some(fault)))
}

/// Another node had become the leader.
fn deposed<'a>(records: &Records<'a>, node: &str, answer: &Answer<'a>) -> Option<Sign<'a>> {
    records.active_state(node, answer.period()).filter(|state| state.role == State::Leader)?;
    let (_, own) = records.leaderships().filter(|(leader, span)| *leader == node && span.start <= answer.end).last()?;
    // Without terms, only a node that still leads is known to be the successor.
    let newest = if own.term > 0 { records.last_leader(answer.start) } else { records.leader(answer.start) };
    let (leader, newer) = newest.filter(|(_, newer)| (newer.term, newer.start) > (own.term, own.start))?;
    let [own, new] =
        [own.term, newer.term].map(|term| if term > 0 { format!(" of term {term}") } else { String::new() });
    let since = at(newer.start);
    let clause = format!("{node} answered as the leader{own}, although {leader} had become the leader{new} by {since}");
    Some(completed(records, node, answer, &clause))
}

/// The node had the entry, and restarted without it.
fn lost<'a>(records: &Records<'a>, node: &str, answer: &Answer<'a>) -> Option<Sign<'a>> {
    let before = appended_after(records, node, answer)?;
    let log = records.logs.iter().find(|log| log.node == node)?;
    let mut starts = log.positions.iter().filter(|position| position.is_start && position.time > answer.end);
    let start = starts.find(|start| start.last.index <= before)?.time;
    let fault = records.killer(node, start);
    let after = fault.map(|fault| format!(", after a fault that {}", deed(records, fault, None))).unwrap_or_default();
    let text = format!("{node} acknowledged {}, and started at {} without it{after}.", answer.quoted(), at(start));
    Some(Sign::shown(text, fault))
}

/// Another node knew more entries to be committed before the read began.
fn behind<'a>(records: &Records<'a>, node: &str, answer: &Answer<'a>) -> Option<Sign<'a>> {
    let own = records.log(node, answer.end).filter(|_| !answer.is_update)?.commit;
    // A node that is cut off may have committed by mistake.
    let is_reliable = |other: &str| records.isolating(other, (answer.start, answer.start)).is_none();
    let commits = records.logs.iter().filter(|log| log.node != node && is_reliable(&log.node));
    let commits = commits.filter_map(|log| Some((log.at(answer.start)?.commit, &log.node)));
    let (commit, other) = commits.max().filter(|(commit, _)| *commit > own)?;
    let clause = format!(
        "{node} answered with an old state: its commit index was {own}, and that of {other} was {commit} before the operation began"
    );
    Some(completed(records, node, answer, &clause))
}

/// The entry was not committed yet.
fn uncommitted<'a>(records: &Records<'a>, node: &str, answer: &Answer<'a>) -> Option<Sign<'a>> {
    let before = appended_after(records, node, answer)?;
    records.log(node, answer.end).filter(|log| log.commit <= before)?;
    Some(completed(records, node, answer, &format!("{node} acknowledged {} before it was committed", answer.quoted())))
}

/// Returns the last index of the leader's log before it appended the entry of an update.
fn appended_after(records: &Records, node: &str, answer: &Answer) -> Option<u64> {
    let [before, after] = [answer.start, answer.end].map(|moment| records.log(node, moment).map(|log| log.last.index));
    before.filter(|_| answer.is_update && before < after)
}
