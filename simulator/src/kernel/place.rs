//! Names a thread and the code in which it stands, for a warning.

use super::{Kernel, real_status};
use std::fs;

/// Returns the file that a line of `/proc/PID/maps` has at an address, and the offset in it.
fn locate(line: &str, address: u64) -> Option<(&str, u64)> {
    let hexadecimal = |text| u64::from_str_radix(text, 16).ok();
    let mut fields = line.split(' ');
    let (start, end) = fields.next()?.split_once('-')?;
    let addresses = hexadecimal(start)?..hexadecimal(end)?;
    let offset = hexadecimal(fields.nth(1)?)?;
    let path = &line[line.find('/')?..];
    addresses.contains(&address).then(|| (path, offset + address - addresses.start))
}

impl Kernel {
    pub(super) fn describe_thread(&self) -> String {
        let name = real_status(self.current).map(|fields| format!(" (`{}`)", fields[2].escape_debug()));
        format!("thread {}{} of {}", self.current, name.unwrap_or_default(), self.program())
    }

    /// Names the next instruction of the current thread, which has to be stopped.
    pub(super) fn describe_place(&mut self) -> String {
        let tracee = &mut self.thread().tracee;
        tracee.load();
        let address = tracee.registers.rip;
        let maps = fs::read(format!("/proc/{}/maps", self.current)).unwrap_or_default();
        match String::from_utf8_lossy(&maps).lines().find_map(|line| locate(line, address)) {
            Some((path, offset)) => format!("at offset {offset:#x} of {path}"),
            None => format!("in generated code at {address:#x}"),
        }
    }
}
