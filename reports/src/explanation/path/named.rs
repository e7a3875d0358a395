//! Finds the IDs that the message of a failure names. If the output leaves a choice between IDs of one kind, it has none.

use super::Clue;
use whitewater_model::{
    checker::Violation,
    verdict::{Accusation, Identity, PROCESSES},
};

const CLUES_MAX: usize = 4;
/// Only the beginning of a line is examined, in bytes.
const LINE_MAX: usize = 2000;
/// The words that may stand between the IDs of a list. Python prints bytes as b'…'.
const JOINERS: [&str; 2] = ["and", "b"];

impl Clue {
    /// Returns the IDs that a failure names, at most one of each kind. The test need not have sent them.
    pub fn of_failure(accusation: &Accusation, violation: &Violation) -> Vec<Clue> {
        let output = match (&accusation.origin.identity, violation.explanation.split_first()) {
            (Identity::Command { .. }, Some((_, output))) => output,
            _ => &[],
        };
        let mut clues = match accusation.origin.identity {
            Identity::Command { .. } | Identity::Crash { .. } => named(accusation.error().unwrap_or_default(), output),
            _ => named(accusation.origin.said.lines().next().unwrap_or_default(), output),
        };
        if accusation.checker == PROCESSES {
            // The short numbers of a crash are mostly indexes and lengths.
            clues.retain(|clue| !clue.is_ambiguous());
        }
        clues.truncate(CLUES_MAX);
        clues
    }
}

/// The message is mostly the last line of `output`.
fn named(message: &str, output: &[String]) -> Vec<Clue> {
    let output = Vec::from_iter(output.iter().map(|line| beginning(line)));
    let mut clues = first_of_each_kind(beginning(message));
    clues.retain(|clue| !is_one_result_of_many(clue, beginning(message), &output));
    clues
}

fn beginning(line: &str) -> &str {
    &line[..line.floor_char_boundary(LINE_MAX)]
}

/// Of several IDs of a kind, the first stands for all if they are one list, as in `lost: job-1, job-2`.
fn first_of_each_kind(line: &str) -> Vec<Clue> {
    let all = Clue::all_in(line);
    let mut firsts = Vec::<Clue>::new();
    for clue in &all {
        let kind = Vec::from_iter(all.iter().filter(|other| *other == clue || other.is_sibling_of(clue)));
        if kind[0] == clue && is_list(&kind, line) {
            firsts.push(clue.clone());
        }
    }
    firsts
}

fn is_list(clues: &[&Clue], line: &str) -> bool {
    clues.windows(2).all(|pair| {
        let (Some(first), Some(second)) = (pair[0].position_in(line), pair[1].position_in(line)) else { return false };
        let is_joiner = |word: &str| JOINERS.contains(&word) || Some(word) == pair[1].label.as_deref();
        line.get(first + pair[0].text.len()..second).is_some_and(|between| words(between).into_iter().all(is_joiner))
    })
}

/// Returns whether the message is worded like the line of another ID, while something is said about a third that is not
/// said about this one. The last line of such a list need not be the wrong one.
fn is_one_result_of_many(clue: &Clue, message: &str, output: &[&str]) -> bool {
    let rivals = rivals(clue, message, output);
    let own = Vec::from_iter(output.iter().chain([&message]).filter_map(|line| wording(clue, line)));
    rivals.iter().any(|other| Some(other) == own.last()) && rivals.iter().any(|other| !own.contains(other))
}

/// Returns the wordings of the other lines that have another ID of this kind.
fn rivals<'a>(clue: &Clue, own_line: &str, output: &[&'a str]) -> Vec<Vec<&'a str>> {
    let mut rivals = Vec::new();
    for line in output.iter().filter(|line| line.trim() != own_line.trim()) {
        if let Some(other) = Clue::all_in(line).iter().find(|other| other.is_sibling_of(clue)) {
            rivals.extend(wording(other, line));
        }
    }
    rivals
}

/// Returns the words of a line around this ID.
fn wording<'a>(clue: &Clue, line: &'a str) -> Option<Vec<&'a str>> {
    let start = clue.position_in(line)?;
    Some([words(&line[..start]), words(&line[start + clue.text.len()..])].concat())
}

fn words(text: &str) -> Vec<&str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_id_of_the_message_counts_and_none_if_there_is_a_choice() {
        for (output, expected) in [
            ("job-11 is fine\njob-22 is fine\njob-33 was lost", "job-33"),
            ("asking for job-11\njob-11 was lost\nasking for job-22\njob-22 was lost", "job-22"),
            ("order 5 failed, retrying\norder 7 has 2 charges", "order 7"),
            ("lost: [b'job-11', b'job-22'] and job-33", "job-11"),
            ("FAIL: job-22 was lost\nFAIL: the limit is not set", ""),
            ("job-11 is fine\njob-22 was lost\njob-33 is fine\ncheck FAILED", ""),
            ("job-11: 1 row\njob-22: 2 rows\njob-33: 1 row", ""),
            ("ok: job-11, job-33; missing: job-22", ""),
            ("key-11 has the value of key-22", ""),
            ("job-11 failed, retrying\nadding up\nthe sum is wrong", ""),
        ] {
            let lines = Vec::from_iter(output.lines().map(str::to_owned));
            let clues = named(&lines[lines.len() - 1], &lines);
            assert_eq!(Vec::from_iter(clues.iter().map(Clue::to_string)).join(", "), expected, "{output}");
        }
    }
}
