//! Tests that clock faults reach the monotonic clock, and that waits follow it.

use super::small_system::SmallSystem;

/// n2 answers reads from a cache while it has a lease, and n1 waits for the end of all leases before it changes a value.
const LEASES: &str = r#"
LEASE, cache, local = 0.02, {}, in_memory()
def answer(request):
    is_read, key = request["type"] == "read", request["key"]
    if NAME == "n1":
        time.sleep(0 if is_read else LEASE)
        return local(request)
    if is_read and key in cache and time.monotonic() < cache[key][0]:
        return cache[key][1]
    end, reply = time.monotonic() + LEASE, ask(HOSTS[0], request)
    if "value" in reply:
        cache[key] = end, reply
    return reply
serve(answer)"#;

fn lease_test(node: &str, frozen: &str, code: i32) -> String {
    let fault =
        format!(r#"nemesis = "clock", kind = "freeze", nodes = ["{frozen}"], start = "300ms", duration = "3s""#);
    let system = SmallSystem::new(LEASES).node(node).faults(&[&fault]);
    system.test("--schedule faults.toml --nodes 2 --concurrency 4 --time-limit 5s", code)
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_lease_that_never_ends_is_a_violation() {
    let said = lease_test("", "n2", 1);
    assert!(said.contains("Linearizability violated") && said.contains("ms strayed on the monotonic clock"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_with_a_slow_clock_still_waits_for_the_end_of_a_lease() {
    lease_test("", "n1", 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_monotonic_clock_that_stays_right_is_named() {
    let said = lease_test("wall_clock_only = true", "n2", 0);
    assert!(said.contains("only the wall clock was wrong"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn all_clocks_and_waits_of_a_node_agree_through_faults_and_pauses() {
    let system = SmallSystem::new(include_str!("leases.py")).faults(&[
        r#"nemesis = "clock", kind = "freeze", target = "all", start = "300ms", duration = "1500ms""#,
        r#"nemesis = "pause", target = "all", start = "2s", duration = "300ms""#,
        r#"nemesis = "clock", kind = "drift", rate = 500, target = "all", start = "3s", duration = "1s""#,
    ]);
    system.test("--schedule faults.toml --time-limit 6s", 0);
    for mark in ["stood-still", "sleep", "event", "timer", "child"] {
        assert!(system.folder().join(mark).exists(), "{mark}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_wait_for_a_time_of_day_is_not_longer_because_the_clock_is_ahead() {
    let server = r#"
import ctypes
threading.Thread(target=serve, args=[in_memory()]).start()
start, libc, pair = time.time(), ctypes.CDLL(None), ctypes.c_long * 2
while time.time() < start + 1800:
    time.sleep(0.01)
libc.sem_timedwait((pair * 2)(), pair(*divmod(time.time_ns() + 10**7, 10**9)))
open("waited", "w")
threading.Event().wait()"#;
    let fault = r#"nemesis = "clock", kind = "jump", by = "1h", direction = "ahead", target = "all", start = "500ms", duration = "2s""#;
    let system = SmallSystem::new(server).faults(&[fault]);
    system.test("--schedule faults.toml --time-limit 3s", 0);
    assert!(system.folder().join("waited").exists());
}
