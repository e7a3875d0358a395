//! Tests of the data that the trials of a search get from a `setup` in another run.

use super::{commands::machine, small_system::SmallSystem};
use std::{collections::BTreeSet, fs};

const TRIALS: usize = 6;
/// It costs much more than a copy of its data.
const SETUP: &str = "od -An -N8 -tx8 /dev/urandom > {data}/token; chmod 700 {data}; sleep 1; echo set up";
const NOTE_TOKEN: &str = "cat token >> $WHITEWATER_SYSTEM/tokens";

/// Returns a system whose setup has further steps, and whose first script checks a condition.
fn system(steps: &str, condition: &str, keys: &str) -> SmallSystem {
    let first = format!("{NOTE_TOKEN}; test $(stat -c %a .) = 700 && {condition}");
    machine(
        &format!("node.setup = ['sh', '-ec', '{SETUP}; {steps}']\n{keys}"),
        &[("first_a", &first), ("serial_driver_a", "sleep 0.2"), ("eventually_a", "true")],
    )
    .file("tokens", "")
}

/// Returns how many trials have got the token of an earlier one.
#[track_caller]
fn repeated_tokens(system: &SmallSystem, world: &str) -> usize {
    let options =
        format!("{world} --nemesis kill --sources random --time-limit 1s --trials {TRIALS} --jobs 1 --seed 1");
    system.run(&format!("search --system system.toml {options}"), 0);
    let tokens = fs::read_to_string(system.folder().join("tokens")).expect("tokens");
    assert!(tokens.lines().count() >= TRIALS, "{tokens}");
    tokens.lines().count() - BTreeSet::from_iter(tokens.lines()).len()
}

#[test]
#[ignore = "needs a sandbox"]
fn trials_share_the_data_of_a_setup_that_changes_nothing_else() {
    let steps =
        "echo 1 > /tmp/scratch; rm /tmp/scratch; cd {data}; mkdir a; ln -s a link; touch old; sleep 0.05; touch new";
    for world in ["--deterministic", "--real"] {
        assert!(
            repeated_tokens(&system(steps, "test -d link && find new -newer old | grep new", ""), world) >= 2,
            "{world}"
        );
    }
    assert_eq!(repeated_tokens(&system("true", "true", "node.keep_setup = false"), "--deterministic"), 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_setup_with_another_effect_runs_in_each_trial() {
    let cases = [
        ("echo 1 > /tmp/left", "test -e /tmp/left"),
        ("echo 1 > {data}/../left", "test -e ../left"),
        ("ln -s /tmp {data}/link; echo 1 > {data}/link/left", "test -e /tmp/left"),
        ("echo 0 > state", "echo 1 >> $WHITEWATER_SYSTEM/state && test $(wc -l < $WHITEWATER_SYSTEM/state) = 2"),
        ("sleep 1000 & echo $! > {data}/pid", "kill -0 $(cat pid)"),
    ];
    for (steps, condition) in cases {
        assert_eq!(repeated_tokens(&system(steps, condition, ""), "--deterministic"), 0, "{steps}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn trials_do_not_share_data_that_depends_on_an_address_or_on_the_identity_of_a_file() {
    for (world, fact) in
        [("--real", "hostname -i"), ("--real", "stat -c %i token"), ("--deterministic", "stat -c %Z token")]
    {
        let system = system(&format!("cd {{data}}; {fact} | cksum > sum"), &format!("{fact} | cksum | cmp - sum"), "");
        assert_eq!(repeated_tokens(&system, world), 0, "{fact}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn only_the_nodes_that_use_the_network_run_their_own_setups() {
    let setup = "od -An -N8 -tx8 /dev/urandom > {data}/token; sleep 1; test {name} = n1 || \
        until python3 -S -c \"import socket; socket.create_connection((\\\"n1\\\", 99))\"; do sleep 0.1; done";
    let server = "echo {name} $(cat {data}/token) >> tokens; exec python3 -S listen.py";
    let keys = format!(
        "node.setup = ['sh', '-ec', '{setup}']\nnode.command = ['sh', '-c', '{server}']\nnode.ready = 'tcp:99'\ntest.nodes = 2"
    );
    let system = machine(&keys, &[("serial_driver_a", "sleep 0.2"), ("eventually_a", "true")])
        .file("listen.py", "import socket\nserver = socket.create_server(('', 99))\nwhile True: server.accept()");
    let options =
        format!("--deterministic --nemesis pause --sources random --time-limit 1s --trials {TRIALS} --seed 1");
    system.run(&format!("search --system system.toml {options}"), 0);
    let tokens = fs::read_to_string(system.folder().join("tokens")).expect("tokens");
    let distinct = |node| BTreeSet::from_iter(tokens.lines().filter(|line| line.starts_with(node))).len();
    assert!(distinct("n1") + 2 <= distinct("n2"), "{tokens}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_finding_replays_without_its_search_and_follows_a_changed_setup() {
    let check = "test -e repaired || test ! -e $WHITEWATER_NOTES/cut || { echo it is broken; exit 1; }";
    let driver = "cd $WHITEWATER_NOTES; mkdir busy || touch cut; sleep 0.5; rmdir busy";
    let system =
        machine("node.setup = ['sh', 'setup.sh', '{data}']", &[("serial_driver_a", driver), ("eventually_a", check)])
            .file("setup.sh", "sleep 1");
    let options = "--deterministic --nemesis kill --sources random --trials 4 --jobs 1 --seed 1 --concurrency 1 --fail-fast --pack";
    system.run(&format!("search --system system.toml {options}"), 1);
    let run = "runs/search/findings/1/run";
    let test = fs::read_to_string(system.folder().join(run).join("test.json")).expect("a test");
    assert!(test.contains("\"setups\": \"kept\""), "{test}");
    assert!(system.run(&format!("replay {run}"), 1).contains(super::elsewhere::EXACT));

    let system = system.file("setup.sh", "sleep 1; touch $1/repaired");
    assert!(system.run(&format!("replay {run} --packed"), 1).contains(super::elsewhere::EXACT));
    assert!(system.run(&format!("replay {run}"), 0).contains("the result of the setup of n1"));
}
