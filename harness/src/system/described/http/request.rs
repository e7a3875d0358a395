//! The text of a request. Each value is escaped for the place where it stands.

use super::{
    super::template::{Template, Values},
    table::Request,
};
use crate::client::program::{REQUESTS, field_names};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::Value;
use std::net::SocketAddr;

/// The placeholder for the whole request, as a client program would get it.
const WHOLE: &str = "request";
const BASE64: &str = ":base64";
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const NOT_IN_PATH: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'{').add(b'}');

/// A template that may name the fields of a request.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub struct Text(Template);

fn all_fields() -> impl Iterator<Item = &'static str> {
    REQUESTS.into_iter().flat_map(|request| field_names(request).0).copied()
}

impl TryFrom<String> for Text {
    type Error = String;

    fn try_from(text: String) -> Result<Text, String> {
        let plain = Vec::from_iter(all_fields().chain([WHOLE, "type"]).chain(Template::OF_PEER));
        let encoded = Vec::from_iter(plain.iter().map(|name| format!("{name}{BASE64}")));
        let count = |start: String| text.matches(&start).count();
        if let Some(name) =
            plain.iter().find(|name| count(format!("{{{name}:b")) > count(format!("{{{name}{BASE64}}}")))
        {
            return Err(format!("the only encoding of a placeholder is `{{{name}{BASE64}}}`"));
        }
        Template::with(text, &Vec::from_iter(plain.into_iter().chain(encoded.iter().map(String::as_str)))).map(Text)
    }
}

#[derive(Clone, Copy)]
enum Place {
    Url,
    Header,
    Json,
    Xml,
    Plain,
}

impl Text {
    fn fill(&self, place: Place, fields: &Value, values: &Values) -> String {
        self.0.fill_with(|placeholder, before| {
            let name = placeholder.trim_end_matches(BASE64);
            let field = if name == WHOLE { Some(fields) } else { fields.get(name) };
            let text = field
                .map_or(values.get(name).to_owned(), |it| it.as_str().map_or_else(|| it.to_string(), str::to_owned));
            let (text, is_json) = match name == placeholder {
                // The value of a variant may be a number or a truth value.
                true => (text.clone(), field.map_or_else(|| text.parse::<Value>().is_ok(), |it| !it.is_string())),
                false => (BASE64_STANDARD.encode(text), false),
            };
            let quoted = Value::from(text.as_str()).to_string();
            match place {
                Place::Url => utf8_percent_encode(&text, RESERVED).to_string(),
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

    pub(super) fn path(&self, fields: &Value, values: &Values) -> String {
        let path = self.path.as_ref().map(|path| path.fill(Place::Url, fields, values)).unwrap_or_default();
        utf8_percent_encode(&path, NOT_IN_PATH).to_string()
    }

    pub(super) fn text(&self, (server, path): (SocketAddr, &str), fields: &Value, values: &Values) -> String {
        let own =
            self.headers.iter().flatten().map(|(name, text)| (name.as_str(), text.fill(Place::Header, fields, values)));
        let body = self.body.as_ref().filter(|body| !body.0.text().is_empty());
        let kind = body
            .map(|body| ("content-type", if body.is_json() { "application/json" } else { "text/plain" }.to_owned()));
        let mut headers =
            std::collections::BTreeMap::from_iter([("host", server.to_string())].into_iter().chain(kind).chain(own));
        let places = [("json", Place::Json), ("urlencoded", Place::Url), ("xml", Place::Xml)];
        let place = places.iter().find(|(word, _)| headers.get("content-type").is_some_and(|kind| kind.contains(word)));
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

    pub(super) fn mistake_in_texts(&self) -> Option<String> {
        let (name, own) = (&self.name, field_names(&self.name).0);
        let used =
            Vec::from_iter(self.templates().flat_map(Template::placeholders).map(|it| it.trim_end_matches(BASE64)));
        if let Some(other) = all_fields().find(|field| used.contains(field) && !own.contains(field)) {
            return Some(format!("the request `{name}` has no `{{{other}}}`; its fields are: {}", own.join(", ")));
        }
        // A server can do without these. The `read` of a broadcast has no key.
        let is_needed = |field: &str| name != "read" && field != "accounts" && !used.contains(&WHOLE);
        if let Some(unused) = own.iter().find(|field| is_needed(field) && !used.contains(field)) {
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
