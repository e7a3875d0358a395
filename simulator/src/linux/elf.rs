//! Reads the segments and the sections of a program or a library. The file may have any content.

use super::Plain;
use nix::libc::{Elf64_Ehdr, Elf64_Phdr, Elf64_Shdr, PT_LOAD, memmem};
use std::{collections::BTreeMap, ffi::CStr, fs::File, os::unix::fs::FileExt};

/// The start of a 64-bit ELF file.
const MAGIC: &[u8] = b"\x7fELF\x02";
/// Only files with Go code have one of these sections. The name depends on the version and on the linker.
const GO_SECTIONS: [&str; 3] = [".go.buildinfo", ".gopclntab", ".note.go.buildid"];
/// A library with this message hashes its own code, and ends the program if that has changed: "FIPS integrity test
/// failed". It is stored backwards, so that the program with the simulator does not have it, too.
const REVERSED_SELF_TEST: &[u8] = b"deliaf tset ytirgetni SPIF";

pub fn has_go(file: &File) -> bool {
    let sections = Elf::open(file).and_then(|elf| elf.sections()).unwrap_or_default();
    GO_SECTIONS.iter().any(|name| sections.contains_key(*name))
}

/// Returns whether a file with these bytes would notice a change of its code.
pub fn tests_itself(bytes: &[u8]) -> bool {
    let message = Vec::from_iter(std::hint::black_box(REVERSED_SELF_TEST).iter().rev().copied());
    contains(bytes, &message)
}

/// The C library searches quickly, also in a build without optimization.
pub fn contains(bytes: &[u8], text: &[u8]) -> bool {
    // SAFETY: the function reads only the two slices.
    !unsafe { memmem(bytes.as_ptr().cast(), bytes.len(), text.as_ptr().cast(), text.len()) }.is_null()
}

pub struct Elf<'a> {
    pub file: &'a File,
    pub length: u64,
    pub header: Elf64_Ehdr,
    pub segments: Vec<Elf64_Phdr>,
}

impl Elf<'_> {
    pub fn open(file: &File) -> Option<Elf<'_>> {
        let mut elf = Elf { file, length: file.metadata().ok()?.len(), header: Plain::zeroed(), segments: Vec::new() };
        elf.header = elf.table(0, 1)?.pop()?;
        elf.header.e_ident.starts_with(MAGIC).then_some(())?;
        elf.segments = elf.table(elf.header.e_phoff, elf.header.e_phnum)?;
        Some(elf)
    }

    pub fn bytes(&self, offset: u64, count: u64) -> Option<Vec<u8>> {
        let mut bytes = (count <= self.length).then(|| vec![0; count as usize])?;
        self.file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
    }

    fn table<T: Plain>(&self, offset: u64, count: u16) -> Option<Vec<T>> {
        let bytes = self.bytes(offset, u64::from(count) * size_of::<T>() as u64)?;
        bytes.chunks(size_of::<T>()).map(T::from_prefix).collect()
    }

    pub fn loaded(&self) -> impl Iterator<Item = &Elf64_Phdr> {
        self.segments.iter().filter(|segment| segment.p_type == PT_LOAD)
    }

    pub fn tests_itself(&self) -> bool {
        let mut contents = self.loaded().filter_map(|segment| self.bytes(segment.p_offset, segment.p_filesz));
        contents.any(|bytes| tests_itself(&bytes))
    }

    /// Returns the headers of the sections by their names.
    pub fn sections(&self) -> Option<BTreeMap<String, Elf64_Shdr>> {
        let sections: Vec<Elf64_Shdr> = self.table(self.header.e_shoff, self.header.e_shnum)?;
        let names = sections.get(usize::from(self.header.e_shstrndx))?;
        let names = self.bytes(names.sh_offset, names.sh_size)?;
        let with_name = |section: Elf64_Shdr| {
            let name = CStr::from_bytes_until_nul(names.get(section.sh_name as usize..)?).ok()?;
            Some((name.to_string_lossy().into_owned(), section))
        };
        Some(sections.into_iter().filter_map(with_name).collect())
    }
}
