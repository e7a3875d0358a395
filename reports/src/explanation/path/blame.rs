//! Chooses the ID that a failure is about, if its program has printed several.

use super::{Clue, clue::CLUES_MAX};
use whitewater_model::{
    checker::Violation,
    verdict::{Accusation, Identity, PROCESSES},
};

const COMPLAINTS: &str = "no not never but still instead only twice times lost gone bad wrong stale stuck absent";
const COMPLAINT_STEMS: &str =
    "fail miss lack expect duplicat corrupt mismatch differ invalid incorrect inconsistent violat";
const APPROVALS: &str = "ok okay fine good pass passed correct intact verified";
/// The number of parts of a line that are examined.
const PARTS_MAX: usize = 200;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tone {
    Complaint,
    Neutral,
    Approval,
}

/// A part of a line, with at least one clue.
struct Statement<'a> {
    line: &'a str,
    text: String,
    clues: Vec<Clue>,
}

/// Returns the clues of a failure with their lines, the best one first.
pub fn blamed<'a>(accusation: &'a Accusation, violation: &'a Violation) -> Vec<(Clue, &'a str)> {
    let output = match (&accusation.origin.identity, violation.explanation.split_first()) {
        (Identity::Command { .. }, Some((_, output))) => output,
        _ => &[],
    };
    let mut clues = ranked(&accusation.origin.said, output);
    if accusation.checker == PROCESSES {
        // The short numbers of a crash are mostly indexes and lengths.
        clues.retain(|(clue, _)| !clue.is_ambiguous() && clue.text.contains(char::is_numeric));
    }
    clues.truncate(CLUES_MAX);
    clues
}

/// `said` begins with the message of the failure. Earlier `output` counts only for IDs of a kind that `said` has, too.
fn ranked<'a>(said: &'a str, output: &'a [String]) -> Vec<(Clue, &'a str)> {
    let mut all = Vec::from_iter(said.lines().flat_map(statements));
    let named = Vec::from_iter(all.iter().map(|it| it.clues[0].clone()));
    let earlier = output.iter().rev().flat_map(|line| statements(line));
    all.extend(earlier.filter(|it| named.iter().any(|clue| clue.is_sibling_of(&it.clues[0]))));
    let wordings = Vec::from_iter(all.iter().map(|it| (it.wording(), &it.clues[0])));

    let mut candidates = Vec::from_iter(all.iter().filter(|it| it.tone() != Tone::Approval));
    candidates.sort_by_cached_key(|it| {
        let own = it.wording();
        // In a list of results, the one that differs from the others is likely to be the wrong one.
        let is_usual = wordings.iter().any(|(wording, clue)| *wording == own && **clue != it.clues[0]);
        let is_message = said.lines().next() == Some(it.line) && (it.tone() == Tone::Complaint || !is_usual);
        (it.clues[0].may_be_name(), !is_message, it.tone(), is_usual)
    });
    let mut chosen = Vec::<(Clue, &str)>::new();
    for Statement { line, clues, .. } in candidates {
        // If the best ID cannot be followed, another one of its kind is no substitute.
        let is_new = |clue: &&Clue| chosen.iter().all(|(known, _)| known != *clue && !known.is_sibling_of(clue));
        let new = Vec::from_iter(clues.iter().filter(is_new).map(|clue| (clue.clone(), *line)));
        chosen.extend(new);
    }
    chosen
}

/// Splits a line at each comma or semicolon that is followed by another ID of the same kind.
fn statements(line: &str) -> Vec<Statement<'_>> {
    let mut statements = Vec::new();
    let mut current = Statement { line, text: String::new(), clues: Vec::new() };
    for part in line.split_inclusive([',', ';']).take(PARTS_MAX) {
        let clues = Clue::all_in(part);
        if clues.first().zip(current.clues.first()).is_some_and(|(next, own)| next.is_sibling_of(own)) {
            statements.push(current);
            current = Statement { line, text: String::new(), clues: Vec::new() };
        }
        current.text += part;
        current.clues.extend(clues);
        current.clues.sort_by_key(Clue::may_be_name);
    }
    if !current.clues.is_empty() {
        statements.push(current);
    }
    statements
}

impl Statement<'_> {
    /// Returns its words without its ID.
    fn wording(&self) -> Vec<String> {
        let mut text = self.text.clone();
        if let Some(start) = self.clues[0].position_in(&text) {
            text.replace_range(start..start + self.clues[0].text.len(), "");
        }
        text.split(|letter: char| !letter.is_alphanumeric())
            .filter(|word| !word.is_empty())
            .map(str::to_lowercase)
            .collect()
    }

    fn tone(&self) -> Tone {
        let words = self.wording();
        let complains = |word: &String| {
            COMPLAINTS.split(' ').any(|known| known == word)
                || COMPLAINT_STEMS.split(' ').any(|stem| word.starts_with(stem))
                || word.ends_with("error")
        };
        let approves = |word: &String| APPROVALS.split(' ').any(|known| known == word);
        if words.iter().any(complains) || self.text.contains("n't") {
            Tone::Complaint
        } else if words.first().is_some_and(approves) || words.last().is_some_and(approves) {
            Tone::Approval
        } else {
            Tone::Neutral
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::crash::cause_given;

    #[test]
    fn of_several_ids_only_the_one_that_went_wrong_is_followed() {
        for (output, expected) in [
            ("job-11 is fine\njob-22 was lost\njob-33 is fine\ncheck FAILED", "job-22"),
            ("job-11 was lost\njob-22 was lost\njob-33 has arrived\ncheck FAILED", "job-22"),
            ("job-11: 1 row\njob-22: 2 rows\njob-33: 1 row", "job-22"),
            ("ok: job-11, job-33; missing: job-22", "job-22"),
            ("3fa9c1 isn't ok\nb07e2d ok\n99d0aa ok", "3fa9c1"),
            ("order 5 failed, retrying\norder 7 has 2 charges", "order 7"),
            ("order 1 was charged 2 times\norder 2 was charged 3 times\norder 3 was charged 2 times", "order 3"),
            ("job-11 is fine\nthe sum is wrong", ""),
            ("job-11 failed, retrying\nadding up\nthe sum is wrong", ""),
        ] {
            let lines = Vec::from_iter(output.lines().map(str::to_owned));
            let said = cause_given(&lines, "1");
            let clues = Vec::from_iter(ranked(&said, &lines).iter().map(|(clue, _)| clue.to_string()));
            assert_eq!(clues.join(", "), expected, "{output}");
        }
    }
}
