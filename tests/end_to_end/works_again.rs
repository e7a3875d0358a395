//! Operations, drivers, their tests, actions and changes of the members must work again after the faults.

use super::{commands::machine, small_system::SmallSystem};

const OPTIONS: &str = "--schedule faults.toml --time-limit 3s --recovery 4s";
const KILL: &str = "nemesis = 'kill', nodes = ['n1'], start = '1500ms', duration = '200ms'";
const GROW: &str = "nemesis = 'membership', kind = 'grow', target = 'one', duration = '300ms'";
/// After its restart, the node keeps the file `broken` for as long as `pause.sh` takes.
const NODE: &str = "
test.rate = 5
commands.expected = ['Refused']
node.ready = 'log:up'
node.command = ['sh', '-c', 'echo up; mkdir /tmp/{name} || (: >/tmp/broken; sh pause.sh; rm /tmp/broken); exec sleep 999']
";

fn broken_for(seconds: u32, more: &str, driver: &str) -> SmallSystem {
    machine(&format!("{NODE}{more}"), &[("serial_driver_a", driver)])
        .file("pause.sh", &format!("sleep {seconds}"))
        .faults(&[KILL])
}

#[track_caller]
fn assert_ends(system: &SmallSystem, options: &str, code: i32, text: &str) {
    let said = system.simulate(&format!("{OPTIONS} --rate 10 {options}"), code);
    assert!(said.contains(text), "no `{text}` in: {said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn each_kind_of_operation_has_the_time_for_recovery() {
    let refusing = |seconds| {
        SmallSystem::new(&format!(
            "store, until = on_disk(), time.time() + {seconds} * is_restarted()
serve(lambda it: error(11, 'no index') if it['type'] == 'add' and time.time() < until else store(it))"
        ))
        .faults(&[KILL])
    };
    assert_ends(&refusing(999), "--workload set", 3, "the operation `add` did not work again");
    assert_ends(&refusing(4), "--workload set", 0, "VALID");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_driver_and_each_of_its_tests_have_to_pass_again() {
    let driver = "[ ! -e /tmp/broken ] || { echo Refused; exit 1; }";
    assert_ends(
        &broken_for(999, "", driver),
        "",
        3,
        "serial_driver_a did not work again in the time for recovery: Refused",
    );
    assert_ends(&broken_for(4, "", driver), "", 0, "excused, 0 unknown");
    for result in ["<failure message='Refused'/>", "<skipped/>"] {
        let suite = format!(
            r#"[ -e /tmp/broken ] && result="{result}"
echo "<testsuite><testcase name='one'/><testcase name='two'>$result</testcase></testsuite>" >"$WHITEWATER_JUNIT""#
        );
        assert_ends(&broken_for(999, "", &suite), "", 3, "the test two of serial_driver_a did not work again");
        assert_ends(&broken_for(4, "", &suite), "", 0, "VALID");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_operation_that_each_node_has_served_has_to_work_at_each() {
    let refusing = |condition| {
        let server = format!(
            "store, refuses = through_n1(on_disk()), {condition}
serve(lambda it: error(11, 'no route') if it['type'] == 'add' and refuses else store(it))"
        );
        SmallSystem::new(&server).faults(&[&KILL.replace("n1", "n2")])
    };
    let options = format!("{OPTIONS} --workload set --nodes 2 --rate 60");
    let said = refusing("is_restarted()").simulate(&options, 3);
    assert!(said.contains("the operation `add` at n2 did not work again"), "{said}");
    refusing("NAME == 'n2'").simulate(&options, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn conflicts_before_the_first_fault_do_not_excuse_a_node_that_stops_serving() {
    let server = "store, is_stuck, count = through_n1(on_disk()), is_restarted(), iter(range(1, 10**9))
def answer(request):
    is_refused = request['type'] == 'add' and (is_stuck or next(count) % 10 == 0)
    return error(11, 'locked') if is_refused else store(request)
serve(answer)";
    let system = SmallSystem::new(server).faults(&[&KILL.replace("n1", "n2")]);
    let said = system.simulate(&format!("{OPTIONS} --workload set --nodes 2 --rate 200"), 3);
    assert!(said.contains("the operation `add` at n2 did not work again"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_success_counts_only_after_the_last_fault_and_with_the_usual_tests() {
    let slow = "[ ! -e /tmp/broken ] || { echo Refused; exit 1; }; sleep 3";
    for driver in [slow, "[ ! -e /tmp/broken ] || echo 'OK (skipped=1)'"] {
        assert_ends(&broken_for(999, "", driver), "", 3, "serial_driver_a did not work again");
        assert_ends(&broken_for(4, "", driver), "", 0, "VALID");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_digest_has_to_change_again_after_a_fault() {
    let with = |script| {
        SmallSystem::new("is_restarted() and open('restarted', 'w')\nserve(through_n1(on_disk(folder='.')))")
            .node(&format!("digest = ['sh', '-c', '{script}']"))
            .faults(&[KILL])
    };
    let options = format!("{OPTIONS} --workload set --nodes 2 --rate 40");
    let said = with("[ -e restarted ] && echo ERR || cksum log").simulate(&options, 4);
    assert!(said.contains("stopped changing after a fault"), "{said}");
    with("cksum log").simulate(&options, 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_retry_neither_hides_a_loss_nor_is_accused_of_what_the_last_check_did() {
    let driver = "[ ! -e /tmp/closed ] || exit 7\n[ ! -e /tmp/broken ] || { : >/tmp/lost; echo Refused; exit 1; }; rm -f /tmp/lost";
    let with = |check| {
        machine(NODE, &[("serial_driver_a", driver), ("eventually_a", check)])
            .file("pause.sh", "sleep 2")
            .faults(&[KILL])
    };
    assert_ends(&with("[ ! -e /tmp/lost ]"), "", 1, "eventually_a failed");
    assert_ends(&with(": >/tmp/closed"), "", 0, "does no better without faults");
    assert_ends(&with("").file("pause.sh", "sleep 999"), "", 3, "serial_driver_a did not work again");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_retry_gets_new_data_from_the_other_drivers() {
    let scripts = [
        ("parallel_driver_fill", "[ -e /tmp/broken ] || : >/tmp/item"),
        ("anytime_see", "[ ! -e /tmp/broken ] && [ -e /tmp/item ] || { rm -f /tmp/item; echo Refused; exit 1; }"),
        ("first_fill", ": >/tmp/item"),
    ];
    let system = machine(NODE, &scripts).file("pause.sh", "sleep 2").faults(&[KILL]);
    let said = system.simulate(&format!("{OPTIONS} --rate 20"), 0);
    assert!(said.contains("excused, 0 unknown") && !said.contains("did not work"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_rightly_refused_request_does_not_show_that_its_function_works() {
    let server = "store, is_broken = on_disk(), is_restarted()
holds = lambda it: it['type'] == 'cas' and store({**it, 'type': 'read'})['value'] == it['from']
serve(lambda it: error(30, 'conflict') if is_broken and holds(it) else store(it))";
    let said = SmallSystem::new(server).faults(&[KILL]).simulate(OPTIONS, 3);
    assert!(said.contains("the operation `cas` did not work again"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_control_run_decides_whether_an_action_can_be_repeated() {
    let [early, late] =
        ["500ms", "2s"].map(|at| format!("nemesis = 'action', name = 'a', start = '{at}', duration = '100ms'"));
    let with = |seconds, action| {
        broken_for(seconds, &format!("actions.a = ['sh', '-c', '{action}']"), "").faults(&[&early, KILL, &late])
    };
    assert_ends(&with(999, "[ ! -e /tmp/broken ]"), "", 3, "the action a did not work again");
    assert_ends(&with(4, "[ ! -e /tmp/broken ]"), "", 0, "it is repeated at the end");
    assert_ends(&with(0, "mkdir /tmp/once"), "", 0, "does no better without faults");
    assert_ends(&with(0, "true").faults(&[&early, KILL]), "", 0, "the action a was not tried after the last fault");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_node_has_to_join_if_one_has_before_or_does_without_faults() {
    let [early, late] = ["200ms", "2s"].map(|at| format!("{GROW}, start = '{at}'"));
    let with = |seconds, add| {
        broken_for(seconds, &format!("members = {{ add = ['sh', '-c', '{add}'], remove = ['true'] }}"), "").replace(
            "system.toml",
            "mkdir /tmp/{name}",
            "[ {name} != n1 ] || mkdir /tmp/n1",
        )
    };
    let (unless_broken, stuck) = ("[ ! -e /tmp/broken ]", "the change `membership grow` did not work again");
    assert_ends(&with(999, unless_broken).faults(&[&early, KILL, &late]), "", 3, stuck);
    assert_ends(&with(999, unless_broken).faults(&[KILL, &late]), "", 3, stuck);
    assert_ends(&with(15, unless_broken).faults(&[&early, KILL, &late]), "", 0, "VALID");
    assert_ends(&with(0, "false").faults(&[KILL, &late]), "", 4, "was not undone");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_partition_leaves_a_joining_node_on_its_larger_side() {
    let cut = "nemesis = 'partition', nodes = ['n1'], start = '300ms', duration = '1s'";
    let system = SmallSystem::new("").faults(&[&format!("{GROW}, start = '200ms'"), cut]);
    system.run(&format!("test {OPTIONS} --nodes 3 --rate 10 --deterministic --seed 1"), 0);
    let results = system.results();
    let links = results["faults"][1]["links_cut"].as_array().expect("links");
    let mut peers = Vec::from_iter(links.iter().filter(|link| link["to"] == "n4").map(|link| &link["from"]));
    peers.extend(links.iter().filter(|link| link["from"] == "n4").map(|link| &link["to"]));
    assert_eq!(peers, ["n1", "n1"]);
}
