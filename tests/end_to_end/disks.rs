//! Tests of the disks that the harness serves, with programs that know nothing of it.

use super::{ALL_FAULTS, commands::machine, latest, results, run, stderr, stdout, whitewater};
use serde_json::Value;
use std::{fs, path::Path};

/// Creates the example system in a folder, with a text in its description replaced. Returns the path of the description.
pub fn described(folder: &Path, text: &str, replacement: &str) -> String {
    let output = whitewater().arg("init").arg(folder).output().expect("the program starts");
    assert!(output.status.success(), "{}", stderr(&output));
    let file = folder.join("mykv.toml");
    let description = fs::read_to_string(&file).unwrap();
    fs::write(&file, description.replacen(text, replacement, 1)).unwrap();
    file.display().to_string()
}

/// Returns the outcomes of all faults of a run.
pub fn outcomes(run: &Path) -> Vec<Value> {
    let written = fs::read_to_string(run.join("schedule.json")).unwrap();
    let written: Value = serde_json::from_str(&written).unwrap();
    written["faults"].as_array().unwrap().iter().map(|fault| fault["outcome"].clone()).collect()
}

#[test]
#[ignore = "needs a sandbox, FUSE and etcd"]
fn etcd_loses_nothing_when_its_power_fails() {
    let out = crate::folder();
    let options = "--nodes 3 --nemesis power,disk --nemesis-interval 3s --time-limit 9s --seed 5";
    let output = run(&format!("test --system etcd {options}"), out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let run = latest(out.path());
    let outcomes = outcomes(&run);
    let notes: Vec<&str> = outcomes.iter().filter_map(|outcome| outcome["evidence"]["note"].as_str()).collect();
    assert!(notes.iter().any(|note| note.contains(" bytes of member/wal/")), "{notes:#?}");
    assert!(run.join("nodes/n1/data/member/wal").is_dir(), "the run keeps the data");
    assert!(!run.join("nodes/n1/data.disk").exists());
}

/// Redis syncs its log once a second by default.
#[test]
#[ignore = "needs a sandbox, FUSE and Redis"]
fn redis_loses_the_writes_of_its_last_second() {
    let out = crate::folder();
    let options = "--nodes 1 --nemesis power --time-limit 6s --seed 5";
    let output = run(&format!("test --system redis-sentinel {options}"), out.path());
    let (said, told) = (stdout(&output), stderr(&output));
    assert_eq!(output.status.code(), Some(1), "{said}\n{told}");
    assert!(said.contains("✗ Linearizability"), "{said}");
    assert!(!told.contains("ended unexpectedly"), "the power ends the Sentinel too: {told}");
}

/// Uses files in all the ways that matter to databases.
const FILES: &str = r#"
import fcntl, mmap, os, sys
folder = sys.argv[1]
path = lambda name: os.path.join(folder, name)

with open(path("new"), "wb") as file:
    file.write(b"new")
    file.flush()
    os.fsync(file.fileno())
open(path("old"), "w").close()
os.rename(path("new"), path("old"))
assert open(path("old"), "rb").read() == b"new" and not os.path.exists(path("new"))
os.link(path("old"), path("link"))
assert os.stat(path("old")).st_nlink == 2
os.symlink("old", path("symbolic"))
assert open(path("symbolic"), "rb").read() == b"new"

file = os.open(path("map"), os.O_RDWR | os.O_CREAT)
os.posix_fallocate(file, 0, 8192)
assert os.fstat(file).st_size == 8192
map = mmap.mmap(file, 8192)
map[5000:5003] = b"map"
map.flush()
os.pwrite(file, b"file", 100)
assert map[100:104] == b"file" and os.pread(file, 3, 5000) == b"map"
os.unlink(path("map"))
assert os.pread(file, 4, 100) == b"file", "an open file outlives its name"

one, other = open(path("lock"), "w"), open(path("lock"), "w")
fcntl.flock(one, fcntl.LOCK_EX)
try:
    fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
    sys.exit("two locks of one file")
except BlockingIOError:
    pass

os.mkdir(path("many"))
for number in range(1000):
    open(path(f"many/{number}"), "w").close()
try:
    os.rmdir(path("many"))
    sys.exit("a directory was removed with its files")
except OSError:
    pass
with os.scandir(path("many")) as entries:
    for entry in entries:
        os.unlink(entry.path)
os.rmdir(path("many"))
directory = os.open(folder, os.O_RDONLY)
os.fsync(directory)
"#;

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_store_that_does_not_sync_loses_what_it_acknowledged() {
    let folder = crate::folder();
    fs::write(folder.path().join("files.py"), FILES).unwrap();
    // If the disk does not behave like any other, the node does not start.
    let setup = "\nsetup = [\"python3\", \"files.py\", \"{data}\"]\nready = ";
    let system = described(folder.path(), "\nready = ", setup);
    let options = "--nodes 1 --nemesis power --time-limit 5s --fail-fast --seed 5";
    let output = run(&format!("test --system {system} {options}"), &folder.path().join("runs"));
    assert_eq!(output.status.code(), Some(1), "{}\n{}", stdout(&output), stderr(&output));
    let run = latest(&folder.path().join("runs"));
    assert_eq!(results(&run)["checkers"]["linearizability"]["verdict"], "invalid");
    let outcomes = outcomes(&run);
    let lost = &outcomes[0]["evidence"]["numbers"]["n1 bytes not synced"];
    assert!(lost.as_u64().is_some_and(|bytes| bytes > 0), "{outcomes:#?}");
}

/// Syncs one number after the other, and ends the node if that fails. When the node is started, it looks for the last one.
const NUMBERS: &str = r#"
import os, sys, threading, time
path = sys.argv[2] + ".number"
number = 0

def store():
    global number
    while True:
        file = os.open(path, os.O_RDWR | os.O_CREAT)
        os.pwrite(file, b"%8d" % (number + 1), 0)
        try:
            os.fsync(file)
        except OSError:
            os._exit(1)
        os.close(file)
        number += 1
        with open("synced", "w") as synced:
            print(number, file=synced)
        time.sleep(0.01)

if os.path.exists(path):
    found, number = int(open(path).read()), int(open("synced").read())
    print(found, number, file=open("found", "a"))
threading.Thread(target=store, daemon=True).start()
"#;

/// It would take the rest for stored, and lose it in the next power failure.
#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_node_finds_only_what_was_synced_after_a_failed_sync() {
    let folder = crate::folder();
    let output = whitewater().arg("init").arg(folder.path()).output().expect("the program starts");
    assert!(output.status.success(), "{}", stderr(&output));
    fs::write(folder.path().join("synced_numbers.py"), NUMBERS).unwrap();
    let server = folder.path().join("mykv.py");
    let text = fs::read_to_string(&server).unwrap();
    fs::write(&server, text.replacen("import socket\n", "import synced_numbers\nimport socket\n", 1)).unwrap();
    let schedule = folder.path().join("schedule.toml");
    let fault = "nemesis = \"disk\"\nkind = \"fail-sync\"\ntarget = \"all\"\nstart = \"1s\"\nduration = \"500ms\"";
    fs::write(&schedule, format!("version = 1\n[[faults]]\n{fault}\n")).unwrap();
    let system = folder.path().join("mykv.toml");
    let options = format!("--nodes 1 --schedule {} --time-limit 4s --seed 5", schedule.display());
    let output = run(&format!("test --system {} {options}", system.display()), &folder.path().join("runs"));
    let found = fs::read_to_string(folder.path().join("found"));
    let found = found.unwrap_or_else(|error| panic!("{error}\n{}\n{}", stdout(&output), stderr(&output)));
    assert!(found.lines().all(|line| line.split_once(' ').is_some_and(|(found, synced)| found == synced)), "{found}");
}

/// Overwrites a part of a file that the kernel has in its cache, until a write fails or is cut short. On a busy machine, the
/// cache can keep the refused bytes for a moment.
const OVERWRITES: &str = r#"exec python3 -c '
import itertools, os, time
file = os.open("log", os.O_RDWR | os.O_CREAT)
stored = bytes(65536)
os.pwrite(file, stored, 0)
os.fsync(file)
for number in itertools.count():
    data = bytes([1 + number % 255]) * 20000
    try:
        count = os.pwrite(file, data, 100)
    except OSError:
        count = 0
    stored = stored[:100] + data[:count] + stored[100 + count:]
    if count < len(data):
        break
    time.sleep(0.05)
open(os.environ["WHITEWATER_NOTES"] + "/expected", "wb").write(stored)
'"#;

/// No sync could store these bytes, so the next power failure would take them from a correct program.
#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn no_program_reads_the_bytes_of_a_refused_write() {
    let check = r#"for try in $(seq 20); do cmp log "$WHITEWATER_NOTES/expected" && exit; sleep 0.5; done; exit 1"#;
    let full = r#"kind = "full", refuses = "every-write""#;
    let call = |error| format!(r#"kind = "fail-call", call = "write", file = "log", error = "{error}""#);
    for kind in [full.to_owned(), call("no-space"), call("short")] {
        let time = r#"when = ["n1 has synced log"], start = "200ms", duration = "3s""#;
        let fault = format!(r#"nemesis = "disk", {kind}, nodes = ["n1"], {time}"#);
        let system = machine("", &[("singleton_driver_a", OVERWRITES), ("eventually_a", check)]).faults(&[&fault]);
        system.test("--schedule faults.toml --time-limit 2m --end-after-faults 1s", 0);
    }
}

/// Appends whole pages until that fails, and then writes behind the refused ones, which leaves a hole.
const APPENDS: &str = r#"exec python3 -c '
import os, time
file = os.open("log", os.O_RDWR | os.O_CREAT)
os.fsync(file)
def appends(data, offset):
    time.sleep(0.05)
    try:
        return os.pwrite(file, data, offset) == len(data)
    except OSError:
        return False
stored = b""
while appends(b"a" * 8192, len(stored)):
    stored += b"a" * 8192
while not appends(b"b", len(stored) + 8192):
    pass
open(os.environ["WHITEWATER_NOTES"] + "/expected", "wb").write(stored + bytes(8192) + b"b")
'"#;

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_refused_append_does_not_fill_a_later_hole() {
    let check = r#"for try in $(seq 20); do cmp log "$WHITEWATER_NOTES/expected" && exit; sleep 0.5; done; exit 1"#;
    let time = r#"when = ["n1 has synced log"], start = "200ms", duration = "2s""#;
    let fault = format!(r#"nemesis = "disk", kind = "full", refuses = "every-write", nodes = ["n1"], {time}"#);
    let system = machine("", &[("singleton_driver_a", APPENDS), ("eventually_a", check)]).faults(&[&fault]);
    system.test("--schedule faults.toml --time-limit 2m --end-after-faults 1s", 0);
}

/// Replaces a file again and again. When the node is started, it notes which files there are.
const REPLACED: &str = r#"
import os, sys, threading, time
snap = sys.argv[2] + ".snap"
print(*sorted(name.rsplit(".")[-1] for name in os.listdir(os.path.dirname(snap)) if ".snap" in name), file=open("found", "a"))

def replace():
    while True:
        with open(snap + ".new", "w") as file:
            file.write("content")
            file.flush()
            os.fsync(file.fileno())
        os.rename(snap + ".new", snap)
        time.sleep(0.02)

threading.Thread(target=replace, daemon=True).start()
"#;

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_node_dies_before_the_sync_or_the_rename_that_is_named() {
    let folder = crate::folder();
    let output = whitewater().arg("init").arg(folder.path()).output().expect("the program starts");
    assert!(output.status.success(), "{}", stderr(&output));
    fs::write(folder.path().join("replaced_file.py"), REPLACED).unwrap();
    let server = folder.path().join("mykv.py");
    let text = fs::read_to_string(&server).unwrap();
    fs::write(&server, text.replacen("import socket\n", "import replaced_file\nimport socket\n", 1)).unwrap();
    let fault = |kind: &str, file: &str, start: &str| {
        let step = format!("kind = \"{kind}\"\nfile = \"{file}\"\npassing = 5\ntarget = \"all\"");
        format!("[[faults]]\nnemesis = \"file-crash\"\n{step}\nduration = \"2s\"\n{start}\n")
    };
    let faults = fault("before-rename", "*.snap", "start = \"300ms\"")
        + &fault("before-sync", "*.snap.new", "start = \"100ms\"\nwhen = \"fault 1 is healed\"");
    let schedule = folder.path().join("schedule.toml");
    fs::write(&schedule, format!("version = 1\n{faults}")).unwrap();
    let system = folder.path().join("mykv.toml");
    let options = format!("--nodes 1 --schedule {} {ALL_FAULTS} --seed 5", schedule.display());
    let output = run(&format!("test --system {} {options}", system.display()), &folder.path().join("runs"));
    assert_eq!(output.status.code(), Some(0), "{}{}", stdout(&output), stderr(&output));
    let outcomes = outcomes(&latest(&folder.path().join("runs")));
    let crashes: Vec<&Value> = outcomes.iter().map(|outcome| &outcome["evidence"]["numbers"]["crashes"]).collect();
    assert_eq!(crashes, [1, 1], "{outcomes:#?}");
    // The first start finds nothing, and the others the file that was to get the name.
    assert_eq!(fs::read_to_string(folder.path().join("found")).unwrap(), "\nnew snap\nnew snap\n");
}

#[test]
#[ignore = "needs a sandbox, FUSE and etcd"]
fn etcd_survives_damage_to_a_file_of_one_node() {
    let folder = crate::folder();
    let schedule = folder.path().join("schedule.toml");
    let fault =
        "nemesis = \"file-damage\"\nkind = \"flip-file\"\nfile = \"*.wal\"\ntarget = \"one\"\nstart = \"500ms\"";
    fs::write(&schedule, format!("version = 1\n[[faults]]\n{fault}\nduration = \"2s\"\n")).unwrap();
    let options = format!("--nodes 3 --schedule {} --time-limit 4s --seed 5", schedule.display());
    let output = run(&format!("test --system etcd {options}"), folder.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let outcomes = outcomes(&latest(folder.path()));
    let note = outcomes[0]["evidence"]["note"].as_str().expect("a note");
    assert!(note.contains(": bit ") && note.contains(".wal flipped"), "{note}");
}
