//! The options that the real kernel keeps for a socket.

use crate::linux::{Unpadded, descriptor};
use nix::{errno::Errno, libc::*};
use std::fs::File;

const NAMES: [(i32, &[i32]); 4] = [
    (
        SOL_SOCKET,
        &[
            SO_KEEPALIVE,
            SO_REUSEADDR,
            SO_REUSEPORT,
            SO_BROADCAST,
            SO_LINGER,
            SO_RCVTIMEO,
            SO_SNDTIMEO,
            SO_PASSCRED,
            SO_RCVLOWAT,
            SO_RCVBUF,
            SO_SNDBUF,
            SO_OOBINLINE,
            SO_TIMESTAMP,
        ],
    ),
    (SOL_TCP, &[TCP_NODELAY, TCP_CORK, TCP_USER_TIMEOUT, TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT]),
    (SOL_IP, &[IP_TOS, IP_TTL, IP_MULTICAST_LOOP, IP_MULTICAST_TTL]),
    (SOL_IPV6, &[IPV6_V6ONLY, IPV6_TCLASS]),
];

/// No value is longer than a timeout.
type Value = [i32; 4];

/// The level, the name and the value of each option that a socket has.
#[derive(Default)]
pub struct Options(Vec<(i32, i32, Value)>);

impl Options {
    pub fn of(socket: &File) -> Options {
        let mut options = Vec::new();
        for (level, names) in NAMES {
            options
                .extend(names.iter().filter_map(|&name| Some((level, name, descriptor::option(socket, level, name)?))));
        }
        Options(options)
    }

    pub fn apply(&self, socket: &File) -> Result<(), Errno> {
        for &(level, name, mut value) in &self.0 {
            if descriptor::option(socket, level, name) == Some(value) {
                continue;
            }
            // Linux doubles these.
            if matches!((level, name), (SOL_SOCKET, SO_RCVBUF | SO_SNDBUF)) {
                value[0] /= 2;
            }
            descriptor::set_option(socket, level, name, value.as_bytes())?;
        }
        Ok(())
    }
}
