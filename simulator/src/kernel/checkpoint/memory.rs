//! The memory of a process of which a fork gets no copy: shared maps, and regions that the program has excluded.

use super::{Descriptors, FileRef, Restoring, Result, Saving, descriptors::give, read_proc, unsupported, value_of};
use crate::{
    branch::Step,
    calls::argument::registers,
    kernel::Kernel,
    linux::{
        Memory, Pointer, Tid,
        injector::Injector,
        maps::{Backing, Region},
        page_bytes,
        vdso::{self, SCRATCH},
    },
};
use nix::{errno::Errno, libc::*};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    ops::Range,
    os::unix::fs::{MetadataExt, OpenOptionsExt},
    path::Path,
};

/// The flags in `/proc/PID/smaps` that keep memory from a fork, each with the advice that sets it and that clears it.
const EXCLUSIONS: [(&str, [i32; 2]); 2] =
    [("dc", [MADV_DONTFORK, MADV_DOFORK]), ("wf", [MADV_WIPEONFORK, MADV_KEEPONFORK])];
/// The answer of mincore(2) for so many pages fits into [`SCRATCH`].
const PAGES_PER_QUERY: u64 = 8192;

/// The parts of shared memory whose content one process of a checkpoint has saved: device, inode, offset and length.
pub type SharedParts = BTreeSet<[u64; 4]>;

#[derive(Default)]
pub struct SavedMemory {
    excluded: Vec<(Range<u64>, [i32; 2])>,
    shared: Vec<SharedMap>,
    pub bytes: u64,
}

struct SharedMap {
    addresses: Range<u64>,
    protection: i32,
    may_write: bool,
    source: Source,
}

enum Source {
    File {
        file: FileRef,
        offset: u64,
    },
    Segment {
        id: u64,
    },
    /// Memory without a name or a descriptor. It stays in the template. These are its parts with data, by their addresses.
    Unnamed(Vec<(u64, Vec<u8>)>),
}

/// An entry of `/proc/PID/smaps`.
struct Entry<'a> {
    region: Region<'a>,
    details: &'a str,
    flags: &'a str,
}

impl Entry<'_> {
    fn all(mut text: &str) -> impl Iterator<Item = Entry<'_>> {
        std::iter::from_fn(move || {
            let (first, rest) = text.split_once('\n')?;
            let (details, rest) = rest.split_once("VmFlags:")?;
            let (flags, rest) = rest.split_once('\n')?;
            text = rest;
            Some(Entry { region: Region::parse(first)?, details, flags })
        })
    }

    fn has(&self, flag: &str) -> bool {
        self.flags.split(' ').any(|other| other == flag)
    }
}

fn bytes_of(text: &str, name: &str) -> u64 {
    value_of(text, name).and_then(|value| value.strip_suffix(" kB")?.parse::<u64>().ok()).unwrap_or(0) << 10
}

fn advise(process: Injector, range: &Range<u64>, advice: i32) -> Result<(), Errno> {
    process.call(SYS_madvise, registers![range.start, range.end - range.start, advice]).map(drop)
}

impl SavedMemory {
    pub fn save(
        kernel: &Kernel,
        leader: Injector,
        descriptors: &Descriptors,
        files: &mut Saving<'_>,
        parts: &mut SharedParts,
    ) -> Result<SavedMemory> {
        let pid = leader.tid;
        let status = read_proc(pid, "status")?;
        let bytes = ["RssAnon", "VmSwap", "VmPTE"].iter().map(|name| bytes_of(&status, name)).sum();
        let mut memory = SavedMemory { bytes, ..SavedMemory::default() };
        for entry in Entry::all(&read_proc(pid, "smaps")?) {
            let Region { addresses, rights, .. } = &entry.region;
            for (_, advice) in EXCLUSIONS.into_iter().filter(|(flag, _)| entry.has(flag)) {
                memory.excluded.push((addresses.clone(), advice));
            }
            if !rights.ends_with('s') || addresses.start == vdso::ADDRESS {
                continue;
            }
            let Backing { offset, device, inode } = entry.region.backing();
            let may_write = entry.has("mw");
            let source = if entry.region.name().starts_with("/SYSV") {
                if offset != 0 {
                    return unsupported(pid, "has changed the map of a part of a System V segment");
                }
                Source::Segment { id: inode }
            } else if let Some(file) = descriptors.file_with(device, inode) {
                Source::File { file, offset }
            } else if !may_write && kernel.inodes.is_of_host(device) && !files.systems.is_restored(device) {
                continue;
            } else if let Some(file) = open_mapped(pid, &entry.region) {
                Source::File { file: files.remember(pid, &file)?, offset }
            } else if may_write && !rights.starts_with("rw") {
                return unsupported(pid, "has shared memory without a name that is protected from writes");
            } else if may_write && parts.insert([device, inode, offset, addresses.end - addresses.start]) {
                let data = read_data(leader, &entry).to("read shared memory")?;
                memory.bytes += data.iter().map(|(_, bytes)| bytes.len() as u64).sum::<u64>();
                Source::Unnamed(data)
            } else {
                continue;
            };
            let granted = [PROT_READ, PROT_WRITE, PROT_EXEC].into_iter().zip(rights.chars());
            let protection = granted.filter(|(_, letter)| *letter != '-').map(|(bit, _)| bit).sum();
            memory.shared.push(SharedMap { addresses: addresses.clone(), protection, may_write, source });
        }
        Ok(memory)
    }

    /// Runs a function while a fork of the process inherits all its memory.
    pub fn while_inherited<T>(&self, leader: Injector, fork: impl FnOnce() -> Result<T>) -> Result<T> {
        let included = self.excluded.iter().try_for_each(|(range, [_, clear])| advise(leader, range, *clear));
        let result = included.to("copy memory that a program has excluded from forks").and_then(|()| fork());
        self.exclude(leader).and(result)
    }

    fn exclude(&self, leader: Injector) -> Result<()> {
        self.excluded
            .iter()
            .try_for_each(|(range, [set, _])| advise(leader, range, *set))
            .to("exclude memory from forks")
    }

    /// A map in the template would hold the locks of its file, and would count as an attachment of its segment.
    pub fn unmap_files(&self, template: Injector) -> Result<()> {
        for map in self.shared.iter().filter(|map| !matches!(map.source, Source::Unnamed(_))) {
            let Range { start, end } = map.addresses;
            template.call(SYS_munmap, &[start, end - start]).to("remove a shared map")?;
        }
        Ok(())
    }

    /// The process must have no descriptors.
    pub fn restore(&self, leader: Injector, template: Injector, files: &Restoring<'_>) -> Result<()> {
        for map in &self.shared {
            let Range { start, end } = map.addresses;
            match map.source {
                Source::File { file, offset } => {
                    give(leader, &[&files.open(file, if map.may_write { O_RDWR } else { O_RDONLY })?])?;
                    let arguments = registers![start, end - start, map.protection, MAP_SHARED | MAP_FIXED, 0, offset];
                    leader.call(SYS_mmap, arguments).and(leader.call(SYS_close, &[0])).to("map a file")?;
                }
                Source::Segment { id } => {
                    let flags = if map.may_write { 0 } else { SHM_RDONLY };
                    leader.call(SYS_shmat, registers![id, start, flags]).to("attach a System V segment")?;
                    leader
                        .call(SYS_mprotect, registers![start, end - start, map.protection])
                        .to("protect a segment")?;
                }
                // The template keeps its page tables, so only the first restore has page faults.
                Source::Unnamed(ref data) => write_data(template, start..end, data).to("restore shared memory")?,
            }
        }
        self.exclude(leader)
    }
}

/// Finds a mapped file by its name. Only the root of the machine may open `/proc/PID/map_files`.
fn open_mapped(pid: Tid, region: &Region<'_>) -> Option<File> {
    let root = format!("/proc/{pid}/root");
    let below = Path::new(region.name()).strip_prefix(fs::read_link(&root).ok()?).ok()?;
    let file = File::options().read(true).custom_flags(O_PATH).open(Path::new(&root).join(below)).ok()?;
    (file.metadata().ok()?.ino() == region.backing().inode).then_some(file)
}

/// Skips the pages that were never used, because reading them would allocate them.
fn read_data(process: Injector, entry: &Entry<'_>) -> Result<Vec<(u64, Vec<u8>)>, Errno> {
    let memory = Memory(process.tid);
    let page = page_bytes();
    let addresses = &entry.region.addresses;
    // mincore(2) does not tell a page in swap from an unused one.
    let is_swapped = bytes_of(entry.details, "Swap") > 0;
    let mut data = Vec::new();
    let mut start = addresses.start;
    while start < addresses.end {
        let pages = PAGES_PER_QUERY.min((addresses.end - start) / page);
        process.call(SYS_mincore, &[start, pages * page, SCRATCH])?;
        let states: Vec<u8> = memory.read_array(Pointer::new(SCRATCH), pages as usize)?;
        for alike in states.chunk_by(|one, next| one & 1 == next & 1) {
            let length = alike.len() as u64 * page;
            if is_swapped || alike[0] & 1 != 0 {
                data.push((start, memory.read_array(Pointer::new(start), length as usize)?));
            }
            start += length;
        }
    }
    Ok(data)
}

fn write_data(process: Injector, addresses: Range<u64>, data: &[(u64, Vec<u8>)]) -> Result<(), Errno> {
    let mut done = addresses.start;
    for (start, bytes) in data {
        advise(process, &(done..*start), MADV_REMOVE)?;
        Memory(process.tid).write_array(Pointer::new(*start), bytes)?;
        done = start + bytes.len() as u64;
    }
    advise(process, &(done..addresses.end), MADV_REMOVE)
}
