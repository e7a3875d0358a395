//! Faults that put a network [rule](Rule) into force on some links. They are undone by removing the rule. The evidence
//! is what the links counted in the meantime.
//!
//! Depending on its parameters, such a fault can be harmless or can stop all communication, and the availability gate
//! has to know which. Each kind therefore defines a threshold from which on a link is impaired. Service over impaired
//! links is not demanded. Below the threshold, the cluster has to serve as if there were no fault.

use super::{PlannedFault, run::NemesisContext};
use crate::{
    history::{Effect, Fault, Link},
    nemesis::{Domain, Parameter, Parameters},
    net::{LinkCounters, Rule, grudge::Shape},
    test::Test,
};
use std::{collections::BTreeMap, time::Duration};

/// The shapes of all faults of links except partitions. All links, and the links of the leader, are drawn most often.
pub(crate) const SHAPES: &[Shape] =
    &[Shape::All, Shape::All, Shape::Leader, Shape::Leader, Shape::One, Shape::Halves, Shape::OneWay];

/// Returns the parameter of a fault that hits single messages, with the range from which it is drawn.
pub(crate) const fn probability(mild: f64, severe: f64) -> Parameter {
    let drawn = Domain::Number(mild, severe);
    Parameter {
        name: "probability",
        summary: "the probability for each message",
        allowed: Domain::Number(0.0, 1.0),
        drawn,
    }
}

type Counters = BTreeMap<Link, LinkCounters>;

/// The effect of a fault on its links.
pub(crate) struct LinkEffect {
    pub rule: Rule,
    /// A description of the effect, to which the links are added: `delay 20ms ± 5ms`.
    pub phrase: String,
    pub felt: LinkEvidence,
    /// Whether the effect is so strong that no service can be demanded over these links.
    pub impairs: bool,
}

/// The counter that shows whether a fault of links took effect.
pub(crate) struct LinkEvidence {
    /// The things that are counted, such as `messages`.
    pub what: &'static str,
    /// The event that is counted, such as `delayed`.
    pub how: &'static str,
    /// Reads the counter of a link.
    pub count: fn(&LinkCounters) -> u64,
}

/// Formats a probability as `6.8 %`, rounded to four significant digits. Without rounding, binary fractions would add
/// many more.
pub(crate) fn percent(probability: f64) -> String {
    let rounded: f64 = format!("{:.3e}", probability * 100.0).parse().unwrap_or(probability * 100.0);
    format!("{rounded} %")
}

/// Returns whether messages that are late by `time` can cause elections, which is assumed above a quarter of the
/// shortest election timeout. At that delay, a round trip takes half of the timeout. Heartbeats are sent every third of
/// the timeout, so they still arrive little more than half of it apart.
pub(crate) fn is_late(test: &Test, time: Duration) -> bool {
    time > Duration::from_millis(test.election_timeout_ms_min) / 4
}

pub(crate) async fn inject(
    context: &NemesisContext<'_>,
    planned: &PlannedFault,
    fault: &mut Fault,
    effect: fn(&Parameters, &Test) -> LinkEffect,
) {
    let ruling = effect(&planned.parameters, context.cluster.test());
    let network = context.cluster.links();
    let Some((note, planned)) = begin(context, planned, fault, &ruling.phrase, ruling.impairs).await else { return };
    let before = network.all_counters();
    let rule = network.add_rule(&fault.links, ruling.rule);
    context.keep_in_force(&planned, fault).await;
    let left: Vec<Link> = fault.links.iter().filter(|link| !context.mends_link(link)).cloned().collect();
    network.remove_rule_from(rule, &|link| !left.contains(link));
    fault.healed = left.is_empty().then(|| context.now());
    weigh(fault, &ruling.felt, &before, &network.all_counters());
    fault.evidence.note += &note;
    fault.evidence.note += &left_note(&left);
}

/// Returns the note on links that stay as they are at the end of the run.
pub(crate) fn left_note(links: &[Link]) -> String {
    if links.is_empty() { String::new() } else { format!("; {} links are left so", links.len()) }
}

/// Chooses the links, and records in the fault that it begins now. Returns a note on the choice, and the plan with its
/// updated end. Returns `None` if there are no links.
pub(crate) async fn begin(
    context: &NemesisContext<'_>,
    planned: &PlannedFault,
    fault: &mut Fault,
    phrase: &str,
    impairs: bool,
) -> Option<(String, PlannedFault)> {
    let (chosen, planned) = context.choose_links(planned, fault).await?;
    fault.summary = format!("{phrase} on {}", chosen.phrase);
    if impairs {
        fault.links_impaired.clone_from(&chosen.links);
    }
    fault.started = Some(context.now());
    fault.evidence.effect = Effect::Indeterminate;
    fault.evidence.note = format!("in force on {} links{}", chosen.links.len(), chosen.note);
    Some((chosen.note, planned))
}

/// Records in the evidence what the links have counted between two readings.
pub(crate) fn weigh(fault: &mut Fault, felt: &LinkEvidence, before: &Counters, after: &Counters) {
    let LinkEvidence { what, how, count } = felt;
    let numbers = &mut fault.evidence.numbers;
    let (mut sum, mut links) = (0, 0);
    for link in &fault.links {
        let number = count(&after[link]) - count(&before[link]);
        sum += number;
        links += usize::from(number > 0);
        numbers.insert(format!("{link} {how}"), number);
    }
    numbers.insert(format!("{what}_{how}"), sum);
    let all = fault.links.len();
    (fault.evidence.effect, fault.evidence.note) = if sum > 0 {
        (Effect::Installed, format!("{sum} {what} {how} on {links} of {all} links"))
    } else {
        (Effect::Indeterminate, format!("no {what} {how} on {all} links"))
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probability_is_told_without_what_binary_fractions_add() {
        let told = [0.0, 0.000_01, 0.011, 0.068, 0.51, 0.9999, 1.0].map(percent);
        assert_eq!(told, ["0 %", "0.001 %", "1.1 %", "6.8 %", "51 %", "99.99 %", "100 %"]);
    }
}
