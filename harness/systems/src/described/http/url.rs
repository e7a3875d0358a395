//! Escapes values for a URL or a form, and completes relative URLs.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const RESERVED_IN_QUERY: &AsciiSet = &RESERVED.remove(b'=').remove(b'&').remove(b'%');
const RESERVED_IN_PATH: &AsciiSet = &RESERVED.remove(b'/').remove(b'%');

pub fn escaped(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Escapes a text of the user's that follows `before` in a path. It may add segments, and begin or extend the query.
pub fn in_path(text: &str, before: &str) -> String {
    match (before.split_once('?'), text.split_once('?')) {
        (Some((_, query)), _) => in_query(text, query),
        (None, Some((path, query))) => format!("{}?{}", in_path(path, ""), in_query(query, "")),
        (None, None) if text.contains('/') => utf8_percent_encode(text, RESERVED_IN_PATH).to_string(),
        (None, None) => escaped(text),
    }
}

/// Escapes a text of the user's that follows `before` in a query or a form. It may add parameters, unless it is the value
/// of one.
pub fn in_query(text: &str, before: &str) -> String {
    let parameter = before.rsplit('&').next().unwrap_or_default();
    let is_value = parameter.ends_with('=') || parameter.contains('=') && !text.starts_with('&');
    if is_value { escaped(text) } else { utf8_percent_encode(text, RESERVED_IN_QUERY).to_string() }
}

/// Completes a relative location with the path of its request (RFC 3986, section 5.2).
pub fn resolved(location: &str, asked: &str) -> String {
    let (path, query) = location.split_at(location.find('?').unwrap_or(location.len()));
    if path.starts_with("//") {
        return format!("http:{location}");
    } else if path.starts_with('/') || path.contains("://") {
        return location.to_owned();
    }
    let mut parts = Vec::from_iter(asked.split('?').take(1).flat_map(|path| path.split('/')).skip(1));
    for part in [".."].into_iter().chain(path.split('/')).filter(|part| !path.is_empty() && *part != ".") {
        if part == ".." {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    format!("/{}{query}", parts.join("/"))
}
