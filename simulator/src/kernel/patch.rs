//! Makes instructions fault that would tell about the real machine, if the processor cannot do that.
//!
//! `std::random_device` of C++ uses `rdrand`, for example. The simulator replaces such an instruction in the memory of the
//! process. It misses those in generated code, and in files that were made during the simulation.

use super::{Inode, Kernel, place::mappings};
use crate::{cpu, linux::Tid};
use rustc_hash::FxHashMap;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    os::{fd::AsRawFd, unix::fs::FileExt},
};
use whitewater_linux::vdso::Patch;

#[derive(Default)]
pub struct Patches {
    /// The patches for each file that was searched.
    searched: FxHashMap<Inode, Vec<Patch>>,
    /// The same for the files that have some, by their path. On an overlay, `/proc/PID/maps` may show another inode.
    by_path: BTreeMap<String, Vec<Patch>>,
    /// The threads that have opened such a file, and may be mapping it.
    loading: BTreeSet<Tid>,
}

impl Kernel {
    /// Notes that the current thread has opened or started a file of the machine.
    pub(super) fn note_code(&mut self, file: &File, inode: Inode) {
        if self.recorder.so_far.hides_rdrand {
            return;
        }
        let Patches { searched, by_path, loading } = &mut self.patches;
        let found = searched.entry(inode).or_insert_with(|| cpu::patches_for(file));
        if !found.is_empty()
            && let Ok(path) = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))
        {
            by_path.insert(path.to_string_lossy().into_owned(), found.clone());
            loading.insert(self.current);
        }
    }

    /// Changes the code that the current thread has loaded. A loader closes a library before it runs any of its code.
    pub(super) fn patch_code(&mut self) {
        if !self.patches.loading.remove(&self.current) {
            return;
        }
        let Ok(memory) = File::options().write(true).open(format!("/proc/{}/mem", self.current)) else { return };
        for mapping in mappings(self.current).into_iter().filter(|mapping| mapping.is_private_code) {
            for patch in self.patches.by_path.get(&mapping.path).into_iter().flatten() {
                if let Some(address) = mapping.address_of(patch.offset) {
                    // If the kernel forbids that, the instruction stays, and a replay shows the difference.
                    let _optional = memory.write_all_at(&patch.code, address);
                }
            }
        }
    }
}
