//! A node without power is silent, and comes back with a new boot ID.

use super::{ALL_FAULTS, small_system::SmallSystem};
use std::{collections::BTreeSet, fs};

/// Returns the rest of each line that a node has printed after this word.
fn printed(system: &SmallSystem, node: &str, word: &str) -> Vec<String> {
    let output = fs::read_to_string(system.folder().join(format!("runs/latest/nodes/{node}/stdout"))).expect("a file");
    output.lines().filter_map(|line| Some(line.strip_prefix(word)?.trim().to_owned())).collect()
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_peer_learns_of_a_power_failure_only_when_it_sends() {
    // n2 has a connection to n1, and tries it when n1 asks for that after its restart.
    let server = r#"
def report(attempt):
    try:
        print("result", attempt(), flush=True)
    except OSError as reason:
        print("result", type(reason).__name__, flush=True)

def connect(host, port):
    while True:
        try:
            return socket.create_connection((host, port))
        except OSError:
            time.sleep(0.05)

def watch():
    with listener.accept()[0]:
        report(lambda: old.recv(1, socket.MSG_DONTWAIT))
        report(lambda: old.send(b"?") and old.recv(1))

if NAME == "n2":
    listener, old = socket.create_server(("", 7001)), connect("n1", 7001)
    threading.Thread(target=watch).start()
elif os.path.exists(DATA + "/log"):
    connect("n2", 7001).recv(1)
else:
    old = socket.create_server(("", 7001)).accept()
serve(through_n1(on_disk()))"#;
    let power = r#"nemesis = "power", kind = "whole", nodes = ["n1"], sync = 1, start = "500ms", duration = "3s""#;
    let system = SmallSystem::new(server).faults(&[power]);
    for world in ["", "--deterministic"] {
        system.test(&format!("--nodes 2 --schedule faults.toml {ALL_FAULTS} {world}"), 0);
        assert_eq!(printed(&system, "n2", "result"), ["BlockingIOError", "ConnectionResetError"], "{world}");
    }
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_node_without_power_refuses_no_connection() {
    let server = r#"
def knock():
    time.sleep(2)
    print("result", ask("n1", {"type": "read", "key": 0}).get("text"), flush=True)
threading.Thread(target=knock).start()
serve(through_n1(on_disk()))"#;
    for (fault, error) in [(r#""kill""#, "refused"), (r#""power", kind = "whole", sync = 1"#, "timed out")] {
        let fault = format!(r#"nemesis = {fault}, nodes = ["n1"], start = "500ms", duration = "3s""#);
        let system = SmallSystem::new(server).faults(&[&fault]);
        system.test(&format!("--nodes 2 --schedule faults.toml {ALL_FAULTS} --deterministic"), 0);
        let results = printed(&system, "n2", "result");
        assert!(results[0].ends_with(error), "{results:?}");
    }
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn the_boot_id_changes_whenever_unsynced_data_can_be_lost() {
    let server = r#"
print("boot", open("/proc/sys/kernel/random/boot_id").read(), flush=True)
def sync(log):
    try:
        os.fsync(log)
    except OSError:
        os._exit(1)
serve(on_disk(sync))"#;
    let faults = [
        r#"nemesis = "kill""#,
        r#"nemesis = "power", kind = "whole", sync = 1, when = "fault 1 is healed""#,
        r#"nemesis = "disk", kind = "fail-sync", when = "fault 2 is healed""#,
    ];
    let faults = faults.map(|fault| format!(r#"{fault}, nodes = ["n1"], start = "500ms", duration = "2s""#));
    let faults = faults.each_ref().map(String::as_str);
    // On a busy machine, a real run might have no sync during the last fault.
    let [real, simulated] = [("", &faults[..2]), ("--deterministic", &faults[..])].map(|(world, faults)| {
        let system = SmallSystem::new(server).faults(faults);
        system.test(&format!("--workload set --schedule faults.toml {ALL_FAULTS} {world}"), 0);
        printed(&system, "n1", "boot")
    });
    assert_eq!(simulated[0], simulated[1], "a kill is no boot");
    assert_eq!(BTreeSet::from_iter(&simulated[..4]).len(), 3, "{simulated:?}");
    assert_eq!(real, simulated[..3], "the seed decides the IDs");
}
