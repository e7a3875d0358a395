//! What the served disks keep, lose and refuse, and what the verdict says about it.

use super::{commands::machine, small_system::SmallSystem};

const POWER: &str = r#"nemesis = "power", kind = "whole", target = "all", sync = 9, start = "2s", duration = "200ms""#;
const OPTIONS: &str = "--schedule faults.toml --time-limit 5s --workload set";
const LIBC: &str = r#"
import ctypes, mmap
libc = ctypes.CDLL(None)
def fallocate(file, mode, offset, length):
    return libc.fallocate(file, mode, ctypes.c_long(offset), ctypes.c_long(length))
def create(name):
    return os.open(f"{DATA}/{name}", os.O_RDWR | os.O_CREAT)
def collapse():
    file = create("blocks")
    os.write(file, bytes(8192))
    return fallocate(file, 8, 0, 4096) == 0
"#;

fn under_power(server: &str) -> SmallSystem {
    SmallSystem::new(&format!("{LIBC}{server}")).faults(&[POWER])
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn only_posix_loses_a_file_whose_directory_was_not_synced() {
    let system = under_power("serve(on_disk())");
    let said = system.test(&format!("{OPTIONS} --file-system posix"), 1);
    assert!(said.contains("The disks lost what POSIX allows"), "{said}");
    assert!(system.results()["reproduce"].as_str().unwrap().contains("--file-system posix"));
    system.run("replay latest --file-system ext4", 0);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn posix_keeps_the_setup_and_what_was_synced_with_its_directory() {
    let server = r#"
assert open(DATA + "/conf/id").read() == "1"
answer = on_disk()
os.fsync(os.open(DATA, os.O_RDONLY))
serve(answer)"#;
    under_power(server).node(r#"files = {"conf/id" = "1"}"#).test(&format!("{OPTIONS} --file-system posix"), 0);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn sync_and_syncfs_store_all_files_and_memory_maps() {
    let server = r#"
file = create("count")
os.ftruncate(file, 8)
count = memoryview(mmap.mmap(file, 8)).cast("q")
assert count[0] >= os.fstat(create("log")).st_size
def sync(log):
    count[0] = os.fstat(log).st_size
    CALL
serve(on_disk(sync))"#;
    for call in ["os.sync()", "assert libc.syncfs(log) == 0"] {
        under_power(&server.replace("CALL", call)).test(OPTIONS, 0);
    }
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn syncfs_of_another_disk_stores_nothing() {
    let server = "other = os.open('/proc', os.O_RDONLY)\nserve(on_disk(lambda log: libc.syncfs(other)))";
    let said = under_power(server).test(OPTIONS, 1);
    assert!(said.contains("(--file-system ext4)"), "{said}");
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn holes_attributes_modes_and_unnamed_files_survive() {
    let server = r#"
if not is_restarted():
    file = os.open(DATA, os.O_TMPFILE | os.O_RDWR)
    os.write(file, b"x" * 12288)
    assert fallocate(file, 3, 0, 4096) == 0 and fallocate(file, 16, 8192, 8192) == 0
    os.setxattr(file, "user.term", b"7")
    os.fchmod(file, 0o640)
    os.link(f"/proc/self/fd/{file}", "kept", dst_dir_fd=os.open(DATA, os.O_RDONLY))
file = create("kept")
assert os.read(file, 20000) == bytes(4096) + b"x" * 4096 + bytes(8192)
assert os.lseek(file, 0, os.SEEK_DATA) == 4096
assert os.listxattr(file) == ["user.term"] and os.getxattr(file, "user.term") == b"7"
assert os.fstat(file).st_mode & 0o777 == 0o640
serve(on_disk())"#;
    under_power(server).test(OPTIONS, 0);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_full_disk_shows_no_space_and_takes_writes_to_reserved_space() {
    let server = r#"
assert fallocate(create("log"), 1, 0, 1 << 20) == 0
serve(on_disk(lambda log: os.statvfs(DATA).f_bavail or open("full", "w")))"#;
    let full = r#"nemesis = "disk", kind = "full", refuses = "growth", target = "all", start = "1s", duration = "3s""#;
    let system = under_power(server).faults(&[full]);
    system.test(OPTIONS, 0);
    assert!(system.folder().join("full").exists());
    assert_eq!(system.results()["faults"][0]["evidence"]["numbers"]["writes_refused"], 0);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn the_harness_takes_the_blame_for_a_refused_call() {
    for server in ["assert collapse()", "serve(on_disk(lambda log: collapse() or os._exit(1)))"] {
        let said = under_power(server).test(&format!("{OPTIONS} --recovery 2s"), 255);
        assert!(said.contains("FALLOC_FL_COLLAPSE_RANGE"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_program_that_does_without_a_refused_call_gets_its_verdict() {
    under_power("collapse()\nserve(on_disk())").test(OPTIONS, 0);
    under_power("collapse()\nassert not is_restarted()\nserve(on_disk())").test(&format!("{OPTIONS} --recovery 2s"), 1);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_power_failure_proves_nothing_if_the_data_is_elsewhere() {
    let system = under_power("os.write(create('pid'), b'1')\nserve(on_disk(lambda log: None, '.'))")
        .node(r#"setup = ["sh", "-c", "echo 1 > $0/id; sync $0/id", "{data}"]"#);
    system.test(OPTIONS, 4);
    let note = system.results()["faults"][0]["evidence"]["note"].to_string();
    assert!(note.contains("n1 stored nothing in the data folder"), "{note}");
}

#[test]
#[ignore = "needs a sandbox"]
fn files_keep_their_metadata_when_a_power_failure_brings_them_back() {
    let list = "{ stat -c '%N %a %u %g %h %y %d %i' kept kept/* gone/* replaced; stat -c %z kept/*; ls -i kept; }";
    let create = format!(
        r#"set -e
        for folder in kept gone; do
            mkdir $folder; echo >$folder/file; ln $folder/file $folder/hard; ln -s file $folder/soft; mkfifo $folder/pipe
        done
        echo >replaced; mkdir gone/empty
        chown -h 65534:65534 * */* || echo only root can change owners
        chmod 4751 replaced */file */pipe; chmod 750 kept gone gone/empty; touch -h -d 2001-02-03 * */*
        sync; {list} >"$WHITEWATER_NOTES/before""#
    );
    let remove = r#"mkdir "$WHITEWATER_NOTES/once" || exit 0; rm -r gone; echo >new; mv new replaced"#;
    let check = format!(
        r#"{list} | diff "$WHITEWATER_NOTES/before" - && touch 1 2 3 4 5 && ! stat -c %i * | sort | uniq -d | grep ."#
    );
    machine("", &[("first_a", &create), ("serial_driver_a", remove), ("eventually_a", &check)])
        .faults(&["nemesis = 'power', start = '1s', duration = '200ms', nodes = ['n1'], kind = 'whole', sync = 0"])
        .test("--deterministic --seed 1 --schedule faults.toml --time-limit 2s --rate 10", 0);
}
