//! The text of `/proc/PID/maps`. The C library reads it to find the stack, so its length decides a number of calls.

use crate::{
    kernel::{Inode, Kernel},
    linux::{
        Tid,
        maps::{Backing, Maps, Region},
    },
};
use nix::libc::{major, minor};

/// The width of the fields before a name.
const FIELDS_WIDTH: usize = 72;

/// Some kernels count the variables of a program as its heap, so the heap has no name.
fn name<'a>(region: &Region<'a>) -> &'a str {
    if region.name() == "[heap]" { "" } else { region.name() }
}

impl Kernel {
    /// Leaves out the regions that differ between kernels.
    pub(super) fn list_maps(&mut self, tid: Tid) -> String {
        let process = self.threads.get(&tid).map(|thread| &self.processes[&thread.pid]);
        let reserved = process.map(|process| process.layout.reserved.clone()).unwrap_or_default();
        let maps = Maps::of(tid);
        let mut regions = Vec::from_iter(maps.regions());
        regions.retain_mut(|region| match region.name() {
            "" if region.rights == "---p" && region.addresses.end <= reserved.end => {
                region.addresses.end = region.addresses.end.min(reserved.start);
                !region.addresses.is_empty()
            }
            name => !name.starts_with("[vvar") && name != "[vsyscall]",
        });
        // Kernels also differ in the neighbors that they merge.
        regions.dedup_by(|next, last| {
            let is_alike = last.rights == next.rights && name(last).is_empty() && name(next).is_empty();
            let continues = is_alike && last.addresses.end == next.addresses.start;
            if continues {
                last.addresses.end = next.addresses.end;
            }
            continues
        });
        regions.iter().map(|region| self.describe_region(region)).collect()
    }

    fn describe_region(&mut self, region: &Region<'_>) -> String {
        let Backing { offset, mut device, mut inode } = region.backing();
        if device != 0 {
            inode = self.number_to_show(Inode { device, number: inode });
            device = self.inodes.device_to_show(device);
        }
        let Region { addresses, rights, .. } = region;
        let device = format!("{:02x}:{:02x}", major(device), minor(device));
        let fields = format!("{:08x}-{:08x} {rights} {offset:08x} {device} {inode} ", addresses.start, addresses.end);
        match name(region) {
            "" => fields + "\n",
            name => format!("{fields:FIELDS_WIDTH$} {name}\n"),
        }
    }
}
