//! Finds out why Linux cannot execute a file. Its errors do not say whether the file, its interpreter or its loader is meant.

use nix::unistd::{AccessFlags, access};
use std::{
    env,
    ffi::OsStr,
    fs::File,
    io::Read,
    os::unix::{ffi::OsStrExt, fs::FileExt},
    path::{Path, PathBuf},
};

/// Linux reads so much of a first line, and follows so many interpreters.
const START_BYTES: u64 = 256;
const INTERPRETERS_MAX: usize = 5;

const ELF_MAGIC: &[u8] = b"\x7fELF";
/// The offsets of fields in the header of a 64-bit ELF file.
const CLASS: u64 = 4;
const TYPE: u64 = 16;
const MACHINE: u64 = 18;
const SEGMENTS_OFFSET: u64 = 32;
const SEGMENT_COUNT: u64 = 56;
/// The size of the header of a segment, and the offsets of its fields.
const SEGMENT_BYTES: u64 = 56;
const SEGMENT_OFFSET: u64 = 8;
const SEGMENT_LENGTH: u64 = 32;

#[derive(Debug, thiserror::Error)]
pub(super) enum Defect {
    #[error("{0} does not exist")]
    Missing(PathBuf),
    #[error("{0} is in no folder of PATH")]
    NotInPath(PathBuf),
    #[error("{0} is a folder")]
    Folder(PathBuf),
    #[error("{0} is not executable; use chmod +x, or a file system without `noexec`")]
    NotExecutable(PathBuf),
    #[error("the lines of {0} end with a carriage return")]
    CarriageReturn(PathBuf),
    #[error("{0} needs an interpreter, and {1}")]
    Interpreter(PathBuf, Box<Defect>),
    #[error("{0} needs the loader {1}, which does not exist")]
    Loader(PathBuf, PathBuf),
    #[error("{0} is neither a program for Linux nor a script")]
    Format(PathBuf),
    #[error("{0} is a program for another CPU")]
    Processor(PathBuf),
    #[error("{0} is a damaged program")]
    Damaged(PathBuf),
}

impl Defect {
    /// Returns the file that is to blame, which may be an interpreter or a loader.
    pub fn file(&self) -> &Path {
        use Defect::*;
        match self {
            Interpreter(_, defect) => defect.file(),
            Loader(_, file) | Missing(file) | NotInPath(file) | Folder(file) | NotExecutable(file) => file,
            CarriageReturn(file) | Format(file) | Processor(file) | Damaged(file) => file,
        }
    }

    /// Returns whether Linux may start such a program, which then crashes.
    pub fn crashes(&self) -> bool {
        matches!(self, Defect::Damaged(_))
    }
}

/// Returns the defect of a program as a command names it.
pub(super) fn defect(program: &Path, folder: &Path, search_path: &OsStr) -> Option<Defect> {
    Lookup { folder, search_path }.check(program, INTERPRETERS_MAX).err()
}

/// Returns the words with which Linux would start a script that is not executable: its interpreter, and at most one
/// argument. Returns `None` for all other files.
pub fn words_before_script(script: &Path) -> Option<Vec<String>> {
    if is_executable(script) || !script.is_file() {
        return None;
    }
    let mut start = Vec::new();
    File::open(script).ok()?.take(START_BYTES).read_to_end(&mut start).ok()?;
    let start = String::from_utf8_lossy(&start);
    let line = start.lines().next()?.strip_prefix("#!")?.trim();
    (!line.is_empty()).then(|| line.splitn(2, [' ', '\t']).map(|word| word.trim().to_owned()).collect())
}

struct Lookup<'a> {
    folder: &'a Path,
    search_path: &'a OsStr,
}

impl Lookup<'_> {
    fn find(&self, program: &Path) -> Result<PathBuf, Defect> {
        if program.as_os_str().as_bytes().contains(&b'/') {
            return Ok(self.folder.join(program).components().collect());
        }
        let files = env::split_paths(self.search_path).map(|entry| self.folder.join(entry).join(program));
        let mut not_executable = None;
        // The search ends where that of Linux does, so that a simulation does not depend on the later folders.
        for file in files.filter(|file| file.is_file()) {
            if is_executable(&file) {
                return Ok(file);
            }
            not_executable.get_or_insert(file);
        }
        not_executable.ok_or_else(|| Defect::NotInPath(program.to_owned()))
    }

    fn check(&self, program: &Path, depth: usize) -> Result<(), Defect> {
        let path = self.find(program)?;
        match path.metadata() {
            Err(_) => return Err(Defect::Missing(path)),
            Ok(status) if status.is_dir() => return Err(Defect::Folder(path)),
            Ok(_) if !is_executable(&path) => return Err(Defect::NotExecutable(path)),
            Ok(_) => {}
        }
        let mut start = Vec::new();
        let Ok(file) =
            File::open(&path).and_then(|file| (&file).take(START_BYTES).read_to_end(&mut start).and(Ok(file)))
        else {
            return Ok(());
        };
        let line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
        match line.strip_prefix(b"#!") {
            None if start.starts_with(ELF_MAGIC) => check_elf(&path, &file),
            // A shell runs any other text itself.
            None if line.contains(&0) => Err(Defect::Format(path)),
            Some(_) if line.ends_with(b"\r") => Err(Defect::CarriageReturn(path)),
            Some(command) if depth > 0 => interpreters(&String::from_utf8_lossy(command))
                .try_for_each(|interpreter| self.check(Path::new(interpreter), depth - 1))
                .map_err(|defect| Defect::Interpreter(path, Box::new(defect))),
            _ => Ok(()),
        }
    }
}

fn is_executable(path: &Path) -> bool {
    access(path, AccessFlags::X_OK).is_ok()
}

/// Returns the interpreter in a first line, and the one that this starts if it is `env`.
fn interpreters(command: &str) -> impl Iterator<Item = &str> {
    let mut words = command.split_whitespace();
    let first = words.next();
    let is_env = first.is_some_and(|program| Path::new(program).ends_with("env"));
    let is_setting = |word: &str| word == "-S" || word.contains('=') && !word.starts_with("PATH=");
    let second = words.find(|word| !is_setting(word)).filter(|word| !word.starts_with('-') && !word.contains('='));
    first.into_iter().chain(second.filter(|_| is_env))
}

/// Returns the file that Linux itself opens to execute a program: the interpreter of a script, or the loader.
pub fn interpreter(program: &Path) -> Option<PathBuf> {
    let file = File::open(program).ok()?;
    let mut start = Vec::new();
    (&file).take(START_BYTES).read_to_end(&mut start).ok()?;
    match start.strip_prefix(b"#!") {
        Some(command) => interpreters(&String::from_utf8_lossy(command)).next().map(PathBuf::from),
        None if start.starts_with(ELF_MAGIC) => loader(program, &file).ok()?,
        None => None,
    }
}

fn check_elf(path: &Path, file: &File) -> Result<(), Defect> {
    match loader(path, file)? {
        Some(loader) if !loader.exists() => Err(Defect::Loader(path.to_owned(), loader)),
        _ => Ok(()),
    }
}

/// Checks the headers of an ELF file, and returns the loader that they name.
fn loader(path: &Path, file: &File) -> Result<Option<PathBuf>, Defect> {
    use nix::libc::{ELFCLASS64, EM_386, EM_AARCH64, EM_X86_64, ET_DYN, ET_EXEC, PATH_MAX, PT_INTERP, PT_LOAD};
    let damaged = || Defect::Damaged(path.to_owned());
    // In a simulation, each system call takes real time. The headers are usually in the first page.
    let mut page = vec![0; 4096];
    let page_bytes = file.read_at(&mut page, 0).map_err(|_| damaged())?;
    let number = |offset: u64, length: usize| {
        let mut bytes = [0; 8];
        match page[..page_bytes].get(offset as usize..).and_then(|rest| rest.get(..length)) {
            Some(known) => bytes[..length].copy_from_slice(known),
            None => file.read_exact_at(&mut bytes[..length], offset).map_err(|_| damaged())?,
        }
        Ok(u64::from_le_bytes(bytes))
    };
    let machine = number(MACHINE, 2)? as u16;
    let is_foreign = match env::consts::ARCH {
        "x86_64" => ![EM_X86_64, EM_386].contains(&machine),
        "aarch64" => machine != EM_AARCH64,
        _ => false,
    };
    if is_foreign {
        return Err(Defect::Processor(path.to_owned()));
    } else if ![ET_EXEC, ET_DYN].contains(&(number(TYPE, 2)? as u16)) {
        return Err(Defect::Format(path.to_owned()));
    } else if number(CLASS, 1)? as u8 != ELFCLASS64 {
        return Ok(None);
    }
    let mut loader = None;
    let first = number(SEGMENTS_OFFSET, 8)?;
    for header in (0..number(SEGMENT_COUNT, 2)?).map(|position| first.saturating_add(position * SEGMENT_BYTES)) {
        let kind = number(header, 4)? as u32;
        let offset = number(header + SEGMENT_OFFSET, 8)?;
        let length = number(header + SEGMENT_LENGTH, 8)?;
        if kind == PT_LOAD && length > 0 {
            number(offset.saturating_add(length - 1), 1)?;
        } else if kind == PT_INTERP {
            // The name ends with a zero.
            let mut name = vec![0; length.clamp(1, PATH_MAX as u64) as usize - 1];
            file.read_exact_at(&mut name, offset).map_err(|_| damaged())?;
            loader = Some(PathBuf::from(OsStr::from_bytes(&name)));
        }
    }
    Ok(loader)
}
