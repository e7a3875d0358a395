//! The meaning of a response, and the value in it. All that the file does not describe is unknown.

use super::{
    super::description::Either,
    table::{Conditions, Request},
};
use crate::{number, outcome::CallError, pattern::occurs, protocol::http::Response};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde::Deserialize;
use serde_json::Value;

/// The statuses that say that a request was executed. 202 only promises it.
const SUCCESS: [u16; 3] = [200, 201, 204];
const CHARACTERS_QUOTED: usize = 300;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Meaning {
    NotExecuted,
    Conflict,
    Missing,
    Mismatch,
    Done,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Encoding {
    Base64,
}

/// A status, a pattern of a part of the body, or a table whose parts all have to hold.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "Value")]
pub struct Condition(Parts);

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a status, a text, or a table with `status`, `text` or `lacks`")]
struct Parts {
    status: Option<u16>,
    text: Option<String>,
    lacks: Option<String>,
}

impl TryFrom<Value> for Condition {
    type Error = String;

    fn try_from(written: Value) -> Result<Condition, String> {
        let table = match written {
            Value::Number(status) => serde_json::json!({"status": status}),
            Value::String(text) if text.parse::<u16>().is_ok() && text.len() == 3 => {
                return Err(format!("write the status {text} without quotes, or a text as {{ text = \"{text}\" }}"));
            }
            Value::String(text) => serde_json::json!({"text": text}),
            table => table,
        };
        let parts = Parts::deserialize(table).map_err(|error| error.to_string())?;
        match parts.status {
            Some(status @ (..200 | 600..)) => Err(format!("{status} is no status of an answer")),
            _ if parts == Parts::default()
                || parts.text.iter().chain(&parts.lacks).any(|it| it.trim_matches('*').is_empty()) =>
            {
                Err("an empty condition would fit every answer".to_owned())
            }
            _ => Ok(Condition(parts)),
        }
    }
}

impl Condition {
    fn is_met(&self, meaning: Meaning, response: &Response) -> Result<bool, CallError> {
        let Condition(Parts { status, text, lacks }) = self;
        // Most errors lack any given text, and none is a success because of a text.
        let usual = SUCCESS.contains(&response.status) || text.is_some() && meaning != Meaning::Done;
        if !status.map_or(usual, |status| status == response.status) {
            return Ok(false);
        }
        let has = |pattern: &Option<String>| {
            pattern.as_ref().map(|it| body(response).map(|body| occurs(it, &body))).transpose()
        };
        Ok(has(text)? != Some(false) && has(lacks)? != Some(true))
    }
}

/// Returns the body, unless the end of the server may have cut it short.
fn body(response: &Response) -> Result<String, CallError> {
    let text = String::from_utf8_lossy(&response.body).trim_start_matches('\u{feff}').trim().to_owned();
    let is_cut = response.lacks_length && text.parse::<Value>().is_err_and(|error| error.is_eof());
    if is_cut { Err(unclear("it has no Content-Length, and its body may be cut short", response)) } else { Ok(text) }
}

pub fn quoted(response: &Response) -> String {
    let body = String::from_utf8_lossy(&response.body);
    let body = if body.trim_start().starts_with('<') { without_tags(&body) } else { body.into_owned() };
    let words = body.split_whitespace().flat_map(|word| [' '].into_iter().chain(word.chars()));
    format!("status {}{}", response.status, String::from_iter(words.take(CHARACTERS_QUOTED)))
}

/// The markup of an error page would take the place of its message.
fn without_tags(page: &str) -> String {
    let is_code = |tag: &str| ["style", "script"].iter().any(|name| tag.to_ascii_lowercase().starts_with(name));
    let parts = page.split('<').filter_map(|part| part.split_once('>')).filter(|(tag, _)| !is_code(tag));
    Vec::from_iter(parts.map(|(_, text)| text)).join(" ")
}

/// The words of the system come last, because the identity of a finding has all that follows the status.
pub fn unclear(why: &str, response: &Response) -> CallError {
    CallError::Unclear(format!("an unclear answer ({why}): {}", quoted(response)))
}

impl Request {
    pub(super) fn meaning(&self, response: &Response) -> Result<Meaning, CallError> {
        let usual: Conditions = Either::Other(Condition(Parts::default()));
        let may_be_missing = ["read", "dequeue", "cas", "delete", "remove", "take"].contains(&&*self.name);
        let rules = [
            (Meaning::NotExecuted, self.not_executed.as_ref()),
            (Meaning::Conflict, self.conflict.as_ref().filter(|_| self.name != "read")),
            (Meaning::Missing, self.missing.as_ref().filter(|_| may_be_missing)),
            (Meaning::Mismatch, self.mismatch.as_ref().filter(|_| self.is_conditional())),
            (Meaning::Done, self.done.as_ref().or(Some(&usual))),
        ];
        let mut met = Vec::new();
        for (meaning, conditions) in rules {
            let conditions = match conditions {
                Some(Either::List(all)) => &all[..],
                Some(Either::Other(one)) => std::slice::from_ref(one),
                None => &[],
            };
            for condition in conditions {
                met.extend(condition.is_met(meaning, response)?.then_some(meaning));
            }
        }
        // A failed comparison claims less than a missing key does.
        let is_both = met.first() == Some(&Meaning::Missing) && met.contains(&Meaning::Mismatch);
        let first = if is_both { Some(Meaning::Mismatch) } else { met.first().copied() };
        first.ok_or_else(|| unclear("[http] gives it no meaning", response))
    }

    pub(super) fn value(&self, response: &Response) -> Result<Value, CallError> {
        let (text, pointer) = (body(response)?, self.value.as_deref().unwrap_or_default());
        let whole = if self.decode.is_some() && pointer.is_empty() && !text.starts_with(['"', '[']) {
            text.into()
        } else {
            parsed(&text)
        };
        let value = at(&whole, pointer).ok_or_else(|| unclear(&format!("it has nothing at {pointer}"), response))?;
        match self.decode {
            Some(Encoding::Base64) => decoded(&value).ok_or_else(|| unclear("its value is not in base64", response)),
            // No workload writes an empty text.
            None => Ok(if value == "" { Value::Null } else { value }),
        }
    }

    /// Returns null if the request has no `revision`.
    pub(super) fn revision(&self, response: &Response) -> Result<Value, CallError> {
        let Some(pointer) = &self.revision else { return Ok(Value::Null) };
        at(&parsed(&body(response)?), pointer).ok_or_else(|| unclear(&format!("it has nothing at {pointer}"), response))
    }
}

/// Returns the part of the body at a JSON pointer.
pub fn field(response: &Response, pointer: &str) -> Result<Option<Value>, CallError> {
    Ok(at(&parsed(&body(response)?), pointer))
}

fn parsed(text: &str) -> Value {
    if text.is_empty() { Value::Null } else { number::from_json(text.as_bytes()).unwrap_or_else(|_| text.into()) }
}

/// Follows a JSON pointer, in which `*` stands for each element of a list.
fn at(value: &Value, pointer: &str) -> Option<Value> {
    let Some((list, rest)) = pointer.split_once("/*") else { return value.pointer(pointer).cloned() };
    match value.pointer(list)? {
        Value::Null => Some(Value::Null),
        list => list.as_array()?.iter().map(|element| at(element, rest)).collect(),
    }
}

fn decoded(value: &Value) -> Option<Value> {
    match value {
        Value::Null => Some(Value::Null),
        Value::Array(elements) => elements.iter().map(decoded).collect(),
        text => Some(parsed(&String::from_utf8_lossy(&BASE64_STANDARD.decode(text.as_str()?).ok()?))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_page_keeps_only_its_text() {
        let page = "<!DOCTYPE HTML><html><STYLE>p { top: 0 }</STYLE><p class=a>Message:</p>the index is corrupt</html>";
        assert_eq!(Vec::from_iter(without_tags(page).split_whitespace()).join(" "), "Message: the index is corrupt");
    }
}
