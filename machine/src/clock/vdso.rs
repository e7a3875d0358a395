//! Lets the functions of the vDSO jump to code that returns the time of a node's clock.
//!
//! The methods that concern other processes allocate no memory, so that the tracer can call them.

use super::times::Times;
use std::{
    io,
    ops::Range,
    sync::atomic::{Ordering, fence},
};
use whitewater_linux::{
    clock_code::{COUNTER, TIMES, code},
    cpu::JUMP_BYTES_MAX,
    vdso::{self, CLOCKS, Mapping, Patch},
};

/// The changes to the vDSO.
pub(super) struct Vdso {
    /// The offset of our code, behind everything that programs use.
    room: u64,
    /// Our code, and then the jumps to it. The last one tells whether a process has all of them.
    patches: Vec<Patch>,
    /// The bytes that the last patch replaces.
    original: [u8; JUMP_BYTES_MAX],
}

impl Vdso {
    /// Finds the places in the vDSO of this process, which is not changed.
    ///
    /// # Errors
    /// Returns an error if the harness has no code for this processor, or if the vDSO has an unknown form.
    pub fn read() -> io::Result<Vdso> {
        let code = code().ok_or(io::ErrorKind::Unsupported)?;
        let unused = vdso::unused_offsets()?;
        let room = unused.start.next_multiple_of(64);
        if room + code.len() as u64 > unused.end {
            return Err(io::Error::other("the code with which processes read the time has no room for a change"));
        }
        let mut patches = vec![Patch { offset: room, code: code.to_vec() }];
        // Our code begins with the offsets of its functions.
        for ((name, _), target) in CLOCKS.iter().zip(code.as_chunks().0).rev() {
            patches.push(vdso::jump(vdso::offset_of(name)?, room + u64::from_le_bytes(*target))?);
        }
        let mut original = [0; JUMP_BYTES_MAX];
        Mapping::own()?.read(patches[CLOCKS.len()].offset, &mut original)?;
        Ok(Vdso { room, patches, original })
    }

    /// Returns whether a process has our code.
    pub fn is_replaced(&self, pid: u32) -> io::Result<bool> {
        self.has_jumps(&Mapping::of(pid)?)
    }

    fn has_jumps(&self, mapping: &Mapping) -> io::Result<bool> {
        let last = &self.patches[CLOCKS.len()];
        let mut bytes = [0; JUMP_BYTES_MAX];
        mapping.read(last.offset, &mut bytes)?;
        match bytes {
            _ if bytes.starts_with(&last.code) => Ok(true),
            _ if bytes == self.original => Ok(false),
            _ => Err(io::ErrorKind::InvalidData.into()),
        }
    }

    /// Returns the addresses at which no thread may be when the code is replaced. It would continue in the middle of a
    /// new instruction.
    pub fn replaced(&self, pid: u32) -> io::Result<[Range<u64>; CLOCKS.len()]> {
        let start = vdso::address_in(pid)?;
        let inside = |jump: &Patch| start + jump.offset + 1..start + jump.offset + jump.code.len() as u64;
        Ok(std::array::from_fn(|place| inside(&self.patches[1 + place])))
    }

    /// Makes a process read these times.
    ///
    /// # Errors
    /// Returns an error if the process has ended, or if its memory cannot be written.
    pub fn replace(&self, pid: u32, times: &Times) -> io::Result<Parameters> {
        let mapping = Mapping::of(pid)?;
        if !self.has_jumps(&mapping)? {
            mapping.apply(&self.patches)?;
        }
        let parameters = Parameters { mapping, code: self.room };
        parameters.write(times)?;
        Ok(parameters)
    }
}

/// The parameters of our code in one program, which [`whitewater_linux::clock_code`] describes.
pub(super) struct Parameters {
    mapping: Mapping,
    code: u64,
}

impl Parameters {
    /// Makes the program, which has these times, wait for new ones.
    pub fn lock(&self, times: &Times) -> io::Result<()> {
        self.mapping.write(self.code + COUNTER, &(times.counter + 1).to_ne_bytes())
    }

    pub fn write(&self, times: &Times) -> io::Result<()> {
        self.mapping.write(self.code + TIMES, times.encode().as_flattened())?;
        // Other processors must see the times before the counter.
        fence(Ordering::Release);
        self.mapping.write(self.code + COUNTER, &times.counter.to_ne_bytes())
    }
}
