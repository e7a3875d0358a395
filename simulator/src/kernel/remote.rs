//! The part of gdb's remote serial protocol that reads a process, sets breakpoints and goes on. A write to memory or to a
//! register would make another run, so it is refused.

use super::{Kernel, debugger::Session, layout::Layout, real_status, thread_local};
use crate::{
    cpu::registers,
    linux::{Memory, Pointer, Tid, descriptor},
};
use nix::unistd::geteuid;
use std::{
    io::{BufRead, BufReader, ErrorKind, Read, Write},
    os::unix::net::{UnixListener, UnixStream},
};

/// The greatest length of a packet, and of the memory in one answer, in bytes.
const PACKET_BYTES: usize = 0x4000;
const READ_BYTES_MAX: usize = PACKET_BYTES / 2;
const OK: &str = "OK";
const ERROR: &str = "E01";

pub struct Connection(BufReader<UnixStream>);

/// The way in which gdb lets the threads go on. It expects no news of the others.
#[derive(Default)]
pub struct Order {
    pub stepping: Option<Tid>,
    continued: Vec<Tid>,
    continues_all: bool,
}

impl Order {
    /// Reads actions such as `s:1f;c`. Signals are left out, because the simulator delivers them.
    fn parse(actions: &str) -> Order {
        let mut order = Order::default();
        for action in actions.split(';') {
            let tid = action.split_once(':').and_then(|(_, tid)| number(tid)).map(|tid| tid as Tid);
            match tid {
                Some(tid) if action.starts_with(['s', 'S']) => order.stepping = Some(tid),
                Some(tid) => order.continued.push(tid),
                None => order.continues_all = true,
            }
        }
        order
    }

    pub fn continues(&self, tid: Tid) -> bool {
        self.continues_all || self.continued.contains(&tid)
    }
}

impl Connection {
    /// Returns a waiting connection, unless another user has made it.
    pub fn accept(listener: &UnixListener) -> Option<Connection> {
        let (stream, _) = listener.accept().ok()?;
        (descriptor::peer_user(&stream)? == geteuid().as_raw()).then(|| Connection(BufReader::new(stream)))
    }

    /// If gdb has gone, the next read shows that.
    pub fn send(&mut self, data: &[u8]) {
        let mut packet = vec![b'$'];
        for byte in data {
            match b"#$}*".contains(byte) {
                true => packet.extend([b'}', byte ^ 0x20]),
                false => packet.push(*byte),
            }
        }
        let checksum = packet[1..].iter().fold(0_u8, |sum, byte| sum.wrapping_add(*byte));
        packet.extend(format!("#{checksum:02x}").bytes());
        let _gone = self.0.get_mut().write_all(&packet);
    }

    /// gdb reports an error if the socket is closed before it has acknowledged the last packet.
    pub fn await_acknowledgement(&mut self) {
        let _gone = self.0.skip_until(b'+');
    }

    /// A local socket damages no packet, so checksums and acknowledgements are skipped.
    fn receive(&mut self) -> Option<String> {
        let mut packet = Vec::new();
        self.0.skip_until(b'$').ok()?;
        self.0.by_ref().take(PACKET_BYTES as u64).read_until(b'#', &mut packet).ok()?;
        packet.pop_if(|last| *last == b'#')?;
        self.0.read_exact(&mut [0; 2]).ok()?;
        self.0.get_mut().write_all(b"+").ok()?;
        Some(String::from_utf8_lossy(&packet).into_owned())
    }

    /// Returns whether gdb has asked for a stop, or has gone. It sends nothing else while the threads run.
    pub fn is_interrupted(&mut self) -> bool {
        let _same_socket = self.0.get_ref().set_nonblocking(true);
        let read = self.0.read(&mut [0]);
        let _same_socket = self.0.get_ref().set_nonblocking(false);
        !read.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }
}

/// Returns the number that a signal of Linux has in the protocol.
pub fn signal_for_gdb(signal: i32) -> u64 {
    const UNKNOWN: u64 = 143;
    const STANDARD: [u64; 32] = [
        0, 1, 2, 3, 4, 5, 6, 10, 8, 9, 30, 11, 31, 13, 14, 15, UNKNOWN, 20, 19, 17, 18, 21, 22, 16, 24, 25, 26, 27, 28,
        23, 32, 12,
    ];
    match signal {
        0..32 => STANDARD[signal as usize],
        32 => 77,
        33..64 => signal as u64 + 12,
        64 => 78,
        _ => UNKNOWN,
    }
}

fn number(digits: &str) -> Option<u64> {
    u64::from_str_radix(digits, 16).ok()
}

/// Reads `ADDRESS,LENGTH`.
fn extent(text: &str) -> Option<(u64, usize)> {
    let (address, length) = text.split_once(',')?;
    Some((number(address)?, (number(length)? as usize).min(READ_BYTES_MAX)))
}

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

impl Kernel {
    /// Answers requests until gdb gives an order. Returns `None` if it has ended the session.
    pub(super) fn answer_gdb(&self, session: &mut Session) -> Option<Order> {
        loop {
            let request = session.connection.receive()?;
            if let Some(actions) = request.strip_prefix("vCont;") {
                return Some(Order::parse(actions));
            }
            let answer = match request.strip_prefix("qXfer:auxv:read::") {
                Some(part) => self.processes.get(&session.pid).and_then(|it| auxiliary_vector(&it.layout, part)),
                None => self.answer_in_text(session, &request).map(String::into_bytes),
            };
            session.connection.send(&answer.unwrap_or(ERROR.into()));
            // `kill` only ends the session, too.
            if request.starts_with(['D', 'k']) || request.starts_with("vKill") {
                session.connection.await_acknowledgement();
                return None;
            }
        }
    }

    /// An empty answer says that the request is unknown.
    fn answer_in_text(&self, session: &mut Session, request: &str) -> Option<String> {
        let threads = &self.processes.get(&session.pid)?.threads;
        let thread = |digits| number(digits).map(|tid| tid as Tid).filter(|tid| threads.contains(tid));
        let memory = Memory(*threads.last()?);
        let name_length =
            if request.starts_with(['q', 'Q', 'v', 'Z', 'z']) { request.find([':', ',', ';']) } else { Some(1) };
        let (name, rest) = request.split_at_checked(name_length.unwrap_or(request.len()))?;
        Some(match name {
            "qSupported" => format!("PacketSize={PACKET_BYTES:x};qXfer:auxv:read+;swbreak+;QPassSignals+"),
            "QPassSignals" => {
                session.passed = rest.get(1..)?.split(';').filter_map(number).collect();
                OK.to_owned()
            }
            "qGetTLSAddr" => {
                let [tid, offset, module] = Vec::from_iter(rest.get(1..)?.split(','))[..] else { return None };
                let tid = thread(tid)?;
                let block = thread_local::block(tid, &self.processes[&session.pid].layout, number(module)?)?;
                format!("{:x}", block.checked_add(number(offset)?)?)
            }
            "vCont?" => "vCont;c;C;s;S".to_owned(),
            "qAttached" => "1".to_owned(),
            "?" => format!("T05thread:{:x};", session.stopped),
            "qC" => format!("QC{:x}", session.stopped),
            "qfThreadInfo" => format!("m{}", Vec::from_iter(threads.iter().map(|tid| format!("{tid:x}"))).join(",")),
            "qsThreadInfo" => "l".to_owned(),
            "qThreadExtraInfo" => hexadecimal(real_status(thread(rest.get(1..)?)?)?[2].as_bytes()),
            "T" => thread(rest).map(|_| OK.to_owned())?,
            "H" => {
                if let Some(digits) = rest.strip_prefix('g') {
                    session.chosen = thread(digits).unwrap_or(session.stopped);
                }
                OK.to_owned()
            }
            "g" => self.registers_for_gdb(session.chosen)?,
            "m" => {
                let (address, length) = extent(rest)?;
                let mut bytes = memory.read_array(Pointer::new(address), length).ok()?;
                self.hide_breakpoints(session.pid, address, &mut bytes);
                hexadecimal(&bytes)
            }
            "Z0" => {
                let (address, _) = extent(rest.get(1..)?)?;
                memory.read(Pointer::<u8>::new(address)).ok()?;
                session.breakpoints.insert(address);
                OK.to_owned()
            }
            "z0" => {
                session.breakpoints.remove(&extent(rest.get(1..)?)?.0);
                OK.to_owned()
            }
            "D" | "vKill" => OK.to_owned(),
            "G" | "P" | "M" | "X" => return None,
            _ => String::new(),
        })
    }

    fn registers_for_gdb(&self, tid: Tid) -> Option<String> {
        let all = self.threads.contains_key(&tid).then(|| self.registers_of(tid))?;
        let digits = |byte: Option<u8>| byte.map_or("xx".to_owned(), |byte| hexadecimal(&[byte]));
        Some(registers::for_gdb(tid, &all).into_iter().map(digits).collect())
    }
}

/// gdb finds the address of the program and its libraries by this vector.
fn auxiliary_vector(layout: &Layout, part: &str) -> Option<Vec<u8>> {
    let (offset, length) = extent(part)?;
    let vector = layout.vector_bytes();
    let rest = vector.get(offset as usize..)?;
    let mark = if rest.len() > length { b"m" } else { b"l" };
    Some([mark, &rest[..rest.len().min(length)]].concat())
}
