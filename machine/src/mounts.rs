//! Shows files and folders at other paths in the mount namespace of this thread. No file of the machine is changed.
//!
//! The thread must have a mount namespace of its own, whose mounts are private or slaves. A source must have been opened
//! in that namespace. It stays usable when a later mount hides its path.

use nix::{
    libc,
    mount::{MntFlags, MsFlags, mount, umount2},
    sys::statvfs::{FsFlags, statvfs},
    unistd::pivot_root,
};
use simulator::Refusal;
use std::{
    env,
    ffi::OsString,
    fs::{self, File, Permissions},
    io,
    os::{
        fd::AsRawFd,
        unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, symlink},
    },
    path::{Path, PathBuf},
    thread,
};

/// A folder that every machine has. A new file system is mounted there until it has its place.
const STAGE: &str = "/dev";
pub(crate) const CHANGES: &str = "changes";
const PROCESSES: &str = "/proc";
/// The bits of a mode that are not the type of the file.
const PERMISSION_BITS: u32 = 0o7777;

/// Runs a function that enters a namespace, which only its thread does.
pub(crate) fn on_thread<T: Send>(work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    thread::scope(|scope| {
        let thread = thread::Builder::new().name("namespace".to_owned()).spawn_scoped(scope, work)?;
        thread.join().unwrap_or_else(|_| Err(io::Error::other("a thread panicked")))
    })
}

/// Opens a file or a folder as a source. That needs no right to read it.
pub fn open(path: &Path) -> io::Result<File> {
    File::options().read(true).custom_flags(libc::O_PATH).open(path)
}

/// Returns a path that leads to an open file, even if a mount hides the file.
pub fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// Shows a file, or a folder with all mounts in it, at an absolute path.
pub fn show(source: &File, target: &Path) -> io::Result<()> {
    mount_point(target, source.metadata()?.is_dir())?;
    bind(&path_of(source), target)
}

/// Shows a file in memory, which all users can read, at an absolute path.
pub(crate) fn show_text(text: &str, target: &Path) -> io::Result<()> {
    mount_point(target, false)?;
    let target = open(target)?;
    mount_memory(Path::new(STAGE), "mode=755")?;
    let file = Path::new(STAGE).join("text");
    fs::write(&file, text)?;
    fs::set_permissions(&file, Permissions::from_mode(0o644))?;
    bind(&file, &path_of(&target))?;
    Ok(umount2(STAGE, MntFlags::MNT_DETACH)?)
}

/// Makes sure that an absolute path is a folder, or a file that is no symbolic link.
///
/// If it is not, the nearest folder above it is [covered](cover), so later entries of that folder are in memory.
pub fn mount_point(target: &Path, is_folder: bool) -> io::Result<()> {
    let is_file = || fs::symlink_metadata(target).is_ok_and(|it| !it.is_dir() && !it.is_symlink());
    let exists = if is_folder { target.is_dir() } else { is_file() };
    if exists {
        return Ok(());
    }
    let above = target.ancestors().skip(1).find(|it| it.is_dir()).ok_or(io::ErrorKind::InvalidInput)?;
    let missing = target.strip_prefix(above).map_err(io::Error::other)?;
    let above = above.canonicalize()?;
    let target = above.join(missing);
    let mode = above.metadata()?.mode() & PERMISSION_BITS;
    cover(&above, &format!("mode={mode:o}"), |entry| !target.starts_with(entry))?;
    if is_folder {
        return fs::create_dir_all(target);
    }
    fs::create_dir_all(target.parent().unwrap_or(&above))?;
    fs::write(target, "")
}

/// Covers a folder with one in memory that has some of its entries. `options` are those of tmpfs(5).
pub fn cover(folder: impl AsRef<Path>, options: &str, is_kept: impl Fn(&Path) -> bool) -> io::Result<()> {
    let folder = folder.as_ref();
    let covered = open(folder)?;
    let working_folder = env::current_dir();
    if folder == Path::new("/") {
        // A mount on top of the root folder would not change where paths begin.
        mount_memory(Path::new(STAGE), options)?;
        fs::create_dir(Path::new(STAGE).join("proc"))?;
        pivot(Path::new(STAGE))?;
    } else {
        mount_memory(folder, options)?;
    }
    for name in sorted_names(&path_of(&covered))? {
        let old = path_of(&covered).join(&name);
        let new = folder.join(name);
        if is_kept(&new) {
            // The entry may be gone by now, or closed to this user.
            let _ = show_entry(&old, &new);
        }
    }
    // The working folder may be among the covered ones. If its path is gone, the thread stays where it is.
    let _ = working_folder.and_then(env::set_current_dir);
    Ok(())
}

/// Returns the entries of a folder in an order that is the same on each file system. A closed folder has none.
pub(crate) fn sorted_names(folder: &Path) -> io::Result<Vec<OsString>> {
    let mut names = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Vec::new(),
        entries => entries?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<_>>()?,
    };
    names.sort();
    Ok(names)
}

fn show_entry(old: &Path, new: &Path) -> io::Result<()> {
    match fs::symlink_metadata(old)? {
        entry if entry.is_symlink() => return symlink(fs::read_link(old)?, new),
        entry if entry.is_dir() => fs::create_dir(new)?,
        _ => fs::write(new, "")?,
    }
    bind(old, new)
}

/// Makes a folder the root folder of the namespace. It must have a folder `proc`, which then shows the present `/proc`.
pub fn enter_root(folder: &Path) -> io::Result<()> {
    bind(folder, folder)?;
    pivot(folder)?;
    env::set_current_dir("/")
}

/// Removes the mounts that [`enter_root`] has hidden, so that programs do not find them in `/proc/mounts`. Sources that
/// were opened among them can no longer be shown.
pub(crate) fn detach_old_root() -> io::Result<()> {
    bind(Path::new(PROCESSES), Path::new(STAGE))?;
    // The first call uncovers the old root folder.
    umount2(PROCESSES, MntFlags::MNT_DETACH)?;
    umount2(PROCESSES, MntFlags::MNT_DETACH)?;
    Ok(mount(Some(STAGE), PROCESSES, None::<&str>, MsFlags::MS_MOVE, None::<&str>)?)
}

/// Makes `/proc` show a process only to those that may trace it. The mounts in `/proc/sys` stay.
pub(crate) fn hide_other_processes() -> io::Result<()> {
    let settings = Path::new(PROCESSES).join("sys");
    let covered = open(&settings)?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), PROCESSES, Some("proc"), flags, Some("hidepid=ptraceable"))
        .map_err(Refusal::to(Refusal::MOUNT_PROC))?;
    bind(&path_of(&covered), &settings)
}

const CHANGE_ROOT: &str = "change the root folder, for packed runs and images, with `pivot_root`";

/// Tries the calls that only the views of nodes need, without an effect: a seccomp profile refuses a call before Linux looks for
/// its paths.
#[doc(hidden)]
pub fn try_calls() -> io::Result<()> {
    let allowed = |tried| if tried == Err(nix::Error::ENOENT) { Ok(()) } else { tried };
    allowed(pivot_root("", "")).map_err(Refusal::to(CHANGE_ROOT))?;
    allowed(umount2("", MntFlags::empty())).map_err(Refusal::to("remove a mount with `umount2`"))
}

/// Unlike chroot(2), this leaves programs the right to create user namespaces.
fn pivot(root: &Path) -> io::Result<()> {
    // The old root folder stays mounted, hidden below `/proc`, because the kernel binds no source that is detached.
    pivot_root(root, &root.join("proc")).map_err(Refusal::to(CHANGE_ROOT))?;
    bind(&Path::new(PROCESSES).join("proc"), Path::new(PROCESSES))
}

/// Makes the mount at a path read-only. Later mounts on top of it are not.
pub(crate) fn forbid_writes(target: &Path) -> io::Result<()> {
    let mut flags =
        MsFlags::MS_REMOUNT | MsFlags::MS_BIND | MsFlags::MS_RDONLY | MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    // A user namespace cannot lift a restriction of the machine.
    flags.set(MsFlags::MS_NOEXEC, statvfs(target)?.flags().contains(FsFlags::ST_NOEXEC));
    Ok(mount(None::<&str>, target, None::<&str>, flags, None::<&str>)?)
}

/// Makes a folder read-only, if it exists. The mounts in it stay as they are.
pub(crate) fn protect(folder: &Path) -> io::Result<()> {
    if folder.exists() {
        bind(folder, folder)?;
        forbid_writes(folder)?;
    }
    Ok(())
}

/// Decides how all mounts of this thread exchange changes with their copies, as mount_namespaces(7) describes.
pub fn set_propagation(kind: MsFlags) -> io::Result<()> {
    Ok(mount(None::<&str>, "/", None::<&str>, kind | MsFlags::MS_REC, None::<&str>)?)
}

/// Mounts an empty tmpfs on a folder.
pub fn mount_memory(folder: &Path, options: &str) -> io::Result<()> {
    Ok(mount(Some("whitewater"), folder, Some("tmpfs"), MsFlags::MS_NOSUID | MsFlags::MS_NODEV, Some(options))?)
}

/// Shows a folder at a target that exists. All changes go to the folder [`CHANGES`] in `layer`.
pub(crate) fn mount_overlay(lower: &File, layer: &Path, target: &Path) -> io::Result<()> {
    let changes = layer.join(CHANGES);
    let work = layer.join("work");
    fs::create_dir_all(&changes)?;
    fs::create_dir(&work)?;
    let original = layer.join("lower");
    fs::create_dir(&original)?;
    mount(Some(&path_of(lower)), &original, None::<&str>, MsFlags::MS_BIND, None::<&str>)?;
    forbid_writes(&original)?;
    // Without `xino`, folders would get other inode numbers in each run.
    let options = format!(
        "lowerdir={},upperdir={},workdir={},userxattr,xino=on",
        original.display(),
        changes.display(),
        work.display()
    );
    Ok(mount(Some("overlay"), target, Some("overlay"), MsFlags::empty(), Some(options.as_str()))?)
}

/// Shows a source, with all mounts in it, at a target that exists.
pub fn bind(source: &Path, target: &Path) -> io::Result<()> {
    Ok(mount(Some(source), target, None::<&str>, MsFlags::MS_BIND | MsFlags::MS_REC, None::<&str>)?)
}
