//! Finds the functions of a binary by its symbols, and by the tables that `strip` leaves: that of Go's runtime, and the call
//! frame information.

use super::{binary::Elf, go, runtime};
use addr2line::gimli::{self, BaseAddresses, CieOrFde, EhFrame, LittleEndian, UnwindSection};
use object::{Object, ObjectSection, ObjectSegment, ObjectSymbol, SymbolKind};
use simulator::Functions;
use std::ops::Range;

/// The usual alignment of functions, in bytes.
const ALIGNMENT: u64 = 16;
/// The compiler adds up to so much code that is in no table.
const START_CODE_BYTES: u64 = 256;

/// Returns the offsets of the functions. Those of Go's standard library are left out. In other languages, functions of the
/// standard library may have the system's code inlined, so they stay.
pub(super) fn of(bytes: &[u8]) -> Result<Functions, String> {
    let elf = Elf::parse(bytes).map_err(|error| format!("it is no usual ELF file ({error})"))?;
    let mut addresses = with_frames(&elf).map_err(|error| format!("its section .eh_frame is damaged ({error})"))?;
    if go::is_in(&elf) {
        let functions =
            go::Table::find(&elf).and_then(|table| table.functions(|name| !runtime::is_standard_in_go(name)));
        addresses.extend(functions.ok_or("its table of Go functions is damaged, or older than Go 1.18")?);
    } else if addresses.is_empty() {
        return Err("it has no section .eh_frame that says where its functions are".to_owned());
    } else {
        let symbols = elf.symbols().filter(|symbol| symbol.kind() == SymbolKind::Text && symbol.is_definition());
        addresses.extend(symbols.map(|symbol| symbol.address()..symbol.address().saturating_add(symbol.size())));
        addresses.retain(|function| !function.is_empty());
        addresses.sort_by_key(|function| function.start);
        addresses.dedup_by(|second, first| second.start < first.end);
        if is_mostly_unknown(&elf, &addresses) {
            return Err("most of its code has neither symbols nor entries in .eh_frame".to_owned());
        }
    }
    let segments = Vec::from_iter(elf.segments().map(|segment| (segment.address(), segment.file_range())));
    let in_file = |function: Range<u64>| {
        segments.iter().find_map(|(address, (offset, length))| {
            let start = offset.checked_add(function.start.checked_sub(*address)?)?;
            let end = start.checked_add(function.end.checked_sub(function.start)?)?;
            (start < end && end - offset <= *length && end <= bytes.len() as u64).then_some(start..end)
        })
    };
    let mut functions = Vec::from_iter(addresses.into_iter().filter_map(in_file));
    functions.sort_by_key(|function| function.start);
    // Of two entries that overlap, the second one may begin within an instruction.
    functions.dedup_by(|second, first| second.start < first.end);
    Ok(functions)
}

/// Returns whether most of the code lies outside of these functions, which do not overlap.
fn is_mostly_unknown(elf: &Elf<'_>, functions: &[Range<u64>]) -> bool {
    let Some(text) = elf.section_by_name(".text") else { return false };
    let addresses = text.address()..text.address().saturating_add(text.size());
    let inside = functions.iter().filter(|function| addresses.contains(&function.start));
    let with_padding =
        |function: &Range<u64>| (function.end - function.start).saturating_add(ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    let unknown = inside.map(with_padding).fold(text.size(), u64::saturating_sub);
    unknown > START_CODE_BYTES && unknown > text.size() / 2
}

/// Returns the addresses of the functions that have call frame information.
fn with_frames(elf: &Elf<'_>) -> gimli::Result<Vec<Range<u64>>> {
    let Some(section) = elf.section_by_name(".eh_frame") else { return Ok(Vec::new()) };
    let frames = EhFrame::new(section.data().unwrap_or_default(), LittleEndian);
    let bases = BaseAddresses::default().set_eh_frame(section.address());
    let mut entries = frames.entries(&bases);
    let mut functions = Vec::new();
    while let Some(entry) = entries.next()? {
        let CieOrFde::Fde(entry) = entry else { continue };
        let entry = entry.parse(EhFrame::cie_from_offset)?;
        // The entry for the return from a signal handler begins one byte before its first instruction.
        if !entry.is_signal_trampoline() {
            functions.push(entry.initial_address()..entry.end_address());
        }
    }
    Ok(functions)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_damaged_file_gives_a_reason_or_functions_within_it() {
        let whole = fs::read("/bin/sh").unwrap();
        assert!(of(&whole).unwrap().len() > 10);
        assert!(of(b"#!/bin/sh").is_err() && of(&whole[..whole.len() / 2]).is_err());
        let (start, length) =
            Elf::parse(whole.as_slice()).unwrap().section_by_name(".eh_frame").unwrap().file_range().unwrap();
        for position in (0..1024).step_by(7).chain((start..start + length.min(512)).step_by(5)) {
            let mut damaged = whole.clone();
            damaged[position as usize] ^= 0xff;
            let functions = of(&damaged).unwrap_or_default();
            assert!(functions.iter().all(|function| function.end <= whole.len() as u64));
            assert!(functions.windows(2).all(|pair| pair[0].end <= pair[1].start));
        }
    }
}
