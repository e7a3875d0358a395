//! The workload of `--commands`: each operation is the start of a file. The runner starts `first_`, `finally_` and
//! `eventually_` itself, because no faults and no other commands come beside them.

#[cfg(test)]
mod tests;

use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::SliceRandom};
use serde_json::Value;
use whitewater_engine::{
    runner::{check_commands, remarks_on_commands},
    workload::Workload,
};
use whitewater_model::{
    checker::{Budget, CheckResult, Checker, OnPrefix, Record, Remark},
    generator::{Generator, Invocation, Next},
    history::{Event, ProcessId},
    seed,
    test::{
        CommandKind::{self, Anytime, Parallel, Serial, Singleton},
        Commands, RunSpec,
    },
};

/// The time after which to look again for a command that may start, in ns.
const RETRY_NS: u64 = 20_000_000;
/// The starts of this time may come at once, or two if they are fewer. A longer pause after them would miss short faults.
const BURST_NS: u64 = 500_000_000;
/// The share of `anytime_` among the starts while a driver could start, too.
const CHECKS: f64 = 0.25;

/// The workload, and its checker.
#[derive(Clone, Debug)]
pub struct CommandFiles(pub Commands);

impl Workload for CommandFiles {
    fn name(&self) -> &'static str {
        Commands::NAME
    }

    fn functions(&self) -> &'static [&'static str] {
        &[]
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        let owned = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect();
        // A singleton is the only driver of its run.
        let singleton =
            self.0.one_of(CommandKind::DRIVERS, test.seed).filter(|name| CommandKind::is(name, &[Singleton]));
        let drivers = match singleton {
            Some(name) => Deck { all: Vec::new(), left: vec![name.to_owned()] },
            None => Deck { all: owned(self.0.of(&[Parallel, Serial])), left: Vec::new() },
        };
        let checks = Deck { all: owned(self.0.of(&[Anytime])), left: Vec::new() };
        let gap_ns = test.rate.map_or(0.0, |rate| 1e9 / rate) as u64;
        Box::new(Starts {
            gap_ns,
            burst: 0,
            burst_max: (BURST_NS / gap_ns.max(1)).max(2).min(test.concurrency as u64 / 2 + 1),
            next_start_ns: 0,
            drivers,
            checks,
            running: Vec::new(),
            slots: test.concurrency,
            rng: seed::rng(test.seed, "commands"),
        })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(self.clone())]
    }
}

impl Checker for CommandFiles {
    fn name(&self) -> &'static str {
        Commands::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        check_commands(record)
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        remarks_on_commands(&self.0, record)
    }
}

/// Commands in a random order, in which each comes once before any comes again.
struct Deck {
    all: Vec<String>,
    left: Vec<String>,
}

impl Deck {
    /// A parallel driver comes several times in a row, or serial ones would seldom leave room for two copies.
    fn top(&mut self, rng: &mut Xoshiro256PlusPlus, copies_max: usize) -> Option<&String> {
        if self.left.is_empty() {
            self.all.shuffle(rng);
            for name in &self.all {
                let copies = if CommandKind::is(name, &[Parallel]) { rng.random_range(1..=copies_max) } else { 1 };
                self.left.extend(vec![name.clone(); copies]);
            }
        }
        self.left.last()
    }
}

struct Starts {
    drivers: Deck,
    checks: Deck,
    running: Vec<String>,
    slots: usize,
    /// The mean time between two starts.
    gap_ns: u64,
    /// The number of further commands that may start at once. Short ones would never overlap if they started evenly.
    burst: u64,
    burst_max: u64,
    next_start_ns: u64,
    rng: Xoshiro256PlusPlus,
}

impl Generator for Starts {
    fn next(&mut self, now_ns: u64, _process: ProcessId) -> Next {
        if self.burst == 0 && now_ns < self.next_start_ns {
            return Next::Wait(self.next_start_ns);
        }
        let running = |kinds| self.running.iter().filter(|name| CommandKind::is(name, kinds)).count();
        let (drivers, checks, is_exclusive) =
            (running(CommandKind::DRIVERS), running(&[Anytime]), running(&[Serial]) > 0);
        // Neither kind may take all processes, because a command can run for ever.
        let for_checks = if self.checks.all.is_empty() { 0 } else { (self.slots + 2) / 4 };
        let copies_max = self.slots.div_ceil(self.drivers.all.len().max(1));
        let may_drive = self.drivers.top(&mut self.rng, copies_max).is_some_and(|name| {
            drivers == 0 || CommandKind::is(name, &[Parallel]) && !is_exclusive && drivers + for_checks < self.slots
        });
        let may_check = checks < for_checks.max(1) && self.checks.top(&mut self.rng, 1).is_some();
        let name = match may_check && (!may_drive || self.rng.random_bool(CHECKS)) {
            true => self.checks.left.pop(),
            false => self.drivers.left.pop_if(|_| may_drive),
        };
        let Some(name) = name else {
            // A start that has to wait would overlap with nothing.
            self.burst = 0;
            return Next::Wait(now_ns + RETRY_NS);
        };
        self.burst = match self.burst {
            0 => self.rng.random_range(0..self.burst_max),
            left => left - 1,
        };
        self.next_start_ns = self.next_start_ns.max(now_ns).saturating_add(self.gap_ns);
        let start = Invocation::new(&name, Value::Null);
        self.running.push(name);
        Next::Invoke(start)
    }

    fn complete(&mut self, completion: &Event) {
        if let Some(position) = self.running.iter().position(|name| *name == completion.f) {
            self.running.swap_remove(position);
        }
    }
}
