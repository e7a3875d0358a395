//! Moves the runs and tests of findings that are one bug into the folder of the first one, and back.

use super::saved::{self, RUN, TEST, trouble};
use crate::{
    copy::copy_file,
    exit::Failure,
    search::{Finding, State},
};
use std::{
    fs, mem,
    path::{Path, PathBuf},
};

/// Makes one finding of those that are one bug. Returns their numbers.
pub fn gather(state: &mut State, search: &Path) -> Result<Vec<Vec<u32>>, Failure> {
    let (bugs, mut gone) = (state.same_bugs(), Vec::new());
    for numbers in &bugs {
        let parts = Vec::from_iter(numbers.iter().map(|number| state.finding(*number).clone()));
        let sources = Vec::from_iter(parts.iter().flat_map(|part| part.folders(search)));
        gone.extend(parts[1..].iter().map(|part| part.folder(search, 0)));
        let whole = Finding::of_parts(parts);
        link_cases(&sources, &whole.folders(search))?;
        *state.finding(numbers[0]) = whole;
        state.findings.retain(|finding| !numbers[1..].contains(&finding.number));
    }
    save_and_remove(state, search, &gone)?;
    Ok(bugs)
}

/// Undoes [`gather`].
pub fn scatter(state: &mut State, search: &Path) -> Result<(), Failure> {
    let sources = take_apart(state, search);
    let targets = Vec::from_iter(state.findings.iter().flat_map(|finding| finding.folders(search)));
    link_cases(&sources, &targets)?;
    let gone = Vec::from_iter(sources.into_iter().filter(|source| !targets.contains(source)));
    save_and_remove(state, search, &gone)
}

/// Replaces each finding by its parts, and moves no file. Returns the present folders of all their cases, in order.
pub fn take_apart(state: &mut State, search: &Path) -> Vec<PathBuf> {
    let mut all = Vec::new();
    for finding in mem::take(&mut state.findings) {
        let mut folders = finding.folders(search).into_iter();
        for mut part in finding.parts().iter().cloned() {
            let own = Vec::from_iter(folders.by_ref().take(part.cases.len()));
            if part.number != finding.number {
                // The files of its runs have the commands for their present folders.
                part.cases.iter_mut().for_each(|case| case.reproduce.clear());
            }
            all.push((part, own));
        }
    }
    all.sort_by_key(|(part, _)| part.number);
    let (findings, folders): (Vec<_>, Vec<_>) = all.into_iter().unzip();
    state.findings = findings;
    folders.concat()
}

fn link_cases(sources: &[PathBuf], targets: &[PathBuf]) -> Result<(), Failure> {
    assert_eq!(sources.len(), targets.len());
    for (source, target) in sources.iter().zip(targets).filter(|(source, target)| source != target) {
        saved::keep_run(&source.join(RUN), target)?;
        let _absent = fs::remove_file(target.join(TEST));
        copy_file(&source.join(TEST), &target.join(TEST)).map_err(trouble(source))?;
    }
    Ok(())
}

/// The old folders are removed last, so that a search that is killed meanwhile loses no run.
fn save_and_remove(state: &mut State, search: &Path, gone: &[PathBuf]) -> Result<(), Failure> {
    if !gone.is_empty() {
        state.save(search).map_err(trouble(search))?;
    }
    gone.iter().try_for_each(|folder| fs::remove_dir_all(folder).map_err(trouble(folder)))
}
