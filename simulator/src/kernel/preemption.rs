//! Pauses threads between their system calls, as a scheduler may. That shows races between threads, and between processes that
//! share memory.
//!
//! Each place first gets a breakpoint that tells whether it runs at all. After that, each system call earns credit, and each
//! pause spends some. While there is credit, random places that have run are *armed*: they get a breakpoint again, and the
//! next thread there pauses. So a rare place gets as many pauses as a hot one, and a pause costs a single trap.
//!
//! A preemption has random numbers of its own. So a run with a limit on the pauses is the same until it reaches that limit.

use super::{Kernel, breakpoint::OwnFile, spin_lock::Hints, turn::Entry};
use crate::{
    CodePlace, cpu,
    fingerprint::mix,
    guest::{Places, PreemptionPlan, PreemptionTotals},
    linux::Tid,
};
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};
use rustc_hash::FxHashSet;
use std::{collections::BTreeMap, ops::Range, time::Duration};

/// The credit and the debt are limited to so many pauses.
const CREDIT_MAX: i64 = 8;
/// The first hit of a place is a pause once in so many times, because some code runs only once.
const FIRST_HITS_PER_PAUSE: u32 = 16;
/// The shortest pause is the longest one after so many halvings. At a single place, short pauses would mostly be wasted.
const HALVINGS: u32 = 9;
const HALVINGS_AT_ONE_PLACE: u32 = 2;
/// If a file has more code, a random part of its functions is used, because decoding and the first hits take real time.
const BYTES_FOR_BLOCKS: u64 = 512 << 10;
const BYTES_FOR_ATOMICS: u64 = 2 << 20;
/// The other threads are followed through their functions in so many pauses before the limit.
const TRAILED_PAUSES: u64 = 3;

#[derive(Default)]
pub struct Preemptions {
    active: BTreeMap<u64, Preemption>,
    begun: u64,
}

struct Preemption {
    plan: PreemptionPlan,
    nodes: Vec<(String, super::scope::Scope)>,
    rng: Xoshiro256PlusPlus,
    /// In system calls.
    credit: i64,
    /// The number of pauses so far, with those that were left out.
    due: u64,
    /// The places of each file, by their offset.
    places: BTreeMap<usize, BTreeMap<u64, PlaceState>>,
    totals: PreemptionTotals,
}

#[derive(Clone, Copy, PartialEq)]
enum PlaceState {
    Unreached,
    Reached,
    /// Another thread has spun during a pause there, which takes much real time and shows nothing.
    Avoided,
}

/// The part of a preemption that belongs to one process.
#[derive(Default)]
pub struct Preempted {
    /// The number of the preemption, and the position of the node in it.
    owner: Option<(u64, usize)>,
    /// Whether all code of the process has its breakpoints.
    pub is_complete: bool,
    /// The addresses of the places in each of their three states.
    awaited: FxHashSet<u64>,
    idle: Vec<u64>,
    armed: FxHashSet<u64>,
    pub hints: Hints,
}

/// The pause of a thread. No signal ends it.
#[derive(Clone, Copy)]
pub struct Paused {
    /// The true time, in ns.
    pub until: i64,
    pub owner: (u64, usize),
    pub place: CodePlace,
}

impl Preemption {
    fn is_spent(&self) -> bool {
        self.plan.most.is_some_and(|most| self.totals.pauses >= most)
    }

    fn price(&self) -> i64 {
        self.plan.calls_per_pause.clamp(1, u32::MAX.into()) as i64
    }

    fn draw_length(&mut self) -> i64 {
        let halvings = if self.plan.place.is_some() { HALVINGS_AT_ONE_PLACE } else { HALVINGS };
        let most = (self.plan.longest.as_nanos() as i64 >> self.rng.random_range(0..halvings)).max(1);
        self.rng.random_range(most / 2..most) + 1
    }
}

/// Returns the offsets in a file at which the threads may pause.
fn choose_places(file: &OwnFile, plan: &PreemptionPlan) -> Vec<u64> {
    let places = |function: &Range<u64>, sort| cpu::places(&file.bytes, function, sort);
    if let Some(place) = &plan.place {
        let digits = place.strip_prefix(&file.name).and_then(|rest| rest.strip_prefix("+0x"));
        let Some(offset) = digits.and_then(|digits| u64::from_str_radix(digits, 16).ok()) else { return Vec::new() };
        let mut around = file.functions.iter().filter(|function| function.contains(&offset));
        return Vec::from_iter(around.any(|it| places(it, Places::Blocks).contains(&offset)).then_some(offset));
    }
    let all: u64 = file.functions.iter().map(|function| function.end - function.start).sum();
    let wanted = match plan.places {
        Places::Functions => all,
        Places::Atomics => BYTES_FOR_ATOMICS,
        Places::Blocks => BYTES_FOR_BLOCKS,
    };
    let chosen = file.functions.iter().filter(|function| mix(mix(0, plan.seed), function.start) % all.max(1) < wanted);
    chosen.flat_map(|function| places(function, plan.places)).filter(|offset| is_in_part(*offset, plan.part)).collect()
}

/// A place is in the parts whose numbers are the first bits of its hash, after a bit 1.
fn is_in_part(offset: u64, part: u64) -> bool {
    let bits = || Xoshiro256PlusPlus::seed_from_u64(offset).random::<u64>() | 1 << 63;
    part <= 1 || bits() >> part.leading_zeros() == part
}

impl Kernel {
    /// Returns the number of a new preemption, or `None` if this simulation cannot have one.
    pub fn add_preemption(&mut self, plan: PreemptionPlan) -> Option<u64> {
        self.breakpoints.probes.may_preempt.then_some(())?;
        let preemption = Preemption {
            nodes: plan.nodes.iter().map(|(name, pid)| (name.clone(), self.scope_of_node(*pid as Tid))).collect(),
            rng: Xoshiro256PlusPlus::seed_from_u64(plan.seed),
            plan,
            credit: 0,
            due: 0,
            places: BTreeMap::new(),
            totals: PreemptionTotals::default(),
        };
        self.preemptions.begun += 1;
        self.preemptions.active.insert(self.preemptions.begun, preemption);
        Some(self.preemptions.begun)
    }

    pub fn end_preemption(&mut self, number: u64) -> Option<PreemptionTotals> {
        self.end_pauses(|(preemption, _)| preemption == number);
        self.preemptions.active.remove(&number).map(|preemption| preemption.totals)
    }

    /// Ends the pauses that have these owners, and returns their places.
    fn end_pauses(&mut self, is_meant: impl Fn((u64, usize)) -> bool) -> Vec<CodePlace> {
        let mut places = Vec::new();
        for tid in Vec::from_iter(self.processes.values().flat_map(|process| process.threads.clone())) {
            let thread = self.threads.get_mut(&tid).expect("a process lists only threads that exist");
            if let Some(pause) = thread.pause.take_if(|pause| is_meant(pause.owner) && pause.until > self.now) {
                places.push(pause.place);
                self.cut_record_short(tid);
                self.wake(tid);
            }
        }
        places
    }

    /// Returns the preemption of the current process, with its number and the position of the node.
    fn preemption(&mut self) -> Option<(&mut Preemption, (u64, usize))> {
        let owner = self.process().preempted.owner?;
        Some((self.preemptions.active.get_mut(&owner.0)?, owner))
    }

    /// Returns the number of the current process's preemption, and the position of its node.
    pub(super) fn preempted_node(&mut self) -> Option<(u64, usize)> {
        self.preemption().map(|(_, owner)| owner)
    }

    /// Gives the current process the breakpoints of a preemption, once it belongs to one and can race.
    pub(super) fn await_places(&mut self) {
        if self.preemptions.active.is_empty() {
            return;
        }
        if self.preemption().is_none() {
            let owner = self.preemptions.active.iter().find_map(|(number, preemption)| {
                Some((*number, preemption.nodes.iter().position(|(_, scope)| self.is_in(*scope))?))
            });
            if owner.is_none() || !self.shares_memory() {
                return;
            }
            self.process().preempted = Preempted { owner, ..Preempted::default() };
        }
        if !self.process().preempted.is_complete {
            self.plant_places();
        }
    }

    fn plant_places(&mut self) -> Option<()> {
        let owner = self.preempted_node()?;
        let mut state = Preempted { owner: Some(owner), is_complete: true, ..Preempted::default() };
        let texts = self.find_texts();
        if texts.is_empty() {
            self.note_foreign_program();
        }
        for text in texts {
            let Preemption { plan, places, totals, .. } = self.preemptions.active.get_mut(&owner.0)?;
            let places = places.entry(text.file).or_insert_with(|| {
                let chosen = choose_places(self.breakpoints.file(text.file), plan);
                totals.places += chosen.len() as u64;
                chosen.into_iter().map(|offset| (offset, PlaceState::Unreached)).collect()
            });
            let mut unreached = Vec::new();
            for (offset, place) in places {
                match (text.mapping.address_of(*offset), place) {
                    (Some(address), PlaceState::Unreached) => {
                        unreached.push(*offset);
                        state.awaited.insert(address);
                    }
                    (Some(address), PlaceState::Reached) => state.idle.push(address),
                    _ => {}
                }
            }
            self.set_breakpoints(&text, &unreached);
            let hints = self.breakpoints.file(text.file).spin_hints().to_vec();
            state.hints.watched.extend(hints.iter().filter_map(|offset| text.mapping.address_of(*offset)));
            self.set_breakpoints(&text, &hints);
        }
        self.process().preempted = state;
        Some(())
    }

    /// Counts a system call of the current thread, and arms as many places as there is credit for.
    pub(super) fn earn_credit(&mut self) -> Option<()> {
        let (preemption, _) = self.preemption().filter(|(preemption, _)| !preemption.is_spent())?;
        preemption.credit = (preemption.credit + 1).min(CREDIT_MAX * preemption.price());
        for _ in 0..preemption.credit / preemption.price() {
            let count = Some(self.process().preempted.idle.len()).filter(|count| *count > 0)?;
            let position = self.preemption()?.0.rng.random_range(0..count);
            let address = self.process().preempted.idle.swap_remove(position);
            if self.set_breakpoint(address).is_some() {
                self.process().preempted.armed.insert(address);
            }
        }
        Some(())
    }

    /// Begins a pause if one is due at the breakpoint that the current thread has hit.
    pub(super) fn offer_pause(&mut self, address: u64, place: CodePlace) -> Option<()> {
        let state = &mut self.process().preempted;
        let is_armed = state.armed.remove(&address);
        (is_armed || state.awaited.remove(&address)).then_some(())?;
        let is_overlap = !self.lasting_records().is_empty();
        let (preemption, owner) = self.preemption()?;
        preemption.totals.overlaps += u64::from(is_overlap);
        let known = preemption.places.get_mut(&place.file)?.get_mut(&place.offset)?;
        (*known != PlaceState::Avoided).then_some(())?;
        preemption.totals.reached += u64::from(*known == PlaceState::Unreached);
        *known = PlaceState::Reached;
        self.process().preempted.idle.push(address);

        let (preemption, _) = self.preemption()?;
        let is_due = match is_armed {
            true => preemption.credit > -CREDIT_MAX * preemption.price(),
            false if preemption.plan.place.is_some() => true,
            false => preemption.credit > 0 && preemption.rng.random_ratio(1, FIRST_HITS_PER_PAUSE),
        };
        (is_due && !preemption.is_spent()).then_some(())?;
        let length = preemption.draw_length();
        preemption.credit -= preemption.price();
        preemption.due += 1;
        (preemption.due > preemption.plan.skipped).then_some(())?;
        let is_trailed = preemption.plan.most.is_some_and(|most| most - preemption.totals.pauses <= TRAILED_PAUSES);
        preemption.totals.pauses += 1;
        preemption.totals.paused += Duration::from_nanos(length.cast_unsigned());
        let label = preemption.plan.label;
        let node = preemption.nodes[owner.1].0.clone();

        let until = self.now + length;
        self.thread().pause = Some(Paused { until, owner, place });
        self.record(Entry::Pause { offset: place.offset }, format_args!("pauses at {:#x}", place.offset));
        self.record_pause(label, node, place, is_trailed);
        Some(())
    }

    /// Ends the pauses in the node of the current thread, which spins, and returns their number. It probably waits for a lock
    /// that one of them holds.
    pub(super) fn release_for_spin(&mut self) -> Option<usize> {
        let own = self.preempted_node()?;
        let places = self.end_pauses(|owner| owner == own);
        for place in &places {
            self.preemption()?.0.places.get_mut(&place.file)?.insert(place.offset, PlaceState::Avoided);
        }
        Some(places.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_halves_of_a_part_share_its_places() {
        let of = |part| Vec::from_iter((0..4000).filter(|offset| is_in_part(*offset, part)));
        assert_eq!(of(1).len(), 4000);
        for part in 1..16 {
            let mut both = [of(2 * part), of(2 * part + 1)].concat();
            both.sort_unstable();
            assert_eq!(both, of(part));
            assert!(of(2 * part).len().abs_diff(both.len() / 2) < both.len() / 8, "{part}");
        }
    }
}
