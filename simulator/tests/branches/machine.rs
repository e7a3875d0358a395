//! Branches with file systems from before the simulation. A tmpfs of the test stands for the disk of the real machine.

use super::{PYTHON, RUNS, can_branch, run_below, skip};
use std::process::Command;

const IN_BOX: [&str; 5] =
    ["--mount", PYTHON, "-B", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/branches/files.py"), "in_box"];

fn can_mount_overlay() -> bool {
    let script =
        "mount -t tmpfs none /dev/shm && mount -t overlay -o lowerdir=/usr/bin:/dev/shm,userxattr none /dev/shm";
    let tried = Command::new("unshare").args(["--map-root-user", "--mount", "sh", "-c", script]).output();
    let is_possible = tried.is_ok_and(|output| output.status.success());
    if !is_possible {
        skip("it needs Linux 5.11 with the module `overlay`");
    }
    is_possible
}

#[test]
fn an_overlay_is_rolled_back() {
    if can_branch() && can_mount_overlay() {
        for function in ["overlay", "contents_in_overlay"] {
            let [cold, branched] =
                [false, true].map(|has_checkpoints| run_below(&IN_BOX, "files", function, has_checkpoints));
            assert!(cold[1].starts_with("Exited(0)"), "{cold:?}");
            assert_eq!(branched, cold.map(|text| text.repeat(RUNS)));
        }
    }
}

#[test]
fn no_branch_follows_a_change_that_cannot_be_rolled_back() {
    if can_branch() && can_mount_overlay() {
        for (function, reason) in [
            ("file_of_machine", "a program has changed a file of the real machine"),
            ("mode_on_machine", "image/mapped has changed on the real machine"),
            ("reserved_and_sparse", "both holes and reserved space"),
        ] {
            let [_, error] = run_below(&IN_BOX, "files", function, true);
            assert!(error.matches("Exited(0)").count() == 1 && error.contains(reason), "{error}");
        }
    }
}
