//! The comparison of replicas. n1 answers all clients, so only that comparison can see the copy of n2.

use super::{
    commands::{assert_says, machine},
    small_system::SmallSystem,
};

/// `APPLY` stands for what n2 does with a change.
const SERVER: &str = r#"
values, log = {}, []
def apply(request):
    log.append(request)
    return execute(values, request)
def answer(request):
    if request["type"] == "dump":
        return {"revision": len(log), "value": values}
    if NAME != "n1":
        return error(11, "not the primary")
    if request["type"] == "log":
        return {"log": log[request["from"]:]}
    return execute(values, request) if request["type"] == "read" else apply(request)
def follow():
    while NAME != "n1":
        time.sleep(0.5)
        for request in ask(HOSTS[0], {"type": "log", "from": len(log)}).get("log", []):
            APPLY
threading.Thread(target=follow, daemon=True).start()
serve(answer)
"#;
const OPTIONS: &str = "--nodes 2 --nemesis none --workload set --time-limit 2s --recovery 2s";

fn replicated(apply: &str) -> SmallSystem {
    SmallSystem::new(&SERVER.replace("APPLY", apply)).replace("system.toml", r#""add""#, r#""add", "dump""#)
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_slow_replica_is_valid_and_one_that_stays_behind_misses_a_limit() {
    assert!(replicated("time.sleep(0.2); apply(request)").simulate(OPTIONS, 0).contains("2 nodes have the same data"));
    let said = replicated("len(log) < 9 and apply(request)").simulate(OPTIONS, 3);
    assert!(said.contains("and n2 (revision 9) still had different data"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn other_data_at_the_same_revision_is_a_violation() {
    let system = replicated("log.append(request) if len(log) == 9 else apply(request)");
    let said = system.simulate(OPTIONS, 1);
    assert!(said.contains("Replica Agreement") && said.contains("only n1 has"), "{said}");
    assert!(system.folder().join("runs/latest/violation.png").exists());
    system.run("check latest", 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_digest_accuses_only_with_a_revision_and_its_failure_is_not_valid() {
    for (script, code) in [("echo same", 4), ("echo revision 1; echo {name}", 1), ("echo {name}", 3), ("exit 1", 2)] {
        let digest = format!("digest = ['sh', '-c', '{script}']");
        SmallSystem::new("serve(through_n1(in_memory()))").node(&digest).simulate(OPTIONS, code);
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_verdict_says_if_a_single_digest_was_compared_with_nothing() {
    let role = "[roles.idle]\ncommand = ['sh', '-c', 'echo up; exec sleep 99']\nready = 'log:up'\n[client]";
    let system = SmallSystem::new("serve(in_memory())").node("role = 'store'\ndigest = ['echo', 'same']");
    let said = system.replace("system.toml", "[client]", role).simulate("--nemesis none --time-limit 1s", 4);
    assert!(said.contains("only one node has `digest`"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_digest_has_to_change_although_the_data_may_end_as_it_began() {
    let server = "node.command = ['sh', '-c', 'touch queue; echo up; exec sleep 99']\nnode.ready = 'log:up'";
    let driver = "cd $WHITEWATER_SYSTEM; echo job >queue; sleep 0.2; : >queue; sleep 0.2";
    for (digest, code, part) in [
        ("cksum queue", 0, "2 nodes have the same data"),
        ("cat queue", 0, "2 nodes have the same data"),
        ("echo revision $(date +%s); echo ERR not allowed", 4, "it gave `ERR not allowed`"),
        ("cat no-queue | sort", 4, "no node showed any data"),
    ] {
        let file = format!("{server}\nnode.digest = ['sh', '-c', '{digest}']");
        assert_says(&machine(&file, &[("serial_driver_a", driver)]), "--nodes 2 --nemesis none", code, &[part]);
    }
}
