//! Records for each value which operation wrote it, which operations saw it, and which compare-and-set replaced it.

use super::period::{FOREVER, Moment, NONE, Period, START};
use super::role::Role;
use crate::objects::{Entry, NEVER, RegisterOp, ValueId};
use std::hint::select_unpredictable;

/// The entries, grouped by the periods of the values.
pub struct Table<'a> {
    pub entries: &'a [Entry<RegisterOp>],
    /// The periods by number. The number of a period is that of its value. Additional periods follow for values that
    /// several operations wrote and no effective operation needs.
    pub periods: Vec<Period>,
    /// The period to which each entry belongs, or [`NONE`] if the entry is left out or not assigned yet.
    pub place: Vec<u32>,
    /// The periods that begin a block: that of the initial value and those of writes.
    pub roots: Vec<u32>,
    /// The number of effective entries, plus one for the initial value. Each of them must belong to a block.
    pub effective: usize,
    /// Whether an order of the effective entries is one of the whole history.
    pub is_complete: bool,
}

impl<'a> Table<'a> {
    /// Assigns each entry to its period. Returns `None` if it is ambiguous which operation wrote a value that is
    /// needed, or if an entry is not of the form that this engine supports.
    pub fn new(entries: &'a [Entry<RegisterOp>], initial: ValueId) -> Option<Table<'a>> {
        if entries.len() >= START as usize {
            return None;
        }
        let first = initial.number();
        let mut table = Table {
            entries,
            periods: Vec::with_capacity(entries.len() + 1),
            place: Vec::with_capacity(entries.len()),
            roots: vec![first],
            effective: 1,
            is_complete: true,
        };
        table.period(first).source = START;
        // Entries of unknown outcome that write a value, and those whose value another entry has written already.
        let mut open: Vec<u32> = Vec::new();
        for (id, entry) in (0..).zip(entries) {
            if !is_clear(entry) {
                return None;
            }
            let times = (table.call(id), table.ret(id));
            let place = match Role::of(&entry.op) {
                Role::Brings { from, to } => {
                    if let Some(from) = from {
                        table.period(from).needed |= entry.required;
                    }
                    let period = table.period(to);
                    period.ambiguous = period.source != NONE;
                    if !period.ambiguous {
                        (period.source, period.source_times) = (id, times);
                    }
                    if period.ambiguous || !entry.required {
                        open.push(id);
                        NONE
                    } else {
                        table.link(from, to);
                        to
                    }
                }
                _ if !entry.required => NONE,
                Role::Avoids => {
                    table.is_complete = false;
                    NONE
                }
                Role::Sees(value) => {
                    let period = table.period(value);
                    period.see(times);
                    // `settle` would detect this too. Returning early saves time on short histories, which the search
                    // then decides.
                    if period.leaves_a_choice() {
                        return None;
                    }
                    value
                }
                Role::Impossible => {
                    table.effective += 1;
                    NONE
                }
            };
            table.effective += usize::from(place != NONE);
            table.place.push(place);
        }
        table.need(&open);
        table.settle(&open)?;
        Some(table)
    }

    /// Marks values as needed that compare-and-sets of unknown outcome replaced, if their new values are needed.
    fn need(&mut self, open: &[u32]) {
        let mut unknown: Vec<u32> = open.iter().copied().filter(|&id| !self.entries[id as usize].required).collect();
        while let Some(id) = unknown.pop() {
            let Role::Brings { from: Some(from), to } = Role::of(&self.entries[id as usize].op) else { continue };
            if !self.periods[to as usize].needed || std::mem::replace(&mut self.periods[from as usize].needed, true) {
                continue;
            }
            // The loop may have skipped the source of `from` because its value was not needed yet.
            let source = self.periods[from as usize].source();
            unknown.extend(source.filter(|&source| !self.entries[source as usize].required));
        }
    }

    /// Assigns each of these entries a period if it is effective, and leaves it out otherwise. Returns `None` if it is
    /// ambiguous which operation wrote a value that is needed.
    fn settle(&mut self, open: &[u32]) -> Option<()> {
        for &id in open {
            let entry = &self.entries[id as usize];
            let Role::Brings { from, to } = Role::of(&entry.op) else { continue };
            if self.periods[to as usize].leaves_a_choice() {
                return None;
            }
            if self.is_effective(entry, to) {
                let to = self.begin(id, to);
                self.link(from, to);
            }
        }
        Some(())
    }

    /// Makes `to` the first period of a block, or the successor of `from`. If `from` already has a successor, `to`
    /// stays outside all blocks, which is a contradiction.
    fn link(&mut self, from: Option<u32>, to: u32) {
        match from.map(|from| &mut self.periods[from as usize].next) {
            None => self.roots.push(to),
            Some(next) if *next == NONE => *next = to,
            Some(_) => {}
        }
    }

    fn period(&mut self, value: u32) -> &mut Period {
        let index = value as usize;
        if index >= self.periods.len() {
            self.periods.resize(index + 1, Period::EMPTY);
        }
        &mut self.periods[index]
    }

    /// Returns whether an entry that writes this value certainly took effect.
    pub fn is_effective(&self, entry: &Entry<RegisterOp>, value: u32) -> bool {
        entry.required || self.periods[value as usize].needed
    }

    /// Returns the period that entry `id` begins by writing `value`. A value that is not needed has one period for each
    /// entry that wrote it.
    fn begin(&mut self, id: u32, value: u32) -> u32 {
        let mut period = value;
        if self.periods[value as usize].source != id {
            period = u32::try_from(self.periods.len()).unwrap_or(NONE);
            let source_times = (self.call(id), self.ret(id));
            self.periods.push(Period { source: id, source_times, ..Period::EMPTY });
        }
        self.effective += 1;
        self.place[id as usize] = period;
        period
    }

    /// Returns the moment at which entry `id` was called.
    pub fn call(&self, id: u32) -> Moment {
        moment(self.entries[id as usize].call)
    }

    /// Returns the moment at which entry `id` returned, or [`FOREVER`].
    pub fn ret(&self, id: u32) -> Moment {
        moment(self.entries[id as usize].ret)
    }

    /// Returns the period `root` and all periods that compare-and-sets begin after it.
    pub fn chain(&self, root: u32) -> impl Iterator<Item = u32> + '_ {
        std::iter::successors(Some(root), |&period| {
            Some(self.periods[period as usize].next).filter(|&next| next != NONE)
        })
    }

    /// Returns the entries in the order that this sequence of periods gives. Within a period, the operations that saw
    /// its value are in order of call, as in `entries`.
    pub fn order(&self, sequence: impl IntoIterator<Item = u32>) -> Vec<u32> {
        // For each period, the index in `order` of the next operation that saw its value.
        let mut free = vec![0u32; self.periods.len()];
        let mut order = vec![0; self.entries.len() + 1];
        let mut end = 0;
        for number in sequence {
            let period = &self.periods[number as usize];
            if let Some(source) = period.source() {
                order[end as usize] = source;
                end += 1;
            }
            free[number as usize] = end;
            end += period.seen;
        }
        let behind_all = self.entries.len();
        for (id, &place) in (0..).zip(&self.place) {
            let Some(free) = free.get_mut(place as usize) else { continue };
            // Whether an entry is a source is unpredictable, and a wrong branch prediction costs more than a redundant
            // write. So a source is written again, to the unused last element.
            let is_source = self.periods[place as usize].source == id;
            order[select_unpredictable(is_source, behind_all, *free as usize)] = id;
            *free += u32::from(!is_source);
        }
        order.truncate(end as usize);
        order
    }
}

/// Returns whether this engine supports the entry: its positions fit in a [`Moment`], and it never returns if its
/// outcome is unknown.
fn is_clear(entry: &Entry<RegisterOp>) -> bool {
    let has_moment = |position: u64| position < u64::from(FOREVER) - 1;
    has_moment(entry.call) & (entry.ret == NEVER || entry.required & has_moment(entry.ret))
}

/// Converts a position of a supported entry. [`NEVER`] becomes [`FOREVER`].
fn moment(position: u64) -> Moment {
    (position as Moment).saturating_add(1)
}
