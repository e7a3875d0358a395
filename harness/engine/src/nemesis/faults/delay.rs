//! Delays: each message takes longer, by a time that varies, and the order of messages does not change.
//!
//! Links are impaired if the longest delay of the distribution exceeds a quarter of the shortest election timeout.

use super::*;
use crate::{
    net::{Distribution, Rule},
    span::Span,
};

const DISTRIBUTIONS: Domain = Domain::Words(&[
    Distribution::Uniform.name(),
    Distribution::Normal.name(),
    Distribution::Exponential.name(),
    Distribution::Pareto.name(),
]);

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "delay",
    summary: "delay messages, without changing their order",
    needs: Need::Links,
    parameters: &[
        Parameter {
            name: "delay",
            summary: "the delay",
            allowed: Domain::Time(Duration::ZERO, Duration::from_secs(60)),
            drawn: Domain::Time(Duration::from_millis(1), Duration::from_millis(200)),
        },
        Parameter {
            name: "jitter",
            summary: "how much the delay varies",
            allowed: Domain::Time(Duration::ZERO, Duration::from_secs(60)),
            drawn: Domain::Time(Duration::from_millis(1), Duration::from_millis(50)),
        },
        Parameter::new(
            "distribution",
            "uniform and normal make the delay shorter or longer; exponential and pareto only longer",
            DISTRIBUTIONS,
        ),
    ],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0), (Slowing, 6.0), (Lag, 1.0)],
    traits: Traits {
        may_act_as: Some(partition::FAMILY.name),
        varies: Some(("delay", Variation::Delay)),
        ..Traits::NONE
    },
    inject: |context, planned, fault| Box::pin(rule::inject(context, planned, fault, effect)),
}]);

fn effect(parameters: &Parameters, test: &Test) -> LinkEffect {
    let (delay, jitter, name) = (parameters.time("delay"), parameters.time("jitter"), parameters.word("distribution"));
    let distribution = Distribution::ALL.into_iter().find(|distribution| distribution.name() == name);
    let distribution = distribution.unwrap_or(Distribution::Uniform);
    LinkEffect {
        rule: Rule::Delay { delay, jitter, distribution },
        phrase: format!("delay {} ± {} {name}", Span(delay), Span(jitter)),
        felt: LinkEvidence { what: "messages", how: "delayed", count: |link| link.messages_delayed },
        impairs: rule::is_late(test, delay + jitter * distribution.jitters_max()),
    }
}
