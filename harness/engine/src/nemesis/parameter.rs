//! The parameters of faults besides time and target, such as delays, counts and probabilities.
//!
//! A parameter has a range of allowed values, and within it a narrower range from which a value is drawn if the
//! schedule gives none. The value is derived from the fault's random number and the parameter's name, so giving one
//! value does not change the others.

use crate::{nearest, seed, span::Span};
use rand::RngExt;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use std::{collections::BTreeMap, fmt, time::Duration};

/// A parameter of a kind of fault.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Parameter {
    /// The name in a schedule.
    pub name: &'static str,
    /// The meaning of the parameter, in a phrase.
    pub summary: &'static str,
    /// The values that a schedule may give.
    pub allowed: Domain,
    /// The values that can be drawn, a subset of `allowed`. The first end of a range is the mildest value, the second
    /// the most severe.
    pub drawn: Domain,
}

impl Parameter {
    /// Creates a parameter of which every allowed value can be drawn.
    pub(super) const fn new(name: &'static str, summary: &'static str, values: Domain) -> Parameter {
        Parameter { name, summary, allowed: values, drawn: values }
    }
}

/// A set of values. Ranges include both ends.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Domain {
    Time(Duration, Duration),
    /// Real numbers, such as probabilities.
    Number(f64, f64),
    /// Whole numbers, such as byte counts.
    Count(u64, u64),
    Words(&'static [&'static str]),
    /// Names of files, in which `*` stands for any letters. `*` alone is drawn.
    Files,
    /// A name that the system defines. None is drawn.
    Name,
}

/// A value of a parameter.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    Time(Duration),
    Number(f64),
    Count(u64),
    Word(&'static str),
    Files(String),
    Name(String),
}

/// The values of all parameters of a fault, by name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Parameters(BTreeMap<&'static str, Value>);

impl Parameters {
    /// Returns the given values, and a value drawn from `random` for every other parameter. `intensity`, from 0 to 1,
    /// limits how far a drawn value can be from the mildest towards the most severe one. Values in `given` under
    /// unknown names are ignored.
    ///
    /// # Errors
    /// Returns a sentence that names the parameter and the allowed values if a given value is not allowed.
    pub fn complete(
        known: &'static [Parameter],
        given: &BTreeMap<String, Json>,
        random: u64,
        intensity: f64,
    ) -> Result<Parameters, String> {
        let value = |parameter: &Parameter| match given.get(parameter.name) {
            Some(written) => parameter.allowed.read(written).map_err(|why| format!("`{}` {why}", parameter.name)),
            None => Ok(parameter.drawn.draw(seed::derive(random, parameter.name), intensity)),
        };
        let known =
            known.iter().filter(|parameter| parameter.drawn != Domain::Name || given.contains_key(parameter.name));
        known.map(|parameter| Ok((parameter.name, value(parameter)?))).collect::<Result<_, _>>().map(Parameters)
    }

    /// Draws all values, as [`Parameters::complete`] does.
    #[doc(hidden)]
    pub fn draw(known: &'static [Parameter], random: u64, intensity: f64) -> Parameters {
        Parameters::complete(known, &BTreeMap::new(), random, intensity).expect("only a given value can be refused")
    }

    /// Returns the values by name, in the format of a schedule.
    pub fn written(&self) -> BTreeMap<String, Json> {
        self.0.iter().map(|(name, value)| ((*name).to_owned(), value.written())).collect()
    }

    /// Returns the value of a parameter that is a time.
    ///
    /// # Panics
    /// Panics if the kind of fault has no parameter of this name and type. The methods for the other types do the same.
    pub fn time(&self, name: &str) -> Duration {
        let Some(Value::Time(time)) = self.0.get(name) else { panic!("there is no time {name}") };
        *time
    }

    pub fn number(&self, name: &str) -> f64 {
        let Some(Value::Number(number)) = self.0.get(name) else { panic!("there is no number {name}") };
        *number
    }

    pub fn count(&self, name: &str) -> u64 {
        let Some(Value::Count(count)) = self.0.get(name) else { panic!("there is no whole number {name}") };
        *count
    }

    pub fn word(&self, name: &str) -> &'static str {
        let Some(Value::Word(word)) = self.0.get(name) else { panic!("there is no word {name}") };
        word
    }

    pub fn files(&self, name: &str) -> &str {
        let Some(Value::Files(files)) = self.0.get(name) else { panic!("there are no files {name}") };
        files
    }

    /// Returns the value of a parameter that is a name, if the fault has one.
    pub fn name(&self, name: &str) -> Option<&str> {
        if let Value::Name(value) = self.0.get(name)? { Some(value) } else { None }
    }

    pub(super) fn extend(&mut self, more: Parameters) {
        self.0.extend(more.0);
    }

    #[doc(hidden)]
    pub fn set(&mut self, name: &'static str, value: Value) {
        self.0.insert(name, value);
    }

    #[doc(hidden)]
    pub fn remove(&mut self, name: &str) {
        self.0.remove(name);
    }

    #[doc(hidden)]
    pub fn set_name(&mut self, name: &'static str, value: &str) {
        self.0.insert(name, Value::Name(value.to_owned()));
    }
}

impl Domain {
    fn read(self, written: &Json) -> Result<Value, String> {
        let (is_within, value) = match (self, written) {
            (Domain::Time(least, most), Json::String(_) | Json::Number(_)) => {
                let Span(time) = Span::deserialize(written).map_err(|error| format!("is refused: {error}"))?;
                ((least..=most).contains(&time), Value::Time(time))
            }
            (Domain::Number(least, most), Json::Number(number)) => {
                let number = number.as_f64().unwrap_or(f64::NAN);
                ((least..=most).contains(&number), Value::Number(number))
            }
            (Domain::Count(least, most), Json::Number(number)) => {
                let count = number.as_u64();
                let is_within = count.is_some_and(|count| (least..=most).contains(&count));
                (is_within, Value::Count(count.unwrap_or_default()))
            }
            (Domain::Words(words), Json::String(text)) => {
                let found = words.iter().find(|word| *word == text);
                let word =
                    found.ok_or_else(|| format!("cannot be `{text}`{}", nearest(text, words.iter().copied())))?;
                (true, Value::Word(word))
            }
            (Domain::Words(words), Json::Number(number)) if words.iter().all(|word| word.parse::<u64>().is_ok()) => {
                return self.read(&number.to_string().into());
            }
            (Domain::Files, Json::String(files)) => (!files.is_empty(), Value::Files(files.clone())),
            (Domain::Name, Json::String(name)) => (true, Value::Name(name.clone())),
            _ => return Err(format!("is {written}, and not {self}")),
        };
        if is_within { Ok(value) } else { Err(format!("is {written}, and not {self}")) }
    }

    /// Draws a value. In a range of positive numbers every order of magnitude is equally likely, because small and
    /// large values are equally useful. In other ranges every value is. Numbers are rounded to two significant digits,
    /// which keeps schedules readable.
    fn draw(self, random: u64, intensity: f64) -> Value {
        let mut rng = seed::rng(random, "value");
        let mut between = |mild: f64, severe: f64| {
            let share = rng.random::<f64>() * intensity;
            let is_scaled = mild > 0.0 && severe > 0.0;
            let value = if is_scaled { mild * (severe / mild).powf(share) } else { mild + (severe - mild) * share };
            let rounded: f64 = format!("{value:.1e}").parse().unwrap_or(value);
            rounded.clamp(mild.min(severe), mild.max(severe))
        };
        match self {
            Domain::Time(least, most) => {
                Value::Time(Duration::from_nanos(between(least.as_nanos() as f64, most.as_nanos() as f64) as u64))
            }
            Domain::Number(least, most) => Value::Number(between(least, most)),
            Domain::Count(least, most) => Value::Count(between(least as f64, most as f64).round() as u64),
            Domain::Words(words) => Value::Word(words[rng.random_range(0..words.len())]),
            Domain::Files => Value::Files("*".to_owned()),
            Domain::Name => unreachable!("names are not drawn"),
        }
    }
}

/// Formats the domain as `a time from 1ms to 10s`, `a number from 0 to 1` or `one of uniform, pareto`.
impl Domain {
    /// Returns the values without their unit, such as `1ms to 1s`.
    #[doc(hidden)]
    pub fn values(&self) -> String {
        match self {
            // A range for drawing goes from mild to severe, so its first end may be the larger one.
            Domain::Time(one, other) => format!("{} to {}", Span(*one.min(other)), Span(*one.max(other))),
            Domain::Number(one, other) => format!("{} to {}", one.min(*other), one.max(*other)),
            Domain::Count(one, other) => format!("{} to {}", one.min(other), one.max(other)),
            Domain::Words(words) => {
                // A word that is to be drawn more often occurs several times.
                let mut names = words.to_vec();
                names.sort_by_key(|name| words.iter().position(|word| word == name));
                names.dedup();
                format!("one of {}", names.join(", "))
            }
            Domain::Files => "names such as `*.wal`".to_owned(),
            Domain::Name => "a name".to_owned(),
        }
    }
}

impl fmt::Display for Domain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit = match self {
            Domain::Time(..) => "a time from ",
            Domain::Number(..) => "a number from ",
            Domain::Count(..) => "a whole number from ",
            Domain::Words(_) | Domain::Files | Domain::Name => "",
        };
        write!(f, "{unit}{}", self.values())
    }
}

impl Value {
    fn written(&self) -> Json {
        match self {
            Value::Time(time) => json!(Span(*time)),
            Value::Number(number) => json!(number),
            Value::Count(count) => json!(count),
            Value::Word(word) => json!(word),
            Value::Files(text) | Value::Name(text) => json!(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);
    const SECOND: Duration = Duration::from_secs(1);
    static KNOWN: [Parameter; 4] = [
        parameter("delay", Domain::Time(Duration::ZERO, SECOND), Domain::Time(MS, SECOND)),
        parameter("share", Domain::Number(0.0, 1.0), Domain::Number(0.01, 0.5)),
        parameter("bytes", Domain::Count(1, 1 << 40), Domain::Count(1, 9_000)),
        parameter("shape", Domain::Words(&["uniform", "pareto"]), Domain::Words(&["uniform", "pareto"])),
    ];

    const fn parameter(name: &'static str, allowed: Domain, drawn: Domain) -> Parameter {
        Parameter { name, summary: "", allowed, drawn }
    }

    fn complete(given: Json, random: u64) -> Result<Parameters, String> {
        let given = serde_json::from_value(given).expect("fields");
        Parameters::complete(&KNOWN, &given, random, 1.0)
    }

    #[test]
    fn intensity_keeps_away_from_the_severe_end() {
        let drawn = |domain: Domain, intensity| (0..200).map(move |random| domain.draw(random, intensity));
        let (falling, rising) = (Domain::Count(1_000_000, 1), Domain::Number(0.0, 8.0));
        let is_from = |least| move |value| matches!(value, Value::Count(count) if (least..=1_000_000).contains(&count));
        assert!(drawn(falling, 0.0).all(is_from(1_000_000)) && drawn(falling, 0.5).all(is_from(1_000)));
        assert!(!drawn(falling, 0.5).all(is_from(3_000)) && !drawn(falling, 1.0).all(is_from(100)));
        let is_to = |most| move |value| matches!(value, Value::Number(number) if number <= most);
        assert!(drawn(rising, 0.5).all(is_to(4.0)) && !drawn(rising, 1.0).all(is_to(7.0)));
    }

    #[test]
    fn what_is_given_stands_and_the_rest_is_drawn_independently() {
        let drawn = complete(json!({}), 7).expect("values");
        assert_eq!(complete(json!({}), 7), Ok(drawn.clone()));
        assert_ne!(complete(json!({}), 8), Ok(drawn.clone()));
        let given = complete(json!({"delay": "20ms", "shape": "pareto"}), 7).expect("values");
        assert_eq!((given.time("delay"), given.word("shape")), (20 * MS, "pareto"));
        assert_eq!((given.number("share"), given.count("bytes")), (drawn.number("share"), drawn.count("bytes")));
        let written = serde_json::to_value(given.written()).expect("JSON");
        assert_eq!(complete(written, 9), Ok(given), "what is written is read again");
    }

    #[test]
    fn values_are_drawn_from_the_whole_range_and_are_short() {
        let drawn: Vec<Parameters> = (0..1000).map(|random| complete(json!({}), random).expect("values")).collect();
        let delays: Vec<Duration> = drawn.iter().map(|drawn| drawn.time("delay")).collect();
        assert!(delays.iter().all(|delay| (MS..=SECOND).contains(delay)));
        for least in [MS, 10 * MS, 100 * MS] {
            let count = delays.iter().filter(|delay| (least..10 * least).contains(delay)).count();
            assert!((250..420).contains(&count), "{count} of 1000 in one of three orders of magnitude");
        }
        assert!(drawn.iter().all(|drawn| (0.01..=0.5).contains(&drawn.number("share"))));
        assert!(drawn.iter().all(|drawn| drawn.number("share").to_string().len() <= 6));
        assert!(drawn.iter().any(|drawn| drawn.word("shape") == "pareto"));
    }

    #[test]
    fn nonsense_is_answered_with_what_is_allowed() {
        let refused = |given| complete(given, 1).expect_err("it is nonsense");
        for (given, sentence) in [
            (json!({"delay": "2s"}), "`delay` is \"2s\", and not a time from 0s to 1s"),
            (json!({"delay": true}), "`delay` is true, and not a time from 0s to 1s"),
            (json!({"share": -0.1}), "`share` is -0.1, and not a number from 0 to 1"),
            (json!({"share": "much"}), "`share` is \"much\", and not a number from 0 to 1"),
            (json!({"bytes": 1.5}), "`bytes` is 1.5, and not a whole number from 1 to 1099511627776"),
            (json!({"shape": "parteo"}), "`shape` cannot be `parteo`; did you mean `pareto`?"),
        ] {
            assert_eq!(refused(given), sentence);
        }
        assert!(refused(json!({"delay": "soon"})).contains("`soon` is not a duration"));
    }
}
