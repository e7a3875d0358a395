//! Compares the model with the crash states of real ext4. `machine/ext4/README.md` describes the files.

use super::*;
use crate::disk::Loss;
use std::{
    collections::{BTreeSet, HashSet},
    env,
};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/ext4");
/// After the first number of power failures, the test goes on only while an expected state is missing.
const DRAWS: Range<u64> = 60..5000;

/// Lines of the form `PROGRAM during|after STATE`.
type States = BTreeSet<String>;

fn lines(path: impl AsRef<Path>) -> States {
    let text = fs::read_to_string(Path::new(FOLDER).join(path)).unwrap();
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned).collect()
}

fn find(volume: &Volume, path: &str) -> u64 {
    let names = path.split('/').filter(|name| *name != ".");
    names.fold(ROOT, |directory, name| volume.look_up(directory, name.as_ref()).unwrap().number)
}

fn perform<'a>(volume: &Volume, step: &'a str) -> Result<(), Errno> {
    let file = |path| find(volume, path);
    let name = |path: &'a str| {
        let (directory, name) = path.rsplit_once('/').unwrap_or((".", path));
        (file(directory), OsStr::new(name))
    };
    let number = |text: &str| text.parse::<u64>().unwrap();
    let range = |offset, count| number(offset)..number(offset) + number(count);
    let new = |kind| Metadata::new(kind, 0, 0);
    match Vec::from_iter(step.split(' '))[..] {
        ["create", path] => _ = volume.make(name(path).0, name(path).1, new(libc::S_IFREG))?,
        ["mkdir", path] => _ = volume.make(name(path).0, name(path).1, new(libc::S_IFDIR))?,
        ["symlink", to, path] => _ = volume.make_link(name(path).0, name(path).1, new(libc::S_IFLNK), to.as_ref())?,
        ["link", old, path] => _ = volume.link(file(old), name(path).0, name(path).1)?,
        ["remove", path] => volume.remove(name(path).0, name(path).1)?,
        ["rename", old, path] => volume.rename(name(old), name(path))?,
        ["close", path] => volume.close(file(path)),
        ["write" | "map", path, offset, count, letter] => {
            volume.write(file(path), number(offset), letter.repeat(number(count) as usize).as_bytes())?;
        }
        ["truncate", path, length] => volume.set_length(file(path), number(length))?,
        [verb @ ("allocate" | "punch" | "zero"), path, offset, count] => {
            let mode = match verb {
                "punch" => libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE,
                "zero" => libc::FALLOC_FL_ZERO_RANGE,
                _ => 0,
            };
            volume.allocate(file(path), range(offset, count), mode)?;
        }
        ["fsync", path] => volume.finish_sync(volume.begin_sync(file(path), false))?,
        ["fdatasync", path] => volume.finish_sync(volume.begin_sync(file(path), true))?,
        ["msync", path, offset, count] => {
            let mut sync = volume.begin_sync(file(path), true);
            sync.range = Some(range(offset, count));
            volume.finish_sync(sync)?;
        }
        _ => panic!("unknown step: {step}"),
    }
    Ok(())
}

fn letters(block: &[u8]) -> String {
    let all = [(0, '0'), (b'A', 'A'), (b'B', 'B'), (b'C', 'C')];
    all.into_iter().filter(|(byte, _)| block.contains(byte)).map(|(_, letter)| letter).collect()
}

fn describe(volume: &Volume, directory: u64, prefix: &str) -> Vec<String> {
    let mut words = Vec::new();
    for (name, file) in volume.list(directory) {
        let path = format!("{prefix}{}", name.display());
        match file.file_type() {
            libc::S_IFLNK => words.push(format!("{path}->{}", volume.target(file.number).unwrap().display())),
            libc::S_IFDIR => {
                words.push(format!("{path}/"));
                words.extend(describe(volume, file.number, &format!("{path}/")));
            }
            _ => {
                let bytes = volume.read(file.number, 0, usize::MAX).unwrap();
                let blocks = Vec::from_iter(bytes.chunks(4096).map(letters));
                words.push(format!("{path}:{}:{}", bytes.len(), blocks.join("|")));
            }
        }
    }
    words
}

/// Returns the states that power failures leave of a program.
fn model_states(program: &str, expected: &States) -> States {
    let (head, steps) = program.split_once(": ").unwrap();
    let (name, length) = head.split_once(' ').unwrap();
    let folder = tempfile::tempdir().unwrap();
    let root = Metadata::new(libc::S_IFDIR, 0, 0);
    let volume = Volume::create(folder.path().join("disk"), root, FileSystem::Ext4).unwrap();
    perform(&volume, "create f").unwrap();
    perform(&volume, &format!("write f 0 {length} A")).unwrap();
    volume.sync_all();
    let mut moments = Vec::new();
    for step in steps.split(", ") {
        perform(&volume, step).unwrap();
        moments.push(volume.copy().unwrap());
    }

    let draws_min = env::var("EXT4_DRAWS").map_or(DRAWS.start, |count| count.parse().unwrap());
    let mut missing = BTreeSet::from_iter(expected.iter().filter(|line| line.split(' ').next() == Some(name)));
    let mut plans = HashSet::new();
    let mut states = States::new();
    for draw in 0..DRAWS.end.max(draws_min) {
        if draw >= draws_min && missing.is_empty() {
            break;
        }
        let loss = match draw {
            0 => Loss::Whole,
            1..10 => Loss::Torn(draw),
            _ => Loss::Subset(draw),
        };
        for (moment, saved) in moments.iter().enumerate() {
            if !plans.insert((moment, saved.plan_loss(loss))) {
                continue;
            }
            volume.load(saved, Some(loss)).unwrap();
            let words = describe(&volume, ROOT, "");
            let state = if words.is_empty() { "-".to_owned() } else { words.join(" ") };
            let phase = if moment + 1 == moments.len() { "after" } else { "during" };
            let line = format!("{name} {phase} {state}");
            missing.remove(&line);
            missing.remove(&as_during(&line));
            states.insert(line);
        }
    }
    states
}

fn as_during(line: &str) -> String {
    line.replace(" after ", " during ")
}

/// Returns the states that the others lack. What a crash leaves after a program, it can also leave during the last step.
fn only_in(states: &States, others: &States) -> States {
    let during = States::from_iter(others.iter().map(|line| as_during(line)));
    let mut only = &(states - others) - &during;
    for line in only.clone().iter().filter(|line| line.contains(" after ")) {
        only.remove(&as_during(line));
    }
    only
}

#[test]
fn the_model_and_real_ext4_leave_the_same_states() {
    let recordings = fs::read_dir(Path::new(FOLDER).join("states")).unwrap();
    let recorded = States::from_iter(recordings.flat_map(|entry| lines(entry.unwrap().path())));
    let explained = lines("unrecorded.txt");
    let omitted = lines("omitted.txt");
    assert!(omitted.is_subset(&recorded), "an omitted state was never recorded");
    let expected = &only_in(&recorded, &omitted) | &explained;
    let model = States::from_iter(lines("programs.txt").iter().flat_map(|program| model_states(program, &expected)));

    let missing = only_in(&expected, &model);
    let unexplained = only_in(&model, &expected);
    let needless = &explained - &only_in(&explained, &recorded);
    assert!(
        missing.is_empty() && unexplained.is_empty() && needless.is_empty(),
        "the model never leaves {missing:#?}\nonly the model leaves {unexplained:#?}\nneed no reason: {needless:#?}"
    );
}
