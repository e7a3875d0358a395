//! Formats the figures of a run as text, for the console and the HTML page.

use crate::{
    outage::Outages,
    text::{clip, count, duration, millis, percent, plural},
    wrap::NO_BREAK,
};
use std::collections::BTreeMap;
use whitewater_engine::net::ProxyCost;
use whitewater_model::{
    checker::{Aftermath, Availability, Gap, Situation, SituationKind, Stats},
    history::event_number,
};

/// The greatest length of a function's name in the table of latencies.
const FUNCTION_MAX: usize = 20;

/// Returns the numbers of operations, such as `24,100 in 20 s (1,205/s): 24,080 ok, 12 failed, 8 unknown`. A history
/// without times has no rate. `excused` of those with an unknown outcome are commands that have failed with an excuse.
pub fn operations(stats: &Stats, excused: u64) -> String {
    let sum = |outcome: &str| -> u64 { stats.operations.values().filter_map(|outcomes| outcomes.get(outcome)).sum() };
    let (ok, fail, info) = (sum("ok"), sum("fail"), sum("info"));
    let rate = match event_number(stats.duration) {
        Some(_) => String::new(),
        None => format!(" in {} ({}/s)", duration(stats.duration), count(stats.rate.round() as u64)),
    };
    let others = match excused.min(info) {
        0 => format!("{} unknown", count(info)),
        excused => format!("{} excused, {} unknown", count(excused), count(info - excused)),
    };
    format!("{}{rate}: {} ok, {} failed, {others}", count(ok + fail + info), count(ok), count(fail))
}

/// Returns the availability, such as `98.2 % of operations were carried out · 2 outages over 500 ms, the
/// longest 1.52 s, a majority was healthy for 310 ms of it`. A compare-and-set that found another value got an
/// answer.
pub fn availability(availability: &Availability) -> String {
    if availability.windows.is_empty() {
        return String::new();
    }
    let succeeded = format!("{} of operations were carried out", percent(availability.success));
    let length = |gap: &Gap| gap.end.saturating_sub(gap.start);
    let Some(longest) = availability.gaps.iter().max_by_key(|gap| length(gap)) else {
        return format!("{succeeded} · no outage over {}", duration(availability.window));
    };
    let outages = plural(availability.gaps.len() as u64, "outage", "outages");
    let majority = match longest.majority {
        0 => "while no majority was healthy".to_owned(),
        whole if whole >= length(longest) => "while a majority was healthy".to_owned(),
        part => format!("a majority was healthy for {} of it", duration(part)),
    };
    let (over, longest) = (duration(availability.window), duration(length(longest)));
    format!("{succeeded} · {outages} over {over}, the longest {longest}, {majority}")
}

/// Returns the effect of faults on the service, such as `outages during 2 of 12 faults; they lasted 310 ms (median)`. The text is empty if there were no faults.
pub fn recovery(outages: &Outages) -> String {
    let Outages { faults, with_outage, recovery } = *outages;
    match (faults, with_outage) {
        (0, _) => String::new(),
        (_, 0) => "not needed: no outage during a fault".to_owned(),
        _ => {
            let (outages, lasted, median) =
                if with_outage == 1 { ("an outage", "it lasted", "") } else { ("outages", "they lasted", " (median)") };
            let returned = match recovery {
                Some(time) => format!("{lasted} {}{median}", duration(time)),
                None => "service did not return before the end of the test".to_owned(),
            };
            format!("{outages} during {with_outage} of {}; {returned}", plural(faults as u64, "fault", "faults"))
        }
    }
}

/// Returns the situations that occurred, with their frequencies, and those that never occurred.
pub fn coverage(situations: &[Situation]) -> (String, String) {
    use SituationKind::{AcrossFault, Assertion, LeaderChangeUnderFault, Served};
    // There may be thousands of assertions. The verdict names some that were not reached, and the report lists all.
    let (seen, unseen): (Vec<_>, Vec<_>) = situations
        .iter()
        .filter(|it| !matches!(it.kind(), Assertion { .. }))
        .partition(|situation| situation.count > 0);
    // There are many situations for each kind of fault. Those that occurred are listed only in the report.
    let is_short = |it: &&&Situation| !matches!(it.kind(), LeaderChangeUnderFault | Served { .. } | AcrossFault { .. });
    let seen = seen.iter().filter(is_short).map(|situation| format!("{} {}×", situation.name, count(situation.count)));
    let unseen = unseen.iter().map(|situation| crate::glossary::situation(&situation.name));
    let list = |items: Vec<String>| {
        let items: Vec<String> = items.iter().map(|item| item.replace(' ', &NO_BREAK.to_string())).collect();
        items.join(" · ")
    };
    (list(seen.collect()), list(unseen.collect()))
}

/// Returns the situations that never occurred, in one line of this width.
pub fn untested(situations: &[Situation], width: usize) -> String {
    let unseen = situations.iter().filter(|it| it.count == 0 && !matches!(it.kind(), SituationKind::Assertion { .. }));
    let name = |it: &Situation| match it.kind() {
        SituationKind::Command(command) => format!("a success of {command}"),
        _ => crate::glossary::situation(&it.name),
    };
    in_one_line(&Vec::from_iter(unseen.map(name)), width)
}

/// Lists as many names as fit, but at least one, and counts the others.
pub fn in_one_line(names: &[String], width: usize) -> String {
    let line = |shown: usize| match names.len() - shown {
        0 => names.join(", "),
        more => format!("{}, and {more} more", names[..shown].join(", ")),
    };
    let fitting = (1..=names.len()).rev().map(line).find(|line| line.chars().count() <= width);
    fitting.unwrap_or_else(|| line(names.len().min(1)))
}

/// Returns the cost of the proxies, such as `add 26 µs to each message (…)`. The text is empty if it is unknown.
pub fn proxies(cost: Option<ProxyCost>) -> String {
    let Some(ProxyCost { direct_us, through_us, round_trips }) = cost else { return String::new() };
    // A round trip consists of two messages.
    let [direct_us, through_us] = [direct_us, through_us].map(|time| time / 2.0);
    format!(
        "add {:.0} µs to each message ({through_us:.0} µs with proxies, {direct_us:.0} µs without; measured before the run, median of {round_trips} round trips)",
        through_us - direct_us
    )
}

/// Returns what was left broken at the end of the run, such as `n4 dead, n5 running, 8 links cut; n1 n2 n3 were healed
/// and served after 310 ms`. The text is empty if everything was healed.
pub fn left_broken(aftermath: Option<&Aftermath>) -> String {
    let Some(Aftermath { core, served_after_ms, others, links_cut }) =
        aftermath.filter(|found| !found.others.is_empty())
    else {
        return String::new();
    };
    let mut left: Vec<String> = others.iter().map(|(node, state)| format!("{node} {state}")).collect();
    if !links_cut.is_empty() {
        left.push(format!("{} cut", plural(links_cut.len() as u64, "link", "links")));
    }
    let served = match served_after_ms {
        Some(ms) => format!("served after {}", duration(ms * 1_000_000)),
        None => "did not serve".to_owned(),
    };
    format!("{}; {} were healed and {served}", left.join(", "), core.join(" "))
}

/// Returns the latencies in ms as the lines of a table: a head with the percentiles, and a line for each function. The
/// decimal points are aligned.
pub fn latencies(stats: &Stats) -> Vec<String> {
    let names = percentiles(stats);
    let functions: Vec<&String> = stats.latency_ms.keys().collect();
    let mut lines = vec![String::new()];
    lines.extend(functions.iter().map(|function| clip(function, FUNCTION_MAX)));
    align(&mut lines, false);
    for name in names {
        let value =
            |function: &&String| stats.latency_ms[*function].get(name).map_or_else(|| "–".to_owned(), |ms| millis(*ms));
        let values: Vec<String> = functions.iter().map(value).collect();
        let decimals = |value: &String| value.split_once('.').map_or(0, |(_, decimals)| decimals.len() + 1);
        let most = values.iter().map(decimals).max().unwrap_or(0);
        let mut column = vec![name.to_owned()];
        column.extend(values.iter().map(|value| format!("{value}{}", " ".repeat(most - decimals(value)))));
        align(&mut column, true);
        lines.iter_mut().zip(column).for_each(|(line, cell)| *line += &format!("   {cell}"));
    }
    if functions.is_empty() { Vec::new() } else { lines }
}

/// Pads cells with spaces to the width of the widest one.
fn align(cells: &mut [String], to_the_right: bool) {
    let width = cells.iter().map(|cell| cell.chars().count()).max().unwrap_or(0);
    for cell in cells {
        *cell = if to_the_right { format!("{cell:>width$}") } else { format!("{cell:<width$}") };
    }
}

/// Returns the names of all percentiles in ascending order: `p50`, `p99`, `p99.9`, `max`.
pub fn percentiles(stats: &Stats) -> Vec<&str> {
    let rank = |name: &str| -> f64 {
        match name {
            "min" => 0.0,
            "mean" => 50.5,
            "max" => 101.0,
            _ => name.trim_start_matches('p').parse().unwrap_or(102.0),
        }
    };
    let names = stats.latency_ms.values().flat_map(BTreeMap::keys).map(String::as_str);
    let mut names: Vec<&str> = names.collect();
    names.sort_by(|one, other| rank(one).total_cmp(&rank(other)).then(one.cmp(other)));
    names.dedup();
    names
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::history::{Link, ProcessState};

    #[test]
    fn what_was_left_broken_is_told_and_of_a_whole_cluster_nothing() {
        let core = ["n1", "n2", "n3"].map(str::to_owned).to_vec();
        let mut aftermath = Aftermath { core, served_after_ms: Some(310), ..Aftermath::default() };
        assert_eq!((left_broken(None), left_broken(Some(&aftermath))), (String::new(), String::new()));
        aftermath.others = [("n4", ProcessState::Dead), ("n5", ProcessState::Running)]
            .map(|(node, state)| (node.to_owned(), state))
            .into();
        aftermath.links_cut = vec![Link { from: "n1".to_owned(), to: "n5".to_owned() }];
        let told = "n4 dead, n5 running, 1 link cut; n1 n2 n3 were healed and served after 310 ms";
        assert_eq!(left_broken(Some(&aftermath)), told);
        aftermath.served_after_ms = None;
        assert!(left_broken(Some(&aftermath)).ends_with("n1 n2 n3 were healed and did not serve"));
    }

    #[test]
    fn what_proxies_cost_is_told_with_what_it_comes_from() {
        let told = proxies(Some(ProxyCost { direct_us: 29.4, through_us: 53.2, round_trips: 200 }));
        assert!(told.starts_with("add 12 µs to each message (") && told.contains("27 µs with proxies"), "{told}");
        assert_eq!(proxies(None), "");
    }

    #[test]
    fn latencies_stand_below_each_other_in_one_unit() {
        let of = |values: [f64; 2]| BTreeMap::from([("p50".to_owned(), values[0]), ("max".to_owned(), values[1])]);
        let latency_ms = [("read", of([0.141, 1204.0])), ("cas", of([12.32, 8.0]))];
        let latency_ms = latency_ms.map(|(name, values)| (name.to_owned(), values)).into();
        let table = latencies(&Stats { latency_ms, ..Stats::default() });
        assert_eq!(table, ["         p50       max", "cas    12.3        8.0", "read    0.14   1,204  "]);
        assert_eq!(latencies(&Stats::default()), Vec::<String>::new());
    }
}
