//! The files of this machine as a node in a sandbox sees them: a mount namespace.
//!
//! Programs that talk to a node need its view, too, because the clusters of one process have the same host names and the
//! same paths. They find it by the address at which they reach the node, which no other cluster has.

use nix::{
    fcntl::{OFlag, open},
    sched::{CloneFlags, setns, unshare},
    sys::stat::Mode,
    unistd::{chdir, getgid, getuid, write},
};
use std::{
    collections::BTreeMap,
    ffi::CString,
    fs::File,
    io,
    net::IpAddr,
    os::unix::{ffi::OsStrExt, process::CommandExt},
    path::{self, Path, PathBuf},
    process::Command,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// The short path of the folders of all nodes. That of a Unix socket has at most 107 bytes.
pub(crate) const NODES: &str = "/run/whitewater";
/// The path of the folder for assertions. The folders above that of the run may be closed to other users.
pub(crate) const ASSERTIONS: &str = "/run/whitewater-assertions";

static VIEWS: Mutex<BTreeMap<IpAddr, Arc<View>>> = Mutex::new(BTreeMap::new());

/// The variable by which [`leave_root`] marks a command. The program does not get it.
const LEAVES_ROOT: &str = "WHITEWATER_LEAVES_ROOT";
/// The ID of the user and the group `nobody`.
const ORDINARY_ID: u32 = 65534;

struct View {
    namespace: File,
    data: PathBuf,
}

/// An address that has a view until this is dropped.
pub(crate) struct Registration(IpAddr);

/// Gives an address the view of this thread, in which the node's data folder has this path.
pub(crate) fn register(address: IpAddr, data: PathBuf) -> io::Result<Registration> {
    let namespace = File::open("/proc/thread-self/ns/mnt")?;
    views().insert(address, Arc::new(View { namespace, data }));
    Ok(Registration(address))
}

impl Drop for Registration {
    fn drop(&mut self) {
        views().remove(&self.0);
    }
}

/// Returns the short path of a node's data folder, which exists only in a view.
pub(crate) fn data(address: IpAddr) -> Option<PathBuf> {
    views().get(&address).map(|view| view.data.clone())
}

/// Moves this thread into the view of an address.
pub(crate) fn join(address: IpAddr) -> io::Result<()> {
    let view = views().get(&address).cloned().ok_or(io::ErrorKind::NotFound)?;
    unshare(CloneFlags::CLONE_FS)?;
    Ok(setns(&view.namespace, CloneFlags::CLONE_NEWNS)?)
}

/// Makes a command see itself as an ordinary user if root starts it. That happens when it [enters](enter) its view, because
/// it cannot enter another namespace afterwards.
///
/// It gets a user namespace in which root has another ID. With a real change of the user, it could not read the folder of the
/// test, and its files would not belong to the user who started the test.
pub(crate) fn leave_root(command: &mut Command) {
    command.env(LEAVES_ROOT, "");
}

/// Makes a command start in the view of this address, if there is one. The folder of the command must not change afterwards.
#[allow(unsafe_code)]
pub(crate) fn enter(address: IpAddr, command: &mut Command) {
    let Some(view) = views().get(&address).cloned() else { return };
    let is_marked = command.get_envs().any(|(name, value)| name == LEAVES_ROOT && value.is_some());
    if is_marked {
        command.env_remove(LEAVES_ROOT);
    }
    let maps = (is_marked && getuid().is_root()).then(|| {
        [
            (c"/proc/self/setgroups", "deny".to_owned()),
            (c"/proc/self/uid_map", format!("{ORDINARY_ID} 0 1")),
            (c"/proc/self/gid_map", format!("{ORDINARY_ID} {} 1", getgid())),
        ]
    });
    let folder = path::absolute(command.get_current_dir().unwrap_or(Path::new("."))).ok();
    let folder = folder.and_then(|folder| CString::new(folder.as_os_str().as_bytes()).ok());
    let needs_folder = command.get_current_dir().is_some();
    // SAFETY: between fork and exec, only async-signal-safe functions may be called, and no memory may be allocated.
    // The closure makes only system calls, and creates its errors from numbers.
    unsafe {
        command.pre_exec(move || {
            // This moves the process to the root folder.
            setns(&view.namespace, CloneFlags::CLONE_NEWNS)?;
            if let Some(Err(error)) = folder.as_deref().map(chdir)
                && needs_folder
            {
                return Err(error.into());
            }
            if let Some(maps) = &maps {
                unshare(CloneFlags::CLONE_NEWUSER)?;
                for (file, text) in maps {
                    write(open(*file, OFlag::O_WRONLY | OFlag::O_CLOEXEC, Mode::empty())?, text.as_bytes())?;
                }
            }
            Ok(())
        });
    }
}

fn views() -> MutexGuard<'static, BTreeMap<IpAddr, Arc<View>>> {
    VIEWS.lock().unwrap_or_else(PoisonError::into_inner)
}
