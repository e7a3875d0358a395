//! Records the last pauses of each preemption, and what the other threads of the node do meanwhile. That does not change the run.

use super::Kernel;
use crate::{Activity, ActivityKind, CodePlace, Pause, calls, linux::Tid};

/// So many pauses of a preemption are kept, besides those that last until its newest one begins.
const RECENT_PAUSES: usize = 4;
const CALLS_MAX: usize = 40;
const ACTIVITIES_MAX: usize = 400;
/// `jmp [rip + offset]`.
const JUMP_OF_STUB: [u8; 2] = [0xff, 0x25];

#[derive(Default)]
pub struct Trails {
    records: Vec<Record>,
    /// The number of trailed pauses so far.
    begun: u64,
}

struct Record {
    pause: Pause,
    /// The number of the preemption, and the position of the node in it.
    owner: Option<(u64, usize)>,
    place: CodePlace,
    /// Whether the other threads are followed through their functions. That costs a trap for each function.
    is_trailed: bool,
}

impl Trails {
    pub fn into_pauses(self) -> Vec<Pause> {
        self.records.into_iter().map(|record| record.pause).collect()
    }
}

impl Kernel {
    /// Records the pause that the current thread has just begun.
    pub(super) fn record_pause(&mut self, label: u64, node: String, place: CodePlace, is_trailed: bool) {
        let file = self.breakpoints.file(place.file);
        let name = format!("{}+{:#x}", file.name, place.offset);
        // The stub that leads to a function of a library has no usable call frame information, and only jumps.
        let is_entry = file.is_entry(place.offset) || file.bytes[place.offset as usize..].starts_with(&JUMP_OF_STUB);
        let pause = Pause {
            label,
            node,
            thread: self.current,
            start_ns: self.now,
            end_ns: self.thread().pause.expect("the thread pauses").until,
            place: name,
            stack: self.stack_at_breakpoint(is_entry),
            meanwhile: Vec::new(),
        };
        let owner = self.preempted_node();
        let records = &mut self.trails.records;
        records.push(Record { pause, owner, place, is_trailed });
        let mut later = records.iter().filter(|record| record.pause.label == label).count();
        records.retain(|Record { pause, .. }| {
            later -= usize::from(pause.label == label);
            pause.label != label || later < RECENT_PAUSES || pause.end_ns > self.now
        });
        self.trails.begun += u64::from(is_trailed);
    }

    pub(super) fn cut_record_short(&mut self, thread: Tid) {
        for Record { pause, .. } in self.trails.records.iter_mut().filter(|record| record.pause.thread == thread) {
            pause.end_ns = pause.end_ns.min(self.now);
        }
    }

    /// Returns the positions of the records of the pauses that last in the current thread's node.
    pub(super) fn lasting_records(&mut self) -> Vec<usize> {
        let Some(owner) = self.preempted_node() else { return Vec::new() };
        let records = &self.trails.records;
        let is_lasting = |record: &Record| record.owner == Some(owner) && record.pause.end_ns > self.now;
        (0..records.len()).filter(|position| is_lasting(&records[*position])).collect()
    }

    /// Gives the current process breakpoints at all functions, once for each trailed pause.
    pub(super) fn await_trail(&mut self) {
        let begun = self.trails.begun;
        if self.process().trails_seen == begun {
            return;
        }
        let records = self.lasting_records().into_iter().map(|position| &self.trails.records[position]);
        let places = Vec::from_iter(records.filter(|record| record.is_trailed).map(|record| record.place));
        if places.is_empty() {
            return;
        }
        self.process().trails_seen = begun;
        for text in self.find_texts() {
            let mut offsets = Vec::from_iter(self.breakpoints.file(text.file).entries());
            offsets.extend(places.iter().filter(|place| place.file == text.file).map(|place| place.offset));
            offsets.sort_unstable();
            self.set_breakpoints(&text, &offsets);
        }
    }

    /// Notes that the current thread has hit a breakpoint.
    pub(super) fn note_passing(&mut self, place: CodePlace, is_entry: bool) {
        for position in self.lasting_records() {
            let record = &self.trails.records[position];
            if record.is_trailed && (is_entry || record.place == place) {
                let kind = if record.place == place { ActivityKind::SamePlace } else { ActivityKind::Function };
                let stack = self.number_of_stack(vec![place]);
                self.add_activity(position, kind, stack);
            }
        }
    }

    /// Notes that the current thread begins a system call.
    pub(super) fn note_call_in_pauses(&mut self, number: i64) {
        for position in self.lasting_records() {
            let Record { pause, is_trailed, .. } = &self.trails.records[position];
            let calls = pause.meanwhile.iter().filter(|activity| matches!(activity.kind, ActivityKind::Call(_)));
            if *is_trailed && calls.count() < CALLS_MAX {
                let stack = self.stack_in_call();
                self.add_activity(position, ActivityKind::Call(calls::name(number)), stack);
            }
        }
    }

    fn add_activity(&mut self, position: usize, kind: ActivityKind, stack: u64) {
        let pid_of = |tid| self.threads.get(&tid).map(|thread| thread.pid);
        let is_of_other_process = pid_of(self.trails.records[position].pause.thread) != pid_of(self.current);
        let activity = Activity { thread: self.current, is_of_other_process, kind, stack };
        let meanwhile = &mut self.trails.records[position].pause.meanwhile;
        if meanwhile.len() < ACTIVITIES_MAX && !meanwhile.contains(&activity) {
            meanwhile.push(activity);
        }
    }
}
