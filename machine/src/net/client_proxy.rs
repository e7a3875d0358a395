//! Proxies between clients and nodes, so that clients can be cut off from nodes that still reach each other. A proxy
//! forwards bytes without interpreting them, so it cannot drop some of them and continue. A connection that was
//! affected by a cut is therefore reset when the cut is over, and never resumed.

use super::{outlet::reset_on_close, proxy::OpenProxy};
use crate::{lock, machine};
use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
};
use tokio::{
    io::{AsyncReadExt, copy_bidirectional},
    net::TcpStream,
    sync::watch,
};

/// The counts of the proxies of some nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClientProxyCounters {
    /// Connections that were affected by a cut. They carried no more data, and were reset when the cut was over.
    pub connections_cut: u64,
    /// Bytes from clients that were dropped.
    pub bytes_dropped: u64,
}

impl ClientProxyCounters {
    #[doc(hidden)]
    pub fn total(parts: impl Iterator<Item = ClientProxyCounters>) -> ClientProxyCounters {
        parts.fold(ClientProxyCounters::default(), |sum, part| ClientProxyCounters {
            connections_cut: sum.connections_cut + part.connections_cut,
            bytes_dropped: sum.bytes_dropped + part.bytes_dropped,
        })
    }
}

/// The proxies in front of some nodes. Dropping them closes every connection.
#[derive(Default)]
pub struct ClientProxies(BTreeMap<String, ClientProxy>);

struct ClientProxy {
    open: OpenProxy,
    shared: Arc<Shared>,
}

struct Shared {
    node: SocketAddr,
    state: watch::Sender<State>,
    counters: Mutex<ClientProxyCounters>,
}

/// The number of cuts in force, and the number of cuts ever made. The latter reveals a cut that was over before a
/// connection checked the former.
#[derive(Clone, Copy, Default)]
struct State {
    cuts: u32,
    cuts_made: u64,
}

impl ClientProxies {
    /// Opens a proxy in front of each of these nodes, in the current runtime.
    ///
    /// # Errors
    /// Returns an error if a proxy cannot listen.
    pub async fn open(nodes: Vec<(String, SocketAddr)>) -> io::Result<ClientProxies> {
        let mut proxies = BTreeMap::new();
        for (name, node) in nodes {
            let shared = Arc::new(Shared { node, state: watch::Sender::default(), counters: Mutex::default() });
            let of_relays = shared.clone();
            let open = OpenProxy::listen(move |client| relay(of_relays.clone(), client)).await?;
            proxies.insert(name, ClientProxy { open, shared });
        }
        Ok(ClientProxies(proxies))
    }

    /// Returns the address at which clients reach a node, or `None` if it has no proxy.
    pub fn address(&self, node: &str) -> Option<SocketAddr> {
        self.0.get(node).map(|proxy| proxy.open.address)
    }

    /// Cuts clients off from these nodes immediately, including existing connections. Cuts are counted, as in
    /// [`Network::cut`](super::Network::cut).
    pub fn cut(&self, nodes: &[String]) {
        self.change(nodes, |state| {
            state.cuts += 1;
            state.cuts_made += 1;
        });
    }

    /// Removes one cut from each of these nodes.
    pub fn restore(&self, nodes: &[String]) {
        self.change(nodes, |state| state.cuts = state.cuts.saturating_sub(1));
    }

    /// Returns the total counts of the proxies of these nodes.
    pub fn counters(&self, nodes: &[String]) -> ClientProxyCounters {
        ClientProxyCounters::total(nodes.iter().filter_map(|node| Some(*lock(&self.0.get(node)?.shared.counters))))
    }

    fn change(&self, nodes: &[String], change: impl Fn(&mut State)) {
        for proxy in nodes.iter().filter_map(|node| self.0.get(node)) {
            proxy.shared.state.send_modify(&change);
        }
    }
}

async fn relay(shared: Arc<Shared>, mut client: TcpStream) {
    let mut state = shared.state.subscribe();
    let before = *state.borrow();
    client.set_nodelay(true).ok();
    let mut node = None;
    let is_over = tokio::select! {
        biased;
        _ = state.wait_for(|now| now.cuts > 0 || now.cuts_made != before.cuts_made) => false,
        () = carry(&shared, &mut client, &mut node) => true,
    };
    if !is_over {
        lock(&shared.counters).connections_cut += 1;
        drop_until_restored(&shared, &mut client, &mut state).await;
        reset_on_close(&client);
        node.iter().for_each(reset_on_close);
    }
}

/// Connects to the node, and copies bytes in both directions until one side has closed the connection.
async fn carry(shared: &Shared, client: &mut TcpStream, node: &mut Option<TcpStream>) {
    match TcpStream::connect(shared.node).await {
        Ok(stream) => {
            stream.set_nodelay(true).ok();
            // An error, such as a reset by one side, also ends the connection.
            let _ = copy_bidirectional(client, node.insert(stream)).await;
        }
        // The client gets a reset, as it would from the kernel of a node that does not listen.
        Err(error) => {
            machine::note(&error);
            reset_on_close(client);
        }
    }
}

/// Drops what the client sends until no cut is in force. If the client closes the connection, the node is not notified
/// before that.
async fn drop_until_restored(shared: &Shared, client: &mut TcpStream, state: &mut watch::Receiver<State>) {
    let mut scratch = [0; 4096];
    let mut is_open = true;
    loop {
        tokio::select! {
            biased;
            _ = state.wait_for(|now| now.cuts == 0) => return,
            read = client.read(&mut scratch), if is_open => match read {
                Ok(count @ 1..) => lock(&shared.counters).bytes_dropped += count as u64,
                Ok(0) | Err(_) => is_open = false,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::io::AsyncWriteExt;
    use tokio::{net::TcpListener, time::sleep};

    async fn echo(listener: TcpListener) {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                let (mut read, mut write) = stream.split();
                let _ = tokio::io::copy(&mut read, &mut write).await;
            });
        }
    }

    async fn ask(stream: &mut TcpStream, question: &[u8; 5]) -> io::Result<[u8; 5]> {
        stream.write_all(question).await?;
        let mut answer = [0; 5];
        stream.read_exact(&mut answer).await.map(|_| answer)
    }

    #[tokio::test]
    async fn client_is_cut_off_and_its_connection_does_not_outlive_that() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a listener");
        let node = listener.local_addr().expect("an address");
        tokio::spawn(echo(listener));
        let proxies = ClientProxies::open(vec![("n1".to_owned(), node)]).await.expect("a proxy");
        let connect = || TcpStream::connect(proxies.address("n1").expect("a proxy"));
        let nodes = ["n1".to_owned()];
        let mut before = connect().await.expect("a connection");
        assert_eq!(ask(&mut before, b"hello").await.expect("an answer"), *b"hello");

        proxies.cut(&nodes);
        proxies.cut(&nodes);
        proxies.restore(&nodes);
        let mut meanwhile = connect().await.expect("the kernel knows nothing of a cut");
        let (mut asked, mut asked_too) =
            (Box::pin(ask(&mut before, b"again")), Box::pin(ask(&mut meanwhile, b"again")));
        while proxies.counters(&nodes) != (ClientProxyCounters { connections_cut: 2, bytes_dropped: 10 }) {
            tokio::select! {
                answer = &mut asked => panic!("{answer:?}"),
                answer = &mut asked_too => panic!("{answer:?}"),
                () = sleep(Duration::from_millis(1)) => {}
            }
        }
        proxies.restore(&nodes);
        assert!(asked.await.is_err() && asked_too.await.is_err(), "both are reset, and the answers never come");
        let mut after = connect().await.expect("a connection");
        assert_eq!(ask(&mut after, b"after").await.expect("an answer"), *b"after");
    }
}
