//! The hash of the simulator. It covers whole programs, so it is in a crate that development builds optimise.

/// Each step can be reversed, so a single changed word always changes the result.
#[inline]
pub fn mix(hash: u64, word: u64) -> u64 {
    let product = (hash ^ word).wrapping_add(1).wrapping_mul(0xd134_2543_de82_ef95);
    product ^ product >> 32
}

/// Returns a hash of bytes. Runs store it, so it must never change. It does not resist an attacker.
pub fn digest(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks();
    let hash = words.iter().fold(bytes.len() as u64, |hash, word| mix(hash, u64::from_le_bytes(*word)));
    rest.iter().fold(hash, |hash, byte| mix(hash, (*byte).into()))
}
