//! The namespaces of a sandbox. An ordinary user may create them, and has all rights inside: to create networks, and to
//! end all processes at once.

use super::{Obstacle, tun, users};
use crate::{mounts, world::kernel::kernel};
use nix::{
    errno::Errno,
    mount::{MsFlags, mount},
    sched::{CloneFlags, unshare},
    sys::{
        prctl,
        signal::{SigSet, SigmaskHow, Signal, kill},
        wait::{WaitPidFlag, WaitStatus, waitpid},
    },
    unistd::{ForkResult, Pid, setpgid},
};
use std::{
    io,
    process::exit,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

/// Whether this process is in a sandbox.
static IS_ENTERED: AtomicBool = AtomicBool::new(false);

pub(super) fn is_entered() -> bool {
    IS_ENTERED.load(Relaxed)
}

/// Continues this program in a sandbox, as a child process. The original process waits for it, passes signals on to it,
/// and ends with its exit code. If the original process is killed, the kernel ends every process in the sandbox. Does
/// nothing if the program is in a sandbox already.
pub(super) fn enter() -> Result<(), Obstacle> {
    if is_entered() {
        return Ok(());
    }
    users::enter()?;
    unshare(CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWNS)
        .map_err(io::Error::from)
        .map_err(refuse("create namespaces with `unshare`"))?;
    kernel().enter_process_namespace()?;
    // Nodes see the disks that the harness mounts. The machine does not, as its mounts belong to another user namespace.
    mounts::set_propagation(MsFlags::MS_SHARED).map_err(refuse("share the mounts of a namespace with `mount`"))?;
    tun::start_loopback().map_err(refuse("start the loopback network of a namespace"))?;
    IS_ENTERED.store(true, Relaxed);
    Ok(())
}

fn refuse(step: &'static str) -> impl Fn(io::Error) -> Obstacle {
    move |error| Obstacle::new(step, error)
}

pub(in crate::world) fn enter_process_namespace() -> Result<(), Obstacle> {
    unshare(CloneFlags::CLONE_NEWPID).map_err(io::Error::from).map_err(refuse("create namespaces with `unshare`"))?;
    // The first process in the new PID namespace adopts and reaps what the nodes leave behind. When it ends, the kernel
    // kills all others. The harness is the second process, because the kernel keeps many signals from the first one.
    continue_in_child().map_err(refuse("start a process in a namespace"))?;
    let restricted = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    let mounted = mount(Some("proc"), "/proc", Some("proc"), restricted, None::<&str>);
    mounted.map_err(io::Error::from).map_err(refuse(simulator::Refusal::MOUNT_PROC))?;
    continue_in_child().map_err(refuse("start a process in a namespace"))
}

/// Returns in a child process. The calling process ends as soon as the child has ended, with the same exit code.
fn continue_in_child() -> io::Result<()> {
    let awaited: SigSet =
        [Signal::SIGCHLD, Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP, Signal::SIGQUIT].into_iter().collect();
    // Blocked signals wait, so that none is lost before the parent waits for them.
    let usual = awaited.thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
    match whitewater_linux::process::fork()? {
        ForkResult::Child => {
            prctl::set_pdeathsig(Signal::SIGKILL)?;
            // Ctrl-C reaches all processes of the terminal's process group. With a group of its own, the child receives
            // the signal only once, from its parent.
            setpgid(Pid::from_raw(0), Pid::from_raw(0))?;
            usual.thread_set_mask()?;
            Ok(())
        }
        ForkResult::Parent { child } => attend(child, &awaited),
    }
}

/// Passes signals on to a child, and reaps all children until this one has ended.
fn attend(child: Pid, awaited: &SigSet) -> ! {
    loop {
        match awaited.wait() {
            Ok(Signal::SIGCHLD) | Err(_) => {}
            Ok(signal) => drop(kill(child, signal)),
        }
        loop {
            match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
                Ok(WaitStatus::Exited(pid, code)) if pid == child => exit(code),
                // The exit code that a shell reports for a signal.
                Ok(WaitStatus::Signaled(pid, signal, _)) if pid == child => exit(128 + signal as i32),
                Ok(WaitStatus::StillAlive) | Err(Errno::ECHILD) => break,
                _ => {}
            }
        }
    }
}
