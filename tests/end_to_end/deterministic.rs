//! Tests with `--deterministic`. Their results do not depend on the load of the machine, so none gets a second try.

use super::{
    endings::{signal, wait_for},
    folder, latest, results, run_once,
    small_system::SmallSystem,
    stderr, stdout,
};
use nix::sys::signal::Signal;
use std::{
    fs,
    io::{BufRead, BufReader},
    path::Path,
    process::{Command, Stdio},
};
use whitewater_explain::source_lines;
use whitewater_model::store::RunDir;

const POWER: &str = "nemesis = 'power', kind = 'whole', target = 'all', start = '1s', duration = '100ms'";
const UNDER_POWER: &str = "--deterministic --workload set --schedule faults.toml --time-limit 3s";

/// Runs a test, and demands this exit code, evidence of each nemesis, and an exact replay in another folder.
#[track_caller]
fn repeats(arguments: &str, code: i32) {
    let (out, elsewhere) = (folder(), folder());
    let output = run_once(&format!("{arguments} --deterministic --seed 7"), out.path());
    assert_eq!(output.status.code(), Some(code), "{}{}", stderr(&output), stdout(&output));
    let run = latest(out.path());
    let replay = run_once(&format!("replay {}", run.display()), elsewhere.path());
    assert!(stdout(&replay).contains("\nexact: the same fingerprint"), "{}{}", stderr(&replay), stdout(&replay));
    let again = fs::read_dir(elsewhere.path()).unwrap().next().unwrap().unwrap().path();
    assert!(fs::read(run.join("history.jsonl")).unwrap() == fs::read(again.join("history.jsonl")).unwrap());
    assert!(!results(&run)["warnings"].to_string().contains("took effect"), "{}", stdout(&output));
}

#[test]
#[ignore = "needs a sandbox"]
fn the_own_store_repeats_with_and_without_a_bug() {
    repeats("test --nemesis partition,kill,pause,power --nemesis-interval 3s --time-limit 12s --rate 40", 0);
    repeats("test --nemesis partition --bug ack-before-quorum --fail-fast", 1);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_simulation_keeps_the_messages_of_healthy_links_and_lets_none_pass_a_cut() {
    let out = folder();
    let schedule = out.path().join("cut.toml");
    let cut = "nemesis = 'partition', nodes = ['n1'], episode = 'a', start = '1s', duration = '10s'";
    fs::write(&schedule, format!("version = 1\nfaults = [{{ {cut} }}]")).expect("a file");
    let load = "--nodes 3 --concurrency 12 --rate 200 --time-limit 3s";
    let options = format!("{load} --bug stale-read,no-quorum-check --deterministic --seed 7 --schedule");
    let output = run_once(
        &format!("test {options} {}", whitewater_model::shell::quote(schedule.display().to_string())),
        out.path(),
    );
    assert_eq!(output.status.code(), Some(1), "{}{}", stderr(&output), stdout(&output));
    let run = latest(out.path());
    let fault = &results(&run)["faults"][0];
    let lines = fs::read_to_string(run.join("messages.jsonl")).expect("the messages");
    let messages = lines.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
    let in_cut = messages.filter(|message| message["time"].as_u64() > fault["started"].as_u64());
    let is_cut = |message: &serde_json::Value| {
        let links = fault["links_cut"].as_array().expect("links");
        links.iter().any(|link| link["from"] == message["from"] && link["to"] == message["to"])
    };
    let (cut, healthy): (Vec<_>, Vec<_>) = in_cut.partition(is_cut);
    assert!(!cut.is_empty() && cut.iter().all(|message| message["passage"] == "dropped"), "{cut:?}");
    // The proxies themselves forward only the first message of a connection.
    assert!(healthy.len() > 4 && healthy.iter().all(|message| message["passage"] == "forwarded"), "{healthy:?}");
    assert!(healthy.iter().any(|message| message["message"].to_string().contains("in term")), "{healthy:?}");
}

#[test]
#[ignore = "needs a sandbox"]
fn faults_of_packets_clocks_and_disks_have_their_evidence_in_a_simulation() {
    // Together, `disk` and `file-crash` can leave no majority during any crash, and then the run proves nothing.
    for nemeses in ["loss,delay,duplicate,reorder", "clock,disk", "file-crash"] {
        repeats(&format!("test --system raft-black-box --nodes 3 --nemesis {nemeses} --time-limit 12s --rate 40"), 0);
    }
    // No operation succeeds while `clients` hits the leader, and all six such faults of a shorter run may do so.
    let nemeses = "corrupt,reset,rate,clients";
    repeats(&format!("test --system raft-black-box --nodes 3 --nemesis {nemeses} --time-limit 24s --rate 40"), 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_wiped_node_may_refuse_its_data_at_a_later_start() {
    let system = SmallSystem::new("").faults(&[
        "nemesis = 'partition', nodes = ['n1'], start = '500ms', duration = '2s'",
        "nemesis = 'disk', kind = 'wipe', nodes = ['n1'], start = '1s', duration = '300ms'",
        "nemesis = 'kill', nodes = ['n1'], start = '2s', duration = '100ms'",
    ]);
    system.run("test --schedule faults.toml --beyond-contract --deterministic --time-limit 4s --rate 20 --seed 1", 1);
    assert_eq!(system.results()["checkers"]["processes"]["verdict"], "valid");
}

#[test]
#[ignore = "needs a sandbox and etcd"]
fn etcd_repeats() {
    repeats("test --system etcd --nodes 3 --nemesis partition,kill,pause,power --nemesis-interval 6s --rate 20", 0);
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn processes_with_shared_memory_repeat() {
    repeats("test --system examples/postgres/postgres.toml --rate 20 --concurrency 3", 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn nodes_on_pipes_repeat() {
    let options = "--node-count 3 --time-limit 6 --nemesis partition --nemesis-interval 1";
    repeats(&format!("maelstrom test -w broadcast --bin examples/maelstrom/broadcast.py {options}"), 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_write_through_a_map_survives_a_simulated_power_failure_only_if_it_is_synced() {
    let server = "
import mmap
file = os.open(DATA + '/map', os.O_RDWR | os.O_CREAT)
os.ftruncate(file, 1 << 16)
memory = mmap.mmap(file, 0)
values = json.loads(memory[:].rstrip(b'\\0 ') or '{}')
def answer(request):
    reply = execute(values, request | {'key': str(request['key'])})
    memory[:8192] = json.dumps(values).encode().ljust(8192)
    SYNC
    return reply
serve(answer)";
    for (sync, code) in [
        ("memory.flush()", 0),
        ("os.fdatasync(file)", 0),
        ("os.sync()", 0),
        ("pass", 1),
        ("memory.flush(8192, 4096)", 1),
    ] {
        let said = SmallSystem::new(&server.replace("SYNC", sync)).faults(&[POWER]).test(UNDER_POWER, code);
        assert_eq!(said.contains("Linearizability violated"), code == 1, "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_finding_is_shrunk_exactly_and_a_repaired_program_gets_other_seeds() {
    let pause = "nemesis = 'pause', target = 'all', start = '300ms', duration = '100ms'";
    let system = SmallSystem::new("serve(on_disk(lambda log: None))").faults(&[pause, POWER]);
    system.test(UNDER_POWER, 1);
    assert!(system.run("explain latest --budget 0", 0).contains("replay latest --stop-at"));
    assert!(system.run("compare latest latest", 254).contains("its times are virtual"));
    let said = system.run("shrink latest", 1);
    let (_, command) = said.rsplit_once(" test ").unwrap();
    assert!(said.contains("still happens with 1 fault") && said.contains("reproduction exact"), "{said}");
    let history = |run: &str| fs::read(system.folder().join(run).join("history.jsonl")).unwrap();
    let shrunk = said.split(' ').find_map(|it| it.strip_suffix("/report.html")).unwrap();
    system.run(&format!("test {} --out again", command.replace("\\ ", "")), 1);
    assert!(history("again/latest") == history(shrunk));
    let said = system.replace("server.py", "lambda log: None", "").run("replay latest", 0);
    assert!(said.contains("NOT EXACT: the runs first differ") && said.contains("/server.py"), "{said}");
    assert!(said.contains("10 other seeds, the failure did not come back"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_repair_passes_without_a_fault_that_had_no_effect_in_the_failed_run() {
    let kill_of_dead_node = "nemesis = 'kill', target = 'all', start = '1030ms', duration = '30ms'";
    let system = SmallSystem::new("serve(on_disk(lambda log: None))").faults(&[POWER, kill_of_dead_node]);
    system.test(UNDER_POWER, 1);
    let system = system.replace("server.py", "lambda log: None", "");
    let said = system.run("replay latest", 0);
    assert!(said.contains("the same faults now pass") && said.contains("no fault of nemesis kill"), "{said}");
    system.test(UNDER_POWER, 4);
    system.run("replay latest", 4);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_replay_that_skips_the_harmful_fault_proves_nothing() {
    let server = "import threading
if os.path.exists(f'{DATA}/log'):
    threading.Timer(0.3, lambda: print('busy', flush=True)).start()
    serve(on_disk(lambda log: None))
serve(on_disk())";
    let after_line = POWER.replace("start = '1s'", "start = 0, when = ['n1 has logged `busy`']");
    let system = SmallSystem::new(server).faults(&[POWER, &after_line]);
    system.test(UNDER_POWER, 1);
    let said = system.replace("server.py", "'busy'", "'quiet'").run("replay latest", 4);
    assert!(said.contains("the replay skipped 1 fault of nemesis power"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_call_that_the_simulator_lacks_accuses_no_node() {
    let system = SmallSystem::new("import ctypes\nctypes.CDLL(None).mq_unlink(b'/a')\nserve(on_disk())");
    assert!(system.test("--deterministic --nemesis kill", 255).contains("made the call mq_unlink"));
    let said = system.run("doctor --system system.toml --nodes 1 --deterministic", 254);
    assert!(said.contains("not deterministic:") && said.contains("call mq_unlink"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_counts_its_brief_sleeps_is_not_accused_for_the_pauses_of_the_simulator() {
    let system = |server: &str| SmallSystem::new(&format!("import ctypes\nsleep = ctypes.CDLL(None).usleep\n{server}"));
    let options = "--deterministic --nemesis none --time-limit 2s --recovery 3s --rate 20";
    let stepwise = "answer = in_memory()\nserve(lambda request: [sleep(10) for _ in range(300)] and answer(request))";
    system(stepwise).test(options, 0);

    for wait in ["sleep(10)", "select.select([], [], [], 1e-5)"] {
        let idle = format!("import select\nlistener = socket.create_server(('', PORT))\nwhile True: {wait}");
        let said = system(&idle).test(options, 255);
        assert!(said.contains("so the simulator stretched its sleeps") && said.contains("does not count"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_file_operations_of_a_mounted_program_have_their_lines() {
    let source =
        "#include <stdio.h>\n\nint main(int count, char **names) {\n    return rename(names[1], names[2]);\n}\n";
    let server =
        "open(DATA + '/new', 'w').close()\nos.system(f'/opt/tools/move {DATA}/new {DATA}/state')\nserve(on_disk())";
    let system = SmallSystem::new(server).node("mounts.'/opt/tools' = 'bin'").faults(&[POWER]).file("move.c", source);
    fs::create_dir(system.folder().join("bin")).unwrap();
    let compiled = Command::new("cc").args(["-g", "move.c", "-o", "bin/move"]).current_dir(system.folder()).status();
    assert!(compiled.unwrap().success());
    system.test(UNDER_POWER, 0);

    let run = RunDir::new(latest(&system.folder().join("runs")));
    let stacks: serde_json::Value = serde_json::from_slice(&fs::read(run.stacks()).unwrap()).unwrap();
    let numbers = Vec::from_iter(stacks["frames"].as_object().unwrap().keys().map(|number| number.parse().unwrap()));
    let frames = source_lines::frames(&run, &numbers);
    let own = Vec::from_iter(
        frames.values().flatten().filter(|frame| frame.binary.ends_with("bin/move") && !frame.is_runtime),
    );
    let [frame] = own[..] else { panic!("{frames:#?}") };
    let line = frame.line.as_ref().unwrap();
    assert!(
        frame.function.as_deref() == Some("main") && line.file.ends_with("move.c") && line.number == 4,
        "{frame:?}"
    );
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_stopped_replay_shows_the_files_of_that_moment_and_ends_with_its_command() {
    let system = SmallSystem::new("serve(on_disk())").faults(&[POWER]);
    system.test(UNDER_POWER, 0);
    let mut replay = system.command("replay latest --stop-at 0.5s").stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(replay.stdout.take().unwrap()).lines().map(Result::unwrap);
    let said = Vec::from_iter(lines.take_while(|line| !line.starts_with("Ctrl-C"))).join(" ");
    let after = |start| said.split_once(start).and_then(|(_, rest)| rest.split(' ').next()).unwrap_or_default();
    let (early, status) =
        (fs::read(format!("{}/data/log", after(" ls "))), after("set sysroot ").replace("root'", "status"));
    wait_for("a stopped node", || fs::read_to_string(&status).is_ok_and(|it| it.contains("t (tracing stop)")));
    signal(&replay, Signal::SIGKILL);
    replay.wait().unwrap();
    let (early, whole) = (early.unwrap(), fs::read(system.folder().join("runs/latest/nodes/n1/data/log")).unwrap());
    assert!(!early.is_empty() && early.len() < whole.len() && whole.starts_with(&early) && !said.contains("NOT EXACT"));
    wait_for("the end of the node", || !Path::new(&status).exists());
}

#[test]
#[ignore = "needs a sandbox"]
fn a_wiped_node_gets_its_data_back_after_a_power_failure() {
    let system = SmallSystem::new("").faults(&[
        "nemesis = 'disk', kind = 'wipe', nodes = ['n1'], start = '1s', duration = '500ms'",
        "nemesis = 'power', kind = 'whole', sync = 0, nodes = ['n1'], when = 'n1 has created `identity*`', start = 0, duration = '50ms'",
        "nemesis = 'disk', kind = 'slow-sync', target = 'all', delay = '5ms', start = '2s', duration = '500ms'",
    ]);
    system.run("test --system raft-wire --schedule faults.toml --deterministic --time-limit 4s --rate 20 --seed 1", 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_held_node_does_not_crash_after_the_end_of_the_fault() {
    let system = SmallSystem::new("").faults(&[
        "nemesis = 'hold', kind = 'call', call = 'sync', skip = 0, nodes = ['n1'], start = '1s', duration = '3s'",
        "nemesis = 'crash', point = 'before-append-sync', passing = 1, nodes = ['n1'], start = '2s', duration = '500ms'",
        "nemesis = 'crash', point = 'before-append-sync', passing = 1, nodes = ['n2'], start = '5s', duration = '1s'",
    ]);
    // Only with some seeds does the held thread keep the node from reading the command.
    for seed in 1..=4 {
        system.run(
            &format!("test --schedule faults.toml --nodes 3 --deterministic --rate 20 --time-limit 8s --seed {seed}"),
            0,
        );
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn another_fault_may_end_a_node_before_or_while_its_power_fails() {
    let hold =
        "nemesis = 'hold', kind = 'call', call = 'rename', skip = 0, nodes = ['n1'], start = '1s', duration = '2s'";
    let power = "nemesis = 'power', kind = 'subset', sync = 1, nodes = ['n1'], start = '1100ms', duration = '500ms'";
    let kill = "nemesis = 'kill', nodes = ['n1'], start = '1500ms', duration = '100ms'";
    let (late_power, flip) =
        (power.replace("sync = 1", "sync = 1000"), kill.replace("'kill'", "'disk', kind = 'bit-flip'"));
    for faults in [&[hold, power, kill][..], &[&late_power, &flip]] {
        let test =
            "test --schedule faults.toml --nodes 3 --deterministic --rate 30 --concurrency 2 --time-limit 6s --seed 1";
        SmallSystem::new("").faults(faults).run(test, 0);
    }
}
