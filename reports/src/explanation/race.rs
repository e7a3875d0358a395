//! The pauses behind a violation: where each thread stood, and what the others did meanwhile.

use super::{crash::Caller, text::row};
use crate::{
    run::Run,
    text::{at_exactly, duration_of, plural},
};
use serde::Serialize;
use std::{collections::BTreeMap, time::Duration};
use whitewater_engine::nemesis::pauses;
use whitewater_explain::source_lines::{self, Activity, ActivityKind, Frame, Observations};
use whitewater_model::{
    checker::{Results, Violation},
    store::{RunDir, read_json},
};
use whitewater_search::shrink::Controls;

const PAUSES_MAX: usize = 3;
const FRAMES_MAX: usize = 8;
const THREADS_MAX: usize = 4;
/// The greatest number of functions, and of system calls, that are named for one thread.
const NAMES_MAX: usize = 6;

#[derive(Clone, Debug, Serialize)]
pub struct Race {
    /// A sentence on how much is known.
    pub summary: String,
    /// A sentence on the last pause, if the violation needs it.
    pub cause: Option<String>,
    pub pauses: Vec<Pause>,
    /// A sentence that says how to get missing lines.
    pub hint: Option<String>,
    /// Whether replays have tried to reduce the pauses.
    #[serde(skip)]
    pub is_examined: bool,
}

#[derive(Clone, Debug, Serialize)]
pub struct Pause {
    pub node: String,
    pub thread: i32,
    /// In ns since the start of its run, which may be a replay.
    pub start: u64,
    pub length: u64,
    /// The value for the parameter `place` of a fault.
    pub place: String,
    pub frames: Vec<Caller>,
    /// A sentence for each other thread of the node that has run.
    pub meanwhile: Vec<String>,
}

impl Race {
    /// Returns `None` if no thread has paused before the violation.
    pub(super) fn of(run: &Run, violation: &Violation) -> Option<Race> {
        let time = violation.time;
        let faults = run.faults.iter().filter(|fault| time.is_none_or(|time| fault.started <= Some(time)));
        let all: u64 = faults.map(pauses::count).sum();
        if all == 0 {
            return None;
        }
        let replay = run.dir.race().join("run");
        let is_replay = replay.exists();
        let shown = if is_replay { RunDir::new(replay) } else { run.dir.clone() };
        let results: Results = read_json(&shown.results()).ok()?;
        let left: u64 = results.faults.iter().map(pauses::count).sum();
        let is_reduced = is_replay || left <= PAUSES_MAX as u64;
        let mut race = Race {
            summary: format!(
                "The faults that began before the violation paused threads {} inside of their code.",
                plural(all, "time", "times")
            ),
            cause: None,
            pauses: Vec::new(),
            hint: None,
            is_examined: is_reduced || run.dir.race().exists(),
        };
        if !is_reduced {
            race.summary += " `explain --budget` and `shrink` look for the pauses that matter.";
            return Some(race);
        }
        let controls: Controls = read_json(&run.dir.race().join(Controls::FILE)).unwrap_or_default();
        if controls.has_shown {
            race.summary += " A run without pauses and with another seed has the violation, too.";
            return Some(race);
        }
        let is_located = left <= PAUSES_MAX as u64 || results.faults.iter().any(pauses::has_place);
        if is_located {
            let all = results.checkers.values().flat_map(|checker| &checker.violations);
            let seen = all.filter(|other| other.property == violation.property).filter_map(|other| other.time).min();
            race.read_pauses(&shown, results.epoch, seen.unwrap_or(u64::MAX));
        }
        if left > 0 && race.pauses.is_empty() {
            race.summary +=
                " The replays have not found the pauses that matter; `shrink --budget` can look for longer.";
            return Some(race);
        }
        if is_replay && left == 0 {
            race.summary += " A replay without pauses has the violation, too.";
        } else if is_replay {
            let is_one_place = left > 1 && race.pauses.windows(2).all(|pair| pair[0].place == pair[1].place);
            let place = if is_one_place && results.faults.iter().any(pauses::has_place) { " at one place" } else { "" };
            race.summary += &format!(
                " The replay in the run's folder race/run has the violation, and pauses threads {}{place}. Its last \
                 pauses follow.",
                plural(left, "time", "times")
            );
        }
        if is_replay && controls.runs > 0 {
            race.cause = race.pauses.last().and_then(|pause| pause.proof(controls.runs));
        }
        Some(race)
    }

    /// Reads the last pauses that began up to the time `seen` of the run.
    fn read_pauses(&mut self, run: &RunDir, epoch: u64, seen: u64) {
        let mut pauses = read_json::<Observations>(&run.observations()).unwrap_or_default().pauses;
        pauses.retain(|pause| pause.start_ns.cast_unsigned().saturating_sub(epoch) <= seen);
        pauses.drain(..pauses.len().saturating_sub(PAUSES_MAX));
        let of_others = pauses.iter().flat_map(|pause| &pause.meanwhile).map(|activity| activity.stack);
        let stacks = Vec::from_iter(pauses.iter().map(|pause| pause.stack).chain(of_others));
        let known = source_lines::unmarked_frames(run, &stacks);
        for pause in pauses {
            let frames = known.get(&pause.stack).map_or(&[][..], Vec::as_slice);
            // The stubs through which a program calls its libraries have no lines, even if the program has.
            let has_lines = |binary| known.values().flatten().any(|frame| frame.binary == binary && frame.line.is_ok());
            if let Some(Frame { line: Err(reason), binary, .. }) =
                frames.first().filter(|frame| !has_lines(frame.binary.clone()))
            {
                self.hint = Some(format!("{} {reason}.", binary.display()));
            }
            self.pauses.push(Pause {
                node: pause.node,
                thread: pause.thread,
                start: pause.start_ns.cast_unsigned().saturating_sub(epoch),
                length: pause.end_ns.saturating_sub(pause.start_ns).cast_unsigned(),
                place: pause.place,
                frames: frames.iter().map(Caller::of).collect(),
                meanwhile: meanwhile(&pause.meanwhile, &known),
            });
        }
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines = vec![String::new()];
        lines.extend(row("pauses", &self.summary, 5));
        for pause in &self.pauses {
            lines.extend(row(&format!("{:>12}", at_exactly(pause.start)), &pause.describe(), 2));
            lines.extend(pause.own_frames().flat_map(|frame| row(&" ".repeat(17), &frame.to_string(), 2)));
            lines.extend(pause.meanwhile.iter().flat_map(|sentence| row("   meanwhile", sentence, 6)));
        }
        lines.extend(self.hint.iter().flat_map(|hint| row("hint", hint, 4)));
        lines
    }
}

impl Pause {
    pub fn describe(&self) -> String {
        let length = duration_of(Duration::from_nanos(self.length));
        format!("thread {} of {} stood for {length} at {}", self.thread, self.node, self.place)
    }

    /// Says what the replays have shown about it. `controls` is the number of runs without pauses.
    fn proof(&self, controls: u64) -> Option<String> {
        let first = self.own_frames().next()?;
        let below = match self.own_frames().find_map(|frame| frame.function.as_ref()) {
            Some(function) if !first.is_named() => format!(", below {function}"),
            _ => String::new(),
        };
        let controls = plural(controls, "run", "runs");
        Some(format!(
            "A replay has the violation if a thread pauses at {first}{below}; {controls} without pauses did not."
        ))
    }

    /// Returns the frames of the system, or all if it has none.
    pub fn own_frames(&self) -> impl Iterator<Item = &Caller> {
        let has_own = self.frames.iter().any(|frame| !frame.is_runtime);
        self.frames.iter().filter(move |frame| !has_own || !frame.is_runtime).take(FRAMES_MAX)
    }
}

fn meanwhile(activities: &[Activity], known: &BTreeMap<u64, Vec<Frame>>) -> Vec<String> {
    let mut threads = BTreeMap::<i32, Vec<&Activity>>::new();
    activities.iter().for_each(|activity| threads.entry(activity.thread).or_default().push(activity));
    let mut threads = Vec::from_iter(threads);
    // Other copies of a driver seldom share memory with the thread that pauses.
    threads.sort_by_key(|(_, activities)| (activities[0].is_of_other_process, std::cmp::Reverse(activities.len())));
    let others = threads.len().saturating_sub(THREADS_MAX) as u64;
    let sentences = threads.iter().take(THREADS_MAX).map(|(thread, own)| {
        let process = if own[0].is_of_other_process { " of another process" } else { "" };
        format!("thread {thread}{process} {}", deeds(own, known))
    });
    sentences
        .chain((others > 0).then(|| format!("{} ran, too", plural(others, "other thread", "other threads"))))
        .collect()
}

/// Returns words such as `passed the same place; ran save; called fsync in save`.
fn deeds(activities: &[&Activity], known: &BTreeMap<u64, Vec<Frame>>) -> String {
    let mut parts = Vec::new();
    let mut functions = Vec::new();
    let mut calls = Vec::new();
    for activity in activities {
        let frames = known.get(&activity.stack).into_iter().flatten();
        let mut own = frames.filter(|frame| !frame.is_runtime).filter_map(|frame| frame.function.clone());
        match (&activity.kind, own.next()) {
            (ActivityKind::SamePlace, _) => parts.push("passed the same place".to_owned()),
            (ActivityKind::Function, first) => functions.extend(own.next_back().or(first)),
            (ActivityKind::Call(name), Some(function)) => calls.push(format!("{name} in {function}")),
            (ActivityKind::Call(name), None) => calls.push(name.clone()),
        }
    }
    parts.extend(list("ran", functions));
    parts.extend(list("called", calls));
    if parts.is_empty() { "ran".to_owned() } else { parts.join("; ") }
}

fn list(verb: &str, all: Vec<String>) -> Option<String> {
    let mut names = Vec::new();
    for name in all {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let more = if names.len() > NAMES_MAX { format!(" and {} more", names.len() - NAMES_MAX) } else { String::new() };
    names.truncate(NAMES_MAX);
    (!names.is_empty()).then(|| format!("{verb} {}{more}", names.join(", ")))
}
