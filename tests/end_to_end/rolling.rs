//! Rolling restarts and upgrades: the nodes stop and start one after another, while clients write without a pause.

use super::nodes::{Client, Node, Reply, ask_leader, assert_safe, eventually, leader};
use std::{
    net::SocketAddr,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

const CLIENTS: usize = 4;

/// The number of writes by their outcome.
#[derive(Debug, Default)]
struct Written {
    acknowledged: i64,
    unknown: i64,
}

/// Increments a counter until `is_done`, and follows redirections.
fn write(key: &str, nodes: &[SocketAddr], is_done: &AtomicBool) -> Written {
    let (mut written, mut at) = (Written::default(), 0);
    let mut client: Option<Client> = None;
    while !is_done.load(Ordering::Relaxed) {
        let Some(connected) = client.as_mut() else {
            at += 1;
            client = Client::connect(nodes[at % nodes.len()]);
            continue;
        };
        match connected.ask(&["INCR", key]) {
            Some(Reply::Integer(_)) => written.acknowledged += 1,
            Some(Reply::Error(error)) => match error.split(' ').collect::<Vec<_>>()[..] {
                ["MOVED", _, address] => client = Client::connect(address.parse().expect("an address")),
                ["CLUSTERDOWN", ..] => thread::sleep(Duration::from_millis(10)),
                _ => written.unknown += 1,
            },
            _ => {
                written.unknown += 1;
                client = None;
            }
        }
    }
    written
}

/// Calls `change` while clients write. Checks that no acknowledged write is lost and none is executed twice, and returns
/// the number of writes with an unknown outcome.
fn while_clients_write(nodes: &mut [Node], change: impl FnOnce(&mut [Node])) -> i64 {
    let addresses: Vec<SocketAddr> = nodes.iter().map(|node| node.client).collect();
    let keys: Vec<String> = (0..CLIENTS).map(|number| format!("counter-{number}")).collect();
    let (addresses, is_done) = (&addresses, &AtomicBool::new(false));
    let written: Vec<Written> = thread::scope(|scope| {
        let clients: Vec<_> = keys.iter().map(|key| scope.spawn(move || write(key, addresses, is_done))).collect();
        // The clients must also end if the change fails, because the scope waits for them.
        let changed = catch_unwind(AssertUnwindSafe(|| change(nodes)));
        is_done.store(true, Ordering::Relaxed);
        let written = clients.into_iter().map(|client| client.join().expect("the client ends")).collect();
        changed.unwrap_or_else(|panic| resume_unwind(panic));
        written
    });
    for (key, Written { acknowledged, unknown }) in keys.iter().zip(&written) {
        let Reply::Text(counted) = ask_leader(nodes, &["GET", key]) else { panic!("{key} is no counter") };
        let counted: i64 = counted.parse().expect("a number");
        assert!((*acknowledged..=acknowledged + unknown).contains(&counted), "{key} is {counted}: {written:?}");
        assert!(*acknowledged > 0, "{written:?}");
    }
    written.iter().map(|written| written.unknown).sum()
}

/// Stops a node, starts it again, and waits until it has caught up.
fn restart(nodes: &mut [Node], at: usize, program: Option<&str>) {
    assert_eq!(nodes[at].stop(), Some(0), "{}", nodes[at].log());
    nodes[at].set_program(program);
    nodes[at].start();
    let commit = leader(nodes).number("commit");
    eventually("it has caught up", || (nodes[at].number("applied") >= commit).then_some(()));
}

fn founded(program: Option<&str>, options: &str) -> (crate::Folder, Vec<Node>) {
    let folder = crate::folder_in_memory();
    let mut nodes = Node::founders(3, folder.path(), options);
    for node in &mut nodes {
        node.set_program(program);
        node.start();
    }
    assert_eq!(ask_leader(&nodes, &["SET", "k", "v"]), Reply::text("OK"));
    (folder, nodes)
}

#[test]
fn rolling_restart_leaves_no_write_without_an_outcome() {
    // With a short timeout, a busy machine would cause elections, which may leave writes without an outcome.
    let (_folder, mut nodes) = founded(None, "--election-timeout 2s..3s");
    let unknown = while_clients_write(&mut nodes, |nodes| (0..3).for_each(|at| restart(nodes, at, None)));
    assert_eq!(unknown, 0);
    assert_safe(nodes);
}

/// `WHITEWATER_EARLIER` is the command that starts a node of commit 82548dc, such as `/old/whitewater node`.
#[test]
#[ignore = "needs the program of an earlier version"]
fn cluster_is_upgraded_and_downgraded_node_by_node() {
    let earlier = std::env::var("WHITEWATER_EARLIER").expect("the command of the earlier version");
    for options in ["", "--reads lease"] {
        let (_folder, mut nodes) = founded(Some(&earlier), options);
        while_clients_write(&mut nodes, |nodes| {
            for program in [None, Some(earlier.as_str()), None] {
                (0..3).for_each(|at| restart(nodes, at, program));
            }
        });
        assert_safe(nodes);
    }
}
