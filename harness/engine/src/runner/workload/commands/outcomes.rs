//! Passes on to the checks what the callers in the drivers were told. Each line of such a file is `OUTCOME NAME`.
//!
//! Each start of a driver has a file of its own, among the notes, so that a crash state rewinds it, too.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

pub(super) const VARIABLE: &str = "WHITEWATER_OUTCOMES";
const PREFIX: &str = ".outcomes-";

/// If two starts use one name, the greater outcome counts: a refusal does not undo another attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Told {
    Refusal,
    Unknown,
    Success,
}

impl Told {
    fn word(self) -> &'static str {
        match self {
            Told::Refusal => "refusal",
            Told::Unknown => "unknown",
            Told::Success => "success",
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Outcomes {
    /// The last outcome of each name.
    pub by_name: BTreeMap<String, Told>,
    /// The first line that has no outcome.
    pub unreadable: Option<String>,
    /// Whether a check has changed the file that it should read. Its lines reach no other check.
    pub has_lines_of_check: bool,
}

impl Outcomes {
    /// A last line without its end may be a part of one, which a kill has left.
    fn parse(text: &str) -> Outcomes {
        let mut outcomes = Outcomes::default();
        let lines = text.trim_start_matches('\u{feff}').split_inclusive('\n');
        for line in lines.filter(|line| line.ends_with('\n')).map(str::trim).filter(|it| !it.is_empty()) {
            let (word, name) = line.split_once(char::is_whitespace).unwrap_or_default();
            match [Told::Refusal, Told::Unknown, Told::Success]
                .into_iter()
                .find(|it| it.word().eq_ignore_ascii_case(word))
            {
                Some(told) => _ = outcomes.by_name.insert(name.trim().to_owned(), told),
                None => _ = outcomes.unreadable.get_or_insert_with(|| line.chars().take(80).collect()),
            }
        }
        outcomes
    }

    /// If the driver has ended by itself, its last line is completed for later readers.
    pub fn of_driver(file: &Path, has_ended: bool) -> io::Result<Outcomes> {
        let mut bytes = match fs::read(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Outcomes::default()),
            result => result?,
        };
        if has_ended && !bytes.ends_with(b"\n") {
            bytes.push(b'\n');
            fs::write(file, &bytes)?;
        }
        Ok(Outcomes::parse(&String::from_utf8_lossy(&bytes)))
    }

    /// Removes the file of a check, which had this length in bytes at its start.
    pub fn of_check(file: &Path, length: u64) -> Outcomes {
        let has_lines_of_check = fs::metadata(file).is_ok_and(|now| now.len() != length);
        let _unless_the_check_has_removed_it = fs::remove_file(file);
        Outcomes { has_lines_of_check, ..Outcomes::default() }
    }

    /// Returns whether the driver has reported calls, and none of them has succeeded.
    pub fn lack_success(&self) -> bool {
        self.by_name.values().max().is_some_and(|best| *best != Told::Success)
    }
}

/// Returns the name in the last line of a driver's file, if its outcome is still unknown.
pub(super) fn open_call(file: &Path) -> Option<String> {
    let bytes = fs::read(file).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let (name, told) = Outcomes::parse(text.split_inclusive('\n').next_back()?).by_name.pop_first()?;
    (told == Told::Unknown).then_some(name)
}

pub(super) fn file_of_driver(notes: &Path, start: u64) -> PathBuf {
    notes.join(format!("{PREFIX}{start}"))
}

/// Writes the outcomes of all drivers so far to the file of a check. Returns its length in bytes.
pub(super) fn write_for_check(notes: &Path, file: &Path) -> io::Result<u64> {
    let mut all = BTreeMap::<String, Told>::new();
    for entry in fs::read_dir(notes)? {
        let entry = entry?;
        if entry.file_name().as_encoded_bytes().starts_with(PREFIX.as_bytes()) {
            for (name, told) in Outcomes::of_driver(&entry.path(), false)?.by_name {
                all.entry(name).and_modify(|known| *known = told.max(*known)).or_insert(told);
            }
        }
    }
    let text = String::from_iter(all.iter().map(|(name, told)| format!("{} {name}\n", told.word())));
    fs::write(file, &text)?;
    Ok(text.len() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    #[test]
    fn a_check_gets_the_last_outcome_of_each_start_and_the_best_one_of_all_starts() {
        let notes = tempfile::tempdir().expect("a folder");
        let texts = [
            "unknown a\nsuccess a\nunknown b\nrefusal b\nunknown c\nsuccess c",
            "\u{feff}Refusal\t a \r\n\r\nrefusal d e\r\n",
        ];
        for (start, text) in (0..).zip(texts) {
            fs::write(file_of_driver(notes.path(), start), text).expect("a file");
        }
        let all = notes.path().join("all");
        let read = || write_for_check(notes.path(), &all).and_then(|_| fs::read_to_string(&all));
        assert_eq!(read().expect("a file"), "success a\nrefusal b\nunknown c\nrefusal d e\n");
        Outcomes::of_driver(&file_of_driver(notes.path(), 0), true).expect("a file");
        assert!(read().expect("a file").contains("success c\n"));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn a_line_is_an_outcome_or_unreadable(line in "(success|refusal|unknown|ok| |\t|\r|[a-zé]){1,5}") {
            let Outcomes { by_name, unreadable, .. } = Outcomes::parse(&format!("{line}\n"));
            prop_assert_eq!(by_name.len() + unreadable.iter().len(), usize::from(!line.trim().is_empty()));
            prop_assert!(by_name.keys().all(|name| !name.is_empty() && line.contains(name)));
        }
    }
}
