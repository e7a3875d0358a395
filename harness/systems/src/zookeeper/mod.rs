//! ZooKeeper. Every member serves clients. It answers reads itself, and passes writes on to the leader.

mod client;
mod configuration;
mod session;
mod status;
mod transaction;

use crate::{
    checker::replicas::Dump,
    client::{Client, ClientSpec, ConnectionClient, Endpoint, OperationKind, resp::RespMapping},
    future::within,
    system::{BoxFuture, Capabilities, Inspector, NodeSpec, NodeStatus, Profile, Program, Startup, System, SystemSpec},
    test::RunSpec,
};
use client::ZooKeeperConnection;
use session::Session;
use std::{
    ffi::OsString,
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
    sync::{Arc, LazyLock},
    time::Duration,
};
use transaction::Step;

const JAVA: Program = Program { name: "java", package: "default-jre-headless" };
/// The server. In the archives of the ZooKeeper project, its name contains the version.
const SERVER: Program = Program { name: "zookeeper.jar", package: "zookeeper" };
const MAIN: &str = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
/// The options with which Java starts quickly and uses little memory.
const JAVA_OPTIONS: [&str; 5] = [
    "-Xmx256m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:-UsePerfData",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
];
/// How long a fail-over may take. It needs about a second, but more than six on a busy machine.
const FAIL_OVER: Duration = Duration::from_secs(10);

/// An ensemble of ZooKeeper members.
#[derive(Clone, Copy, Debug, Default)]
pub struct ZooKeeperSystem;

impl System for ZooKeeperSystem {
    fn spec(&self) -> &SystemSpec {
        static SPEC: LazyLock<SystemSpec> = LazyLock::new(|| SystemSpec {
            takes_long_numbers: true,
            ..SystemSpec::new("zookeeper", "ZooKeeper, from Debian's package zookeeper", &[JAVA, SERVER])
        });
        &SPEC
    }

    fn profile(&self, test: &RunSpec) -> Profile {
        // A request may have 1 MiB.
        Profile { reads_at_every_node: true, value_bytes_max: Some(1_000_000), ..Profile::sandboxed(test, FAIL_OVER) }
    }

    fn command(&self, test: &RunSpec, node: &NodeSpec) -> Command {
        let mut command = JAVA.command(test);
        command.args(JAVA_OPTIONS).arg("-cp").arg(class_path(&SERVER.path(test).unwrap_or_default()));
        command.arg(MAIN).arg(configuration::write(node));
        command
    }

    fn status(&self, client: SocketAddr, limit: Duration) -> BoxFuture<'static, io::Result<NodeStatus>> {
        Box::pin(within(limit, status::ask(client)))
    }

    fn client(&self, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
        Box::new(ConnectionClient::<ZooKeeperConnection>::new(spec, mapping))
    }

    fn offers(&self, kind: OperationKind, _function: &str) -> bool {
        kind.is_standard() || kind == OperationKind::Delete
    }

    fn capabilities(&self) -> Capabilities<'_> {
        Capabilities { startup: self, inspector: self, ..Capabilities::default() }
    }
}

impl Startup for ZooKeeperSystem {
    fn prepare(&self, nodes: &[Endpoint]) -> BoxFuture<'static, io::Result<()>> {
        // Java loads most classes with the first requests, which can take more than a second.
        let members: Vec<_> = nodes.iter().map(|node| node.address).collect();
        Box::pin(async move {
            for member in members {
                let mut session = Session::open(member).await?;
                session.commit(&[Step::CheckRoot]).await.map_err(io::Error::other)?;
            }
            Ok(())
        })
    }
}

impl Inspector for ZooKeeperSystem {
    fn dump(&self, node: &NodeSpec) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        let member = node.control;
        Some(Box::pin(async move { Session::open(member).await?.dump().await.map_err(io::Error::other) }))
    }
}

/// Returns the class path of a server. Debian's server names its libraries itself, except for the one that writes the
/// log. In an archive, the libraries are beside the server, and the configuration of the log is in `conf`.
fn class_path(server: &Path) -> OsString {
    let folder = server.parent().unwrap_or(Path::new(""));
    let parts: [PathBuf; 2] = match server.ends_with(SERVER.name) {
        true => [server.to_owned(), folder.join("slf4j-simple.jar")],
        false => [folder.join("*"), folder.join("../conf")],
    };
    parts.map(PathBuf::into_os_string).join(":".as_ref())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_libraries_are_beside_the_server() {
        assert_eq!(
            class_path("/usr/share/java/zookeeper.jar".as_ref()),
            "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"
        );
        assert_eq!(class_path("/zk/lib/zookeeper-3.9.3.jar".as_ref()), "/zk/lib/*:/zk/lib/../conf");
    }
}
