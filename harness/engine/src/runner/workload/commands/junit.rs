//! Reads the JUnit files in which a command reports its tests.

use crate::{mask::plain, store::read_text};
use quick_xml::{
    Reader, XmlVersion,
    escape::unescape,
    events::{BytesStart, Event},
};
use std::{
    collections::BTreeSet,
    error::Error,
    fs, io,
    path::{Path, PathBuf},
};

/// For all files of one start of a command.
const BYTES_MAX: u64 = 32 << 20;

type Outcome<T> = Result<T, Box<dyn Error>>;

#[derive(Debug, Default, PartialEq)]
pub(super) struct TestCase {
    pub name: String,
    pub is_skipped: bool,
    /// Whether it is marked as not yet working, so that its runner ignores its failures.
    pub is_todo: bool,
    pub failures: Vec<Failure>,
    pub standard_error: String,
}

impl TestCase {
    pub fn has_passed(&self) -> bool {
        self.failures.is_empty() && !self.is_skipped
    }

    pub fn has_failed(&self) -> bool {
        !self.failures.is_empty() && !self.is_todo
    }
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct Failure {
    /// The class of the exception, if the file has it.
    pub kind: String,
    pub message: String,
    pub text: String,
}

#[derive(Default)]
pub(super) struct Results {
    /// An unreadable file contributes the tests that are complete before its error.
    pub tests: Vec<TestCase>,
    /// The error of the first unreadable file.
    pub error: Option<String>,
}

/// Reads a file, or the XML files in a folder and its subfolders. There are no tests if the path does not exist.
pub(super) fn read(path: &Path) -> Results {
    let mut results = Results::default();
    let mut files = Vec::new();
    if path.is_dir() {
        results.error = list_files(path, &mut BTreeSet::new(), &mut files).err().map(|error| error.to_string());
        let has_files = !files.is_empty();
        files.retain(|file| file.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("xml")));
        files.sort();
        if has_files && files.is_empty() {
            results.error = Some("no name in its folder ends with .xml".to_owned());
        }
    } else if path.symlink_metadata().is_ok() {
        files.push(path.to_owned());
    }
    let mut bytes_left = BYTES_MAX;
    for file in files {
        if let Err(error) = text_of(&file, &mut bytes_left).and_then(|text| parse(&text, &mut results.tests)) {
            results.error.get_or_insert(error.to_string());
        }
    }
    results
}

pub(super) fn remove(path: &Path) {
    let _only_takes_space = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
}

/// `visited` has the folders so far, because links may form a cycle.
fn list_files(folder: &Path, visited: &mut BTreeSet<PathBuf>, files: &mut Vec<PathBuf>) -> io::Result<()> {
    if !visited.insert(folder.canonicalize()?) {
        return Ok(());
    }
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            list_files(&path, visited, files)?;
        } else {
            files.push(path);
        }
    }
    Ok(())
}

fn text_of(file: &Path, bytes_left: &mut u64) -> Outcome<String> {
    let status = fs::metadata(file)?;
    if !status.is_file() || status.len() > *bytes_left {
        return Err(format!("it is no regular file of at most {} MiB", BYTES_MAX >> 20).into());
    }
    *bytes_left -= status.len();
    Ok(read_text(file)?)
}

/// Adds each test to the list as soon as it is complete.
fn parse(text: &str, tests: &mut Vec<TestCase>) -> Outcome<()> {
    let mut reader = Reader::from_str(text);
    reader.config_mut().expand_empty_elements = true;
    let mut open = None;
    let (mut depth, mut has_suite) = (0_usize, false);
    let (mut counts_failures, mut has_failure) = (false, false);
    loop {
        match reader.read_event()? {
            Event::Start(element) if is_failure(&element) => {
                has_failure = true;
                let failure = read_failure(&element, &mut reader)?;
                match &mut open {
                    Some(TestCase { failures, .. }) => failures.push(failure),
                    None => tests.push(TestCase {
                        name: "the suite".to_owned(),
                        failures: vec![failure],
                        ..TestCase::default()
                    }),
                }
            }
            Event::Start(element) if element.local_name().as_ref() == "system-err" => {
                let text = read_content(&element, &mut reader)?;
                open.iter_mut().for_each(|test| test.standard_error += &text);
            }
            Event::Start(element) if element.local_name().as_ref() == "system-out" && open.is_none() => {
                add_panic(&read_content(&element, &mut reader)?, tests);
            }
            Event::Start(element) => {
                depth += 1;
                match element.local_name().as_ref() {
                    "testsuite" | "testsuites" => {
                        has_suite = true;
                        counts_failures |= attribute(&element, "failures")?.parse().is_ok_and(|count: u64| count > 0);
                    }
                    "testcase" => tests.extend(open.replace(TestCase { name: name(&element)?, ..TestCase::default() })),
                    "skipped" => {
                        let is_todo = attribute(&element, "type")? == "todo";
                        open.iter_mut().for_each(|test| (test.is_skipped, test.is_todo) = (true, is_todo));
                    }
                    _ => {}
                }
            }
            Event::End(element) => {
                depth = depth.checked_sub(1).ok_or("it has a failure within a failure")?;
                tests.extend(open.take_if(|_| element.local_name().as_ref() == "testcase"));
            }
            Event::Eof if depth > 0 => return Err("it ends within an element".into()),
            Event::Eof if !has_suite => return Err("it has no element `testsuite`".into()),
            Event::Eof if counts_failures && !has_failure => return Err("it counts failures, but has none".into()),
            Event::Eof => return Ok(()),
            _ => {}
        }
    }
}

/// go-junit-report leaves the panic of the last failed test in the output of its suite.
fn add_panic(output: &str, tests: &mut [TestCase]) {
    let failure = tests.iter_mut().rev().find_map(|test| test.failures.last_mut());
    let start = output.find("panic: ").filter(|at| output[*at..].contains("\ntesting.tRunner"));
    if let (Some(failure), Some(start)) = (failure, start) {
        failure.text = format!("{}\n{}", failure.text, &output[start..]);
    }
}

/// A wrong answer counts even if the test has passed when it was repeated.
fn is_failure(element: &BytesStart<'_>) -> bool {
    matches!(
        element.local_name().as_ref(),
        "failure" | "error" | "flakyFailure" | "flakyError" | "rerunFailure" | "rerunError"
    )
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Outcome<String> {
    let Some(found) = element.try_get_attribute(name)? else { return Ok(String::new()) };
    Ok(found.normalized_value(XmlVersion::default())?.into_owned())
}

fn name(test: &BytesStart<'_>) -> Outcome<String> {
    let (class, name) = (attribute(test, "classname")?, attribute(test, "name")?);
    Ok(plain(&if class.is_empty() || class == name { name } else { format!("{class}.{name}") }))
}

fn read_failure(element: &BytesStart<'_>, reader: &mut Reader<&[u8]>) -> Outcome<Failure> {
    let text = read_content(element, reader)?;
    Ok(Failure { kind: attribute(element, "type")?, message: attribute(element, "message")?, text })
}

fn read_content(element: &BytesStart<'_>, reader: &mut Reader<&[u8]>) -> Outcome<String> {
    let mut text = String::new();
    loop {
        match reader.read_event()? {
            Event::Text(part) => text += &part.xml10_content(),
            Event::CData(part) => text += &part.xml10_content(),
            Event::GeneralRef(name) => {
                // Some runners escape characters that XML does not have.
                let reference = format!("&{};", &*name);
                text += unescape(&reference).as_deref().unwrap_or(&reference);
            }
            Event::End(end) if end.name() == element.name() => break,
            Event::Eof => return Err("it ends within an element".into()),
            _ => {}
        }
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};
    use quick_xml::escape::escape;

    fn file(name: &str, message: &str, text: &str) -> String {
        let [name, message, text] = [name, message, text].map(escape);
        format!(
            "<?xml version='1.0'?>\r\n<testsuites><testsuite><testcase name='a'><skipped/></testcase>\
             <testcase name='{name}' classname='c'><error message='{message}'>{text}<![CDATA[<]]></error>\
             <system-out>x</system-out></testcase></testsuite></testsuites>"
        )
    }

    fn parse(text: &str) -> Outcome<Vec<TestCase>> {
        let mut tests = Vec::new();
        super::parse(text, &mut tests).map(|()| tests)
    }

    #[test]
    fn a_folder_with_a_file_in_utf_16_is_read_and_removed() {
        let folder = tempfile::tempdir().expect("a folder");
        let text = format!("\u{feff}{}", file("é", "m", "t"));
        let bytes = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        fs::write(folder.path().join("a.XML"), bytes).expect("written");
        fs::write(folder.path().join("a.txt"), "no XML").expect("written");
        let Results { tests, error } = read(folder.path());
        assert_eq!((tests[1].name.as_str(), error), ("c.é", None));
        remove(folder.path());
        assert!(!folder.path().exists());
    }

    #[test]
    fn an_unfinished_file_loses_only_its_unfinished_test() {
        let folder = tempfile::tempdir().expect("a folder");
        let cut = "<testsuite><testcase name='whole'><failure/></testcase><testcase name='cut'><failure/>";
        for (name, text) in [("1.xml", ""), ("2.xml", cut), ("3.xml", &file("last", "m", "t"))] {
            fs::write(folder.path().join(name), text).expect("written");
        }
        let Results { tests, error } = read(folder.path());
        assert_eq!(Vec::from_iter(tests.iter().map(|test| &test.name)), ["whole", "a", "c.last"]);
        assert_eq!(error.as_deref(), Some("it has no element `testsuite`"));
    }

    #[test]
    fn results_are_found_in_subfolders_or_known_to_be_unread() {
        let folder = tempfile::tempdir().expect("a folder");
        let module = folder.path().join("module");
        fs::create_dir(&module).expect("a folder");
        std::os::unix::fs::symlink("..", module.join("cycle")).expect("a link");
        for (name, text, tests, has_error) in [
            ("a.junit", file("a", "m", "t"), 0, true),
            ("a.xml", file("a", "m", "t"), 2, false),
            ("b.xml", "<testsuite failures='1'/>".to_owned(), 2, true),
        ] {
            fs::write(module.join(name), text).expect("written");
            let results = read(folder.path());
            assert_eq!((results.tests.len(), results.error.is_some()), (tests, has_error), "{name}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn any_text_is_read_as_it_was_written_and_a_cut_file_is_refused(
            name in "[aé<&']{1,5}",
            message in "[aé<&'\" ]{0,8}",
            text in "[aé<>&\n ]{0,8}",
            cut: prop::sample::Index,
        ) {
            let file = file(&name, &message, &text);
            let failures = vec![Failure { kind: String::new(), message, text: text + "<" }];
            let skipped = TestCase { name: "a".to_owned(), is_skipped: true, ..TestCase::default() };
            prop_assert_eq!(parse(&file).ok(), Some(vec![skipped, TestCase { name: format!("c.{name}"), failures, ..TestCase::default() }]));
            prop_assert!(parse(&file[..file.floor_char_boundary(cut.index(file.len()))]).is_err());
        }

        #[test]
        fn no_order_of_tags_causes_a_panic(text in "(</?(testsuite|testcase|error)>|&|x){0,9}") {
            prop_assert!(parse(&text).is_err() || text.contains("</testsuite>"));
        }
    }
}
