//! The periods of a register's values, and the moments that bound them.

/// The number that stands for "no entry" or "no period".
pub const NONE: u32 = u32::MAX;
/// Used as the source of the initial value, which no entry wrote.
pub const START: u32 = u32::MAX - 1;

/// A position in the history plus one. 0 is before all positions, and [`FOREVER`] is after all of them.
pub type Moment = u32;
/// The return time of operations that never return.
pub const FOREVER: Moment = Moment::MAX;

/// The time during which the register holds one value.
#[derive(Clone, Copy, Debug)]
pub struct Period {
    /// The entry that wrote the value, [`START`] or [`NONE`].
    pub source: u32,
    /// The call and the return of the source.
    pub source_times: (Moment, Moment),
    /// The period that begins with a compare-and-set from this value, or [`NONE`].
    pub next: u32,
    /// The number of operations that saw the value.
    pub seen: u32,
    /// The first return of the operations that saw the value.
    pub first_return: Moment,
    /// The last call of the operations that saw the value.
    pub last_call: Moment,
    /// Whether an effective operation requires the value.
    pub needed: bool,
    /// Whether more than one entry wrote the value.
    pub ambiguous: bool,
}

impl Period {
    pub const EMPTY: Period = Period {
        source: NONE,
        source_times: (0, 0),
        next: NONE,
        seen: 0,
        first_return: FOREVER,
        last_call: 0,
        needed: false,
        ambiguous: false,
    };

    /// Returns the entry that wrote the value, or `None` for the initial value.
    pub fn source(&self) -> Option<u32> {
        (self.source < START).then_some(self.source)
    }

    /// Returns whether it matters which of several entries wrote the value, so that this engine cannot decide.
    pub fn leaves_a_choice(&self) -> bool {
        self.ambiguous && self.needed
    }

    /// Records the call and the return of an operation that certainly saw the value.
    pub fn see(&mut self, (call, ret): (Moment, Moment)) {
        self.seen += 1;
        self.needed = true;
        self.first_return = self.first_return.min(ret);
        self.last_call = self.last_call.max(call);
    }
}
