//! Combines the searches of several machines into one.

use super::{
    printed, saved,
    state::{self, State},
    summary,
};
use crate::{Failure, cli::MergeOptions, commands::carry_out::folder, exit::Exit, interrupt::exit_of};
use std::{collections::BTreeSet, path::Path};

/// The number of missing slices that are named.
const MISSING_MAX: usize = 100;

/// Returns whether a folder is that of a search.
pub fn is_search(folder: &Path) -> bool {
    folder.join(state::FILE).exists()
}

/// Writes a folder with all findings, as one search would, and prints its summary.
pub fn merge(options: &MergeOptions) -> Result<Exit, Failure> {
    let mut searches: Vec<(State, &Path)> = Vec::new();
    for folder in &options.folders {
        let state = State::read(folder, searches.first().map(|(first, _)| first.system.as_str()));
        let state = state.map_err(|error| Failure::bad_input(format!("{}: {error}", folder.display())))?;
        match searches.iter().find(|(known, _)| known.is_same(&state)) {
            Some((_, first)) => {
                eprintln!("warning: {} is left out: it is the same search as {}", folder.display(), first.display())
            }
            None => searches.push((state, folder)),
        }
    }
    let mut whole = State::new(searches[0].0.system.clone(), searches[0].0.seed);
    let slices = BTreeSet::from_iter(searches.iter().filter_map(|(state, _)| state.slice).map(|it| (it.number, it.of)));
    let plans = BTreeSet::from_iter(slices.iter().map(|(_, of)| *of));
    let planned = plans.into_iter().flat_map(|of| (1..=of).map(move |number| (number, of)));
    for (number, of) in planned.filter(|slice| !slices.contains(slice)).take(MISSING_MAX) {
        eprintln!("warning: the slice {number}/{of} is missing");
        whole.is_finished = false;
    }

    let merged = folder(&options.out, "merged")?;
    for (state, folder) in searches {
        add(&mut whole, &merged, (state, folder))?;
    }
    saved::name_commands(&mut whole, &merged)?;
    saved::render_all(&mut whole, &merged);
    whole.save(&merged).map_err(Failure::trouble)?;
    summary::write(&whole, &merged).map_err(Failure::trouble)?;
    summary::write_junit(&whole, &options.junit).map_err(Failure::trouble)?;
    options.format.print(&summary::Json::of(&whole), || summary::text(&whole, &merged))?;
    Ok(exit_of(whole.verdict().0))
}

/// Adds a search, with copies of the trials that it has kept.
pub(super) fn add(whole: &mut State, merged: &Path, (part, folder): (State, &Path)) -> Result<(), Failure> {
    for (kind, _) in part.account.kinds.iter().filter(|(_, group)| group.reproduce.is_some()) {
        if !kind.folder(merged).exists() {
            saved::copy(&kind.folder(folder), &kind.folder(merged))?;
        }
    }
    for (position, warning) in part.printed.iter().enumerate() {
        whole.note_printed(warning, &printed::folder(folder, position).join(saved::RUN), merged)?;
    }
    let of_findings = Vec::from_iter(part.findings.iter().map(|finding| finding.folder(folder, 0)));
    let of_doubts = Vec::from_iter(part.doubts.iter().map(|doubt| doubt.folder(folder)));
    let (findings, doubts, last) = (whole.findings.len(), whole.doubts.len(), whole.last_number);
    whole.add(part);
    let findings = whole.findings[findings..].iter().map(|finding| finding.folder(merged, 0));
    let doubts = whole.doubts[doubts..].iter().map(|doubt| doubt.folder(merged));
    for (source, target) in of_findings.iter().zip(findings).chain(of_doubts.iter().zip(doubts)) {
        saved::copy(source, &target)?;
    }
    (last + 1..=whole.last_number).try_for_each(|number| saved::join(whole, merged, number).map(drop))
}
