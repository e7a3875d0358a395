//! Records the [timeline](crate::timeline). All of this only reads the state of the simulation, so the run stays the same.

mod files;
mod waits;

use super::{Kernel, real_status};
use crate::{
    linux::Tid,
    net::{Network, SocketId},
    timeline::{Action, BYTES_MAX, Event, Recording},
};
use bytes::Bytes;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufWriter, Write},
    net::SocketAddr,
};

pub struct Timeline {
    file: BufWriter<File>,
    length: u64,
    waits_at: Option<u64>,
    /// The process that has opened each connection. The one that closes it may have ended by then.
    openers: BTreeMap<SocketId, Tid>,
    files: files::Files,
}

impl Timeline {
    pub(super) fn create(recording: &Recording) -> io::Result<Timeline> {
        Ok(Timeline {
            file: BufWriter::new(File::create(&recording.file)?),
            length: 0,
            waits_at: recording.waits_at,
            openers: BTreeMap::new(),
            files: files::Files::default(),
        })
    }

    pub(super) fn finish(mut self, network: &mut Network) -> io::Result<()> {
        self.add_packets(network)?;
        self.file.flush()
    }

    fn add_packets(&mut self, network: &mut Network) -> io::Result<()> {
        for (time, packet) in network.captured.iter_mut().flat_map(std::mem::take) {
            self.add(Event {
                time: time.cast_unsigned(),
                process: 0,
                stack: 0,
                action: Action::Packet(packet.into()),
            })?;
        }
        Ok(())
    }

    fn add(&mut self, event: Event) -> io::Result<()> {
        if self.length < BYTES_MAX {
            self.length += event.write(&mut self.file)?;
            if self.length >= BYTES_MAX {
                Event { action: Action::Full, ..event }.write(&mut self.file)?;
            }
        }
        Ok(())
    }
}

impl Kernel {
    pub(super) fn trace(&mut self, process: Tid, stack: u64, action: Action) {
        let Some(timeline) = &mut self.timeline else { return };
        let event = Event { time: self.now.cast_unsigned(), process: process.cast_unsigned(), stack, action };
        if let Err(error) = timeline.add_packets(&mut self.network).and_then(|()| timeline.add(event)) {
            self.fail(format!("the timeline cannot be written: {error}"));
        }
    }

    /// Adds an action of the current call.
    fn trace_call(&mut self, action: Action) {
        let pid = self.thread().pid;
        let stack = if pid == self.first { 0 } else { self.stack_in_call() };
        self.trace(pid, stack, action);
    }

    pub(super) fn trace_program(&mut self, pid: Tid) {
        if self.timeline.is_none() {
            return;
        }
        let path = |number| Some(fs::read_link(format!("/proc/{pid}/fd/{number}")).ok()?.display().to_string());
        let outputs = [2, 1].into_iter().filter_map(path).collect();
        let name = real_status(pid).map(|mut fields| fields.swap_remove(2)).unwrap_or_default();
        let host = self.network.hosts[self.threads[&pid].host].address();
        self.trace(pid, 0, Action::Execute { name, host, outputs });
    }

    pub fn trace_open(&mut self, socket: SocketId) {
        let Some(timeline) = &mut self.timeline else { return };
        timeline.openers.insert(socket, self.threads[&self.current].pid);
        if let Some(flow) = self.network.flow(socket, None) {
            self.trace_call(Action::Open(flow));
        }
    }

    pub(super) fn trace_close(&mut self, socket: SocketId) {
        if let Some(pid) = self.timeline.as_mut().and_then(|timeline| timeline.openers.remove(&socket))
            && let Some(flow) = self.network.flow(socket, None)
        {
            self.trace(pid, 0, Action::Close(flow));
        }
    }

    pub fn trace_relay(&mut self, sockets: [SocketId; 2]) {
        if let [Some(source), Some(target)] = sockets.map(|socket| self.network.flow(socket, None)) {
            self.trace(self.first, 0, Action::Relay([source.id.reversed(), target.id]));
        }
    }

    /// Returns a copy of bytes if there is a timeline.
    pub fn for_timeline(&self, bytes: &[u8]) -> Option<Bytes> {
        (self.timeline.is_some() && !bytes.is_empty()).then(|| Bytes::copy_from_slice(bytes))
    }

    pub fn trace_send(&mut self, socket: SocketId, peer: Option<SocketAddr>, bytes: Bytes) {
        if let Some(flow) = self.network.flow(socket, peer) {
            self.trace_call(Action::Send(flow, bytes));
        }
    }

    pub fn trace_receive(&mut self, socket: SocketId, peer: Option<SocketAddr>, bytes: &[u8]) {
        if let Some(bytes) = self.for_timeline(bytes)
            && let Some(flow) = self.network.flow(socket, peer)
        {
            let pid = self.thread().pid;
            self.trace(pid, 0, Action::Receive(flow.reversed(), bytes));
        }
    }
}
