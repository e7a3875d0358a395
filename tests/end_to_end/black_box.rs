//! Tests the served disk and the general clock faults with the seeded bugs: only the clients can notice them here.

use super::{assert_exit, latest, retry::run_until_found, run, schedule, simulate, stderr, stdout};

const POWER: &str = r#"
    { nemesis = "power", kind = "whole", target = "all", start = "1s", duration = "300ms" },
    { nemesis = "power", kind = "whole", target = "all", start = "2500ms", duration = "300ms" },
    { nemesis = "power", kind = "whole", target = "all", start = "4s", duration = "300ms" },"#;

/// Demands that the correct node passes these faults in a real run, and that the bug shows in both kinds of runs.
fn shows_only_the_bug(bug: &str, faults: &str, options: &str) {
    ends_only_with_the_bug(1, bug, faults, options);
}

fn ends_only_with_the_bug(exit_code: i32, bug: &str, faults: &str, options: &str) {
    let out = crate::folder();
    let faults = schedule(faults, out.path());
    let test = format!("test --system raft-black-box --nodes 3 {faults} {options}");
    assert_exit(&run(&format!("{test} --seed 1 --time-limit 5s"), out.path()), 0);
    assert!(!latest(out.path()).join("nodes/n1/trace.jsonl").exists());
    let with_bug = format!("{test} --bug {bug} --time-limit 1m --end-after-faults 2s --fail-fast");
    simulate(&format!("{with_bug} --seed 1"), out.path(), exit_code);
    // Real runs have other disks and clocks, and their timing decides whether a fault meets the bug.
    run_until_found(&with_bug, out.path(), exit_code, 20);
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_power_failure_takes_what_was_acknowledged_before_its_sync() {
    shows_only_the_bug("ack-before-fsync", POWER, "--rate 500");
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn posix_takes_a_segment_whose_name_was_not_synced() {
    shows_only_the_bug("no-directory-sync", POWER, "--rate 500 --file-system posix");
}

/// The leader is cut off while it has a lease. One follower restarts, and the clock of the other makes it stand early.
#[test]
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
#[ignore = "needs a sandbox"]
fn a_fast_clock_shows_a_forgotten_promise() {
    // n3 cannot win while its log is behind that of n2, so about one round in ten shows nothing.
    let mut faults = String::new();
    let mut begin = r#"start = "100ms""#.to_owned();
    for transfer in (1..40).step_by(4) {
        let cut = transfer + 1;
        faults += &format!(
            r#"
        {{ nemesis = "membership", kind = "transfer", nodes = ["n1"], {begin}, duration = "3s" }},
        {{ nemesis = "partition", nodes = ["n1"], when = "fault {transfer} is healed", start = "300ms", duration = "2500ms" }},
        {{ nemesis = "kill", nodes = ["n2"], when = "fault {cut} has begun", start = 0, duration = "50ms" }},
        {{ nemesis = "clock", kind = "drift", nodes = ["n3"], rate = 10.0, when = "fault {cut} has begun", start = 0, duration = "2s" }},"#
        );
        begin = format!(r#"when = "fault {cut} is healed", start = "2s""#);
    }
    // The writers wait at the old leader until their timeout. They have to reach the new one before the lease ends.
    let options = "--rate 500 --reads lease --election-timeout 2s..3s --concurrency 30 --operation-timeout 500ms";
    shows_only_the_bug("forget-promise", &faults, options);
}

/// Only a follower can give this wrong answer, and `counter` alone would ask none.
#[test]
#[ignore = "needs a sandbox"]
fn reads_at_any_node_show_a_follower_that_is_behind() {
    let faults = r#"{ nemesis = "delay", links = [{ from = "n1", to = "n2" }], episode = "1", delay = "150ms", start = "500ms", duration = "4s" }"#;
    // The bug needs reads that overlap at that follower, so each node needs several readers.
    let options = "--workload counter --reads any --election-timeout 1s..2s --concurrency 30";
    shows_only_the_bug("read-answer-reused", faults, options);
}

#[test]
#[ignore = "needs a sandbox"]
fn elections_are_counted_without_a_trace() {
    let faults = r#"{ nemesis = "partition", nodes = ["n3"], episode = "1", start = "200ms", duration = "2500ms" }"#;
    ends_only_with_the_bug(3, "no-pre-vote", faults, "--max-elections 0 --election-timeout 1s..1500ms");
}

/// The old leader answers reads for some milliseconds after its successor has taken a write.
#[test]
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
#[ignore = "needs a sandbox"]
fn the_sources_for_clusters_find_mistakes_of_their_kinds() {
    for (source, bug) in [
        // A pause lets the search measure the failover, by which it times its bursts.
        ("scenarios", "lease-outlives-transfer --reads lease --nemesis delay,membership,burst,pause"),
        ("failovers", "skip-log-check --nemesis partition,kill,burst"),
        ("catch-ups", "skip-behind-snapshot --nemesis partition,kill,disk,burst"),
    ] {
        let out = crate::folder();
        let options = "--deterministic --jobs 1 --trials 300 --fail-fast --seed 1";
        let output = run(&format!("search --black-box --bug {bug} --sources {source} {options}"), out.path());
        assert_eq!(output.status.code(), Some(1), "{}\n{}", stdout(&output), stderr(&output));
        assert!(stdout(&output).contains(&format!("{source})")), "{}", stdout(&output));
    }
}
