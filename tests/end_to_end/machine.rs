//! Tests that failures of the machine, and files that are removed during a test, do not count as errors of the system
//! under test.

use super::{
    endings::{history_lines, signal, wait_for},
    latest, processes_of, results, stderr, stdout, whitewater,
};
use std::{
    fs, io,
    path::Path,
    process::{Command, Output, Stdio},
};
use whitewater_model::store::read_history;

/// Runs the program after these shell commands, which set limits.
fn limited(limits: &str, arguments: &str, out: &Path) -> Output {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("{limits}; exec \"$@\""), "sh", env!("CARGO_BIN_EXE_whitewater")]);
    shell.args(arguments.split_whitespace()).arg(out).env("NO_COLOR", "1").output().expect("the shell starts")
}

/// Returns shell commands that limit the size of files. For the program, this has the same effect as a full disk.
fn full_disk(kib: u32) -> String {
    // The trap makes the write fail with an error. Otherwise, a signal would end the program. The shell counts blocks
    // of 512 bytes.
    format!("trap '' XFSZ; ulimit -f {}", 2 * kib)
}

#[test]
fn a_full_disk_ends_the_test_with_the_reason_and_a_readable_history() {
    let out = crate::folder_in_memory();
    let test = "test --nemesis kill --time-limit 60s --rate 2000 --nodes 3 --seed 1 --out";
    let output = limited(&full_disk(400), test, out.path());
    assert_eq!(output.status.code(), Some(255), "{}", stderr(&output));
    let judged = results(&latest(out.path()));
    let reason = judged["reason"].as_str().unwrap_or_default();
    assert!(reason.contains("history.jsonl: File too large"), "{reason}");
    assert_eq!(judged["verdict"], "unknown", "what is recorded was judged");
    assert_eq!(judged["checkers"]["linearizability"]["verdict"], "valid");
    assert_eq!(judged["checkers"]["record"]["verdict"], "valid", "no line is torn");
    assert_eq!(processes_of(out.path()), Vec::<String>::new());
    let recorded = read_history(&latest(out.path()).join("history.jsonl"), u64::MAX);
    assert!(recorded.operations.len() > 500, "{} operations are readable", recorded.operations.len());
    let report = whitewater().arg("report").arg(latest(out.path())).output().unwrap();
    assert_eq!(report.status.code(), Some(0), "{}", stderr(&report));

    // If a new report cannot be written, the old one stays unchanged.
    let page = || fs::read(latest(out.path()).join("report.html")).unwrap();
    let whole = page();
    let output = limited(&full_disk(20), "report", &latest(out.path()));
    assert_eq!(output.status.code(), Some(255), "{}", stderr(&output));
    assert!(stderr(&output).contains("report.html: File too large"), "{}", stderr(&output));
    assert!(page() == whole, "half of a page");
}

#[test]
fn too_few_open_files_are_no_failure_of_the_system() {
    let out = crate::folder_in_memory();
    let test = "test --nemesis none --time-limit 2s --nodes 1 --concurrency 300 --out";
    let output = limited("ulimit -n 100", test, out.path());
    assert_eq!(output.status.code(), Some(255), "{}\n{}", stdout(&output), stderr(&output));
    let said = "NOT JUDGED Whitewater or the machine failed - this machine refused the harness a connection: Too many open files (os error 24); allow more";
    // The output is wrapped, so compare it without line breaks.
    let words = stdout(&output).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains(said), "{}", stdout(&output));
    // The program raises the soft limit itself.
    let output = limited("ulimit -S -n 100", test, out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn the_doctor_names_what_is_missing_and_how_to_allow_it() {
    let mut shell = Command::new("sh");
    shell.args(["-c", "ulimit -n 100; exec \"$0\" doctor", env!("CARGO_BIN_EXE_whitewater")]);
    let output = shell.output().expect("the shell starts");
    assert_eq!(output.status.code(), Some(255), "{}", stdout(&output));
    let printed = stdout(&output);
    let missing: Vec<_> = printed.lines().filter(|line| !line.starts_with("ok ")).collect();
    assert!(matches!(missing[..], [line] if line.contains(" open files: ") && line.contains("nofile=")), "{printed}");
}

#[test]
fn a_program_that_is_replaced_while_it_runs_goes_on_as_it_was() {
    let out = crate::folder_in_memory();
    let program = out.path().join("whitewater");
    // A process that another test is starting would inherit a descriptor for writing, and exec would fail with ETXTBSY.
    assert!(Command::new("cp").arg(env!("CARGO_BIN_EXE_whitewater")).arg(&program).status().unwrap().success());
    let mut command = Command::new(&program);
    command.args(["test", "--nemesis", "kill", "--nemesis-interval", "1s", "--time-limit", "5m", "--rate", "150"]);
    let child = command.arg("--out").arg(out.path()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait_for("a history", || history_lines(out.path()) > 50);
    fs::remove_file(&program).unwrap();
    fs::copy("/bin/false", &program).unwrap();
    let restarts = || fs::read_to_string(out.path().join("latest/history.jsonl")).unwrap().matches("heal-kill").count();
    let before = restarts();
    wait_for("nodes that were killed since then", || restarts() > before + 1);
    // The next fault may have killed all nodes.
    wait_for("a node", || processes_of(out.path()).iter().any(|command| command.contains("whitewater node --name")));
    signal(&child, nix::sys::signal::SIGINT);
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130), "{}\n{}", stdout(&output), stderr(&output));
    assert_eq!(results(&latest(out.path()))["verdict"], "valid");
}

#[test]
fn a_run_whose_folder_is_deleted_says_so() {
    let out = crate::folder_in_memory();
    let mut command = whitewater();
    command.args(["test", "--nemesis", "kill", "--nemesis-interval", "1s", "--time-limit", "60s", "--out"]);
    let child = command.arg(out.path()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait_for("a history", || history_lines(out.path()) > 100);
    let run = latest(out.path());
    // A process may create a file while the folder is being removed, so the removal is repeated.
    wait_for("the end of the folder", || fs::remove_dir_all(&run).is_ok() || !run.exists());
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(255), "{}\n{}", stdout(&output), stderr(&output));
    assert!(stderr(&output).contains(": deleted or moved while the run lasted"), "{}", stderr(&output));
    assert_eq!((stdout(&output), processes_of(out.path())), (String::new(), vec![]));
}

#[test]
fn a_result_that_cannot_be_written_is_trouble_unless_nobody_wants_more_of_it() {
    let full = || fs::File::options().write(true).open("/dev/full").unwrap();
    for arguments in [&["list"][..], &["--help"]] {
        let output = whitewater().args(arguments).stdout(full()).output().unwrap();
        assert_eq!(output.status.code(), Some(255), "{arguments:?}");
        assert!(stderr(&output).contains("cannot be written to standard output: No space left"), "{}", stderr(&output));
        let (reader, writer) = io::pipe().unwrap();
        drop(reader);
        let output = whitewater().args(arguments).stdout(writer).output().unwrap();
        assert_eq!((output.status.code(), stderr(&output)), (Some(0), String::new()), "{arguments:?}");
    }
    // Progress messages may be lost without changing the result.
    let out = crate::folder_in_memory();
    let mut command = whitewater();
    command
        .args(["test", "--nemesis", "none", "--nodes", "1", "--rate", "100", "--time-limit", "2s", "--out"])
        .arg(out.path());
    let output = command.stderr(full()).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", stdout(&output));
}
