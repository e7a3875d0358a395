//! Signal-driven I/O: a file with O_ASYNC sends SIGIO to its owner when it becomes ready.
//!
//! The real kernel keeps the flag and the owner. For its own streams, it also sends the signal, during the call that makes
//! them ready, and the simulator only wakes the owner. For a simulated socket, the simulator sends it.

use super::signal::bit;
use crate::{
    kernel::{Descriptor, FileId, Kernel, Kind, Reply, Stop},
    linux::{
        Tid,
        descriptor::{self, SignalOwner},
    },
};
use nix::{
    libc::{O_ASYNC, SIGIO, SIGKILL, SIGSTOP},
    sys::signal::Signal,
    unistd::{Pid, getpgid},
};
use std::collections::BTreeSet;
use whitewater_linux::process::signal_thread;

#[derive(Default)]
pub struct SignalIo {
    /// The owners of real streams, each with its signal. They stay until they end, because a stream may be open in a process
    /// in which the simulator has not met it.
    of_streams: BTreeSet<(SignalOwner, i32)>,
}

impl Kernel {
    /// Serves a call that may set O_ASYNC, or that changes the owner or the signal of a file.
    pub(super) fn configure_signal_io(&mut self, descriptor: Descriptor) -> Reply {
        let (id, kind) = self.find(descriptor)?;
        let result = self.perform()?;
        let file = &self.file(id).duplicate;
        if descriptor::flags(file) & O_ASYNC == 0 {
            return Ok(result);
        }
        let owner = descriptor::signal_owner(file);
        match (kind, descriptor::chosen_signal(file)) {
            (Kind::Output, _) => return Err(Stop::Unsupported("to get signals from the output of the simulation")),
            (Kind::Socket(_), Some(_)) | (_, Some(SIGKILL | SIGSTOP)) => {
                return Err(Stop::Unsupported("to choose the signal that a socket sends when it is ready (F_SETSIG)"));
            }
            (Kind::Socket(_), None) => self.file(id).may_send_sigio = true,
            (_, signal) => self.signal_io.of_streams.extend(owner.map(|owner| (owner, signal.unwrap_or(SIGIO)))),
        }
        Ok(result)
    }

    /// Sends SIGIO for a simulated socket that has news, if it has O_ASYNC.
    pub fn send_sigio(&mut self, id: FileId) {
        if !self.files.is_open(id) {
            return;
        }
        let file = self.file(id);
        if !file.may_send_sigio || descriptor::flags(&file.duplicate) & O_ASYNC == 0 {
            return;
        }
        let Some(owner) = descriptor::signal_owner(&file.duplicate) else { return };
        for tid in self.threads_of(owner) {
            let pid = self.threads[&tid].pid;
            if let SignalOwner::Thread(_) = owner {
                signal_thread(pid.cast_unsigned(), tid.cast_unsigned(), Signal::SIGIO);
                self.note_signal(pid, SIGIO);
            } else {
                self.send_signal(pid, SIGIO);
            }
        }
    }

    /// Wakes the processes to which a real stream has sent its signal.
    pub fn wake_owners_of_streams(&mut self) {
        for (owner, signal) in self.signal_io.of_streams.clone() {
            let threads = self.threads_of(owner);
            if threads.is_empty() {
                self.signal_io.of_streams.remove(&(owner, signal));
            }
            for tid in threads {
                let thread = &self.threads[&tid];
                if thread.tracee.pending() & bit(signal) != 0 {
                    self.note_signal(thread.pid, signal);
                }
            }
        }
    }

    /// Returns one thread for each process that gets the signal.
    fn threads_of(&self, owner: SignalOwner) -> Vec<Tid> {
        match owner {
            SignalOwner::Thread(id) | SignalOwner::Process(id) => {
                Vec::from_iter(self.threads.contains_key(&id).then_some(id))
            }
            SignalOwner::Group(group) => {
                let is_member = |pid: &Tid| getpgid(Some(Pid::from_raw(*pid))) == Ok(Pid::from_raw(group));
                self.processes.keys().copied().filter(is_member).collect()
            }
        }
    }
}
