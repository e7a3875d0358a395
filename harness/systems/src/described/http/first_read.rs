//! Operations that read first, and send parts of that answer with their write, such as the version of the key.
//!
//! | what happens | outcome |
//! | --- | --- |
//! | the read fails, or lacks a part | a definite failure, since nothing was written |
//! | `cas` reads another value | a mismatch, which claims as much as a `read` does |
//! | the same, but the read may be stale | a definite failure that claims nothing |
//! | the write has a conflict | the same, since the new version may have the old value |

use super::{
    answer::{Meaning, quoted, unclear},
    table::Request,
};
use crate::{
    number,
    outcome::CallError,
    protocol::{http::Response, program::element},
};
use serde::Deserialize;
use serde_json::{Map, Value};

/// The placeholder for a kept part is this text and its name.
pub const KEPT: &str = "read:";

/// Where an answer has a part that the write sends.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "Value")]
pub enum Part {
    Pointer(String),
    Header(String),
}

impl TryFrom<Value> for Part {
    type Error = &'static str;

    fn try_from(written: Value) -> Result<Part, &'static str> {
        let header = written.as_object().filter(|table| table.len() == 1).and_then(|table| table.get("header"));
        match (written.as_str(), header.and_then(Value::as_str)) {
            (Some(pointer), _) if pointer.is_empty() || pointer.starts_with('/') => Ok(Part::Pointer(pointer.into())),
            (_, Some(name)) if name.parse::<http::HeaderName>().is_ok() => Ok(Part::Header(name.into())),
            _ => Err("write a JSON pointer such as \"/version\", or a table such as { header = \"ETag\" }"),
        }
    }
}

impl Part {
    fn of(&self, response: &Response) -> Result<Option<Value>, CallError> {
        let value = match self {
            Part::Pointer(pointer) => super::answer::field(response, pointer)?,
            Part::Header(name) => response.header(name).map(Value::from).map(|it| number::unquoted(&it).unwrap_or(it)),
        };
        // A server may take an empty version for a write without a condition.
        Ok(value.filter(|value| value.is_number() || value.as_str().is_some_and(|text| !text.is_empty())))
    }
}

/// What the first read has shown.
pub enum Found {
    Missing,
    /// The parts are named like their placeholders.
    Present {
        value: Value,
        parts: Map<String, Value>,
    },
}

impl Found {
    pub fn value(&self) -> &Value {
        match self {
            Found::Missing => &Value::Null,
            Found::Present { value, .. } => value,
        }
    }
}

impl Request {
    /// Interprets the answer to the first read of `write`.
    pub(super) fn found(&self, response: &Response, write: &Request) -> Result<Found, CallError> {
        match self.meaning(response)? {
            Meaning::Done => {}
            Meaning::Missing => return Ok(Found::Missing),
            _ => return Err(CallError::Unavailable(quoted(response))),
        }
        let value = element(&self.value(response)?);
        let mut parts = Map::new();
        for (name, part) in self.keep.iter().flatten().filter(|(name, _)| write.kept().any(|used| used == *name)) {
            match part.of(response)? {
                Some(part) => parts.insert(format!("{KEPT}{name}"), part),
                None if value.is_null() => return Ok(Found::Missing),
                None => return Err(unclear(&format!("it has no text or number for `{name}`"), response)),
            };
        }
        Ok(Found::Present { value, parts })
    }

    /// Returns the names of the parts that this request sends.
    pub(super) fn kept(&self) -> impl Iterator<Item = &str> {
        self.placeholders().filter_map(|name| name.strip_prefix(KEPT))
    }

    pub(super) fn mistake_in_steps(&self) -> Option<String> {
        let name = &self.name;
        let Some(read) = &self.read_first else {
            let is_unused = self.if_missing.is_some() || name == "cas" && self.may_be_stale.is_some();
            return match self.kept().next() {
                Some(part) => Some(format!("the request `{name}` cannot read first, so it has no `{{{KEPT}{part}}}`")),
                None => {
                    is_unused.then(|| format!("the request `{name}` sends no `{{{KEPT}NAME}}`, so it reads nothing"))
                }
            };
        };
        if self.kept().next().is_none() {
            return Some(format!("the request `{name}` reads first, but sends no `{{{KEPT}NAME}}`"));
        }
        if let Some(part) = self.kept().find(|part| !read.keep.iter().any(|kept| kept.contains_key(*part))) {
            return Some(format!("the read before `{name}` does not keep `{part}`; add it to `keep` in [http.read]"));
        }
        if self.conflict.is_none() {
            return Some(format!(
                "the request `{name}` lacks `conflict`: the answer if the key has changed since the read"
            ));
        }
        if name == "cas" && self.mismatch.is_some() && !self.sends("from") {
            return Some(
                "this `cas` does not send `{from}`, so no answer is a `mismatch`; list it in `conflict`".into(),
            );
        }
        let of_missing = match &self.if_missing {
            Some(request) if let Some(part) = request.kept().next() => Some(format!(
                "a missing key has no `{{{KEPT}{part}}}`; give `if_missing` a `path` or `body` without it"
            )),
            Some(request) => request.mistake_in_texts(&["from"]),
            // The workloads compare only with values.
            None if name == "cas" => None,
            None => Some(format!("the request `{name}` lacks the table `if_missing`: how it creates the key")),
        };
        of_missing.or_else(|| read.mistake().map(|sentence| format!("in the read before `{name}`, {sentence}")))
    }
}
