//! One line in the format of Antithesis's SDKs, version 1.1.

use super::text;
use serde::Deserialize;
use serde_json::{Value, value::RawValue};
use std::collections::BTreeMap;

const ASSERT: &str = "antithesis_assert";
const SETUP: &str = "antithesis_setup";
/// The greatest length of a message, a place or details, in characters.
const CHARACTERS_MAX: usize = 1000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum Kind {
    Always,
    AlwaysOrUnreachable,
    Sometimes,
    Reachable,
    Unreachable,
}

/// The keys of a line, with values that are not parsed yet. An SDK writes one key: the name of an event. Its value may be
/// anything, also with numbers and depths that no `Value` can have.
pub struct Line<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> Line<'a> {
    pub fn parse(text: &'a str) -> Result<Line<'a>, String> {
        serde_json::from_str(text).map(Line).map_err(|error| error.to_string())
    }

    fn inner(&self, key: &str) -> Option<Line<'a>> {
        Line::parse(self.0.get(key)?.get()).ok()
    }

    pub fn completes_setup(&self) -> bool {
        let is_complete = |line: &Line, key| line.0.get(key).is_some_and(|status| status.get() == r#""complete""#);
        // The SDK for TypeScript writes the status without an object around it.
        is_complete(self, SETUP) || self.inner(SETUP).is_some_and(|setup| is_complete(&setup, "status"))
    }

    /// Returns `None` for any other event, and an error for an assertion that is not written as one.
    pub fn assertion(&self) -> Result<Option<Assertion<'a>>, String> {
        if let Some(assertion) = self.0.get(ASSERT) {
            return serde_json::from_str(assertion.get()).map(Some).map_err(|error| error.to_string());
        }
        let has_fields = |line: &Line| line.0.contains_key("condition") && line.0.contains_key("message");
        let is_misspelt = |key: &String| {
            let letters = key.to_lowercase().replace(['_', '-', ' '], "");
            letters.starts_with("antithesisas") && self.inner(key).is_some_and(|inner| has_fields(&inner))
        };
        match has_fields(self) || self.0.keys().any(is_misspelt) {
            true => Err(format!("an assertion needs the key `{ASSERT}`")),
            false => Ok(None),
        }
    }
}

#[derive(Deserialize)]
pub struct Assertion<'a> {
    message: Option<String>,
    id: Option<String>,
    assert_type: Option<String>,
    display_type: Option<Value>,
    hit: Option<bool>,
    must_hit: Option<bool>,
    condition: Option<bool>,
    #[serde(borrow)]
    details: Option<&'a RawValue>,
    #[serde(borrow)]
    location: Option<&'a RawValue>,
}

pub fn clipped(text: &str) -> String {
    let mut letters = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    String::from_iter(letters.by_ref().take(CHARACTERS_MAX)) + letters.next().map_or("", |_| "…")
}

impl Assertion<'_> {
    pub fn name(&self) -> Result<(String, Kind), String> {
        let kind = match (self.assert_type.as_deref(), self.must_hit.unwrap_or(true)) {
            (None, _) if let Some(shown) = &self.display_type => {
                Kind::deserialize(shown).map_err(|it| it.to_string())?
            }
            (None | Some("always"), true) => Kind::Always,
            (None | Some("always"), false) => Kind::AlwaysOrUnreachable,
            (Some("sometimes"), _) => Kind::Sometimes,
            (Some("reachability"), _) if self.must_hit.is_none() => return Err("`must_hit` is missing".to_owned()),
            (Some("reachability"), true) => Kind::Reachable,
            (Some("reachability"), false) => Kind::Unreachable,
            (Some(other), _) => {
                return Err(format!("`assert_type` is {other:?}, and not always, sometimes or reachability"));
            }
        };
        Ok((clipped(self.message.as_ref().or(self.id.as_ref()).ok_or("`message` is missing")?), kind))
    }

    /// Returns whether the assertion has held, or `None` if the line only declares it.
    pub fn result(&self, kind: Kind) -> Result<Option<bool>, String> {
        match kind {
            _ if self.hit == Some(false) => Ok(None),
            Kind::Reachable | Kind::Unreachable => Ok(Some(kind == Kind::Reachable)),
            _ => Ok(Some(self.condition.ok_or("`condition` is missing")?)),
        }
    }

    /// Returns a sentence each for the place in the source and for the details, as far as the line has them.
    pub fn facts(&self) -> Vec<String> {
        let place: Value = self.location.and_then(|place| place.get().parse().ok()).unwrap_or_default();
        let text = |field: &str| place[field].as_str().filter(|text| !text.is_empty());
        let line = place["begin_line"].as_u64().map(|line| format!(":{line}")).unwrap_or_default();
        let function = text("function").map(|name| format!(", in {name}")).unwrap_or_default();
        let place = text("file").map(|file| format!("It stands at {file}{line}{function}."));
        let details = self.details.filter(|it| it.get() != "{}").map(|details| format!("Its details: {details}"));
        place.iter().chain(&details).map(|sentence| clipped(sentence)).collect()
    }
}

/// Returns whether an incomplete line has a field of a failed assertion, and none that rules a failure out.
pub fn begins_as_failure(part: &str) -> bool {
    // The details may have any keys.
    let part = String::from_iter(text::up_to_depth(part, 2).split_whitespace());
    let has = |field: &str| part.contains(field);
    let is_unreachable = has(r#"_type":"Unreachable"#) || has(r#"_type":"reachability"#) && has(r#""must_hit":f"#);
    let is_harmless = [r#""hit":f"#, r#"_type":"sometimes"#, r#"_type":"Sometimes"#].into_iter().any(has);
    has(ASSERT) && (has(r#""condition":f"#) || is_unreachable) && !is_harmless
}

/// Returns whether a text that cannot be read is the rest of other events, so that it hides no assertion.
pub fn has_only_events(text: &str) -> bool {
    let outer = text::up_to_depth(text, 1);
    text.starts_with("{\"") && !text.contains("antithesis_as") && !outer.contains("\"condition\"")
}
