//! Decides what a replay has to record for an explanation, and takes the answers from its timeline in one pass.

use super::{
    Clue, FaultMessages, Path, Paths, Thread, exchange,
    facts::Facts,
    nearby::Nearby,
    steps::Steps,
    stored,
    subject::{Case, Subject},
    traffic::{Call, MESSAGES_MAX, Traffic},
    trail::{Sighting, Tracker, Trail, Transfer},
    waits::{Stuck, Waits},
};
use crate::{
    explanation::{Question, Records, chosen, crash::Caller, decisive_outage, story::Who, with_records},
    run::Run,
    text::{at, count, plural},
};
use std::{collections::BTreeMap, io};
use whitewater_engine::nemesis::sent_at;
use whitewater_explain::{
    source_lines,
    timeline::{self, Action, Event, Found, Marks, Parties, Party, Request},
};
use whitewater_model::{
    checker::Violation,
    exit::Exit,
    history::{Effect, Fault},
    store::{RunDir, read_json, replace_json},
    test::{CommandKind, Commands},
    verdict::{Accusation, Evidence, Identity, Manner, Origin, PROCESSES},
};

const STRINGS_MAX: usize = 8;
const STRING_BYTES_MAX: usize = 1024;
const WRITES_SHOWN: usize = 2;
const FAULTS_MAX: usize = 64;
const STEPS_MAX: usize = 120;
const FRAMES_MAX: usize = 3;
/// The harness notes a hang within this time before or after it kills the process, in ns.
const KILL_TIME: u64 = 50_000_000;
/// The type and the major version of the first record of TLS.
const TLS_START: [u8; 2] = [0x16, 3];

#[doc(hidden)]
pub struct Inquiry {
    run: Run,
    violation: Option<Violation>,
    strings: Vec<String>,
    /// With the time at which they are examined.
    stuck: Option<(Stuck, u64)>,
    /// The greatest number of writes that are followed.
    writes: usize,
}

/// All that the steps and sentences about a timeline refer to.
pub(super) struct Scene<'a> {
    pub run: &'a Run,
    pub records: &'a Records<'a>,
    pub case: &'a Case<'a>,
    pub parties: &'a Parties,
    pub epoch: u64,
    /// The end of the part of the timeline that was read.
    pub until: u64,
}

/// The results of the pass over a timeline.
struct Reading {
    traffic: Traffic,
    parties: Parties,
    tracker: Tracker,
    /// Follows the clues of the failure through files.
    clue_tracker: Tracker,
    nearby: Nearby,
    waits: Option<Waits>,
    has_tls: bool,
    full_at: Option<u64>,
}

impl Inquiry {
    /// Returns `None` if a timeline would add nothing to the answer, or has done so before.
    pub fn of_failure(dir: &RunDir, question: &Question) -> Option<Inquiry> {
        let run = Run::load(dir).ok().filter(|_| !matches!(question, Question::At(_)))?;
        run.test.as_ref().filter(|test| test.deterministic)?;
        let violation = chosen(&run, question).ok()?.map(|(_, violation)| violation.clone());
        let stuck = stuck(&run, violation.as_ref());
        let is_new = Paths::read(&run, violation.as_ref()).is_none();
        let is_useful = stuck.is_some() || violation.is_some() && has_messages(&run);
        let inquiry = Inquiry { run, violation, strings: Vec::new(), stuck, writes: usize::MAX };
        (is_new && (is_useful || !inquiry.clues_for_files().is_empty())).then_some(inquiry)
    }

    /// # Errors
    /// If the strings are beyond the limits.
    pub fn of_strings(dir: &RunDir, strings: &[String]) -> Result<Inquiry, String> {
        if strings.len() > STRINGS_MAX || strings.iter().any(|it| !(1..=STRING_BYTES_MAX).contains(&it.len())) {
            return Err(format!("--follow takes up to {STRINGS_MAX} strings of 1 to {STRING_BYTES_MAX} bytes"));
        }
        let run = Run::load(dir).map_err(|error| error.to_string())?;
        Ok(Inquiry { run, violation: None, strings: strings.to_vec(), stuck: None, writes: 0 })
    }

    pub fn request(&self) -> Request {
        let marks = self.with_case(|_, case| self.subjects(case).1);
        Request { marks, waits_at: self.stuck.map(|(_, time)| self.epoch() + time), has_packets: false }
    }

    /// Goes on with one mark, and then with none. Returns false if there was none.
    pub fn use_fewer_marks(&mut self) -> bool {
        let marked = self.with_case(|_, case| self.subjects(case).0.iter().filter(|it| it.is_marked).count());
        self.writes = usize::from(marked > 1);
        marked > 0
    }

    /// Returns the time up to which a replay has to be like the run.
    pub fn until(&self) -> u64 {
        let missed = self.with_case(|_, case| case.answer.as_ref().filter(|_| case.is_missing).map(|it| it.end));
        // An operation of the witness may end after the answer that cannot be right.
        let last_end = self.with_case(|_, case| case.witness.iter().filter_map(|it| it.end).max());
        let of_violation =
            self.violation.as_ref().and_then(|violation| violation.time).map(|time| time.max(last_end.unwrap_or(0)));
        self.stuck.map(|(_, time)| time).or(missed).or(of_violation).unwrap_or(u64::MAX)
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

    fn accusation(&self) -> Option<Accusation> {
        let violation = self.violation.as_ref()?;
        let all = Evidence::read(&self.run.dir, self.run.results.as_ref()?).accusations;
        all.into_iter().find(|it| it.summary == violation.summary && it.time == violation.time)
    }

    fn clues(&self) -> Vec<Clue> {
        let failure = self.accusation().zip(self.violation.as_ref());
        failure.map(|(accusation, violation)| Clue::of_failure(&accusation, violation)).unwrap_or_default()
    }

    /// A short number is in most files by chance.
    fn clues_for_files(&self) -> Vec<Clue> {
        self.clues().into_iter().filter(|clue| !clue.is_ambiguous()).collect()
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

    fn read(&self, replay: &RunDir, subjects: &[Subject], clues: &[Clue], until: u64) -> io::Result<Reading> {
        let mut reading = Reading {
            traffic: Traffic::default(),
            parties: Parties::new(self.run.lives.iter().map(|life| life.node.clone()).collect()),
            tracker: Tracker::new(subjects),
            clue_tracker: Tracker::new(&Vec::from_iter(clues.iter().map(|clue| Subject::of_string(&clue.text)))),
            nearby: Nearby::default(),
            waits: self.stuck.map(|(stuck, time)| Waits::new(stuck, time.saturating_sub(KILL_TIME))),
            has_tls: false,
            full_at: None,
        };
        for event in timeline::read(&replay.timeline())? {
            let mut event = event?;
            event.time = event.time.saturating_sub(self.epoch());
            if event.time > until.saturating_add(KILL_TIME) {
                break;
            }
            reading.parties.observe(&event);
            reading.waits.iter_mut().for_each(|waits| waits.observe(&event, &reading.parties, self.epoch()));
            if event.time <= until {
                reading.has_tls |= matches!(&event.action, Action::Send(_, bytes) if is_start_of_tls(bytes));
                reading.full_at = (event.action == Action::Full).then_some(event.time);
                reading.tracker.observe(&event, &reading.parties, self.epoch(), |_| true);
                if !clues.is_empty() && is_of_stored_data(&event, &reading.parties) {
                    let is_whole = |found: &Found| stored::is_whole(&clues[found.subject], found.neighbours);
                    reading.clue_tracker.observe(&event, &reading.parties, self.epoch(), is_whole);
                }
                if self.violation.is_some() {
                    reading.traffic.observe(&event, &reading.parties);
                }
                reading.nearby.observe(event, &reading.parties);
            }
        }
        Ok(reading)
    }

    fn paths(&self, records: &Records, case: &Case, replay: &RunDir) -> io::Result<Paths> {
        let (subjects, _) = self.subjects(case);
        let until = self.until();
        let clues = self.clues_for_files();
        let Reading { traffic, mut parties, tracker, clue_tracker, nearby, waits, has_tls, full_at } =
            self.read(replay, &subjects, &clues, until)?;
        let until = full_at.unwrap_or(until);
        let mut trails = tracker.finish(&mut parties);
        let mut clue_trails = clue_tracker.finish(&mut parties);
        for (position, life) in self.run.lives.iter().enumerate() {
            let record = read_json(&replay.node_files(&life.node)).unwrap_or_default();
            for trail in trails.iter_mut().chain(&mut clue_trails) {
                trail.add_losses(Party::Node(position), &record, self.epoch(), until);
            }
        }
        let scene = Scene { run: &self.run, records, case, parties: &parties, epoch: self.epoch(), until };
        let mut paths = scene.paths(&subjects, &trails, replay);

        let mut notes = Vec::new();
        if let Some(time) = full_at {
            notes.push(format!(
                "The timeline ends at {}, because it had reached {} GiB.",
                at(time),
                timeline::BYTES_MAX >> 30
            ));
            paths.iter_mut().for_each(|path| path.facts.clear());
        }
        if !paths.is_empty() {
            notes.extend(has_tls.then(|| "Some connections use TLS, so their bytes cannot be seen.".to_owned()));
            notes.push(
                "Not seen does not mean not sent: compressed, encrypted or encoded bytes, pipes, Unix sockets and memory maps \
                 do not show."
                    .to_owned(),
            );
        } else if let Some((_, value)) = case.writes.first() {
            notes.push(
                "No write is followed, because the replay took another course with a recognisable value.".to_owned(),
            );
            if value.is_some() && self.run.test.as_ref().is_some_and(|test| test.system_file.is_some()) {
                notes.push(
                    "With `long_numbers = true` in `[cluster]`, new runs have such values from the start.".to_owned(),
                );
            }
        }
        let mut answer = Paths {
            violation: self.violation.as_ref().map(|violation| violation.summary.clone()),
            paths,
            waits: waits.map(|waits| waits.sentences(&scene, replay)).unwrap_or_default(),
            notes,
            nearby: if self.strings.is_empty() { nearby.finish(&parties) } else { Vec::new() },
            ..Paths::default()
        };
        let mut in_files = clues.iter().zip(&clue_trails);
        let with_files = |of_messages: Option<Thread>| {
            let Some(mut thread) = of_messages else {
                return in_files.find_map(|(clue, trail)| stored::follow(clue, trail, &scene, replay));
            };
            if let Some((_, trail)) = in_files.find(|(clue, _)| **clue == thread.clue) {
                stored::add_disk_loss(&mut thread, trail, &scene);
            }
            Some(thread)
        };
        self.add_calls(&traffic, with_files, &scene, &mut answer);
        Ok(answer)
    }

    fn add_calls(
        &self,
        traffic: &Traffic,
        with_files: impl FnOnce(Option<Thread>) -> Option<Thread>,
        scene: &Scene,
        answer: &mut Paths,
    ) {
        let calls = traffic.calls();
        let has_path = answer.paths.first().is_some_and(|path| !path.steps.is_empty());
        if let Some(accusation) = self.accusation().filter(|_| !has_path) {
            let is_node = accusation.checker == PROCESSES;
            answer.last_messages = exchange::last_of(&accusation.origin, is_node, &calls, scene);
            let mut clues = self.clues();
            clues.extend(scene.case.writes.first().and_then(|(_, value)| *value).map(Clue::of_value));
            // A value that no client has written, such as a generated ID.
            let last = scene.case.witness.last().and_then(|it| scene.records.operation(it));
            clues.extend(last.and_then(|it| it.output.as_u64().or(it.output[1].as_u64())).map(Clue::of_value));
            let calls = without_check(&accusation, traffic.calls(), scene);
            answer.thread = with_files(clues.iter().find_map(|clue| Thread::follow(clue, &calls, scene)));
            if let Some(thread) = answer.thread.as_mut().filter(|_| !is_node && scene.case.witness.is_empty()) {
                let output = self.violation.iter().flat_map(|it| it.explanation.iter().rev());
                let other = output
                    .flat_map(|line| Clue::all_in(line))
                    .find(|other| !other.may_be_name() && other.is_sibling_of(&thread.clue));
                thread.notes.extend(
                    other.map(|it| format!("The output also names `{it}`; `explain --follow` shows any other ID.")),
                );
            }
        }
        if traffic.dropped > 0 && !has_path {
            let notes = answer.thread.as_mut().map_or(&mut answer.notes, |thread| &mut thread.notes);
            notes.push(format!("Only the last {} messages were examined.", count(MESSAGES_MAX as u64)));
        }
        let is_shown = |fault: &&Fault| {
            fault.evidence.effect == Effect::Installed
                && fault.started <= Some(scene.until)
                && (!has_path || sent_at(fault).is_some())
        };
        for fault in self.run.faults.iter().rev().filter(is_shown).take(FAULTS_MAX) {
            let has_clue = answer.thread.as_ref().is_some_and(|thread| thread.faults.contains(&fault.id));
            answer.exchanges.extend(exchange::around(fault, &calls, scene).map(|it| FaultMessages { has_clue, ..it }));
        }
    }
}

/// A check only looks at the damage, so its own calls would hide how that came about.
fn without_check<'a>(accusation: &Accusation, mut calls: Vec<Call<'a>>, scene: &Scene) -> Vec<Call<'a>> {
    if let Origin { identity: Identity::Command { command, .. }, process: Some(check), .. } = &accusation.origin
        && CommandKind::is(command, CommandKind::CHECKS)
    {
        calls.retain(|call| !scene.parties.descends_from(call.process(), *check));
    }
    calls
}

/// A single node gets messages if the commands run beside it.
fn has_messages(run: &Run) -> bool {
    !run.is_one_machine() || run.operations.iter().any(|it| it.end_time.is_some() && it.node.is_none())
}

/// The files of clients only say what the system should have.
fn is_of_stored_data(event: &Event, parties: &Parties) -> bool {
    matches!(event.action, Action::File { .. } | Action::Sync { .. }) && parties.of(event.process) != Party::Clients
}

fn is_start_of_tls(bytes: &[u8]) -> bool {
    // The rest of the header is a minor version and a length. A ClientHello has the type 1.
    matches!(bytes.strip_prefix(&TLS_START), Some([1..=3, _, _, 1, ..]))
}

/// Returns the processes that hang if the failure is a hang, a deadlock, a failed command or an outage, and a time at which they do.
fn stuck(run: &Run, violation: Option<&Violation>) -> Option<(Stuck, u64)> {
    let results = run.results.as_ref()?;
    let has_failed = violation.is_some() || Exit::of(results) == Exit::Gate;
    let ends = Evidence::read(&run.dir, results).ends;
    let mut hung = ends.iter().filter(|end| matches!(end.facts.manner, Manner::Hang | Manner::Deadlock));
    let is_subject = |time: u64| violation.is_none_or(|it| it.time.is_some_and(|seen| seen.abs_diff(time) < KILL_TIME));
    // A valid run remarks on a command that had to be stopped.
    if let Some(end) = hung.find(|end| (end.facts.excuse().is_none() || !has_failed) && is_subject(end.time)) {
        return Some((Stuck::Family(end.process), end.time));
    }
    if let Some(time) =
        violation.filter(|it| it.property.starts_with(Commands::PROPERTY) && has_messages(run)).and_then(|it| it.time)
    {
        return Some((Stuck::HalfOpen, time));
    }
    decisive_outage(run, results, violation)
        .filter(|_| has_failed)
        .map(|(start, end)| (Stuck::Nodes { outage: start }, start.midpoint(end)))
}

/// Returns the first frames of the program's own code in each stack.
pub(super) fn sources(replay: &RunDir, stacks: impl Iterator<Item = u64>) -> BTreeMap<u64, Vec<String>> {
    let all = source_lines::frames(replay, &Vec::from_iter(stacks));
    let own = all.into_iter().map(|(stack, frames)| {
        let named = frames.iter().map(Caller::of).filter(|frame| !frame.is_runtime && frame.is_named());
        (stack, named.take(FRAMES_MAX).map(|frame| frame.to_string()).collect())
    });
    own.collect()
}

impl Scene<'_> {
    /// Returns the path of each string. Of the writes, the first repeated one stands alone.
    fn paths(&self, subjects: &[Subject], trails: &[Trail], replay: &RunDir) -> Vec<Path> {
        let mut chosen =
            Vec::from_iter(subjects.iter().zip(trails).map(|(subject, trail)| Facts { scene: self, subject, trail }));
        let repeats = chosen.iter().enumerate().filter_map(|(position, it)| Some((it.repeat(&chosen)?, position)));
        let repeat = repeats.min();
        if let Some((_, position)) = repeat {
            chosen = vec![chosen.swap_remove(position)];
        } else if let Some(first) = subjects.first().and_then(|subject| subject.operation) {
            if Marks::is_addition(first) && !self.case.is_missing {
                // An addition that no node has repeated can still count twice if a node reads it again.
                let node = self.case.answer.as_ref().and_then(|answer| self.parties.named(answer.node?));
                chosen.sort_by_key(|it| !it.trail.reads.iter().any(|(seen, _)| Some(seen.party) == node));
            }
            chosen.truncate(if Marks::is_addition(first) { 1 } else { WRITES_SHOWN });
        }
        let steps = Vec::from_iter(chosen.iter().map(|it| Steps::of(self, it.subject, it.trail).shortened(STEPS_MAX)));
        let sources = sources(replay, steps.iter().flat_map(|it| &it.steps).map(|(_, stack)| *stack));
        let path = |(facts, Steps { steps, left_out, .. }): (&Facts, Steps)| {
            let mut notes = facts.notes();
            notes.extend((left_out > 0).then(|| {
                format!("{} left out.", plural(left_out, "further occurrence is", "further occurrences are"))
            }));
            let with_source =
                |(step, stack)| super::PathStep { source: sources.get(&stack).cloned().unwrap_or_default(), ..step };
            Path {
                title: facts.subject.title.clone(),
                facts: repeat.as_ref().map_or_else(|| facts.sentences(), |((_, text), _)| vec![text.clone()]),
                steps: steps.into_iter().map(with_source).collect(),
                notes,
                is_repeated: repeat.is_some(),
                repeated_at: repeat.as_ref().map(|((times, _), _)| times.clone()).unwrap_or_default(),
            }
        };
        chosen.iter().zip(steps).map(path).collect()
    }

    pub fn receiver(&self, sent: &Transfer) -> Option<Party> {
        let party = sent.read.map(|(_, party)| party).or_else(|| self.parties.receiver(sent.flow))?;
        // A node opens no connection to a client, but to a proxy whose other side is not known.
        (party != Party::Clients || sent.seen.party == party || !sent.flow.id.is_from_opener()).then_some(party)
    }

    pub fn label(&self, seen: &Sighting) -> Who {
        self.label_at(seen.party, seen.time)
    }

    pub fn label_at(&self, party: Party, time: u64) -> Who {
        Who::at(self.run, self.records, self.parties.name(party), time)
    }
}
