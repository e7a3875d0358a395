//! The files of this machine as a node in a sandbox sees them: a mount namespace.
//!
//! Programs that talk to a node need its view, too, because the clusters of one process have the same host names and the
//! same paths. They find it by the address at which they reach the node, which no other cluster has. If a system file
//! gives nodes or commands another root folder or mounts, an address has several views.

use crate::mounts::on_thread;
use nix::{
    sched::{CloneFlags, setns, unshare},
    unistd::{getgid, getuid},
};
use serde::{Deserialize, Serialize};
use std::{
    any::Any,
    collections::BTreeMap,
    ffi::{CString, OsStr},
    fmt::Debug,
    fs::File,
    io,
    net::IpAddr,
    os::unix::ffi::OsStrExt,
    path::{self, Path, PathBuf},
    process::Command,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use whitewater_image::Account;
use whitewater_linux::before_exec::{self, Step};

/// The short path of the folders of all nodes. That of a Unix socket has at most 107 bytes.
pub const NODES: &str = "/run/whitewater";
/// The path of the folder for assertions. The folders above that of the run may be closed to other users.
pub const ASSERTIONS: &str = "/run/whitewater-assertions";
/// Exists if the node has its own `/run`, and lists the first entries of that folder.
#[doc(hidden)]
pub const BOOT_MARK: &str = "/run/.whitewater-boot";
/// A power failure keeps the files in `/run` that are older than this one, while the path that it contains exists.
#[doc(hidden)]
pub const SETUP_MARK: &str = "/run/.whitewater-setup";

static VIEWS: Mutex<BTreeMap<(IpAddr, Viewer), Arc<View>>> = Mutex::new(BTreeMap::new());

/// The variable by which [`leave_root`] marks a command. The program does not get it.
const LEAVES_ROOT: &str = "WHITEWATER_LEAVES_ROOT";
/// The ID of the user and the group `nobody`.
const ORDINARY_ID: u32 = 65534;

/// The variable by which [`choose`] marks a command. The program does not get it.
const VIEWER: &str = "WHITEWATER_VIEWER";
/// The value of `PATH` in another root folder, as container runtimes set it.
pub(crate) const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// The defaults in another root folder, where the folders that the machine's variables name are missing.
const VARIABLES_IN_ROOT: [(&str, &str); 3] = [("PATH", SEARCH_PATH), ("HOME", "/root"), ("TMPDIR", "/tmp")];

/// The variable by which [`Exec::mark`] marks a command. The program does not get it.
const EXEC: &str = "WHITEWATER_EXEC";

/// The differences of a command in a container from the container's own one, as `docker exec` allows them.
#[derive(Default, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Exec {
    pub account: Option<Account>,
    /// Absolute, and UTF-8.
    pub directory: Option<PathBuf>,
}

impl Exec {
    pub fn mark(&self, command: &mut Command) {
        command.env(EXEC, serde_json::to_string(self).expect("the paths are UTF-8"));
    }

    /// Removes the mark from a command, and returns it.
    pub(crate) fn take(command: &mut Command) -> Exec {
        let exec = variable(command, EXEC).and_then(|json| serde_json::from_slice(json.as_bytes()).ok());
        command.env_remove(EXEC);
        exec.unwrap_or_default()
    }
}

/// The kind of program that has a view. A kind without a view of its own has that of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Viewer {
    /// Clients see the root folder of the machine.
    Client,
    /// The processes of a node, and the commands of a system file.
    Node,
    /// The commands of a workload.
    Command,
}

impl Viewer {
    fn name(self) -> &'static str {
        match self {
            Viewer::Client => "client",
            Viewer::Node => "node",
            Viewer::Command => "command",
        }
    }
}

/// The node of a view whose files are those of an image.
pub(crate) trait InContainer: Any + Debug + Send + Sync {
    fn image(&self) -> &str;

    fn directory(&self) -> &Path;

    /// Returns the default of `PATH`.
    fn search_path(&self) -> &str;

    /// Makes a command start inside of the node. `view` is the mount namespace.
    fn place(&self, view: &Arc<File>, command: &mut Command);
}

/// The differences of a view from that of clients.
#[derive(Debug)]
pub(crate) struct Changes {
    /// The root folder as the user has named it, unless it is that of the machine.
    pub root: Option<PathBuf>,
    /// The further paths that lead to the data of nodes.
    pub data: Vec<PathBuf>,
    pub instance: Option<Arc<dyn InContainer>>,
}

#[derive(Debug)]
pub(crate) struct View {
    namespace: Arc<File>,
    pub data: PathBuf,
    pub changes: Option<Changes>,
}

impl View {
    /// Runs a function on a thread that has this view.
    pub fn run<T: Send>(&self, work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
        on_thread(|| {
            unshare(CloneFlags::CLONE_FS)?;
            setns(&self.namespace, CloneFlags::CLONE_NEWNS)?;
            work()
        })
    }

    pub fn instance(&self) -> Option<&dyn InContainer> {
        self.changes.as_ref()?.instance.as_deref()
    }

    pub fn root(&self) -> Option<&Path> {
        self.changes.as_ref()?.root.as_deref()
    }
}

/// An address that has a view until this is dropped.
pub(crate) struct Registration((IpAddr, Viewer));

/// Gives an address the view of this thread, in which the node's data folder has this path.
pub(crate) fn register(
    address: IpAddr,
    viewer: Viewer,
    data: PathBuf,
    changes: Option<Changes>,
) -> io::Result<Registration> {
    let namespace = Arc::new(File::open("/proc/thread-self/ns/mnt")?);
    views().insert((address, viewer), Arc::new(View { namespace, data, changes }));
    Ok(Registration((address, viewer)))
}

impl Drop for Registration {
    fn drop(&mut self) {
        views().remove(&self.0);
    }
}

/// Returns the short path of a node's data folder, which exists only in a view.
pub fn data(address: IpAddr) -> Option<PathBuf> {
    find(address, Viewer::Client).map(|view| view.data.clone())
}

/// Returns the working directory of a view in a container.
#[doc(hidden)]
pub fn working_directory(address: IpAddr, viewer: Viewer) -> Option<PathBuf> {
    Some(find(address, viewer)?.instance()?.directory().to_owned())
}

pub(crate) fn find(address: IpAddr, viewer: Viewer) -> Option<Arc<View>> {
    let views = views();
    views.get(&(address, viewer)).or_else(|| views.get(&(address, Viewer::Client))).cloned()
}

/// Decides which view of an address a command [enters](enter). Without this call, it is that of the node.
pub fn choose(command: &mut Command, viewer: Viewer) {
    command.env(VIEWER, viewer.name());
}

/// Returns the value that a command sets for a variable.
fn variable<'a>(command: &'a Command, wanted: &str) -> Option<&'a OsStr> {
    command.get_envs().find(|(name, _)| *name == wanted)?.1
}

/// Makes a command see itself as an ordinary user if root starts it. That happens when it [enters](enter) its view, because
/// it cannot enter another namespace afterwards.
///
/// It gets a user namespace in which root has another ID. With a real change of the user, it could not read the folder of the
/// test, and its files would not belong to the user who started the test.
pub fn leave_root(command: &mut Command) {
    command.env(LEAVES_ROOT, "");
}

/// Makes a command start in the view of this address, if there is one. The folder of the command must not change afterwards.
pub fn enter(address: IpAddr, command: &mut Command) {
    let is_chosen = |viewer: &Viewer| variable(command, VIEWER) == Some(viewer.name().as_ref());
    let viewer = [Viewer::Client, Viewer::Command].into_iter().find(is_chosen).unwrap_or(Viewer::Node);
    command.env_remove(VIEWER);
    let Some(view) = find(address, viewer) else { return };
    if let Some(instance) = view.instance() {
        return instance.place(&view.namespace, command);
    }
    for (name, value) in VARIABLES_IN_ROOT {
        if view.root().is_some() && variable(command, name).is_none() {
            command.env(name, value);
        }
    }
    let is_marked = variable(command, LEAVES_ROOT).is_some();
    if is_marked {
        command.env_remove(LEAVES_ROOT);
    }
    let mut steps = vec![Step::Enter(Arc::clone(&view.namespace))];
    let folder = path::absolute(command.get_current_dir().unwrap_or(Path::new("."))).ok();
    if let Some(path) = folder.and_then(|folder| CString::new(folder.as_os_str().as_bytes()).ok()) {
        steps.push(Step::ChangeFolder { path, is_needed: command.get_current_dir().is_some() });
    }
    if is_marked && getuid().is_root() {
        steps.extend([
            Step::NewUserNamespace,
            Step::Write { file: c"/proc/self/setgroups", text: "deny".to_owned() },
            Step::Write { file: c"/proc/self/uid_map", text: format!("{ORDINARY_ID} 0 1") },
            Step::Write { file: c"/proc/self/gid_map", text: format!("{ORDINARY_ID} {} 1", getgid()) },
        ]);
    }
    before_exec::add(command, steps);
}

fn views() -> MutexGuard<'static, BTreeMap<(IpAddr, Viewer), Arc<View>>> {
    VIEWS.lock().unwrap_or_else(PoisonError::into_inner)
}
