//! The files of `/proc` that describe a process or a thread.

use super::SIMULATOR;
use crate::{
    calls::{
        Limits,
        machine::{JIFFY, RESIDENT_KIB, shown_groups},
    },
    kernel::{Kernel, Kind, parent_of, real_status},
    linux::{Tid, page_bytes},
};
use std::{fs, path::Path};
use whitewater_linux::users::{Credentials, Ids};

/// The lines of `status` that are the same in each run.
const OF_STATUS: [&str; 13] =
    ["Name", "Umask", "Tgid", "Pid", "PPid", "Uid", "Gid", "Threads", "SigPnd", "ShdPnd", "SigBlk", "SigIgn", "SigCgt"];
const IO_COUNTERS: [&str; 7] =
    ["rchar", "wchar", "syscr", "syscw", "read_bytes", "write_bytes", "cancelled_write_bytes"];

fn resident_pages() -> u64 {
    (RESIDENT_KIB as u64 * 1024) / page_bytes()
}

/// The numbers of the fields of `stat` in proc(5).
mod field {
    pub const PID: usize = 1;
    pub const NAME: usize = 2;
    pub const STATE: usize = 3;
    pub const PARENT: usize = 4;
    pub const GROUP: usize = 5;
    pub const SESSION: usize = 6;
    pub const USER_TIME: usize = 14;
    pub const PRIORITY: usize = 18;
    pub const THREADS: usize = 20;
    pub const START_TIME: usize = 22;
    pub const VIRTUAL_BYTES: usize = 23;
    pub const RESIDENT_PAGES: usize = 24;
    pub const STACK_BOTTOM: usize = 28;
}

impl Kernel {
    pub(super) fn file_of_thread(&mut self, tid: Tid, name: &str) -> Option<String> {
        let process = self.threads.get(&tid).map(|thread| &self.processes[&thread.pid]);
        let state = match process {
            Some(process) if process.is_paused => "T",
            Some(_) if tid == self.current => "R",
            None if tid != SIMULATOR => Path::new(&format!("/proc/{tid}")).exists().then_some("Z")?,
            _ => "S",
        };
        Some(match name {
            "stat" => {
                let show = |(number, real): (usize, String)| match number {
                    field::PID | field::PARENT | field::GROUP | field::SESSION | field::THREADS => real,
                    field::STACK_BOTTOM => process.map_or(0, |process| process.layout.stack).to_string(),
                    field::NAME => format!("({real})"),
                    field::STATE => state.to_owned(),
                    field::PRIORITY => "20".to_owned(),
                    field::USER_TIME => process.map_or(0, |process| process.used / JIFFY).to_string(),
                    field::START_TIME => process.map_or(0, |process| process.started / JIFFY).to_string(),
                    field::VIRTUAL_BYTES => (RESIDENT_KIB << 10).to_string(),
                    field::RESIDENT_PAGES => resident_pages().to_string(),
                    _ => "0".to_owned(),
                };
                Vec::from_iter(real_status(tid)?.into_iter().enumerate().skip(1).map(show)).join(" ") + "\n"
            }
            "status" => status(
                tid,
                parent_of(tid)?,
                state,
                self.threads.get(&tid).and_then(|thread| thread.credentials),
                self.usable_processors,
            )?,
            "statm" => format!("{0} {0} 0 0 0 {0} 0\n", resident_pages()),
            "limits" => process.map_or_else(Limits::default, |process| process.limits).table(),
            "io" => IO_COUNTERS.map(|name| format!("{name}: 0\n")).concat(),
            "cgroup" => "0::/\n".to_owned(),
            "oom_score_adj" => "0\n".to_owned(),
            "maps" => self.list_maps(tid),
            "mounts" => self.mount_table(tid)?,
            "mountinfo" => self.mount_info(tid)?,
            "connections" => self.connections(tid),
            _ => return None,
        })
    }

    /// See [`crate::guest::connections`].
    fn connections(&mut self, pid: Tid) -> String {
        let files = self.processes.get(&pid).map(|process| process.descriptors.clone()).unwrap_or_default();
        let line = |file| {
            let Kind::Socket(socket) = self.file(file).kind else { return None };
            let socket = self.network().socket(socket);
            Some(format!("{} {}\n", socket.local, socket.peer().ok()?))
        };
        files.into_values().filter_map(line).collect()
    }
}

fn line_of_ids(name: &str, Ids { real, effective, saved, file_system }: Ids) -> String {
    format!("{name}:\t{real}\t{effective}\t{saved}\t{file_system}\n")
}

fn status(tid: Tid, parent: Tid, state: &str, credentials: Option<Credentials>, processors: u64) -> Option<String> {
    let real = fs::read_to_string(format!("/proc/{tid}/status")).ok()?;
    let is_kept = |line: &&str| line.split_once(':').is_some_and(|(name, _)| OF_STATUS.contains(&name));
    let mut text = String::new();
    for line in real.split_inclusive('\n').filter(is_kept) {
        match credentials {
            Some(emulated) if line.starts_with("Uid:") => text += &line_of_ids("Uid", emulated.user),
            Some(emulated) if line.starts_with("Gid:") => text += &line_of_ids("Gid", emulated.group),
            _ if line.starts_with("PPid:") => text += &format!("PPid:\t{parent}\n"),
            _ => text += line,
        }
    }
    let groups = credentials.map_or_else(|| shown_groups(&real), |emulated| emulated.groups().to_vec());
    let groups = Vec::from_iter(groups.iter().map(ToString::to_string));
    text += &format!("Groups:\t{} \n", groups.join(" "));
    text += &format!("State:\t{state}\nTracerPid:\t0\n");
    text.extend(["VmSize", "VmHWM", "VmRSS"].map(|name| format!("{name}:\t{RESIDENT_KIB} kB\n")));
    let list = if processors == 1 { "0".to_owned() } else { format!("0-{}", processors - 1) };
    text += &format!("Cpus_allowed:\t{:x}\nCpus_allowed_list:\t{list}\n", (1 << processors) - 1);
    Some(text)
}
