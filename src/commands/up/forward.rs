//! Carries connections from the loopback network of this machine to nodes in a sandbox.

use std::{
    io,
    net::{SocketAddr, TcpListener},
};
use tokio::{
    io::copy_bidirectional,
    net::{self, TcpStream},
};
use whitewater_engine::cluster::Cluster;

/// Returns the addresses at which clients reach the nodes. Without `ports`, these are the nodes' own ones. Otherwise,
/// each of these sockets leads to a node as long as the runtime exists.
pub fn open(cluster: &Cluster, ports: Vec<TcpListener>) -> io::Result<Vec<(String, SocketAddr)>> {
    let nodes = cluster.nodes().iter().map(|node| (node.clone(), cluster.client_address(node)));
    if ports.is_empty() {
        return Ok(nodes.collect());
    }
    let forwarded = nodes.zip(ports).map(|((name, node), port)| {
        let address = port.local_addr()?;
        port.set_nonblocking(true)?;
        tokio::spawn(forward(net::TcpListener::from_std(port)?, node));
        Ok((name, address))
    });
    forwarded.collect()
}

async fn forward(port: net::TcpListener, node: SocketAddr) {
    while let Ok((mut client, _)) = port.accept().await {
        tokio::spawn(async move {
            // A client whose node is down sees a closed connection.
            let mut server = TcpStream::connect(node).await?;
            copy_bidirectional(&mut client, &mut server).await
        });
    }
}
