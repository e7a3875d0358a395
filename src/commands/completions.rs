//! `whitewater completions` and `whitewater man`: files for shells and for `man`, from the definition of the command line.

use super::printed;
use crate::{
    Failure,
    cli::{CompletionsOptions, ManOptions},
    exit::Exit,
};
use std::{
    fs,
    io::{self, Write as _},
};

/// Prints the script that completes commands and options in a shell.
pub fn run(options: &CompletionsOptions, mut command: clap::Command) -> Exit {
    let mut script = Vec::new();
    clap_complete::generate(options.shell, &mut command, "whitewater", &mut script);
    printed(io::stdout().write_all(&script));
    Exit::Valid
}

/// Writes a manual page for each command.
pub fn write_manual(options: &ManOptions, command: clap::Command) -> Result<Exit, Failure> {
    let folder = &options.folder;
    let written = fs::create_dir_all(folder).and_then(|()| clap_mangen::generate_to(command, folder));
    written.map_err(|error| Failure::bad_input(format!("{}: {error}", folder.display())))?;
    Ok(Exit::Valid)
}
