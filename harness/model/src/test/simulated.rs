//! The inputs of a simulation that a new run takes from the real machine, and that its command and its replays keep.

use crate::nearest;
use serde::{Deserialize, Serialize};
use std::{
    fmt,
    str::FromStr,
    sync::OnceLock,
    time::{Duration, SystemTime},
};

const DAY_S: u64 = 24 * 3600;
/// The years 1971 to 2099. The simulator counts nanoseconds in 62 bits, and clock faults need room on both sides.
const SUPPORTED_S: std::ops::Range<u64> = 365 * DAY_S..47_482 * DAY_S;
const MIDNIGHT: &str = "T00:00:00Z";

static USUAL_START: OnceLock<StartTime> = OnceLock::new();

/// The time that wall clocks show at the start of a simulation, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct StartTime(u64);

impl StartTime {
    /// The start of all runs that have recorded none: 1 January 2027.
    pub const UNRECORDED: StartTime = StartTime(simulator::DEFAULT_START_S);

    /// Returns the start of the new runs of this process. It is the same for all, because a search compares its trials.
    pub fn usual() -> StartTime {
        *USUAL_START.get_or_init(|| StartTime::midnight_after(now_s()))
    }

    /// Makes this the start of the new runs of this process, unless they have one already.
    #[doc(hidden)]
    pub fn make_usual(self) {
        USUAL_START.get_or_init(|| self);
    }

    /// Every file and certificate that exists is older than this time, and a seed gives the same run for a whole day.
    fn midnight_after(time_s: u64) -> StartTime {
        StartTime((time_s / DAY_S + 1) * DAY_S)
    }

    #[doc(hidden)]
    pub fn seconds(self) -> u64 {
        self.0
    }
}

fn now_s() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}

impl FromStr for StartTime {
    type Err = String;

    fn from_str(text: &str) -> Result<StartTime, String> {
        if text == "now" {
            return Ok(StartTime(now_s() + 1));
        }
        let time = humantime::parse_rfc3339_weak(text)
            .or_else(|_| humantime::parse_rfc3339(&format!("{text}{MIDNIGHT}")))
            .map_err(|_| format!("`{text}` is no time in UTC; write it as 2027-03-01, 2027-03-01T12:30:00Z or now"))?;
        let seconds = time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
        if !SUPPORTED_S.contains(&seconds) {
            return Err(format!("`{text}` is not in the years 1971 to 2099"));
        }
        Ok(StartTime(seconds))
    }
}

impl fmt::Display for StartTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = humantime::format_rfc3339_seconds(SystemTime::UNIX_EPOCH + Duration::from_secs(self.0)).to_string();
        f.write_str(text.strip_suffix(MIDNIGHT).unwrap_or(&text))
    }
}

impl TryFrom<String> for StartTime {
    type Error = String;

    fn try_from(text: String) -> Result<StartTime, String> {
        text.parse()
    }
}

impl From<StartTime> for String {
    fn from(time: StartTime) -> String {
        time.to_string()
    }
}

/// The account that a simulation shows to its programs in place of the real one. There are two, because some programs
/// need root and others refuse it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum User {
    Root,
    Ordinary,
}

impl User {
    const ALL: [User; 2] = [User::Root, User::Ordinary];

    /// Returns the kind of the user who has started this process.
    pub fn usual() -> User {
        if nix::unistd::getuid().is_root() { User::Root } else { User::Ordinary }
    }

    /// Returns the name in options and files.
    pub fn name(self) -> &'static str {
        match self {
            User::Root => "root",
            User::Ordinary => "ordinary",
        }
    }
}

impl FromStr for User {
    type Err = String;

    fn from_str(text: &str) -> Result<User, String> {
        let found = User::ALL.into_iter().find(|user| user.name() == text);
        found.ok_or_else(|| format!("the name `{text}` is unknown{}", nearest(text, User::ALL.map(User::name))))
    }
}

/// The part that a simulation has in [packing](crate::simulation::pack).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Packing {
    #[default]
    None,
    /// It packs the files that it reads.
    Collects,
    /// It sees only the packed files of the run that it replays.
    Uses,
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_start_is_a_date_or_a_time() {
        assert_eq!("2027-01-01".parse(), Ok(StartTime::UNRECORDED));
        assert_eq!(StartTime::UNRECORDED.to_string(), "2027-01-01");
        assert_eq!("2027-01-01 00:01:00".parse(), Ok(StartTime(StartTime::UNRECORDED.0 + 60)));
        assert!("2099-12-31".parse::<StartTime>().is_ok());
        for wrong in ["2100-01-01", "1970-06-01", "2027-02-30", "1.1.2027", ""] {
            assert!(wrong.parse::<StartTime>().is_err(), "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn a_start_is_read_as_it_was_written(seconds in SUPPORTED_S) {
            prop_assert_eq!(StartTime(seconds).to_string().parse(), Ok(StartTime(seconds)));
        }

        #[test]
        fn a_certificate_for_one_day_is_valid_at_the_usual_start(now_s in SUPPORTED_S) {
            let start = StartTime::midnight_after(now_s).0;
            prop_assert!(now_s < start && start <= now_s + DAY_S && start.is_multiple_of(DAY_S));
        }

        #[test]
        fn no_text_crashes_the_parser(text in "[0-9TZ:. \\-é]{0,24}") {
            let _ = text.parse::<StartTime>();
        }
    }
}
