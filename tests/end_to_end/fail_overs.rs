//! The times of faults follow the system, and a verdict says if there was no failover.

use super::small_system::SmallSystem;
use std::fs;

/// The leader renews a lease in the file `leader`, and another node takes it 1.5 s after that has stopped. Only the leader
/// serves. `FIRST` leads at the start.
const ELECTION: &str = r#"
import fcntl

def lease():
    # The setup of a slow node may remove the file at any moment.
    try:
        with open("leader") as file:
            return file.read(), time.time() - os.fstat(file.fileno()).st_mtime
    except FileNotFoundError:
        return "", 0

def stand():
    while True:
        leader, age = lease()
        if leader == NAME or (age > 1.5 if leader else NAME == "FIRST"):
            with open(NAME, "w") as file:
                file.write(NAME)
            os.replace(NAME, "leader")
        time.sleep(0.05)

def as_leader(answer):
    threading.Thread(target=stand).start()
    serve(lambda request: answer(request) if lease()[0] == NAME else error(11, "not the leader"))

def shared(request):
    with open("lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        values = json.load(open("values")) if os.path.exists("values") else {}
        reply = execute(values, request)
        with open("new", "w") as file:
            json.dump(values, file)
        os.replace("new", "values")
        return reply
"#;
const LEADER: &str = r#"leader = ["sh", "-c", "cat leader || true"]"#;

/// Returns a system in which `first` leads at the start, and whose leader answers in this way.
fn system(first: &str, answer: &str) -> SmallSystem {
    let server = format!("{}\nas_leader({answer})", ELECTION.replace("FIRST", first));
    SmallSystem::new(&server).node("fail_over = \"3s\"\nsetup = [\"rm\", \"-f\", \"leader\", \"values\"]")
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_loss_that_needs_a_fail_over_is_found_with_default_times() {
    let system = system("n2", "in_memory()").node(LEADER);
    let said = system.simulate("--nodes 3 --nemesis pause --workload set --fail-fast", 1);
    assert!(said.contains("leader changed") && !said.contains("--nemesis-interval"), "{said}");
    assert!(system.run("replay latest --targets anew", 1).contains("came back in 1 of 1 runs"));

    let said = system.simulate("--nodes 3 --nemesis pause --nemesis-interval 800ms --time-limit 3s", 0);
    let verdict = said.rsplit("VALID").next().expect("a verdict");
    assert!(verdict.contains("there was no failover") && verdict.contains("raise --nemesis-interval"), "{said}");
    assert!(said.split("not seen").nth(1).is_some_and(|rest| rest.contains("leader changed")), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_correct_system_passes_its_fail_overs_unless_there_is_no_time_for_one() {
    let system = system("n1", "shared").node(LEADER);
    // In a real run, a slow restart would outlast the lease, and so bring a failover even in the short test.
    let said = system.simulate("--nodes 3 --nemesis kill --time-limit 7s", 0);
    assert!(!said.contains("no failover"), "{said}");
    let first = &system.results()["faults"][0];
    let length = first["healed"].as_f64().expect("an end") - first["started"].as_f64().expect("a start");
    assert!(first["target"] == "leader" && length > 1.5e9, "{first}");

    let said = system.simulate("--nodes 3 --nemesis kill --time-limit 1s", 4);
    assert!(said.contains("there was no failover") && said.contains("raise --time-limit"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn without_a_known_leader_each_node_is_hit_in_turn() {
    let system = system("n3", "in_memory()");
    system.simulate("--nodes 3 --nemesis pause --workload set --fail-fast", 1);
    let results = system.results();
    let hit: Vec<_> = (0..3).map(|number| &results["faults"][number]["nodes"][0]).collect();
    assert_eq!(hit, ["n1", "n2", "n3"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn clients_return_to_the_only_node_that_serves() {
    // Each client times out once at n1, and the other nodes refuse everything.
    let server = r#"
values, count = {}, 0
def answer(request):
    global count
    count += 1
    if count == 20:
        time.sleep(1.5)
    return execute(values, request)
serve(answer if NAME == "n1" else lambda request: error(11, "not the leader"))"#;
    let system = SmallSystem::new(server).node("fail_over = \"3s\"");
    for concurrency in [2, 3] {
        let options = format!("--nodes 3 --concurrency {concurrency} --nemesis none --time-limit 8s");
        let said = system.simulate(&options, 0);
        let results = system.results();
        let windows = results["availability"]["windows"].as_array().expect("windows");
        assert!(windows[10..].iter().any(|window| window["ok"].as_u64() > Some(0)), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_start_of_a_client_is_neither_latency_nor_outage() {
    let server = r#"
values, count = {}, 0
def answer(request):
    global count
    count += 1
    return error(13, "once") if count in (20, 21) else execute(values, request)
serve(answer)"#;
    let system = SmallSystem::new(server).node("fail_over = \"1s\"");
    let system = system.replace("client.py", "import sys\n", "import sys\nimport time\n\ntime.sleep(2)\n");
    system.simulate("--concurrency 1 --nemesis none --time-limit 6s", 0);
    let history = fs::read_to_string(system.folder().join("runs/latest/history.jsonl")).expect("a history");
    let time = |line: &str| serde_json::from_str::<serde_json::Value>(line).expect("JSON")["time"].as_u64();
    let times: Vec<u64> = history.lines().filter_map(time).collect();
    assert!(times.windows(2).any(|pair| pair[1] - pair[0] > 2_000_000_000), "a client was started again");
    assert!(times.chunks(2).all(|operation| operation[1] - operation[0] < 2_000_000_000));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn shrink_measures_a_trial_and_says_why_it_failed() {
    let system = SmallSystem::new("serve(in_memory())").node("fail_over = \"1s\"");
    let system = system.faults(&[r#"nemesis = "kill", target = "all", start = "500ms", duration = "100ms""#]);
    system.test("--schedule faults.toml --workload set --time-limit 2s", 1);
    let system = system.replace("server.py", "in_memory()", "on_disk()");
    let said = system.run("shrink latest --budget 10s", 4);
    assert!(said.contains("at a time, by what the first one cost") && said.contains("nothing to shrink"), "{said}");
    assert!(said.contains(": no violation was found") || said.contains(": no checker found a violation"), "{said}");
}
