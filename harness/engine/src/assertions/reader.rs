//! The thread that follows the files. Their lines have no time, so each gets that at which it is seen.

use super::{
    Assertions, MARK, Source,
    buffers::{self, Keeper},
};
use crate::{
    checker::assertions::is_whole_object,
    lock,
    machine::{self, monotonic_ns},
};
use simulator::{Unflushed, guest};
use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Read, Seek, SeekFrom},
    os::unix::fs::{FileExt, MetadataExt},
    path::PathBuf,
    process::ExitStatus,
    sync::{Arc, Mutex, OnceLock},
    thread,
    time::Duration,
};

/// The time between two looks at the files, and the same before the first line. Most systems have none.
const PAUSE: Duration = Duration::from_millis(5);
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// A simulation tells the exact times of lines, so its pauses are this many times as long.
const SIMULATED_FACTOR: u32 = 6;
/// A longer line is read in parts, which are no JSON.
const LINE_BYTES_MAX: u64 = 16 << 20;
/// After a plain file was empty for so many ns, the process is looked up that has it open.
const EMPTY_NS: i64 = 100_000_000;

pub(super) struct Reader {
    pub assertions: Mutex<Assertions>,
    files: Mutex<Vec<Arc<Followed>>>,
    /// The files of programs that have ended. They are read once more in the end, for processes that were left behind.
    retired: Mutex<Vec<Arc<Followed>>>,
    pub keeper: Keeper,
}

pub struct Followed {
    path: PathBuf,
    /// The file, if it is kept open so that its removal loses no line.
    kept: Option<File>,
    is_link: bool,
    source: Source,
    progress: Mutex<Progress>,
    ended: OnceLock<u64>,
    /// Is set if the program has ended by itself, and so has emptied its buffers.
    has_exited: OnceLock<()>,
    /// When the file was first seen empty, and what the process that had it open would have left behind a little later.
    empty_since: OnceLock<i64>,
    holder: OnceLock<Unflushed>,
}

#[derive(Default)]
struct Progress {
    /// The number of bytes in the lines that were read.
    read: u64,
    /// The length of the file at that time.
    seen: u64,
    /// Whether the next bytes continue a line that is too long to be read, and has no assertion so far.
    is_in_long_event: bool,
}

impl Reader {
    /// The thread ends when the reader is dropped.
    pub fn start(keeper: Keeper) -> io::Result<Arc<Reader>> {
        let factor = if matches!(keeper, Keeper::Simulator) { SIMULATED_FACTOR } else { 1 };
        let reader = Arc::new(Reader {
            assertions: Mutex::default(),
            files: Mutex::default(),
            retired: Mutex::default(),
            keeper,
        });
        let weak = Arc::downgrade(&reader);
        thread::Builder::new().name("assertions".to_owned()).spawn(move || {
            while let Some(has_lines) = weak.upgrade().map(|reader| reader.read(false)) {
                thread::sleep(factor * if has_lines { PAUSE } else { FIRST_PAUSE });
            }
        })?;
        Ok(reader)
    }

    pub fn follow(&self, path: PathBuf, kept: Option<File>, source: Source) -> Arc<Followed> {
        let file = Arc::new(Followed {
            is_link: kept.is_some() && path.is_symlink(),
            path,
            kept,
            source,
            progress: Mutex::default(),
            ended: OnceLock::new(),
            has_exited: OnceLock::new(),
            empty_since: OnceLock::new(),
            holder: OnceLock::new(),
        });
        lock(&self.files).push(Arc::clone(&file));
        file
    }

    /// Reads the new lines. Returns whether there has ever been one.
    pub fn read(&self, is_last: bool) -> bool {
        let (mut retired, mut files) = (lock(&self.retired), lock(&self.files));
        let (mut due, count) = (files.clone(), files.len());
        due.extend(retired.iter().take_while(|_| is_last).cloned());
        retired.extend(files.extract_if(.., |file| file.ended.get().is_some()));
        drop(files);
        for (position, file) in due.iter().enumerate() {
            let ended = file.ended.get().copied().filter(|_| position < count);
            if let Keeper::PlainFiles = self.keeper {
                file.find_holder();
            }
            let read = file.read(&self.assertions, ended, is_last);
            if let Err(error) = read.and_then(|()| if is_last { self.note_buffers(file) } else { Ok(()) }) {
                machine::note(&error);
                lock(&self.assertions).doubt(format!("lines of {} may be lost: {error}", file.source.name));
            }
        }
        lock(&self.assertions).lines > 0
    }

    fn note_buffers(&self, followed: &Followed) -> io::Result<()> {
        let file = match followed.open() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            file => file?,
        };
        let is_for_sdk = followed.kept.is_none();
        let unflushed = match self.keeper.unflushed(&file)? {
            Some(unflushed) => unflushed,
            None if followed.has_exited.get().is_some() => Unflushed::Nothing,
            None => buffers::inferred(&file, followed.holder.get().copied())?,
        };
        buffers::note(&mut lock(&self.assertions), &followed.source, unflushed, is_for_sdk);
        Ok(())
    }
}

impl Followed {
    /// Notes that the program has ended.
    pub fn retire(&self) {
        self.ended.get_or_init(monotonic_ns);
    }

    /// Notes that the program has ended in this way.
    pub(crate) fn retire_after(&self, status: ExitStatus) {
        if status.code().is_some() {
            self.has_exited.get_or_init(|| ());
        }
        self.retire();
    }

    fn open(&self) -> io::Result<File> {
        self.kept.as_ref().map_or_else(|| File::open(&self.path), File::try_clone)
    }

    fn find_holder(&self) {
        if self.holder.get().is_none()
            && lock(&self.progress).seen == 0
            && let Some(status) = fs::metadata(&self.path).ok().filter(|status| status.len() == 0)
        {
            let since = *self.empty_since.get_or_init(buffers::now);
            if buffers::now() - since > EMPTY_NS {
                self.holder.get_or_init(|| buffers::holder(&status, since));
            }
        }
    }

    /// Returns the verb for the way in which a program has destroyed lines of a kept file, if one has.
    fn damage(&self) -> io::Result<Option<&'static str>> {
        let Some(kept) = &self.kept else { return Ok(None) };
        let (inode, mut start) = (kept.metadata()?.ino(), [0; MARK.len()]);
        if !self.path.symlink_metadata().is_ok_and(|it| it.ino() == inode || it.is_symlink() && self.is_link) {
            return Ok(Some("removed"));
        }
        kept.read_at(&mut start, 0)?;
        Ok((start != *MARK).then_some("emptied"))
    }

    fn read(&self, assertions: &Mutex<Assertions>, ended: Option<u64>, is_last: bool) -> io::Result<()> {
        let Progress { read, seen, is_in_long_event } = &mut *lock(&self.progress);
        let length = match self.kept.as_ref().map_or_else(|| fs::metadata(&self.path), File::metadata) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => 0,
            file => file?.len(),
        };
        let damage = if length != *seen || is_last { self.damage()? } else { None };
        if let Some(verb) = damage.or((length < *seen).then_some("emptied")) {
            let name = &self.source.name;
            lock(assertions).doubt(format!(
                "lines of {name} may be lost: a program has {verb} their file, and may only append to it, as with `>>`"
            ));
            // The lines that are left may still show a violation.
            if is_last || length < *seen {
                (*read, *seen) = (0, 0);
            }
        }
        if length == *read || std::mem::replace(seen, length) == length && !is_last {
            return Ok(());
        }
        let mut file = self.open()?;
        let (mut line, time) = (Vec::new(), ended.unwrap_or_else(monotonic_ns));
        file.seek(SeekFrom::Start(*read))?;
        let mut file = BufReader::new(file.take(length - *read));
        while (&mut file).take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? > 0 {
            let is_too_long = line.len() as u64 == LINE_BYTES_MAX;
            if !is_too_long && !is_last && !line.ends_with(b"\n") && !is_whole_object(&line) {
                break;
            }
            let is_long_event = (*is_in_long_event || is_too_long && line.starts_with(b"{\""))
                && !String::from_utf8_lossy(&line).contains(super::KEY);
            *is_in_long_event = is_long_event && is_too_long && !line.ends_with(b"\n");
            if is_too_long && !is_long_event {
                lock(assertions).doubt(format!(
                    "{} wrote a line of more than {} MiB",
                    self.source.name,
                    LINE_BYTES_MAX >> 20
                ));
            } else if !is_long_event {
                let exact = guest::grown_at(file.get_ref().get_ref(), *read + line.len() as u64);
                lock(assertions).add(&line, &self.source, exact.unwrap_or(time));
            }
            *read += line.len() as u64;
            line.clear();
        }
        Ok(())
    }
}
