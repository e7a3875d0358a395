//! Lists directories in one order on every machine. The real order depends on the file system, and on a secret of each.
//!
//! As in ext4, entries are sorted by a hash of their names, and the position of an open directory is such a hash. So an
//! entry that stays is listed exactly once, whichever others come and go meanwhile.

use super::error;
use crate::{
    digest,
    kernel::{Descriptor, Inode, Kernel, Reply, Stop, parent_of},
    linux::{Pointer, Tid},
    net::HostId,
};
use nix::libc::*;
use std::{
    fs::{self, File, FileType},
    io::{self, Seek, SeekFrom},
    mem::offset_of,
    os::{
        fd::AsRawFd,
        unix::{
            ffi::OsStringExt,
            fs::{DirEntryExt, FileTypeExt, MetadataExt},
        },
    },
};

/// Each file system accepts positions of so many bits.
const HASH_BITS: u32 = 40;
/// The position of the first entry besides `.` and `..`.
const FIRST_POSITION: u64 = 2;
const ROOT_INODE_OF_PROC: u64 = 1;
/// In `/proc`, processes follow the other entries, which are fewer than this.
const FIRST_PROCESS_POSITION: u64 = 1 << 16;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    position: u64,
    name: Vec<u8>,
    inode: u64,
    kind: u8,
}

impl Kernel {
    pub(super) fn sys_getdents64(&mut self, descriptor: Descriptor, buffer: Pointer<u8>, capacity: u32) -> Reply {
        let (file, _) = self.find(descriptor)?;
        let proc = self.inodes.proc;
        let container = self.process().container;
        let mut directory = &self.file(file).duplicate;
        let status = directory.metadata()?;
        // The real kernel gives the errors for other files and for deleted directories.
        if !status.is_dir() || status.nlink() == 0 {
            return Err(Stop::Pass);
        }
        let start = directory.stream_position()?;
        let entries = if status.dev() == proc {
            match container {
                Some(container) if status.ino() == ROOT_INODE_OF_PROC => {
                    let all = entries_from(directory, 0)?;
                    self.proc_entries_from(all, start, container)
                }
                // `/proc` is sorted by number.
                _ => return Err(Stop::Pass),
            }
        } else {
            let mut entries = entries_from(directory, start)?;
            for entry in &mut entries {
                entry.inode = self.number_to_show(Inode { device: status.dev(), number: entry.inode });
            }
            entries
        };
        let mut bytes = Vec::new();
        let mut next = start;
        // A position cannot lie between two names that have the same hash.
        for group in entries.chunk_by(|one, other| one.position == other.position) {
            let records = Vec::from_iter(group.iter().flat_map(Entry::record));
            if bytes.len() + records.len() > capacity as usize {
                break;
            }
            bytes.extend(records);
            next = group[0].position + 1;
        }
        if bytes.is_empty() && !entries.is_empty() {
            return error(EINVAL);
        }
        self.file(file).duplicate.seek(SeekFrom::Start(next)).map_err(|_| Stop::Unsupported("on this file system"))?;
        self.memory.write_array(buffer, &bytes)?;
        Ok(bytes.len() as i64)
    }

    /// Returns the entries of `/proc` from a position on, without the processes outside of a container.
    fn proc_entries_from(&self, all: Vec<Entry>, start: u64, container: HostId) -> Vec<Entry> {
        let mut entries = Vec::new();
        let mut others = 0;
        for entry in all {
            let position = match String::from_utf8_lossy(&entry.name).parse::<Tid>() {
                Ok(pid) if self.container_of(pid) == Some(container) => {
                    FIRST_PROCESS_POSITION + u64::from(pid.cast_unsigned())
                }
                Ok(_) => continue,
                Err(_) => {
                    others += 1;
                    others
                }
            };
            if position >= start {
                // The real inode numbers differ in each run.
                entries.push(Entry { position, inode: position, ..entry });
            }
        }
        entries.sort();
        entries
    }

    fn container_of(&self, pid: Tid) -> Option<HostId> {
        if let Some(process) = self.processes.get(&pid) {
            return process.container;
        }
        // Only the real kernel knows a zombie.
        self.processes.get(&parent_of(pid)?)?.container
    }
}

/// Returns the entries from a position on, in their order.
fn entries_from(directory: &File, start: u64) -> io::Result<Vec<Entry>> {
    let path = format!("/proc/self/fd/{}", directory.as_raw_fd());
    let own = directory.metadata()?.ino();
    let parent = fs::metadata(format!("{path}/..")).map_or(own, |parent| Inode::from(&parent).number);
    let mut entries = vec![
        Entry { position: 0, name: b".".into(), inode: own, kind: DT_DIR },
        Entry { position: 1, name: b"..".into(), inode: parent, kind: DT_DIR },
    ];
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        let name = entry.file_name().into_vec();
        let position = FIRST_POSITION + (digest(&name) >> (u64::BITS - HASH_BITS));
        let inode = entry.ino();
        entries.push(Entry { position, name, inode, kind: entry.file_type().map_or(DT_UNKNOWN, kind) });
    }
    entries.retain(|entry| entry.position >= start);
    entries.sort();
    Ok(entries)
}

fn kind(file: FileType) -> u8 {
    match file {
        _ if file.is_file() => DT_REG,
        _ if file.is_dir() => DT_DIR,
        _ if file.is_symlink() => DT_LNK,
        _ if file.is_socket() => DT_SOCK,
        _ if file.is_fifo() => DT_FIFO,
        _ if file.is_char_device() => DT_CHR,
        _ => DT_BLK,
    }
}

impl Entry {
    /// Returns a `struct linux_dirent64`, which ends with the name, a null byte and padding.
    fn record(&self) -> Vec<u8> {
        let length = (offset_of!(dirent64, d_name) + self.name.len() + 1).next_multiple_of(align_of::<dirent64>());
        let mut record = vec![0; length];
        let mut set = |offset: usize, bytes: &[u8]| record[offset..offset + bytes.len()].copy_from_slice(bytes);
        set(offset_of!(dirent64, d_ino), &self.inode.to_ne_bytes());
        set(offset_of!(dirent64, d_off), &(self.position + 1).to_ne_bytes());
        set(offset_of!(dirent64, d_reclen), &(length as u16).to_ne_bytes());
        set(offset_of!(dirent64, d_type), &[self.kind]);
        set(offset_of!(dirent64, d_name), &self.name);
        record
    }
}
