//! The list of runs as a web page. Texts from runs are escaped, and the page may load only its own two files.

use super::{
    http::encoded,
    running::Progress,
    runs::{ListedRun, Runs, Speed, State},
};
use crate::{
    html::frame,
    paint::Ink,
    text::{count, duration, millis, plural},
};
use maud::{Markup, html};
use std::collections::BTreeMap;

pub const STYLE: &str = include_str!("page.css");
pub const SCRIPT: &str = include_str!("page.js");
const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:";

/// The greatest number of runs on the page.
const RUNS_MAX: usize = 500;
/// The greatest number of runs in a trend.
const TREND_RUNS_MAX: usize = 20;

/// Returns the page with the runs that match a filter.
pub fn page(runs: &Runs, filter: &str) -> String {
    let folder = runs.folder().display();
    let head = html! {
        link rel="stylesheet" href="/page.css";
        script src="/page.js" defer {}
        title { "Runs in " (folder) }
    };
    let body = html! {
        h1 { "Runs in " code { (folder) } }
        form role="search" {
            label for="filter" { "Show only" }
            input #filter type="search" name="filter" value=(filter) placeholder="invalid partition";
            button { "Filter" }
        }
        (list(&runs.list(), filter))
    };
    frame(POLICY, head, body).into_string()
}

/// A run with the speed of the runs with the same summary before it, the oldest first, and its own.
struct Row<'a> {
    run: &'a ListedRun,
    trend: Vec<Speed>,
}

fn list(runs: &[ListedRun], filter: &str) -> Markup {
    let mut trends: BTreeMap<&str, Vec<Speed>> = BTreeMap::new();
    let rows = runs.iter().map(|run| {
        let trend = trends.entry(&run.summary).or_default();
        if let State::Ended { speed, .. } = &run.state {
            trend.push(*speed);
        }
        Row { run, trend: trend[trend.len().saturating_sub(TREND_RUNS_MAX)..].to_vec() }
    });
    let mut rows: Vec<Row<'_>> = rows.collect();
    rows.retain(|row| matches_filter(row.run, filter));
    rows.reverse();
    html! {
        div #runs {
            @for row in &rows {
                @if let State::Running(progress) = &row.run.state { (running(row.run, progress)) }
            }
            p { (plural(rows.len() as u64, "run", "runs"))
                @if rows.len() > RUNS_MAX { ", of which these are the newest " (RUNS_MAX) } }
            @if !rows.is_empty() {
                div.scroll { table {
                    thead { tr {
                        th { "verdict" } th { "test" } th { "started (UTC)" }
                        th.number title="The median latency outside faults" { "latency" }
                        th.number title="Completed operations per second" { "throughput" }
                        th.number title="The average length of an outage" { "time to recover" }
                    } }
                    tbody { @for row in rows.iter().take(RUNS_MAX) { (self::row(row)) } }
                } }
                p.hint { "A percentage compares a run with the average of up to " (TREND_RUNS_MAX - 1)
                    " earlier runs of the same test, which the line shows." }
            }
        }
    }
}

fn running(run: &ListedRun, progress: &Progress) -> Markup {
    let Progress { time, time_limit, operations, rate, latency_ms, faults, faults_over } = progress;
    html! {
        section.running {
            h2 { "Running: " (run.summary) }
            progress max=(time_limit) value=(time.min(time_limit)) aria-label="time" {}
            p {
                @if time > time_limit { "healed; waiting for the last reads and the verdict" }
                @else { (duration(*time)) " of " (duration(*time_limit)) }
                " · " (plural(*operations, "operation", "operations")) " · " (count(rate.round() as u64)) "/s"
                @if let Some(ms) = latency_ms { " · median latency " (millis(*ms)) " ms" }
            }
            p { "faults in force: " @if faults.is_empty() { "none" } @else { b { (faults.join(" · ")) } }
                " · over: " (faults_over) }
        }
    }
}

fn row(row: &Row<'_>) -> Markup {
    let Row { run, trend } = row;
    let (word, tone) = verdict(&run.state);
    let reason = if let State::Ended { headline, .. } = &run.state { Some(&headline.reason) } else { None };
    let (folder, name) = run.name.rsplit_once('/').unwrap_or(("", &run.name));
    html! {
        tr {
            td class=(tone) title=[reason] {
                @if run.has_report { a href={ "/runs/" (encoded(&run.name)) "/report.html" } { (word) } }
                @else { (word) }
            }
            td { (run.summary) @if !folder.is_empty() { br; small { (folder) } } }
            td { (started(name)) }
            @for (position, unit) in [" ms", "/s", " ms"].into_iter().enumerate() {
                td.number { (measure(trend, position, unit, matches!(run.state, State::Ended { .. }))) }
            }
        }
    }
}

/// Returns the verdict as a word, and the class of its colour.
fn verdict(state: &State) -> (String, &'static str) {
    match state {
        State::Running(_) => ("running".to_owned(), "muted"),
        State::Broken => ("no verdict".to_owned(), "doubt"),
        State::Ended { headline, .. } => (headline.word.to_lowercase(), Ink::from(headline.tone).class()),
    }
}

/// Returns the time in the name of a run, such as `2026-12-20 07:40` for `20261220T074007Z-raft-…`.
fn started(name: &str) -> String {
    let time = name.split('-').next().unwrap_or_default();
    let digits: Option<Vec<&str>> = [0..4, 4..6, 6..8, 9..11, 11..13].into_iter().map(|part| time.get(part)).collect();
    match digits.as_deref() {
        Some([year, month, day, hour, minute]) if time.len() == 16 => format!("{year}-{month}-{day} {hour}:{minute}"),
        _ => "–".to_owned(),
    }
}

/// Returns the last value of a trend, its difference from the earlier ones, and a line through all of them.
fn measure(trend: &[Speed], position: usize, unit: &str, has_ended: bool) -> Markup {
    let last = trend.last().filter(|_| has_ended).and_then(|speed| speed[position]);
    let Some(last) = last else { return html! { "–" } };
    let values: Vec<f64> = trend.iter().filter_map(|speed| speed[position]).collect();
    let earlier = &values[..values.len() - 1];
    let average = earlier.iter().sum::<f64>() / earlier.len() as f64;
    html! {
        (if unit == "/s" { count(last.round() as u64) } else { millis(last) }) (unit)
        @if average > 0.0 {
            " " small { (format!("{:+.0} %", 100.0 * (last / average - 1.0))) }
            (line(&values))
        }
    }
}

fn line(values: &[f64]) -> Markup {
    const SIZE: (f64, f64) = (60.0, 16.0);
    let (least, most) =
        values.iter().fold((f64::MAX, f64::MIN), |(least, most), value| (least.min(*value), most.max(*value)));
    let (width, height) = (SIZE.0 / (values.len() - 1) as f64, SIZE.1 / (most - least).max(f64::MIN_POSITIVE));
    let points = values.iter().enumerate();
    let points = points.map(|(at, value)| format!("{:.1},{:.1} ", at as f64 * width, (most - value) * height));
    html! {
        svg viewBox="-1 -1 62 18" width="62" height="18" aria-hidden="true" { polyline points=(points.collect::<String>()) {} }
    }
}

/// Returns whether every word of a filter begins a word of the run's verdict, summary or name.
fn matches_filter(run: &ListedRun, filter: &str) -> bool {
    let text = format!("{} {} {}", verdict(&run.state).0, run.summary, run.name).to_lowercase();
    let begins = |word: &str| text.match_indices(word).any(|(at, _)| !text[..at].ends_with(char::is_alphanumeric));
    filter.to_lowercase().split_whitespace().all(begins)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Headline, Tone};

    fn run(name: &str, summary: &str, word: &'static str, latency_ms: f64) -> ListedRun {
        let headline = Headline { word, sign: "", tone: Tone::Good, reason: "<em>".to_owned() };
        let state = State::Ended { headline, speed: [Some(latency_ms), Some(1000.0), None] };
        ListedRun { name: name.to_owned(), summary: summary.to_owned(), state, has_report: true }
    }

    #[test]
    fn the_newest_run_comes_first_and_is_compared_with_earlier_ones_of_the_same_test() {
        let names = ["20261220T074007Z-a", "old/20261220T084007Z-a", "20261220T094007Z-b"];
        let runs = [
            run(names[0], "raft · kill", "VALID", 10.0),
            run(names[1], "raft · kill", "VALID", 12.0),
            run(names[2], "raft · pause", "INVALID", 3.0),
        ];
        let text = list(&runs, "").into_string();
        let at = |part: &str| text.find(part).unwrap_or_else(|| panic!("{part} is missing: {text}"));
        assert!(at("2026-12-20 09:40") < at("2026-12-20 08:40") && at("2026-12-20 08:40") < at("2026-12-20 07:40"));
        assert_eq!((text.matches("+20 %").count(), text.matches("<polyline").count()), (1, 2), "{text}");
        let shown = |filter| list(&runs, filter).into_string().matches("<tr>").count().saturating_sub(1);
        assert_eq!(["valid", "invalid", "kill old", "KILL", "ill", "kill pause"].map(shown), [2, 1, 1, 2, 0, 0]);
    }

    #[test]
    fn texts_from_runs_are_no_markup() {
        let (name, summary) = ("\"><script>alert(1)</script>", "<img src=x onerror=alert(2)>");
        let mut runs = vec![run(name, summary, "VALID", 1.0)];
        let progress = Progress { faults: vec!["<i>".to_owned()], ..Progress::default() };
        runs.push(ListedRun { state: State::Running(progress), ..runs[0].clone() });
        let text = list(&runs, "").into_string();
        assert!(["<script", "<img", "<i>", "<em>"].iter().all(|markup| !text.contains(markup)), "{text}");
        assert!(text.contains("&lt;img") && text.contains("&lt;i&gt;") && text.contains("%3Cscript"), "{text}");
    }
}
