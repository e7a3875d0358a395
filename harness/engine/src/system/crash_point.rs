//! The steps at which a node can be made to die.

/// All steps. They are defined in the node's `crash_point.rs`.
pub const CRASH_POINTS: &[&str] = &[
    "before-vote-sync",
    "after-vote-sync",
    "before-truncate-sync",
    "after-truncate-sync",
    "before-append-sync",
    "after-append-sync",
    "after-log-write",
    "after-segment-sync",
    "after-segment-rename",
    "after-segment-dir-sync",
    "before-vote-answer",
    "after-vote-answer",
    "before-append-answer",
    "after-append-answer",
    "before-apply",
    "after-apply",
    "after-snapshot-write",
    "after-snapshot-sync",
    "after-snapshot-rename",
    "after-snapshot-dir-sync",
    "before-install",
    "after-install",
    "before-cut",
    "after-cut",
    "after-retire",
    "before-snapshot-remove",
    "after-snapshot-remove",
];

/// The steps of every write, on each node that stores it.
const OF_WRITES: &[&str] =
    &["before-append-sync", "after-append-sync", "after-log-write", "before-apply", "after-apply"];
/// The steps of the snapshots that a node takes itself, which are less frequent.
const OF_SNAPSHOTS: &[&str] = &[
    "after-segment-sync",
    "after-segment-rename",
    "after-segment-dir-sync",
    "after-snapshot-write",
    "after-snapshot-sync",
    "after-snapshot-rename",
    "after-snapshot-dir-sync",
    "before-cut",
    "after-cut",
    "after-retire",
    "before-snapshot-remove",
    "after-snapshot-remove",
];

/// The steps to draw from. All of them are included, but half of the faults are at a step of a write. Only about one in
/// eight waits for an election, for conflicting log entries, or for a snapshot from the leader. If that does not
/// happen, the fault has no effect.
const DEALT: [&[&str]; 8] =
    [CRASH_POINTS, OF_SNAPSHOTS, OF_WRITES, OF_WRITES, OF_WRITES, OF_WRITES, OF_WRITES, OF_WRITES];
pub(crate) const DRAWN_POINTS: [&str; CRASH_POINTS.len() + OF_SNAPSHOTS.len() + 6 * OF_WRITES.len()] = {
    let mut drawn = [""; CRASH_POINTS.len() + OF_SNAPSHOTS.len() + 6 * OF_WRITES.len()];
    let (mut hand, mut card, mut position) = (0, 0, 0);
    while position < drawn.len() {
        if card == DEALT[hand].len() {
            (hand, card) = (hand + 1, 0);
        }
        drawn[position] = DEALT[hand][card];
        (card, position) = (card + 1, position + 1);
    }
    drawn
};
