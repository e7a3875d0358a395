//! The configuration files of a server and of its Sentinel. Both keep what they learn in their file, for example which
//! server is the primary. So a restarted node must find the file as it left it.

use super::{PRIMARY, SENTINEL_PORT};
use crate::test::NodeSpec;
use std::{fs, net::SocketAddr, path::PathBuf};

/// The value of `down-after-milliseconds` until all nodes have started. A Sentinel that starts before the primary would
/// otherwise begin a fail-over.
const DOWN_AFTER_MS_AT_START: u64 = 600_000;
const FAIL_OVER_TIMEOUT_MS: u64 = 2000;

/// Returns a configuration file of a node. If it does not exist, writes its first version.
pub(super) fn file(node: &NodeSpec, name: &str, text: fn(&NodeSpec) -> String) -> PathBuf {
    let file = node.data.with_file_name(name);
    if !file.exists()
        && let Err(error) = fs::write(&file, text(node))
    {
        // The process ends at once without its file, and names it.
        crate::warnings::warn_about(&file, error);
    }
    file
}

pub(super) fn server(node: &NodeSpec) -> String {
    let primary = servers(node)[0];
    let replicates = match primary == node.client {
        true => String::new(),
        false => format!("replicaof {} {}\n", primary.ip(), primary.port()),
    };
    format!(
        "port {}\nbind {}\nprotected-mode no\ndir {:?}\nsave \"\"\nappendonly yes\n\
         repl-diskless-sync-delay 0\nrepl-ping-replica-period 1\nrepl-timeout 3\n{replicates}",
        node.client.port(),
        node.client.ip(),
        node.data
    )
}

/// The Sentinels are introduced to each other and to the replicas. They would need ten seconds to find them.
pub(super) fn sentinel(node: &NodeSpec) -> String {
    let servers = servers(node);
    let (primary, majority) = (servers[0], servers.len() / 2 + 1);
    let mut lines = vec![
        format!("port {SENTINEL_PORT}"),
        format!("bind {}", node.client.ip()),
        "protected-mode no".to_owned(),
        format!("sentinel myid {}", id(node.client)),
        format!("sentinel monitor {PRIMARY} {} {} {majority}", primary.ip(), primary.port()),
        format!("sentinel down-after-milliseconds {PRIMARY} {DOWN_AFTER_MS_AT_START}"),
        format!("sentinel failover-timeout {PRIMARY} {FAIL_OVER_TIMEOUT_MS}"),
        format!("sentinel parallel-syncs {PRIMARY} {}", servers.len()),
    ];
    for server in servers {
        let ip = server.ip();
        if server != primary {
            lines.push(format!("sentinel known-replica {PRIMARY} {ip} {}", server.port()));
        }
        if server != node.client {
            lines.push(format!("sentinel known-sentinel {PRIMARY} {ip} {SENTINEL_PORT} {}", id(server)));
        }
    }
    lines.join("\n") + "\n"
}

/// Returns the addresses of all servers. The first one is the first primary.
fn servers(node: &NodeSpec) -> Vec<SocketAddr> {
    let mut servers: Vec<_> = node.peers.iter().map(|peer| peer.client).chain([node.client]).collect();
    servers.sort_unstable();
    servers
}

/// Returns the identity of the Sentinel beside a server: 40 hexadecimal digits. An `a` stands for each dot of the address.
fn id(server: SocketAddr) -> String {
    format!("{:0>40}", server.ip().to_string().replace('.', "a"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::PeerSpec;

    fn node(number: u8) -> NodeSpec {
        let address = |number| SocketAddr::from(([10, 1, 0, number], 8000));
        let peer = |number| PeerSpec { name: format!("n{number}"), address: address(number), client: address(number) };
        NodeSpec {
            name: format!("n{number}"),
            data: format!("/my runs/n{number}/data").into(),
            trace: None,
            listen: address(number),
            client: address(number),
            control: address(number),
            peers: (1..=3).filter(|other| *other != number).map(peer).collect(),
            joins: false,
            spares: Vec::new(),
            seed: 1,
            allows_faults: true,
        }
    }

    #[test]
    fn the_first_node_is_the_primary_of_the_others() {
        assert!(!server(&node(1)).contains("replicaof"));
        let replica = server(&node(2));
        for line in ["replicaof 10.1.0.1 8000", "dir \"/my runs/n2/data\""] {
            assert!(replica.lines().any(|found| found == line), "{line} in {replica}");
        }
    }

    #[test]
    fn a_sentinel_knows_all_others_from_the_beginning() {
        let text = sentinel(&node(2));
        for line in [
            "sentinel myid 0000000000000000000000000000000010a1a0a2",
            "sentinel monitor main 10.1.0.1 8000 2",
            "sentinel known-replica main 10.1.0.2 8000",
            "sentinel known-replica main 10.1.0.3 8000",
            "sentinel known-sentinel main 10.1.0.1 26379 0000000000000000000000000000000010a1a0a1",
            "sentinel known-sentinel main 10.1.0.3 26379 0000000000000000000000000000000010a1a0a3",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} in {text}");
        }
        assert_eq!(text.matches("known-sentinel").count(), 2);
    }

    #[test]
    fn a_restarted_node_finds_its_file_as_it_left_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let node = NodeSpec { data: folder.path().join("data"), ..node(1) };
        let path = file(&node, "redis.conf", server);
        assert_eq!(fs::read_to_string(&path).expect("a file"), server(&node));
        fs::write(&path, "replicaof 10.1.0.2 8000").expect("written");
        assert_eq!(file(&node, "redis.conf", server), path);
        assert_eq!(fs::read_to_string(&path).expect("a file"), "replicaof 10.1.0.2 8000");
    }
}
