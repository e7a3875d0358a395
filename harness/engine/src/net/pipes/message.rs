//! The lines that nodes print and read.

use serde::{Deserialize, de::IgnoredAny};
use serde_json::value::RawValue;
use std::borrow::Cow;

/// The number of characters of a line that a sentence quotes.
const QUOTED_MAX: usize = 200;

/// A message whose body has not been parsed.
#[derive(Deserialize)]
pub(super) struct Message<'a> {
    #[serde(borrow)]
    pub src: Cow<'a, str>,
    #[serde(borrow)]
    pub dest: Cow<'a, str>,
    #[serde(borrow)]
    pub body: &'a RawValue,
}

impl<'a> Message<'a> {
    /// # Errors
    /// If the line is no message: the end of a sentence that says why.
    pub fn parse(line: &'a [u8]) -> Result<Message<'a>, String> {
        const LOGS: &str =
            "standard output is for messages, one JSON object on each line, and logs belong on standard error";
        match serde_json::from_slice::<Message<'_>>(line) {
            _ if !line.trim_ascii_start().starts_with(b"{") => Err(format!("which is no message; {LOGS}")),
            Ok(message) if message.body.get().starts_with('{') => Ok(message),
            Ok(_) => Err("whose `body` is no JSON object".to_owned()),
            Err(error) if error.is_data() => Err(format!("which needs `src` and `dest` as texts, and `body`: {error}")),
            Err(error) => Err(format!("which is not one JSON object ({error}); {LOGS}")),
        }
    }
}

/// Checks that a message has no fields besides those of Maelstrom.
///
/// # Errors
/// The end of a sentence that names the field.
pub(super) fn check_fields(line: &[u8]) -> Result<(), String> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    #[expect(dead_code, reason = "only the names and the types count")]
    struct Fields {
        src: IgnoredAny,
        dest: IgnoredAny,
        body: IgnoredAny,
        #[serde(default)]
        id: i128,
    }
    let fields = serde_json::from_slice::<Fields>(line);
    fields.map(drop).map_err(|error| format!("but it may have only `src`, `dest`, `body` and an integer `id`: {error}"))
}

/// Returns the line that a node reads. The names are known ones, so they need no escapes.
pub(super) fn line(id: u64, src: &str, dest: &str, body: &str) -> Vec<u8> {
    format!("{{\"id\":{id},\"src\":\"{src}\",\"dest\":\"{dest}\",\"body\":{body}}}\n").into_bytes()
}

/// Returns the body in such a line, or in its beginning.
pub(super) fn body(line: &[u8]) -> String {
    let line = String::from_utf8_lossy(line);
    let rest = line.split_once("\"body\":").map_or("", |(_, rest)| rest);
    rest.strip_suffix("}\n").map_or_else(|| format!("{rest}…"), str::to_owned)
}

/// Returns the beginning of a line in backquotes, with escapes for characters that cannot be seen.
pub(super) fn quote(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(&line[..line.len().min(4 * QUOTED_MAX + 1)]);
    let mut letters = text.trim_end().chars();
    let visible = |letter: char| match letter {
        '"' | '\'' | '\\' => letter.to_string(),
        _ => letter.escape_debug().to_string(),
    };
    let start: String = letters.by_ref().take(QUOTED_MAX).map(visible).collect();
    format!("`{start}{}`", if letters.next().is_some() { "…" } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use serde_json::json;

    #[test]
    fn maelstrom_allows_only_an_id_beside_the_three_fields() {
        let check =
            |more: &str| check_fields(format!(r#"{{"src":"n1","dest":"n2","body":{{"a":1}}{more}}}"#).as_bytes());
        assert_eq!(
            ["", r#","id":7"#, r#","id":null"#, r#","more":1"#].map(|more| check(more).is_ok()),
            [true, true, false, false]
        );
    }

    proptest! {
        #[test]
        fn any_line_is_a_message_or_has_a_reason(bytes in prop::collection::vec(any::<u8>(), 0..2000), at in 0..60usize) {
            let whole = br#"{"src":"n1","dest":"n2","body":{"type":"gossip","seen":[1,2]}}"#;
            let line = [&whole[..at], &bytes[..bytes.len() % 3], &whole[at..]].concat();
            prop_assert!(Message::parse(&line).is_err() || serde_json::from_slice::<serde_json::Value>(&line).is_ok());
            prop_assert!(!quote(&bytes).contains(char::is_control));
        }

        #[test]
        fn a_body_arrives_as_it_was_written(text in ".*", end in "\r?") {
            let written = json!({"text": text}).to_string();
            let printed = format!(" {{\"body\": {written}, \"more\": 1, \"dest\": \"n\\u0032\", \"src\": \"n1\"}}{end}");
            let message = Message::parse(printed.as_bytes()).expect("a message");
            prop_assert_eq!((&*message.src, &*message.dest), ("n1", "n2"));
            prop_assert_eq!(body(&line(7, "n1", "n2", message.body.get())), written);
        }
    }
}
