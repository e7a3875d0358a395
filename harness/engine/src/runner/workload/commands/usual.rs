//! Notices that a command succeeds with fewer tests than at first. A suite may leave out those whose server is down.

use super::{errors::lines_of, junit::TestCase};
use std::collections::BTreeSet;

/// So many successes show the usual tests. One would not do, because a command may draw its tests at random.
const FIRST_STARTS: usize = 3;

#[derive(Default)]
pub(super) struct UsualTests {
    starts: usize,
    /// The tests that passed in each of the first starts.
    passed: BTreeSet<String>,
    /// The most that one of them skipped, according to its output.
    skipped: usize,
}

impl UsualTests {
    /// Notes a successful start, and returns a sentence if it has left out tests.
    pub fn compare(&mut self, tests: &[TestCase], output: &str) -> Option<String> {
        // A JUnit file names the skipped tests, so each is judged by itself.
        let skipped = if tests.is_empty() { skipped_in(output) } else { 0 };
        self.starts += 1;
        if self.starts <= FIRST_STARTS {
            let passed = tests.iter().filter(|test| test.has_passed()).map(|test| test.name.clone());
            self.passed = passed.filter(|name| self.starts == 1 || self.passed.contains(name)).collect();
            self.skipped = self.skipped.max(skipped);
            return None;
        }
        let reported = BTreeSet::from_iter(tests.iter().map(|test| &test.name));
        match self.passed.iter().find(|name| !reported.contains(name)) {
            Some(name) => Some(format!("its results lack the test {name}")),
            None if skipped > self.skipped => Some("it skips more tests than at first".to_owned()),
            None => None,
        }
    }
}

/// Counts the skipped tests in the output of Go, unittest and pytest. `cargo test` cannot skip a test that has begun.
fn skipped_in(output: &str) -> usize {
    let count =
        |line: &String| match Vec::from_iter(line.split([' ', '=', '(', ')', ',']).filter(|it| !it.is_empty()))[..] {
            ["---", "SKIP:", ..] => Some(1),
            ["OK", "skipped", count, ..] | [_, "passed", count, "skipped", ..] | [count, "skipped", "in", ..] => {
                count.parse().ok()
            }
            _ => None,
        };
    lines_of(output).iter().filter_map(count).fold(0, usize::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_test_that_each_of_the_first_starts_had_is_missed() {
        let mut usual = UsualTests::default();
        let mut start = |names: &str| {
            let tests = names.split(' ').map(|name| TestCase { name: name.to_owned(), ..TestCase::default() });
            usual.compare(&Vec::from_iter(tests), "")
        };
        assert_eq!(["a b", "a c", "a b", "a d"].map(&mut start), [None, None, None, None]);
        assert_eq!(start("b c").as_deref(), Some("its results lack the test a"));
    }

    #[test]
    fn skipped_tests_are_counted_in_the_lines_of_runners() {
        let outputs =
            ["OK (skipped=2)", "=== 3 passed, 4 skipped in 0.1s ===", "--- SKIP: TestA (0.00s)", "skipped 7 rows"];
        assert_eq!(outputs.map(skipped_in), [2, 4, 1, 0]);
    }
}
