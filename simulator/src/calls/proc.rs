//! The files of `/proc`. Those that tell about the real machine or the real time are made up or missing.

use super::{
    error,
    machine::{JIFFY, RESIDENT_KIB},
    name::Place,
};
use crate::{
    Clock, MEMORY_BYTES_MAX,
    clock::SECOND,
    kernel::{Kernel, Kind, Reply, machine::PROCESSORS, real_status},
    linux::Tid,
};
use nix::{errno::Errno, libc::*};
use std::{fs, path::Path};

/// The real files of a process, and of the machine, that are the same in each run.
const OF_PROCESS: [&str; 17] = [
    "maps",
    "cmdline",
    "environ",
    "auxv",
    "comm",
    "exe",
    "cwd",
    "root",
    "fd",
    "ns",
    "mem",
    "limits",
    "uid_map",
    "gid_map",
    "setgroups",
    "children",
    "coredump_filter",
];
const OF_NETWORK: [&str; 4] = ["dev", "route", "if_inet6", "ipv6_route"];
/// The lines of `status` that are the same in each run.
const OF_STATUS: [&str; 14] = [
    "Name", "Umask", "Tgid", "Pid", "PPid", "Uid", "Gid", "Groups", "Threads", "SigPnd", "ShdPnd", "SigBlk", "SigIgn",
    "SigCgt",
];
const MISSING_MAX: usize = 1000;

impl Kernel {
    /// Returns the text of a made-up file, or `None` if the real file is opened.
    pub(super) fn made_up_file(&mut self, directory: u64, path: &[u8]) -> Reply<Option<String>> {
        let mut path = String::from_utf8_lossy(path).into_owned();
        if !path.starts_with('/')
            && directory as i32 != AT_FDCWD
            && self.look_up(Place(directory, 0), 0)?.inode.0 == self.inodes.proc
        {
            path = format!(
                "{}/{path}",
                fs::read_link(format!("/proc/{}/fd/{}", self.current, directory as i32))?.display()
            );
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
        match (tid, rest) {
            (None, _) => self.file_of_machine(&parts),
            (_, [] | ["task" | "net"]) => Ok(None),
            // The arguments and the environment of the simulator itself are no inputs.
            (Some(1), ["cmdline" | "environ"]) => Ok(Some(String::new())),
            (_, ["net", name]) if OF_NETWORK.contains(name) => Ok(None),
            (_, [name, ..]) if OF_PROCESS.contains(name) => Ok(None),
            (Some(pid), ["peers"]) => Ok(Some(self.peers(pid))),
            (Some(tid), [name, ..]) => Ok(Some(self.file_of_thread(tid, name).ok_or(Errno::ENOENT)?)),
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
            self.note_missed(path.into_owned());
        }
    }

    /// Notes the file or the call that the current process has just missed.
    pub(super) fn note_missed(&mut self, name: String) {
        let now = self.now;
        let process = self.process();
        process.missed = Some((name, process.used, now));
    }

    /// See [`crate::guest::peers`].
    fn peers(&mut self, pid: Tid) -> String {
        let files = self.processes.get(&pid).map(|process| process.descriptors.clone()).unwrap_or_default();
        let line = |file| {
            let Kind::Socket(socket) = self.file(file).kind else { return None };
            Some(format!("{}\n", self.network().socket(socket).peer().ok()?))
        };
        files.into_values().filter_map(line).collect()
    }

    fn file_of_machine(&mut self, parts: &[&str]) -> Reply<Option<String>> {
        let each_processor = |line: &dyn Fn(u64) -> String| String::from_iter((0..PROCESSORS).map(line));
        let (uptime, total) = (self.time(Clock::Monotonic), MEMORY_BYTES_MAX >> 10);
        Ok(Some(match parts {
            ["meminfo"] => {
                let free = total / 4 * 3;
                let unused =
                    ["Buffers", "Cached", "Active", "Inactive", "Shmem", "SReclaimable", "SwapTotal", "SwapFree"];
                let lines = [("MemTotal", total), ("MemFree", free), ("MemAvailable", free), ("Hugepagesize", 2048)];
                lines
                    .into_iter()
                    .chain(unused.map(|name| (name, 0)))
                    .map(|(name, kib)| format!("{name}: {kib} kB\n"))
                    .collect()
            }
            ["cpuinfo"] => each_processor(&|number| {
                format!(
                    "processor\t: {number}\nmodel name\t: simulated\ncpu MHz\t\t: 2000.000\nphysical id\t: 0\ncore id\t\t: {number}\n\n"
                )
            }),
            ["stat"] => {
                let line = |name: String, count: u64| {
                    format!("cpu{name} 0 0 0 {} 0 0 0 0 0 0\n", count * (uptime / JIFFY) as u64)
                };
                let processors = each_processor(&|number| line(number.to_string(), 1));
                format!(
                    "{}{processors}ctxt 0\nbtime {}\n",
                    line(" ".to_owned(), PROCESSORS),
                    self.right_clocks.wall_lead / SECOND
                )
            }
            ["vmstat"] => zeroed(&fs::read_to_string("/proc/vmstat")?),
            ["diskstats"] => String::new(),
            ["loadavg"] => "0.00 0.00 0.00 1/1 1\n".to_owned(),
            ["uptime"] => format!("{0:.2} {0:.2}\n", uptime as f64 / 1e9),
            ["sys", "kernel", "random", "boot_id"] => format!("00000000-0000-4000-8000-{:012x}\n", self.thread().host),
            ["sys", "kernel", "random", "uuid"] => {
                let hex = String::from_iter(self.random_bytes(15).iter().map(|byte| format!("{byte:02x}")));
                format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[12..15], &hex[15..18], &hex[18..])
            }
            ["sys", "fs", name] if name.ends_with("-nr") || name.ends_with("-state") => return error(ENOENT),
            ["sys" | "version" | "filesystems", ..] => return Ok(None),
            _ => return error(ENOENT),
        }))
    }

    fn file_of_thread(&self, tid: Tid, name: &str) -> Option<String> {
        let process = self.threads.get(&tid).map(|thread| &self.processes[&thread.pid]);
        let state = match process {
            Some(process) if process.is_paused => "T",
            Some(_) if tid == self.current => "R",
            None if tid != 1 => Path::new(&format!("/proc/{tid}")).exists().then_some("Z")?,
            _ => "S",
        };
        Some(match name {
            "stat" => {
                let field = |(number, real): (usize, String)| match number {
                    2 => format!("({real})"),
                    3 => state.to_owned(),
                    14 => process.map_or(0, |process| process.used / JIFFY).to_string(),
                    22 => process.map_or(0, |process| process.started / JIFFY).to_string(),
                    23 => (RESIDENT_KIB << 10).to_string(),
                    24 => (RESIDENT_KIB / 4).to_string(),
                    // The IDs, the number of threads, and the bottom of the stack.
                    1 | 4..=6 | 20 => real,
                    28 if tid != 1 => real,
                    _ => "0".to_owned(),
                };
                Vec::from_iter(real_status(tid)?.into_iter().enumerate().skip(1).map(field)).join(" ") + "\n"
            }
            "status" => {
                let real = fs::read_to_string(format!("/proc/{tid}/status")).ok()?;
                let is_kept = |line: &&str| line.split_once(':').is_some_and(|(name, _)| OF_STATUS.contains(&name));
                let sizes = ["VmSize", "VmHWM", "VmRSS"].map(|name| format!("{name}:\t{RESIDENT_KIB} kB\n")).concat();
                format!(
                    "{}State:\t{state}\nTracerPid:\t0\n{sizes}",
                    String::from_iter(real.split_inclusive('\n').filter(is_kept))
                )
            }
            "statm" => format!("{0} {0} 0 0 0 {0} 0\n", RESIDENT_KIB / 4),
            "io" => zeroed(&fs::read_to_string("/proc/self/io").ok()?),
            "cgroup" => "0::/\n".to_owned(),
            "oom_score_adj" => "0\n".to_owned(),
            "mounts" => "/dev/root / ext4 rw 0 0\n".to_owned(),
            "mountinfo" => "1 1 0:1 / / rw - ext4 /dev/root rw\n".to_owned(),
            _ => return None,
        })
    }
}

/// Returns a list of named counters with 0 for each.
fn zeroed(counters: &str) -> String {
    counters.lines().filter_map(|line| Some(format!("{} 0\n", line.split_once(' ')?.0))).collect()
}
