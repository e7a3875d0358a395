//! The files of an OCI folder or of an archive, by name.

use crate::{
    Limit, Problem,
    entries::{self, Entry},
    paths,
};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{Read, Seek, SeekFrom, Take},
    path::{Path, PathBuf},
};
use tar::EntryType;

/// No format has longer paths in its outer archive, so others need no memory.
const LONGEST_PATH: usize = 1024;

pub enum Source {
    Folder(PathBuf),
    Archive(File, Members),
}

#[derive(Default)]
pub struct Members {
    by_path: BTreeMap<PathBuf, Member>,
    count: u64,
}

enum Member {
    File {
        offset: u64,
        size: u64,
    },
    /// `docker save` stores a repeated layer as a link.
    Link(PathBuf),
}

impl Source {
    /// Reads only the headers of a plain tar file.
    pub fn in_place(path: &Path) -> Result<Source, Problem> {
        let file = File::open(path).map_err(Problem::reading(path))?;
        let length = file.metadata().map_err(Problem::reading(path))?.len();
        let mut members = Members::default();
        entries::read_headers(&file, |entry| {
            if entry.raw_file_position().saturating_add(entry.size()) > length {
                return Err(entries::cut_off(entry));
            }
            members.add(entry, entry.raw_file_position())
        })?;
        Ok(Source::Archive(file, members))
    }

    /// The manifest may follow the layers, so a stream is copied. The copy has no name, and ends with the process.
    pub fn copied(stream: &mut dyn Read, folder: &Path) -> Result<Source, Problem> {
        let file = tempfile::tempfile_in(folder).map_err(Problem::writing(folder))?;
        let mut members = Members::default();
        let mut offset = 0;
        entries::read_all(stream, &mut 0, |entry| {
            members.add(entry, offset)?;
            offset += entry.size();
            entries::copy(entry, &file, folder)
        })?;
        Ok(Source::Archive(file, members))
    }

    pub fn has(&self, name: &str) -> bool {
        match self {
            Source::Folder(folder) => folder.join(name).is_file(),
            Source::Archive(_, members) => members.find(Path::new(name)).is_some(),
        }
    }

    /// The limit of the reader is the size. Readers of an archive share their position, so only the last one is valid.
    pub fn open(&self, name: &str) -> Result<Take<File>, Problem> {
        let path = paths::normalise(Path::new(name));
        let lacking = || Problem::Damaged(format!("it lacks the file {name}"));
        match self {
            Source::Folder(folder) => {
                let path = folder.join(path);
                match path.metadata() {
                    Ok(found) if found.is_file() => {
                        Ok(File::open(&path).map_err(Problem::reading(&path))?.take(found.len()))
                    }
                    Err(cause) if !paths::is_absent(&cause) => Err(Problem::Read { path, cause }),
                    _ => Err(lacking()),
                }
            }
            Source::Archive(file, members) => {
                let (offset, size) = members.find(&path).ok_or_else(lacking)?;
                let mut file = file.try_clone().map_err(Problem::reading(&path))?;
                file.seek(SeekFrom::Start(offset)).map_err(Problem::reading(&path))?;
                Ok(file.take(size))
            }
        }
    }
}

impl Members {
    fn add(&mut self, entry: &Entry<impl Read>, offset: u64) -> Result<(), Problem> {
        Limit::Members.add(&mut self.count, 1)?;
        let path = paths::normalise(&entry.path());
        let target = entry.link_target();
        let member = match entry.header().entry_type() {
            _ if path.as_os_str().len() + target.as_os_str().len() > LONGEST_PATH => return Ok(()),
            EntryType::Regular => Member::File { offset, size: entry.size() },
            EntryType::Link => Member::Link(paths::normalise(&target)),
            EntryType::Symlink => Member::Link(paths::normalise(&path.join("..").join(target))),
            _ => return Ok(()),
        };
        self.by_path.insert(path, member);
        Ok(())
    }

    /// The offset and the size.
    fn find<'a>(&'a self, mut path: &'a Path) -> Option<(u64, u64)> {
        for _ in 0..paths::MOST_LINKS {
            match self.by_path.get(path)? {
                Member::File { offset, size } => return Some((*offset, *size)),
                Member::Link(target) => path = target,
            }
        }
        None
    }
}
