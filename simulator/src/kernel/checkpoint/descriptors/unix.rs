//! Unix sockets. The restored processes create them again, so that they have their namespaces, paths and credentials.

use super::{Found, Opened, OpeningId};
use crate::{
    branch::Step,
    calls::argument::registers,
    kernel::{
        Inode, Kernel,
        checkpoint::{Leaders, Restoring, Result, namespace::within, unsupported, value_of},
    },
    linux::{
        Tid, descriptor,
        injector::Injector,
        unix::{self, Diagnosis, State},
        vdso::SCRATCH,
    },
    net::HostId,
};
use nix::{errno::Errno, libc::*};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Write},
    os::unix::fs::MetadataExt,
};

struct Socket {
    id: OpeningId,
    inode: Inode,
    state: State,
    host: HostId,
    /// A process that has it, and the one that SO_PEERCRED names if that lives.
    holder: Tid,
    credited: Option<Tid>,
    /// The file to which it is bound.
    file: Option<Inode>,
    unread: Vec<u8>,
}

/// By the real inode numbers that they had.
pub struct Sockets(BTreeMap<u32, Socket>);

/// Opens the file at a path as a process sees it.
fn file_at(process: Injector, path: &[u8]) -> Result<File, Errno> {
    process.take(process.call(SYS_openat, registers![AT_FDCWD, process.lend_string(path)?, O_PATH])?)
}

/// Makes the call bind(2) or connect(2).
fn call_with_name(process: Injector, call: i64, socket: i64, name: &[u8]) -> Result<(), Errno> {
    let address = [&(AF_UNIX as u16).to_ne_bytes(), name].concat();
    process.call(call, registers![socket, process.lend_string(&address)?, address.len()]).map(drop)
}

impl Socket {
    fn save(id: OpeningId, found: &Found, hosts: &[Diagnosis], leaders: &Leaders) -> Result<Socket> {
        let Found { pid, file, status, info } = found;
        let ask = |(host, sockets): (_, &Diagnosis)| Some((host, sockets.state(status.ino() as u32).ok()??));
        let Some((host, state)) = hosts.iter().enumerate().find_map(ask) else {
            return unsupported(*pid, "has a Unix socket, and this kernel lacks the module unix_diag");
        };
        let Some(&holder) = leaders.get(pid) else {
            return unsupported(*pid, "waits for a Unix socket that is closed");
        };
        let mut unread = Vec::new();
        if state.queued > 0 {
            let has_files = value_of(info, "scm_fds") != Some("0");
            if state.kind == SOCK_STREAM && state.backlog.is_none() && !has_files {
                unread = descriptor::peek(file, state.queued as usize).to("read the bytes in a Unix socket")?;
            }
            if unread.len() < state.queued as usize {
                return unsupported(*pid, "has a Unix socket with waiting connections, messages or descriptors");
            }
        }
        let credited = descriptor::option(file, SOL_SOCKET, SO_PEERCRED).filter(|pid| leaders.contains_key(pid));
        let mut socket =
            Socket { id, inode: Inode::from(status), state, host, holder: *pid, credited, file: None, unread };
        if let Some((path, number)) = socket.own_name().zip(socket.state.file) {
            let status = file_at(holder, path).ok().and_then(|file| file.metadata().ok());
            let Some(status) = status.filter(|it| it.ino() as u32 == number && it.nlink() == 1) else {
                return unsupported(*pid, "has a Unix socket that is no longer at its path");
            };
            socket.file = Some(Inode::from(&status));
        }
        Ok(socket)
    }

    /// Returns whether it is an end of a connection or of a pair.
    fn is_end(&self) -> bool {
        self.state.peer.is_some() && (self.state.kind != SOCK_DGRAM || self.state.name.is_none())
    }

    /// Returns the name to which it was bound itself.
    fn own_name(&self) -> Option<&[u8]> {
        self.state.name.as_deref().filter(|_| !self.is_end())
    }

    fn create(&self, process: Injector) -> Result<i64, Errno> {
        process.call(SYS_socket, registers![AF_UNIX, self.state.kind | SOCK_NONBLOCK])
    }

    /// Restores a socket without a peer.
    fn restore_single(&self, process: Injector, files: &mut Restoring<'_>) -> io::Result<File> {
        let socket = self.create(process)?;
        match (self.own_name(), &self.file) {
            (Some(path), Some(inode)) => {
                process.call(SYS_unlinkat, registers![AT_FDCWD, process.lend_string(path)?])?;
                call_with_name(process, SYS_bind, socket, path)?;
                let file = file_at(process, path)?;
                files.systems.alias(&file, *inode).map_err(io::Error::other)?;
            }
            (Some(name), None) => call_with_name(process, SYS_bind, socket, name)?,
            (None, _) => {}
        }
        if let Some(backlog) = self.state.backlog {
            process.call(SYS_listen, registers![socket, backlog])?;
        }
        Ok(process.take(socket)?)
    }

    /// Returns a new socket of a process that is connected to this one.
    fn connect_from(&self, process: Injector) -> Result<File, Errno> {
        let socket = self.create(process)?;
        call_with_name(process, SYS_connect, socket, self.own_name().unwrap_or_default())?;
        process.take(socket)
    }
}

impl Sockets {
    pub(super) fn save(kernel: &Kernel, found: &[(OpeningId, &Found)], leaders: &Leaders) -> Result<Sockets> {
        let hosts = kernel.hosts.iter().map(|host| within(&host.namespace.1, "net", || Ok(Diagnosis::open()?)));
        let hosts = hosts.collect::<io::Result<Vec<_>>>().to("ask for the state of Unix sockets")?;
        let mut sockets = Sockets(BTreeMap::new());
        for &(id, found) in found {
            sockets.0.insert(found.status.ino() as u32, Socket::save(id, found, &hosts, leaders)?);
        }
        for socket in sockets.0.values() {
            let is_named_end = socket.state.name.is_some() && socket.state.peer.is_some();
            if is_named_end && sockets.listener_of(socket).is_none() {
                return unsupported(socket.holder, "has a connected Unix socket with a name at which none listens");
            }
            let is_abstract = socket.own_name().is_some() && socket.file.is_none();
            if is_abstract && socket.host != kernel.threads[&socket.holder].host {
                return unsupported(socket.holder, "has a Unix socket of another network namespace");
            }
        }
        Ok(sockets)
    }

    fn listener_of(&self, accepted: &Socket) -> Option<&Socket> {
        let State { name, file, .. } = &accepted.state;
        let mut alike = Vec::from_iter(self.0.values().filter(|other| other.state.backlog.is_some()));
        alike.retain(|other| other.state.name == *name && other.state.file == *file);
        // Nodes have the same names, and their file systems the same numbers.
        alike.into_iter().min_by_key(|other| (other.holder != accepted.holder, other.host != accepted.host))
    }

    pub fn restore(&self, leaders: &Leaders, files: &mut Restoring<'_>) -> Result<Opened> {
        let mut opened = Opened::new();
        for socket in self.0.values().filter(|socket| !socket.is_end()) {
            opened.insert(socket.id, socket.restore_single(leaders[&socket.holder], files).to("bind a Unix socket")?);
        }
        // An accepted socket comes before its peer, because only it knows its listener.
        let (named, unnamed): (Vec<_>, Vec<_>) = self.0.values().partition(|socket| socket.state.name.is_some());
        for socket in named.into_iter().chain(unnamed) {
            if !opened.contains_key(&socket.id) {
                self.connect(socket, leaders, &mut opened).to("connect a Unix socket")?;
            }
        }
        for socket in self.0.values() {
            if let Some(how) = socket.state.shutdown {
                unix::shut_down(&opened[&socket.id], how).to("shut down a Unix socket")?;
            }
            files.systems.alias(&opened[&socket.id], socket.inode)?;
        }
        Ok(opened)
    }

    /// Restores a socket and its peer, with their unread bytes.
    fn connect(&self, socket: &Socket, leaders: &Leaders, opened: &mut Opened) -> io::Result<()> {
        let peer = socket.state.peer.and_then(|inode| self.0.get(&inode));
        if let Some(receiver) = peer.filter(|peer| !peer.is_end()) {
            opened.insert(socket.id, receiver.connect_from(leaders[&socket.holder])?);
            return Ok(());
        }
        let creator = leaders[&socket.credited.unwrap_or(socket.holder)];
        let [mut own, mut other] = if let Some(listener) = self.listener_of(socket) {
            let client = listener.connect_from(creator)?;
            [unix::accept_from(&opened[&listener.id])?, client]
        } else {
            let arguments = registers![AF_UNIX, socket.state.kind | SOCK_NONBLOCK, 0, SCRATCH];
            let [first, second]: [i32; 2] = creator.query(SYS_socketpair, arguments)?;
            [creator.take(first.into())?, creator.take(second.into())?]
        };
        other.write_all(&socket.unread)?;
        if let Some(peer) = peer {
            own.write_all(&peer.unread)?;
            opened.insert(peer.id, other);
        }
        opened.insert(socket.id, own);
        Ok(())
    }
}
