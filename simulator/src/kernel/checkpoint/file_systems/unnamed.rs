//! Open files without a name: deleted ones, and those from O_TMPFILE and memfd_create(2). Each restore makes them anew.

use super::{
    content::Chunks,
    mounts::SavedMounts,
    node::{Node, alias},
    path::{ASIDE, DELETED, link_to, locate, open, path_of, refusal},
    reference::Place,
};
use crate::{kernel::Inode, linux::descriptor};
use nix::{
    fcntl::{FcntlArg, SealFlag, fcntl},
    libc::{O_DIRECT, O_TMPFILE, S_IFDIR},
    sys::memfd::{MFdFlags, memfd_create},
};
use std::{
    ffi::{OsStr, OsString},
    fs::{self, File},
    io,
    os::unix::{ffi::OsStrExt, fs::MetadataExt},
    path::Path,
};

const MEMFD: &[u8] = b"/memfd:";

pub struct Unnamed {
    pub node: Node,
    origin: Origin,
    /// The flags of its opening with O_TMPFILE, if it has one. Only such a file can get a name.
    temporary_flags: Option<i32>,
}

enum Origin {
    Folder { folder: Place, name: OsString },
    Memory { name: OsString, seals: SealFlag },
}

pub fn memfd_device() -> io::Result<u64> {
    Ok(File::from(memfd_create(c"", MFdFlags::MFD_CLOEXEC)?).metadata()?.dev())
}

impl Unnamed {
    pub fn save(file: &File, mounts: &[SavedMounts], chunks: &mut Chunks) -> io::Result<Unnamed> {
        let status = file.metadata()?;
        let shown = path_of(file)?;
        let lost = || refusal(&shown, "is open, and its folder is gone");
        let path = shown.as_os_str().as_bytes().strip_suffix(DELETED.as_bytes()).ok_or_else(lost)?;
        let origin = match path.strip_prefix(MEMFD) {
            Some(name) if status.dev() == memfd_device()? => {
                let seals = fcntl(File::open(link_to(file))?, FcntlArg::F_GET_SEALS)?;
                Origin::Memory { name: OsStr::from_bytes(name).into(), seals: SealFlag::from_bits_retain(seals) }
            }
            _ => {
                let path = Path::new(OsStr::from_bytes(path));
                let (folder, name) = path.parent().zip(path.file_name()).ok_or_else(lost)?;
                Origin::Folder { folder: Place::on_mount_of(file, folder, mounts).ok_or_else(lost)?, name: name.into() }
            }
        };
        if status.is_symlink() {
            return Err(refusal(&shown, "is an open symbolic link"));
        }
        Ok(Unnamed { node: Node::save(&link_to(file), &status, chunks)?, origin, temporary_flags: None })
    }

    pub fn add_opening(&mut self, file: &File) {
        let flags = descriptor::flags(file);
        if flags & O_TMPFILE == O_TMPFILE {
            self.temporary_flags = Some(flags);
        }
    }

    pub fn restore(&self, inode: Inode, chunks: &mut Chunks) -> io::Result<File> {
        let file = match (&self.origin, self.temporary_flags) {
            (Origin::Memory { name, .. }, _) => {
                memfd_create(name.as_os_str(), MFdFlags::MFD_CLOEXEC | MFdFlags::MFD_ALLOW_SEALING)?.into()
            }
            (Origin::Folder { folder, .. }, Some(flags)) => open(&folder.reach()?, flags & !O_DIRECT)?,
            (Origin::Folder { folder, name }, None) => {
                return self.restore_deleted(&folder.reach()?.join(name), inode, chunks);
            }
        };
        self.fill(&file, inode, chunks)?;
        // This seal allows the writable maps from before it, so it has to wait for them.
        if self.seals().is_some_and(|seals| !seals.contains(SealFlag::F_SEAL_FUTURE_WRITE)) {
            self.seal(&file)?;
        }
        Ok(file)
    }

    fn restore_deleted(&self, path: &Path, inode: Inode, chunks: &mut Chunks) -> io::Result<File> {
        let aside = path.with_file_name(ASIDE);
        let has_successor = fs::symlink_metadata(path).is_ok();
        if has_successor {
            fs::rename(path, &aside)?;
        }
        self.node.create(path)?;
        let file = locate(path)?;
        self.fill(&file, inode, chunks)?;
        if self.node.file_type() == S_IFDIR { fs::remove_dir(path) } else { fs::remove_file(path) }?;
        if has_successor {
            fs::rename(aside, path)?;
        }
        Ok(file)
    }

    fn fill(&self, file: &File, inode: Inode, chunks: &mut Chunks) -> io::Result<()> {
        let status = file.metadata()?;
        alias(&status, inode);
        self.node.fill(&link_to(file), &status, chunks)?;
        self.node.access.restore_open(file)
    }

    fn seals(&self) -> Option<SealFlag> {
        match self.origin {
            Origin::Memory { seals, .. } => Some(seals),
            Origin::Folder { .. } => None,
        }
    }

    pub fn seal(&self, file: &File) -> io::Result<()> {
        if let Some(seals) = self.seals()
            && fcntl(file, FcntlArg::F_GET_SEALS)? != seals.bits()
        {
            fcntl(file, FcntlArg::F_ADD_SEALS(seals))?;
        }
        Ok(())
    }
}
