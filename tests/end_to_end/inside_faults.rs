//! Tests of faults that the nodes inject themselves. Each kind must take effect and be healed, and a correct node must
//! pass the test.

use super::{ALL_FAULTS, latest, needs_simulator, results, simulate};
use serde_json::{Value, json};
use std::{fs, path::Path};

/// Runs a test with these faults, and checks that it is valid and that each fault took effect. Faults without a start
/// follow each other. Returns the outcome of each fault.
fn carry_out(faults: &[Value], out: &Path) -> Vec<Value> {
    let file = out.join("schedule.json");
    let scheduled: Vec<Value> = (0..)
        .zip(faults)
        .map(|(number, fault)| {
            let mut fault = fault.clone();
            if fault["start"].is_null() {
                fault["start"] = json!("300ms");
                if number > 0 {
                    fault["when"] = json!([format!("fault {number} is healed"), "there is a leader".to_owned()]);
                }
            }
            if fault["duration"].is_null() {
                fault["duration"] = json!("1s");
            }
            fault
        })
        .collect();
    fs::write(&file, json!({"version": 1, "faults": scheduled}).to_string()).unwrap();
    simulate(&format!("test --schedule {} {ALL_FAULTS} --rate 60 --seed 3", file.display()), out, 0);
    let run = latest(out);
    assert_eq!(results(&run)["verdict"], "valid");
    let written: Value = serde_json::from_str(&fs::read_to_string(run.join("schedule.json")).unwrap()).unwrap();
    let outcomes: Vec<Value> =
        written["faults"].as_array().unwrap().iter().map(|fault| fault["outcome"].clone()).collect();
    for outcome in &outcomes {
        assert_eq!(outcome["evidence"]["effect"], "installed", "{outcome:#}");
        assert!(outcome["healed"].is_number(), "{outcome:#}");
    }
    outcomes
}

fn number(outcome: &Value, name: &str) -> u64 {
    outcome["evidence"]["numbers"][name].as_u64().unwrap_or_else(|| panic!("{name} of {outcome:#}"))
}

#[test]
fn clocks_jump_drift_strobe_and_freeze() {
    needs_simulator!();
    let out = crate::folder();
    let outcomes = carry_out(
        &[
            json!({"nemesis": "clock", "kind": "jump", "target": "leader", "by": "2s", "direction": "ahead"}),
            json!({"nemesis": "clock", "kind": "jump", "target": "minority", "by": "400ms", "direction": "back"}),
            json!({"nemesis": "clock", "kind": "drift", "target": "leader", "rate": 3}),
            json!({"nemesis": "clock", "kind": "strobe", "target": "one", "by": "200ms", "period": "10ms"}),
            json!({"nemesis": "clock", "kind": "freeze", "target": "leader"}),
        ],
        out.path(),
    );
    // A clock that runs three times as fast, or that stands still, strays as long as the fault lasts. That can be short,
    // because the fault waits for a leader, and nodes learn of it later.
    let stray_ms = |fault: usize, rate: u64| {
        let [started, healed] = ["started", "healed"].map(|time| outcomes[fault][time].as_u64().unwrap());
        (healed - started) * rate / 1_000_000 / 2
    };
    for (outcome, ms_min) in outcomes.iter().zip([2000, 400, stray_ms(2, 2), 200, stray_ms(4, 1)]) {
        assert!(number(outcome, "ms_strayed") >= ms_min, "at least {ms_min} ms: {outcome:#}");
    }
}

#[test]
fn power_fails_and_takes_all_the_end_or_a_part() {
    needs_simulator!();
    let out = crate::folder();
    let outcomes = carry_out(
        &[
            json!({"nemesis": "power", "kind": "whole", "target": "leader"}),
            json!({"nemesis": "power", "kind": "torn", "target": "minority", "sync": 3}),
            json!({"nemesis": "power", "kind": "subset", "target": "all", "sync": 1}),
        ],
        out.path(),
    );
    for (outcome, failures) in outcomes.iter().zip([1, 2, 5]) {
        assert_eq!(number(outcome, "power_failures"), failures, "{outcome:#}");
        // The sync at which the power fails may be that of a folder, which makes only names durable.
        let numbers = outcome["evidence"]["numbers"].as_object().unwrap();
        let is_lost = |(name, count): (&String, &Value)| name.ends_with(" not synced") && *count != 0;
        assert!(numbers.iter().any(is_lost), "it struck where there was something to lose: {outcome:#}");
        assert_eq!(number(outcome, "answering_again"), failures);
    }
}

#[test]
fn nodes_crash_at_the_step_that_is_named() {
    needs_simulator!();
    let out = crate::folder();
    let outcomes = carry_out(
        &[
            json!({"nemesis": "crash", "target": "minority", "point": "after-log-write", "passing": 1}),
            json!({"nemesis": "crash", "target": "leader", "point": "before-apply", "passing": 3}),
            json!({"nemesis": "crash", "target": "all", "point": "after-append-sync", "passing": 1}),
        ],
        out.path(),
    );
    assert_eq!(number(&outcomes[0], "crashes"), 2, "{:#}", outcomes[0]);
    assert_eq!(number(&outcomes[1], "crashes"), 1);
    assert!(number(&outcomes[2], "crashes") >= 3, "{:#}", outcomes[2]);
    assert!(outcomes[1]["summary"].as_str().unwrap().ends_with(" at before-apply"));
}

#[test]
fn disks_are_slow_fail_and_are_full() {
    needs_simulator!();
    let out = crate::folder();
    let outcomes = carry_out(
        &[
            json!({"nemesis": "disk", "kind": "slow-sync", "target": "minority", "delay": "50ms"}),
            json!({"nemesis": "disk", "kind": "fail-sync", "target": "minority", "syncs": 1}),
            json!({"nemesis": "disk", "kind": "full", "target": "minority", "refuses": "every-write"}),
            json!({"nemesis": "disk", "kind": "full", "target": "leader", "refuses": "every-write"}),
        ],
        out.path(),
    );
    assert!(number(&outcomes[0], "syncs_delayed") > 2);
    assert!(number(&outcomes[1], "nodes_ended") + number(&outcomes[1], "syncs_survived") == 2, "{:#}", outcomes[1]);
    // The nodes repeat the refused writes.
    assert!(number(&outcomes[2], "writes_refused") > 4 && number(&outcomes[3], "writes_refused") > 2);
}

#[test]
fn what_a_slow_disk_did_is_known_even_if_its_node_is_killed_before_it_is_mended() {
    needs_simulator!();
    let out = crate::folder();
    let outcomes = carry_out(
        &[
            json!({"nemesis": "disk", "kind": "slow-sync", "nodes": ["n1"], "delay": "100ms", "duration": "2500ms"}),
            json!({"nemesis": "kill", "nodes": ["n1"], "start": "1800ms"}),
        ],
        out.path(),
    );
    assert!(number(&outcomes[0], "syncs_delayed") > 0, "{:#}", outcomes[0]);
    let note = outcomes[0]["evidence"]["note"].as_str().unwrap();
    assert!(note.contains("n1 was started anew"), "{note}");
}

#[test]
fn of_two_faults_that_end_a_node_either_may_come_first() {
    needs_simulator!();
    let out = crate::folder();
    let file = out.path().join("schedule.json");
    let at_once = |fault: &str, kind: &str, start: &str| json!({"nemesis": fault, "kind": kind, "nodes": ["n2"], "start": start, "duration": "1s"});
    let faults = [
        at_once("power", "whole", "500ms"),
        at_once("disk", "fail-sync", "500ms"),
        at_once("disk", "fail-sync", "2s"),
        at_once("power", "whole", "2s"),
        // Each nemesis has to take effect once, whichever came first above.
        at_once("power", "whole", "3500ms"),
        at_once("disk", "fail-sync", "5s"),
    ];
    fs::write(&file, json!({"version": 1, "faults": faults}).to_string()).unwrap();
    simulate(&format!("test --schedule {} --nodes 3 {ALL_FAULTS} --rate 60 --seed 3", file.display()), out.path(), 0);
    assert_eq!(results(&latest(out.path()))["checkers"]["processes"]["verdict"], "valid");
}

#[test]
fn data_that_is_damaged_or_gone_is_refused_until_it_is_put_back() {
    needs_simulator!();
    let out = crate::folder();
    let outcomes = carry_out(
        &[
            json!({"nemesis": "disk", "kind": "wipe", "target": "minority"}),
            json!({"nemesis": "disk", "kind": "bit-flip", "target": "minority", "file": "snapshot"}),
            json!({"nemesis": "disk", "kind": "bit-flip", "target": "one", "file": "identity"}),
            json!({"nemesis": "disk", "kind": "truncate", "target": "minority", "file": "header"}),
            json!({"nemesis": "disk", "kind": "truncate", "target": "one", "file": "identity"}),
        ],
        out.path(),
    );
    for (outcome, refused) in outcomes.iter().zip([2, 2, 1, 2, 1]) {
        assert_eq!(number(outcome, "starts_refused"), refused, "{outcome:#}");
        assert_eq!(number(outcome, "answering_again"), refused);
    }
}

#[test]
fn a_node_that_needs_longer_than_the_fault_lasts_to_refuse_its_data_gets_it_back_all_the_same() {
    needs_simulator!();
    let out = crate::folder();
    let outcomes = carry_out(
        &[
            json!({"nemesis": "disk", "kind": "bit-flip", "target": "one", "file": "identity", "duration": "1ms"}),
            json!({"nemesis": "disk", "kind": "truncate", "target": "minority", "file": "header", "duration": "1ms"}),
        ],
        out.path(),
    );
    for (outcome, refused) in outcomes.iter().zip([1, 2]) {
        assert_eq!(number(outcome, "starts_refused"), refused, "{outcome:#}");
    }
}
