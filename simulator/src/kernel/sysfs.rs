//! The files of `/sys`, which describe the CPUs, the block device and the network interfaces. They are plain files.

use super::{machine::PROCESSORS, storage::BLOCK_DEVICE};
use crate::{
    cpu::cache::{CACHE_LEVELS, LINE_BYTES},
    net::{Interface, LOOPBACK},
};
use nix::libc::{IFF_LOWER_UP, IFF_RUNNING};
use std::{fs, io, path::Path};

const CPUS: &str = "/sys/devices/system/cpu";

fn write(directory: impl AsRef<Path>, files: &[(&str, String)]) -> io::Result<()> {
    fs::create_dir_all(&directory)?;
    files.iter().try_for_each(|(name, text)| fs::write(directory.as_ref().join(name), format!("{text}\n")))
}

/// Describes one socket with a core for each CPU, the block device, and the loopback interface.
pub(super) fn create() -> io::Result<()> {
    let all = || format!("0-{}", PROCESSORS - 1);
    let mask_of_all = || format!("{:x}", (1 << PROCESSORS) - 1);
    write(CPUS, &[("online", all()), ("possible", all()), ("present", all())])?;
    write(CPUS, &[("offline", String::new()), ("isolated", String::new()), ("kernel_max", "63".to_owned())])?;
    for cpu in 0..PROCESSORS {
        let mask = || format!("{:x}", 1 << cpu);
        let topology = [
            ("physical_package_id", "0".to_owned()),
            ("die_id", "0".to_owned()),
            ("core_id", cpu.to_string()),
            ("core_cpus", mask()),
            ("core_cpus_list", cpu.to_string()),
            ("thread_siblings", mask()),
            ("thread_siblings_list", cpu.to_string()),
            ("package_cpus", mask_of_all()),
            ("package_cpus_list", all()),
            ("core_siblings", mask_of_all()),
            ("core_siblings_list", all()),
        ];
        write(format!("{CPUS}/cpu{cpu}"), &[("online", "1".to_owned())])?;
        write(format!("{CPUS}/cpu{cpu}/topology"), &topology)?;
        for (index, cache) in CACHE_LEVELS.iter().enumerate() {
            let is_shared = cache.sharing_cores > 1;
            let files = [
                ("id", if is_shared { 0 } else { cpu }.to_string()),
                ("level", cache.level.to_string()),
                ("type", ["Data", "Instruction", "Unified"][cache.kind as usize - 1].to_owned()),
                ("size", format!("{}K", cache.bytes >> 10)),
                ("ways_of_associativity", cache.ways.to_string()),
                ("number_of_sets", (cache.bytes / cache.ways / LINE_BYTES).to_string()),
                ("coherency_line_size", LINE_BYTES.to_string()),
                ("shared_cpu_map", if is_shared { mask_of_all() } else { mask() }),
                ("shared_cpu_list", if is_shared { all() } else { cpu.to_string() }),
            ];
            write(format!("{CPUS}/cpu{cpu}/cache/index{index}"), &files)?;
        }
    }
    // Opening this file gives the present counters.
    write(format!("/sys/block/{BLOCK_DEVICE}"), &[("stat", String::new())])?;
    add_interface(LOOPBACK)
}

/// All hosts share these files, because an interface differs between hosts only in its IP address.
pub fn add_interface(interface: Interface) -> io::Result<()> {
    let address = Vec::from_iter(interface.hardware_address.iter().map(|byte| format!("{byte:02x}")));
    let files = [
        ("ifindex", interface.index.to_string()),
        ("iflink", interface.index.to_string()),
        ("type", interface.hardware.to_string()),
        ("address", address.join(":")),
        ("addr_len", address.len().to_string()),
        ("flags", format!("{:#x}", interface.flags & !(IFF_RUNNING | IFF_LOWER_UP))),
        ("mtu", interface.mtu.to_string()),
        ("tx_queue_len", interface.queue_length.to_string()),
        ("carrier", "1".to_owned()),
        ("operstate", "unknown".to_owned()),
    ];
    write(format!("/sys/class/net/{}", interface.name), &files)
}
