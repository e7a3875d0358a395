//! The properties that other code tells apart, each with the class of its wrong answers.
//!
//! [`Violation::property`] has the name of a property. Results and accept files store it, so it must not change.

use crate::{Violation, objects::WrongAnswer, transactions::Order};

/// A property is named after a guarantee, or after an anomaly that breaks one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    /// The system has to keep this rule, such as `Linearizability`.
    Guarantee,
    /// The system must never make this error, such as `Lost Write`.
    Anomaly,
}

impl Naming {
    pub fn of(property: &str) -> Naming {
        match Property::named(property) {
            Some(property) => property.naming(),
            None if Order::is_in_name(property) => Naming::Anomaly,
            None => Naming::Guarantee,
        }
    }
}

macro_rules! properties {
    ($($naming:ident { $($variant:ident $name:literal $($class:ident)?;)* })*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Property {
            $($($variant,)*)*
        }

        impl Property {
            pub const fn name(self) -> &'static str {
                match self {
                    $($(Property::$variant => $name,)*)*
                }
            }

            pub fn named(name: &str) -> Option<Property> {
                match name {
                    $($($name => Some(Property::$variant),)*)*
                    _ => None,
                }
            }

            fn naming(self) -> Naming {
                match self {
                    $($(Property::$variant => Naming::$naming,)*)*
                }
            }

            fn class(self) -> Option<WrongAnswer> {
                match self {
                    $($($(Property::$variant => Some(WrongAnswer::$class),)?)*)*
                    _ => None,
                }
            }
        }
    };
}

properties! {
    Guarantee {
        Linearizability "Linearizability" Missed;
        SequentialConsistency "Sequential Consistency" Missed;
        MonotonicReads "Monotonic Reads" Missed;
        ReadYourWrites "Read Your Writes" Missed;
        CommittedOffset "Committed Offset" Missed;
        HeldUntilReleased "Held until Released" Missed;
        Echo "Echo" Invented;
        UniqueIds "Unique Ids" Duplicated;
        FirstInFirstOut "First In First Out" Reordered;
        OrderOfOffsets "Order of Offsets" Reordered;
        MonotonicWrites "Monotonic Writes" Reordered;
        WritesFollowReads "Writes Follow Reads" Reordered;
        FencingTokensGrow "Fencing Tokens Grow" Reordered;
        FencedWrites "Fenced Writes" Reordered;
        Convergence "Convergence" Diverged;
        Total "Total" Unisolated;
        NoOverdraft "No Overdraft" Unisolated;
        Availability "Availability";
    }
    Anomaly {
        LostCommit "Lost Commit" Lost;
        LostWrite "Lost Write" Lost;
        LostElement "Lost Element" Lost;
        LostAddition "Lost Addition" Lost;
        LostMessage "Lost Message" Lost;
        LostJob "Lost Job" Lost;
        NeverCopied "Never Copied" Lost;
        UndeliveredElement "Undelivered Element" Missed;
        SkippedMessage "Skipped Message" Missed;
        StaleRead "stale-read" Missed;
        ImpossibleValue "Impossible Value" Invented;
        MisroutedMessage "Misrouted Message" Invented;
        UnexpectedElement "Unexpected Element" Invented;
        GarbageRead "garbage-read" Invented;
        FutureRead "future-read" Invented;
        PredicateMismatch "predicate-mismatch" Invented;
        G1a "G1a" Aborted;
        DirtyUpdate "dirty-update" Aborted;
        ExtraTransfer "Extra Transfer" Duplicated;
        DuplicatedElement "Duplicated Element" Duplicated;
        DuplicatedMessage "Duplicated Message" Duplicated;
        RepeatedMessage "Repeated Message" Duplicated;
        CopiedTwice "Copied Twice" Duplicated;
        TwoOwners "Two Owners" Duplicated;
        DuplicateElements "duplicate-elements" Duplicated;
        DuplicateDeletion "duplicate-deletion" Duplicated;
        ReorderedAppends "reordered-appends" Reordered;
        InconsistentOffset "Inconsistent Offset" Diverged;
        IncompatibleOrder "incompatible-order" Diverged;
        LongFork "Long Fork" Unisolated;
        TornTransaction "Torn Transaction" Unisolated;
        PrecommittedRead "Precommitted Read" Unisolated;
        Internal "internal" Unisolated;
        LostUpdate "lost-update" Unisolated;
        CyclicVersions "cyclic-versions" Unisolated;
        G0 "G0" Unisolated;
        G1b "G1b" Unisolated;
        G1c "G1c" Unisolated;
        GSingle "G-single" Unisolated;
        GNonadjacent "G-nonadjacent" Unisolated;
        G2Item "G2-item" Unisolated;
        GSinglePredicate "G-single-predicate" Unisolated;
        GNonadjacentPredicate "G-nonadjacent-predicate" Unisolated;
        G2 "G2" Unisolated;
        NonMonotonicView "non-monotonic-view" Unisolated;
        FracturedRead "fractured-read" Unisolated;
        NoOrder "no-order" Unisolated;
        UndeliveredChange "Undelivered Change";
        SkippedChange "Skipped Change";
        RepeatedChange "Repeated Change";
        InconsistentPosition "Inconsistent Position";
        BrokenLease "Broken Lease";
        EndlessLease "Endless Lease";
        WriteCycle "Write Cycle (G0)";
    }
}

impl Violation {
    #[doc(hidden)]
    pub fn is_of(&self, property: Property) -> bool {
        self.property == property.name()
    }

    /// Returns whether each violation of this property is a lost update.
    #[doc(hidden)]
    pub fn is_loss(&self) -> bool {
        Property::named(&self.property).and_then(Property::class) == Some(WrongAnswer::Lost)
    }

    /// Returns the class that this checker has marked, or else that of the property.
    #[doc(hidden)]
    pub fn class(&self, checker: &str) -> Option<WrongAnswer> {
        WrongAnswer::marked_in(self).or(match Property::named(&self.property) {
            Some(Property::Linearizability) if checker == "mutual-exclusion" => Some(WrongAnswer::Duplicated),
            Some(property) => property.class(),
            // Without the order in time, such a cycle would be allowed: a transaction did not see an earlier one.
            None if Order::is_in_name(&self.property) => Some(WrongAnswer::Missed),
            None => None,
        })
    }
}
