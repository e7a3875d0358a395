//! Starvation: a node gets a processor for only a part of the time, as on an overloaded machine. Its process is stopped
//! and continued many times a second. The evidence is the share of the time in which the process could run, as
//! measured.

use super::*;
use crate::world::ProcessState;

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "starve",
    summary: "stop nodes many times a second, as if their CPU was slow",
    needs: Need::Processes,
    parameters: &[
        Parameter {
            name: "share",
            summary: "the share of each period in which a node runs",
            allowed: Domain::Number(0.01, 0.99),
            drawn: Domain::Number(0.05, 0.6),
        },
        Parameter {
            name: "period",
            summary: "how long it takes from one stop to the next",
            allowed: Domain::Time(Duration::from_millis(10), Duration::from_secs(10)),
            drawn: Domain::Time(Duration::from_millis(30), Duration::from_millis(300)),
        },
    ],
    aims: Aims::Nodes(&[Leader, Leader, One, Minority, All]),
    processes: Processes::Stopped,
    purposes: &[(Any, 1.0), (Slowing, 0.4)],
    traits: Traits { cause: Some(pause::FAMILY.name), ..Traits::NONE },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

/// The measurements for one node.
struct Starved {
    stops: u64,
    stopped: Duration,
    all: Duration,
    error: Option<String>,
}

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let Some(Choice { planned, nodes, mut notes }) = context.choose_living(planned, fault).await else { return };

    context.begin(fault, "under way");
    let starved = join_all(nodes.iter().map(|node| starve(context, &planned, node))).await;

    let (mut stops, mut shares, mut is_felt, mut is_healed) = (0, Vec::new(), false, true);
    for (node, one) in nodes.iter().zip(starved) {
        stops += one.stops;
        // The fault counts as noticed if a stop is long enough on average.
        is_felt |= one.stops > 0 && one.stopped.as_secs_f64() / one.stops as f64 >= NOTICEABLE.as_secs_f64();
        if one.stops > 0 {
            let percent = (100.0 * (1.0 - one.stopped.as_secs_f64() / one.all.as_secs_f64())).round() as u64;
            shares.push(format!("{node} {percent} %"));
            fault.evidence.numbers.insert(format!("{node} ran percent"), percent);
        }
        if let Some(error) = one.error {
            is_healed = false;
            notes.push(error);
        }
    }
    fault.healed = is_healed.then(|| context.now());
    fault.evidence.numbers.insert("stops".to_owned(), stops);
    fault.evidence.effect = if is_felt { Effect::Installed } else { Effect::Indeterminate };
    let asked = (100.0 * planned.parameters.number("share")).round();
    fault.evidence.note =
        format!("{stops} stops; of the time, {asked} % were to be left, and were: {}", shares.join(", "));
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

/// Stops and continues a node until the time is over. The node runs at the end, unless another fault holds it.
async fn starve(context: &NemesisContext<'_>, planned: &PlannedFault, node: &str) -> Starved {
    let cluster = context.cluster;
    let period = planned.parameters.time("period");
    let awake = period.mul_f64(planned.parameters.number("share"));
    let begin = cluster.now();
    let mut starved = Starved { stops: 0, stopped: Duration::ZERO, all: Duration::ZERO, error: None };
    let mut goes_on = true;
    while goes_on {
        // While another fault keeps the node stopped or dead, this one does nothing.
        if cluster.state(node) == ProcessState::Running && !context.reservations.is_held(node, Reservation::Paused) {
            context.reservations.take(node, Reservation::Paused);
            let stopped = cluster.pause(node).await;
            let since = cluster.now();
            goes_on = context.pass(planned, period - awake).await;
            let is_last = context.reservations.release(node, Reservation::Paused);
            if stopped.is_ok() {
                starved.stops += 1;
                starved.stopped += cluster.now() - since;
            }
            if is_last
                && cluster.state(node) == ProcessState::Stopped
                && let Err(error) = cluster.resume(node).await
                && !context.reservations.is_held(node, Reservation::Killed)
            {
                starved.error = Some(error.to_string());
                break;
            }
        }
        goes_on = goes_on && context.pass(planned, awake).await;
    }
    starved.all = cluster.now() - begin;
    starved
}
