//! Writes literal texts as templates of a system file, in which a lower-case word in braces is a placeholder.

use super::addresses::{self, Addresses};

const PLACEHOLDERS: [&str; 8] = ["name", "number", "host", "hosts", "peers", "data", "history", "command"];

#[derive(Debug, thiserror::Error)]
pub enum Inexpressible {
    #[error("a system file cannot express `{0}`; put a space inside of the braces, or move the text to a file")]
    Braces(String),
    #[error("the fixed address of {0} cannot be replaced here; write the name of that service")]
    Address(String),
}

/// Returns the template that gives this text, with the addresses of the nodes in place of the fixed ones.
pub fn template(text: &str, fixed: &Addresses<'_>) -> Result<String, Inexpressible> {
    let text = escape(text)?;
    let (mut result, mut copied) = (String::new(), 0);
    for (range, address) in addresses::find(&text) {
        let Some(service) = fixed.owner(address) else { continue };
        result += &text[copied..range.start];
        copied = range.end;
        match enclosing_braces(&result, &text[copied..]) {
            0 if !result.ends_with('$') => result += &format!("{{hosts:{service}}}"),
            1 => result += &format!("{{{{hosts:{service}}}}}"),
            _ => return Err(Inexpressible::Address(service.to_owned())),
        }
    }
    Ok(result + &text[copied..])
}

fn escape(text: &str) -> Result<String, Inexpressible> {
    let (mut result, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices('{') {
        let (before, inside) = (&text[..start], &text[start + 1..]);
        let (word, rest) = inside.split_at(inside.find(['{', '}']).unwrap_or(0));
        let Some(after) = rest.strip_prefix('}') else { continue };
        let is_lower_case = !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_lowercase());
        if before.ends_with('$') || !(is_lower_case || is_placeholder(word)) {
            continue;
        }
        // Three pairs of braces stand for the value in one pair.
        if is_placeholder(word) && enclosing_braces(before, after) == 1 {
            return Err(Inexpressible::Braces(format!("{{{{{word}}}}}")));
        }
        result += &format!("{}{{{{{word}}}}}", &text[copied..start]);
        copied = text.len() - after.len();
    }
    Ok(result + &text[copied..])
}

fn is_placeholder(word: &str) -> bool {
    match word.split_once(':') {
        Some(("first", "name" | "number" | "host")) => true,
        Some(("variant" | "member", name)) if name.contains('.') => false,
        Some(("hosts" | "peers" | "variant" | "member", name)) => {
            !name.is_empty() && name.chars().all(crate::stack::is_in_name)
        }
        _ => PLACEHOLDERS.contains(&word),
    }
}

fn enclosing_braces(before: &str, after: &str) -> usize {
    before.chars().rev().zip(after.chars()).take_while(|pair| *pair == ('{', '}')).count()
}
