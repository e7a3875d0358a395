//! Begins the emulation in the process of a command, before it executes its program.

use super::{Owner, call, published};
use crate::forked;
use nix::errno::Errno;
use std::{
    os::unix::{net::UnixStream, process::CommandExt},
    process::{self, Command},
};

pub enum Emulator {
    /// The kernel shows the right IDs, and the process cannot change them.
    NotNeeded,
    Simulator,
    /// The process sends its ID to this stream, and waits for a number. An error becomes that of the command's start.
    Tracer(Result<UnixStream, Errno>),
}

/// Earlier steps of the command must have entered a user namespace that maps `owner`.
pub fn emulate(command: &mut Command, emulator: Emulator, owner: Owner, groups: Vec<u32>) {
    let filter = call::filter();
    let begin = move || {
        match &emulator {
            Emulator::NotNeeded => published::set(0, owner),
            Emulator::Simulator => call::begin_emulation(owner, &groups)?,
            Emulator::Tracer(Err(error)) => return Err((*error).into()),
            Emulator::Tracer(Ok(stream)) => {
                forked::send(stream, [process::id().into()])?;
                forked::receive::<1>(stream)?;
                filter.install()?;
                call::begin_emulation(owner, &groups)?;
            }
        }
        Ok(())
    };
    // SAFETY: the closure makes only system calls, and creates its errors from numbers.
    unsafe { command.pre_exec(begin) };
}
