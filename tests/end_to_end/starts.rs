//! An error at the start of a described system names what was tried, and the setting that helps.

use super::small_system::SmallSystem;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use std::{
    process::Stdio,
    thread::sleep,
    time::{Duration, Instant},
};

const OPTIONS: &str = "--nemesis none --time-limit 3s";

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_gets_three_times_its_fail_over_to_start() {
    SmallSystem::new("time.sleep(21)\nserve(in_memory())").node("fail_over = \"15s\"").simulate(OPTIONS, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_wrong_port_is_named() {
    let system = SmallSystem::new("serve(in_memory())").node("fail_over = \"1s\"");
    let said = system.replace("system.toml", "tcp:7000", "tcp:7001").simulate(OPTIONS, 255);
    assert!(said.contains("`ready` is tcp:7001") && said.contains("raise `fail_over`"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_leader_that_is_no_node_is_quoted() {
    let system =
        SmallSystem::new("serve(in_memory())").node("fail_over = \"2s\"\nleader = [\"echo\", \"{host}:7000\"]");
    let said = system.simulate(OPTIONS, 254);
    assert!(said.contains("the command `leader` printed `10.") && said.contains("one of n1"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_client_that_never_answers_is_started_only_until_the_limit() {
    let system = SmallSystem::new("serve(in_memory())").node("fail_over = \"1s\"");
    let system = system.replace("client.py", "import sys\n", "import sys\n\nopen('starts', 'a').write('x')\n");
    let system = system.replace("client.py", ", flush=True", ", file=sys.stderr");
    assert!(system.simulate(OPTIONS, 3).contains("the client program gave no answer to `init`"));
    assert_eq!(std::fs::read_to_string(system.folder().join("starts")).expect("a file"), "x");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_final_reads_start_a_new_program_and_so_miss_what_only_the_old_one_has() {
    let never_commits = "body.update(execute(uncommitted, request), node=message['dest'])";
    let system =
        SmallSystem::new("serve(in_memory())").replace("client.py", "body.update(ask(request))", never_commits);
    let store = "import sys\n\nsys.argv += ['', '']\nfrom store import execute\n\nuncommitted = {}\n";
    let system = system.replace("client.py", "import sys\n", store);
    system.simulate("--workload set --nemesis none --concurrency 1 --time-limit 1s", 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_daemon_is_not_accused_whether_it_detaches_before_or_after_it_is_ready() {
    for delay in ["0", "0.5"] {
        let server = format!("if os.fork():\n    time.sleep({delay})\n    os._exit(0)\nserve(in_memory())");
        let said = SmallSystem::new(&server).test(OPTIONS, 255);
        assert!(said.contains("in the foreground"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn ctrl_c_ends_each_wait() {
    let never = "open('waiting', 'w').close()\n    time.sleep(3600)";
    let kill_all = r#"nemesis = "kill", target = "all", start = "200ms", duration = "100ms""#;
    for server in [
        format!("if True:\n    {never}"),
        format!("def answer(request):\n    {never}\nserve(answer)"),
        format!("if is_restarted():\n    {never}\nserve(in_memory())"),
    ] {
        let system = SmallSystem::new(&server).node("fail_over = \"10m\"").faults(&[kill_all]);
        let mut command = system.command("test --system system.toml --nodes 1 --schedule faults.toml --time-limit 1s");
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the program starts");
        let start = Instant::now();
        while !system.folder().join("waiting").exists() {
            assert!(start.elapsed() < Duration::from_secs(60), "{server}");
            sleep(Duration::from_millis(20));
        }
        kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGINT).expect("a signal");
        assert_eq!(child.wait().expect("an end").code(), Some(130), "{server}");
        assert!(start.elapsed() < Duration::from_secs(120), "{server}");
    }
}
