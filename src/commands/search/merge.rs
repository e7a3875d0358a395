//! Combines the searches of several machines into one.

use super::{
    state::{self, State},
    summary,
};
use crate::{Failure, cli::MergeOptions, commands::carry_out::folder, exit::Exit, interrupt::exit_of};
use std::{fs, io, path::Path};

/// Returns whether a folder is that of a search.
pub fn is_search(folder: &Path) -> bool {
    folder.join(state::FILE).exists()
}

/// Writes a folder with all findings, as one search would, and prints its summary.
pub fn merge(options: &MergeOptions) -> Result<Exit, Failure> {
    let mut searches: Vec<(State, &Path)> = Vec::new();
    for folder in &options.folders {
        let state = State::read(folder, searches.first().map(|(first, _)| first.system.as_str()));
        searches.push((state.map_err(|error| Failure::bad_input(format!("{}: {error}", folder.display())))?, folder));
    }
    let mut whole = State::new(searches[0].0.system.clone(), searches[0].0.seed);
    let slices: Vec<_> = searches.iter().filter_map(|(state, _)| state.slice).collect();
    let planned = slices.iter().flat_map(|slice| (1..=slice.of).map(|number| (number, slice.of)));
    let missing: std::collections::BTreeSet<_> =
        planned.filter(|planned| !slices.iter().any(|slice| (slice.number, slice.of) == *planned)).collect();
    missing.iter().for_each(|(number, of)| eprintln!("warning: the slice {number}/{of} is missing"));
    whole.is_finished = missing.is_empty();

    let mut sources = Vec::new();
    for (state, folder) in searches {
        let numbers = whole.last_number + 1..;
        sources.extend(numbers.zip(state.findings.iter().map(|finding| finding.folder(folder))));
        whole.add(state);
    }
    let merged = folder(&options.out, "merged")?;
    for finding in &mut whole.findings {
        let (_, source) = sources.iter().find(|(number, _)| *number == finding.number).expect("each has a source");
        let target = finding.folder(&merged);
        copy(source, &target).map_err(|error| Failure::trouble(format!("{}: {error}", source.display())))?;
        finding.name_command(&target).map_err(Failure::trouble)?;
        crate::commands::carry_out::render(&harness::store::RunDir::new(target.join("run")));
    }
    whole.save(&merged).map_err(Failure::trouble)?;
    summary::write(&whole, &merged).map_err(Failure::trouble)?;
    summary::write_junit(&whole, &options.junit).map_err(Failure::trouble)?;
    options.format.print(&summary::Json::of(&whole), || summary::text(&whole, &merged))?;
    Ok(exit_of(whole.verdict().0))
}

/// Copies a folder with its regular files.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        match entry.file_type()? {
            kind if kind.is_dir() => copy(&entry.path(), &to.join(entry.file_name()))?,
            kind if kind.is_file() => _ = fs::copy(entry.path(), to.join(entry.file_name()))?,
            _ => {}
        }
    }
    Ok(())
}
