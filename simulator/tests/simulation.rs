//! Runs programs in the simulator: compares them with the real kernel, and with themselves.

use std::process::Command;

const PYTHON: &str = "/usr/bin/python3";
const CALLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/calls.py");

/// Returns the standard output and error of Python, on the real kernel or with a seed.
fn python(seed: Option<u64>, arguments: &[&str]) -> [String; 2] {
    let mut command = Command::new("unshare");
    command.args(["--map-current-user", "--keep-caps"]);
    if let Some(seed) = seed {
        command.arg(env!("CARGO_BIN_EXE_simulator")).arg(seed.to_string());
    }
    let output = command.args([PYTHON, "-uB"]).args(arguments).output().expect("unshare is installed");
    [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned())
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn simulated_calls_have_the_results_of_the_real_kernel() {
    for family in
        "listeners streams resets datagrams readiness futexes timers signals processes locks deadlocks copies files"
            .split(' ')
    {
        let [real, errors] = python(None, &[CALLS, family]);
        assert!(errors.is_empty() && !real.is_empty(), "{family}: {errors}");
        let simulated = python(Some(1), &[CALLS, family]);
        assert!(simulated[1].starts_with("Exited(0)"), "{family}: {simulated:?}");
        assert_eq!(simulated[0], real, "{family}");
        assert_eq!(simulated, python(Some(1), &[CALLS, family]), "{family}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_seed_decides_threads_and_random_bytes_and_idle_time_is_skipped() {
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
#[ignore = "needs a sandbox and Python"]
fn loops_that_spin_or_poll_end_and_repeat() {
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
#[ignore = "needs a sandbox and Python"]
fn a_call_that_cannot_be_served_ends_the_simulation_with_its_name() {
    let [output, end] = python(Some(1), &["-c", "import ctypes; ctypes.CDLL(None).chroot(b'/'); print('on')"]);
    assert!(output.is_empty() && end.contains("`python3` made the call chroot, which"), "{output} {end}");
}
