//! Shows the progress of a run: as a live display on a terminal, and as plain lines elsewhere. Everything is written to
//! standard error, because standard output is reserved for the result.

use crate::{
    fault_row::named,
    headline::{Headline, found, ink, sign},
    paint::{Ink, Painter},
    text::{clip, count, duration, duration_of, plural},
    wrap::{COLUMNS, wrap},
};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::{
    io::{IsTerminal, Write},
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};
use whitewater_engine::runner::{OR_MORE, Observer, Phase, Progress, RunEvent, SetupProgress};
use whitewater_model::{
    history::{Effect, Fault},
    labels::NodeLabels,
    test::Commands,
    verdict::OWN_CHECK,
};

/// The time between two progress lines without a terminal.
const PROGRESS_EVERY: Duration = Duration::from_secs(2);
/// The real time after which a set-up gets a line, and between two of these.
const SETUP_EVERY: Duration = Duration::from_secs(10);
/// The column in which the text of a line begins, after the time and the word.
const TEXT: usize = 20;
/// The column in which the text of the live display begins.
const BAR_TEXT: usize = 10;

/// An observer that reports the events of a run on standard error.
pub struct Console {
    painter: Painter,
    labels: NodeLabels,
    /// The live display, or `None` if plain lines are written.
    bar: Option<ProgressBar>,
    out: Mutex<Box<dyn Write + Send>>,
    state: Mutex<State>,
}

struct State {
    time_limit: Duration,
    /// Whether the workload may go on after its time limit.
    is_open: bool,
    /// The phases so far, and when each began.
    phases: Vec<(Phase, Instant)>,
    last_line: Option<Instant>,
    /// The real time of the last line about the set-up.
    last_setup_line: Instant,
    /// The folder with the logs of the nodes, until a slow set-up has named it.
    logs: Option<std::path::PathBuf>,
    virtual_time: Option<Instant>,
}

impl State {
    fn now(&self) -> Instant {
        self.virtual_time.unwrap_or_else(Instant::now)
    }
}

impl Default for Console {
    fn default() -> Self {
        Console::new()
    }
}

impl Console {
    /// Creates a console that detects whether standard error is a terminal and supports colours.
    pub fn new() -> Console {
        let stderr = std::io::stderr();
        let colour = anstream::AutoStream::choice(&stderr) != anstream::ColorChoice::Never;
        let bar = stderr.is_terminal().then(|| {
            let bar = ProgressBar::with_draw_target(Some(1), ProgressDrawTarget::stderr_with_hz(10));
            let template = "{prefix}{bar:20}  {msg}";
            let style = ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar());
            bar.set_style(style.progress_chars("━╸─"));
            bar
        });
        Console::with(bar, Painter { colour }, Box::new(stderr))
    }

    #[doc(hidden)]
    #[must_use]
    pub fn with_labels(self, labels: NodeLabels) -> Console {
        Console { labels, ..self }
    }

    fn with(bar: Option<ProgressBar>, painter: Painter, out: Box<dyn Write + Send>) -> Console {
        let state = State {
            time_limit: Duration::ZERO,
            is_open: false,
            phases: Vec::new(),
            last_line: None,
            last_setup_line: Instant::now(),
            logs: None,
            virtual_time: None,
        };
        Console { painter, labels: NodeLabels::default(), bar, out: Mutex::new(out), state: Mutex::new(state) }
    }

    /// Writes lines above the live display. Errors are ignored, because a closed pipe must not stop a run.
    fn write(&self, lines: &str) {
        let write = || {
            let mut out = self.out.lock().unwrap_or_else(PoisonError::into_inner);
            let _ = writeln!(out, "{lines}").and_then(|()| out.flush());
        };
        match &self.bar {
            Some(bar) => bar.suspend(write),
            None => write(),
        }
    }

    /// Wraps a text to the width of the terminal and indents further lines to `column`. Without a terminal, the text
    /// stays on one line, so that it is easier to search.
    fn lines(&self, column: usize, text: &str) -> String {
        let width = if self.bar.is_some() { COLUMNS - column } else { usize::MAX };
        wrap(text, width).join(&format!("\n{:column$}", ""))
    }

    /// Writes a line with the time of the run, a word for the kind of event, and a text.
    fn entry(&self, time: Option<Duration>, word: &str, ink: Ink, text: &str) {
        self.verbatim_entry(time, word, ink, &self.labels.apply(text));
    }

    fn verbatim_entry(&self, time: Option<Duration>, word: &str, ink: Ink, text: &str) {
        let time = time.map_or_else(String::new, |time| format!("{:.1} s", time.as_secs_f64()));
        let time = self.painter.paint(Ink::Faint, format!("{time:>8}"));
        let word = self.painter.paint(ink, format!("{word:<8}"));
        self.write(&format!("{time}  {word}  {}", self.lines(TEXT, text)));
    }

    fn state<T>(&self, with: impl FnOnce(&mut State) -> T) -> T {
        with(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns the time since the start of the workload, which faults and reports use, too. Returns `None` before that.
    fn now(&self) -> Option<Duration> {
        self.state(|state| {
            let workload = state.phases.iter().find(|(phase, _)| *phase == Phase::Workload);
            workload.map(|(_, begin)| state.now() - *begin)
        })
    }

    fn phase(&self, phase: Phase) {
        let (limit, is_open) = self.state(|state| {
            state.phases.push((phase, state.now()));
            (state.time_limit, state.is_open)
        });
        let (word, mut text) = phase_words(phase, limit);
        if is_open && phase == Phase::Workload {
            text += OR_MORE;
        }
        self.entry(self.now(), word, Ink::Strong, &text);
        if let Some(bar) = &self.bar {
            bar.set_prefix(format!("{word:<BAR_TEXT$}"));
            bar.set_message("");
            bar.tick();
        }
    }

    fn progress(&self, progress: &Progress) {
        let Some(bar) = &self.bar else { return self.progress_line(progress) };
        let (limit, phase) = self.state(|state| (state.time_limit, state.phases.last().map(|(phase, _)| *phase)));
        let millis = |length: Duration| u64::try_from(length.as_millis()).unwrap_or(u64::MAX);
        bar.set_length(millis(limit).max(1));
        bar.set_position(millis(progress.elapsed.min(limit)));
        let elapsed = progress.elapsed.as_secs_f64();
        let clock = match phase {
            Some(Phase::Workload) if progress.elapsed <= limit => format!("{elapsed:.1} of {} s", limit.as_secs_f64()),
            _ => format!("{elapsed:.1} s"),
        };
        let (ink, faults) = match progress.faults.as_slice() {
            [] => (Ink::Faint, "no fault in force".to_owned()),
            faults => (Ink::Doubt, format!("in force: {}", self.labels.apply(&faults.join(" · ")))),
        };
        let fitting = |text: &str| clip(text, COLUMNS - BAR_TEXT);
        let (counts, faults) = (fitting(&counts(progress)), self.painter.paint(ink, fitting(&faults)));
        bar.set_message(format!("{clock}{}\n{:BAR_TEXT$}{counts}\n{:BAR_TEXT$}{faults}", leader(progress), "", ""));
    }

    fn progress_line(&self, progress: &Progress) {
        let is_due = self.state(|state| {
            let is_due = state.last_line.is_none_or(|last| last.elapsed() >= PROGRESS_EVERY);
            if is_due {
                state.last_line = Some(Instant::now());
            }
            is_due
        });
        if is_due {
            let mut text = format!("{}{}", counts(progress), leader(progress));
            if !progress.faults.is_empty() {
                text += &format!(" · in force: {}", progress.faults.join(" · "));
            }
            self.entry(Some(progress.elapsed), "running", Ink::Faint, &text);
        }
    }

    fn fault_started(&self, fault: &Fault) {
        let Some(started) = fault.started else { return self.fault_skipped(fault) };
        let text = format!("{}{}", named(fault), chosen(fault));
        self.entry(Some(Duration::from_nanos(started)), "fault", Ink::Doubt, &text);
    }

    fn fault_skipped(&self, fault: &Fault) {
        let text = format!("{} not attempted: {}", named(fault), fault.evidence.note);
        self.entry(Some(Duration::from_nanos(fault.planned.0)), "skipped", Ink::Doubt, &text);
    }

    fn fault_healed(&self, fault: &Fault) {
        let Some(started) = fault.started else { return self.fault_skipped(fault) };
        let (ink, effect) = match fault.evidence.effect {
            Effect::Installed => (Ink::Good, ""),
            Effect::Skipped => (Ink::Doubt, "not attempted: "),
            Effect::Indeterminate => (Ink::Doubt, "no effect shown: "),
        };
        let (time, word, length) = match fault.healed {
            Some(healed) => {
                let length = format!(" after {}", duration(healed.saturating_sub(started)));
                (Some(Duration::from_nanos(healed)), "healed", length)
            }
            None => (self.now(), "unhealed", String::new()),
        };
        self.entry(time, word, ink, &format!("{}{length} · {effect}{}", named(fault), fault.evidence.note));
    }
}

impl Observer for Console {
    fn set_time(&self, now: Instant) {
        self.state(|state| state.virtual_time = Some(now));
    }

    fn observe_setup(&self, progress: &SetupProgress) {
        if self.state(|state| state.last_setup_line.elapsed() < SETUP_EVERY) {
            return;
        }
        self.state(|state| state.last_setup_line = Instant::now());
        let is_virtual = self.state(|state| state.virtual_time.is_some());
        let time = if is_virtual { " of virtual time" } else { "" };
        let awaited = match progress.awaited.as_slice() {
            [] => "all nodes are ready; waiting for the system".to_owned(),
            [node] => format!("{node} is not ready"),
            [node, later @ ..] => format!("{node} is not ready; still to be asked: {}", later.join(" ")),
        };
        let seconds = progress.elapsed.as_secs_f64();
        self.entry(None, "setup", Ink::Faint, &format!("after {seconds:.1} s{time}, {awaited}"));
        if let Some(logs) = self.state(|state| state.logs.take()) {
            self.verbatim_entry(None, "setup", Ink::Faint, &format!("the nodes' logs are in {}", logs.display()));
        }
    }

    fn set_open_ended(&self, is_open: bool) {
        self.state(|state| state.is_open = is_open);
    }

    fn observe(&self, event: &RunEvent) {
        match event {
            RunEvent::Started { summary, seed, directory, time_limit } => {
                self.state(|state| state.time_limit = *time_limit);
                self.state(|state| state.logs = Some(directory.join("nodes")));
                // The seed is printed first, so that it is known even if the run fails at once.
                let seed = format!("seed {seed}");
                let column = seed.chars().count() + 3;
                self.write(&format!("{} · {}", self.painter.paint(Ink::Strong, seed), self.lines(column, summary)));
                self.write(&self.painter.paint(Ink::Faint, directory.display()));
            }
            RunEvent::Phase(phase) => self.phase(*phase),
            RunEvent::Progress(progress) => self.progress(progress),
            RunEvent::FaultStarted(fault) => self.fault_started(fault),
            RunEvent::FaultHealed(fault) => self.fault_healed(fault),
            RunEvent::Warning(text) => self.entry(self.now(), "warning", Ink::Doubt, text),
            RunEvent::Judged { name, result } => {
                let quotes_program = [OWN_CHECK, Commands::NAME].contains(&name.as_str());
                let text = if quotes_program { found(result) } else { self.labels.apply(&found(result)) };
                self.verbatim_entry(self.now(), sign(result), ink(result), &format!("{name}: {text}"));
            }
            RunEvent::Finished { results, .. } => {
                let times = self.state(|state| times(&state.phases, state.now()));
                self.entry(self.now(), "time", Ink::Faint, &times);
                let headline = Headline::new(results);
                self.entry(self.now(), "verdict", headline.tone.into(), headline.word);
                if let Some(bar) = &self.bar {
                    bar.finish_and_clear();
                }
            }
        }
    }
}

fn phase_words(phase: Phase, limit: Duration) -> (&'static str, String) {
    match phase {
        Phase::Setup => ("setup", "nodes start and get ready".into()),
        Phase::Workload => ("workload", format!("operations run for {}", duration_of(limit))),
        Phase::Heal => ("heal", "all faults end now".into()),
        Phase::Recovery => ("recovery", "waiting for the system to recover".into()),
        Phase::FinalReads => ("reads", "clients make the final requests".into()),
        Phase::Check => ("check", "judging the record".into()),
        Phase::Teardown => ("teardown", "nodes end".into()),
    }
}

/// Returns the duration of each phase, such as `setup 410 ms · workload 20 s`.
fn times(phases: &[(Phase, Instant)], end: Instant) -> String {
    let ends = phases.iter().skip(1).map(|(_, begin)| *begin).chain([end]);
    let times = phases.iter().zip(ends).map(|((phase, begin), end)| {
        let (word, _) = phase_words(*phase, Duration::ZERO);
        format!("{word} {}", duration_of(end - *begin))
    });
    times.collect::<Vec<_>>().join(" · ")
}

/// Returns the numbers of operations, such as `4,120 ok · 12 fail · 3 info · 203/s`.
fn counts(progress: &Progress) -> String {
    let rate = count(progress.rate.max(0.0).round() as u64);
    let [ok, fail, info] = [progress.ok, progress.fail, progress.info].map(count);
    format!("{ok} ok · {fail} fail · {info} info · {rate}/s")
}

/// Returns the leader and its term, such as ` · leader n3 · term 4`, or nothing if the nodes have never named a leader.
/// A system without terms reports 0.
fn leader(progress: &Progress) -> String {
    if progress.leader.is_none() && progress.term == 0 {
        return String::new();
    }
    let leader = progress.leader.as_ref().map_or_else(|| "no leader".to_owned(), |leader| format!("leader {leader}"));
    match progress.term {
        0 => format!(" · {leader}"),
        term => format!(" · {leader} · term {term}"),
    }
}

fn chosen(fault: &Fault) -> String {
    let nodes = match fault.nodes.len() {
        _ if fault.target.is_empty() || fault.target == fault.kind => return String::new(),
        nodes => plural(nodes as u64, "node", "nodes"),
    };
    format!(" (target: {}, {nodes})", fault.target)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{io, sync::Arc};
    use whitewater_model::{checker::CheckResult, history::Evidence};

    #[derive(Clone, Default)]
    struct Memory(Arc<Mutex<Vec<u8>>>);

    impl Write for Memory {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().expect("not poisoned").write(bytes)
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    struct ClosedPipe;

    impl Write for ClosedPipe {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(io::ErrorKind::BrokenPipe.into())
        }
        fn flush(&mut self) -> io::Result<()> {
            Err(io::ErrorKind::BrokenPipe.into())
        }
    }

    fn fault() -> Fault {
        Fault {
            id: 0,
            nemesis: "partition".into(),
            kind: "halves".into(),
            summary: "n1 n3 | n2 n4 n5".into(),
            target: "leader".into(),
            nodes: vec!["n1".into(), "n3".into()],
            started: Some(5_000_000_000),
            healed: Some(10_200_000_000),
            evidence: Evidence {
                effect: Effect::Installed,
                note: "1,204 messages dropped on 12 links".into(),
                ..Evidence::default()
            },
            ..Fault::default()
        }
    }

    fn events() -> Vec<RunEvent> {
        vec![
            RunEvent::Started {
                summary: "raft · register · partition · 5 nodes · 10 clients · 20s".into(),
                seed: 4211,
                directory: "runs/x".into(),
                time_limit: Duration::from_secs(20),
            },
            RunEvent::Phase(Phase::Workload),
            RunEvent::Progress(Progress { ok: 4120, leader: Some("n3".into()), term: 4, ..Progress::default() }),
            RunEvent::Progress(Progress::default()),
            RunEvent::FaultStarted(fault()),
            RunEvent::FaultHealed(fault()),
            RunEvent::FaultStarted(Fault { started: None, ..fault() }),
            RunEvent::Warning("n2 answered slowly".into()),
            RunEvent::Judged { name: "linearizability".into(), result: CheckResult::default() },
            RunEvent::Finished { results: Box::default(), directory: "runs/x".into() },
        ]
    }

    #[test]
    fn without_a_terminal_a_run_is_told_in_plain_lines_with_the_seed_first() {
        let memory = Memory::default();
        let console = Console::with(None, Painter { colour: false }, Box::new(memory.clone()));
        events().iter().for_each(|event| console.observe(event));
        let text = String::from_utf8(memory.0.lock().expect("not poisoned").clone()).expect("UTF-8");
        assert!(text.starts_with("seed 4211 · raft · register"), "{text}");
        assert!(!text.contains('\x1b'), "no colour codes: {text}");
        assert!(
            text.contains("5.0 s  fault     partition halves: n1 n3 | n2 n4 n5 (target: leader, 2 nodes)"),
            "{text}"
        );
        assert!(text.contains("after 5.20 s · 1,204 messages dropped on 12 links"), "{text}");
        assert_eq!(text.matches("running").count(), 1, "the second progress comes too soon: {text}");
        assert!(text.contains("skipped   partition halves"), "{text}");
    }

    #[test]
    fn on_a_terminal_a_run_is_told_in_80_columns_and_in_one_time() {
        let memory = Memory::default();
        let bar = ProgressBar::with_draw_target(Some(1), ProgressDrawTarget::hidden());
        let console = Console::with(Some(bar), Painter { colour: false }, Box::new(memory.clone()));
        console.observe(&RunEvent::Phase(Phase::Setup));
        events().iter().for_each(|event| console.observe(event));
        let result = CheckResult::not_judged("nothing was demanded".into());
        console.observe(&RunEvent::Judged { name: "availability".into(), result });
        console.observe(&RunEvent::Warning("a long story, ".repeat(20)));
        let text = String::from_utf8(memory.0.lock().expect("not poisoned").clone()).expect("UTF-8");
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        assert!(text.starts_with("          setup     nodes"), "{text}");
        assert!(text.contains("   0.0 s  workload  operations"), "the time of faults begins here: {text}");
        assert!(text.contains("   0.0 s  ✓         linearizability:"), "{text}");
        assert!(text.contains("   0.0 s  –         availability: not judged: nothing was demanded"), "{text}");
    }

    #[test]
    fn only_a_slow_setup_gets_lines() {
        let memory = Memory::default();
        let console = Console::with(None, Painter { colour: false }, Box::new(memory.clone()));
        let mut progress = SetupProgress::default();
        progress.elapsed = Duration::from_millis(2500);
        progress.awaited = vec!["n2".into(), "n3".into()];
        console.set_time(Instant::now());
        console.state(|state| state.last_setup_line += 100 * SETUP_EVERY);
        console.observe_setup(&progress);
        console.state(|state| state.last_setup_line -= 101 * SETUP_EVERY);
        console.observe_setup(&progress);
        let text = String::from_utf8(memory.0.lock().expect("not poisoned").clone()).expect("UTF-8");
        assert_eq!(text.trim(), "setup     after 2.5 s of virtual time, n2 is not ready; still to be asked: n3");
    }

    #[test]
    fn a_system_without_terms_shows_none() {
        let shown = |term| leader(&Progress { leader: Some("n3".into()), term, ..Progress::default() });
        assert_eq!([shown(0), shown(4)], [" · leader n3", " · leader n3 · term 4"]);
    }

    #[test]
    fn where_the_time_went_is_told_by_phases() {
        let begin = Instant::now();
        let phases = [(Phase::Setup, begin), (Phase::Workload, begin + Duration::from_millis(410))];
        assert_eq!(times(&phases, begin + Duration::from_millis(20_410)), "setup 410 ms · workload 20 s");
        assert_eq!(times(&[], begin), "");
    }

    #[test]
    fn a_closed_pipe_does_not_stop_a_run() {
        let console = Console::with(None, Painter { colour: true }, Box::new(ClosedPipe));
        events().iter().for_each(|event| console.observe(event));
        let bar = ProgressBar::with_draw_target(Some(1), ProgressDrawTarget::hidden());
        let console = Console::with(Some(bar), Painter { colour: true }, Box::new(ClosedPipe));
        events().iter().for_each(|event| console.observe(event));
    }
}
