//! The state of each node at one time. The script changes the time.

use crate::{
    explanation::Records,
    fault_row::in_row,
    log_line::{LogLine, NodeLines},
    run::Run,
    text::at,
};
use maud::{Markup, html};

/// The number of lines of a log, and of messages, that are shown.
const LINES: usize = 3;
/// How long a message is shown, in ns. Only those before the first violation are recorded.
const RECENT: u64 = 200_000_000;

/// Returns the table. Its first time is that of the first violation, or the end of the workload.
pub fn table(run: &Run, records: &Records, lines: &[NodeLines]) -> Markup {
    let time = run.first_violation().unwrap_or(run.workload_end).min(run.end);
    let faults = records.in_force((time, time));
    let has_messages = lines.iter().any(|node| !node.sent.is_empty());
    let faults: Vec<String> = faults.map(|fault| format!("{} {}", fault.nemesis, in_row(fault))).collect();
    html! {
        div #moment {
            label.scripted hidden { "Time " input #at type="range" min="0"; }
            p { strong #moment-time { (at(time)) } ". Faults in force: "
                span #in-force { @if faults.is_empty() { "none" } @else { (faults.join("; ")) } } }
            @if !run.lanes.is_empty() {
                div.scroll { table {
                    thead { tr { th { "Node" } th { "Role" } th.number { "Term" } th.number { "Commit index" } th.number { "Last entry" } @if has_messages { th { "Last messages to others" } }
                        th { "Last lines of its log" } } }
                    tbody { @for (lane, lines) in run.lanes.iter().zip(lines) { tr {
                        @let state = records.state(&lane.node, time);
                        th scope="row" { (run.labels.label(&lane.node)) }
                        td { @match &state { Some(state) => { (state.role.name()) @if state.is_paused { ", stopped" } }, None => "–" } }
                        td.number { (known(state.map(|state| state.term).filter(|term| *term > 0))) }
                        td.number { (known(state.and_then(|state| state.commit))) }
                        td.number { (known(state.and_then(|state| state.last))) }
                        @if has_messages { td.log { (last(recent(&lines.sent, time), time)) } }
                        td.log { (last(&lines.log, time)) }
                    } } }
                } }
            }
        }
    }
}

fn known(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "–".to_owned(), |value| value.to_string())
}

fn recent(sent: &[LogLine], time: u64) -> &[LogLine] {
    &sent[sent.partition_point(|line| line.time + RECENT < time)..]
}

/// Returns the last lines before this time.
fn last(lines: &[LogLine], time: u64) -> String {
    let until = lines.partition_point(|line| line.time <= time);
    let lines = lines[until.saturating_sub(LINES)..until].iter().map(|line| format!("{} {}", at(line.time), line.text));
    known(Some(lines.collect::<Vec<_>>().join("\n")).filter(|lines| !lines.is_empty()))
}
