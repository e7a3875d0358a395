//! The files of `/proc` that describe the whole machine.

use super::settings;
use crate::{
    Clock, MEMORY_BYTES_MAX,
    calls::machine::{FREE_BYTES, JIFFY, RELEASE, VERSION},
    clock::SECOND,
    cpu::cpuinfo,
    kernel::{Kernel, machine::PROCESSORS, storage::BLOCK_DEVICE},
};

const FILE_SYSTEMS: &str =
    "nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\nnodev\tdevtmpfs\nnodev\tsockfs\nnodev\tpipefs\n\text4\n";
/// The lines of `meminfo` and the counters of `vmstat` that are 0.
const UNUSED_MEMORY: &str = "Buffers Cached SwapCached Active Inactive Active(anon) Inactive(anon) Active(file) Inactive(file) \
    Unevictable Mlocked SwapTotal SwapFree Dirty Writeback AnonPages Mapped Shmem Slab SReclaimable SUnreclaim KernelStack \
    PageTables Committed_AS AnonHugePages";
const MEMORY_EVENTS: &str = "nr_dirty nr_writeback pgpgin pgpgout pswpin pswpout pgalloc_normal pgfree pgactivate pgdeactivate \
    pgfault pgmajfault pgrefill pgsteal_kswapd pgsteal_direct pgscan_kswapd pgscan_direct oom_kill";

fn memory() -> String {
    let sizes = [
        ("MemTotal", MEMORY_BYTES_MAX),
        ("MemFree", FREE_BYTES),
        ("MemAvailable", FREE_BYTES),
        ("CommitLimit", MEMORY_BYTES_MAX),
        ("Hugepagesize", 2 << 20),
    ];
    let sizes = sizes.into_iter().chain(UNUSED_MEMORY.split_whitespace().map(|name| (name, 0)));
    let lines = sizes.map(|(name, bytes)| format!("{:16}{:8} kB\n", format!("{name}:"), bytes >> 10));
    String::from_iter(lines) + "HugePages_Total:       0\nHugePages_Free:        0\n"
}

impl Kernel {
    pub(super) fn file_of_machine(&mut self, parts: &[&str]) -> Option<String> {
        let uptime = self.time(Clock::Monotonic);
        Some(match parts {
            ["meminfo"] => memory(),
            ["cpuinfo"] => (0..PROCESSORS).map(cpuinfo).collect(),
            ["stat"] => self.activity(uptime),
            ["vmstat"] => MEMORY_EVENTS.split_whitespace().map(|name| format!("{name} 0\n")).collect(),
            ["version"] => format!("Linux version {RELEASE} (whitewater@localhost) (simulated) {VERSION}\n"),
            ["filesystems"] => FILE_SYSTEMS.to_owned(),
            ["swaps"] => "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n".to_owned(),
            ["diskstats"] => format!(" 254       0 {BLOCK_DEVICE} {}", self.storage.counters()),
            ["loadavg"] => format!("0.00 0.00 0.00 1/{} {}\n", self.threads.len(), self.threads.keys().max()?),
            ["uptime"] => format!("{0:.2} {0:.2}\n", uptime as f64 / 1e9),
            ["sys", "kernel", "random", "boot_id"] => {
                let host = self.thread().host;
                self.hosts[host].boot_id.clone()
            }
            ["sys", "kernel", "random", "uuid"] => {
                let hex = String::from_iter(self.random_bytes(15).iter().map(|byte| format!("{byte:02x}")));
                format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[12..15], &hex[15..18], &hex[18..])
            }
            ["sys", name @ ..] => settings::value(&name.join("."))? + "\n",
            _ => return None,
        })
    }

    /// Returns the text of `/proc/stat`. The CPUs are always idle, because computing takes no time.
    fn activity(&self, uptime: i64) -> String {
        let line = |name: &str, cpus: u64| format!("{name} 0 0 0 {} 0 0 0 0 0 0\n", cpus * (uptime / JIFFY) as u64);
        let mut text = line("cpu ", PROCESSORS);
        text.extend((0..PROCESSORS).map(|cpu| line(&format!("cpu{cpu}"), 1)));
        let boot = self.right_clocks.wall_lead / SECOND;
        text + &format!("intr 0\nctxt 0\nbtime {boot}\nprocesses 0\nprocs_running 1\nprocs_blocked 0\n")
    }
}
