//! Counts the requests of a case, and decides which of them its fault hits. Times are counted from the start of the case.

use super::fault::{Fault, Harm, LAG, Phase, Place, Role, SLOW_REPLY};
use crate::admin::Code;
use std::{collections::BTreeMap, time::Duration};
use whitewater_protocols::Answer;

/// With this delay, several batches are under way at a time, as they are in a real network.
const PRODUCE_DELAY: Duration = Duration::from_millis(30);

#[derive(Default)]
pub struct Traffic {
    fault: Option<Fault>,
    pub phase: Phase,
    counts: BTreeMap<(Role, Phase, String), u32>,
    /// The time of the first hit.
    hit: Option<Duration>,
    /// Whether the broker has reason to think that another producer has taken the place of one.
    pub has_fenced: bool,
    /// Whether the broker has refused the commit of a member.
    pub has_refused_commit: bool,
}

/// The treatment of a request.
#[derive(Debug, Default, PartialEq)]
pub struct Treatment {
    pub answer: Option<Answer>,
    /// The time for which its response is held back.
    pub delay: Duration,
    /// Set for the request at which the fault begins.
    pub begins: Option<Harm>,
}

impl Traffic {
    pub fn new(fault: Option<Fault>) -> Traffic {
        Traffic { fault, ..Traffic::default() }
    }

    /// Returns the harm that has begun.
    pub fn harm(&self) -> Option<&Harm> {
        self.hit.and(self.fault.as_ref()).map(|fault| &fault.harm)
    }

    /// Returns the time from which on the fault disturbs no client, as far as that is known yet.
    pub fn calm_from(&self) -> Duration {
        self.hit.zip(self.harm()).map_or(Duration::ZERO, |(hit, harm)| hit + harm.length())
    }

    /// Returns whether each request so far has been answered by the broker, and in time.
    pub fn is_unharmed(&self) -> bool {
        self.harm().is_none_or(|harm| *harm == Harm::Lag)
    }

    pub fn has_met(&self, request: &str) -> bool {
        self.counts.keys().any(|(.., name)| name == request)
    }

    /// Returns the last request of each name, role and phase.
    pub fn last_places(&self) -> Vec<Place> {
        let place = |((role, phase, request), number): (&(Role, Phase, String), &u32)| Place {
            number: *number,
            role: *role,
            phase: *phase,
            request: request.clone(),
        };
        self.counts.iter().map(place).collect()
    }

    pub fn meet(&mut self, role: Role, request: String, now: Duration) -> Treatment {
        let count = self.counts.entry((role, self.phase, request.clone())).or_default();
        *count += 1;
        let place = Place { number: *count, role, phase: self.phase, request };
        let delay = if place.api() == "Produce" { PRODUCE_DELAY } else { Duration::ZERO };
        let mut treatment = Treatment { delay, ..Treatment::default() };
        let Some(Fault { harm, place: aim }) = self.fault.as_ref().filter(|it| it.place.role == role) else {
            return treatment;
        };
        if self.hit.is_none() && *aim == place {
            (self.hit, treatment.begins) = (Some(now), Some(harm.clone()));
        }
        let Some(hit) = self.hit else { return treatment };
        let (is_first, lasts, is_alike) =
            (treatment.begins.is_some(), now < hit + harm.length(), aim.api() == place.api());
        let named = |code: &str| whitewater_protocols::Code::named(code).expect("the fault was checked");
        match harm {
            Harm::Lag if is_alike => treatment.delay = LAG,
            Harm::SlowReply if is_first => treatment.delay = SLOW_REPLY,
            Harm::Pause if is_first => treatment.delay = harm.length(),
            Harm::ResetAfter | Harm::CutOff { .. } | Harm::Kill if is_first => {
                treatment.answer = Some(Answer::ResetAfter)
            }
            Harm::CutOff { .. } if lasts => treatment.answer = Some(Answer::ResetBefore),
            Harm::ResetBefore { .. } if is_first || lasts && is_alike => treatment.answer = Some(Answer::ResetBefore),
            Harm::CodeBefore { code } if is_first => treatment.answer = Some(Answer::Code(named(code))),
            Harm::CodeAfter { code, .. } if is_first || lasts && aim.request == place.request => {
                treatment.answer = Some(Answer::CodeAfter(named(code)));
            }
            Harm::LateRequest { .. } if is_first => {
                treatment.answer = Some(Answer::LateRequest);
                // The broker cannot tell this request from that of a successor.
                self.has_fenced |= place.request == "InitProducerId transactional";
            }
            _ => {}
        }
        treatment
    }

    pub fn note_response(&mut self, api: &str, code: Code) {
        self.has_fenced |= code.is_fencing();
        self.has_refused_commit |= api == "OffsetCommit" && code != Code::NONE;
    }
}

#[cfg(test)]
mod tests {
    use super::{super::fault::Span, *};

    #[test]
    fn a_cut_begins_at_its_request_and_spares_other_roles_and_later_times() {
        let place = Place { number: 2, role: Role::First, phase: Phase::Join, request: "Heartbeat".to_owned() };
        let mut traffic = Traffic::new(Some(Fault { harm: Harm::CutOff { span: Span::Session }, place }));
        let mut meet = |phase, role, request: &str, seconds| {
            traffic.phase = phase;
            traffic.meet(role, request.to_owned(), Duration::from_secs(seconds)).answer
        };
        assert_eq!([0, 1].map(|time| meet(Phase::Start, Role::First, "Heartbeat", time)), [None, None]);
        assert_eq!(
            [2, 3].map(|time| meet(Phase::Join, Role::First, "Heartbeat", time)),
            [None, Some(Answer::ResetAfter)]
        );
        assert_eq!(meet(Phase::Join, Role::Second, "Fetch", 4), None);
        assert_eq!(
            [9, 10].map(|time| meet(Phase::Leave, Role::First, "Fetch", time)),
            [Some(Answer::ResetBefore), None]
        );
        assert_eq!(traffic.calm_from(), Duration::from_secs(10));
    }
}
