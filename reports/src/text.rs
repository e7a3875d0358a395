//! Formats numbers and times in the same way for the console, the charts and the HTML page.

use whitewater_model::history::event_number;
pub use whitewater_model::{
    shell::from_here,
    words::{count, duration, duration_of, plural},
};

/// Returns a moment of the run, such as `12.412 s`, or `event 3` in a history without times.
pub fn at(moment: u64) -> String {
    moment_with(moment, 3)
}

/// Returns a moment of the run with microseconds, such as `12.412345 s`. They are needed where the order of operations
/// matters.
pub fn at_exactly(moment: u64) -> String {
    moment_with(moment, 6)
}

fn moment_with(moment: u64, decimals: usize) -> String {
    match event_number(moment) {
        Some(event) => format!("event {event}"),
        None => format!("{:.decimals$} s", moment as f64 / 1e9),
    }
}

/// Returns the time between two moments, such as `310 ms`, or `4 events` in a history without times.
pub fn between(start: u64, end: u64) -> String {
    let length = end.saturating_sub(start);
    match event_number(start) {
        Some(_) => plural(length, "event", "events"),
        None => duration(length),
    }
}

/// Returns a latency in ms without its unit, such as `0.31`, `8.1` or `1,204`.
pub fn millis(ms: f64) -> String {
    match ms {
        _ if !ms.is_finite() => "–".into(),
        _ if ms >= 99.95 => count(ms.round() as u64),
        _ if ms >= 0.995 => format!("{ms:.1}"),
        _ => format!("{ms:.2}"),
    }
}

/// Returns a fraction as a percentage, such as `98.2 %`. It is rounded down, and `100 %` and `0 %` stand only for the
/// exact values.
pub fn percent(fraction: f64) -> String {
    match fraction {
        _ if !fraction.is_finite() => "–".into(),
        _ if fraction >= 1.0 => "100 %".into(),
        _ if fraction <= 0.0 => "0 %".into(),
        _ if fraction < 0.001 => "under 0.1 %".into(),
        _ => format!("{:.1} %", (fraction * 1000.0).floor() / 10.0),
    }
}

/// Joins names: `n1, n2 and n3`.
pub fn listed(names: &[String]) -> String {
    match names {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        names => names.concat(),
    }
}

/// Shortens a text to at most `length` characters. If something is left out, the last one is an ellipsis.
pub fn clip(text: &str, length: usize) -> String {
    if text.chars().count() <= length {
        return text.to_owned();
    }
    let mut clipped: String = text.chars().take(length.saturating_sub(1)).collect();
    clipped.truncate(clipped.trim_end().len());
    clipped.push('…');
    clipped
}

/// Returns a value without the quotes of a text.
pub(crate) fn plain(value: &serde_json::Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::history::numbered;

    #[test]
    fn numbers_are_grouped() {
        assert_eq!(["0", "999", "1,000", "1,234,567"], [0, 999, 1000, 1_234_567].map(count).each_ref().map(|s| &**s));
        assert_eq!(plural(1, "key", "keys"), "1 key");
    }

    #[test]
    fn durations_keep_three_digits() {
        let cases = [
            (0, "0 s"),
            (999, "999 ns"),
            (850_000, "850 µs"),
            (1_234_000, "1.23 ms"),
            (310_000_000, "310 ms"),
            (999_600_000, "1.00 s"),
            (12_412_000_000, "12.4 s"),
            (20_000_000_000, "20 s"),
            (200_000_000_000, "3 min 20 s"),
            (3_600_000_000_000, "60 min"),
        ];
        for (ns, text) in cases {
            assert_eq!(duration(ns), text);
        }
    }

    #[test]
    fn a_history_without_times_has_events_for_moments() {
        assert_eq!((at(12_412_345_678), at_exactly(12_412_345_678)), ("12.412 s".into(), "12.412346 s".into()));
        assert_eq!((at(numbered(3)), at_exactly(numbered(0))), ("event 3".into(), "event 0".into()));
        assert_eq!(between(numbered(3), numbered(7)), "4 events");
        assert_eq!(between(1_000_000, 3_000_000), "2.00 ms");
    }

    #[test]
    fn almost_everything_is_not_everything() {
        assert_eq!(percent(0.99999), "99.9 %");
        assert_eq!(percent(1.0), "100 %");
        assert_eq!(percent(0.00001), "under 0.1 %");
    }

    #[test]
    fn clipping_counts_characters() {
        assert_eq!(clip("n1→n2 gone", 6), "n1→n2…");
        assert_eq!(clip("short", 6), "short");
    }
}
