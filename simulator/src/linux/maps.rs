//! Reads `/proc/PID/maps`.

use super::Tid;
use nix::libc::makedev;
use std::{fs::File, io::Read, ops::Range};

/// The maps of a process, or none if it has ended.
pub struct Maps(String);

/// A line of the file. Most callers need few lines, so the later fields are parsed only on demand.
pub struct Region<'a> {
    pub addresses: Range<u64>,
    /// Such as `r-xp`.
    pub rights: &'a str,
    rest: &'a str,
}

/// The file of a region. Without one, all fields are zero.
pub struct Backing {
    pub offset: u64,
    pub device: u64,
    pub inode: u64,
}

fn hexadecimal(digits: &str) -> Option<u64> {
    u64::from_str_radix(digits, 16).ok()
}

impl Maps {
    pub fn of(tid: Tid) -> Maps {
        // The file shows no length, and an empty buffer would take many short reads.
        let mut bytes = Vec::with_capacity(16 << 10);
        let _ended = File::open(format!("/proc/{tid}/maps")).and_then(|mut file| file.read_to_end(&mut bytes));
        Maps(String::from_utf8(bytes).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()))
    }

    /// Returns the regions by rising address.
    pub fn regions(&self) -> impl DoubleEndedIterator<Item = Region<'_>> {
        self.0.lines().filter_map(Region::parse)
    }
}

impl<'a> Region<'a> {
    pub fn parse(line: &'a str) -> Option<Region<'a>> {
        let (start, rest) = line.split_once('-')?;
        let (end, rest) = rest.split_once(' ')?;
        let (rights, rest) = rest.split_once(' ')?;
        Some(Region { addresses: hexadecimal(start)?..hexadecimal(end)?, rights, rest })
    }

    pub fn backing(&self) -> Backing {
        let mut fields = self.rest.split([' ', ':']);
        let [offset, major, minor] = [(); 3].map(|()| fields.next().and_then(hexadecimal).unwrap_or(0));
        let inode = fields.next().and_then(|digits| digits.parse().ok()).unwrap_or(0);
        Backing { offset, device: makedev(major as u32, minor as u32), inode }
    }

    /// Returns a path, a name such as `[stack]`, or the empty string.
    pub fn name(&self) -> &'a str {
        self.rest.splitn(4, ' ').nth(3).unwrap_or_default().trim_start()
    }
}
