//! Durations in human-readable form.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::{fmt, str::FromStr, time::Duration};

/// The longest duration that is read: 100 years. Sums and small multiples of it fit into 64 bits of nanoseconds, and into
/// an `Instant`.
const MAX: Duration = Duration::from_secs(100 * 31_557_600);
/// The longest time in the settings of a test.
pub const TIME_LIMIT_MAX: Duration = Duration::from_secs(24 * 3600);

/// A duration of at most 100 years, written as `30s`, `500ms`, or a number of seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(pub Duration);

impl FromStr for Span {
    type Err = String;

    fn from_str(text: &str) -> Result<Span, String> {
        let wrong = || format!("`{text}` is not a duration; write it as 30s, 500ms or 2m");
        let duration = match text.parse::<f64>() {
            Ok(seconds) => Duration::try_from_secs_f64(seconds).map_err(|_| wrong())?,
            Err(_) => humantime::parse_duration(text).map_err(|_| wrong())?,
        };
        if duration > MAX { Err(format!("`{text}` is longer than 100 years")) } else { Ok(Span(duration)) }
    }
}

/// Formats the duration exactly and without spaces, so that it is one word on a command line.
impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let whole = |time| humantime::format_duration(time).to_string().replace(' ', "");
        if self.0 < Duration::from_millis(1) || self.0.subsec_nanos().is_multiple_of(1_000_000) {
            return f.write_str(&whole(self.0));
        }
        // `4.117526505s` is easier to read than `4s117ms526us505ns`.
        let minutes = Duration::from_secs(self.0.as_secs() / 60 * 60);
        let seconds = format!("{}.{:09}", self.0.as_secs() % 60, self.0.subsec_nanos());
        write!(
            f,
            "{}{}s",
            if minutes.is_zero() { String::new() } else { whole(minutes) },
            seconds.trim_end_matches('0')
        )
    }
}

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
        struct Written;
        impl de::Visitor<'_> for Written {
            type Value = Span;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration such as \"30s\" or \"500ms\", or a number of seconds")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Span, E> {
                text.parse().map_err(E::custom)
            }
            fn visit_u64<E: de::Error>(self, seconds: u64) -> Result<Span, E> {
                self.visit_str(&seconds.to_string())
            }
            fn visit_i64<E: de::Error>(self, seconds: i64) -> Result<Span, E> {
                self.visit_str(&seconds.to_string())
            }
            fn visit_f64<E: de::Error>(self, seconds: f64) -> Result<Span, E> {
                self.visit_str(&seconds.to_string())
            }
        }
        deserializer.deserialize_any(Written)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    #[test]
    fn durations_read_as_people_write_them() {
        let ms = |text: &str| text.parse::<Span>().map(|span| span.0.as_millis());
        assert_eq!(ms("30s"), Ok(30_000));
        assert_eq!(ms("500ms"), Ok(500));
        assert_eq!(ms("1.5"), Ok(1_500));
        assert_eq!(ms("2m"), Ok(120_000));
        for nonsense in ["", "abc", "-3", "10 parsecs", "nan", "1e300", "1e19", "101years"] {
            assert!(ms(nonsense).is_err(), "{nonsense}");
        }
    }

    #[test]
    fn a_duration_survives_being_written_and_read() {
        for ns in [0, 1, 999, 1_234_567_891, 86_400_000_000_001] {
            let span = Span(Duration::from_nanos(ns));
            let json = serde_json::to_string(&span).expect("a word");
            assert_eq!(serde_json::from_str::<Span>(&json).expect("a duration"), span, "{json}");
        }
        assert_eq!(serde_json::from_str::<Span>("1.5").expect("seconds"), Span(Duration::from_millis(1500)));
        assert!(serde_json::from_str::<Span>("10000000000000000000").is_err());
    }

    #[test]
    fn parts_of_a_millisecond_are_written_as_decimals() {
        let written = [4_117_526_505, 1_500_000_000, 2_500_000, 61_000_500_000, 1500];
        let written = written.map(|ns| Span(Duration::from_nanos(ns)).to_string());
        assert_eq!(written, ["4.117526505s", "1s500ms", "0.0025s", "1m1.0005s", "1us500ns"]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 2000, ..ProptestConfig::default() })]
        #[test]
        fn each_duration_is_read_as_it_was_written(ns in 0..MAX.as_nanos() as u64, shift in 0..60) {
            let span = Span(Duration::from_nanos(ns >> shift));
            prop_assert_eq!(span.to_string().parse(), Ok(span));
        }
    }
}
