//! The client for described systems that speak the Redis protocol.

use crate::client::{
    Client, ClientSpec, DataType, Endpoint,
    resp::{OperationClient, RespMapping, ScriptClient},
};
use std::{net::SocketAddr, sync::Arc};

pub(super) fn client(port: u16, spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> Box<dyn Client> {
    let at_port =
        |node: &Endpoint| Endpoint { name: node.name.clone(), address: SocketAddr::new(node.address.ip(), port) };
    let nodes = spec.nodes.iter().map(at_port).collect();
    let client = OperationClient::new(ClientSpec { nodes, ..spec }, mapping);
    if spec.data == DataType::Register { Box::new(ScriptClient::new(client)) } else { Box::new(client) }
}
