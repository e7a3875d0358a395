//! The thread that reads and writes the pipes of all nodes. It never blocks on one of them.

use super::router::Router;
use nix::{
    fcntl::{FcntlArg, OFlag, fcntl},
    poll::{PollFd, PollFlags, ppoll},
    sys::time::TimeSpec,
};
use std::{
    io::{ErrorKind, PipeReader, Read, Write},
    os::fd::AsFd,
    process::{ChildStdin, ChildStdout},
    sync::mpsc::Receiver,
    time::{Duration, Instant},
};

/// The number of bytes that are read from one node before the next one has its turn.
const READ_BYTES: usize = 64 << 10;
/// The thread wakes at least this often, so that it notices a busy machine even if no message is due.
const TURN_MAX: Duration = Duration::from_millis(10);

pub(super) type Order = Box<dyn FnOnce(&mut Carrier) + Send>;

pub(super) struct Carrier {
    pub router: Router,
    pub is_over: bool,
    inputs: Vec<Option<ChildStdin>>,
    outputs: Vec<Option<ChildStdout>>,
}

pub(super) fn set_non_blocking(pipe: impl AsFd) {
    fcntl(pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK)).expect("an open pipe takes this flag");
}

impl Carrier {
    pub fn new(router: Router) -> Carrier {
        let (inputs, outputs) = router.nodes.iter().map(|_| (None, None)).unzip();
        Carrier { router, is_over: false, inputs, outputs }
    }

    pub fn connect(&mut self, node: usize, pid: u32, (input, output): (ChildStdin, ChildStdout)) {
        set_non_blocking(&input);
        set_non_blocking(&output);
        (self.inputs[node], self.outputs[node]) = (Some(input), Some(output));
        self.router.start(node, pid);
    }

    /// See [`super::Post::end_silent_nodes`]. Returns whether there was such a node.
    pub fn close_silent(&mut self) -> bool {
        let silent = self.router.nodes.iter_mut().zip(&mut self.inputs).filter(|(node, _)| node.is_silent());
        silent.map(|(node, input)| (node.is_closed, *input) = (true, None)).count() > 0
    }

    pub fn run(&mut self, rung: &PipeReader, orders: &Receiver<Order>) {
        let mut buffer = vec![0; READ_BYTES];
        let mut due = Instant::now();
        while !self.is_over {
            self.note_turn(due);
            let now = Instant::now();
            due = self.router.release(now).map_or(now + TURN_MAX, |next| next.clamp(now, now + TURN_MAX));
            (0..self.inputs.len()).for_each(|node| self.write(node));
            let (readable, is_rung) = self.wait(rung, due);
            due = self.note_turn(due);
            for node in readable {
                self.read(node, &mut buffer);
            }
            if is_rung {
                let _ = (&*rung).read(&mut buffer);
                for order in orders.try_iter() {
                    order(self);
                    due = self.note_turn(due);
                }
            }
        }
    }

    /// Notes by how much the thread is behind this time. Returns the time up to which that is known.
    fn note_turn(&mut self, due: Instant) -> Instant {
        let now = Instant::now();
        if self.router.journal.note_stall(due, now) { now } else { due }
    }

    /// Waits until a pipe is ready, or until a time. Returns the nodes that have output, and whether there are orders.
    fn wait(&self, rung: &PipeReader, until: Instant) -> (Vec<usize>, bool) {
        let open = || self.outputs.iter().enumerate().filter_map(|(node, output)| Some((node, output.as_ref()?)));
        let full = self.inputs.iter().zip(&self.router.nodes).filter(|(_, node)| !node.input.is_empty());
        let mut polls = vec![PollFd::new(rung.as_fd(), PollFlags::POLLIN)];
        polls.extend(open().map(|(_, output)| PollFd::new(output.as_fd(), PollFlags::POLLIN)));
        polls.extend(full.filter_map(|(input, _)| Some(PollFd::new(input.as_ref()?.as_fd(), PollFlags::POLLOUT))));
        let time = TimeSpec::from(until.saturating_duration_since(Instant::now()));
        // An error can only be an interruption by a signal. No pipe is then marked as ready.
        let _ = ppoll(&mut polls, Some(time), None);
        let is_ready = |poll: &PollFd<'_>| poll.any() == Some(true);
        let readable = open().zip(&polls[1..]).filter(|(_, poll)| is_ready(poll)).map(|((node, _), _)| node);
        (readable.collect(), is_ready(&polls[0]))
    }

    fn read(&mut self, node: usize, buffer: &mut [u8]) {
        let Some(output) = &mut self.outputs[node] else { return };
        match output.read(buffer) {
            Ok(count @ 1..) => self.router.read(node, &buffer[..count], Instant::now()),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
            Ok(0) | Err(_) => {
                (self.inputs[node], self.outputs[node]) = (None, None);
                self.router.end(node);
            }
        }
    }

    fn write(&mut self, node: usize) {
        let waiting = &mut self.router.nodes[node].input;
        while let Some(input) = self.inputs[node].as_mut().filter(|_| !waiting.is_empty()) {
            match input.write(waiting.as_slices().0) {
                Ok(count) => drop(waiting.drain(..count)),
                Err(error) if error.kind() == ErrorKind::BrokenPipe => self.inputs[node] = None,
                Err(_) => return,
            }
        }
    }
}
