//! A parser for the lines of Jepsen's log and of its `history.txt`: process, type, function, value, and the reason of a
//! failure.
//!
//! In a log, these fields follow a date, a level, a thread and `jepsen.util`, whose format depends on Jepsen's version,
//! and there are other messages between the events. The fields are separated by tabs, or by spaces if the text was
//! copied.

use super::{
    Refused,
    notation::{Notation, Parser, Stop, shown},
    text::Text,
    written::{Lexicon, Member, Members, Written},
};

/// The name of the logger that writes operations.
const LOGGER: &str = "jepsen.util";

/// An incremental parser for lines.
#[derive(Debug, Default)]
pub struct Lines {
    /// Whether each line is an event, as in `history.txt`. The first line determines it.
    are_events: Option<bool>,
}

impl Lines {
    /// Returns the next event; `None` at the end.
    ///
    /// # Errors
    /// If a line should be an event, but is not. The error contains its number.
    pub fn next(&mut self, text: &mut Text, lexicon: &mut Lexicon) -> Result<Option<Written>, Refused> {
        loop {
            let Some(length) = text.rest().find('\n').or_else(|| text.is_end().then(|| text.rest().len())) else {
                text.more().map_err(Refused::Io)?;
                continue;
            };
            let line = text.rest()[..length].trim();
            let is_last = length == text.rest().len();
            if line.is_empty() && is_last {
                return Ok(None);
            }
            let event = match (fields(line), self.are_events) {
                _ if line.is_empty() => None,
                (Some(fields), _) => {
                    self.are_events.get_or_insert(fields.is_alone);
                    Some(event(&fields, text.line(), lexicon))
                }
                (None, Some(true)) => {
                    Some(Err(format!("`{}` is not an event: process, type, function and value", shown(line))))
                }
                (None, _) => {
                    self.are_events = Some(false);
                    None
                }
            };
            let event = event.transpose().map_err(|reason| Refused::Line { line: text.line(), reason })?;
            text.pass(length + usize::from(!is_last));
            if event.is_some() {
                return Ok(event);
            }
        }
    }
}

/// The fields of an event's line.
struct Fields<'a> {
    process: &'a str,
    kind: &'a str,
    rest: &'a str,
    /// Whether no log prefix precedes the fields.
    is_alone: bool,
}

fn fields(line: &str) -> Option<Fields<'_>> {
    let logged = line.split_once(LOGGER).map(|(_, message)| message.trim_start_matches([' ', '\t', '-', ':']));
    let message = logged.unwrap_or(line);
    // In a log, `trim_start_matches` also removes the colon of a process such as `:nemesis`. That makes no difference.
    let (process, rest) = message.split_once(char::is_whitespace)?;
    let rest = rest.trim_start();
    let (kind, rest) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
    let is_kind = [":invoke", ":ok", ":fail", ":info"].contains(&kind);
    is_kind.then_some(Fields { process, kind, rest, is_alone: logged.is_none() })
}

fn event(fields: &Fields<'_>, line: u64, lexicon: &mut Lexicon) -> Result<Written, String> {
    let mut parser = Parser::new(Notation::Edn, fields.rest);
    let mut field = || match parser.next_byte() {
        Err(Stop::End) => Ok(None),
        _ => parser.skip().map(Some).map_err(|_| format!("`{}` is no value", shown(fields.rest))),
    };
    let (f, value) = (field()?, field()?);
    let rest = Some(parser.rest().trim()).filter(|rest| !rest.is_empty());
    // Instead of a value, there may be the reason for its absence, such as `:timed-out`.
    let is_reason = [":fail", ":info"].contains(&fields.kind) && value.is_some_and(|value| value.starts_with(':'));
    let (value, reason) = if is_reason { (None, value) } else { (value, None) };
    let mut members = Members::default();
    members.set(Member::Process, Some(fields.process));
    members.set(Member::Kind, Some(fields.kind));
    members.set(Member::F, f);
    members.set(Member::Value, value);
    let mut event = lexicon.event(line, &members)?;
    event.error = rest.or(reason).map(|reason| reason.trim_start_matches(':').into());
    Ok(event)
}
