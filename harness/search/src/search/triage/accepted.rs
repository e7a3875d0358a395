//! The file of findings that are known, and that do not fail a search.

use crate::search::{Finding, Identity, Observed, cause};
use crate::{checker::objects::WrongAnswer, pattern::matches};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The field that has the kind in a stored [`Identity`].
const TAG: &str = "symptom";
/// Kinds in words that all wrong answers, or the crashes of many bugs, have in common.
const WIDE_KINDS: [&str; 7] = [
    "wrong answers",
    "failed own check",
    "Traceback (most recent call last)",
    "panicked at",
    "nil pointer dereference",
    "NullPointerException",
    "Exception in thread",
];

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Accepted {
    accepted: Vec<Entry>,
}

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    /// The tag of an [`Identity`], whose fields follow. Or a kind in words, as earlier versions wrote it.
    kind: String,
    command: Option<String>,
    class: Option<String>,
    message: Option<String>,
    frames: Option<Vec<String>>,
    status: Option<String>,
    line: Option<String>,
    checker: Option<String>,
    property: Option<String>,
    /// `None` for all variants.
    variant: Option<String>,
    nemeses: BTreeSet<String>,
    /// A trial needs all of these features to be accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    features: Vec<String>,
    /// `None` for all symptoms of this kind.
    symptoms: Option<BTreeSet<String>>,
    #[serde(skip)]
    identity: Option<Identity>,
}

/// An entry that matches no finding.
#[derive(Debug, Serialize, Deserialize)]
pub struct UnusedEntry {
    /// Its position, its `kind` and its identity, as the user's file has them.
    pub key: Option<(usize, String, Option<Identity>)>,
    pub name: String,
}

impl Entry {
    fn of(finding: &Finding, identity: &Identity, variant: &Option<String>) -> Entry {
        let mut fields = serde_json::json!(identity);
        fields["kind"] = fields.as_object_mut().and_then(|fields| fields.remove(TAG)).unwrap_or_default();
        fields["nemeses"] = serde_json::json!(finding.first().signature.nemeses);
        let is_meant = |it: &Observed| it.variant == *variant && written(finding, it) == identity;
        let symptoms = shown(finding).filter(|(observed, _)| is_meant(observed)).map(|(_, name)| name);
        let entry = serde_json::from_value(fields).expect("an entry has all fields of an identity");
        // The symptom of a failed command has its name, so the entry accepts no other command with the same message.
        let symptoms = Some(symptoms.collect());
        let features = finding.features.as_ref().map(|it| it.needed.clone()).unwrap_or_default();
        Entry { variant: variant.clone(), symptoms, features, ..entry }
    }

    /// Returns the fields that belong to an identity.
    fn fields(&self) -> serde_json::Map<String, serde_json::Value> {
        let mut fields = serde_json::json!(self).as_object().cloned().unwrap_or_default();
        fields.retain(|name, value| {
            !value.is_null() && !["kind", "variant", "nemeses", "features", "symptoms"].contains(&&**name)
        });
        fields
    }

    /// # Errors
    /// If the entry has fields that do not fit its kind.
    fn read_identity(&self) -> Result<Option<Identity>, String> {
        let mut fields = self.fields();
        let is_in_words = fields.is_empty() && !["forbidden-line", "wrong-answer", "property"].contains(&&*self.kind);
        fields.insert(TAG.to_owned(), self.kind.as_str().into());
        let identity: Identity = match serde_json::from_value(fields.clone().into()) {
            Err(_) if is_in_words => return Ok(None),
            identity => identity.map_err(|error| error.to_string().replace("unknown variant", "unknown name"))?,
        };
        let read = serde_json::json!(identity);
        let is_empty = |value: &serde_json::Value| *value == "" || value.as_array().is_some_and(Vec::is_empty);
        match fields.iter().find(|(name, value)| read.get(name).is_none() && !is_empty(value)) {
            Some((name, _)) => Err(format!("this kind has no `{name}`")),
            None => Ok(Some(identity)),
        }
    }

    /// The faults may include others than the accepted ones, because a search may lack the time to remove them.
    fn covers(&self, observed: &Observed, symptom: &str, features: &[String]) -> bool {
        let nemeses = if self.identity.as_ref().is_some_and(Identity::names_its_bug) {
            BTreeSet::new()
        } else {
            self.nemeses.iter().map(|name| cause(name).to_owned()).collect()
        };
        let has_kind = self.identity.as_ref().is_some_and(|identity| observed.is_of(identity, &nemeses))
            || self.fields().is_empty() && observed.is_of_kind(&self.kind, &nemeses);
        let has_symptom = self.symptoms.as_ref().is_none_or(|all| all.iter().any(|name| matches(name, symptom)));
        ((has_kind && has_symptom) || self.covers_late_command(observed, &nemeses))
            && !observed.identity.is_overflow()
            && self.features.iter().all(|name| features.contains(name))
            && !self.identity.as_ref().is_some_and(|identity| may_be_worse(&observed.identity, identity))
            && self.variant.as_ref().is_none_or(|name| matches(name, observed.variant.as_deref().unwrap_or_default()))
    }

    /// Earlier versions took an expected error after the time for recovery for a violation, and wrote its entry so.
    fn covers_late_command(&self, observed: &Observed, nemeses: &BTreeSet<String>) -> bool {
        let (Some(own), Some(named)) = (&self.identity, &self.command) else { return false };
        let Some(earlier) = observed.identity.as_failed_command() else { return false };
        let is_named = matches!(&earlier, Identity::Command { command, .. } if matches(named, command));
        is_named && own.covers(&earlier) && observed.signature.had(nemeses)
    }

    fn covers_any_of(&self, finding: &Finding) -> bool {
        shown(finding).any(|(observed, name)| self.covers(&observed, &name, finding.kept_features()))
    }

    /// Earlier versions wrote one entry without `symptoms` for all commands that had failed with one message.
    fn accepts_other_command(&self, findings: &[Finding]) -> bool {
        let (Some(named), None) = (&self.command, &self.symptoms) else { return false };
        findings.iter().any(|finding| {
            shown(finding).any(|(observed, symptom)| {
                let is_other =
                    matches!(&observed.identity, Identity::Command { command, .. } if !matches(named, command));
                is_other && self.covers(&observed, &symptom, finding.kept_features())
            })
        })
    }

    /// Returns what the entry accepts besides one bug, if it does.
    fn width(&self, findings: &[Finding], has_variants: bool) -> Option<&'static str> {
        let is_any = |text: &str| !text.contains(char::is_alphanumeric);
        let is_wide = match &self.identity {
            Some(Identity::Crash { message, frames, status }) => {
                is_any(message) && is_any(status) && frames.iter().all(|frame| is_any(frame))
            }
            Some(
                Identity::ForbiddenLine { line: text }
                | Identity::OwnCheck { message: text }
                | Identity::Command { message: text, .. },
            ) => text.contains('*') && is_any(text),
            Some(_) => false,
            None => {
                let (name, quoted) = self.kind.split_once(" (").unwrap_or((&self.kind, ""));
                WIDE_KINDS.iter().any(|wide| quoted.contains(wide) || self.kind == *wide)
                    || self.kind.contains('*') && (is_any(quoted) || is_any(name))
            }
        };
        let is_covered = |finding: &&Finding| self.covers_any_of(finding);
        let identities = BTreeSet::from_iter(findings.iter().filter(is_covered).map(|it| &it.first().identity));
        if is_wide || self.identity.is_none() && !self.kind.contains('*') && identities.len() > 1 {
            Some("different bugs")
        } else if self.accepts_other_command(findings) {
            Some("its message from each command")
        } else {
            (has_variants && self.variant.is_none()).then_some("its finding in each variant")
        }
    }
}

/// An answer that is lost or stale may be a lost write, which an entry for stale answers must not accept.
fn may_be_worse(observed: &Identity, accepted: &Identity) -> bool {
    *observed == Identity::WrongAnswer { class: WrongAnswer::Missed }
        && *accepted == Identity::WrongAnswer { class: WrongAnswer::Stale }
}

/// Returns the identity in the entry for this symptom of a finding.
fn written<'a>(finding: &'a Finding, observed: &'a Observed) -> &'a Identity {
    let first = &finding.first().identity;
    // One entry for an outage and a failure of recovery would accept more than these two.
    let is_of_recovery = observed.identity.was_outage() || first.was_outage();
    if may_be_worse(&observed.identity, first) || is_of_recovery { &observed.identity } else { first }
}

/// Returns the symptoms of a finding with their names, each under the nemeses that the finding needs.
fn shown(finding: &Finding) -> impl Iterator<Item = (Observed, String)> {
    let of_cases = finding.cases.iter().map(|case| (finding.shown(case), case.observed.symptom.to_string()));
    of_cases.chain(finding.symptoms_without_case().map(|name| (finding.first().clone(), name.clone())))
}

impl Accepted {
    /// Completes a file that was just read.
    ///
    /// # Errors
    /// If an entry has a mistake, or `check_nemesis` refuses one of its names.
    pub fn checked(mut self, check_nemesis: impl Fn(&str) -> Result<(), String>) -> Result<Accepted, String> {
        for (number, entry) in (1..).zip(&mut self.accepted) {
            entry.nemeses.iter().try_for_each(|name| check_nemesis(name))?;
            entry.identity =
                entry.read_identity().map_err(|error| format!("entry {number} ({}): {error}", entry.kind))?;
        }
        Ok(self)
    }

    /// Returns the file that accepts these findings.
    pub fn of(findings: &[Finding]) -> Accepted {
        let parts = findings.iter().flat_map(Finding::parts);
        let entries = parts.filter(|finding| !finding.first().identity.is_overflow()).flat_map(|finding| {
            let variants = finding.cases.iter().map(|it| (written(finding, &it.observed), &it.observed.variant));
            BTreeSet::from_iter(variants).into_iter().map(|(identity, variant)| Entry::of(finding, identity, variant))
        });
        let mut accepted = Vec::new();
        for entry in entries {
            if !accepted.contains(&entry) {
                accepted.push(entry);
            }
        }
        Accepted { accepted }
    }

    pub(in crate::search) fn covers(&self, observed: &Observed, features: &[String]) -> bool {
        !self.covering(observed, features).is_empty()
    }

    /// Returns the positions of the entries that accept a symptom.
    pub(in crate::search) fn covering(&self, observed: &Observed, features: &[String]) -> Vec<usize> {
        let name = observed.symptom.to_string();
        (0..self.accepted.len()).filter(|position| self.accepted[*position].covers(observed, &name, features)).collect()
    }

    /// Returns the nemeses of the entries that accept a symptom, unless one accepts it without a fault, too.
    fn needed_nemeses(&self, mut observed: Observed, features: &[String]) -> BTreeSet<String> {
        let entries = self.covering(&observed, features);
        observed.signature.nemeses.clear();
        if self.covers(&observed, features) {
            return BTreeSet::new();
        }
        entries.into_iter().flat_map(|it| &self.accepted[it].nemeses).map(|name| cause(name).to_owned()).collect()
    }

    /// Notes which symptoms of a finding are accepted.
    pub(in crate::search) fn mark(&self, finding: &mut Finding) {
        assert!(finding.parts.is_empty(), "each part is accepted under its own nemeses");
        let features = finding.kept_features().to_vec();
        let is_covered = |(observed, name): (Observed, String)| {
            self.accepted.iter().any(|it| it.covers(&observed, &name, &features))
        };
        let marks = Vec::from_iter(shown(finding).map(is_covered));
        finding.is_accepted = !marks.contains(&false);
        finding.cases.iter_mut().zip(marks).for_each(|(case, is_accepted)| case.is_accepted = is_accepted);
        for position in 0..finding.cases.len() {
            finding.cases[position].accepted_under =
                self.needed_nemeses(finding.shown(&finding.cases[position]), &features);
        }
        let is_named = |name: &String| finding.is_accepted && self.accepted.iter().any(|it| it.features.contains(name));
        finding.accepted_with = features.into_iter().filter(is_named).collect();
    }

    fn named(&self) -> impl Iterator<Item = (String, &Entry)> {
        (1..).zip(&self.accepted).map(|(number, entry)| {
            let kind = entry.identity.as_ref().map_or(entry.kind.clone(), Identity::to_string);
            (format!("entry {number} of --accept, `{kind}`,"), entry)
        })
    }

    /// Returns a warning for each entry that accepts more than one bug.
    pub(in crate::search) fn too_wide(&self, findings: &[Finding], has_variants: bool) -> Vec<String> {
        let warnings = self.named().filter_map(|(name, entry)| {
            let width = entry.width(findings, has_variants)?;
            Some(format!("{name} is too wide: it accepts {width}; replace it with entries of findings.toml"))
        });
        warnings.collect()
    }

    /// Returns the entries that match no symptom of these findings.
    pub(in crate::search) fn unused(&self, findings: &[Finding]) -> Vec<UnusedEntry> {
        let is_used = |entry: &Entry| findings.iter().any(|finding| entry.covers_any_of(finding));
        let mut unused = Vec::new();
        for (position, (name, entry)) in self.named().enumerate().filter(|(_, (_, entry))| !is_used(entry)) {
            unused.push(UnusedEntry { key: Some((position, entry.kind.clone(), entry.identity.clone())), name });
        }
        unused
    }
}
