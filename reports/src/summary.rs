//! Formats the results of a run for standard output. The most important parts come last, where they stay visible on a
//! terminal: the violations, the next commands, and the verdict with its cause.

use crate::{
    fault_row::FaultSummary,
    figures::{availability, coverage, latencies, left_broken, operations, proxies, recovery, untested},
    glossary,
    headline::{Headline, found, sign},
    lead::Lead,
    outage::Outages,
    sql_proof,
    text::{at, clip, from_here, plural},
    timeline::Evidence,
    verdict::{self, reason_of},
    violations::{failed_program, statement, title, violations},
    wrap::{COLUMNS, beside},
};
use std::{collections::BTreeSet, path::Path};
use whitewater_engine::runner::is_irrelevant;
use whitewater_model::{
    checker::{
        Results, SituationKind, Verdict, Violation, Witness,
        judge::{ALLOWED, is_judged},
    },
    exit::Exit,
    labels::NodeLabels,
    store::{RunDir, read_json},
    test::Test,
    verdict::excused_commands,
};

/// The number of violations that are described in full. The report contains the others.
const VIOLATIONS_TOLD: usize = 3;
/// The number of further kinds of violations that get one line each.
const TITLES_MAX: usize = 8;
/// The column in which the text after a name begins.
const BESIDE: usize = 14;

/// Returns the verdict and the folder of a run, such as `VALID  no checker found a violation · runs/…`. If there are
/// remarks, or the line would be long, the folder has a line of its own.
pub fn verdict_line(results: &Results, directory: &Path) -> String {
    // Callers may print a short prefix before the first line.
    const WIDTH: usize = COLUMNS - 10;
    let run = RunDir::new(directory);
    let reason = NodeLabels::read(&run).apply_to_reason(reason_of(results, &run));
    let text = verdict::text(Headline::new(results).word, &reason, Exit::of(results), WIDTH);
    let line = format!("{} · {}", text.trim_end(), directory.display());
    if line.lines().count() == 1 && line.chars().count() <= WIDTH {
        return line;
    }
    format!("{text}  {}", directory.display())
}

/// Returns the summary of a run as plain text: figures, checkers, violations and the verdict. If the exit code is not
/// 0, the commands that repeat and explain the run come just before the verdict.
pub fn summary(results: &Results, directory: &Path) -> String {
    text_of(results, directory, true)
}

/// As [`summary`], without the statistics, and with only the names of the checkers that found nothing.
pub fn brief_summary(results: &Results, directory: &Path) -> String {
    text_of(results, directory, false)
}

fn text_of(results: &Results, directory: &Path, is_verbose: bool) -> String {
    let run = RunDir::new(directory);
    let exit = Exit::of(results);
    let mut text = Text { lines: String::new(), is_verbose, labels: NodeLabels::read(&run) };
    text.figures(results);
    text.checkers(results, read_json(&run.test()).ok().as_ref());
    text.violations(results);
    text.terms(results);
    let report = from_here(directory).join("report.html").display().to_string();
    let gap = if "report  ".len() + report.chars().count() > COLUMNS { "\n" } else { "  " };
    text.line(&format!("report{gap}{report}"));
    if sql_proof::is_expected(&run, results) {
        text.line(&format!("as SQL{gap}{}", from_here(&run.proof()).display()));
    }
    let again = results.reproduce.trim();
    if exit != Exit::Valid && !again.is_empty() {
        text.line(&format!("\nto reproduce it, run\n{again}"));
    }
    let mut reason = reason_of(results, &run);
    reason.line = briefly(results, &reason.line);
    if matches!(exit, Exit::Violation | Exit::Gate)
        && let Some(Lead { cause, command }) = Lead::read(&run)
    {
        text.line(&format!("\nto explain it, run\n{command}"));
        reason.remarks.splice(0..0, cause);
    }
    let reason = text.labels.apply_to_reason(reason);
    let Headline { sign, word, .. } = Headline::new(results);
    format!("{}\n{}", text.lines, verdict::text(&format!("{sign} {word}"), &reason, exit, COLUMNS))
}

/// Shortens the descriptions of violations in a sentence if they are described in full elsewhere.
fn briefly(results: &Results, sentence: &str) -> String {
    let told = violations(results).into_iter().take(VIOLATIONS_TOLD);
    told.fold(sentence.to_owned(), |text, (checker, violation)| {
        text.replace(&format!("{checker}: {}", violation.summary), &accusation(violation))
    })
}

/// Returns the property and the time of a violation, such as `Linearizability violated at 4.015 s`.
fn accusation(violation: &Violation) -> String {
    let time = violation.time.map(|time| format!(" at {}", at(time))).unwrap_or_default();
    match failed_program(&violation.property) {
        Some(_) if violation.property == whitewater_engine::runner::PROCESS_LIVENESS => violation.summary.clone(),
        Some(program) => format!("{program} failed{time}"),
        None => format!("{}{time}", statement(&violation.property)),
    }
}

struct Text {
    lines: String,
    is_verbose: bool,
    labels: NodeLabels,
}

impl Text {
    fn line(&mut self, line: &str) {
        self.lines.push_str(line.trim_end());
        self.lines.push('\n');
    }

    fn beside(&mut self, start: &str, text: &str) {
        self.lines.push_str(&beside(start, &self.labels.apply(text)));
    }

    fn row(&mut self, name: &str, text: &str) {
        self.beside(&format!("{name:<BESIDE$}"), text);
    }

    fn figures(&mut self, results: &Results) {
        for (position, family) in FaultSummary::of(&results.faults).iter().enumerate() {
            let evidence = if self.is_verbose { family.evidence() } else { String::new() };
            let parts = [format!("{}: {}", family.nemesis, family.effect()), evidence, family.doubt()];
            let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
            self.row(if position == 0 { "faults" } else { "" }, &parts.join(" · "));
        }
        let features = results.coverage.iter().filter(|situation| situation.count > 0).filter_map(|situation| {
            if let SituationKind::Feature(name) = situation.kind() { Some(name) } else { None }
        });
        self.row("features", &Vec::from_iter(features).join(", "));
        self.row("left broken", &left_broken(results.aftermath.as_ref()));
        self.row("operations", &operations(&results.stats, excused_commands(results)));
        self.row("availability", &availability(&results.availability));
        if self.is_verbose {
            self.statistics(results);
        } else {
            self.row("not tested", &untested(&results.coverage, COLUMNS - BESIDE));
        }
        results.warnings.iter().for_each(|warning| self.row("warning", &briefly(results, warning)));
        self.line("");
    }

    fn statistics(&mut self, results: &Results) {
        if !results.availability.windows.is_empty() {
            self.row("recovery", &recovery(&Outages::of(results)));
        }
        let (seen, unseen) = coverage(&results.coverage);
        self.row("seen", &seen);
        self.row("not seen", &unseen);
        self.row("proxies", &proxies(results.proxies));
        for (position, line) in latencies(&results.stats).iter().enumerate() {
            self.line(&format!("{:<BESIDE$}{line}", if position == 0 { "latency, ms" } else { "" }));
        }
    }

    fn checkers(&mut self, results: &Results, test: Option<&Test>) {
        let violations = violations(results);
        let width = results.checkers.keys().map(|name| name.chars().count()).max().unwrap_or(0).min(COLUMNS / 3);
        let mut passed = Vec::new();
        for (name, result) in &results.checkers {
            if test.is_some_and(|test| is_irrelevant(test, name, result)) {
                continue;
            }
            // The user has to see the anomalies that the promise allows.
            let is_plain = !result.counts.iter().any(|(name, count)| name.starts_with(ALLOWED) && *count > 0);
            if !self.is_verbose && result.verdict == Verdict::Valid && is_judged(result) && is_plain {
                passed.push(name.as_str());
                continue;
            }
            let (start, found) = (format!("{} {:<width$}  ", sign(result), clip(name, width)), found(result));
            let told = violations.iter().take(VIOLATIONS_TOLD).filter(|(checker, _)| checker == name);
            let told = told.map(|(_, violation)| violation).filter(|violation| !violation.summary.is_empty());
            let text = told.fold(found, |text, violation| {
                text.replacen(&violation.summary, &format!("{} (see below)", accusation(violation)), 1)
            });
            self.beside(&start, &text);
        }
        self.row("✓ passed", &passed.join(", "));
        if !results.checkers.is_empty() {
            self.line("");
        }
    }

    fn terms(&mut self, results: &Results) {
        let terms = glossary::of_run(results);
        for (position, term) in terms.iter().enumerate() {
            self.row(if position == 0 { "terms" } else { "" }, term);
        }
        if !terms.is_empty() {
            self.line("");
        }
    }

    fn violations(&mut self, results: &Results) {
        let violations = violations(results);
        let drawn = violations.iter().position(|(_, violation)| Evidence::of(&violation.witness).is_some());
        for (place, (_, violation)) in violations.iter().enumerate().take(VIOLATIONS_TOLD) {
            let heading = accusation(violation);
            self.beside("✗ ", &heading);
            if heading != violation.summary {
                self.beside("  ", &violation.summary);
            }
            // The report has the whole argument of a checker. The words of a program cannot be left out.
            let sentences =
                if self.is_verbose || violation.witness == Witness::None { &violation.explanation[..] } else { &[] };
            for (number, sentence) in (1..).zip(sentences) {
                // The first sentence about a failed program is followed by its output.
                let is_own =
                    violation.witness != Witness::None || number == 1 && failed_program(&violation.property).is_some();
                let sentence = if is_own { &self.labels.apply(sentence) } else { sentence };
                self.lines.push_str(&beside(&format!("{number:>4}. "), sentence));
            }
            if self.is_verbose || violation.witness != Witness::None {
                self.beside("  ", &evidence(&violation.witness, drawn == Some(place)));
            }
            self.line("");
        }
        if violations.len() > VIOLATIONS_TOLD {
            let more = plural((violations.len() - VIOLATIONS_TOLD) as u64, "more violation is", "more violations are");
            let (told, others) = violations.split_at(VIOLATIONS_TOLD);
            let mut known = BTreeSet::from_iter(told.iter().map(|(_, violation)| &violation.property));
            let new =
                others.iter().map(|(_, violation)| &violation.property).filter(|property| known.insert(*property));
            let titles = Vec::from_iter(new.take(TITLES_MAX).map(|property| title(property)));
            self.line(&format!("{more} in the report{}", if titles.is_empty() { "" } else { ", among them:" }));
            titles.iter().for_each(|title| self.beside("✗ ", title));
            self.line("");
        }
    }
}

/// Describes the evidence and where it is shown. The report draws all violations, and `violation.png` only the first
/// one.
fn evidence(witness: &Witness, is_drawn: bool) -> String {
    match witness {
        Witness::Operations { minimal, .. } => {
            let operations =
                Evidence::of(witness).map_or_else(|| "no operations".into(), |evidence| evidence.counted());
            let evidence = if *minimal { "the smallest proof has" } else { "evidence:" };
            let picture = if is_drawn { "violation.png" } else { "report.html" };
            format!("{evidence} {operations} ({picture})")
        }
        Witness::Nodes { events } if events.iter().all(|event| event.message().is_some()) => {
            "evidence: these messages (drawn in report.html)".into()
        }
        Witness::Nodes { events } => {
            let lines: Vec<_> =
                events.iter().map(|event| format!("nodes/{}/trace.jsonl:{}", event.node, event.line)).collect();
            format!("evidence: {}", lines.join(", "))
        }
        Witness::None => "evidence: the argument above".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::checker::CheckResult;

    #[test]
    fn further_violations_are_counted_and_each_new_kind_is_named() {
        let violation = |property: &str| Violation {
            property: property.to_owned(),
            summary: String::new(),
            explanation: Vec::new(),
            time: None,
            witness: Witness::None,
        };
        let result =
            CheckResult { violations: ["A", "B", "C", "A", "D", "D"].map(violation).into(), ..CheckResult::default() };
        let results = Results { checkers: [("own".to_owned(), result)].into(), ..Results::default() };
        let text = brief_summary(&results, Path::new("none"));
        assert!(text.contains("3 more violations are in the report, among them:\n✗ D\n\n"), "{text}");
    }
}
