//! Builds a root folder for each program with a [layout](Layout), and moves views into it.
//!
//! The work to [build] a root folder depends on the entries of the machine's folders, so that of a simulation is built
//! before its start. To [enter] it takes the same calls on each machine.

use super::{
    COMMANDS, Layout, Roots, Source,
    container::{self, Containers},
    image::{self, TEMPORARY_FOLDERS},
};
use crate::{
    launch::{CannotStart, words_before_script},
    mounts::{self, bind, mount_memory, mount_point, on_thread, path_of, show},
};
use nix::{
    mount::{MsFlags, mount},
    sched::{CloneFlags, unshare},
    unistd::chroot,
};
use simulator::{FILE_BYTES_MAX, Simulation};
use std::{
    collections::BTreeMap,
    env,
    fs::{self, File, Permissions},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    sync::LazyLock,
    time::SystemTime,
};

/// The folder in memory that has a folder for each owner of a root folder: a node, or the commands.
pub const ROOTS: &str = "/run/whitewater-roots";

/// The folders and files that each root folder takes from the view that enters it.
const FOLDERS_OF_VIEW: [&str; 5] = ["/dev", "/run", "/sys", "/tmp", "/var/tmp"];
const FILES_OF_VIEW: [&str; 3] = ["/etc/hostname", "/etc/hosts", "/etc/nsswitch.conf"];
/// These are usually links into `/run`.
const LINKS_INTO_VIEW: [&str; 2] = ["/var/lock", "/var/run"];

/// The options of a tmpfs that takes the changes of programs.
pub(super) static MEMORY_OPTIONS: LazyLock<String> =
    LazyLock::new(|| format!("size={FILE_BYTES_MAX},nr_inodes=1m,mode=755"));

/// Returns the path that a file has while the root folders are built.
pub(in crate::world) type Locate<'a> = &'a (dyn Fn(&Path) -> PathBuf + Sync);

/// Returns whether a path can be mounted on only after the root folder was entered.
fn is_in_view(path: &Path) -> bool {
    FOLDERS_OF_VIEW.iter().chain(&FILES_OF_VIEW).chain(&LINKS_INTO_VIEW).any(|own| path.starts_with(own))
}

/// Builds all root folders in [`ROOTS`]. `/run` must be covered. `run` is the folder of the run.
pub(in crate::world) fn build(roots: &Roots, containers: &Containers, run: &Path, locate: Locate) -> io::Result<()> {
    fs::create_dir(ROOTS)?;
    mount_memory(Path::new(ROOTS), "mode=755")?;
    // Otherwise each copy of the machine's root folder would contain all earlier ones.
    set_kind_of_roots(MsFlags::MS_UNBINDABLE)?;
    for (owner, layout) in &roots.layouts {
        Builder { roots, owner, layout, locate }.build(run)?;
    }
    container::root::build_all(containers, &roots.base, locate)?;
    set_kind_of_roots(MsFlags::MS_PRIVATE)
}

/// Builds the root folders of a simulation that has not started, and adds them to its mounts. `roots` has the paths that the
/// simulation shows. This process must have private mounts, and all other changes to them must be complete.
pub fn build_for_simulation(roots: &Roots, containers: &Containers, simulation: &mut Simulation) -> io::Result<()> {
    if roots.layouts.is_empty() && containers.nodes.is_empty() {
        return Ok(());
    }
    mounts::cover("/run", "mode=755", |entry| entry != Path::new(ROOTS))?;
    let locate = |path: &Path| {
        let above = simulation.mounts.iter().filter_map(|(real, shown)| Some((real, path.strip_prefix(shown).ok()?)));
        let nearest = above.min_by_key(|(_, rest)| rest.components().count());
        nearest.map_or_else(|| path.to_owned(), |(real, rest)| real.iter().chain(rest).collect())
    };
    build(roots, containers, &simulation.folder, &locate)?;
    simulation.mounts.push((ROOTS.into(), ROOTS.into()));
    Ok(())
}

fn set_kind_of_roots(kind: MsFlags) -> io::Result<()> {
    Ok(mount(None::<&str>, ROOTS, None::<&str>, kind, None::<&str>)?)
}

pub(super) fn root_of(owner: &str) -> PathBuf {
    Path::new(ROOTS).join(owner).join("root")
}

/// Creates the empty root folder of an owner.
pub(super) fn create(owner: &str) -> io::Result<PathBuf> {
    let folder = Path::new(ROOTS).join(owner);
    fs::create_dir(&folder)?;
    mount_memory(&folder, &MEMORY_OPTIONS)?;
    fs::create_dir(root_of(owner))?;
    Ok(root_of(owner))
}

/// Shows an image as the root folder of an owner, below a layer in memory that begins with these folders and empty files.
pub(super) fn mount_image(owner: &str, image: &File, name: &str, folders: &[&str], files: &[&str]) -> io::Result<()> {
    let layer = Path::new(ROOTS).join(owner);
    let changes = layer.join(mounts::CHANGES);
    for folder in folders {
        fs::create_dir_all(changes.join(folder))?;
    }
    for file in files {
        fs::write(changes.join(file.trim_start_matches('/')), "")?;
    }
    mounts::mount_overlay(image, &layer, &root_of(owner)).map_err(|error| {
        let advice = "that needs Linux 5.11 with the module `overlay`, and a folder without mounts in it";
        mistake(owner, format!("no overlay can be mounted on {name}: {error}; {advice}"))
    })
}

/// Makes the root folder of an owner that of this thread's mount namespace.
pub(super) fn change_root(owner: &str) -> io::Result<()> {
    // The root folders of the others do not come along with `/run`.
    set_kind_of_roots(MsFlags::MS_UNBINDABLE)?;
    mounts::enter_root(&root_of(owner))
}

struct Builder<'a> {
    roots: &'a Roots,
    owner: &'a str,
    layout: &'a Layout,
    locate: Locate<'a>,
}

impl Builder<'_> {
    fn build(&self, run: &Path) -> io::Result<()> {
        let root = create(self.owner)?;
        match &self.layout.root {
            Some(image) => {
                // With these mount points, a small image needs no cover over `/` and `/etc`.
                let folders = ["dev", "etc", "proc", "run", "sys", "tmp"];
                mount_image(self.owner, &self.open(image)?, &image.display().to_string(), &folders, &FILES_OF_VIEW)?;
            }
            None => bind(Path::new("/"), &root)?,
        }
        bind(Path::new("/proc"), &root.join("proc"))?;
        let sources = self.sources(run)?;
        on_thread(|| {
            // Symbolic links have to lead to the files of the new root folder.
            unshare(CloneFlags::CLONE_FS)?;
            chroot(&root)?;
            env::set_current_dir("/")?;
            for (target, source) in &sources {
                let shown = source.as_ref().map_or_else(|| mount_point(target, true), |source| show(source, target));
                shown.map_err(|error| unmounted(self.owner, target, &error))?;
            }
            FOLDERS_OF_VIEW.iter().try_for_each(|folder| mount_point(Path::new(folder), true))?;
            FILES_OF_VIEW.iter().try_for_each(|file| mount_point(Path::new(file), false))
        })
    }

    fn open(&self, path: &Path) -> io::Result<File> {
        let path = (self.locate)(&self.roots.base.join(path));
        mounts::open(&path).map_err(|error| mistake(self.owner, format!("{}: {error}", path.display())))
    }

    /// Returns the source for each path, or `None` for the data of a node. A folder comes before the paths in it.
    fn sources(&self, run: &Path) -> io::Result<BTreeMap<PathBuf, Option<File>>> {
        let mut sources = BTreeMap::new();
        for path in own_paths(self.roots, run).into_iter().filter(|path| !is_in_view(path)) {
            // A missing program is reported when it has to start.
            if let Ok(source) = self.open(&path) {
                sources.insert(path, Some(source));
            }
        }
        let mounts = self.layout.mounts.iter().filter(|(target, _)| !is_in_view(target));
        for (position, (target, source)) in mounts.enumerate() {
            let source = match source {
                Source::Path(path) => {
                    let copy = root_of(self.owner).with_file_name(format!("script-{position}"));
                    Some(as_executable(self.open(path)?, &copy)?)
                }
                Source::Data(_) => None,
            };
            sources.insert(target.clone(), source);
        }
        Ok(sources)
    }
}

/// Returns the files and folders that keep their paths in each root folder.
fn own_paths(roots: &Roots, run: &Path) -> Vec<PathBuf> {
    let mut paths = vec![run.to_owned()];
    paths.extend(roots.kept.iter().cloned());
    // A link in `/tmp` may lead to any other folder.
    let linked = Vec::from_iter(paths.iter().filter(|path| is_in_view(path)).flat_map(|path| path.canonicalize()));
    paths.extend(linked);
    paths.retain(|path| path.is_absolute() && path.parent().is_some());
    paths
}

/// Returns an executable copy of a script that is not executable, and any other source as it is.
fn as_executable(source: File, copy: &Path) -> io::Result<File> {
    if words_before_script(&path_of(&source)).is_none() {
        return Ok(source);
    }
    fs::copy(path_of(&source), copy)?;
    fs::set_permissions(copy, Permissions::from_mode(0o755))?;
    // A simulation shows the real time of a file that is older than its start.
    File::open(copy)?.set_modified(SystemTime::UNIX_EPOCH)?;
    mounts::open(copy)
}

/// Makes the mount points of a layout in the temporary folders. If each view made its own, the commands for different
/// nodes would not share the new files there.
pub(super) fn make_temporary_mount_points(roots: &Roots, layout: &Layout) -> io::Result<()> {
    for (target, source) in &layout.mounts {
        if TEMPORARY_FOLDERS.iter().any(|folder| target.starts_with(folder)) {
            mount_point(target, !matches!(source, Source::Path(path) if !roots.base.join(path).is_dir()))?;
        }
    }
    Ok(())
}

/// Moves this thread's mount namespace into the root folder of an owner. `data` returns the data folder of the named node,
/// or of the view's own one. If `has_disks`, the harness mounts a disk on each such folder while its node has power.
pub(super) fn enter(
    roots: &Roots,
    owner: &str,
    layout: &Layout,
    has_disks: bool,
    data: impl Fn(Option<&str>) -> Option<PathBuf>,
) -> io::Result<()> {
    let mut sources = Vec::new();
    for path in FOLDERS_OF_VIEW.iter().chain(&FILES_OF_VIEW).map(Path::new) {
        sources.extend(mounts::open(path).map(|source| (source, path)));
    }
    let mut of_image = Vec::new();
    for folder in TEMPORARY_FOLDERS {
        of_image.extend(image::entries(roots, owner, folder)?);
    }
    for entry in of_image.iter().filter(|entry| !entry.source.is_symlink()) {
        sources.push((mounts::open(&entry.source)?, &entry.target));
    }
    let mut of_other_nodes = Vec::new();
    let second = layout.mounts.iter().filter_map(|(target, source)| Some((roots.second_mounts.get(target)?, source)));
    for (target, source) in layout.mounts.iter().chain(second) {
        if has_disks && matches!(source, Source::Data(Some(_))) {
            of_other_nodes.push(target);
        }
        let path = match source {
            Source::Path(_) if !is_in_view(target) => continue,
            Source::Path(path) => roots.base.join(path),
            Source::Data(node) => {
                let unknown = || mistake(owner, format!("`{}` names no node", String::from(source.clone())));
                let folder = data(node.as_deref()).ok_or_else(unknown)?;
                // A disk that the harness mounts on this folder later appears at the target, too.
                fs::create_dir_all(&folder)?;
                folder
            }
        };
        let source = mounts::open(&path).map_err(|error| mistake(owner, format!("{}: {error}", path.display())))?;
        sources.push((source, target));
    }
    change_root(owner)?;
    for (source, target) in &sources {
        show(source, target).map_err(|error| unmounted(owner, target, &error))?;
    }
    // A write to the folder below a disk would seem to succeed, and be gone when the disk is back.
    of_other_nodes.into_iter().try_for_each(|target| mounts::forbid_writes(target))
}

fn unmounted(owner: &str, target: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{} for {owner}: {error}", target.display()))
}

/// Returns an error that is the user's mistake.
pub(super) fn mistake(owner: &str, cause: String) -> io::Error {
    let name = if owner == COMMANDS { "the commands".to_owned() } else { format!("node {owner}") };
    io::Error::other(CannotStart::new(name, cause))
}
