//! Finds the caller of a function: by the call frame information of its file, or in Go by the frame pointer.

use super::{
    Memory, PAGE_BYTES_MIN, Pointer,
    elf::{self, Elf},
};
use crate::cpu::registers::{FRAME_POINTER, RETURN_ADDRESS, STACK_POINTER, VENDOR};
use gimli::{BaseAddresses, CfaRule, EhFrame, EhFrameHdr, LittleEndian, RegisterRule, UnwindContext, UnwindSection};
use nix::libc::Elf64_Phdr;
use rustc_hash::FxHashMap;
use std::fs::File;

const WORD_BYTES: u8 = 8;

/// The registers of a function that waits for the end of a call.
#[derive(Clone, Copy)]
pub struct Frame {
    pub instruction: u64,
    pub stack: u64,
    /// The frame pointer.
    pub base: u64,
    /// The link register, if the processor has one. It is known only in the innermost frame.
    pub link: Option<u64>,
}

/// The places of the caller's registers, as distances from the canonical frame address (CFA), which is its stack pointer.
#[derive(Clone, Copy)]
pub struct Layout {
    pub cfa: Cfa,
    /// `None` if it is in the link register.
    pub return_address: Option<i64>,
    /// `None` if the function has not changed the frame pointer.
    pub base: Option<i64>,
}

#[derive(Clone, Copy)]
pub enum Cfa {
    FromStack(i64),
    FromBase(i64),
}

/// Go has no `.eh_frame`, but each of its functions that calls another one keeps a frame pointer.
const IN_GO: Layout = Layout { cfa: Cfa::FromBase(16), return_address: Some(-8), base: Some(-16) };

impl Layout {
    pub fn caller(self, callee: Frame, stack: &mut StackMemory) -> Option<Frame> {
        let cfa = match self.cfa {
            Cfa::FromStack(distance) => callee.stack.checked_add_signed(distance)?,
            Cfa::FromBase(distance) => callee.base.checked_add_signed(distance)?,
        };
        let mut saved = |distance| stack.word(cfa.checked_add_signed(distance)?);
        let base = self.base.map_or(Some(callee.base), &mut saved)?;
        let instruction = self.return_address.map_or(callee.link, saved)?;
        Some(Frame { instruction, stack: cfa, base, link: None })
    }
}

/// The memory of a stopped thread. It keeps the last page, because most frames are much smaller than one.
pub struct StackMemory {
    memory: Memory,
    start: Option<u64>,
    page: Vec<u8>,
}

impl StackMemory {
    pub fn new(memory: Memory) -> StackMemory {
        StackMemory { memory, start: None, page: Vec::new() }
    }

    fn word(&mut self, address: u64) -> Option<u64> {
        let start = address - address % PAGE_BYTES_MIN;
        if self.start != Some(start) {
            self.page = self.memory.read_array(Pointer::new(start), PAGE_BYTES_MIN as usize).ok()?;
            self.start = Some(start);
        }
        self.page[(address - start) as usize..].first_chunk().copied().map(u64::from_le_bytes)
    }
}

#[derive(Default)]
struct Section {
    address: u64,
    bytes: Vec<u8>,
}

/// The call frame information of a program or a library. `strip` does not remove it.
pub struct UnwindTable {
    segments: Vec<Elf64_Phdr>,
    /// `.eh_frame`, and `.eh_frame_hdr`, which a static program may lack.
    descriptions: Section,
    index: Section,
    has_go: bool,
    /// The results so far, by their offset.
    layouts: FxHashMap<u64, Option<Layout>>,
}

impl UnwindTable {
    /// Returns `None` for a file of another kind.
    pub fn read(file: &File) -> Option<UnwindTable> {
        let elf = Elf::open(file)?;
        let sections = elf.sections().unwrap_or_default();
        let read = |name: &str| {
            let header = sections.get(name)?;
            Some(Section { address: header.sh_addr, bytes: elf.bytes(header.sh_offset, header.sh_size)? })
        };
        Some(UnwindTable {
            segments: elf.loaded().copied().collect(),
            descriptions: read(".eh_frame").unwrap_or_default(),
            index: read(".eh_frame_hdr").unwrap_or_default(),
            has_go: elf::has_go(file),
            layouts: FxHashMap::default(),
        })
    }

    /// Returns the layout of the frame for the instruction at this offset of the file. It is `None` for the first function
    /// of a thread, and for the rare frames that need other registers, such as that of a signal.
    pub fn layout_at(&mut self, offset: u64) -> Option<Layout> {
        if let Some(known) = self.layouts.get(&offset) {
            return *known;
        }
        let layout = self.address_of(offset).and_then(|address| self.decode(address));
        self.layouts.insert(offset, layout);
        layout
    }

    fn address_of(&self, offset: u64) -> Option<u64> {
        let segment = self.segments.iter().find(|segment| offset.wrapping_sub(segment.p_offset) < segment.p_filesz)?;
        segment.p_vaddr.checked_add(offset.wrapping_sub(segment.p_offset))
    }

    fn decode(&self, address: u64) -> Option<Layout> {
        let bases =
            BaseAddresses::default().set_eh_frame(self.descriptions.address).set_eh_frame_hdr(self.index.address);
        let mut descriptions = EhFrame::new(&self.descriptions.bytes, LittleEndian);
        descriptions.set_vendor(VENDOR);
        let index = EhFrameHdr::new(&self.index.bytes, LittleEndian).parse(&bases, WORD_BYTES).ok();
        let found = match index.as_ref().and_then(|index| index.table()) {
            Some(table) => table.fde_for_address(&descriptions, &bases, address, EhFrame::cie_from_offset),
            None => descriptions.fde_for_address(&bases, address, EhFrame::cie_from_offset),
        };
        // In other languages, the frame pointer may hold any data, which would lead to false frames.
        let Ok(description) = found else { return self.has_go.then_some(IN_GO) };

        let mut context = UnwindContext::new();
        let row = description.unwind_info_for_address(&descriptions, &bases, &mut context, address).ok()?;
        let cfa = match *row.cfa() {
            CfaRule::RegisterAndOffset { register: STACK_POINTER, offset } => Cfa::FromStack(offset),
            CfaRule::RegisterAndOffset { register: FRAME_POINTER, offset } => Cfa::FromBase(offset),
            _ => return None,
        };
        let place_of = |register| match row.register(register) {
            None | Some(RegisterRule::SameValue) => Some(None),
            Some(RegisterRule::Offset(distance)) => Some(Some(distance)),
            Some(_) => None,
        };
        Some(Layout { cfa, return_address: place_of(RETURN_ADDRESS)?, base: place_of(FRAME_POINTER)? })
    }
}
