//! Damage to the files of any system, while a node is down. The harness does not know which parts of a file have a checksum,
//! so a node may take the damaged data for good, and return wrong values from then on. These faults are therefore injected
//! only if the user names them. Everything else is as in `at_rest.rs`.

use super::{
    Aims, Domain, FaultKind, Need, Parameter, Target,
    at_rest::{Damage, inject, paths},
};
use crate::{disk::is_meant, seed};
use rand::seq::IndexedRandom;
use std::{
    fs, io,
    ops::Range,
    path::{Path, PathBuf},
};

const FILE: Parameter = Parameter {
    name: "file",
    summary: "the files from which one is chosen: a name, or with a `/` a path from the data directory; `*` stands for any letters",
    allowed: Domain::Files,
    drawn: Domain::Files,
};
const AIMS: Aims = Aims::Nodes(&[Target::One, Target::Minority]);

pub(crate) static FLIP: FaultKind = FaultKind {
    name: "flip-file",
    summary: "nodes are killed, one bit in one of their files is flipped, and they are started with the damaged file",
    needs: Need::UnknownFiles,
    parameters: &[FILE],
    aims: AIMS,
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Damage::Flip)),
};

pub(crate) static CUT: FaultKind = FaultKind {
    name: "cut-file",
    summary: "nodes are killed, one of their files is cut short, and they are started with the damaged file",
    needs: Need::UnknownFiles,
    parameters: &[FILE],
    aims: AIMS,
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Damage::Truncation)),
};

/// Chooses one of the files in a data directory that a pattern describes. Returns it with the range of its bytes up to the
/// last that is not zero, because many programs reserve space at the end of their files.
pub(super) fn choose(data: &Path, pattern: &str, random: u64) -> io::Result<(PathBuf, Range<u64>)> {
    let mut found = Vec::new();
    for path in paths(data)? {
        if is_meant(pattern, path.strip_prefix(data).unwrap_or(&path)) {
            let used = fs::read(&path)?.iter().rposition(|byte| *byte != 0).map_or(0, |last| last as u64 + 1);
            found.extend((used > 0).then_some((path, 0..used)));
        }
    }
    let chosen = found.choose(&mut seed::rng(random, "file")).cloned();
    chosen.ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, format!("there is no file {pattern} with content")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_file_that_is_meant_and_has_content_can_be_chosen() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::create_dir(folder.path().join("wal")).expect("a folder");
        for (name, bytes) in
            [("db", &[1, 2, 0, 0][..]), ("wal/0.wal", &[7]), ("wal/1.wal", &[0, 9]), ("wal/2.wal", &[0])]
        {
            fs::write(folder.path().join(name), bytes).expect("a file");
        }
        let chosen = |pattern: &str| {
            let found = (0..50).map(|random| choose(folder.path(), pattern, random).expect("a file"));
            let mut found: Vec<_> =
                found.map(|(path, range)| (path.file_name().expect("a name").to_owned(), range.end)).collect();
            found.sort();
            found.dedup();
            found
        };
        assert_eq!(chosen("*.wal"), [("0.wal".into(), 1), ("1.wal".into(), 2)]);
        assert_eq!(chosen("*").len(), 3);
        assert!(choose(folder.path(), "2.wal", 1).is_err(), "it has only zeros");
    }
}
