//! `explain` follows the ID that a failure names, and its capture has the packets that were sent.

use super::{LOST, OPTIONS, POWER, WORKER, application, assert_has, at_message};
use crate::{small_system::SmallSystem, stdout};
use std::{fs::File, process::Command};

/// The worker repeats a request whose answer was lost, first for job-3 and then for job-8. The check asks for job-3, and fails
/// with these words.
fn failed(words: &str) -> SmallSystem {
    let worker = "connect; echo up
for job in $(seq 14); do sleep 0.2; ask ADD job-$job || { connect; ask ADD job-$job; }; done; sleep 99";
    let check = format!("connect; ask ADD job-3; [ $REPLY = 2 ] || {{ echo '{words}'; exit 1; }}");
    let [early, late] = ["500ms", "1500ms"].map(|start| at_message(LOST, "n1 answers `ADD`").replacen("1s", start, 1));
    let system = application(WORKER, &[("serial_driver_a", "sleep 0.5"), ("eventually_a", &check)], worker)
        .faults(&[&early, &late]);
    system.simulate(OPTIONS, 1);
    system
}

fn story(system: &SmallSystem) -> String {
    Vec::from_iter(system.briefly("explain --budget 20m", 0).split_whitespace()).join(" ")
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_story_has_the_job_that_the_failure_names_and_only_its_fault() {
    let said = story(&failed("job-3 ran 2 times"));
    assert_has(&said, &["A retry: n2 (worker) sent `ADD job-3` to n1 (database) at", "What happened to `job-3`"]);
    assert_has(&said, &["which did not read it", "[repeated] n2 (worker) sent `ADD job-3` to n1 (database)"]);
    assert!(said.matches("FAULT").count() == 1 && !said.contains("job-8") && !said.contains("job-13"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_id_that_the_test_has_not_sent_is_not_followed() {
    for words in ["job-8 ran 2 times", "curl: (3) bad"] {
        let said = story(&failed(words));
        assert!(!said.contains("What happened to") && said.contains("The failure names no ID"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_story_has_the_power_failure_that_lost_the_job_and_not_a_later_one() {
    let driver = "connect; ask ADD job-17; sleep 2; connect; ask ADD job-28; sleep 1";
    let check = "connect; ask COUNT ADD job-17; [ $REPLY = 1 ] || { echo job-17 is lost; exit 1; }";
    let system = application("", &[("singleton_driver_a", driver), ("eventually_a", check)], "")
        .replace("system.toml", "dependency = true,", "")
        .faults(&[&format!("{POWER}, sync = 0"), &format!("{}, sync = 0", POWER.replace("1100ms", "2500ms"))]);
    system.simulate(OPTIONS, 1);
    let said = story(&system);
    let (steps, _) = said.split_once("eventually_a failed: job-17 is lost").expect("the last step");
    assert_has(steps, &["sent `ADD job-17`", "wrote it to log", "lost the write"]);
    assert_eq!(steps.matches("FAULT").count(), 1, "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn without_an_id_the_story_asks_for_one_and_the_capture_has_the_resets() {
    let system = failed("a job ran twice");
    assert_has(&story(&system), &["FAULT: message lost", "The failure names no ID"]);
    system.run("explain --capture all.pcap --budget 20m", 0);
    let capture = File::open(system.folder().join("all.pcap")).expect("a capture");
    let dump = stdout(
        &Command::new("tcpdump")
            .env("TZ", "UTC")
            .args(["-n", "-r", "-"])
            .stdin(capture)
            .output()
            .expect("tcpdump is installed"),
    );
    assert!(dump.lines().any(|line| line.starts_with("00:00:00.") && line.contains("Flags [R.]")), "{dump}");
}
