//! The settings below `/proc/sys`. They are those of the simulator, or else Linux's defaults. Others are missing.

use crate::{
    calls::{
        limit::{OPEN_FILES_MAX, THREADS_MAX},
        machine::{DOMAIN_NAME, RELEASE, VERSION},
    },
    net::{
        BACKLOG_MAX, BUFFER_BYTES_MAX, DATAGRAM_BUFFER_BYTES, EPHEMERAL_PORTS, STREAM_RECEIVE_BYTES, STREAM_SEND_BYTES,
    },
};

const FIXED: [(&str, &str); 51] = [
    ("crypto.fips_enabled", "0"),
    ("fs.aio-max-nr", "1048576"),
    ("fs.file-max", "9223372036854775807"),
    ("fs.inotify.max_queued_events", "16384"),
    ("fs.inotify.max_user_instances", "128"),
    ("fs.inotify.max_user_watches", "8192"),
    ("fs.pipe-max-size", "1048576"),
    ("kernel.cap_last_cap", "40"),
    ("kernel.core_pattern", "core"),
    ("kernel.core_uses_pid", "0"),
    ("kernel.domainname", DOMAIN_NAME),
    ("kernel.msgmax", "8192"),
    ("kernel.msgmnb", "16384"),
    ("kernel.msgmni", "32000"),
    ("kernel.ngroups_max", "65536"),
    ("kernel.osrelease", RELEASE),
    ("kernel.ostype", "Linux"),
    ("kernel.overflowgid", "65534"),
    ("kernel.overflowuid", "65534"),
    ("kernel.pid_max", "4194304"),
    ("kernel.random.entropy_avail", "256"),
    ("kernel.random.poolsize", "256"),
    ("kernel.randomize_va_space", "0"),
    ("kernel.sem", "32000\t1024000000\t500\t32000"),
    ("kernel.shmall", "18446744073692774399"),
    ("kernel.shmmax", "18446744073692774399"),
    ("kernel.shmmni", "4096"),
    ("kernel.version", VERSION),
    ("net.ipv4.ip_forward", "0"),
    ("net.ipv4.ip_local_reserved_ports", ""),
    ("net.ipv4.ip_unprivileged_port_start", "0"),
    ("net.ipv4.tcp_fastopen", "0"),
    ("net.ipv4.tcp_fin_timeout", "60"),
    ("net.ipv4.tcp_keepalive_intvl", "75"),
    ("net.ipv4.tcp_keepalive_probes", "9"),
    ("net.ipv4.tcp_keepalive_time", "7200"),
    ("net.ipv4.tcp_syncookies", "1"),
    ("net.ipv4.tcp_tw_reuse", "2"),
    ("net.ipv6.bindv6only", "0"),
    ("net.ipv6.conf.all.disable_ipv6", "0"),
    ("net.ipv6.conf.lo.disable_ipv6", "0"),
    ("vm.dirty_background_ratio", "10"),
    ("vm.dirty_ratio", "20"),
    // Current distributions have this value, and Elasticsearch refuses the older default.
    ("vm.max_map_count", "1048576"),
    ("vm.min_free_kbytes", "67584"),
    ("vm.mmap_min_addr", "65536"),
    ("vm.nr_hugepages", "0"),
    ("vm.overcommit_memory", "0"),
    ("vm.overcommit_ratio", "50"),
    ("vm.swappiness", "60"),
    ("vm.zone_reclaim_mode", "0"),
];

/// Returns a setting by its name for sysctl(8).
pub(super) fn value(name: &str) -> Option<String> {
    Some(match name {
        "fs.nr_open" => OPEN_FILES_MAX.to_string(),
        "kernel.threads-max" => THREADS_MAX.to_string(),
        "net.core.somaxconn" | "net.ipv4.tcp_max_syn_backlog" => BACKLOG_MAX.to_string(),
        "net.core.rmem_default" | "net.core.wmem_default" => DATAGRAM_BUFFER_BYTES.to_string(),
        "net.core.rmem_max" | "net.core.wmem_max" => BUFFER_BYTES_MAX.to_string(),
        "net.ipv4.tcp_rmem" => format!("4096\t{STREAM_RECEIVE_BYTES}\t{BUFFER_BYTES_MAX}"),
        "net.ipv4.tcp_wmem" => format!("4096\t{STREAM_SEND_BYTES}\t{BUFFER_BYTES_MAX}"),
        "net.ipv4.ip_local_port_range" => format!("{}\t{}", EPHEMERAL_PORTS.start, EPHEMERAL_PORTS.end - 1),
        _ => FIXED.iter().find(|(known, _)| *known == name)?.1.to_owned(),
    })
}
