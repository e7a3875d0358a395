//! Tests of the clocks that the harness changes, with programs that know nothing of it.

use super::{
    disks::{described, outcomes},
    latest, run, stderr, stdout,
};
use std::{collections::BTreeSet, fs};

#[test]
#[ignore = "needs a sandbox and etcd"]
fn etcd_is_valid_when_its_clocks_are_wrong() {
    let out = crate::folder();
    let options = "--nodes 3 --nemesis clock --nemesis-interval 1s --time-limit 5s --seed 5";
    let output = run(&format!("test --system etcd {options}"), out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    for outcome in outcomes(&latest(out.path())) {
        assert_eq!(outcome["evidence"]["effect"], "installed", "{outcome:#}");
        assert!(outcome["healed"].is_number(), "{outcome:#}");
    }
}

/// Prints the number of the process, and by how many hours its clock is wrong. System calls return the true time.
const CLOCK: &str = r#"
import ctypes, os, time
kernel, now = ctypes.CDLL(None), (ctypes.c_long * 2)()
while True:
    kernel.syscall({"x86_64": 228, "aarch64": 113}[os.uname().machine], 0, now)
    print(os.getpid(), round((time.time() - now[0]) / 3600), flush=True)
    time.sleep(0.02)
"#;

const SCHEDULE: &str = r#"
version = 1

[[faults]]
nemesis = "clock"
kind = "jump"
nodes = ["n1"]
by = "1h"
direction = "back"
when = "n1 has logged `* 0`"
start = "300ms"
duration = "4500ms"

[[faults]]
nemesis = "kill"
nodes = ["n1"]
when = ["fault 1 has begun", "n1 has logged `* -1`"]
start = "300ms"
duration = "300ms"
"#;

#[test]
#[ignore = "needs a sandbox and Python"]
fn each_program_of_a_node_reads_a_wrong_time_until_the_fault_is_healed() {
    let folder = crate::folder();
    // The node starts a shell, which starts the program.
    let processes = "[node.processes]\nclock = [\"sh\", \"-c\", \"python3 clock.py; true\"]\n\n[client]\n";
    let system = described(folder.path(), "[client]\n", processes);
    fs::write(folder.path().join("clock.py"), CLOCK).unwrap();
    let schedule = folder.path().join("schedule.toml");
    fs::write(&schedule, SCHEDULE).unwrap();
    let options = format!("--schedule {} --nodes 1 --time-limit 2m --end-after-faults 1s", schedule.display());
    let output = run(&format!("test --system {system} {options}"), &folder.path().join("runs"));
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let printed = fs::read_to_string(latest(&folder.path().join("runs")).join("nodes/n1/stdout-clock")).unwrap();
    let wrong: BTreeSet<&str> = printed.lines().filter_map(|line| line.strip_suffix(" -1")).collect();
    assert_eq!(wrong.len(), 2, "before the node was killed, and after: {printed}");
    assert!(printed.lines().next().is_some_and(|line| line.ends_with(" 0")), "{printed}");
    assert!(printed.lines().last().is_some_and(|line| line.ends_with(" 0")), "{printed}");
}
