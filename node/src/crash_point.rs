//! Crash points: named steps at which a node can be made to crash, just before or after an operation that must never be
//! half done. A kill at a random moment rarely hits them.
//!
//! The code marks these steps with [`reach`]. This function does nothing without the cargo feature `fault-injection`,
//! and costs one comparison with it. The process ends by SIGKILL, so no cleanup runs and no buffered data is written.

macro_rules! crash_points {
    ($($point:ident $name:literal $summary:literal)*) => {
        /// A step at which a node can be made to crash.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[repr(u32)]
        pub enum CrashPoint {
            $(#[doc = $summary] $point,)*
        }

        impl CrashPoint {
            /// All crash points, in the order in which a node would reach them.
            pub const ALL: &[CrashPoint] = &[$(CrashPoint::$point),*];

            pub fn name(self) -> &'static str {
                match self {
                    $(CrashPoint::$point => $name,)*
                }
            }

            /// Returns a sentence that says what has been done at this step, and what has not.
            pub fn summary(self) -> &'static str {
                match self {
                    $(CrashPoint::$point => $summary,)*
                }
            }
        }
    };
}

crash_points! {
    BeforeVoteSync "before-vote-sync" "a new term or vote is about to be stored"
    AfterVoteSync "after-vote-sync" "a new term or vote is durable, and no other node knows it"
    BeforeTruncateSync "before-truncate-sync" "the removal of the log's suffix is about to be stored"
    AfterTruncateSync "after-truncate-sync" "the removal of the log's suffix is durable, and no other node knows it"
    BeforeAppendSync "before-append-sync" "new entries are about to be stored"
    AfterAppendSync "after-append-sync" "new entries are durable, and no other node knows it"
    AfterLogWrite "after-log-write" "a batch is written to the log's file, but not synced"
    AfterSegmentSync "after-segment-sync" "a new segment of the log is synced, but not yet renamed"
    AfterSegmentRename "after-segment-rename" "a new segment of the log is renamed, but the new name is not synced"
    AfterSegmentDirSync "after-segment-dir-sync" "a new segment of the log is durable, and still empty"
    BeforeVoteAnswer "before-vote-answer" "a vote is durable, but not yet sent"
    AfterVoteAnswer "after-vote-answer" "a vote is sent"
    BeforeAppendAnswer "before-append-answer" "entries are durable, but not yet acknowledged"
    AfterAppendAnswer "after-append-answer" "entries are acknowledged"
    BeforeApply "before-apply" "entries are committed, but not applied"
    AfterApply "after-apply" "entries are applied, but no client has an answer"
    AfterSnapshotWrite "after-snapshot-write" "a snapshot is written, but not synced"
    AfterSnapshotSync "after-snapshot-sync" "a snapshot is synced, but not yet renamed"
    AfterSnapshotRename "after-snapshot-rename" "a snapshot is renamed, but the new name is not synced"
    AfterSnapshotDirSync "after-snapshot-dir-sync" "a snapshot is durable, but the log does not refer to it"
    BeforeInstall "before-install" "the leader's snapshot is durable, but has not yet replaced the node's state"
    AfterInstall "after-install" "the leader's snapshot has replaced the node's state, but not the log on disk"
    BeforeCut "before-cut" "the part of the log before a snapshot is about to be removed"
    AfterCut "after-cut" "the log begins after a snapshot, but older files of the log still exist"
    AfterRetire "after-retire" "a file of the log that is not needed is renamed, to be used again"
    BeforeSnapshotRemove "before-snapshot-remove" "the log begins after a newer snapshot, but the older one still exists"
    AfterSnapshotRemove "after-snapshot-remove" "an older snapshot is removed, but the removal is not synced"
}

/// Marks a crash point. Ends the process if this point is armed and due.
#[inline(always)]
pub fn reach(point: CrashPoint) {
    #[cfg(feature = "fault-injection")]
    armed::reach(point);
    #[cfg(not(feature = "fault-injection"))]
    let _ = point;
}

#[cfg(feature = "fault-injection")]
pub use armed::{arm, die};

#[cfg(feature = "fault-injection")]
mod armed {
    use super::CrashPoint;
    use nix::sys::signal::{Signal, raise};
    use std::sync::atomic::{AtomicU32, Ordering};

    /// The armed crash point as its number plus one, or 0 if none is armed. It is global because a crash ends the whole
    /// process, and not only one node.
    static ARMED: AtomicU32 = AtomicU32::new(0);
    /// How many more times the armed point must be reached. The process ends at the last of them.
    static PASSINGS: AtomicU32 = AtomicU32::new(0);

    /// Makes the process crash when it reaches this point for the `n`th time, counted from 1. `None` disarms the
    /// current point.
    pub fn arm(point: Option<(CrashPoint, u32)>) {
        ARMED.store(0, Ordering::SeqCst);
        if let Some((point, n)) = point {
            PASSINGS.store(n, Ordering::SeqCst);
            ARMED.store(point as u32 + 1, Ordering::SeqCst);
        }
    }

    pub fn reach(point: CrashPoint) {
        if ARMED.load(Ordering::Relaxed) == point as u32 + 1 && is_over(&PASSINGS) {
            die(&format!("crash point {}", point.name()));
        }
    }

    /// Counts a passing of the armed point. Returns whether it is the one at which the process ends. If several threads
    /// pass at the same time, this is true for only one of them.
    fn is_over(passings: &AtomicU32) -> bool {
        passings.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)) == Ok(1)
    }

    /// Ends the process by SIGKILL, after writing the reason to standard error.
    pub fn die(why: &str) -> ! {
        eprintln!("fault injection: {why}");
        let _ = raise(Signal::SIGKILL);
        // SIGKILL cannot be blocked, but may take a moment to take effect.
        loop {
            std::thread::park();
        }
    }

    #[cfg(test)]
    mod tests {
        use super::*;

        #[test]
        fn the_passing_that_was_named_is_the_one() {
            let passings = AtomicU32::new(3);
            assert_eq!([(); 5].map(|()| is_over(&passings)), [false, false, true, false, false]);
        }

        #[test]
        fn points_that_are_not_armed_are_passed() {
            CrashPoint::ALL.iter().for_each(|point| reach(*point));
        }
    }
}

impl std::str::FromStr for CrashPoint {
    type Err = String;

    fn from_str(name: &str) -> Result<CrashPoint, String> {
        let found = CrashPoint::ALL.iter().find(|point| point.name() == name);
        found.copied().ok_or_else(|| format!("no crash point is named `{name}`"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn each_point_is_found_by_its_name() {
        let names: BTreeSet<&str> = CrashPoint::ALL.iter().map(|point| point.name()).collect();
        assert_eq!(names.len(), CrashPoint::ALL.len());
        assert!(CrashPoint::ALL.iter().all(|point| point.name().parse() == Ok(*point)));
        assert_eq!("after-lunch".parse::<CrashPoint>(), Err("no crash point is named `after-lunch`".to_owned()));
    }
}
