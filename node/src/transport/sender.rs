//! The sending end of a link.

use super::{
    counts::LinkCounts,
    frame::{Frame, Greeting, Introduction, decode},
    outbox::Outbox,
    passport::{OwnStamp, Passport, Refusal, Stamp},
};
use crate::raft::{Message, NodeId};
use bytes::BytesMut;
use std::{
    io::{self, ErrorKind},
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    net::TcpStream,
    sync::mpsc,
    task::{spawn_blocking, yield_now},
    time::sleep,
};

/// The maximum size of the messages that wait for a slow peer, in bytes. Further messages are dropped.
const WAITING_BYTES_MAX: usize = 16 << 20;
/// The maximum size of an incomplete answer from a peer, in bytes. A refusal is shorter.
const ANSWER_BYTES_MAX: usize = 256;
const RETRY_MIN: Duration = Duration::from_millis(10);
const RETRY_MAX: Duration = Duration::from_millis(100);
/// The delay after a refusal. It is longer because the peer refuses this node until an operator intervenes.
const RETRY_REFUSED: Duration = Duration::from_secs(1);

/// The sending end of the link to one peer.
///
/// The thread that adds messages also writes them to the connection. A task sends only what the network does not accept
/// at once, because waking a task for each message would take about as long as sending it.
#[derive(Clone, Debug)]
pub struct Sender {
    link: Arc<Mutex<Link>>,
    /// Notifies the task that messages were left, or that the peer can be reached. The task ends when this end of the
    /// channel is dropped.
    left: mpsc::Sender<()>,
}

#[derive(Debug)]
struct Link {
    stamp: Arc<OwnStamp>,
    /// `None` while there is no connection.
    stream: Option<Arc<TcpStream>>,
    waiting: Outbox,
    /// The first frame of each connection.
    greeting: Option<Greeting>,
    counts: Arc<LinkCounts>,
}

impl Sender {
    /// Starts a task that maintains a connection to the peer. A greeting is needed if the peer may not know this node
    /// yet.
    pub fn start(
        peer: NodeId,
        address: SocketAddr,
        passport: &Passport,
        greeting: Option<Greeting>,
        counts: Arc<LinkCounts>,
    ) -> Sender {
        let Passport { stamp, refusals } = passport.clone();
        let link = Link { stamp, stream: None, waiting: Outbox::default(), greeting, counts };
        let link = Arc::new(Mutex::new(link));
        let (left, lefts) = mpsc::channel(1);
        tokio::spawn(keep_connected(peer, address, link.clone(), refusals, lefts));
        Sender { link, left }
    }

    /// Adds a message to those that the next [`flush`](Sender::flush) sends, or drops it if too much data is waiting.
    pub fn add(&self, message: &Message) {
        lock(&self.link).put(|stamp, waiting| waiting.add(stamp, message));
    }

    /// Like [`add`](Sender::add), for an introduction.
    pub fn add_introduction(&self, introduction: &Introduction) {
        lock(&self.link).put(|stamp, waiting| waiting.add_introduction(stamp, introduction));
    }

    /// Tries to connect at once if there is no connection. Called after a message from the peer, which shows that it is
    /// running.
    pub fn hurry(&self) {
        let mut link = lock(&self.link);
        if link.stream.is_none() {
            // The waiting data was meant for a connection attempt that failed.
            link.waiting.clear();
            let _ = self.left.try_send(());
        }
    }

    /// Sends what the network accepts without waiting. The task sends the rest later, or drops it if there is no
    /// connection.
    pub fn flush(&self) {
        // An error can be ignored here. The task that reads from the connection also notices its loss.
        if let Ok(false) = lock(&self.link).write() {
            // If the channel is full, the task already has a notification.
            let _ = self.left.try_send(());
        }
    }
}

impl Link {
    fn put(&mut self, add: impl FnOnce(Stamp, &mut Outbox)) {
        // A connection that accepts no more data is a slow network, and a slow network may lose messages.
        let has_room = self.waiting.len() < WAITING_BYTES_MAX;
        if has_room {
            add(self.stamp.get(), &mut self.waiting);
        }
        self.counts.add_message(has_room && self.stream.is_some());
    }

    /// Sets or removes the connection.
    fn connect(&mut self, stream: Option<Arc<TcpStream>>) {
        self.counts.set_connected(stream.is_some());
        if stream.is_some()
            && let Some(greeting) = &self.greeting
        {
            self.waiting.begin_with(self.stamp.get(), greeting);
        }
        self.stream = stream;
    }

    /// Writes the next bytes, as far as the connection accepts them now. Returns whether that was everything.
    fn write(&mut self) -> io::Result<bool> {
        let Link { stream: Some(stream), waiting, counts, .. } = self else { return Ok(true) };
        if let bytes @ [_, ..] = waiting.next_bytes() {
            match stream.try_write(bytes) {
                Ok(count) => {
                    waiting.advance(count);
                    counts.add_bytes(count);
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
        Ok(waiting.len() == 0)
    }
}

fn lock(link: &Mutex<Link>) -> MutexGuard<'_, Link> {
    link.lock().unwrap_or_else(PoisonError::into_inner)
}

async fn keep_connected(
    peer: NodeId,
    address: SocketAddr,
    link: Arc<Mutex<Link>>,
    refusals: mpsc::UnboundedSender<Refusal>,
    mut lefts: mpsc::Receiver<()>,
) {
    let mut retry = RETRY_MIN;
    loop {
        match TcpStream::connect(address).await {
            Ok(stream) => {
                retry = RETRY_MIN;
                tracing::debug!(%peer, %address, "connected");
                let ended = keep_sending(stream, &link, &mut lefts).await;
                lock(&link).connect(None);
                match ended {
                    Ok(Ended::Dropped) => return,
                    Ok(Ended::Refused(refusal)) if refusal.by == peer => {
                        tracing::error!(%peer, %address, reason = %refusal.reason, "refused");
                        let _ = refusals.send(refusal);
                        retry = RETRY_REFUSED;
                    }
                    // Another node now uses this address.
                    Ok(Ended::Refused(Refusal { by, reason })) => {
                        tracing::error!(%peer, %address, %by, %reason, "refused by another node than expected");
                        retry = RETRY_REFUSED;
                    }
                    Err(error) => tracing::debug!(%peer, %address, %error, "connection lost"),
                }
            }
            Err(error) => tracing::debug!(%peer, %address, %error, "no connection"),
        }
        // The data that waited for the connection is outdated by now.
        lock(&link).waiting.clear();
        tokio::select! {
            () = sleep(retry) => {
                retry = (retry * 2).min(RETRY_MAX);
                lock(&link).waiting.clear();
                if lefts.is_closed() {
                    return;
                }
            }
            left = lefts.recv() => match left {
                Some(()) => {}
                None => return,
            },
        }
    }
}

/// The reason why a connection ended, if it was not lost.
enum Ended {
    /// The sender was dropped.
    Dropped,
    /// The peer refuses the messages of this node.
    Refused(Refusal),
}

/// Sends the data that [`Sender::flush`] has left, until the sender is dropped or the connection ends.
async fn keep_sending(stream: TcpStream, link: &Mutex<Link>, lefts: &mut mpsc::Receiver<()>) -> io::Result<Ended> {
    stream.set_nodelay(true)?;
    let stream = Arc::new(stream);
    lock(link).connect(Some(stream.clone()));
    let mut is_left = true;
    let mut answer = BytesMut::new();
    loop {
        tokio::select! {
            left = lefts.recv() => match left {
                Some(()) => is_left = true,
                None => return Ok(Ended::Dropped),
            },
            writable = stream.writable(), if is_left => {
                writable?;
                yield_now().await;
                let large = lock(link).waiting.large_message();
                if let Some(encode) = large {
                    let frame = spawn_blocking(encode).await?;
                    lock(link).waiting.replace_large_message(frame);
                }
                is_left = !lock(link).write()?;
            }
            // The peer sends nothing on this connection except a refusal, so any other read means that the peer is
            // gone. Without this read, only the second write after the loss would fail, and the messages before it
            // would be lost.
            readable = stream.readable() => {
                readable?;
                match stream.try_read_buf(&mut answer) {
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                    Ok(1..) => match decode(&mut answer) {
                        Ok(Some((_, Frame::Refusal(refusal)))) => return Ok(Ended::Refused(refusal)),
                        Ok(None) if answer.len() <= ANSWER_BYTES_MAX => {}
                        _ => return Err(ErrorKind::InvalidData.into()),
                    },
                    read => return Err(read.err().unwrap_or_else(|| ErrorKind::UnexpectedEof.into())),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        raft::{Body, Entry, EntryId, LogIndex, Payload, Term},
        transport::{Frame, decode},
    };
    use tokio::{io::AsyncReadExt, net::TcpListener};

    const COMMAND_BYTES: usize = 1 << 20;

    fn message(index: u64) -> Message {
        let id = EntryId { term: Term(1), index: LogIndex(index) };
        let entries = vec![Entry { id, payload: Payload::Command(vec![7; COMMAND_BYTES].into()) }];
        let body = Body::Append { prev: EntryId::default(), entries, commit: LogIndex(0), round: 0 };
        Message { from: NodeId(1), to: NodeId(2), term: Term(1), body }
    }

    /// Waits until the sender is connected, and returns the other end of its connection.
    async fn connected(listener: &TcpListener, sender: &Sender) -> TcpStream {
        let (stream, _) = listener.accept().await.unwrap();
        while lock(&sender.link).stream.is_none() {
            yield_now().await;
        }
        stream
    }

    #[tokio::test]
    async fn what_the_network_does_not_take_at_once_follows_and_what_is_too_much_is_dropped() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let sender = Sender::start(NodeId(2), listener.local_addr().unwrap(), &Passport::any(), None, Arc::default());
        let mut stream = connected(&listener, &sender).await;
        // Send more data than fits into any socket buffer and into the buffer of the sender.
        let mut sent = Vec::new();
        for index in 1..=3 * (WAITING_BYTES_MAX / COMMAND_BYTES) as u64 {
            let waiting = lock(&sender.link).waiting.len();
            sender.add(&message(index));
            if lock(&sender.link).waiting.len() > waiting {
                sent.push(message(index));
            }
            sender.flush();
        }
        assert!(sent.len() < 3 * WAITING_BYTES_MAX / COMMAND_BYTES);
        let (mut buffer, mut received) = (BytesMut::new(), Vec::new());
        while received.len() < sent.len() {
            stream.read_buf(&mut buffer).await.unwrap();
            received.extend(std::iter::from_fn(|| decode(&mut buffer).unwrap()).map(|(_, frame)| frame));
        }
        let sent: Vec<Frame> = sent.into_iter().map(Frame::Message).collect();
        assert!(received == sent, "whole messages, in order");
        // When the sender is dropped, the connection is closed.
        drop(sender);
        assert_eq!(stream.read_buf(&mut buffer).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn a_lost_connection_is_replaced_and_nothing_old_is_sent_on_the_new_one() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let greeting = Greeting { from: NodeId(1), address: "here".to_owned() };
        let address = listener.local_addr().unwrap();
        let sender = Sender::start(NodeId(2), address, &Passport::any(), Some(greeting.clone()), Arc::default());
        drop(connected(&listener, &sender).await);
        while lock(&sender.link).stream.is_some() {
            yield_now().await;
        }
        sender.add(&message(1));
        let mut stream = connected(&listener, &sender).await;
        sender.add(&message(2));
        sender.flush();
        let (mut buffer, mut received) = (BytesMut::new(), Vec::new());
        while received.len() < 2 {
            stream.read_buf(&mut buffer).await.unwrap();
            received.extend(std::iter::from_fn(|| decode(&mut buffer).unwrap()).map(|(_, frame)| frame));
        }
        assert_eq!(received, [Frame::Greeting(greeting), Frame::Message(message(2))]);
    }
}
