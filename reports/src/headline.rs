//! The verdict of a run as a word, a sign and a reason. All reports begin with it.

use crate::{paint::Ink, text::duration};
use whitewater_model::{
    checker::{CheckResult, Results, Verdict, judge::is_judged},
    exit::Exit,
    verdict::Reason,
};

pub const GATE_FAILED: &str = "GATE FAILED";
/// The verdict of a valid run names its outages if they fill one part in so many of the workload.
const OUTAGE_SHARE: u64 = 4;

/// The kind of a headline, which determines its colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// All requirements are met.
    Good,
    /// No violation was found, but not all requirements are known to be met.
    Doubt,
    /// A property was violated, or the run could not be judged.
    Bad,
}

/// The verdict for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Headline {
    /// The verdict, such as `VALID`, `INVALID` or `UNKNOWN`.
    pub word: &'static str,
    /// A sign with the same meaning, which needs neither colours nor words.
    pub sign: &'static str,
    pub tone: Tone,
    /// The reason for the verdict, as a sentence.
    pub reason: String,
}

impl Headline {
    /// Returns the headline of a judged run. It depends on the exit code as well as on the verdict, because a valid
    /// history may prove nothing, or the cluster may not have recovered. Such a run must not look like a success.
    pub fn new(results: &Results) -> Headline {
        let (word, sign, tone) = match (results.verdict, Exit::of(results)) {
            (Verdict::Invalid, _) | (_, Exit::Violation) => ("INVALID", "✗", Tone::Bad),
            (_, Exit::Interrupted) => ("INTERRUPTED", "‖", Tone::Doubt),
            (_, Exit::BadInput | Exit::Trouble) => ("NOT JUDGED", "!", Tone::Bad),
            (_, Exit::Gate) => (GATE_FAILED, "!", Tone::Doubt),
            (_, Exit::Nothing) => ("PROVED NOTHING", "∅", Tone::Doubt),
            (Verdict::Unknown, _) | (_, Exit::Unknown) => ("UNKNOWN", "?", Tone::Doubt),
            (Verdict::Valid, _) => ("VALID", "✓", Tone::Good),
        };
        let reason = match (results.reason.trim(), results.verdict) {
            ("", Verdict::Valid) => "no checker found a violation".to_owned(),
            ("", Verdict::Unknown) => "a checker could not decide".to_owned(),
            ("", Verdict::Invalid) => "a property was violated".to_owned(),
            (reason, _) => reason.to_owned(),
        };
        let reason = Reason::new(reason).with(long_outages(results)).to_string();
        Headline { word, sign, tone, reason }
    }

    /// Returns the headline of a run without results.
    pub fn missing() -> Headline {
        let reason = "the run left no results.json: it ended before it was judged".to_owned();
        Headline { word: "NO VERDICT", sign: "?", tone: Tone::Doubt, reason }
    }
}

/// Returns a remark if a valid run was out of service for much of its time.
pub fn long_outages(results: &Results) -> Option<String> {
    let unserved: u64 = results.availability.gaps.iter().map(|gap| gap.end.saturating_sub(gap.start)).sum();
    let whole = results.stats.duration;
    let is_valid = results.verdict == Verdict::Valid && Exit::of(results) == Exit::Valid;
    (is_valid && whole > 0 && unserved >= whole / OUTAGE_SHARE)
        .then(|| format!("out of service for {} of {}", duration(unserved), duration(whole)))
}

/// Returns the sign for the result of a checker. A valid result without anything to judge has a sign of its own.
pub fn sign(result: &CheckResult) -> &'static str {
    match result.verdict {
        Verdict::Valid if !is_judged(result) => "–",
        Verdict::Valid => "✓",
        Verdict::Unknown => "?",
        Verdict::Invalid => "✗",
    }
}

/// Returns the verdict of a checker as text: `valid`, `invalid`, `unknown` or `not judged`.
pub fn word(result: &CheckResult) -> String {
    if is_judged(result) { result.verdict.to_string() } else { "not judged".to_owned() }
}

/// Returns the colour for the sign of a checker.
pub fn ink(result: &CheckResult) -> Ink {
    match result.verdict {
        Verdict::Valid if !is_judged(result) => Ink::Faint,
        Verdict::Valid => Ink::Good,
        Verdict::Unknown => Ink::Doubt,
        Verdict::Invalid => Ink::Bad,
    }
}

/// Returns the summary of a checker's result. If there was nothing to judge, the summary says so.
pub fn found(result: &CheckResult) -> String {
    match is_judged(result) || result.summary.starts_with("not judged") {
        true => result.summary.clone(),
        false => format!("not judged: {}", result.summary),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_of_a_valid_run_names_long_outages() {
        let reason = |seconds: u64| {
            let mut results = Results { verdict: Verdict::Valid, reason: "fine".into(), ..Results::default() };
            results.stats.duration = 30_000_000_000;
            let gap =
                |start| whitewater_model::checker::Gap { start, end: start + seconds * 1_000_000_000, majority: 0 };
            results.availability.gaps = vec![gap(0), gap(15_000_000_000)];
            Headline::new(&results).reason
        };
        assert_eq!([reason(10), reason(1)], ["fine; out of service for 20 s of 30 s", "fine"]);
    }

    #[test]
    fn a_valid_history_that_proved_nothing_is_not_announced_as_valid() {
        let word = |verdict, exit_code| Headline::new(&Results { verdict, exit_code, ..Results::default() }).word;
        assert_eq!(word(Verdict::Valid, 0), "VALID");
        assert_eq!(word(Verdict::Valid, 4), "PROVED NOTHING");
        assert_eq!(word(Verdict::Valid, 3), "GATE FAILED");
        assert_eq!(word(Verdict::Unknown, 2), "UNKNOWN");
        assert_eq!(word(Verdict::Invalid, 130), "INVALID", "an interruption never hides a violation");
    }
}
