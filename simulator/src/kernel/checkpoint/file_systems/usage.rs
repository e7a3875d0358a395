//! The namespaces and the files on which a checkpoint depends, although a restore cannot make them anew.

use super::{
    namespace::{Namespace, OWN_NAMESPACE},
    node::{Access, changed, outwait},
    path::{DELETED, locate, path_of, refusal},
};
use crate::{
    kernel::{
        Inode, Kernel,
        identity::{self, RealTime},
    },
    linux::{
        Tid,
        maps::{Backing, Maps},
    },
};
use nix::libc::{IN_ACCESS, IN_CLOSE_NOWRITE, IN_OPEN};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::{ffi::OsStrExt, fs::MetadataExt},
    path::{Path, PathBuf},
    rc::{Rc, Weak},
};

/// Lets checkpoints share their descriptors.
#[derive(Default)]
pub struct Handles {
    namespaces: BTreeMap<u64, Weak<Namespace>>,
    /// By their namespaces and paths.
    mapped: BTreeMap<(u64, PathBuf), Weak<MappedFile>>,
}

/// A file of which a template has a private map. That map shows each later change, and cannot move to a copy.
struct MappedFile {
    file: File,
    path: PathBuf,
    changed: RealTime,
}

impl MappedFile {
    fn is_unchanged(&self) -> io::Result<bool> {
        Ok(changed(&self.file.metadata()?) == self.changed && path_of(&self.file)? == self.path)
    }
}

/// The status of a file of the real machine. A new hard link does not change it.
#[derive(PartialEq)]
struct Version {
    inode: Inode,
    access: Access,
    length: u64,
    modified: RealTime,
}

impl Version {
    fn at(path: &Path) -> Option<Version> {
        let status = fs::metadata(path).ok()?;
        let modified = (status.mtime(), status.mtime_nsec());
        Some(Version { inode: Inode::from(&status), access: Access::of(&status), length: status.len(), modified })
    }
}

#[derive(Default)]
pub struct Usage {
    pub namespaces: BTreeMap<u64, Rc<Namespace>>,
    mapped: Vec<Rc<MappedFile>>,
    /// The deleted files that are mapped, each with its real numbers.
    deleted: Vec<(Backing, Inode)>,
    /// The files of the real machine that programs have opened.
    inputs: Vec<(PathBuf, Version)>,
}

impl Usage {
    /// `is_restored` says for a device whether its files are rolled back.
    pub fn of(kernel: &Kernel, handles: &mut Handles, is_restored: impl Fn(u64) -> bool) -> io::Result<Usage> {
        handles.namespaces.retain(|_, namespace| namespace.strong_count() > 0);
        handles.mapped.retain(|_, file| file.strong_count() > 0);
        let mut usage = Usage::default();
        usage.add_namespace(Path::new(OWN_NAMESPACE), handles)?;
        let mut mapped = BTreeSet::new();
        for process in kernel.processes.values() {
            for (position, &tid) in process.threads.iter().enumerate() {
                let namespace = usage.add_namespace(Path::new(&format!("/proc/{tid}/ns/mnt")), handles)?;
                if position == 0 {
                    usage.add_descriptors(tid, handles)?;
                    mapped.extend(usage.list_private_maps(tid).into_iter().map(|path| (namespace, path)));
                }
            }
        }
        for (namespace, path) in mapped {
            if let Ok(file) = locate(&usage.namespaces[&namespace].reach(&path))
                && is_restored(file.metadata()?.dev())
            {
                usage.add_mapped(file, handles.mapped.entry((namespace, path)).or_default())?;
            }
        }
        for path in kernel.recorder.so_far.inputs.keys().map(PathBuf::from) {
            if let Some(version) = Version::at(&path).filter(|version| !is_restored(version.inode.device)) {
                usage.inputs.push((path, version));
            }
        }
        Ok(usage)
    }

    fn add_namespace(&mut self, link: &Path, handles: &mut Handles) -> io::Result<u64> {
        let number = fs::metadata(link)?.ino();
        if self.namespaces.contains_key(&number) {
            return Ok(number);
        }
        let shared = handles.namespaces.entry(number).or_default();
        let namespace = match shared.upgrade() {
            Some(namespace) if namespace.has_same_root()? => namespace,
            _ => Rc::new(Namespace::open(File::open(link)?)?),
        };
        *shared = Rc::downgrade(&namespace);
        self.namespaces.insert(number, namespace);
        Ok(number)
    }

    fn add_descriptors(&mut self, tid: Tid, handles: &mut Handles) -> io::Result<()> {
        for entry in fs::read_dir(format!("/proc/{tid}/fd"))? {
            let entry = entry?;
            let target = fs::read_link(entry.path())?.into_os_string();
            if target.as_bytes().starts_with(b"mnt:[") {
                self.add_namespace(&entry.path(), handles)?;
            } else if target == "anon_inode:inotify" {
                let watches = fs::read_to_string(format!("/proc/{tid}/fdinfo/{}", entry.file_name().display()))?;
                let mask = |field: &str| u32::from_str_radix(field.strip_prefix("mask:")?, 16).ok();
                if watches.split(' ').filter_map(mask).any(|it| it & (IN_OPEN | IN_ACCESS | IN_CLOSE_NOWRITE) != 0) {
                    return Err(io::Error::other("a program would see with inotify that they are read"));
                }
            }
        }
        Ok(())
    }

    /// Also notes the deleted files of all maps.
    fn list_private_maps(&mut self, tid: Tid) -> Vec<PathBuf> {
        let mut paths = Vec::new();
        for region in Maps::of(tid).regions() {
            if region.name().ends_with(DELETED) {
                let backing = region.backing();
                let inode = Inode::from_real(backing.device, backing.inode);
                self.deleted.push((backing, inode));
            } else if region.name().starts_with('/') && region.rights.ends_with('p') {
                paths.push(region.name().into());
            }
        }
        paths.dedup();
        paths
    }

    fn add_mapped(&mut self, file: File, shared: &mut Weak<MappedFile>) -> io::Result<()> {
        let mapped = match shared.upgrade() {
            Some(mapped) if mapped.is_unchanged()? => mapped,
            _ => Rc::new(MappedFile { path: path_of(&file)?, changed: changed(&file.metadata()?), file }),
        };
        outwait(mapped.changed)?;
        *shared = Rc::downgrade(&mapped);
        self.mapped.push(mapped);
        Ok(())
    }

    /// The files and the mounts must be restored.
    pub fn restore(&self) -> io::Result<()> {
        for mapped in &self.mapped {
            if !mapped.is_unchanged()? {
                return Err(refusal(&mapped.path, "is mapped by a program, and was changed or unmounted later"));
            }
        }
        for (path, version) in &self.inputs {
            if Version::at(path).as_ref() != Some(version) {
                return Err(refusal(path, "has changed on the real machine"));
            }
        }
        for (real, inode) in &self.deleted {
            identity::edit(real.device, |device| device.aliases.insert(real.inode, *inode));
        }
        Ok(())
    }
}
