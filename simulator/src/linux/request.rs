//! The requests of ptrace(2), each with the type of its data.

use super::{Plain, Tid};
use nix::{errno::Errno, libc::*};
use std::marker::PhantomData;

/// PTRACE_PEEKSIGINFO_SHARED.
pub const OF_PROCESS: u32 = 1;

/// The requests whose data is a number.
#[derive(Clone, Copy)]
#[repr(u32)]
pub enum Command {
    Seize = PTRACE_SEIZE,
    Continue = PTRACE_CONT,
    Step = PTRACE_SINGLESTEP,
    FinishCall = PTRACE_SYSCALL,
    Interrupt = PTRACE_INTERRUPT,
    Detach = PTRACE_DETACH,
}

impl Command {
    pub fn send(self, tid: Tid, number: i32) -> Result<(), Errno> {
        // SAFETY: these requests use no memory of this process.
        Errno::result(unsafe { ptrace(self as c_uint, tid, 0_u64, number as u64) }).map(drop)
    }
}

/// A request that reads or fills exactly one `T`. Only this file can create one.
pub struct Request<T>(c_uint, PhantomData<T>);

pub const GET_CALL: Request<CallInfo> = Request(PTRACE_GET_SYSCALL_INFO, PhantomData);
pub const GET_EVENT_MESSAGE: Request<u64> = Request(PTRACE_GETEVENTMSG, PhantomData);
pub const GET_SIGNAL: Request<SignalInfo> = Request(PTRACE_GETSIGINFO, PhantomData);
pub const SET_SIGNAL: Request<SignalInfo> = Request(PTRACE_SETSIGINFO, PhantomData);
pub const GET_BLOCKED: Request<u64> = Request(PTRACE_GETSIGMASK, PhantomData);
pub const SET_BLOCKED: Request<u64> = Request(PTRACE_SETSIGMASK, PhantomData);

impl<T: Plain> Request<T> {
    /// Has no effect if the thread was killed.
    pub fn send(self, tid: Tid, value: &mut T) {
        // SAFETY: the request uses one `T`, for which each pattern of bits is valid. Those for the call and for the
        // blocked signals take its size as their address, and the others ignore that.
        let result = unsafe { ptrace(self.0, tid, size_of::<T>(), &raw mut *value) };
        check(result, self.0);
    }

    /// Returns zeros if the thread was killed.
    pub fn get(self, tid: Tid) -> T {
        let mut value = T::zeroed();
        self.send(tid, &mut value);
        value
    }
}

/// Reads the beginning of a set of registers, such as NT_PRSTATUS. Returns zeros if the thread was killed.
pub fn read_set<T: Plain>(tid: Tid, set: i32) -> T {
    let mut value = T::zeroed();
    let mut room = iovec { iov_base: (&raw mut value).cast(), iov_len: size_of::<T>() };
    // SAFETY: the kernel writes the length and at most one `T`, for which each pattern of bits is valid.
    check(unsafe { ptrace(PTRACE_GETREGSET, tid, set as usize, &raw mut room) }, PTRACE_GETREGSET);
    value
}

/// Writes the beginning of a set of registers. Has no effect if the thread was killed.
pub fn write_set<T: Plain>(tid: Tid, set: i32, mut value: T) {
    let mut room = iovec { iov_base: (&raw mut value).cast(), iov_len: size_of::<T>() };
    // SAFETY: the kernel reads at most one `T`, and writes only the length.
    check(unsafe { ptrace(PTRACE_SETREGSET, tid, set as usize, &raw mut room) }, PTRACE_SETREGSET);
}

/// Replaces bytes within one word in the memory of a thread, also in its code, and returns the old ones.
pub fn replace_bytes<const N: usize>(tid: Tid, address: u64, bytes: [u8; N]) -> Option<[u8; N]> {
    let mut word = [0_u8; size_of::<u64>()];
    let position = address as usize % word.len();
    let start = address - position as u64;
    // SAFETY: the kernel writes one word. Unlike the function of the C library, the call returns only whether it has failed.
    let result = unsafe { syscall(SYS_ptrace, u64::from(PTRACE_PEEKTEXT), i64::from(tid), start, &raw mut word) };
    Errno::result(result).ok()?;
    let old = std::mem::replace(word[position..].first_chunk_mut()?, bytes);
    // SAFETY: the request uses no memory of this process.
    Errno::result(unsafe { ptrace(PTRACE_POKETEXT, tid, start, u64::from_le_bytes(word)) }).ok().map(|_| old)
}

/// Returns the signals that wait for a thread, or with [`OF_PROCESS`] for its process.
pub fn queued_signals(tid: Tid, flags: u32) -> Vec<SignalInfo> {
    let mut all = Vec::new();
    loop {
        let mut signals = [SignalInfo::zeroed(); 8];
        let query = ptrace_peeksiginfo_args { off: all.len() as u64, flags, nr: signals.len() as i32 };
        // SAFETY: the kernel reads the query, and writes at most `nr` signals.
        let count = unsafe { ptrace(PTRACE_PEEKSIGINFO, tid, &raw const query, signals.as_mut_ptr()) };
        check(count, PTRACE_PEEKSIGINFO);
        all.extend(&signals[..count.max(0) as usize]);
        if count < signals.len() as i64 {
            return all;
        }
    }
}

/// A request to a stopped thread fails only if that was killed.
pub fn check(result: i64, request: c_uint) {
    let result = Errno::result(result);
    assert!(matches!(result, Ok(_) | Err(Errno::ESRCH)), "the request {request:#x} of ptrace has failed: {result:?}");
}

/// The beginning of a `struct ptrace_syscall_info`, without its union.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct CallInfo {
    kind_of_stop: u32,
    architecture: u32,
    pub instruction_pointer: u64,
    stack_pointer: u64,
    /// The number at the beginning of a call, and the result at its end.
    pub number_or_result: i64,
    pub arguments: [u64; 6],
}

/// A `siginfo_t` with the fields of SIGCHLD. `libc` cannot change those. The first three are the same for all signals.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct SignalInfo {
    pub number: i32,
    error: i32,
    pub code: i32,
    padding: i32,
    pub sender: Tid,
    user: u32,
    status: i32,
    more_padding: i32,
    pub user_time: clock_t,
    pub system_time: clock_t,
    rest: [u64; 10],
}
