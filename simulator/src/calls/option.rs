//! The options of sockets. The placeholder checks and keeps them, and the network gets those that have an effect there.
//! The simulator itself serves those that depend on the interfaces or on the settings of the kernel.

use super::error;
use crate::{
    clock::MILLISECOND,
    kernel::{Descriptor, FileId, Kernel, Kind, Reply, Stop},
    linux::{Buffer, Pointer, ResultBuffer, Unpadded, descriptor},
    net::{BUFFER_BYTES_MAX, DATAGRAM_BUFFER_BYTES, Options, STREAM_RECEIVE_BYTES, STREAM_SEND_BYTES},
    tcp::KeepAlive,
};
use nix::libc::*;
use std::{
    fs::File,
    net::{IpAddr, Ipv4Addr},
};

/// The level and the name of an option.
type Name = (i32, i32);

/// The options that a connection takes over from its listener. None needs a privilege, so the simulator can set them.
const INHERITED: [Name; 10] = [
    (SOL_SOCKET, SO_KEEPALIVE),
    (SOL_SOCKET, SO_REUSEADDR),
    (SOL_SOCKET, SO_LINGER),
    (SOL_SOCKET, SO_RCVTIMEO),
    (SOL_SOCKET, SO_SNDTIMEO),
    (SOL_TCP, TCP_NODELAY),
    (SOL_TCP, TCP_USER_TIMEOUT),
    (SOL_TCP, TCP_KEEPIDLE),
    (SOL_TCP, TCP_KEEPINTVL),
    (SOL_TCP, TCP_KEEPCNT),
];
/// No value of these options is longer than a timeout.
const VALUE_BYTES_MAX: usize = size_of::<timeval>();
/// Linux's least sizes of buffers.
const RECEIVE_BYTES_MIN: usize = 2304;
const SEND_BYTES_MIN: usize = 4608;
/// The size of `struct tcp_info` in the version of Linux that programs see.
const TCP_INFO_BYTES: usize = 232;

/// Returns whether an option would change how data is sent. Older kernels lack these, so programs do without them.
fn is_missing(name: Name) -> bool {
    const SO_ZEROCOPY: i32 = 60;
    matches!(name, (SOL_UDP, _) | (SOL_SOCKET, SO_ZEROCOPY) | (SOL_TCP, TCP_ULP | TCP_INQ))
}

/// Copies an option that the placeholder has accepted.
fn copy_option(placeholder: &File, name: Name, options: &mut Options) -> Reply<()> {
    let value = |(level, name): Name| descriptor::option::<i32>(placeholder, level, name).map_or(0, i64::from);
    match name {
        (SOL_SOCKET, SO_REUSEADDR) => options.reuses_address = value(name) != 0,
        (SOL_SOCKET, SO_REUSEPORT) => options.reuses_port = value(name) != 0,
        (SOL_SOCKET, SO_BROADCAST) => options.may_broadcast = value(name) != 0,
        (SOL_SOCKET, SO_RCVLOWAT) if value(name) > 1 => return Err(Stop::Unsupported("with SO_RCVLOWAT")),
        (SOL_SOCKET, SO_LINGER) => {
            let linger = descriptor::option::<linger>(placeholder, SOL_SOCKET, SO_LINGER);
            options.resets_on_close = linger.is_some_and(|linger| linger.l_onoff != 0 && linger.l_linger == 0);
        }
        (SOL_IPV6, IPV6_V6ONLY) => options.is_v6_only = value(name) != 0,
        (SOL_IP, IP_MULTICAST_LOOP) => options.skips_own_host = value(name) == 0,
        (SOL_TCP, TCP_USER_TIMEOUT) => options.user_timeout = Some(value(name) * MILLISECOND).filter(|time| *time > 0),
        (SOL_SOCKET, SO_KEEPALIVE) | (SOL_TCP, TCP_KEEPIDLE | TCP_KEEPINTVL | TCP_KEEPCNT) => {
            options.keep_alive = (value((SOL_SOCKET, SO_KEEPALIVE)) != 0).then(|| KeepAlive {
                idle_seconds: value((SOL_TCP, TCP_KEEPIDLE)),
                interval_seconds: value((SOL_TCP, TCP_KEEPINTVL)),
                probes: value((SOL_TCP, TCP_KEEPCNT)),
            });
        }
        _ => {}
    }
    Ok(())
}

impl Kernel {
    pub(super) fn sys_setsockopt(
        &mut self,
        descriptor: Descriptor,
        level: i32,
        name: i32,
        start: Pointer<u8>,
        length: socklen_t,
    ) -> Reply {
        let (file, Kind::Socket(socket)) = self.find(descriptor)? else { return Err(Stop::Pass) };
        let value = Buffer { start, length: length as usize };
        let mut options = self.network().socket(socket).options.clone();
        match (level, name) {
            (SOL_SOCKET, SO_RCVBUF) => options.receive_bytes = Some(self.buffer_size(value)?.max(RECEIVE_BYTES_MIN)),
            (SOL_SOCKET, SO_SNDBUF) => options.send_bytes = Some(self.buffer_size(value)?.max(SEND_BYTES_MIN)),
            (SOL_IP, IP_ADD_MEMBERSHIP | IP_DROP_MEMBERSHIP) => {
                let request: ip_mreq = self.read_at_least(value, size_of::<ip_mreq>())?;
                let group = IpAddr::V4(Ipv4Addr::from_bits(u32::from_be(request.imr_multiaddr.s_addr)));
                options.groups.retain(|other| *other != group);
                options.groups.extend((name == IP_ADD_MEMBERSHIP).then_some(group));
            }
            // Only one interface carries multicasts.
            (SOL_IP, IP_MULTICAST_IF) | (SOL_IPV6, IPV6_MULTICAST_IF) => {}
            (SOL_SOCKET, SO_BINDTODEVICE) => {
                let name: [u8; IFNAMSIZ] = self.read_at_least(value, 0)?;
                options.interface = if name[0] == 0 { None } else { Some(self.interface_named(&name)?) };
            }
            name if is_missing(name) => return error(ENOPROTOOPT),
            name => {
                if INHERITED.contains(&name) && value.length <= VALUE_BYTES_MAX {
                    let bytes = self.memory.read_array(start, value.length)?;
                    descriptor::set_option(&self.file(file).duplicate, name.0, name.1, &bytes)?;
                } else {
                    self.perform()?;
                }
                copy_option(&self.file(file).duplicate, name, &mut options)?;
            }
        }
        self.network().set_options(socket, options);
        Ok(0)
    }

    /// As Linux does, this doubles the size to allow for bookkeeping.
    fn buffer_size(&self, value: Buffer) -> Reply<usize> {
        let wanted: u32 = self.read_at_least(value, size_of::<u32>())?;
        Ok(2 * (wanted as usize).min(BUFFER_BYTES_MAX))
    }

    pub(super) fn sys_getsockopt(
        &mut self,
        descriptor: Descriptor,
        level: i32,
        name: i32,
        start: Pointer<u8>,
        length: Pointer<socklen_t>,
    ) -> Reply {
        let (_, Kind::Socket(socket)) = self.find(descriptor)? else { return Err(Stop::Pass) };
        let socket = self.network().socket(socket);
        let number = |value: usize| (value as i32).as_bytes().to_vec();
        let usual_size = |of_stream| if socket.is_stream() { of_stream } else { DATAGRAM_BUFFER_BYTES };
        let mut value = match (level, name) {
            (SOL_SOCKET, SO_RCVBUF) => number(socket.options.receive_bytes.unwrap_or(usual_size(STREAM_RECEIVE_BYTES))),
            (SOL_SOCKET, SO_SNDBUF) => number(socket.options.send_bytes.unwrap_or(usual_size(STREAM_SEND_BYTES))),
            (SOL_SOCKET, SO_ERROR) => number(socket.take_error().map_or(0, |error| error as usize)),
            (SOL_SOCKET, SO_ACCEPTCONN) => number(socket.is_listening().into()),
            (SOL_SOCKET, SO_BINDTODEVICE) => {
                socket.options.interface.map(|it| format!("{}\0", it.name).into_bytes()).unwrap_or_default()
            }
            // Only the first field, the state, is true.
            (SOL_TCP, TCP_INFO) if socket.is_stream() => {
                let mut info = vec![0; TCP_INFO_BYTES];
                info[0] = socket.tcp_state() as u8;
                info
            }
            name if is_missing(name) => return error(ENOPROTOOPT),
            _ => return Err(Stop::Pass),
        };
        let place = ResultBuffer { start, length };
        value.truncate(self.room_in(place)?);
        self.write_sized(place, &value)?;
        Ok(0)
    }

    pub(super) fn inherit_options(&mut self, listener: FileId, connection: FileId) {
        for (level, name) in INHERITED {
            let value = descriptor::option::<[u8; VALUE_BYTES_MAX]>(&self.file(listener).duplicate, level, name);
            if let Some(value) = value.filter(|value| value.iter().any(|byte| *byte != 0)) {
                let _same_kind = descriptor::set_option(&self.file(connection).duplicate, level, name, &value);
            }
        }
    }
}
