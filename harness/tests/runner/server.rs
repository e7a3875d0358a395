//! A RESP server whose responses are chosen by the test.

use std::sync::{Arc, Mutex};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpSocket, TcpStream},
};
use whitewater_engine::client::{Endpoint, Reply, ReplyReader};

/// The server's response to a request.
pub enum Act {
    Send(Vec<u8>),
    SendAndClose(Vec<u8>),
    /// Sends nothing and keeps the connection open.
    Silence,
    /// Sends these bytes repeatedly until the client closes the connection.
    Flood(Vec<u8>),
}

pub fn send(text: impl Into<String>) -> Act {
    Act::Send(text.into().into_bytes())
}

/// A bound socket, which refuses connections until it listens. No other test gets its port while it exists.
pub struct Place {
    socket: TcpSocket,
    pub endpoint: Endpoint,
}

/// Binds `count` sockets and names them `n1`, `n2`, …
pub fn places(count: usize) -> Vec<Place> {
    let mut places = Vec::new();
    for number in 1..=count {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.bind(([127, 0, 0, 1], 0).into()).expect("a port");
        let address = socket.local_addr().expect("an address");
        places.push(Place { socket, endpoint: Endpoint { name: format!("n{number}"), address } });
    }
    places
}

pub fn endpoints(places: &[Place]) -> Arc<[Endpoint]> {
    places.iter().map(|place| place.endpoint.clone()).collect()
}

/// The requests that a server has received, each with its words joined by spaces.
pub type Requests = Arc<Mutex<Vec<String>>>;

impl Place {
    pub fn listen(self) -> TcpListener {
        self.socket.listen(128).expect("a listener")
    }

    /// Serves until the end of the test and returns the log of requests. `act` chooses the response to each of them.
    pub fn serve(self, act: impl Fn(&[String]) -> Act + Send + Sync + 'static) -> Requests {
        let (requests, act) = (Requests::default(), Arc::new(act));
        let log = Arc::clone(&requests);
        let listener = self.listen();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, Arc::clone(&log), Arc::clone(&act)));
            }
        });
        requests
    }
}

async fn serve(mut stream: TcpStream, log: Requests, act: Arc<impl Fn(&[String]) -> Act>) {
    // A RESP request is an array of bulk strings, so the parser for replies can read it.
    let (mut reader, mut bytes) = (ReplyReader::default(), [0; 1024]);
    loop {
        while let Some(request) = reader.take().expect("clients speak RESP") {
            let words = words(request);
            log.lock().expect("no panic").push(words.join(" "));
            match act(&words) {
                Act::Send(bytes) => drop(stream.write_all(&bytes).await),
                Act::SendAndClose(bytes) => return drop(stream.write_all(&bytes).await),
                Act::Silence => {}
                Act::Flood(bytes) => while stream.write_all(&bytes).await.is_ok() {},
            }
        }
        match stream.read(&mut bytes).await {
            Ok(count) if count > 0 => reader.push(&bytes[..count]),
            _ => return,
        }
    }
}

fn words(request: Reply) -> Vec<String> {
    let Reply::Array(words) = request else { panic!("not a request: {request:?}") };
    let word = |word| match word {
        Reply::Bulk(bytes) => String::from_utf8(bytes).expect("text"),
        other => panic!("not a word: {other:?}"),
    };
    words.into_iter().map(word).collect()
}
