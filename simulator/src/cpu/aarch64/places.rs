//! Finds the instructions of a function that can have a breakpoint.
//!
//! One in the data of a function would change the program. One between an exclusive load and its store (LL/SC) would make
//! that store fail.

use super::word::{BYTES, Word, words};
use crate::guest::Places;
use nix::libc::TRAP_BRKPT;
use std::{collections::BTreeSet, ops::Range};

/// `brk 0`.
pub const BREAKPOINT: [u8; 4] = 0xd420_0000_u32.to_le_bytes();
pub const BREAKPOINT_CODE: i32 = TRAP_BRKPT;
pub const BREAKPOINT_ADVANCE: u64 = 0;
pub const HINT_BYTES: u64 = BYTES;
/// `svc 0`.
pub const CALL: [u8; 4] = 0xd400_0001_u32.to_le_bytes();
/// `yield`, and `isb`, which Rust prefers. A trap has the effect of the latter, so a thread can skip both.
const HINTS: [u32; 2] = [0xd503_203f, 0xd503_3fdf];
/// The architecture promises progress only to a pair with at most so many instructions.
const PAIR_LENGTH_MAX: usize = 32;

pub fn places(file: &[u8], function: &Range<u64>, sort: Places) -> Vec<u64> {
    let code = decode(file, function);
    let mut places = BTreeSet::from_iter((sort != Places::Atomics).then_some(0));
    for (index, word) in code.iter().enumerate().filter(|_| sort != Places::Functions) {
        if word.is_ordered() || word.is_atomic_operation() || calls_atomic(file, offset_of(function, index), *word) {
            places.extend([index, index + 1]);
        } else if sort == Places::Blocks && (word.branch_distance().is_some() || word.is_indirect_branch()) {
            places.insert(index + 1);
            places.extend(branch_target(&code, index));
        }
    }
    keep_fit(&code, function, places)
}

pub fn spin_hints(file: &[u8], functions: &[Range<u64>]) -> Vec<u64> {
    let hints = |function| {
        let code = decode(file, function);
        keep_fit(&code, function, (0..code.len()).filter(|index| HINTS.contains(&code[*index].0)).collect())
    };
    functions.iter().flat_map(hints).collect()
}

fn offset_of(function: &Range<u64>, index: usize) -> u64 {
    function.start + index as u64 * BYTES
}

fn branch_target(code: &[Word], index: usize) -> Option<usize> {
    index.checked_add_signed(code[index].branch_distance()? as isize)
}

/// Returns the offsets of those places that can have a breakpoint.
fn keep_fit(code: &[Word], function: &Range<u64>, places: BTreeSet<usize>) -> Vec<u64> {
    let loads = (0..code.len()).filter(|index| code[*index].is_exclusive_load());
    let in_pairs = BTreeSet::from_iter(loads.flat_map(|load| rest_of_pair(code, load)));
    // `svc`, `brk` and `udf` stop the thread by themselves.
    let traps = |word: &Word| word.is(0xff00_0000, 0xd400_0000) || word.is(0xffff_0000, 0);
    let fit = places.difference(&in_pairs).filter(|index| code.get(**index).is_some_and(|word| !traps(word)));
    fit.map(|index| offset_of(function, *index)).collect()
}

/// Returns the instructions on all ways from an exclusive load to a store, which a compiler may have put anywhere.
fn rest_of_pair(code: &[Word], load: usize) -> BTreeSet<usize> {
    let mut rounds = vec![BTreeSet::from_iter(successors(code, load))];
    for round in 0..PAIR_LENGTH_MAX {
        rounds.push(rounds[round].iter().flat_map(|index| successors(code, *index)).collect());
    }
    let mut inside = BTreeSet::new();
    for index in rounds.into_iter().rev().flatten() {
        if code[index].is_exclusive_store() || successors(code, index).iter().any(|next| inside.contains(next)) {
            inside.insert(index);
        }
    }
    inside
}

/// Returns the instructions that can follow one within the same pair.
fn successors(code: &[Word], index: usize) -> Vec<usize> {
    let word = code[index];
    if word.is_exclusive_store() || word.is_indirect_branch() || word.is_direct_call() {
        return Vec::new();
    }
    let all = (!word.is_direct_branch()).then_some(index + 1).into_iter().chain(branch_target(code, index));
    all.filter(|next| code.get(*next).is_some_and(|word| !word.is_exclusive_load())).collect()
}

/// Compilers call a helper such as `__aarch64_cas4_acq` for an atomic operation. It begins with a test of the CPU's features
/// in `w16`, and then has the instruction.
fn calls_atomic(file: &[u8], offset: u64, word: Word) -> bool {
    let Some(distance) = word.branch_distance().filter(|_| word.is_direct_call()) else { return false };
    let callee = file.get(offset.wrapping_add_signed(distance * BYTES as i64) as usize..).unwrap_or_default();
    let is_test = |word: &Word| word.branches_on_zero() && word.field(0, 5) == 16;
    let after_test = words(callee).take(5).skip_while(|word| !is_test(word)).nth(1);
    after_test.is_some_and(|word| word.is_ordered() || word.is_atomic_operation())
}

/// Returns the instructions of a function, up to the first word that it uses as data.
fn decode(file: &[u8], function: &Range<u64>) -> Vec<Word> {
    let bytes =
        file.get(function.start as usize..function.end as usize).filter(|_| function.start.is_multiple_of(BYTES));
    let mut code = Vec::from_iter(words(bytes.unwrap_or_default()));
    let data_of = |index: usize| {
        let word = code[index];
        // `adr` also gives the base of a table of jumps, and in Go a return address.
        let leaves_soon =
            || code[index..].iter().take(5).any(|next| next.is(0xffff_fc1f, 0xd61f_0000) || next.is_direct_call());
        let names_data = word.loads_literal() || word.is(0x9f00_0000, 0x1000_0000) && !leaves_soon();
        index.checked_add_signed(word.signed(5, 19) as isize).filter(|target| names_data && *target != 0)
    };
    let first_data = (0..code.len()).filter_map(data_of).min();
    code.truncate(first_data.unwrap_or(code.len()));
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOP: u32 = 0xd503_201f;
    const RET: u32 = 0xd65f_03c0;
    const LDAXR: u32 = 0x885f_fc01;
    const STLXR: u32 = 0x8802_fc01;
    const LDADDAL: u32 = 0xb8e0_0020;

    /// Returns the places of the function in the first words, as numbers of words.
    fn of(code: &[u32], length: u64, sort: Places) -> Vec<u64> {
        let file = Vec::from_iter(code.iter().flat_map(|word| word.to_le_bytes()));
        places(&file, &(0..length * BYTES), sort).into_iter().map(|offset| offset / BYTES).collect()
    }

    #[test]
    fn each_sort_has_its_instructions() {
        // cbz w0, 4; nop; ldaddal; svc 0; ret
        let code = [0x3400_0080, NOP, LDADDAL, 0xd400_0001, RET];
        assert_eq!(of(&code, 5, Places::Functions), [0]);
        assert_eq!(of(&code, 5, Places::Atomics), [2]);
        assert_eq!(of(&code, 5, Places::Blocks), [0, 1, 2, 4]);
    }

    #[test]
    fn no_place_is_between_an_exclusive_load_and_its_store() {
        // ldaxr; cbnz w1, 5; nop; stlxr; cbnz w2, 0; ret
        let straight = [LDAXR, 0x3500_0081, NOP, STLXR, 0x35ff_ff82, RET];
        assert_eq!(of(&straight, 6, Places::Blocks), [0, 4, 5]);
        // b 3; stlxr; cbz w2, 5; ldaxr; cbz w1, 1; ret
        let store_first = [0x1400_0003, STLXR, 0x3400_0062, LDAXR, 0x34ff_ffa1, RET];
        assert_eq!(of(&store_first, 6, Places::Blocks), [0, 2, 3, 5]);
    }

    #[test]
    fn the_call_of_an_atomic_helper_counts_as_its_instruction() {
        // nop; bl 3; ret; and the helper: adrp x16; ldrb w16; cbz w16; ldaddal
        let code = [NOP, 0x9400_0002, RET, 0x9000_0010, 0x3940_0210, 0x3400_0070, LDADDAL];
        assert_eq!(of(&code, 3, Places::Atomics), [1, 2]);
    }

    #[test]
    fn a_literal_is_no_place() {
        // ldr w0, 2; ret; a number that looks like `nop`
        assert_eq!(of(&[0x1800_0040, RET, NOP], 3, Places::Blocks), [0]);
    }
}
