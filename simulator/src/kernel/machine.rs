//! The machine that programs see: the same process IDs in each run, empty temporary folders, and no real network.

use crate::{
    FILE_BYTES_MAX, PRIVATE_FOLDERS, Refusal, Simulation,
    linux::{Memory, Pointer, descriptor, process},
};
use nix::{
    errno::Errno,
    libc::O_PATH,
    mount::{MsFlags, mount},
    sched::{CloneFlags, CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity, unshare},
    sys::{
        resource::{Resource, getrlimit, setrlimit},
        stat::{Mode, umask},
    },
    unistd::Pid,
};
use std::{
    fs::{self, File, Permissions},
    io,
    os::{
        fd::AsRawFd,
        linux::net::SocketAddrExt,
        unix::{
            fs::{OpenOptionsExt, PermissionsExt},
            net::{SocketAddr, UnixDatagram},
        },
    },
    path::Path,
    time::SystemTime,
};
use whitewater_linux::interface::set_host_name;

pub const PROCESSORS: u64 = 2;
/// The file with the memory that all processes share with the simulator. The path has less than 16 bytes.
pub const SHARED_MEMORY: &str = "/sys/.clock";

/// Returns in the first process of new namespaces.
pub(super) fn enter(simulation: &Simulation) -> io::Result<()> {
    let names = CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWUTS;
    unshare(names | CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWIPC)
        .map_err(Refusal::to("create namespaces with `unshare`"))?;
    process::continue_in_child()?;
    set_host_name("localhost").map_err(Refusal::to(Refusal::NAME_HOST))?;
    descriptor::start_loopback()?;
    umask(Mode::from_bits_truncate(0o022));
    // The simulator has a duplicate of the files of all processes, so it needs more than one of them.
    getrlimit(Resource::RLIMIT_NOFILE)
        .and_then(|(_, most)| setrlimit(Resource::RLIMIT_NOFILE, most, most))
        .map_err(Refusal::to(Refusal::SET_LIMITS))?;
    mount_folders(simulation)?;
    try_access()
}

/// Tries the calls that reach into a traced process on this one, so that a refusal is named before a program depends on it.
fn try_access() -> io::Result<()> {
    let pid = Pid::this().as_raw();
    let handle = descriptor::of_process(pid).map_err(Refusal::to("open a process with `pidfd_open`"))?;
    descriptor::borrow(&handle, handle.as_raw_fd()).map_err(Refusal::to("copy a descriptor with `pidfd_getfd`"))?;
    let mut byte = 0_u8;
    let pointer = Pointer::<u8>::new((&raw mut byte).expose_provenance() as u64);
    // `Memory` reports each error as EFAULT.
    let read = Memory(pid).read(pointer).map_err(|_| Errno::last());
    let value = read.map_err(Refusal::to("read memory with `process_vm_readv`"))?;
    let written = Memory(pid).write(pointer, &value).map_err(|_| Errno::last());
    written.map_err(Refusal::to("write memory with `process_vm_writev`"))
}

/// The claim to a CPU. A call is much faster if a simulation stays on one, and simulations that run at the same time should
/// take different ones. Each claims its own with the name of a socket.
pub struct Processor {
    pub number: usize,
    _name: Option<UnixDatagram>,
}

impl Processor {
    /// # Errors
    /// If the kernel does not tell the CPUs of this thread.
    pub fn claim() -> io::Result<Processor> {
        let (allowed, present) = (sched_getaffinity(Pid::from_raw(0))?, sched_getcpu()?);
        let all = (present..CpuSet::count()).chain(0..present).filter(|number| allowed.is_set(*number) == Ok(true));
        for round in 0..64 {
            for number in all.clone() {
                let name = SocketAddr::from_abstract_name(format!("whitewater/processor/{number}/{round}"))?;
                if let Ok(socket) = UnixDatagram::bind_addr(&name) {
                    return Ok(Processor { number, _name: Some(socket) });
                }
            }
        }
        Ok(Processor { number: present, _name: None })
    }
}

/// Binds a process, or this one with 0, and its later children to a CPU.
pub(super) fn bind(pid: i32, processor: usize) -> io::Result<()> {
    let mut chosen = CpuSet::new();
    chosen.set(processor)?;
    sched_setaffinity(Pid::from_raw(pid), &chosen).map_err(Refusal::to("choose a CPU with `sched_setaffinity`"))
}

fn mount_folders(simulation: &Simulation) -> io::Result<()> {
    let none = None::<&str>;
    // A file system that is unmounted outside must not stay in use here.
    mount(none, "/", none, MsFlags::MS_SLAVE | MsFlags::MS_REC, none)
        .map_err(Refusal::to("change its mounts with `mount`"))?;
    let open = |path: &Path| File::options().read(true).custom_flags(O_PATH).open(path);
    let sources = simulation.mounts.iter().filter_map(|(source, target)| Some((open(source).ok()?, target)));
    let sources = Vec::from_iter(sources);
    mount(Some("proc"), "/proc", Some("proc"), MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC, none)
        .map_err(Refusal::to(Refusal::MOUNT_PROC))?;
    let options = format!("size={FILE_BYTES_MAX},nr_inodes=1m,mode=1777");
    for folder in PRIVATE_FOLDERS.into_iter().chain(["/sys"]).filter(|folder| Path::new(folder).is_dir()) {
        mount(
            Some("whitewater"),
            folder,
            Some("tmpfs"),
            MsFlags::MS_NOSUID | MsFlags::MS_NODEV,
            Some(options.as_str()),
        )?;
    }
    simulation.folders.iter().try_for_each(fs::create_dir_all)?;
    for (source, target) in sources {
        if source.metadata()?.is_dir() { fs::create_dir_all(target) } else { create(target, &[]) }?;
        let source = format!("/proc/self/fd/{}", source.as_raw_fd());
        match mount(Some(source.as_str()), target, none, MsFlags::MS_BIND | MsFlags::MS_REC, none) {
            // Another program has deleted the file just now, or it is a link to a pipe.
            Err(Errno::ENOENT | Errno::EINVAL) => {}
            mounted => mounted?,
        }
    }
    // A node that root has started may become another user.
    create(Path::new(SHARED_MEMORY), &[])?;
    fs::set_permissions(SHARED_MEMORY, Permissions::from_mode(0o666))?;
    simulation.files.iter().try_for_each(|(path, bytes)| create(path, bytes))?;
    fs::create_dir_all(&simulation.folder)
}

fn create(path: &Path, bytes: &[u8]) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, bytes)?;
    File::open(path)?.set_modified(SystemTime::UNIX_EPOCH)
}
