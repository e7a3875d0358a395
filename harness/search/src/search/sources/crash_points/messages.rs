//! Trials at the crash points that are messages. A trial repeats a prefix up to one of them, as for a file. Most messages come
//! again and again, and the start of a system costs more than a fault, so the trial goes on with further points. All its faults
//! are of one kind, which a finding can then name without shrinking.

use super::{
    Try,
    faults::kind_of,
    order::{Next, Order},
};
use crate::{
    history::{Effect, Link},
    nemesis::{Aim, EPISODE, Wait, stack_of_message},
    points::{MessageKind, Point, Sending},
    search::{
        Space, State, Trial,
        corpus::{Corpus, Hit},
        draw::{Chance, Draw, Place, Timeline, between},
        sources::{Ended, Source, Stage},
        state::{Gap, Way},
    },
    seed,
    test::CommandKind,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The trials take turns among these ways.
const WAYS: [Way; 4] = [Way::Break, Way::Kill, Way::Hold, Way::Pause];
/// With more, a finding would take too many trials to shrink.
const FAULTS_MAX: usize = 32;
/// A message with so many hits in the corpus comes in most trials.
const FREQUENT_HITS: usize = 4;
/// A fault needs less than this time from its cue until it waits for its message.
const LEAD: Duration = Duration::from_micros(200);

#[derive(Default, Serialize, Deserialize)]
pub(in crate::search) struct Messages {
    order: Order,
    running: BTreeMap<u64, Vec<Try>>,
    turn: usize,
    /// The ways in which the last trial has begun at a point that had a try before.
    repeating: BTreeSet<Way>,
}

impl Source for Messages {
    fn propose(&mut self, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Result<Option<Trial>, String> {
        Ok((0..WAYS.len()).find_map(|_| {
            let way = WAYS[self.turn % WAYS.len()];
            self.turn += 1;
            self.repeating.insert(way);
            self.trial(way, draw, corpus)
        }))
    }

    fn observe(&mut self, ended: &Ended<'_>, state: &mut State, corpus: &mut Corpus) {
        let Ended { space, recording, trial: Trial { test, .. }, .. } = ended;
        if !test.deterministic {
            return;
        }
        let table = &mut state.coverage.messages;
        for tried in ended.own_number().and_then(|number| self.running.remove(&number)).unwrap_or_default() {
            if let Some(fault) = ended.fault(tried.random).filter(|fault| fault.evidence.effect == Effect::Installed)
                && let Point::Message(mut point) = tried.point
            {
                // A fault cannot wait for a stack, so it may have hit another point of its kind.
                point.stack = stack_of_message(fault);
                if ended.checked.includes(fault) {
                    table.count(&(test.variant.clone(), Point::Message(point)), tried.way);
                } else if ended.checked.misses(fault) {
                    state.coverage.unchecked.messages += 1;
                }
            }
        }
        let rng = &mut seed::rng(ended.trial.test.seed, "messages");
        let mut is_complete = true;
        let has_way =
            |kind| WAYS.iter().any(|way| kind_of(&space.kinds, *way, 0).is_some() && allows(space, kind, *way));
        for sending in recording.sendings.iter().filter(|it| ended.is_new(it.time) && has_way(&it.point.kind)) {
            let key = table.add(&test.variant, &Point::Message(sending.point.clone()), ended.now_s);
            is_complete &= key.is_some();
            if let Some(((_, point), trial)) = key.zip(ended.in_corpus) {
                let hit = Hit { trial, time_ns: sending.time, situation: None, detail: sending.clone() };
                let follows_fault =
                    ended.faults().iter().any(|it| it.started.is_some_and(|start| start < sending.time));
                let name = self.order.add(point, sending.number, ended.ack_distance(sending.time));
                if !follows_fault {
                    self.order.prefer(&name);
                }
                corpus.messages.add(name, hit, rng);
            }
        }
        if !is_complete {
            state.gaps.add(Gap::TooManyPoints, 1);
        }
    }

    fn has_untried(&self) -> bool {
        self.repeating.len() < WAYS.len()
    }

    fn stage(&self, _: &Draw<'_>) -> Stage {
        if self.order.has_begun() { Stage::Shared } else { Stage::FirstSteps }
    }
}

impl Messages {
    fn trial(&mut self, way: Way, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Option<Trial> {
        // A finding at one message hides none at the others, so its nemesis is not avoided.
        let kind = kind_of(&draw.space.kinds, way, 0)?;
        let mut next = self.begin_next(way, |_| true, draw)?;
        if next.turn == 0 {
            self.repeating.remove(&way);
        }
        let hit = corpus.messages.take(&next.name, |_| true, &mut draw.rng)?;
        let mut timeline = draw.timeline(corpus.prefix(&hit)?);
        let commands = timeline.trial.test.commands.as_ref();
        let runs_once = commands.is_some_and(|all| !all.of(&[CommandKind::Singleton]).is_empty());
        let longest = draw.longest_fault(&timeline.trial.test);
        let begin = Duration::from_nanos(hit.time_ns).saturating_sub(LEAD);
        let (mut now, mut end) = (begin, begin);
        let mut tries = Vec::new();
        loop {
            let mut fault = timeline.fault(kind, Place::Chosen(Aim::Named))?;
            fault.parameters.remove(EPISODE.name);
            fault.await_message(next.point.message()?);
            fault.when = vec![Wait::Time(now)];
            tries.push(Try { point: next.point, way, random: fault.random, is_repair_excluded: false });
            let length = length(&mut timeline, way, longest);
            end = end.max(now + length);
            // The other connections and nodes go on during a long fault.
            now += Duration::from_millis((length / 4).as_millis() as u64) + timeline.time(0.1, 0.4);
            timeline.add(fault, Duration::ZERO, length);
            if runs_once || tries.len() == FAULTS_MAX || now >= begin + draw.last_start() {
                break;
            }
            // A fault at a message that does not come would take the time of another one.
            let is_later = |it: &Hit<Sending>| it.trial == hit.trial && u128::from(it.time_ns) > now.as_nanos();
            let is_likely = |name: &str| {
                let hits = corpus.messages.hits(name);
                hits.len() >= FREQUENT_HITS || hits.iter().any(is_later)
            };
            let Some(likely) = self.begin_next(way, is_likely, draw).or_else(|| self.begin_next(way, |_| true, draw))
            else {
                break;
            };
            next = likely;
        }
        self.running.insert(draw.number, tries);
        end += timeline.start + timeline.fail_over;
        // A healthy majority hides the damage of a node. But a restart would repair a worker that is stuck.
        if !draw.space.system.spec().is_application() && draw.space.allows_episodes() && draw.rng.half() {
            end = timeline.last_faults(Duration::from_millis(end.as_millis() as u64));
        }
        Some(timeline.finish(end))
    }

    fn begin_next(&mut self, way: Way, is_wanted: impl Fn(&str) -> bool, draw: &mut Draw<'_>) -> Option<Next> {
        let Draw { space, state, .. } = *draw;
        let fits =
            |name: &str, point: &Point| is_wanted(name) && point.message().is_some_and(|kind| allows(space, kind, way));
        let next = self.order.next(&space.usual.variant, &state.coverage.messages, &[way], fits, &mut draw.rng)?;
        self.order.begin(&next);
        Some(next)
    }
}

/// A hold or a pause has to outlast a timeout or a lease, whose length is not known.
fn length(timeline: &mut Timeline, way: Way, longest: Duration) -> Duration {
    match way {
        Way::Hold | Way::Pause => between(&mut timeline.rng, timeline.fail_over, longest.max(timeline.fail_over)),
        _ => timeline.instant(),
    }
}

/// No fault kills or pauses a client, and the code of a dependency or of Whitewater's own clients is not searched.
fn allows(space: &Space, MessageKind { from, to, .. }: &MessageKind, way: Way) -> bool {
    let usual = &space.usual;
    let is_tested = |end: &String| match end.as_str() {
        Link::CLIENTS => usual.role.is_none() && space.profile.conventions.has_client_programs,
        role => usual.aims_at(Some(role)) && !space.system.spec().role(Some(role)).is_dependency,
    };
    let is_exempt = |end: &String| {
        let role = space.system.spec().role(Some(end));
        end != Link::CLIENTS && kind_of(&space.kinds, way, 0).is_some_and(|kind| kind.spares(role))
    };
    space.can_aim_at_roles()
        && !is_exempt(from)
        && match way {
            Way::Hold | Way::Break if to.as_ref().is_some_and(is_exempt) => false,
            Way::Hold | Way::Break => is_tested(from) || to.as_ref().is_some_and(is_tested),
            _ => is_tested(from) && from != Link::CLIENTS,
        }
}
