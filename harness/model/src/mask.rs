//! Replaces the words of a line that change from run to run: times, numbers, addresses, IDs, folders and threads.

const MASK: &str = "#";
/// The start of the words that follow the name of a file, as in `#/state.json (under cache)`.
const FOLDER: &str = "(under ";
const CHARACTERS_MAX: usize = 2000;
pub(crate) const HASH_DIGITS_MIN: usize = 24;
/// Words that are a part of a time if they stand beside a number.
const CALENDAR: &str = "Mon Tue Tues Wed Thu Thur Thurs Fri Sat Sun Monday Tuesday Wednesday Thursday Friday Saturday Sunday \
    Jan Feb Mar Apr May Jun Jul Aug Sep Sept Oct Nov Dec January February March April June July August September October \
    November December AM PM Z UT UTC GMT WET WEST BST CET CEST MET MEST EET EEST MSK IST PKT ICT WIB HKT SGT JST KST AWST \
    ACST ACDT AEST AEDT NZST NZDT HST AKST AKDT PST PDT MST MDT CST CDT EST EDT AST ADT NST NDT BRT ART SAST";
/// Words that are a part of the number before them.
const UNITS: &str = "ns us µs ms s m h sec secs second seconds millisecond milliseconds minute minutes am pm b kb mb gb kib mib \
    gib byte bytes";
/// The number after one of these words names an error.
const CODES: &str = "errno code status signal sqlstate";
/// So does a status of HTTP after one of these.
const BEFORE_STATUS: &str = "error http";
/// And so does one that a check compares with one of these, at most so many words away: `expected 200 but got 404`.
const SUCCESSES: &str = "200 201 202 204";
const COMPARED_WORDS_MAX: usize = 4;
const NAMES_WITH_DIGITS: &str =
    "crc32 crc32c crc64 md5 sha1 sha256 sha512 utf8 base64 ipv4 ipv6 http2 int32 int64 uint32 uint64";
/// The value after one of these words names a thing of one run.
const KEYS: &str = "id uuid guid token nonce session request req trace span txn tx transaction lease ticket conn connection client \
    thread worker goroutine node host peer member replica";
/// The word after one of these may be the name of a file.
const FILES: &str = "file directory dir folder segment open";
/// The first words of the errors that follow the name of a file.
const FILE_ERRORS: [&str; 3] = ["No such", "no such", "File exists"];
/// Usual extensions of files, and usual words of their names. Any other word of such a name may be random.
const EXTENSIONS: &str = "log tmp temp wal db sst ldb dat data idx bin json txt snap seg lock part new old bak";
const FILE_WORDS: &str = "active appendonly archive backup binlog block blocks cache catalog checkpoint checkpoints checksum chunk \
    cluster commit config control current database entries entry epoch header history index journal ledger leveldb manifest \
    member members meta metadata node nodes offsets options pages peers pending queue raft records replica rocksdb schema \
    segment segments settings shard snapshot snapshots sqlite state storage store table tables term value values version vote";
/// The first folders of paths of files. Other short paths may be those of URLs.
const ROOTS: &str = "tmp var home root run usr opt mnt srv dev proc data work";
/// For each letter, those that often follow it in the words of programs and manuals.
const FOLLOWERS: &str = "bcdfgiklmnprstuvwxy abeijlorstuy acehiklorstuy abdegilorsuvy abcdefgijlmnopqrstuvwxy aefilorstuy \
    aeghilmnorsu aeimorstuy abcdefglmnopqrstvxz aeosu aeinsu adefilostuvy abeimopsuy acdefgiklmnopstuvy \
    abcdefgiklmnoprstuvwx acdehiloprstuy u abcdefgiklmnoprstuvwy acefhiklmnopqstuwy acefhilmoprstuwy abcdefgilmnoprst \
    aeio aehinors aceipt eilmnopst aeio";

/// A run of letters and digits, and the other characters after it.
struct Word<'a> {
    text: &'a str,
    gap: &'a str,
    varies: bool,
}

/// Returns a line with `#` for each run of words that change from run to run, and without such words at its start. The
/// result has no `*`, so that it is a pattern that matches only itself.
pub fn masked(line: &str) -> String {
    let line = without_folders(&plain(line).replace('*', ""));
    let mut words = words(&line);
    for at in 0..words.len() {
        words[at].varies = varies(&words, at);
    }
    // A date may have names on both sides of its numbers.
    for at in (0..words.len()).chain((0..words.len()).rev()) {
        words[at].varies |= belongs_to_neighbour(&words, at);
    }
    let mut masked = String::new();
    for (at, word) in words.iter().enumerate() {
        if !word.varies {
            masked.extend([word.text, word.gap]);
        } else if !(words.get(at + 1).is_some_and(|next| next.varies) && joins(word.gap)) {
            let sign = masked.strip_suffix(['-', '+']).filter(|rest| !rest.ends_with(char::is_alphanumeric));
            masked.truncate(sign.map_or(masked.len(), str::len));
            masked.extend([MASK, word.gap]);
        }
    }
    let masked = masked.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut rest = masked.as_str();
    while let Some(after) = ["# ", "#: ", "#] ", "[#] ", "[#]: "].iter().find_map(|start| rest.strip_prefix(start)) {
        rest = after;
    }
    rest.chars().take(CHARACTERS_MAX).collect()
}

/// Returns a line without the escape sequences for colours, and with spaces for other control characters.
pub fn plain(line: &str) -> String {
    let mut parts = line.trim_end().split("\u{1b}[");
    let first = parts.next();
    let others = parts.map(|part| part.split_once(|letter: char| letter.is_ascii_alphabetic()).map_or(part, |it| it.1));
    let letters = first.into_iter().chain(others).flat_map(str::chars);
    letters.map(|letter| if is_control(letter) { ' ' } else { letter }).collect()
}

/// Returns whether a character commands a terminal, or changes the direction of the text around it.
#[doc(hidden)]
pub fn is_control(letter: char) -> bool {
    letter.is_control()
        || matches!(letter, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns whether a word is the name of a day, a month or a time zone.
pub(crate) fn is_calendar(word: &str) -> bool {
    word.starts_with(char::is_uppercase) && has(CALENDAR, word)
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known.eq_ignore_ascii_case(word))
}

/// Returns whether two words with these characters between them can be parts of one time, address or list.
fn joins(gap: &str) -> bool {
    gap.chars().all(|letter| " -:.,/+_@".contains(letter))
}

fn words(line: &str) -> Vec<Word<'_>> {
    let (mut words, mut rest) = (Vec::new(), line);
    while !rest.is_empty() {
        let (text, after) = rest.split_at(rest.find(|letter: char| !letter.is_alphanumeric()).unwrap_or(rest.len()));
        let (gap, after) = after.split_at(after.find(char::is_alphanumeric).unwrap_or(after.len()));
        words.push(Word { text, gap, varies: false });
        rest = after;
    }
    words
}

/// Replaces the folders of each path by a number, and also the name of a temporary file.
fn without_folders(line: &str) -> String {
    let is_break = |letter: char| letter.is_whitespace() || "\"'`,;:=()[]{}<>".contains(letter);
    let shortened = |piece: &str| {
        let path = piece.trim_end_matches(is_break);
        let parts: Vec<&str> = path.trim_end_matches('/').split('/').collect();
        let (name, end) = (parts[parts.len() - 1], &piece[path.len()..]);
        match parts[..] {
            ["", "tmp", _] | ["", "var", "tmp", _] => format!("0{end}"),
            [_] if is_temporary(name) => format!("0{end}"),
            [_, _, ..] if name.trim_start_matches('.').starts_with("tmp") => format!("0{end}"),
            ["", root, _, ..] if has(ROOTS, root) || parts.len() > 4 => format!("0/{name}{}{end}", folder_of(&parts)),
            _ if parts.len() > 2 && parts.contains(&"nodes") => format!("0/{name}{}{end}", folder_of(&parts)),
            _ => piece.to_owned(),
        }
    };
    line.split_inclusive(is_break).map(shortened).collect()
}

/// Returns words for the last folder of a path, if that is a word which the system has chosen. Only the folders of its data have
/// the same names on each machine.
fn folder_of(parts: &[&str]) -> String {
    let [before @ .., folder, _] = parts else { return String::new() };
    let is_of_data = before.contains(&"data") || matches!(before, ["", "srv", ..] | ["", "var", "lib", ..]);
    let is_word = folder.bytes().all(|letter| letter.is_ascii_lowercase()) && !is_hexadecimal(folder);
    if is_of_data && is_word && folder.len() > 2 && rare_pairs(folder) == 0 && !has(ROOTS, folder) {
        format!(" {FOLDER}{folder})")
    } else {
        String::new()
    }
}

/// Returns a masked line as it is without the folders of its paths, and with all statuses masked. Stored identities have that form.
pub(crate) fn with_less_detail(line: &str) -> String {
    let mut parts = line.split(FOLDER);
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        plain.truncate(plain.trim_end().len());
        plain += part.split_once(')').map_or(part, |(_, rest)| rest);
    }
    masked(&plain.replace('#', "0"))
}

/// Returns whether a name is one that Python's `tempfile` or a similar library has drawn.
fn is_temporary(name: &str) -> bool {
    let drawn = name.trim_start_matches('.').strip_prefix("tmp").and_then(|rest| rest.split('.').next());
    drawn.is_some_and(|drawn| drawn.len() >= 6 && drawn.chars().all(|it| it.is_ascii_alphanumeric() || it == '_'))
}

fn varies(words: &[Word<'_>], at: usize) -> bool {
    let (word, back) = (words[at].text, |by: usize| at.checked_sub(by).map(|at| &words[at]));
    let key = back(1).filter(|key| key.gap.chars().all(|letter| " :=\"'([-".contains(letter)));
    if word.contains(|letter: char| letter.is_ascii_digit()) {
        let is_os_error = |key: &Word<'_>| key.text == "error" && back(2).is_some_and(|it| it.text == "os");
        let is_http_error = |key: &Word<'_>| has(BEFORE_STATUS, key.text) && is_error_status(word);
        let is_code =
            key.is_some_and(|key| has(CODES, key.text) || is_os_error(key) || is_http_error(key)) && word.len() <= 5;
        let versioned = word.strip_suffix(|letter: char| letter.is_ascii_digit()).and_then(|it| it.strip_suffix('V'));
        let is_name = has(NAMES_WITH_DIGITS, word) || versioned.is_some_and(is_identifier);
        return !is_code && !is_name && !is_compared_status(words, at);
    }
    let is_key = |key: &&Word<'_>| has(KEYS, key.text) || key.text.ends_with("Id") || key.text.ends_with("ID");
    let is_value = key.filter(is_key).is_some_and(|key| {
        let is_whole = !words[at].gap.starts_with(' ') || !key.gap.contains(['"', '\'']);
        let is_assigned = is_whole && (key.gap.contains(['=', '\'']) || key.gap.ends_with('"'));
        let is_name = word.len() == 1 || word.len() >= 5 && rare_pairs(word) > 0;
        // The value of `request` or `connection` may well be a word that names the bug.
        is_name || is_assigned && !has("request req connection conn transaction trace span", key.text)
    });
    let is_drawn = is_random(word) || is_random_in_file_name(words, at);
    is_value || is_drawn && !is_identifier(word) || word == "MainThread"
}

/// Returns whether a word is a status of an error beside one of a success. A time or an address has further numbers.
fn is_compared_status(words: &[Word<'_>], at: usize) -> bool {
    let near = &words[at.saturating_sub(COMPARED_WORDS_MAX)..words.len().min(at + COMPARED_WORDS_MAX + 1)];
    let numbers = near.iter().filter(|word| word.text.contains(|letter: char| letter.is_ascii_digit()));
    is_error_status(words[at].text) && numbers.count() == 2 && near.iter().any(|word| has(SUCCESSES, word.text))
}

fn is_error_status(word: &str) -> bool {
    matches!(word.parse::<u16>(), Ok(400..=431 | 500..=511))
}

/// An answer of HTTP that reports a failure.
#[derive(Clone, Debug, PartialEq)]
pub struct HttpError {
    pub status: u16,
    /// The start of its text, masked.
    pub text: String,
}

impl HttpError {
    /// A client may cut a long text at a place that depends on the words which change from run to run.
    const CHARACTERS_MAX: usize = 200;

    /// Returns the first one that an error quotes.
    pub(crate) fn find(error: &str) -> Option<HttpError> {
        let words = words(error);
        let is_key = |word: &Word<'_>| has(BEFORE_STATUS, word.text) || has(CODES, word.text);
        let at = 1 + words.windows(2).position(|pair| is_key(&pair[0]) && is_error_status(pair[1].text))?;
        let rest = String::from_iter(words[at..].iter().flat_map(|word| [word.text, word.gap]).skip(1));
        let line = rest.lines().next().unwrap_or_default().trim_start_matches([':', ',', ' ']);
        let text = String::from_iter(masked(line).chars().take(Self::CHARACTERS_MAX));
        Some(HttpError { status: words[at].text.parse().ok()?, text: text.trim_end().to_owned() })
    }
}

/// Masks the statuses of HTTP in a masked line, as stored identities may have done.
pub(crate) fn without_statuses(line: &str) -> String {
    let words = words(line);
    let follows_key = |at: usize| at > 0 && has(BEFORE_STATUS, words[at - 1].text);
    let text = |at: usize| if follows_key(at) && is_error_status(words[at].text) { MASK } else { words[at].text };
    (0..words.len()).flat_map(|at| [text(at), words[at].gap]).collect()
}

/// Returns whether a word is a part of the name of a file, and may differ in the next run.
fn is_random_in_file_name(words: &[Word<'_>], at: usize) -> bool {
    let (word, name) = (words[at].text, joined(words, at, "-_."));
    let (before, last) = (words[..name.start].last(), &words[name.end - 1]);
    let letters: usize = words[joined(words, at, "_")].iter().map(|it| it.text.len()).sum();
    if letters < 5 || has(FILE_WORDS, word) || has(EXTENSIONS, word) {
        return false;
    }
    let dots = words[name.start..name.end - 1].iter().filter(|it| it.gap == ".").count();
    let after = Vec::from_iter(words[name.end..].iter().take(2).map(|it| it.text)).join(" ");
    let has_error = last.gap.trim_start_matches(['\'', '"']) == ": " && FILE_ERRORS.contains(&after.as_str());
    // `without_folders` has replaced the folders by 0.
    let is_certain = before.is_some_and(|it| it.text == "0" && it.gap.starts_with('/'))
        || has_error && words[name.start].text.len() >= 6
        || dots > 0 && (has(EXTENSIONS, last.text) || has("wal tmp temp seg", words[name.start].text));
    let is_likely = dots == 1 || before.is_some_and(|it| it.gap.ends_with('/') || has(FILES, it.text));
    let has_inner_capital = word.chars().skip(1).any(char::is_uppercase) && word.contains(char::is_lowercase);
    // `mktemp` draws six letters of both cases.
    let is_from_mktemp = has_inner_capital && word.len() == 6;
    is_certain || is_from_mktemp || is_likely && word.len() >= 5 && (rare_pairs(word) > 0 || has_inner_capital)
}

/// Returns the words that only these characters separate from the one at a position.
fn joined(words: &[Word<'_>], at: usize, joints: &str) -> std::ops::Range<usize> {
    let is_joint =
        |at: &usize| !words[*at].gap.is_empty() && words[*at].gap.chars().all(|letter| joints.contains(letter));
    let first = (0..at).rev().take_while(is_joint).last().unwrap_or(at);
    let last = (at..words.len() - 1).find(|at| !is_joint(at)).unwrap_or(words.len() - 1);
    first..last + 1
}

fn is_hexadecimal(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|letter| letter.is_ascii_hexdigit())
}

/// Returns whether a word is a name such as `DeleteRangeTxn`: its parts begin with capitals, and one of them is a word.
fn is_identifier(word: &str) -> bool {
    let parts: Vec<&str> = word.split(|letter: char| letter.is_ascii_uppercase()).collect();
    let is_part = |rest: &&str| rest.len() >= 2 && rest.bytes().all(|letter| letter.is_ascii_lowercase());
    let is_word = |rest: &&str| rest.len() >= 4 && rare_pairs(rest) == 0;
    parts.len() > 1 && parts.iter().skip(usize::from(parts[0].is_empty())).all(is_part) && parts.iter().any(is_word)
}

fn is_random(word: &str) -> bool {
    let pairs = || word.as_bytes().windows(2);
    let humps = pairs().filter(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase()).count();
    // Constants such as ENOSPC are no English, and name errors.
    let is_constant = word.len() < 16 && !word.contains(char::is_lowercase);
    let rare = if is_constant || word.len() < 6 { 0 } else { rare_pairs(word) };
    word.len() >= 6
        && is_hexadecimal(word)
        && word.starts_with(char::is_lowercase) == word.ends_with(char::is_lowercase)
        || rare >= 2 && (word.len() >= 8 || rare >= 3) && rare * 6 >= word.len()
        || word.len() >= 8 && humps >= 2 && (humps + rare) * 4 > word.len()
}

/// Counts the pairs of letters that are unusual within a word. A capital letter may begin a new word.
fn rare_pairs(word: &str) -> usize {
    let is_rare = |pair: &&[u8]| {
        let [first, second] = [pair[0], pair[1]].map(|letter| letter.to_ascii_lowercase());
        let followers = FOLLOWERS.split(' ').nth(usize::from(first.wrapping_sub(b'a')));
        let begins_word = pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase();
        !begins_word && second.is_ascii() && followers.is_some_and(|usual| !usual.contains(char::from(second)))
    };
    word.as_bytes().windows(2).filter(is_rare).count()
}

/// Returns whether a word is a part of a time, an ID or a name that a masked word beside it belongs to.
fn belongs_to_neighbour(words: &[Word<'_>], at: usize) -> bool {
    let word = words[at].text;
    let before = at.checked_sub(1).map(|at| &words[at]).filter(|it| it.varies).map(|it| it.gap);
    let after = words.get(at + 1).filter(|it| it.varies).map(|_| words[at].gap);
    let mut gaps = before.into_iter().chain(after);
    let is_region =
        |word: &Word<'_>| word.gap == "/" && has("Africa America Asia Australia Etc Europe Pacific", word.text);
    let is_zone = before.is_some() && (is_region(&words[at]) || is_region(&words[at - 1]));
    // A store may keep each object in a folder with the first digits of its hash.
    let is_hash = |word: &Word<'_>| word.text.len() >= HASH_DIGITS_MIN && is_hexadecimal(word.text);
    let is_of_hash = after == Some("/") && word.len() == 2 && is_hexadecimal(word) && is_hash(&words[at + 1]);
    is_zone
        || is_of_hash
        || gaps.any(|gap| {
            let is_in_id = ["-", ":"].contains(&gap) && (is_hexadecimal(word) || word.len() == 1);
            let has_mixed_case = word.chars().skip(1).any(char::is_uppercase) && word.contains(char::is_lowercase);
            let is_in_base64 = ["/", "+"].contains(&gap) && has_mixed_case && !is_identifier(word) || gap == "+";
            joins(gap) && is_calendar(word) || is_in_id || is_in_base64 || gap == "-" && has("thread pool worker", word)
        })
        || before == Some(" ") && has(UNITS, word)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    #[test]
    fn times_in_all_usual_forms_are_masked() {
        for time in [
            "Sat Dec 26 12:00:00 2026",
            "Sun Jan  3 01:02:03 CET 2027",
            "May  1 12:00:00",
            "2026-12-26T12:00:00.123Z",
            "2026-06-26 12:00:00,123 -0700 PDT",
            "[26/Dec/2026:12:00:00 +0000]",
            "Saturday, 26-DEC-26 1:00:00 PM GMT",
            "E1226 12:00:00.123456    77",
            "81:S 26 Dec 2026 04:36:09.976 *",
            "\u{1b}[2m2026-12-26 12:00:00 Europe/Berlin\u{1b}[0m",
        ] {
            assert_eq!(masked(&format!("{time} ERROR no log")), "ERROR no log", "{time}");
        }
    }

    #[test]
    fn words_of_one_run_are_masked() {
        for (one, other) in [
            ("dial 10.0.0.1:7000: refused", "dial fe80::abcd:7: refused"),
            ("member 8e9e05c5 left", "member deadbeef left"),
            ("lost 550e8400-e29b-41d4-a716-446655440000", "lost abcdefab-cafe-4bad-face-0123456789ab"),
            ("bad frame qzkxwvbn", "bad frame xKqPzRtwAb"),
            ("bad token YfPW7/EaJ+AlLdTe", "bad token q8+Zr/xKq4"),
            ("session=apple expired", "session=melon expired"),
            ("session wqert expired", "session 17 expired"),
            ("cannot open /tmp/tmpab_cd", "cannot open /tmp/.tmpMelon"),
            ("cannot open /home/a/runs/kill/nodes/n1/wal", "cannot open /tmp/pause/nodes/n2/wal"),
            ("E [Thread-3] thread 'main' stopped", "E [MainThread] thread 'flusher' stopped"),
            ("n1 lags by -5 after 3 ms: [1, 2]", "n22 lags by 7 after 1.5s: [9]"),
        ] {
            assert_eq!(masked(one), masked(other));
        }
    }

    #[test]
    fn random_names_of_files_are_masked_without_digits_too() {
        use rand::RngExt;
        let mut rng = crate::seed::rng(1, "names");
        for form in
            ["cannot read /data/db/seg-{}.log", "no header in wal.{}", "cmp: {}: No such file", "bad {}.sst: short"]
        {
            for letters in ["abcdefghijklmnopqrstuvwxyz", "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"] {
                let mut name = || {
                    String::from_iter((0..8).map(|_| letters.as_bytes()[rng.random_range(0..letters.len())] as char))
                };
                let differing =
                    (0..1000).filter(|_| masked(&form.replace("{}", &name())) != masked(&form.replace("{}", "7")));
                assert!(differing.count() <= 5, "{form}");
            }
        }
        assert_eq!(masked("no such file: 'tmpa_btdxe_' or XkQpaz"), "no such file: '#' or #");
        for line in ["cannot open #/snapshot.tmp", "file manifest.json is torn", "sqlite.DatabaseError: no index.html"]
        {
            assert_eq!(masked(&line.replace('#', "/var/db")), line);
        }
    }

    #[test]
    fn words_that_tell_bugs_apart_are_kept() {
        for line in [
            "fsync failed: No space left on device (os error 28)",
            "pwrite: errno=5 ENOSPC",
            "the sha256 of the snapshot differs; the checksum is wrong",
            "KeyError: 'term' in AppendEntries, InstallSnapshot or RequestVote",
            "session expired, request rejected, connection refused, transaction aborted",
            "op=DeleteRangeTxn in AppendEntriesV2",
            "POST /keys/write gave status 500",
            "java.lang.ArrayIndexOutOfBoundsException, IllegalStateException, IOException and ZeroDivisionError",
            "the deadline of the heartbeat, the bookkeeping of fdatasync, the watchdog and the background checkpoint",
        ] {
            assert_eq!(masked(line), line);
        }
        assert_eq!(masked("3 may fail in /var/db/wal"), "may fail in #/wal");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 500, ..ProptestConfig::default() })]
        #[test]
        fn a_hexadecimal_id_changes_nothing(text in "[a-z /:*é\\[\u{1b}-]{0,12}", id in "[a-f0-9]{8}(-[a-f0-9]{4}){0,3}") {
            prop_assert_eq!(masked(&format!("{text} x, lost {id}")), masked(&format!("{text} x, lost 1")));
            prop_assert!(!masked(&text).contains('*'));
        }
    }
}
