//! The data for the script of the HTML page, which is embedded in the page. To keep it small, times are multiples of 10
//! µs, and numbers that grow are stored as differences. 100,000 operations take about 4 MB.

use super::columns::{self, Operations};
use crate::{
    explanation::{LogPosition, NodeLog, Records},
    fault_row::{FaultRow, in_row},
    lane::{Lane, State},
    log_line::{LogLine, NodeLines},
    operation::{Buckets, Functions},
    palette,
    run::Run,
    service::{self, Service},
};
use maud::{Markup, PreEscaped, html};
use serde::Serialize;
use whitewater_model::history::Outcome;

/// The greatest number of lines of a node's log, because some systems write millions.
const LINES_MAX: usize = 1_000;
/// The unit of time, in ns.
const UNIT: u64 = 10_000;

#[derive(Serialize)]
struct Data<'a> {
    end: u64,
    workload_end: u64,
    violation: Option<u64>,
    functions: Vec<Named<'a>>,
    outcomes: Vec<Named<'a>>,
    operations: Operations,
    keys: Vec<String>,
    errors: Vec<String>,
    nodes: Vec<String>,
    buckets: Rates,
    service: Vec<(u64, u64, bool)>,
    faults: Vec<FaultData<'a>>,
    states: Vec<Named<'a>>,
    lanes: Vec<LaneData<'a>>,
    paused: String,
}

#[derive(Serialize)]
struct Named<'a> {
    name: &'a str,
    color: String,
}

#[derive(Serialize)]
struct Rates {
    width: u64,
    /// The width of a bucket in seconds, from which rates are computed.
    seconds: f64,
    ok: Vec<u64>,
    fail: Vec<u64>,
    info: Vec<u64>,
}

#[derive(Serialize)]
struct FaultData<'a> {
    name: &'a str,
    label: String,
    color: String,
    windows: Vec<(u64, u64, String, &'a str)>,
}

#[derive(Serialize)]
struct LaneData<'a> {
    node: String,
    /// The start, the end, the position of the state in `states`, and the term.
    spans: Vec<(u64, u64, usize, u64)>,
    paused: Vec<(u64, u64)>,
    log: LogData,
    /// The lines of the log with their times.
    lines: Vec<(u64, &'a str)>,
    /// The messages to other nodes, likewise.
    sent: Vec<(u64, &'a str)>,
}

/// How far a log reached over time, as columns of differences.
#[derive(Default, Serialize)]
struct LogData {
    time: Vec<i64>,
    commit: Vec<i64>,
    index: Vec<i64>,
    term: Vec<i64>,
}

/// Returns the data as a `script` element. The data is escaped, so that no value can end the element.
pub fn script(run: &Run, records: &Records, lines: &[NodeLines]) -> Markup {
    let data = data(run, records, lines);
    let json = serde_json::to_string(&data).unwrap_or_else(|_| "null".into());
    html! { script #data type="application/json" { (PreEscaped(escape(&json))) } }
}

/// Escapes `<`, `>` and `&` for HTML, and the line separators for older JavaScript engines. In JSON, these characters
/// occur only within strings.
fn escape(json: &str) -> String {
    let mut text = String::with_capacity(json.len() + 64);
    for letter in json.chars() {
        match letter {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => text.push_str(&format!("\\u{:04x}", letter as u32)),
            other => text.push(other),
        }
    }
    text
}

fn data<'a>(run: &'a Run, records: &Records, lines: &'a [NodeLines]) -> Data<'a> {
    let functions = Functions::of(&run.operations);
    let (operations, [keys, errors, nodes]) = columns::operations(run, &functions);
    let counted = Buckets::of(&run.operations, run.end);
    let column = |outcome: Outcome| counted.buckets.iter().map(|bucket| bucket[outcome as usize]).collect();
    let named = |(position, name)| Named { name, color: palette::function(position).hex() };
    let outcome = |outcome: Outcome| Named { name: outcome.name(), color: palette::outcome(outcome).hex() };
    Data {
        end: unit(run.end).max(1),
        workload_end: unit(run.workload_end),
        violation: run.first_violation().map(unit),
        functions: functions.names().enumerate().map(named).collect(),
        outcomes: [Outcome::Ok, Outcome::Fail, Outcome::Info].map(outcome).into(),
        operations,
        keys: keys.names,
        errors: errors.names,
        nodes: nodes.names,
        buckets: Rates {
            width: unit(counted.width),
            seconds: counted.width as f64 / 1e9,
            ok: column(Outcome::Ok),
            fail: column(Outcome::Fail),
            info: column(Outcome::Info),
        },
        service: service::stretches(run)
            .iter()
            .map(|stretch| (unit(stretch.start), unit(stretch.end), stretch.service == Service::Served))
            .collect(),
        faults: FaultRow::of(&run.faults, run.end).into_iter().map(|row| fault(run, row)).collect(),
        states: State::ALL
            .iter()
            .map(|&state| Named { name: state.name(), color: palette::state(state).hex() })
            .collect(),
        lanes: run.lanes.iter().zip(lines).map(|(lane, lines)| self::lane(run, records, lane, lines)).collect(),
        paused: palette::PAUSED.hex(),
    }
}

pub fn unit(ns: u64) -> u64 {
    ns / UNIT
}

fn fault<'a>(run: &Run, row: FaultRow<'a>) -> FaultData<'a> {
    let windows = row.windows.iter().map(|window| {
        let fault = window.fault;
        (unit(window.start), unit(window.end), run.labels.apply(in_row(fault)), fault.evidence.note.as_str())
    });
    FaultData { name: row.nemesis, label: row.label(), color: row.color.hex(), windows: windows.collect() }
}

fn lane<'a>(run: &Run, records: &Records, lane: &'a Lane, lines: &'a NodeLines) -> LaneData<'a> {
    let position = |state| State::ALL.iter().position(|&known| known == state).unwrap_or(0);
    let spans = lane.spans.iter().map(|span| (unit(span.start), unit(span.end), position(span.state), span.term));
    let paused = lane.paused.iter().map(|&(start, end)| (unit(start), unit(end)));
    let log = records.logs.iter().find(|log| log.node == lane.node).map(log).unwrap_or_default();
    let sent = lines.sent.iter().map(|line| (unit(line.time), line.text.as_str()));
    LaneData {
        node: run.labels.label(&lane.node),
        spans: spans.collect(),
        paused: paused.collect(),
        log,
        lines: shown(run, &lines.log),
        sent: sent.collect(),
    }
}

fn log(log: &NodeLog) -> LogData {
    let column = |value: fn(&LogPosition) -> u64| {
        let mut last = 0;
        let difference = |position| value(position) as i64 - std::mem::replace(&mut last, value(position) as i64);
        log.positions.iter().map(difference).collect()
    };
    LogData {
        time: column(|position| unit(position.time)),
        commit: column(|position| position.commit),
        index: column(|position| position.last.index),
        term: column(|position| position.last.term),
    }
}

/// Returns the lines of a node's log. If there are too many, it returns the last ones before the first violation, or
/// before the end.
fn shown<'a>(run: &Run, lines: &'a [LogLine]) -> Vec<(u64, &'a str)> {
    let until = run.first_violation().unwrap_or(run.end);
    let last = lines.partition_point(|line| line.time <= until);
    let first = if lines.len() > LINES_MAX { last.saturating_sub(LINES_MAX) } else { 0 };
    lines[first..].iter().take(LINES_MAX).map(|line| (unit(line.time), line.text.as_str())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_value_closes_the_script() {
        let hostile = serde_json::to_string("</script><script>alert(1)</script>\u{2028}").expect("JSON");
        let text = escape(&hostile);
        assert!(!text.contains('<') && !text.contains('\u{2028}'));
        let back: String = serde_json::from_str(&text).expect("still JSON");
        assert_eq!(back, "</script><script>alert(1)</script>\u{2028}");
    }
}
