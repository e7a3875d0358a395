//! The meaning of lines in the output of nodes.

use crate::{
    crash::{self, Report},
    mask::plain,
    pattern::occurs,
};
use serde::Deserialize;

/// Patterns for lines. Each matches a part of a line, and `*` in it stands for any text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LogRules {
    pub violations: Vec<Pattern>,
    pub crashes: Crashes,
    /// Lines that are neither a violation nor a crash, whatever else they match.
    pub allowed: Vec<Pattern>,
    /// Lines after which a node may end.
    pub stops: Vec<Pattern>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Pattern(String);

impl Pattern {
    #[doc(hidden)]
    pub fn occurs_in(&self, line: &str) -> bool {
        occurs(&self.0, line)
    }
}

impl TryFrom<String> for Pattern {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Pattern, &'static str> {
        match text.trim_matches('*') {
            "" => Err("this pattern matches every line"),
            rest if rest.contains('\n') => Err("a pattern matches within one line, so it cannot have a line break"),
            _ => Ok(Pattern(text)),
        }
    }
}

/// The meaning of panics, failed assertions and similar reports.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Crashes {
    #[default]
    Show,
    Violation,
    Allow,
}

/// A line that has a meaning, with the pattern that it matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogMatch<'a> {
    Violation(&'a str),
    Shown(&'a str),
}

impl LogRules {
    pub fn judge(&self, line: &str) -> Option<LogMatch<'_>> {
        self.judge_with(line, || crash::mark(line))
    }

    /// Judges a line. `mark` returns the pattern by which it begins the report of a crash.
    #[doc(hidden)]
    pub fn judge_with(&self, line: &str, mark: impl FnOnce() -> Option<&'static str>) -> Option<LogMatch<'_>> {
        let found = match (first(&self.violations, line), self.crashes) {
            (Some(pattern), _) => LogMatch::Violation(pattern),
            (None, Crashes::Violation) => LogMatch::Violation(mark()?),
            (None, Crashes::Show) => LogMatch::Shown(mark()?),
            (None, Crashes::Allow) => return None,
        };
        (!self.allows(line)).then_some(found)
    }

    #[doc(hidden)]
    pub fn allows(&self, line: &str) -> bool {
        first(&self.allowed, line).is_some()
    }

    /// Returns whether a line can be a violation.
    pub fn has_violations(&self) -> bool {
        !self.violations.is_empty() || self.crashes == Crashes::Violation
    }

    /// Returns whether the last output of a node announces an intended stop.
    pub fn announces_stop(&self, output: &str) -> bool {
        output.lines().any(|line| first(&self.stops, line).is_some())
    }

    /// Returns whether the last output of a process that has failed ends with a panic. That is no intended stop, unless its
    /// own message announces one. An exception before the announcement was caught.
    #[doc(hidden)]
    pub fn ends_with_panic(&self, output: &str) -> bool {
        let lines: Vec<String> = output.lines().map(plain).collect();
        Report::fatal(&lines).is_some_and(|report| {
            let is_caught = report.may_be_caught() && lines[report.end..].iter().any(|line| self.announces_stop(line));
            !is_caught && !self.announces_stop(&report.message) && !self.allows(&report.message)
        })
    }
}

fn first<'a>(patterns: &'a [Pattern], line: &str) -> Option<&'a str> {
    patterns.iter().map(|Pattern(pattern)| pattern.as_str()).find(|pattern| occurs(pattern, line))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_crashes_of_common_languages_are_shown_unless_the_rules_say_otherwise() {
        let rules = |rules| serde_json::from_value::<LogRules>(rules).expect("rules");
        for line in [
            "thread 'main' (77) panicked at src/log.rs:3:5:",
            "panic: runtime error: index out of range [3] with length 3",
            "server: log.c:10: append: Assertion `index > 0' failed.",
            "==12==ERROR: AddressSanitizer: heap-use-after-free on address 0x602",
            "log.c:4:9: runtime error: signed integer overflow",
            "Exception in thread \"main\" java.lang.IllegalStateException",
            "Traceback (most recent call last):",
        ] {
            assert!(matches!(LogRules::default().judge(line), Some(LogMatch::Shown(_))), "{line}");
            assert!(matches!(rules(json!({"crashes": "violation"})).judge(line), Some(LogMatch::Violation(_))));
            assert_eq!(rules(json!({"crashes": "allow"})).judge(line), None);
        }
        assert_eq!(LogRules::default().judge("INFO no need to panic, assertions are on"), None);
        let own = rules(json!({"violations": ["hash * differs"], "allowed": ["while joining"], "crashes": "allow"}));
        assert_eq!(own.judge("E hash of n2 differs!"), Some(LogMatch::Violation("hash * differs")));
        assert_eq!(own.judge("E hash of n2 differs while joining"), None);
    }
}
