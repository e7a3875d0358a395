//! Deterministic searches, and the faults and checks that they use: holds, bursts, long values, and nodes that stay behind.

use super::{
    commands::assert_says,
    search::{REPEATABLE, single, state},
    small_system::SmallSystem,
};
use std::fs;

/// The log is gone for three calls, outside of the disk that the harness watches. Only a simulation has a `/tmp` of its own.
const MOVES_ITS_LOG: &str = "import itertools
answer, count = on_disk(folder='/tmp'), itertools.count(1)
def moving(request):
    if next(count) % 10 == 0:
        os.rename('/tmp/log', '/tmp/away'); print('the log is away', flush=True); os.rename('/tmp/away', '/tmp/log')
    return answer(request)
serve(moving)";

fn assert_outage_replays(system: &SmallSystem) {
    let replay = system.command("replay runs/search/findings/1/run").output().unwrap();
    let said = String::from_utf8_lossy(&replay.stdout);
    assert!(replay.status.code() == Some(3) && said.contains("exact: the same fingerprint"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_branch_hits_a_line_exactly_and_its_finding_repeats() {
    let system = single(MOVES_ITS_LOG);
    let search =
        "search --system system.toml --workload set --nemesis kill --rate 20 --concurrency 1 --operation-timeout 1s";
    system.run(&format!("{search} {REPEATABLE} --sources events --trials 8"), 1);
    let finding = &state(system.folder())["findings"][0];
    assert!(finding["is_shrunk"] == true && finding["faults"] == 1 && finding["replays"]["shown"] == 1, "{finding}");
    assert!(system.run("replay runs/search/findings/1/run", 1).contains("exact: the same fingerprint"));
    assert!(finding["source"] == "events" && state(system.folder())["sources"]["events"]["findings"] == 1, "{finding}");
    system.run("test --schedule runs/search/findings/1/test.toml --seed 99", 1);
    let said = system.run("shrink runs/search/findings/1/run --budget 10s --jobs 1 --out small", 1);
    let (_, run) = said.rsplit_once(" replay ").unwrap();
    let run = run.split(' ').find(|word| word.ends_with("/run")).unwrap();
    assert!(system.run(&format!("replay {run}"), 1).contains("exact: the same fingerprint"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_search_has_real_trials_if_the_simulator_lacks_a_call() {
    let system =
        single("import ctypes\nctypes.CDLL(None).mq_unlink(b'/nowhere')\nserve(lambda request: {'value': -1})");
    let said = system.run("search --system system.toml --fail-fast", 1);
    assert!(said.contains("the trials are real, because") && said.contains("made the call mq_unlink"), "{said}");
    assert!(said.rsplit("INVALID").next().is_some_and(|verdict| verdict.contains("mq_unlink")), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_violation_in_the_first_simulation_is_a_finding() {
    let system = single("serve(in_memory())");
    let said = system.run("search --system system.toml --workload set --nemesis kill --rate 20 --fail-fast", 1);
    assert!(said.contains("the trials are deterministic"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn only_a_held_call_shows_a_race_between_two_threads() {
    let server = "answer, saving = in_memory(), threading.Event()
def save():
    while not time.sleep(0.1):
        saving.set(); os.fsync(os.open(DATA, os.O_RDONLY)); saving.clear()
def impatient(request):
    is_stuck = all(saving.is_set() and not time.sleep(0.01) for _ in range(3))
    return {'value': -1} if is_stuck else answer(request)
threading.Thread(target=save).start()
serve(impatient)";
    let under = |fault: &str| {
        SmallSystem::new(server).faults(&[&format!("{fault}, nodes = ['n1'], start = '1s', duration = '2s'")])
    };
    assert_says(&under("nemesis = 'pause'"), "--schedule faults.toml", 0, &[]);
    let held = under("nemesis = 'hold', kind = 'call', call = 'sync'");
    assert_says(&held, "--schedule faults.toml", 1, &["before fsync of data"]);
    assert!(held.test("--schedule faults.toml", 254).contains("needs --deterministic"));
    assert_says(
        &under("nemesis = 'hold', kind = 'call', call = 'rename'"),
        "--schedule faults.toml",
        4,
        &["no such call"],
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn a_held_connection_stops_a_cluster_of_two_and_a_burst_adds_operations() {
    let system = SmallSystem::new("").faults(&[
        "nemesis = 'burst', target = 'all', operations = 300, start = '100ms', duration = '500ms'",
        "nemesis = 'hold', kind = 'connection', target = 'leader', start = '1s', duration = '4s'",
    ]);
    for name in ["raft", "raft-wire"] {
        let options = "--nodes 2 --deterministic --rate 20 --time-limit 9s --schedule faults.toml --seed 1";
        system.run(&format!("test --system {name} {options}"), 0);
        let results = system.results();
        let gap = ["start", "end"].map(|edge| results["availability"]["gaps"][0][edge].as_f64().unwrap() / 1e9);
        assert!(gap[0] < 1.5 && gap[1] > 2.0 && results["stats"]["rate"].as_f64() > Some(40.0), "{results}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_value_that_comes_back_shorter_is_a_violation() {
    let system = SmallSystem::new(
        "answer = in_memory()
serve(lambda request: answer({name: it[:500] if isinstance(it, str) else it for name, it in request.items()}))",
    );
    let options = "--deterministic --nemesis none --time-limit 5s --value-bytes";
    system.test(&format!("{options} 500"), 0);
    assert!(system.test(&format!("{options} 64KiB"), 1).contains("changed after byte 500"));
    assert!(system.test(&format!("{options} 1KiB --workload set"), 254).contains("single registers"));
    assert!(system.test(&format!("{options} 1GiB"), 254).contains("between 16 and 4MiB"));
    let refusing = "answer = in_memory()
serve(lambda request: answer(request) if len(str(request)) < 999 else {'type': 'error', 'code': 11})";
    assert!(
        SmallSystem::new(refusing).test(&format!("{options} 64KiB"), 0).contains("longest value that was read back")
    );
}

/// n1 prints the messages of all nodes. It turns to n3 only after some seconds.
fn with_late_follower(seconds: u32) -> SmallSystem {
    let server = format!(
            "answer, log, start = in_memory(), [], time.time()
def say(src, dest, **fields):
    open(os.environ['WHITEWATER_RAFT_MESSAGES'], 'a').write(json.dumps(dict(src=src, dest=dest, term=1, **fields)) + '\\n')
def replicate():
    log.append(dict(term=1, op=1))
    for peer in ['n2'] + ['n3'] * (time.time() > start + {seconds}):
        say('n1', peer, prev_log_index=0, prev_log_term=0, entries=log, leader_commit=len(log) - 1)
        say(peer, 'n1', success=True, match_index=len(log))
if NAME == 'n1':
    for peer in ['n2', 'n3']:
        say('n1', peer, last_log_index=0, last_log_term=0); say(peer, 'n1', vote_granted=True)
    replicate()
serve(through_n1(lambda request: replicate() or answer(request)))"
        );
    SmallSystem::new(&server).replace("system.toml", "[client]", "raft.messages = 'printed'\n[client]")
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_member_has_to_catch_up_after_a_change_unless_its_removal_is_in_doubt() {
    let system = |remove: &str| {
        with_late_follower(999)
            .node("join_command = ['python3', '-S', 'server.py', '{name}', '{data}', '{hosts}']")
            .tables(&format!("[members]\nadd = ['true']\nremove = ['sh', '-c', '{remove}']"))
            .faults(&["nemesis = 'membership', kind = 'shrink', nodes = ['n3'], start = '300ms', duration = '1s'"])
    };
    let options = "--nodes 3 --schedule faults.toml";
    assert_says(&system("true"), options, 3, &["n3 did not catch up"]);
    let fails_once = system("test -e asked || ! : > asked");
    assert_says(&fails_once, options, 0, &["catching up was not checked for n3"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_follower_may_be_slow_but_has_to_catch_up() {
    let system = with_late_follower;
    assert_says(&system(20), "--nodes 3 --nemesis none", 0, &[]);
    let never = system(999);
    assert_says(&never, "--nodes 3 --nemesis none", 3, &["n3 did not catch up"]);
    assert!(never.run("check runs/latest", 0).contains("n3 did not catch up"));
    let unknown = never.replace("server.py", "['n2', 'n3']", "['n2']");
    assert_says(&unknown, "--nodes 3 --nemesis none", 0, &["catching up was not checked for n3"]);
    let step = "if 5 < time.time() - start < 50:
        say('n1', 'n3', prev_log_index=int(start + 55 - time.time()) // 5, prev_log_term=1, entries=[], leader_commit=0)
    log.append";
    assert_says(&system(50).replace("server.py", "log.append", step), "--nodes 3 --nemesis none", 0, &[]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_does_not_come_back_is_shrunk_and_gets_a_test_for_other_seeds() {
    // The first simulations of a search have fewer kills.
    let system = single(
        "open(DATA + '/starts', 'a').write('x')
is_broken, answer = os.path.getsize(DATA + '/starts') > 3, on_disk()
serve(lambda request: {'type': 'error', 'code': 11} if is_broken else answer(request))",
    );
    let search = "search --system system.toml --workload set --nemesis kill,pause --rate 10 --recovery 2s";
    system.run(&format!("{search} {REPEATABLE} --trials 8"), 3);
    let finding = &state(system.folder())["findings"][0];
    // A kill may hit a start before the server has counted it.
    assert!(finding["faults"].as_u64() <= Some(4) && finding["replays"]["shown"] == 1, "{finding}");
    assert_outage_replays(&system);
    assert_eq!(finding["saved_tests"][0]["is_reliable"], true, "{finding}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_saved_test_allows_the_elections_of_each_round() {
    let system = SmallSystem::new("");
    system.run("search --bug plain-elections --nemesis partition --max-elections 3 --seed 5 --fail-fast", 3);
    let rounds = state(system.folder())["findings"][0]["rounds"].as_u64().unwrap();
    let test = fs::read_to_string(system.folder().join("runs/search/findings/1/test.toml")).unwrap();
    assert!(test.contains(&format!("max_elections = {}\n", 3 * rounds)), "{test}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_outage_that_outlasts_the_load_of_each_trial_is_found() {
    // The first time is just over the limit. The second exceeds that for recovery, but replays wait longer.
    for seconds in [4.7, 20.0] {
        let server = format!(
            "until, answer = time.monotonic() + {seconds} * is_restarted(), on_disk()
serve(lambda request: {{'type': 'error', 'code': 11}} if time.monotonic() < until else answer(request))"
        );
        let search = "search --system system.toml --deterministic --workload set --nemesis kill --rate 10 --seed 1";
        let system = SmallSystem::new(&server).node("fail_over = '4s'");
        let said = system.run(&format!("{search} --nodes 1 --jobs 1 --trials 50 --fail-fast"), 3);
        assert!(said.contains("no operation succeeded from"), "{said}");
        assert!(
            !fs::read_to_string(system.folder().join("runs/search/findings/1/test.toml")).unwrap().contains("recovery")
        );
        assert!(system.run("replay runs/search/findings/1/run", 3).contains("the recorded verdict, a missed limit"));
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_long_outage_that_few_seeds_show_is_a_finding() {
    let system = single(
        "until, answer = time.monotonic() + 4 * (bool(os.listdir(DATA)) and os.urandom(1)[0] < 16), on_disk()
serve(lambda request: {'type': 'error', 'code': 11} if time.monotonic() < until else answer(request))",
    );
    let options = "--workload set --nemesis kill --rate 10 --concurrency 1 --operation-timeout 1s --jobs 1 --seed 1";
    let said = system.run(
        &format!("search --system system.toml --deterministic --sources episodes --trials 300 --fail-fast {options}"),
        3,
    );
    assert!(said.contains("no operation succeeded from"), "{said}");
    assert_outage_replays(&system);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_test_names_an_outage_that_outlasts_its_load() {
    let system = single(
        "start, answer = time.monotonic(), on_disk()
serve(lambda request: {'type': 'error', 'code': 11} if 3.5 < time.monotonic() - start < 9 else answer(request))",
    );
    let said =
        system.run("test --system system.toml --deterministic --nemesis none --rate 20 --time-limit 4s --seed 1", 0);
    assert!(said.contains("the load ended during an outage of 5."), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_saved_test_of_a_system_without_a_leader_runs() {
    let system = SmallSystem::new("os.mkdir(DATA + '/lock')\nserve(on_disk())").node("fail_over = '1s'");
    let options = "--workload set --nemesis kill --nodes 3 --rate 10 --recovery 1s --seed 1";
    system.run(&format!("search --system system.toml --deterministic --trials 300 --fail-fast {options}"), 1);
    let test = fs::read_to_string(system.folder().join("runs/search/findings/1/test.toml")).unwrap();
    assert!(test.contains("target = \"one\""), "{test}");
    system.run("test --schedule runs/search/findings/1/test.toml --time-limit 5s --seed 1", 1);
}
