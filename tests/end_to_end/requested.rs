//! A check that the user has asked for is judged, or the exit code is not 0. No warning is dropped.

use super::{
    commands::{assert_says, machine},
    small_system::SmallSystem,
};
use whitewater_model::warnings::{Collector, warn_about};

const DRIVER: (&str, &str) = ("serial_driver_a", "sleep 0.2");
const SEARCH: &str = "search --system system.toml --deterministic --nodes 1 --nemesis none --time-limit 1s --recovery 1s --trials 3 --jobs 1 --seed 1";

fn server(script: &str, lines: &str) -> SmallSystem {
    machine(
        &format!("node.command = ['sh', '-c', '{script}; exec sleep 999']\nnode.ready = ['true']\n{lines}"),
        &[DRIVER],
    )
}

#[test]
#[ignore = "needs a sandbox"]
fn a_limit_on_elections_needs_a_system_that_reports_them() {
    let parts = ["the check `elections` was asked for", "--heartbeat has no effect"];
    assert_says(&server("true", ""), "--nemesis none --max-elections 1 --heartbeat 20ms", 4, &parts);
}

#[test]
#[ignore = "needs a sandbox"]
fn forbidden_lines_need_some_output_in_a_test_and_in_a_search() {
    let rules = "logs.violations = ['FATAL']";
    for (script, code) in [("echo FATAL >{data}/log", 4), ("echo up", 0)] {
        let system = server(script, rules);
        assert_says(&system, "--nemesis none", code, &[]);
        let said = system.run(SEARCH, code);
        assert_eq!(
            said.contains("judged no trial") && said.contains("log files are not searched"),
            code == 4,
            "{said}"
        );
    }
    assert_says(&server("true", "logs.crashes = 'violation'"), "--nemesis none", 0, &[]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_command_that_checks_has_to_run() {
    let system = machine(
        "commands.timeout = '1s'",
        &[DRIVER, ("anytime_a", "sleep 999"), ("anytime_b", "sleep 999"), ("eventually_a", "")],
    );
    assert_says(&system, "--nemesis none --concurrency 2", 4, &["but not judged: it did not run"]);
    assert_says(&system, "--nemesis none --concurrency 10", 0, &[]);
    let system = machine(
        "commands.timeout = '1s'",
        &[DRIVER, ("anytime_a", "sleep 999"), ("finally_a", "false"), ("eventually_a", "")],
    );
    assert!(system.run(SEARCH, 4).contains("the check `finally_a` was asked for, but judged no trial"));
}

#[test]
fn a_named_promise_needs_a_history_that_it_can_judge() {
    let pair = |f: &str, value: &str| {
        ["invoke", "ok"].map(|kind| format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}\n")).concat()
    };
    let additions = pair("add", "1");
    let system =
        SmallSystem::new("").file("unread.edn", &additions).file("read.edn", &(additions + &pair("read", "[1]")));
    system.run("check unread.edn --model set", 0);
    system.run("check unread.edn --model set --consistency linearizable", 4);
    system.run("check read.edn --model set --consistency linearizable", 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_warning_in_a_simulation_reaches_the_results_of_a_test_and_the_output_of_a_search() {
    let system = server(
        r#"echo "{\"started\": 1}" >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; touch {data}/up"#,
        "node.start_limit = '2s'",
    );
    let system = system.replace("system.toml", "['true']", "['test', '-f', '{data}/up']");
    let warning = "no program reported `setup_complete`";
    assert_says(&system, "--nemesis none", 0, &[warning]);
    assert!(system.results()["warnings"].to_string().contains(warning));
    let said = system.run(SEARCH, 0);
    assert!(["trial", "trials"].iter().any(|noun| said.contains(&format!(" {noun}: {warning}"))), "{said}");
}

#[test]
fn a_warning_about_a_file_reaches_only_its_own_run_and_only_once() {
    let runs = ["/runs/1", "/runs/12"].map(|folder| Collector::open(folder.as_ref()));
    for _ in 0..2 {
        warn_about("/runs/12/data".as_ref(), "it is lost");
    }
    let count = |run: Collector| run.take().iter().filter(|warning| warning.ends_with("data: it is lost")).count();
    assert_eq!(runs.map(count), [0, 1]);
}
