//! The reasons why a Compose file has no translation.

use std::{fmt, io, path::PathBuf};

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot read {}: {error}", path.display())]
    Read { path: PathBuf, error: io::Error },
    #[error("{}: {reason}", path.display())]
    Invalid { path: PathBuf, reason: String },
    #[error("the stack cannot be tested as it is:{}", lines(refusals))]
    Refused { refusals: Vec<Refusal> },
}

/// A key that is wrong, or whose effect a node cannot have.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Refusal {
    /// `None` for a key outside of the services.
    pub service: Option<String>,
    pub key: String,
    /// The cause and the remedy.
    pub reason: String,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(service) = &self.service {
            write!(f, "service {service}, ")?;
        }
        write!(f, "`{}`: {}", self.key, self.reason)
    }
}

fn lines(refusals: &[Refusal]) -> String {
    Vec::from_iter(refusals.iter().map(|refusal| format!("\n  {refusal}"))).concat()
}

/// Returns the end of a message about an unknown name.
pub(crate) fn suggestion<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    match known.into_iter().map(|other| (strsim::damerau_levenshtein(name, other), other)).min() {
        Some((distance, nearest)) if distance <= name.len().div_ceil(3) => format!("did you mean `{nearest}`?"),
        _ => "correct or remove it".to_owned(),
    }
}
