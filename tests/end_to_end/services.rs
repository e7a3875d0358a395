//! Several services: their start order, jobs, nodes without a health check, and the workload `health`.

use super::small_system::SmallSystem;
use std::{collections::BTreeSet, fs};

pub(super) const IDLE: &str = "exec sleep 9999";
const LISTEN: &str = "exec python3 -S server.py";
pub(super) const SCHEDULE: &str = "--schedule faults.toml --time-limit 4s";

/// Each role is its name, its script, and more keys. A script starts in the data folder, which has `again` after a restart.
pub(super) fn stack(roles: &[(&str, &str, &str)]) -> SmallSystem {
    let mut text = "test.nodes = 1\nlogs.violations = ['WRONG']\n".to_owned();
    for (position, (name, script, keys)) in roles.iter().enumerate() {
        let table = if position == 0 { format!("[node]\nrole = '{name}'") } else { format!("[roles.'{name}']") };
        let ready = if keys.contains("ready =") { "" } else { "ready = 'running'" };
        let prelude = "echo up; cp server.py {data}; cd {data}; [ -e once ] && : > again; : > once";
        text += &format!("{table}\ncommand = ['bash', '-c', '{prelude}; {script}']\n{ready}\n{keys}\n");
    }
    let server = "import _socket\ns = _socket.socket()\ns.bind(('', 7000))\ns.listen()\nwhile True: s._accept()";
    SmallSystem::new("").file("server.py", server).file("system.toml", &text)
}

pub(super) fn with_fault(system: SmallSystem, fields: &str) -> SmallSystem {
    system.faults(&[&format!("{fields}, nodes = ['n1'], start = '1s', duration = '2s'")])
}

#[track_caller]
pub(super) fn assert_says(system: &SmallSystem, options: &str, code: i32, parts: &[&str]) {
    let said = system.run(&format!("test --system system.toml --deterministic --seed 1 {options}"), code);
    for part in parts {
        assert!(said.contains(part), "`{part}` is missing in: {said}");
    }
}

/// Returns the nemeses of the last test, each with a node that it has hit alone.
fn hits(system: &SmallSystem) -> BTreeSet<String> {
    let results = system.results();
    let faults = results["faults"].as_array().expect("faults").iter().filter(|fault| fault["nodes"][1].is_null());
    faults.filter_map(|fault| Some(format!("{} {}", fault["nemesis"].as_str()?, fault["nodes"][0].as_str()?))).collect()
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn each_role_starts_when_its_conditions_hold_and_a_job_runs_once() {
    let connect = ": > /dev/tcp/{hosts:my.db}/7000";
    let web = format!("[ -e again ] || {connect} || exit 1; {IDLE}");
    let system = stack(&[
        ("web", &web, "depends_on = { migrate = 'completed', bucket = 'started' }\nstart_limit = '6s'"),
        ("my.db", &format!("sleep 4; {LISTEN}"), "ready = 'tcp:7000'"),
        ("migrate", &format!("{connect} && sleep 4 && echo done"), "job = true\ndepends_on.'my.db' = 'ready'"),
        ("bucket", "sleep 1; [ ! -e again ]", "supervised = 'on-failure'"),
    ]);
    assert_says(&system, "--nemesis kill", 0, &["not to fail: web"]);
    assert_eq!(hits(&system), ["kill n1", "kill n3"].map(str::to_owned).into());
    assert_eq!(fs::read_to_string(system.folder().join("runs/latest/nodes/n4/stdout")).expect("output"), "up\ndone\n");

    let early = system.replace("system.toml", "= 'ready'", "= 'started'");
    assert_says(&early, "", 254, &["the job `migrate` has failed", "Connection refused"]);
    let repeated = early.replace("system.toml", "job = true", "job = true\nsupervised = 'on-failure'");
    assert_says(&repeated, "", 254, &["did not end within 6s"]);
    assert_says(&repeated.replace("system.toml", "'6s'", "'12s'"), "--nemesis none --time-limit 1s", 0, &[]);
}

#[test]
fn mistakes_in_the_order_of_the_start_are_named() {
    for (first, second, options, expected) in [
        ("depends_on.db = 'ready'", "depends_on.web = 'started'", "", "web waits for db waits for web"),
        ("depends_on.dbs = 'ready'", "", "", "did you mean `db`?"),
        ("depends_on.db = 'completed'", "", "", "only a job completes"),
        ("job = true", "", "", "the first role has to keep running"),
        ("", "job = true\nclients = true", "", "cannot have `clients`"),
        ("", "job = true", "--role db", "is a job"),
        ("supervised = 'often'", "", "", "on-failure"),
    ] {
        assert_says(&stack(&[("web", IDLE, first), ("db", IDLE, second)]), options, 254, &[expected]);
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_without_a_health_check_has_to_open_its_port_again() {
    let restarted = |again: &str| {
        let script = format!("sleep 2; [ -e again ] && {again}; {LISTEN}");
        with_fault(stack(&[("web", &script, "")]), "nemesis = 'kill'")
    };
    assert_says(&restarted(IDLE), SCHEDULE, 3, &["n1 (web) stayed unhealthy", "port 7000"]);
    assert_says(&restarted("exit 0"), SCHEDULE, 1, &["ended by itself"]);
    assert_says(&restarted("sleep 12"), SCHEDULE, 0, &[]);
    assert_says(&restarted("sed -i s/7000/7001/ server.py"), SCHEDULE, 0, &[]);
    assert_says(&restarted(IDLE).replace("server.py", "''", "'127.0.0.1'"), SCHEDULE, 0, &[]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_node_without_a_port_may_exit_with_0_but_may_not_keep_failing() {
    let worker = |script: &str, keys: &str| {
        with_fault(stack(&[("worker", script, keys), ("other", IDLE, "")]), "nemesis = 'kill'")
    };
    let quits = format!("[ -e again ] && exit 0; {IDLE}");
    assert_says(&worker(&quits, "supervised = 'on-failure'"), SCHEDULE, 3, &["exited with 0 after a fault"]);
    assert_says(&worker("sleep 2", "supervised = true"), "--nemesis kill", 0, &[]);
    let fails = format!("[ -e again ] && sleep 2 && echo locked && exit 1; {IDLE}");
    let system = worker(&fails, "supervised = 'on-failure'");
    assert_says(&system, "--schedule faults.toml --time-limit 40s", 3, &["locked"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_stop_can_spare_the_children_until_the_main_process_has_ended() {
    let script =
        "trap \"stop=1\" TERM; until [ $stop ]; do sleep 1.3 || echo WRONG; done; (sleep 0.5; echo WRONG) & exit 143";
    let stopped = |keys: &str, more: &str| {
        with_fault(stack(&[("worker", script, keys)]), &format!("nemesis = 'stop', grace = '5s' {more}"))
    };
    assert_says(&stopped("", ""), SCHEDULE, 1, &["WRONG"]);
    assert_says(&stopped("", ", process = 'main'"), SCHEDULE, 0, &["1 of 1 nodes ended in time"]);
    let keys = "stop_process = 'main'\nstop_signal = 28\nstop_grace = '1s'";
    assert_says(&stopped(keys, ""), SCHEDULE, 0, &["killed before it had shut down"]);

    for (keys, code) in [("", 1), ("stop_process = 'main'", 0)] {
        let system = stack(&[("web", IDLE, ""), ("once", "(sleep 2; echo WRONG) & exit 0", keys)]);
        assert_says(&system, "--nemesis none --time-limit 1s", code, &[]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_service_that_stays_unhealthy_is_accused_and_a_slow_one_is_not() {
    // A restart repairs what a pause has broken, so the next fault has to wait.
    let paused = |repair: &str, check: &str| {
        let script = format!("rm -f sick; trap \": > sick; {repair}\" CONT; while :; do sleep 99 & wait; done");
        let ready = format!("ready = ['sh', '-c', 'if [ -e {{data}}/sick ]; then {check}; fi']\nstop_process = 'main'");
        stack(&[("db", IDLE, ""), ("web", &script, &ready)])
    };
    let fails = "echo no connection; exit 1";
    assert_says(&paused(":", fails), "", 3, &["n2 (web) stayed unhealthy", "no connection"]);
    assert_says(&paused(":", "exec sleep 999"), "--nemesis pause", 3, &["did not end within"]);
    assert_says(&paused(":", "exec sleep 22"), "--nemesis pause", 0, &[]);
    let slow = paused("sleep 25; rm sick", fails);
    assert_says(&slow, "", 0, &["only the health of the services was checked", "not to fail: db"]);
    assert_eq!(hits(&slow).len(), 2 * 5);
    assert_says(&slow, "--time-limit 9s", 0, &["not every nemesis hit these roles: db, web"]);

    let said =
        paused(":", fails).run("search --system system.toml --deterministic --nemesis pause --trials 8 --seed 1", 3);
    assert!(said.contains("stayed unhealthy"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn doctor_restarts_each_role_of_a_system_without_a_workload() {
    let system = stack(&[("web", IDLE, "ready = ['test', '-e', '{data}/once']"), ("migrate", "true", "job = true")]);
    let said = system.run("doctor --system system.toml", 0);
    assert!(
        said.contains("role web: n1 (web) was ready") && said.contains("role migrate: it has exited with 0"),
        "{said}"
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn doctor_names_a_service_that_its_supervisor_keeps_restarting() {
    let system = stack(&[("web", "echo no database; exit 1", "supervised = true\nstart_limit = '5s'")]);
    let said = system.run("doctor --system system.toml", 254);
    assert!(said.contains("no database") && !said.contains("the nodes were ready"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_service_that_fails_some_seconds_after_its_restart_is_noticed() {
    let ready = "ready = ['test', '!', '-e', '{data}/sick']";
    let late = stack(&[("web", &format!("[ -e again ] && sleep 8 && : > sick; {IDLE}"), ready)]);
    assert_says(&with_fault(late, "nemesis = 'kill'"), SCHEDULE, 3, &["stayed unhealthy"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_loop_of_exits_with_0_fails_only_if_it_lasts_and_needs_a_fault() {
    let killed = |script: &str| with_fault(stack(&[("web", script, "supervised = true")]), "nemesis = 'kill'");
    assert_says(
        &killed(&format!("[ -e again ] || {IDLE}; echo locked")),
        SCHEDULE,
        3,
        &["keeps exiting with 0", "locked"],
    );
    assert_says(&killed("[ -e again ] || sleep 20"), SCHEDULE, 0, &["web still exited and was restarted"]);
    let lock_expires =
        format!("[ -e again ] && (( EPOCHSECONDS < $(<lock) + 25 )) && exit; echo $EPOCHSECONDS >lock; {IDLE}");
    assert_says(&killed(&lock_expires), SCHEDULE, 0, &[]);
    let fails = killed(&format!("[ -e again ] || {IDLE}; sleep 8; exit 1"));
    assert_says(&fails, "--schedule faults.toml --time-limit 50s", 3, &["it keeps failing", "--recovery"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_node_that_is_never_ready_again_gets_its_time_only_once() {
    let keys = "ready = ['grep', '-q', 'first', '{data}/state']\nstart_limit = '40s'";
    let system = with_fault(
        stack(&[("web", &format!("[ -e again ] || echo first >state; sleep 0.5; : >state; {IDLE}"), keys)]),
        "nemesis = 'kill'",
    );
    let said = system.run(&format!("test --system system.toml --deterministic --seed 1 {SCHEDULE}"), 3);
    let (before, _) = said.split_once(" verdict ").expect("a verdict");
    let seconds: f64 = before.split_whitespace().nth_back(1).and_then(|time| time.parse().ok()).expect("a time");
    assert!((43.0..50.0).contains(&seconds), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_health_check_keeps_to_its_interval() {
    // After a success, another check within 19 s locks the service for good.
    let check = "cd $1; kill -0 $(cat serving) || exit 1; now=$(date +%s)
                 [ $now -lt $(($(cat last || echo 0) + 19)) ] && : > locked
                 [ ! -e locked ] && echo $now > last";
    let limited = |interval: &str, script: &str| {
        let keys = format!("ready = ['sh', 'check.sh', '{{data}}']\nhealth_schedule.interval = '{interval}'");
        let script = format!("rm -f last; {script}; echo $$ > serving; {IDLE}");
        with_fault(stack(&[("api", &script, &keys)]).file("check.sh", check), "nemesis = 'kill'")
    };
    assert_says(&limited("20s", "sleep 3"), "--nemesis kill,pause", 0, &[]);
    assert_says(&limited("1s", "sleep 3"), "--nemesis kill,pause", 3, &["stayed unhealthy"]);
    assert_says(&limited("20s", "[ -e again ] && : > locked"), SCHEDULE, 3, &["stayed unhealthy for 3m20s"]);
    assert_says(&limited("1h", "sleep 3"), SCHEDULE, 0, &["ran only at its starts"]);
    // The checks come after 6.4 s and 12.8 s.
    assert_says(&limited("20s", "sleep 7").node("start_limit = '8s'"), SCHEDULE, 0, &[]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_real_run_leaves_no_file_in_the_temporary_folders() {
    let name = format!("whitewater-test-mark-{}", std::process::id());
    let script = format!("mkdir /tmp/{name} /var/tmp/{name} && echo made && {IDLE}");
    stack(&[("api", &script, "ready = 'log:made'")]).test("--nemesis none --time-limit 1s --recovery 1s", 0);
    for folder in ["/tmp", "/var/tmp"] {
        assert!(fs::remove_dir(format!("{folder}/{name}")).is_err(), "{folder} has kept it");
    }
}
