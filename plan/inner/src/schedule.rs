//! Reads schedules. A file that begins with `{` is JSON, any other is TOML.

use crate::{
    Options,
    config::{self, Span},
    registry,
    reproduce::reproduce,
    toml_text,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Map, Value};
use std::{
    collections::BTreeMap,
    num::NonZeroU32,
    path::{Path, PathBuf},
    time::Duration,
};
use toml::Table;
use whitewater_engine::nemesis::{PlannedFault, Round, Schedule, ScheduledFault, Targets};
use whitewater_model::{
    nearest, seed,
    shell::from_here,
    store::read_text,
    test::{RunSpec, StartTime, Test, User},
};
use whitewater_search::search::TestRules;

/// The table of a schedule that has settings for its test.
const SETTINGS: &str = "test";
/// The table of a schedule that repeats its faults.
const REPEAT: &str = "repeat";
/// The field of a schedule that lists the nemeses which need no effect.
const OPTIONAL: &str = "optional_nemeses";
/// The greatest number of faults in all rounds together.
const FAULTS_MAX: usize = 100_000;

#[derive(Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Repeat {
    /// The greatest number of runs, each with its own seed and its own checks.
    runs: Option<NonZeroU32>,
    /// The number of times that one run has the faults.
    rounds: Option<NonZeroU32>,
    /// The time from the start of one round to the next.
    every: Option<Span>,
}

impl Repeat {
    fn of(schedule: &Value) -> Result<Repeat, String> {
        let Some(table) = schedule.get(REPEAT) else { return Ok(Repeat::default()) };
        let repeat = fields(table.clone(), &["rounds", "every", "runs"]).and_then(typed);
        match repeat.map_err(|error| format!("`{REPEAT}`: {error}"))? {
            Repeat { rounds: Some(_), every: None, .. } => Err(format!("`{REPEAT}`: missing field `every`")),
            Repeat { rounds: None, every: Some(_), .. } | Repeat { rounds: None, runs: None, .. } => {
                Err(format!("`{REPEAT}`: missing field `rounds`"))
            }
            repeat => Ok(repeat),
        }
    }
}

/// A schedule as read from its file.
#[derive(Clone)]
pub(crate) struct ScheduleFile {
    pub path: PathBuf,
    /// The settings for its test.
    pub settings: Table,
    value: Value,
}

impl ScheduleFile {
    /// # Errors
    /// If the file cannot be read, or a setting is invalid. The error begins with the path.
    pub fn read(path: &Path) -> Result<ScheduleFile, String> {
        let read = || {
            let text = read_text(path).map_err(|error| error.to_string())?;
            let value: Value = if text.trim_start().starts_with('{') { json(&text) } else { toml_text::parse(&text) }?;
            let settings = value.get(SETTINGS).map_or(Ok(Table::new()), Table::try_from);
            let settings = settings.map_err(|_| format!("`{SETTINGS}` is no table of settings"))?;
            settings.iter().try_for_each(|(name, value)| config::check(name, value))?;
            Ok(ScheduleFile { path: path.to_owned(), settings, value })
        };
        read().map_err(|error: String| format!("{}: {error}", path.display()))
    }

    /// Returns the greatest number of runs of its test.
    ///
    /// # Errors
    /// If its table `repeat` is invalid. The error begins with the path.
    pub fn runs(&self) -> Result<u32, String> {
        let repeat = Repeat::of(&self.value).map_err(|error| format!("{}: {error}", self.path.display()))?;
        Ok(repeat.runs.map_or(1, NonZeroU32::get))
    }

    /// Returns the nemeses without whose effect a run can still be valid.
    ///
    /// # Errors
    /// If they are no list of names of nemeses. The error begins with the path.
    pub fn optional_nemeses(&self) -> Result<Vec<String>, String> {
        let Some(names) = self.value.get(OPTIONAL) else { return Ok(Vec::new()) };
        let names = Vec::<String>::deserialize(names).map_err(|error| error.to_string());
        let known = names.and_then(|names| registry::nemeses().find_all("nemesis", &names));
        known.map_err(|error| format!("{}: `{OPTIONAL}`: {error}", self.path.display()))
    }

    /// Returns the faults for a test.
    ///
    /// # Errors
    /// As for [`parse`]. The error begins with the path.
    pub fn faults(&self, test: &RunSpec, targets: Targets) -> Result<Vec<PlannedFault>, String> {
        parse(self.value.clone(), test, targets).map_err(|error| format!("{}: {error}", self.path.display()))
    }
}

/// Returns the text of a schedule that has all settings of its test, with a comment at the top.
///
/// # Errors
/// If a setting cannot be written as TOML.
pub fn with_settings(comment: &str, test: &RunSpec, rounds: (&Round, u32)) -> Result<String, String> {
    with_rules(comment, test, rounds, &TestRules::ONE_RUN)
}

/// As [`with_settings`], for a test with these rules.
pub(crate) fn with_rules(
    comment: &str,
    test: &RunSpec,
    (round, rounds): (&Round, u32),
    rules: &TestRules,
) -> Result<String, String> {
    let command = reproduce(test, "--schedule -");
    let mut options = Options::parse(command.split_once(" test ").map_or("", |(_, options)| options))?;
    // The file is meant to be kept beside the system's own.
    options.system = options.system.take().map(|system| from_here(Path::new(&system)).display().to_string());
    options.commands = options.commands.take().map(|folder| from_here(&folder).to_owned());
    options.cases = Some(test.cases.clone()).filter(|cases| !cases.is_empty());
    // It is also meant to run next year, when new certificates would not be valid at today's start.
    options.start_time = options.start_time.filter(|time| *time != StartTime::usual());
    options.user = options.user.filter(|user| *user != User::usual());
    let settings = Table::try_from(&options).map(|settings| Table::from_iter([(SETTINGS.to_owned(), settings.into())]));
    let schedule = Schedule { epoch: None, ..Schedule::of(0, &round.faults, &BTreeMap::new()) };
    let printable = |line: &str| format!("# {}\n", line.replace(char::is_control, " "));
    let [runs, rounds] = [rules.runs, rounds].map(|count| if count > 1 { NonZeroU32::new(count) } else { None });
    let repeat = Repeat { runs, rounds, every: rounds.map(|_| Span(round.length)) };
    let repeat =
        if repeat == Repeat::default() { None } else { Some(toml::to_string(&BTreeMap::from([(REPEAT, repeat)]))) };
    let settings = settings.and_then(|settings| toml::to_string(&settings));
    let optional = BTreeMap::from([(OPTIONAL, &rules.optional_nemeses)]);
    let optional = if rules.optional_nemeses.is_empty() { None } else { Some(toml::to_string(&optional)) };
    let parts = [optional, Some(toml::to_string(&schedule)), repeat, Some(settings)];
    let parts = parts.into_iter().flatten().collect::<Result<Vec<_>, _>>().map_err(|error| error.to_string())?;
    Ok(comment.lines().map(printable).collect::<String>() + &parts.join("\n"))
}

/// Returns the faults for a test from a parsed schedule.
///
/// # Errors
/// If the schedule is invalid. The error is a sentence that names the fault and its field, and the nearest valid choice.
pub fn parse(value: Value, test: &RunSpec, targets: Targets) -> Result<Vec<PlannedFault>, String> {
    let repeat = Repeat::of(&value)?;
    let schedule = schedule(value)?;
    let faults = schedule.plan(test, targets)?;
    let Repeat { rounds: Some(rounds), every: Some(Span(length)), .. } = repeat else { return Ok(faults) };
    let limit = Duration::from_millis(test.time_limit_ms);
    if length.is_zero() || length > limit {
        return Err(format!(
            "`{REPEAT}`: `every` {} is not between 1ns and the time limit of {}",
            Span(length),
            Span(limit)
        ));
    }
    // A shorter time limit leaves the last rounds out. It is in whole milliseconds.
    let rounds = rounds.get().min((limit + Duration::from_micros(999)).div_duration_f64(length) as u32);
    if faults.len().max(1).saturating_mul(rounds as usize) > FAULTS_MAX {
        return Err(format!("`{REPEAT}`: {rounds} rounds would have more than {FAULTS_MAX} faults"));
    }
    // The seed decides all choices of a fault without `random`.
    let draw = |round| {
        let seed = seed::derive(test.seed, &format!("round/{round}"));
        schedule.plan(&test.with(|base| Test { seed, ..base }), targets)
    };
    let later: Vec<_> = (1..rounds).map(draw).collect::<Result<_, _>>()?;
    let mut plan = Round { faults, length }.followed_by(later);
    plan.retain(|fault| u128::from(fault.start_ns) < limit.as_nanos());
    Ok(PlannedFault::number(plan))
}

fn json(text: &str) -> Result<Value, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}

fn schedule(value: Value) -> Result<Schedule, String> {
    let mut top: Map<String, Value> = fields(value, &[&Schedule::FIELDS[..], &[SETTINGS, REPEAT, OPTIONAL]].concat())?;
    top.retain(|name, _| ![SETTINGS, REPEAT, OPTIONAL].contains(&name.as_str()));
    let faults = match top.remove("faults") {
        Some(Value::Array(faults)) => faults,
        Some(_) => {
            return Err("`faults` is not a list; write each fault as [[faults]] in TOML, or [{…}] in JSON".to_owned());
        }
        None => return Err("`faults` is missing; a schedule has `version` and `faults`".to_owned()),
    };
    top.insert("faults".to_owned(), Value::Array(Vec::new()));
    let faults = (1..).zip(faults).map(|(number, fault)| {
        let nemesis = fault.get("nemesis").and_then(Value::as_str).unwrap_or_default();
        let known = ScheduledFault::fields(nemesis);
        let fault = fields(fault, &known).and_then(typed);
        fault.map_err(|error| format!("fault {number}: {error}"))
    });
    Ok(Schedule { faults: faults.collect::<Result<_, _>>()?, ..typed(top)? })
}

/// Returns the fields of a table. Returns an error if one of them is not in `known`.
fn fields(value: Value, known: &[&str]) -> Result<Map<String, Value>, String> {
    let Value::Object(fields) = value else {
        return Err(format!("it is not a table with fields such as `{}`", known[0]));
    };
    match fields.keys().find(|field| !known.contains(&field.as_str())) {
        Some(unknown) => Err(format!("no field is named `{unknown}`{}", nearest(unknown, known.iter().copied()))),
        None => Ok(fields),
    }
}

fn typed<T: DeserializeOwned>(fields: Map<String, Value>) -> Result<T, String> {
    serde_path_to_error::deserialize(Value::Object(fields)).map_err(|error| match error.path().to_string().as_str() {
        "." => error.inner().to_string(),
        path => format!("`{path}`: {}", error.inner()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use toml_text::parse as toml;

    #[test]
    fn toml_and_json_say_the_same() {
        let written = "version = 1\n[[faults]]\nnemesis = \"kill\"\ntarget = \"leader\"\nstart = \"1s\"\nduration = 1.5\nrandom = 7";
        let other = r#"{"version": 1, "faults": [
            {"nemesis": "kill", "target": "leader", "start": 1, "duration": "1s500ms", "random": "7"}]}"#;
        let (toml, json) = (toml(written).and_then(schedule), json(other).and_then(schedule));
        assert_eq!(toml, json);
        assert_eq!(toml.expect("a schedule").faults.len(), 1);
    }

    #[test]
    fn the_guide_shows_a_schedule() {
        let guide = include_str!("../../../docs/reference/schedules.md");
        let example = guide.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next()).expect("an example");
        assert!(
            include_str!("../../../examples/by-hand.toml").ends_with(example),
            "the guide shows another file than it names"
        );
        let schedule = toml(example).and_then(schedule).expect("a schedule");
        let written: Vec<_> =
            schedule.faults.iter().map(|fault| (fault.target.as_deref(), fault.shape.as_deref())).collect();
        assert_eq!(written, [(Some("leader"), None), (None, Some("halves")), (None, Some("all"))]);
    }

    #[test]
    fn the_parameters_of_an_unknown_nemesis_are_no_error() {
        // The unknown name itself is reported later, by the planning step, which suggests the nearest name.
        let fault = r#"{"version": 1, "faults": [{"nemesis": "DELAY", "start": 1, "duration": 1, "delay": "20ms"}]}"#;
        assert_eq!(json(fault).and_then(schedule).map(|schedule| schedule.faults.len()), Ok(1));
    }

    #[test]
    fn nonsense_is_answered_with_the_place_and_the_nearest_choice() {
        let says = |text: &str| json(text).and_then(schedule).expect_err("it is nonsense");
        let fault = |fields: &str| says(&format!(r#"{{"version": 1, "faults": [{{{fields}}}]}}"#));
        assert!(says("{\n\"version\": }").contains("line 2"));
        let torn = toml::<Value>("version = 1\n[[faults]]\nnemesis = ").expect_err("it is torn");
        assert!(torn.starts_with("line 3: "), "{torn}");
        assert_eq!(says("[]"), "it is not a table with fields such as `version`");
        assert_eq!(says(r#"{"version": 1, "fualts": []}"#), "no field is named `fualts`; did you mean `faults`?");
        assert_eq!(says(r#"{"version": 1}"#), "`faults` is missing; a schedule has `version` and `faults`");
        assert!(says(r#"{"version": 1, "faults": {}}"#).starts_with("`faults` is not a list"));
        assert_eq!(says(r#"{"faults": []}"#), "missing field `version`");
        assert!(says(r#"{"version": "one", "faults": []}"#).starts_with("`version`: invalid type"));
        assert_eq!(fault(r#""duratoin": 1"#), "fault 1: no field is named `duratoin`; did you mean `duration`?");
        assert_eq!(fault(r#""nemesis": "kill", "duration": 1"#), "fault 1: missing field `start`");
        let error = fault(r#""nemesis": "kill", "start": "soon", "duration": 1"#);
        assert_eq!(error, "fault 1: `start`: `soon` is not a duration; write it as 30s, 500ms or 2m");
        let error = fault(r#""nemesis": "kill", "start": 1, "duration": 1, "links": [{"from": "n1"}]"#);
        assert_eq!(error, "fault 1: `links[0]`: missing field `to`");
    }

    #[test]
    fn each_round_draws_anew_unless_the_fault_has_a_random_number() {
        let test = crate::recipe::recipes()[0].run_spec(true, 1, Path::new("runs")).expect("a plan").0;
        let plan = |fault: &Value, rounds: u32| {
            let repeat = serde_json::json!({"rounds": rounds, "every": "10ms"});
            let schedule = serde_json::json!({"version": 1, "faults": [fault], "repeat": repeat});
            parse(schedule, &test, Targets::Written).expect("a plan")
        };
        let mut fault = serde_json::json!({"nemesis": "delay", "shape": "halves", "start": 0, "duration": "1ms"});
        let drawn = plan(&fault, 3);
        assert_eq!(drawn[..1], plan(&fault, 1));
        for (one, other) in [(0, 1), (0, 2), (1, 2)] {
            assert_ne!(drawn[one].random, drawn[other].random);
            assert_ne!(drawn[one].parameters, drawn[other].parameters);
        }
        fault["random"] = 7.into();
        let fixed = plan(&fault, 3);
        assert_eq!(Vec::from_iter(fixed.iter().map(|fault| fault.random)), [7; 3]);
        assert_eq!(fixed[2].parameters, fixed[0].parameters);
    }

    #[test]
    fn runs_need_no_rounds_but_rounds_need_their_length() {
        let runs = |table: &str| {
            let schedule = toml::<Value>(&format!("[repeat]\n{table}")).expect("TOML");
            Repeat::of(&schedule).map(|repeat| repeat.runs.map(NonZeroU32::get))
        };
        assert_eq!(runs("runs = 4"), Ok(Some(4)));
        assert_eq!(runs("rounds = 2\nevery = '1s'"), Ok(None));
        for (table, error) in [
            ("runs = 4\nrounds = 2", "missing field `every`"),
            ("runs = 4\nevery = '1s'", "missing field `rounds`"),
            ("runs = 0", "`runs`"),
            ("run = 4", "did you mean `runs`?"),
        ] {
            assert!(runs(table).is_err_and(|said| said.contains(error)), "{table}");
        }
    }

    #[test]
    fn a_schedule_of_any_faults_is_written_as_toml_and_read_back() {
        let test = crate::recipe::recipes()[0].run_spec(true, 1, Path::new("runs")).expect("a plan").0;
        let faults = serde_json::json!([
            {"nemesis": "kill", "target": "leader", "start": "300ms", "duration": "1s"},
            {"nemesis": "partition", "links": [{"from": "n1", "to": "n2"}], "start": 1, "duration": "70ms", "random": "9"},
            {"nemesis": "pause", "nodes": ["n3"], "start": "1.5", "duration": 1},
        ]);
        for faults in [faults, serde_json::json!([])] {
            let plan =
                parse(serde_json::json!({"version": 1, "faults": faults}), &test, Targets::Written).expect("a plan");
            let schedule = Schedule { epoch: None, ..Schedule::of(0, &plan, &BTreeMap::new()) };
            let text = toml::to_string(&schedule).expect("TOML");
            let value = toml::from_str(&text).expect("it is TOML");
            assert_eq!(parse(value, &test, Targets::Written), Ok(plan), "{text}");
        }
    }
}
