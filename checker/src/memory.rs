//! Memory usage of processes, and the memory that is available to this one.
#![allow(clippy::disallowed_methods, reason = "this module reads `/proc`")]

use std::{fs, io};

/// Returns the resident memory of a process, `VmRSS`, in bytes. It includes the resident part of mapped files.
///
/// # Errors
/// If the process does not exist.
pub fn resident_bytes(pid: u32) -> io::Result<u64> {
    field(pid, "VmRSS:")
}

/// Returns the peak resident memory of a process, `VmHWM`, in bytes. [`forget_peak`] resets it.
///
/// # Errors
/// If the process does not exist.
pub fn peak_bytes(pid: u32) -> io::Result<u64> {
    field(pid, "VmHWM:")
}

/// Resets the peak of this process to its current resident memory.
///
/// # Errors
/// If the kernel does not allow it.
pub fn forget_peak() -> io::Result<()> {
    fs::write("/proc/self/clear_refs", "5")
}

/// Returns how much more memory this process can use, in bytes. It is the smallest of the machine's available memory,
/// the limit of this process's control group (a container's limit), and what is left of the process's own limit
/// (`ulimit -v`). If none of them is known, it is `u64::MAX`.
pub fn free_bytes() -> u64 {
    let machine = fs::read_to_string("/proc/meminfo").ok().and_then(|info| bytes(&info, "MemAvailable:"));
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let limit = |file: String| fs::read_to_string(file).ok()?.trim().parse().ok();
    machine.into_iter().chain(limit_files(&groups).filter_map(limit)).chain(own_limit()).min().unwrap_or(u64::MAX)
}

/// Returns how many more bytes this process may map; `None` if that is not limited.
fn own_limit() -> Option<u64> {
    let limits = fs::read_to_string("/proc/self/limits").ok()?;
    let line = limits.lines().find_map(|line| line.strip_prefix("Max address space"))?;
    let limit: u64 = line.split_whitespace().next()?.parse().ok()?;
    Some(limit.saturating_sub(field(std::process::id(), "VmSize:").ok()?))
}

/// Returns the files with the memory limits of the control groups in `groups`, the contents of `/proc/PID/cgroup`.
/// Lines have the form `0::/path` in version 2 and `4:memory:/path` in version 1. Inside a container the files are at
/// the root, whatever the path is.
fn limit_files(groups: &str) -> impl Iterator<Item = String> {
    groups.lines().flat_map(|group| {
        let mut parts = group.splitn(3, ':').skip(1);
        let (directory, file) = match parts.next() {
            Some("") => ("/sys/fs/cgroup", "memory.max"),
            Some("memory") => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes"),
            _ => return Vec::new(),
        };
        let path = parts.next().unwrap_or_default().trim_end_matches('/');
        vec![format!("{directory}{path}/{file}"), format!("{directory}/{file}")]
    })
}

fn field(pid: u32, name: &str) -> io::Result<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let missing = || io::Error::new(io::ErrorKind::InvalidData, format!("process {pid} has no {name}"));
    bytes(&status, name).ok_or_else(missing)
}

fn bytes(status: &str, name: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    let kib: u64 = line.strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib << 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_is_found_among_the_others() {
        let status = "Name:\ta\nVmHWM:\t    9 kB\nVmRSS:\t    7 kB\nThreads:\t1\n";
        assert_eq!((bytes(status, "VmRSS:"), bytes(status, "VmHWM:")), (Some(7 << 10), Some(9 << 10)));
        assert_eq!(bytes("Name:\tVmRSS\n", "VmRSS:"), None);
    }

    #[test]
    fn limits_are_looked_up_where_the_kernel_keeps_them() {
        let files = |groups| limit_files(groups).collect::<Vec<_>>();
        assert_eq!(files("0::/ci/job\n"), ["/sys/fs/cgroup/ci/job/memory.max", "/sys/fs/cgroup/memory.max"]);
        let old = "9:name=systemd:/\n4:memory:/docker/a:b\n1:cpu:/\n";
        let expected = ["docker/a:b/memory.limit_in_bytes", "memory.limit_in_bytes"];
        assert_eq!(files(old), expected.map(|file| format!("/sys/fs/cgroup/memory/{file}")));
        assert!(free_bytes() > 1 << 20, "this test could not run");
    }

    #[test]
    fn what_this_process_writes_to_is_counted() {
        let before = resident_bytes(std::process::id()).expect("this process exists");
        let bytes = vec![1_u8; 64 << 20];
        let after = resident_bytes(std::process::id()).expect("this process exists");
        assert!(after > before + (32 << 20), "{before} → {after} with {} bytes more", bytes.len());
    }
}
