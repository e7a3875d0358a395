//! Warnings of code that cannot return an error, such as a destructor. Each reaches a run, or else standard error.

use crate::lock;
use std::{
    fmt::Display,
    io::{self, Write as _},
    mem,
    path::{Path, PathBuf, absolute},
    sync::{Arc, Mutex},
};

/// The number of warnings that a run lists. One failure may repeat for each file of a node.
const LISTED_MAX: usize = 20;
const MORE: &str = "there were more warnings about this machine than are listed";

/// One process may carry out several runs at a time.
static OPEN: Mutex<Vec<Arc<Received>>> = Mutex::new(Vec::new());

struct Received {
    folder: PathBuf,
    warnings: Mutex<Vec<String>>,
}

impl Received {
    fn add(&self, warning: &str) {
        let mut warnings = lock(&self.warnings);
        let is_new = |text: &str| warnings.iter().all(|known| known != text);
        let listed = if warnings.len() < LISTED_MAX { warning } else { MORE };
        if is_new(warning) && is_new(listed) {
            warnings.push(listed.to_owned());
        }
    }
}

/// Collects the warnings for one run. Those that are not taken go to standard error when it is dropped.
pub struct Collector(Arc<Received>);

impl Collector {
    pub fn open(folder: &Path) -> Collector {
        let folder = absolute(folder).unwrap_or_else(|_| folder.to_owned());
        let received = Arc::new(Received { folder, warnings: Mutex::default() });
        lock(&OPEN).push(Arc::clone(&received));
        Collector(received)
    }

    pub fn take(&self) -> Vec<String> {
        mem::take(&mut *lock(&self.0.warnings))
    }
}

impl Drop for Collector {
    fn drop(&mut self) {
        lock(&OPEN).retain(|other| !Arc::ptr_eq(other, &self.0));
        self.take().iter().for_each(|warning| print(warning));
    }
}

/// Warns all runs of this process.
pub fn warn(warning: &str) {
    let open = lock(&OPEN);
    if open.is_empty() {
        print(warning);
    }
    open.iter().for_each(|run| run.add(warning));
}

/// Warns the run whose folder has this file, or all runs if none has it.
pub fn warn_about(file: &Path, problem: impl Display) {
    let file = absolute(file).unwrap_or_else(|_| file.to_owned());
    for run in lock(&OPEN).iter().rev() {
        if let Ok(inside) = file.strip_prefix(&run.folder) {
            return run.add(&format!("{}: {problem}", inside.display()));
        }
    }
    warn(&format!("{}: {problem}", file.display()));
}

fn print(warning: &str) {
    let _closed = writeln!(io::stderr(), "warning: {warning}");
}
