//! `report.html`: everything about a run on one page. The page needs only a browser, but no network, server or other
//! files. It begins with the verdict, the proof of a violation, and the charts.

mod appendix;
mod columns;
mod crash;
mod data;
mod evidence;
pub mod explanation;
mod happenings;
mod history;
mod measure;
mod messages;
mod moment;
mod path;
mod proof;
mod race;
mod second;
mod sql;
mod timeline;
mod violation;

use crate::{
    ReportError,
    explanation::{Explanation, Question, Records, moments, with_records},
    headline::Headline,
    log_line::NodeLines,
    output::Output,
    paint::Ink,
    run::Run,
    sql_proof::Proofs,
    text::{from_here, plural},
    verdict::{self, reason_of},
    violations::title,
    write,
};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use std::path::Path;
use whitewater_model::{checker::Witness, store::read_json, verdict::Reason};

pub const STYLE: &str = include_str!("page.css");
pub const COPY: &str = include_str!("script/copy.js");
/// The parts of the script that need the data, in their order.
const SCRIPT: [&str; 8] = [
    include_str!("script/run.js"),
    include_str!("script/view.js"),
    include_str!("script/charts.js"),
    include_str!("script/zoom.js"),
    include_str!("script/cursor.js"),
    include_str!("script/search.js"),
    include_str!("script/happenings.js"),
    include_str!("script/start.js"),
];
/// The page may run its own inline scripts and styles, but load nothing, even if a value in the history contains HTML.
pub const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:";
/// An empty icon, so that the browser does not request one.
const ICON: &str = "data:,";
/// The number of moments at which the page knows how far the logs of the nodes reached.
const MOMENTS: u64 = 2_000;
/// The time between such moments near the first violation, in ns.
const MOMENTS_NEAR: u64 = 1_000_000;

/// Writes the page.
///
/// # Errors
/// If the file cannot be written.
pub fn write(run: &Run, proofs: &Proofs<'_>, path: &Path) -> Result<(), ReportError> {
    let page = with_records(run, &moments_of(run), |records| page(run, proofs, records));
    write::atomically(path, page.into_string().as_bytes())
        .map_err(|source| ReportError::Write { path: path.to_owned(), source })
}

/// Returns the moments at which the page shows the logs of the nodes.
fn moments_of(run: &Run) -> Vec<u64> {
    if run.is_timeless() {
        return Vec::new();
    }
    let mut all: Vec<u64> = (0..=MOMENTS).map(|n| run.end / MOMENTS * n).collect();
    if let Some((_, violation)) = run.violations().first() {
        all.extend(moments(violation));
        let time = violation.time.unwrap_or(0);
        all.extend((time.saturating_sub(second::BEFORE)..time + second::AFTER).step_by(MOMENTS_NEAR as usize));
    }
    all.push(run.end);
    all.sort_unstable();
    all
}

fn page(run: &Run, proofs: &Proofs<'_>, records: &Records) -> Markup {
    let has_times = !run.is_timeless();
    let headline = run.results.as_ref().map_or_else(Headline::missing, Headline::new);
    let explanation = Explanation::of(run, &Question::Run, &from_here(run.dir.path()).display().to_string()).ok();
    let explained = explanation.as_ref().and_then(|it| it.violation.as_ref());
    let failure = explained.and_then(|it| Some((it.time?, title(&it.property))));
    let timeline = explanation.as_ref().and_then(|it| it.known.timeline.as_ref());
    let output = Output::around(run, failure.as_ref().map_or(run.end, |(time, _)| *time));
    let lines = &NodeLines::read(run, &output);
    let head = html! {
        title { (headline.word) " · " @if let Some(it) = explained { (title(&it.property)) " · " } (run.summary_line()) }
        style { (PreEscaped(STYLE)) }
    };
    let has_failed = failure.is_some();
    let nearby = timeline.map_or(&[][..], |it| &it.nearby);
    let happenings = html! { @if has_times { (happenings::section(run, &output, nearby, failure)) } };
    let story = explanation.as_ref().and_then(|it| it.known.story.as_ref()).map(path::story).unwrap_or_default();
    let proof = html! { (violation::section(run, &headline.reason)) (sql::section(proofs)) };
    // The proof of a failed program is its message, which the verdict has.
    let has_witness = run.violations().first().is_some_and(|(_, violation)| violation.witness != Witness::None);
    let body = html! {
        main {
            (masthead(run, &headline, explanation.as_ref().filter(|_| explained.is_some())))
            @if has_witness { (proof) (story) } @else { (story) (proof) }
            @if let Some(crash) = explanation.as_ref().and_then(|it| it.known.crash.as_ref()) { (crash::section(crash, &run.labels)) }
            (charts(run, records, lines))
            (about(run, explanation.as_ref()))
            @if let Some(timeline) = timeline { (path::section("path", timeline, records.nodes)) }
            @if let Ok(followed) = read_json(&run.dir.followed()) { (path::section("followed", &followed, records.nodes)) }
            @if has_times { (second::section(run, records)) }
            (messages::section(run))
            @if has_failed { (happenings) }
            (measure::availability(run))
            (measure::operations(run))
            (proof::section(run))
            (evidence::checkers(run))
            (evidence::faults(run))
            @if !has_failed { (happenings) }
            (history::section(run))
            (appendix::how_to_read(run))
            (appendix::plan(run))
            (appendix::warnings(run))
        }
        footer { "Whitewater" @if let Some(test) = &run.test { " " (test.program_version) } ", from "
            code { (run.dir.path().display()) } }
        @if has_times { (data::script(run, records, lines)) }
        // A module has its own names, which no part of the page can shadow.
        script type="module" { (PreEscaped(COPY)) @if has_times { @for part in SCRIPT { (PreEscaped(part)) } } }
    };
    frame(POLICY, head, body)
}

/// Returns a whole page. The policy says which scripts and styles it may use.
pub fn frame(policy: &str, head: Markup, body: Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                meta http-equiv="Content-Security-Policy" content=(policy);
                link rel="icon" href=(ICON);
                (head)
            }
            body { (body) }
        }
    }
}

fn masthead(run: &Run, headline: &Headline, explanation: Option<&Explanation>) -> Markup {
    let tone = Ink::from(headline.tone).class();
    let reason =
        run.results.as_ref().map_or_else(|| Reason::new(&headline.reason), |results| reason_of(results, &run.dir));
    let reason = run.labels.apply_to_reason(reason);
    let warnings = run.notes.len() + run.results.as_ref().map_or(0, |results| results.warnings.len());
    html! {
        header class={ "masthead " (tone) } {
            h1 { span.sign aria-hidden="true" { (headline.sign) } " " (headline.word) }
            p.reason { (prose(&reason.line)) }
            (verdict::list(&reason))
            p.line { (run.summary_line()) @if warnings > 0 { " · " a href="#warnings" { (plural(warnings as u64, "warning", "warnings")) } } }
            @if let Some(explanation) = explanation { dl { (explanation::conclusion(explanation)) } }
        }
    }
}

fn about(run: &Run, explanation: Option<&Explanation>) -> Markup {
    let terms = run.results.as_ref().map(crate::glossary::of_run).unwrap_or_default();
    html! {
        section #about {
            h2 { "About this run" }
            dl.terms {
                @if let Some(explanation) = explanation { (explanation::rows(explanation)) }
                @if !terms.is_empty() {
                    dt { "Terms" }
                    dd { @for term in &terms { div { (prose(term)) } } }
                }
                @if let Some(test) = &run.test {
                    dt { "Seed" }
                    dd { code { (test.seed) } }
                }
                @if let Some(command) = run.reproduce() {
                    dt { "Reproduce" }
                    dd { (explanation::command("", command)) }
                }
            }
        }
    }
}

/// Returns a sentence with the parts between backticks as code. All of it is escaped.
pub fn prose(text: &str) -> Markup {
    let are_paired = text.matches('`').count().is_multiple_of(2);
    html! {
        @if are_paired {
            @for (position, part) in text.split('`').enumerate() { @if position % 2 == 1 { code { (part) } } @else { (part) } }
        } @else { (text) }
    }
}

/// Returns the number of an event as a link to its operation.
fn event(index: u64) -> Markup {
    html! { a href={ "#event=" (index) } data-event=(index) { (index) } }
}

/// Returns the section with the state of the nodes and the charts, which the script of the page draws from the data.
fn charts(run: &Run, records: &Records, lines: &[NodeLines]) -> Markup {
    let chart = |name: &str, title: &str, about: &str| {
        html! {
            figure {
                figcaption { strong { (title) } " " span { (about) } }
                div.legend data-legend=(name) {}
                div.plot { canvas data-chart=(name) role="img" aria-label={ (title) ": " (about) } {} }
            }
        }
    };
    if run.is_timeless() {
        return html! { section #charts { h2 { "The run over time" } p { "The history has no times, and so there are no charts." } } };
    }
    html! {
        section #charts aria-label="The run over time" {
            noscript { p { "The charts need JavaScript; the pictures beside this page show the same." } }
            @if !run.faults.is_empty() { (chart("faults", "Faults", "while each was in force")) }
            @if !run.lanes.is_empty() { (chart("roles", "Nodes", if run.has_terms() { "the role of each, with its term" } else { "the state of each" })) }
            @if !run.operations.is_empty() {
                (chart("latency", "Latency", "of each operation, at its start"))
                (chart("throughput", if run.is_one_machine() { "Throughput" } else { "Availability" }, "operations per second, and outages"))
            }
            p.hint.scripted hidden { "Click on a chart to select a time, or an operation. Drag to zoom."
                button #closer type="button" { "Zoom in" }
                button #whole type="button" { "Whole run" }
                button #first type="button" { "First violation" } }
            (moment::table(run, records, lines))
        }
    }
}
