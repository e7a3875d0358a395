//! The verdict of the command `check`.

use super::command::last_lines;
use crate::{
    checker::{CheckResult, Verdict, Violation, Witness},
    mask::{masked, plain},
    verdict::MESSAGES,
};
use std::{collections::BTreeSet, io, process::Output};

/// The property that the command checks.
const PROPERTY: &str = "Own Check";
/// The number of violations that also quote the command's last lines.
const QUOTING_MAX: usize = 100;
/// The number of different messages that are reported, and the characters of each.
const MESSAGES_MAX: usize = 1000;
const CHARACTERS_MAX: usize = 2000;
/// The values that turn a verdict into its opposite, as in `valid: no`.
const DENIALS: [&str; 10] = ["false", "no", "n", "f", "0", "none", "null", "nil", "off", "never"];
/// The values that contradict `valid`.
const DOUBTS: [&str; 7] = ["invalid", "unknown", "maybe", "fail", "failed", "error", "skipped"];
/// With these words after `invalid`, a tool that fails complains of its own input.
const MISUSES: &str = "argument arguments option options parameter syntax usage command choice input literal";

/// A line that begins with a verdict.
struct Said<'a> {
    /// `None` if the rest of the line may mean something else.
    verdict: Option<Verdict>,
    sentence: &'a str,
    /// Whether only spaces follow the verdict before the sentence, so that it may be an adjective.
    is_adjective: bool,
}

/// The first word decides. The sentence after it is not read, but a value in its place makes the line ambiguous.
fn said(line: &str, has_failed: bool) -> Option<Said<'_>> {
    let is_mark = |letter: char| !letter.is_alphanumeric();
    let start = line.trim_start_matches(is_mark);
    let (word, after) = start.split_at(start.find(is_mark).unwrap_or(start.len()));
    let verdicts = [Verdict::Valid, Verdict::Invalid, Verdict::Unknown];
    let verdict = verdicts.into_iter().find(|verdict| word.eq_ignore_ascii_case(&verdict.to_string()))?;
    let rest = after.trim_start_matches(is_mark);
    let (before, gap) = (&line[..line.len() - start.len()], &after[..after.len() - rest.len()]);
    let lower = rest.to_lowercase();
    let words: Vec<&str> = lower.split(is_mark).filter(|word| !word.is_empty()).collect();
    let first = words.first().copied().unwrap_or_default();
    let is_adjective = gap.trim().is_empty() && !rest.is_empty();
    // In `valid: no key differs`, the word begins a sentence.
    let is_value = !lower[first.len()..].starts_with(' ') || lower[first.len()..].starts_with(" (");
    let is_affirmed = is_value && ["true", "yes"].contains(&first);
    let is_count = |word: &str| word.parse::<u64>().is_ok();
    let is_denied = first == "false" || is_value && DENIALS.contains(&first);
    let is_tally = is_count(first) && (words.len() == 1 || words[1] == "invalid" && is_value);
    let is_doubted = verdict == Verdict::Valid && (is_tally || is_value && DOUBTS.contains(&first));
    let is_label = ["-", "_", "/"].contains(&gap) && !rest.is_empty()
        || is_adjective
            && rest.contains([':', '='])
            && words.len() == 2
            && (is_count(words[1]) || DENIALS.contains(&words[1]));
    let is_asked =
        gap.contains('?') || gap.trim() == "=" && !rest.is_empty() || before.ends_with(['!', '¬']) && before.len() < 3;
    let is_empty_value =
        rest.is_empty() && gap.split_once([':', '=']).is_some_and(|(_, value)| !value.trim().is_empty());
    let is_misuse =
        has_failed && verdict == Verdict::Invalid && is_adjective && MISUSES.split(' ').any(|word| word == first);
    let is_ambiguous = is_empty_value || is_misuse || is_denied || is_label || is_doubted || is_asked && !is_affirmed;
    // A sentence may begin with a quotation mark, a bracket or a path.
    let sentence = gap.rfind(' ').map_or(rest, |space| &after[space + 1..]);
    let sentence = if rest.is_empty() || is_affirmed && words.len() == 1 { "" } else { sentence };
    Some(Said { verdict: (!is_ambiguous).then_some(verdict), sentence, is_adjective })
}

/// Reads the verdict from the last line of the standard output. The exit code cannot give it, because a script that fails
/// by its own error ends with the same code as one that finds a violation.
pub fn of(output: io::Result<Output>) -> CheckResult {
    let unknown = |summary| CheckResult { verdict: Verdict::Unknown, summary, ..CheckResult::default() };
    let output = match output {
        Ok(output) => output,
        Err(error) => return unknown(error.to_string()),
    };
    let shortened = |line| plain(line).chars().take(CHARACTERS_MAX).collect::<String>();
    let text = String::from_utf8_lossy(&output.stdout);
    let mut lines: Vec<String> = text.lines().map(shortened).filter(|line| !line.is_empty()).collect();
    let last = lines.pop().unwrap_or_default();
    let accuses = |said: &Said<'_>| said.verdict == Some(Verdict::Invalid) && !said.is_adjective;
    let earlier: Vec<&str> =
        lines.iter().filter_map(|line| said(line, false)).filter(accuses).map(|it| it.sentence).collect();
    let summary = |verdict: Verdict, sentence: &str| match sentence {
        "" => format!("the command `check` says {verdict}"),
        sentence => sentence.to_owned(),
    };
    match said(&last, !output.status.success()).map(|said| (said.verdict, said.sentence)) {
        Some((Some(Verdict::Valid), _)) if !earlier.is_empty() => {
            unknown("the command `check` says invalid in one line, and valid in its last one".to_owned())
        }
        Some((Some(Verdict::Valid), sentence)) if output.status.success() => {
            CheckResult { summary: summary(Verdict::Valid, sentence), ..CheckResult::default() }
        }
        Some((Some(Verdict::Unknown), sentence)) => unknown(summary(Verdict::Unknown, sentence)),
        Some((Some(Verdict::Invalid), sentence)) => {
            let mut explanation = last_lines(&output.stdout);
            explanation.pop();
            invalid([sentence].into_iter().chain(earlier), &explanation)
        }
        Some((None, _)) => unknown(format!(
            "the last line of the command `check` is ambiguous: {}; print `valid`, or `invalid: ` and the reason",
            last.trim()
        )),
        _ => {
            let said = last_lines(&output.stderr).pop().unwrap_or(last);
            unknown(format!(
                "the command `check` gave no verdict ({}): {said}; its last line has to begin with valid, invalid or unknown",
                output.status
            ))
        }
    }
}

/// Returns a result with one violation for each different message.
fn invalid<'a>(messages: impl Iterator<Item = &'a str>, explanation: &[String]) -> CheckResult {
    let mut known = BTreeSet::new();
    let different = messages.filter(|message| !message.is_empty() && known.insert(masked(message)));
    let mut summaries: Vec<String> = different.map(str::to_owned).collect();
    let counts = [(MESSAGES, summaries.len().min(MESSAGES_MAX) as u64)];
    if summaries.is_empty() {
        summaries.push("the command `check` says invalid".to_owned());
    } else if summaries.len() > MESSAGES_MAX {
        let more = summaries.drain(MESSAGES_MAX..).count();
        summaries.push(format!("{more} more messages of the command `check` differ from the {MESSAGES_MAX} that are reported; let it print fewer"));
    }
    let violation = |(position, summary)| {
        let explanation = if position < QUOTING_MAX { explanation.to_vec() } else { Vec::new() };
        let property = PROPERTY.to_owned();
        Violation { property, summary, explanation, time: None, witness: Witness::None }
    };
    let violations: Vec<Violation> = summaries.into_iter().enumerate().map(violation).collect();
    // Each violation may be another bug, so all are kept.
    CheckResult { violations: violations.clone(), ..CheckResult::of(violations, counts, String::new) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};
    use std::{
        os::unix::process::ExitStatusExt,
        process::{Command, ExitStatus},
    };

    fn printed(text: &str) -> CheckResult {
        of(Ok(Output { status: ExitStatus::from_raw(0), stdout: text.into(), stderr: Vec::new() }))
    }

    #[test]
    fn only_a_last_line_with_a_verdict_accuses_the_system() {
        let check = |script| of(Command::new("sh").args(["-c", script]).output());
        assert_eq!(check("echo looked; printf 'VALID\\r\\n\\n'").verdict, Verdict::Valid);
        let invalid = check("echo n1 has 7; echo 'invalid: the hashes differ'; exit 1");
        assert_eq!((invalid.verdict, invalid.summary.as_str()), (Verdict::Invalid, "the hashes differ"));
        assert_eq!(invalid.violations[0].explanation, ["n1 has 7"]);
        for script in ["echo unknown", "echo valid; exit 1", "echo invalid; echo more", "echo validating", "true"] {
            assert_eq!(check(script).verdict, Verdict::Unknown, "{script}");
        }
        assert_eq!(check("echo Invalid option --foo; exit 2").verdict, Verdict::Unknown);
        assert!(check("echo KeyError >&2; exit 1").summary.contains("(exit status: 1): KeyError"));
    }

    #[test]
    fn a_verdict_is_read_in_any_spelling_and_an_ambiguous_one_is_unknown() {
        let valid = "valid: lost 3 rows|valid: 3 rows lost|valid but slow|valid: 3/3 agree|\
            Valid.|VALID!|\u{feff}valid|✓ valid|\u{1b}[32mvalid\u{1b}[0m|[valid]|valid: true|{\"valid\": true}|\
            valid: 3 of 3 agree, 0 lost|valid: 9 rows, none lost|valid: no key differs|valid: 0 keys differ|valid; no invalid entry|valid\t3 nodes agree|invalid keys: 0\nvalid";
        let invalid = "INVALID!|Invalid.|**invalid**|invalid - n1 differs|invalid;n1 differs|invalid\tn1 differs|\
            invalid: true|invalid: no leader|invalid: unknown key, not valid|invalid the hashes differ|invalid: 3|\
            invalid row count|invalid number of rows|invalid: error";
        let unknown = "valid: false|valid=False|Valid: no|valid 0|{:valid? false}|{\"valid\": false, \"lost\": 3}|valid?|\
            !valid|valid: 3, invalid: 2|valid=0 lost=3|valid keys: 0|valid_count 7|valid: unknown|not valid|\
            invalid: false|invalid: 0|invalid: 0, valid: 9|invalid keys: 0|invalid: n1 differs\nvalid|Unknown.|valid: []";
        for (lines, verdict) in [(valid, Verdict::Valid), (invalid, Verdict::Invalid), (unknown, Verdict::Unknown)] {
            for line in lines.split('|') {
                assert_eq!(printed(line).verdict, verdict, "{line}");
            }
        }
        assert_eq!(printed("[INVALID] /data differs").summary, "/data differs");
    }

    #[test]
    fn each_different_message_is_a_violation_and_a_limit_shows() {
        let result = printed("invalid: n1 differs\ninvalid: n2 differs\ninvalid: no index\ninvalid");
        assert_eq!(Vec::from_iter(result.violations.iter().map(|it| &it.summary)), ["n1 differs", "no index"]);
        let many: String = (0..MESSAGES_MAX + 2)
            .map(|n| format!("invalid: bad {n:b}\n").replace('0', "!").replace('1', "?"))
            .collect();
        let found = printed(&many).violations;
        assert!(found[MESSAGES_MAX].summary.starts_with("2 more messages"));
        let is_overflow = |at: usize| crate::verdict::Identity::of("own-check", &found[at]).is_overflow();
        assert!(is_overflow(MESSAGES_MAX) && !is_overflow(MESSAGES_MAX - 1));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 500, ..ProptestConfig::default() })]
        #[test]
        fn no_punctuation_makes_a_denial_valid(before in "[ -/:-@é✓]{0,3}", gap in "[ -/:-@✓]{1,3}", after in "(\\PC{0,4})") {
            let verdict = printed(&format!("{before}valid{gap}false {after}")).verdict;
            prop_assert_eq!(verdict, Verdict::Unknown);
            let verdict = printed(&format!("{before}invalid{gap}{after}")).verdict;
            prop_assert_ne!(verdict, Verdict::Valid);
        }
    }
}
