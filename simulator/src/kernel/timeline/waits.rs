//! Adds to the timeline what the threads of a process wait for.

use crate::{
    calls,
    kernel::{FileId, Kernel, Kind},
    linux::{Memory, Tid},
    net::SocketId,
    timeline::{Action, WaitingThread},
};
use std::{collections::BTreeSet, mem};

impl Kernel {
    /// Runs between two turns.
    pub(in crate::kernel) fn trace_waits_if_due(&mut self) {
        let now = self.now.cast_unsigned();
        if self.timeline.as_mut().and_then(|timeline| timeline.waits_at.take_if(|time| *time <= now)).is_some() {
            Vec::from_iter(self.processes.keys().copied()).into_iter().for_each(|pid| self.trace_waits(pid));
        }
    }

    pub fn trace_waits(&mut self, pid: Tid) {
        let Some(process) = self.processes.get(&pid).filter(|_| self.timeline.is_some() && pid != self.first) else {
            return;
        };
        let files = BTreeSet::from_iter(process.descriptors.values().copied());
        let threads = process.threads.clone().into_iter().filter_map(|tid| self.waiting_thread(tid)).collect();
        let mut sockets = Vec::from_iter(files.into_iter().filter_map(|file| self.socket_of(file)));
        sockets.retain(|socket| self.network.is_forgotten(*socket));
        let forgotten = sockets.into_iter().filter_map(|socket| self.network.flow(socket, None)).collect();
        self.trace(pid, 0, Action::Wait { threads, forgotten });
    }

    fn waiting_thread(&mut self, tid: Tid) -> Option<WaitingThread> {
        let call = self.threads[&tid].call.as_ref().filter(|call| call.is_resumed)?;
        let name = calls::name(call.number);
        let since = call.begun.cast_unsigned();
        let flow = call.file.and_then(|file| self.socket_of(file)).and_then(|socket| self.network.flow(socket, None));
        let current = mem::replace(&mut self.current, tid);
        let memory = mem::replace(&mut self.memory, Memory(tid));
        let stack = self.stack_in_call();
        self.current = current;
        self.memory = memory;
        Some(WaitingThread { thread: tid.cast_unsigned(), call: name, since, flow, stack })
    }

    fn socket_of(&mut self, file: FileId) -> Option<SocketId> {
        if let Kind::Socket(socket) = self.file(file).kind { Some(socket) } else { None }
    }
}
