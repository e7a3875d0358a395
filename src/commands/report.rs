//! `whitewater report`: renders the report of a run again.

use super::{carry_out::draw, print};
use crate::{Failure, cli::ReportOptions, exit::Exit, interrupt};
use std::{path::Path, process::Command};
use whitewater_model::store::{RunDir, folder_of, missing};
use whitewater_plan::system_file::absolute;

pub fn run(options: &ReportOptions) -> Result<Exit, Failure> {
    let directory = absolute(&folder_of(&options.run));
    let run = RunDir::new(directory.as_path());
    if !directory.exists() {
        return Err(Failure::bad_input(missing(&options.run)));
    }
    if !run.test().is_file() {
        let path = options.run.display();
        return Err(Failure::bad_input(format!("{path} is not the folder of a run: it has no test.json")));
    }
    interrupt::listen()?;
    let Some(rendered) = draw(&run) else { return Ok(Exit::Interrupted) };
    let rendered = rendered?;
    for warning in &rendered.warnings {
        eprintln!("warning: {warning}");
    }
    print(&format!("{}\n", run.report().display()));
    if options.open {
        open(&run.report())?;
    }
    Ok(Exit::Valid)
}

/// Opens a file with the program that the desktop uses for it.
fn open(path: &Path) -> Result<(), Failure> {
    // The program may run as long as the browser, so this does not wait for it.
    let opened = Command::new("xdg-open").arg(path).spawn();
    let refuse =
        |error| Failure::bad_input(format!("--open: xdg-open (Debian's package xdg-utils) does not start: {error}"));
    opened.map(drop).map_err(refuse)
}
