//! Searches the output of the nodes for lines that are violations, and for reports of crashes.

use crate::{
    checker::{CheckResult, Violation, Witness},
    crash::{self, Report},
    mask::{masked, plain},
    store::RunDir,
    system::{LogMatch, LogRules},
    verdict::{Evidence, Gap, GapKind, Identity, Judged, LOGS, Origin, Printed, Weight},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{self, BufRead, BufReader, Read},
    path::Path,
};

const PROPERTY: &str = "Clean Logs";
const REMEDY: &str = "; name the harmless ones in `allowed`, in the table `logs` of the system's file";
/// A longer line is searched in parts of this length.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// The number of lines that a violation quotes at least, from the one that matches, and the characters of each.
const LINES_QUOTED: usize = 8;
const CHARACTERS_QUOTED: usize = 2000;
const CHARACTERS_IN_SENTENCE: usize = 300;
/// The number of lines after a match that may belong to its report.
const LINES_AHEAD: usize = 1200;
/// The number of different lines that are reported for one pattern, as violations and as warnings.
const VIOLATIONS_MAX: usize = 1000;
const WARNINGS_MAX: usize = 5;
/// The number of violations of one pattern that also quote the lines after their own.
const QUOTING_MAX: usize = 100;

/// Lines that differ only in what changes from run to run, or reports of one crash.
struct Found {
    node: String,
    /// The file and the number of the first one.
    place: String,
    /// The first one, and those after it.
    lines: Vec<String>,
    /// The message of a report whose first line lacks it.
    message: Option<String>,
    count: u64,
}

impl Found {
    fn origin(&self) -> Origin {
        let said = self.message.as_ref().unwrap_or(&self.lines[0]).clone();
        Origin { said, ..Origin::new(Identity::of_lines(&self.lines), Some(&self.node)) }
    }

    fn sentence(&self) -> String {
        let Found { node, place, lines, message, count } = self;
        let quoted = |text: &str| text.trim().chars().take(CHARACTERS_IN_SENTENCE).collect::<String>();
        let message = message.as_deref().map(|text| format!(" with `{}`", quoted(text))).unwrap_or_default();
        let more = if *count > 1 { format!("; {count} such lines in all") } else { String::new() };
        format!("{node} printed `{}`{message} ({place}{more})", quoted(&lines[0]))
    }
}

/// The lines that match one pattern.
#[derive(Default)]
struct Matches {
    /// In the order of their first lines.
    found: Vec<Found>,
    /// The position in `found` of each masked text with its frames.
    positions: BTreeMap<(String, Vec<String>), usize>,
    /// The number of lines that are like none in `found`, because that is full.
    left_out: u64,
}

/// Returns the result if the rules have violations, and adds the crashes that are only shown to the evidence.
pub(crate) fn judge(rules: &LogRules, run: &RunDir, nodes: &[String], evidence: &mut Evidence) -> Option<Judged> {
    let Searched { all, lines, unread } = search_nodes(rules, run, nodes, LastLine::Complete);
    let mut violations = Vec::new();
    let violation = |summary, explanation| Violation {
        property: PROPERTY.to_owned(),
        summary,
        explanation,
        time: None,
        witness: Witness::None,
    };
    for (matched, Matches { found, left_out, .. }) in all {
        let (LogMatch::Violation(pattern) | LogMatch::Shown(pattern)) = matched;
        let rest = (left_out > 0).then(|| {
            format!("{left_out} more lines with `{pattern}` differ from the {} that are reported", found.len())
        });
        if let LogMatch::Shown(_) = matched {
            let printed = |it: &Found| Printed { identity: it.origin().identity, sentence: it.sentence() };
            evidence.printed.extend(found.iter().map(printed));
            evidence.gaps.extend(rest.map(|sentence| Gap::new(GapKind::Operations, Weight::Warning, sentence)));
            continue;
        }
        let rule = format!("The system's file makes lines with `{pattern}` a violation. From the first one on:");
        for it in found {
            violations.push((violation(it.sentence(), [vec![rule.clone()], it.lines.clone()].concat()), it.origin()));
        }
        if let Some(summary) = rest {
            let overflow = violation(summary + REMEDY, Vec::new());
            let origin = Origin::of_witness(LOGS, &overflow);
            violations.push((overflow, origin));
        }
    }
    if let Some(sentence) = unread {
        if rules.has_violations() && violations.is_empty() {
            return Some(CheckResult::unfit(sentence).into());
        }
        evidence.gaps.push(Gap::new(GapKind::Operations, Weight::Warning, sentence));
    }
    let valid = || format!("none of {lines} lines of output is a violation");
    let Judged { result, origins } = Judged::of(violations, [("lines", lines)], valid);
    // A runtime reports a crash on standard error, even if the program's own log goes to a file.
    let could_fail = lines > 0 || rules.violations.is_empty();
    let result = result.not_judged_unless(could_fail, "the nodes printed nothing, and log files are not searched");
    rules.has_violations().then_some(Judged { result, origins })
}

/// Returns the identities of the violations that running nodes have printed.
pub(crate) fn identities_so_far(rules: &LogRules, run: &RunDir, nodes: &[String]) -> Vec<Identity> {
    if !rules.has_violations() {
        return Vec::new();
    }
    judge(rules, run, nodes, &mut Evidence::default())
        .into_iter()
        .flat_map(|it| it.origins)
        .map(|it| it.identity)
        .collect()
}

/// Returns the number of lines that running nodes have printed, and a sentence about one that is a violation.
pub(crate) fn so_far(rules: &LogRules, run: &RunDir, nodes: &[String]) -> (u64, Option<String>) {
    if !rules.has_violations() {
        return (0, None);
    }
    let Searched { all, lines, .. } = search_nodes(rules, run, nodes, LastLine::MayGrow);
    let mut forbidden = all.iter().filter(|(matched, _)| matches!(matched, LogMatch::Violation(_)));
    (lines, forbidden.find_map(|(_, matches)| matches.found.first()).map(Found::sentence))
}

/// The meaning of a last line without a line break.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LastLine {
    Complete,
    /// It is left out, because its rest may make it an allowed one.
    MayGrow,
}

struct Searched<'a> {
    all: BTreeMap<LogMatch<'a>, Matches>,
    lines: u64,
    /// A sentence about a file that could not be read.
    unread: Option<String>,
}

fn search_nodes<'a>(rules: &'a LogRules, run: &RunDir, nodes: &[String], last_line: LastLine) -> Searched<'a> {
    let (mut all, mut lines, mut unread) = (BTreeMap::new(), 0, None);
    for node in nodes {
        let mut files: Vec<_> =
            fs::read_dir(run.node(node)).into_iter().flatten().flatten().map(|it| it.path()).collect();
        files.retain(|file| [run.node_stdout(node), run.node_stderr(node)].iter().any(|main| is_output(file, main)));
        files.sort();
        for file in files {
            let name = file.strip_prefix(run.path()).unwrap_or(&file).display().to_string();
            match search(rules, (node, &name), &file, last_line, &mut all) {
                Ok(count) => lines += count,
                Err(error) => unread = Some(format!("{name} was not searched: {error}")),
            }
        }
    }
    Searched { all, lines, unread }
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
    last_line: LastLine,
    all: &mut BTreeMap<LogMatch<'a>, Matches>,
) -> io::Result<u64> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let (mut file, mut bytes, mut number) = (BufReader::new(file.take(length)), Vec::new(), 1);
    // The lines that were read and are not reported yet, each with its number and its meaning.
    let (mut lines, mut facts, mut report_end) = (Vec::new(), Vec::new(), 0);
    loop {
        while lines.len() < 4 * LINES_AHEAD && (&mut file).take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes)? > 0 {
            if last_line == LastLine::MayGrow && !bytes.ends_with(b"\n") && file.fill_buf()?.is_empty() {
                break;
            }
            let raw = String::from_utf8_lossy(&bytes);
            let mut line = plain(&raw);
            // A pattern may have a tab or a space at its end, and colours may stand between its words.
            let in_colour = || raw.contains('\u{1b}').then(|| rules.judge(&line))?;
            let matched = rules.judge_with(&raw, || crash::mark(&line)).or_else(in_colour);
            facts.push((number, matched.filter(|_| !rules.allows(&line) && !rules.allows(&raw))));
            line.truncate(line.char_indices().nth(CHARACTERS_QUOTED).map_or(line.len(), |(end, _)| end));
            lines.push(line);
            number += u64::from(bytes.ends_with(b"\n"));
            bytes.clear();
        }
        let is_last = lines.len() < 4 * LINES_AHEAD;
        let done = if is_last { lines.len() } else { lines.len() - LINES_AHEAD };
        for (at, &(number, matched)) in facts[..done].iter().enumerate() {
            let of_lines = || crash::mark_of_lines(&lines, at).and_then(|it| rules.judge_with(&lines[at], || Some(it)));
            let Some(matched) = matched.or_else(of_lines) else { continue };
            let matched = match matched {
                LogMatch::Violation(mark) if crash::mark(&lines[at]) == Some(mark) && crash::is_logged(&lines, at) => {
                    LogMatch::Shown(mark)
                }
                matched => matched,
            };
            let report = Report::at(&lines, at);
            if let Some(report) = &report {
                // A report may have several lines that match.
                if at < report_end {
                    continue;
                }
                report_end = report.end;
                if rules.allows(&report.message) {
                    continue;
                }
            }
            let place = || (node.to_owned(), format!("{name}, line {number}"));
            let most = if matches!(matched, LogMatch::Shown(_)) { WARNINGS_MAX } else { VIOLATIONS_MAX };
            all.entry(matched).or_default().add(&lines, at, report, place, most);
        }
        if is_last {
            return Ok(number - 1);
        }
        lines.drain(..done);
        facts.drain(..done);
        report_end = report_end.saturating_sub(done);
    }
}

impl Matches {
    /// Counts the line at a position, or the report that begins there. `place` returns its node and where it stands.
    fn add(
        &mut self,
        lines: &[String],
        at: usize,
        report: Option<Report>,
        place: impl FnOnce() -> (String, String),
        most: usize,
    ) {
        let (text, frames, mut quoted) = report
            .map_or_else(|| (lines[at].clone(), Vec::new(), BTreeSet::new()), |it| (it.message, it.frames, it.lines));
        let key = (masked(&text), frames);
        if let Some(&position) = self.positions.get(&key) {
            self.found[position].count += 1;
        } else if self.found.len() < most {
            quoted.extend((at..lines.len()).take(if self.found.len() < QUOTING_MAX { LINES_QUOTED } else { 1 }));
            let ((node, place), quoted) = (place(), quoted.into_iter().map(|at| lines[at].clone()).collect());
            let message = Some(text).filter(|text| !lines[at].contains(text.trim_start_matches("panic: ")));
            self.positions.insert(key, self.found.len());
            self.found.push(Found { node, place, lines: quoted, message, count: 1 });
        } else {
            self.left_out += 1;
        }
    }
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
        fs::write(run.node("n1").join("stderr-proxy"), b"ok\n\xff bad hash 1\nin block 7\n\xff bad hash 2")
            .expect("a file");
        let judged = |rules| {
            let (rules, mut evidence) = (serde_json::from_value(rules).expect("rules"), Evidence::default());
            let judged = judge(&rules, &run, &["n1".to_owned(), "n2".to_owned()], &mut evidence);
            (judged.map(|it| it.result), Vec::from_iter(evidence.printed.into_iter().map(|it| it.sentence)))
        };
        assert_eq!(judged(json!({})), (None, vec!["n1 printed `panic: no log` (nodes/n1/stdout, line 2)".to_owned()]));
        let result = judged(json!({"violations": ["bad hash"]})).0.expect("a result");
        assert!(result.summary.ends_with("(nodes/n1/stderr-proxy, line 2; 2 such lines in all)"), "{}", result.summary);
        assert_eq!(result.violations[0].explanation[2], "in block 7");
        assert_eq!(judged(json!({"violations": ["lost"]})).0.expect("a result").verdict, Verdict::Valid);
    }

    fn judged(rules: serde_json::Value, output: &str) -> (Vec<Violation>, Vec<Origin>, Evidence) {
        let folder = tempfile::tempdir().expect("a folder");
        let (run, mut evidence) = (RunDir::new(folder.path()), Evidence::default());
        fs::create_dir_all(run.node("n1")).expect("a folder");
        fs::write(run.node_stderr("n1"), output).expect("a file");
        let judged = judge(&serde_json::from_value(rules).expect("rules"), &run, &["n1".to_owned()], &mut evidence);
        let Judged { result, origins } = judged.unwrap_or_default();
        (result.violations, origins, evidence)
    }

    #[test]
    fn a_line_hides_no_other_line_and_a_limit_shows() {
        let rules = json!({"violations": ["ERROR", "FATAL"]});
        let (found, ..) = judged(rules.clone(), "Sat 1 ERROR no metrics\nSun 2 ERROR no metrics\nERROR bad checksum\n");
        assert_eq!(
            Vec::from_iter(found.iter().map(|it| &it.explanation[1])),
            ["Sat 1 ERROR no metrics", "ERROR bad checksum"]
        );
        let many: String =
            (0..VIOLATIONS_MAX + 3).map(|n| format!("ERROR {n:b}\n").replace('0', "!").replace('1', "?")).collect();
        let (found, origins, _) = judged(rules, &(many + "FATAL no log"));
        assert_eq!(found.len(), VIOLATIONS_MAX + 2);
        assert!(found[VIOLATIONS_MAX].summary.starts_with("3 more lines with `ERROR` differ"));
        let is_overflow = |at: usize| origins[at].identity.is_overflow();
        assert!(is_overflow(VIOLATIONS_MAX) && !is_overflow(VIOLATIONS_MAX - 1));
    }

    #[test]
    fn each_crash_is_reported_once_with_its_frames_wherever_it_stands() {
        let traceback = |function: &str, error: &str| {
            let outer = "  File \"/usr/lib/python3.11/threading.py\", line 9, in run\n    go()\n".repeat(9);
            format!("Traceback (most recent call last):\n{outer}  File \"a.py\", line 2, in {function}\n{error}\n")
        };
        let node = "/app/a.js:1\n  e.term\n    ^\n\nTypeError: no term\n    at apply (/app/a.js:1:3)\n";
        let reports =
            [("load", "KeyError: 1"), ("save", "KeyError: 2"), ("load", "KeyError: 3"), ("send", "BrokenPipe")];
        let reports = reports.map(|(function, error)| traceback(function, error)).concat() + node;
        for before in [0, 3 * LINES_AHEAD - 5, 4 * LINES_AHEAD - 5] {
            let output = "fine\n".repeat(before) + &reports + &"fine\n".repeat(LINES_AHEAD);
            let (found, ..) = judged(json!({"crashes": "violation", "allowed": ["BrokenPipe"]}), &output);
            let frames = |it: &Violation| Report::at(&it.explanation[1..], 0).expect("a report").frames.concat();
            assert_eq!(Vec::from_iter(found.iter().map(frames)), ["apply (a.js)", "load (a.py)", "save (a.py)"]);
            let end = format!("with `KeyError: 1` (nodes/n1/stderr, line {}; 2 such lines in all)", before + 1);
            assert!(found[1].summary.ends_with(&end), "{}", found[1].summary);
        }
        assert_eq!(judged(json!({}), &reports).2.printed.len(), 4);
    }
}
