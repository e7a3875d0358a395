//! The result of a search for a terminal.

use super::{
    branches, ends,
    entry::{Entry, Member},
    events, evidence, headline, page, points,
    progress::Progress,
    saved_test, sources, trend, undecided, unshrunk, warnings, worlds,
};
use crate::{
    Headline,
    figures::in_one_line,
    lead::Lead,
    text::{duration_of, from_here, plural},
    verdict,
    wrap::{COLUMNS, beside},
};
use std::{path::Path, time::Duration};
use whitewater_search::search::State;

/// The column in which the text after a name begins.
const BESIDE: usize = 11;

fn row(name: &str, text: &str) -> String {
    beside(&format!("{name:BESIDE$}"), text)
}

pub fn text(state: &State, folder: &Path) -> String {
    text_of(state, folder, true)
}

/// As [`text`], without the statistics.
#[doc(hidden)]
pub fn brief_text(state: &State, folder: &Path) -> String {
    text_of(state, folder, false)
}

fn text_of(state: &State, folder: &Path, is_verbose: bool) -> String {
    let mut text = String::from_iter(state.findings.iter().map(|it| entry(&Entry::of(it), folder, is_verbose)));
    for (_, phrase, group) in state.phrased_groups() {
        text += &format!("\n{}", beside("?    ", &undecided(phrase, &group)));
        text.extend(group.reproduce.map(|reproduce| format!("{reproduce}\n")));
    }
    let faults = match state.coverage.faults.values().map(|tally| tally.worked).sum() {
        // Small cases bring their own faults.
        0 => "no fault of a nemesis".to_owned(),
        faults => plural(faults, "fault", "faults"),
    };
    let spent = duration_of(Duration::from_secs(state.spent_s as u64));
    text += "\n";
    text += &row("tried", &format!("{} with {faults} in {spent}", plural(state.trials, "trial", "trials")));
    if !state.has_open_finding() {
        text.extend(Progress::of(state).lines().map(|line| row("", &line)));
    }
    if is_verbose {
        text += &statistics(state);
    }
    for (position, line) in branches::lines(state, is_verbose).iter().enumerate() {
        text += &row(if position == 0 { "branches" } else { "" }, line);
    }
    text.extend(unshrunk(state).map(|findings| row("not shrunk", &findings)));
    text += &row("not tested", &in_one_line(&untested(state), if is_verbose { usize::MAX } else { COLUMNS - BESIDE }));
    text.extend(warnings(state).iter().map(|warning| row("warning", warning)));
    text += &format!("{:BESIDE$}{}\n", "report", from_here(&folder.join(page::FILE)).display());
    let (exit, mut reason) = state.verdict_in_parts();
    let untried = state.untried();
    reason.remarks.retain(|remark| is_verbose || !untried.contains(remark));
    let Headline { sign, word, .. } = headline(state, exit);
    format!("{text}\n{}", verdict::text(&format!("{sign} {word}"), &reason, exit, COLUMNS))
}

fn statistics(state: &State) -> String {
    let mut text = row("trials", &ends(&state.account)) + &row("world", &worlds(state));
    text.extend(sources(state).map(|sources| row("sources", &sources)));
    text += &row("seen", &trend(state));
    text += &row("events", &events(state));
    text.extend(points::tables(state).map(|table| row(table.label, &table.sentence())));
    text
}

fn untested(state: &State) -> Vec<String> {
    let [faults, workloads, _] = state.coverage.unreached();
    let variants = state.untested_variants().into_iter().map(|name| format!("the variant {name}"));
    let actions = state.coverage.untested_actions().into_iter().map(|name| format!("the action {name}"));
    variants.chain(actions).chain([faults, workloads].concat().into_iter().map(str::to_owned)).collect()
}

fn entry(entry: &Entry, folder: &Path, is_verbose: bool) -> String {
    let Entry { first, others } = entry;
    let indented = |text: String| beside("     ", &text);
    let sign = format!("{} {:<2} ", if first.finding.is_accepted { '–' } else { '✗' }, first.finding.number);
    let mut text = format!("\n{}", beside(&sign, &first.headline(folder)));
    text.extend(first.faults(folder).map(indented));
    text.extend(first.features().map(indented));
    text.extend(first.proof(folder).map(|file| format!("     as SQL: {}\n", from_here(&file).display())));
    text.extend(is_verbose.then(|| details(first)));
    if !first.finding.is_accepted {
        let lead = Lead::read(&first.run(folder));
        let Lead { cause, command } =
            lead.unwrap_or_else(|| Lead { cause: None, command: first.case().reproduce.clone() });
        text.extend(cause.map(indented));
        text += &format!("     {command}\n");
        text += &offered_test(first, folder);
    }
    let shown = if is_verbose { others.clone() } else { entry.notable() };
    for member in &shown {
        text += &beside("   · ", &member.subheading(first, folder));
        text += &format!("     {}\n", from_here(member.run(folder).path()).display());
        if is_verbose {
            text += &details(member);
            text += &offered_test(member, folder);
        }
    }
    if shown.len() < others.len() {
        let more = plural((others.len() - shown.len()) as u64, "more symptom", "more symptoms");
        let symptoms = first.finding.folder(folder, 0).join("symptoms");
        text += &format!("   · {more} in {}\n", from_here(&symptoms).display());
    }
    text
}

fn offered_test(member: &Member, folder: &Path) -> String {
    let file = member.finding.folder(folder, member.position).join("test.toml");
    let sentence = format!("the saved test {}:", saved_test(member.finding, member.position));
    format!("{}     {}\n", beside("     ", &sentence), from_here(&file).display())
}

fn details(member: &Member) -> String {
    let (finding, case) = (member.finding, member.case());
    let mut lines =
        if member.begins_part() { vec![member.part().title(), evidence(member.part())] } else { Vec::new() };
    lines.push(format!("{}: {}", finding.name_of(case), case.observed.summary));
    String::from_iter(lines.iter().map(|line| beside("     ", line))) + &case.reproduce + "\n"
}
