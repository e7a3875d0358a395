//! Reads the report that begins at a line, in the format of its runtime.

use super::{
    Kind, Message,
    frame::{self, Frame},
    marks::{body, mark, mark_of_lines, ruby_exception, undefined_behaviour},
};

/// The greatest number of other lines before the first frame. A message may have several lines.
const GAP_MAX: usize = 12;
/// The words that Python prints between two exceptions of a chain.
const HANDLED: &str = "During handling of the above exception";
const CAUSED: &str = "was the direct cause of";

/// A report with all of its frames.
pub(super) struct Whole {
    pub kind: Kind,
    pub message: String,
    /// The lines that are needed to read the message.
    pub head: Vec<usize>,
    /// The frames, the innermost first, each with its first and its last line.
    pub frames: Vec<(Frame, [usize; 2])>,
    /// The first line after the report.
    pub end: usize,
    /// The line at which the message may go on.
    pub rest: usize,
    /// The exception that names this one as its cause.
    pub outer: Option<Message>,
}

impl Whole {
    fn new(kind: Kind, message: &str, head: impl IntoIterator<Item = usize>) -> Whole {
        let head: Vec<usize> = head.into_iter().collect();
        let end = head.iter().max().map_or(0, |last| last + 1);
        Whole { kind, message: message.trim().to_owned(), head, frames: Vec::new(), end, rest: end, outer: None }
    }

    fn outermost(&self) -> Message {
        self.outer.clone().unwrap_or_else(|| Message { first_line: self.message.clone(), rest: Some(self.rest) })
    }

    fn is_in_runtime(&self) -> bool {
        self.frames.iter().all(|(frame, _)| frame.owner == frame::Owner::Runtime)
    }

    fn placed(mut self, frame: Frame) -> Whole {
        self.frames.push((frame, [self.head[0]; 2]));
        self
    }

    /// Adds the first run of frames after the report's present end. `read` gets a line and the next one.
    fn with_stack(mut self, lines: &[String], read: impl Fn(&str, &str) -> Option<Frame>) -> Whole {
        let (mut at, mut gap) = (self.end, GAP_MAX);
        while gap > 0 && at < lines.len() {
            let next = line(lines, at + 1);
            if let Some(frame) = read(&lines[at], next) {
                let is_place = next.starts_with(char::is_whitespace)
                    && (next.contains(".go:") || next.trim_start().starts_with("at "))
                    && read(next, line(lines, at + 2)).is_none();
                let last = at + usize::from(is_place);
                self.frames.push((frame, [at, last]));
                (at, self.end, gap) = (last, last + 1, 1);
            } else if mark(&lines[at]).is_some() && !lines[at].starts_with(char::is_whitespace) {
                break;
            } else {
                gap -= 1;
            }
            at += 1;
        }
        self
    }
}

fn line(lines: &[String], at: usize) -> &str {
    lines.get(at).map_or("", String::as_str)
}

/// Returns a text from the first of these parts on.
fn from<'a>(text: &'a str, parts: &[&str]) -> Option<&'a str> {
    parts.iter().find_map(|part| text.find(part)).map(|at| &text[at..])
}

pub(super) fn read(lines: &[String], at: usize) -> Option<Whole> {
    let first = lines.get(at)?.as_str();
    if mark_of_lines(lines, at).is_some() {
        let said = (at + 3..lines.len()).take(GAP_MAX).find(|&at| !lines[at].trim().is_empty())?;
        let whole = Whole::new(Kind::Exception, &lines[said], at..=said);
        return Some(whole.with_stack(lines, |line, _| frame::java_or_node(line)));
    }
    let Some(mark) = mark(first) else { return logged(lines, at) };
    let (body, next) = (body(first), line(lines, at + 1));
    let native = |message: &str, last: usize| Whole::new(Kind::Native, message, at..=last.min(lines.len() - 1));
    Some(if mark.starts_with("Traceback") {
        python(lines, at)
    } else if mark.contains("panicked at") {
        rust(lines, at)
    } else if mark.contains("java.lang.") || mark.starts_with("Exception in") {
        java(lines, at, Kind::Panic)
    } else if let Some((_, message)) = ruby_exception(first) {
        let whole = Whole::new(Kind::Exception, message, [at]).placed(frame::ruby(first)?);
        whole.with_stack(lines, |line, _| frame::ruby(line).filter(|_| line.trim_start().starts_with("from ")))
    } else if let Some((file, message)) = undefined_behaviour(first) {
        Whole::new(Kind::Exception, message, [at]).placed(frame::file(file))
    } else if let Some((_, rest)) = first.split_once(": panic serving ") {
        go(
            lines,
            at,
            &format!("panic: {}", rest.split_once(": ").map_or(rest, |(_, message)| message)),
            Kind::Exception,
        )
    } else if mark.starts_with("runtime error") {
        go(lines, at, &format!("panic: {}", from(first, &["runtime error"])?), Kind::Exception)
    } else if ["panic: ", "fatal error: ", "SIGSEGV", "WARNING: DATA"].iter().any(|start| mark.starts_with(start)) {
        go(lines, at, body.split(" [recovered").next()?, Kind::Panic)
    } else if mark.contains("Sanitizer") {
        let message = first.split_once("ERROR: ").or(first.split_once("WARNING: "))?.1;
        let message = [" on ", " (pid="].iter().fold(message, |text, end| text.split(end).next().unwrap_or(text));
        native(message, at).with_stack(lines, |line, _| frame::native(line))
    } else if mark.starts_with("Assertion `") {
        assertion(first, at)
    } else if mark.starts_with("Fatal Python") {
        native(body, at).with_stack(lines, |line, _| frame::python(line))
    } else if mark.starts_with("A fatal error") {
        let after = (at..lines.len()).take(2 * GAP_MAX).find(|&at| lines[at].contains("Problematic frame:"));
        let (head, place) = after.map_or((vec![at], body), |it| (vec![at, it, it + 1], line(lines, it + 1)));
        Whole::new(Kind::Native, place, head.into_iter().filter(|&at| at < lines.len()))
    } else if mark.starts_with(" got signal") {
        let stack = (at..lines.len()).take(4 * GAP_MAX).find(|&at| lines[at].starts_with("stack_bottom = "));
        let whole = Whole::new(Kind::Native, mark.trim_end_matches(';'), [at].into_iter().chain(stack));
        whole.with_stack(lines, |line, _| frame::mysql(line))
    } else if mark.starts_with("=CRASH") {
        let said = (at..lines.len()).take(GAP_MAX).find(|&at| lines[at].trim_start().starts_with("exception "));
        let whole = Whole::new(Kind::Exception, said.map_or(mark, |at| &lines[at]), at..=said.unwrap_or(at));
        whole.with_stack(lines, |line, _| frame::erlang(line))
    } else if next.contains("what():") || mark.starts_with("=== ASSERTION") {
        let detail = from(next, &["what():", "==> "]).unwrap_or_default();
        native(&format!("{} {detail}", from(first, &["==="]).unwrap_or(body)), at + 1)
            .with_stack(lines, |line, _| frame::native(line))
    } else {
        let message = from(first, &["has overflowed", "TRAP: ", "[BUG] ", "Guru "]).unwrap_or(body);
        // Rust says it twice.
        let last = at + usize::from(next.starts_with("fatal runtime error: "));
        native(message, last).with_stack(lines, |line, _| frame::native(line))
    })
}

/// Reads an exception of Java, Node.js or Elixir that the program may have caught and printed.
fn logged(lines: &[String], at: usize) -> Option<Whole> {
    let first = lines[at].trim_start();
    if first.starts_with("** (") {
        return Some(Whole::new(Kind::Exception, first, [at]).with_stack(lines, |line, _| frame::erlang(line)));
    }
    frame::java_or_node(line(lines, at + 1))?;
    let class = body(first).split([':', ' ']).next()?;
    (class.ends_with("Error") || class.ends_with("Exception")).then(|| java(lines, at, Kind::Exception))
}

/// Reads the exception that ends a chain. The earlier ones were handled, unless they are named as its cause.
fn python(lines: &[String], at: usize) -> Whole {
    if let Some(first) = first_of_group(lines, at) {
        return first;
    }
    // A logger may put the same prefix before each line.
    let indent = lines[at].find("Traceback").unwrap_or_default();
    let is_in_group = lines[at].trim_start().starts_with('|');
    let text = |at: usize| {
        let line = line(lines, at);
        if line.starts_with("  ") && indent > 4 && !is_in_group { line } else { line.get(indent..).unwrap_or_default() }
    };
    let has_frames = frame::python(line(lines, at + 1)).is_some();
    let is_in_stack = |&at: &usize| text(at).starts_with(' ') || frame::python(&lines[at]).is_some();
    let Some(said) = (at + 1..lines.len()).find(|at| !is_in_stack(at)).filter(|_| has_frames) else {
        return Whole::new(Kind::Exception, body(&lines[at]), [at]);
    };
    let message = if indent > 0 && lines[at + 1].starts_with("  File") { &lines[said] } else { text(said) };
    // A message may begin with a line break.
    let last = said + usize::from(message.ends_with(':') && said + 1 < lines.len());
    let message = if last > said { format!("{message} {}", text(last).trim()) } else { message.to_owned() };
    let mut whole = Whole::new(Kind::Exception, &message, [at, said, last]);
    whole.frames = (at..said).rev().filter_map(|at| Some((frame::python(&lines[at])?, [at; 2]))).collect();
    let is_linked = [HANDLED, CAUSED].iter().any(|words| line(lines, said + 2).contains(words));
    if !is_linked || !line(lines, said + 4).contains("Traceback (") {
        return whole;
    }
    let mut next = python(lines, said + 4);
    // The last words of a program keep each message of the chain, however long its stacks are.
    next.head.extend([at, at + 1].into_iter().chain(said..next.end.min(said + 6)));
    if lines[said..next.end].iter().any(|line| line.contains(HANDLED)) {
        return next;
    }
    Whole { outer: Some(next.outermost()), head: next.head, end: next.end, ..whole }
}

/// Reads the first exception of a group, as Python's `TaskGroup` raises it. All groups have the same message.
fn first_of_group(lines: &[String], at: usize) -> Option<Whole> {
    lines[at].find("Exception Group Traceback")?;
    let border = (at + 1..lines.len() - 1).find(|&at| !lines[at].trim_start().starts_with('|'))?;
    let first = lines[border + 1].trim_start().strip_prefix('|').filter(|_| lines[border].contains("+-+-"))?;
    let mut whole = match first.contains("Traceback (") {
        true => python(lines, border + 1),
        false => Whole::new(Kind::Exception, first, [border + 1]),
    };
    whole.head.extend([at, border]);
    Some(whole)
}

/// Returns whether a Python program has caught this exception in a function of its own, and has given it to its logger.
pub fn is_logged(lines: &[String], at: usize) -> bool {
    let record = at.checked_sub(1).map_or("", |before| &lines[before]);
    let has_level = ["DEBUG", "INFO", "WARNING", "ERROR"].iter().any(|level| record.contains(level));
    let is_uncaught = ["unhandled", "uncaught", "unexpected"].iter().any(|word| record.to_lowercase().contains(word));
    // The stack of an uncaught exception begins in the module, or in the runtime's code for threads and servers.
    let catcher = frame::python(line(lines, at + 1)).filter(|it| it.owner == frame::Owner::System);
    let is_caught = catcher.is_some_and(|it| !it.name.starts_with("<module>"));
    lines[at].starts_with("Traceback (") && has_level && !is_uncaught && is_caught
}

fn rust(lines: &[String], at: usize) -> Whole {
    let rest = lines[at].split_once("panicked at ").map_or("", |(_, rest)| rest);
    // Before Rust 1.73, the message stood in quotes before the place.
    let (message, place, last) = match rest.strip_prefix('\'').and_then(|rest| rest.rsplit_once("', ")) {
        Some((message, place)) => (message, place, at),
        None if rest.ends_with(':') && at + 1 < lines.len() => {
            (line(lines, at + 1), rest.trim_end_matches(':'), at + 1)
        }
        None => (rest, "", at),
    };
    // The file comes first, because only some runs have a backtrace.
    let whole = Whole::new(Kind::Panic, message, at..=last);
    if place.is_empty() { whole } else { whole.placed(frame::file(place)) }.with_stack(lines, frame::rust)
}

fn go(lines: &[String], at: usize, message: &str, kind: Kind) -> Whole {
    let mut whole = Whole::new(kind, message, [at]).with_stack(lines, frame::go);
    if whole.is_in_runtime() {
        // The runtime's own stack comes before that of the goroutine.
        whole = whole.with_stack(lines, frame::go);
    }
    // The frames above `panic` are deferred functions that it has called.
    let deferred = whole.frames.iter().rposition(|(frame, _)| ["panic", "runtime.gopanic"].contains(&&*frame.name));
    whole.frames.drain(..deferred.unwrap_or(0));
    whole
}

/// Reads an exception by its first cause, which Java prints last.
fn java(lines: &[String], at: usize, kind: Kind) -> Whole {
    let stack = |whole: Whole| whole.with_stack(lines, |line, _| frame::java_or_node(line));
    let first = body(&lines[at]);
    let message = first.strip_prefix("Exception in thread \"").and_then(|rest| rest.split_once("\" "));
    let mut whole = stack(Whole::new(kind, message.map_or(first, |(_, message)| message), [at]));
    loop {
        let is_inner = |line: &&String| line.starts_with(char::is_whitespace) && !line.trim().is_empty();
        let next = whole.end + lines[whole.end..].iter().take_while(is_inner).count();
        let Some(cause) = line(lines, next).strip_prefix("Caused by: ") else { return whole };
        let mut cause = stack(Whole::new(kind, cause, whole.head.iter().copied().chain([next])));
        // Java leaves out the frames that the cause shares with the exception around it.
        cause.head.extend(whole.frames.first().map(|(_, [line, _])| *line));
        cause.outer = Some(whole.outermost());
        if cause.is_in_runtime() {
            cause.frames = whole.frames;
        }
        whole = cause;
    }
}

/// ``server: log.c:10: append: Assertion `index > 0' failed.``
fn assertion(line: &str, at: usize) -> Whole {
    let (before, condition) = line.split_once("Assertion `").unwrap_or_default();
    let whole = Whole::new(Kind::Native, &format!("Assertion `{condition}"), [at]);
    let [.., place, function, _] = before.split(": ").collect::<Vec<_>>()[..] else { return whole };
    let function = function.split('(').next().and_then(|head| head.rsplit(' ').next()).unwrap_or(function);
    let name = format!("{} ({})", function.replace('*', ""), frame::file_name(place));
    whole.placed(Frame { name, owner: frame::Owner::System })
}
