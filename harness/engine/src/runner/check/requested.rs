//! The limits and checks that the user has asked for. A run in which one of them had nothing to judge is not valid.
//!
//! A checker that runs without being asked for, such as `availability`, gets only a remark then.

use super::facts::Facts;
use crate::{
    checker::{CheckResult, Checker, ElectionsRule, LIMITS, assertions, judge::is_judged},
    verdict::{Gap, LOGS, OWN_CHECK},
};
use std::collections::BTreeMap;

pub(super) fn gaps(facts: &Facts, results: &BTreeMap<String, CheckResult>) -> Vec<Gap> {
    let requested = requested(facts);
    let idle = results.iter().filter(|(name, result)| requested.contains(&name.as_str()) && !is_judged(result));
    idle.map(|(name, result)| Gap::not_judged(name, &result.summary)).collect()
}

fn requested(facts: &Facts) -> Vec<&'static str> {
    let test = &facts.sources.test;
    // These have a result only if an option or the system's file asks for them.
    let mut names = vec![LOGS, OWN_CHECK, LIMITS, assertions::GATE];
    names.extend(test.elections_max.map(|most| ElectionsRule { most }.name()));
    if test.consistency.is_some() {
        // The first checker of a workload is that of its promise.
        names.extend(facts.checkers.first().map(|checker| checker.name()));
    }
    names
}
