//! Which ends of a node's processes are crashes, and which a fault explains.

use super::small_system::SmallSystem;

const FULL: &str =
    r#"nemesis = "disk", kind = "full", refuses = "growth", nodes = ["n1"], start = "1s", duration = "1s""#;
const FAIL: &str = r#"nemesis = "disk", kind = "fail-sync", syncs = 1, nodes = ["n1"], start = "1s", duration = "1s""#;
const FLIP: &str =
    r#"nemesis = "file-damage", kind = "flip-file", file = "id", nodes = ["n1"], start = "1s", duration = "200ms""#;
const OPTIONS: &str = "--schedule faults.toml --time-limit 4s --deterministic";
/// For what only FUSE and real signals can show.
const REAL: &str = "--schedule faults.toml --time-limit 4s";

/// Returns a store that runs this statement after each error of its disk.
fn on_error(statement: &str) -> SmallSystem {
    SmallSystem::new(&format!(
        "
store = on_disk()
def answer(request):
    try:
        return store(request)
    except OSError:
        {statement}
        return error(13, 'the disk has failed')
serve(answer)"
    ))
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_node_may_abort_or_exit_after_an_error_of_a_real_disk() {
    on_error("os.abort()").faults(&[FAIL]).test(REAL, 0);
    on_error("os._exit(0)").faults(&[FULL]).test(REAL, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_slow_stop_is_no_outage_and_may_last_into_the_recovery() {
    let system = on_error("time.sleep(6); os._exit(1)").node(r#"fail_over = "2s""#).faults(&[FULL]);
    system.test("--schedule faults.toml --time-limit 5s --deterministic", 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_is_restarted_if_only_its_helper_stops() {
    let helper = r#"processes = {helper = ["sh", "-c", "echo >> starts; while echo >> $0/ticks; do sleep 0.1; done", "{data}"]}"#;
    let system = on_error("pass").node(helper).faults(&[FULL]);
    system.test(OPTIONS, 0);
    assert_eq!(std::fs::read_to_string(system.folder().join("starts")).unwrap(), "\n\n");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_disk_error_does_not_excuse_a_node_that_has_worked_since() {
    let system = on_error("threading.Timer(6, os._exit, [1]).start()").faults(&[FULL]);
    let said = system.test("--schedule faults.toml --time-limit 9s --deterministic", 1);
    assert!(said.contains("n1 ended by itself"), "{said}");
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_node_may_serve_while_it_reports_a_crash_that_began_at_its_disk_error() {
    let report = r"os.write(2, b'mysqld got signal 6 ;\n')";
    let options = "--schedule faults.toml --time-limit 12s";
    on_error(&format!("{report}; threading.Timer(8, os._exit, [2]).start()")).faults(&[FAIL]).test(options, 0);
    on_error(&format!("threading.Timer(8, lambda: ({report}, os._exit(2))).start()")).faults(&[FAIL]).test(options, 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_disk_fault_does_not_excuse_a_node_that_got_no_error() {
    let system =
        SmallSystem::new("is_restarted() or threading.Timer(3, os._exit, [1]).start()\nserve(on_disk(id, '.'))");
    let said = system.faults(&[&FULL.replace(r#"duration = "1s""#, r#"duration = "3s""#)]).test(OPTIONS, 1);
    assert!(said.contains("n1 ended by itself"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_may_refuse_a_damaged_file_at_once_or_later() {
    for stop in ["os.abort()", "threading.Timer(1, os._exit, [0]).start()"] {
        let server = format!("if open(DATA + '/id', 'rb').read() != b'good': {stop}\nserve(on_disk())");
        let system = SmallSystem::new(&server).node(r#"files = {id = "good"}"#).faults(&[FLIP]);
        system.test("--schedule faults.toml --time-limit 6s --deterministic", 0);
        assert_eq!(std::fs::read(system.folder().join("runs/latest/nodes/n1/data/id")).unwrap(), b"good");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_keeps_what_it_wrote_with_a_damaged_file_however_it_ends() {
    let kill = r#"nemesis = "kill", nodes = ["n1"], start = "2500ms", duration = "100ms""#;
    let flip = FLIP.replace("200ms", "3s");
    for (stop, faults) in [("pass", &[&flip, kill][..]), ("threading.Timer(1.5, os._exit, [1]).start()", &[&flip])] {
        let server = format!("if open(DATA + '/id', 'rb').read() != b'good': {stop}\nserve(on_disk())");
        let system = SmallSystem::new(&server).node(r#"files = {id = "good"}"#).faults(faults);
        system.test("--schedule faults.toml --time-limit 7s --deterministic --seed 1", 0);
    }
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn no_process_of_a_node_sees_another_one_die() {
    let server = r#"
ours, theirs = socket.socketpair()
if os.fork() == 0:
    ours.close()
    theirs.recv(1)
    open("seen", "w")
    os._exit(1)
theirs.close()
import signal
signal.signal(signal.SIGTERM, signal.SIG_IGN)
serve(on_disk())"#;
    let kill = r#"nemesis = "kill", target = "all", start = "1s", duration = "100ms""#;
    let power = r#"nemesis = "power", kind = "whole", target = "all", start = "2s", duration = "100ms""#;
    let system = SmallSystem::new(server).faults(&[kill, power]);
    system.test(REAL, 0);
    assert!(!system.folder().join("seen").exists());
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_crash_during_an_orderly_stop_is_a_crash() {
    for (end, code) in [("os.abort()", 1), ("os._exit(143)", 0)] {
        let server = format!("import signal\nsignal.signal(signal.SIGTERM, lambda *_: {end})\nserve(on_disk())");
        let system = SmallSystem::new(&server).file("new.py", "import server");
        let upgrade = r#"nemesis = "upgrade", target = "all", start = "1s", duration = "100ms""#;
        system.faults(&[upgrade]).test(&format!("{OPTIONS} --upgrade-to server.py=./new.py"), code);
    }
}
