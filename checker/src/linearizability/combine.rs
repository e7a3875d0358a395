//! Combines the verdicts on all keys to the result of the checker.

use super::key::KeyVerdict;
use crate::history::ONLY_KEY;
use crate::{
    CheckResult, Verdict, Violation,
    verdict::{CONTRADICTIONS, UNFIT, limit},
};
use std::collections::BTreeMap;

fn named(key: &str) -> String {
    if key == ONLY_KEY { "the only key".into() } else { format!("key `{key}`") }
}

/// Combines the verdicts on all keys.
pub fn combine(verdicts: Vec<(String, KeyVerdict)>, operations: usize) -> CheckResult {
    let keys = verdicts.len();
    let steps = verdicts.iter().map(|(_, verdict)| verdict.steps()).sum();
    let (mut violations, mut undecided, mut contradictions) = (Vec::new(), Vec::new(), Vec::new());
    let mut unfit = Vec::new();
    for (key, verdict) in verdicts {
        match verdict {
            KeyVerdict::Linearizable { .. } => {}
            KeyVerdict::Violated { violation, .. } => violations.push(*violation),
            KeyVerdict::Unknown { reason, .. } => undecided.push((key, reason)),
            KeyVerdict::Unfit { reason } => unfit.push(reason),
            KeyVerdict::Contradiction { reason, .. } => contradictions.push((key, reason)),
        }
    }
    crate::sort::by_key(&mut violations, Violation::place);
    let mut counts: BTreeMap<_, _> = crate::sort::tree([
        ("keys".to_owned(), keys as u64),
        ("operations".to_owned(), operations as u64),
        ("steps".to_owned(), steps),
        ("keys_violated".to_owned(), violations.len() as u64),
        ("keys_unknown".to_owned(), undecided.len() as u64),
    ]);
    if !unfit.is_empty() {
        counts.insert(UNFIT.to_owned(), unfit.len() as u64);
    }
    if !contradictions.is_empty() {
        counts.insert(CONTRADICTIONS.to_owned(), contradictions.len() as u64);
    }
    let is_unfit = contradictions.is_empty().then(|| unfit.first()).flatten();
    undecided.splice(0..0, contradictions);
    let (verdict, summary) = if let Some(first) = violations.first() {
        (Verdict::Invalid, format!("{} of {keys} keys not linearizable: {}", violations.len(), first.summary))
    } else if let Some(reason) = is_unfit {
        (Verdict::Unknown, reason.clone())
    } else if let Some((key, reason)) = undecided.first() {
        let more =
            if undecided.len() > 1 { format!(" (and {} more keys)", undecided.len() - 1) } else { String::new() };
        (Verdict::Unknown, format!("{} could not be decided: {reason}{more}", named(key)))
    } else {
        let every = if keys == 1 { "the key is".into() } else { format!("all {keys} keys are") };
        (Verdict::Valid, format!("{every} linearizable ({operations} operations)"))
    };
    limit(&mut violations);
    CheckResult { verdict, summary, violations, counts }
}
