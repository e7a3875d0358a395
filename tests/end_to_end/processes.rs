//! Faults reach all processes of a node, and upgraded nodes keep their new program.

use super::{ALL_FAULTS, latest, run, stderr, stdout, whitewater};
use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::Path,
};

/// Runs a valid test with these faults.
fn carry_out(faults: &str, options: &str, out: &Path) {
    let schedule = out.join("schedule.toml");
    fs::write(&schedule, format!("version = 1\n{faults}")).unwrap();
    let output = run(&format!("test --schedule {} --seed 3 {options}", schedule.display()), out);
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
}

/// Starts a server in a session of its own, and another process that writes the time while it runs.
const NODE: &str = r#"
times=$1
shift
setsid sh -c 'while :; do date +%s%N; sleep 0.05; done' >> "$times" &
setsid "$@" &
wait
"#;

const KILL_AND_PAUSE: &str = r#"
[[faults]]
nemesis = "kill"
nodes = ["n1"]
start = "500ms"
duration = "1s"

[[faults]]
nemesis = "pause"
nodes = ["n1"]
when = "fault 1 is healed"
start = "500ms"
duration = "1s"
"#;

#[test]
#[ignore = "needs a sandbox and Python"]
fn processes_that_have_left_their_session_are_killed_and_stopped_too() {
    let folder = crate::folder();
    assert!(whitewater().arg("init").arg(folder.path()).output().unwrap().status.success());
    fs::write(folder.path().join("node.sh"), NODE).unwrap();
    let system = folder.path().join("mykv.toml");
    let text = fs::read_to_string(&system).unwrap();
    let [direct, detached] =
        ["[\"python3\", \"mykv.py\"", "[\"sh\", \"node.sh\", \"{data}/times\", \"python3\", \"mykv.py\""];
    assert!(text.contains(direct));
    fs::write(&system, text.replace(direct, detached)).unwrap();
    let out = folder.path().join("runs");
    fs::create_dir(&out).unwrap();
    carry_out(KILL_AND_PAUSE, &format!("--system {} --nodes 1 --time-limit 6s", system.display()), &out);
    let times = fs::read_to_string(latest(&out).join("nodes/n1/data/times")).unwrap();
    let times: Vec<u64> = times.lines().filter_map(|time| time.parse().ok()).collect();
    let mut gaps_ms: Vec<u64> = times.windows(2).map(|pair| (pair[1] - pair[0]) / 1_000_000).collect();
    gaps_ms.sort_unstable_by(|a, b| b.cmp(a));
    assert!(gaps_ms[1] >= 500, "only one fault has stopped the process: {:?}", &gaps_ms[..5]);
}

const UPGRADE_AND_KILL: &str = r#"
[[faults]]
nemesis = "upgrade"
target = "all"
start = "300ms"
duration = "600ms"

[[faults]]
nemesis = "kill"
nodes = ["n1"]
when = "fault 1 is healed"
start = 0
duration = "100ms"
"#;

#[test]
fn nodes_are_upgraded_one_by_one_and_keep_the_new_program() {
    let out = crate::folder_in_memory();
    let [program, starts] = ["new", "starts"].map(|name| out.path().join(name));
    // The third argument is the name of the node.
    let script =
        format!("#!/bin/sh\necho $3 >> {}\nexec {} \"$@\"\n", starts.display(), env!("CARGO_BIN_EXE_whitewater"));
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, Permissions::from_mode(0o755)).unwrap();
    let options = format!("--upgrade-to whitewater={} --nodes 3 {ALL_FAULTS}", program.display());
    carry_out(UPGRADE_AND_KILL, &options, out.path());
    assert_eq!(fs::read_to_string(&starts).unwrap(), "n1\nn2\nn3\nn1\n");
    let schedule = fs::read_to_string(latest(out.path()).join("schedule.json")).unwrap();
    assert!(schedule.contains("n1 n2 n3 answered again with whitewater="), "{schedule}");
}
