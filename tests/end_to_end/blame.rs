//! A violation survives whatever else goes wrong, keeps its identity, and is not confused with a limit of the simulator.

use super::{commands::machine, latest, small_system::SmallSystem};
use serde_json::Value;
use std::{fs, path::Path, process::Stdio, thread::sleep, time::Duration};

const IDLE: (&str, &str) = ("parallel_driver_idle", "sleep 0.1");
const FALSE_ASSERTION: &str = r#"echo '{"antithesis_assert": {"message": "sums agree", "condition": false}}' >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl""#;
/// A file that each Linux has, and no simulation.
const LACKED: &str = "/proc/interrupts";

/// Returns a system whose node is this shell script.
fn server(script: &str, more: &str) -> SmallSystem {
    let node = format!(
        "node.command = ['sh', 'node.sh', '{{data}}']\nnode.ready = 'log:up'\nnode.fail_over = '1s'\ntest.nodes = 1\n{more}"
    );
    machine(&node, &[IDLE]).file("node.sh", script)
}

fn json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).expect("a file")).expect("JSON")
}

fn accusations(system: &SmallSystem) -> Vec<Value> {
    let evidence = json(&latest(&system.folder().join("runs")).join("evidence.json"));
    evidence["accusations"].as_array().expect("accusations").clone()
}

#[test]
#[ignore = "needs a sandbox"]
fn a_missing_file_excuses_only_the_process_that_failed_for_it() {
    let options = "--deterministic --nemesis none --time-limit 3s --rate 5";
    let needy = format!("exec cat {LACKED} 2>/dev/null");
    let said = machine("", &[IDLE, ("anytime_needy", &needy)]).test(options, 255);
    assert!(said.contains(&format!("asked for {LACKED}")), "{said}");

    let system = machine("", &[IDLE, ("anytime_needy", &needy), ("anytime_broken", "echo the sum is wrong; exit 3")]);
    let said = system.test(options, 1);
    assert!(
        said.contains("the sum is wrong") && said.contains("does not count: commands: n1: anytime_needy"),
        "{said}"
    );

    let failing = format!("cat {LACKED}; echo a row is lost; exit 3");
    machine("", &[IDLE, ("anytime_check", &failing)]).test(options, 255);
    let tolerant = format!("sh -c 'read line <{LACKED}; true'; echo a row is lost; exit 3");
    machine("", &[IDLE, ("anytime_check", &tolerant)]).test(options, 1);

    let careless = server(&format!("echo up; cat {LACKED}; sleep 1; kill -SEGV $$"), "");
    careless.test(options, 1);
    let crash = accusations(&careless).into_iter().find(|it| it["checker"] == "processes").expect("a crash");
    assert!(crash["node"] == "n1" && crash["process"].is_u64() && crash["identity"]["status"] == "SIGSEGV", "{crash}");
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_call_that_the_disk_refuses_excuses_only_its_command() {
    let collapse = "head -c 16384 /dev/zero >$$ && fallocate -c -l 4096 $$";
    let options = "--nemesis power --time-limit 3s --rate 10";
    let system = machine("", &[IDLE, ("anytime_collapse", collapse), ("anytime_broken", "sleep 0.3; exit 3")]);
    let said = system.test(options, 1);
    assert!(said.contains("anytime_collapse failed after the disk that Whitewater serves refused"), "{said}");
    assert!(accusations(&system).iter().all(|it| it["identity"]["command"] == "anytime_broken"));
    system.file("c/anytime_broken", "#!/bin/sh").test(options, 255);
}

#[test]
#[ignore = "needs a sandbox"]
fn an_assertion_counts_although_its_node_never_starts() {
    let system = server(&format!("{FALSE_ASSERTION}; exit 1"), "");
    for world in ["", "--deterministic"] {
        let said = system.test(&format!("--nemesis none {world}"), 1);
        assert!(said.contains("n1 found `sums agree` false"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn an_interrupted_simulation_that_crawls_keeps_its_violation() {
    let system = server(&format!("echo up; sleep 1; {FALSE_ASSERTION}; : >mark; while :; do : </dev/null; done"), "");
    let mut command = system.command("test --system system.toml --deterministic --nemesis none --time-limit 5s");
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the program starts");
    while !system.folder().join("mark").exists() && child.try_wait().expect("a process").is_none() {
        sleep(Duration::from_millis(50));
    }
    let pid = nix::unistd::Pid::from_raw(child.id().cast_signed());
    nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGINT).expect("a signal");
    assert_eq!(child.wait().expect("an end").code(), Some(1));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_long_backtrace_does_not_hide_which_bug_a_command_has_met() {
    let frames = "for n in $(seq 3000); do echo \"  $n: db::step\"; echo '      at ./src/db.rs:7:9'; done; exit 1";
    let panic = format!(
        "echo \"thread 'main' panicked at src/db.rs:7:9:\"; echo no root page; echo stack backtrace:; {frames}"
    );
    let error = format!("echo Error: the index is stale; echo; echo Stack backtrace:; {frames}");
    let system = machine("", &[IDLE, ("anytime_panic", &panic), ("anytime_error", &error)]);
    system.simulate("--nemesis none --time-limit 2s --rate 10", 1);
    let mut messages = Vec::from_iter(accusations(&system).iter().map(|it| it["identity"]["message"].to_string()));
    messages.sort();
    assert_eq!(messages, ["\"Error: the index is stale\"", "\"no root page\""]);
}

#[test]
#[ignore = "needs a sandbox"]
fn one_message_from_a_driver_and_from_a_check_is_one_finding() {
    let damaged = "echo \"page $$ of the store is damaged\"; exit 1";
    let system = machine("", &[IDLE, ("parallel_driver_write", damaged), ("anytime_read", damaged)]);
    // With `--fail-fast`, or on a busy machine, the search may end before both commands were drawn.
    let mut counts = ["10s", "30s", "2m"].into_iter().map(|budget| {
        if budget != "10s" {
            crate::notices::retried("the search drew only one of the commands");
        }
        let options = format!("--deterministic --seed 1 --jobs 1 --nemesis kill --budget {budget} --out {budget}");
        system.run(&format!("search --system system.toml {options}"), 1);
        let findings = &json(&system.folder().join(budget).join("search/search.json"))["findings"];
        assert_eq!(findings.as_array().map(Vec::len), Some(1));
        findings[0]["cases"].as_array().map(Vec::len)
    });
    assert!(counts.any(|cases| cases == Some(2)));
}

#[test]
#[ignore = "needs a sandbox"]
fn shrink_and_replay_follow_the_bug_for_which_a_run_was_kept() {
    let script = "echo ERROR no metrics; test -e $1/started && echo ERROR lost the log; touch $1/started; echo up; exec sleep 999";
    let known = "[[accepted]]\nkind = 'forbidden-line'\nline = 'ERROR no metrics'\nnemeses = []";
    let system = server(script, "logs.violations = ['ERROR']").file("known.toml", known);
    system.run(
        "search --system system.toml --deterministic --seed 1 --jobs 1 --nemesis kill --fail-fast --accept known.toml",
        1,
    );
    let runs = (1..=2).map(|number| format!("runs/search/findings/{number}/run"));
    let subject = |run: &String| json(&system.folder().join(run).join("subject.json")).to_string();
    let run = runs.into_iter().find(|run| subject(run).contains("lost the log")).expect("a finding");
    let said = system.run(&format!("shrink {run} --jobs 1 --out small"), 1);
    assert!(said.contains("still happens with 1 fault"), "{said}");

    let repaired = system.file("node.sh", &script.replace("echo ERROR lost the log", "true"));
    let said = repaired.run(&format!("replay {run} --times 1"), 1);
    assert!(said.contains("came back in 0 of 1"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_search_reports_what_fails_only_in_simulations_as_their_limit() {
    // Simulations do not get this variable. The check has a bug after the three real runs of the comparisons, which ends the
    // search.
    let check = r#"
        test -n "$CI_PROJECT_DIR" || { echo there is no project; exit 1; }
        echo >>"$WHITEWATER_SYSTEM/runs.txt"
        test $(wc -l <"$WHITEWATER_SYSTEM/runs.txt") -le 3 || { echo a real bug shows; exit 1; }"#;
    let system = machine("", &[IDLE, ("eventually_a", check)]);
    let mut command =
        system.command("search --system system.toml --seed 1 --jobs 1 --budget 10m --nemesis kill --fail-fast");
    let output = command.env("CI_PROJECT_DIR", "/").output().expect("the program starts");
    let state = json(&system.folder().join("runs/search/search.json"));
    assert!(state["real_because"].as_str().is_some_and(|it| it.contains("there is no project")), "{output:?}");
    assert_eq!(state["findings"].as_array().map(Vec::len), Some(1), "{output:?}");
    assert_eq!(state["findings"][0]["cases"][0]["identity"]["message"], "a real bug shows");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_command_that_cannot_start_does_not_hide_an_earlier_violation() {
    let options = "--deterministic --nemesis none --time-limit 2s --rate 10";
    machine("", &[IDLE, ("eventually_late", "no-such-program")]).test(options, 254);
    let said =
        machine("", &[IDLE, ("anytime_early", "exit 3"), ("eventually_late", "no-such-program")]).test(options, 1);
    assert!(said.contains("anytime_early failed: exit status") && said.contains("no-such-program"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn what_a_node_reports_when_it_is_stopped_is_not_lost() {
    let at_stop = |handler: &str| {
        let script = format!("last() {{ {handler}; exit; }}; trap last TERM; echo up; sleep 999 & wait");
        server(&script, "logs.violations = ['FATAL']")
    };
    let options = "--deterministic --nemesis none --time-limit 1s --rate 10";
    assert!(at_stop(FALSE_ASSERTION).test(options, 1).contains("sums agree"));
    assert!(at_stop("echo FATAL no peer").test(options, 0).contains("a forbidden line was not counted"));
    assert!(at_stop("kill -SEGV $$").test(options, 0).contains("the rule `final-stop` excused a node"));
}

#[test]
#[ignore = "needs a sandbox"]
fn violations_survive_a_failure_of_the_simulator() {
    let options = "--deterministic --nemesis none --time-limit 5s --rate 10";
    // The simulator does not serve mq_unlink(2), which has this number.
    let unserved = "sleep 2; perl -esyscall+241";
    let rules = "logs.violations = ['FATAL']";
    let with = |node: &str, driver: &str| {
        let system = server(&format!("{node}; exec sleep 999"), rules);
        system.file("c/parallel_driver_idle", &format!("#!/bin/sh\n{driver}"))
    };
    with("echo up", unserved).test(options, 255);
    assert!(with(&format!("echo FATAL; {unserved}"), "").test(options, 1).contains("printed `FATAL`"));
    assert!(with(&format!("echo up; {unserved}"), "exit 3").test(options, 1).contains("failed: exit status"));
    let crashing = with("echo up; sleep 1; kill -SEGV $$", &format!("setsid sh -c '{unserved}' &"));
    assert!(crashing.test(options, 1).contains("SIGSEGV"));

    let paused = with("echo up; sleep 1; echo FATAL", unserved);
    let paused = paused.faults(&["nemesis = 'pause', nodes = ['n1'], start = '200ms', duration = '200ms'"]);
    paused.test("--deterministic --schedule faults.toml --time-limit 5s --rate 10", 1);
    assert!(paused.results()["faults"][0]["started"].is_u64(), "the results have the faults so far");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_missing_module_is_a_mistake_in_the_set_up_and_a_handled_call_excuses_nothing() {
    let options = "--deterministic --nemesis none --time-limit 1s --rate 2";
    let python = |code: &str| machine("", &[IDLE, ("eventually_a", &format!("exec python3 -S -c '{code}'"))]);
    python("import no_such_module").test(options, 254);
    let needy = python("import os; os.pidfd_open(os.getpid())");
    needy.test(options, 255);
    needy.replace("c/eventually_a", "exec ", "").test(options, 255);
    python("import os\ntry: os.pidfd_open(os.getpid())\nexcept OSError: pass\nassert 1 == 2").test(options, 1);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_crash_at_the_start_is_the_headline_and_no_failure_of_whitewater() {
    let crash = "printf 'ERROR:  no group\\nDETAIL:  It has changed.\\n' >&2; exit 1";
    let headline = "n1 did not start: ERROR: no group; DETAIL: It has changed.";
    let in_one_line = |said: String| Vec::from_iter(said.split_whitespace()).join(" ");
    assert!(in_one_line(server(crash, "").simulate("--nemesis none", 255)).contains(&format!("error: {headline}")));

    let count = "echo >>starts; test $(($(wc -l <starts) % 3)) = 0";
    let system = server(&format!("if {count}; then {crash}; fi; echo up; exec sleep 999"), "");
    let search = "search --system system.toml --deterministic --nemesis pause --trials 4 --jobs 1 --seed 1";
    let said = in_one_line(system.run(search, 255));
    assert!(
        said.contains(headline) && said.contains("a node did not start") && !said.contains("of Whitewater"),
        "{said}"
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn the_page_and_the_reason_of_each_finding_have_its_own_failure() {
    let system =
        server("echo ERROR no metrics; echo ERROR no quorum; echo up; exec sleep 999", "logs.violations = ['ERROR']");
    system.run("search --system system.toml --deterministic --seed 1 --jobs 1 --nemesis none --fail-fast", 1);
    let findings = json(&system.folder().join("runs/search/search.json"))["findings"].clone();
    for (position, line) in ["no metrics", "no quorum"].into_iter().enumerate() {
        assert!(findings[position]["summary"].to_string().contains(line), "{findings}");
        let run = format!("runs/search/findings/{}/run", findings[position]["number"]);
        let page = fs::read_to_string(system.folder().join(&run).join("report.html")).expect("a page");
        let headline = page.split_once("</h1>").and_then(|(_, rest)| rest.split_once("</p>")).expect("a reason").0;
        assert!(headline.contains(line), "{headline}");
        let explained = system.command(&format!("explain {run} --format json")).output().expect("the program starts");
        let explained: Value = serde_json::from_slice(&explained.stdout).expect("JSON");
        assert!(explained["reason"].to_string().contains(line), "{explained}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn one_message_after_kills_at_two_files_is_two_findings() {
    let check =
        "for file in jobs owners; do test ! -e $file || test -s $file || { echo a job was lost; exit 1; }; done";
    // It must not repair the loss.
    let driver = format!("({check}) || exit 0; echo x >jobs; echo x >owners; sleep 0.5");
    let system = machine("", &[("serial_driver_a", &driver), ("eventually_a", check)]);
    let options = "--deterministic --nemesis kill --sources crash-points --trials 14 --jobs 1 --seed 1";
    let said = system.run(&format!("search --system system.toml {options}"), 1);
    for part in ["2 findings in", "kill n1, at a write of `jobs`", "kill n1, at a write of `owners`"] {
        assert!(said.contains(part), "{said}");
    }
}
