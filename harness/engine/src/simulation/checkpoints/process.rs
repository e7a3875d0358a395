//! The process of a tree, as its caller sees it.

use super::server::Request;
use crate::{
    lock,
    simulation::{Message, cpu, supervisor},
    store::RunDir,
};
use simulator::branch::CheckpointId;
use std::{
    io::{self, BufRead, BufReader, Write},
    path::Path,
    process::{Child, Stdio},
    sync::{Mutex, mpsc},
    thread,
};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

/// Dropping it ends all processes of the tree.
pub(super) struct Supervisor {
    child: Child,
    pub messages: UnboundedReceiver<serde_json::Result<Message>>,
    /// The answers to requests to discard. The mutex only keeps `Simulated` `Sync`, as the library promises.
    sizes: Mutex<mpsc::Receiver<u64>>,
    /// Whether it has a run, during which it reads no request.
    pub is_busy: bool,
}

impl Supervisor {
    /// Starts a tree for the start of the run that is prepared in this folder.
    pub fn start(program: &Path, run: &RunDir) -> io::Result<Supervisor> {
        let mut command = supervisor::command(program, run);
        command.arg("--tree").stdin(Stdio::piped());
        let (send_child, child) = mpsc::channel();
        let (send_size, sizes) = mpsc::channel();
        let (send_message, messages) = unbounded_channel();
        // The kernel kills a supervisor when the thread that has started it ends, and each test has other threads.
        thread::Builder::new().name("checkpoints".to_owned()).spawn(move || {
            let mut child = command.spawn();
            let output = child.as_mut().ok().and_then(|child| child.stdout.take());
            let _caller_waits = send_child.send(child);
            for line in output.into_iter().flat_map(|output| BufReader::new(output).lines().map_while(Result::ok)) {
                // The receivers are gone only if the tree has ended.
                match serde_json::from_str(&line) {
                    Ok(Message::Discarded(bytes)) => _ = send_size.send(bytes),
                    other => _ = send_message.send(other),
                }
            }
        })?;
        Ok(Supervisor {
            child: child.recv().map_err(io::Error::other)??,
            messages,
            sizes: Mutex::new(sizes),
            is_busy: false,
        })
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the memory of the other checkpoints, or `None` if the tree has ended.
    pub fn discard(&mut self, checkpoint: CheckpointId) -> Option<u64> {
        self.send(&Request::Discard(checkpoint)).ok()?;
        lock(&self.sizes).recv().ok()
    }

    pub fn send(&mut self, request: &Request) -> io::Result<()> {
        let line = serde_json::to_string(request)? + "\n";
        self.child.stdin.as_mut().ok_or(io::ErrorKind::BrokenPipe)?.write_all(line.as_bytes())
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        // A supervisor that ends by itself waits for its processes, so their memory is free when this returns.
        if self.is_busy || self.send(&Request::End).is_err() {
            let _has_ended = self.child.kill();
        }
        cpu::reap_metered(&mut self.child);
    }
}
