//! Messages in JSON. They are recognised by their fields, because the names of their types differ more.

mod fields;

pub use fields::FIELDS;

use super::hash;
use crate::raft_messages::{
    Body, Edit, Form, LogEntry, MemberChange, Message, Node, Nodes, Position, RaftMessages, Voters,
};
use fields::{Field, Fields, Names, plain};
use serde_json::{Value, value::RawValue};
use std::{
    collections::{BTreeMap, BTreeSet},
    panic::{RefUnwindSafe, UnwindSafe},
};

/// Parts of the names of fields that differ between the vote requests of one Raft.
const HARMLESS: [&str; 11] =
    ["candidate", "sender", "node", "leader", "time", "seq", "requestid", "reqid", "rpcid", "transfer", "force"];

type FindHost = Box<dyn Fn(&str) -> Option<Node> + Send + Sync + UnwindSafe + RefUnwindSafe>;

pub struct JsonReader {
    names: Names,
    find_host: FindHost,
    /// Whether an unknown name is that of one more founder.
    pub learns_nodes: bool,
    /// The type and the unknown fields of the first request for a vote.
    first_request: Option<BTreeSet<(String, String)>>,
    /// The last list of entries that was read, and its text. A leader sends the same one to each follower.
    entries: Vec<LogEntry>,
    entries_text: String,
}

impl JsonReader {
    /// `renamed` has further names for some of [`FIELDS`].
    pub fn new(renamed: &BTreeMap<String, Vec<String>>) -> JsonReader {
        let (first_request, entries, entries_text) = Default::default();
        JsonReader {
            names: Names::new(renamed),
            find_host: Box::new(|_| None),
            learns_nodes: false,
            first_request,
            entries,
            entries_text,
        }
    }

    /// Also accepts the hosts for which `find` returns a node, wherever a message names one.
    pub fn with_hosts(
        self,
        find: impl Fn(&str) -> Option<Node> + Send + Sync + UnwindSafe + RefUnwindSafe + 'static,
    ) -> JsonReader {
        JsonReader { find_host: Box::new(find), ..self }
    }

    /// Takes the body of any message between two nodes.
    pub fn read_body(&mut self, body: &str, ends: [Node; 2], time: u64, checker: &mut RaftMessages) {
        if let Ok(fields) = self.names.read(body, true) {
            self.add(&fields, ends, time, checker);
        }
    }

    /// Takes a line that names its sender and its receiver. `time` turns its field `t` into the time of the message.
    pub fn read_line(&mut self, line: &str, time: impl FnOnce(Option<u64>) -> u64, checker: &mut RaftMessages) {
        let read = || {
            let fields = self.names.read(line, true).map_err(|error| error.to_string())?;
            if let Some(reason) = fields.text(Field::Gap) {
                return Err(reason.to_owned());
            }
            if let Some(name) = fields.text(Field::LostData).filter(|_| !fields.has(Field::From)) {
                let node = self.node(name, checker)?;
                checker.note_data_loss(node, 0);
                return Ok(());
            }
            let mut node =
                |field, name| self.node(fields.text(field).ok_or_else(|| format!("it lacks `{name}`"))?, checker);
            let ends = [node(Field::From, "src")?, node(Field::To, "dest")?];
            self.add(&fields, ends, time(fields.text(Field::Time).and_then(|time| time.parse().ok())), checker);
            Ok(())
        };
        if !line.trim_ascii().is_empty()
            && let Err(why) = read()
        {
            checker.note_gap(format!(
                "a line is no message ({why}): {}",
                String::from_iter(line.trim().chars().take(100))
            ));
        }
    }

    fn node(&self, name: &str, checker: &mut RaftMessages) -> Result<Node, String> {
        let nodes = &mut checker.cluster.nodes;
        // A number stands for the node with that number, and one record may have both spellings.
        let is_same = |known: &String| {
            known == name || known.strip_prefix('n') == Some(name) || name.strip_prefix('n') == Some(known)
        };
        let named = nodes.iter().position(is_same);
        match named.or_else(|| (self.find_host)(name)) {
            None if self.learns_nodes && nodes.len() < Nodes::BITS as usize => {
                nodes.push(name.to_owned());
                Ok(nodes.len() - 1)
            }
            found => found.ok_or_else(|| format!("{name} is no node")),
        }
    }

    fn add(&mut self, fields: &Fields<'_>, [from, to]: [Node; 2], time: u64, checker: &mut RaftMessages) {
        use Field::*;
        checker.peers[from].has_sent = true;
        let position = |term, index| Some(Position { term: fields.term(term)?, index: fields.number(index)? });
        let (term, is_answer) = (fields.term(Term), fields.raw(ReplyTo).is_some_and(|id| id != "0"));
        if term.is_none() && fields.raw(Term).is_some_and(|text| text.starts_with('[')) && !is_answer {
            return checker.note_gap("a `term` is no pair of a term and a node's number below 1000".to_owned());
        }
        let last = position(LastTerm, LastIndex);
        let prev = position(PrevTerm, PrevIndex)
            .or_else(|| fields.has(Entries).then(|| start(fields, PrevTerm, PrevIndex)).flatten());
        let kinds = [prev.is_some() && fields.has(Entries), fields.has(Granted), fields.has(Success)];
        let body = match (fields.truth(Granted), fields.truth(Success), prev) {
            // The request of an answer has its term.
            _ if term.is_none() && !is_answer => Body::Other,
            _ if let Some(form) = heartbeat(fields) => {
                let envelope = Message { time, from, to, term: term.unwrap_or(0), id: None, body: Body::Other };
                if self.learns_nodes && form != Form::HeartbeatAnswer {
                    checker.cluster.founders |= 1 << from | 1 << to;
                }
                return checker.add_form(envelope, form);
            }
            _ if kinds.iter().filter(|is_kind| **is_kind).count() > 1 => {
                checker.confusion.get_or_insert("a message has the fields of several types".to_owned());
                return;
            }
            (Some(_), ..) if is_pre_vote(fields) => return,
            (Some(is_granted), ..) => Body::Vote { is_granted },
            (_, Some(true), _) => Body::Accepted { matched: fields.number(Matched) },
            (_, Some(false), _) if fields.text(Error).is_some_and(|it| !it.is_empty()) => return,
            (_, Some(false), _) => Body::Refused { last: fields.number(Hint) },
            _ if is_answer => Body::Other,
            (.., Some(prev)) if fields.has(Entries) || fields.has(Commit) => {
                let unknown = fields.others.iter().find(|(_, value)| !fields.has(Entries) && value.starts_with('['));
                if !self.read_entries(fields.raw(Entries).unwrap_or("[]"), checker) || unknown.is_some() {
                    checker.note_gap("the list `entries` of an append was not recognised".to_owned());
                }
                Body::Append { prev, count: self.entries.len() as i64, commit: fields.number(Commit) }
            }
            _ if let Some(last) = position(SnapshotTerm, SnapshotIndex) => Body::Snapshot { last },
            _ if fields.has(Entries) => {
                return checker.note_gap("an append lacks `prev_log_index` or `prev_log_term`".to_owned());
            }
            _ if is_pre_vote(fields) => Body::PreVote,
            _ if let Some(last) = last.or_else(|| start(fields, LastTerm, LastIndex)) => {
                self.compare_requests(fields, checker);
                Body::VoteRequest { last }
            }
            _ => Body::Other,
        };
        if body == Body::Other && self.has_messages(fields) {
            checker.note_gap("a message has a list of other messages, which is not unpacked".to_owned());
        }
        let is_request =
            matches!(body, Body::PreVote | Body::VoteRequest { .. } | Body::Append { .. } | Body::Snapshot { .. });
        if self.learns_nodes && is_request {
            checker.cluster.founders |= 1 << from | 1 << to;
        }
        let id = fields.text(if is_request { Id } else { ReplyTo }).map(|id| id.parse().unwrap_or_else(|_| hash(id)));
        if fields.text(Type) == Some("error") {
            return;
        }
        let message = Message { time, from, to, term: term.unwrap_or(0), id, body };
        match body {
            Body::Append { prev, commit, .. } => {
                checker.add_form(message, Form::Append { prev, entries: &self.entries, commit });
            }
            Body::Snapshot { last } => {
                let voters = self.voters(fields, checker);
                checker.add_form(message, Form::Snapshot { last, voters });
            }
            Body::Refused { last: hint } if let Some(rejected) = fields.number(Rejected) => {
                checker.add_form(message, Form::Refusal { rejected, hint });
            }
            _ => checker.add(message, &[]),
        }
    }

    /// Returns whether an unknown field, or the content, is a list with a message of Raft.
    fn has_messages(&mut self, fields: &Fields<'_>) -> bool {
        use Field::*;
        let values = fields.others.iter().map(|(_, value)| *value).chain(fields.raw(Content));
        let lists = values.filter(|value| value.starts_with('[') && value.contains('{'));
        let mut items = lists.flat_map(|list| serde_json::from_str::<Vec<&RawValue>>(list).unwrap_or_default());
        items.any(|item| {
            let is_raft =
                |it: Fields<'_>| it.has(Term) && [Granted, Success, LastIndex, PrevIndex].iter().any(|f| it.has(*f));
            self.names.read(item.get(), true).is_ok_and(is_raft)
        })
    }

    /// Returns whether the text is a list.
    fn read_entries(&mut self, text: &str, checker: &mut RaftMessages) -> bool {
        if text == self.entries_text {
            return true;
        }
        self.entries.clear();
        self.entries_text.clear();
        let Ok(list) = serde_json::from_str::<Vec<&RawValue>>(text) else { return false };
        for entry in list {
            let entry = self.entry(entry.get(), checker);
            self.entries.push(entry);
        }
        self.entries_text.push_str(text);
        true
    }

    fn entry(&mut self, text: &str, checker: &mut RaftMessages) -> LogEntry {
        let Ok(fields) = self.names.read(text, false) else { return LogEntry::default() };
        LogEntry {
            term: fields.term(Field::Term),
            content: fields.raw(Field::Content).and_then(|it| it.parse().ok()).as_ref().map(content),
            change: self.change(&fields, checker),
        }
    }

    fn change(&self, entry: &Fields<'_>, checker: &mut RaftMessages) -> Option<MemberChange> {
        let has = |field| entry.raw(field).is_some();
        if has(Field::Voters) {
            Some(self.voters(entry, checker).map_or(MemberChange::Unknown, MemberChange::To))
        } else if entry.text(Field::Joint) == Some("leave") {
            Some(MemberChange::LeaveJoint)
        } else if has(Field::AddVoter) || has(Field::AddLearner) || has(Field::RemoveNode) {
            Some(self.edit(entry, checker).map_or(MemberChange::Unknown, MemberChange::Edit))
        } else {
            let is_named = entry.text(Field::Type).is_some_and(|kind| plain(kind).contains("conf"));
            (is_named || has(Field::Members)).then_some(MemberChange::Unknown)
        }
    }

    fn voters(&self, fields: &Fields<'_>, checker: &mut RaftMessages) -> Option<Voters> {
        fields.raw(Field::Voters).filter(|list| list.starts_with('['))?;
        let new = self.nodes(fields, Field::Voters, checker).filter(|new| *new != 0)?;
        Some(Voters { new, old: self.nodes(fields, Field::OldVoters, checker)? })
    }

    fn edit(&self, entry: &Fields<'_>, checker: &mut RaftMessages) -> Option<Edit> {
        Some(Edit {
            voters: self.nodes(entry, Field::AddVoter, checker)?,
            learners: self.nodes(entry, Field::AddLearner, checker)?,
            removed: self.nodes(entry, Field::RemoveNode, checker)?,
            enters_joint: entry.text(Field::Joint) == Some("enter"),
        })
    }

    /// Reads a field with the name of a node, or with a list of names. Returns `None` if one is unknown.
    fn nodes(&self, fields: &Fields<'_>, field: Field, checker: &mut RaftMessages) -> Option<Nodes> {
        let names = match fields.raw(field) {
            None => Vec::new(),
            Some(list) if list.starts_with('[') => serde_json::from_str::<Vec<&RawValue>>(list).ok()?,
            Some(name) => vec![serde_json::from_str(name).ok()?],
        };
        names.iter().try_fold(0, |all, name| Some(all | 1 << self.node(name.get().trim_matches('"'), checker).ok()?))
    }

    /// An unknown field that differs between two requests may mark a pre-vote, or another group with terms of its own.
    fn compare_requests(&mut self, fields: &Fields<'_>, checker: &mut RaftMessages) {
        let is_node = |value: &str| {
            let name = value.trim_matches('"');
            checker.cluster.nodes.iter().any(|node| node == name) || (self.find_host)(name).is_some()
        };
        let others = fields
            .others
            .iter()
            .filter(|(name, value)| !is_node(value) && !HARMLESS.iter().any(|it| plain(name).contains(it)));
        let all =
            others.map(|(name, value)| (&**name, *value)).chain(fields.raw(Field::Type).map(|kind| ("type", kind)));
        let all = BTreeSet::from_iter(all.map(|(name, value)| (name.to_owned(), value.to_owned())));
        if let Some((name, _)) = self.first_request.get_or_insert_with(|| all.clone()).symmetric_difference(&all).next()
        {
            checker.confusion.get_or_insert(format!(
                "requests for votes differ in `{name}`, which may mark pre-votes or several groups; [raft.names] can map it to `pre_vote` or `ignored`"
            ));
        }
    }
}

/// Other protocols have heartbeats too, and all their nodes send them. So the `type` does not suffice.
fn heartbeat(fields: &Fields<'_>) -> Option<Form<'static>> {
    match fields.text(Field::Heartbeat)? {
        "request" => Some(Form::Heartbeat { commit: fields.number(Field::Commit) }),
        "answer" => Some(Form::HeartbeatAnswer),
        _ => None,
    }
}

/// Returns the position before an empty log, for a message that has null as its term.
fn start(fields: &Fields<'_>, term: Field, index: Field) -> Option<Position> {
    let index = fields.number(index).filter(|index| *index <= 0)?;
    fields.has(term).then_some(Position { term: 0, index })
}

fn is_pre_vote(fields: &Fields<'_>) -> bool {
    let objects = fields.others.iter().filter(|(_, value)| *value == "{}").map(|(name, _)| &**name);
    let is_named = |name: &str| plain(name).contains("prevote") || plain(name).starts_with("pre");
    fields.truth(Field::PreVote) == Some(true) || fields.text(Field::Type).into_iter().chain(objects).any(is_named)
}

/// Returns a hash that is the same after a node has stored and encoded the value again.
fn content(value: &Value) -> u64 {
    match value {
        Value::Object(fields) => {
            fields.iter().filter(|(_, it)| !it.is_null()).fold(0, |all, (name, it)| all ^ hash((name, content(it))))
        }
        Value::Array(items) => items.iter().fold(1, |all, item| hash((all, content(item)))),
        Value::Number(number) => hash(number.as_f64().map(f64::to_bits)),
        other => hash(other),
    }
}
