//! The last sections of the HTML page: the glossary, the plan and the warnings.

use crate::{previous::fields, run::Run, text::plain};
use maud::{Markup, html};

/// Returns the glossary.
pub fn how_to_read(run: &Run) -> Markup {
    let terms = [
        (
            "valid",
            "no checker found a violation in this record. It is evidence, not a proof: another seed may show more.",
        ),
        ("invalid", "a property is broken, and the violation above follows from the record alone."),
        ("unknown", "a checker could not decide. The table of the checkers says why."),
        (
            "ok, fail, info",
            "the operation happened; it certainly did not; the outcome is unknown. An operation of unknown outcome may take \
            effect at any later time, or never, and its process is retired.",
        ),
        (
            "took effect, skipped, not shown",
            "a fault whose effect Whitewater has measured; one that it did not attempt; one for which it measured \
            no effect. Only faults with a measured effect count towards a valid verdict.",
        ),
    ];
    let of_clusters = [
        (
            "linearizable",
            "all operations of a key can be put in one order that respects real time and in which every read sees the \
            latest write.",
        ),
        (
            "ww, wr, rw",
            "why one transaction comes before another: it wrote a version and the other a later one; the other read what it \
            wrote; it read a version and the other wrote a later one. A circle of these, of the orders of processes and of \
            real time, is a proof that there is no order.",
        ),
        ("minimal set", "the operations of a violation, reduced until each one is needed for the contradiction."),
        (
            "outage",
            "a stretch of time in which no operation was executed. While no majority of nodes is alive and connected, there must be one.",
        ),
        ("nodes/n1/trace.jsonl:7", "line 7 of the trace that node n1 kept of its own protocol."),
    ];
    let terms = terms.into_iter().chain(of_clusters.into_iter().filter(|_| !run.is_one_machine()));
    html! {
        section #reading {
            h2 { "How to read this page" }
            details {
                summary { "The words, one by one" }
                dl.terms { @for (term, meaning) in terms { dt { (term) } dd { (meaning) } } }
                p { "Times are counted from the start of the run. This page shows results.json, history.jsonl and the nodes' traces; "
                    "it judges nothing itself." }
            }
        }
    }
}

/// Returns the plan with the contents of `test.json`.
pub fn plan(run: &Run) -> Markup {
    html! {
        section #plan {
            h2 { "The settings" }
            @match run.test.as_ref().map(fields) {
                Some(fields) => details {
                    summary { "The settings and the seed (test.json); the faults are in schedule.json" }
                    div.scroll { table { tbody { @for (name, value) in &fields { tr {
                        th { (name) }
                        td { code { (plain(value)) } }
                    } } } } }
                },
                None => p { "The plan is missing." },
            }
        }
    }
}

/// Returns the warnings of the run and of this report.
pub fn warnings(run: &Run) -> Markup {
    let of_run = run.results.iter().flat_map(|results| &results.warnings);
    let all: Vec<&String> = of_run.chain(&run.notes).collect();
    html! {
        @if !all.is_empty() {
            section #warnings { h2 { "Warnings" } ul { @for warning in all { li { (super::prose(&run.labels.apply(warning))) } } } }
        }
    }
}
