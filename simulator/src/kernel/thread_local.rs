//! Finds the variables of a thread for gdb.
//!
//! The loader numbers the modules that have such variables in the order of its list, from 1. A word near the thread
//! pointer leads to a table with the block of each module. After `dlclose`, the numbers of later modules may differ.

use super::layout::Layout;
use crate::{
    cpu::registers,
    linux::{Memory, Pointer, Tid},
};
use nix::libc::{AT_PHDR, AT_PHNUM, PT_TLS};

/// Offsets in `struct link_map`.
const NAME: u64 = 8;
const NEXT: u64 = 24;
const PREVIOUS: u64 = 32;
/// The offsets of `e_phoff` and `e_phnum`, and the size of a program header.
const HEADERS: u64 = 32;
const HEADER_COUNT: u64 = 56;
const HEADER_BYTES: u64 = 56;
/// A damaged list may have a cycle.
const MODULES_MAX: usize = 4096;
const MUSL_LOADER: &[u8] = b"/lib/ld-musl";

/// Returns the address of a module's block. `module` is its `struct link_map`, or 0 for a static program.
pub(super) fn block(tid: Tid, layout: &Layout, module: u64) -> Option<u64> {
    let mut number = 1;
    for earlier in list(tid, module, PREVIOUS).skip(1) {
        number += u64::from(has_variables(tid, layout, earlier)?);
    }
    let is_musl = |module: u64| {
        let name = Pointer::<u8>::new(word(tid, module, NAME).unwrap_or(0));
        Memory(tid).read_array(name, MUSL_LOADER.len()).is_ok_and(|start| start == MUSL_LOADER)
    };
    let has_musl = list(tid, module, PREVIOUS).chain(list(tid, module, NEXT)).any(is_musl);
    let entry_bytes = if has_musl { 8 } else { 16 };
    let table = Memory(tid).read(registers::thread_table(tid, has_musl)).ok()?;
    // glibc allocates some blocks only at their first use.
    word(tid, table, number * entry_bytes).filter(|block| ![0, u64::MAX].contains(block))
}

fn word(tid: Tid, address: u64, offset: u64) -> Option<u64> {
    Memory(tid).read(Pointer::new(address.checked_add(offset)?)).ok()
}

fn list(tid: Tid, first: u64, link: u64) -> impl Iterator<Item = u64> {
    let modules = std::iter::successors(Some(first), move |module| word(tid, *module, link));
    modules.take_while(|module| *module != 0).take(MODULES_MAX)
}

fn has_variables(tid: Tid, layout: &Layout, module: u64) -> Option<bool> {
    let base = word(tid, module, 0)?;
    // A program with fixed addresses has no base.
    let (headers, count) = match base {
        0 => (layout.get(AT_PHDR), layout.get(AT_PHNUM)),
        _ => (base.checked_add(word(tid, base, HEADERS)?)?, word(tid, base, HEADER_COUNT)? & 0xffff),
    };
    Some((0..count).filter_map(|index| word(tid, headers, index * HEADER_BYTES)).any(|kind| kind as u32 == PT_TLS))
}
