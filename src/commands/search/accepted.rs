//! The file of findings that are known, and that do not fail a search.

use super::state::Finding;
use crate::{registry, toml_text};
use harness::{
    search::{Signature, cause},
    store::read_text,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, path::Path};

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Accepted {
    accepted: Vec<Entry>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    kind: String,
    nemeses: BTreeSet<String>,
    /// `None` for all symptoms of this kind.
    symptoms: Option<BTreeSet<String>>,
}

impl Accepted {
    /// # Errors
    /// If the file cannot be read, or has a mistake.
    pub fn read(path: &Path) -> Result<Accepted, String> {
        let file: Accepted = toml_text::parse(&read_text(path).map_err(|error| error.to_string())?)?;
        for name in file.accepted.iter().flat_map(|entry| &entry.nemeses) {
            registry::nemeses().find("nemesis", name)?;
        }
        Ok(file)
    }

    /// Returns the text of a file that accepts these findings.
    pub fn text(findings: &[Finding]) -> String {
        let entry = |Finding { signature: Signature { kind, nemeses }, symptoms, .. }: &Finding| Entry {
            kind: kind.clone(),
            nemeses: nemeses.clone(),
            symptoms: Some(symptoms.clone()),
        };
        let file = Accepted { accepted: findings.iter().map(entry).collect() };
        "# Copy the entries of known weaknesses into a file for `search --accept`.\n".to_owned()
            + &toml::to_string(&file).expect("lists of texts can be written as TOML")
    }

    /// Returns whether the file accepts each symptom of a finding. Its faults may include others than the accepted ones,
    /// because a search may lack the time to remove them.
    pub fn covers(&self, finding: &Finding) -> bool {
        let explains = |entry: &&Entry| {
            let nemeses = entry.nemeses.iter().map(|name| cause(name).to_owned()).collect();
            Signature { kind: entry.kind.clone(), nemeses }.explains(&finding.signature)
        };
        let lists = |symptom| {
            self.accepted.iter().filter(explains).any(|it| it.symptoms.as_ref().is_none_or(|all| all.contains(symptom)))
        };
        finding.symptoms.iter().all(lists)
    }
}
