//! The nodes of a run that speak the protocol, and the names by which they advertise themselves.

use std::{
    net::{IpAddr, SocketAddr},
    sync::Mutex,
};
use whitewater_engine::client::{Endpoint, HostNames};
use whitewater_model::lock;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Server {
    pub name: String,
    pub client: IpAddr,
    /// The address that no fault cuts.
    pub control: IpAddr,
}

/// Chooses one of the two addresses of a server.
#[derive(Clone, Copy)]
pub(crate) enum Route {
    Client,
    Control,
}

impl Server {
    pub(crate) fn address(&self, route: Route, port: u16) -> SocketAddr {
        match route {
            Route::Client => (self.client, port).into(),
            Route::Control => (self.control, port).into(),
        }
    }
}

pub(crate) struct Servers {
    /// The port for the first connection of a client.
    pub port: u16,
    /// The number of replicas of a new topic, if there are enough servers.
    pub replicas_max: usize,
    host_names: HostNames,
    started: Mutex<Vec<Server>>,
}

impl Servers {
    pub fn new(port: u16, replicas_max: usize, host_names: HostNames) -> Servers {
        Servers { port, replicas_max, host_names, started: Mutex::default() }
    }

    pub fn add(&self, server: Server) {
        let mut started = lock(&self.started);
        if !started.contains(&server) {
            started.push(server);
        }
    }

    pub fn all(&self) -> Vec<Server> {
        lock(&self.started).clone()
    }

    /// Returns the server that advertises this host. A single one may call itself anything, such as `localhost`.
    pub fn find(&self, host: &str) -> Option<Server> {
        let is_named = |server: &&Server| {
            let node = Endpoint { name: server.name.clone(), address: server.address(Route::Client, self.port) };
            self.host_names.is_host_of(&node, host)
        };
        match &lock(&self.started)[..] {
            [only] => Some(only.clone()),
            all => all.iter().find(is_named).cloned(),
        }
    }
}
