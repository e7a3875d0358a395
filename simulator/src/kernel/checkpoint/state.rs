//! Copies the simulated kernel.
//!
//! A new field of [`Kernel`] does not compile until `duplicate` has it, and a new field of one of its parts until it is `Clone`.
//! `File` is not, so a file of the real kernel has to be a [`Handle`], which `handles` lists. `Rc` is only for values that
//! never change, and for caches that change no result.

use crate::kernel::{Handle, Kernel};

/// An estimate for the tables, buffers and registers of a checkpoint.
const TABLE_BYTES: u64 = 4 << 20;

impl Kernel {
    pub(super) fn duplicate(&self) -> Kernel {
        Kernel {
            now: self.now,
            right_clocks: self.right_clocks,
            current: self.current,
            call: self.call.clone(),
            memory: self.memory,
            threads: self.threads.clone(),
            processes: self.processes.clone(),
            first: self.first,
            first_never_spins: self.first_never_spins,
            is_hidden: self.is_hidden,
            appended: self.appended.clone(),
            schedule: self.schedule.clone(),
            cues: self.cues.clone(),
            holds: self.holds.clone(),
            spared_hosts: self.spared_hosts.clone(),
            messages: self.messages.clone(),
            crashes: self.crashes.clone(),
            breakpoints: self.breakpoints.clone(),
            preemptions: self.preemptions.clone(),
            trails: self.trails.clone(),
            files: self.files.clone(),
            inodes: self.inodes.clone(),
            mounted: self.mounted.clone(),
            waiters: self.waiters.clone(),
            timers: self.timers.clone(),
            disks: self.disks.clone(),
            storage: self.storage.clone(),
            aio: self.aio.clone(),
            rings: self.rings.clone(),
            signal_io: self.signal_io.clone(),
            hosts: self.hosts.clone(),
            network: self.network.clone(),
            rng: self.rng.clone(),
            entropy: self.entropy.clone(),
            recorder: self.recorder.clone(),
            missing_for: self.missing_for.clone(),
            family: self.family.clone(),
            printed: self.printed.clone(),
            vdso: self.vdso.clone(),
            emulator: self.emulator.clone(),
            patches: self.patches.clone(),
            unwinder: self.unwinder.clone(),
            usable_processors: self.usable_processors,
            ticks: self.ticks,
            effect_watches: self.effect_watches.clone(),
            // A tree has none of these at a break, besides the log, which each branch begins anew.
            used: None,
            log: None,
            timeline: None,
            end: None,
            debugger: Default::default(),
        }
    }

    /// Returns all handles besides those of processes.
    pub(super) fn handles(&mut self) -> impl Iterator<Item = &mut Handle> {
        self.files.handles().chain(self.disks.handles())
    }

    /// Returns about how much memory a copy needs.
    pub(super) fn bytes(&self) -> u64 {
        TABLE_BYTES + self.disks.copied_bytes() + self.printed.as_ref().map_or(0, Vec::len) as u64
    }
}
