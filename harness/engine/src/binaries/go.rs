//! Reads functions and lines from the table that Go's runtime needs for its own stack traces, so `strip` leaves it.
//!
//! The structure `moduledata` has the addresses of all parts. The names in the comments are those of the package `runtime`.

use super::{Line, Source, binary::Elf};
use addr2line::gimli::{EndianSlice, LittleEndian, Reader};
use object::{
    Object, ObjectSection, ObjectSegment, RelocationFlags,
    elf::{R_AARCH64_RELATIVE, R_X86_64_RELATIVE},
};
use std::{ffi::CStr, ops::Range};

/// Since Go 1.26, `moduledata` has this section for itself. Before, it was among other variables.
const MODULE_SECTION: &str = ".go.module";
const DATA_SECTIONS: [&str; 3] = [MODULE_SECTION, ".noptrdata", ".data"];

// The positions of words in `moduledata`.
const HEADER: usize = 0;
const NAMES: usize = 1;
const UNITS: usize = 4;
const FILES: usize = 7;
const VALUES: usize = 10;
const RECORDS: usize = 13;
const ENTRIES: usize = 16;
const ENTRY_COUNT: usize = 17;
const TEXT: usize = 22;
/// No version has more words before the last one that is needed here.
const MODULE_WORDS: usize = 48;

/// The place of the distance to the names in `pcHeader`, and the usual values, which allow a quick search.
const NAMES_FIELD: u64 = 32;
const NAMES_DISTANCES: Range<u64> = 64..256;
/// The place of `minLC` there: the unit of the lengths of code, in bytes.
const QUANTUM_FIELD: u64 = 6;

// The places of fields in `_func`, the record of a function.
const NAME_FIELD: u64 = 4;
const FILE_FIELD: u64 = 20;
const LINE_FIELD: u64 = 24;
const LIST_COUNT_FIELD: u64 = 28;
const UNIT_FIELD: u64 = 32;
/// The positions of `PCDATA_InlTreeIndex` among the lists of a function, and of `FUNCDATA_InlTree` among its data.
const INLINE_LIST: u64 = 2;
const INLINE_TREE: u64 = 3;
/// The distance to a part that the linker has left out.
const ABSENT: u64 = u32::MAX as u64;
/// In a damaged table, a function could be inlined into itself.
const DEPTH_MAX: usize = 100;

/// The sizes and places that differ between versions.
struct Format {
    magic: u64,
    /// The position of `gofunc` in `moduledata` before Go 1.26. The data of functions count from that address.
    data_base: usize,
    record_bytes: u64,
    /// The size of an `inlinedCall`, and the places of its name and of the call in its parent.
    call_bytes: u64,
    call_name: u64,
    call_parent: u64,
}

/// The formats since Go 1.18 and since Go 1.20.
const FORMATS: [Format; 2] = [
    Format { magic: 0xffff_fff0, data_base: 38, record_bytes: 40, call_bytes: 20, call_name: 12, call_parent: 16 },
    Format { magic: 0xffff_fff1, data_base: 40, record_bytes: 44, call_bytes: 16, call_name: 4, call_parent: 8 },
];

pub(super) struct Table<'a> {
    elf: &'a Elf<'a>,
    format: &'static Format,
    module: Vec<u64>,
    data_base: u64,
}

type Entry = [[u8; 4]; 2];

/// The addresses of a function's first instruction and of its record.
#[derive(Clone, Copy)]
struct Function {
    start: u64,
    record: u64,
}

/// Returns whether a binary has code of any version of Go.
pub(super) fn is_in(elf: &Elf<'_>) -> bool {
    elf.section_by_name(".noptrdata").is_some()
}

/// Returns the bytes from an address to the end of its segment.
fn bytes_at<'a>(elf: &Elf<'a>, address: u64) -> Option<&'a [u8]> {
    elf.segments().find_map(|segment| {
        let rest = segment.data().ok()?.get(address.checked_sub(segment.address())? as usize..)?;
        (!rest.is_empty()).then_some(rest)
    })
}

fn u32_at(elf: &Elf<'_>, address: u64) -> Option<u64> {
    Some(u32::from_le_bytes(*bytes_at(elf, address)?.first_chunk()?).into())
}

/// Returns the words of a section as they are in memory. Some linkers leave addresses in it to the loader.
fn relocated_words(elf: &Elf<'_>, name: &str) -> Option<Vec<u64>> {
    let section = elf.section_by_name(name)?;
    let mut words = Vec::from_iter(section.data().ok()?.as_chunks().0.iter().copied().map(u64::from_le_bytes));
    for (address, relocation) in elf.dynamic_relocations().into_iter().flatten() {
        if matches!(relocation.flags(), RelocationFlags::Elf { r_type: R_X86_64_RELATIVE | R_AARCH64_RELATIVE })
            && let Some(word) = words.get_mut(address.wrapping_sub(section.address()) as usize / size_of::<u64>())
        {
            *word = relocation.addend().cast_unsigned();
        }
    }
    Some(words)
}

impl<'a> Table<'a> {
    pub fn find(elf: &'a Elf<'a>) -> Option<Table<'a>> {
        is_in(elf).then_some(())?;
        DATA_SECTIONS.iter().filter_map(|name| relocated_words(elf, name)).find_map(|words| {
            (0..words.len()).find_map(|start| Table::at(elf, &words[start..words.len().min(start + MODULE_WORDS)]))
        })
    }

    /// Returns the table if these words are the start of `moduledata`.
    fn at(elf: &'a Elf<'a>, module: &[u64]) -> Option<Table<'a>> {
        let later = module.get(TEXT + 1..)?;
        let distance = module[NAMES].checked_sub(module[HEADER]).filter(|it| NAMES_DISTANCES.contains(it))?;
        let magic = u32_at(elf, module[HEADER])?;
        let format = FORMATS.iter().find(|format| format.magic == magic)?;
        (u32_at(elf, module[HEADER] + NAMES_FIELD)? == distance).then_some(())?;
        let data_base = if elf.section_by_name(MODULE_SECTION).is_some() {
            // The position of `gofunc` changes between versions, but no word before it leads into the rest of the table.
            let table = elf.section_by_name(".gopclntab")?;
            let rest = module[RECORDS]..table.address().saturating_add(table.size());
            *later.iter().find(|word| rest.contains(word))?
        } else {
            *module.get(format.data_base)?
        };
        Some(Table { elf, format, module: module.to_vec(), data_base })
    }

    /// Returns the functions at an address, with inlined ones first, or `None` if the address is not in Go code.
    pub fn sources(&self, mut address: u64) -> Option<Vec<Source>> {
        let function = self.function_at(address)?;
        let mut sources = Vec::new();
        while sources.len() < DEPTH_MAX {
            let line = Ok(self.line(function, address)?);
            let Some(index) = self.inline_index(function, address) else {
                sources.push(Source { function: Some(self.name(function.record + NAME_FIELD)?), line });
                return Some(sources);
            };
            let call = self.inline_tree(function)?.checked_add(index * self.format.call_bytes)?;
            sources.push(Source { function: Some(self.name(call.checked_add(self.format.call_name)?)?), line });
            address = function.start.checked_add(self.number(call, self.format.call_parent)?)?;
        }
        None
    }

    /// Returns the addresses of the functions that were compiled from Go, and whose names are wanted. The other entries are
    /// written in assembly or in C, or only mark a place.
    pub fn functions(&self, is_wanted: fn(&str) -> bool) -> Option<Vec<Range<u64>>> {
        let entries = self.entries()?;
        let mut functions = Vec::new();
        for (entry, next) in entries.iter().zip(entries.get(1..)?) {
            let function = self.function_of(entry)?;
            let is_go =
                || self.line(function, function.start).is_some_and(|it| it.file.extension() == Some("go".as_ref()));
            if is_wanted(&self.name(function.record.checked_add(NAME_FIELD)?)?) && is_go() {
                functions.push(function.start..self.function_of(next)?.start);
            }
        }
        Some(functions)
    }

    fn number(&self, base: u64, distance: u64) -> Option<u64> {
        u32_at(self.elf, base.checked_add(distance)?)
    }

    fn string(&self, base: u64, distance: u64) -> Option<String> {
        let bytes = bytes_at(self.elf, base.checked_add(distance)?)?;
        Some(CStr::from_bytes_until_nul(bytes).ok()?.to_string_lossy().into_owned())
    }

    fn name(&self, field: u64) -> Option<String> {
        self.string(self.module[NAMES], self.number(field, 0)?)
    }

    /// Each entry has the distances to a function and to its record. The last one only marks the end of the code.
    fn entries(&self) -> Option<&'a [Entry]> {
        let halves = bytes_at(self.elf, self.module[ENTRIES])?.as_chunks().0;
        halves.as_chunks().0.get(..self.module[ENTRY_COUNT] as usize)
    }

    fn function_of(&self, entry: &Entry) -> Option<Function> {
        let [start, record] = entry.map(|half| u64::from(u32::from_le_bytes(half)));
        Some(Function {
            start: self.module[TEXT].checked_add(start)?,
            record: self.module[RECORDS].checked_add(record)?,
        })
    }

    fn function_at(&self, address: u64) -> Option<Function> {
        let entries = self.entries()?;
        let distance = u32::try_from(address.checked_sub(self.module[TEXT])?).ok()?;
        let following = entries.partition_point(|[start, _]| u32::from_le_bytes(*start) <= distance);
        (following < entries.len()).then_some(())?;
        self.function_of(entries[..following].last()?)
    }

    /// Returns the value for an address in the list to which a field of the record leads. The list has pairs of variable
    /// length: a change of the value, and the length of the code for which the new value holds.
    fn value(&self, function: Function, field: u64, address: u64) -> Option<u64> {
        let list = self.number(function.record, field).filter(|distance| *distance != 0)?;
        let mut list = EndianSlice::new(bytes_at(self.elf, self.module[VALUES].checked_add(list)?)?, LittleEndian);
        let quantum = self.number(self.module[HEADER], QUANTUM_FIELD)? & 0xff;
        let mut value = -1_i32;
        let mut end = function.start;
        while end <= address {
            let change = list.read_uleb128_u32().ok().filter(|change| *change != 0 || end == function.start)?;
            // The lowest bit is the sign.
            let size = (change >> 1).cast_signed();
            value = value.wrapping_add(if change & 1 == 0 { size } else { !size });
            end = end.checked_add(list.read_uleb128().ok()?.checked_mul(quantum)?)?;
        }
        value.try_into().ok()
    }

    fn line(&self, function: Function, address: u64) -> Option<Line> {
        let position = self.number(function.record, UNIT_FIELD)? + self.value(function, FILE_FIELD, address)?;
        let name = self.number(self.module[UNITS], 4 * position).filter(|name| *name != ABSENT)?;
        let number = self.value(function, LINE_FIELD, address)?.try_into().ok()?;
        Some(Line { file: self.string(self.module[FILES], name)?.into(), number })
    }

    /// Returns the position of the inlined call to which an address belongs, if there is one.
    fn inline_index(&self, function: Function, address: u64) -> Option<u64> {
        (self.number(function.record, LIST_COUNT_FIELD)? > INLINE_LIST).then_some(())?;
        self.value(function, self.format.record_bytes + 4 * INLINE_LIST, address)
    }

    /// Returns the address of a function's inlined calls. The distances to its data follow those to its lists.
    fn inline_tree(&self, function: Function) -> Option<u64> {
        let position = self.number(function.record, LIST_COUNT_FIELD)? + INLINE_TREE;
        let distance = self.number(function.record, self.format.record_bytes + 4 * position)?;
        self.data_base.checked_add(distance).filter(|_| distance != ABSENT)
    }
}
