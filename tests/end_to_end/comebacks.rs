//! After the faults, every node has to come back and all data has to be read again. A verdict names what was not tested.

use super::small_system::SmallSystem;

const KILL_N3: &str = r#"nemesis = "kill", nodes = ["n3"], start = "1s", duration = "1s""#;
/// The fault lasts until the workload is over, so only the final reads meet the restarted node.
const OPTIONS: &str = "--nodes 3 --schedule faults.toml --time-limit 1500ms --recovery 3s";

/// Returns a system in which n1 has the data, and n3 answers in this way after its restart.
fn with_restarted(answer: &str) -> SmallSystem {
    let server = format!("usual = through_n1(in_memory())\nserve(({answer}) if is_restarted() else usual)");
    SmallSystem::new(&server).faults(&[KILL_N3])
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_never_becomes_ready_again_is_named() {
    let said = with_restarted("time.sleep(3600)").simulate(OPTIONS, 3);
    assert!(said.contains("node n3 did not come back within 3s"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_final_reads_ask_every_node_for_every_key() {
    let lacks_k2 = r#"lambda request: {"value": None} if request["key"] == "k2" else usual(request)"#;
    let said = with_restarted(lacks_k2).simulate(OPTIONS, 1);
    assert!(said.contains("read nil from `k2`"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_node_that_refuses_is_named_only_if_it_has_served() {
    let said = with_restarted(r#"lambda request: error(11, "broken")"#).simulate(OPTIONS, 3);
    assert!(said.contains("`read` at n3 did not work again in the time for recovery: error 11: broken"), "{said}");

    let followers = r#"serve(in_memory() if NAME == "n1" else lambda request: error(11, "not the leader"))"#;
    let said = SmallSystem::new(followers).faults(&[KILL_N3]).simulate(OPTIONS, 0);
    assert!(!said.contains("final read"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn data_that_cannot_be_read_again_fails_and_a_read_that_fails_once_does_not() {
    let system = |fails: &str| {
        let server = format!(
            "stored, is_late, tried = on_disk(), is_restarted(), []\n\
             def answer(request):\n    tried.append(request['key'])\n    \
             return error(13, 'bad block') if is_late and request['key'] == 'k1' and {fails} else stored(request)\n\
             serve(answer)"
        );
        SmallSystem::new(&server).faults(&[r#"nemesis = "kill", target = "all", start = "1s", duration = "1s""#])
    };
    let options = "--schedule faults.toml --time-limit 1500ms --recovery 3s";
    let said = system("True").simulate(options, 3);
    assert!(said.contains("acknowledged data could not be read again: no node answered for k1: error 13"), "{said}");
    system("tried.count('k1') < 4").simulate(options, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_kind_of_operation_that_never_succeeds_proves_nothing() {
    let server = "usual = in_memory()\nserve(lambda it: error(12, 'syntax') if it['type'] == 'cas' else usual(it))";
    let system = SmallSystem::new(server);
    let said = system.simulate("--nemesis none --time-limit 3s --rate 200", 4);
    assert!(system.run("check latest", 4).contains("no `cas` succeeded"));
    let (_, verdict) = said.rsplit_once("PROVED NOTHING").expect("a verdict");
    assert!(verdict.contains("no `cas` succeeded") && verdict.contains("error 12: syntax"), "{said}");
    // The first operation is no `cas`, because no value is known yet.
    let said = system.simulate("--nemesis none --time-limit 500ms --rate 0.1 --concurrency 1", 4);
    assert!(said.contains("no `cas` was tried") && system.run("check latest", 4).contains("was tried"), "{said}");
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn the_verdict_names_a_node_whose_power_failure_had_nothing_to_lose() {
    let power = r#"nemesis = "power", kind = "whole", target = "all", sync = 1, start = "500ms", duration = "100ms""#;
    let system =
        SmallSystem::new("serve(through_n1(on_disk()) if NAME == 'n1' else through_n1(None))").faults(&[power]);
    let said = system.simulate("--nodes 2 --schedule faults.toml --time-limit 4s", 0);
    let verdict = said.rsplit("VALID").next().expect("a verdict");
    assert!(verdict.contains("n2 stored nothing in the data folder") && !verdict.contains("n1"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn explain_names_the_fault_that_lost_a_write_and_only_a_node_that_said_it_answered() {
    // The restart of n1 loses k1, which clients cannot read until n3 has been restarted, too.
    let server = r#"
stored, is_late = on_disk() if NAME == "n1" else None, is_restarted()
if is_late and NAME == "n3":
    open("visible", "w").close()
def answer(request):
    if is_late and request["key"] == "k1":
        return {"value": None} if request["type"] == "read" and os.path.exists("visible") else error(11, "not yet")
    return stored(request)
serve(through_n1(answer))"#;
    let faults = [
        r#"nemesis = "kill", nodes = ["n1"], start = "1s", duration = "100ms""#,
        r#"nemesis = "kill", nodes = ["n3"], start = "2500ms", duration = "2s""#,
    ];
    let explained = |system: SmallSystem| {
        system.simulate("--nodes 3 --workload set --schedule faults.toml --time-limit 3s --rate 30", 1);
        system.run("explain latest", 0)
    };
    let said = explained(SmallSystem::new(server).faults(&faults));
    assert!(!said.contains("node n1") && said.contains("lacked it.") && said.contains("faults kill n1"), "{said}");
    let system = SmallSystem::new(server).faults(&faults);
    let said = explained(system.replace("client.py", r#"body = {"#, r#"body = {"node": "n1", "#));
    assert!(said.contains("node n1: read") && said.contains("n1 acknowledged `add"), "{said}");
}
