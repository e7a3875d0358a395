//! One table of services that recover well or badly, for each kind of actor. `RECOVERY_SEEDS` sets the number of seeds.

use super::{commands::machine, small_system::SmallSystem};
use std::{env, ops::Range};

const OPTIONS: &str = "--schedule faults.toml --time-limit 4s --recovery 4s --nodes 2";

/// Each row has the condition, in Python, under which a request fails, and the exit code. `since` is the time since the node's
/// restart, or -1 without one, and `count` numbers the requests.
const BROKEN: [(&str, &str, i32); 6] = [
    ("fully", "False", 0),
    ("slowly", "0 <= since < 2", 0),
    ("too slowly", "0 <= since < 16", 3),
    ("in part", "since >= 0 and count % 2", 3),
    ("at one node", "since >= 0 and NAME == 'n2'", 3),
    ("never", "since >= 0", 3),
];
const FLAKY: [&str; 3] = ["random.random() < 0.01", "random.random() < 0.1", "random.random() < 0.3"];

const PRELUDE: &str = "import itertools, random
restart, counter = time.time() if is_restarted() else None, itertools.count()
def fails():
    since, count = time.time() - restart if restart else -1, next(counter)
    return CONDITION
";

/// The probes and the final reads use other functions, so only the measure can see a failure of `add`.
fn operations(condition: &str) -> (SmallSystem, &'static str) {
    let server = "store = through_n1(on_disk())
serve(lambda it: error(11, 'busy') if it['type'] == 'add' and 'passed' not in it and fails() else store({**it, 'passed': 1}))";
    (SmallSystem::new(&(PRELUDE.replace("CONDITION", condition) + server)), "--workload set --rate 60 --concurrency 4")
}

/// A flaky watch has an error. A broken one brings nothing, or half of the changes, but only to the subscriptions of the workload.
fn watchers(condition: &str) -> (SmallSystem, &'static str) {
    let server = "file = open(DATA + '/log', 'a+'); file.seek(0)
log = [json.loads(line) for line in file]
def keep(it):
    if it['type'] == 'watch':
        return {'changes': log[it['after']:]}
    log.append([len(log) + 1, it['key'], it.get('value')]); print(json.dumps(log[-1]), file=file, flush=True)
    return {}
store = through_n1(keep)
def answer(it):
    reply = store({**it, 'passed': 1})
    if it['type'] != 'watch' or 'passed' in it or it['wait_ms'] > 100 or not fails():
        return reply
    return error(11, 'busy') if FLAKY else {'changes': reply.get('changes', [])[1:] if IN_PART else []}
serve(answer)";
    let python = |holds| if holds { "True" } else { "False" };
    let server = server
        .replace("FLAKY", python(condition.contains("random")))
        .replace("IN_PART", python(condition.contains("count")));
    let system = SmallSystem::new(&(PRELUDE.replace("CONDITION", condition) + &server));
    (
        system.replace("system.toml", r#""read", "write", "cas", "add""#, r#""write", "delete", "watch""#),
        "--workload watch --rate 60 --concurrency 4",
    )
}

/// A script must not fail without faults, so a flaky one skips its test.
fn scripts(condition: &str) -> (SmallSystem, &'static str) {
    let failure = if condition.contains("random") { "<skipped/>" } else { "<failure message='busy'/>" };
    let driver = format!(
        r#"said=$(bash -c 'exec 3<>/dev/tcp/$WHITEWATER_NODE/7000; echo 1 >&3; read -r said <&3; echo $said' 2>/dev/null)
case $said in false) result= ;; true) result="{failure}" ;; *) result="<failure message='busy'/>" ;; esac
echo "<testsuite><testcase name='other'/><testcase name='ask'>$result</testcase></testsuite>" >"$WHITEWATER_JUNIT""#
    );
    let description = "commands = { on = 'node', expected = ['busy'] }
node = { command = ['python3', '-S', 'server.py', '{name}', '{data}', '{hosts}'], ready = 'tcp:7000' }";
    let server = format!(
        "import time\nfrom store import *\n{}serve(lambda it: bool(fails()))",
        PRELUDE.replace("CONDITION", condition)
    );
    (machine(description, &[("serial_driver_a", &driver)]).file("server.py", &server), "--rate 10")
}

fn seeds() -> Range<u64> {
    0..env::var("RECOVERY_SEEDS").map_or(1, |count| count.parse().expect("a number"))
}

/// The restart comes in the middle of the workload, or at its end.
fn simulate((system, options): (SmallSystem, &str), seed: u64, code: i32) -> String {
    let start = ["3900ms", "2s"][seed as usize % 2];
    let system =
        system.faults(&[&format!("nemesis = 'kill', nodes = ['n1', 'n2'], start = '{start}', duration = '100ms'")]);
    system.simulate(&format!("{OPTIONS} {options} --seed {seed}"), code)
}

fn assert_recovery_is_judged(actors: fn(&str) -> (SmallSystem, &'static str)) {
    for seed in seeds() {
        for (how, condition, code) in BROKEN {
            println!("it recovers {how}, with the seed {seed}");
            let said = simulate(actors(condition), seed, code);
            assert_eq!(said.contains("raise --recovery"), code == 3, "{said}");
        }
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn operations_have_to_do_as_well_as_before() {
    assert_recovery_is_judged(operations);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn watchers_have_to_do_as_well_as_before() {
    assert_recovery_is_judged(watchers);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn scripts_have_to_do_as_well_as_before() {
    assert_recovery_is_judged(scripts);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_service_that_fails_at_all_times_is_not_accused() {
    let rows = Vec::from_iter(
        [operations, watchers, scripts].into_iter().flat_map(|actors| FLAKY.map(|condition| (actors, condition))),
    );
    for seed in 0..seeds().end.max(rows.len() as u64) {
        let (actors, condition) = rows[seed as usize % rows.len()];
        println!("it fails if {condition}, with the seed {seed}");
        simulate(actors(condition), seed, 0);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_failure_that_comes_without_faults_too_is_a_violation() {
    let driver = "echo >>/tmp/starts; [ $(wc -l </tmp/starts) -le 45 ] || { echo busy; exit 1; }";
    let description = "commands.expected = ['busy']\nnode = { command = ['sleep', '999'], ready = ['true'] }";
    let system = machine(description, &[("serial_driver_a", driver), ("eventually_a", "")]);
    let said = simulate((system, "--rate 10"), 0, 1);
    assert!(said.contains("serial_driver_a failed: busy") && said.contains("without faults"), "{said}");
}

fn after_restart(driver: &str, check: &str) -> (SmallSystem, &'static str) {
    let description =
        "node = { command = ['sh', '-c', 'mkdir /tmp/{name} || : >/tmp/again; exec sleep 999'], ready = ['true'] }";
    (machine(description, &[("serial_driver_a", driver), ("eventually_a", check)]), "--rate 10")
}

#[test]
#[ignore = "needs a sandbox"]
fn a_driver_that_waits_for_its_service_is_late_unless_it_is_always_slow() {
    let said = simulate(after_restart("[ ! -e /tmp/again ] || ! mkdir /tmp/once || sleep 9", ""), 0, 3);
    assert!(said.contains("it succeeded only after 9s"), "{said}");
    simulate(after_restart("sleep 9", ""), 0, 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn only_a_check_that_causes_an_unexpected_failure_excuses_it() {
    let once =
        |file| format!("[ ! -e /tmp/{file} ] || ! mkdir /tmp/once 2>/dev/null || {{ echo the sum is wrong; exit 1; }}");
    let wrong = format!("[ -e /tmp/checked ] || exit 0; {}", once("again"));
    assert!(simulate(after_restart(&wrong, ": >/tmp/checked"), 0, 2).contains("the sum is wrong"));
    simulate(after_restart(&once("checked"), ": >/tmp/checked"), 0, 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_harmless_check_excuses_no_failure_of_a_driver_and_one_that_cleans_up_does() {
    let assertion = r#"echo '{"antithesis_assert": {"message": "the sum is right", "condition": false}}' >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl""#;
    for (failure, code, words) in [
        (assertion, 1, "the sum is right"),
        ("echo the sum is wrong; exit 1", 1, "the sum is wrong"),
        ("while :; do sleep 5; done", 3, "serial_driver_a did not work again"),
    ] {
        let said = simulate(after_restart(&format!("[ -e /tmp/again ] || exit 0; {failure}"), ""), 0, code);
        assert!(said.contains(words), "{said}");
    }
    simulate(after_restart(&format!("[ -e /tmp/removed ] || exit 0; {assertion}"), ": >/tmp/removed"), 0, 0);
    let needs_both = "[ -e /tmp/removed ] && [ -e /tmp/again ] || exit 0; echo no table; exit 1";
    simulate(after_restart(needs_both, ": >/tmp/removed"), 0, 2);
    let said = simulate(after_restart("[ ! -e /tmp/checked ] || sleep 99 &", ": >/tmp/checked"), 0, 0);
    assert!(said.contains("whose later assertions were not read"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_node_is_not_accused_of_requests_for_data_that_a_check_has_removed() {
    let service = |complaint: &str, condition: &str| {
        let server = format!(
            "mkdir /tmp/$1 || : >/tmp/again; until [ -e /tmp/asked ]; do sleep 0.5; done; {complaint}; exec sleep 999"
        );
        let description = "logs.violations = ['ERROR']
node = { command = ['sh', 'server.sh', '{name}'], ready = ['true'] }";
        let driver = format!("if {condition}; then : >/tmp/asked; sleep 1; fi");
        let scripts = [("serial_driver_a", driver.as_str()), ("eventually_a", ": >/tmp/removed")];
        (machine(description, &scripts).file("server.sh", &server), "--rate 10")
    };
    for complaint in ["echo ERROR no such table", "echo no such table; exit 1"] {
        let said = simulate(service(complaint, "[ -e /tmp/removed ]"), 0, 0);
        assert!(said.contains("after the last checks does not count"), "{said}");
        simulate(service(complaint, "[ -e /tmp/again ]"), 0, 1);
        simulate(service(complaint, "[ -e /tmp/again ] && [ -e /tmp/removed ]"), 0, 2);
        simulate(service(complaint, "[ -e /tmp/again ] || [ -e /tmp/removed ]"), 0, 1);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn each_failed_check_of_a_script_is_a_violation_of_its_own() {
    let (system, options) = after_restart("", "echo FAIL: money has vanished; echo FAIL: an order is missing; exit 1");
    system.simulate(&format!("{options} --nemesis none --time-limit 1s"), 1);
    assert_eq!(system.results()["checkers"]["commands"]["violations"].as_array().map(Vec::len), Some(2));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_store_that_refuses_most_requests_comes_up() {
    let server = "store, count = in_memory(), iter(range(10**9))
serve(lambda it: error(11, 'busy') if next(count) % 5 else store(it))";
    SmallSystem::new(server).simulate("--nemesis none --time-limit 3s --workload set", 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_usual_error_gets_more_tries_than_the_time_for_recovery_holds() {
    let store = |successes_after_restart: &str| {
        let server = format!(
            "store, count, restarted = on_disk(), iter(range(10**9)), is_restarted()
def answer(it):
    number = next(count)
    if not restarted:
        return store(it) if number % 8 == 7 else error(14, 'busy')
    return store(it) if number in {successes_after_restart} else error(14, 'busy')
serve(answer)"
        );
        SmallSystem::new(&server).faults(&["nemesis = 'kill', nodes = ['n1'], start = '3900ms', duration = '100ms'"])
    };
    let options = "--schedule faults.toml --time-limit 4s --recovery 2s --workload set --concurrency 1";
    // One probe and one final read meet 40 failures in a row.
    let said = store("{40, 48, 90, *range(96, 10**5, 8)}").simulate(options, 0);
    assert!(said.contains("an error that is usual for it"), "{said}");
    store("[]").simulate(options, 3);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_check_that_fails_with_an_expected_error_has_the_time_for_recovery() {
    let service = |check: &str| {
        let description = "commands.expected = ['busy']
node = { command = ['sh', '-c', 'mkdir /tmp/{name} || date +%s >/tmp/again; exec sleep 999'], ready = ['true'] }";
        let check = format!("since=$(($(date +%s) - $(cat /tmp/again || echo 0))); {check}");
        (machine(description, &[("serial_driver_a", ""), ("eventually_a", &check)]), "--rate 10")
    };
    simulate(service("[ $since -gt 2 ] || { echo busy; exit 1; }"), 0, 0);
    let said = simulate(service("[ $since -gt 9 ] || { echo busy; exit 1; }"), 0, 3);
    assert!(said.contains("eventually_a did not work again in the time for recovery: busy"), "{said}");
    simulate(service("[ $since -gt 2 ] || { echo the sum is wrong; exit 1; }"), 0, 1);
    simulate(
        service("[ $since -gt 9 ] || { echo busy; exit 1; }; [ $since -gt 999 ] || { echo a loss; exit 1; }"),
        0,
        1,
    );
    let said = simulate(service("echo busy; exit 1"), 0, 1);
    assert!(said.contains("without faults"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_last_check_hides_no_late_recovery() {
    let service = |seconds: u32, check: &str| {
        let description = "commands.expected = ['busy']
node = { command = ['sh', '-c', 'mkdir /tmp/{name} || date +%s >/tmp/again; exec sleep 999'], ready = ['true'] }";
        let driver = format!(
            "[ $(($(date +%s) - $(cat /tmp/again 2>/dev/null || echo 0))) -gt {seconds} ] || {{ echo busy; exit 1; }}"
        );
        let driver = format!("[ ! -e /tmp/removed ] || {{ echo busy; exit 1; }}; {driver}");
        (machine(description, &[("serial_driver_a", &driver), ("eventually_a", check)]), "--rate 10")
    };
    let (removal, repair) = (": >/tmp/removed", "rm -f /tmp/again");
    // No driver runs between this fault and the check, so none fails.
    for (seconds, check) in [(15, "sleep 20"), (6, "sleep 3.5"), (999, repair)] {
        let said = simulate(service(seconds, check), 0, 3);
        assert!(said.contains("raise --recovery (in a second run with later checks"), "{said}");
        assert!(said.contains("the charts and the history show the first run"), "{said}");
    }
    // Here a driver is failing when the check begins.
    for (seconds, check, code) in [(999, removal, 3), (999, repair, 3), (2, removal, 0), (2, "sleep 20", 0)] {
        let said = simulate(service(seconds, check), 1, code);
        assert!(said.contains("later checks") && !said.contains("only after the last"), "{said}");
    }
    assert!(simulate(service(999, "echo a loss; exit 1"), 1, 1).contains("a loss"));
}

#[test]
#[ignore = "needs a sandbox"]
fn each_kind_of_fault_gets_load_before_the_last_checks() {
    let run = |first_nemesis: &str, code| {
        let early = format!("nemesis = '{first_nemesis}', nodes = ['n1'], start = '1s', duration = '100ms'");
        let late = "nemesis = 'kill', nodes = ['n1'], start = '3900ms', duration = '100ms'";
        let driver = if code == 0 { "" } else { "[ ! -e /tmp/again ] || { echo the sum is wrong; exit 1; }" };
        let (system, options) = after_restart(driver, "rm -f /tmp/again");
        system.faults(&[&early, late]).simulate(&format!("{OPTIONS} {options}"), code)
    };
    let said = run("kill", 0);
    assert!(said.contains("must not repair the system") && !said.contains("runs again"), "{said}");
    assert!(run("pause", 1).contains("in a second run with later checks"));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_check_sees_new_work_after_the_only_fault_and_after_its_own_failure() {
    let queue = |seconds_of_outage: u32, cleanup: &str| {
        let worker = format!(
            "mkdir /tmp/$1 2>/dev/null || {{ : >/tmp/again; sleep {seconds_of_outage}; }}; while sleep 0.5; do rm -f /tmp/job; done"
        );
        let description =
            "commands.expected = ['busy']\nnode = { command = ['sh', 'worker.sh', '{name}'], ready = ['true'] }";
        let check = format!("sleep 1; [ ! -e /tmp/job ] || {{ {cleanup} echo busy; exit 1; }}");
        let scripts = [("serial_driver_a", "[ ! -e /tmp/again ] || : >/tmp/job"), ("eventually_a", check.as_str())];
        (machine(description, &scripts).file("worker.sh", &worker), "--rate 2")
    };
    assert!(simulate(queue(999, ""), 0, 3).contains("eventually_a did not work again"));
    let said = simulate(queue(3, ""), 0, 0);
    assert!(!said.contains("must not repair"), "{said}");
    for seed in [0, 1] {
        assert!(simulate(queue(999, "rm /tmp/job;"), seed, 3).contains("eventually_a did not work again"));
        assert!(!simulate(queue(3, "rm /tmp/job;"), seed, 0).contains("started again"));
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_repeated_check_need_not_work_a_second_time() {
    let service = |second_time: &str| {
        let description = "commands.expected = ['busy']
node = { command = ['sh', '-c', 'mkdir /tmp/{name} || : >/tmp/again; exec sleep 999'], ready = ['true'] }";
        let check = format!(
            "[ ! -e /tmp/done ] || {{ {second_time}; }}; ! rm /tmp/again || {{ echo busy; exit 1; }}; : >/tmp/done"
        );
        (machine(description, &[("serial_driver_a", ""), ("eventually_a", &check)]), "--rate 10")
    };
    assert!(!simulate(service(":"), 1, 0).contains("started again"));
    assert!(simulate(service("echo no table; exit 1"), 1, 0).contains("cannot run twice"));
    assert!(simulate(service("echo busy; exit 1"), 1, 0).contains("no better without faults"));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_check_that_has_failed_or_waited_has_to_keep_passing() {
    let service = |check: &str| {
        let description = "commands.expected = ['busy']
node = { command = ['sh', '-c', 'mkdir /tmp/{name} || : >/tmp/again; exec sleep 999'], ready = ['true'] }";
        let check = format!("[ -e /tmp/again ] || exit 0; echo >>/tmp/starts; starts=$(wc -l </tmp/starts); {check}");
        (machine(description, &[("serial_driver_a", ""), ("eventually_a", &check)]), "--rate 2")
    };
    let busy = "|| { echo busy; exit 1; }";
    assert!(simulate(service(&format!("[ $((starts % 4)) -gt 1 ] {busy}")), 1, 3).contains("did not work again"));
    // Each of eight connections fails once.
    simulate(service(&format!("[ $((starts % 2)) = 0 ] || [ $starts -gt 16 ] {busy}")), 1, 0);
    let said = simulate(service("[ $starts = 1 ] || { echo a loss; exit 1; }; sleep 6"), 1, 2);
    assert!(said.contains("a loss") && said.contains("took longer than the recovery time"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_line_that_a_driver_always_prints_is_not_its_last_error() {
    let service = |failure: &str, last: &str| {
        let description = "commands.expected = ['busy']
node = { command = ['sh', '-c', 'mkdir /tmp/{name} || : >/tmp/again; exec sleep 999'], ready = ['true'] }";
        let driver = format!("trap 'echo {last}' EXIT; [ ! -e /tmp/again ] || {{ echo busy; {failure}; exit 1; }}");
        (machine(description, &[("serial_driver_a", &driver)]), "--rate 5")
    };
    let last = "removing the lock";
    simulate(service("rm /tmp/again", last), 1, 0);
    assert!(simulate(service(":", last), 1, 3).contains("for recovery: busy"));
    assert!(simulate(service("rm /tmp/again; echo a loss", last), 1, 1).contains("an unexpected error: a loss"));
    for last in ["done with $? bad rows", "connected"] {
        assert!(simulate(service("rm /tmp/again", last), 1, 2).contains("print the error last"));
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn the_success_of_a_last_check_shows_which_lines_it_always_prints() {
    let service = |failure: &str| {
        let description = "commands.expected = ['busy']
node = { command = ['sh', '-c', 'mkdir /tmp/{name} || : >/tmp/again; exec sleep 999'], ready = ['true'] }";
        let check =
            format!("trap 'echo removing the lock' EXIT; [ ! -e /tmp/again ] || {{ echo busy; {failure}; exit 1; }}");
        (machine(description, &[("serial_driver_a", ""), ("eventually_a", &check)]), "--rate 2")
    };
    simulate(service("rm /tmp/again"), 1, 0);
    assert!(simulate(service("rm /tmp/again; echo a loss"), 1, 2).contains("printed `a loss` after an expected error"));
    assert!(simulate(service(":"), 1, 3).contains("for recovery: busy"));
    simulate(service("rm /tmp/again; echo a row is lost"), 1, 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn python_prints_its_lines_in_their_order() {
    let driver = r#"exec python3 -Sc 'import sys; print("a step"); print("a loss", file=sys.stderr); sys.exit(1)'"#;
    let system = machine("", &[("serial_driver_a", driver)]);
    let mut test = system.command("test --system system.toml --deterministic --nemesis none --time-limit 1s");
    let output = test.env_remove("PYTHONUNBUFFERED").output().expect("the program starts");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(said.contains("serial_driver_a failed: a loss"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_note_says_that_a_singleton_has_ended_too_early() {
    let notes = |driver: &str| {
        let description = "node = { command = ['sleep', '999'], ready = ['true'] }";
        let system = machine(description, &[("singleton_driver_a", driver), ("eventually_a", "")]);
        simulate((system, ""), 1, 0).contains("no load has tested")
    };
    assert!(notes("sleep 1") && !notes("sleep 3"));
}

#[test]
#[ignore = "needs a sandbox"]
fn without_faults_a_check_may_ask_for_the_time_for_recovery() {
    let queue = |work: &str, cleanup: &str, code| {
        let description = "commands.expected = ['busy']\nnode = { command = ['sh', 'worker.sh'], ready = ['true'] }";
        let check = format!("[ ! -e /tmp/job ] || {{ {cleanup} echo busy; exit 1; }}");
        let system = machine(description, &[("serial_driver_a", ": >/tmp/job"), ("eventually_a", &check)]);
        let system = system.file("worker.sh", &format!("while sleep 2.5; do {work}; done"));
        system.simulate("--nemesis none --time-limit 1s --recovery 4s --nodes 1 --rate 5", code)
    };
    queue("rm -f /tmp/job", "", 0);
    queue(":", "", 1);
    queue(":", "rm /tmp/job;", 3);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn each_http_error_of_an_outage_is_named() {
    for (error_of_cas, errors) in [("the pool is empty", 1), ("the index is corrupt", 0)] {
        let server = format!(
            "store, restarted = through_n1(on_disk()), is_restarted()
errors = {{'write': 'the index is corrupt', 'cas': '{error_of_cas}'}}
serve(lambda it: error(11, 'status 500 ' + errors[it['type']]) if restarted and it['type'] in errors else store(it))"
        );
        let said = simulate((SmallSystem::new(&server), "--workload register --rate 60 --concurrency 4"), 1, 3);
        assert_eq!(said.matches("had another error").count(), errors, "{said}");
        assert!(said.contains(error_of_cas) && said.contains("remaining checks of recovery"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_check_of_a_system_file_hides_no_late_recovery() {
    let (system, options) = operations("0 <= since < 16");
    let system =
        system.replace("system.toml", "[node]", "[cluster]\ncheck = ['sh', '-c', 'sleep 20; echo valid']\n[node]");
    assert!(simulate((system, options), 0, 3).contains("with later checks"));
}

#[test]
#[ignore = "needs a sandbox"]
fn each_driver_that_does_not_recover_is_named() {
    let description = "commands.expected = ['busy']
node = { command = ['sh', '-c', 'mkdir /tmp/{name} || : >/tmp/again; exec sleep 999'], ready = ['true'] }";
    let driver = "[ ! -e /tmp/again ] || { echo busy; exit 1; }";
    let system = machine(description, &[("parallel_driver_a", driver), ("parallel_driver_b", driver)]);
    let said = simulate((system, "--rate 10"), 0, 3);
    assert!(["a", "b"].iter().all(|name| said.contains(&format!("parallel_driver_{name} did not work"))), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_request_that_stays_slow_gets_a_note() {
    for (seconds, has_note) in [(999, true), (3, false)] {
        let said = simulate(operations(&format!("0 <= since < {seconds} and time.sleep(0.15)")), 0, 0);
        assert_eq!(said.contains("stayed slow"), has_note, "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_key_from_before_a_fault_has_to_accept_changes_unless_it_is_full_without_faults_too() {
    let store = |condition: &str| {
        let server = format!(
            "values, restarted = on_disk(), is_restarted()
def held(key):
    return values({{'type': 'read', 'key': key}})['value'] or []
locked = restarted and NAME == 'n1' and max((f'k{{number}}' for number in range(99) if held(f'k{{number}}')), key=lambda key: int(key[1:]))
serve(through_n1(lambda it: error(11, 'busy') if it['type'] == 'add' and {condition} else values(it)))"
        );
        (SmallSystem::new(&server), "--workload set --rate 160 --concurrency 4")
    };
    let said = simulate(store("it['key'] == locked"), 1, 3);
    assert!(said.contains("busy, for the key k"), "{said}");
    simulate(store("len(held(it['key'])) >= 30"), 1, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_store_that_has_more_conflicts_because_it_is_slower_gets_a_note() {
    let server = "store, last = on_disk(), {}
if is_restarted():
    open('/tmp/slow', 'w').close()
def keep(it):
    if it['type'] == 'add' and last.get(it['key'], 0) > it['begun']:
        return error(30, 'conflict')
    if it['type'] == 'add':
        last[it['key']] = time.time()
    return store(it)
serve(through_n1(keep))";
    let slow_client = "request['begun'] = time.time()
        time.sleep(0.05 * os.path.exists('/tmp/slow'))
        body.update(ask(request))";
    let store = SmallSystem::new(server).replace("client.py", "import sys", "import os, sys, time").replace(
        "client.py",
        "body.update(ask(request))",
        slow_client,
    );
    let said = simulate((store, "--workload set --rate 80 --concurrency 6"), 1, 0);
    assert!(said.contains("its failures may be conflicts"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_consumer_has_to_get_items_again() {
    let broker = |is_deaf: &str| {
        let server = "queues = {}
def keep(it):
    queue = queues.setdefault(it['key'], [])
    if it['type'] == 'enqueue':
        queue.append(it['value'])
        return {}
    return {'value': queue.pop(0) if queue and not it.get('is_deaf') else None}
if NAME == 'n2' and is_restarted():
    open('/tmp/deaf', 'w').close()
serve(through_n1(keep))";
        let request = format!(
            "age = time.time() - os.path.getmtime('/tmp/deaf') if os.path.exists('/tmp/deaf') else -1
    request = {{**message['body'], 'is_deaf': 0 <= age < time.time() - begun and {is_deaf}}}"
        );
        SmallSystem::new(server)
            .replace("client.py", "import sys", "import os, sys, time\nbegun = time.time()")
            .replace("client.py", "sys.argv[1]", "'n1'")
            .replace("client.py", r#"request = message["body"]"#, &request)
            .replace("system.toml", r#""read", "write", "cas", "add""#, r#""enqueue", "dequeue""#)
            .faults(&["nemesis = 'kill', nodes = ['n2'], start = '3500ms', duration = '450ms'"])
    };
    let options = format!("{OPTIONS} --workload queue --consistency at-least-once");
    let said = broker("True").simulate(&options, 3);
    assert!(said.contains("the consumers of the workload did not work again"), "{said}");
    broker("age < 2").simulate(&options, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_item_that_comes_late_is_not_lost() {
    let broker = |delay_s: u32| {
        let server = format!(
            "import time
queues = {{}}
def keep(it):
    queue = queues.setdefault(it['key'], [])
    if it['type'] == 'enqueue':
        queue.append((time.time() + ({delay_s} if it['value'] == 2 else 0), it['value']))
        return {{}}
    due = [item for item in queue if item[0] <= time.time()][:1]
    queue[:] = [item for item in queue if item not in due]
    return {{'value': due[0][1] if due else None}}
serve(through_n1(keep))"
        );
        SmallSystem::new(&server).replace("system.toml", r#""read", "write", "cas", "add""#, r#""enqueue", "dequeue""#)
    };
    let options =
        "--workload queue --consistency at-least-once --nemesis none --time-limit 1s --recovery 10s --rate 50";
    let said = broker(35).simulate(options, 3);
    assert!(said.contains("only after the time for recovery; raise --recovery"), "{said}");
    broker(1000).simulate(options, 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_queue_that_mostly_answers_empty_or_refuses_acknowledgements_loses_nothing() {
    let server = "import random
queues = {}
def keep(it):
    queue = queues.setdefault(it['key'], [])
    if it['type'] in ['enqueue', 'submit']:
        queue.append(it['value'])
    elif it['type'] == 'dequeue':
        return {'value': queue.pop(0) if queue and random.random() < 0.02 else None}
    elif it['type'] == 'take':
        queue[:] = queue[1:] + queue[:1]
        return {'value': queue[-1] if queue else None}
    elif random.random() < 0.85:
        return error(14, 'busy')
    elif it['value'] in queue:
        queue.remove(it['value'])
    return {}
serve(keep)";
    let operations = r#""enqueue", "dequeue", "submit", "take", "ack""#;
    let broker = SmallSystem::new(server).replace("system.toml", r#""read", "write", "cas", "add""#, operations);
    let options = "--nemesis none --recovery 1s --rate 20";
    broker.simulate(&format!("{options} --time-limit 1s --workload queue --consistency at-least-once"), 0);
    broker.simulate(&format!("{options} --time-limit 10s --workload jobs"), 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn items_that_come_one_by_one_are_late_unless_they_do_so_without_faults_too() {
    let broker = |is_slow: &str| {
        let server = format!(
            "queues, due, begun = {{}}, [0], time.time()
def keep(it):
    queue = queues.setdefault(it['key'], [])
    if it['type'] == 'enqueue':
        queue.append(it['value'])
        return {{}}
    if not queue or time.time() < due[0] or sum(map(len, queues.values())) <= 10 and time.time() < begun + 4:
        return {{'value': None}}
    due[0] = time.time() + (0.4 if {is_slow} else 0)
    return {{'value': queue.pop(0)}}
if NAME == 'n2' and is_restarted():
    open('/tmp/again', 'w').close()
serve(through_n1(keep))"
        );
        SmallSystem::new(&server)
            .replace("client.py", "sys.argv[1]", "'n1'")
            .replace("system.toml", r#""read", "write", "cas", "add""#, r#""enqueue", "dequeue""#)
            .faults(&["nemesis = 'kill', nodes = ['n2'], start = '2500ms', duration = '100ms'"])
    };
    let options = "--schedule faults.toml --time-limit 3s --recovery 2s --nodes 2 --rate 20 --workload queue \
        --consistency at-least-once";
    let said = broker("os.path.exists('/tmp/again')").simulate(options, 3);
    assert!(said.contains("although items were waiting"), "{said}");
    let said = broker("time.time() > begun + 3").simulate(options, 0);
    assert!(said.contains("slow without faults, too"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_health_check_has_to_succeed_as_often_as_without_faults() {
    let service = |is_healthy: &str| {
        let check = format!("echo >>/tmp/checks; count=$(wc -l </tmp/checks); {is_healthy}");
        let start = "mkdir /tmp/{name} || : >/tmp/again; exec sleep 999";
        SmallSystem::new("")
            .file("system.toml", &format!("node = {{ command = ['sh', '-c', '{start}'], ready = ['sh', 'check.sh'] }}"))
            .file("check.sh", &check)
            .faults(&["nemesis = 'kill', nodes = ['n1'], start = '3s', duration = '100ms'"])
    };
    let test = "test --system system.toml --schedule faults.toml --time-limit 4s --nodes 1 --seed 1 --deterministic";
    let said = service("[ ! -e /tmp/again ] || [ $((count % 10)) = 0 ]").run(test, 3);
    assert!(said.contains("the health check of n1"), "{said}");
    service("[ $((count % 3)) != 0 ]").run(test, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn failures_in_a_row_at_a_low_rate_are_no_outage_if_they_are_usual() {
    let server = "import random
store = in_memory()
serve(lambda it: error(11, 'busy') if random.random() < 0.6 else store(it))";
    let store = SmallSystem::new(server).node("fail_over = '2s'");
    let said = store.simulate("--nemesis none --time-limit 60s --rate 2 --workload set --recovery 60s", 0);
    assert!(said.contains("too few requests to show an outage"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_final_reads_keep_to_the_rate() {
    let server = "store, times = in_memory(), []
def answer(it):
    times.append(time.time())
    if len(times) >= 12 and times[-1] - times[-12] < 0.02:
        os._exit(1)
    return store(it)
serve(answer)";
    let options = "--nemesis none --time-limit 20s --rate 10 --concurrency 30";
    SmallSystem::new(server).simulate(options, 0);
}
