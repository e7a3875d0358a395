//! Files that programs write through their memory. The simulator cannot see such writes, so it compares the file with a copy
//! before each sync, and reports the differences to the watcher.

use super::argument::flags;
use super::sync::Scope;
use crate::{
    Change,
    clock::SECOND,
    kernel::{Alarm, Descriptor, Inode, Kernel, Kind, Reply, Stop},
    linux::{
        Pointer, Tid, descriptor,
        maps::{Backing, Maps, Region},
        page_bytes,
    },
};
use bytes::Bytes;
use nix::{
    libc::*,
    unistd::{Whence, lseek},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    ops::Range,
    os::{
        fd::AsRawFd,
        unix::fs::{FileExt, MetadataExt},
    },
};

flags! { pub struct ProtFlags: i32 { PROT_WRITE, PROT_EXEC } }
flags! { pub struct MapFlags: i32 { MAP_ANONYMOUS } }
flags! { pub struct MsFlags: i32 { MS_SYNC } }

pub const WHOLE: Range<u64> = 0..u64::MAX;
/// How often writes are reported without a sync, so that the watcher knows their age.
const WRITE_BACK_INTERVAL: i64 = 5 * SECOND;
/// After new files of this size were mapped, the unmapped ones are closed. A small file counts as a larger one, because it
/// needs a descriptor, too.
const NEWLY_MAPPED_BYTES_MAX: u64 = 256 << 20;
const FILE_BYTES_MIN: u64 = NEWLY_MAPPED_BYTES_MAX / 32;

/// Returns the pages that a range of bytes touches.
pub fn whole_pages(range: &Range<u64>) -> Range<u64> {
    let page = page_bytes();
    range.start / page * page..range.end.next_multiple_of(page)
}

/// A shared map of a process.
pub struct Map {
    pub addresses: Range<u64>,
    pub inode: Inode,
    pub offset: u64,
}

pub fn maps(pid: Tid) -> Vec<Map> {
    let describe = |region: Region<'_>| {
        let Backing { offset, device, inode } = region.backing();
        Map { addresses: region.addresses, inode: Inode { device, number: inode }, offset }
    };
    Maps::of(pid).regions().filter(|region| region.rights.ends_with('s')).map(describe).collect()
}

pub struct MappedFile {
    /// Has its own position, and no locks.
    file: File,
    /// The pages as the watcher knows them, by their offset, once a map is writable. Missing ones have zeros.
    known: Option<BTreeMap<u64, Vec<u8>>>,
}

impl MappedFile {
    fn make_writable(&mut self) {
        if self.known.is_none() {
            self.known = Some(BTreeMap::new());
            self.take_writes(WHOLE);
        }
    }

    /// Updates the copy after a call has changed the file.
    pub fn follow(&mut self, change: &Change) {
        let page_bytes = page_bytes() as usize;
        match (change, &mut self.known) {
            (Change::Write { offset, bytes, .. }, Some(known)) => {
                let mut offset = *offset;
                let mut rest = &bytes[..];
                while !rest.is_empty() {
                    let start = offset as usize % page_bytes;
                    let (part, later) = rest.split_at(rest.len().min(page_bytes - start));
                    let page = known.entry(offset - start as u64).or_insert_with(|| vec![0; page_bytes]);
                    page[start..][..part.len()].copy_from_slice(part);
                    offset += part.len() as u64;
                    rest = later;
                }
            }
            // All writes before such a change were reported.
            (Change::SetLength { .. } | Change::Allocate { .. }, Some(known)) => {
                known.clear();
                self.take_writes(WHOLE);
            }
            _ => {}
        }
    }

    /// Returns the pages in a range that differ from the copy, each with its offset, and updates the copy.
    fn take_writes(&mut self, range: Range<u64>) -> Vec<(u64, Bytes)> {
        let Some(known) = &mut self.known else { return Vec::new() };
        let page_bytes = page_bytes() as usize;
        let zeros = vec![0; page_bytes];
        let mut writes = Vec::new();
        let mut block = vec![0; 32 * page_bytes];
        let mut next = range.start as i64;
        while let Ok(start) = lseek(&self.file, next, Whence::SeekData)
            && range.contains(&(start as u64))
            && let Ok(count @ 1..) = self.file.read_at(&mut block, start as u64)
        {
            for (offset, page) in (start as u64..range.end).step_by(page_bytes).zip(block[..count].chunks(page_bytes)) {
                if !known.get(&offset).unwrap_or(&zeros).starts_with(page) {
                    known.entry(offset).or_insert_with(|| vec![0; page_bytes])[..page.len()].copy_from_slice(page);
                    writes.push((offset, Bytes::copy_from_slice(page)));
                }
            }
            next = start + count as i64;
        }
        writes
    }
}

impl Kernel {
    pub(super) fn map_privately(&mut self, _: Pointer<u8>, _: u64, rights: ProtFlags) -> Reply {
        if rights.contains(ProtFlags::PROT_EXEC) {
            self.note_new_code();
        }
        self.place_map()
    }

    /// Only shared maps come here.
    pub(super) fn sys_mmap(
        &mut self,
        _: Pointer<u8>,
        _: u64,
        rights: ProtFlags,
        flags: MapFlags,
        descriptor: Descriptor,
    ) -> Reply {
        let found = if flags.contains(MapFlags::MAP_ANONYMOUS) { None } else { self.find(descriptor).ok() };
        let Some((id, Kind::Private(Inode { device, number }))) = found else { return self.place_map() };
        let mode = descriptor::flags(&self.file(id).duplicate);
        // A file from O_TMPFILE may still get a name.
        let is_deleted = mode & O_TMPFILE != O_TMPFILE && self.file(id).duplicate.metadata()?.nlink() == 0;
        if !self.disks.has(device) || mode & O_ACCMODE != O_RDWR || is_deleted {
            return self.place_map();
        }
        let file = File::open(format!("/proc/self/fd/{}", self.file(id).duplicate.as_raw_fd()))?;
        self.keep_spare_descriptors(&file);
        if self.disks.0[&device].newly_mapped_bytes >= NEWLY_MAPPED_BYTES_MAX {
            self.forget_unmapped(device);
        }
        let address = match self.place_map() {
            Err(Stop::Pass) => self.perform(),
            placed => placed,
        }?;
        let disk = self.disks.0.entry(device).or_default();
        if !disk.mapped.contains_key(&number) {
            disk.newly_mapped_bytes += file.metadata()?.len().max(FILE_BYTES_MIN);
        }
        let mapped = disk.mapped.entry(number).or_insert(MappedFile { file, known: None });
        if rights.contains(ProtFlags::PROT_WRITE) {
            mapped.make_writable();
        }
        Ok(address)
    }

    /// Closes a mapped file that has lost its last name, and drops its copy. No program can count on its later writes after a
    /// power failure. The real kernel frees the space when the last map ends.
    pub(super) fn forget_if_deleted(&mut self, Inode { device, number }: Inode) {
        if let Some(disk) = self.disks.0.get_mut(&device)
            && disk.mapped.get(&number).is_some_and(|it| it.file.metadata().is_ok_and(|status| status.nlink() == 0))
        {
            disk.mapped.remove(&number);
        }
    }

    /// Reports the last writes to the files that no process has mapped any more, and closes them. munmap(2) causes no stop,
    /// so they would otherwise keep a descriptor and their copy.
    fn forget_unmapped(&mut self, device: u64) {
        let threads = self.processes.values().filter_map(|process| process.threads.first());
        let in_use = BTreeSet::from_iter(threads.flat_map(|thread| maps(*thread)).map(|map| map.inode));
        let files = self.disks.0[&device].mapped.keys().copied();
        let unmapped = Vec::from_iter(files.filter(|file| !in_use.contains(&Inode { device, number: *file })));
        for file in &unmapped {
            self.write_back(device, Some(*file), WHOLE);
        }
        let disk = self.disks.0.entry(device).or_default();
        disk.mapped.retain(|file, _| !unmapped.contains(file));
        disk.newly_mapped_bytes = 0;
    }

    /// Only calls that make memory writable come here. mremap(2) mostly causes no stop, so only the kernel knows where a
    /// file is mapped now.
    pub(super) fn sys_mprotect(&mut self, start: u64, length: u64) -> Reply {
        let range = start..start.saturating_add(length);
        if self.disks.0.values().flat_map(|disk| disk.mapped.values()).all(|mapped| mapped.known.is_some()) {
            return Err(Stop::Pass);
        }
        for Map { addresses, inode, .. } in maps(self.current) {
            let disk = self.disks.0.get_mut(&inode.device);
            if let Some(mapped) = disk.and_then(|disk| disk.mapped.get_mut(&inode.number))
                && addresses.start < range.end
                && range.start < addresses.end
            {
                mapped.make_writable();
            }
        }
        Err(Stop::Pass)
    }

    pub(super) fn sys_msync(&mut self, address: u64, length: u64, flags: MsFlags) -> Reply {
        self.perform()?;
        let is_hit = |map: &Map| map.addresses.start < address + length && address < map.addresses.end;
        // Linux syncs nothing for the map of a descriptor that cannot write.
        let can_write = |map: &Map| {
            let disk = self.disks.0.get(&map.inode.device).filter(|disk| !disk.has_ended);
            disk.is_some_and(|disk| disk.mapped.contains_key(&map.inode.number))
        };
        let hit = Vec::from_iter(maps(self.current).into_iter().filter(|map| is_hit(map) && can_write(map)));
        let Some(first) = hit.first().filter(|_| flags.contains(MsFlags::MS_SYNC)) else { return Ok(0) };
        if hit.iter().any(|map| map.inode != first.inode) {
            return Err(Stop::Unsupported("for several files"));
        }
        let offset =
            |map: &Map, at: u64| map.offset + at.clamp(map.addresses.start, map.addresses.end) - map.addresses.start;
        let ends = || hit.iter().flat_map(|map| [offset(map, address), offset(map, address + length)]);
        let range = ends().min().unwrap_or(0)..ends().max().unwrap_or(0);
        self.sync(Scope { range: Some(range), ..Scope::of_file(first.inode, true) })
    }

    /// Reports the writes through the maps of a file, or of all files.
    pub(super) fn write_back(&mut self, device: u64, only: Option<u64>, range: Range<u64>) {
        let files = self.disks.0.get_mut(&device).into_iter().flat_map(|disk| &mut disk.mapped);
        let writes = files.filter(|(file, _)| only.is_none_or(|only| only == **file)).flat_map(|(&file, mapped)| {
            mapped.take_writes(range.clone()).into_iter().map(move |(offset, bytes)| Change::Write {
                file,
                offset,
                bytes,
            })
        });
        Vec::from_iter(writes).into_iter().for_each(|write| self.tell_past(device, write));
    }

    /// Reports the writes through all maps of a watch, now and from now on.
    pub fn write_back_regularly(&mut self, watch: crate::kernel::FileId) {
        if let Some((&device, _)) = self.disks.0.iter().find(|(_, disk)| disk.watch == watch) {
            self.write_back(device, None, WHOLE);
            self.set_alarm(self.now + WRITE_BACK_INTERVAL, Alarm::WriteBack(watch));
        }
    }
}
