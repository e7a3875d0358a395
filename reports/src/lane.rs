//! The state of each node over time, from the traces of the nodes and the faults that stopped them.

use crate::life::Life;
use serde::{Deserialize, Serialize};
use std::{
    borrow::Cow,
    fs::File,
    io::{BufRead, BufReader, ErrorKind},
    path::Path,
};
use whitewater_model::history::{Effect, Fault, Processes, trace::Role};

/// How long before its line a role may have changed, in ns, if the line of an earlier version does not say it.
const POLL_DELAY: u64 = 500_000_000;

/// The state of a node during a span.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// The node follows a leader or waits for one.
    Follower,
    /// The node asks the others whether it could win an election.
    PreCandidate,
    /// The node is a candidate in an election.
    Candidate,
    /// The node is the leader of its term.
    Leader,
    /// The process of the node does not exist.
    Down,
    /// The process runs, and its role is not known.
    Running,
}

impl State {
    /// All states, in the order of legends.
    pub const ALL: [State; 6] =
        [State::Leader, State::Follower, State::PreCandidate, State::Candidate, State::Down, State::Running];

    /// Returns the name that legends show.
    pub fn name(self) -> &'static str {
        match self {
            State::Follower => "follower",
            State::PreCandidate => "pre-candidate",
            State::Candidate => "candidate",
            State::Leader => "leader",
            State::Down => "down",
            State::Running => "running",
        }
    }
}

impl From<Role> for State {
    fn from(role: Role) -> State {
        match role {
            Role::Follower => State::Follower,
            Role::PreCandidate => State::PreCandidate,
            Role::Candidate => State::Candidate,
            Role::Leader => State::Leader,
        }
    }
}

/// A period in which the state and the term of a node did not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The start, in ns since the start of the run.
    pub start: u64,
    /// The end, in ns since the start of the run.
    pub end: u64,
    pub state: State,
    pub term: u64,
}

/// The states of a node over the whole run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lane {
    pub node: String,
    /// The periods with their states, in order and without overlaps.
    pub spans: Vec<Span>,
    /// The periods in which the process was paused, with its memory intact.
    pub paused: Vec<(u64, u64)>,
    /// The periods between two requests for the role in which it changed, and the time after the last request. The spans
    /// show the former role in them.
    pub unsure: Vec<(u64, u64)>,
}

/// The part of a trace file that is needed for a lane.
#[derive(Debug)]
pub struct TraceFile {
    pub node: String,
    /// The lines in order, reduced to their time and change of state.
    pub marks: Vec<Mark>,
    /// Whether the harness wrote the lines from the node's answers, so that each is later than its change.
    pub is_polled: bool,
}

/// A line of a trace.
#[derive(Clone, Copy, Debug)]
pub struct Mark {
    /// The time, in ns of the machine's monotonic clock.
    pub t: u64,
    pub change: Change,
    /// The time at which the node last reported its former role.
    pub since: Option<u64>,
}

/// The change of a node's state that a line describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The process starts, as a follower in this term.
    Start(u64),
    /// The node changes to this state in this term.
    Role(State, u64),
    /// The process ends.
    Stop,
    /// The line only shows that the process is running.
    Nothing,
}

/// The fields that are needed here. Unknown kinds of events only show that the process is running.
#[derive(Deserialize)]
struct Line<'a> {
    t: u64,
    #[serde(borrow)]
    e: Cow<'a, str>,
    role: Option<Role>,
    term: Option<u64>,
    since: Option<u64>,
}

/// Reads a trace. Incomplete lines are skipped, because a node may be killed while it writes one.
pub fn read(path: &Path, node: String, notes: &mut Vec<String>) -> TraceFile {
    let mut file = TraceFile { node, marks: Vec::new(), is_polled: false };
    let reader = match File::open(path) {
        Ok(reader) => reader,
        // The system under test may not write traces, which is no error.
        Err(error) if error.kind() == ErrorKind::NotFound => return file,
        Err(error) => {
            notes.push(format!("the trace of {} cannot be read: {error}", file.node));
            return file;
        }
    };
    let mut reader = BufReader::with_capacity(1 << 20, reader);
    let mut line = Vec::new();
    for number in 1u64.. {
        line.clear();
        match reader.read_until(b'\n', &mut line) {
            Ok(0) => break,
            Ok(_) => {}
            Err(error) => {
                notes.push(format!("the trace of {} cannot be read beyond line {number}: {error}", file.node));
                break;
            }
        }
        let Ok(Line { t, e, role, term, since }) = serde_json::from_slice(&line) else { continue };
        let change = match (&*e, role) {
            ("start", _) => Change::Start(term.unwrap_or(0)),
            ("role", Some(role)) => Change::Role(role.into(), term.unwrap_or(0)),
            ("stop", _) => Change::Stop,
            _ => Change::Nothing,
        };
        match file.marks.as_mut_slice() {
            // Of several successive lines without a change, only the time of the last one is needed. The first line of
            // the trace keeps its time, because `lanes` may need it as the start of the run.
            [_, .., last] if (last.change, change) == (Change::Nothing, Change::Nothing) => last.t = t,
            _ => file.marks.push(Mark { t, change, since }),
        }
    }
    file
}

/// Creates the lanes from the traces. `epoch` is the time on the machine's clock at which the run started. If it is
/// unknown, the lanes begin with the first line of all traces, and a note says so.
pub fn lanes(
    files: Vec<TraceFile>,
    lives: &[Life],
    epoch: Option<u64>,
    faults: &[Fault],
    [asked_until, end]: [u64; 2],
    notes: &mut Vec<String>,
) -> Vec<Lane> {
    let first = files.iter().filter_map(|file| file.marks.first()).map(|mark| mark.t).min();
    let Some(first) = first else { return Vec::new() };
    if epoch.is_none() {
        notes.push(
            "the run does not say where its time 0 lies on the nodes' clock: the role lanes begin with the first trace \
             line, so that they may be shifted against the faults"
                .into(),
        );
    }
    let epoch = epoch.unwrap_or(first);
    let with_life = |(file, life): (TraceFile, &Life)| {
        let lane =
            if file.is_polled { polled(file, life, epoch, [asked_until, end]) } else { lane(file, epoch, faults, end) };
        Lane { paused: life.paused.iter().map(|(from, to)| ((*from).min(end), (*to).min(end))).collect(), ..lane }
    };
    files.into_iter().zip(lives).map(with_life).collect()
}

/// Creates the lane of a node that was asked for its role. After a restart, the role is unknown until the next answer.
fn polled(file: TraceFile, life: &Life, epoch: u64, [asked_until, end]: [u64; 2]) -> Lane {
    let (mut changes, mut unsure) = (Vec::new(), Vec::new());
    for Mark { t, change, since } in file.marks {
        let time = t.saturating_sub(epoch);
        match change {
            // The answer may be that of a process that has ended since.
            Change::Role(state, term) if !life.is_down(time) => {
                unsure.push((since.unwrap_or(t.saturating_sub(POLL_DELAY)).saturating_sub(epoch), time));
                changes.push((time, state, term));
            }
            Change::Stop if !life.is_recorded => changes.push((time, State::Down, 0)),
            _ => {}
        }
    }
    unsure.push((changes.last().map_or(asked_until, |(time, ..)| asked_until.max(*time)), u64::MAX));
    changes.extend(life.down.iter().flat_map(|&(from, to)| [(from, State::Down, 0), (to, State::Running, 0)]));
    changes.sort_by_key(|(time, ..)| *time);
    Lane { node: file.node, spans: spans(changes, end), paused: Vec::new(), unsure }
}

fn lane(file: TraceFile, epoch: u64, faults: &[Fault], end: u64) -> Lane {
    let not_skipped = faults.iter().filter(|fault| fault.evidence.effect != Effect::Skipped);
    // `nodes_down` contains both the killed and the paused nodes.
    let of_node = not_skipped.filter(|fault| fault.nodes_down.contains(&file.node));
    let kills: Vec<u64> =
        of_node.filter(|fault| fault.processes() != Processes::Stopped).filter_map(|fault| fault.started).collect();

    let mut changes = Vec::new();
    let (mut last_seen, mut last_start) = (None, 0);
    for mark in file.marks {
        let time = mark.t.saturating_sub(epoch);
        match mark.change {
            Change::Start(term) => {
                if let Some(last_seen) = last_seen {
                    // A killed process writes no last line, so the time comes from the record of the fault. If there is
                    // none, the time of the last line is used.
                    let kill = kills.iter().copied().filter(|&kill| last_seen <= kill && kill <= time).max();
                    changes.push((kill.unwrap_or(last_seen), State::Down, 0));
                }
                changes.push((time, State::Follower, term));
                last_start = time;
            }
            Change::Role(state, term) => changes.push((time, state, term)),
            Change::Stop => changes.push((time, State::Down, 0)),
            Change::Nothing => {}
        }
        last_seen = Some(time);
    }
    // The node was killed and not restarted. It may have written a line between the recorded time of the kill and its
    // end.
    let slack = 100_000_000;
    if let Some(last_seen) = last_seen
        && let Some(kill) = kills.iter().copied().filter(|&kill| kill > last_start && kill + slack >= last_seen).min()
    {
        changes.push((kill.max(last_seen), State::Down, 0));
    }
    Lane { node: file.node, spans: spans(changes, end), paused: Vec::new(), unsure: Vec::new() }
}

/// Returns the spans up to `end`. Each change has its time, the new state and the new term.
fn spans(mut changes: Vec<(u64, State, u64)>, end: u64) -> Vec<Span> {
    changes.dedup_by_key(|&mut (_, state, term)| (state, term));
    let ends = changes.iter().skip(1).map(|(time, ..)| end.min(*time)).chain([end]);
    let spans = changes.iter().zip(ends).map(|(&(start, state, term), end)| Span { start, end, state, term });
    spans.filter(|span| span.start < span.end).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::history::Evidence;

    fn kill(node: &str, started: u64, healed: Option<u64>) -> Fault {
        Fault {
            id: 0,
            nemesis: "kill".into(),
            kind: "kill".into(),
            summary: format!("kill {node}"),
            target: "one".into(),
            nodes: vec![node.into()],
            nodes_down: vec![node.into()],
            planned: (started, started),
            started: Some(started),
            healed,
            evidence: Evidence { effect: Effect::Installed, ..Evidence::default() },
            ..Fault::default()
        }
    }

    fn file(marks: &[(u64, Change)]) -> TraceFile {
        let marks = marks.iter().map(|&(t, change)| Mark { t: 1000 + t, change, since: None }).collect();
        TraceFile { node: "n1".into(), marks, is_polled: false }
    }

    fn states(lane: &Lane) -> Vec<(u64, u64, State)> {
        lane.spans.iter().map(|span| (span.start, span.end, span.state)).collect()
    }

    #[test]
    fn a_killed_node_is_down_from_the_kill_to_its_restart() {
        let file = file(&[
            (0, Change::Start(1)),
            (10, Change::Role(State::Leader, 2)),
            (30, Change::Nothing),
            (60, Change::Start(2)),
        ]);
        let lane = lane(file, 1000, &[kill("n1", 40, Some(70))], 100);
        let expected =
            [(0, 10, State::Follower), (10, 40, State::Leader), (40, 60, State::Down), (60, 100, State::Follower)];
        assert_eq!(states(&lane), expected);
    }

    #[test]
    fn a_node_that_never_came_back_is_down_to_the_end() {
        let lane = lane(file(&[(0, Change::Start(1)), (30, Change::Nothing)]), 1000, &[kill("n1", 40, None)], 100);
        assert_eq!(states(&lane), [(0, 40, State::Follower), (40, 100, State::Down)]);
    }

    #[test]
    fn a_node_that_is_asked_runs_from_its_restart_on_and_has_no_role_until_it_answers() {
        let file =
            file(&[(0, Change::Role(State::Leader, 0)), (45, Change::Stop), (80, Change::Role(State::Leader, 0))]);
        let life = Life { down: vec![(40, 50)], is_recorded: true, ..Life::default() };
        let expected =
            [(0, 40, State::Leader), (40, 50, State::Down), (50, 80, State::Running), (80, 100, State::Leader)];
        assert_eq!(states(&polled(file, &life, 1000, [100, 100])), expected);
    }

    #[test]
    fn without_a_kill_the_last_sign_of_life_counts() {
        let lane = lane(file(&[(0, Change::Start(1)), (20, Change::Nothing), (60, Change::Start(1))]), 1000, &[], 100);
        assert_eq!(states(&lane), [(0, 20, State::Follower), (20, 60, State::Down), (60, 100, State::Follower)]);
    }
}
