//! Follows the members through each log.
//!
//! A change names one member by its ID, and a node gets a new ID each time that it joins. etcd logs a change before it
//! validates it, and then ignores one that is repeated or late. So only the log up to a change says what it does.

use crate::{
    protobuf,
    raft_messages::{Index, MemberChange, Node, Nodes, Position, Voters},
};
use serde::Deserialize;
use std::{collections::BTreeMap, sync::Arc};

/// The types of entries.
const NORMAL: u64 = 0;
const SINGLE_CHANGE: u64 = 1;

/// The fields of a change, and its types.
const TYPE: u64 = 2;
const ID: u64 = 3;
const CONTEXT: u64 = 4;
const ADD_VOTER: u64 = 0;
const REMOVE: u64 = 1;
const ADD_LEARNER: u64 = 3;

/// The members after an entry; `None` if they are not known.
pub(super) type Known = Option<Arc<Configuration>>;

#[derive(Default)]
pub(super) struct Members {
    /// The first ID under which each node has sent or got a message.
    first_ids: BTreeMap<Node, u64>,
    /// Runs of entries with the same term and members, by their first entries.
    runs: BTreeMap<Position, Run>,
}

struct Run {
    last: Index,
    members: Arc<Configuration>,
}

#[derive(Clone, Default)]
pub(super) struct Configuration {
    /// It may have a learner that etcd has refused. No one promotes that.
    members: Vec<Member>,
    /// These IDs can never return.
    removed: Vec<u64>,
}

#[derive(Clone, Copy)]
struct Member {
    /// `None` for a founder whose entry was not sent.
    id: Option<u64>,
    node: Node,
    is_voter: bool,
}

/// The JSON text in a change that adds or promotes a member.
#[derive(Deserialize)]
struct Context {
    #[serde(rename = "peerURLs")]
    urls: Option<Vec<String>>,
    #[serde(default, rename = "isPromote")]
    is_promotion: bool,
}

impl Configuration {
    fn voters(&self) -> Voters {
        Voters::of(self.members.iter().filter(|member| member.is_voter).fold(0, |all, member| all | 1 << member.node))
    }
}

impl Members {
    pub fn note_id(&mut self, node: Node, id: u64) {
        self.first_ids.entry(node).or_insert(id);
    }

    pub fn at(&self, position: Position, founders: Nodes) -> Known {
        let run = self.runs.range(..=position).next_back();
        match run.filter(|(first, run)| first.term == position.term && position.index <= run.last) {
            Some((_, run)) => Some(Arc::clone(&run.members)),
            None if position.index == 0 => Some(Arc::default()),
            // Term 1 has no leader, and an entry for each founder.
            None if position == Position { term: 1, index: founders.count_ones().into() } => {
                let nodes = (0..Nodes::BITS as Node).filter(|node| founders >> node & 1 == 1);
                let members = nodes.map(|node| Member { id: None, node, is_voter: true }).collect();
                Some(Arc::new(Configuration { members, removed: Vec::new() }))
            }
            None => None,
        }
    }

    pub fn voters_at(&self, position: Position, founders: Nodes) -> Option<Voters> {
        self.at(position, founders).map(|members| members.voters())
    }

    pub fn note_entry(&mut self, position: Position, members: &Known) {
        let Some(members) = members else { return };
        match self.runs.range_mut(..=position).next_back().filter(|(first, _)| first.term == position.term) {
            Some((_, run)) if position.index <= run.last => {}
            Some((_, run)) if position.index == run.last + 1 && Arc::ptr_eq(&run.members, members) => run.last += 1,
            _ => _ = self.runs.insert(position, Run { last: position.index, members: Arc::clone(members) }),
        }
    }

    /// Applies an entry of this type to the members before it. Returns the change, if it is one.
    pub fn apply(
        &self,
        members: &mut Known,
        kind: u64,
        data: &[u8],
        find: &dyn Fn(&str) -> Option<Node>,
    ) -> Option<MemberChange> {
        if kind == NORMAL {
            return None;
        }
        let before = members.take().filter(|_| kind == SINGLE_CHANGE);
        *members = before.and_then(|before| self.changed(Arc::unwrap_or_clone(before), data, find)).map(Arc::new);
        Some(members.as_ref().map_or(MemberChange::Unknown, |members| MemberChange::To(members.voters())))
    }

    fn changed(
        &self,
        mut all: Configuration,
        data: &[u8],
        find: &dyn Fn(&str) -> Option<Node>,
    ) -> Option<Configuration> {
        let change = protobuf::Message::parse(data)?;
        let (kind, id) = (change.number(TYPE), change.number(ID));
        if all.removed.contains(&id) {
            return Some(all);
        }
        for member in &mut all.members {
            member.id = member.id.or(self.first_ids.get(&member.node).copied());
        }
        let known = all.members.iter().position(|member| member.id == Some(id));
        if kind == REMOVE {
            match known {
                Some(place) => all.removed.extend(all.members.remove(place).id),
                None if all.members.iter().any(|member| member.id.is_none()) => return None,
                None => {}
            }
            return Some(all);
        }
        let context: Context = serde_json::from_slice(change.bytes(CONTEXT)).ok()?;
        if context.is_promotion {
            known.inspect(|place| all.members[*place].is_voter = true);
            return Some(all);
        }
        let node = find(context.urls?.first()?)?;
        let namesake = all.members.iter().filter(|member| member.node == node).max_by_key(|member| member.is_voter);
        match (kind, known, namesake.map(|member| member.is_voter)) {
            (_, Some(place), _) if all.members[place].node == node => {}
            (ADD_LEARNER, None, _) | (ADD_VOTER, None, None) => {
                all.members.push(Member { id: Some(id), node, is_voter: kind == ADD_VOTER });
            }
            // etcd refuses a second member with the same URL.
            (ADD_VOTER, None, Some(true)) => {}
            _ => return None,
        }
        Some(all)
    }
}
