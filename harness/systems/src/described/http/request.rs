//! The text of a request. Each value is escaped for the place where it stands.

use super::{
    super::template::{OF_FIRST, Template, Values, is_in_name},
    first_read::KEPT,
    table::Request,
    url,
};
use crate::protocol::program::{all_requests, field_names};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde::Deserialize;
use serde_json::{Map, Value};

/// The placeholder for the whole request, as a client program would get it.
const WHOLE: &str = "request";
const BASE64: &str = ":base64";
const VARIANT: &str = "variant:";
const NOT_IN_PATH: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'{').add(b'}');

/// What differs between two requests of one type.
pub struct Fields {
    /// The request as a client program would get it.
    pub own: Value,
    /// The parts of the first read, by their placeholders.
    pub kept: Map<String, Value>,
}

impl Fields {
    pub fn new(request: &Request, mut own: Value) -> Fields {
        own["type"] = request.name.as_str().into();
        Fields { own, kept: Map::new() }
    }
}

/// A template that may name the fields of a request.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub struct Text(Template);

fn all_fields() -> impl Iterator<Item = &'static str> {
    let fields = all_requests().into_iter().flat_map(|request| field_names(request).0).copied();
    std::collections::BTreeSet::from_iter(fields).into_iter()
}

/// Returns the placeholders of a text that begin with this prefix and go on with a name.
fn named<'a>(text: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    text.split('{').skip(1).filter_map(move |inside| {
        let length = inside.strip_prefix(prefix)?.bytes().take_while(|it| is_in_name(*it)).count();
        (length > 0).then(|| &inside[..prefix.len() + length])
    })
}

impl TryFrom<String> for Text {
    type Error = String;

    fn try_from(text: String) -> Result<Text, String> {
        let mut plain = Vec::from_iter([WHOLE, "type"].into_iter().chain(Template::OF_PEER).chain(OF_FIRST));
        plain.extend(all_fields().map(|field| -> &str { field }));
        plain.extend(named(&text, KEPT).chain(named(&text, VARIANT)));
        let encoded = Vec::from_iter(plain.iter().map(|name| format!("{name}{BASE64}")));
        let count = |start: String| text.matches(&start).count();
        if let Some(name) =
            plain.iter().find(|name| count(format!("{{{name}:b")) > count(format!("{{{name}{BASE64}}}")))
        {
            return Err(format!("the only encoding of a placeholder is `{{{name}{BASE64}}}`"));
        }
        Template::with(text.clone(), &Vec::from_iter(plain.into_iter().chain(encoded.iter().map(String::as_str))))
            .map(Text)
    }
}

#[derive(Clone, Copy)]
enum Place {
    Path,
    Form,
    Header,
    Json,
    Xml,
    Plain,
}

impl Text {
    fn fill(&self, place: Place, fields: &Fields, values: &Values) -> String {
        self.0.fill_with(|placeholder, before| {
            let name = placeholder.trim_end_matches(BASE64);
            let field = if name == WHOLE { Some(&fields.own) } else { fields.own.get(name).or(fields.kept.get(name)) };
            let text = field
                .map_or(values.get(name).to_owned(), |it| it.as_str().map_or_else(|| it.to_string(), str::to_owned));
            let (text, is_json) = match name == placeholder {
                // The value of a variant may be a number or a truth value.
                true => (text.clone(), field.map_or_else(|| text.parse::<Value>().is_ok(), |it| !it.is_string())),
                false => (BASE64_STANDARD.encode(text), false),
            };
            let quoted = Value::from(text.as_str()).to_string();
            // Only the user's own text may be syntax.
            let is_own = name == placeholder && name.starts_with(VARIANT);
            match place {
                Place::Path if is_own => url::in_path(&text, before),
                Place::Form if is_own => url::in_query(&text, before),
                Place::Path | Place::Form => url::escaped(&text),
                // The syntax of such a body is not known, so an answer may only add characters that are harmless in any.
                Place::Plain if name == placeholder && name.starts_with(KEPT) => url::escaped(&text),
                Place::Header => utf8_percent_encode(&text, CONTROLS).to_string(),
                Place::Json if is_in_string(before) => quoted[1..quoted.len() - 1].to_owned(),
                Place::Json if !is_json => quoted,
                Place::Xml => text
                    .chars()
                    .map(|it| if "&<>\"'".contains(it) { format!("&#{};", it as u32) } else { it.into() })
                    .collect(),
                Place::Json | Place::Plain => text,
            }
        })
    }

    pub(super) fn has_kept_part(&self) -> bool {
        self.0.placeholders().any(|name| name.starts_with(KEPT))
    }

    fn is_json(&self) -> bool {
        let example = self.0.fill_with(|name, _| if name == WHOLE { "{}" } else { "0" }.to_owned());
        example.trim_start().starts_with(['{', '['])
    }
}

/// Returns whether the beginning of a JSON text ends inside of a string.
fn is_in_string(json: &str) -> bool {
    json.replace("\\\\", "").replace("\\\"", "").matches('"').count() % 2 == 1
}

impl Request {
    pub(super) fn templates(&self) -> impl Iterator<Item = &Template> {
        let headers = self.headers.iter().flat_map(|headers| headers.values());
        self.path.iter().chain(&self.body).chain(headers).map(|Text(text)| text)
    }

    /// Returns the placeholders without their encodings.
    pub(super) fn placeholders(&self) -> impl Iterator<Item = &str> {
        self.templates().flat_map(Template::placeholders).map(|name| name.trim_end_matches(BASE64))
    }

    pub(super) fn sends(&self, field: &str) -> bool {
        self.placeholders().any(|name| name == field || name == WHOLE)
    }

    pub(super) fn path(&self, fields: &Fields, values: &Values) -> String {
        let path = self.path.as_ref().map(|path| path.fill(Place::Path, fields, values)).unwrap_or_default();
        utf8_percent_encode(&path, NOT_IN_PATH).to_string()
    }

    pub(super) fn text(&self, host: &str, path: &str, fields: &Fields, values: &Values) -> String {
        let own =
            self.headers.iter().flatten().map(|(name, text)| (name.as_str(), text.fill(Place::Header, fields, values)));
        let body = self.body.as_ref().filter(|body| !body.0.text().is_empty());
        let kind = body
            .map(|body| ("content-type", if body.is_json() { "application/json" } else { "text/plain" }.to_owned()));
        let mut headers =
            std::collections::BTreeMap::from_iter([("host", host.to_owned())].into_iter().chain(kind).chain(own));
        let places = [("json", Place::Json), ("urlencoded", Place::Form), ("xml", Place::Xml)];
        let kind = headers.get("content-type").map(|kind| kind.to_ascii_lowercase()).unwrap_or_default();
        let place = places.iter().find(|(word, _)| kind.contains(word));
        let usual = if body.is_some() { http::Method::POST } else { http::Method::GET };
        let method = self.method.as_deref().unwrap_or(usual.as_str()).to_ascii_uppercase();
        let body =
            body.map(|body| body.fill(place.map_or(Place::Plain, |it| it.1), fields, values)).unwrap_or_default();
        headers.extend(
            (method != http::Method::GET.as_str() || !body.is_empty())
                .then(|| ("content-length", body.len().to_string())),
        );
        let headers: String =
            headers.iter().map(|(name, value)| format!("{}: {value}\r\n", capitalised(name))).collect();
        format!("{method} {path} HTTP/1.1\r\n{headers}\r\n{body}")
    }

    /// `optional` are the fields that need not be sent.
    pub(super) fn mistake_in_texts(&self, optional: &[&str]) -> Option<String> {
        let (name, own) = (&self.name, field_names(&self.name).0);
        let used = Vec::from_iter(self.placeholders());
        if let Some(other) = all_fields().find(|field| used.contains(field) && !own.contains(field)) {
            return Some(format!("the request `{name}` has no `{{{other}}}`; its fields are: {}", own.join(", ")));
        }
        // A server can do without these. The `read` of a broadcast has no key.
        let is_needed = |field: &str| match (name.as_str(), field) {
            ("read", _) | (_, "accounts" | "wait_ms") | ("renew" | "ack", "key" | "ttl_ms") => false,
            _ => !optional.contains(&field),
        };
        if let Some(unused) = own.iter().find(|field| is_needed(field) && !self.sends(field)) {
            return Some(format!("the request `{name}` does not send its `{{{unused}}}`"));
        }
        if let Some(Text(path)) = self.path.as_ref().filter(|path| !path.0.text().starts_with('/')) {
            return Some(format!("the path {:?} does not begin with /", path.text()));
        }
        if let Some(method) =
            self.method.as_ref().filter(|it| it.parse::<http::Method>().is_err() || it.eq_ignore_ascii_case("HEAD"))
        {
            return Some(format!("{method:?} is no method whose answer has a body"));
        }
        let is_wrong = |(name, Text(text)): &(&String, &Text)| {
            name.parse::<http::HeaderName>().is_err() || text.text().contains(char::is_control)
        };
        self.headers
            .iter()
            .flatten()
            .find(is_wrong)
            .map(|(name, _)| format!("the header {name:?} has a character that HTTP forbids"))
    }
}

/// Small servers often look only for `Content-Length`, and not for `content-length`.
fn capitalised(name: &str) -> String {
    name.split_inclusive('-').map(|word| word[..1].to_ascii_uppercase() + &word[1..]).collect()
}
