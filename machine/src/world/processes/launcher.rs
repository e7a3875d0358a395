//! The thread that starts the nodes.
//!
//! A node must not outlive the harness, even if the harness is killed with SIGKILL and cannot clean up. On Linux, a
//! process can request a signal for the time when its parent dies (PR_SET_PDEATHSIG). In this case, however, the parent
//! is the *thread* that started the process. The threads of a pool may end at any time, and their nodes would die with
//! them. Therefore each node has a thread that starts it, and lives as long as the cluster.

use crate::{machine::raise_open_files, world::WorldError};
use nix::unistd::Pid;
use std::{
    io,
    os::unix::process::CommandExt,
    process::Command,
    sync::mpsc,
    thread::{self, JoinHandle},
};
use whitewater_linux::before_exec::{self, Step};

/// A thread that starts processes, which die with the harness. When it is dropped, the kernel kills those that are
/// still running.
pub struct Launcher {
    /// `None` only while the launcher is being dropped.
    requests: Option<mpsc::Sender<Request>>,
    thread: Option<JoinHandle<()>>,
}

type Request = Box<dyn FnOnce() + Send>;

impl Launcher {
    /// `begin` runs on the thread first, to set what the processes inherit.
    pub fn start(begin: Option<impl FnOnce() + Send + 'static>) -> Result<Launcher, WorldError> {
        let (requests, inbox) = mpsc::channel::<Request>();
        let serve = move || {
            if let Some(begin) = begin {
                begin();
            }
            for request in inbox {
                request();
            }
        };
        let thread = thread::Builder::new().name("launcher".to_owned()).spawn(serve).map_err(WorldError::Launcher)?;
        Ok(Launcher { requests: Some(requests), thread: Some(thread) })
    }

    /// Starts a process in a process group of its own. `spawn` takes the last step.
    pub fn spawn<Child: Send + 'static>(
        &self,
        mut command: Command,
        spawn: impl FnOnce(&mut Command) -> io::Result<Child> + Send + 'static,
    ) -> io::Result<Child> {
        command.process_group(0);
        let (answer, outcome) = mpsc::channel();
        let gone = || io::Error::other("the thread that starts the nodes is gone");
        let requests = self.requests.as_ref().ok_or_else(gone)?;
        let request = move || {
            prepare(&mut command);
            // The sender of the request waits for the answer, so this does not fail.
            let _ = answer.send(spawn(&mut command));
        };
        requests.send(Box::new(request)).map_err(|_| gone())?;
        outcome.recv().map_err(|_| gone())?
    }
}

impl Drop for Launcher {
    fn drop(&mut self) {
        self.requests = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// Makes the process die with this thread, and gives it the limit of open files with which the harness itself was
/// started.
fn prepare(command: &mut Command) {
    let mut steps = vec![Step::DieWith(Pid::this())];
    steps.extend(raise_open_files().map(|(soft, hard)| Step::LimitOpenFiles { soft, hard }));
    before_exec::add(command, steps);
}
