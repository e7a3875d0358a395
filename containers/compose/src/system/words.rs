//! Splits a command that is written as one string.
//!
//! Compose differs from a shell: `#` starts no comment, a backslash also escapes any character in double quotes, and
//! the command ends at the first operator.

pub struct Split {
    pub words: Vec<String>,
    /// The operator at which the command was cut off.
    pub operator: Option<char>,
}

/// Returns `None` if a quote or an escape is not complete.
pub fn split(text: &str) -> Option<Split> {
    let (mut words, mut word) = (Vec::new(), None::<String>);
    let (mut closing, mut operator) = (None, None);
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        match (closing, character) {
            (Some(end @ ('\'' | '"')), _) if character == end => closing = None,
            (_, '\\') if closing != Some('\'') => word.get_or_insert_default().push(match characters.next()? {
                'n' => '\n',
                't' => '\t',
                other => other,
            }),
            (None, '\'' | '"') => {
                closing = Some(character);
                word.get_or_insert_default();
            }
            (None, ' ' | '\t' | '\r' | '\n') => words.extend(word.take()),
            (None, ';' | '&' | '|' | '<' | '>') => {
                // The number in `2>` belongs to the operator.
                word.take_if(|word| character == '>' && word.starts_with(|first: char| first.is_ascii_digit()));
                operator = Some(character);
                break;
            }
            _ => {
                // A command substitution stays in its word, and is not run.
                closing = match (closing, character) {
                    (None, '`') => Some('`'),
                    (None, '(') => Some(')'),
                    _ => closing.filter(|end| *end != character),
                };
                word.get_or_insert_default().push(character);
            }
        }
    }
    words.extend(word);
    closing.is_none().then_some(Split { words, operator })
}
