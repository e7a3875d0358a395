//! Runs programs in the simulator: compares them with the real kernel, and with themselves.

use std::{
    env,
    io::{self, Write},
    process::{Command, Output},
    sync::mpsc,
    thread,
};

const PYTHON: &str = "/usr/bin/python3";
const CALLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/calls.py");
/// The exit code of `calls.py` if the real kernel or its file system lacks a family of calls.
const LACKS_FAMILY: i32 = 77;
/// With this variable, a test fails if the machine does not allow it.
const MUST_SIMULATE: &str = "WHITEWATER_MUST_SIMULATE";

/// Runs Python, on the real kernel or with a seed.
fn run_python(seed: Option<u64>, arguments: &[&str]) -> io::Result<Output> {
    let mut command = Command::new("unshare");
    command.args(["--map-current-user", "--keep-caps"]);
    if let Some(seed) = seed {
        command.arg(env!("CARGO_BIN_EXE_simulator")).arg(seed.to_string());
    }
    command.args([PYTHON, "-uB"]).args(arguments).output()
}

/// Returns the standard output and error of Python.
fn python(seed: Option<u64>, arguments: &[&str]) -> [String; 2] {
    let output = run_python(seed, arguments).expect("unshare is installed");
    [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned())
}

/// Says that the current test does nothing on this machine. Unlike `eprintln!`, this is shown for a test that passes.
fn skip(reason: &str) {
    assert!(env::var_os(MUST_SIMULATE).is_none(), "{MUST_SIMULATE} is set, but {reason}");
    let test = thread::current().name().unwrap_or_default().to_owned();
    let line = format!("\nSKIPPED {test}: {reason}\n");
    io::stderr().write_all(line.as_bytes()).expect("the standard error is open");
}

/// Returns whether this machine has all that the tests need. The simulator has no part in that answer.
fn can_simulate() -> bool {
    let needs = "
import os, re, sys
release = [int(number) for number in re.findall('[0-9]+', os.uname().release)]
sys.exit(sys.version_info < (3, 10) or release < [5, 9])";
    let namespaces =
        ["--map-current-user", "--keep-caps", "--net", "--pid", "--fork", "--mount-proc", "--uts", "--ipc"];
    let tried = Command::new("unshare").args(namespaces).args([PYTHON, "-c", needs]).output();
    let is_possible =
        cfg!(any(target_arch = "x86_64", target_arch = "aarch64")) && tried.is_ok_and(|output| output.status.success());
    if !is_possible {
        skip("it needs x86-64 or aarch64, Linux 5.9, user namespaces, unshare, and Python 3.10 as /usr/bin/python3");
    }
    is_possible
}

/// Checks that a function of `calls.py` prints the same on the real kernel and in two equal simulations.
fn compare(family: &str) {
    if !can_simulate() {
        return;
    }
    let real = run_python(None, &[CALLS, family]).expect("unshare is installed");
    let errors = String::from_utf8_lossy(&real.stderr);
    if real.status.code() == Some(LACKS_FAMILY) {
        return skip(errors.trim_end());
    }
    assert!(real.status.success() && errors.is_empty() && !real.stdout.is_empty(), "{errors}");
    let simulated = python(Some(1), &[CALLS, family]);
    assert!(simulated[1].starts_with("Exited(0)"), "{simulated:?}");
    assert_eq!(simulated[0], String::from_utf8_lossy(&real.stdout));
    assert_eq!(simulated, python(Some(1), &[CALLS, family]));
}

/// Defines a test for each function of `calls.py`.
macro_rules! families {
    ($($family:ident)*) => {$(
        #[test]
        fn $family() {
            super::compare(stringify!($family));
        }
    )*};
}

mod calls_have_the_results_of_the_real_kernel {
    families!(listeners streams resets datagrams readiness futexes timers signals processes locks deadlocks);
    families!(copies files listings pipes requests attributes io_signals);
}

#[test]
fn root_with_a_single_id_can_become_other_users() {
    if !can_simulate() {
        return;
    }
    let probe = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/users.py");
    let words = ["--map-root-user", env!("CARGO_BIN_EXE_simulator"), "1", PYTHON, probe];
    let [first, again] = [(); 2].map(|()| Command::new("unshare").args(words).output().expect("unshare is installed"));
    assert!(first.stdout == b"passed\n" && first == again, "{first:?} {again:?}");
}

#[test]
fn a_process_with_several_threads_cannot_simulate() {
    let (end, ended) = mpsc::channel::<()>();
    let other = thread::spawn(move || ended.recv());
    let error = simulator::Simulation::default().run().expect_err("a fork would not be safe");
    assert!(
        error.to_string().contains(if cfg!(any(target_arch = "x86_64", target_arch = "aarch64")) {
            "single thread"
        } else {
            "x86-64"
        }),
        "{error}"
    );
    drop(end);
    assert!(other.join().is_ok());
}

#[test]
fn the_seed_decides_threads_and_random_bytes_and_idle_time_is_skipped() {
    if !can_simulate() {
        return;
    }
    let program = "
import os, threading, time
threads = [threading.Thread(target=lambda name=name: [os.write(1, name) for _ in range(300)]) for name in [b'a', b'b']]
[it.start() for it in threads], [it.join() for it in threads], time.sleep(86400)
print('', os.urandom(8).hex(), open('/dev/urandom', 'rb').read(8).hex(), hash('a'), time.time())";
    let [first, again, other] = [1, 1, 2].map(|seed| python(Some(seed), &["-c", program]));
    assert!(first == again && first[1].contains(" calls in 86400."), "{first:?} {again:?}");
    assert_eq!(first[0].split(' ').zip(other[0].split(' ')).filter(|(one, two)| one != two).count(), 5);
}

#[test]
fn loops_that_spin_or_poll_end_and_repeat() {
    if !can_simulate() {
        return;
    }
    for step in
        ["pass", "time.time()", "time.sleep(0)", "os.sched_yield()", "select.select([], [], [], 0)", "os.stat('/')"]
    {
        let program = format!(
            "import os, select, threading, time\ndone = []\nthreading.Timer(1, done.append, [1]).start()\nwhile not done: {step}"
        );
        let [[_, first], [_, again]] = [1, 1].map(|seed| python(Some(seed), &["-c", &program]));
        let calls: Option<u64> = first.split(' ').nth(2).and_then(|calls| calls.parse().ok());
        assert!(
            first == again && first.starts_with("Exited(0)") && !first.contains("not exact"),
            "{step}: {first} {again}"
        );
        assert!(calls.is_some_and(|calls| calls < 50_000), "{step}: {first}");
    }
}

#[test]
fn a_loop_that_only_maps_memory_makes_way_for_other_threads() {
    if !can_simulate() {
        return;
    }
    let program = "
import threading
done = []
threading.Timer(0.05, done.append, [1]).start()
while not done: bytes(40 << 20)";
    let [[_, first], [_, again]] = [1, 1].map(|seed| python(Some(seed), &["-c", program]));
    assert!(first == again && first.starts_with("Exited(0)") && !first.contains("not exact"), "{first} {again}");
}

#[test]
fn a_call_that_cannot_be_served_ends_the_simulation_with_its_name() {
    if !can_simulate() {
        return;
    }
    let [output, end] = python(Some(1), &["-c", "import ctypes; ctypes.CDLL(None).mq_unlink(b'/a'); print('on')"]);
    assert!(output.is_empty() && end.contains("`python3` made the call mq_unlink, which"), "{output} {end}");
}
