//! A copy in memory of the folder in which commands note what was acknowledged.

use std::{
    fs, io,
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
};

/// The entries of the folder, each after the one that holds it.
#[derive(Default, Hash)]
pub(crate) struct Notes(Vec<(PathBuf, u32, Entry)>);

#[derive(Hash)]
enum Entry {
    Folder,
    File(Vec<u8>),
    Link(PathBuf),
}

impl Notes {
    /// Reads a folder. Entries that a command removes meanwhile are left out.
    pub fn read(folder: &Path) -> Notes {
        let mut notes = Notes::default();
        let mut left = vec![PathBuf::new()];
        while let Some(inner) = left.pop() {
            let entries = fs::read_dir(folder.join(&inner)).into_iter().flatten().flatten();
            let mut names = Vec::from_iter(entries.map(|entry| inner.join(entry.file_name())));
            names.sort();
            for name in names {
                let Ok(Some((mode, entry))) = read_entry(&folder.join(&name)) else { continue };
                left.extend(matches!(entry, Entry::Folder).then(|| name.clone()));
                notes.0.push((name, mode, entry));
            }
        }
        notes
    }

    pub fn bytes(&self) -> u64 {
        self.0.iter().map(|(.., entry)| if let Entry::File(bytes) = entry { bytes.len() as u64 } else { 0 }).sum()
    }

    /// Replaces the content of a folder. The folder itself stays, because commands may see it through a mount.
    pub fn restore(&self, folder: &Path) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            if entry.file_type()?.is_dir() { fs::remove_dir_all(entry.path()) } else { fs::remove_file(entry.path()) }?;
        }
        for (name, mode, entry) in &self.0 {
            let path = folder.join(name);
            match entry {
                Entry::Folder => fs::create_dir(&path)?,
                Entry::File(bytes) => fs::write(&path, bytes)?,
                Entry::Link(target) => {
                    symlink(target, &path)?;
                    continue;
                }
            }
            fs::set_permissions(&path, fs::Permissions::from_mode(*mode))?;
        }
        Ok(())
    }
}

/// Returns `None` for sockets and pipes, which are of no use without their processes.
fn read_entry(path: &Path) -> io::Result<Option<(u32, Entry)>> {
    let status = fs::symlink_metadata(path)?;
    let entry = match status.file_type() {
        kind if kind.is_dir() => Entry::Folder,
        kind if kind.is_file() => Entry::File(fs::read(path)?),
        kind if kind.is_symlink() => Entry::Link(fs::read_link(path)?),
        _ => return Ok(None),
    };
    Ok(Some((status.permissions().mode(), entry)))
}
