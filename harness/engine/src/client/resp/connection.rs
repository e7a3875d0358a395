//! A connection to one server.

use super::{Command, Garbled, Reply, ReplyReader};
use crate::{
    client::{connect, is_quiet, send},
    outcome::CallError,
};
use std::{io, net::SocketAddr};
use tokio::{io::AsyncReadExt, net::TcpStream};

/// A connection that carries one request at a time. It must not be used again after an error: a late reply would be taken
/// for the reply to the next request.
/// So many requests fit into the buffer of a socket, even if the server stops reading.
const PIPELINED_MAX: usize = 256;

pub struct RespConnection {
    stream: TcpStream,
    reader: ReplyReader,
}

impl RespConnection {
    /// Connects, and sends the greeting if there is one.
    pub async fn open(address: SocketAddr, greeting: Option<&Command>) -> io::Result<RespConnection> {
        let mut connection = RespConnection { stream: connect(address).await?, reader: ReplyReader::default() };
        if let Some(greeting) = greeting {
            // A connection on which the greeting was refused must not be used.
            connection.ask(greeting).await?;
        }
        Ok(connection)
    }

    /// Returns whether the connection is open and has no unexpected data.
    pub fn is_quiet(&self) -> bool {
        self.reader.is_empty() && is_quiet(&self.stream)
    }

    /// Sends a command that is no operation, so that it does not matter whether an error is definite.
    pub async fn ask(&mut self, command: &Command) -> io::Result<Reply> {
        match self.exchange(command).await.map_err(io::Error::other)? {
            Reply::Error(error) => Err(io::Error::other(error)),
            reply => Ok(reply),
        }
    }

    /// Sends a command and returns its result.
    pub async fn exchange(&mut self, command: &Command) -> Result<Reply, CallError> {
        send(&mut self.stream, &command.encode()).await?;
        let mut replies = Vec::with_capacity(command.replies());
        while replies.len() < command.replies() {
            replies.push(self.receive().await?);
        }
        command.reply(replies).map_err(|Garbled(what)| CallError::Garbled(what))
    }

    /// Returns the replies to single commands, with few round trips.
    pub(super) async fn pipeline(&mut self, commands: &[Command]) -> Result<Vec<Reply>, CallError> {
        let mut replies = Vec::new();
        for commands in commands.chunks(PIPELINED_MAX) {
            send(&mut self.stream, &Vec::from_iter(commands.iter().flat_map(Command::encode))).await?;
            for _ in commands {
                replies.push(self.receive().await?);
            }
        }
        Ok(replies)
    }

    async fn receive(&mut self) -> Result<Reply, CallError> {
        let mut bytes = [0; 4096];
        loop {
            if let Some(reply) = self.reader.take().map_err(|Garbled(what)| CallError::Garbled(what))? {
                return Ok(reply);
            }
            match self.stream.read(&mut bytes).await {
                Ok(0) => return Err(CallError::Lost(io::ErrorKind::UnexpectedEof.into())),
                Ok(count) => self.reader.push(&bytes[..count]),
                Err(error) => return Err(CallError::Lost(error)),
            }
        }
    }
}
