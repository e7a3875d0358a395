//! Searches the output of the nodes for lines that are violations, and for reports of crashes.

use crate::{
    checker::{CheckResult, Violation, Witness},
    store::RunDir,
    system::{LogMatch, LogRules},
};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufRead, BufReader, Read},
    path::Path,
};

/// The name of the result.
pub(super) const LOGS: &str = "logs";
const PROPERTY: &str = "Clean Logs";
/// A longer line is searched in parts of this length.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// The number of lines that a violation quotes, from the one that matches, and the characters of each.
const LINES_QUOTED: usize = 8;
const CHARACTERS_QUOTED: usize = 300;

/// The lines that match one pattern.
struct Found {
    node: String,
    /// The file and the number of the first one.
    place: String,
    /// The first one, and those after it.
    lines: Vec<String>,
    count: u64,
}

impl Found {
    fn sentence(&self) -> String {
        let Found { node, place, lines, count } = self;
        let more = if *count > 1 { format!("; {count} such lines in all") } else { String::new() };
        format!("{node} printed `{}` ({place}{more})", lines[0].trim())
    }
}

/// Returns the result if the rules have violations, and adds a warning for each kind of crash that is only shown.
pub(super) fn judge(
    rules: &LogRules,
    run: &RunDir,
    nodes: &[String],
    warnings: &mut Vec<String>,
) -> Option<CheckResult> {
    let (mut found, mut lines, mut unread) = (BTreeMap::new(), 0, None);
    for node in nodes {
        let mut files: Vec<_> =
            fs::read_dir(run.node(node)).into_iter().flatten().flatten().map(|it| it.path()).collect();
        files.retain(|file| [run.node_stdout(node), run.node_stderr(node)].iter().any(|main| is_output(file, main)));
        files.sort();
        for file in files {
            let name = file.strip_prefix(run.path()).unwrap_or(&file).display().to_string();
            match search(rules, (node, &name), &file, &mut found) {
                Ok(count) => lines += count,
                Err(error) => unread = Some(format!("{name} was not searched: {error}")),
            }
        }
    }
    let mut violations = Vec::new();
    for (matched, found) in found {
        let LogMatch::Violation(pattern) = matched else {
            warnings.push(found.sentence());
            continue;
        };
        let (property, summary) = (PROPERTY.to_owned(), found.sentence());
        let rule = format!("The system's file makes lines with `{pattern}` a violation. From the first one on:");
        let explanation = [rule].into_iter().chain(found.lines).collect();
        violations.push(Violation { property, summary, explanation, time: None, witness: Witness::None });
    }
    warnings.extend(unread.clone());
    rules.has_violations().then(|| match unread {
        Some(sentence) if violations.is_empty() => CheckResult::unfit(sentence),
        _ => CheckResult::of(violations, [("lines", lines)], || {
            format!("none of {lines} lines of output is a violation")
        })
        .not_judged_unless(lines > 0, "the nodes printed nothing"),
    })
}

/// Returns whether a file is this output of the main process, or the same output of another process.
fn is_output(file: &Path, main: &Path) -> bool {
    file.as_os_str().as_encoded_bytes().starts_with(main.as_os_str().as_encoded_bytes())
}

/// Searches a file up to its present end, because its node may go on writing. Returns the number of its lines.
fn search<'a>(
    rules: &'a LogRules,
    (node, name): (&str, &str),
    path: &Path,
    found: &mut BTreeMap<LogMatch<'a>, Found>,
) -> io::Result<u64> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let (mut file, mut bytes, mut number, mut quoting) = (BufReader::new(file.take(length)), Vec::new(), 1, Vec::new());
    while (&mut file).take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes)? > 0 {
        let line = String::from_utf8_lossy(&bytes);
        if let Some(matched) = rules.judge(&line) {
            let first = || {
                quoting.push(matched);
                Found { node: node.to_owned(), place: format!("{name}, line {number}"), lines: Vec::new(), count: 0 }
            };
            found.entry(matched).or_insert_with(first).count += 1;
        }
        quoting.retain(|matched| {
            let lines = &mut found.get_mut(matched).expect("it was found").lines;
            let printable = line.trim_end().chars().map(|letter| if letter.is_control() { ' ' } else { letter });
            lines.push(printable.take(CHARACTERS_QUOTED).collect());
            lines.len() < LINES_QUOTED
        });
        number += u64::from(bytes.ends_with(b"\n"));
        bytes.clear();
    }
    Ok(number - 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::Verdict;
    use serde_json::json;

    #[test]
    fn the_output_of_every_process_is_searched_whatever_its_encoding() {
        let folder = tempfile::tempdir().expect("a folder");
        let run = RunDir::new(folder.path());
        fs::create_dir_all(run.node("n1")).expect("a folder");
        fs::write(run.node_stdout("n1"), b"d\xe9but\r\npanic: no log\r\n").expect("a file");
        fs::write(run.node("n1").join("stderr-proxy"), b"ok\n\xff bad hash\nin block 7\nbad hash").expect("a file");
        let judged = |rules| {
            let (rules, mut warnings) = (serde_json::from_value(rules).expect("rules"), Vec::new());
            (judge(&rules, &run, &["n1".to_owned(), "n2".to_owned()], &mut warnings), warnings)
        };
        assert_eq!(judged(json!({})), (None, vec!["n1 printed `panic: no log` (nodes/n1/stdout, line 2)".to_owned()]));
        let result = judged(json!({"violations": ["bad hash"]})).0.expect("a result");
        assert!(result.summary.ends_with("(nodes/n1/stderr-proxy, line 2; 2 such lines in all)"), "{}", result.summary);
        assert_eq!(result.violations[0].explanation[2], "in block 7");
        assert_eq!(judged(json!({"violations": ["lost"]})).0.expect("a result").verdict, Verdict::Valid);
    }
}
