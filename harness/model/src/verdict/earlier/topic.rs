//! Reads the topics that `evidence.json` and `search.json` have stored as sentences. These copies must not change.

use crate::verdict::{Rule, Stall, Topic};
use serde::{Deserialize, Deserializer, de::Error};
use serde_json::Value;

impl Topic {
    pub fn of_earlier(sentence: &str) -> Topic {
        match sentence {
            "catching up was not checked" => Topic::CatchUp,
            "the replicas were not compared" => Topic::Replicas,
            "not all replicas were compared" => Topic::SomeReplicas,
            "a disk stored changes of names without a sync, to free deleted files, so power failures could not lose them" => {
                Topic::NamesStoredEarly
            }
            "a program kept a file for assertions open and wrote nothing" => Topic::SilentAssertions,
            "a command left a process running, whose later assertions were not read" => Topic::LeftoverProcess,
            "the output of the nodes at their final stop was not checked" => Topic::OutputAtFinalStop,
            "a forbidden line was not counted, because it came when the nodes were stopped after the test" => {
                Topic::ForbiddenLineAtFinalStop
            }
            "raft-messages did not check the last traffic" => Topic::LastRaftMessages,
            _ => with_fields(sentence).unwrap_or_else(|| Topic::Retired { sentence: sentence.to_owned() }),
        }
    }

    pub(in crate::verdict) fn read_any_version<'de, D: Deserializer<'de>>(stored: D) -> Result<Topic, D::Error> {
        match Value::deserialize(stored)? {
            Value::String(sentence) => Ok(Topic::of_earlier(&sentence)),
            typed => serde_json::from_value(typed).map_err(D::Error::custom),
        }
    }
}

fn with_fields(sentence: &str) -> Option<Topic> {
    if let Some(kind) = sentence.strip_prefix("raft-messages did not check ") {
        Some(Topic::RaftRules { kind: kind.replace(' ', "-") })
    } else if let Some(rest) = sentence.strip_prefix("the rule `") {
        let (rule, program) = rest.split_once("` excused a ")?;
        let rule: Rule = serde_json::from_value(rule.into()).ok()?;
        Some(if program.starts_with("node") { Topic::ExcusedNode { rule } } else { Topic::ExcusedCommand { rule } })
    } else if let Some(rest) = sentence.strip_suffix(" do not count, because the command was excused") {
        Some(Topic::ExcusedTests { command: rest.strip_prefix("failed tests of ")?.to_owned() })
    } else if let Some(name) = sentence.strip_suffix(" has left a JUnit file unfinished, which may lack failed tests") {
        Some(Topic::UnfinishedJunit { command: name.to_owned() })
    } else if let Some(name) = sentence.strip_suffix(" did not run, because not every command ended by itself") {
        Some(Topic::FinallyNotRun { command: name.to_owned() })
    } else if let Some(rest) = sentence.strip_suffix(", which is not installed") {
        let (name, tool) = rest.split_once(" called ")?;
        Some(Topic::MissingTool { command: name.to_owned(), tool: tool.to_owned() })
    } else if let Some((name, reason)) = sentence.split_once(" was stopped: ") {
        Some(Topic::StalledCommand { command: name.to_owned(), has_succeeded: true, stall: stall(reason)? })
    } else {
        let (name, reason) = sentence.split_once(" never succeeded: ")?;
        Some(Topic::StalledCommand { command: name.to_owned(), has_succeeded: false, stall: stall(reason)? })
    }
}

fn stall(reason: &str) -> Option<Stall> {
    if reason == "its threads are in a deadlock" {
        return Some(Stall::Deadlock);
    }
    match reason.strip_prefix("it did not end within ")?.split_once(" without faults ")? {
        (limit, "(--recovery)") => limit.parse().ok().map(Stall::Recovery),
        (limit, "(`timeout` in [commands])") => limit.parse().ok().map(Stall::Timeout),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::verdict::GapKind;
    use serde_json::{Value, json};

    #[test]
    fn a_stored_sentence_and_its_stored_data_are_one_topic() {
        let topics: serde_json::Map<_, _> = serde_json::from_str(include_str!("topics.json")).expect("JSON");
        let read = |topic: &Value| serde_json::from_value::<GapKind>(json!({"kind": "skipped", "topic": topic}));
        for (sentence, data) in topics {
            let kind = read(&json!(sentence)).expect("a gap");
            assert_eq!(json!(kind)["topic"], data);
            assert_eq!(read(&data).expect("a gap"), kind);
        }
    }
}
