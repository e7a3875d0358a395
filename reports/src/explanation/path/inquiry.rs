//! Decides what a replay has to record for an explanation, and what is kept of its timeline.

use super::{
    Clue, Paths, VERSION, exchange, facts, id,
    reading::{KILL_TIME, Reading, Search},
    scene::Scene,
    subject::{Case, Subject},
    traffic::MESSAGES_MAX,
    waits::Stuck,
};
use crate::{
    explanation::{Question, Records, chosen, decisive_outage, with_records},
    run::Run,
    text::{at, count},
};
use std::io;
use whitewater_explain::timeline::{self, Marks, Request};
use whitewater_model::{
    checker::Violation,
    exit::Exit,
    store::{RunDir, replace_json},
    test::Commands,
    verdict::{Accusation, Evidence, Manner, Origin, PROCESSES},
};

const STRINGS_MAX: usize = 8;
const STRING_BYTES_MAX: usize = 1024;
/// The greatest number of faults whose messages are kept.
const FAULTS_MAX: usize = 64;

#[doc(hidden)]
pub struct Inquiry {
    run: Run,
    violation: Option<Violation>,
    accusation: Option<Accusation>,
    strings: Vec<String>,
    /// With the time at which they are examined.
    stuck: Option<(Stuck, u64)>,
    /// The greatest number of writes that are followed.
    writes: usize,
}

impl Inquiry {
    /// Returns `None` if a timeline would add nothing to the answer, or has done so before.
    pub fn of_failure(dir: &RunDir, question: &Question) -> Option<Inquiry> {
        if matches!(question, Question::At(_)) {
            return None;
        }
        let run = Run::load(dir).ok()?;
        let chosen = chosen(&run, question).ok()?;
        let violation = chosen.map(|(_, violation)| violation.clone());
        let is_known = Paths::read(&run, violation.as_ref()).is_some_and(|paths| paths.version >= VERSION);
        if !run.test.as_ref()?.deterministic || is_known {
            return None;
        }
        let evidence = Evidence::read(dir, run.results.as_ref()?);
        let accusation = chosen.and_then(|(checker, violation)| evidence.find(checker, violation)).cloned();
        let stuck = stuck(&run, &evidence, violation.as_ref());
        let inquiry = Inquiry { run, violation, accusation, strings: Vec::new(), stuck, writes: usize::MAX };
        let may_be_in_messages = inquiry.violation.is_some() && has_messages(&inquiry.run);
        let may_be_in_files = inquiry.clues().iter().any(|clue| !clue.is_ambiguous());
        (stuck.is_some() || may_be_in_messages || may_be_in_files).then_some(inquiry)
    }

    /// # Errors
    /// If the strings are beyond the limits.
    pub fn of_strings(dir: &RunDir, strings: &[String]) -> Result<Inquiry, String> {
        if strings.len() > STRINGS_MAX || strings.iter().any(|string| !(1..=STRING_BYTES_MAX).contains(&string.len())) {
            return Err(format!("--follow takes up to {STRINGS_MAX} strings of 1 to {STRING_BYTES_MAX} bytes"));
        }
        let run = Run::load(dir).map_err(|error| error.to_string())?;
        Ok(Inquiry { run, violation: None, accusation: None, strings: strings.to_vec(), stuck: None, writes: 0 })
    }

    pub fn request(&self) -> Request {
        let marks = self.with_case(|_, case| self.subjects(case).1);
        Request { marks, waits_at: self.stuck.map(|(_, time)| self.epoch() + time), has_packets: false }
    }

    /// Goes on with one mark, and then with none. Returns false if there was none.
    pub fn use_fewer_marks(&mut self) -> bool {
        let marked = self.with_case(|_, case| self.subjects(case).0.iter().filter(|subject| subject.is_marked).count());
        self.writes = usize::from(marked > 1);
        marked > 0
    }

    /// Returns the time up to which a replay has to be like the run.
    pub fn until(&self) -> u64 {
        if let Some((_, time)) = self.stuck {
            return time;
        }
        self.with_case(|_, case| match (&case.answer, self.violation.as_ref().and_then(|violation| violation.time)) {
            (Some(missed), _) if case.is_missing => missed.end,
            // An operation of the witness may end after the answer that cannot be right.
            (_, Some(time)) => case.witness.iter().filter_map(|operation| operation.end).fold(time, u64::max),
            (_, None) => u64::MAX,
        })
    }

    /// Saves the result in the run's folder, and returns it.
    ///
    /// # Errors
    /// If the timeline cannot be read, or the result cannot be written.
    pub fn answer(&self, replay: &RunDir) -> Result<Paths, String> {
        let paths = self.with_case(|records, case| self.paths(records, case, replay));
        let paths = paths.map_err(|error| format!("the timeline of the replay cannot be read: {error}"))?;
        let file = if self.strings.is_empty() { self.run.dir.paths() } else { self.run.dir.followed() };
        replace_json(&file, &paths).map_err(|error| format!("{}: {error}", file.display()))?;
        Ok(paths)
    }

    fn clues(&self) -> Vec<Clue> {
        match (&self.accusation, &self.violation) {
            (Some(accusation), Some(violation)) => Clue::of_failure(accusation, violation),
            _ => Vec::new(),
        }
    }

    fn epoch(&self) -> u64 {
        self.run.epoch.unwrap_or(0)
    }

    fn with_case<T>(&self, work: impl FnOnce(&Records, &Case) -> T) -> T {
        with_records(&self.run, &[], |records| {
            let case = self.violation.as_ref().and_then(|violation| Case::of(records, violation));
            work(records, &case.unwrap_or_default())
        })
    }

    fn subjects<'a>(&self, case: &Case<'a>) -> (Vec<Subject<'a>>, Marks) {
        let value_bytes = self.run.test.as_ref().and_then(|test| test.value_bytes);
        let (mut subjects, marks) = case.subjects(&self.run.operations, value_bytes, self.writes);
        subjects.extend(self.strings.iter().map(|string| Subject::of_string(string)));
        (subjects, marks)
    }

    fn paths(&self, records: &Records, case: &Case, replay: &RunDir) -> io::Result<Paths> {
        let (subjects, _) = self.subjects(case);
        let (until, keeps_messages) = (self.until(), self.violation.is_some());
        let search = Search { subjects: &subjects, clues: self.clues(), stuck: self.stuck, keeps_messages, until };
        let reading = Reading::of(&self.run, replay, search)?;
        let until = reading.full_at.unwrap_or(until);
        let scene =
            Scene { run: &self.run, replay, records, case, parties: &reading.parties, epoch: self.epoch(), until };

        let mut answer = Paths {
            version: VERSION,
            violation: self.violation.as_ref().map(|violation| violation.summary.clone()),
            time: self.violation.as_ref().and_then(|violation| violation.time),
            paths: facts::paths(&subjects, &reading.trails, &scene),
            waits: reading.waits.as_ref().map(|waits| waits.sentences(&scene)).unwrap_or_default(),
            ..Paths::default()
        };
        self.add_calls(&reading, &scene, &mut answer);
        if let Some(time) = reading.full_at {
            let size = timeline::BYTES_MAX >> 30;
            answer.notes.push(format!("The timeline ends at {}, because it had reached {size} GiB.", at(time)));
            for path in &mut answer.paths {
                path.facts.clear();
            }
        }
        if !answer.paths.is_empty() {
            answer.notes.extend(limits(reading.has_tls));
        } else if subjects.is_empty() {
            answer.notes.extend(self.why_no_write(case));
        }
        if self.strings.is_empty() {
            answer.nearby = reading.nearby.finish(&reading.parties);
        }
        Ok(answer)
    }

    /// Adds the messages around the faults. Without the path of a write, it adds those of the ID, or else those of the
    /// program that has failed.
    fn add_calls(&self, reading: &Reading, scene: &Scene, answer: &mut Paths) {
        let calls = reading.traffic.calls();
        let faults = Vec::from_iter(scene.records.effective((0, scene.until)));
        let exchanges = faults.iter().rev().filter_map(|fault| exchange::around(fault, &calls, scene));
        answer.exchanges = exchanges.take(FAULTS_MAX).collect();
        let (Some(accusation), None) = (&self.accusation, answer.path()) else { return };

        answer.thread = id::follow(&reading.clues, accusation, reading.traffic.calls(), scene);
        match &accusation.origin {
            _ if answer.thread.is_some() => {}
            Origin { node: Some(node), .. } if accusation.checker == PROCESSES => {
                answer.last_messages = exchange::of_node(node, &calls, scene);
            }
            Origin { process: Some(command), .. } => {
                let hit = exchange::of_command(*command, &calls, scene);
                answer.last_fault = hit.as_ref().map(|hit| hit.fault);
                answer.exchanges.retain(|known| Some(known.fault) != answer.last_fault);
                answer.exchanges.extend(hit);
            }
            _ => {}
        }
        if reading.traffic.dropped > 0 {
            let notes = answer.thread.as_mut().map_or(&mut answer.notes, |thread| &mut thread.notes);
            notes.push(format!("Only the last {} messages were examined.", count(MESSAGES_MAX as u64)));
        }
    }

    fn why_no_write(&self, case: &Case) -> Vec<String> {
        let Some((_, value)) = case.writes.first() else { return Vec::new() };
        let mut notes =
            vec!["No write is followed, because the replay took another course with a recognisable value.".to_owned()];
        if value.is_some() && self.run.test.as_ref().is_some_and(|test| test.system_file.is_some()) {
            notes.push(
                "With `long_numbers = true` in `[cluster]`, new runs have such values from the start.".to_owned(),
            );
        }
        notes
    }
}

/// Returns sentences on where bytes cannot be followed.
fn limits(has_tls: bool) -> Vec<String> {
    let mut notes = Vec::new();
    if has_tls {
        notes.push("Some connections use TLS, so their bytes cannot be seen.".to_owned());
    }
    notes.push(
        "Not seen does not mean not sent: compressed, encrypted or encoded bytes, pipes, Unix sockets and memory maps do not \
         show."
            .to_owned(),
    );
    notes
}

/// A single node gets messages if the commands run beside it.
fn has_messages(run: &Run) -> bool {
    !run.is_one_machine() || run.operations.iter().any(|command| command.end_time.is_some() && command.node.is_none())
}

/// Returns the processes that hang if the failure is a hang, a deadlock, a failed command or an outage, and a time at which they do.
fn stuck(run: &Run, evidence: &Evidence, violation: Option<&Violation>) -> Option<(Stuck, u64)> {
    let results = run.results.as_ref()?;
    let has_failed = violation.is_some() || Exit::of(results) == Exit::Gate;
    let is_subject = |time: u64| match violation {
        Some(violation) => violation.time.is_some_and(|seen| seen.abs_diff(time) < KILL_TIME),
        None => true,
    };
    let mut hung = evidence.ends.iter().filter(|end| matches!(end.facts.manner, Manner::Hang | Manner::Deadlock));
    // A valid run remarks on a command that had to be stopped.
    if let Some(end) = hung.find(|end| (end.facts.excuse().is_none() || !has_failed) && is_subject(end.time)) {
        return Some((Stuck::Family(end.process), end.time));
    }
    if let Some(Violation { property, time: Some(time), .. }) = violation
        && property.starts_with(Commands::PROPERTY)
        && has_messages(run)
    {
        return Some((Stuck::HalfOpen, *time));
    }
    if !has_failed {
        return None;
    }
    let (start, end) = decisive_outage(run, results, violation)?;
    Some((Stuck::HalfOpen, start.midpoint(end)))
}
