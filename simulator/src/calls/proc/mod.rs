//! The files of `/proc`. Those that tell about the real machine or the real time are made up or missing.

mod link;
mod machine;
mod maps;
mod mounts;
mod network;
mod protocols;
mod settings;
mod thread;

use crate::{
    kernel::{Descriptor, Kernel, Missed, Reply, storage::BLOCK_DEVICE},
    linux::Tid,
};
use nix::{errno::Errno, libc::AT_FDCWD};
use std::fs;

/// The real files of a process that are the same in each run.
const OF_PROCESS: [&str; 14] = [
    "cmdline",
    "environ",
    "comm",
    "exe",
    "cwd",
    "root",
    "fd",
    "ns",
    "mem",
    "uid_map",
    "gid_map",
    "setgroups",
    "children",
    "coredump_filter",
];
/// The simulator is the first process of its namespace.
const SIMULATOR: Tid = 1;
const MISSING_MAX: usize = 1000;

impl Kernel {
    /// Returns the content of a made-up file, or `None` if the real file is opened.
    pub(super) fn made_up_file(
        &mut self,
        directory: Descriptor,
        path: &[u8],
        is_directory: bool,
    ) -> Reply<Option<Vec<u8>>> {
        let path = self.absolute_path(directory, path);
        if path.strip_prefix("/sys/block/").and_then(|rest| rest.strip_suffix("/stat")) == Some(BLOCK_DEVICE) {
            return Ok(Some(self.storage.counters().into()));
        }
        let Some(path) = path.strip_prefix("/proc/") else { return Ok(None) };
        let parts: Vec<&str> = path.split('/').filter(|part| !["", "."].contains(part)).collect();
        let (tid, rest) = match parts[..] {
            [_, "task", tid, ref rest @ ..] => (tid.parse().ok(), rest),
            ["self", ref rest @ ..] => (Some(self.thread().pid), rest),
            ["thread-self", ref rest @ ..] => (Some(self.current), rest),
            ["net" | "mounts", ..] => (Some(self.current), &parts[..]),
            [first, ref rest @ ..] => (first.parse().ok(), rest),
            [] => return Ok(None),
        };
        let text = match (tid, rest) {
            // The simulator has duplicates of all sockets, and tools would take it for their owner.
            (Some(SIMULATOR), ["fd" | "fdinfo" | "maps" | "map_files" | "mem", ..]) => return Err(Errno::EACCES.into()),
            _ if is_directory => return Ok(None),
            // Each node has its own host name in the real kernel.
            _ if parts == ["sys", "kernel", "hostname"] => return Ok(None),
            (None, _) => self.file_of_machine(&parts),
            (_, [] | ["task" | "net"]) => return Ok(None),
            // The arguments and the environment of the simulator itself are no inputs.
            (Some(SIMULATOR), ["cmdline" | "environ"]) => Some(String::new()),
            (_, [name, ..]) if OF_PROCESS.contains(name) => return Ok(None),
            (Some(tid), ["auxv"]) => {
                return Ok(self.threads.get(&tid).map(|thread| self.processes[&thread.pid].layout.vector_bytes()));
            }
            (Some(tid), ["net", name]) => self.file_of_network(tid, name),
            (Some(tid), [name]) => self.file_of_thread(tid, name),
            _ => None,
        };
        Ok(Some(text.ok_or(Errno::ENOENT)?.into()))
    }

    fn absolute_path(&self, Descriptor(directory): Descriptor, path: &[u8]) -> String {
        let path = String::from_utf8_lossy(path).into_owned();
        if path.starts_with('/') {
            return path;
        }
        let link = if directory == AT_FDCWD { "cwd".to_owned() } else { format!("fd/{directory}") };
        match fs::read_link(format!("/proc/{}/{link}", self.current)) {
            Ok(start) => start.join(path).to_string_lossy().into_owned(),
            Err(_) => path,
        }
    }

    /// Notes a file that was not found, if the simulator may be the cause.
    pub(super) fn note_missing(&mut self, path: &[u8]) {
        let path = String::from_utf8_lossy(path);
        let pid = path.strip_prefix("/proc/").and_then(|rest| rest.split('/').next()?.parse().ok());
        let is_withheld = ["/proc/", "/sys/"].iter().any(|folder| path.starts_with(folder))
            && pid.is_none_or(|pid| self.threads.contains_key(&pid));
        let missing = &mut self.recorder.so_far.missing_files;
        if is_withheld && missing.len() < MISSING_MAX {
            missing.entry(path.to_string()).or_default();
            let pid = self.thread().pid;
            self.missing_for.entry(path.to_string()).or_default().insert(pid);
            self.note_missed(path.into_owned());
        }
    }

    /// Notes the file or the call that the current process has just missed.
    pub(super) fn note_missed(&mut self, name: String) {
        let time = self.now;
        let process = self.process();
        process.missed = Some(Missed { name, used: process.used, time });
    }
}
