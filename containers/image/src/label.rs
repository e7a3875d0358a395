//! Compares what a user asks for with the names in a source.

use crate::{Digest, Problem, name::Name};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug)]
pub enum Wanted<'a> {
    Only,
    /// A whole name, or only its tag.
    Tag(&'a str),
    Name(&'a str),
}

/// By what an image of a source can be asked for.
#[derive(Serialize, Deserialize)]
pub struct Label {
    pub names: Vec<String>,
    pub manifest: Option<Digest>,
}

/// Only the best kind of match in a source counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Match {
    Tag,
    LocalBuild,
    Exact,
}

pub fn names(labels: &[Label]) -> Vec<String> {
    let names: BTreeSet<_> = labels.iter().flat_map(|label| &label.names).collect();
    names.into_iter().cloned().collect()
}

impl Wanted<'_> {
    pub fn best_match(self, labels: &[Label]) -> Result<Match, Problem> {
        if labels.is_empty() {
            return Err(Problem::NoImage);
        }
        labels.iter().filter_map(|label| self.matches(label)).max().ok_or_else(|| Problem::UnknownTag(names(labels)))
    }

    pub fn matches(self, label: &Label) -> Option<Match> {
        let (Wanted::Tag(text) | Wanted::Name(text)) = self else { return Some(Match::Exact) };
        let wanted = Name::parse(text);
        if label.manifest.is_some() && wanted.as_ref().is_some_and(|wanted| wanted.digest == label.manifest) {
            return Some(Match::Exact);
        }
        let quality = |name: &String| match (&wanted, Name::parse(name)) {
            _ if name == text => Some(Match::Exact),
            (Some(wanted), Some(stored)) if *wanted == stored => Some(Match::Exact),
            (Some(wanted), Some(stored)) if wanted.is_built_as(&stored) => Some(Match::LocalBuild),
            _ if matches!(self, Wanted::Tag(_)) && name.ends_with(&format!(":{text}")) => Some(Match::Tag),
            _ => None,
        };
        label.names.iter().filter_map(quality).max()
    }
}
