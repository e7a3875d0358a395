//! The vDSO: code that the kernel maps into every process, which reads the time without a system call. All processes have
//! the same code, at different addresses. When the harness writes to it, only that process gets a copy of its own, which
//! its children inherit until they execute another program.
//!
//! What concerns other processes allocates no memory, so that the tracer can call it.

use super::{
    code::{COUNTER, TIMES, code},
    times::Times,
};
use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, Cursor, Read, Write},
    ops::Range,
    os::unix::{ffi::OsStrExt, fs::FileExt},
};

/// The functions that read the time, in the order in which our code lists its own.
const FUNCTIONS: [&[u8]; 3] = [b"__vdso_clock_gettime\0", b"__vdso_gettimeofday\0", b"__vdso_time\0"];

// The following names and lengths are those of elf(5).
const PT_LOAD: usize = 1;
const PT_DYNAMIC: usize = 2;
const DT_STRTAB: usize = 5;
const DT_SYMTAB: usize = 6;
const PROGRAM_HEADER_BYTES: usize = 56;
const SYMBOL_BYTES: usize = 24;
/// The key of the address of the vDSO in `/proc/<pid>/auxv`.
const AT_SYSINFO_EHDR: usize = 33;

/// The places in the vDSO that the harness changes. Positions count from its start.
pub(super) struct Vdso {
    code: &'static [u8],
    /// The position for our code, behind everything that programs use.
    room: u64,
    functions: [Function; 3],
}

/// A function of the vDSO.
struct Function {
    position: u64,
    /// The first bytes, and those that jump to our code instead.
    original: [u8; 8],
    jump: [u8; 8],
}

impl Vdso {
    /// Finds the places in the vDSO of this process, which is not changed.
    ///
    /// # Errors
    /// Returns an error if the harness has no code for this processor, or if the vDSO has an unknown form.
    pub fn read() -> io::Result<Vdso> {
        let code = code().ok_or(io::ErrorKind::Unsupported)?;
        let range = own_range().ok_or_else(unknown)?;
        let mut image = vec![0; range.len()];
        File::open("/proc/self/mem")?.read_exact_at(&mut image, range.start as u64)?;
        Vdso::find(&image, code).ok_or_else(unknown)
    }

    fn find(image: &[u8], code: &'static [u8]) -> Option<Vdso> {
        let (headers, count) = (number(image, 8, 32)?, number(image, 2, 56)?);
        let headers = (0..count).map(|place| headers + place * PROGRAM_HEADER_BYTES);
        let segment = |kind| headers.clone().find(|header| number(image, 4, *header) == Some(kind));
        let (loaded, dynamic) = (segment(PT_LOAD)?, segment(PT_DYNAMIC)?);
        let end = number(image, 8, loaded + 8)? + number(image, 8, loaded + 32)?;
        let room = end.next_multiple_of(64);
        if room + code.len() > image.len() {
            return None;
        }
        let entries = number(image, 8, dynamic + 8)?;
        let entry = |key| {
            let mut entries = (entries..image.len()).step_by(16);
            let entry = entries.find(|entry| number(image, 8, *entry) == Some(key))?;
            number(image, 8, entry + 8)
        };
        let (symbols, names) = (entry(DT_SYMTAB)?, entry(DT_STRTAB)?);
        let mut functions = Vec::new();
        for (place, name) in FUNCTIONS.iter().enumerate() {
            let has_name = |symbol: &usize| {
                let text = number(image, 4, *symbol).and_then(|text| image.get(names + text..));
                text.is_some_and(|text| text.starts_with(name))
            };
            // The names follow the symbols.
            let symbol = (symbols..names).step_by(SYMBOL_BYTES).find(has_name)?;
            let position = number(image, 8, symbol + 8)?;
            let original: [u8; 8] = image.get(position..position + 8)?.try_into().ok()?;
            // The instruction has five bytes: E9, and the distance from its end.
            let distance = room + number(code, 8, 8 * place)? - (position + 5);
            let mut jump = original;
            jump[0] = 0xe9;
            jump[1..5].copy_from_slice(&u32::try_from(distance).ok()?.to_le_bytes());
            functions.push(Function { position: position as u64, original, jump });
        }
        Some(Vdso { code, room: room as u64, functions: functions.try_into().ok()? })
    }

    /// Returns whether a process has our code.
    pub fn is_replaced(&self, pid: u32) -> io::Result<bool> {
        self.has_jumps(&open(pid, "mem", false)?, address(pid)?)
    }

    fn has_jumps(&self, memory: &File, start: u64) -> io::Result<bool> {
        let ([first, ..], mut begin) = (&self.functions, [0; 8]);
        memory.read_exact_at(&mut begin, start + first.position)?;
        match begin {
            _ if begin == first.jump => Ok(true),
            _ if begin == first.original => Ok(false),
            _ => Err(io::ErrorKind::InvalidData.into()),
        }
    }

    /// Returns the addresses at which no thread may be when the code is replaced. It would continue in the middle of a
    /// new instruction.
    pub fn replaced(&self, pid: u32) -> io::Result<[Range<u64>; 3]> {
        let start = address(pid)?;
        Ok(self.functions.each_ref().map(|function| {
            let begin = start + function.position;
            begin + 1..begin + function.jump.len() as u64
        }))
    }

    /// Makes a process read these times.
    ///
    /// # Errors
    /// Returns an error if the process has ended, or if its memory cannot be written.
    pub fn replace(&self, pid: u32, times: &Times) -> io::Result<Parameters> {
        let (memory, start) = (open(pid, "mem", true)?, address(pid)?);
        let parameters = Parameters { memory, code: start + self.room };
        if !self.has_jumps(&parameters.memory, start)? {
            parameters.memory.write_all_at(self.code, parameters.code)?;
            // The first function comes last, because it tells whether the process has our code.
            for function in self.functions.iter().rev() {
                parameters.memory.write_all_at(&function.jump, start + function.position)?;
            }
        }
        parameters.write(times)?;
        Ok(parameters)
    }
}

/// The parameters of our code in one program, which `code.rs` describes.
pub(super) struct Parameters {
    memory: File,
    code: u64,
}

impl Parameters {
    /// Makes the program, which has these times, wait for new ones.
    pub fn lock(&self, times: &Times) -> io::Result<()> {
        self.memory.write_all_at(&(times.counter + 1).to_ne_bytes(), self.code + COUNTER)
    }

    pub fn write(&self, times: &Times) -> io::Result<()> {
        self.memory.write_all_at(times.encode().as_flattened(), self.code + TIMES)?;
        self.memory.write_all_at(&times.counter.to_ne_bytes(), self.code + COUNTER)
    }
}

/// Returns the addresses of the vDSO in this process.
pub(super) fn own_range() -> Option<Range<usize>> {
    let maps = fs::read_to_string("/proc/self/maps").ok()?;
    let (range, _) = maps.lines().find(|line| line.ends_with("[vdso]"))?.split_once(' ')?;
    let (start, end) = range.split_once('-')?;
    Some(usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?)
}

/// Returns the address of the vDSO in a process.
fn address(pid: u32) -> io::Result<u64> {
    let mut vector = [0; 1024];
    let length = open(pid, "auxv", false)?.read(&mut vector)?;
    let entry = (0..length).step_by(16).find(|entry| number(&vector, 8, *entry) == Some(AT_SYSINFO_EHDR));
    entry
        .and_then(|entry| number(&vector, 8, entry + 8))
        .map(|address| address as u64)
        .ok_or(io::ErrorKind::InvalidData.into())
}

fn open(pid: u32, file: &str, is_written: bool) -> io::Result<File> {
    let mut path = Cursor::new([0; 32]);
    write!(path, "/proc/{pid}/{file}")?;
    File::options().read(true).write(is_written).open(OsStr::from_bytes(&path.get_ref()[..path.position() as usize]))
}

/// Reads a number with this many bytes at a position.
fn number(image: &[u8], bytes: usize, position: usize) -> Option<usize> {
    let bytes = image.get(position..position.checked_add(bytes)?)?;
    Some(bytes.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte)))
}

fn unknown() -> io::Error {
    io::Error::other("the code with which processes read the time is unknown")
}
