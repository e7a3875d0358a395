//! Tests of `--network sandbox` from outside: the program continues in namespaces of its own, and its user notices only
//! the results.

use super::{
    endings::{history_lines, wait_for},
    latest, processes_of, results, run, stderr, stdout, whitewater,
};
use nix::{
    sys::signal::{Signal, kill},
    unistd::{Pid, getuid},
};
use std::{
    fs,
    os::unix::fs::MetadataExt,
    path::Path,
    process::{Child, Command, Stdio},
};

fn start(out: &Path) -> Child {
    let mut command = whitewater();
    command.args(["test", "--network", "sandbox", "--nemesis", "kill", "--time-limit", "60s", "--rate", "150"]);
    command.arg("--out").arg(out).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program starts")
}

#[test]
#[ignore = "needs a sandbox"]
fn a_test_in_the_sandbox_is_valid_and_its_files_belong_to_the_user() {
    let out = crate::folder();
    let output = run("test --network sandbox --nemesis partition,kill,pause --time-limit 7s --seed 5", out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let run = latest(out.path());
    assert_eq!(results(&run)["verdict"], "valid");
    for file in ["history.jsonl", "report.html", "nodes/n1/trace.jsonl"] {
        assert_eq!(fs::metadata(run.join(file)).expect(file).uid(), getuid().as_raw(), "{file}");
    }
    assert_eq!(processes_of(out.path()), Vec::<String>::new());
}

#[test]
#[ignore = "needs a sandbox"]
fn nothing_in_the_sandbox_outlives_its_program() {
    let out = crate::folder();
    let mut child = start(out.path());
    wait_for("a history", || history_lines(out.path()) > 100);
    kill(Pid::from_raw(child.id() as i32), Signal::SIGKILL).expect("the program is running");
    child.wait().unwrap();
    let folder = out.path().to_string_lossy().into_owned();
    // The harness in the sandbox is a process of its own, with the same arguments.
    wait_for("the end of all processes", || {
        let processes = fs::read_dir("/proc").expect("/proc is there").flatten();
        let mut commands = processes.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
        !commands.any(|command| String::from_utf8_lossy(&command).contains(&folder))
    });
}

#[test]
#[ignore = "needs a sandbox"]
fn an_interrupted_test_in_the_sandbox_ends_with_a_verdict() {
    let out = crate::folder();
    let child = start(out.path());
    wait_for("a history", || history_lines(out.path()) > 100);
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).expect("the program is running");
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130), "{}", stderr(&output));
    assert!(latest(out.path()).join("report.html").is_file());
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn the_doctor_finds_what_these_tests_need() {
    let output = whitewater().arg("doctor").output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", stdout(&output));
    assert_eq!(
        stdout(&output).contains("\nok       simulations, "),
        cfg!(any(target_arch = "x86_64", target_arch = "aarch64"))
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn the_doctor_names_the_call_that_a_seccomp_profile_refuses() {
    let folder = super::folder();
    let refusing = folder.path().join("refusing");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/end_to_end/refusing.c");
    for call in
        "personality sethostname pidfd_getfd process_vm_readv pivot_root umount2 seccomp memfd_create".split(' ')
    {
        let compiled =
            Command::new("cc").args([source, &format!("-DREFUSED=SYS_{call}"), "-o"]).arg(&refusing).status();
        assert!(compiled.expect("a compiler").success());
        let output = Command::new(&refusing).args([env!("CARGO_BIN_EXE_whitewater"), "doctor"]).output();
        let said = stdout(&output.expect("the program starts"));
        assert!(said.contains(&format!("`{call}`")) && said.contains("seccomp profile"), "{said}");
    }
}
