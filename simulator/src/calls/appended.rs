//! Files to which programs can only append, so that nothing they have reported gets lost: those with a certain end of their
//! name, and [logs](crate::guest::keep_as_log).

use crate::{
    Growth, Opening, Unflushed,
    kernel::{Descriptor, FileId, Inode, Kernel, Kind, Reply, Stop},
};
use nix::fcntl::OFlag;
use rustc_hash::FxHashMap;
use std::{collections::BTreeMap, fs::Permissions, os::unix::fs::PermissionsExt, path::PathBuf};

#[derive(Default)]
pub struct Appended {
    /// See [`crate::Simulation::appended`].
    suffix: Option<&'static str>,
    logs: FxHashMap<Inode, Growth>,
    /// The files with that suffix, each with what killed programs have left behind.
    named: FxHashMap<Inode, Unflushed>,
    /// The openings of these files. Some may be closed by now.
    openings: BTreeMap<FileId, (Inode, Opening)>,
}

impl Appended {
    pub fn new(suffix: Option<&'static str>) -> Appended {
        Appended { suffix, ..Appended::default() }
    }

    pub fn has_suffix(&self, path: &[u8]) -> bool {
        self.suffix.is_some_and(|suffix| path.ends_with(suffix.as_bytes()))
    }

    pub fn is_named(&self, file: Inode) -> bool {
        self.named.contains_key(&file)
    }

    pub fn has(&self, file: Inode) -> bool {
        self.logs.contains_key(&file) || self.is_named(file)
    }

    pub fn add_log(&mut self, file: Inode, path: PathBuf) {
        self.logs.entry(file).or_insert(Growth { path, appends: Vec::new() });
    }

    pub fn note_growth(&mut self, file: Inode, length: u64, time: i64) {
        self.logs.entry(file).and_modify(|log| log.appends.push([length, time.cast_unsigned()]));
    }

    pub fn into_logs(self) -> Vec<Growth> {
        self.logs.into_values().collect()
    }

    pub fn note_write(&mut self, id: FileId, bytes: &[u8]) {
        if let Some((_, opening)) = self.openings.get_mut(&id) {
            opening.note_write(bytes);
        }
    }
}

impl Kernel {
    /// Notes that the current thread has opened a file with the suffix.
    pub(super) fn add_opening(&mut self, descriptor: Descriptor, flags: OFlag) -> Reply<()> {
        if flags & OFlag::O_ACCMODE != OFlag::O_RDONLY
            && let (id, Kind::Private(file)) = self.find(descriptor)?
        {
            // The next process to write here may be another user.
            self.file(id).duplicate.set_permissions(Permissions::from_mode(0o666))?;
            self.appended.named.entry(file).or_default();
            self.appended.openings.insert(id, (file, Opening::new(self.current as u32, flags.bits(), self.now)));
        }
        Ok(())
    }

    /// Forgets the openings that were closed since the last call. `are_killed` says that a signal has closed them.
    pub fn end_openings(&mut self, are_killed: bool) {
        let Appended { openings, named, .. } = &mut self.appended;
        openings.retain(|id, (file, opening)| {
            let is_open = self.files.is_open(*id);
            if !is_open && are_killed {
                named.entry(*file).and_modify(|worst| *worst = opening.unflushed(self.now).max(*worst));
            }
            is_open
        });
    }

    /// See [`crate::guest::unflushed`].
    pub(super) fn unflushed(&mut self, file: Inode) -> Unflushed {
        self.end_openings(false);
        let open = self.appended.openings.values().filter(|(opened, _)| *opened == file);
        let killed = self.appended.named.get(&file).copied().unwrap_or_default();
        open.map(|(_, opening)| opening.unflushed(self.now)).fold(killed, Unflushed::max)
    }

    /// An SDK gives up if it cannot set the mode of its file, which may belong to another user.
    pub(super) fn sys_fchmod(&mut self, descriptor: Descriptor) -> Reply {
        match self.find(descriptor)? {
            (_, Kind::Private(file)) if self.appended.is_named(file) => Ok(0),
            _ => Err(Stop::Pass),
        }
    }
}
