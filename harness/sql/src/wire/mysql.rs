//! The handshake and the text queries of MySQL's protocol.

use super::{Login, MESSAGE_BYTES_MAX, NULL, Reply, Socket, garbled, text};
use crate::error::{Class, Error};
use bytes::BytesMut;
use mysql_common::{
    auth::plugins::{AuthProc, ChallengeResponsePlugin, Context},
    constants::{CapabilityFlags, Command},
    io::ParseBuf,
    packets::{AuthPlugin, AuthSwitchRequest, ErrPacket, HandshakePacket, HandshakeResponse},
    proto::{MySerialize, codec::PacketCodec},
};
use std::io;
use tokio::io::AsyncWriteExt;

const CAPABILITIES: CapabilityFlags = CapabilityFlags::CLIENT_PROTOCOL_41
    .union(CapabilityFlags::CLIENT_SECURE_CONNECTION)
    .union(CapabilityFlags::CLIENT_LONG_PASSWORD)
    .union(CapabilityFlags::CLIENT_TRANSACTIONS);
/// The library chooses the character set by the version, and utf8mb4 exists since this one.
const VERSION: (u16, u16, u16) = (5, 5, 3);

/// The first bytes of packets. During the handshake, `END` asks for another method of authentication.
const OK: u8 = 0x00;
const MORE_DATA: u8 = 0x01;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;
const NULL_VALUE: u8 = 0xfb;

pub(super) async fn log_in(socket: &mut Socket, login: &Login) -> Result<(), Error> {
    let mut exchange = Exchange::new(socket);
    let greeting = exchange.next().await?;
    let greeting: HandshakePacket<'_> = ParseBuf(&greeting).parse(()).map_err(garbled)?;
    let mut plugin = greeting.auth_plugin().unwrap_or(AuthPlugin::MysqlNativePassword);
    let mut secret = Secret { password: &login.password, nonce: greeting.nonce() };
    let mut method = AuthProc::init(&plugin).map_err(|_| unsupported(&plugin))?;
    let proof = method.run(&secret, &secret.nonce).map_err(|_| unsupported(&plugin))?;
    let (user, database) = (Some(login.user.as_bytes()), Some(login.database.as_bytes()));
    let mut response = Vec::new();
    HandshakeResponse::new(
        proof.data(),
        VERSION,
        user,
        database,
        Some(plugin.clone()),
        CAPABILITIES,
        None,
        MESSAGE_BYTES_MAX as u32,
    )
    .serialize(&mut response);
    exchange.send(&response).await?;
    loop {
        let packet = exchange.next().await?;
        let challenge = match &packet[..] {
            [OK, ..] => return Ok(()),
            [END, ..] => {
                let switch: AuthSwitchRequest<'_> = ParseBuf(&packet).parse(()).map_err(garbled)?;
                plugin = switch.auth_plugin().into_owned();
                method = AuthProc::init(&plugin).map_err(|_| unsupported(&plugin))?;
                secret.nonce = switch.plugin_data().to_vec();
                &secret.nonce
            }
            [MORE_DATA, data @ ..] | data => data,
        };
        let answer = method.run(&secret, challenge).map_err(|_| unsupported(&plugin))?;
        if let Some(data) = answer.data() {
            exchange.send(data).await?;
        }
    }
}

pub(super) async fn query(socket: &mut Socket, sql: &str) -> Result<Reply, Error> {
    let mut exchange = Exchange::new(socket);
    exchange.send(&[&[Command::COM_QUERY as u8], sql.as_bytes()].concat()).await?;
    if let [OK, rest @ ..] = &exchange.next().await?[..] {
        return Ok(Reply { count: ParseBuf(rest).checked_eat_lenenc_int(), ..Reply::default() });
    }
    // The descriptions of the columns come first.
    let mut columns = Vec::new();
    while let Some(packet) = exchange.next_in_list().await? {
        // The catalog, the schema and two names of the table come before the name.
        let mut fields = ParseBuf(&packet);
        columns.push(std::iter::from_fn(|| fields.checked_eat_lenenc_str()).nth(4).map(text).unwrap_or_default());
    }
    let mut rows = Vec::new();
    while let Some(packet) = exchange.next_in_list().await? {
        rows.push(row(ParseBuf(&packet))?);
    }
    Ok(Reply { count: Some(rows.len() as u64), rows: Some(rows), columns })
}

fn row(mut packet: ParseBuf<'_>) -> io::Result<Vec<String>> {
    let mut values = Vec::new();
    while let Some(first) = packet.0.first() {
        if *first == NULL_VALUE {
            packet.skip(1);
            values.push(NULL.to_owned());
        } else {
            values.push(text(packet.checked_eat_lenenc_str().ok_or_else(|| garbled("a row is too short"))?));
        }
    }
    Ok(values)
}

fn unsupported(plugin: &AuthPlugin<'_>) -> Error {
    let advice = "give the user mysql_native_password or caching_sha2_password";
    Error::Login(format!(
        "clients cannot authenticate with {}, which the server demands, so {advice}",
        text(plugin.as_bytes())
    ))
}

/// The packets of one command, which are numbered from 0.
struct Exchange<'a> {
    socket: &'a mut Socket,
    codec: PacketCodec,
}

impl Exchange<'_> {
    fn new(socket: &mut Socket) -> Exchange<'_> {
        Exchange { socket, codec: PacketCodec::default() }
    }

    async fn send(&mut self, mut packet: &[u8]) -> io::Result<()> {
        let mut bytes = BytesMut::new();
        self.codec.encode(&mut packet, &mut bytes).map_err(io::Error::other)?;
        self.socket.stream.write_all(&bytes).await
    }

    async fn next(&mut self) -> Result<Vec<u8>, Error> {
        let mut packet = Vec::new();
        while !self.codec.decode(&mut self.socket.received, &mut packet).map_err(garbled)? {
            self.socket.receive().await?;
        }
        if packet.first() != Some(&ERROR) {
            return Ok(packet);
        }
        // An error in place of the greeting has no SQLSTATE.
        let parse = |capabilities| ParseBuf(&packet).parse::<ErrPacket<'_>>(capabilities);
        let error = parse(CAPABILITIES).or_else(|_| parse(CapabilityFlags::empty())).map_err(garbled)?;
        let (code, message) = (error.server_error().error_code(), text(error.server_error().message_ref()));
        Err(Error::Server { class: Class::of_mysql(code), code: code.to_string(), message })
    }

    /// No row begins with `END`, because its value would exceed the limit of the codec.
    async fn next_in_list(&mut self) -> Result<Option<Vec<u8>>, Error> {
        Ok(Some(self.next().await?).filter(|packet| packet.first() != Some(&END)))
    }
}

struct Secret<'a> {
    password: &'a str,
    nonce: Vec<u8>,
}

impl Context for &Secret<'_> {
    fn pass(&self) -> &[u8] {
        self.password.as_bytes()
    }

    fn scramble(&self) -> &[u8] {
        &self.nonce
    }

    fn is_ipc_transport(&self) -> bool {
        false
    }

    fn is_tls_transport(&self) -> bool {
        false
    }

    fn server_key_pem(&self) -> Option<&[u8]> {
        None
    }
}
