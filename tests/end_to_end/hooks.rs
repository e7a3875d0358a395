//! The hooks `post_start` and `pre_stop` of system files.

use super::{
    services::{IDLE, SCHEDULE, assert_says, stack, with_fault},
    small_system::SmallSystem,
};
use std::fs;

fn hook_output(system: &SmallSystem) -> String {
    fs::read_to_string(system.folder().join("runs/latest/nodes/n1/hooks")).expect("output").replace('\n', " ")
}

#[test]
#[ignore = "needs a sandbox"]
fn hooks_follow_each_start_and_precede_only_graceful_stops() {
    let keys = "post_start = [['sh', '-c', 'sleep 0.2; echo 1'], ['echo', '2']]
                pre_stop = [{ command = ['sh', '-c', 'echo $WORD $PWD'], environment.WORD = '{name}', working_directory = '/' }]
                ready = 'log:up'";
    for (nemesis, expected) in [("kill", "1 2 1 2 n1 / "), ("stop", "1 2 n1 / 1 2 n1 / ")] {
        let system = with_fault(stack(&[("api", IDLE, keys)]), &format!("nemesis = '{nemesis}'"));
        for mode in ["--deterministic", "--recovery 1s"] {
            system.test(&format!("{SCHEDULE} {mode}"), 0);
            assert_eq!(hook_output(&system), expected, "{nemesis} {mode}");
        }
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_hook_that_keeps_failing_shows_in_the_result() {
    let failing = |keys: &str| with_fault(stack(&[("api", IDLE, keys)]), "nemesis = 'stop'");
    let never = failing("post_start = [['sh', '-c', 'echo no table; false']]");
    assert_says(&never, SCHEDULE, 255, &["`post_start` fails", "no table"]);
    assert_says(
        &failing("post_start = [['mkdir', '{data}/only-once']]"),
        SCHEDULE,
        3,
        &["`post_start` fails", "exists"],
    );
    let last = failing("pre_stop = [['false'], ['echo', 'left out']]");
    assert_says(&last, SCHEDULE, 0, &["the hook `pre_stop` of api failed on n1", "1 of 1 nodes ended in time"]);
    assert_eq!(hook_output(&last), "");
    assert!(last.run("doctor --system system.toml", 254).contains("`pre_stop` of api failed"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_hook_that_a_fault_has_made_fail_is_repeated() {
    let call = "[['bash', '-c', ': > /dev/tcp/{hosts:registry}/7000 && echo called']]";
    let keys = format!("post_start = {call}\npre_stop = {call}\ndepends_on.registry = 'ready'\nsupervised = true");
    let system = stack(&[("api", IDLE, &keys), ("registry", "exec python3 -S server.py", "ready = 'tcp:7000'")])
        .faults(&[
            "nemesis = 'kill', nodes = ['n2'], start = '1s', duration = '2s'",
            "nemesis = 'stop', nodes = ['n1'], start = '2s', duration = '4s'",
            "nemesis = 'kill', nodes = ['n2'], start = '5s', duration = '3s'",
        ]);
    let notes = ["`pre_stop` of api failed", "`post_start` of api failed"];
    assert_says(&system, "--schedule faults.toml --time-limit 12s", 0, &notes);
    assert_eq!(hook_output(&system).matches("called").count(), 4);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_kill_ends_a_hook_and_a_hook_may_end_its_node() {
    let keys = "post_start = [['sh', '-c', 'sleep 3; echo done']]
                pre_stop = [['sh', '-c', ': > {data}/quit; sleep 1']]
                ready = ['true']";
    let system = stack(&[("api", "until [ -e quit ]; do sleep 0.1; done; rm quit", keys)]).faults(&[
        "nemesis = 'stop', nodes = ['n1'], start = '1s', duration = '2s'",
        "nemesis = 'kill', nodes = ['n1'], start = '4s', duration = '1s'",
    ]);
    assert_says(&system, "--schedule faults.toml --time-limit 10s", 0, &["1 of 1 nodes ended in time"]);
    assert_eq!(hook_output(&system), "done done ");
}
