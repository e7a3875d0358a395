//! Makes instructions fault that would tell about the real machine, if the processor cannot do that.
//!
//! `std::random_device` of C++ uses `rdrand`, for example. The simulator replaces such an instruction in the memory of the
//! process. It misses those in generated code. On x86-64, it also misses those in files that were made during the
//! simulation.

use super::{
    Kernel,
    place::{Mapping, mappings},
    stack::Version,
};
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
    searched: FxHashMap<Version, Vec<Patch>>,
    /// The same for the files that have some, by their path. On an overlay, `/proc/PID/maps` may show another inode.
    by_path: BTreeMap<String, Vec<Patch>>,
    /// The threads that have opened such a file, and may be mapping it.
    loading: BTreeSet<Tid>,
}

impl Patches {
    fn of(&mut self, file: &File, status: &fs::Metadata) -> &[Patch] {
        self.searched.entry(Version::from(status)).or_insert_with(|| cpu::patches_for(file))
    }
}

fn apply(tid: Tid, mapping: &Mapping, patches: &[Patch]) {
    let Ok(memory) = File::options().write(true).open(format!("/proc/{tid}/mem")) else { return };
    for patch in patches {
        if let Some(address) = mapping.address_of(patch.offset) {
            // If the kernel forbids that, the instruction stays, and a replay shows the difference.
            let _optional = memory.write_all_at(&patch.code, address);
        }
    }
}

impl Kernel {
    /// Notes that the current thread has opened or started a file of the machine.
    pub(super) fn note_code(&mut self, file: &File, status: &fs::Metadata) {
        if self.recorder.so_far.hides_rdrand || !cpu::ALWAYS_TRAPS_COUNTER {
            return;
        }
        let found = self.patches.of(file, status).to_vec();
        if !found.is_empty()
            && let Ok(path) = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))
        {
            self.patches.by_path.insert(path.to_string_lossy().into_owned(), found);
            self.patches.loading.insert(self.current);
        }
    }

    /// Patches all files that the current thread has mapped, if the virtual time depends on that. They include the loader,
    /// which no program opens, and files that were made during the simulation.
    pub(super) fn patch_all_code(&mut self) {
        if cpu::ALWAYS_TRAPS_COUNTER {
            return;
        }
        for mapping in mappings(self.current).into_iter().filter(|mapping| mapping.is_private_code) {
            if let Some((file, _)) = mapping.open(self.current)
                && let Ok(status) = file.metadata()
            {
                apply(self.current, &mapping, self.patches.of(&file, &status));
            }
        }
    }

    /// Changes the code that the current thread has loaded. A loader closes a library before it runs any of its code.
    pub(super) fn patch_code(&mut self) {
        if !self.patches.loading.remove(&self.current) {
            return;
        }
        for mapping in mappings(self.current).into_iter().filter(|mapping| mapping.is_private_code) {
            if let Some(patches) = self.patches.by_path.get(&mapping.path) {
                apply(self.current, &mapping, patches);
            }
        }
    }
}
