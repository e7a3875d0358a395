//! What each file system leaves of the usual ways to write files.

use super::*;
use crate::disk::{
    FileSystem::{Ext4, Ordered, Posix},
    Loss,
};
use std::{collections::BTreeSet, time::Duration};

const TAG: &str = "user.tag";

/// Carries out steps on a disk that has the synced files `a` and `log`, each with the text `old`. Returns the text that a
/// power failure leaves at a path, followed by its attribute, or `-`.
fn left(file_system: FileSystem, loss: Loss, steps: &str, path: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let volume = Volume::create(folder.path().join("disk"), Metadata::new(libc::S_IFDIR, 0, 0), file_system).unwrap();
    let find = |path: &str| volume.paths().into_iter().find(|(_, it)| it == Path::new(path)).map(|(file, _)| file);
    for step in format!("make a, append a old, make log, append log old, sync, {steps}").split(", ") {
        let mut words = step.split(' ');
        let [verb, path, text] = [(); 3].map(|()| words.next().unwrap_or_default());
        let (directory, name) = path.split_once('/').unwrap_or(("", path));
        let (directory, name, file) = (find(directory).unwrap(), OsStr::new(name), find(path).unwrap_or_default());
        match verb {
            "make" | "mkdir" => {
                let mode = if verb == "make" { libc::S_IFREG } else { libc::S_IFDIR };
                volume.make(directory, name, Metadata::new(mode, 0, 0)).unwrap();
            }
            "append" => volume.write(file, volume.metadata(file).unwrap().length, text.as_bytes()).unwrap(),
            "overwrite" => volume.write(file, 0, text.as_bytes()).unwrap(),
            "grow" => volume.set_length(file, 5).unwrap(),
            "patch" => volume.write(file, 1 << 13, text.as_bytes()).unwrap(),
            "sync-patch" => {
                let mut sync = volume.begin_sync(file, true);
                sync.range = Some(1 << 13..1 << 14);
                volume.finish_sync(sync).unwrap();
            }
            "empty" => volume.set_length(file, 0).unwrap(),
            "punch" => volume.allocate(file, 1..2, libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE).unwrap(),
            "tag" => volume.set_attribute(file, OsStr::new(TAG), Some(text.as_bytes()), 0).unwrap(),
            "untag" => volume.set_attribute(file, OsStr::new(TAG), None, 0).unwrap(),
            "fail" => volume.faults.fail_power(loss, None),
            "close" => volume.close(file),
            "rename" => volume.rename((directory, name), (ROOT, OsStr::new(text))).unwrap(),
            "fsync" | "fdatasync" => volume.finish_sync(volume.begin_sync(file, verb == "fdatasync")).unwrap(),
            "wait" => volume.age(Instant::now() + Duration::from_secs(path.parse().unwrap())),
            "sync" => volume.sync_all(),
            _ => panic!("{step}"),
        }
    }
    let saved = volume.save().unwrap();
    volume.lose_power(loss).unwrap();
    let direct = volume.fingerprint().unwrap();
    volume.load(&saved, None).unwrap();
    volume.load(&saved, Some(loss)).unwrap();
    assert_eq!(volume.fingerprint().unwrap(), direct, "a saved disk loses the same");
    let Some(file) = find(path) else { return "-".to_owned() };
    let tag = volume.attribute(file, OsStr::new(TAG)).unwrap_or_default();
    String::from_utf8([volume.read(file, 0, usize::MAX).unwrap(), tag].concat()).unwrap()
}

#[test]
fn each_file_system_keeps_what_it_promises_and_no_more() {
    for (steps, path, expected) in [
        ("fsync b", "b", ["new", "-", "new"]),
        ("fsync b, fsync", "b", ["new", "new", "new"]),
        ("fsync b, rename b a", "a", ["old", "old", "old"]),
        ("fsync b, rename b a, fsync", "a", ["new", "new", "new"]),
        ("fsync b, rename b a, append log x, fdatasync log", "a", ["new", "old", "old"]),
        ("fsync b, rename b a, append a x, fdatasync a", "a", ["newx", "old", "old"]),
        ("fsync b, rename b a, overwrite log x, fdatasync log", "a", ["old", "old", "old"]),
        ("fsync b, rename b a, overwrite log x, fsync log", "a", ["new", "old", "old"]),
        ("rename b a, fsync", "a", ["new", "", ""]),
        ("rename b c, fsync", "c", ["", "", ""]),
        ("empty a, append a new, fsync b", "a", ["", "old", "old"]),
        ("empty a, append a new, close a, fsync b", "a", ["new", "old", "old"]),
        ("mkdir d, make d/c, fsync d/c, fsync d", "d/c", ["", "-", ""]),
        ("mkdir d, make d/c, append d/c x, fsync d/c, rename d/c a, fsync", "a", ["x", "x", "x"]),
        ("punch a", "a", ["old"; 3]),
        ("punch a, fdatasync a", "a", ["o\0d"; 3]),
        ("grow b, fsync", "b", ["\0\0\0\0\0", "", ""]),
        ("punch b, fsync", "b", [""; 3]),
        ("tag a 1", "a", ["old"; 3]),
        ("tag a 1, fdatasync a", "a", ["old"; 3]),
        ("tag a 1, fsync a, tag a 2, untag a", "a", ["old1"; 3]),
        ("tag a 1, sync, untag a, fsync a", "a", ["old"; 3]),
        ("tag a 1, fsync b", "a", ["old1", "old", "old"]),
        ("tag a 1, wait 6", "a", ["old1", "old", "old"]),
        ("wait 6", "b", ["", "-", "-"]),
        ("wait 41", "b", ["new", "-", "-"]),
    ] {
        let steps = format!("make b, append b new, {steps}");
        assert_eq!([Ext4, Posix, Ordered].map(|it| left(it, Loss::Whole, &steps, path)), expected, "{steps}");
    }
}

fn outcomes(file_system: FileSystem, steps: &str, paths: &[&str]) -> BTreeSet<String> {
    let outcome = |random| paths.iter().map(|path| left(file_system, Loss::Subset(random), steps, path)).collect();
    (0..60).map(outcome).collect()
}

#[test]
fn only_posix_stores_changes_out_of_order() {
    for (steps, paths, odd) in [
        ("make b, append b new, rename b a", &["a"][..], ""),
        ("rename a b, rename log c", &["b", "c"], "-old"),
        ("rename a b, append log x", &["b", "log"], "-oldx"),
    ] {
        assert_eq!([Ext4, Posix].map(|it| outcomes(it, steps, paths).contains(odd)), [false, true], "{steps}");
    }
}

#[test]
fn ext4_can_keep_an_overwrite_without_the_length_that_was_set_before_it() {
    let left = outcomes(Ext4, "grow a, overwrite a new", &["a"]);
    assert_eq!(Vec::from_iter(left), ["new", "new\0\0", "old", "old\0\0"]);
    let left = outcomes(Ext4, "empty a, append a new", &["a"]);
    assert_eq!(Vec::from_iter(left), ["", "\0\0\0", "new", "old"]);
    assert!(!outcomes(Ext4, "make b, empty a, append a new", &["a", "b"]).contains("new-"), "it has new blocks");
}

#[test]
fn the_end_of_a_process_in_a_power_failure_does_not_store_the_file_that_it_rewrites() {
    let steps = "empty a, fdatasync a, append a new, overwrite log x";
    let [open, closed] = [steps, &format!("{steps}, fail, close a")]
        .map(|steps| Vec::from_iter((0..20).map(|random| left(Ext4, Loss::Subset(random), steps, "a"))));
    assert_eq!(open, closed);
}

#[test]
fn the_sync_of_a_range_stores_no_other_bytes() {
    for file_system in [Ext4, Posix] {
        let steps = "patch a 1, sync, overwrite a new, patch a 2, sync-patch a";
        let ends = |steps: &str| left(file_system, Loss::Whole, steps, "a").replace('\0', "");
        assert_eq!(ends(steps), "old2");
        assert_eq!(ends(&format!("{steps}, patch a 3")), "old2");
        assert_eq!(ends(&format!("{steps}, patch a 3, sync-patch a, fdatasync a")), "new3");
        assert_eq!(ends("overwrite a new, patch a 1, sync-patch a"), "old1");
    }
}

#[test]
fn a_torn_append_keeps_its_first_blocks() {
    let steps = format!("append a {}", "x".repeat(9000));
    let texts = BTreeSet::from_iter((0..20).map(|random| left(Ext4, Loss::Torn(random), &steps, "a")));
    assert_eq!(Vec::from_iter(texts.iter().map(String::len)), [3, 4096, 8192, 9003]);
    assert!(!texts.iter().any(|text| text.contains('\0')));
}

#[test]
fn deleted_files_free_their_space_without_a_sync() {
    let folder = tempfile::tempdir().unwrap();
    let volume = Volume::create(folder.path().join("disk"), Metadata::new(libc::S_IFDIR, 0, 0), Posix).unwrap();
    let kept = [(); 4].map(|()| {
        let name = OsStr::new("large");
        let file = volume.make(ROOT, name, Metadata::new(libc::S_IFREG, 0, 0)).unwrap().number;
        volume.set_length(file, 100 << 20).unwrap();
        volume.forget(file, 1);
        volume.remove(ROOT, name).unwrap();
        fs::read_dir(&volume.backing.folder).unwrap().count()
    });
    assert_eq!(kept, [1, 2, 0, 1]);
}

#[test]
fn an_attribute_has_one_of_its_values_after_a_power_failure() {
    for file_system in [Ext4, Posix, Ordered] {
        let values = outcomes(file_system, "tag a 1, sync, tag a 2, tag a 3", &["a"]);
        assert_eq!(Vec::from_iter(values), ["old1", "old2", "old3"]);
    }
}
