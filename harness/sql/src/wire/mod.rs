//! Connections that send one statement at a time, as text. Libraries encode and decode the messages.

mod mysql;
mod postgres;
#[cfg(test)]
mod tests;

use crate::{
    Dialect,
    error::{Error, Warning},
};
use bytes::BytesMut;
use std::{fmt, io, net::SocketAddr};
use tokio::{io::AsyncReadExt, net::TcpStream};
use whitewater_engine::client::{connect, is_quiet};

/// The greatest length of a message of the server. Another protocol at the port may look like a huge one.
const MESSAGE_BYTES_MAX: usize = 16 << 20;
const READ_BYTES: usize = 4096;
/// The number of rows of a reply that its text has.
const ROWS_SHOWN: usize = 16;
pub const NULL: &str = "NULL";

#[derive(Clone, Debug)]
pub struct Login {
    pub user: String,
    pub password: String,
    pub database: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reply {
    /// `None` if the statement has no result set.
    pub rows: Option<Vec<Vec<String>>>,
    /// The number of rows that the statement has returned or changed, if the server tells it.
    pub count: Option<u64>,
    /// The names of the columns of the rows.
    pub columns: Vec<String>,
}

impl Reply {
    pub fn rows(&self) -> &[Vec<String>] {
        self.rows.as_deref().unwrap_or_default()
    }

    pub fn first_value(&self) -> Option<&str> {
        Some(self.rows().first()?.first()?)
    }
}

/// Formats it as `(4, 2, '17 19'), (5, 1, '18')`.
impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows = match (self.rows.as_deref(), self.count) {
            (None, None) => return f.write_str("OK"),
            (None, Some(count)) => return write!(f, "OK, {count} affected"),
            (Some([]), _) => return f.write_str("no rows"),
            (Some(rows), _) => rows,
        };
        for (position, row) in rows.iter().take(ROWS_SHOWN).enumerate() {
            f.write_str(if position == 0 { "(" } else { ", (" })?;
            for (column, value) in row.iter().enumerate() {
                f.write_str(if column == 0 { "" } else { ", " })?;
                write_value(f, value)?;
            }
            f.write_str(")")?;
        }
        if rows.len() > ROWS_SHOWN { write!(f, ", and {} more", rows.len() - ROWS_SHOWN) } else { Ok(()) }
    }
}

/// Writes a string in quotes, and without the padding of large values. No string of the table looks like a number.
fn write_value(f: &mut fmt::Formatter<'_>, value: &str) -> fmt::Result {
    if [NULL, "_"].contains(&value) || value.parse::<f64>().is_ok() {
        return f.write_str(value);
    }
    write!(f, "'{}'", Vec::from_iter(value.split_ascii_whitespace()).join(" "))
}

pub(crate) struct Connection {
    dialect: Dialect,
    socket: Socket,
    /// The first one since this was last taken.
    pub warning: Option<Warning>,
}

impl Connection {
    pub async fn open(dialect: Dialect, address: SocketAddr, login: &Login) -> Result<Connection, Error> {
        let mut socket = Socket { stream: connect(address).await?, received: BytesMut::new() };
        match dialect {
            Dialect::Postgres => postgres::log_in(&mut socket, login).await?,
            Dialect::Mysql => mysql::log_in(&mut socket, login).await?,
        }
        Ok(Connection { dialect, socket, warning: None })
    }

    pub async fn query(&mut self, sql: &str) -> Result<Reply, Error> {
        match self.dialect {
            Dialect::Postgres => postgres::query(&mut self.socket, sql, &mut self.warning).await,
            Dialect::Mysql => mysql::query(&mut self.socket, sql).await,
        }
    }

    /// Returns the first error, or else the last reply. PostgreSQL gets all statements in one message.
    pub async fn query_all(&mut self, statements: &[String]) -> Result<Reply, Error> {
        if self.dialect == Dialect::Postgres {
            return self.query(&statements.join("; ")).await;
        }
        let mut reply = Reply::default();
        for statement in statements {
            reply = self.query(statement).await?;
        }
        Ok(reply)
    }

    pub fn is_quiet(&self) -> bool {
        self.socket.received.is_empty() && is_quiet(&self.socket.stream)
    }
}

struct Socket {
    stream: TcpStream,
    received: BytesMut,
}

impl Socket {
    async fn receive(&mut self) -> io::Result<()> {
        self.received.reserve(READ_BYTES);
        match self.stream.read_buf(&mut self.received).await? {
            0 => Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the server has closed the connection")),
            _ => Ok(()),
        }
    }
}

fn garbled(cause: impl fmt::Display) -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        format!("the server's answer is malformed, or `protocol` is wrong: {cause}"),
    )
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
