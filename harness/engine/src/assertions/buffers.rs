//! Finds the programs that may have had assertions in a buffer when they were killed, or when the run was judged.

use super::{Assertions, Source};
use crate::{lock, machine::monotonic_ns, threads};
use simulator::{Opening, Unflushed, guest};
use std::{
    collections::BTreeMap,
    fs::{self, File, Metadata},
    io,
    os::unix::fs::{FileExt, MetadataExt},
    sync::{Arc, Mutex},
};

/// The sizes of buffers are multiples of this.
const BLOCK_BYTES: u64 = 1024;

pub(super) fn now() -> i64 {
    monotonic_ns().cast_signed()
}

/// The files that programs have opened through the appending file system.
#[derive(Default)]
pub(super) struct Openings {
    /// The inode and the opening of each handle that is open.
    pub open: Mutex<BTreeMap<u64, (u64, Opening)>>,
    /// The lines that killed programs may have lost in a buffer, by inode.
    pub killed: Mutex<BTreeMap<u64, Unflushed>>,
}

impl Openings {
    fn unflushed(&self, inode: u64) -> Unflushed {
        let killed = lock(&self.killed).get(&inode).copied().unwrap_or_default();
        let open = lock(&self.open);
        open.values().filter(|(file, _)| *file == inode).map(|(_, it)| it.unflushed(now())).fold(killed, Unflushed::max)
    }
}

/// The part that lets programs only append to their files, and sees their writes.
pub(super) enum Keeper {
    FileSystem(Arc<Openings>),
    Simulator,
    /// Programs write to the disk directly, so the harness does not see their writes.
    PlainFiles,
}

impl Keeper {
    /// Returns what programs have left behind in a file, if their writes were seen.
    pub fn unflushed(&self, file: &File) -> io::Result<Option<Unflushed>> {
        match self {
            Keeper::FileSystem(openings) => Ok(Some(openings.unflushed(file.metadata()?.ino()))),
            Keeper::Simulator => guest::unflushed(file).map(Some),
            Keeper::PlainFiles => Ok(None),
        }
    }
}

/// Returns the same for a plain file of a program that has not ended by itself. `holder` had it open while it was empty.
pub(super) fn inferred(file: &File, holder: Option<Unflushed>) -> io::Result<Unflushed> {
    let length = file.metadata()?.len();
    if length == 0 {
        return Ok(holder.unwrap_or_default());
    }
    let mut last = [0];
    file.read_exact_at(&mut last, length - 1)?;
    Ok(if length % BLOCK_BYTES == 0 && last != *b"\n" { Unflushed::AfterBlock } else { Unflushed::Nothing })
}

/// Returns what the process would leave behind that has had this empty file open since a time.
pub(super) fn holder(file: &Metadata, since: i64) -> Unflushed {
    let of_process = |pid: u32| {
        let mut descriptors = fs::read_dir(format!("/proc/{pid}/fd")).ok()?.flatten();
        // The status of any other file might have to come from a disk that is held.
        let is_meant = |link: &fs::DirEntry| {
            fs::read_link(link.path()).is_ok_and(|target| target.to_string_lossy().ends_with(super::SUFFIX))
                && fs::metadata(link.path()).is_ok_and(|it| it.dev() == file.dev() && it.ino() == file.ino())
        };
        let number = descriptors.find(is_meant)?.file_name();
        let details = fs::read_to_string(format!("/proc/{pid}/fdinfo/{}", number.display())).ok()?;
        let flags =
            details.lines().find_map(|line| i32::from_str_radix(line.strip_prefix("flags:")?.trim(), 8).ok())?;
        Some(Opening::new(pid, flags, since).unflushed(now()))
    };
    threads::all().filter(|pid| *pid != std::process::id()).find_map(of_process).unwrap_or_default()
}

/// Adds what a program has left behind to the verdict. Only in the file of an SDK is a first line due.
pub(super) fn note(assertions: &mut Assertions, source: &Source, unflushed: Unflushed, is_for_sdk: bool) {
    let sign = match unflushed {
        Unflushed::Nothing => return,
        Unflushed::AfterBlock => "wrote them in blocks",
        Unflushed::Silent if is_for_sdk => "opened their file, but no line has arrived",
        _ => return assertions.note_silence(source),
    };
    assertions.doubt(format!(
        "assertions of {} may be lost in its buffer: it {sign}; let it flush each line, and write one at its start",
        source.name
    ));
}
