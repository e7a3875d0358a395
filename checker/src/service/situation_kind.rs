//! The situations that other code tells apart. Results and searches store a situation only by its name, so these names must not
//! change. Reports may show other words.

use super::{SURVIVAL, Situation};
use crate::assertions::SITUATION as ASSERTION;

const LEADER_CHANGE: &str = "leader changed";
const LEADER_CHANGE_UNDER_FAULT: &str = "leader changed under a fault";
const FEATURE: &str = "feature `";
const SERVED: &str = " served under ";
const ACROSS_FAULT: &str = "operation across the edge of a ";

#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SituationKind<'a> {
    LeaderChange,
    LeaderChangeUnderFault,
    Survival,
    Served { function: &'a str, nemesis: &'a str },
    AcrossFault { nemesis: &'a str },
    Assertion { message: &'a str, kind: &'a str },
    Command(&'a str),
    Feature(&'a str),
    Other(&'a str),
}

impl<'a> SituationKind<'a> {
    pub const COMMAND: &'static str = "command `";

    pub fn name(self) -> String {
        match self {
            Self::LeaderChange => LEADER_CHANGE.to_owned(),
            Self::LeaderChangeUnderFault => LEADER_CHANGE_UNDER_FAULT.to_owned(),
            Self::Survival => SURVIVAL.to_owned(),
            Self::Served { function, nemesis } => format!("{function}{SERVED}{nemesis}"),
            Self::AcrossFault { nemesis } => format!("{ACROSS_FAULT}{nemesis}"),
            Self::Assertion { message, kind } => format!("{ASSERTION}{message}` ({kind})"),
            Self::Command(name) => format!("{}{name}`", Self::COMMAND),
            Self::Feature(name) => format!("{FEATURE}{name}`"),
            Self::Other(name) => name.to_owned(),
        }
    }

    pub fn named(name: &'a str) -> Self {
        let between = |start, end| name.strip_prefix(start)?.strip_suffix(end);
        if let Some((message, kind)) = between(ASSERTION, ')').and_then(|rest| rest.rsplit_once("` (")) {
            Self::Assertion { message, kind }
        } else if let Some(command) = between(Self::COMMAND, '`') {
            Self::Command(command)
        } else if let Some(feature) = between(FEATURE, '`') {
            Self::Feature(feature)
        } else if let Some((function, nemesis)) = name.split_once(SERVED) {
            Self::Served { function, nemesis }
        } else if let Some(nemesis) = name.strip_prefix(ACROSS_FAULT) {
            Self::AcrossFault { nemesis }
        } else {
            match name {
                LEADER_CHANGE => Self::LeaderChange,
                LEADER_CHANGE_UNDER_FAULT => Self::LeaderChangeUnderFault,
                SURVIVAL => Self::Survival,
                _ => Self::Other(name),
            }
        }
    }
}

impl Situation {
    #[doc(hidden)]
    pub fn kind(&self) -> SituationKind<'_> {
        SituationKind::named(&self.name)
    }
}
