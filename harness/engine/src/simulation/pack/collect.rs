//! Stores the files that a simulation has used. It runs after the simulation, in the mount namespace of that.

use super::{Entry, LIST, MANIFEST, Manifest, STORE, Special};
use crate::{
    launch,
    simulation::{OF_KERNEL, project},
    store::{RunDir, save_json},
    test::Test,
    world::sandbox::ROOTS,
};
use flate2::{Compression, write::GzEncoder};
use simulator::{PRIVATE_FOLDERS, UsedFiles, digest};
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
    fs::{self, File, Metadata},
    io::{self, Write},
    os::unix::fs::{FileTypeExt, MetadataExt},
    path::{Component, Path, PathBuf},
};

/// Linux follows at most so many symbolic links in one path.
const LINKS_MAX: usize = 40;

struct Collector<'a> {
    used: &'a UsedFiles,
    /// The devices of the folders in memory, whose files the simulation has made itself.
    private: BTreeSet<u64>,
    found: BTreeMap<PathBuf, Metadata>,
    /// The files that a program has tried to open.
    opened: BTreeSet<PathBuf>,
    /// The files that the kernel has opened for a program.
    interpreters: BTreeSet<PathBuf>,
}

/// Writes the manifest and the store into the folder of a run. `test` has the paths of the simulation.
pub(in crate::simulation) fn collect(used: &UsedFiles, test: &Test, run: &RunDir) -> io::Result<()> {
    let shown = &test.shown_paths();
    let private = PRIVATE_FOLDERS.iter().filter_map(|folder| Some(fs::metadata(folder).ok()?.dev())).collect();
    let mut collector =
        Collector { used, private, found: BTreeMap::new(), opened: BTreeSet::new(), interpreters: BTreeSet::new() };
    for (real, _) in shown {
        collector.add(Path::new("/"), real, false);
    }
    let roots = shown.iter().filter(|(_, seen)| seen == Path::new("/")).flat_map(|(folder, _)| folder.canonicalize());
    for root in roots.chain([PathBuf::from("/")]) {
        for (path, is_opened) in &used.paths {
            collector.add(&root, path, *is_opened);
        }
    }
    for (real, seen) in shown.iter().filter(|(_, seen)| seen != Path::new("/")) {
        for (path, is_opened) in &used.paths {
            if let Ok(rest) = path.strip_prefix(seen) {
                collector.add(Path::new("/"), &real.join(rest), *is_opened);
            }
        }
    }

    let store = run.path().join(STORE);
    fs::create_dir_all(&store)?;
    let mut entries = BTreeMap::new();
    // JSON has no place for a name that is not UTF-8. The replay differs without that file, and says so.
    for (path, status) in collector.found.iter().filter(|(path, _)| path.to_str().is_some()) {
        let entry = collector.entry(path, status, &store);
        entries.insert(path.clone(), entry.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?);
    }
    let mut paths = Vec::new();
    test.clone().change_paths(|path| {
        paths.push(path.to_owned());
        path.to_owned()
    });
    let manifest = Manifest { version: 1, entries, paths };
    fs::write(run.path().join(LIST), manifest.list())?;
    save_json(&run.path().join(MANIFEST), &manifest)
}

impl Collector<'_> {
    /// Adds all that a program with this root folder has passed on its way to a path.
    fn add(&mut self, root: &Path, path: &Path, is_opened: bool) {
        let mut passed = Vec::new();
        let end = resolve(root, path, &mut passed);
        let of_machine = passed.iter().rposition(|(path, status)| self.is_input(path, status));
        self.found.extend(passed.into_iter().take(of_machine.map_or(0, |last| last + 1)));
        // No way passes the root folder itself.
        let end = end.filter(|end| self.found.contains_key(end) || end == Path::new("/"));
        let Some((status, end)) = end.and_then(|end| Some((fs::symlink_metadata(&end).ok()?, end))) else { return };
        if status.is_dir() && is_opened && self.is_input(&end, &status) {
            let entries = fs::read_dir(&end).into_iter().flatten().flatten();
            let entries = entries.filter_map(|entry| Some((entry.path(), fs::symlink_metadata(entry.path()).ok()?)));
            self.found.extend(entries.filter(|(path, _)| !is_made_anew(path)));
        } else if status.is_file() && is_opened && self.opened.insert(end.clone()) {
            self.add_interpreter(root, &end);
        }
    }

    /// The folders above the project are in memory, too, but they have the entries of real ones.
    fn is_input(&self, path: &Path, status: &Metadata) -> bool {
        !self.private.contains(&status.dev()) || project::is_inside(path) && status.is_dir()
    }

    fn add_interpreter(&mut self, root: &Path, program: &Path) {
        let Some(interpreter) = launch::interpreter(program) else { return };
        let is_program = |file: &PathBuf| file.metadata().is_ok_and(|status| status.mode() & 0o111 != 0);
        if let Some(file) = resolve(root, &interpreter, &mut Vec::new()).filter(is_program) {
            let is_new = self.interpreters.insert(file.clone());
            self.add(root, &interpreter, false);
            if is_new {
                self.add_interpreter(root, &file);
            }
        }
    }

    fn entry(&self, path: &Path, status: &Metadata, store: &Path) -> io::Result<Entry> {
        let mode = status.mode() & 0o7777;
        if status.is_dir() {
            return Ok(Entry::Folder { mode });
        }
        if status.is_symlink() {
            return Ok(Entry::Link { target: fs::read_link(path)?.to_string_lossy().into_owned().into() });
        }
        let is_read = self.interpreters.contains(path) || self.opened.contains(path) && self.used.has_read(path);
        let content = (is_read && status.is_file()).then(|| store_content(path, store)).transpose()?;
        let modified_ns = (status.mtime().max(0) as u64).saturating_mul(1_000_000_000) + status.mtime_nsec() as u64;
        let kind = status.file_type();
        let special = kind.is_fifo().then_some(Special::Fifo).or(kind.is_socket().then_some(Special::Socket));
        Ok(Entry::File { mode, length: status.len(), modified_ns, content, special })
    }
}

/// Returns whether each simulation makes this path anew.
fn is_made_anew(path: &Path) -> bool {
    OF_KERNEL.iter().chain([&ROOTS]).any(|folder| path.starts_with(folder))
}

/// Follows a path as Linux does, and notes each entry on the way. Returns the path of the file, if it exists.
fn resolve(root: &Path, path: &Path, passed: &mut Vec<(PathBuf, Metadata)>) -> Option<PathBuf> {
    let names = |path: &Path| {
        let parts = path.components().filter(|part| matches!(part, Component::Normal(_) | Component::ParentDir));
        Vec::from_iter(parts.rev().map(|part| OsString::from(part.as_os_str())))
    };
    let mut rest = names(path);
    let mut here = root.to_owned();
    let mut links = 0;
    while let Some(name) = rest.pop() {
        if name == ".." {
            if here != root {
                here.pop();
            }
            continue;
        }
        let next = here.join(name);
        let status = fs::symlink_metadata(&next).ok().filter(|_| !is_made_anew(&next) && links < LINKS_MAX)?;
        let target = if status.is_symlink() { Some(fs::read_link(&next).ok()?) } else { None };
        passed.push((next.clone(), status));
        match target {
            Some(target) => {
                links += 1;
                rest.extend(names(&target));
                if target.is_absolute() {
                    here = root.to_owned();
                }
            }
            None => here = next,
        }
    }
    Some(here)
}

/// Returns the name of a file's content in the store.
fn store_content(path: &Path, store: &Path) -> io::Result<String> {
    let bytes = fs::read(path)?;
    let name = content_name(&bytes);
    if !store.join(&name).exists() {
        let mut encoder = GzEncoder::new(File::create(store.join(&name))?, Compression::fast());
        encoder.write_all(&bytes)?;
        encoder.finish()?;
    }
    Ok(name)
}

pub(super) fn content_name(bytes: &[u8]) -> String {
    format!("{:016x}{:08x}.gz", digest(bytes), crc32c::crc32c(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::symlink;

    #[test]
    fn links_are_followed_inside_of_their_root_folder() {
        let top = tempfile::tempdir().expect("a folder");
        let root = top.path();
        fs::create_dir_all(root.join("usr/lib")).expect("folders");
        fs::write(root.join("usr/lib/real"), "").expect("a file");
        for (target, link) in [("../../usr/lib", "lib"), ("/lib/real", "usr/lib/name"), ("loop", "loop")] {
            symlink(target, root.join(link)).expect("a link");
        }
        let mut passed = Vec::new();
        assert_eq!(resolve(root, Path::new("/lib/name"), &mut passed), Some(root.join("usr/lib/real")));
        let passed = BTreeSet::from_iter(passed.into_iter().map(|(path, _)| path));
        assert_eq!(passed, ["lib", "usr", "usr/lib", "usr/lib/name", "usr/lib/real"].map(|it| root.join(it)).into());
        assert_eq!(resolve(root, Path::new("/loop"), &mut Vec::new()), None);
    }
}
