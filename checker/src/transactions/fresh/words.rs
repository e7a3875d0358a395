//! Describes a cycle of moments.

use super::Fresh;
use super::moments::{Moments, STATEMENTS};
use crate::Precedence;
use crate::transactions::anomaly::{Anomaly, Class, Order};
use crate::transactions::cycles::Cycle;
use crate::transactions::findings::{Edge, Finding};
use crate::transactions::graph::reason;
use crate::transactions::history::Op;
use crate::transactions::history::rows::Step;
use crate::transactions::tell;

/// Returns the finding of a cycle, or `None` if one of its edges cannot be derived again.
pub fn finding(moments: &Moments<'_>, cycle: Cycle) -> Option<Finding> {
    let mut points = Vec::from_iter(cycle.steps.into_iter().map(|(node, why)| (moments.at(node), why)));
    // The summary is about T1, which therefore has to be a transaction that missed a write.
    let is_miss = |at: &usize| points[*at].1 == reason::RW && points[*at].0.0 != points[(at + 1) % points.len()].0.0;
    let first = (0..points.len()).find(is_miss).unwrap_or(0);
    points.rotate_left(first);
    let mut transactions = Vec::new();
    for &((id, _), _) in &points {
        if !transactions.contains(&id) {
            transactions.push(id);
        }
    }
    let name = |id: u32| format!("T{}", 1 + transactions.iter().take_while(|&&other| other != id).count());
    let (mut keys, mut because, mut edges) = (Vec::new(), Vec::new(), Vec::new());
    for (at, &((from, from_step), why)) in points.iter().enumerate() {
        let ((to, to_step), _) = points[(at + 1) % points.len()];
        if from == to {
            continue;
        }
        let (one, other) = (name(from), name(to));
        let (order, edge) = match why {
            reason::REALTIME => (
                format!("{one} committed before {other} began"),
                tell::edge(moments.history, None, (from, to), why, (&one, &other))?,
            ),
            reason::RW => (
                format!("Step {} of {one} came before {other} committed", number(moments, from, from_step?)),
                missed(moments, (from, to), from_step?, (&one, &other))?,
            ),
            _ => (
                format!("{one} committed before step {} of {other}", number(moments, to, to_step?)),
                seen(moments, (from, to), to_step?, (&one, &other))?,
            ),
        };
        because.push(format!("{order}: {}.", edge.because));
        keys.extend(edge.key.filter(|key| !keys.contains(key)));
        edges.push(edge);
    }
    let needs_statements = points.iter().any(|point| point.1 == STATEMENTS);
    let needs_snapshot = needs_statements && moments.promise == Fresh::SnapshotReads;
    let (anomaly, summary) = if needs_snapshot {
        let misses = points.iter().filter(|point| point.1 == reason::RW);
        let mut steps = misses.filter_map(|&((id, step), _)| Some(moments.plain(id, step?)));
        split_snapshot(moments, &edges, steps.any(|step| matches!(step, Step::Row(_))))?
    } else {
        class(moments, &edges, needs_statements)?
    };
    if needs_snapshot {
        because.push("A transaction that only reads does all its steps at one moment, so this is a circle.".to_owned());
    } else if !matches!(anomaly, Anomaly::Cycle(..)) {
        let order = if needs_statements { " in their order" } else { "" };
        because.push(format!(
            "A transaction does its steps{order} between its start and its commit, so this is a circle."
        ));
    }
    Some(Finding { anomaly, keys, transactions, summary, because, edges })
}

fn class(moments: &Moments<'_>, edges: &[Edge], needs_statements: bool) -> Option<(Anomaly, String)> {
    let first = edges.first()?;
    if first.by != Precedence::Rw {
        let class = if edges.iter().any(|edge| edge.by == Precedence::Wr) { Class::G1c } else { Class::G0 };
        let summary = format!("{} transactions must each commit before the next, in a circle", edges.len());
        return Some((Anomaly::Cycle(class, Order::RealTime), summary));
    }
    let (anomaly, moment) =
        if needs_statements { (Anomaly::NonMonotonicView, "that step") } else { (Anomaly::StaleRead, "T1 began") };
    let key = moments.history.key_text(first.key?);
    Some((anomaly, format!("a step of T1 missed what T2 did to {key}, although T2 had committed before {moment}")))
}

/// A missed write leads to a commit, so no two misses are adjacent.
fn split_snapshot(moments: &Moments<'_>, edges: &[Edge], has_predicate: bool) -> Option<(Anomaly, String)> {
    let misses = edges.iter().filter(|edge| edge.by == Precedence::Rw).count();
    let class = if misses == 1 { Class::GSingle } else { Class::GNonadjacent };
    let order = if edges.iter().any(|edge| edge.key.is_none()) { Order::RealTime } else { Order::Plain };
    let anomaly = if has_predicate { Anomaly::Phantom(class, order) } else { Anomaly::Cycle(class, order) };
    let key = moments.history.key_text(edges.first()?.key?);
    Some((anomaly, format!("a step of T1 missed what T2 did to {key}, although T1 saw a moment after T2's commit")))
}

/// Returns the number of the statement of a step, from 1.
fn number(moments: &Moments<'_>, id: u32, step: Step) -> usize {
    let steps = moments.history.steps(id);
    let so_far = steps.iter().rev().skip_while(|&&other| other != step);
    so_far.filter(|&&other| !moments.history.continues(id, other)).count()
}

/// Explains why a step of `to` came after the commit of `from`.
fn seen(moments: &Moments<'_>, (from, to): (u32, u32), step: Step, (one, other): (&str, &str)) -> Option<Edge> {
    let Moments { history, lists, .. } = moments;
    let key = history.step_key(to, step);
    let name = history.key_text(key);
    let last = |list: &[u32]| {
        let version = list.last().filter(|&&version| history.version_of(version).writer == from)?;
        Some(history.version_text(*version))
    };
    let (by, because) = match moments.plain(to, step) {
        Step::Row(at) => {
            (Precedence::Wr, lists.step_reason(history.rows(to)[at], lists.meaning(to, at), true, (other, one)))
        }
        Step::Op(at) => match history.ops(to)[at] {
            Op::Write { version, .. } => {
                let (element, last) = (history.version_text(version), last(lists.ordered_before(version))?);
                let list = history.list_text(lists.ordered_before(version));
                let read = format!("a list was read that begins {list}, without {element}");
                (Precedence::Ww, format!("{other} appended {element} to {name} behind {one}'s {last}: {read}"))
            }
            Op::List { start, len, .. } => {
                let last = last(history.elements(start, len))?;
                (Precedence::Wr, format!("{other} read {last} as the last element of {name}, which {one} appended"))
            }
            Op::Value { .. } => return None,
        },
    };
    Some(Edge { from, to, by, key: Some(key), because })
}

/// Explains why a step of `from` came before the commit of `to`.
fn missed(moments: &Moments<'_>, (from, to): (u32, u32), step: Step, (one, other): (&str, &str)) -> Option<Edge> {
    let Moments { history, lists, .. } = moments;
    let key = history.step_key(from, step);
    let because = match moments.plain(from, step) {
        Step::Row(at) => lists.step_reason(history.rows(from)[at], lists.meaning(from, at), false, (one, other)),
        Step::Op(at) => {
            let Op::List { start, len, .. } = history.ops(from)[at] else { return None };
            let list = history.elements(start, len);
            let read = format!("{one} read {} from {}", history.list_text(list), history.key_text(key));
            let mut appended = history.ops(to).iter().filter(|op| op.key() == key).filter_map(|op| op.written());
            match appended.find(|version| !list.contains(version)) {
                Some(version) => format!("{read}, without {other}'s append of {}", history.version_text(version)),
                None if lists.row(key).possible_deleters.contains(&to) => format!("{read}, which {other} deleted"),
                None => return None,
            }
        }
    };
    Some(Edge { from, to, by: Precedence::Rw, key: Some(key), because })
}
