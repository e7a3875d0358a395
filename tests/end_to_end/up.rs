//! A cluster that keeps running, and faults that are injected by hand.

use super::{endings::wait_for, processes_of, stderr, stdout, whitewater};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::TcpStream,
    process::Stdio,
};

fn is_serving(address: &str) -> bool {
    let mut answer = [0; 7];
    let ping = TcpStream::connect(address).and_then(|mut stream| {
        stream.write_all(b"*1\r\n$4\r\nPING\r\n")?;
        stream.read_exact(&mut answer)
    });
    ping.is_ok() && &answer == b"+PONG\r\n"
}

#[test]
fn faults_hit_a_cluster_that_runs_until_it_is_interrupted() {
    inject_by_hand("proxies");
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn faults_hit_a_cluster_in_a_sandbox() {
    inject_by_hand("sandbox");
}

fn inject_by_hand(network: &str) {
    let out = crate::folder_in_memory();
    let folder = out.path().join("up");
    let mut command = whitewater();
    command.args(["up", "--nodes", "3", "--network", network, "--out"]).arg(out.path());
    let mut up = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut lines = BufReader::new(up.stdout.take().unwrap()).lines().map(Result::unwrap);
    let nodes: Vec<String> = lines.by_ref().take(3).collect();
    let addresses: Vec<&str> = nodes.iter().filter_map(|line| line.split("  ").nth(1)).collect();
    assert!(nodes[0].starts_with("n1  127.0.0.1:") && addresses.iter().all(|node| is_serving(node)), "{nodes:?}");

    let inject =
        |words: &str| whitewater().arg("inject").arg("--cluster").arg(&folder).args(words.split(' ')).output().unwrap();
    let output = inject("kill n1 300ms");
    assert_eq!(output.status.code(), Some(0), "{network}: {}", stderr(&output));
    assert!(stdout(&output).starts_with("kill n1 is in force\nkill n1 is over: "), "{}", stdout(&output));
    assert!(is_serving(addresses[0]), "{network}: the address leads to the new process");
    let output = inject("kil n1");
    assert_eq!(output.status.code(), Some(254), "{}", stdout(&output));
    assert!(stderr(&output).contains("did you mean `kill`"), "{}", stderr(&output));

    // The lines of standard input do the same, and all faults can be ended early.
    let mut input = up.stdin.take().unwrap();
    writeln!(input, "pause n2 10m").unwrap();
    assert_eq!(lines.next().as_deref(), Some("pause n2 is in force"));
    assert!(stdout(&inject("status")).contains("n2  "));
    assert_eq!(stdout(&inject("heal")), "all faults are over\n");
    assert!(lines.next().is_some_and(|line| line.starts_with("pause n2 is over: ")));
    assert!(is_serving(addresses[1]));

    kill(Pid::from_raw(up.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(up.wait().unwrap().code(), Some(0), "{network}");
    assert!(!folder.exists());
    wait_for("the end of every node", || processes_of(out.path()).is_empty());
    let output = inject("kill n1");
    assert_eq!(output.status.code(), Some(254));
    assert!(stderr(&output).contains("whitewater up"), "{}", stderr(&output));
}
