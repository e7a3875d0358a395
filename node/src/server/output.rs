//! The buffer of replies that wait to be sent to a client.
//!
//! Some clients send a long pipeline of requests before they read the first reply. If the node stopped reading requests
//! whenever replies wait, both sides would wait for each other forever. So replies may wait, up to a limit. Above the
//! limit, the node does nothing more for the client until the client has read some of them. A client that reads nothing
//! is disconnected, because its replies occupy the node's memory.

use super::{
    bulk,
    resp::{self, Version},
};
use crate::kv::Reply;
use bytes::{Buf, BytesMut};
use std::{io, time::Duration};
use tokio::{io::AsyncWriteExt, net::tcp::WriteHalf, time::timeout};

/// The capacity that an empty buffer may keep. Without a limit, one large reply would occupy its memory until the
/// client disconnects.
const BUFFER_BYTES_KEPT: usize = 1 << 20;

/// The limits for replies that wait for a client.
#[derive(Clone, Copy, Debug)]
pub struct OutputLimits {
    /// The size of the waiting replies above which no other reply is added. The last reply may exceed it.
    pub bytes_max: usize,
    /// The time after which a client is disconnected if it reads nothing while the node waits for it.
    pub patience: Duration,
}

/// The reason why a client's connection ended early.
#[derive(Debug, thiserror::Error)]
pub enum Closed {
    #[error(transparent)]
    Lost(#[from] io::Error),
    #[error("its half-sent request of {bytes} bytes was the largest when all together exceeded the limit")]
    TooMuchInput {
        /// The size of the request in bytes.
        bytes: usize,
    },
    #[error("it does not read its replies, of which {waiting} bytes wait")]
    NotReading {
        /// The size of the waiting replies in bytes.
        waiting: usize,
    },
}

/// The replies to a client, which are sent in order. The task moves to a [`bulk`] thread if they are large.
pub struct Output<'a> {
    writer: WriteHalf<'a>,
    waiting: BytesMut,
    limits: OutputLimits,
    version: Version,
}

impl<'a> Output<'a> {
    pub fn new(writer: WriteHalf<'a>, limits: OutputLimits) -> Output<'a> {
        Output { writer, waiting: BytesMut::new(), limits, version: Version::default() }
    }

    /// Sets the version of the protocol for the replies that are added from now on.
    pub fn set_version(&mut self, version: Version) {
        self.version = version;
    }

    pub fn version(&self) -> Version {
        self.version
    }

    /// Adds a reply. Waits if the replies that are not sent yet exceed the limit.
    pub async fn add(&mut self, reply: Reply) -> Result<(), Closed> {
        if reply.is_long() {
            bulk::enter().await;
        }
        self.make_room().await?;
        resp::write(&reply, self.version, &mut self.waiting);
        Ok(())
    }

    /// Adds a reply that is a map, under the same conditions as [`Output::add`].
    pub async fn add_map(&mut self, entries: &[(&'static str, Reply)]) -> Result<(), Closed> {
        self.make_room().await?;
        resp::write_map(entries, self.version, &mut self.waiting);
        Ok(())
    }

    /// Replies are collected up to [`bulk::BYTES`] before they are written to the socket.
    async fn make_room(&mut self) -> Result<(), Closed> {
        if self.waiting.len() >= bulk::BYTES {
            bulk::enter().await;
            self.send()?;
            self.wait_until_at_most(self.limits.bytes_max).await?;
        }
        Ok(())
    }

    /// Returns whether the operating system has taken all replies.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Sends as much as the operating system takes without waiting.
    pub fn send(&mut self) -> io::Result<()> {
        while !self.waiting.is_empty() {
            match self.writer.try_write(&self.waiting) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(sent) => self.waiting.advance(sent),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            }
        }
        if self.waiting.try_reclaim(BUFFER_BYTES_KEPT + 1) {
            self.waiting = BytesMut::new();
        }
        Ok(())
    }

    /// Waits until the operating system takes something, and sends it. The future may be dropped at any time without
    /// losing data.
    pub async fn send_some(&mut self) -> io::Result<()> {
        self.writer.writable().await?;
        self.send()
    }

    /// Sends all replies, and closes the sending side of the connection.
    pub async fn end(mut self) -> Result<(), Closed> {
        self.wait_until_at_most(0).await?;
        Ok(self.writer.shutdown().await?)
    }

    async fn wait_until_at_most(&mut self, bytes: usize) -> Result<(), Closed> {
        while self.waiting.len() > bytes {
            match timeout(self.limits.patience, self.send_some()).await {
                Ok(sent) => sent?,
                Err(_) => return Err(Closed::NotReading { waiting: self.waiting.len() }),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::{
        io::AsyncReadExt,
        net::{TcpListener, TcpStream},
    };

    const REPLY_BYTES: usize = 1 << 20;
    const LIMITS: OutputLimits = OutputLimits { bytes_max: 2 << 20, patience: Duration::from_millis(50) };

    /// Returns both ends of a connection, the client's first.
    async fn connection() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        (client, listener.accept().await.unwrap().0)
    }

    fn reply(number: u8) -> Reply {
        Reply::Bulk(vec![number; REPLY_BYTES].into())
    }

    #[tokio::test]
    async fn client_that_does_not_read_is_cut_off_when_too_much_waits() {
        bulk::run(cut_off()).await;
    }

    async fn cut_off() {
        let (_client, mut server) = connection().await;
        let (_, writer) = server.split();
        let mut output = Output::new(writer, LIMITS);
        let mut waiting_most = 0;
        let closed = loop {
            waiting_most = waiting_most.max(output.waiting.len());
            if let Err(closed) = output.add(reply(1)).await {
                break closed;
            }
        };
        assert!(matches!(closed, Closed::NotReading { waiting } if waiting > LIMITS.bytes_max), "{closed}");
        // The last reply may exceed the limit, and its header adds a few bytes.
        assert!(waiting_most <= LIMITS.bytes_max + REPLY_BYTES + 20, "{waiting_most}");
    }

    #[tokio::test]
    async fn client_that_reads_gets_any_amount_in_order() {
        let (mut client, mut server) = connection().await;
        let serve = async move {
            let (_, writer) = server.split();
            // The timeout is long, because a busy machine may delay a client that does read.
            let mut output = Output::new(writer, OutputLimits { patience: Duration::from_secs(60), ..LIMITS });
            for number in 0..32 {
                output.add(reply(number)).await.unwrap();
            }
            output.end().await.unwrap();
        };
        let mut received = Vec::new();
        let (_, read) = tokio::join!(bulk::run(serve), client.read_to_end(&mut received));
        read.unwrap();
        let expected: Vec<u8> = (0..32)
            .flat_map(|number| [format!("${REPLY_BYTES}\r\n").as_bytes(), &vec![number; REPLY_BYTES], b"\r\n"].concat())
            .collect();
        assert!(received == expected, "{} bytes, not {}", received.len(), expected.len());
    }
}
