//! Loops that only wait or count, and the way to move a thread to another lap of one.
//!
//! In such a loop, each lap runs the same instructions on the same addresses, and each input changes by the same amount
//! from lap to lap. The inputs that do change are the counters. So the state of any later lap can be computed. The loop
//! may end before that lap, though. To find out, the thread gets that state and runs on. All instructions that read
//! counters are monotonic: if that lap has the expected values and flags, then so have all before it.

use super::step::Step;
use crate::{
    cpu::registers::general,
    fingerprint::mix,
    linux::{Event, Memory, Tracee},
};
use std::{cmp::Reverse, collections::BTreeMap};

/// The number of laps that show a constant change.
pub const LAPS: usize = 3;

pub struct Loop {
    /// At least [`LAPS`] laps. The first one has the number 0.
    steps: Vec<Step>,
    /// The number of instructions in a lap.
    pub length: usize,
    /// The step of a lap before which the thread stands.
    position: usize,
}

/// A value of lap 0, and its change in each lap.
#[derive(Clone, Copy)]
pub struct Counter {
    pub value: u64,
    pub change: i64,
}

impl Counter {
    fn between(first: u64, second: u64) -> Counter {
        Counter { value: first, change: second.wrapping_sub(first).cast_signed() }
    }

    fn in_lap(self, lap: i64) -> u64 {
        self.value.wrapping_add_signed(self.change.wrapping_mul(lap))
    }
}

/// Returns the least distance at which the places of the steps repeat, by the prefix function of Knuth, Morris and Pratt.
fn period(steps: &[Step]) -> usize {
    let mut borders = vec![0; steps.len()];
    for index in 1..steps.len() {
        let mut border = borders[index - 1];
        while border > 0 && steps[index].place != steps[border].place {
            border = borders[border - 1];
        }
        borders[index] = border + usize::from(steps[index].place == steps[border].place);
    }
    steps.len() - borders.last().unwrap_or(&0)
}

/// Returns whether all inputs change by constant amounts in laps of this length.
fn is_linear(steps: &[Step], length: usize) -> bool {
    (0..steps.len() - 2 * length).all(|index| {
        let [first, second, third] = [0, 1, 2].map(|lap| steps[index + lap * length].input_values());
        first
            .zip(second)
            .zip(third)
            .all(|((first, second), third)| second.wrapping_sub(first) == third.wrapping_sub(second))
    })
}

impl Loop {
    /// Returns the loop that all these steps belong to. The thread has just made them.
    pub fn find(steps: Vec<Step>) -> Option<Loop> {
        let period = period(&steps).max(1);
        let length = (period..=steps.len() / LAPS).step_by(period).find(|length| is_linear(&steps, *length))?;
        let found = Loop { position: steps.len() % length, steps, length };
        let is_monotonic = found.counting_steps().all(|step| step.effect.is_monotonic);
        is_monotonic.then_some(found)
    }

    /// Returns the counters that a step reads.
    fn counters(&self, index: usize) -> impl Iterator<Item = Counter> {
        let inputs = self.steps[index].inputs.iter().zip(&self.steps[index + self.length].inputs);
        inputs.map(|(first, second)| Counter::between(first.value, second.value)).filter(|it| it.change != 0)
    }

    fn is_counting(&self, index: usize) -> bool {
        self.counters(index).next().is_some()
    }

    fn counting_steps(&self) -> impl Iterator<Item = &Step> {
        (0..self.length).filter(|index| self.is_counting(*index)).map(|index| &self.steps[index])
    }

    /// Returns the first counter that the thread reads from its position on.
    pub fn next_counter(&self) -> Option<Counter> {
        (self.position..self.position + self.length).find_map(|index| self.counters(index).next())
    }

    /// Returns whether a counter has more than 32 bits.
    pub fn is_wide(&self) -> bool {
        self.counting_steps().any(|step| step.effect.sum_bytes == Some(8))
    }

    /// Returns whether a condition depends on a counter. If none does, the loop cannot end by itself.
    pub fn tests_counter(&self) -> bool {
        let mut dependent_flags = 0;
        (0..2 * self.length).any(|index| {
            let effect = &self.steps[index].effect;
            let is_test = effect.flags_read & dependent_flags != 0 || effect.tests_value && self.is_counting(index);
            dependent_flags &= !effect.flags_written;
            if self.is_counting(index) {
                dependent_flags |= effect.flags_written;
            }
            is_test
        })
    }

    /// Returns whether the loop reads memory other than its counters and local variables, so that it may wait for a change.
    pub fn may_wait(&self) -> bool {
        (0..self.length).any(|index| {
            let mut inputs = self.steps[index].inputs.iter().zip(&self.steps[index + self.length].inputs);
            inputs.any(|(first, second)| first.is_shared && first.value == second.value)
        })
    }

    /// Returns how many locks the thread holds before each step of a lap.
    ///
    /// A lock is a word that an atomic instruction changes. A plain write can only release it, so the value after one
    /// means that it is free. Without such a write, 0 means that.
    fn locks_held(&self) -> Vec<usize> {
        #[derive(Default)]
        struct Lock {
            value: u64,
            free: u64,
        }
        let atomic = (0..self.length).filter(|index| self.steps[*index].effect.is_atomic && !self.is_counting(*index));
        let words = atomic.flat_map(|index| &self.steps[index].outputs).map(|cell| cell.address.address());
        let mut locks = BTreeMap::from_iter(words.map(|address| (address, Lock::default())));
        let mut held = vec![0; LAPS * self.length];
        // The next write to a word shows its value until then. So this goes backwards, and knows all by the first lap.
        for (index, step) in self.steps[..held.len()].iter().enumerate().rev() {
            for cell in &step.outputs {
                let Some(lock) = locks.get_mut(&cell.address.address()) else { continue };
                if !step.effect.is_atomic {
                    lock.free = lock.value;
                }
                lock.value = cell.value;
            }
            held[index] = locks.values().filter(|lock| lock.value != lock.free).count();
        }
        held.truncate(self.length);
        held
    }

    /// Steps on to a position that does not depend on where the steps began. If possible, the thread holds no lock there,
    /// since the thread that it waits for may need it.
    pub fn step_to_start(&mut self, tracee: &Tracee) -> Result<(), Event> {
        let locks_held = self.locks_held();
        let rank = |index: usize| {
            let step = &self.steps[index];
            let values = step.input_values().zip(self.steps[index + self.length].input_values());
            let constants = values.filter(|(first, second)| first == second).map(|(value, _)| value);
            (locks_held[index], Reverse(step.frame.stack), step.frame.instruction, constants.fold(step.place, mix))
        };
        let ranks = Vec::from_iter((0..self.length).map(rank));
        let from = |start: usize| ranks[start..].iter().chain(&ranks[..start]);
        let start = (0..self.length).min_by(|one, other| from(*one).cmp(from(*other))).expect("a lap has a step");
        while self.position != start {
            self.step(tracee)?;
        }
        Ok(())
    }

    fn step(&mut self, tracee: &Tracee) -> Result<(), Event> {
        self.position = (self.position + 1) % self.length;
        tracee.step().map_or(Ok(()), Err)
    }

    /// Moves the thread to a lap, runs two laps, and returns true. If the loop does not get that far, moves it to lap 0.
    pub fn try_lap(&mut self, tracee: &mut Tracee, lap: i64) -> Result<bool, Event> {
        self.move_to(tracee, lap);
        // The flags and some values at the start are only assumed. The second lap has computed them.
        for index in self.position..self.position + 2 * self.length {
            let lap = lap + (index / self.length) as i64;
            if !Step::observe(tracee).is_some_and(|step| self.expects(&step, lap)) {
                self.move_to(tracee, 0);
                return Ok(false);
            }
            self.step(tracee)?;
        }
        Ok(true)
    }

    fn expects(&self, step: &Step, lap: i64) -> bool {
        let first = &self.steps[self.position];
        let inputs = first.input_values().zip(self.steps[self.position + self.length].input_values());
        // A counter that has gone through its whole range may have passed a limit.
        let expected = inputs
            .map(|(first, second)| Counter::between(first, second))
            .map(|counter| counter.change.checked_mul(lap).map(|_| counter.in_lap(lap)));
        step.place == first.place && expected.eq(step.input_values().map(Some))
    }

    /// Gives the thread the state that it has at its position in another lap. The vector registers need no change.
    ///
    /// Apart from lap 0, a value that is no input may be wrong, until the thread has run a lap and written it anew.
    fn move_to(&self, tracee: &Tracee, lap: i64) {
        let memory = Memory(tracee.tid);
        // If a lap writes a byte twice, the old value at the first write counts.
        for index in (self.position..self.position + self.length).rev() {
            for (cell, next) in self.steps[index].outputs.iter().zip(&self.steps[index + self.length].outputs) {
                let value = Counter::between(cell.value, next.value).in_lap(lap);
                // A conditional write may name memory that is not writable.
                let _unchanged = memory.write_array(cell.address, &value.to_le_bytes()[..cell.bytes]);
            }
        }
        let mut registers = self.steps[self.position].registers;
        let mut next_registers = self.steps[self.position + self.length].registers;
        for (value, next) in general(&mut registers).into_iter().zip(general(&mut next_registers)) {
            *value = Counter::between(*value, *next).in_lap(lap);
        }
        tracee.store(registers);
    }
}
