//! A container starts again as it would under Compose.

use super::{Config, MODES, Stack};
use std::collections::BTreeSet;

/// Each fault is the inside of its table in a schedule.
fn with_faults(compose: &str, faults: &[&str]) -> Stack {
    let stack = Stack::new();
    stack.write("project/compose.yaml", compose);
    let tables = Vec::from_iter(faults.iter().map(|fault| format!("{{ {fault} }}"))).join(",");
    stack.write("project/faults.toml", &format!("version = 1\nfaults = [{tables}]"));
    stack.write("files/page", "up");
    stack
}

const PRINTS_IDS: &str = r#"
x-service: &service
  image: app
  command: [sh, -c, "sleep 999 & echo $$$$ $$!; exec httpd -f -p 8000"]
  healthcheck: { test: "wget -qO- 127.0.0.1:8000/page" }
services:
  a: *service
  b: { <<: *service, user: app }
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_container_has_the_same_process_ids_after_each_start() {
    let faults = [
        "nemesis = 'kill', nodes = ['n1', 'n2'], start = '100ms', duration = '100ms'",
        "nemesis = 'clock', kind = 'jump', nodes = ['n1'], start = '1s', duration = '100ms'",
        "nemesis = 'power', kind = 'whole', nodes = ['n1', 'n2'], start = '2s', duration = '100ms', sync = 0",
    ];
    // A clock fault puts the nodes under another tracer.
    for faults in [&faults[..1], &faults] {
        let stack = with_faults(PRINTS_IDS, faults);
        stack.build("app", &Config::default());
        for mode in MODES {
            stack.test(&format!("--schedule faults.toml --end-after-faults 1s {mode}"), 0);
            for output in ["n1", "n2"].map(|node| stack.output_of(node)) {
                let starts = Vec::from_iter(output.lines().filter_map(|line| line.split_once(' ')));
                let (mains, children): (BTreeSet<_>, BTreeSet<_>) = starts.iter().copied().unzip();
                assert!(starts.len() > 1 && mains.len() == 1, "{mode}: {output}");
                assert!(mode.is_empty() || children.len() == 1, "{output}");
            }
        }
    }
}

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_crash_of_a_child_counts_although_an_earlier_process_had_its_id() {
    let compose = "services: { app: { image: app, command: app, restart: always } }";
    let stack = with_faults(compose, &["nemesis = 'kill', nodes = ['n1'], start = '1s', duration = '1s'"]);
    let script = r#"#!/bin/sh
echo >>/starts
case $(wc -l </starts) in 2) exit 1 ;; 3) sh -c 'kill -SEGV $$' ;; esac
exec httpd -f
"#;
    stack.write("files/bin/app", script);
    stack.build("app", &Config::default());
    let said = stack.test("--schedule faults.toml --time-limit 8s --deterministic", 1);
    assert!(said.contains("SIGSEGV"), "{said}");
}

const CHAIN: &str = r#"
services:
  front:
    image: app
    command: sh -c 'wget -qO- store/page && exec httpd -f'
    healthcheck: &check { test: "wget -qO- 127.0.0.1/page" }
    depends_on: { prepare: { condition: service_completed_successfully } }
  prepare:
    image: app
    command: "true"
    depends_on: { store: { condition: service_healthy } }
  store:
    image: app
    command: sh -c 'sleep 1; exec httpd -f'
    healthcheck: *check
x-whitewater: { node: { role: front } }
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn a_restart_waits_for_a_service_that_a_longer_fault_keeps_down() {
    let faults = [
        "nemesis = 'kill', nodes = ['n1'], start = '100ms', duration = '1s'",
        "nemesis = 'kill', nodes = ['n2'], start = '100ms', duration = '2s'",
    ];
    let stack = with_faults(CHAIN, &faults);
    stack.build("app", &Config::default());
    for mode in MODES {
        stack.test(&format!("--schedule faults.toml --end-after-faults 1s {mode}"), 0);
        assert_eq!(stack.output_of("n1"), "upup", "{mode}");
    }
}

/// Once the first member has met the second one, it is healthy only together with it.
const QUORUM: &str = r#"
services:
  first:
    image: app
    command: httpd -f
    healthcheck: { test: "if wget -qO- second/page; then touch /met; else [ ! -e /met ]; fi" }
  second:
    image: app
    command: httpd -f
    healthcheck: { test: "wget -qO- 127.0.0.1/page" }
    depends_on: { first: { condition: service_healthy } }
x-whitewater: { node: { role: first, start_limit: 10s } }
"#;

#[test]
#[ignore = "needs BusyBox and a sandbox"]
fn members_that_need_each_other_come_back_in_spite_of_their_order() {
    let stack = with_faults(QUORUM, &["nemesis = 'kill', nodes = ['n1', 'n2'], start = '3s', duration = '1s'"]);
    stack.build("app", &Config::default());
    stack.test("--schedule faults.toml --time-limit 5s --deterministic", 0);
    assert!(stack.read("project/runs/latest/results.json").contains("2 answering again"));
}
