//! Reads chains and groups of exceptions, as Python and pytest print them.

use super::{Entry, Error, Form, depth, entries, is_among, leading, message};

const TRACEBACK: &str = "Traceback (most recent call last):";
const CAUSED: &str = "The above exception was the direct cause of the following exception:";
const HANDLED: &str = "During handling of the above exception, another exception occurred:";
const LIBRARIES: [&str; 3] = ["*/lib/python3*", "*/site-packages/*", "*/dist-packages/*"];
/// The further lines of messages that psycopg, libpq and gRPC do not indent.
const CONTINUATIONS: [&str; 7] = [
    "Multiple connection attempts failed*",
    "- host: *",
    "connection to server *",
    "server closed the connection unexpectedly",
    "SSL connection has been closed unexpectedly",
    "invalid socket",
    ">",
];
/// SQLAlchemy ends a message with this line, after the statement.
const LAST_OF_SQLALCHEMY: &str = "(Background on this error at: ";

/// The exceptions of a chain so far.
#[derive(Default)]
struct Chain {
    assertions: Vec<Error>,
    last: Option<Error>,
    is_caught_in_library: bool,
}

impl Chain {
    /// `link` is the sentence before the exception, and `catcher` the outermost frame of its stack.
    ///
    /// An exception in a handler may be a bug of that handler, so the handled one is no cause. Libraries, however, often wrap an
    /// exception without `from`.
    fn push(&mut self, link: &str, catcher: &str, mut error: Error) {
        if let Some(earlier) = self.last.take() {
            if link == CAUSED || link == HANDLED && self.is_caught_in_library && !error.is_assertion {
                error.details.extend(earlier.lines().cloned());
            }
            if earlier.is_assertion {
                self.assertions.push(earlier);
            }
        }
        self.is_caught_in_library = is_among(&LIBRARIES, catcher);
        self.last = Some(error);
    }

    fn errors(self) -> Vec<Error> {
        self.assertions.into_iter().chain(self.last).collect()
    }
}

pub(super) fn traceback(lines: &[String]) -> Option<Entry> {
    let (mut chain, mut link) = (Chain::default(), "");
    let (mut start, mut length) = (0, 0);
    while lines.get(start).is_some_and(|line| line.ends_with(TRACEBACK) && !begins_group(line)) {
        let stack = leading(&lines[start + 1..], |line| depth(line) > depth(&lines[start]));
        let at = start + 1 + stack.len();
        let (Some(catcher), Some(head)) = (stack.first(), lines.get(at)) else { break };
        let later = leading(&lines[at + 1..], |line| !line.ends_with(TRACEBACK));
        let unindented = unindented_lines(stack, head, later);
        let indented =
            leading(&later[unindented..], |line| depth(line) > depth(head) || is_among(&CONTINUATIONS, line));
        chain.push(link, catcher, exception(head, &later[..unindented + indented.len()]));
        length = at + 1 + unindented + rest_of_message(head, &later[unindented..]);
        let Some(sentence) = later.iter().find(|line| is_link(line)) else { break };
        (link, start) = (sentence.trim(), at + 1 + later.len());
    }
    (length > 0).then(|| Entry { form: Form::Traceback, errors: chain.errors(), length })
}

/// Returns the number of lines up to the last one that certainly belongs to a message, although it may not be indented: it is
/// within brackets that the message has opened, the statement that raised it has its text, or it is in a list that repeats the
/// message.
fn unindented_lines(stack: &[String], head: &str, later: &[String]) -> usize {
    let statement = stack.iter().rfind(|line| line.trim_start().starts_with("raise "));
    let reason = head.rsplit(": ").next().unwrap_or(head);
    let is_item = |line: &str| is_among(&["- *"], line.trim_start());
    let (mut open, mut count) = (open_brackets(head), 0);
    for (at, line) in leading(later, |line| !is_link(line)).iter().enumerate() {
        let was_open = open > 0;
        open += open_brackets(line);
        let is_quoted = !line.is_empty() && statement.is_some_and(|it| it.contains(&format!("\\n{line}")));
        let is_repetition =
            is_item(line) && line.contains(reason) && later[count..at].iter().filter(|it| depth(it) == 0).count() <= 1;
        // A bracket that is never closed says nothing.
        if (was_open && open <= 0) || is_quoted || is_repetition || (is_item(line) && count == at && at > 0) {
            count = at + 1;
        }
    }
    count
}

fn open_brackets(line: &str) -> isize {
    line.matches(['(', '[', '{', '<']).count() as isize - line.matches([')', ']', '}', '>']).count() as isize
}

/// Returns the number of lines that continue a message. A script may have caught the exception, and printed the others.
fn rest_of_message(head: &str, later: &[String]) -> usize {
    if let Some(last) = later.iter().position(|line| line.starts_with(LAST_OF_SQLALCHEMY)) {
        return last + 1;
    }
    let continues = |line: &str| {
        line.is_empty() || depth(line) > depth(head) || message::is_addition(line) || is_among(&CONTINUATIONS, line)
    };
    leading(later, continues).len()
}

pub(super) fn begins_group(line: &str) -> bool {
    line.trim_start().starts_with("+ Exception Group Traceback")
}

/// Reads the members of a group, and those of the groups within it.
pub(super) fn group(lines: &[String]) -> Option<Entry> {
    if !begins_group(&lines[0]) {
        return None;
    }
    let group = leading(lines, |line| line.trim_start().starts_with(['|', '+']));
    let mut errors = Vec::new();
    for member in group.split(|line| line.trim_start().starts_with('+')) {
        let member = Vec::from_iter(member.iter().map(|line| line.trim_start().chars().skip(2).collect::<String>()));
        if !member.iter().any(|line| is_among(&["* (* sub-exception*)"], line)) {
            errors.extend(entries(&member).into_iter().take(1).flat_map(|entry| entry.errors));
        }
    }
    Some(Entry { form: Form::Traceback, errors, length: group.len() })
}

/// Reads the chain of a failure of pytest, which marks the lines of each exception with `E`.
pub(super) fn marked_errors(lines: &[String]) -> Vec<Error> {
    let is_marked = |line: &str| line == "E" || line.starts_with("E  ");
    let is_place = |line: &&String| depth(line) == 0 && is_among(&["*.py:*:*"], line);
    let mut chain = Chain::default();
    let mut rest = lines;
    while let Some(at) = rest.iter().position(|line| line.starts_with("E  ")) {
        let marked = Vec::from_iter(leading(&rest[at..], is_marked).iter().map(|line| line[1..].to_owned()));
        let mut error = exception(&marked[0], leading(&marked[1..], |line| depth(line) > depth(&marked[0])));
        // pytest leaves out the class of a failed `assert`.
        if error.summary.starts_with("assert ") {
            error = Error { is_assertion: true, ..Error::new(&marked[0]) };
        }
        let start = rest[..at].iter().rposition(|line| is_link(line)).unwrap_or(0);
        let catcher = rest[start..].iter().find(is_place).map_or("", String::as_str);
        chain.push(rest[start].trim(), catcher, error);
        rest = &rest[at + marked.len()..];
    }
    chain.errors()
}

/// The details of an assertion are source code and compared values.
fn exception(head: &str, details: &[String]) -> Error {
    let error = Error::new(head);
    if error.is_assertion { error } else { Error { details: details.to_vec(), ..error } }
}

fn is_link(line: &str) -> bool {
    [CAUSED, HANDLED].contains(&line.trim())
}
