//! Tests of the workloads with the correct node.

use super::{latest, needs_simulator, results, schedule, simulate, stderr, stdout, whitewater};

const KILLS: &str = "
    { nemesis = 'kill', target = 'leader', start = '300ms', duration = '700ms' },
    { nemesis = 'kill', target = 'all', start = '1200ms', duration = '100ms' }";

/// Checks that a run and its prefixes are valid, and that its history is also valid when it is checked with this model.
fn is_valid(workload: &str, checker: &str, model: Option<&str>) {
    needs_simulator!();
    let out = crate::folder();
    let kills = schedule(KILLS, out.path());
    let options =
        format!("test --workload {workload} --nodes 3 {kills} --time-limit 2s --rate 100 --seed 41 --fail-fast");
    simulate(&options, out.path(), 0);
    let results = results(&latest(out.path()));
    assert_eq!(results["checkers"][checker]["verdict"], "valid");
    let served = results["stats"]["operations"].as_object().unwrap().values().filter_map(|f| f["ok"].as_u64());
    assert!(served.sum::<u64>() > 0, "{}", results["stats"]);
    if let Some(model) = model {
        let history = latest(out.path()).join("history.jsonl");
        let output = whitewater().arg("check").arg(history).args(["--model", model]).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    }
}

macro_rules! valid {
    ($($test:ident $workload:literal $checker:literal $model:expr;)*) => {
        $(#[test]
        fn $test() {
            is_valid($workload, $checker, $model);
        })*
    };
}

valid! {
    set "set" "linearizability" Some("set");
    delete "delete" "linearizability" Some("cas-register");
    remove "remove" "linearizability" Some("set");
    counter "counter" "linearizability" Some("counter");
    append "append" "transactions" Some("list-append");
    rw_register "rw-register" "transactions" Some("rw-register");
    queue "queue" "linearizability" Some("queue");
    unique_ids "unique-ids" "unique-ids" None;
    bank "bank" "bank" Some("bank");
    lock "lock" "fencing" None;
    long_fork "long-fork" "long-fork" Some("long-fork");
}

#[test]
fn reads_of_followers_are_stale_behind_a_partition_which_breaks_no_promise() {
    needs_simulator!();
    let out = crate::folder();
    let options =
        "test --workload stale-read --nemesis partition --time-limit 5s --nemesis-interval 2s --seed 42 --fail-fast";
    simulate(options, out.path(), 0);
    let results = results(&latest(out.path()));
    let [guarantees, staleness] = ["session-guarantees", "staleness"].map(|name| &results["checkers"][name]);
    assert_eq!(guarantees["verdict"], "valid", "{guarantees}");
    assert!(guarantees["counts"]["operations"].as_u64() > Some(100), "{guarantees}");
    assert!(staleness["counts"]["stale_reads"].as_u64() > Some(0), "{staleness}");
    // Linearizability is a stronger guarantee, which the stale reads violate.
    let history = latest(out.path()).join("history.jsonl");
    let output = whitewater().arg("check").arg(history).args(["--model", "counter"]).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{}\n{}", stdout(&output), stderr(&output));
}
