//! Conditions that a fault can wait for before its start time is counted. They let a schedule depend on events, and not
//! only on times.

use super::event::{Event, after};
use crate::{as_text::serde_as_text, nearest, span::Span};
use serde::{Deserialize, Deserializer, de};
use std::{fmt, str::FromStr, time::Duration};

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
    /// This time has passed since the condition before, or since the start of the workload.
    Time(Duration),
    /// An event has happened so many times at one node since the condition before. Without a name, any node of the first
    /// role counts.
    Event { node: Option<String>, event: Event, times: u64 },
}

/// The progress of a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    #[default]
    Waiting,
    Begun,
    /// The fault is to be undone before its planned end.
    Due,
    Over,
}

const FORMS: [&str; 13] = [
    "there is a leader",
    "n2 has installed a snapshot",
    "fault 1 has begun",
    "fault 1 is healed",
    "2s have passed",
    "n2 is about to sync `*.wal`",
    "n2 has renamed `*.snap`",
    "n2 has logged `saved snapshot` 3 times",
    "n2 has become leader",
    "a node has become follower",
    "n2 has started",
    "n2 has sent a vote",
    "n2 has reached `a snapshot is sent`",
];
/// The longest time that a condition can name.
const TIME_MAX: Duration = Duration::from_secs(24 * 3600);

impl Wait {
    /// Returns the number of the fault that the condition refers to.
    pub fn fault(&self) -> Option<u64> {
        match self {
            Wait::Begun(fault) | Wait::Healed(fault) => Some(*fault),
            _ => None,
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
        if let Wait::Snapshot(node) | Wait::Event { node: Some(node), .. } = self { Some(node) } else { None }
    }

    pub fn node_mut(&mut self) -> Option<&mut String> {
        if let Wait::Snapshot(node) | Wait::Event { node: Some(node), .. } = self { Some(node) } else { None }
    }

    pub fn event(&self) -> Option<&Event> {
        if let Wait::Event { event, .. } = self { Some(event) } else { None }
    }

    /// Parses a condition such as `n2 has started 3 times`.
    fn parse_event(text: &str) -> Option<Wait> {
        let counted = text.strip_suffix("times").and_then(|text| text.trim_end().rsplit_once(char::is_whitespace));
        let counted = counted.and_then(|(text, times)| Some((text, times.parse().ok()?)));
        let (text, times) = counted.unwrap_or((text, 1));
        let (node, event) = match after(text, "a node") {
            Some(event) => (None, event),
            None => text.split_once(char::is_whitespace).map(|(node, event)| (Some(node.to_owned()), event))?,
        };
        (times > 0).then_some(Wait::Event { node, event: Event::parse(event)?, times })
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
            Wait::Time(time) => write!(f, "{} have passed", Span(*time)),
            Wait::Event { node, event, times: 1 } => write!(f, "{} {event}", node.as_deref().unwrap_or("a node")),
            Wait::Event { node, event, times } => {
                write!(f, "{} {event} {times} times", node.as_deref().unwrap_or("a node"))
            }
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
            [time @ .., "have" | "has", "passed"] if time.concat().parse::<Span>().is_ok() => {
                time.concat().parse().ok().filter(|Span(time)| *time <= TIME_MAX).map(|Span(time)| Wait::Time(time))
            }
            _ => Wait::parse_event(text.trim()),
        };
        wait.ok_or_else(|| format!("`{text}` is nothing that can be waited for{}", nearest(text, FORMS)))
    }
}

serde_as_text!(Wait, Wait::from_str);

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

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    #[test]
    fn a_condition_is_written_as_it_is_read() {
        for form in FORMS {
            assert_eq!(form.parse::<Wait>().map(|wait| wait.to_string()), Ok(form.to_owned()));
        }
        assert_eq!("fault 3 is healed".parse(), Ok(Wait::Healed(2)));
        assert_eq!(Wait::Healed(2).about(0).to_string(), "fault 1 is healed");
        let error = "there is no leader".parse::<Wait>().expect_err("nobody can wait for that");
        assert_eq!(error, "`there is no leader` is nothing that can be waited for; did you mean `there is a leader`?");
        for nonsense in [
            "",
            "fault 0 is healed",
            "fault one is healed",
            "n2 has a snapshot",
            "n2 has logged",
            "n2 has started 0 times",
            "n2 has become king",
            "2 years have passed",
        ] {
            assert!(nonsense.parse::<Wait>().is_err(), "{nonsense}");
        }
        assert_eq!(" n2  is about to  sync *.wal ".parse::<Wait>(), FORMS[5].parse());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn any_pattern_survives_a_schedule(pattern in "( |`|é|3 times|have passed|\\*){1,6}", times in 1..3_u64) {
            let wait = Wait::Event { node: None, event: Event::Line(pattern), times };
            prop_assert_eq!(wait.to_string().parse(), Ok(wait));
        }
    }
}
