//! What a program has reported counts, however it writes. Neither a mistake in the set-up nor a limit of Whitewater is a
//! violation.

use super::{commands::machine, latest, notices::skipped, small_system::SmallSystem, stderr, stdout};
use std::{fs, process::Command};

const WORLDS: [&str; 2] = ["", "--deterministic"];
const SHORT: &str = "--nemesis none --time-limit 1s --rate 10";
const FAILURE: &str = r#"{"antithesis_assert": {"message": "m", "condition": false}}"#;
const DRIVER: (&str, &str) = ("parallel_driver_a", "");

/// Returns a system whose node is this script. `more` are further lines of its file.
fn with_server(script: &str, more: &str) -> SmallSystem {
    let file =
        format!("node.command = ['c/helper_server']\nnode.ready = 'log:is up'\ncluster.setup_complete = false\n{more}");
    machine(&file, &[("helper_server", script), DRIVER])
}

/// Returns a system whose node is Python, with `path` for the file of an SDK and `failure` for a line.
fn with_python(code: &str) -> SmallSystem {
    let start = format!("import os, time\npath = os.environ['ANTITHESIS_SDK_LOCAL_OUTPUT']\nfailure = '{FAILURE}'");
    let program = format!("{start}\n{code}\nprint('is up', flush=True)\ntime.sleep(999)");
    with_server("exec python3 -S node.py", "").file("node.py", &program)
}

#[track_caller]
fn assert_in_both_worlds(system: &SmallSystem, options: &str, code: i32, parts: &[&str]) {
    for world in WORLDS {
        let said = system.test(&format!("{options} {world}"), code);
        assert!(parts.iter().all(|part| said.contains(part)), "{world}: {said}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_that_reopens_its_output_erases_no_line() {
    let reopen = "echo 1 >/dev/stderr; echo 222222222222 1<>/proc/self/fd/2; echo 3 | tee /dev/stderr >/dev/stdout";
    let server = format!("echo FATAL error >&2; {reopen}; echo is up; exec sleep 999");
    assert_in_both_worlds(&with_server(&server, "logs.violations = ['FATAL']"), SHORT, 1, &["FATAL error"]);
    let driver = format!("echo the first line; {reopen}; exit 1");
    assert_in_both_worlds(&machine("", &[("singleton_driver_a", &driver)]), SHORT, 1, &["the first line"]);
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_program_of_another_user_is_heard() {
    if !Command::new("setpriv").args(["--reuid", "65534", "true"]).output().is_ok_and(|it| it.status.success()) {
        return skipped("only root can become another user");
    }
    for file in ["$ANTITHESIS_OUTPUT_DIR/sdk.jsonl", "$ANTITHESIS_SDK_LOCAL_OUTPUT"] {
        let script = format!("echo $0 >>{file}; echo FATAL error >/dev/stderr; echo is up; exec sleep 999");
        let server = format!("exec setpriv --reuid 65534 --regid 65534 --clear-groups sh -c '{script}' '{FAILURE}'");
        let system = with_server(&server, "logs.violations = ['FATAL']");
        assert_in_both_worlds(&system, SHORT, 1, &["found `m` false", "FATAL error"]);
    }
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn an_assertion_does_not_stay_in_a_buffer_of_the_c_library() {
    let code = "import ctypes\nc = ctypes.CDLL(None)\nc.fopen.restype = ctypes.c_void_p\n\
        c.fprintf(ctypes.c_void_p(c.fopen(path.encode(), b'w')), b'%s\\n', failure.encode())";
    assert_in_both_worlds(&with_python(code), SHORT, 1, &["found `m` false"]);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_buffer_that_may_have_an_assertion_makes_the_verdict_unknown() {
    let events = "file = open(path, 'w')\nfor _ in range(2000): file.write('{\"event\": 1}\\n')";
    assert_in_both_worlds(&with_python(events), SHORT, 2, &["wrote them in blocks"]);
    assert_in_both_worlds(&with_python(&format!("{events}; file.flush()")), SHORT, 0, &[]);
    let killed = "file = open(path, 'w')\nfile.write(failure)";
    let killed = format!(
        "if os.fork() == 0:\n    exec({killed:?})\n    time.sleep(0.2)\n    os.kill(os.getpid(), 9)\nos.wait()"
    );
    assert_in_both_worlds(&with_python(&killed), SHORT, 2, &["no line has arrived"]);
    let like_go = "os.open(path, os.O_RDWR | os.O_CREAT)";
    assert_in_both_worlds(&with_python(like_go), SHORT, 0, &["wrote nothing"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_that_cannot_start_is_a_mistake_in_the_set_up() {
    let broken = "#!/usr/bin/env no-such-interpreter\n";
    let cause = ["cannot start", "no-such-interpreter is in no folder of PATH"];
    for name in ["first_b", "eventually_b"] {
        let system = machine("", &[DRIVER, (name, "")]).file(&format!("c/{name}"), broken);
        assert_in_both_worlds(&system, SHORT, 254, &cause);
    }
    for field in [
        "node.setup = ['c/helper_server', 'broken']",
        "node.processes.side = ['c/helper_server', 'broken']",
        "cluster.setup = ['c/helper_server', 'broken']",
        "cluster.check = ['c/helper_server', 'broken']",
    ] {
        let server = "test -z \"$1\" || exec no-such-program; echo is up; exec sleep 999";
        assert_in_both_worlds(&with_server(server, field), SHORT, 254, &["cannot start", "no-such-program"]);
    }
    assert_in_both_worlds(&with_server("", "").file("c/helper_server", broken), SHORT, 254, &cause);
    assert_in_both_worlds(&machine("", &[("singleton_driver_a", "exit 127")]), SHORT, 1, &["failed: exit status"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_node_may_create_the_program_that_asks_whether_it_is_ready() {
    let with_probe = |server| with_server(server, "").replace("system.toml", "'log:is up'", "['/tmp/probe']");
    let options = format!("{SHORT} --deterministic");
    with_probe("sleep 1; ln -s /bin/true /tmp/probe; exec sleep 999").test(&options, 0);
    assert!(with_probe("exec sleep 999").test(&options, 254).contains("/tmp/probe does not exist"));
}

/// Runs a test with a power failure, in which each process may have 256 open files. Returns the exit code and the output.
fn with_few_descriptors(code: &str, world: &str) -> (Option<i32>, String) {
    let system =
        machine("", &[("first_a", "exec python3 -S $WHITEWATER_SYSTEM/first.py"), ("serial_driver_a", "sleep 0.2")])
            .file("first.py", code)
            .faults(&[
                "nemesis = 'power', kind = 'whole', sync = 0, target = 'all', start = '300ms', duration = '100ms'",
            ]);
    let test = format!("test --system system.toml --schedule faults.toml {} {world}", super::ALL_FAULTS);
    let mut command = Command::new("sh");
    command.args(["-c", &format!("ulimit -n 256; exec \"$0\" {test}"), env!("CARGO_BIN_EXE_whitewater")]);
    let output = command.env("PATH", "/usr/bin:/bin").current_dir(system.folder()).output().expect("a shell");
    (output.status.code(), stderr(&output) + &stdout(&output))
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn files_that_a_program_has_closed_need_no_descriptors() {
    let code = "import mmap\nfor name in range(300):\n    with open(str(name), 'w+b', 0) as file:\n        \
        file.write(b'old')\n        with mmap.mmap(file.fileno(), 3) as map: map[:] = b'new'";
    for world in WORLDS {
        let (code, said) = with_few_descriptors(code, world);
        assert_eq!(code, Some(0), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_limit_of_the_simulator_is_no_violation() {
    let code = "import os, time\nos.fork()\nfiles = [open('/dev/null') for _ in range(200)]\ntime.sleep(1)";
    let (code, said) = with_few_descriptors(code, "--deterministic");
    assert!(code == Some(255) && said.contains("limit of this machine"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_failure_of_the_disk_below_is_no_violation() {
    let driver = "for i in $(seq 40); do echo x >$i; done; rm ../data.disk/*; echo x >>1";
    let system = machine("", &[("singleton_driver_a", driver)]);
    let said = system.test("--nemesis power --nemesis-interval 1m --time-limit 1s", 255);
    assert!(said.contains("Whitewater failed to serve the disk of n1"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn the_record_of_a_simulation_does_not_depend_on_a_secret() {
    let system = machine("", &[("singleton_driver_a", "echo \"$TOKEN\" | cksum >/dev/null")]);
    let record = |value: &str| {
        let mut command = system.command(&format!("test --system system.toml --deterministic --seed 1 {SHORT}"));
        let output = command.env("TOKEN", value).output().expect("the program starts");
        assert!(output.status.success(), "{}", stdout(&output));
        fs::read_to_string(latest(&system.folder().join("runs")).join("simulation.json")).expect("a record")
    };
    let first = record("1234");
    assert!(first.contains("TOKEN"));
    assert_eq!(first, record("another and much longer value"));
}

#[test]
fn the_variables_of_another_package_do_not_change_the_command_that_repeats_a_test() {
    let system = SmallSystem::new("");
    let mut command = system.command("test --nemesis none --nodes 1 --rate 20 --time-limit 300ms");
    command.env("CARGO", "cargo").env("CARGO_PKG_NAME", "other").output().expect("the program starts");
    assert!(system.results()["reproduce"].as_str().is_some_and(|command| command.starts_with("whitewater test")));
}
