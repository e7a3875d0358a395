//! Takes the stack of a system call or of a pause. That only reads the thread's registers and memory, so it does not change the run.

use super::{
    Inode, Kernel,
    place::{Mapping, mappings},
};
use crate::{
    CodeFile, CodePlace, Stacks,
    cpu::registers,
    fingerprint::mix,
    input::hash_of,
    linux::{
        Tid,
        unwind::{Frame, Layout, StackMemory, UnwindTable},
    },
};
use std::{cell::RefCell, collections::BTreeMap, fs::Metadata, os::unix::fs::MetadataExt, rc::Rc};

/// More frames would mostly tell apart the depths of a recursion.
const FRAMES_MAX: usize = 24;

#[derive(Default)]
pub struct Unwinder {
    pub so_far: Stacks,
    /// The table of each file in `so_far`.
    tables: Vec<Rc<RefCell<UnwindTable>>>,
    /// The positions of these files.
    positions: BTreeMap<Version, usize>,
}

/// A file with the real time of its last change, because a program may overwrite another one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    inode: Inode,
    changed_s: i64,
    changed_ns: i64,
}

impl From<&Metadata> for Version {
    fn from(status: &Metadata) -> Version {
        Version { inode: Inode::from(status), changed_s: status.ctime(), changed_ns: status.ctime_nsec() }
    }
}

/// A part of a file that a process can execute.
pub struct Code {
    mapping: Mapping,
    /// The position of the file in the [`Unwinder`], once it was in a stack.
    file: Option<usize>,
}

impl Kernel {
    /// Returns the number for the stack of the current call, or 0 if no frame is known. It depends only on the content of
    /// the files and on the offsets in them: addresses differ between processes, and some libraries get random names.
    pub fn stack_of_call(&mut self) -> u64 {
        if let Some(number) = self.call.stack {
            return number;
        }
        let number = self.stack_in_call();
        self.call.stack = Some(number);
        number
    }

    pub(super) fn stack_in_call(&mut self) -> u64 {
        let frames = self.unwind(0, None);
        self.number_of_stack(frames)
    }

    /// Returns the number for the stack of a thread that stands before an instruction.
    pub(super) fn stack_at_breakpoint(&mut self, is_entry: bool) -> u64 {
        // The frame pointer of Go would skip the caller of a function that has not begun.
        let frames = self.unwind(1, is_entry.then_some(registers::AT_ENTRY));
        self.number_of_stack(frames)
    }

    pub(super) fn number_of_stack(&mut self, frames: Vec<CodePlace>) -> u64 {
        let Stacks { files, frames: known } = &mut self.unwinder.so_far;
        let number = frames.iter().fold(0, |hash, place| mix(mix(hash, files[place.file].hash), place.offset));
        if number != 0 {
            known.entry(number).or_insert(frames);
        }
        number
    }

    /// Returns the frames up to the first one that is in no file, such as one in generated code. The first frame is that of the
    /// byte before the instruction pointer, after this has advanced by `ahead`.
    fn unwind(&mut self, ahead: u64, mut first_layout: Option<Layout>) -> Vec<CodePlace> {
        let first = registers::frame(&self.thread().tracee.read_registers());
        let mut next = Some(Frame { instruction: first.instruction + ahead, ..first });
        let mut stack = StackMemory::new(self.memory);
        let mut frames = Vec::with_capacity(FRAMES_MAX);
        // The address after a call may belong to the next line, or to the next function.
        while let Some(frame) = next.filter(|_| frames.len() < FRAMES_MAX)
            && let Some(place) = self.place_of(frame.instruction.wrapping_sub(1))
        {
            frames.push(place);
            let layout =
                first_layout.take().or_else(|| self.unwinder.tables[place.file].borrow_mut().layout_at(place.offset));
            next = layout.and_then(|layout| layout.caller(frame, &mut stack));
        }
        frames
    }

    /// Returns the position in the stacks of a file that the current thread has mapped.
    pub(super) fn position_of(&mut self, mapping: &Mapping) -> Option<usize> {
        self.unwinder.add_file(self.current, mapping, |inode| self.inodes.hash_of_input(inode))
    }

    fn place_of(&mut self, address: u64) -> Option<CodePlace> {
        let tid = self.current;
        let pid = self.thread().pid;
        let all = self.processes.get_mut(&pid)?.code.get_or_insert_with(|| code_of(tid));
        let (offset, code) = all.iter_mut().find_map(|code| Some((code.mapping.offset_of(address)?, code)))?;
        if code.file.is_none() {
            code.file = self.unwinder.add_file(tid, &code.mapping, |inode| self.inodes.hash_of_input(inode));
        }
        Some(CodePlace { file: code.file?, offset })
    }
}

fn code_of(tid: Tid) -> Vec<Code> {
    let executable = mappings(tid).into_iter().filter(|mapping| mapping.is_private_code);
    executable.map(|mapping| Code { mapping, file: None }).collect()
}

impl Unwinder {
    /// Returns the position of a file that a thread has mapped, or `None` if it was deleted or cannot be read.
    fn add_file(&mut self, tid: Tid, mapping: &Mapping, known_hash: impl Fn(Inode) -> Option<u64>) -> Option<usize> {
        let (file, path) = mapping.open(tid)?;
        let status = file.metadata().ok()?;
        let version = Version::from(&status);
        if let Some(position) = self.positions.get(&version) {
            return Some(*position);
        }

        let length = status.len();
        let hash = known_hash(version.inode).unwrap_or_else(|| hash_of(&file, length));
        let files = &mut self.so_far.files;
        let position = files.iter().position(|known| known.hash == hash).unwrap_or(files.len());
        if position == files.len() {
            self.tables.push(RefCell::new(UnwindTable::read(&file)?).into());
            files.push(CodeFile { path, length, hash });
        }
        self.positions.insert(version, position);
        Some(position)
    }
}
