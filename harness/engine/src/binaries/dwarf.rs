//! Reads functions and lines from DWARF, the debug information of C, C++ and Rust.

use super::{Line, NoLine, Source, binary::Elf, debug_file};
use addr2line::{
    Context,
    gimli::{DwarfSections, EndianSlice, LittleEndian, SectionId},
};
use flate2::read::ZlibDecoder;
use object::{CompressionFormat, Object, ObjectSection};
use std::{io::Read, path::Path};

/// These sections describe variables and macros. They are large, and no line depends on them.
const UNUSED: [SectionId; 4] =
    [SectionId::DebugLoc, SectionId::DebugLocLists, SectionId::DebugMacinfo, SectionId::DebugMacro];

/// The sections after decompression. Those that a file lacks are empty.
pub(super) struct Sections {
    own: DwarfSections<Vec<u8>>,
    shared: Option<DwarfSections<Vec<u8>>>,
}

pub(super) struct Lines<'a>(Context<EndianSlice<'a, LittleEndian>>);

impl Sections {
    /// Returns `None` if a section cannot be read. `path` is that of the binary that this file describes.
    pub fn read(debug: &Elf<'_>, path: &Path) -> Option<Sections> {
        let shared = debug_file::find_shared(debug, path);
        let shared = shared.and_then(|bytes| sections_of(&Elf::parse(bytes.as_slice()).ok()?));
        Some(Sections { own: sections_of(debug)?, shared })
    }

    pub fn lines(&self) -> Option<Lines<'_>> {
        let dwarf = self.own.borrow_with_sup(self.shared.as_ref(), |bytes| EndianSlice::new(bytes, LittleEndian));
        Context::from_dwarf(dwarf).ok().map(Lines)
    }
}

fn sections_of(elf: &Elf<'_>) -> Option<DwarfSections<Vec<u8>>> {
    DwarfSections::load(|id| content(elf, id).ok_or(NoLine::Unreadable)).ok()
}

fn content(elf: &Elf<'_>, id: SectionId) -> Option<Vec<u8>> {
    let Some(section) = elf.section_by_name(id.name()).filter(|_| !UNUSED.contains(&id)) else {
        return Some(Vec::new());
    };
    let stored = section.compressed_data().ok()?;
    match stored.format {
        CompressionFormat::None => Some(stored.data.to_vec()),
        CompressionFormat::Zlib => {
            let mut bytes = Vec::new();
            ZlibDecoder::new(stored.data).take(stored.uncompressed_size).read_to_end(&mut bytes).ok()?;
            Some(bytes)
        }
        _ => None,
    }
}

impl Lines<'_> {
    /// Returns the functions at an address, with inlined ones first. There are none for code without debug information.
    /// Returns `None` if the information cannot be read.
    pub fn sources(&self, address: u64) -> Option<Vec<Source>> {
        let mut frames = self.0.find_frames(address).skip_all_loads().ok()?;
        let mut sources = Vec::new();
        while let Some(frame) = frames.next().ok()? {
            let function = frame.function.and_then(|name| Some(name.demangle().ok()?.into_owned()));
            let line = frame.location.and_then(|at| Some(Line { file: at.file?.into(), number: at.line? }));
            sources.push(Source { function, line: line.ok_or(NoLine::Optimized) });
        }
        Some(sources)
    }
}
