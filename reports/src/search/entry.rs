//! Groups the findings that a reader would take for one bug. Each keeps its number, its run and its place in an accept file.

use crate::{
    fault_row::named,
    shrink::needs,
    sql_proof,
    text::{listed, plural},
};
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};
use whitewater_model::{
    checker::Results,
    labels::NodeLabels,
    store::{RunDir, read_json},
    verdict::Evidence,
};
use whitewater_search::{
    search::{Case, Finding},
    shrink::in_named_calls,
};

/// The number of faults that an entry names.
const FEW_FAULTS: usize = 4;

/// A case of a finding.
#[derive(Clone, Copy)]
pub(super) struct Member<'a> {
    pub finding: &'a Finding,
    pub position: usize,
}

pub(super) struct Entry<'a> {
    pub first: Member<'a>,
    pub others: Vec<(Member<'a>, Relation)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relation {
    Symptom,
    SameMessage,
    SameTrial,
}

pub(super) fn entries(findings: &[Finding]) -> Vec<Entry<'_>> {
    let mut entries = Vec::<Entry>::new();
    for finding in findings {
        let members = (0..finding.cases.len()).map(|position| Member { finding, position });
        match entries.iter_mut().find_map(|entry| Some((relation(entry.first.finding, finding)?, entry))) {
            Some((relation, entry)) => entry.others.extend(members.map(|member| (member, relation))),
            None => entries.push(Entry {
                first: Member { finding, position: 0 },
                others: members.skip(1).map(|member| (member, Relation::Symptom)).collect(),
            }),
        }
    }
    entries
}

fn relation(first: &Finding, other: &Finding) -> Option<Relation> {
    // An interleaving fails by itself, whatever else its trial has shown.
    if first.is_accepted != other.is_accepted || [first, other].iter().any(|it| it.first().identity.case().is_some()) {
        None
    } else if first.first().identity.has_same_message(&other.first().identity) {
        Some(Relation::SameMessage)
    } else {
        // All violations of a trial are noted at one time.
        let is_same_trial = first.first_s > 0.0 && first.first_s == other.first_s;
        // An entry shows only the faults of its first member, which would hide that another one needs none.
        let [needs_faults, other_needs_faults] = [first, other].map(|it| !it.first().signature.nemeses.is_empty());
        (is_same_trial && (other_needs_faults || !needs_faults)).then_some(Relation::SameTrial)
    }
}

impl Member<'_> {
    pub fn case(&self) -> &Case {
        &self.finding.cases[self.position]
    }

    pub fn run(&self, search: &Path) -> RunDir {
        RunDir::new(self.finding.folder(search, self.position).join("run"))
    }

    pub fn headline(&self, search: &Path) -> String {
        self.finding.headline(search, self.position) + if self.case().is_accepted { " (accepted)" } else { "" }
    }

    /// Returns its headline below that of the first member.
    pub fn subheading(&self, relation: Relation, first: &Member, search: &Path) -> String {
        let number = self.finding.number;
        let label = match relation {
            Relation::Symptom => "also".to_owned(),
            Relation::SameMessage => format!("also, as finding {number}"),
            Relation::SameTrial => format!("finding {number}, first seen in the same trial"),
        };
        let [own, known] = [self, first].map(|member| member.case());
        let is_alike = own.observed.identity.has_same_message(&known.observed.identity)
            && (&own.observed.variant, own.is_accepted) == (&known.observed.variant, known.is_accepted);
        format!(
            "{label}: {}",
            if is_alike { "the same message in another context".to_owned() } else { self.headline(search) }
        )
    }

    /// Only the first case of a finding is shrunk.
    pub fn features(&self) -> Option<String> {
        self.finding
            .features
            .as_ref()
            .filter(|_| self.position == 0 && self.case().observed.identity.case().is_none())
            .map(needs)
    }

    /// Returns the file with the statements that prove it.
    pub fn proof(&self, search: &Path) -> Option<PathBuf> {
        let run = self.run(search);
        sql_proof::is_expected(&run, &read_json(&run.results()).ok()?).then(|| run.proof())
    }

    /// Returns words for the faults that had begun before it in its run.
    pub fn faults(&self, search: &Path) -> Option<String> {
        let run = self.run(search);
        let results: Results = read_json(&run.results()).ok()?;
        let (mut faults, time) = match Evidence::read(&run, &results).deciding_control(&run) {
            Some(control) => {
                let shown = RunDir::new(run.path().join(&control.folder));
                (read_json::<Results>(&shown.results()).ok()?.faults, control.time)
            }
            None => (results.faults, self.case().observed.time),
        };
        faults.retain(|fault| fault.started.is_some_and(|start| time.is_none_or(|time| start <= time)));
        faults.sort_by_key(|fault| fault.started);
        let kinds = Vec::from_iter(BTreeSet::from_iter(faults.iter().map(|fault| fault.nemesis.clone())));
        let number = plural(faults.len() as u64, "fault", "faults");
        // A finding counts as shrunk once its nemeses are known.
        let is_minimal = faults.len() == 1 || self.finding.is_shrunk && faults.len() <= FEW_FAULTS;
        let doubt = if is_minimal { "" } else { "; it may not need them all" };
        let mut words = match faults.len() {
            0 => "without a fault".to_owned(),
            1..=FEW_FAULTS => format!("after {number}: {}{doubt}", Vec::from_iter(faults.iter().map(named)).join("; ")),
            _ => format!("after {number} ({}){doubt}", listed(&kinds)),
        };
        let in_calls = in_named_calls(&faults, &self.headline(search));
        if faults.len() > FEW_FAULTS && in_calls.len() <= FEW_FAULTS {
            for of_call in in_calls.chunk_by(|(_, one), (_, other)| one == other) {
                let names = Vec::from_iter(of_call.iter().map(|(fault, _)| named(fault)));
                words += &format!("; during the call {}: {}", of_call[0].1, names.join("; "));
            }
        }
        Some(NodeLabels::read(&run).apply(&words))
    }
}
