//! The events of a file, in a form that does not depend on the file's format.

use super::notation::{Notation, shown};
use crate::history::{EventType, Process, ProcessId, Recent};
use arcstr::ArcStr;
use rustc_hash::FxHasher;
use serde_json::{Value, json};
use std::{
    hash::{Hash, Hasher},
    sync::Arc,
};

/// The number of events in a block. While operations are created from the events, each processed block is freed as a
/// whole.
const BLOCK: usize = 1 << 16;

/// An event as it is written in a file. There are millions of them, so the struct should be small.
#[derive(Clone, Debug, PartialEq)]
pub struct Written {
    /// The number of the line on which the event begins, from 1.
    pub line: u64,
    /// The position that the event contains.
    pub index: Said,
    /// The time in ns.
    pub time: Said,
    /// The process; `None` if the event does not name one.
    pub process: Option<Process>,
    /// Whether the operation began, took effect, did not take effect, or has an unknown outcome.
    pub kind: EventType,
    /// Whether the value is explicitly marked as a key with a value.
    pub is_tuple: bool,
    pub f: ArcStr,
    /// The argument or the result.
    pub value: Arc<Value>,
    /// The reason why the event is `fail` or `info`.
    pub error: Option<ArcStr>,
    /// The current value that a failed compare-and-set found.
    pub found: Option<Arc<Value>>,
    /// The node that answered.
    pub node: Option<ArcStr>,
}

/// An optional number. An `Option<u64>` would need twice the space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Said(u64);

impl Said {
    /// The representation of a missing number.
    pub const NOT: Said = Said(u64::MAX);

    pub fn new(number: u64) -> Said {
        Said(number)
    }

    /// Returns the number; `None` if it is missing.
    pub fn number(self) -> Option<u64> {
        (self != Said::NOT).then_some(self.0)
    }
}

/// The events of a file.
#[derive(Debug, Default)]
pub struct Events {
    /// The members that the events have.
    pub seen: Seen,
    blocks: Vec<Vec<Written>>,
    count: u64,
}

/// The members that at least one event has.
#[derive(Clone, Copy, Debug, Default)]
pub struct Seen {
    /// A time.
    pub times: bool,
    /// A process.
    pub processes: bool,
    /// The type `invoke`.
    pub invocations: bool,
    /// A value that is explicitly marked as a key with a value.
    pub tuples: bool,
}

impl Seen {
    /// Adds the members of an event.
    pub fn look(&mut self, event: &Written) {
        self.times |= event.time != Said::NOT;
        self.processes |= event.process.is_some();
        self.invocations |= event.kind == EventType::Invoke;
        self.tuples |= event.is_tuple;
    }
}

impl Events {
    pub fn push(&mut self, event: Written) {
        self.seen.look(&event);
        self.count += 1;
        if self.blocks.last().is_none_or(|block| block.len() == BLOCK) {
            self.blocks.push(Vec::with_capacity(BLOCK));
        }
        if let Some(block) = self.blocks.last_mut() {
            block.push(event);
        }
    }

    /// Returns the number of events.
    pub fn count(&self) -> u64 {
        self.count
    }

    pub fn iter(&self) -> impl Iterator<Item = &Written> {
        self.blocks.iter().flatten()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Written> {
        self.blocks.iter_mut().flatten()
    }

    /// Sorts the events. Events with equal keys keep their order.
    pub fn sort_by_key<K: Ord>(&mut self, key: impl Fn(&Written) -> K) {
        let mut events: Vec<Written> = std::mem::take(&mut self.blocks).into_iter().flatten().collect();
        crate::sort::by_key(&mut events, key);
        self.blocks = vec![events];
    }
}

impl IntoIterator for Events {
    type Item = Written;
    type IntoIter = std::iter::Flatten<std::vec::IntoIter<Vec<Written>>>;

    fn into_iter(self) -> Self::IntoIter {
        self.blocks.into_iter().flatten()
    }
}

/// The members of an event as unparsed text, in the notation of the file.
#[derive(Clone, Copy, Debug, Default)]
pub struct Members<'a>([Option<&'a str>; Member::Node as usize + 1]);

/// A member that is relevant for an event. `Node` must be the last, because it gives the size of [`Members`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Member {
    Index,
    Time,
    Process,
    /// A substitute for the process, if that is missing.
    Client,
    Kind,
    F,
    Key,
    Value,
    Error,
    Found,
    /// These two belong to the value in Jepsen's Kafka workload.
    Seeks,
    Rebalances,
    Node,
}

impl Member {
    /// Returns the member with this name; `None` if the name is not relevant.
    pub fn of(name: &str) -> Option<Member> {
        Some(match name {
            "index" => Member::Index,
            "time" => Member::Time,
            "process" => Member::Process,
            "client" => Member::Client,
            "type" => Member::Kind,
            "f" => Member::F,
            "key" => Member::Key,
            "value" => Member::Value,
            "error" => Member::Error,
            "found" => Member::Found,
            "seek-to-beginning?" => Member::Seeks,
            "rebalance-log" => Member::Rebalances,
            "node" => Member::Node,
            _ => return None,
        })
    }
}

impl<'a> Members<'a> {
    pub fn set(&mut self, member: Member, text: Option<&'a str>) {
        self.0[member as usize] = text;
    }

    fn get(&self, member: Member) -> Option<&'a str> {
        self.0[member as usize]
    }
}

/// Converts members into events. Equal names and values share one allocation.
#[derive(Debug)]
pub struct Lexicon {
    notation: Notation,
    names: Recent<ArcStr>,
    values: Vec<Option<Known>>,
    null: Arc<Value>,
    /// Processes that have names instead of numbers.
    named: Vec<Named>,
}

#[derive(Debug)]
struct Named {
    name: String,
    /// Whether at least one event has another type than `info`. All events of a nemesis have that type.
    is_client: bool,
}

/// The maximum length of a text whose value is cached, in bytes.
const KNOWN_BYTES: usize = 54;
/// The number of cached values. It is small enough for a processor's cache.
const KNOWN_VALUES: usize = 1 << 10;
/// The first of the temporary numbers for processes with names.
pub const NAMED: ProcessId = 1 << 62;

/// A cached value with its text. It fills one cache line of the processor.
#[derive(Clone, Debug)]
#[repr(align(64))]
struct Known {
    length: u8,
    text: [u8; KNOWN_BYTES],
    value: Arc<Value>,
}

impl Lexicon {
    pub fn new(notation: Notation) -> Lexicon {
        Lexicon {
            notation,
            names: Recent::default(),
            values: Vec::new(),
            null: Arc::new(Value::Null),
            named: Vec::new(),
        }
    }

    /// Returns whether a process had a name instead of a number.
    pub fn has_names(&self) -> bool {
        !self.named.is_empty()
    }

    /// Gives final numbers to the clients that have names, and returns one remark for each.
    pub fn number_clients(self, events: &mut Events) -> Vec<String> {
        if self.named.is_empty() {
            return Vec::new();
        }
        let number = |event: &Written| match event.process {
            Some(Process::Client(number)) if number < NAMED => Some(number),
            _ => None,
        };
        let free = events.iter().filter_map(number).max().map_or(0, |greatest| greatest + 1);
        let process = |(number, named): (ProcessId, &Named)| match named.is_client {
            true => Process::Client(number),
            false => Process::Nemesis,
        };
        let processes: Vec<Process> = (free..).zip(&self.named).map(process).collect();
        for event in events.iter_mut() {
            if let Some(Process::Client(id @ NAMED..)) = event.process {
                event.process = Some(processes[(id - NAMED) as usize]);
            }
        }
        let said = processes.iter().zip(&self.named).filter(|(_, named)| named.is_client);
        said.map(|(process, named)| format!("`{}` is process {process}", named.name)).collect()
    }

    /// Creates an event from its members.
    ///
    /// # Errors
    /// If a member is missing or invalid. The error names it.
    pub fn event(&mut self, line: u64, members: &Members<'_>) -> Result<Written, String> {
        let process = members.get(Member::Process).or(members.get(Member::Client));
        let process = process.map(|text| self.process(text)).transpose()?.flatten();
        let kind = self.kind(members.get(Member::Kind))?;
        if let Some(Process::Client(id @ NAMED..)) = process {
            self.named[(id - NAMED) as usize].is_client |= kind != EventType::Info;
        }
        let value = self.value(members.get(Member::Value))?;
        let f = match members.get(Member::F).map(|text| (text, self.function(text))) {
            Some((_, Some(function))) => function,
            // Events of Jepsen's nemesis may have no function.
            None if process == Some(Process::Nemesis) => ArcStr::new(),
            None if is_transaction(&value) => arcstr::literal!(TRANSACTION),
            None => return Err("a function (f) is missing".to_owned()),
            Some((text, None)) => return Err(format!("a function (f) is a word, and not {}", shown(text))),
        };
        let value = self.with_moves(value, members)?;
        let is_tagged = members.get(Member::Value).is_some_and(is_tuple);
        let key = members.get(Member::Key).map(|key| self.value(Some(key))).transpose()?.filter(|key| !key.is_null());
        let (value, is_tuple) = match key {
            None => (value, is_tagged),
            Some(key) => (Arc::new(json!([*key, *value])), true),
        };
        Ok(Written {
            line,
            index: whole("an index", self.notation, members.get(Member::Index))?,
            time: whole("a time", self.notation, members.get(Member::Time))?,
            process,
            kind,
            is_tuple,
            f,
            value,
            error: self.text(members.get(Member::Error))?,
            found: members.get(Member::Found).map(|found| self.value(Some(found))).transpose()?,
            node: self.text(members.get(Member::Node))?,
        })
    }

    /// Returns a value with the members that say how a consumer has moved: an `assign` that seeks becomes a map, and a
    /// rebalance becomes the first step.
    fn with_moves(&mut self, value: Arc<Value>, members: &Members<'_>) -> Result<Arc<Value>, String> {
        if members.get(Member::Seeks).is_some() && *self.value(members.get(Member::Seeks))? == true {
            return Ok(Arc::new(json!({"keys": *value, "from_beginning": true})));
        }
        let (Some(text), Some(steps)) = (members.get(Member::Rebalances), value.as_array()) else { return Ok(value) };
        let log = self.value(Some(text))?;
        let has_steps = steps.first().is_some_and(Value::is_array);
        let Some(rebalances) = log.as_array().filter(|_| has_steps) else { return Ok(value) };
        let keys = Vec::from_iter(rebalances.iter().filter_map(|rebalance| rebalance["keys"].as_array()).flatten());
        Ok(Arc::new([json!(["rebalanced", keys])].into_iter().chain(steps.iter().cloned()).collect()))
    }

    /// Returns the name of a function; `None` if the text is not a word.
    pub fn function(&mut self, text: &str) -> Option<ArcStr> {
        let word = self.notation.word(text)?;
        let usual = USUAL_FUNCTIONS.iter().find(|known| **known == *word);
        Some(usual.cloned().unwrap_or_else(|| self.names.share(&*word)))
    }

    /// Parses the type of an event.
    ///
    /// # Errors
    /// If the text is not one of the four types.
    pub fn kind(&self, text: Option<&str>) -> Result<EventType, String> {
        let text = text.ok_or("a type is missing")?;
        let known = |word: &str| {
            Some(match word {
                "invoke" => EventType::Invoke,
                "ok" => EventType::Ok,
                "fail" => EventType::Fail,
                "info" => EventType::Info,
                _ => return None,
            })
        };
        let word = self.notation.word(text);
        let kind = word.and_then(|word| known(&word).or_else(|| known(&word.to_ascii_lowercase())));
        kind.ok_or_else(|| format!("a type is invoke, ok, fail or info, and not {}", shown(text)))
    }

    fn process(&mut self, text: &str) -> Result<Option<Process>, String> {
        if let Ok(number @ ..NAMED) = text.parse() {
            return Ok(Some(Process::Client(number)));
        }
        match self.notation.value(text)? {
            Value::Null => Ok(None),
            Value::Number(number) if number.is_u64() => Ok(Some(self.client(&number.to_string()))),
            Value::String(name) if name.trim() == "nemesis" => Ok(Some(Process::Nemesis)),
            Value::String(name) => Ok(Some(self.client(name.trim()))),
            _ => Err(format!("a process is a number from 0 or a name, and not {}", shown(text))),
        }
    }

    /// Returns the client with this number or name. A number that is too large counts as a name.
    fn client(&mut self, name: &str) -> Process {
        if let Ok(number @ ..NAMED) = name.parse() {
            return Process::Client(number);
        }
        let position = self.named.iter().position(|named| named.name == name).unwrap_or_else(|| {
            self.named.push(Named { name: name.to_owned(), is_client: false });
            self.named.len() - 1
        });
        Process::Client(NAMED + position as u64)
    }

    /// Parses a value, or returns it from the cache.
    ///
    /// # Errors
    /// If the text is not a value.
    pub fn value(&mut self, text: Option<&str>) -> Result<Arc<Value>, String> {
        let Some(text) = text else { return Ok(Arc::clone(&self.null)) };
        if text.len() > KNOWN_BYTES {
            return self.notation.value(text).map(Arc::new);
        }
        if self.values.is_empty() {
            self.values.resize(KNOWN_VALUES, None);
        }
        let mut hasher = FxHasher::default();
        text.hash(&mut hasher);
        let slot = &mut self.values[hasher.finish() as usize % KNOWN_VALUES];
        if let Some(known) = slot.as_ref().filter(|known| known.text[..known.length.into()] == *text.as_bytes()) {
            return Ok(Arc::clone(&known.value));
        }
        let value = Arc::new(self.notation.value(text)?);
        let mut known = Known { length: text.len() as u8, text: [0; KNOWN_BYTES], value: Arc::clone(&value) };
        known.text[..text.len()].copy_from_slice(text.as_bytes());
        *slot = Some(known);
        Ok(value)
    }

    /// Returns the word in the text, or the value as JSON if it is not a word.
    ///
    /// # Errors
    /// If the text is not a value.
    pub fn text(&mut self, text: Option<&str>) -> Result<Option<ArcStr>, String> {
        let Some(text) = text else { return Ok(None) };
        if let Some(word) = self.notation.word(text) {
            return Ok(Some(self.names.share(&*word)));
        }
        let value = self.notation.value(text)?;
        Ok(Some(value).filter(|value| !value.is_null()).map(|value| ArcStr::from(value.to_string())))
    }
}

/// Parses a non-negative integer, which may be in quotes.
fn whole(what: &str, notation: Notation, text: Option<&str>) -> Result<Said, String> {
    let Some(text) = text else { return Ok(Said::NOT) };
    if let Ok(number) = text.parse() {
        return Ok(Said(number));
    }
    let number = match notation.value(text)? {
        Value::Null => return Ok(Said::NOT),
        Value::String(digits) => digits.trim().parse().ok(),
        value => value.as_u64(),
    };
    number.map(Said).ok_or_else(|| format!("{what} is a whole number from 0, and not {}", shown(text)))
}

/// Returns whether a value is explicitly marked as a key with a value.
fn is_tuple(text: &str) -> bool {
    let tag = text.strip_prefix('#').and_then(|tagged| tagged.split(['[', '(', ' ']).next());
    tag.is_some_and(|tag| tag.ends_with("tuple") || tag.ends_with("MapEntry"))
}

/// The function of a transaction for which the file names none.
const TRANSACTION: &str = "txn";

/// Frequent function names. They are static, so that the threads need not update a shared reference count.
static USUAL_FUNCTIONS: [ArcStr; 8] = [
    arcstr::literal!("read"),
    arcstr::literal!("write"),
    arcstr::literal!("cas"),
    arcstr::literal!(TRANSACTION),
    arcstr::literal!("append"),
    arcstr::literal!("add"),
    arcstr::literal!("enqueue"),
    arcstr::literal!("dequeue"),
];

/// Returns whether a value is a list of micro-operations: `[[f key value] …]`.
pub fn is_transaction(value: &Value) -> bool {
    const FUNCTIONS: [&str; 9] = ["r", "w", "read", "write", "append", "insert", "select", "exists", "delete"];
    let is_function = |word: &Value| word.as_str().is_some_and(|word| FUNCTIONS.contains(&word));
    let is_part =
        |part: &Value| part.as_array().is_some_and(|words| (2..=3).contains(&words.len()) && is_function(&words[0]));
    value.as_array().is_some_and(|parts| !parts.is_empty() && parts.iter().all(is_part))
}
