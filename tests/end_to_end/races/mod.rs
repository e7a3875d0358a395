//! Tests of the breakpoints in a simulation. A racy program has hundreds of chances in each run, so no seed has to be lucky.

use super::{commands::machine, latest, small_system::SmallSystem};
use std::{
    fs,
    io::{BufRead, BufReader},
    os::unix::fs::PermissionsExt,
    path::Path,
    process::{Child, Command, Stdio},
};

const BUILD: &str = "cc -O1 -g -pthread account.c -o account";
const PREEMPT: &str = "nemesis = 'preempt', target = 'all', start = 0, duration = '1s', places = 'blocks', every = 2, \
     longest = '8ms'";
const OPTIONS: &str = "--deterministic --schedule faults.toml --time-limit 1s --rate 10";
const LOST: &str = "a deposit is lost";

/// Returns a machine whose driver runs the program `account` with these arguments.
fn account(build: &str, arguments: &str) -> SmallSystem {
    let driver = format!(r#"exec "$WHITEWATER_SYSTEM/account" {arguments}"#);
    let system = machine("", &[("serial_driver_a", &driver)])
        .file("account.c", include_str!("account.c"))
        .file("account.go", include_str!("account.go"))
        .faults(&[PREEMPT]);
    assert!(Command::new("sh").args(["-c", build]).current_dir(system.folder()).status().unwrap().success());
    system
}

fn pauses(system: &SmallSystem) -> u64 {
    system.results()["faults"][0]["evidence"]["numbers"]["pauses"].as_u64().unwrap()
}

#[track_caller]
fn assert_has(said: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(said.contains(part), "no `{part}` in: {said}"));
}

#[test]
#[ignore = "needs a sandbox"]
fn only_pauses_show_a_race_between_threads_or_processes_of_a_stripped_program() {
    for workers in ["threads", "processes"] {
        let system = account("cc -O2 -s -pthread account.c -o account", &format!("broken {workers}"));
        system.test("--deterministic --nemesis none --time-limit 1s --rate 10", 0);
        assert_has(&system.test(OPTIONS, 1), &[LOST]);
        assert!(system.results()["faults"][0]["evidence"]["numbers"]["overlaps"].as_u64() > Some(0));
        assert_has(&system.run("replay latest", 1), &["exact: the same fingerprint"]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_library_that_is_loaded_later_gets_pauses() {
    let loader = r#"#include <dlfcn.h>
        #include <stdlib.h>
        int main(int count, char **words) {
            chdir(getenv("WHITEWATER_SYSTEM"));
            return ((int (*)(int, char **))dlsym(dlopen("./libaccount.so", RTLD_NOW), "run"))(count, words);
        }"#;
    let library = "cc -O1 -shared -fPIC -pthread -Dmain=run account.c -o libaccount.so";
    let build = format!("{library} && echo '{loader}' | cc -include unistd.h -x c - -o account -ldl");
    assert_has(&account(&build, "broken threads").test(OPTIONS, 1), &[LOST]);
}

#[test]
#[ignore = "needs a sandbox and Go"]
fn pauses_at_atomic_instructions_show_a_race_in_stripped_go() {
    let system = account("go build -ldflags=-s -o account account.go", "").replace("faults.toml", "blocks", "atomics");
    assert_has(&system.test(OPTIONS, 1), &[LOST]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_correct_program_keeps_its_signals_and_repeats_also_with_spin_locks() {
    for arguments in ["mutex masked", "mutex processes", "spin threads", "counting threads", "backoff threads"] {
        let system = account(BUILD, arguments);
        let said = system.test(OPTIONS, 0);
        assert!(pauses(&system) > 50 && !said.contains("not be exact"), "{said}");
        assert_has(&system.run("replay latest", 0), &["exact: the same fingerprint"]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_without_tables_of_its_functions_gets_a_remark_and_no_pause() {
    let system = account(&format!("{BUILD} && objcopy --rename-section .eh_frame=.other account"), "broken threads");
    assert_has(&system.test(OPTIONS, 4), &["account got no breakpoints: it has no section .eh_frame"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_without_unwind_tables_gets_pauses_by_its_symbols_or_a_remark() {
    let build = format!("{BUILD} -fno-asynchronous-unwind-tables");
    assert_has(&account(&build, "broken threads").test(OPTIONS, 1), &[LOST]);
    let stripped = account(&format!("{build} -s"), "broken threads");
    assert_has(&stripped.test(OPTIONS, 4), &["account got no breakpoints: most of its code"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_runtime_is_known_by_its_content_and_not_by_its_name() {
    let own = account(&format!("{BUILD} && install -D account bin/node && ln -sf bin/node account"), "broken threads");
    assert_has(&own.test(OPTIONS, 1), &[LOST]);
    let threads = "-S -c 'import threading, time; threading.Timer(0.1, time.time).start(); time.sleep(0.2)'";
    let python = account("cp /usr/bin/python3 account", threads);
    assert_has(&python.test(OPTIONS, 4), &["account got no breakpoints: it is an interpreter"]);
    let search = "search --system system.toml --deterministic --jobs 1 --seed 1 --trials 6";
    assert_has(&python.run(search, 0), &["account was not searched for races: it is an interpreter"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_deadlock_is_a_violation_but_a_long_sleep_is_none() {
    let after_a_success = |start: &str| {
        let first = format!("test -e begun || exec touch begun; {start}");
        account(BUILD, "crossed threads").replace("c/serial_driver_a", "exec", &first)
    };
    assert_has(&after_a_success("exec").test(OPTIONS, 1), &["failed: its threads are in a deadlock"]);
    let search = "search --system system.toml --deterministic --nemesis preempt --jobs 1 --fail-fast --seed 1";
    assert_has(&after_a_success("exec").run(search, 1), &["failed command (serial_driver_a: deadlock)"]);
    assert_has(&after_a_success("sleep 999;").test(OPTIONS, 4), &["was stopped: it did not end"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_driver_that_always_waits_for_ever_is_not_accused() {
    let idle = "#include <semaphore.h>\nint main() { sem_t never; sem_init(&never, 0, 0); return sem_wait(&never); }";
    let system = account(&format!("echo '{idle}' | cc -x c - -pthread -o account"), "");
    assert_has(&system.test(OPTIONS, 4), &["no command succeeded"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_driver_that_waits_for_its_signal_handler_is_not_accused() {
    let waiting = "#include <semaphore.h>\n#include <signal.h>\nsem_t sent; void wake(int number) { sem_post(&sent); }\n\
                   int main() { sem_init(&sent, 0, 0); signal(SIGUSR1, wake); while (sem_wait(&sent)); }";
    let system = account(&format!("echo '{waiting}' | cc -x c - -pthread -o account"), "");
    let system = system.replace("c/serial_driver_a", "exec", "test -e begun || exec touch begun; exec");
    assert_has(&system.test(OPTIONS, 4), &["was stopped: it did not end"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_hold_never_catches_the_start_of_a_command() {
    let hold = "nemesis = 'hold', kind = 'thread', skip = 0, nodes = ['n1'], start = '150ms', duration = '300ms'";
    // The hold begins while the first commands sleep, so the next calls are those that start another one.
    let system = machine("", &[("parallel_driver_a", "exec sleep 0.6")]).faults(&[hold]);
    assert_has(&system.test(OPTIONS, 0), &["held thread"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_command_is_held_on_a_machine_without_a_server() {
    let hold = "nemesis = 'hold', kind = 'call', call = 'rename', skip = 0, nodes = ['n1'], start = '200ms', duration = '500ms'";
    let system = machine("", &[("serial_driver_a", "echo a >new; mv new old")]).faults(&[hold]);
    assert_has(&system.test(OPTIONS, 0), &["before rename"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_search_finds_a_race_by_itself() {
    let system = account(BUILD, "broken threads");
    let search = "search --system system.toml --deterministic --jobs 1 --fail-fast";
    assert_has(&system.run(search, 1), &["under preempt"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn replays_leave_a_few_pauses_and_show_where_the_thread_stood() {
    let system = account(BUILD, "broken threads");
    // With some seeds, halving the places ends in a half that has shown the race only by chance, and more pauses stay.
    system.test(&format!("{OPTIONS} --seed 2"), 1);
    assert!(pauses(&system) > 50);
    let run = latest(&system.folder().join("runs"));
    let parts = ["account.c:", "in deposit", "in work", "meanwhile", "ran deposit"];
    assert_has(&system.run("explain latest --budget 1h", 0), &parts);
    assert!(!system.run("explain latest", 0).contains("replaying"));
    assert_has(&fs::read_to_string(run.join("report.html")).unwrap(), &["in deposit", "ran deposit"]);

    system.run("shrink latest --budget 1h --jobs 1 --out shrunk", 1);
    let shrunk = fs::read_dir(system.folder().join("shrunk")).unwrap().next().unwrap().unwrap().path().join("run");
    let left = super::results(&shrunk)["faults"][0]["evidence"]["numbers"]["pauses"].as_u64();
    assert!(matches!(left, Some(1..=3)), "{left:?}");
    assert_has(&system.run(&format!("explain {} --budget 0", shrunk.display()), 0), &parts);
}

#[test]
#[ignore = "needs a sandbox"]
fn no_pause_is_named_if_the_replays_have_not_reduced_them() {
    let system = account(BUILD, "broken threads");
    system.test(OPTIONS, 1);
    let run = latest(&system.folder().join("runs"));
    // The replay that is kept has all pauses, as if no other one had shown the violation.
    assert!(
        Command::new("sh")
            .args(["-c", "cp -r . ../copy && mkdir race && mv ../copy race/run"])
            .current_dir(&run)
            .status()
            .unwrap()
            .success()
    );
    let said = system.run(&format!("explain {}", run.display()), 0);
    assert!(said.contains("have not found the pauses that matter") && !said.contains("stood for"), "{said}");
}

/// A stopped replay waits for ever, so a test that fails has to end it.
struct Replay(Child);

impl Drop for Replay {
    fn drop(&mut self) {
        let _ended = self.0.kill().and(self.0.wait());
    }
}

#[test]
#[ignore = "needs a sandbox and gdb"]
fn gdb_stops_at_a_breakpoint_and_steps_on_without_a_change_to_the_run() {
    let system = account("cc -O0 -g -pthread account.c -o account", "mutex masked");
    system.test(OPTIONS, 0);
    let mut replay = Replay(system.command("replay latest --stop-at 20ms").stdout(Stdio::piped()).spawn().unwrap());
    let mut lines = BufReader::new(replay.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    let said = Vec::from_iter(lines.by_ref().take_while(|line| !line.starts_with("Ctrl-C")));
    let gdb = said.iter().find_map(|line| line.strip_suffix("# account")).unwrap_or_else(|| panic!("{said:?}"));
    let socket = gdb.split_once("target remote ").unwrap().1.split_once('\'').unwrap().0;
    let access = Path::new(socket).parent().unwrap().metadata().unwrap().permissions().mode() & 0o777;
    let debug = |script: &str| {
        fs::write(system.folder().join("script"), script).unwrap();
        let command = format!("{gdb} -nx -batch -iex 'set debuginfod enabled off' -x script 2>&1");
        let output = Command::new("sh").args(["-c", &command]).current_dir(system.folder()).output().unwrap();
        String::from_utf8_lossy(&output.stdout).into_owned()
    };

    let steps = "next\n".repeat(20);
    let stepped = debug(&format!(
        "handle SIGUSR1 nostop noprint\nbreak deposit\ncontinue\nbacktrace\nprint lock\ndelete\n{steps}echo stepped\\n"
    ));
    let written = debug("set variable account->balance = 0");
    let ended = debug("handle SIGUSR1 nostop noprint\ncontinue");
    assert_eq!(access, 0o700);
    assert_has(&stepped, &["Breakpoint 1, deposit ()", "in work (", "\"mutex\""]);
    assert_has(&stepped, &["usleep(500)", "stepped"]);
    assert_has(&written, &["Cannot access memory"]);
    assert_has(&ended, &["exited normally"]);
    assert_has(&Vec::from_iter(lines).join(" "), &["exact: the same fingerprint"]);
}

#[test]
#[ignore = "needs a sandbox and gdb"]
fn gdb_shows_the_variables_of_a_thread_stops_at_a_signal_and_tells_it_from_an_exit() {
    let source = "__thread int own = 41; void handle(int signal) { _exit(139); }
        int main() { own++; signal(SIGUSR1, handle); close(-1); sleep(1); raise(SIGCHLD); raise(SIGUSR1); }";
    let system = account(&format!("echo '{source}' | cc -g -include unistd.h -include signal.h -x c - -o account"), "");
    system.simulate("--nemesis none --time-limit 2s", 1);
    let mut replay = Replay(system.command("replay latest --stop-at 500ms").stdout(Stdio::piped()).spawn().unwrap());
    let mut lines = BufReader::new(replay.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    let gdb = lines.find_map(|line| line.strip_suffix("# account").map(str::to_owned)).unwrap();
    let script = "-ex 'print own' -ex 'print (int) errno' -ex continue -ex continue";
    let command = format!("{gdb} -nx -batch -iex 'set debuginfod enabled off' {script} 2>&1");
    let said = super::stdout(&Command::new("sh").args(["-c", &command]).current_dir(system.folder()).output().unwrap());
    assert_has(&said, &["$1 = 42", "$2 = 9", "received signal SIGUSR1", "exited with code 0213"]);
    assert_has(&Vec::from_iter(lines).join(" "), &["exact: the same fingerprint"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn measuring_the_functions_changes_no_run() {
    let system = account(BUILD, "mutex masked");
    system.test(OPTIONS, 0);
    let out = system.folder().join("measured");
    fs::create_dir(&out).unwrap();
    fs::write(out.join("reached-before.json"), "{}").unwrap();
    assert_has(&system.run("replay latest --out measured", 0), &["exact: the same fingerprint"]);
    let mut runs = fs::read_dir(out).unwrap().map(|entry| entry.unwrap().path().join("code.json"));
    let measured = runs.find_map(|path| fs::read(path).ok()).unwrap();
    let measured: whitewater_explain::source_lines::Observations = serde_json::from_slice(&measured).unwrap();
    assert!(measured.reached.values().any(|offsets| offsets.len() > 3), "{measured:?}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_search_names_the_functions_that_never_ran() {
    let system = account("cc -O2 -g -pthread account.c -o account", "mutex masked");
    system
        .run("search --system system.toml --deterministic --jobs 1 --seed 1 --trials 6 --nemesis kill --out found", 0);
    let searches = fs::read_dir(system.folder().join("found")).unwrap().map(|entry| entry.unwrap().path());
    let search = searches.filter(|path| path.join("coverage.lcov").exists()).max().unwrap();
    let read = |name| fs::read_to_string(search.join(name)).unwrap();
    assert_has(
        &read("coverage.lcov"),
        &["account.c\n", "FNDA:0,never_called", "FNDA:1,deposit", "FNDA:1,on_user_signal"],
    );
    let page = read("report.html");
    assert!(page.contains("<code>never_called</code>"), "{page}");
    // The call of that function is in a part of `main` that never runs.
    assert!(!page.contains("<code>deposit</code>") && !page.contains("<code>main</code>"), "{page}");
}
