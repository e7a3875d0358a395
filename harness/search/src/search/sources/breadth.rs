//! The first trials, which try each kind of fault, each action and each workload. Their faults come one after the other under
//! the usual load, so that none keeps another from taking effect.

use super::Source;
use crate::{
    nemesis::{Aim, FaultKind, Need},
    search::{
        Settings, Tally, Trial,
        corpus::Corpus,
        draw::{
            Draw, Place, Timeline,
            pattern::{Group, Step},
        },
    },
};
use rand::seq::SliceRandom;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Breadth {
    /// The number of tries that have begun, by the name of their subject.
    tries: BTreeMap<String, u64>,
    are_nemeses_tried: bool,
}

/// A kind of fault, or one action.
struct Subject {
    name: String,
    kind: &'static FaultKind,
    action: Option<String>,
}

impl Source for Breadth {
    fn propose(&mut self, draw: &mut Draw<'_>, _: &mut Corpus) -> Result<Option<Trial>, String> {
        let subjects = self.untested(draw);
        let workload = self.next_workload(draw);
        if subjects.is_empty() && workload.is_none() {
            return Ok(None);
        }
        if !draw.space.allows_episodes() {
            let nemeses = subjects.first().map(|subject| {
                self.begin(&subject.name);
                subject.kind.family().name.to_owned()
            });
            let settings = Settings { nemeses: Vec::from_iter(nemeses), ..draw.settings(workload) };
            return draw.independent(settings).map(Some);
        }
        if subjects.is_empty() || draw.space.usual.elections_max.is_some() {
            return workload.map(|workload| draw.episodes(Some(workload))).transpose();
        }
        let drawn = draw.settings(workload);
        let settings =
            Settings { workload: drawn.workload, reads: drawn.reads, ..draw.space.plain_settings(draw.seed) };
        let trial = draw.space.trial(settings)?;
        let mut timeline = draw.timeline(trial);
        let mut now = timeline.brief_time();
        for subject in &subjects {
            now = add(&mut timeline, subject, now, self.begin(&subject.name)).unwrap_or(now);
            if now >= draw.last_start() {
                break;
            }
        }
        let end = timeline.restart_all(now);
        Ok(Some(timeline.finish(end)))
    }

    fn has_untried(&self) -> bool {
        !self.are_nemeses_tried
    }
}

impl Breadth {
    fn tries(&self, name: &str) -> u64 {
        self.tries.get(name).copied().unwrap_or(0)
    }

    /// Counts a try, and returns the number of the earlier ones.
    fn begin(&mut self, name: &str) -> u64 {
        self.tries.insert(name.to_owned(), self.tries(name) + 1).unwrap_or(0)
    }

    fn is_due(&self, name: &str, tally: Option<&Tally>) -> bool {
        self.tries(name) < Tally::TRIES && tally.is_none_or(|tally| tally.worked == 0)
    }

    fn next_workload(&mut self, draw: &Draw<'_>) -> Option<String> {
        let due =
            draw.space.workloads.iter().filter(|name| self.is_due(name, draw.state.coverage.workloads.get(*name)));
        let workload = due.min_by_key(|name| self.tries(name))?;
        self.begin(workload);
        Some(workload.clone())
    }

    /// Returns the subjects without an effect. The actions and one kind of each untested nemesis come first.
    fn untested(&mut self, draw: &mut Draw<'_>) -> Vec<Subject> {
        let coverage = &draw.state.coverage;
        let mut subjects = Vec::new();
        for kind in draw.kinds.iter().copied() {
            if kind.needs == Need::Actions {
                let names = draw.space.action_names();
                subjects.extend(names.map(|it| Subject {
                    name: format!("{} {it}", kind.name),
                    kind,
                    action: Some(it),
                }));
            } else {
                subjects.push(Subject { name: kind.full_name(), kind, action: None });
            }
        }
        subjects.retain(|Subject { name, action, .. }| {
            self.is_due(name, action.as_ref().map_or(coverage.faults.get(name), |it| coverage.actions.get(it)))
        });
        subjects.shuffle(&mut draw.rng);
        subjects.sort_by_key(|subject| self.tries(&subject.name));
        let mut nemeses = coverage.untested_nemeses();
        let (mut first, later): (Vec<_>, Vec<_>) =
            subjects.into_iter().partition(|Subject { kind, action, .. }| {
                action.is_some() || nemeses.extract_if(.., |name| *name == kind.family().name).count() > 0
            });
        self.are_nemeses_tried = first.is_empty();
        first.extend(later);
        // Another trial may still run with those that have had a try.
        first.sort_by_key(|subject| self.tries(&subject.name));
        first
    }
}

/// Adds the fault of a subject that has had so many tries, and returns its end. Each try lasts twice as long as the last.
fn add(timeline: &mut Timeline, subject: &Subject, start: Duration, tries: u64) -> Option<Duration> {
    timeline.begin_episode();
    let fault = match &subject.action {
        Some(name) => timeline.action(name, Place::Chosen(Aim::Named))?,
        None => timeline.draw_among(&[subject.kind], &Step::any(&[Group::Leader, Group::FirstFollower]))?,
    };
    let length = timeline.time(0.5, 1.5) * 2_u32.pow(tries as u32);
    let end = start + length + timeline.comeback(&fault);
    timeline.add(fault, start, length);
    Some(end + timeline.brief_time())
}
