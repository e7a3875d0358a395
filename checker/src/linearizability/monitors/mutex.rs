//! Decides histories of locks with an owner, in O(n log n).
//!
//! **Supported histories.** All.
//!
//! **Unknown outcomes.** A process does nothing more after an operation of unknown outcome. If such an acquisition took
//! effect, the lock is never released, and no later acquisition can succeed. So the acquisition is last in any order
//! that contains it, and is left out. A release of unknown outcome can always be placed at the very end, so it is
//! treated as one that took effect and never returned.
//!
//! **Method.** A process performs its operations one after the other, so each release belongs to the preceding
//! acquisition of the same process, and directly follows it in any order. Two acquisitions in a row, or a release
//! without an acquisition, are a contradiction. These pairs are the *sections* to be ordered. Section `A` must come
//! before `B` exactly if the first return in `A` comes before the last call in `B`: `f(A) < s(B)`. A section that was
//! never released must be last, so `s = ∞`, and two such sections are a contradiction. Every other section is a forward
//! zone `(f, s)`, because the release was called after the acquisition returned. So two sections that overlap
//! contradict each other, and if none overlap, the order by `f` is valid (Gibbons and Korach, as in
//! [`super::unique_values`]).

use super::Answer;
use crate::objects::{Entry, Mutex, MutexOp, NEVER};
use rustc_hash::FxHashMap;

/// An acquisition with its release, if there is one.
#[derive(Clone, Copy)]
struct Section {
    acquire: u32,
    release: Option<u32>,
    /// The return of the acquisition.
    from: u64,
    /// The call of the release, or [`NEVER`].
    to: u64,
}

impl Section {
    fn members(self) -> impl Iterator<Item = u32> {
        [self.acquire].into_iter().chain(self.release)
    }
}

/// Decides the history. Never leaves it to the search.
pub fn decide(_: &Mutex, entries: &[Entry<MutexOp>]) -> Option<Answer> {
    Some(match sections(entries) {
        Ok(mut sections) => {
            crate::sort::by_number(&mut sections, |section| section.from);
            match sections.windows(2).find(|pair| pair[1].from < pair[0].to) {
                Some(pair) => accuse(pair.iter().flat_map(|section| section.members())),
                None => Answer::Order(sections.into_iter().flat_map(Section::members).collect()),
            }
        }
        Err(suspects) => accuse(suspects.into_iter()),
    })
}

fn accuse(ids: impl Iterator<Item = u32>) -> Answer {
    Answer::nothing(ids.map(|id| id as usize))
}

/// Returns the sections in order of invocation, or operations of one process that contradict each other.
fn sections(entries: &[Entry<MutexOp>]) -> Result<Vec<Section>, Vec<u32>> {
    let mut sections: Vec<Section> = Vec::new();
    // The index of each process's last section.
    let mut last: FxHashMap<u64, usize> = FxHashMap::default();
    for (id, entry) in (0..).zip(entries) {
        match entry.op {
            MutexOp::Acquire(_) if !entry.required => {}
            MutexOp::Acquire(owner) => {
                if let Some(before) = last.insert(owner, sections.len()).map(|at| sections[at])
                    && before.release.is_none()
                {
                    return Err(vec![before.acquire, id]);
                }
                sections.push(Section { acquire: id, release: None, from: entry.ret, to: NEVER });
            }
            MutexOp::Release(owner) => match last.get(&owner).map(|&at| &mut sections[at]) {
                Some(section) if section.release.is_none() => (section.release, section.to) = (Some(id), entry.call),
                // There is nothing to release, so this release of unknown outcome did not take effect.
                _ if !entry.required => {}
                Some(section) => return Err(section.members().chain([id]).collect()),
                None => return Err(vec![id]),
            },
        }
    }
    Ok(sections)
}
