//! Builds the root folder of each container: the image below a layer in memory, the devices, and the mounts.

use super::{
    Container, Containers, Mount,
    sources::{Sources, copy_tree},
};
use crate::{
    mounts::{self, bind, mount_memory, on_thread, path_of, sorted_names},
    world::sandbox::roots::{self, Locate, ROOTS, mistake},
};
use nix::{
    mount::{MsFlags, mount},
    sched::{CloneFlags, unshare},
    sys::stat::{Mode, umask},
    unistd::chroot,
};
use std::{
    collections::BTreeMap,
    env,
    fs::{self, File},
    io,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

/// The devices and the links that the runtime specification of OCI demands.
const DEVICES: [&str; 6] = ["full", "null", "random", "tty", "urandom", "zero"];
const DEVICE_LINKS: [(&str, &str); 5] = [
    ("fd", "/proc/self/fd"),
    ("ptmx", "pts/ptmx"),
    ("stdin", "/proc/self/fd/0"),
    ("stdout", "/proc/self/fd/1"),
    ("stderr", "/proc/self/fd/2"),
];
/// Linux follows at most so many symbolic links in one path.
const LINKS_MAX: usize = 40;

/// `base` is the folder at which relative paths begin.
pub(in crate::world) fn build_all(containers: &Containers, base: &Path, locate: Locate) -> io::Result<()> {
    let Some(first) = containers.nodes.keys().next() else { return Ok(()) };
    let mut paths = BTreeMap::new();
    for (node, container) in &containers.nodes {
        for (written, _) in container.bind_mounts() {
            let path = locate(&base.join(written));
            let real = real_path(&path).map_err(|error| mistake(node, format!("{}: {error}", path.display())))?;
            paths.insert(written.to_owned(), real);
        }
    }
    on_thread(|| {
        unshare(CloneFlags::CLONE_FS)?;
        umask(Mode::from_bits_truncate(0o022));
        let sources = Sources::create(Path::new(ROOTS).join("sources"), &paths);
        let mut sources = sources.map_err(|error| mistake(first, format!("a bind mount has failed: {error}")))?;
        containers.nodes.iter().try_for_each(|(node, container)| build(node, container, &mut sources, locate))
    })
}

/// Resolves the symbolic links of a path whose last folders may not exist.
fn real_path(path: &Path) -> io::Result<PathBuf> {
    match (path.canonicalize(), path.parent().zip(path.file_name())) {
        (Err(error), Some((folder, name))) if error.kind() == io::ErrorKind::NotFound => {
            Ok(real_path(folder)?.join(name))
        }
        (real, _) => real,
    }
}

fn build(node: &str, container: &Container, sources: &mut Sources, locate: Locate) -> io::Result<()> {
    let image = mounts::open(&locate(&container.root_in_simulation())).or_else(|_| mounts::open(&container.root()));
    let image = image.map_err(|error| {
        mistake(node, format!("its image {} ({}) is not in the cache: {error}", container.image, container.digest))
    })?;
    let root = roots::create(node)?;
    roots::mount_image(node, &image, &container.image, &["dev", "proc", "sys"], &[])?;
    bind(Path::new("/proc"), &root.join("proc"))?;
    show_devices(&root.join("dev"))?;
    let mut files = BTreeMap::new();
    for (target, mount) in &container.mounts {
        files.insert(target, sources.open(mount)?);
    }
    // A volume begins as a copy of what is at its path. That is the folder of the image, also inside of another mount.
    let mut of_image = Vec::new();
    for target in container.volumes.keys().filter(|target| !container.mounts.contains_key(*target)) {
        if container.starts_empty.contains(target) {
            files.insert(target, sources.empty_folder()?);
        } else if container.mounts.keys().chain(&container.starts_empty).any(|outer| target.starts_with(outer)) {
            files.insert(target, sources.empty_folder()?);
            of_image.push(target);
        }
    }
    on_thread(|| {
        // Symbolic links have to lead to the files of the new root folder.
        unshare(CloneFlags::CLONE_FS)?;
        chroot(&root)?;
        env::set_current_dir("/")?;
        let failed = |target: &Path, error| mistake(node, format!("{} cannot be mounted: {error}", target.display()));
        for target in of_image.into_iter().filter(|target| target.is_dir()) {
            files.insert(target, mounts::open(target)?);
        }
        for (target, mount) in &container.mounts {
            let is_filled = matches!(mount, Mount::Shared(_)) && !container.starts_empty.contains(target);
            if is_filled && target.is_dir() && sorted_names(&path_of(&files[target]))?.is_empty() {
                copy_tree(target, &path_of(&files[target]), &|_| false)?;
            }
        }
        for (target, file) in &files {
            show(file, target).map_err(|error| failed(target, error))?;
        }
        for folder in container.volumes.keys().chain([&container.directory]) {
            create_mount_point(folder, true).map_err(|error| failed(folder, error))?;
        }
        Ok(())
    })
}

fn show_devices(folder: &Path) -> io::Result<()> {
    mount_memory(folder, "mode=755")?;
    for name in DEVICES {
        if let Ok(device) = mounts::open(&Path::new("/dev").join(name)) {
            show(&device, &folder.join(name))?;
        }
    }
    for (name, target) in DEVICE_LINKS {
        symlink(target, folder.join(name))?;
    }
    let terminals = folder.join("pts");
    fs::create_dir(&terminals)?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NOEXEC;
    Ok(mount(Some("devpts"), &terminals, Some("devpts"), flags, Some("newinstance,ptmxmode=0666"))?)
}

/// Mounts a file or a folder at a path, which it creates if need be.
pub(super) fn show(source: &File, target: &Path) -> io::Result<()> {
    create_mount_point(target, source.metadata()?.is_dir())?;
    bind(&path_of(source), target)
}

fn create_mount_point(target: &Path, is_folder: bool) -> io::Result<()> {
    if target.exists() {
        return match (is_folder, target.is_dir()) {
            (true, false) => Err(io::Error::other("the source is a directory, but the image has a file there")),
            (false, true) => Err(io::Error::other("the source is a file, but the image has a directory there")),
            _ => Ok(()),
        };
    }
    let target = without_dangling_links(target);
    if is_folder {
        return fs::create_dir_all(target);
    }
    target.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(target, "")
}

/// Replaces each symbolic link in a path whose target does not exist by that target.
fn without_dangling_links(path: &Path) -> PathBuf {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        let mut missing = path.ancestors().filter(|part| !part.exists());
        let Some((link, target)) = missing.find_map(|part| Some((part, fs::read_link(part).ok()?))) else { break };
        path = link.with_file_name(target).iter().chain(path.iter().skip(link.iter().count())).collect();
    }
    path
}
