//! The caller's connection to the supervisor of one run.

use super::{
    Message,
    checkpoints::{ENDED, Lease},
    cpu::CpuMeter,
    supervisor,
};
use crate::{exit::Failure, store::RunDir};
use std::{io, path::Path};
use tokio::{
    io::{AsyncBufReadExt, BufReader, Lines},
    process::{Child, ChildStdout, Command},
};

/// Dropping it ends the run.
pub(super) enum Link {
    Cold { supervisor: Box<Child>, lines: Lines<BufReader<ChildStdout>> },
    Tree { lease: Box<Lease>, begun: io::Result<()> },
}

impl Link {
    pub fn cold(program: &Path, run: &RunDir, stop_at_ns: Option<u64>) -> Result<Link, Failure> {
        let mut command = Command::from(supervisor::command(program, run));
        command.args(stop_at_ns.map(|time| time.to_string())).kill_on_drop(true);
        let mut supervisor = Box::new(command.spawn().map_err(Failure::machine)?);
        let output = supervisor.stdout.take().expect("the output is a pipe");
        Ok(Link::Cold { supervisor, lines: BufReader::new(output).lines() })
    }

    pub fn to_tree(mut lease: Lease, program: &Path, run: &RunDir, meter: &CpuMeter) -> Link {
        Link::Tree { begun: lease.begin(program, run, meter), lease: Box::new(lease) }
    }

    /// Returns `None` after the end of the run.
    ///
    /// # Errors
    /// If the run has not begun.
    pub fn pid(&self) -> Result<Option<u32>, Failure> {
        match self {
            Link::Cold { supervisor, .. } => Ok(supervisor.id()),
            Link::Tree { lease, begun: Ok(()) } => Ok(lease.pid()),
            Link::Tree { begun: Err(error), .. } => {
                Err(Failure::trouble(format!("the process with the checkpoints cannot be reached: {error}")))
            }
        }
    }

    /// Returns `None` if the supervisor has closed its output.
    pub async fn next_message(&mut self) -> Result<Option<Message>, Failure> {
        let message = match self {
            Link::Cold { lines, .. } => {
                lines.next_line().await.map_err(Failure::machine)?.map(|line| serde_json::from_str(&line))
            }
            Link::Tree { lease, .. } => lease.next_message().await,
        };
        message.transpose().map_err(Failure::trouble)
    }

    /// Checks the end of a supervisor that has closed its output.
    pub async fn wait(&mut self) -> Result<(), Failure> {
        let Link::Cold { supervisor, .. } = self else {
            return Err(Failure::trouble(ENDED));
        };
        let status = supervisor.wait().await.map_err(Failure::machine)?;
        if status.success() { Ok(()) } else { Err(Failure::trouble(format!("the simulator has ended: {status}"))) }
    }
}
