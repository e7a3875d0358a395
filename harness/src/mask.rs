//! Replaces the words of a line that change from run to run: times, numbers, addresses, IDs, folders and threads.

const MASK: &str = "#";
const CHARACTERS_MAX: usize = 400;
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
const NAMES_WITH_DIGITS: &str =
    "crc32 crc32c crc64 md5 sha1 sha256 sha512 utf8 base64 ipv4 ipv6 http2 int32 int64 uint32 uint64";
/// The value after one of these words names a thing of one run.
const KEYS: &str = "id uuid guid token nonce session request req trace span txn tx transaction lease ticket conn connection client \
    thread worker goroutine node host peer member replica";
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
pub(crate) fn masked(line: &str) -> String {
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
pub(crate) fn plain(line: &str) -> String {
    let mut parts = line.trim_end().split("\u{1b}[");
    let first = parts.next();
    let others = parts.map(|part| part.split_once(|letter: char| letter.is_ascii_alphabetic()).map_or(part, |it| it.1));
    let letters = first.into_iter().chain(others).flat_map(str::chars);
    letters.map(|letter| if letter.is_control() { ' ' } else { letter }).collect()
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
            [_, _, ..] if name.trim_start_matches('.').starts_with("tmp") => format!("0{end}"),
            ["", root, _, ..] if has(ROOTS, root) || parts.len() > 4 => format!("0/{name}{end}"),
            _ if parts.len() > 2 && parts.contains(&"nodes") => format!("0/{name}{end}"),
            _ => piece.to_owned(),
        }
    };
    line.split_inclusive(is_break).map(shortened).collect()
}

fn varies(words: &[Word<'_>], at: usize) -> bool {
    let (word, back) = (words[at].text, |by: usize| at.checked_sub(by).map(|at| &words[at]));
    let key = back(1).filter(|key| key.gap.chars().all(|letter| " :=\"'([-".contains(letter)));
    if word.contains(|letter: char| letter.is_ascii_digit()) {
        let is_os_error = |key: &Word<'_>| key.text == "error" && back(2).is_some_and(|it| it.text == "os");
        let is_code = key.is_some_and(|key| has(CODES, key.text) || is_os_error(key)) && word.len() <= 5;
        return !is_code && !has(NAMES_WITH_DIGITS, word);
    }
    let is_key = |key: &&Word<'_>| has(KEYS, key.text) || key.text.ends_with("Id") || key.text.ends_with("ID");
    let is_value = key.filter(is_key).is_some_and(|key| {
        let is_whole = !words[at].gap.starts_with(' ') || !key.gap.contains(['"', '\'']);
        let is_assigned = is_whole && (key.gap.contains(['=', '\'']) || key.gap.ends_with('"'));
        let is_name = word.len() == 1 || word.len() >= 5 && rare_pairs(word) > 0;
        // The value of `request` or `connection` may well be a word that names the bug.
        is_name || is_assigned && !has("request req connection conn transaction trace span", key.text)
    });
    is_value || is_random(word) || word == "MainThread"
}

fn is_hexadecimal(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|letter| letter.is_ascii_hexdigit())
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
    gaps.any(|gap| {
        let is_in_id = ["-", ":"].contains(&gap) && (is_hexadecimal(word) || word.len() == 1);
        joins(gap) && is_calendar(word) || is_in_id || gap == "-" && has("thread pool worker", word)
    }) || before == Some(" ") && has(UNITS, word)
}
