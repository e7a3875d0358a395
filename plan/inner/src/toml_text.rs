//! Parses TOML that users have written, and explains syntax errors.

use serde::de::DeserializeOwned;
use toml::{Spanned, de::DeTable};
use whitewater_model::nearest;

/// The first line of a text that the user has not written, so that its line numbers would not help.
pub(crate) const TRANSLATED: &str = "# Whitewater has translated a Compose file into this system file.\n";

/// Parses a text.
///
/// # Errors
/// If the text is invalid. The error is a sentence that names the line, the nearest valid name if a name is unknown, and
/// any character on the line that looks like a space but is not one in TOML.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    toml::from_str(text).map_err(|error| {
        let reason = with_nearest(error.message().trim_end().replace('\n', ", "));
        let Some(span) = error.span() else { return reason };
        let before = &text[..span.start];
        let number = before.matches('\n').count() + 1;
        let line = text.lines().nth(number - 1).unwrap_or_default();
        let is_false_blank = |c: &char| !c.is_ascii() && (c.is_whitespace() || ('\u{200b}'..='\u{200f}').contains(c));
        match line.chars().find(is_false_blank) {
            Some(c) => format!("line {number}: {reason}; U+{:04X} on this line is no blank in TOML", u32::from(c)),
            None => format!("{}: {reason}", place(text, span.start)),
        }
    })
}

/// Returns a sentence with the number of the line to which these keys lead, or as many of them as the text has.
pub fn at(text: &str, keys: &[impl AsRef<str>], sentence: &str) -> String {
    let root = DeTable::parse(text).ok();
    let (mut table, mut start) = (root.as_ref().map(Spanned::get_ref), 0);
    for key in keys {
        let Some((name, value)) = table.and_then(|table| table.iter().find(|(name, _)| name.get_ref() == key.as_ref()))
        else {
            break;
        };
        (table, start) = (value.get_ref().as_table(), name.span().start);
    }
    format!("{}: {sentence}", place(text, start))
}

/// Names the place of a byte for the user.
fn place(text: &str, offset: usize) -> String {
    let line = format!("line {}", text[..offset].matches('\n').count() + 1);
    let Some(root) = DeTable::parse(text).ok().filter(|_| text.starts_with(TRANSLATED)) else { return line };
    let first_role = root.get_ref().get("node").and_then(|node| node.get_ref().get("role")?.get_ref().as_str());
    match (&keys_at(root.get_ref(), offset)[..], first_role) {
        ([], _) => "x-whitewater".to_owned(),
        (&["node", ..], Some(service)) | (&["roles", service, ..], _) => format!("service {service}"),
        (keys, _) => format!("x-whitewater.{}", keys.join(".")),
    }
}

fn keys_at<'a>(table: &'a DeTable, offset: usize) -> Vec<&'a str> {
    for (key, value) in table {
        let mut keys = value.get_ref().as_table().map(|inner| keys_at(inner, offset)).unwrap_or_default();
        if !keys.is_empty() || key.span().contains(&offset) || value.span().contains(&offset) {
            keys.insert(0, key.get_ref());
            return keys;
        }
    }
    Vec::new()
}

/// Names the nearest known name where serde lists all of them: "unknown field `a`, expected `b` or `c`".
fn with_nearest(reason: String) -> String {
    let Some(names) = reason.strip_prefix("unknown field `").or_else(|| reason.strip_prefix("unknown variant `"))
    else {
        return reason;
    };
    // Every second part is a name.
    let mut names = names.split('`').step_by(2).filter(|name| !name.is_empty());
    let unknown = names.next().unwrap_or_default();
    format!("the name `{unknown}` is unknown{}", nearest(unknown, names))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cannot_be_seen_is_named() {
        let says = |text: &str| parse::<toml::Table>(text).expect_err("it is no TOML");
        assert!(says("a = 1\nb = ").starts_with("line 2: "));
        assert!(says("a = 1\nb =\u{a0}2").ends_with("; U+00A0 on this line is no blank in TOML"));
    }

    #[test]
    fn an_unknown_name_is_answered_with_the_nearest() {
        #[derive(Debug, serde::Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Named {
            _command: Option<String>,
            _ready: Option<String>,
        }
        let error = parse::<Named>("_ready = \"\"\n_comand = \"\"").expect_err("it is misspelt");
        assert_eq!(error, "line 2: the name `_comand` is unknown; did you mean `_command`?");
    }
}
