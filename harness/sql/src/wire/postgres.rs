//! The start and the simple queries of PostgreSQL's protocol.

use super::{Login, MESSAGE_BYTES_MAX, NULL, Reply, Socket, garbled, text};
use crate::error::{Class, Error, Warning};
use bytes::BytesMut;
use fallible_iterator::FallibleIterator;
use postgres_protocol::{
    authentication::{
        md5_hash,
        sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256},
    },
    message::{
        backend::{DataRowBody, ErrorFields, Header, Message},
        frontend,
    },
};
use std::io;
use tokio::io::AsyncWriteExt;

pub(super) async fn log_in(socket: &mut Socket, Login { user, password, database }: &Login) -> Result<(), Error> {
    let password = password.as_bytes();
    let mut request = BytesMut::new();
    frontend::startup_message([("user", user.as_str()), ("database", database.as_str())], &mut request)?;
    let mut scram: Option<ScramSha256> = None;
    loop {
        socket.stream.write_all(&request.split()).await?;
        match (next(socket).await?, &mut scram) {
            (Message::ReadyForQuery(_), _) => return Ok(()),
            (Message::ErrorResponse(body), _) => return Err(error(body.fields())?),
            (Message::AuthenticationCleartextPassword, _) => frontend::password_message(password, &mut request)?,
            (Message::AuthenticationMd5Password(body), _) => {
                let hash = md5_hash(user.as_bytes(), password, body.salt());
                frontend::password_message(hash.as_bytes(), &mut request)?;
            }
            (Message::AuthenticationSasl(_), scram) => {
                let scram = scram.insert(ScramSha256::new(password, ChannelBinding::unsupported()));
                frontend::sasl_initial_response(SCRAM_SHA_256, scram.message(), &mut request)?;
            }
            (Message::AuthenticationSaslContinue(body), Some(scram)) => {
                scram.update(body.data())?;
                frontend::sasl_response(scram.message(), &mut request)?;
            }
            (Message::AuthenticationSaslFinal(body), Some(scram)) => scram.finish(body.data())?,
            (Message::AuthenticationGss | Message::AuthenticationSspi | Message::AuthenticationKerberosV5, _) => {
                return Err(Error::Login("the server demands Kerberos, and clients have only a password".to_owned()));
            }
            _ => {}
        }
    }
}

pub(super) async fn query(socket: &mut Socket, sql: &str, warning: &mut Option<Warning>) -> Result<Reply, Error> {
    let mut request = BytesMut::new();
    frontend::query(sql, &mut request)?;
    socket.stream.write_all(&request).await?;
    let mut reply = Reply::default();
    let mut failure = None;
    loop {
        match next(socket).await {
            Ok(Message::RowDescription(body)) => {
                reply.rows = Some(Vec::new());
                reply.columns = body.fields().map(|field| Ok(field.name().to_owned())).collect()?;
            }
            Ok(Message::DataRow(body)) => reply.rows.get_or_insert_default().push(row(&body)?),
            Ok(Message::CommandComplete(body)) if body.tag()? == "ROLLBACK" && !sql.starts_with("ROLLBACK") => {
                failure = Some(Error::RolledBack);
            }
            Ok(Message::CommandComplete(body)) => {
                reply.count = body.tag()?.rsplit(' ').next().and_then(|count| count.parse().ok());
            }
            Ok(Message::ErrorResponse(body)) => failure = Some(error(body.fields())?),
            Ok(Message::NoticeResponse(body)) => {
                if let Error::Server { class: Class::Corruption, code, message } = error(body.fields())? {
                    warning.get_or_insert(Warning { code, message });
                }
            }
            Ok(Message::ReadyForQuery(_)) => return failure.map_or(Ok(reply), Err),
            Ok(_) => {}
            // The server closes the connection after a fatal error.
            Err(error) => return Err(failure.unwrap_or(error.into())),
        }
    }
}

async fn next(socket: &mut Socket) -> io::Result<Message> {
    loop {
        if let Some(header) = Header::parse(&socket.received).map_err(garbled)? {
            if header.len() as usize > MESSAGE_BYTES_MAX {
                return Err(garbled("a message is too long"));
            }
            if let Some(message) = Message::parse(&mut socket.received).map_err(garbled)? {
                return Ok(message);
            }
        }
        socket.receive().await?;
    }
}

fn row(body: &DataRowBody) -> io::Result<Vec<String>> {
    body.ranges().map(|range| Ok(range.map_or_else(|| NULL.to_owned(), |range| text(&body.buffer()[range])))).collect()
}

fn error(mut fields: ErrorFields<'_>) -> io::Result<Error> {
    let (mut code, mut message) = (String::new(), String::new());
    while let Some(field) = fields.next()? {
        match field.type_() {
            b'C' => code = text(field.value_bytes()),
            b'M' => message = text(field.value_bytes()),
            _ => {}
        }
    }
    Ok(Error::Server { class: Class::of_postgres(&code), code, message })
}
