//! Mixes writes, truncations, holes, commits and syncs of one file, in longer sequences than the recorded programs have.

use super::*;
use crate::{
    disk::{Loss, keeping::LossMoment},
    seed,
};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use std::collections::BTreeSet;

/// Offsets are multiples of this, so one byte shows as much as all of them. It fits neither sectors nor blocks.
const UNIT: u64 = 400;

/// Returns each content that the file has had since its last complete sync began.
fn change_at_random(volume: &Volume, file: u64, rng: &mut Xoshiro256PlusPlus) -> Vec<Vec<u8>> {
    let mut versions = vec![volume.read(file, 0, usize::MAX).unwrap()];
    let mut begun = None;
    for step in 1..[4, 12, 80][rng.random_range(0..3)] {
        let start = UNIT * rng.random_range(0..30);
        let count = UNIT * rng.random_range(1..16);
        match rng.random_range(0..40) {
            0..6 => volume.set_length(file, start).unwrap(),
            6..9 => {
                let mode = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
                volume.allocate(file, start..start + count, mode).unwrap();
            }
            9..11 => volume.allocate(file, start..start + count, 0).unwrap(),
            11..15 => volume.finish_sync(volume.begin_sync(ROOT, false)).unwrap(),
            15..17 => match begun.take() {
                None => begun = Some((volume.begin_sync(file, true), versions.len() - 1)),
                Some((sync, version)) => {
                    volume.finish_sync(sync).unwrap();
                    versions.drain(..version);
                }
            },
            _ => volume.write(file, start, &vec![step; count as usize]).unwrap(),
        }
        versions.push(volume.read(file, 0, usize::MAX).unwrap());
    }
    versions
}

/// Passes the versions of a file, and what a power failure leaves of it, to a check.
fn cut_power_repeatedly(moment: &LossMoment, is_right: impl Fn(&[Vec<u8>], &[u8]) -> bool) {
    let rounds = std::env::var("DISK_OPERATIONS").map_or(60, |count| count.parse::<u64>().unwrap() / 100);
    for file_system in [FileSystem::Ext4, FileSystem::Posix] {
        let folder = tempfile::tempdir().unwrap();
        let root = Metadata::new(libc::S_IFDIR, 0, 0);
        let volume = Volume::create(folder.path().join("disk"), root, file_system).unwrap();
        let file = volume.make(ROOT, "file".as_ref(), Metadata::new(libc::S_IFREG, 0, 0)).unwrap().number;
        volume.sync_all();
        for round in 0..rounds {
            let versions = change_at_random(&volume, file, &mut seed::rng(round, "changes"));
            let loss = [Loss::Whole, Loss::Torn(round), Loss::Subset(round)][round as usize % 3];
            volume.lose_power_at(loss, moment).unwrap();
            assert!(is_right(&versions, &volume.read(file, 0, usize::MAX).unwrap()), "{file_system:?}, round {round}");
        }
    }
}

#[test]
fn each_byte_has_a_value_that_it_has_had_since_the_last_sync() {
    cut_power_repeatedly(&LossMoment { time: 0, only: None }, |versions, left| {
        let is_known = |at: usize| versions.iter().any(|version| version.get(at).unwrap_or(&0) == &left[at]);
        versions.iter().any(|version| version.len() <= left.len())
            && versions.iter().any(|version| version.len() >= left.len())
            && (0..left.len()).step_by(UNIT as usize).all(is_known)
    });
}

#[test]
fn a_replay_that_keeps_all_changes_leaves_the_newest_bytes() {
    cut_power_repeatedly(&LossMoment { time: 0, only: Some(BTreeSet::new()) }, |versions, left| {
        versions.last().unwrap() == left
    });
}
