//! Compares the explanations of recorded runs with their snapshots, so that each change of `explain` shows as a diff.

use super::{assert_exit, stdout, whitewater};
use std::{env, fs, path::Path, process::Command};

const RECORDED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/end_to_end/recorded/explained");
/// The results of replays. A run that is no simulation has none.
const REPLAYED: [&str; 3] = ["paths.json", "faults.json", "cause.json"];

fn explanation(recorded: &Path) -> String {
    let folder = crate::folder();
    let run = folder.path().join("run");
    fs::create_dir(&run).expect("a folder");
    let unpacked = Command::new("tar").arg("-xJf").arg(recorded.join("run.tar.xz")).arg("-C").arg(&run).output();
    assert_exit(&unpacked.expect("tar starts"), 0);
    for name in REPLAYED.iter().filter(|name| recorded.join(name).exists()) {
        fs::copy(recorded.join(name), run.join(name)).expect("a copy");
    }
    let explained =
        whitewater().current_dir(folder.path()).args(["explain", "run", "--budget=0", "--verbose"]).output();
    let explained = explained.expect("the program starts");
    assert_exit(&explained, 0);
    stdout(&explained)
}

#[test]
fn recorded_runs_are_explained_as_in_their_snapshots() {
    let folders = Vec::from_iter(fs::read_dir(RECORDED).expect("a folder").map(|entry| entry.expect("a run").path()));
    assert_eq!(folders.len(), 20);
    for recorded in folders {
        let (snapshot, text) = (recorded.join("explanation.txt"), explanation(&recorded));
        if env::var_os("UPDATE_SNAPSHOTS").is_some() {
            fs::write(&snapshot, &text).expect("a snapshot");
        }
        let expected = fs::read_to_string(&snapshot).expect("a snapshot");
        assert!(text == expected, "{} differs; UPDATE_SNAPSHOTS=1 writes it anew:\n{text}", snapshot.display());
    }
}
