//! Changes the vDSO: code that the kernel maps into every process, which reads the time without a system call.
//!
//! All processes have the same code, at different addresses, so offsets that are found in this one hold for all. A write
//! gives one process a copy of its own, which its children inherit until they execute another program.

use nix::libc::{self, AT_SYSINFO_EHDR, Elf64_Ehdr, Elf64_Phdr};
use std::{
    ffi::{CStr, OsStr},
    fs::{self, File},
    io::{self, Cursor, Read, Write},
    ops::Range,
    os::unix::{ffi::OsStrExt, fs::FileExt},
    ptr::NonNull,
};

pub use crate::cpu::{CLOCKS, jump};

/// New code for an offset in the vDSO, or in another file.
#[derive(Clone)]
pub struct Patch {
    pub offset: u64,
    pub code: Vec<u8>,
}

/// The vDSO of one process. Its methods allocate no memory, so that a forked tracer can call them.
pub struct Mapping {
    memory: File,
    address: u64,
}

fn own_address() -> u64 {
    // SAFETY: the function takes a number.
    unsafe { libc::getauxval(AT_SYSINFO_EHDR) }
}

fn missing() -> io::Error {
    io::Error::other("the code with which processes read the time is unknown")
}

/// Returns the offset of a function.
pub fn offset_of(name: &CStr) -> io::Result<u64> {
    // SAFETY: the library is loaded already, and the names end with a null byte.
    let address = unsafe {
        let library = NonNull::new(libc::dlopen(c"linux-vdso.so.1".as_ptr(), libc::RTLD_LAZY | libc::RTLD_NOLOAD));
        library.and_then(|library| NonNull::new(libc::dlsym(library.as_ptr(), name.as_ptr())))
    };
    Ok(address.ok_or_else(missing)?.as_ptr() as u64 - own_address())
}

/// Returns the addresses of the vDSO in this process.
pub fn own_range() -> io::Result<Range<u64>> {
    let maps = fs::read_to_string("/proc/self/maps")?;
    let line = maps.lines().find(|line| line.ends_with("[vdso]"));
    let end = line.and_then(|line| u64::from_str_radix(line.split([' ', '-']).nth(1)?, 16).ok());
    Ok(own_address()..end.ok_or_else(missing)?)
}

/// Returns the offsets behind everything that programs use.
pub fn unused_offsets() -> io::Result<Range<u64>> {
    let own = own_range()?;
    // SAFETY: the vDSO is an ELF file that stays mapped, and its header says where its aligned program headers are.
    let segments = unsafe {
        let header = &*(own.start as *const Elf64_Ehdr);
        std::slice::from_raw_parts((own.start + header.e_phoff) as *const Elf64_Phdr, header.e_phnum.into())
    };
    let loaded = segments.iter().find(|segment| segment.p_type == libc::PT_LOAD).ok_or_else(missing)?;
    Ok(loaded.p_offset + loaded.p_filesz..own.end - own.start)
}

impl Mapping {
    pub fn own() -> io::Result<Mapping> {
        let memory = File::options().read(true).write(true).open("/proc/self/mem")?;
        Ok(Mapping { memory, address: own_address() })
    }

    /// Opens the vDSO that a process has at a known address.
    pub fn at(pid: u32, address: u64) -> io::Result<Mapping> {
        Ok(Mapping { memory: open(pid, "mem", true)?, address })
    }

    pub fn of(pid: u32) -> io::Result<Mapping> {
        Mapping::at(pid, address_in(pid)?)
    }

    pub fn read(&self, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        self.memory.read_exact_at(bytes, self.address + offset)
    }

    /// Newer kernels let only the tracer of a process write.
    pub fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.memory.write_all_at(bytes, self.address + offset)
    }

    pub fn apply(&self, patches: &[Patch]) -> io::Result<()> {
        patches.iter().try_for_each(|patch| self.write(patch.offset, &patch.code))
    }
}

/// Returns the address of the vDSO in a process. Allocates no memory.
pub fn address_in(pid: u32) -> io::Result<u64> {
    let mut vector = [0; 1024];
    let length = open(pid, "auxv", false)?.read(&mut vector)?;
    let (words, _) = vector[..length].as_chunks();
    let entry = words.as_chunks().0.iter().find(|[key, _]| u64::from_ne_bytes(*key) == AT_SYSINFO_EHDR);
    entry.map(|[_, address]| u64::from_ne_bytes(*address)).ok_or(io::ErrorKind::InvalidData.into())
}

fn open(pid: u32, file: &str, is_written: bool) -> io::Result<File> {
    let mut path = Cursor::new([0; 32]);
    write!(path, "/proc/{pid}/{file}")?;
    File::options().read(true).write(is_written).open(OsStr::from_bytes(&path.get_ref()[..path.position() as usize]))
}
