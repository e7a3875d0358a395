//! The client for described systems that speak the Redis protocol.

use crate::client::{
    Client, ClientSpec, Endpoint,
    resp::{OperationClient, RespMapping},
};
use std::{net::SocketAddr, sync::Arc};

pub(super) fn client(port: u16, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
    let at_port =
        |node: &Endpoint| Endpoint { name: node.name.clone(), address: SocketAddr::new(node.address.ip(), port) };
    let nodes = spec.nodes.iter().map(at_port).collect();
    Box::new(OperationClient::new(ClientSpec { nodes, ..spec }, mapping))
}
