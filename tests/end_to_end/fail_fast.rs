//! `--fail-fast` stops a run at a violation that no later event can take back, and at no other.

use super::{
    commands::{assert_says, machine},
    small_system::SmallSystem,
};

const STOPPED: &str = "the workload was stopped after";
const OPTIONS: &str = "--nemesis none --fail-fast --time-limit 5s --recovery 2s --rate 20";

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_wrong_answer_stops_each_kind_of_workload() {
    let server = r#"
def answer(request):
    steps = [[f, key, [-7] if f == "r" else value] for f, key, value in request.get("txn", [])]
    return {"txn": steps, "id": 1, "value": -7}
serve(answer)"#;
    let system = SmallSystem::new(server).replace("system.toml", r#""add""#, r#""txn", "generate", "grant", "renew""#);
    for (workload, checker) in [
        ("append", "transactions"),
        ("append --consistency read-committed", "transactions"),
        ("unique-ids", "unique-ids"),
        ("lease", "leases"),
    ] {
        let said = system.simulate(&format!("{OPTIONS} --workload {workload}"), 1);
        assert!(said.contains(&format!("because of a violation: {checker}")), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_loss_that_only_the_final_reads_prove_stops_nothing() {
    let system = SmallSystem::new("serve(lambda request: {'value': []})");
    let said = system.simulate(&format!("{OPTIONS} --workload set --consistency eventual"), 1);
    assert!(!said.contains(STOPPED) && said.contains("--fail-fast had no effect: eventual-consistency"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_forbidden_line_stops_a_run_once_it_is_complete() {
    for (rest, code, part) in [("bad", 1, "because of a violation: logs"), ("harmless", 0, "VALID")] {
        let file = format!(
            "node.command = ['sh', '-c', 'echo up; printf ERROR; sleep 2; echo : {rest}; exec sleep 99']
            node.ready = 'log:up'
            logs = {{ violations = ['ERROR'], allowed = ['harmless'] }}"
        );
        assert_says(&machine(&file, &[("serial_driver_a", "sleep 0.2")]), "--nemesis none --fail-fast", code, &[part]);
    }
}

#[test]
fn too_many_elections_stop_a_run() {
    super::needs_simulator!();
    let system =
        SmallSystem::new("").faults(&["nemesis = 'kill', target = 'leader', start = '200ms', duration = '1s'"]);
    let test = "test --deterministic --nodes 3 --rate 50 --schedule faults.toml --max-elections 0 --fail-fast --seed 1";
    assert!(system.run(test, 3).contains("because of a missed limit: elections"));
}
