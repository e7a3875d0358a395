//! Damage at rest: while a node is down, one bit in a file is flipped, a file is truncated, or all files are removed. A
//! node must not serve with such data, because it may have lost a vote or an entry that other nodes rely on. The
//! evidence is that the node terminates by itself. To undo the fault, the data is restored to its state at the time of
//! the kill, so the node returns like one that was down for a long time. A node that may have worked meanwhile keeps
//! what it has written.
//!
//! Within the contract (`contract.rs`), a node can detect the damage, and no more nodes are hit than the cluster can
//! lose. Beyond the contract, nothing is restored: a node that refuses to start stays down, and a node that starts
//! continues with the data that is left.

use super::{kill::bring_all_back, *};
use crate::{
    cluster::Cluster,
    disk::{NodeDisk, Wound, is_meant},
    seed,
    world::{OwnEnd, ProcessState},
};
use rand::{RngExt, seq::IndexedRandom};
use std::{
    fs, io,
    ops::Range,
    os::unix::process::ExitStatusExt,
    path::{Path, PathBuf},
    process::ExitStatus,
};

/// The value of the parameter `file` that selects damage which a node cannot always detect.
const UNNOTICED: &str = "records";
const FILE: Parameter = Parameter {
    name: "file",
    summary: "what is damaged: the newest snapshot, the file with the node's identity, the header of the newest log file, a record in the \
              middle of that file, or any of its records (a node cannot always notice this)",
    allowed: Domain::Words(&["snapshot", "identity", "header", "middle", UNNOTICED]),
    drawn: Domain::Words(&["snapshot", "identity", "header"]),
};
pub(super) const ANY_DAMAGE: Traits =
    Traits { words: Words::Damage("killed {nodes} and damaged the data"), ..Traits::NONE };

#[derive(Clone, Copy, PartialEq, Eq)]
enum Damage {
    Flip,
    Truncation,
    Loss,
}

pub(super) const BIT_FLIP: FaultKind = FaultKind {
    name: "bit-flip",
    summary: "nodes are killed, one bit in one of their files is flipped, and they are started with the damaged file",
    needs: Need::DataFiles,
    parameters: &[FILE],
    aims: Aims::Nodes(&[One, Minority]),
    processes: Processes::Restarted,
    purposes: &[(Any, 4.0), (Restart, 4.0)],
    traits: Traits {
        varies: Some((FILE.name, Variation::Word)),
        unnoticed: Some((FILE.name, &[UNNOTICED])),
        ..ANY_DAMAGE
    },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Damage::Flip)),
};

pub(super) const TRUNCATE: FaultKind = FaultKind {
    name: "truncate",
    summary: "nodes are killed, one of their files is cut short, and they are started with the damaged file",
    purposes: &[(Any, 1.0), (Restart, 1.0)],
    // A log that was cut short looks like one that never was longer.
    traits: Traits { unnoticed: Some((FILE.name, &[UNNOTICED, "middle"])), ..BIT_FLIP.traits },
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Damage::Truncation)),
    ..BIT_FLIP
};

pub(super) const WIPE: FaultKind = FaultKind {
    name: "wipe",
    summary: "nodes are killed, lose all of their files, and are started with an empty directory",
    parameters: &[],
    purposes: &[(Any, 1.0), (Restart, 2.0)],
    traits: ANY_DAMAGE,
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault, Damage::Loss)),
    ..BIT_FLIP
};

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault, damage: Damage) {
    // The members must not change while one of them has lost its data. The others forget a node when it is removed.
    // When it is added again, they could accept its empty directory as the right one, and then mistake the restored
    // copy for another node's.
    let are_changed = tokio::select! {
        // A short fault may be over before its task runs for the first time. It is injected all the same.
        biased;
        are_changed = context.operator.lock() => are_changed,
        _ = context.wait_until(planned.end_ns) => {
            fault.evidence.note = "members or data were being changed by another fault until the end".to_owned();
            return;
        }
    };
    if *are_changed {
        fault.evidence.note = "the members of the beginning could not be brought back".to_owned();
        return;
    }
    let Some(Choice { planned, nodes, mut notes }) = context.choose_listeners(planned, fault).await else { return };
    let cluster = context.cluster;
    fault.started = Some(context.now());
    nodes.iter().for_each(|node| context.reservations.take(node, Reservation::Killed));
    fault.nodes_down.clone_from(&nodes);
    let is_lasting = cluster.test().beyond_contract;
    // All nodes are down before the first one is started again, so that nodes that have lost their data cannot learn
    // their former identity from each other.
    let spoilt = join_all(nodes.iter().map(|node| spoil(cluster, node, &planned, damage))).await;
    let starts =
        join_all(nodes.iter().zip(spoilt).map(|(node, start)| go_on(context, node, &planned, damage, start))).await;
    let refused = starts.iter().filter(|start| start.is_refused()).count() as u64;
    notes.extend(nodes.iter().zip(&starts).map(|(node, start)| format!("{node}: {}", start.what)));
    let may_stay = is_lasting || is_unknown(&planned);
    let is_felt = refused > 0 || may_stay && starts.iter().any(|start| start.is_spoilt);
    fault.evidence.effect = if is_felt { Effect::Installed } else { Effect::Indeterminate };
    fault.evidence.numbers.insert("starts_refused".to_owned(), refused);
    fault.evidence.note = format!("{refused} of {} nodes ended by themselves with damaged data", nodes.len());
    context.keep_in_force(&planned, fault).await;

    if is_lasting {
        lose(context, &nodes, &starts, fault, &mut notes).await;
        notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
        return;
    }
    for (node, start) in nodes.iter().zip(&starts) {
        if let Some(repair) = start.repair(damage).filter(|_| context.mends(node)) {
            let _ = cluster.kill(node).await;
            if let Err(error) = undo(cluster, node, start, repair) {
                notes.push(format!("{node}: its data cannot be put back: {error}"));
            }
            store(cluster, node);
        }
    }
    bring_all_back(context, &nodes, fault, &mut notes).await;
    notes.iter().for_each(|note| fault.evidence.note += &format!("; {note}"));
}

fn undo(cluster: &Cluster, node: &str, start: &Start, repair: Repair) -> io::Result<()> {
    mount(cluster, node)?;
    match repair {
        Repair::Place => cluster.heal_wounds(node),
        Repair::AllFiles => {
            put_back(&cluster.spec(node).data)?;
            if start.is_spoilt {
                cluster.forget_damage(node);
            }
        }
    }
    Ok(())
}

/// Makes the files of a dead node visible. A power failure may have unmounted its disk.
fn mount(cluster: &Cluster, node: &str) -> io::Result<()> {
    cluster.disk(node).map_or(Ok(()), NodeDisk::start)
}

/// Keeps a power failure from taking what the harness has written.
fn store(cluster: &Cluster, node: &str) {
    cluster.disk(node).into_iter().for_each(NodeDisk::sync_all);
}

/// Ends a fault beyond the contract. Nodes that did not survive the start stay down for the rest of the run, even if
/// other faults restart nodes. The others continue.
async fn lose(
    context: &NemesisContext<'_>,
    nodes: &[String],
    starts: &[Start],
    fault: &mut Fault,
    notes: &mut Vec<String>,
) {
    let (mut survivors, mut lost) = (Vec::new(), Vec::new());
    for (node, start) in nodes.iter().zip(starts) {
        // The other nodes may have refused this one only now, after its start.
        let is_alive = start.is_accepted() && context.cluster.state(node) != ProcessState::Dead;
        if is_alive { &mut survivors } else { &mut lost }.push(node.clone());
    }
    bring_all_back(context, &survivors, fault, notes).await;
    fault.evidence.numbers.insert("nodes_lost".to_owned(), lost.len() as u64);
    if !lost.is_empty() {
        fault.healed = None;
        notes.push(format!("{} cannot come back: the data is not put back", lost.join(" ")));
        fault.nodes_down = lost;
    }
}

/// What goes back to its state before the damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Repair {
    /// The damaged bytes, unless the node has written over them.
    Place,
    AllFiles,
}

/// The outcome of a start with damaged data.
#[derive(Default)]
struct Start {
    /// Whether there is a copy of the undamaged data.
    has_copy: bool,
    /// Whether the data was damaged.
    is_spoilt: bool,
    /// Whether the node has answered with the damaged data.
    has_answered: bool,
    /// How the process ended, if it did.
    end: Option<ExitStatus>,
    what: String,
    wound: Option<Wound>,
}

impl Start {
    /// Returns whether the node itself refused to continue. SIGKILL does not count, because another fault may have
    /// killed the node before it read its data.
    fn is_refused(&self) -> bool {
        self.end.is_some_and(|end| end.signal() != Some(9))
    }

    fn is_accepted(&self) -> bool {
        self.has_answered && !self.is_refused()
    }

    /// A node that has not refused to start may have voted or acknowledged writes, so it must not go back to an older
    /// state. A node without any files was a different node.
    fn repair(&self, damage: Damage) -> Option<Repair> {
        if damage == Damage::Loss || !self.is_spoilt || self.is_refused() && !self.has_answered {
            self.has_copy.then_some(Repair::AllFiles)
        } else {
            (!self.is_accepted()).then_some(Repair::Place)
        }
    }
}

/// Kills a node and damages its data. An error is recorded in the result.
async fn spoil(cluster: &Cluster, node: &str, planned: &PlannedFault, damage: Damage) -> Start {
    let mut start = Start::default();
    match try_to_spoil(cluster, node, planned, damage, &mut start).await {
        Ok(what) => (start.is_spoilt, start.what) = (true, what),
        Err(error) => start.what = error,
    }
    start
}

/// Kills a node, copies its data, and damages the original. Returns a description of the damage.
async fn try_to_spoil(
    cluster: &Cluster,
    node: &str,
    planned: &PlannedFault,
    damage: Damage,
    start: &mut Start,
) -> Result<String, String> {
    let text = |error: io::Error| error.to_string();
    cluster.kill(node).await.map_err(|error| error.to_string())?;
    let data = cluster.spec(node).data.clone();
    mount(cluster, node).and_then(|()| copy(&data, &copy_of(&data))).map_err(text)?;
    start.has_copy = true;
    let random = seed::derive(planned.random, node);
    let what = match damage {
        Damage::Loss => wipe(&data),
        _ => locate(cluster, &data, planned, random).and_then(|(path, range)| {
            let (what, wound) = break_file(&path, range, damage, random)?;
            start.wound = Some(wound);
            Ok(what)
        }),
    };
    store(cluster, node);
    what.map_err(text)
}

/// Returns whether it is not known if a node can detect this damage.
fn is_unknown(planned: &PlannedFault) -> bool {
    planned.kind.needs == Need::UnknownFiles
}

/// Returns the file to damage, and the range of its bytes that matter.
fn locate(cluster: &Cluster, data: &Path, planned: &PlannedFault, random: u64) -> io::Result<(PathBuf, Range<u64>)> {
    match cluster.system().capabilities().data_files {
        Some(files) => files.locate(data, planned.parameters.word(FILE.name)),
        None => choose(data, planned.parameters.files(FILE.name), random),
    }
}

/// Chooses one of the files in a data directory that a pattern describes. Returns it with the range of its bytes up to the
/// last that is not zero, because many programs reserve space at the end of their files.
fn choose(data: &Path, pattern: &str, random: u64) -> io::Result<(PathBuf, Range<u64>)> {
    let mut found = Vec::new();
    for path in paths(data)? {
        if is_meant(pattern, path.strip_prefix(data).unwrap_or(&path)) {
            let used = fs::read(&path)?.iter().rposition(|byte| *byte != 0).map_or(0, |last| last as u64 + 1);
            found.extend((used > 0).then_some((path, 0..used)));
        }
    }
    let chosen = found.choose(&mut seed::rng(random, "file")).cloned();
    chosen.ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, format!("there is no file {pattern} with content")))
}

/// Starts a node with its damaged data, and waits to see whether it refuses the data.
async fn go_on(
    context: &NemesisContext<'_>,
    node: &str,
    planned: &PlannedFault,
    damage: Damage,
    mut start: Start,
) -> Start {
    if !start.is_spoilt {
        return start;
    }
    let cluster = context.cluster;
    let is_lasting = cluster.test().beyond_contract;
    let pid = match cluster.restart_wounded(node, damage != Damage::Loss || is_lasting, start.wound.take()) {
        Ok(pid) => pid,
        Err(error) => {
            start.what += &format!("; {error}");
            return start;
        }
    };
    // Wait for an answer however short the fault is. A process that still exists may not have read its data yet, but a
    // node that answers has.
    start.has_answered = cluster.wait_answering(node, cluster.restart_limit()).await.is_ok();
    // A node learns that it has lost all its data only from the others, after its start.
    let must_end = damage == Damage::Loss && !is_lasting && !is_unknown(planned);
    let has_time = || if must_end { context.may_wait(planned) } else { context.now() < planned.end_ns };
    let end_within = async |time| cluster.await_own_end(node, pid, time).await.map(|end| end.status);
    start.end = end_within(Duration::ZERO).await;
    while start.has_answered && start.end.is_none() && has_time() {
        start.end = end_within(Duration::from_nanos(POLL_NS)).await;
    }
    // If the damage remains, the node may still detect it later.
    if start.is_accepted() && damage != Damage::Loss && !is_lasting && !is_unknown(planned) {
        cluster.no_longer_expect(node, OwnEnd::Failed);
        cluster.forget_damage(node);
    }
    if !start.is_refused() {
        let end = start.end.map_or("it lives all the same".to_owned(), |end| format!("it ended otherwise ({end})"));
        start.what += &format!("; {end}");
    }
    start
}

/// Removes all files, and leaves the folders.
fn wipe(data: &Path) -> io::Result<String> {
    let files = paths(data)?;
    files.iter().try_for_each(fs::remove_file)?;
    Ok(format!("{} files removed", files.len()))
}

/// Damages a random place in this range of a file, and returns a description.
fn break_file(path: &Path, range: Range<u64>, damage: Damage, random: u64) -> io::Result<(String, Wound)> {
    let at = seed::rng(random, "place").random_range(range) as usize;
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let bit = (damage == Damage::Flip).then_some(random % 8);
    let what = match bit {
        Some(bit) => format!("bit {bit} of byte {at} of {name} flipped"),
        None => format!("{name} cut off at byte {at}"),
    };
    Ok((what, Wound::inflict(path, at, bit)?))
}

fn copy_of(data: &Path) -> PathBuf {
    data.with_extension("good")
}

/// Returns the paths of all regular files in a folder and in the folders in it.
fn paths(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let (mut files, mut folders) = (Vec::new(), vec![folder.to_owned()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            match entry.file_type()? {
                kind if kind.is_dir() => folders.push(entry.path()),
                kind if kind.is_file() => files.push(entry.path()),
                _ => {}
            }
        }
    }
    files.sort();
    Ok(files)
}

/// Replaces the files in `to` with copies of those in `from`. Creates `to` if it does not exist.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    // The other files are overwritten, so that they keep their links and their extended attributes.
    let is_new = |file: &&PathBuf| !from.join(file.strip_prefix(to).unwrap_or(file)).exists();
    paths(to)?.iter().filter(is_new).try_for_each(fs::remove_file)?;
    for file in paths(from)? {
        let copy = to.join(file.strip_prefix(from).unwrap_or(&file));
        copy.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::copy(&file, &copy)?;
        crate::copy::copy_attributes(&file, &copy);
    }
    Ok(())
}

/// Replaces the data with the copy, and removes the copy.
fn put_back(data: &Path) -> io::Result<()> {
    copy(&copy_of(data), data)?;
    fs::remove_dir_all(copy_of(data))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_damaged_where_it_matters_and_put_back() {
        let folder = tempfile::tempdir().expect("a folder");
        let data = folder.path().join("data");
        let log = data.join("wal/log");
        fs::create_dir_all(data.join("wal")).expect("a folder");
        let before = [7; 300];
        fs::write(&log, before).expect("a file");
        let now = || fs::read(&log).expect("a file");
        for random in 0..50 {
            copy(&data, &copy_of(&data)).expect("a copy");
            break_file(&log, 80..200, Damage::Flip, random).expect("damage");
            let changed: Vec<usize> = (0..before.len()).filter(|at| now()[*at] != before[*at]).collect();
            assert!(changed.len() == 1 && (80..200).contains(&changed[0]), "{changed:?}");
            break_file(&log, 80..200, Damage::Truncation, random).expect("damage");
            assert!((80..200).contains(&now().len()));
            put_back(&data).expect("put back");
            assert_eq!(now(), before);
        }
        assert_eq!(wipe(&data).expect("gone"), "1 files removed");
    }

    #[test]
    fn each_file_that_is_meant_and_has_content_can_be_chosen() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::create_dir(folder.path().join("wal")).expect("a folder");
        for (name, bytes) in
            [("db", &[1, 2, 0, 0][..]), ("wal/0.wal", &[7]), ("wal/1.wal", &[0, 9]), ("wal/2.wal", &[0])]
        {
            fs::write(folder.path().join(name), bytes).expect("a file");
        }
        let chosen = |pattern: &str| {
            let found = (0..50).map(|random| choose(folder.path(), pattern, random).expect("a file"));
            let mut found: Vec<_> =
                found.map(|(path, range)| (path.file_name().expect("a name").to_owned(), range.end)).collect();
            found.sort();
            found.dedup();
            found
        };
        assert_eq!(chosen("*.wal"), [("0.wal".into(), 1), ("1.wal".into(), 2)]);
        assert_eq!(chosen("*").len(), 3);
        assert!(choose(folder.path(), "2.wal", 1).is_err(), "it has only zeros");
    }

    #[test]
    fn a_node_that_may_have_worked_keeps_what_it_has_written() {
        let (refused, killed) = (Some(1 << 8), Some(9));
        for (has_answered, end, repair) in [
            (false, refused, Some(Repair::AllFiles)),
            (false, killed, Some(Repair::Place)),
            (false, None, Some(Repair::Place)),
            (true, refused, Some(Repair::Place)),
            (true, killed, None),
            (true, None, None),
        ] {
            let end = end.map(ExitStatus::from_raw);
            let start = Start { is_spoilt: true, has_copy: true, has_answered, end, ..Start::default() };
            assert_eq!(start.repair(Damage::Flip), repair, "{has_answered} {end:?}");
            assert_eq!(start.repair(Damage::Loss), Some(Repair::AllFiles));
        }
        assert_eq!(Start::default().repair(Damage::Loss), None, "there may be no copy, or one from before");
    }
}
