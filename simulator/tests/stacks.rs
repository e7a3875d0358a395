//! Compares the stacks in the reports of a watch. Each test starts itself again in a simulation, where it is the watcher.

use simulator::{
    Change, Moment, Report, Subject,
    guest::{Watch, is_inside},
};
use std::{
    collections::BTreeSet,
    env,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::Duration,
};

const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stacks.c");
const DIRECTORY: &str = env!("CARGO_TARGET_TMPDIR");
const WATCHED: &str = "/dev/shm";

fn path_of(name: &str) -> PathBuf {
    Path::new(DIRECTORY).join(format!("stacks-{name}"))
}

/// Compiles `stacks.c` to each name with its options, and runs the current test in a simulation.
fn repeat_inside(builds: &[(&str, &[&str])]) {
    for (name, options) in builds {
        let status = Command::new("cc").arg(SOURCE).args(*options).arg("-o").arg(path_of(name)).status();
        assert!(status.expect("a C compiler is installed").success());
    }
    let mut command = Command::new("unshare");
    // The simulation sees this directory even if it is in `/tmp`.
    command.current_dir(Path::new(DIRECTORY).parent().unwrap());
    command.args(["--map-current-user", "--keep-caps", env!("CARGO_BIN_EXE_simulator"), "1"]);
    command.arg(env::current_exe().unwrap()).args(["--ignored", "--exact", thread::current().name().unwrap()]);
    let output = command.output().expect("unshare is installed");
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}

/// Runs a program, and returns the reports of its changes.
fn watch(name: &str, arguments: &[PathBuf], asks_for_stacks: bool) -> Vec<Report> {
    let watch = Watch::begin(Path::new(WATCHED)).unwrap();
    if asks_for_stacks {
        watch.ask_for_stacks().unwrap();
    }
    let mut reports = Vec::new();
    thread::scope(|scope| {
        scope.spawn(|| {
            watch.read_reports(&mut |report| {
                if matches!(report.moment, Moment::Before | Moment::After) {
                    watch.answer(report.ticket, Ok(()));
                    reports.push(report);
                }
            })
        });
        let status = Command::new(path_of(name)).args(arguments).current_dir(WATCHED).status();
        // This virtual time is longer than any sync.
        thread::sleep(Duration::from_secs(1));
        watch.end().unwrap();
        assert!(status.unwrap().success());
    });
    reports
}

fn stacks_of_renames(reports: &[Report]) -> Vec<u64> {
    let is_rename = |report: &&Report| matches!(report.subject, Subject::Change(Change::Rename { .. }));
    reports
        .iter()
        .filter(is_rename)
        .filter(|report| report.moment == Moment::After)
        .map(|report| report.stack)
        .collect()
}

#[test]
#[ignore = "needs a sandbox"]
fn each_caller_has_its_own_stack_in_each_process() {
    let builds: [(&str, &[&str]); 3] =
        [("plain", &["-O0"]), ("stripped", &["-O2", "-s"]), ("static", &["-O2", "-static"])];
    if !is_inside() {
        return repeat_inside(&builds);
    }
    for (name, _) in builds {
        let reports = watch(name, &[], true);
        let renames = stacks_of_renames(&reports);
        assert_ne!(renames[0], renames[1], "{name}");
        assert_eq!(renames[..2], renames[2..], "{name}");
        assert_eq!(stacks_of_renames(&watch(name, &[], true)), renames, "{name}");

        // Two callers each create, write, sync and rename.
        let stacks = BTreeSet::from_iter(reports.iter().map(|report| report.stack));
        assert!(stacks.len() == 8 && !stacks.contains(&0), "{name}: {reports:#?}");
        assert_eq!(stacks_of_renames(&watch(name, &[], false)), [0; 4], "{name}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_sync_keeps_its_stack_after_the_end_of_its_process() {
    if !is_inside() {
        return repeat_inside(&[("later", &["-O2"])]);
    }
    let reports = watch("later", &["later".into()], true);
    let [Report { subject: Subject::Change(Change::Sync { .. }), stack: 1.., .. }] = reports[..] else {
        panic!("{reports:#?}");
    };
}

#[test]
#[ignore = "needs a sandbox"]
fn a_library_is_known_by_its_content_and_not_by_its_name_or_address() {
    if !is_inside() {
        return repeat_inside(&[
            ("loader", &["-DLOADS", "-ldl"]),
            ("one.so", &["-shared", "-fPIC", "-s"]),
            ("same.so", &["-shared", "-fPIC", "-s"]),
            ("other.so", &["-shared", "-fPIC", "-g"]),
        ]);
    }
    let renames = stacks_of_renames(&watch("loader", &["one.so", "other.so", "same.so"].map(path_of), true));
    assert_ne!(renames[0], renames[1]);
    assert_eq!(renames[0], renames[2]);
}
