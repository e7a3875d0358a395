//! Faults in disks that the harness serves, for systems that cannot inject them by themselves.

use super::Cluster;
use crate::{
    disk::{NodeDisk, Space},
    system::{InnerFault, InnerRequest, NodePart, System},
    test::{Equipment, NodeSpec, Test},
    view::{self, Viewer},
    world::{ProcessState, WorldError, sandbox},
};
use std::{collections::BTreeMap, io, path::PathBuf};

impl Cluster {
    pub(crate) fn file_outside_volumes(&self, node: &str) -> io::Result<Option<PathBuf>> {
        sandbox::file_outside_volumes(node, self.spec(node).client.ip())
    }

    /// Makes the data directory ready for a start of its node.
    pub(super) fn prepare_data(&self, NodeSpec { name, data, client, .. }: &NodeSpec) -> Result<(), WorldError> {
        // The disk may have to be mounted anew, so nothing may use it.
        self.end_remains(name);
        // They belong to the last start.
        self.note_child_crashes();
        let has_noticed_damage = self.note_start(name);
        let failed = |source| WorldError::File { node: name.clone(), path: data.clone(), source };
        let is_down = matches!(self.state(name), ProcessState::Dead | ProcessState::NotStarted);
        if is_down {
            sandbox::unmount_volumes(client.ip()).map_err(failed)?;
        }
        if let Some(disk) = self.disk(name) {
            disk.start().map_err(failed)?;
        }
        if is_down && view::working_directory(client.ip(), Viewer::Node).is_some() {
            // Each start of a container has new shared memory.
            self.clear_memory(name);
            sandbox::mount_volumes(client.ip()).map_err(failed)?;
        }
        if has_noticed_damage && !self.test.beyond_contract {
            self.heal_wounds(name);
        }
        Ok(())
    }

    /// Makes the files durable with which a node is set up for its first start. The node cannot be blamed for their loss.
    pub(super) fn begin_setup(&self, spec: &NodeSpec) {
        let is_first = self.take_erased(&spec.name) || self.state(&spec.name) == ProcessState::NotStarted;
        if let Some(disk) = self.disk(&spec.name).filter(|_| is_first) {
            match self.system.capabilities().startup.setup_mark(&self.test, spec) {
                Some(mark) => disk.set_up_until(mark),
                None => disk.sync_all(),
            }
        }
    }
}

pub(super) fn is_needed(system: &dyn System, test: &Test) -> bool {
    let has_own_faults = system.capabilities().inner_faults.is_some_and(|faults| faults.has(NodePart::Disk));
    !has_own_faults && (test.awaits_files || test.has(Equipment::Disks))
}

/// Carries out a request to a node that concerns its disk.
pub(super) fn request(disk: &NodeDisk, request: &InnerRequest) -> io::Result<BTreeMap<String, i64>> {
    match request {
        InnerRequest::Inject(InnerFault::SlowSyncs(delay)) => disk.delay_syncs(*delay),
        InnerRequest::Inject(InnerFault::FailingSyncs(count)) => disk.fail_syncs(*count),
        InnerRequest::Inject(InnerFault::FullDisk { fails_all_writes }) => {
            disk.set_space(if *fails_all_writes { Space::NoWrites } else { Space::NoGrowth });
        }
        InnerRequest::Inject(InnerFault::PowerFailure { loss, at_sync }) => disk.fail_power(*loss, *at_sync),
        InnerRequest::End(NodePart::Disk) => disk.mend(),
        InnerRequest::ReadDisk => return Ok(disk.counts()),
        _ => return Err(io::ErrorKind::Unsupported.into()),
    }
    Ok(BTreeMap::new())
}
