//! Turns the record of a run into the inputs of the simulator.

use super::{
    COMMAND, FOLDER, JOB, PROGRAM, Record, SETUPS, host,
    job::Job,
    project::{self, Project},
    record::PackStep,
};
use crate::{
    disk::Keeping,
    nemesis::Cue,
    program, seed,
    test::{StartTime, Test},
};
use simulator::{PRIVATE_FOLDERS, Simulation};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
};

pub(super) fn simulation_of(record: &Record) -> io::Result<Simulation> {
    let (mut test, faults) = record.job.open().map_err(io::Error::other)?;
    let mut environment = record.environment.variables(record.user());
    if !may_have_own_zone(&test) {
        // Without this variable, glibc examines the file of the zone for each conversion of a time.
        environment.entry("TZ".into()).or_insert("UTC".into());
    }
    let system = test.project().map(Path::to_owned);
    let paths = test.binaries.values().chain(test.upgrade_to.values()).chain(&system);
    let values =
        paths.filter_map(|path| Some(path.canonicalize().ok()?.into_os_string())).chain(environment.values().cloned());
    let texts =
        values.fold(serde_json::to_string(&record.job)?, |texts, value| format!("{texts} {} ", value.display()));
    let is_unpacked = record.pack_step == Some(PackStep::Unpacked);
    let is_named = |entry: &Path| is_unpacked || names(&texts, system.as_deref(), entry);

    let entries = PRIVATE_FOLDERS.into_iter().filter_map(|folder| fs::read_dir(folder).ok()).flatten().flatten();
    let named = entries.map(|entry| entry.path()).filter(|entry| is_named(entry) && !is_own(entry));
    let mut mounts = Vec::from_iter(BTreeSet::from_iter(named).into_iter().map(|path| (path.clone(), path)));
    mounts.push((program::path()?, PROGRAM.into()));
    mounts.extend(record.kept_setups.clone().map(|folder| (folder, SETUPS.into())));
    mounts.extend(host::real_home().map(|home| (home, host::HOME.into())));
    let containers = test.conventions().layouts.containers;
    mounts.extend(BTreeSet::from_iter(containers.values().map(|it| (it.root(), it.root_in_simulation()))));
    let project = record.project();
    test.second_mounts = second_mounts(&test, record, project.as_ref());
    if let Some(project) = project {
        mounts.extend(project.mounts(is_named));
        test.change_paths(|path| project.inside(path));
    }

    let mut job = if test.is_cued() { Job::before_cues(&test, &faults) } else { Job::new(&test, &faults) };
    job.marks = record.timeline.clone().unwrap_or_default().marks;
    let all_cues = if test.is_cued() { Cue::all(&test, &faults)? } else { Vec::new() };
    let (cues, cue_bytes): (Vec<_>, Vec<_>) = all_cues.into_iter().unzip();
    let files = vec![
        (JOB.into(), serde_json::to_vec(&job)?),
        (Cue::FILE.into(), cue_bytes.concat()),
        (Keeping::FILE.into(), Keeping::encode(record.keeping.as_ref())?),
    ];
    Ok(Simulation {
        seed: seed::derive(test.seed, "simulation"),
        start_s: test.start_time.map(StartTime::seconds),
        command: vec![PROGRAM.into(), COMMAND.into()],
        environment,
        folder: FOLDER.into(),
        folders: vec![host::HOME.into()],
        mounts,
        files,
        is_hidden: Some(project::is_cache),
        cues,
        first_never_spins: true,
        appended: Some(crate::assertions::SUFFIX),
        ..Simulation::default()
    })
}

pub(super) fn may_preempt(record: &Record) -> io::Result<bool> {
    let (_, faults) = record.job.open().map_err(io::Error::other)?;
    Ok(faults.iter().any(|fault| fault.kind.traits.is_inside_code))
}

fn may_have_own_zone(test: &Test) -> bool {
    let covers_zone = |target: &PathBuf| Path::new(host::ZONE).starts_with(target);
    test.conventions().layouts.all().any(|layout| layout.root.is_some() || layout.mounts.keys().any(covers_zone))
}

/// Returns the mount points of the system file that lie in the project or in the home folder, each with its other path.
fn second_mounts(test: &Test, record: &Record, project: Option<&Project>) -> BTreeMap<PathBuf, PathBuf> {
    let home = record.environment.first_home().filter(|home| home.parent().is_some());
    let other_path = |target: &PathBuf| {
        let in_project = project.map(|project| project.inside(target)).filter(|inside| inside != target);
        let in_home = || Some(Path::new(host::HOME).join(target.strip_prefix(home.as_ref()?).ok()?));
        Some((target.clone(), in_project.or_else(in_home)?))
    };
    test.conventions().layouts.all().flat_map(|layout| layout.mounts.keys()).filter_map(other_path).collect()
}

/// Returns whether a simulation needs this entry of a temporary folder for itself.
fn is_own(entry: &Path) -> bool {
    [FOLDER, host::HOME, project::PROJECT].iter().any(|own| Path::new(own).starts_with(entry))
}

/// Returns whether a text names the entry of a folder, by its path or from the system's folder.
fn names(text: &str, system: Option<&Path>, entry: &Path) -> bool {
    let has = |name: &str| {
        let goes_on = |c: char| c.is_alphanumeric() || "._-".contains(c);
        text.match_indices(name)
            .any(|(at, _)| !text[at + name.len()..].starts_with(goes_on) && !text[..at].ends_with(goes_on))
    };
    let (Some(folder), Some(name)) = (entry.parent(), entry.file_name()) else { return false };
    let is_relative = match system {
        Some(system) if system == folder => has(&name.to_string_lossy()),
        Some(system) => system.starts_with(folder) && has(&format!("../{}", name.display())),
        None => false,
    };
    is_relative || has(&entry.to_string_lossy())
}
