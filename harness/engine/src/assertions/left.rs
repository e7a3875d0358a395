//! Reads assertions without a collector: those of a run whose collector is gone, and those that may not count.

use super::{Assertions, SUFFIX, Source, entries};
use crate::store::RunDir;
use std::{
    fs::File,
    io::{self, BufRead, BufReader},
    path::Path,
};

/// Returns the assertions in the files of a run with these nodes. They all have the time 0.
pub(crate) fn left_in(run: &RunDir, nodes: &[String]) -> Assertions {
    let mut assertions = Assertions::default();
    let mut places = Vec::from_iter(entries(&run.assertions()));
    places.sort();
    for place in places {
        // Each file or folder is named after its node, as in `n1-3.sdk.jsonl`.
        let name = place.file_name().unwrap_or_default().to_string_lossy();
        let node = nodes.iter().find(|node| name.split(['-', '.']).next() == Some(node)).cloned();
        let source = Source { name: node.clone().unwrap_or_else(|| "a command".to_owned()), node };
        // The verdict of such a run already says that evidence is missing.
        let _unread = read(&if place.is_dir() { place.join(SUFFIX) } else { place }, &source, &mut assertions);
    }
    assertions
}

/// Returns a sentence about the first violated assertion in the output folder of one program.
pub(crate) fn violation_in(folder: &Path, source: &Source) -> io::Result<Option<String>> {
    let mut assertions = Assertions::default();
    read(&folder.join(SUFFIX), source, &mut assertions)?;
    let violations = assertions.judge(&[], 0).map(|result| result.violations).unwrap_or_default();
    Ok(violations.into_iter().next().map(|violation| violation.property))
}

fn read(path: &Path, source: &Source, assertions: &mut Assertions) -> io::Result<()> {
    let file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        opened => opened?,
    };
    for line in BufReader::new(file).split(b'\n') {
        assertions.add(&line?, source, 0);
    }
    Ok(())
}
