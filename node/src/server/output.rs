//! The buffer of replies that wait to be sent to a client.
//!
//! Some clients send a long pipeline of requests before they read the first reply. If the node stopped reading requests
//! whenever replies wait, both sides would wait for each other forever. So replies may wait, up to a limit. Above the
//! limit, the node does nothing more for the client until the client has read some of them. A client that reads nothing
//! is disconnected, because its replies occupy the node's memory.

use super::resp::{self, Version};
use crate::kv::Reply;
use bytes::{Buf, BytesMut};
use std::{io, time::Duration};
use tokio::{
    io::AsyncWriteExt,
    net::tcp::WriteHalf,
    task::{spawn_blocking, yield_now},
    time::timeout,
};

/// Replies are collected up to this size before they are written to the socket.
const SEND_BYTES: usize = 64 << 10;
/// The most that is written to the socket at once. A client that reads quickly would otherwise keep the thread from
/// sending heartbeats until its whole reply is sent.
const SEND_BYTES_MAX: usize = 512 << 10;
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

/// The replies to a client, which are sent in order.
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

    /// Adds a reply. Waits if the replies that are not sent yet exceed the limit, and while another thread encodes a
    /// long reply.
    pub async fn add(&mut self, reply: Reply) -> Result<(), Closed> {
        self.make_room().await?;
        if !reply.is_long() {
            resp::write(&reply, self.version, &mut self.waiting);
            return Ok(());
        }
        let (version, mut waiting) = (self.version, std::mem::take(&mut self.waiting));
        let encode = move || {
            resp::write(&reply, version, &mut waiting);
            waiting
        };
        self.waiting = spawn_blocking(encode).await.map_err(io::Error::from)?;
        Ok(())
    }

    /// Adds a reply that is a map, under the same conditions as [`Output::add`].
    pub async fn add_map(&mut self, entries: &[(&'static str, Reply)]) -> Result<(), Closed> {
        self.make_room().await?;
        resp::write_map(entries, self.version, &mut self.waiting);
        Ok(())
    }

    async fn make_room(&mut self) -> Result<(), Closed> {
        if self.waiting.len() >= SEND_BYTES {
            self.send()?;
            self.wait_until_at_most(self.limits.bytes_max).await?;
        }
        Ok(())
    }

    /// Returns whether the operating system has taken all replies.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Sends as much as the operating system takes without waiting, up to [`SEND_BYTES_MAX`].
    pub fn send(&mut self) -> io::Result<()> {
        if !self.waiting.is_empty() {
            match self.writer.try_write(&self.waiting[..self.waiting.len().min(SEND_BYTES_MAX)]) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(sent) => self.waiting.advance(sent),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            }
        }
        if self.waiting.is_empty() && self.waiting.try_reclaim(BUFFER_BYTES_KEPT + 1) {
            // Returning a large buffer to the operating system takes milliseconds.
            let buffer = std::mem::take(&mut self.waiting);
            spawn_blocking(move || drop(buffer));
        }
        Ok(())
    }

    /// Waits until the operating system takes something, and sends it. The future may be dropped at any time without
    /// losing data.
    pub async fn send_some(&mut self) -> io::Result<()> {
        yield_now().await;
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
        let serve = async {
            let (_, writer) = server.split();
            // The timeout is long, because a busy machine may delay a client that does read.
            let mut output = Output::new(writer, OutputLimits { patience: Duration::from_secs(60), ..LIMITS });
            for number in 0..32 {
                output.add(reply(number)).await.unwrap();
            }
            output.end().await.unwrap();
        };
        let mut received = Vec::new();
        let (_, read) = tokio::join!(serve, client.read_to_end(&mut received));
        read.unwrap();
        let expected: Vec<u8> = (0..32)
            .flat_map(|number| [format!("${REPLY_BYTES}\r\n").as_bytes(), &vec![number; REPLY_BYTES], b"\r\n"].concat())
            .collect();
        assert!(received == expected, "{} bytes, not {}", received.len(), expected.len());
    }
}
