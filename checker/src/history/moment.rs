//! Moments of a history: nanoseconds since its start, or event numbers if the history has no times.
//!
//! Both are stored in one `u64`, so that they can be sorted and compared alike. Event numbers are offset by 2^63, which
//! as a time would be 292 years, so they cannot collide with times.

use super::EventIndex;

const FIRST_NUMBER: u64 = 1 << 63;

/// Returns the moment of an event in a history without times.
pub fn numbered(event: EventIndex) -> u64 {
    FIRST_NUMBER + event
}

/// Returns the number of the event, or `None` if the moment is a time.
pub fn event_number(moment: u64) -> Option<EventIndex> {
    moment.checked_sub(FIRST_NUMBER)
}

/// Merges periods that overlap or touch. The result is disjoint and in ascending order.
pub fn merged(periods: impl Iterator<Item = (u64, u64)>) -> Vec<(u64, u64)> {
    let mut periods: Vec<(u64, u64)> = periods.collect();
    periods.sort_unstable();
    periods.dedup_by(|next, last| {
        let meets = next.0 <= last.1;
        if meets {
            last.1 = last.1.max(next.1);
        }
        meets
    });
    periods
}
