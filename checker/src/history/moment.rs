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
