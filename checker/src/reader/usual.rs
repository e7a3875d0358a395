//! A fast reader for long files in the usual form, which parses on all processors. Each line must be one operation map,
//! the lines must be in order, and the events must have times and process numbers. The events are paired while they are
//! read, so that only the operations are kept in memory.
//!
//! If anything in a file deviates from this form, the thorough reader starts again from the beginning. It corrects the
//! deviation or reports an error.

use super::{
    Paired, Refused,
    maps::{Maps, members},
    notation::{Notation, Parser, Stop},
    order::Order,
    text::Text,
    written::{Lexicon, Member, NAMED, Said, Seen, Written},
};
use crate::{history::Process, memory::resident_bytes, parallel};
use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    sync::{Mutex, mpsc},
    thread,
};

/// The minimum length of a file. For shorter ones, starting the threads takes longer than reading the file.
pub const BYTES_MIN: u64 = 1 << 20;

/// The result of parsing a block of lines: the number of the block and its events, or `None` if a line does not have
/// the usual form.
type Block = (usize, Option<Vec<Written>>);

/// Buffers of processed blocks. They are reused, because allocating new memory from the operating system is slow.
type Spare = Mutex<Vec<Vec<Written>>>;

/// Reads the operations of a file. Returns `None` if the file is shorter than `length` or does not have the usual form.
/// Reading ends when this process uses more than `most` bytes of memory.
pub fn read(path: &Path, length: u64, most: u64) -> Option<Paired> {
    fs::metadata(path).ok().filter(|file| file.is_file() && file.len() >= length)?;
    let mut text = Text::open(path).ok()?;
    text.more().ok()?;
    let notation = Maps::of(text.rest()).filter(Maps::are_rows)?.notation();
    let (source, spare) = (Mutex::new((0, text)), Spare::default());
    let threads = parallel::threads();
    thread::scope(|scope| {
        // The limited capacity blocks threads that are far ahead, so that few blocks are in memory.
        let (sender, blocks) = mpsc::sync_channel(threads);
        for _ in 0..threads {
            let (sender, source, spare) = (sender.clone(), &source, &spare);
            thread::Builder::new().spawn_scoped(scope, move || parse(notation, source, spare, &sender)).ok()?;
        }
        drop(sender);
        pair(path, blocks, &spare, most)
    })
}

/// Parses blocks of lines until the text ends or the receiver is dropped.
fn parse(notation: Notation, source: &Mutex<(usize, Text)>, spare: &Spare, sender: &mpsc::SyncSender<Block>) {
    let (mut lexicon, mut lines) = (Lexicon::new(notation), String::new());
    loop {
        let Ok(mut source) = source.lock() else { return };
        let (place, text) = &mut *source;
        let (own, is_read) = (*place, text.take_lines(&mut lines).is_ok() && !text.is_cut());
        *place += 1;
        drop(source);
        if is_read && lines.is_empty() {
            return;
        }
        let block = spare.lock().ok().and_then(|mut spare| spare.pop()).unwrap_or_default();
        let events = is_read.then(|| events(&lines, notation, &mut lexicon, block)).flatten();
        let is_last = events.is_none();
        if sender.send((own, events)).is_err() || is_last {
            return;
        }
    }
}

/// Pairs the events of all blocks, in their order.
fn pair(path: &Path, blocks: mpsc::Receiver<Block>, spare: &Spare, most: u64) -> Option<Paired> {
    let usual = Seen { times: true, processes: true, invocations: true, tuples: false };
    let (mut paired, mut order, mut seen) = (Paired::default(), Order::default(), Seen::default());
    let (mut early, mut next) = (BTreeMap::new(), 0);
    for (place, block) in blocks {
        early.insert(place, block?);
        while let Some(mut block) = early.remove(&next) {
            next += 1;
            for event in block.drain(..) {
                seen.look(&event);
                order.see(&event);
                if event.time == Said::NOT || event.process.is_none() {
                    return None;
                }
                paired.take(event, usual).ok()?;
            }
            spare.lock().ok()?.push(block);
            if resident_bytes(std::process::id()).is_ok_and(|bytes| bytes > most) {
                paired.error = Some(Refused::TooLarge.named(path, most));
                return Some(paired);
            }
        }
    }
    paired.has_tuples = seen.tuples;
    (seen.invocations && order.is_kept()).then_some(paired)
}

/// Parses the events on these lines into `events`, which must be empty.
fn events(text: &str, notation: Notation, lexicon: &mut Lexicon, mut events: Vec<Written>) -> Option<Vec<Written>> {
    // Most lines are longer than 64 bytes. Reserved memory that is not used costs nothing, because the operating system
    // does not provide it.
    events.reserve(text.len() / 64);
    let (mut at, mut names) = (0, Names::new());
    while at < text.len() {
        let rest = &text[at..];
        if let Some(length) = usual(rest, notation, &mut names, lexicon, &mut events) {
            at += length;
            continue;
        }
        let line = &rest[..rest.find('\n')? + 1];
        if !line.trim().is_empty() {
            let mut parser = Parser::new(notation, line);
            events.push(lexicon.event(0, &members(&mut parser).ok()?).ok()?);
            if parser.next_byte() != Err(Stop::End) {
                return None;
            }
        }
        at += line.len();
    }
    // If a process has a name instead of a number, the numbering depends on the whole file.
    (!lexicon.has_names()).then_some(events)
}

/// The names of the members on the previous line, including the separator before the value, and their meanings. Most
/// lines have the same names in the same order, and comparing a name is faster than searching for its end.
type Names<'a> = Vec<(&'a str, Option<Member>)>;

/// Adds the event on the first line to `events`, and returns the length of the line. This works only if the map contains
/// nothing but names, numbers, strings without escape sequences, and arrays of them. `None` does not mean that the line
/// is invalid.
fn usual<'a>(
    text: &'a str,
    notation: Notation,
    names: &mut Names<'a>,
    lexicon: &mut Lexicon,
    events: &mut Vec<Written>,
) -> Option<usize> {
    let bytes = text.as_bytes();
    let (mut index, mut time, mut process, mut kind, mut f, mut value) = (Said::NOT, Said::NOT, None, None, None, None);
    let (mut error, mut found, mut node) = (None, None, None);
    let mut at = usize::from(bytes.first() == Some(&b'{'));
    if at == 0 {
        return None;
    }
    for place in 0.. {
        at = blank(bytes, at);
        if *bytes.get(at)? == b'}' {
            break;
        }
        let (name, member) = match names.get(place) {
            Some(known) if bytes[at..].starts_with(known.0.as_bytes()) => *known,
            _ => {
                let name = &text[at..name_end(bytes, at, notation)?];
                names.truncate(place);
                let word = &name[1..name.len() - 1];
                names.push((name, Member::of(word.strip_suffix('"').unwrap_or(word))));
                names[place]
            }
        };
        at = blank(bytes, at + name.len());
        if let Some(Member::Index | Member::Time | Member::Process) = member {
            let (number, end) = number(bytes, at)?;
            match member {
                Some(Member::Index) => index = Said::new(number),
                Some(Member::Time) => time = Said::new(number),
                _ => process = (number < NAMED).then_some(Process::Client(number)),
            }
            at = end;
            continue;
        }
        let end = match bytes.get(at)? {
            b'"' => text_end(bytes, at)?,
            b'[' => array_end(bytes, at)?,
            _ => word_end(bytes, at)?,
        };
        let text = &text[at..end];
        match member {
            Some(Member::Kind) => kind = Some(lexicon.kind(Some(text)).ok()?),
            Some(Member::F) => f = Some(lexicon.function(text)?),
            Some(Member::Value) => value = Some(lexicon.value(Some(text)).ok()?),
            Some(Member::Error) => error = lexicon.text(Some(text)).ok()?,
            Some(Member::Found) => found = Some(lexicon.value(Some(text)).ok()?),
            Some(Member::Node) => node = lexicon.text(Some(text)).ok()?,
            None => {}
            Some(_) => return None,
        }
        at = end;
    }
    at = blank(bytes, at + 1);
    if *bytes.get(at)? != b'\n' {
        return None;
    }
    let (kind, f, value) = (kind?, f?, value?);
    events.push(Written { line: 0, index, time, process, kind, is_tuple: false, f, value, error, found, node });
    Some(at + 1)
}

/// Parses the number that begins at `at`, and returns it with its end.
fn number(bytes: &[u8], at: usize) -> Option<(u64, usize)> {
    let (mut number, mut end) = (0_u64, at);
    while let Some(digit @ b'0'..=b'9') = bytes.get(end) {
        number = number.checked_mul(10)?.checked_add(u64::from(digit - b'0'))?;
        end += 1;
    }
    (end > at && ends_word(*bytes.get(end)?)).then_some((number, end))
}

/// Returns the end of the name that begins at `at`, including the separator before the value.
fn name_end(bytes: &[u8], at: usize, notation: Notation) -> Option<usize> {
    let (end, separator) = match notation {
        Notation::Json => (text_end(bytes, at)?, b':'),
        Notation::Edn => (word_end(bytes, at).filter(|_| bytes[at] == b':')?, b' '),
    };
    (*bytes.get(end)? == separator).then_some(end + 1)
}

/// The class of each byte. It is a table because it is needed for every byte of the file.
static KINDS: [u8; 256] = {
    let mut kinds = [0; 256];
    let mut byte = 0_u8;
    while byte < 128 {
        if byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b':' | b'+') {
            kinds[byte as usize] = IN_WORD;
        }
        if matches!(byte, b'"' | b'\\' | b'\n') {
            kinds[byte as usize] = ENDS_TEXT;
        }
        byte += 1;
    }
    kinds
};
/// The byte is part of a number, a keyword or another word.
const IN_WORD: u8 = 1;
/// The byte cannot be part of a string without escape sequences.
const ENDS_TEXT: u8 = 2;

fn blank(bytes: &[u8], mut at: usize) -> usize {
    while matches!(bytes.get(at), Some(b' ' | b',')) {
        at += 1;
    }
    at
}

/// Returns the end of the string that begins at `at`; `None` if it has escape sequences.
fn text_end(bytes: &[u8], at: usize) -> Option<usize> {
    if *bytes.get(at)? != b'"' {
        return None;
    }
    let length = bytes[at + 1..].iter().position(|&byte| KINDS[usize::from(byte)] & ENDS_TEXT != 0)?;
    let end = at + 1 + length;
    (bytes[end] == b'"').then_some(end + 1)
}

/// Returns the end of the number, keyword or other word that begins at `at`.
fn word_end(bytes: &[u8], at: usize) -> Option<usize> {
    let length = bytes[at..].iter().position(|&byte| KINDS[usize::from(byte)] & IN_WORD == 0)?;
    (length > 0 && ends_word(bytes[at + length])).then_some(at + length)
}

fn ends_word(byte: u8) -> bool {
    matches!(byte, b' ' | b',' | b'}' | b']' | b'\n')
}

/// Returns the end of the array that begins at `at`; `None` if it contains anything other than strings, words and such
/// arrays.
fn array_end(bytes: &[u8], mut at: usize) -> Option<usize> {
    let mut depth = 0_u32;
    loop {
        match bytes.get(at)? {
            b'[' if depth < 16 => (depth, at) = (depth + 1, at + 1),
            b']' => {
                (depth, at) = (depth - 1, at + 1);
                if depth == 0 {
                    return Some(at);
                }
            }
            b'"' => at = text_end(bytes, at)?,
            b' ' | b',' => at += 1,
            _ => at = word_end(bytes, at)?,
        }
    }
}
