//! The page of a search. All texts of runs are escaped, and the page loads nothing.

use super::{
    ends,
    entry::{Entry, Member},
    events, evidence,
    progress::Progress,
    saved_test, trend, undecided, warnings,
};
use crate::{
    Explanation, Headline, Question, glossary,
    html::{COPY, POLICY, STYLE, explanation, frame, prose},
    lead::Lead,
    paint::Ink,
    text::from_here,
    verdict,
};
use maud::{Markup, PreEscaped, html};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};
use whitewater_search::search::{State, Tally};

pub const FILE: &str = "report.html";
const MORE_STYLE: &str = "main > h2 { margin-top: 40px; } svg { max-width: 100%; }
polyline { fill: none; stroke: var(--ok); stroke-width: 1.5; } .muted, .violation.muted h3 { color: var(--muted); }
.violation.muted { border-left-color: var(--muted); } .violation, .events td { overflow-wrap: anywhere; }
.shares { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(400px, 100%), 1fr)); gap: 8px 24px; }
.shares progress { display: block; width: 100%; height: 22px; accent-color: var(--ok); }
.columns { display: flex; flex-wrap: wrap; gap: 16px 48px; align-items: start; } .columns table { width: auto; min-width: 0; }";
/// The size of the chart, and the room for its scale on the left and on top, in pixels.
const CHART: (f64, f64) = (600.0, 120.0);
const MARGIN: (f64, f64) = (44.0, 8.0);

pub fn page(state: &State, folder: &Path, coverage: Option<&super::functions::Coverage>) -> String {
    let (exit, mut reason) = state.verdict_in_parts();
    let Headline { word, sign, tone, .. } = super::headline(state, exit);
    let untried = state.untried();
    reason.remarks.retain(|remark| !untried.contains(remark));
    let head = html! {
        title { (word) " · Search in " (state.system) }
        style { (PreEscaped(STYLE)) (PreEscaped(MORE_STYLE)) }
    };
    let body = html! {
        header class={ "masthead " (Ink::from(tone).class()) } {
            h1 { span.sign aria-hidden="true" { (sign) } " " (word) }
            p.reason { "Search in " (state.system) ": " (prose(&reason.line)) }
            @if !state.has_open_finding() { (Progress::of(state).bars()) }
            @if state.findings.is_empty() { (verdict::list(&reason)) }
        }
        @for finding in &state.findings { (entry(&Entry::of(finding), folder)) }
        h2 { "The trials" }
        p {
            "Seed " (state.seed) ", " (format!("{:.0}", state.spent_s)) " s"
            "; " (super::worlds(state))
            @if let Some(profile) = &state.profile { "; " (profile) } "."
        }
        p { "Trials: " (ends(&state.account)) "." }
        @let branches = super::branches::lines(state, true);
        @if !branches.is_empty() { ul { @for line in &branches { li { (prose(line)) } } } }
        @if !state.findings.is_empty() { (verdict::list(&reason)) }
        @for warning in warnings(state) { p { (prose(&warning)) } }
        @for (_, phrase, group) in state.phrased_groups() {
            p { (prose(&undecided(phrase, &group))) }
            @if let Some(reproduce) = &group.reproduce { (explanation::command("", reproduce)) }
        }
        h2 { "New situations over time" }
        p { (trend(state)) "." }
        @if !state.coverage.discoveries().is_empty() { (chart(state)) }
        h2 { "Not tested" }
        @for remark in &untried { p { (remark) } }
        @for (what, names) in ["Faults", "Workloads", "Situations"].into_iter().zip(state.coverage.unreached()) {
            @if !names.is_empty() { p { b { (what) ": " } (prose(&Vec::from_iter(names.iter().map(|name| glossary::situation(name))).join(", "))) } }
        }
        @if !state.untested_variants().is_empty() { p { b { "Variants: " } (state.untested_variants().join(", ")) } }
        h2 { "Tried" }
        div.columns {
            (tallies(["fault", "planned", "took effect"], &state.coverage.faults))
            (tallies(["workload", "trials", "judged"], &state.coverage.workloads))
            @if !state.coverage.actions.is_empty() { (tallies(["action", "planned", "succeeded"], &state.coverage.actions)) }
            @if !state.sources.is_empty() { (sources(state)) }
            @if !state.variants.is_empty() { (tallies(["variant", "trials", "judged"], &state.variants)) }
        }
        @for table in super::points::tables(state) { (table.section()) }
        (super::answers::section(state))
        (moments(state))
        @if let Some(coverage) = coverage { (coverage.section()) }
    };
    frame(POLICY, head, html! { main { (body) } footer {} script type="module" { (PreEscaped(COPY)) } }).into_string()
}

fn entry(Entry { first, others }: &Entry, folder: &Path) -> Markup {
    html! {
        article.violation.muted[first.finding.is_accepted] {
            h3 { (first.finding.number) ". " (prose(&first.headline(folder))) }
            (member(first, folder))
            @for other in others { details.related {
                summary { (prose(&other.subheading(first, folder))) }
                (member(other, folder))
            } }
        }
    }
}

fn member(member: &Member, folder: &Path) -> Markup {
    let (finding, run) = (member.finding, member.run(folder));
    let link = finding.folder(Path::new(""), member.position).display().to_string();
    let explanation = Explanation::read(&run, &Question::Run, &from_here(run.path()).display().to_string());
    html! {
        @if let Some(faults) = member.faults(folder) { p { "It happened " (prose(&faults)) "." } }
        @if let Some(features) = member.features() { p { "It " (features) "." } }
        @if member.proof(folder).is_some() { p { a href={ (link) "/run/proof.txt" } { "The proof as SQL" } } }
        @if let Ok(explained) = &explanation { dl.terms {
            @if let Some(violation) = &explained.violation { (explanation::circumstances(violation)) }
            (explanation::causes(explained))
        } }
        @if let Some(lead) = Lead::read(&run) { (explanation::command("the steps that led to it", &lead.command)) }
        (explanation::command("run it again", &member.case().reproduce))
        p { a href={ (link) "/run/report.html" } { "Report of its run" } " · " a href={ (link) "/test.toml" } { "Saved test" } }
        p { "The saved test " (saved_test(finding, member.position)) "." }
        details {
            summary { "How the search found it" }
            p { (finding.name_of(member.case())) ": " (prose(&member.case().observed.summary)) }
            p { (prose(&member.part().title())) "; " (evidence(member.part())) "." }
        }
        @if member.position == 0 { @for symptom in finding.symptoms_without_case() { p { b { (symptom) } " has no saved run." } } }
    }
}

/// Draws the number of situations over the time of the search.
fn chart(state: &State) -> Markup {
    let (times, (width, height)) = (state.coverage.discoveries(), CHART);
    let point = |time: f64, seen: usize| {
        format!(
            "{:.1},{:.1}",
            time / state.spent_s.max(1.0) * width,
            height - seen as f64 / times.len().max(1) as f64 * height
        )
    };
    let steps = times.iter().enumerate().flat_map(|(seen, time)| [point(*time, seen), point(*time, seen + 1)]);
    let points: Vec<String> =
        [point(0.0, 0)].into_iter().chain(steps).chain([point(state.spent_s, times.len())]).collect();
    let whole = (MARGIN.0 + width, MARGIN.1 + height + 20.0);
    html! {
        svg width=(whole.0) height=(whole.1) viewBox={ (-MARGIN.0) " " (-MARGIN.1) " " (whole.0) " " (whole.1) } role="img" aria-label=(trend(state)) {
            @for seen in BTreeSet::from([0, times.len() / 2, times.len()]) {
                @let y = height - seen as f64 / times.len().max(1) as f64 * height;
                line x1="0" x2=(width) y1=(y) y2=(y) stroke="currentColor" opacity="0.2" {}
                text x="-6" y=(y + 4.0) fill="currentColor" font-size="12" text-anchor="end" { (seen) }
            }
            polyline points=(points.join(" ")) {}
            text x="0" y=(height + 16.0) fill="currentColor" font-size="12" { "0 s" }
            text x=(width) y=(height + 16.0) fill="currentColor" font-size="12" text-anchor="end" { (format!("{:.0} s", state.spent_s)) }
        }
    }
}

fn sources(state: &State) -> Markup {
    html! {
        table {
            tr { th { "source" } th.number { "trials" } th.number { "seconds" } th.number { "findings" } }
            @for (name, row) in &state.sources {
                tr { td { (name) } td.number { (row.trials) } td.number { (format!("{:.1}", row.wall_s)) } td.number { @if row.findings > 0 { (row.findings) } } }
            }
        }
    }
}

/// Lists the events, those at which faults have begun first.
fn moments(state: &State) -> Markup {
    let mut rows = Vec::from_iter(&state.coverage.moments.0);
    rows.sort_by_key(|(_, row)| (row.hit == 0, row.tried == 0));
    html! {
        h2 { "Events" }
        details {
            summary { "In all trials, " (events(state)) "." }
            table.events {
                tr { th { "a node" } th { "seen" } th.number { "faults planned" } th.number { "begun" } }
                @for (event, row) in rows {
                    tr {
                        td { (prose(&event.to_string())) } td { (Vec::from_iter(row.contexts.keys().cloned()).join("; ")) }
                        @for count in [row.tried, row.hit] { td.number { @if count > 0 { (count) } } }
                    }
                }
            }
        }
    }
}

fn tallies(head: [&str; 3], rows: &BTreeMap<String, Tally>) -> Markup {
    if rows.values().all(|tally| tally.tried == 0) {
        return html! {};
    }
    html! {
        table {
            tr { th { (head[0]) } th.number { (head[1]) } th.number { (head[2]) } }
            @for (name, tally) in rows.iter().filter(|(_, tally)| tally.tried > 0) { tr { td { (name) } td.number { (tally.tried) } td.number { (tally.worked) } } }
        }
    }
}
