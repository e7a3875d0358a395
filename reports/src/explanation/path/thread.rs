//! Follows the ID that a failure names through the calls of a run.

use super::{
    Clue, PathStep,
    hit::{Link, faults_at},
    scene::Scene,
    traffic::Call,
};
use crate::text::at;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};
use whitewater_explain::timeline::CUT;
use whitewater_model::mask::masked;

const CALLS_MAX: usize = 7;
/// So many calls of a process after one with the ID are examined for faults, because a `COMMIT` has no ID.
const SEQUELS_MAX: usize = 2;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Thread {
    pub clue: Clue,
    pub steps: Vec<PathStep>,
    /// The faults that have hit one of its messages or a process that was working on it, or have lost it in a file.
    pub faults: Vec<u64>,
    #[serde(default)]
    pub retry: Option<Retry>,
    pub notes: Vec<String>,
}

/// The first request with the ID that was sent again after a fault, although its receiver has read the first try.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Retry {
    pub fault: u64,
    request: String,
    receiver: String,
    /// The sender and the time of the first try, and of the second.
    tries: [(String, u64); 2],
}

impl fmt::Display for Retry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Retry { request, receiver, tries: [(first, first_time), (second, second_time)], .. } = self;
        let by = if first == second { String::new() } else { format!("{second} did so ") };
        write!(
            f,
            "A retry: {first} sent `{request}` to {receiver} at {}, and {by}again at {}.",
            at(*first_time),
            at(*second_time)
        )
    }
}

/// How much a call adds to a story, from the most to the least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Worth {
    HitByFault,
    /// It repeats a request, after a fault or with another reply.
    Repeat,
    NewKind,
    KnownKind,
    /// A poll has got the same answer again.
    Same,
}

struct Candidate<'a> {
    call: &'a Call<'a>,
    worth: Worth,
    /// The number of calls between it and a fault, the beginning or the end.
    distance: usize,
    /// The same request from before a fault, and that fault.
    repeats: Option<(&'a Call<'a>, u64)>,
}

impl Thread {
    /// Returns `None` if no call has the clue.
    pub(super) fn follow(clue: &Clue, calls: &[Call], scene: &Scene) -> Option<Thread> {
        let links = links(clue, calls);
        let last = links.iter().rposition(|link| link.is_own)?;
        let mut hits = faults_at(&links, calls, scene);
        // The calls after the last one with the ID may already belong to other work.
        if hits.iter().any(|(_, link)| *link <= last) {
            hits.retain(|(_, link)| *link <= last);
        }
        let faults = hits.iter().map(|(fault, _)| *fault).collect();
        let hit = BTreeMap::from_iter(hits.into_iter().map(|(fault, link)| (link, fault)));
        let mut shown = candidates(&links, &hit, scene);
        let retry = shown.iter().find_map(|candidate| Retry::of(candidate, clue, scene));
        shown.sort_by_key(|candidate| (candidate.worth, candidate.distance));

        let mut notes = Vec::new();
        if shown.len() > CALLS_MAX {
            notes.push(format!("Further messages with `{}` are left out.", clue.text));
        }
        if calls.iter().flat_map(Call::messages).any(|message| message.text.ends_with(CUT)) {
            notes.push("Of long messages, only the beginnings were examined.".to_owned());
        }
        if clue.is_ambiguous() {
            notes.push(format!("Messages with {} alone are left out. A longer ID is followed in all.", clue.text));
        }
        let mut steps = Vec::new();
        for Candidate { call, repeats, .. } in shown.iter().take(CALLS_MAX) {
            steps.extend(call.steps(scene, Some(clue), repeats.is_some()));
        }
        Some(Thread { clue: clue.clone(), steps, faults, retry, notes })
    }
}

impl Retry {
    fn of(second: &Candidate, clue: &Clue, scene: &Scene) -> Option<Retry> {
        let (first, fault) = second.repeats.filter(|(first, _)| first.request.read_at.is_some())?;
        let name = |call: &Call, end: usize| scene.label_at(call.ends(scene)[end], call.request.time).to_string();
        Some(Retry {
            fault,
            request: first.request_text(Some(clue)),
            receiver: name(first, 1),
            tries: [first, second.call].map(|call| (name(call, 0), call.request.time)),
        })
    }
}

/// Returns the calls with the ID, and those that follow one of them in its process until another ID comes.
fn links<'a>(clue: &Clue, calls: &'a [Call<'a>]) -> Vec<Link<'a>> {
    let mut links = Vec::<Link>::new();
    // The last link of each process that is working on the ID, and the number of its sequels.
    let mut working = BTreeMap::<u32, (usize, usize)>::new();
    for (position, call) in calls.iter().enumerate() {
        let earlier = working.remove(&call.process());
        if let Some((link, _)) = earlier {
            links[link].next = Some(call.request.time);
        }
        let has_other = || call.messages().any(|message| clue.has_sibling_in(&message.text));
        let sequels = match earlier {
            _ if call.messages().any(|message| clue.is_named_in(&message.text)) => 0,
            Some((_, sequels)) if sequels < SEQUELS_MAX && call.is_readable() && !has_other() => sequels + 1,
            _ => continue,
        };
        working.insert(call.process(), (links.len(), sequels));
        links.push(Link { position, call, is_own: sequels == 0, next: None });
    }
    links
}

/// Returns the calls that could be shown, in their order. `hit` has the faults by the positions of their links.
fn candidates<'a>(links: &[Link<'a>], hit: &BTreeMap<usize, u64>, scene: &Scene) -> Vec<Candidate<'a>> {
    let reply = |call: &'a Call| call.reply.map(|reply| &reply.text);
    let mut candidates = Vec::new();
    let mut requests = BTreeMap::new();
    let mut kinds = BTreeSet::new();
    let mut own = None;
    for (index, &Link { call, is_own, .. }) in links.iter().enumerate() {
        if is_own {
            own = Some(call);
        } else if !hit.contains_key(&index) && !own.is_some_and(|own| call.comes_back_to(own)) {
            continue;
        }
        let is_new_kind = kinds.insert(masked(&call.request.text));
        let before = requests.insert((call.request.hash, call.ends(scene)[1]), index);
        let repeats = match before {
            Some(before) if is_own && !call.is_routine => {
                hit.range(before..index).next().map(|(_, fault)| (links[before].call, *fault))
            }
            _ => None,
        };
        let worth = match before {
            _ if hit.contains_key(&index) => Worth::HitByFault,
            Some(before) if repeats.is_some() || reply(links[before].call) != reply(call) => Worth::Repeat,
            Some(_) => Worth::Same,
            None if is_new_kind => Worth::NewKind,
            None => Worth::KnownKind,
        };
        let to_ends = 2 * index.min(links.len() - index);
        let distance = hit.keys().map(|other| other.abs_diff(index)).fold(to_ends, usize::min);
        candidates.push(Candidate { call, worth, distance, repeats });
    }
    candidates
}
