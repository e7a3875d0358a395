//! The manual's tables of names agree with the code, and its links lead somewhere.

use super::{stdout, whitewater};
use serde_json::Value;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};
use whitewater_model::exit::Exit;
use whitewater_systems::protocol::program::all_requests;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// Returns the cells of each row of all tables on a page of the reference whose first line begins with `header`.
fn rows(page: &str, header: &str) -> Vec<Vec<String>> {
    let text = fs::read_to_string(Path::new(ROOT).join("docs/reference").join(page)).expect("the page exists");
    let tables = text.split("\n\n").filter(|paragraph| paragraph.starts_with(header));
    let cells = |row: &str| row.split('|').skip(1).map(|cell| cell.trim().to_owned()).collect();
    tables.flat_map(|table| table.lines().skip(2)).map(cells).collect()
}

/// Asserts that the words in backticks in one column of these tables are exactly `expected`.
#[track_caller]
fn assert_column(page: &str, header: &str, column: usize, expected: &BTreeSet<String>) {
    let rows = rows(page, header);
    let names = rows.iter().flat_map(|row| row[column].split('`').skip(1).step_by(2));
    let found: BTreeSet<String> = names.map(str::to_owned).collect();
    let missing = Vec::from_iter(expected.difference(&found));
    let surplus = Vec::from_iter(found.difference(expected));
    assert!(found == *expected, "{page}, table `{header}`: missing {missing:?}, surplus {surplus:?}");
}

/// Returns the names that `list` prints for this kind.
fn listed(kind: &str) -> BTreeSet<String> {
    let output = whitewater().args(["list", kind, "--format", "json"]).output().expect("the program starts");
    let entries: Vec<Value> = serde_json::from_str(&stdout(&output)).expect("a list in JSON");
    entries.iter().map(|entry| entry["name"].as_str().expect("a name").to_owned()).collect()
}

#[test]
fn the_table_of_workloads_is_exact() {
    assert_column("test.md", "| workload |", 0, &listed("workloads"));
}

#[test]
fn the_tables_of_checkers_are_exact() {
    let checkers = listed("checkers");
    assert_column("checkers.md", "| checker | demand |", 0, &checkers);
    let described = schema()["properties"]["checkers"]["properties"].as_object().expect("checkers").clone();
    assert_eq!(BTreeSet::from_iter(described.keys().cloned()), checkers);
}

fn schema() -> Value {
    serde_json::from_str(include_str!("../../docs/results.schema.json")).expect("the schema is JSON")
}

/// Asserts that `part` of the schema describes each field in `value`, and that no required field is missing.
fn assert_described(schema: &Value, part: &Value, value: &Value, path: &str) {
    if let Some(pointer) = part["$ref"].as_str() {
        let definition = schema.pointer(pointer.trim_start_matches('#')).expect("a definition");
        return assert_described(schema, definition, value, path);
    }
    assert!(part.is_object(), "the schema lacks {path}");
    for name in part["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        assert!(value.get(name).is_some(), "the results lack {path}.{name}");
    }
    for element in value.as_array().into_iter().flatten() {
        assert_described(schema, &part["items"], element, path);
    }
    // The schema leaves some objects open, such as the parameters of a fault.
    if part["additionalProperties"] != true {
        for (name, field) in value.as_object().into_iter().flatten() {
            let described = part["properties"].get(name.as_str()).unwrap_or(&part["additionalProperties"]);
            assert_described(schema, described, field, &format!("{path}.{name}"));
        }
    }
}

#[test]
fn the_schema_describes_each_field_of_the_results() {
    let out = crate::folder();
    // Any verdict will do, so the speed of the machine does not matter.
    super::run_once("test --nodes 3 --nemesis partition,kill --bug ack-before-quorum --time-limit 3s", out.path());
    let schema = schema();
    assert_described(&schema, &schema, &super::results(&super::latest(out.path())), "results");
}

#[test]
fn the_table_of_operations_is_exact() {
    assert_column(
        "client-protocol.md",
        "| workload | request |",
        1,
        &all_requests().into_iter().map(str::to_owned).collect(),
    );
}

#[test]
fn the_table_of_nemeses_is_exact() {
    assert_column("faults.md", "| nemesis |", 0, &listed("nemeses"));
}

#[test]
fn the_table_of_exit_codes_is_exact() {
    let found = Vec::from_iter(rows("test.md", "| code |").iter().map(|row| format!("{} {}", row[0], row[1])));
    let table = Exit::table();
    let lines = table.lines().filter(|line| line.starts_with(' '));
    assert_eq!(found, Vec::from_iter(lines.map(|line| line.trim().replacen("  ", " ", 1))));
}

/// Returns the files at or below a path.
fn files(path: &Path) -> Vec<PathBuf> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files(&entry.expect("an entry").path())).collect(),
        Err(_) => vec![path.to_owned()],
    }
}

/// Returns the files of the project that have one of these extensions, except for the end-to-end tests.
fn project_files(extensions: &[&str]) -> Vec<PathBuf> {
    // Other folders hold builds, runs and what a user has tried in the clone.
    let is_ours = |path: &PathBuf| {
        let is_listed = ["containers", "docs", "examples", "src"].iter().any(|it| path.ends_with(it));
        is_listed || path.is_file() || path.join("Cargo.toml").exists()
    };
    let top = fs::read_dir(ROOT).expect("the repository").map(|entry| entry.expect("an entry").path());
    let has_extension = |path: &PathBuf| extensions.iter().any(|it| path.extension() == Some(it.as_ref()));
    top.filter(is_ours).flat_map(|path| files(&path)).filter(has_extension).collect()
}

/// Returns the text of a page without its blocks of code.
fn prose(page: &Path) -> String {
    fs::read_to_string(page).expect("the page is text").split("\n```").step_by(2).collect()
}

/// Returns the anchors that GitHub gives to the headings of a page.
fn anchors(page: &Path) -> Vec<String> {
    let anchor = |heading: &str| {
        let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        words.replace(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter), "")
    };
    prose(page).lines().filter(|line| line.starts_with('#')).map(anchor).collect()
}

fn leads_somewhere(page: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { page.to_owned() } else { page.with_file_name(file) };
    target.exists() && (anchor.is_empty() || anchors(&target).iter().any(|known| known == anchor))
}

#[test]
fn each_relative_link_leads_to_a_file_and_a_heading() {
    let pages = project_files(&["md"]);
    assert!(pages.iter().any(|page| page.ends_with("node/tests/README.md")), "{pages:?}");

    let mut broken = Vec::new();
    for page in &pages {
        let text = prose(page);
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://") && !leads_somewhere(page, link)) {
            broken.push(format!("{}: {link}", page.display()));
        }
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

#[test]
fn each_page_that_a_message_a_comment_or_an_example_names_exists() {
    let readme = Path::new(ROOT).join("README.md");
    let mut links = BTreeSet::new();
    for file in project_files(&["rs", "toml", "py", "yaml", "yml"]) {
        let bytes = fs::read(&file).expect("a file");
        let text = String::from_utf8_lossy(&bytes);
        let words = text.split(|letter: char| !letter.is_alphanumeric() && !"/.#-_".contains(letter));
        for link in words.filter(|word| word.starts_with("docs/")).map(|word| word.trim_end_matches('.')) {
            assert!(leads_somewhere(&readme, link), "{}: {link}", file.display());
            links.insert(link.to_owned());
        }
    }
    assert!(links.contains("docs/guides/containers.md"), "{links:?}");
}

#[test]
fn the_contents_list_each_page() {
    let docs = Path::new(ROOT).join("docs");
    let contents = prose(&docs.join("SUMMARY.md"));
    for page in project_files(&["md"]).iter().filter_map(|page| page.strip_prefix(&docs).ok()) {
        assert!(page.ends_with("SUMMARY.md") || contents.contains(&format!("]({})", page.display())), "{page:?}");
    }
}

#[test]
fn the_program_has_each_message_of_the_troubleshooting_guide() {
    let source = String::from_iter(project_files(&["rs"]).iter().map(|file| fs::read_to_string(file).expect("text")));
    let page = prose(&Path::new(ROOT).join("docs/guides/troubleshooting.md"));
    let messages = Vec::from_iter(page.lines().filter_map(|line| line.strip_prefix("### `")?.strip_suffix('`')));
    assert!(!messages.is_empty());
    for message in messages {
        let has_message = |line: &str| message.split('…').all(|part| line.contains(part.trim()));
        assert!(source.lines().any(has_message), "no line of the source has `{message}`");
    }
}
