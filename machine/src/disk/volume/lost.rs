//! Attributes the losses of a power failure to the operations of the record, and keeps them in a replay.

use super::{State, Volume, durability::Survivors};
use crate::disk::{
    ChangeId, DataLoss, Extent, FileSystem, Loss, LostChange, RecordedCall, Unsynced, content::Piece,
    keeping::LossMoment, lock, recorder::Trace,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

/// The parts of the disk that are lost with one change.
#[derive(Default)]
struct Parts {
    entries: Vec<u64>,
    pieces: Vec<Piece>,
    has_length: bool,
    /// Whether it is an append that is missing at the end of its file, and has left no zeros.
    is_cut_append: bool,
}

#[derive(Default)]
struct Attribution {
    changes: BTreeMap<ChangeId, Parts>,
    operations: BTreeMap<u64, Extent>,
}

impl Volume {
    /// As [`Volume::lose_power`], and adds the loss to the record.
    pub fn lose_power_on_record(&self, loss: Loss) -> io::Result<Unsynced> {
        let moment = if self.is_mirrored { LossMoment::simulated()? } else { LossMoment::real() };
        self.lose_power_at(loss, &moment)
    }

    pub(super) fn lose_power_at(&self, loss: Loss, moment: &LossMoment) -> io::Result<Unsynced> {
        let state = self.state();
        let mut survivors = state.plan_loss(self.file_system, loss);
        let Attribution { changes, operations } = state.attribute(&survivors, self);
        if let Some(only) = &moment.only {
            state.keep_all_but(only, &changes, &mut survivors)?;
        }
        drop(state);
        // The power failure deletes files, and their paths with them.
        let describe = |(id, parts): (ChangeId, Parts)| LostChange {
            id,
            path: self.recorder().path(id.file),
            is_ordered_append: parts.is_cut_append && self.file_system == FileSystem::Ext4,
        };
        let changes = changes.into_iter().map(describe).collect();
        let unsynced = self.keep_only(&survivors)?;

        let state = self.state();
        let mut recorder = self.recorder();
        recorder.note_loss(DataLoss { time: moment.time, unsynced: unsynced.readable(), changes, operations });
        for directory in state.inodes.keys() {
            state.names.list(*directory).for_each(|(name, file)| recorder.name(file, *directory, name));
        }
        Ok(unsynced)
    }
}

impl State {
    fn attribute(&self, survivors: &Survivors, volume: &Volume) -> Attribution {
        let journal = &self.names.journal;
        let mut entries = BTreeMap::from_iter(journal.changes_beside(&survivors.entries));
        let mut contents = self.map_contents(&survivors.entries, |file, content| content.loss(&survivors.files[&file]));

        let mut found = Attribution::default();
        let recorder = volume.recorder();
        for noted in recorder.recent().rev() {
            let (number, file) = (noted.operation.number, noted.operation.file);
            let id = ChangeId { operation: Some(number), file };
            match &noted.trace {
                Trace::None => {}
                Trace::Entry(entry) => {
                    if entries.remove(entry).is_some() {
                        found.changes.entry(id).or_default().entries.push(*entry);
                        found.operations.insert(number, Extent::Whole);
                    }
                }
                Trace::Content(change) => {
                    let Some(loss) = contents.get_mut(&file) else { continue };
                    let claim = loss.claim(change);
                    found.operations.extend(claim.extent.map(|extent| (number, extent)));
                    if claim.has_length || !claim.pieces.is_empty() {
                        let is_append = change.is_resize && matches!(noted.operation.call, RecordedCall::Write { .. });
                        let parts = Parts {
                            entries: Vec::new(),
                            pieces: claim.pieces,
                            has_length: claim.has_length,
                            is_cut_append: is_append && claim.is_cut,
                        };
                        found.changes.insert(id, parts);
                    }
                }
            }
        }

        for (entry, file) in entries {
            found.changes.entry(ChangeId { operation: None, file }).or_default().entries.push(entry);
        }
        for (file, loss) in contents.into_iter().filter(|(_, loss)| loss.has_length || !loss.unclaimed.is_empty()) {
            let parts = found.changes.entry(ChangeId { operation: None, file }).or_default();
            parts.pieces.extend(loss.unclaimed.into_iter().map(Piece::whole));
            parts.has_length = loss.has_length;
        }
        found
    }

    fn keep_all_but(
        &self,
        lost: &BTreeSet<ChangeId>,
        changes: &BTreeMap<ChangeId, Parts>,
        survivors: &mut Survivors,
    ) -> io::Result<()> {
        let mut lost_sectors = BTreeSet::new();
        for (id, parts) in changes.iter().filter(|(id, _)| lost.contains(id)) {
            lost_sectors.extend(parts.pieces.iter().map(|piece| (id.file, piece.sector)));
        }
        for (id, parts) in changes.iter().filter(|(id, _)| !lost.contains(id)) {
            survivors.entries.extend(&parts.entries);
            let (Ok(content), Some(remainder)) = (self.content(id.file), survivors.files.get_mut(&id.file)) else {
                continue;
            };
            let content = lock(&content);
            for piece in &parts.pieces {
                content.spare(piece, lost_sectors.contains(&(id.file, piece.sector)), remainder)?;
            }
            if parts.has_length {
                remainder.length = content.length();
            }
        }
        survivors.entries = self.names.journal.completed(&survivors.entries);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::{names::ROOT, volume::Metadata};
    use nix::libc;
    use std::path::PathBuf;

    /// Makes some changes, and cuts the power. Returns the loss, and the bytes of each file.
    fn cut(
        file_system: FileSystem,
        loss: Loss,
        only: Option<BTreeSet<ChangeId>>,
    ) -> (DataLoss, BTreeMap<PathBuf, Vec<u8>>) {
        let folder = tempfile::tempdir().unwrap();
        let volume =
            Volume::create(folder.path().join("disk"), Metadata::new(libc::S_IFDIR, 0, 0), file_system).unwrap();
        let make = |name: &str| volume.make(ROOT, name.as_ref(), Metadata::new(libc::S_IFREG, 0, 0)).unwrap().number;
        let [db, wal] = ["db", "wal"].map(make);
        volume.write(db, 0, &[1; 2048]).unwrap();
        volume.sync_all();
        // These are the operations 3 to 10.
        volume.write(db, 0, &[2; 512]).unwrap();
        volume.write(db, 0, &[3; 1024]).unwrap();
        volume.set_length(db, 1536).unwrap();
        volume.write(wal, 0, &[4; 4000]).unwrap();
        volume.write(wal, 4000, &[5; 100]).unwrap();
        volume.write(make("new"), 0, &[6; 10]).unwrap();
        volume.rename((ROOT, "new".as_ref()), (ROOT, "state".as_ref())).unwrap();
        volume.lose_power_at(loss, &LossMoment { time: 0, only }).unwrap();
        let read = |(file, path)| Some((path, volume.read(file, 0, usize::MAX).ok()?));
        let files = volume.paths().into_iter().filter_map(read).collect();
        (volume.recorder().record().losses.remove(0), files)
    }

    fn files(all: &[(&str, &[&[u8]])]) -> BTreeMap<PathBuf, Vec<u8>> {
        all.iter().map(|(name, parts)| (name.into(), parts.concat())).collect()
    }

    #[test]
    fn an_overwritten_write_is_lost_but_is_no_change_of_its_own() {
        let (loss, _) = cut(FileSystem::Ext4, Loss::Whole, None);
        assert_eq!(loss.operations, (3..=10).map(|number| (number, Extent::Whole)).collect());
        assert_eq!(Vec::from_iter(loss.changes.iter().flat_map(|it| it.id.operation)), Vec::from_iter(4..=10));
        assert_eq!(loss.changes.last().unwrap().path, "state");
    }

    #[test]
    fn a_replay_makes_no_gap_in_a_file_that_ext4_has_cut_off() {
        for (file_system, expected) in [(FileSystem::Ext4, &[4, 6, 7][..]), (FileSystem::Posix, &[4, 6])] {
            let (loss, _) = cut(file_system, Loss::Whole, None);
            let chosen = loss.changes.iter().map(|it| it.id).filter(|id| [Some(4), Some(6)].contains(&id.operation));
            let lost = loss.with_later_appends(chosen.collect());
            assert_eq!(Vec::from_iter(lost.iter().flat_map(|id| id.operation)), expected);
        }
    }

    #[test]
    fn losing_all_changes_is_the_original_loss_and_losing_none_keeps_everything() {
        let everything =
            files(&[("db", &[&[3; 1024], &[1; 512]]), ("wal", &[&[4; 4000], &[5; 100]]), ("state", &[&[6; 10]])]);
        let losses = (0..40).flat_map(|seed| [Loss::Torn(seed), Loss::Subset(seed)]).chain([Loss::Whole]);
        for loss in losses {
            for file_system in [FileSystem::Ext4, FileSystem::Posix, FileSystem::Ordered] {
                let (lost, original) = cut(file_system, loss, None);
                let all = lost.changes.iter().map(|change| change.id).collect();
                assert_eq!(cut(file_system, loss, Some(all)).1, original, "{file_system:?} {loss:?}");
                assert_eq!(cut(file_system, loss, Some(BTreeSet::new())).1, everything, "{file_system:?} {loss:?}");
            }
        }
    }

    #[test]
    fn zeros_are_blamed_on_the_write_whose_bytes_they_replace() {
        let lost_in_wal = |parts: &[&[u8]]| {
            let mut cuts = (0..2000).map(|seed| cut(FileSystem::Ext4, Loss::Subset(seed), None));
            let (loss, _) = cuts.find(|(_, files)| files[&PathBuf::from("wal")] == parts.concat()).unwrap();
            let changes = loss.changes.iter().filter(|change| change.path == "wal");
            Vec::from_iter(changes.map(|change| (change.id.operation.unwrap(), change.is_ordered_append)))
        };
        assert_eq!(lost_in_wal(&[&[4; 4000], &[0; 100]]), [(7, false)]);
        assert_eq!(lost_in_wal(&[&[0; 4100]]), [(6, false), (7, false)]);
        assert_eq!(lost_in_wal(&[&[4; 4000]]), [(7, true)]);
    }

    #[test]
    fn single_changes_can_be_lost_alone_even_if_they_share_a_sector() {
        let changes = cut(FileSystem::Ext4, Loss::Whole, None).0.changes;
        let only = changes.iter().map(|change| change.id).filter(|id| [Some(7), Some(10)].contains(&id.operation));
        let expected = files(&[("db", &[&[3; 1024], &[1; 512]]), ("wal", &[&[4; 4000]]), ("new", &[&[6; 10]])]);
        assert_eq!(cut(FileSystem::Ext4, Loss::Whole, Some(only.collect())).1, expected);
    }
}
