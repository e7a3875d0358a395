//! Conditions that a fault can wait for before its start time is counted. They let a schedule depend on events, and not
//! only on times.

use crate::{
    cluster::Cluster,
    history::trace::{TraceEvent, TraceEventKind},
    nearest,
};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::{
    fmt,
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    path::Path,
    str::FromStr,
};

/// A condition for the start of a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// A node reports that it is the leader.
    Leader,
    /// A snapshot has replaced the log of this node since its first start.
    Snapshot(String),
    /// The fault with this number, counted from 0, has begun or is over.
    Begun(u64),
    /// The fault with this number, counted from 0, is over, even if it could not be undone or never began.
    Healed(u64),
}

/// The progress of a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    #[default]
    Waiting,
    Begun,
    /// The fault is to be undone before its planned end.
    Due,
    Over,
}

const FORMS: [&str; 4] = ["there is a leader", "n2 has installed a snapshot", "fault 1 has begun", "fault 1 is healed"];

impl Wait {
    /// Returns the number of the fault that the condition refers to.
    pub fn fault(&self) -> Option<u64> {
        match self {
            Wait::Begun(fault) | Wait::Healed(fault) => Some(*fault),
            Wait::Leader | Wait::Snapshot(_) => None,
        }
    }

    /// Returns the same condition for the fault with another number.
    pub fn about(&self, fault: u64) -> Wait {
        match self {
            Wait::Begun(_) => Wait::Begun(fault),
            Wait::Healed(_) => Wait::Healed(fault),
            other => other.clone(),
        }
    }

    /// Returns the node that the condition refers to.
    pub fn node(&self) -> Option<&str> {
        if let Wait::Snapshot(node) = self { Some(node) } else { None }
    }
}

/// Formats the condition as in a schedule: `n2 has installed a snapshot`.
impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Wait::Leader => f.write_str("there is a leader"),
            Wait::Snapshot(node) => write!(f, "{node} has installed a snapshot"),
            Wait::Begun(fault) => write!(f, "fault {} has begun", fault + 1),
            Wait::Healed(fault) => write!(f, "fault {} is healed", fault + 1),
        }
    }
}

impl FromStr for Wait {
    type Err = String;

    fn from_str(text: &str) -> Result<Wait, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let place = |number: &str| number.parse::<u64>().ok().and_then(|number| number.checked_sub(1));
        let wait = match words.as_slice() {
            ["there", "is", "a", "leader"] => Some(Wait::Leader),
            [node, "has", "installed", "a", "snapshot"] => Some(Wait::Snapshot((*node).to_owned())),
            ["fault", number, "has", "begun"] => place(number).map(Wait::Begun),
            ["fault", number, "is", "healed"] => place(number).map(Wait::Healed),
            _ => None,
        };
        wait.ok_or_else(|| format!("`{text}` is nothing that can be waited for{}", nearest(text, FORMS)))
    }
}

impl Serialize for Wait {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Wait {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Wait, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

/// Deserializes a single condition, or a list of them.
pub(super) fn one_or_more<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Wait>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a condition, or a list of them")]
    enum Written {
        One(String),
        More(Vec<String>),
    }
    let texts = match Written::deserialize(deserializer)? {
        Written::One(text) => vec![text],
        Written::More(texts) => texts,
    };
    texts.iter().map(|text| text.parse().map_err(de::Error::custom)).collect()
}

/// A repeated check of a condition on the cluster.
pub(super) struct ConditionWatcher<'a> {
    cluster: &'a Cluster,
    /// The number of bytes that were read from the node's trace. `rest` holds those of an incomplete last line.
    read: u64,
    rest: Vec<u8>,
}

impl<'a> ConditionWatcher<'a> {
    pub fn new(cluster: &'a Cluster) -> ConditionWatcher<'a> {
        ConditionWatcher { cluster, read: 0, rest: Vec::new() }
    }

    /// Returns whether the condition is met. Conditions on faults are not checked here, and return false.
    pub async fn is_met(&mut self, wait: &Wait) -> bool {
        match wait {
            Wait::Leader => self.cluster.leader().await.is_some(),
            // A trace that cannot be read yet does not contain the event yet.
            Wait::Snapshot(node) => {
                let trace = self.cluster.spec(node).trace.as_deref();
                trace.is_some_and(|trace| self.has_install(trace).unwrap_or(false))
            }
            Wait::Begun(_) | Wait::Healed(_) => false,
        }
    }

    /// Reads what was appended to a trace since the last call, and returns whether it reports the installation of a
    /// snapshot.
    fn has_install(&mut self, trace: &Path) -> io::Result<bool> {
        let mut file = File::open(trace)?;
        file.seek(SeekFrom::Start(self.read))?;
        self.read += file.read_to_end(&mut self.rest)? as u64;
        let whole = self.rest.iter().rposition(|&byte| byte == b'\n').map_or(0, |last| last + 1);
        let lines: Vec<u8> = self.rest.drain(..whole).collect();
        let mut events = lines.split(|&byte| byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok());
        Ok(events.any(|event: TraceEvent| matches!(event.kind, TraceEventKind::Install { .. })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_is_written_as_it_is_read() {
        for form in FORMS {
            assert_eq!(form.parse::<Wait>().map(|wait| wait.to_string()), Ok(form.to_owned()));
        }
        assert_eq!("fault 3 is healed".parse(), Ok(Wait::Healed(2)));
        assert_eq!(Wait::Healed(2).about(0).to_string(), "fault 1 is healed");
        let error = "there is no leader".parse::<Wait>().expect_err("nobody can wait for that");
        assert_eq!(error, "`there is no leader` is nothing that can be waited for; did you mean `there is a leader`?");
        for nonsense in ["", "fault 0 is healed", "fault one is healed", "n2 has a snapshot"] {
            assert!(nonsense.parse::<Wait>().is_err(), "{nonsense}");
        }
    }
}
