//! The checker `integrity`: the audits of a system find no damage that the faults do not explain.

use crate::{
    checker::{Results, Violation, Witness},
    history::Fault,
    nemesis::{FaultKind, Need, Purpose},
    runner::{test_run::TestRun, workload::clients::told},
    system::{Audit, Auditor, Damage, Excuse},
    test::Test,
    verdict::{Gap, INTEGRITY, Identity, Judged, Origin, Topic, Weight},
};
use std::{collections::BTreeSet, sync::Arc};

/// Each try takes a fraction of a second.
const REPRODUCTIONS_MAX: usize = 8;

impl TestRun<'_> {
    pub(in crate::runner) fn auditor(&self) -> Option<Arc<dyn Auditor>> {
        self.system.capabilities().inspector.auditor().filter(|_| self.test.has_clients())
    }

    /// Adds a sentence to each of the first violations that its operations show by themselves. A simulation is left as it is,
    /// because it repeats as a whole.
    pub(in crate::runner) async fn reproduce_violations(&self, results: &mut Results) {
        let Some(auditor) = self.auditor().filter(|_| !self.test.deterministic && self.test.nodes == 1) else { return };
        let mut shown = BTreeSet::new();
        for violation in results.checkers.values_mut().flat_map(|it| &mut it.violations).take(REPRODUCTIONS_MAX) {
            if shown.contains(&violation.property) || self.is_interrupted() {
                continue;
            }
            let sentence = match Arc::clone(&auditor).reproduce(violation.clone()).await {
                Ok(None) => continue,
                Ok(Some(file)) => {
                    format!("Sent again by themselves, these transactions got the same answers: see {file}.")
                }
                Err(error) => format!("These transactions could not be sent again by themselves: {error}."),
            };
            shown.insert(violation.property.clone());
            violation.explanation.push(sentence);
        }
    }

    /// Returns a gap unless each of these nodes has had its last audit.
    pub(in crate::runner) async fn audit_finally(&self, nodes: &[String]) -> Option<Gap> {
        let auditor = self.auditor()?;
        let cause = tokio::select! {
            biased;
            () = told(&self.interrupt) => return None,
            audited = auditor.audit_finally(nodes.to_vec()) => audited.err()?,
        };
        let is_expected = nodes.iter().any(|node| self.cluster.has_damaged_data(node));
        let weight = if is_expected { Weight::Remark } else { Weight::ProvesNothing };
        Some(Gap { weight, ..Gap::skipped(Topic::LastAudit, &format!(": {cause}")) })
    }
}

pub(super) fn judge(audit: &Audit, test: &Test, faults: &[Fault], gaps: &mut Vec<Gap>) -> Judged {
    let (excused, counted): (Vec<_>, Vec<_>) = audit.damage.iter().partition(|it| is_excused(it, test, faults));
    gaps.extend(audit.gaps.clone());
    gaps.extend(excused.first().map(|damage| Gap::skipped(Topic::ExcusedDamage, &format!(": {}", damage.summary))));
    let summary = || format!("{} found no violation", audit.examined);
    let judged = Judged::of(counted.into_iter().map(accusation).collect(), [("audits", audit.audits)], summary);
    Judged { result: judged.result.not_judged_unless(audit.audits > 0, "no audit has ended"), ..judged }
}

/// Returns the summary of the first violation so far.
pub(in crate::runner) fn failure(audit: Audit, test: &Test, faults: &[Fault]) -> Option<String> {
    audit.damage.into_iter().find(|damage| !is_excused(damage, test, faults)).map(|damage| damage.summary)
}

/// A fault at any node counts, because a replica or a pooler passes on the data of another one.
fn is_excused(damage: &Damage, test: &Test, faults: &[Fault]) -> bool {
    let earlier = faults.iter().filter(|fault| fault.started.is_some_and(|start| start <= damage.time));
    earlier.filter_map(FaultKind::of).any(|kind| match damage.excuse {
        _ if kind.needs == Need::UnknownFiles => true,
        Excuse::DamagedFile => false,
        Excuse::DiskError => Purpose::DiskError.weight(kind) > 0.0,
        Excuse::LostCommits => test.may_lose_commits,
        Excuse::AnyFault => true,
    })
}

fn accusation(damage: &Damage) -> (Violation, Origin) {
    let Damage { property, node, time, summary, explanation, constructs, .. } = damage.clone();
    let time = constructs.is_none().then_some(time);
    let violation = Violation { property: property.to_owned(), summary, explanation, time, witness: Witness::None };
    let identity = match constructs {
        Some(constructs) => Identity::of_case(property, &constructs),
        None => Identity::of_property(INTEGRITY, &violation),
    };
    (violation, Origin::new(identity, Some(&node)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_earlier_fault_of_a_disk_excuses_damage() {
        let excuses = |nemesis: &str, kind: &str, start| {
            let faults =
                [Fault { nemesis: nemesis.into(), kind: kind.into(), started: Some(start), ..Fault::default() }];
            [Excuse::DamagedFile, Excuse::DiskError, Excuse::LostCommits].map(|excuse| {
                let (node, summary, explanation) = Default::default();
                is_excused(
                    &Damage { property: "", excuse, node, time: 5, summary, explanation, constructs: None },
                    &Test::example(),
                    &faults,
                )
            })
        };
        assert_eq!(excuses("file-damage", "flip-file", 4), [true; 3]);
        assert_eq!(excuses("file-damage", "flip-file", 6), [false; 3]);
        assert_eq!(excuses("disk", "fail-sync", 4), [false, true, false]);
        assert_eq!([excuses("disk", "slow-sync", 4), excuses("power", "torn", 4)], [[false; 3]; 2]);
    }
}
