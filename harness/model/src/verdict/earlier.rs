//! Reads the results of runs that were stored without their evidence. Only this module parses Whitewater's sentences, so
//! it has their old words, which must not change.

mod topic;

use super::{Accusation, Evidence, Identity, Judged, LOGS, OWN_CHECK, Origin, PROCESSES, Printed};
use crate::{
    checker::{Results, Violation, Witness, raft_safety},
    crash,
    exit::Exit,
    log_rules::LogRules,
    mask::plain,
    pattern,
    symptom::Symptom,
    test::Commands,
};

/// The length of the part of a message that tells crashes apart in a kind in words, in characters.
const MESSAGE_MAX: usize = 120;

impl Evidence {
    /// Returns the accusations of a run, and its warnings about reports of crashes.
    pub fn of_earlier(results: &Results) -> Evidence {
        let mut evidence = Evidence::default();
        for (checker, result) in &results.checkers {
            let origins = result.violations.iter().map(|violation| Origin::of_earlier(checker, violation)).collect();
            evidence.add(checker, &Judged { result: result.clone(), origins });
        }
        let is_only_reason = evidence.accusations.is_empty() && Exit::of(results) == Exit::Gate;
        let not_recovered = results.obstacles.not_recovered.as_ref().or(is_only_reason.then_some(&results.reason));
        evidence.accusations.extend(not_recovered.cloned().map(Accusation::not_recovered));
        evidence.printed = results.warnings.iter().filter_map(|warning| printed(warning)).collect();
        evidence
    }
}

fn printed(warning: &str) -> Option<Printed> {
    let (line, _place) = warning.split_once(" printed `")?.1.rsplit_once('`')?;
    Some(Printed { identity: Identity::of_lines(&[line.to_owned()]), sentence: warning.to_owned() })
}

impl Origin {
    /// Reads the origin from the sentences of a violation. The node is the first word of the summary, which may be no node.
    pub fn of_earlier(checker: &str, violation: &Violation) -> Origin {
        if violation.witness != Witness::None {
            return Origin::of_witness(checker, violation);
        }
        let mut words = violation.summary.strip_prefix("node ").unwrap_or(&violation.summary).split([' ', ':']);
        let node = words.next().filter(|_| words.next() != Some("and"));
        Origin::new(Identity::of(checker, violation), node)
    }
}

impl Identity {
    /// Reads the identity from the sentences of a violation that the checker with this name has found.
    pub fn of(checker: &str, violation: &Violation) -> Identity {
        let Violation { property, summary, explanation, .. } = violation;
        // The first line of these explanations is Whitewater's, and the others quote the program.
        let quoted = Vec::from_iter(explanation.iter().skip(1).map(|line| plain(line)));
        let status = crash::status_in(summary);
        match checker {
            PROCESSES => Identity::of_end(&status, &quoted),
            Commands::NAME => Identity::of_command(property.trim_start_matches(Commands::PROPERTY), &status, &quoted),
            LOGS if !quoted.is_empty() => Identity::of_lines(&quoted),
            OWN_CHECK if summary == "the command `check` says invalid" => Identity::of_own_check(explanation),
            OWN_CHECK if !summary.contains("more messages of the command `check` differ") => {
                Identity::of_own_check(std::slice::from_ref(summary))
            }
            _ => Identity::of_property(checker, violation),
        }
    }
}

impl Evidence {
    /// Returns the kind of an accusation as the accept files of earlier versions name it.
    pub fn kind_in_words(&self, accusation: &Accusation, explanation: &[String]) -> String {
        let Accusation { summary, origin, .. } = accusation;
        let status = match self.ends.iter().rfind(|end| end.command.is_none() && Some(end.process) == origin.process) {
            Some(_) if origin.status.is_none() => "its threads are in a deadlock",
            Some(end) => &end.status,
            None => summary.split_once(": ").map_or(summary.as_str(), |(_, status)| status),
        };
        kind_in_words(&accusation.symptom(), summary, status, explanation)
    }
}

fn kind_in_words(symptom: &Symptom, summary: &str, status: &str, explanation: &[String]) -> String {
    let masked = |line: &str| String::from_iter(pattern::masked(line.trim(), "#").chars().take(MESSAGE_MAX));
    match symptom.checker.as_str() {
        PROCESSES => {
            let message = explanation.iter().find(|line| LogRules::default().judge(line).is_some());
            // Java and Python name an exception.
            let is_exception = |line: &&String| ["Exception: ", "Error: "].iter().any(|end| line.contains(end));
            let message = message.or_else(|| explanation.iter().rfind(is_exception));
            format!("crash ({})", message.map_or(status.to_owned(), |message| masked(message)))
        }
        LOGS => format!("forbidden line ({})", masked(explanation.get(1).map_or(summary, String::as_str))),
        OWN_CHECK => "failed own check".to_owned(),
        raft_safety::NAME => "broken rules of Raft".to_owned(),
        "elections" => "too many elections".to_owned(),
        _ if symptom.is_safety() => "wrong answers".to_owned(),
        _ => "outage".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_crashes_are_of_one_kind_if_they_differ_only_in_numbers() {
        let symptom = Symptom { checker: PROCESSES.to_owned(), property: "Process Liveness".to_owned() };
        let of = |line: &str| kind_in_words(&symptom, "", "exit status: 2", &["its output:".into(), line.into()]);
        let first = of("panic: tocommit(45) is out of range at 0xc0004f, member 8e9e05c5");
        assert_eq!(first, "crash (panic: tocommit(#) is out of range at #, member #)");
        assert_eq!(first, of("panic: tocommit(7) is out of range at 0x1, member 11ab"));
        assert_ne!(first, of("panic: no snapshot"));
        assert_eq!(of("java.io.IOException: gap at 0x12"), "crash (java.io.IOException: gap at #)");
        assert_eq!(of("bye"), "crash (exit status: 2)");
    }
}
