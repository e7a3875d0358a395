//! Wrong clocks: the time that a node reads deviates from the true time. To undo the fault, the clock is made to run
//! correctly again. The evidence is how far the clock has strayed.
//!
//! Our own node changes the clock that it uses for elections and leases, and reports how far it has strayed. If that clock
//! is ahead when the fault ends, it stays ahead. This is harmless, because nodes only measure durations, and do not know
//! the time of other nodes.
//!
//! For other systems, the harness changes the clocks that all processes of a node read ([`crate::clock`]). It measures them
//! in a process of its own and, if the node reports its time, there.

use super::*;
use crate::system::{InnerFault, InnerRequest, NodePart};

/// Numbers in the evidence of clocks that the harness changes. Summaries leave out names with a space.
const MONOTONIC_MS: &str = "ms_strayed_on_the_monotonic_clock";
const SET_BACK_MS: &str = "set back ms";
const WAITS_FOLLOW: &str = "followed by all waits";
const UNREACHED: &str = "processes unreached";
const UNTRACED: &str = "not traced";

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);
const BY: Parameter = Parameter {
    name: "by",
    summary: "how far",
    allowed: Domain::Time(MS, HOUR),
    drawn: Domain::Time(Duration::from_millis(20), Duration::from_secs(5)),
};

pub(super) const FAMILY: Family = Family {
    name: "clock",
    summary: "the clocks of nodes jump, drift, strobe or stand still",
    kinds: &[&JUMP, &DRIFT, &STROBE, &FREEZE],
};

const JUMP: FaultKind = FaultKind {
    name: "jump",
    summary: "the clocks of nodes jump ahead or back",
    needs: Need::Clock,
    parameters: &[BY, Parameter::new("direction", "which way", Domain::Words(&["ahead", "back"]))],
    aims: Aims::Nodes(&[Leader, Leader, Leader, One, One, Minority, Majority, All]),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0)],
    traits: Traits { words: Words::Shown("hit the clock of {nodes}"), warning: Some(warning), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, jump)),
};

const DRIFT: FaultKind = FaultKind {
    name: "drift",
    summary: "the clocks of nodes run too fast or too slow",
    parameters: &[Parameter {
        name: "rate",
        summary: "the speed of the clock; 1 is correct",
        allowed: Domain::Number(0.001, 1000.0),
        drawn: Domain::Number(0.1, 10.0),
    }],
    purposes: &[(Any, 1.0), (Slowing, 2.0)],
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, drift)),
    ..JUMP
};

const STROBE: FaultKind = FaultKind {
    name: "strobe",
    summary: "the clocks of nodes jump ahead and back all the time",
    parameters: &[
        Parameter { drawn: Domain::Time(Duration::from_millis(20), SECOND), ..BY },
        Parameter {
            name: "period",
            summary: "the time between two jumps",
            allowed: Domain::Time(MS, HOUR),
            drawn: Domain::Time(Duration::from_millis(200), MS),
        },
    ],
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, strobe)),
    ..JUMP
};

const FREEZE: FaultKind = FaultKind {
    name: "freeze",
    summary: "the clocks of nodes stand still",
    parameters: &[],
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, |_| InnerFault::ClockFreeze)),
    ..JUMP
};

/// Returns which clocks the harness has made wrong, and what kept the true time.
fn warning(faults: &[Fault]) -> Option<String> {
    let most = |name| faults.iter().filter_map(|fault| fault.evidence.numbers.get(name).copied()).max();
    let clocks = match (most(UNTRACED)?, most(MONOTONIC_MS)?) {
        (1.., _) if most(WAITS_FOLLOW).is_some() => "only the wall clock was wrong (`wall_clock_only`)",
        (0, 1..) if most(WAITS_FOLLOW).is_some() => {
            "the wall clock and the monotonic clock were wrong, and all waits followed them"
        }
        (1.., _) => {
            "only the wall clock was wrong (`wall_clock_only`); the monotonic clock and waits with a deadline kept the true time"
        }
        (0, 0) => {
            "only the wall clock was wrong; leases usually use the monotonic clock, which `drift` and `freeze` change"
        }
        (0, _) => {
            "the wall clock and the monotonic clock were wrong; waits without a deadline, such as poll, and timers of the kernel kept their true length"
        }
    };
    let unreached = if most(UNREACHED)? > 0 {
        "; the clocks of some processes were out of reach, and may have been right"
    } else {
        ""
    };
    let set_back = match Duration::from_millis(most(SET_BACK_MS)?) {
        Duration::ZERO => String::new(),
        by => format!("; the end of a fault set the wall clock back by {by:.1?}, which delays timers that use it"),
    };
    Some(format!("{clocks}{set_back}{unreached}"))
}

fn jump(parameters: &Parameters) -> InnerFault {
    InnerFault::ClockJump { by: parameters.time("by"), is_back: parameters.word("direction") == "back" }
}

fn drift(parameters: &Parameters) -> InnerFault {
    InnerFault::ClockRate(parameters.number("rate"))
}

fn strobe(parameters: &Parameters) -> InnerFault {
    InnerFault::ClockStrobe { by: parameters.time("by"), period: parameters.time("period") }
}

async fn inject(
    context: &NemesisContext<'_>,
    planned: &PlannedFault,
    fault: &mut Fault,
    inner_fault: fn(&Parameters) -> InnerFault,
) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_listeners(planned, fault).await else { return };
    fault.started = Some(context.now());
    let victims = context.inject_inside(&nodes, &inner_fault(&planned.parameters), &mut notes).await;
    fault.evidence.effect = Effect::Indeterminate;
    fault.evidence.note = format!("{} of {} nodes were told", victims.len(), nodes.len());
    context.keep_in_force(&planned, fault).await;

    let strayed = join_all(victims.iter().map(|victim| context.ask(victim, &InnerRequest::ReadClock))).await;
    let taken_back = join_all(victims.iter().map(|victim| context.mend(victim, NodePart::Clock))).await;
    let (mut farthest, mut monotonic_us, mut ahead_us, mut unreached) = (0, None, 0, 0);
    for (victim, numbers) in victims.iter().zip(strayed) {
        let Some(numbers) = numbers else {
            notes.push(format!("{} was started anew, with a clock that is right", victim.node));
            continue;
        };
        if let Some(reported) = numbers.get("reported_us") {
            fault.evidence.numbers.insert(format!("{} reported us", victim.node), reported.unsigned_abs());
        }
        let strayed = numbers.get("strayed_us").copied().unwrap_or_default().unsigned_abs();
        fault.evidence.numbers.insert(format!("{} strayed us", victim.node), strayed);
        farthest = farthest.max(strayed);
        monotonic_us = monotonic_us.max(numbers.get("monotonic_us").map(|us| us.unsigned_abs()));
        ahead_us = ahead_us.max(numbers.get("ahead_us").map_or(0, |us| us.unsigned_abs()));
        unreached += numbers.get("unreached").map_or(0, |count| count.unsigned_abs());
    }
    if Duration::from_micros(farthest) >= NOTICEABLE {
        fault.evidence.effect = Effect::Installed;
    }
    fault.evidence.numbers.insert("ms_strayed".to_owned(), farthest / 1000);
    fault.evidence.note += &format!(", and their clocks strayed by up to {:?}", Duration::from_millis(farthest / 1000));
    if let Some(us) = monotonic_us {
        fault.evidence.numbers.extend(context.cluster.test().deterministic.then(|| (WAITS_FOLLOW.to_owned(), 1)));
        let is_traced = context.cluster.profile().allows_tracing;
        let numbers = [
            (MONOTONIC_MS, us / 1000),
            (SET_BACK_MS, ahead_us / 1000),
            (UNREACHED, unreached),
            (UNTRACED, u64::from(!is_traced)),
        ];
        fault.evidence.numbers.extend(numbers.map(|(name, number)| (name.to_owned(), number)));
        fault.evidence.note += &format!(" (wall clock) and {:?} (monotonic clock)", Duration::from_millis(us / 1000));
    }
    let failed: Vec<String> = taken_back.into_iter().filter_map(Result::err).collect();
    fault.healed = failed.is_empty().then(|| context.now());
    notes.iter().chain(&failed).for_each(|note| fault.evidence.note += &format!("; {note}"));
}
