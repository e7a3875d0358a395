//! The words for a finding and for its further symptoms.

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
use whitewater_engine::nemesis::{StepPlace, StruckStep};
use whitewater_model::{
    checker::Results,
    history::Fault,
    labels::NodeLabels,
    mask::masked,
    store::{RunDir, read_json},
    verdict::{Evidence, Identity},
};
use whitewater_search::{
    search::{Case, Finding},
    shrink::in_named_calls,
};

/// The number of faults that an entry names.
const FEW_FAULTS: usize = 4;
/// The same for its further symptoms.
const FEW_SYMPTOMS: usize = 3;

/// A case of a finding.
#[derive(Clone, Copy)]
pub(super) struct Member<'a> {
    pub finding: &'a Finding,
    pub position: usize,
}

pub(super) struct Entry<'a> {
    pub first: Member<'a>,
    pub others: Vec<Member<'a>>,
}

impl<'a> Entry<'a> {
    pub fn of(finding: &'a Finding) -> Entry<'a> {
        let others = (1..finding.cases.len()).map(|position| Member { finding, position }).collect();
        Entry { first: Member { finding, position: 0 }, others }
    }

    /// Returns the few other symptoms that tell a reader the most. One that is not accepted may be all that fails the search.
    pub fn notable(&self) -> Vec<Member<'a>> {
        let mut others = self.others.clone();
        others.sort_by_key(|member| (member.case().is_accepted, !member.begins_part()));
        let mut shown = vec![self.first];
        for member in others {
            if shown.len() <= FEW_SYMPTOMS && !shown.iter().any(|known| member.repeats(known)) {
                shown.push(member);
            }
        }
        shown.split_off(1)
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

    /// Returns the finding as which the search has shrunk it.
    pub fn part(&self) -> &Finding {
        self.finding.part_of(self.position).0
    }

    /// Only the first case of a part is shrunk.
    pub fn begins_part(&self) -> bool {
        self.finding.part_of(self.position).1 == 0
    }

    fn is_same_failure(&self, other: &Member) -> bool {
        let [own, known] = [self, other].map(|member| &member.case().observed.identity);
        (own == known || own.has_same_message(known)) && self.case().is_accepted == other.case().is_accepted
    }

    fn repeats(&self, other: &Member) -> bool {
        let has_same_variant = self.case().observed.variant == other.case().observed.variant;
        self.is_same_failure(other) && has_same_variant && self.part().number == other.part().number
    }

    /// Returns its headline below that of the first member. Of the same failure, it says only what differs.
    pub fn subheading(&self, first: &Member, search: &Path) -> String {
        if !self.is_same_failure(first) || self.repeats(first) {
            return format!("also: {}", self.headline(search));
        }
        let mut words = vec!["also".to_owned()];
        let is_crash = matches!(self.case().observed.identity, Identity::Crash { .. });
        let variant = self.case().observed.variant.as_ref();
        if variant != first.case().observed.variant.as_ref() {
            words.extend(variant.map(|name| format!("in the variant {name}")));
        } else if masked(&self.headline(search)) != masked(&first.headline(search)) && is_crash {
            // The program of another role may have crashed with the same message.
            words = vec![format!("also: {},", self.headline(search))];
        }
        if self.part().number != first.part().number {
            words.push(self.faults(search).unwrap_or_else(|| "in another run".to_owned()));
        }
        words.join(" ")
    }

    pub fn features(&self) -> Option<String> {
        let is_shrunk = self.begins_part() && self.case().observed.identity.case().is_none();
        self.part().features.as_ref().filter(|_| is_shrunk).map(needs)
    }

    /// Returns the file with the statements that prove it.
    pub fn proof(&self, search: &Path) -> Option<PathBuf> {
        let run = self.run(search);
        sql_proof::is_expected(&run, &read_json(&run.results()).ok()?).then(|| run.proof())
    }

    /// Returns words for the calls at which its faults have struck, unless these faults name them.
    fn crash_points(&self, faults: &[Fault]) -> String {
        let mut points = BTreeSet::new();
        for step in self.part().steps.iter().filter(|_| self.begins_part()) {
            if let StruckStep { place: StepPlace::File(file), call: Some(call), loses_data: false, .. } = step
                && !faults.iter().any(|fault| fault.summary.contains(file))
            {
                points.insert(format!("a {} of `{file}`", call.name()));
            }
        }
        if points.is_empty() { String::new() } else { format!(", at {}", listed(&Vec::from_iter(points))) }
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
        let is_minimal = faults.len() == 1 || self.part().is_shrunk && faults.len() <= FEW_FAULTS;
        let doubt = if is_minimal { "" } else { "; it may not need them all" };
        let mut words = match faults.len() {
            // A small case may have a fault of its own.
            0 if self.case().observed.identity.case().is_some() => "without a nemesis".to_owned(),
            0 => "without a fault".to_owned(),
            1..=FEW_FAULTS => {
                let names = Vec::from_iter(faults.iter().map(named)).join("; ");
                format!("after {number}: {names}{}{doubt}", self.crash_points(&faults))
            }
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
