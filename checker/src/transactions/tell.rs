//! Converts a judgement to the result of the checker.

use super::anomaly::{Anomaly, Class};
use super::evidence::{end, violation};
use super::findings::{Edge, Finding};
use super::graph::reason;
use super::history::History;
use super::models::Model;
use super::{Cycle, Judgement, KeyType, Versions, counts};
use crate::history::Operation;
use crate::ordering::not_examined;
use crate::{CheckResult, Precedence, Verdict, Violation, verdict::limit};

/// Describes a cycle. Derives each edge again from its two transactions, and returns `None` if that fails for any edge.
pub fn circle(history: &History, versions: &Versions<'_>, cycle: &Cycle) -> Option<Finding> {
    let count = cycle.steps.len();
    let (mut keys, mut because, mut edges) = (Vec::new(), Vec::new(), Vec::new());
    for (at, &(from, why)) in cycle.steps.iter().enumerate() {
        let next = (at + 1) % count;
        let [one, other] = [at, next].map(|at| format!("T{}", at + 1));
        let edge = edge(history, Some(versions), (from, cycle.steps[next].0), why, (&one, &other))?;
        let by = if edge.by.is_dependency() { format!(" ({})", edge.by.name()) } else { String::new() };
        because.push(format!("{one} comes before {other}{by}: {}.", edge.because));
        keys.extend(edge.key.filter(|key| !keys.contains(key)));
        edges.push(edge);
    }
    let anomaly = cycle.anomaly();
    let mut transactions: Vec<u32> = cycle.steps.iter().map(|step| step.0).collect();
    for (edge, _) in edges.iter().zip(&cycle.steps).filter(|(_, step)| step.1 & reason::WHOLE != 0) {
        let Versions::Registers(registers) = versions else { return None };
        let sighting = registers.sighting((edge.from, edge.to))?;
        transactions.extend(Some(sighting.reader).filter(|reader| !transactions.contains(reader)));
        keys.extend(Some(history.version_of(sighting.seen).key).filter(|key| !keys.contains(key)));
    }
    Some(Finding {
        anomaly,
        keys,
        transactions,
        summary: format!("{count} transactions must each come before the next, in a circle ({})", class(anomaly)),
        because,
        edges,
    })
}

/// Derives again why `from` comes before `to`. The explanation calls them `one` and `other`.
pub fn edge(
    history: &History,
    versions: Option<&Versions<'_>>,
    (from, to): (u32, u32),
    why: u8,
    (one, other): (&str, &str),
) -> Option<Edge> {
    let by = match () {
        () if why & reason::WW != 0 => Precedence::Ww,
        () if why & reason::WR != 0 => Precedence::Wr,
        () if why & reason::RW != 0 => Precedence::Rw,
        () if why & reason::PROCESS != 0 => Precedence::Process,
        () => Precedence::RealTime,
    };
    let (before, after) = (history.transaction(from), history.transaction(to));
    let (key, because) = match by {
        Precedence::Process => {
            let is_so = before.process == after.process && before.call < after.call;
            (None, is_so.then(|| format!("process {} did one after the other", before.process))?)
        }
        Precedence::RealTime => {
            let (ret, call) = (before.ret, after.call);
            let words = || format!("it was over, at event {ret}, before {other} began, at event {call}");
            (None, (ret < call).then(words)?)
        }
        _ => {
            let (key, words) = versions?.why((from, to), why, (one, other))?;
            (Some(key), words)
        }
    };
    Some(Edge { from, to, by, key, because })
}

fn class(anomaly: Anomaly) -> &'static str {
    match anomaly {
        Anomaly::Cycle(Class::G0, _) => "they only write over each other",
        Anomaly::Cycle(Class::G1c, _) => "they write over and read each other",
        Anomaly::Cycle(Class::GSingle, _) => "one of them missed what another wrote",
        Anomaly::Cycle(Class::GNonadjacent, _) => "they saw writes in contradictory orders",
        Anomaly::Phantom(Class::GSingle, _) => "a predicate of one of them missed what another wrote",
        Anomaly::Phantom(..) => "several of them missed what another wrote, at least one with a predicate",
        Anomaly::FracturedRead => "or else a reader saw only a part of what one of them wrote",
        _ => "two in a row missed what the next one wrote",
    }
}

/// Returns the result of the checker.
pub fn result(history: &History, judgement: &Judgement, operations: &[Operation]) -> CheckResult {
    let (verdict, counts) = (judgement.verdict(), counts(history, judgement));
    let (transactions, keys) = (history.len(), history.keys());
    let models = models(judgement);
    let mut findings: Vec<&Finding> = judgement.findings.told.iter().collect();
    crate::sort::by_key(&mut findings, |finding| (finding.transactions.len(), end(finding, operations)));
    let mut violations: Vec<Violation> =
        findings.iter().map(|finding| violation(history, finding, operations, &models)).collect();
    limit(&mut violations);
    let summary = match (verdict, &judgement.undecided) {
        (Verdict::Invalid, _) => {
            let names: Vec<String> =
                judgement.anomalies().into_iter().map(|(name, count)| format!("{name} ({count})")).collect();
            let promised = judgement.promise_name().unwrap_or(Model::StrictSerializable.name());
            format!("not {promised}, by {}; {models}", names.join(", "))
        }
        (Verdict::Unknown, Some(reason)) => reason.clone(),
        (Verdict::Unknown, None) => {
            "a circle was found that cannot be found again: a mistake of the checker, and no news of the system"
                .to_owned()
        }
        (Verdict::Valid, ..) => {
            let promised = judgement.promise_name().unwrap_or("strict serializability");
            let lacks_rules =
                judgement.fresh.is_some() || history.has_rows() && judgement.promised == Some(Model::ConsistentView);
            let open = match (judgement.is_incomplete, history.kind()) {
                (false, _) => String::new(),
                (true, _) if lacks_rules => {
                    "; not examined: the order of some appends and deletions that the reads leave open".to_owned()
                }
                (true, _) if history.has_rows() => not_examined("the order of some appends and deletions"),
                (true, KeyType::ListAppend) => not_examined("the order of appends that were never read"),
                (true, KeyType::RwRegister) => not_examined("the order of writes where the reads leave it open"),
            };
            format!("nothing that {transactions} transactions on {keys} keys read is at odds with {promised}{open}")
        }
    };
    // Elle's name for an unrepeatable read is also that of an anomaly which read-committed forbids.
    let name = |anomaly: Anomaly| match anomaly {
        Anomaly::Unrepeatable => "non-repeatable-read".to_owned(),
        _ => anomaly.name(),
    };
    let allowed = judgement.allowed.iter().map(|(anomaly, count)| (name(*anomaly), *count));
    CheckResult { verdict, summary, violations, counts }.allowing(allowed)
}

/// Describes which models are broken and which may hold: `breaks repeatable-read; at most strong-snapshot-isolation may
/// hold`.
fn models(judgement: &Judgement) -> String {
    let names = |models: Vec<Model>| models.into_iter().map(Model::name).collect::<Vec<_>>().join(" and ");
    let (weakest, left) = (names(judgement.broken.weakest()), names(judgement.broken.strongest_left()));
    match left.as_str() {
        "" => format!("breaks {weakest}, and with it every model"),
        left => format!("breaks {weakest}; at most {left} may hold"),
    }
}
