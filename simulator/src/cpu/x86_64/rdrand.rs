//! Finds the instructions `rdrand` and `rdseed` in a program or a library.
//!
//! Their bytes also occur inside other instructions and in tables between functions. So each match is checked by decoding
//! its function from the start. The tables for unwinding the stack say where functions are, also in a file without symbols.

use crate::linux::{Plain, elf::Elf};
use iced_x86::{Decoder, DecoderOptions, Mnemonic};
use nix::libc::{Elf64_Phdr, PF_X, PT_GNU_EH_FRAME};
use std::{fs::File, ops::Range, os::unix::fs::FileExt};

/// Both instructions have these bytes after their prefixes. The next byte tells them from others.
pub const OPCODE: [u8; 2] = [0x0f, 0xc7];
const OPERAND_BYTE_MIN: u8 = 0xf0;
/// The version and the encodings with which the usual linkers begin `.eh_frame_hdr`. All addresses have 4 bytes then.
const INDEX_FORMAT: [u8; 4] = [1, 0x1b, 0x03, 0x3b];
/// That start, the address of `.eh_frame`, and the number of entries.
const INDEX_HEADER_BYTES: usize = 12;
const ENTRY_BYTES: usize = 8;
/// The place of the function's address in a frame description. The function's length follows.
const FUNCTION_FIELD: u64 = 8;
/// Code is searched in blocks of this size, which stay in the CPU's cache and need no new pages.
const BLOCK_BYTES: u64 = 128 << 10;

/// Returns the offset in the file of each such instruction's [`OPCODE`]. A file of another kind has none.
pub fn random_instructions(file: &File) -> Vec<u64> {
    Elf::open(file).and_then(|elf| elf.random_instructions()).unwrap_or_default()
}

pub fn is_random(mnemonic: Mnemonic) -> bool {
    matches!(mnemonic, Mnemonic::Rdrand | Mnemonic::Rdseed)
}

/// Returns the positions at which the bytes look like one of the instructions.
fn matches(code: &[u8]) -> Vec<usize> {
    const ONES: u64 = u64::MAX / 0xff;
    // A program may have 100 MB of code, so this tests eight positions at once: a match makes a byte of `differences` 0.
    let firsts = code.as_chunks().0.iter();
    let seconds = code.get(1..).unwrap_or_default().as_chunks().0.iter();
    let mut blocks = Vec::new();
    for (block, (first, second)) in firsts.zip(seconds).enumerate() {
        let differences = u64::from_le_bytes(*first) ^ (ONES * OPCODE[0] as u64)
            | u64::from_le_bytes(*second) ^ (ONES * OPCODE[1] as u64);
        if differences.wrapping_sub(ONES) & !differences & (ONES << 7) != 0 {
            blocks.push(block);
        }
    }
    let tested = code.len().saturating_sub(1) / 8 * 8;
    let positions = blocks.into_iter().flat_map(|block| 8 * block..8 * block + 8).chain(tested..code.len());
    positions.filter(|at| code[*at..].starts_with(&OPCODE) && code.get(at + 2) >= Some(&OPERAND_BYTE_MIN)).collect()
}

/// Returns whether one of the instructions begins at or before a position of a function, and covers it.
fn is_instruction(function: &[u8], position: usize) -> bool {
    let mut instructions = Decoder::new(64, function, DecoderOptions::NONE).into_iter();
    let covering = instructions.find(|it| it.is_invalid() || it.next_ip() > position as u64);
    covering.is_some_and(|instruction| is_random(instruction.mnemonic()))
}

impl Elf<'_> {
    fn random_instructions(&self) -> Option<Vec<u64>> {
        let index_segment = self.segments.iter().find(|segment| segment.p_type == PT_GNU_EH_FRAME)?;
        let index = self.bytes(index_segment.p_offset, index_segment.p_filesz)?;
        let entries = index.starts_with(&INDEX_FORMAT).then(|| index.get(INDEX_HEADER_BYTES..))??.as_chunks().0;
        let mut offsets = Vec::new();
        for segment in self.loaded().filter(|segment| segment.p_flags & PF_X != 0) {
            let is_confirmed = |position: u64| {
                let address = segment.p_vaddr.checked_add(position)?;
                let function = self.function_at(address, entries, index_segment.p_vaddr)?;
                let start = function.start.checked_sub(segment.p_vaddr)?;
                (function.end - segment.p_vaddr <= segment.p_filesz).then_some(())?;
                let code = self.bytes(segment.p_offset + start, function.end - function.start)?;
                Some(is_instruction(&code, (position - start) as usize))
            };
            let confirmed =
                self.matches_in(segment)?.into_iter().filter(|position| is_confirmed(*position) == Some(true));
            offsets.extend(confirmed.map(|position| segment.p_offset + position));
        }
        (!offsets.is_empty() && !self.tests_itself()).then_some(offsets)
    }

    /// Returns the positions in a segment at which the bytes look like one of the instructions.
    fn matches_in(&self, segment: &Elf64_Phdr) -> Option<Vec<u64>> {
        // A match that begins in a block may end after it.
        let mut buffer = vec![0; BLOCK_BYTES as usize + OPCODE.len()];
        let mut positions = Vec::new();
        for start in (0..segment.p_filesz).step_by(BLOCK_BYTES as usize) {
            let count = buffer.len().min((segment.p_filesz - start) as usize);
            self.file.read_exact_at(&mut buffer[..count], segment.p_offset.checked_add(start)?).ok()?;
            positions.extend(matches(&buffer[..count]).into_iter().map(|position| start + position as u64));
        }
        Some(positions)
    }

    /// Each entry has the addresses of a function and of its frame description, as distances from `base`.
    fn function_at(&self, address: u64, entries: &[[u8; ENTRY_BYTES]], base: u64) -> Option<Range<u64>> {
        let decode = |entry: &[u8; ENTRY_BYTES]| {
            let distances = <[i32; 2]>::from_prefix(entry).expect("an entry has two numbers");
            distances.map(|distance| base.wrapping_add_signed(distance.into()))
        };
        let following = entries.partition_point(|entry| decode(entry)[0] <= address);
        let [start, description] = decode(entries[..following].last()?);
        let field = description.wrapping_add(FUNCTION_FIELD);
        let segment = self.loaded().find(|segment| field.wrapping_sub(segment.p_vaddr) < segment.p_filesz)?;
        let offset = segment.p_offset.wrapping_add(field.wrapping_sub(segment.p_vaddr));
        let [distance, length] = <[i32; 2]>::from_prefix(&self.bytes(offset, 8)?)?;
        let function = start..start.checked_add_signed(length.into())?;
        // With another encoding, the field would not lead back to the function.
        (field.wrapping_add_signed(distance.into()) == start && function.contains(&address)).then_some(function)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use nix::sys::memfd::{MFdFlags, memfd_create};

    const RDRAND_EAX: [u8; 3] = [0x0f, 0xc7, 0xf0];

    #[test]
    fn the_bytes_are_found_at_each_position() {
        for position in 0..=21 {
            let mut code = [0x90; 24];
            code[position..][..3].copy_from_slice(&RDRAND_EAX);
            assert_eq!(matches(&code), [position]);
        }
    }

    #[test]
    fn the_bytes_are_found_once_at_the_border_of_two_blocks() {
        for position in BLOCK_BYTES - 3..=BLOCK_BYTES {
            let file = File::from(memfd_create(c"", MFdFlags::empty()).unwrap());
            file.write_all_at(&RDRAND_EAX, position).unwrap();
            let length = position + RDRAND_EAX.len() as u64;
            let segment = Elf64_Phdr { p_filesz: length, ..Plain::zeroed() };
            assert_eq!(
                Elf { file: &file, length, header: Plain::zeroed(), segments: Vec::new() }.matches_in(&segment),
                Some(vec![position])
            );
        }
    }

    #[test]
    fn the_bytes_inside_another_instruction_do_not_count() {
        // mov eax, 0xf0c70f; rdrand eax
        let code = [&[0xb8][..], &RDRAND_EAX, &[0], &RDRAND_EAX].concat();
        assert_eq!(matches(&code), [1, 5]);
        assert!(!is_instruction(&code, 1) && is_instruction(&code, 5));
    }
}
