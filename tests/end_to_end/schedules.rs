//! Tests that a schedule can be read and executed, and that the schedule that a run leaves can be executed again.

use super::{ALL_FAULTS, assert_exit, latest, needs_simulator, results, run, simulate, stderr, stdout, whitewater};
use serde_json::Value;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// Returns the faults in the schedule of a run.
fn faults(run: &Path) -> Vec<Value> {
    let text = fs::read_to_string(run.join("schedule.json")).expect("the run has a schedule");
    let schedule: Value = serde_json::from_str(&text).expect("the schedule is JSON");
    schedule["faults"].as_array().expect("a list").clone()
}

/// Returns a fault without its outcome.
fn planned(fault: &Value) -> Value {
    let mut fault = fault.clone();
    fault.as_object_mut().expect("a fault").remove("outcome");
    fault
}

fn fields(faults: &[Value], field: &str) -> Vec<Value> {
    faults.iter().map(|fault| fault["outcome"][field].clone()).collect()
}

const TOML: &str = r#"
version = 1

[[faults]]
nemesis = "pause"
nodes = ["n2"]
start = 2
duration = "500ms"

[[faults]]
nemesis = "kill"
target = "minority"
start = "500ms"
duration = "1s"

[[faults]]
nemesis = "partition"
nodes = ["n3", "n1"]
start = "2.5"
duration = "500ms"
"#;

#[test]
fn a_schedule_in_toml_is_carried_out_and_what_it_leaves_is_a_schedule_too() {
    needs_simulator!();
    let out = crate::folder();
    let file = out.path().join("by-hand.toml");
    fs::write(&file, TOML).unwrap();
    let test = |file: &Path| {
        let options = format!("test --schedule {} {ALL_FAULTS} --rate 30 --seed 3", file.display());
        simulate(&options, out.path(), 0);
        latest(out.path())
    };
    let first = test(&file);
    let written = faults(&first);
    assert_eq!(fields(&written, "nemesis"), ["kill", "pause", "partition"]);
    assert!(written.iter().all(|fault| fault["outcome"]["evidence"]["effect"] == "installed"), "{written:#?}");
    assert_eq!(fields(&written, "target"), ["minority", "named", "named"]);
    assert_eq!(written[0]["outcome"]["nodes"].as_array().unwrap().len(), 2);
    assert_eq!(written[1]["outcome"]["summary"], "pause n2");
    assert_eq!(written[2]["outcome"]["summary"], "n1 n3 | n2 n4 n5");
    assert_eq!(written[2]["outcome"]["links_cut"].as_array().unwrap().len(), 12);
    assert!(results(&first)["reproduce"].as_str().unwrap().contains("by-hand.toml"));

    // The same seed with the schedule that the run left causes the same faults, because none of their targets depends
    // on the current leader.
    let again = faults(&test(&first.join("schedule.json")));
    assert!(again.iter().map(planned).eq(written.iter().map(planned)), "{again:#?}");
    for field in ["kind", "planned", "target", "nodes", "links_cut"] {
        assert_eq!(fields(&again, field), fields(&written, field), "{field}");
    }
}

#[test]
fn steps_wait_for_each_other_and_for_what_happens_in_the_nodes() {
    needs_simulator!();
    let out = crate::folder();
    let file = out.path().join("steps.toml");
    let steps = r#"
version = 1

[[faults]]
nemesis = "partition"
nodes = ["n2"]
when = "there is a leader"
start = "200ms"
duration = "4s"

[[faults]]
nemesis = "kill"
nodes = ["n2"]
when = ["fault 1 is healed", "n2 has installed a snapshot"]
start = 0
duration = "300ms"

[[faults]]
nemesis = "pause"
target = "leader"
when = ["fault 2 is healed", "there is a leader"]
start = "100ms"
duration = "300ms"
"#;
    fs::write(&file, steps).unwrap();
    let options = format!("test --schedule {} {ALL_FAULTS} --nodes 3 --snapshot-bytes 1KiB --seed 3", file.display());
    simulate(&options, out.path(), 0);
    let run = latest(out.path());
    let faults = faults(&run);
    let by = |nemesis: &str, start: &str| {
        let mut found = faults.iter().filter(|fault| fault["nemesis"] == nemesis && fault["start"] == start);
        found.next().expect("the fault").clone()
    };
    let at = |fault: &Value, edge: &str| fault["outcome"][edge].as_u64().unwrap_or_else(|| panic!("{edge}: {fault:#}"));
    let (part, kill, pause) = (by("partition", "200ms"), by("kill", "0s"), by("pause", "100ms"));
    assert!(at(&part, "started") >= 200_000_000);
    assert!(at(&kill, "started") > at(&part, "healed"));
    assert!(at(&pause, "started") >= at(&kill, "healed") + 100_000_000);
    // The trace of the node shows that the condition was met before the fault began.
    let epoch =
        serde_json::from_str::<Value>(&fs::read_to_string(run.join("schedule.json")).unwrap()).unwrap()["epoch"]
            .as_u64();
    let trace = fs::read_to_string(run.join("nodes/n2/trace.jsonl")).unwrap();
    let lines = trace.lines().map(|line| serde_json::from_str::<Value>(line).expect("a line"));
    let installed = lines.filter(|line| line["e"] == "install").map(|line| line["t"].as_u64().unwrap()).next();
    assert!(installed.expect("a snapshot") - epoch.unwrap() < at(&kill, "started"));
}

#[test]
fn the_outcome_of_a_fault_that_never_begins_has_the_reason() {
    needs_simulator!();
    let out = crate::folder();
    let file = out.path().join("late.toml");
    let late = "nemesis = 'kill', target = 'one', when = 'fault 1 has begun', start = '1950ms', duration = '100ms'";
    let first = "nemesis = 'clients', target = 'one', start = '200ms', duration = '10ms'";
    fs::write(&file, format!("version = 1\nfaults = [{{ {first} }}, {{ {late} }}]")).unwrap();
    simulate(
        &format!("test --schedule {} --nodes 1 --time-limit 2s --rate 50 --seed 1", file.display()),
        out.path(),
        4,
    );
    assert_eq!(
        faults(&latest(out.path()))[1]["outcome"]["evidence"]["note"],
        "the workload ended before the fault began"
    );
}

#[test]
fn the_same_seed_gives_the_same_faults() {
    needs_simulator!();
    let out = crate::folder();
    // Another rate gives the second simulation another timing.
    let test = |rate: u32| {
        // The links of a shape depend on the nodes that are dead at that moment, so this test has no kills.
        let options = "test --nemesis partition,pause --time-limit 3s --nemesis-interval 600ms --seed 5";
        simulate(&format!("{options} --rate {rate}"), out.path(), 0);
        faults(&latest(out.path()))
    };
    let (first, second) = (test(40), test(50));
    assert!(first.iter().map(planned).eq(second.iter().map(planned)), "{first:#?}\n{second:#?}");
    for field in ["id", "nemesis", "planned"] {
        assert_eq!(fields(&first, field), fields(&second, field), "{field}");
    }
    // These shapes do not depend on the current leader.
    let is_comparable =
        |fault: &Value| ["halves", "one", "bridge", "majorities-ring"].iter().any(|shape| fault["shape"] == *shape);
    let pairs =
        Vec::from_iter(first.iter().zip(&second).filter(|(one, other)| is_comparable(one) && is_comparable(other)));
    assert!(!pairs.is_empty());
    for (one, other) in pairs {
        assert_eq!(one["outcome"]["links_cut"], other["outcome"]["links_cut"]);
    }
}

#[test]
#[ignore = "needs a minute"]
fn the_same_seed_gives_the_same_faults_of_all_nemeses() {
    needs_simulator!();
    let out = crate::folder();
    // Another rate gives the second simulation another timing.
    let test = |rate: u32| {
        simulate(
            &format!("test --nemesis all --time-limit 3s --nemesis-interval 2s --rate {rate} --seed 6"),
            out.path(),
            0,
        );
        faults(&latest(out.path()))
    };
    let (first, second) = (test(40), test(50));
    assert!(first.iter().map(planned).eq(second.iter().map(planned)), "{first:#?}\n{second:#?}");
    // The `kind` of an outcome says `one` in place of `leader` if no node leads at that moment.
    for field in ["id", "nemesis", "parameters", "planned"] {
        assert_eq!(fields(&first, field), fields(&second, field), "{field}");
    }
    let nemeses: BTreeSet<String> = first.iter().map(|fault| fault["nemesis"].to_string()).collect();
    assert!(nemeses.len() >= 19, "each has a fault at least: {nemeses:?}");
}

/// Returns the folder of the latest run. The names of the folders begin with the time.
fn newest(out: &Path) -> PathBuf {
    let folders = fs::read_dir(out).unwrap().map(|entry| entry.unwrap().path());
    folders.filter(|path| path.join("test.json").is_file() && !path.is_symlink()).max().expect("a run")
}

#[test]
#[ignore = "needs a minute"]
fn a_run_with_a_seeded_bug_is_replayed_and_its_verdict_comes_back() {
    let out = crate::folder_in_memory();
    // Only the replay of a real run names its targets. This bug shows at each restart of a node that has voted.
    let options = "test --bug vote-not-persisted --nemesis kill --time-limit 4s --nemesis-interval 1s --seed 2";
    assert_exit(&run(options, out.path()), 1);
    let recorded = latest(out.path());

    let output = run(&format!("replay {} --times 2", recorded.display()), out.path());
    assert_eq!(output.status.code(), Some(1), "{}\n{}", stdout(&output), stderr(&output));
    let said = stdout(&output);
    assert!(said.contains("1 of 2: ") && said.contains("2 of 2: "), "{said}");
    let last = said.trim_end().lines().last().unwrap();
    assert!(last.starts_with("the recorded verdict, invalid (raft-safety: "), "{last}");
    assert!(last.ends_with("came back in 2 of 2 runs"), "{last}");

    // Each replay has a folder of its own, which the output names. The faults hit the recorded nodes by name, whatever
    // their roles are.
    let replayed = newest(out.path());
    assert!(replayed != recorded && latest(out.path()) == recorded, "`shrink latest` still means the run");
    assert!(said.contains(&*replayed.to_string_lossy()), "{said}");
    assert!(results(&replayed)["reproduce"].as_str().unwrap().ends_with(&format!("replay {}", recorded.display())));
    assert!(replayed.join("report.html").is_file());
    let (before, after) = (faults(&recorded), faults(&replayed));
    for field in ["planned", "nemesis", "nodes"] {
        assert_eq!(fields(&after, field), fields(&before, field), "{field}");
    }
    assert!(after.iter().all(|fault| fault["outcome"]["target"] == "named" && fault["target"].is_string()));
}

#[test]
fn roles_are_resolved_anew_where_that_is_asked_for() {
    needs_simulator!();
    let out = crate::folder();
    simulate("test --nemesis partition --time-limit 4s --nemesis-interval 1s --rate 30 --seed 4", out.path(), 0);
    let recorded = latest(out.path());
    // Without `--out`, the folder of the replay is beside that of the recorded run.
    let replay = whitewater().arg("replay").arg(&recorded).args(["--targets", "anew"]).output().unwrap();
    assert_exit(&replay, 0);
    assert!(stdout(&replay).trim_end().ends_with("came back in 1 of 1 runs"), "{}", stdout(&replay));
    let replayed = newest(out.path());
    assert_ne!(replayed, recorded);
    let again = faults(&replayed);
    assert!(again.iter().map(planned).eq(faults(&recorded).iter().map(planned)), "{again:#?}");
    assert!(again.iter().all(|fault| fault["outcome"]["target"] != "named"), "{again:#?}");
}

const CHANGES: &str = r#"
version = 1
faults = [
    { nemesis = "membership", kind = "grow", target = "one", start = "300ms", duration = "700ms" },
    { nemesis = "membership", kind = "replace", nodes = ["n2"], when = "fault 1 is healed", start = "300ms", duration = "700ms" },
    { nemesis = "membership", kind = "remove-leader", target = "leader", when = "fault 2 is healed", start = "300ms", duration = "700ms" },
    { nemesis = "membership", kind = "transfer", target = "one", when = "fault 3 is healed", start = "300ms", duration = "1s" },
]
"#;

#[test]
fn members_are_changed_and_brought_back_while_clients_work() {
    needs_simulator!();
    let out = crate::folder();
    let file = out.path().join("changes.toml");
    fs::write(&file, CHANGES).unwrap();
    simulate(&format!("test --nodes 3 --schedule {} {ALL_FAULTS} --rate 50 --seed 1", file.display()), out.path(), 0);
    let left = latest(out.path());
    let faults = faults(&left);
    let effects = faults.iter().map(|fault| fault["outcome"]["evidence"]["effect"].clone());
    assert_eq!(effects.collect::<Vec<_>>(), ["installed"; 4], "{faults:#?}");
    assert!(fields(&faults, "healed").iter().all(|healed| !healed.is_null()), "{faults:#?}");
    // The fourth node joined and left the cluster, and its trace is checked like the others.
    let summary = results(&left)["checkers"]["raft-safety"]["summary"].clone();
    assert!(summary.as_str().unwrap().contains("of 4 nodes"), "{summary}");
}

#[test]
fn faults_that_change_nothing_prove_nothing() {
    needs_simulator!();
    let out = crate::folder();
    let file = out.path().join("nothing.toml");
    let faults = [
        ("delay", "delay = '0ms', jitter = '0ms'"),
        ("loss", "probability = 0.0"),
        ("duplicate", "probability = 0.0"),
        ("corrupt", "probability = 0.0"),
        ("reorder", "probability = 1.0, within = '0ms'"),
    ];
    let fault = |(nemesis, parameters): &(&str, &str)| {
        format!("{{ nemesis = '{nemesis}', shape = 'all', start = '100ms', duration = '1s', {parameters} }}")
    };
    let all: Vec<String> = faults.iter().map(fault).collect();
    fs::write(&file, format!("version = 1\nfaults = [{}]", all.join(", "))).unwrap();
    let output =
        simulate(&format!("test --schedule {} --nodes 3 --time-limit 2s --seed 1", file.display()), out.path(), 4);
    let said = stdout(&output);
    let (_, verdict) = said.rsplit_once("PROVED NOTHING").expect("a verdict");
    assert!(verdict.contains("no fault of nemesis"), "{said}");
    let reason = results(&latest(out.path()))["reason"].as_str().unwrap().to_owned();
    for (nemesis, _) in faults {
        assert!(reason.contains(&format!("no fault of nemesis {nemesis} took effect")), "{reason}");
    }
}

#[test]
fn a_nemesis_that_is_named_is_tested_only_if_somebody_is_served_meanwhile() {
    needs_simulator!();
    let out = crate::folder();
    // Two nodes that do not reach each other cannot serve.
    let output =
        simulate("test --nodes 2 --nemesis partition --nemesis-interval 3s --time-limit 4s --seed 1", out.path(), 4);
    assert!(
        stdout(&output).contains("no operation succeeded during a fault of nemesis partition"),
        "{}",
        stdout(&output)
    );
}

#[test]
fn the_only_node_is_tested_by_kills_if_its_data_survives() {
    needs_simulator!();
    let out = crate::folder();
    simulate("test --nodes 1 --nemesis kill --nemesis-interval 3s --time-limit 4s --seed 1", out.path(), 0);
}
