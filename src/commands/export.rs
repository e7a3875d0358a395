//! `whitewater export`: converts a history to the format of other checkers.

use super::print;
use crate::{
    Failure,
    cli::{ExportForm, ExportOptions},
    exit::Exit,
};
use std::{
    fs::File,
    io::{self, BufWriter, Write},
};
use whitewater_model::{
    memory::free_bytes,
    store::{self, RunDir, folder_of},
};

/// Writes the history, one event per line. If the history contains an error, the events before it are still written.
pub fn run(options: &ExportOptions) -> Result<Exit, Failure> {
    let named = folder_of(&options.from);
    let from = if named.is_dir() { RunDir::new(named).history() } else { named };
    let ExportForm::Edn = options.format;
    let mut out: Box<dyn Write> = match &options.out {
        Some(path) => {
            let file =
                File::create(path).map_err(|error| Failure::bad_input(format!("--out {}: {error}", path.display())))?;
            Box::new(BufWriter::new(file))
        }
        None => Box::new(BufWriter::new(io::stdout().lock())),
    };
    let (mut count, mut failed) = (0_u64, None);
    let read = store::export(&from, options.key.as_deref(), free_bytes() / 2, |line| {
        if failed.is_none() {
            count += 1;
            failed = writeln!(out, "{line}").err();
        }
    });
    let failed = failed.or_else(|| out.flush().err());
    drop(out);
    match failed {
        // The reader of a pipe may close it before the end. This is no error.
        Some(error) if options.out.is_none() && error.kind() == io::ErrorKind::BrokenPipe => return Ok(Exit::Valid),
        Some(error) => return Err(Failure::trouble(error)),
        None => read.map_err(|error| Failure::bad_input(error.to_string()))?,
    }
    match (&options.key, count) {
        (Some(key), 0) => Err(Failure::bad_input(format!("{}: no operation is on the key `{key}`", from.display()))),
        _ => {
            if let Some(path) = &options.out {
                print(&format!("{}: {count} events\n", path.display()));
            }
            Ok(Exit::Valid)
        }
    }
}
