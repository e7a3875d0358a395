//! Breakpoints in the code of the system, for pauses and for coverage.
//!
//! A breakpoint is a trap in the memory of one process, and its first hit removes it, except at a spin lock. The hit itself
//! takes no virtual time and leaves no trace. Each user keeps its own list of the places that it awaits, and ignores all other
//! hits. So users cannot disturb each other, and none has to remove its breakpoints.

use super::{
    Kernel,
    place::{Mapping, mappings},
    trap_signal::Action,
};
use crate::{
    CodePlace, Functions, Observations, Probes, Runtime,
    cpu::{self, BREAKPOINT},
    guest::Places,
    linux::{Event, PAGE_BYTES_MIN, Pointer, Tid, elf},
};
use nix::libc::SIGTRAP;
use rustc_hash::FxHashSet;
use std::{
    cell::OnceCell,
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read},
    mem,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    rc::Rc,
    time::Instant,
};

/// So many aligned bytes are compared with the file before a single breakpoint is set.
const COMPARED_BYTES: u64 = 16;

#[derive(Default)]
pub struct Breakpoints {
    pub probes: Probes,
    /// Whether the filter of the programs stops the calls that breakpoints have to follow.
    pub are_possible: bool,
    pub so_far: Observations,
    /// The files by their position in the stacks; `None` for one that cannot be read.
    files: BTreeMap<usize, Option<OwnFile>>,
}

/// A program or a library with code of the system.
pub struct OwnFile {
    pub name: String,
    pub bytes: Rc<Vec<u8>>,
    pub functions: Rc<Functions>,
    /// The offsets that have had a breakpoint. A trap at any other one belongs to the program.
    used: FxHashSet<u64>,
    hints: OnceCell<Vec<u64>>,
}

/// The code of an [`OwnFile`] in a process.
#[derive(Clone, PartialEq)]
pub struct Text {
    pub file: usize,
    pub mapping: Mapping,
}

/// The state of a process. A child inherits it with the memory.
#[derive(Clone, Default)]
pub struct ProcessCode {
    pub texts: Vec<Text>,
    /// The texts that have got their breakpoints for coverage.
    pub measured: Vec<Text>,
    /// Whether the process has mapped code, which it does not run before it has closed the file.
    pub is_loading: bool,
    /// Whether `texts` may lack some code.
    pub is_stale: bool,
    /// Whether it has a shared map that it can write to.
    pub has_shared_memory: bool,
    /// The address of an instruction that makes a call.
    pub call_instruction: u64,
    pub trap_action: Action,
}

impl Breakpoints {
    pub fn new(probes: &Probes) -> Breakpoints {
        Breakpoints { probes: probes.clone(), are_possible: probes.need_breakpoints(), ..Breakpoints::default() }
    }

    pub fn file(&self, position: usize) -> &OwnFile {
        self.files[&position].as_ref().expect("only a file that was read has a text")
    }
}

impl OwnFile {
    /// Returns the bytes that a breakpoint replaces.
    fn code_at(&self, offset: u64) -> [u8; BREAKPOINT.len()] {
        *self.bytes[offset as usize..].first_chunk().expect("a place has a whole instruction")
    }

    pub fn entries(&self) -> impl Iterator<Item = u64> {
        self.functions.iter().flat_map(|function| cpu::places(&self.bytes, function, Places::Functions))
    }

    pub fn spin_hints(&self) -> &[u64] {
        self.hints.get_or_init(|| cpu::spin_hints(&self.bytes, &self.functions))
    }

    pub fn is_entry(&self, offset: u64) -> bool {
        self.functions.binary_search_by_key(&offset, |function| function.start).is_ok()
    }
}

impl Kernel {
    /// Sets the breakpoints that the current process lacks. It is about to run.
    pub(super) fn update_breakpoints(&mut self) {
        if mem::take(&mut self.process().own_code.is_stale) {
            if self.breakpoints.probes.coverage.is_some() && self.thread().pid != self.first {
                self.await_functions();
            }
            self.process().preempted.is_complete = false;
        }
        self.await_places();
        self.await_trail();
    }

    /// Reads which files with own code the current process has mapped.
    pub(super) fn find_texts(&mut self) -> Vec<Text> {
        let mut texts = Vec::new();
        for mapping in self.own_mappings() {
            let Some(file) = self.position_of(&mapping) else { continue };
            if !self.breakpoints.files.contains_key(&file) {
                let read = self.read_own_file(&mapping).map_err(|reason| self.note_unreadable(file, reason));
                self.breakpoints.files.insert(file, read.ok());
            }
            if self.breakpoints.files[&file].is_some() {
                texts.push(Text { file, mapping });
            }
        }
        self.process().own_code.texts.clone_from(&texts);
        texts
    }

    pub(super) fn own_mappings(&self) -> Vec<Mapping> {
        let Some(reader) = self.breakpoints.probes.reader.filter(|_| !self.is_spared()) else { return Vec::new() };
        let is_own = |mapping: &Mapping| mapping.is_private_code && (reader.is_own)(Path::new(&mapping.path));
        let runtime = |mapping: &Mapping| Runtime::of_file(mapping.open(self.current)?.0);
        mappings(self.current).into_iter().filter(|it| is_own(it) && runtime(it).is_none()).collect()
    }

    fn read_own_file(&self, mapping: &Mapping) -> Result<OwnFile, String> {
        let reader = self.breakpoints.probes.reader.expect("only a reader finds own code");
        let (mut file, path) = mapping.open(self.current).ok_or("it cannot be opened")?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(|error| error.to_string())?;
        if elf::tests_itself(&bytes) {
            return Err("it checks that its code is unchanged".to_owned());
        }
        let functions = (reader.functions)(&bytes)?;
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        Ok(OwnFile {
            name,
            bytes: bytes.into(),
            functions: functions.into(),
            used: FxHashSet::default(),
            hints: OnceCell::new(),
        })
    }

    fn note_unreadable(&mut self, file: usize, reason: String) {
        self.breakpoints.so_far.unreadable.insert(self.unwinder.so_far.files[file].path.clone(), reason);
    }

    /// Returns the program of the current process, unless any of its code belongs to the system.
    pub(super) fn foreign_program(&self) -> Option<PathBuf> {
        let is_foreign = self.breakpoints.probes.reader.is_some() && self.own_mappings().is_empty();
        fs::read_link(format!("/proc/{}/exe", self.current)).ok().filter(|_| is_foreign)
    }

    pub(super) fn note_foreign_program(&mut self) {
        let entry = self.foreign_program().map(|path| (path, Observations::FOREIGN.to_owned()));
        self.breakpoints.so_far.unreadable.extend(entry);
    }

    /// Sets a breakpoint at each function that no process has run yet.
    fn await_functions(&mut self) {
        let start = Instant::now();
        let program = |pid| fs::read_link(format!("/proc/{pid}/exe")).ok();
        let texts = if program(self.current) == program(self.first) { Vec::new() } else { self.find_texts() };
        let measured = mem::replace(&mut self.process().own_code.measured, texts.clone());
        for text in texts.iter().filter(|text| !measured.contains(text)) {
            let mut offsets = Vec::from_iter(self.breakpoints.file(text.file).entries());
            let hash = self.unwinder.so_far.files[text.file].hash;
            let before = self.breakpoints.probes.coverage.as_ref().and_then(|before| before.get(&hash));
            let reached = self.breakpoints.so_far.reached.entry(text.file).or_default();
            offsets.retain(|offset| !reached.contains(offset) && !before.is_some_and(|it| it.contains(offset)));
            self.set_breakpoints(text, &offsets);
        }
        self.breakpoints.so_far.coverage_cost += start.elapsed();
    }

    /// Sets many breakpoints in the current process, at rising offsets. `text` must come from its present maps.
    pub(super) fn set_breakpoints(&mut self, text: &Text, offsets: &[u64]) {
        let Some(Some(file)) = self.breakpoints.files.get_mut(&text.file) else { return };
        file.used.extend(offsets);
        let write_all = || {
            let memory = File::options().read(true).write(true).open(format!("/proc/{}/mem", self.current))?;
            let mut page = [0; PAGE_BYTES_MIN as usize];
            for offsets in offsets.chunk_by(|one, next| one / PAGE_BYTES_MIN == next / PAGE_BYTES_MIN) {
                let Some(address) = text.mapping.address_of(offsets[0] / PAGE_BYTES_MIN * PAGE_BYTES_MIN) else {
                    continue;
                };
                memory.read_exact_at(&mut page, address)?;
                for offset in offsets {
                    let code = &mut page[(offset % PAGE_BYTES_MIN) as usize..][..BREAKPOINT.len()];
                    // The program or the simulator may have changed the instruction.
                    if *code == file.code_at(*offset) {
                        code.copy_from_slice(&BREAKPOINT);
                    }
                }
                memory.write_all_at(&page, address)?;
            }
            io::Result::Ok(())
        };
        if let Err(error) = write_all() {
            self.note_unreadable(text.file, format!("its code cannot be changed: {error}"));
        }
    }

    /// Returns the place of an address in a process, if that has had a breakpoint.
    fn breakpoint_place(&self, pid: Tid, address: u64) -> Option<CodePlace> {
        let mut texts = self.processes[&pid].own_code.texts.iter();
        let place =
            texts.find_map(|text| Some(CodePlace { file: text.file, offset: text.mapping.offset_of(address)? }))?;
        self.breakpoints.file(place.file).used.contains(&place.offset).then_some(place)
    }

    /// Sets a breakpoint in the current process, at a place that has had one in any process.
    pub(super) fn set_breakpoint(&mut self, address: u64) -> Option<()> {
        let place = self.breakpoint_place(self.threads[&self.current].pid, address)?;
        // munmap(2) causes no stop, so the memory may have another use by now.
        let distance = address % COMPARED_BYTES;
        let present: Vec<u8> =
            self.memory.read_array(Pointer::new(address - distance), COMPARED_BYTES as usize).ok()?;
        let original = &self.breakpoints.file(place.file).bytes[(place.offset - distance) as usize..];
        let mut pairs = present.as_chunks().0.iter().zip(original.as_chunks().0);
        let is_same = pairs.all(|(present, original)| [BREAKPOINT, *original].contains(present));
        is_same.then(|| self.thread().tracee.replace_code(address, BREAKPOINT))?.map(drop)
    }

    /// Replaces the breakpoints in bytes of a process, which begin at this address, with the original code.
    pub(super) fn hide_breakpoints(&self, pid: Tid, start: u64, bytes: &mut [u8]) {
        for (address, byte) in (start..).zip(bytes) {
            let distance = address % BREAKPOINT.len() as u64;
            if *byte == BREAKPOINT[distance as usize]
                && let Some(place) = self.breakpoint_place(pid, address - distance)
            {
                *byte = self.breakpoints.file(place.file).code_at(place.offset)[distance as usize];
            }
        }
    }

    /// Removes the breakpoint that has caused an event, and tells its users. Returns whether there was one.
    pub(super) fn take_hit(&mut self, event: Event) -> bool {
        let start = Instant::now();
        if event != Event::Signal(SIGTRAP) {
            return false;
        }
        let Some(address) = self.thread().tracee.hit() else { return false };
        let Some(place) = self.breakpoint_place(self.threads[&self.current].pid, address) else { return false };
        self.restore_trap_signal();
        if self.pass_hint(address, place) {
            return true;
        }
        let file = self.breakpoints.file(place.file);
        let original = file.code_at(place.offset);
        let is_entry = file.is_entry(place.offset);
        let tracee = &self.thread().tracee;
        tracee.replace_code(address, original);
        tracee.jump(address);

        let Observations { reached, coverage_cost, .. } = &mut self.breakpoints.so_far;
        if is_entry && reached.get_mut(&place.file).is_some_and(|reached| reached.insert(place.offset)) {
            // The stop itself takes about as long as the requests so far.
            *coverage_cost += 2 * start.elapsed();
        }
        self.note_passing(place, is_entry);
        self.offer_pause(address, place);
        true
    }
}
