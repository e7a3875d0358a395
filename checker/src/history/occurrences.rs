//! Counts the events for which a fault can wait.

#[derive(Clone, Copy, Debug, Default)]
pub struct Occurrences {
    pub count: u64,
    /// The time of the last one on the machine's monotonic clock, in ns.
    pub last: u64,
}

impl Occurrences {
    pub(crate) fn note(&mut self, time: u64) {
        *self = self.and(Occurrences { count: 1, last: time });
    }

    pub(crate) fn and(self, other: Occurrences) -> Occurrences {
        Occurrences { count: self.count + other.count, last: self.last.max(other.last) }
    }
}
