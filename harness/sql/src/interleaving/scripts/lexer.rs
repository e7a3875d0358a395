//! Splits a file into its statements of SQL and its commands, which begin with a backslash and end with their line.

use crate::Dialect;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Token {
    /// Without comments, and without its semicolon.
    Sql(String),
    /// Without its backslash. `ends_sql` is set if it stands in the place of a semicolon.
    Command { text: String, ends_sql: bool },
}

/// A mistake in a file, with the number of its line.
pub type Mistake = (usize, String);

/// Returns each token with the line in which it begins.
pub fn tokens(text: &str, dialect: Dialect) -> Result<Vec<(usize, Token)>, Mistake> {
    let (mut tokens, mut sql, mut start, mut line, mut rest) = (Vec::new(), String::new(), 1, 1, text);
    while let Some(first) = rest.chars().next() {
        if sql.is_empty() {
            start = line;
        }
        let length = if let Some(length) = comment(rest, dialect).map_err(|error| (line, error))? {
            sql.extend((!sql.is_empty()).then_some(' '));
            length
        } else if let Some(length) = quoted(rest, &sql, dialect).map_err(|error| (line, error))? {
            sql += &rest[..length];
            length
        } else if first == ';' && sql.to_ascii_lowercase().trim_end().ends_with("from stdin") {
            // The lines that follow are data, and no SQL.
            return Err((start, "COPY FROM stdin is not supported; give pg_dump the option --inserts".to_owned()));
        } else if first == ';' || rest.starts_with("\\;") {
            tokens.extend(take(&mut sql).map(|sql| (start, sql)));
            if first == ';' { 1 } else { 2 }
        } else if first == '\\' {
            let ends_sql = !sql.is_empty();
            tokens.extend(take(&mut sql).map(|sql| (start, sql)));
            let (length, text) = command(rest);
            tokens.push((line, Token::Command { text, ends_sql }));
            length
        } else {
            sql.extend((!sql.is_empty() || !first.is_whitespace()).then_some(first));
            first.len_utf8()
        };
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    tokens.extend(take(&mut sql).map(|sql| (start, sql)));
    Ok(tokens)
}

fn take(sql: &mut String) -> Option<Token> {
    Some(std::mem::take(sql).trim_end().to_owned()).filter(|sql| !sql.is_empty()).map(Token::Sql)
}

/// Returns the length of a command, and its text. A backslash at the end of a line continues it.
fn command(text: &str) -> (usize, String) {
    let (mut length, mut words) = (1, String::new());
    for line in text[1..].split_inclusive('\n') {
        length += line.len();
        let content = line.split_once("--").map_or(line, |(before, _)| before).trim();
        words += content.trim_end_matches('\\');
        if !content.ends_with('\\') {
            break;
        }
        words.push(' ');
    }
    (length, words.trim().to_owned())
}

/// Returns the length of the comment at the start. MySQL runs the text of `/*! … */`, so that is no comment.
fn comment(text: &str, dialect: Dialect) -> Result<Option<usize>, String> {
    let is_mysql = dialect == Dialect::Mysql;
    let has_dashes = text.strip_prefix("--").is_some_and(|rest| !is_mysql || !rest.starts_with(|it: char| it > ' '));
    if has_dashes || is_mysql && text.starts_with('#') {
        return Ok(Some(text.find('\n').unwrap_or(text.len())));
    }
    if !text.starts_with("/*") || is_mysql && text.starts_with("/*!") {
        return Ok(None);
    }
    let (mut depth, mut position) = (1, 2);
    while depth > 0 {
        match text.as_bytes().get(position..position + 2) {
            None => return Err("this comment has no end".to_owned()),
            Some(b"*/") => (depth, position) = (depth - 1, position + 2),
            Some(b"/*") if !is_mysql => (depth, position) = (depth + 1, position + 2),
            Some(_) => position += 1,
        }
    }
    Ok(Some(position))
}

pub fn is_in_name(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// Returns the length of the string or quoted name at the start. A doubled quote counts as two strings, with the same effect.
fn quoted(text: &str, before: &str, dialect: Dialect) -> Result<Option<usize>, String> {
    let unclosed = || "this quote has no end".to_owned();
    if dialect == Dialect::Postgres
        && !before.ends_with(is_in_name)
        && let Some(rest) = text.strip_prefix('$')
        && rest.trim_start_matches(is_in_name).starts_with('$')
    {
        let tag = &text[..rest.find('$').expect("it was just seen") + 2];
        return text[tag.len()..].find(tag).map(|end| Some(end + 2 * tag.len())).ok_or_else(unclosed);
    }
    let Some(quote) = text.chars().next().filter(|it| "'\"".contains(*it) || *it == '`' && dialect == Dialect::Mysql)
    else {
        return Ok(None);
    };
    let has_prefix = before.strip_suffix(['e', 'E']).is_some_and(|start| !start.ends_with(is_in_name));
    let has_escapes = if dialect == Dialect::Mysql { quote != '`' } else { quote == '\'' && has_prefix };
    let mut letters = text.char_indices().skip(1);
    while let Some((position, letter)) = letters.next() {
        if letter == '\\' && has_escapes {
            letters.next();
        } else if letter == quote {
            return Ok(Some(position + 1));
        }
    }
    Err(unclosed())
}
