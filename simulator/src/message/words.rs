//! Finds the first words of a message in any protocol.

use std::range::Range;

const WORDS_MAX: usize = 6;
/// Shorter runs of letters often arise by chance in binary fields.
const LETTERS_MIN: usize = 3;
const EXAMINED_BYTES: usize = 256;
/// Reports show the words, so they end before the value of such a field.
const BEFORE_SECRETS: [&str; 5] = ["auth", "pass", "secret", "token", "cookie"];
/// The size of a usual checksum.
const NUMBER_BYTES: usize = 4;

/// Returns the first words of a message, except for those with digits. Encrypted and compressed bytes have none.
pub fn words(message: &[u8]) -> Vec<String> {
    words_where(message, |_, _| true)
}

/// As [`words`], without those that a checksum or another binary number may have formed by chance.
pub(super) fn certain_words(message: &[u8]) -> Vec<String> {
    let is_text = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    words_where(message, |start, word| {
        let first = start[..word.start].iter().rposition(|byte| !is_text(byte)).map_or(0, |before| before + 1);
        let length = start[first..].iter().take_while(|byte| is_text(byte)).count();
        // MessagePack and CBOR have the length of a short string in its five low bits.
        let has_length = first > 0 && [0, 0xa0, 0x60].iter().any(|tag| usize::from(message[first - 1] ^ tag) == length);
        length > NUMBER_BYTES || length == start.len() || has_length
    })
}

/// `is_kept` gets the examined bytes, and the place of a word in them.
fn words_where(message: &[u8], is_kept: impl Fn(&[u8], Range<usize>) -> bool) -> Vec<String> {
    let mut start = message[..message.len().min(EXAMINED_BYTES)].to_vec();
    if 5 * start.iter().filter(|byte| !byte.is_ascii()).count() > start.len() {
        return Vec::new();
    }
    // The last byte of a big-endian length can be a letter or a digit, and would join the word after it.
    for (at, field) in message[..start.len()].windows(4).enumerate() {
        if matches!(*field, [0, 0, high, low] if usize::from(u16::from_be_bytes([high, low])) <= message.len() - at) {
            start[at + 3] = 0;
        }
    }
    let mut runs = start.split(|byte| !byte.is_ascii_alphanumeric() && !b"_-".contains(byte));
    if start.len() < message.len() {
        runs.next_back();
    }
    let is_word = |run: &&[u8]| run.len() >= LETTERS_MIN && !run.iter().any(u8::is_ascii_digit);
    let runs = runs.filter(is_word).filter(|run| start.subslice_range(run).is_some_and(|at| is_kept(&start, at)));
    let mut words = Vec::from_iter(runs.take(WORDS_MAX).map(|run| run.escape_ascii().to_string()));
    let precedes_secret = |word: &String| BEFORE_SECRETS.iter().any(|part| word.to_ascii_lowercase().contains(part));
    words.truncate(words.iter().position(precedes_secret).map_or(WORDS_MAX, |last| last + 1));
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_lack_numbers_ids_lengths_and_passwords() {
        let query = |text: &str| [b"Q", &(text.len() as u32 + 5).to_be_bytes()[..], text.as_bytes(), b"\0"].concat();
        for digits in 0..200 {
            assert_eq!(words(&query(&format!("DELETE FROM jobs {}", "7".repeat(digits)))), ["DELETE", "FROM", "jobs"]);
        }
        assert_eq!(words(b"*2\r\n$3\r\nGET\r\n$22\r\njob:c123a56d-beef-4ab1\r\n"), ["GET", "job"]);
        assert_eq!(words(b"HELLO 3 AUTH default swordfish"), ["HELLO", "AUTH"]);
    }

    #[test]
    fn a_short_word_among_binary_fields_is_certain_only_with_its_length() {
        assert_eq!(certain_words(b"\0\x08producer\0\x03job\0\x02sKl\x99\0\0\xa3get\0"), ["producer", "job", "get"]);
        assert_eq!(certain_words(b"\x06\0\0\0\x03BEGIN"), ["BEGIN"]);
        assert_eq!(certain_words(b"GET"), ["GET"]);
    }
}
