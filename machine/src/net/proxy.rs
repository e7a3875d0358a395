//! The proxy of one link. It listens for the whole run, so its address stays valid however often the nodes at both ends
//! of the link restart. Each connection is relayed by a separate task.

use super::{Target, relay, table::SharedLink};
use crate::{machine, warnings::warn};
use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};
use tokio::{
    net::{TcpListener, TcpStream},
    task::{AbortHandle, JoinSet},
    time::sleep,
};

/// The state that all connections of a link share.
pub(super) struct Proxy {
    pub link: Arc<SharedLink>,
    pub target: Target,
}

/// Opens a listener, and relays its connections in a separate task.
pub(super) async fn open(link: Arc<SharedLink>, target: Target) -> io::Result<OpenProxy> {
    let proxy = Arc::new(Proxy { link, target });
    OpenProxy::listen(move |source| {
        proxy.link.counters.lock().connections += 1;
        relay::run(proxy.clone(), source)
    })
    .await
}

/// A listener on the loopback address. Dropping it ends its task, which owns the tasks of all its connections.
pub(super) struct OpenProxy {
    pub address: SocketAddr,
    task: AbortHandle,
}

impl OpenProxy {
    /// Runs `relay` for each connection, in a task of its own.
    pub async fn listen<F>(relay: impl Fn(TcpStream) -> F + Send + 'static) -> io::Result<OpenProxy>
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let accept = async move {
            let mut relays = JoinSet::new();
            loop {
                match listener.accept().await {
                    Ok((source, _)) => drop(relays.spawn(relay(source))),
                    Err(error) => {
                        // Most likely, there are too many open files. This is temporary, and retrying without a pause
                        // would not help.
                        machine::note(&error);
                        warn(&format!("a proxy cannot accept a connection: {error}"));
                        sleep(Duration::from_millis(50)).await;
                    }
                }
                while relays.try_join_next().is_some() {}
            }
        };
        Ok(OpenProxy { address, task: tokio::spawn(accept).abort_handle() })
    }
}

impl Drop for OpenProxy {
    fn drop(&mut self) {
        self.task.abort();
    }
}
