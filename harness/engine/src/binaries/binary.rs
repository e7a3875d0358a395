//! Describes offsets in one program or library, by the best information that it has for each: Go's table, DWARF, or symbols.

use super::{Frame, NoLine, Source, debug_file, dwarf, go, runtime};
use object::{Endianness, Object, ObjectSection, ObjectSegment, ObjectSymbol, SymbolKind, read::elf::ElfFile64};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    path::Path,
};

pub(super) type Elf<'a> = ElfFile64<'a, Endianness>;

/// Package managers install binaries in these directories, either in the root or in `usr`.
const PACKAGED: [&str; 5] = ["bin", "sbin", "lib", "lib64", "libexec"];
/// The beginnings of the entry in the section `.comment`, and of the two kinds of mangled names.
const RUST_COMMENT: &str = "rustc version";
const RUST_SYMBOLS: [&str; 2] = ["_R", "_ZN"];

pub(super) fn frames(
    path: &Path,
    seen: &Path,
    bytes: &[u8],
    offsets: &BTreeSet<u64>,
) -> Result<BTreeMap<u64, Vec<Frame>>, NoLine> {
    let elf = Elf::parse(bytes).map_err(|_| NoLine::Unreadable)?;
    let addresses = Vec::from_iter(offsets.iter().filter_map(|offset| Some((*offset, address_of(&elf, *offset)?))));
    let is_runtime = runtime::has_binary(seen, bytes);
    let mut result = BTreeMap::new();
    let mut add = |offset: u64, sources: Vec<Source>, language: runtime::Language| {
        let count = sources.len();
        let frame = |(position, source): (usize, Source)| Frame {
            is_inlined: position + 1 < count,
            is_runtime: is_runtime || language.has(&source),
            function: source.function,
            line: source.line,
            binary: path.to_owned(),
            offset,
        };
        result.insert(offset, sources.into_iter().enumerate().map(frame).collect());
    };

    let table = go::Table::find(&elf);
    let mut others = Vec::new();
    for (offset, address) in addresses {
        match table.as_ref().and_then(|table| table.sources(address)) {
            Some(sources) => add(offset, sources, runtime::Language::Go),
            None => others.push((offset, address)),
        }
    }
    // The DWARF of a Go program takes long to read, and only its parts in C need it.
    if others.is_empty() {
        return Ok(result);
    }

    let separate = debug_file::find(&elf, path);
    let separate = separate.as_ref().and_then(|bytes| Elf::parse(bytes.as_slice()).ok());
    let debug = separate.as_ref().unwrap_or(&elf);
    let sections = dwarf::Sections::read(debug, path);
    let lines = sections.as_ref().and_then(dwarf::Sections::lines);
    let symbols = Symbols::of([&elf, debug]);
    let is_rust = has_rust(&elf);
    let is_unknown_go = table.is_none() && go::is_in(&elf);
    for (offset, address) in others {
        let symbol = symbols.name_at(address);
        let is_rust_code = is_rust && symbol.is_none_or(|name| RUST_SYMBOLS.iter().any(|it| name.starts_with(it)));
        let without_line = |reason| vec![Source { function: None, line: Err(reason) }];
        let mut sources = match lines.as_ref().and_then(|lines| lines.sources(address)) {
            Some(sources) if !sources.is_empty() => sources,
            Some(_) if !is_unknown_go => without_line(remedy(seen, is_rust_code)),
            _ => without_line(NoLine::Unreadable),
        };
        if let Some((outermost, symbol)) = sources.last_mut().zip(symbol) {
            complete_name(outermost, symbol);
        }
        add(offset, sources, if is_rust { runtime::Language::Rust } else { runtime::Language::C });
    }
    Ok(result)
}

/// With line tables only, DWARF has the name of a function without its module or class.
fn complete_name(source: &mut Source, symbol: &str) {
    let name = addr2line::demangle_auto(symbol.into(), None);
    if source.function.as_ref().is_none_or(|known| !known.contains("::") && name.contains("::")) {
        source.function = Some(name.into_owned());
    }
}

fn address_of(elf: &Elf<'_>, offset: u64) -> Option<u64> {
    elf.segments().find_map(|segment| {
        let (start, length) = segment.file_range();
        let distance = offset.checked_sub(start).filter(|distance| *distance < length)?;
        segment.address().checked_add(distance)
    })
}

fn has_rust(elf: &Elf<'_>) -> bool {
    let comment = elf.section_by_name(".comment").and_then(|section| section.data().ok());
    String::from_utf8_lossy(comment.unwrap_or_default()).contains(RUST_COMMENT)
}

/// Returns the way to get debug information for code that has none.
fn remedy(seen: &Path, is_rust: bool) -> NoLine {
    // A package may have been unpacked anywhere.
    let is_base = |directory: &Path| directory == Path::new("/") || directory.ends_with("usr");
    let is_packaged = |directory: &Path| {
        PACKAGED.iter().any(|name| directory.ends_with(name)) && directory.parent().is_some_and(is_base)
    };
    if seen.ancestors().skip(1).any(is_packaged) {
        NoLine::NeedsDebugPackage
    } else if is_rust {
        NoLine::NeedsCargoProfile
    } else {
        NoLine::NeedsCompilerFlag
    }
}

struct Symbol<'a> {
    addresses: Range<u64>,
    name: &'a str,
}

/// The functions in the symbol tables, by their first address.
struct Symbols<'a>(BTreeMap<u64, Symbol<'a>>);

impl<'a> Symbols<'a> {
    fn of(files: [&Elf<'a>; 2]) -> Symbols<'a> {
        let mut functions = BTreeMap::<u64, Symbol<'a>>::new();
        for symbol in files.into_iter().flat_map(|file| file.symbols().chain(file.dynamic_symbols())) {
            if symbol.kind() == SymbolKind::Text
                && symbol.size() > 0
                && let Ok(name) = symbol.name()
                // Of several names, the shortest one is the usual one, such as `write` beside `__write`.
                && functions.get(&symbol.address()).is_none_or(|known| name.len() < known.name.len())
            {
                let addresses = symbol.address()..symbol.address().saturating_add(symbol.size());
                functions.insert(symbol.address(), Symbol { addresses, name });
            }
        }
        Symbols(functions)
    }

    /// In a stripped file, the nearest symbol often belongs to another function, so its size has to fit, too.
    fn name_at(&self, address: u64) -> Option<&'a str> {
        let (_, nearest) = self.0.range(..=address).next_back()?;
        nearest.addresses.contains(&address).then_some(nearest.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_from_a_package_needs_another_package_also_if_it_is_only_unpacked() {
        for path in ["/bin/sh", "/usr/lib/postgresql/15/bin/postgres", "/home/a/package/usr/bin/server"] {
            assert_eq!(remedy(Path::new(path), false), NoLine::NeedsDebugPackage, "{path}");
        }
        for path in ["/usr/local/bin/server", "/home/a/bin/server", "/home/usr/bin"] {
            assert_eq!(remedy(Path::new(path), false), NoLine::NeedsCompilerFlag, "{path}");
        }
    }
}
