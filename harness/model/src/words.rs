//! Writes numbers, durations and tables for people.

use std::time::Duration;

/// Returns a number with separators, such as `24,100`.
pub fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() * 4 / 3);
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Returns a number with its noun, such as `1 key` or `24,100 keys`.
pub fn plural(number: u64, one: &str, many: &str) -> String {
    format!("{} {}", count(number), if number == 1 { one } else { many })
}

/// Returns a duration with about three digits, such as `850 µs`, `310 ms`, `1.52 s`, `12.4 s`, `20 s` or `3 min 20 s`.
pub fn duration(ns: u64) -> String {
    let ms = ns as f64 / 1e6;
    match ns {
        0 => "0 s".into(),
        1..1_000 => format!("{ns} ns"),
        1_000..999_500 => format!("{:.0} µs", ns as f64 / 1e3),
        999_500..9_995_000 => format!("{ms:.2} ms"),
        9_995_000..999_500_000 => format!("{ms:.0} ms"),
        // Whole seconds are usually planned durations, and need no decimals.
        1_000_000_000..120_000_000_000 if ns.is_multiple_of(1_000_000_000) => format!("{} s", ns / 1_000_000_000),
        999_500_000..9_995_000_000 => format!("{:.2} s", ms / 1e3),
        9_995_000_000..120_000_000_000 => format!("{:.1} s", ms / 1e3),
        _ => {
            let seconds = ns.div_euclid(1_000_000_000);
            match seconds % 60 {
                0 => format!("{} min", seconds / 60),
                rest => format!("{} min {rest} s", seconds / 60),
            }
        }
    }
}

/// Formats a [`Duration`] like [`duration`].
pub fn duration_of(length: Duration) -> String {
    duration(u64::try_from(length.as_nanos()).unwrap_or(u64::MAX))
}

/// Returns a table in Markdown.
pub fn markdown<const N: usize>(head: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let lines = [head.join(" | "), ["---"; N].join(" | ")].into_iter().chain(rows.map(|cells| cells.join(" | ")));
    lines.map(|line| format!("| {line} |\n")).collect()
}

/// Quotes the name of a role if a reader could take it for that of a node.
#[doc(hidden)]
pub fn role_name(role: &str) -> String {
    let is_like_node = role.strip_prefix('n').is_some_and(|number| number.parse::<u32>().is_ok());
    if is_like_node { format!("`{role}`") } else { role.to_owned() }
}
