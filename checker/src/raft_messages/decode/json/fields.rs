//! Finds the fields of the paper in a JSON object, whatever their spelling and their depth.

use super::super::NUMBER_MAX;
use rustc_hash::FxHashMap;
use serde::de::{Deserializer as _, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::{borrow::Cow, collections::BTreeMap, fmt};

const DEPTH_MAX: usize = 4;
/// The number of spellings whose meaning is remembered.
const SPELLINGS_MAX: usize = 1000;
/// A power of ten, so that a reader sees both parts of a pair: 7002 is term 7 of node 2.
const NODES_PER_TERM: i64 = 1000;

macro_rules! fields {
    ($($field:ident $name:literal $others:literal,)*) => {
        #[derive(Clone, Copy, PartialEq)]
        pub(super) enum Field { $($field),* }
        /// The names in the format, each of which a user may map to another one.
        pub const FIELDS: &[&str] = &[$($name),*];
        const USUAL: &[(Field, &str, &str)] = &[$((Field::$field, $name, $others)),*];
    };
}

fields! {
    Time "t" "",
    From "src" "from",
    To "dest" "to",
    Type "type" "",
    Id "msg_id" "",
    ReplyTo "in_reply_to" "",
    Term "term" "currentterm",
    PreVote "pre_vote" "isprevote",
    LastIndex "last_log_index" "lastlogidx",
    LastTerm "last_log_term" "",
    Granted "vote_granted" "granted",
    PrevIndex "prev_log_index" "prevlogidx previndex",
    PrevTerm "prev_log_term" "prevterm",
    Entries "entries" "",
    Commit "leader_commit" "leadercommitindex leadercommitidx commitindex commitidx commit",
    Success "success" "",
    Matched "match_index" "",
    Rejected "rejected_index" "",
    Hint "reject_hint" "",
    Heartbeat "heartbeat" "",
    Error "error" "err reason",
    SnapshotIndex "last_included_index" "",
    SnapshotTerm "last_included_term" "",
    Content "op" "operation command cmd data payload",
    Voters "voters" "",
    OldVoters "old_voters" "",
    AddVoter "add_voter" "",
    AddLearner "add_learner" "",
    RemoveNode "remove_node" "",
    Joint "joint" "",
    Members "members" "config configuration peers servers",
    Gap "gap" "",
    LostData "lost_data" "",
    Ignored "ignored" "id",
}

/// Returns `prevlogindex` for `prevLogIndex` and for `prev-log-index`.
pub(super) fn plain(name: &str) -> String {
    name.chars().filter(|letter| !"_-".contains(*letter)).flat_map(char::to_lowercase).collect()
}

pub(super) struct Names {
    /// By the plain name, which may begin with that of the object around it: `prev.index`.
    meanings: FxHashMap<String, Vec<Field>>,
    has_paths: bool,
    spellings: FxHashMap<String, Vec<Field>>,
}

pub(super) struct Fields<'a> {
    known: [Option<&'a str>; FIELDS.len()],
    pub others: Vec<(Cow<'a, str>, &'a str)>,
}

impl<'a> Fields<'a> {
    /// Returns the JSON text of a field, unless it is null.
    pub fn raw(&self, field: Field) -> Option<&'a str> {
        self.known[field as usize].filter(|text| *text != "null")
    }

    pub fn has(&self, field: Field) -> bool {
        self.known[field as usize].is_some()
    }

    pub fn text(&self, field: Field) -> Option<&'a str> {
        self.raw(field).map(|text| text.trim_matches('"'))
    }

    pub fn number(&self, field: Field) -> Option<i64> {
        let unusual = || self.text(field).and_then(|text| text.strip_suffix(".0").unwrap_or(text).parse().ok());
        self.raw(field)?.parse().ok().or_else(unusual).filter(|number| (-1..NUMBER_MAX).contains(number))
    }

    /// Reads a term. openraft may have several leaders in one, and orders them by the pair of term and node. Each such pair
    /// is a term in the sense of the paper.
    pub fn term(&self, field: Field) -> Option<i64> {
        let Some(pair) = self.raw(field).filter(|text| text.starts_with('[')) else { return self.number(field) };
        match serde_json::from_str::<[i64; 2]>(pair).ok()? {
            [0, _] => Some(0),
            [term, node] => {
                let fits = (1..NUMBER_MAX / NODES_PER_TERM).contains(&term) && (0..NODES_PER_TERM).contains(&node);
                fits.then(|| term * NODES_PER_TERM + node)
            }
        }
    }

    pub fn truth(&self, field: Field) -> Option<bool> {
        self.text(field)?.parse().ok().or_else(|| self.number(field).map(|number| number > 0))
    }
}

impl Names {
    pub fn new(renamed: &BTreeMap<String, Vec<String>>) -> Names {
        let mut meanings = FxHashMap::<_, Vec<_>>::default();
        for (field, name, _) in USUAL {
            renamed
                .get(*name)
                .into_iter()
                .flatten()
                .for_each(|own| meanings.entry(plain(own)).or_default().push(*field));
        }
        for (field, name, others) in USUAL {
            others
                .split_whitespace()
                .chain([*name])
                .for_each(|name| _ = meanings.entry(plain(name)).or_insert(vec![*field]));
        }
        Names {
            has_paths: renamed.values().flatten().any(|name| name.contains('.')),
            meanings,
            spellings: FxHashMap::default(),
        }
    }

    /// Reads an object, and if `is_deep` also those in it. An outer field hides an inner one.
    pub fn read<'a>(&mut self, text: &'a str, is_deep: bool) -> serde_json::Result<Fields<'a>> {
        let mut fields = Fields { known: [None; FIELDS.len()], others: Vec::new() };
        self.read_into(&mut fields, ("", text), if is_deep { DEPTH_MAX } else { usize::from(self.has_paths) })
            .map(|()| fields)
    }

    fn read_into<'a>(
        &mut self,
        fields: &mut Fields<'a>,
        (parent, text): (&str, &'a str),
        depth: usize,
    ) -> serde_json::Result<()> {
        let (mut parser, mut inner) = (serde_json::Deserializer::from_str(text), Vec::new());
        parser.deserialize_map(Each(|name: Cow<'a, str>, value: &'a str| {
            let by_path = self.has_paths.then(|| self.meanings.get(&plain(&format!("{parent}.{name}")))).flatten();
            let meant = match by_path.or_else(|| self.spellings.get(&*name)) {
                Some(meant) => meant,
                None => {
                    if self.spellings.len() > SPELLINGS_MAX {
                        self.spellings.clear();
                    }
                    self.spellings
                        .entry(name.to_string())
                        .or_insert(self.meanings.get(&plain(&name)).cloned().unwrap_or_default())
                }
            };
            meant.iter().for_each(|field| _ = fields.known[*field as usize].get_or_insert(value));
            if value.starts_with('{') && depth > 0 && meant.iter().all(|field| *field == Field::Content) {
                inner.push((name, value));
            } else if meant.is_empty() {
                fields.others.push((name, value));
            }
        }))?;
        parser.end()?;
        inner.into_iter().try_for_each(|(name, value)| {
            self.read_into(fields, (&name, value), depth - 1)?;
            // The name of an object may be the type of the message.
            fields.others.push((name, "{}"));
            Ok(())
        })
    }
}

/// Calls a function with the name and the text of each field.
struct Each<F>(F);

impl<'a, F: FnMut(Cow<'a, str>, &'a str)> Visitor<'a> for Each<F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(mut self, mut object: A) -> Result<(), A::Error> {
        #[derive(serde::Deserialize)]
        struct Name<'a>(#[serde(borrow)] Cow<'a, str>);
        while let Some((Name(name), value)) = object.next_entry::<_, &RawValue>()? {
            self.0(name, value.get());
        }
        Ok(())
    }
}
