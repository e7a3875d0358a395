//! Notes whether the programs of a host change anything but some folders, or use the network.
//!
//! A call counts before its result is known, so a failed attempt may count as an effect.

use crate::{cpu::libc::*, guest::Effects, kernel::Kernel, linux::Pointer, net::HostId};
use std::{
    collections::BTreeSet,
    net::Ipv4Addr,
    path::{Component, Path, PathBuf},
};

/// The files here are no state that a later program could find, apart from those in [`LASTING`].
const FLEETING: [&str; 2] = ["/dev", "/proc"];
const LASTING: [&str; 2] = ["/dev/shm", "/proc/sys"];

pub struct EffectWatch {
    address: Ipv4Addr,
    own_folders: Vec<PathBuf>,
    /// The files elsewhere that the programs have created, and not yet removed.
    temporary: BTreeSet<PathBuf>,
    effects: Effects,
    shift: u8,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    /// It leaves a file that exists as it is.
    Create,
    CreateOrWrite,
    Write,
    Remove,
}

impl EffectWatch {
    pub fn new(address: Ipv4Addr, own_folders: Vec<PathBuf>, shift: u8) -> EffectWatch {
        EffectWatch { address, own_folders, temporary: BTreeSet::new(), effects: Effects::default(), shift }
    }

    pub fn effects(&self) -> Effects {
        Effects { has_temporary_files: !self.temporary.is_empty(), ..self.effects }
    }

    fn is_exempt(&self, path: &Path) -> bool {
        let is_in = |folders: [&str; 2]| folders.iter().any(|folder| path.starts_with(folder));
        self.own_folders.iter().any(|folder| path.starts_with(folder)) || is_in(FLEETING) && !is_in(LASTING)
    }

    fn note(&mut self, change: Change, path: PathBuf, exists: bool) {
        if self.is_exempt(&path) {
            return;
        }
        if self.temporary.contains(&path) {
            if change == Change::Remove {
                self.temporary.remove(&path);
            }
            return;
        }
        match (change, exists) {
            (Change::Create | Change::CreateOrWrite, false) => _ = self.temporary.insert(path),
            (Change::CreateOrWrite | Change::Write | Change::Remove, true) => self.effects.has_changed_machine = true,
            (Change::Create, true) | (Change::Write | Change::Remove, false) => {}
        }
    }
}

impl Kernel {
    pub(super) fn note_effects(&mut self) {
        let host = self.thread().host;
        let Some(mut watch) = self.effect_watches.remove(&host) else { return };
        for (change, path) in self.changed_paths() {
            // Python writes the compiled form of a module beside it, and simulations never read that.
            if path.iter().any(|name| name == "__pycache__") {
                continue;
            }
            let seen = PathBuf::from(format!("/proc/{}/root{}", self.current, path.display()));
            watch.note(change, path, seen.symlink_metadata().is_ok());
        }
        watch.effects.has_changed_machine |= [SYS_mount, SYS_umount2, SYS_sethostname].contains(&self.call.number);
        if let Some(peer) = self.addressed_peer() {
            watch.effects.has_used_network |= !peer.is_loopback() && !peer.is_unspecified() && peer != watch.address;
        }
        self.effect_watches.insert(host, watch);
    }

    pub(super) fn effects_of(&self, host: HostId) -> Option<Effects> {
        self.effect_watches.get(&host).map(EffectWatch::effects)
    }

    /// See [`crate::guest::watch_effects`].
    pub fn file_shift(&self) -> u8 {
        if self.effect_watches.is_empty() {
            return 0;
        }
        self.effect_watches.get(&self.threads[&self.current].host).map_or(0, |watch| watch.shift)
    }

    /// Returns the files that the current call may change.
    fn changed_paths(&mut self) -> Vec<(Change, PathBuf)> {
        use Change::*;
        const HERE: u64 = AT_FDCWD as u64;
        let [first, second, third, fourth, ..] = self.call.arguments;
        let opening = |flags: u64, directory, path| match flags as i32 {
            flags if flags & O_TMPFILE == O_TMPFILE => vec![],
            flags if flags & O_CREAT != 0 => vec![(CreateOrWrite, directory, path)],
            flags if flags & O_ACCMODE != O_RDONLY => vec![(Write, directory, path)],
            _ => vec![],
        };
        let arguments = match self.call.number {
            SYS_open => opening(second, HERE, first),
            SYS_openat => opening(third, first, second),
            SYS_creat => vec![(CreateOrWrite, HERE, first)],
            SYS_mkdir | SYS_mknod => vec![(Create, HERE, first)],
            SYS_mkdirat | SYS_mknodat => vec![(Create, first, second)],
            SYS_link => vec![(Create, HERE, second)],
            SYS_linkat => vec![(Create, third, fourth)],
            SYS_symlink => return self.linked_paths(first, HERE, second),
            SYS_symlinkat => return self.linked_paths(first, second, third),
            SYS_unlink | SYS_rmdir => vec![(Remove, HERE, first)],
            SYS_unlinkat => vec![(Remove, first, second)],
            SYS_rename => vec![(Remove, HERE, first), (CreateOrWrite, HERE, second)],
            SYS_renameat | SYS_renameat2 => vec![(Remove, first, second), (CreateOrWrite, third, fourth)],
            SYS_truncate | SYS_chmod | SYS_chown | SYS_lchown | SYS_utime | SYS_utimes => vec![(Write, HERE, first)],
            SYS_fchmodat | SYS_fchownat | SYS_utimensat | SYS_futimesat => vec![(Write, first, second)],
            _ => vec![],
        };
        let paths = arguments.into_iter().filter_map(|(change, directory, path)| {
            Some((change, without_dots(&self.path_argument(directory as i32, path)?)))
        });
        paths.collect()
    }

    /// Later calls could change the target of a symbolic link by a path that seems to be in an own folder.
    fn linked_paths(&mut self, target: u64, directory: u64, link: u64) -> Vec<(Change, PathBuf)> {
        let Some((link, target)) = self.path_argument(directory as i32, link).zip(self.read_path(target)) else {
            return Vec::new();
        };
        let target = link.with_file_name(target);
        vec![(Change::Create, without_dots(&link)), (Change::CreateOrWrite, without_dots(&target))]
    }

    /// Returns the address to which the current call connects or sends. Hosts reach each other only by IPv4.
    fn addressed_peer(&mut self) -> Option<Ipv4Addr> {
        let [_, second, _, _, fifth, _] = self.call.arguments;
        let address = match self.call.number {
            SYS_connect => second,
            SYS_sendto => fifth,
            // A message begins with the pointer to its address.
            SYS_sendmsg | SYS_sendmmsg => self.memory.read(Pointer::<u64>::new(second)).ok()?,
            _ => return None,
        };
        match i32::from(self.memory.read(Pointer::<sa_family_t>::new(address)).ok()?) {
            AF_INET => {
                let address = self.memory.read(Pointer::<sockaddr_in>::new(address)).ok()?;
                Some(u32::from_be(address.sin_addr.s_addr).into())
            }
            AF_INET6 => {
                let address = self.memory.read(Pointer::<sockaddr_in6>::new(address)).ok()?;
                std::net::Ipv6Addr::from(address.sin6_addr.s6_addr).to_ipv4_mapped()
            }
            _ => None,
        }
    }
}

fn without_dots(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => _ = plain.pop(),
            part => plain.push(part),
        }
    }
    plain
}
