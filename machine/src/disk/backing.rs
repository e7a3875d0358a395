//! The files on the disk below. Only a few are open at a time: a volume can have more than a process has descriptors.

use crate::lock;
use std::{
    collections::VecDeque,
    fs::{self, File},
    io,
    path::PathBuf,
    sync::{Arc, Mutex},
};

const OPEN_MAX: usize = 32;

/// A folder with a file for each number.
pub(super) struct Backing {
    pub folder: PathBuf,
    /// The file that was used last comes first.
    open: Mutex<VecDeque<(u64, Arc<File>)>>,
}

impl Backing {
    pub fn create(folder: PathBuf) -> io::Result<Backing> {
        fs::create_dir_all(&folder)?;
        Ok(Backing { folder, open: Mutex::default() })
    }

    pub fn path(&self, number: u64) -> PathBuf {
        self.folder.join(number.to_string())
    }

    pub fn add(&self, number: u64) -> io::Result<()> {
        self.open(number, true).map(drop)
    }

    pub fn file(&self, number: u64) -> io::Result<Arc<File>> {
        self.open(number, false)
    }

    pub fn remove(&self, number: u64) {
        lock(&self.open).retain(|(other, _)| *other != number);
        // A file that cannot be removed does no harm.
        let _ = fs::remove_file(self.path(number));
    }

    fn open(&self, number: u64, is_new: bool) -> io::Result<Arc<File>> {
        let mut open = lock(&self.open);
        let known = open.iter().position(|(other, _)| *other == number).and_then(|position| open.remove(position));
        let file = match known {
            Some((_, file)) => file,
            None => Arc::new(File::options().read(true).write(true).create_new(is_new).open(self.path(number))?),
        };
        open.push_front((number, Arc::clone(&file)));
        open.truncate(OPEN_MAX);
        Ok(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::FileExt;

    #[test]
    fn many_files_need_few_descriptors() {
        let folder = tempfile::tempdir().expect("a folder");
        let backing = Backing::create(folder.path().to_owned()).expect("a folder");
        (0..100).try_for_each(|number| backing.add(number)).expect("files");
        backing.file(0).and_then(|file| file.write_all_at(b"first", 0)).expect("it is opened again");
        assert_eq!(fs::read(backing.path(0)).expect("a file"), b"first");
        assert_eq!(lock(&backing.open).len(), OPEN_MAX);
    }
}
