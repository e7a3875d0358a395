//! Gives each kind of request to a dependency each answer that fits it.
//!
//! Simulations show the kinds, and how often they come. Most come again and again, and the start of a system costs more than a
//! fault, so a trial has many faults. All wait from its start, and each request gets at most one of them. Without simulations, a first trial gives the answers to any request, and so shows the kinds.

use super::{Ended, Source, Stage};
use crate::{
    history::{Effect, Fault, Link},
    nemesis::{Aim, EPISODE, FaultKind, PlannedFault, Target, is_suitable},
    points::{MessageKind, Point, Sending},
    search::{
        Settings, Space, State, Tally, Trial,
        corpus::Corpus,
        draw::{Chance, Draw, Place, Rng, Timeline, between},
        state::Gap,
    },
    system::tests_clients,
    test::CommandKind,
};
use rand::{RngExt, seq::IndexedRandom};
use serde::{Deserialize, Serialize};
use simulator::message::Fate;
use std::{collections::BTreeMap, time::Duration};
use whitewater_protocols::{Access, Answer, RequestKind};

/// With more, a finding would take too many trials to shrink.
const FAULTS_MAX: usize = 32;
/// The greatest number of kinds of requests.
const KINDS_MAX: usize = 200;
/// Requests of one kind often come in a row, with other meanings. The tries of an answer take turns among so many.
const OCCURRENCES: u64 = 4;
/// The usual pause of a library before its first retry, and the least time between two requests that a trial counts on.
const BACKOFF: Duration = Duration::from_millis(300);
const PERIOD_MIN: Duration = Duration::from_millis(20);
/// An error that hits retries lasts between these times. Most libraries give up within them.
const RETRIES: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(8)];

/// A trial is cut to this part of the rest of the budget. The other part is for its start and its checks.
const LAST_TRIAL_SHARE: f64 = 0.6;

/// The status or the code, and whether all retries get it.
type Error = (&'static str, bool);

/// A client treats most statuses alike, so each comes only once or twice. Retries hide a single error before the effect.
const ERRORS_BEFORE: [Error; 3] = [("500", true), ("503", false), ("429", false)];
const ERRORS_AFTER: [Error; 2] = [("500", false), ("502", true)];
/// The same for Kafka. Each code that makes a client look for another broker comes once, and each other one also lasts.
const CODES_BEFORE: [Error; 5] = [
    ("NOT_LEADER_OR_FOLLOWER", false),
    ("NOT_ENOUGH_REPLICAS", true),
    ("NOT_COORDINATOR", false),
    ("COORDINATOR_NOT_AVAILABLE", false),
    ("COORDINATOR_LOAD_IN_PROGRESS", true),
];
const CODES_AFTER: [Error; 3] =
    [("REQUEST_TIMED_OUT", false), ("NOT_LEADER_OR_FOLLOWER", false), ("COORDINATOR_NOT_AVAILABLE", false)];
/// A delay or a cut lasts at most so long. By default, a client of Kafka waits 30 s for a response, and its session lasts 45 s.
const DELAY_MAX: Duration = Duration::from_secs(60);

/// One answer, as a search counts it.
#[derive(Clone, Copy)]
struct Choice {
    kind: &'static FaultKind,
    error: Option<Error>,
    answer: Answer,
}

impl Choice {
    /// Stored searches count by this name.
    fn name(&self) -> String {
        match self.error {
            Some((status, true)) => format!("{} {status} for all retries", self.kind.name),
            Some((status, false)) => format!("{} {status}", self.kind.name),
            None => self.kind.name.to_owned(),
        }
    }

    fn fits(&self, request: &RequestKind) -> bool {
        let is_useful = match self.answer {
            // For a read, it makes no difference whether the server has got it.
            Answer::ErrorAfter(_) | Answer::SlowReply | Answer::LateRequest | Answer::CutOff => {
                request.access() != Access::Read
            }
            Answer::CutBody => request.usually_gets_body(),
            _ => true,
        };
        is_useful && self.answer.fits(request)
    }

    fn hits_retries(&self) -> bool {
        matches!(self.error, Some((_, true)))
    }

    /// Returns the longest time for which it keeps its client waiting, in a trial that may last so long.
    fn patience(&self, longest: Duration) -> Duration {
        if self.answer.lasts() {
            (longest / 2).clamp(RETRIES[1], DELAY_MAX)
        } else if self.hits_retries() {
            RETRIES[1]
        } else {
            Duration::ZERO
        }
    }

    /// Returns whether the client learns that nothing has happened, and can simply ask again.
    fn is_mild(&self) -> bool {
        matches!((self.answer, self.error), (Answer::Error(_) | Answer::Code(_), Some((_, false))))
    }
}

/// The names of the request and of the answer of each fault of a trial, by its random number.
type Planned = BTreeMap<u64, [String; 2]>;

struct Pair<'a> {
    names: [String; 2],
    known: &'a Known,
    choice: Choice,
    /// The number of its earlier tries.
    turn: u64,
}

impl Pair<'_> {
    fn occurrence(&self) -> u64 {
        1 + self.turn % OCCURRENCES
    }
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Answers {
    /// By their names in the coverage.
    requests: BTreeMap<String, Known>,
    running: BTreeMap<u64, Planned>,
    has_ended_trial: bool,
    /// Whether the last trial has begun with a pair that had a try before.
    is_repeating: bool,
}

#[derive(Serialize, Deserialize)]
struct Known {
    message: MessageKind,
    /// The least mean time between two such requests in a trial.
    period: Duration,
    /// The time of the first one.
    first: Duration,
}

impl Space {
    fn choices(&self) -> Vec<Choice> {
        let mut choices = Vec::new();
        let is_allowed = |kind: &&FaultKind| {
            let is_default = self.is_free("nemesis") && !self.usual.skips(kind.name);
            self.kinds.contains(kind) || is_default && is_suitable(kind, &*self.system, &self.usual)
        };
        for kind in FaultKind::of_answers().filter(is_allowed).filter(|_| self.can_aim_at_roles()) {
            let mut fault = PlannedFault::drawn(kind, Aim::Named, 0, &self.usual);
            let errors = match fault.answer() {
                Some(Answer::Error(_)) => ERRORS_BEFORE.map(Some).to_vec(),
                Some(Answer::ErrorAfter(_)) => ERRORS_AFTER.map(Some).to_vec(),
                Some(Answer::Code(_)) => CODES_BEFORE.map(Some).to_vec(),
                Some(Answer::CodeAfter(_)) => CODES_AFTER.map(Some).to_vec(),
                _ => vec![None],
            };
            for error in errors {
                error.inspect(|(status, hits_all)| fault.set_error(status, *hits_all));
                choices.extend(fault.answer().map(|answer| Choice { kind, error, answer }));
            }
        }
        choices
    }

    /// A dependency answers, or the role that the user has named. The programs under test ask.
    fn may_answer(&self, from: &str, to: &str, kind: &FaultKind) -> bool {
        let role = |name| self.system.spec().role(Some(name));
        let is_server = self.usual.role.as_ref().map_or(role(to).is_dependency, |named| named == to);
        let is_user = match from {
            Link::CLIENTS => tests_clients(&*self.system, &self.usual),
            _ => !role(from).is_dependency && !kind.spares(role(from)),
        };
        to != Link::CLIENTS && is_server && is_user && !kind.spares(role(to))
    }

    fn has_dependency(&self) -> bool {
        self.system.spec().is_application() || self.usual.role.is_some()
    }
}

impl Source for Answers {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let space = draw.space;
        // The last trial with this number has not fitted into the budget.
        self.running.remove(&draw.number);
        let choices = space.choices();
        let is_blind = self.requests.is_empty();
        let may_be_blind = draw.state.deterministic_trials == 0 && !self.has_ended_trial && self.running.is_empty();
        if choices.is_empty() || !space.has_dependency() || is_blind && !may_be_blind {
            return Ok(None);
        }
        let Settings { workload, .. } = draw.settings(None);
        let trial = space.trial(Settings { workload, ..space.plain_settings(draw.seed) })?;
        // Clients spend much of such a trial in their backoffs, so it costs less than the estimate for its length.
        let [affordable, possible] = [draw.left / 2, draw.left].map(|time| draw.costs.length_for(&trial.test, time));
        let mut timeline = draw.timeline(trial);
        timeline.routine.clear();
        let due = self.due(&choices, draw.state, &mut draw.rng);
        let is_repeating = due.first().is_some_and(|pair| pair.turn > 0);
        let (end, planned) = if is_blind {
            (at_any_request(&mut timeline, &choices), Planned::new())
        } else {
            self.at_known_requests(&mut timeline, due, affordable.max(draw.last_start()))
        };
        self.is_repeating = is_repeating;
        if timeline.trial.faults.is_empty() {
            return Ok(None);
        }
        self.running.insert(draw.number, planned);
        Ok(Some(timeline.finish(end.min(possible.mul_f64(LAST_TRIAL_SHARE)).max(RETRIES[0]))))
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, _: &mut Corpus) {
        let has_worked = |fault: &Fault| fault.evidence.effect == Effect::Installed && ended.checked.includes(fault);
        if let Some(planned) = ended.own_number().and_then(|number| self.running.remove(&number)) {
            self.has_ended_trial = true;
            for (random, [request, answer]) in planned {
                if let Some(fault) = ended.fault(random) {
                    state
                        .coverage
                        .answers
                        .entry(request)
                        .or_default()
                        .entry(answer)
                        .or_default()
                        .add(has_worked(fault));
                }
            }
        }
        let choices = ended.space.choices();
        let Some(Choice { kind, .. }) = choices.first() else { return };
        for (from, to, reason) in &ended.recording.unreadable {
            if ended.space.may_answer(from, to, kind) {
                state.gaps.add(Gap::UnreadableRequests { from: from.clone(), to: to.clone(), reason: *reason }, 1);
            }
        }
        for sending in &ended.recording.sendings {
            let MessageKind { from, to, is_answer, .. } = &sending.point.kind;
            if !is_answer && to.as_ref().is_some_and(|to| ended.space.may_answer(from, to, kind)) {
                self.learn(sending, &choices, ended, state);
            }
        }
    }

    fn has_untried(&self) -> bool {
        !self.is_repeating
    }

    fn stage(&self, _: &Draw<'_>) -> Stage {
        if !self.has_ended_trial && self.running.is_empty() { Stage::FirstAnswers } else { Stage::Shared }
    }
}

impl Answers {
    fn learn(&mut self, sending: &Sending, choices: &[Choice], ended: &Ended<'_>, state: &mut State) {
        let point = state.coverage.messages.fold(&Point::Message(sending.point.clone()));
        let Some((message, request)) = point.message().and_then(|kind| Some((kind, kind.request()?))) else { return };
        let name = format!("{message}{}", ended.space.variant_words());
        if self.requests.len() == KINDS_MAX && !self.requests.contains_key(&name) {
            return state.gaps.set(Gap::TooManyRequests, 1);
        }
        let period = Duration::from_nanos(sending.time / sending.number);
        let new = Known { message: message.clone(), period, first: Duration::from_nanos(sending.time) };
        let known = self.requests.entry(name.clone()).or_insert(new);
        // The first request may come at once, and the next one much later.
        if sending.number > 1 {
            known.period = period.min(known.period);
        } else {
            known.first = period.min(known.first);
        }
        let tallies = state.coverage.answers.entry(name).or_default();
        for choice in choices.iter().filter(|choice| choice.fits(request)) {
            tallies.entry(choice.name()).or_default();
        }
    }

    /// Returns the pairs of a request and an answer in the order of their turns. Each has one try before any has two. From then
    /// on, conditional writes get the most, because they decide commits.
    fn due<'a>(&'a self, choices: &[Choice], state: &State, rng: &mut Rng) -> Vec<Pair<'a>> {
        let mut ranked = Vec::new();
        for (name, known) in &self.requests {
            let Some(request) = known.message.request() else { continue };
            for choice in choices.iter().filter(|choice| choice.fits(request)) {
                let names = [name.clone(), choice.name()];
                let tally = state.coverage.answers.get(name).and_then(|all| all.get(&names[1]));
                let Tally { tried, worked } = tally.copied().unwrap_or_default();
                let is_running = self.running.values().flat_map(BTreeMap::values).any(|other| *other == names);
                let turn = worked + u64::from(is_running);
                let weight = request.access() as u64 + 1 + u64::from(choice.is_mild());
                // A request that has not come a few times is rare, or cannot have this answer.
                let misses = (tried - worked) / Tally::TRIES;
                let rank = ((turn + misses) * weight, choice.is_mild(), request.access(), rng.random::<u32>());
                ranked.push((rank, Pair { names, known, choice: *choice, turn: turn + misses }));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, pair)| pair).collect()
    }

    /// Adds the faults of the first pairs that fit into this time. Returns the end of the trial, and the names of the faults.
    fn at_known_requests(&self, timeline: &mut Timeline, due: Vec<Pair<'_>>, longest: Duration) -> (Duration, Planned) {
        let commands = timeline.trial.test.commands.as_ref();
        let runs_once = commands.is_some_and(|all| !all.of(&[CommandKind::Singleton]).is_empty());
        let (mut chosen, mut end) = (Vec::new(), Duration::ZERO);
        // The faults of different kinds of requests wait at the same time, but all backoffs of a client add up.
        let mut times = BTreeMap::new();
        for pair in due {
            let time = times.entry(&pair.known.message).or_insert(pair.known.first);
            let own = *time + pair.known.period.max(PERIOD_MIN) * (pair.occurrence() as u32 + 1);
            let backoffs = BACKOFF * (chosen.len() as u32 + 1);
            if chosen.is_empty() || own.max(end) + backoffs <= longest && chosen.len() < FAULTS_MAX && !runs_once {
                (*time, end) = (own, own.max(end));
                chosen.push(pair);
            }
        }
        end += BACKOFF * chosen.len() as u32;
        // The oldest fault gets a request, and one that hits retries keeps the others waiting for long.
        chosen.sort_by_key(|pair| pair.choice.patience(longest));
        end += chosen.last().map_or(Duration::ZERO, |pair| pair.choice.patience(longest));
        let mut planned = Planned::new();
        let has_stalls = chosen.iter().all(|pair| pair.turn > 0) && timeline.rng.half();
        for pair in chosen {
            let Some(mut fault) = fault_of(pair.choice, timeline) else { continue };
            fault.await_messages(&pair.known.message, pair.occurrence());
            planned.insert(fault.random, pair.names);
            let patience = pair.choice.patience(longest);
            let length = between(&mut timeline.rng, RETRIES[0], patience.max(RETRIES[1]));
            timeline.add(fault, Duration::ZERO, if patience.is_zero() { PERIOD_MIN } else { length });
            if has_stalls && timeline.rng.seldom() {
                let start = end.mul_f64(timeline.rng.random());
                self.stall_writer(timeline, start);
            }
        }
        (end, planned)
    }

    /// Holds one write back, while other writers go on. It then arrives after their writes, or after its own retry.
    fn stall_writer(&self, timeline: &mut Timeline, start: Duration) -> Option<u64> {
        let kind = timeline.kinds.iter().copied().find(|kind| kind.traits.message_fate == Some(Fate::Held))?;
        let messages = self.requests.values().map(|known| &known.message);
        let writes = Vec::from_iter(messages.filter(|it| it.request().is_some_and(|it| it.access() != Access::Read)));
        let write = writes.choose(&mut timeline.rng)?;
        let mut fault = timeline.fault(kind, Place::Chosen(Aim::Named))?;
        fault.parameters.remove(EPISODE.name);
        fault.await_message(write);
        let length = between(&mut timeline.rng, BACKOFF, RETRIES[1]);
        Some(timeline.add(fault, start, length))
    }
}

fn fault_of(choice: Choice, timeline: &mut Timeline) -> Option<PlannedFault> {
    let mut fault = timeline.fault(choice.kind, Place::Chosen(Aim::Nodes(Target::All)))?;
    fault.parameters.remove(EPISODE.name);
    choice.error.inspect(|(status, hits_all)| fault.set_error(status, *hits_all));
    Some(fault)
}

/// Adds a fault for each answer of HTTP, of which the reset also fits Kafka, and returns the end of the trial.
fn at_any_request(timeline: &mut Timeline, choices: &[Choice]) -> Duration {
    let mut now = Duration::ZERO;
    for choice in choices.iter().filter(|choice| !choice.answer.is_of_kafka()) {
        let Some(fault) = fault_of(*choice, timeline) else { continue };
        now += timeline.brief_time();
        timeline.add(fault, now, RETRIES[0]);
    }
    now + 2 * RETRIES[0]
}
