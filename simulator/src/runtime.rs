//! Recognises runtimes, shells and common libraries by their content. The system's own program may have any file name, such
//! as `node`, and so may a copy of a runtime.

use object::{
    Endianness, Object, ObjectSection, ObjectSymbol, ReadCache, ReadCacheOps, ReadRef, elf::DT_SONAME,
    read::elf::ElfFile64,
};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{Read, Seek, SeekFrom},
    os::unix::fs::MetadataExt,
    sync::Mutex,
};

type Elf<'a, R> = ElfFile64<'a, Endianness, R>;

/// A program or a library that has no code of the system under test.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runtime {
    JavaScript,
    /// The interpreter or the standard library of another language.
    Language,
    Shell,
    /// A launcher, or a library that many programs load.
    Common,
}

/// The names that libraries give themselves (`SONAME`), without their versions.
const OF_LANGUAGES: &str = "ld-linux-x libc libpthread librt libaio libgcc_s libstdc++ libc++ libasan libtsan libpython \
     libjvm libjava libnio libjli libnode libuv libruby libperl libcoreclr libSystem";
const COMMON: &str = "libm libmvec libdl libutil libresolv libnsl libnss_files libcrypt libatomic libz libbz liblzma liblz \
     libzstd libsnappy libexpat libffi libtinfo libreadline libpcre libselinux libssl libcrypto libgnutls libgcrypt \
     libgpg-error libsystemd libcap libicuuc libicui libicudata libxml libjemalloc libtcmalloc libubsan libuuid libjimage \
     libzip libnet libextnet libverify libjsvml libmanagement libmanagement_ext libhostfxr libhostpolicy libclrjit";
/// Rust's standard library has a hash after this name.
const OF_RUST: &str = "libstd-";

/// The symbols that runtimes export for their extensions. `strip` leaves them.
const EXPORTS: [(&str, Runtime); 7] = [
    ("napi_create_function", Runtime::JavaScript),
    ("Py_Initialize", Runtime::Language),
    ("ruby_init", Runtime::Language),
    ("perl_run", Runtime::Language),
    ("enif_alloc", Runtime::Language),
    ("__libc_start_main", Runtime::Language),
    ("shell_builtins", Runtime::Shell),
];
/// The main functions of runtimes in a library. A program that imports one does nothing else.
const IMPORTS: [(&str, Runtime); 5] = [
    ("_ZN4node5StartEiPPc", Runtime::JavaScript),
    ("Py_BytesMain", Runtime::Language),
    ("Py_Main", Runtime::Language),
    ("ruby_run_node", Runtime::Language),
    ("JLI_Launch", Runtime::Common),
];
/// The beginnings of strings in programs that export nothing: dash, BusyBox, env and dotnet.
const STRINGS: [(&str, Runtime); 4] = [
    ("Illegal option -o %s", Runtime::Shell),
    ("BusyBox is copyrighted", Runtime::Shell),
    ("use -[v]S to pass options", Runtime::Common),
    ("hostfxr_main_startupinfo", Runtime::Common),
];
/// These programs have less constant data, in bytes. A larger one may carry them along, or this table.
const STRINGS_BYTES_MAX: u64 = 512 << 10;

impl Runtime {
    pub fn of(bytes: &[u8]) -> Option<Runtime> {
        Runtime::recognise(bytes)
    }

    fn recognise<'a>(data: impl ReadRef<'a>) -> Option<Runtime> {
        let elf = Elf::parse(data).ok()?;
        by_own_name(&elf).or_else(|| by_symbols(&elf)).or_else(|| by_strings(&elf))
    }

    /// As [`Runtime::of`], but reads only the needed sections of a file, and those only once.
    pub(crate) fn of_file(file: File) -> Option<Runtime> {
        static KNOWN: Mutex<BTreeMap<[u64; 4], Option<Runtime>>> = Mutex::new(BTreeMap::new());
        let status = file.metadata().ok()?;
        let version = [status.dev(), status.ino(), status.len(), status.ctime_nsec().cast_unsigned()];
        *KNOWN.lock().ok()?.entry(version).or_insert_with(|| Runtime::recognise(&ReadCache::new(LazyFile(file))))
    }
}

/// Without its feature `std`, `object` does not know files.
struct LazyFile(File);

impl ReadCacheOps for LazyFile {
    fn len(&mut self) -> Result<u64, ()> {
        self.0.metadata().map(|status| status.len()).map_err(drop)
    }

    fn seek(&mut self, position: u64) -> Result<u64, ()> {
        Seek::seek(&mut self.0, SeekFrom::Start(position)).map_err(drop)
    }

    fn read(&mut self, buffer: &mut [u8]) -> Result<usize, ()> {
        Read::read(&mut self.0, buffer).map_err(drop)
    }

    fn read_exact(&mut self, buffer: &mut [u8]) -> Result<(), ()> {
        Read::read_exact(&mut self.0, buffer).map_err(drop)
    }
}

fn by_own_name<'a>(elf: &Elf<'a, impl ReadRef<'a>>) -> Option<Runtime> {
    let table = elf.elf_dynamic_table().ok()?;
    let name = str::from_utf8(table.string(table.iter().find(|entry| entry.tag == DT_SONAME)?).ok()?).ok()?;
    let stem = name.split(|letter: char| letter == '.' || letter.is_ascii_digit()).next()?.trim_end_matches('-');
    let is_among = |stems: &str| stems.split_ascii_whitespace().any(|known| known == stem);
    if is_among(OF_LANGUAGES) || name.starts_with(OF_RUST) {
        return Some(Runtime::Language);
    }
    is_among(COMMON).then_some(Runtime::Common)
}

fn by_symbols<'a>(elf: &Elf<'a, impl ReadRef<'a>>) -> Option<Runtime> {
    elf.dynamic_symbols().find_map(|symbol| {
        let name = symbol.name_bytes().ok()?;
        let known: &[_] = if symbol.is_undefined() { &IMPORTS } else { &EXPORTS };
        known.iter().find(|(known, _)| known.as_bytes() == name).map(|(_, runtime)| *runtime)
    })
}

fn by_strings<'a>(elf: &Elf<'a, impl ReadRef<'a>>) -> Option<Runtime> {
    let data = elf.section_by_name(".rodata").filter(|section| section.size() <= STRINGS_BYTES_MAX)?.data().ok()?;
    data.split(|byte| *byte == 0).find_map(|string| {
        STRINGS.iter().find(|(start, _)| string.starts_with(start.as_bytes())).map(|(_, runtime)| *runtime)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_shell_and_the_c_library_are_known_without_their_names() {
        let of = |path| Runtime::of_file(File::open(path).expect("a file"));
        let maps = fs::read_to_string("/proc/self/maps").expect("the maps");
        let libc = maps.split_whitespace().find(|word| word.contains("/libc.so") || word.contains("/libc-"));
        assert_eq!(of(libc.expect("the C library")), Some(Runtime::Language));
        assert_eq!(of("/bin/sh"), Some(Runtime::Shell));
        assert_eq!(of("/proc/self/exe"), None);
        assert_eq!(Runtime::of(b"#!/bin/sh"), None);
    }
}
