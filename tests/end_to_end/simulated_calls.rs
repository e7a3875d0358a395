//! Native AIO and extended attributes under the faults of a disk, and programs that ask a simulation for io_uring.

use super::{
    commands::{assert_says, machine},
    small_system::SmallSystem,
};
use std::process::Command;

const POWER: &str = r#"nemesis = "power", kind = "whole", target = "all", sync = 9, start = "2s", duration = "200ms""#;
const FULL: &str =
    r#"nemesis = "disk", kind = "full", refuses = "growth", target = "all", start = "1s", duration = "1s""#;
const OPTIONS: &str = "--schedule faults.toml --time-limit 4s --workload set --rate 30";
const LIBC: &str = r#"
import ctypes, errno, os, struct, sys, threading, time
def call(*words):
    return ctypes.CDLL(None).syscall(*(ctypes.c_long(it) if isinstance(it, int) else it for it in words))
"#;
const AIO: &str = r#"
context, event = ctypes.c_long(), (ctypes.c_long * 4)()
assert call(206, 128, ctypes.byref(context)) == 0
def submit(command, file, data=b"", flags=0):
    address = ctypes.cast(data, ctypes.c_void_p).value if data else 0
    request = ctypes.create_string_buffer(struct.pack("QIIHhIQQ24x", 0, 0, flags, command, 0, file, address, len(data)))
    assert call(209, context, 1, ctypes.byref(ctypes.c_long(ctypes.addressof(request)))) == 1
def result():
    assert call(208, context, 1, 1, event, 0) == 1
    return event[2]
"#;

fn under(fault: &str, server: &str) -> SmallSystem {
    SmallSystem::new(&format!("{LIBC}{server}")).faults(&[fault])
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_asynchronous_sync_stores_a_file_only_when_it_is_complete() {
    for (sync, code) in [
        ("submit(3, log) or result()", 0),
        ("submit(1, log, b' ', os.RWF_DSYNC | os.RWF_APPEND) or result()", 0),
        ("submit(1, log, b' ', os.RWF_APPEND) or result()", 1),
        // The power fails in the ninth sync, which takes longer than the answer.
        ("submit(3, log) or call(208, context, 0, 1, event, 0)", 1),
    ] {
        under(POWER, &format!("{AIO}serve(on_disk(lambda log: {sync}))"))
            .test(&format!("{OPTIONS} --deterministic"), code);
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_full_disk_refuses_asynchronous_writes_and_new_attributes() {
    let server = r#"
file = os.open(DATA + "/other", os.O_RDWR | os.O_CREAT)
while submit(1, file, b"x", os.RWF_APPEND) or result() != -errno.ENOSPC:
    time.sleep(0.1)
try:
    os.setxattr(file, "user.new", b"1")
except OSError as error:
    if error.errno == errno.ENOSPC and not os.listxattr(file):
        open("refused", "w")"#;
    let server = format!("if os.fork():\n    serve(in_memory()){AIO}{server}");
    let system = under(FULL, &server);
    system.test(&format!("{OPTIONS} --deterministic"), 0);
    assert!(system.folder().join("refused").exists());
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_power_failure_undoes_an_attribute_unless_it_was_synced() {
    let server = r#"
if is_restarted():
    assert int(os.getxattr(DATA + "/log", "user.size")) == os.stat(DATA + "/log").st_size
def sync(log):
    steps = [lambda: os.setxattr(log, "user.size", b"%d" % os.fstat(log).st_size), lambda: os.fsync(log)]
    [step() for step in ORDER(steps)]
serve(on_disk(sync))"#;
    for mode in ["", "--deterministic"] {
        for (order, code) in [("list", 0), ("reversed", 1)] {
            under(POWER, &server.replace("ORDER", order)).test(&format!("{OPTIONS} {mode}"), code);
        }
    }
}

const NO_RING: &str = "right after it had asked for io_uring";
const RING: &str = "call(425, 8, ctypes.create_string_buffer(120))";

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_is_accused_only_if_it_has_done_without_io_uring() {
    for (then, code, sentence) in [
        ("sys.exit('the queue is broken')", 255, NO_RING),
        ("raise RuntimeError('panic: no queue')", 255, NO_RING),
        ("print('bye', flush=True), time.sleep(2), os.abort()", 255, NO_RING),
        ("serve(on_disk(lambda log: os.abort()))", 1, "SIGABRT"),
    ] {
        assert_says(&SmallSystem::new(&format!("{LIBC}{RING}\n{then}")), "--nemesis none", code, &[sentence]);
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_command_is_accused_only_if_it_has_done_without_io_uring() {
    for (script, then, code, sentence) in [
        ("exec PROGRAM", "sys.exit('the sum is wrong')", 255, NO_RING),
        ("PROGRAM || { echo failed; exit 3; }", "os.abort()", 255, NO_RING),
        ("echo 7 >sum; exec PROGRAM", "sys.exit('the sum is ' + open('sum').read())", 1, "the sum is 7"),
        ("exec PROGRAM", "for _ in 'abcd': threading.Thread().start()\nsys.exit('wrong sum')", 1, "wrong sum"),
        ("exec PROGRAM", "for _ in 'abc': os.fsync(os.open('.', 0))\nsys.exit('wrong sum')", 1, "wrong sum"),
        ("PROGRAM; exit 3", "pass", 1, "INVALID"),
    ] {
        let script = format!("ring() {{ cat <<'END'\n{LIBC}{RING}\n{then}\nEND\n}}\n{script}");
        let script = script.replace("PROGRAM", r#"python3 -Sc "$(ring)""#);
        assert_says(&machine("", &[("singleton_driver_a", &script)]), "--nemesis none", code, &[sentence]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_map_that_has_moved_before_it_became_writable_is_stored_by_its_sync() {
    let program = r#"#define _GNU_SOURCE
        #include <fcntl.h>
        #include <sys/mman.h>
        int main(void) {
            char *bytes = mmap(0, 4096, PROT_READ, MAP_SHARED, open("data", O_RDWR), 0);
            char *elsewhere = mmap(0, 4096, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
            bytes = mremap(bytes, 4096, 4096, MREMAP_MAYMOVE | MREMAP_FIXED, elsewhere);
            mprotect(bytes, 4096, PROT_READ | PROT_WRITE);
            *bytes = '1';
            return msync(bytes, 4096, MS_SYNC);
        }"#;
    let driver = "test -e $WHITEWATER_NOTES/done || { $WHITEWATER_SYSTEM/store && touch $WHITEWATER_NOTES/done; }";
    let check = "test -e $WHITEWATER_NOTES/done && grep -q 1 data";
    let power = r#"nemesis = "power", kind = "whole", target = "all", sync = 0, start = "2s", duration = "200ms""#;
    let system =
        machine("", &[("first_a", "echo 0 >data; sync"), ("serial_driver_a", driver), ("eventually_a", check)]);
    let system = system.file("store.c", program).faults(&[power]);
    let built = Command::new("cc").args(["store.c", "-o", "store"]).current_dir(system.folder()).status();
    assert!(built.expect("cc starts").success());
    assert_says(&system, "--schedule faults.toml", 0, &[]);
}
