//! Combines the searches of several machines into one.

use super::NO_START_FOLDER;
use crate::search::{
    State, functions, printed_folder,
    triage::{parts, saved},
};
use crate::{exit::Failure, simulation::pack};
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

/// The number of missing slices that are named.
const MISSING_MAX: usize = 100;

/// Reads the searches in these folders, and leaves out copies with a warning.
///
/// # Errors
/// If a folder has no search, or one of another system than the first.
pub fn read_parts(folders: &[PathBuf], warn: impl Fn(String)) -> Result<Vec<(State, &Path)>, Failure> {
    let mut searches: Vec<(State, &Path)> = Vec::new();
    for folder in folders {
        let state = State::read(folder, searches.first().map(|(first, _)| first.system.as_str()));
        let state = state.map_err(|error| Failure::bad_input(format!("{}: {error}", folder.display())))?;
        match searches.iter().find(|(known, _)| known.is_same(&state)) {
            Some((_, first)) => {
                warn(format!("{} is left out: it is the same search as {}", folder.display(), first.display()))
            }
            None => {
                let sequence = |it: &State| (it.seed, it.slice.map(|slice| (slice.number, slice.of)));
                if let Some((_, first)) = searches.iter().find(|(known, _)| sequence(known) == sequence(&state)) {
                    let (folder, first) = (folder.display(), first.display());
                    warn(format!("{folder} has the seed of {first}, so some trials may count twice"));
                }
                searches.push((state, folder));
            }
        }
    }
    Ok(searches)
}

/// Fills the folder `merged` with all findings of at least one search, as one search would.
///
/// # Errors
/// If a file cannot be copied or written.
pub fn merge(
    searches: Vec<(State, &Path)>,
    merged: &Path,
    start_command: &str,
    warn: impl Fn(String),
) -> Result<State, Failure> {
    let mut whole = State::new(searches[0].0.system.clone(), searches[0].0.seed);
    let slices = BTreeSet::from_iter(searches.iter().filter_map(|(state, _)| state.slice).map(|it| (it.number, it.of)));
    let plans = BTreeSet::from_iter(slices.iter().map(|(_, of)| *of));
    let planned = plans.into_iter().flat_map(|of| (1..=of).map(move |number| (number, of)));
    for (number, of) in planned.filter(|slice| !slices.contains(slice)).take(MISSING_MAX) {
        warn(format!("the slice {number}/{of} is missing"));
        whole.is_finished = false;
    }
    searches.into_iter().try_for_each(|part| add(&mut whole, merged, part))?;
    parts::gather(&mut whole, merged)?;
    saved::name_commands(&mut whole, merged, start_command)?;
    whole.save(merged).map_err(Failure::trouble)?;
    Ok(whole)
}

/// Adds a search, with copies of the trials that it has kept.
fn add(whole: &mut State, merged: &Path, (mut part, folder): (State, &Path)) -> Result<(), Failure> {
    pack::copy_store(folder, merged).map_err(|error| Failure::trouble(format!("{}: {error}", folder.display())))?;
    functions::merge(folder, merged).map_err(Failure::trouble)?;
    for (kind, _) in part.account.kinds.iter().filter(|(_, group)| group.reproduce.is_some()) {
        if !kind.folder(merged).exists() {
            saved::copy(&kind.folder(folder), &kind.folder(merged))?;
        }
    }
    if part.no_start.is_some() && whole.no_start.is_none() {
        saved::copy(&folder.join(NO_START_FOLDER), &merged.join(NO_START_FOLDER))?;
    }
    for (position, (sentence, identity)) in part.printed.iter().zip(&part.printed_identities).enumerate() {
        let run = printed_folder(folder, position).join(saved::RUN);
        if let Some(identity) = identity
            && run.exists()
        {
            whole.note_printed((identity, sentence), part.printed_counts.of(position), &run, merged)?;
        }
    }
    for suspect in part.branching.suspects.iter().filter(|suspect| !suspect.folder(merged).exists()) {
        saved::copy(&suspect.folder(folder), &suspect.folder(merged))?;
    }
    let of_cases = parts::take_apart(&mut part, folder);
    let of_doubts = Vec::from_iter(part.doubts.iter().map(|doubt| doubt.folder(folder)));
    let (findings, doubts, last) = (whole.findings.len(), whole.doubts.len(), whole.last_number);
    whole.add(part);
    let cases = whole.findings[findings..].iter().flat_map(|finding| finding.folders(merged));
    for (source, target) in of_cases.iter().zip(cases) {
        saved::copy_case(source, &target)?;
    }
    let doubts = whole.doubts[doubts..].iter().map(|doubt| doubt.folder(merged));
    for (source, target) in of_doubts.iter().zip(doubts) {
        saved::copy(source, &target)?;
    }
    (last + 1..=whole.last_number).try_for_each(|number| saved::join(whole, merged, number).map(drop))
}
