//! The options of sockets. The placeholder checks and keeps them, and the network gets those that have an effect there.

use super::error;
use crate::{
    clock::MILLISECOND,
    kernel::{FileId, Kernel, Kind, Reply, Stop},
    linux::descriptor,
};
use nix::libc::*;
use std::net::Ipv4Addr;

/// The level and the name of an option.
type Name = (i32, i32);

const KEEP_ALIVE: [Name; 3] = [(SOL_TCP, TCP_KEEPIDLE), (SOL_TCP, TCP_KEEPINTVL), (SOL_TCP, TCP_KEEPCNT)];
/// The other options that a connection takes over from its listener.
const INHERITED: [Name; 7] = [
    (SOL_SOCKET, SO_KEEPALIVE),
    (SOL_SOCKET, SO_REUSEADDR),
    (SOL_SOCKET, SO_LINGER),
    (SOL_SOCKET, SO_RCVTIMEO),
    (SOL_SOCKET, SO_SNDTIMEO),
    (SOL_TCP, TCP_NODELAY),
    (SOL_TCP, TCP_USER_TIMEOUT),
];

/// Returns whether an option would change how data is sent. Older kernels lack these, so programs do without them.
fn is_missing(name: Name) -> bool {
    const SO_ZEROCOPY: i32 = 60;
    matches!(name, (SOL_UDP, _) | (SOL_SOCKET, SO_ZEROCOPY) | (SOL_TCP, TCP_ULP | TCP_INQ))
}

impl Kernel {
    pub(super) fn set_option(&mut self, descriptor: u64, name: Name, address: u64) -> Reply {
        let (file, Kind::Socket(socket)) = self.find(descriptor)? else { return Err(Stop::Pass) };
        let mut options = self.network().socket(socket).options.clone();
        if let (SOL_IP, IP_ADD_MEMBERSHIP | IP_DROP_MEMBERSHIP) = name {
            let group = Ipv4Addr::from(self.memory.int(address)?.to_le_bytes());
            options.groups.retain(|other| *other != group);
            options.groups.extend((name.1 == IP_ADD_MEMBERSHIP).then_some(std::net::IpAddr::V4(group)));
        } else if is_missing(name) {
            return error(ENOPROTOOPT);
        } else {
            self.perform()?;
        }
        let duplicate = &self.file(file).duplicate;
        let value = |(level, name): Name| descriptor::option(duplicate, level, name)[0];
        match name {
            (SOL_SOCKET, SO_REUSEADDR) => options.reuses_address = value(name) != 0,
            (SOL_SOCKET, SO_REUSEPORT) => options.reuses_port = value(name) != 0,
            (SOL_SOCKET, SO_BROADCAST) => options.may_broadcast = value(name) != 0,
            (SOL_SOCKET, SO_RCVBUF) => options.receive_bytes = Some(value(name) as usize),
            (SOL_SOCKET, SO_RCVLOWAT) if value(name) > 1 => return Err(Stop::Unsupported("with SO_RCVLOWAT")),
            // The option is on, and its time is 0.
            (SOL_SOCKET, SO_LINGER) => options.resets_on_close = value(name) == 1,
            (SOL_IPV6, IPV6_V6ONLY) => options.is_v6_only = value(name) != 0,
            (SOL_IP, IP_MULTICAST_LOOP) => options.skips_own_host = value(name) == 0,
            (SOL_TCP, TCP_USER_TIMEOUT) => {
                options.user_timeout = Some(value(name) * MILLISECOND).filter(|time| *time > 0)
            }
            (SOL_SOCKET, SO_KEEPALIVE) | (SOL_TCP, TCP_KEEPIDLE | TCP_KEEPINTVL | TCP_KEEPCNT) => {
                options.keep_alive = (value((SOL_SOCKET, SO_KEEPALIVE)) != 0).then(|| KEEP_ALIVE.map(value));
            }
            _ => {}
        }
        self.network().set_options(socket, options);
        Ok(0)
    }

    pub(super) fn option(&mut self, descriptor: u64, name: Name, place: [u64; 2]) -> Reply {
        let (_, Kind::Socket(socket)) = self.find(descriptor)? else { return Err(Stop::Pass) };
        let socket = self.network().socket(socket);
        match name {
            (SOL_SOCKET, SO_ERROR) => {
                let error = socket.take_error().map_or(0, |error| error as i32);
                self.put_sized(place, &error.to_le_bytes())?;
            }
            (SOL_SOCKET, SO_ACCEPTCONN) => {
                let is_listening = socket.is_listening();
                self.put_sized(place, &i32::from(is_listening).to_le_bytes())?;
            }
            // Only the state is true: listening, closed, closed by the peer, or established.
            (SOL_TCP, TCP_INFO) => {
                let states =
                    [(socket.is_listening(), 10), (socket.peer().is_err(), 7), (socket.events() & POLLRDHUP != 0, 8)];
                let state = states.into_iter().find(|(holds, _)| *holds).map_or(1, |(_, state)| state);
                self.perform()?;
                let info = (0..self.memory.int(place[1])?).map(|index| if index == 0 { state } else { 0 });
                self.memory.put(place[0], &Vec::from_iter(info))?;
            }
            _ if is_missing(name) => return error(ENOPROTOOPT),
            _ => return Err(Stop::Pass),
        }
        Ok(0)
    }

    pub(super) fn inherit_options(&mut self, listener: FileId, connection: FileId) {
        for (level, name) in INHERITED.into_iter().chain(KEEP_ALIVE) {
            let value = descriptor::option(&self.file(listener).duplicate, level, name);
            if value != [0; 2] {
                descriptor::set_option(&self.file(connection).duplicate, level, name, value);
            }
        }
    }
}
