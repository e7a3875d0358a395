//! Turns a message into the text that a developer would recognise. It leaves out the framing of HTTP, Redis and PostgreSQL, and
//! all bytes that are not text. A request of Kafka gets its name.

use whitewater_model::mask::is_control;
use whitewater_protocols::{Request, RequestKind};

/// Ends a text that lacks the end of its message.
pub const CUT: &str = "…";
const BYTES_MAX: usize = 2048;
const LETTERS_MAX: usize = 400;
/// Among binary bytes, a shorter run of printable ones is likely to be chance.
const WORD_MIN: usize = 4;
/// The messages of PostgreSQL with statements, parameters, rows, results, errors and notifications.
const TELLING_TAGS: &[u8] = b"QPBDCEAd";
/// The other headers of HTTP may have the ID of a request.
const USUAL_HEADERS: &str =
    "host date server connection keep- accept content- transfer- user-agent authorization cookie set-cookie";

/// Returns an empty string if nothing is readable. The result has one line, and no backquote.
pub fn readable(bytes: &[u8]) -> String {
    let text = of_tagged_frames(bytes).unwrap_or_else(|| {
        let start = &bytes[..bytes.len().min(BYTES_MAX)];
        let text = String::from_utf8_lossy(start);
        let known = of_http(&text).or_else(|| of_redis(&text)).or_else(|| of_kafka(start));
        known.unwrap_or_else(|| words(&text, WORD_MIN))
    });
    // The quotes of JSON would take a third of a line.
    let text = if text.contains("\":") { text.replace("\": ", ":").replace('"', "") } else { text };
    let text = Vec::from_iter(text.split_whitespace()).join(" ").replace('`', "'");
    let is_cut = text.chars().count() >= LETTERS_MAX || bytes.len() > BYTES_MAX && !text.is_empty();
    if is_cut { String::from_iter(text.trim_end_matches(CUT).chars().take(LETTERS_MAX - 1)) + CUT } else { text }
}

fn is_binary(letter: char) -> bool {
    letter == char::REPLACEMENT_CHARACTER || is_control(letter) && !letter.is_ascii_whitespace()
}

fn words(text: &str, length_min: usize) -> String {
    if !text.contains(is_binary) {
        return text.to_owned();
    }
    let runs = text.split(is_binary).map(|run| match run.as_bytes() {
        // The length of a string can look like its first letter. Kafka and Avro double it, to make room for a sign.
        [length, rest @ ..] if length.is_ascii() && [rest.len(), 2 * rest.len()].contains(&usize::from(*length)) => {
            &run[1..]
        }
        _ => run,
    });
    Vec::from_iter(runs.filter(|run| run.chars().filter(char::is_ascii_alphanumeric).count() >= length_min)).join(" ")
}

/// Reads messages that each have a letter and their length, if nothing else is among them.
fn of_tagged_frames(mut bytes: &[u8]) -> Option<String> {
    let mut parts = Vec::new();
    while let Some((tag, rest)) = bytes.split_first() {
        let length = u32::from_be_bytes(*rest.first_chunk().filter(|_| tag.is_ascii_alphanumeric())?) as usize;
        let body = rest.get(size_of::<u32>()..length)?;
        if TELLING_TAGS.contains(tag) && parts.len() < LETTERS_MAX {
            let text = String::from_utf8_lossy(&body[..body.len().min(BYTES_MAX)]);
            let error = text.split('\0').find_map(|field| field.strip_prefix('M')).filter(|_| *tag == b'E');
            parts.push(error.map_or_else(|| words(&text, 1), |error| format!("ERROR: {}", words(error, 1))));
        }
        bytes = &rest[length..];
    }
    parts.retain(|part| !part.is_empty());
    Some(parts.join("; "))
}

fn of_http(text: &str) -> Option<String> {
    let (head, body) = text.split_once("\r\n\r\n")?;
    let mut lines = head.lines();
    let first =
        lines.next().filter(|line| line.contains("HTTP/1."))?.split(' ').filter(|word| !word.starts_with("HTTP/1."));
    let headers = lines.filter(|line| !USUAL_HEADERS.split(' ').any(|usual| line.to_lowercase().starts_with(usual)));
    Some(Vec::from_iter(first.chain([body]).chain(headers).map(|part| words(part, WORD_MIN))).join(" "))
}

fn of_kafka(bytes: &[u8]) -> Option<String> {
    let kind = Request::at_start(bytes).map(|request| RequestKind::of(&request)).filter(RequestKind::is_of_kafka)?;
    Some(format!("{kind} {}", words(&String::from_utf8_lossy(bytes), WORD_MIN)))
}

fn of_redis(text: &str) -> Option<String> {
    let length = |line: &str| line.strip_prefix(['*', '$', '>', '%', '~'])?.parse::<i32>().ok();
    let (first, _) = text.split_once("\r\n")?;
    if length(first).is_none() && !first.starts_with(['+', ':']) {
        return None;
    }
    let mut parts = Vec::new();
    let mut lines = text.split_terminator("\r\n");
    while let Some(line) = lines.next() {
        match length(line) {
            Some(-1) => parts.push("(nil)".to_owned()),
            Some(0) => parts.push("(empty)".to_owned()),
            Some(_) if line.starts_with('$') => {
                let value = lines.next().map(|value| words(value, WORD_MIN));
                parts.extend(value.map(|value| if value.is_empty() { "(binary)".to_owned() } else { value }));
            }
            Some(_) => {}
            None => parts.push(words(line.strip_prefix(['+', ':']).unwrap_or(line), WORD_MIN)),
        }
    }
    Some(parts.join(" ") + if text.ends_with('\n') { "" } else { CUT })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn framing_and_binary_bytes_are_left_out() {
        for (bytes, text) in [
            (&b"C\0\0\0\x0fINSERT 0 1\0Z\0\0\0\x05I"[..], "INSERT 0 1"),
            (b"X\0\0\0\x04", ""),
            (b"*2\r\n$3\r\nGET\r\n$1\r\n7\r\n", "GET 7"),
            (b"\0\0\0\x16\0\x01\0\x04\0\0\0\x01\0\x04shop\0\x06orders", "Fetch shop orders"),
            (b"POST /pay HTTP/1.1\r\nHost: n1\r\nContent-Length: 4\r\n\r\nid=7", "POST /pay id=7"),
            (b"\x012order-0123456789012345678\0", "order-0123456789012345678"),
            (b"\x08\x01Z\x12\x06job-17\xff", "job-17"),
            (br#"{"id": 7, "to": "a"}"#, "{id:7, to:a}"),
            (b"*3\r\n$2\r\n$5\r\n$1\r\n\x01\r\n$6\r\njob-1", "$5 (binary) job-1…"),
            ("left\u{202e}right".as_bytes(), "left right"),
            (b"GET / HTTP/1.1\r\nCookie: secret\r\nX-Request: job-7\r\n\r\n", "GET / X-Request: job-7"),
            (b"ok\n", "ok"),
        ] {
            assert_eq!(readable(bytes), text);
        }
    }

    proptest! {
        #[test]
        fn any_bytes_give_one_short_line(start in "(\\*1\r\n|GET / HTTP/1.1\r\n\r\n|[QE]\0\0\0[\0-\x09])?", rest: Vec<u8>) {
            let text = readable(&[start.as_bytes(), &rest].concat());
            prop_assert!(text.chars().count() <= LETTERS_MAX && !text.contains(char::is_control) && !text.contains('`'));
        }
    }
}
