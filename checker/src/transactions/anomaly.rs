//! The anomalies in histories of transactions, with the names that Adya (*Weak Consistency*, MIT 1999) and Elle
//! (Kingsbury and Alvaro, VLDB 2020) use.

use super::models::Model;
use crate::property::Property;

/// A phenomenon that some consistency models rule out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Anomaly {
    /// A read returned an element twice that was appended once.
    DuplicateElements,
    /// A list has an append of a transaction without the earlier appends of that transaction before it.
    ReorderedAppends,
    /// Two reads returned lists of which neither is a prefix of the other.
    IncompatibleOrder,
    /// Two or more versions must each come before the next one, in a cycle.
    CyclicVersions(Order),
    /// A read returned a value that no transaction wrote.
    GarbageRead,
    /// A read returned a value that its own transaction wrote only later.
    FutureRead,
    /// A read does not reflect an earlier write of its own transaction.
    Internal,
    /// A read returned another version than an earlier read of the same transaction, without a write of that
    /// transaction between them.
    Unrepeatable,
    /// G1a: a read returned a value that a failed transaction wrote.
    AbortedRead,
    /// G1b: a read returned a value that another transaction wrote and then replaced itself.
    IntermediateRead,
    /// A transaction that took effect built on a write of a failed one.
    DirtyUpdate,
    /// Two transactions read the same version, and both replaced it.
    LostUpdate,
    /// Transactions depend on each other in a cycle.
    Cycle(Class, Order),
    /// Whatever the order of the versions, a transaction saw one write of another and missed a second one.
    FracturedRead,
    /// The search found that each order of the transactions breaks this model.
    NoOrder(Model),
    /// A cycle in which a predicate read missed a write that would have changed its answer.
    Phantom(Class, Order),
    /// A `select` returned a row that does not fit its predicate.
    PredicateMismatch,
    /// Two transactions removed the same row.
    DuplicateDeletion,
    /// A step missed a commit that had happened before its transaction began.
    StaleRead,
    /// A step missed a commit that had happened before an earlier step of its transaction.
    NonMonotonicView,
}

/// The class of a cycle by its dependencies: writes that replace writes (ww), reads of writes (wr), and writes that
/// replace versions that were read (rw).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// G0, dirty write: only ww.
    G0,
    /// G1c, circular information flow: ww and wr, with at least one wr.
    G1c,
    /// G-single, read skew: exactly one rw.
    GSingle,
    /// G-nonadjacent: several rw, no two of them adjacent.
    GNonadjacent,
    /// G2-item, write skew: two adjacent rw.
    G2Item,
}

/// The orders that a cycle needs in addition to dependencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    /// None.
    Plain,
    /// The order within each process.
    Process,
    /// Real time: one transaction ended before another began.
    RealTime,
}

impl Order {
    /// Returns whether the anomaly with this name needs an order besides its dependencies.
    pub(crate) fn is_in_name(name: &str) -> bool {
        [Order::Process, Order::RealTime].iter().any(|order| name.ends_with(order.suffix()))
    }

    fn suffix(self) -> &'static str {
        match self {
            Order::Plain => "",
            Order::Process => "-process",
            Order::RealTime => "-realtime",
        }
    }
}

impl Anomaly {
    /// Returns the name that Elle uses, if Elle knows the anomaly.
    pub fn name(self) -> String {
        let (property, order) = match self {
            Anomaly::DuplicateElements => (Property::DuplicateElements, Order::Plain),
            Anomaly::ReorderedAppends => (Property::ReorderedAppends, Order::Plain),
            Anomaly::FracturedRead => (Property::FracturedRead, Order::Plain),
            Anomaly::NoOrder(_) => (Property::NoOrder, Order::Plain),
            Anomaly::IncompatibleOrder => (Property::IncompatibleOrder, Order::Plain),
            Anomaly::CyclicVersions(order) => (Property::CyclicVersions, order),
            Anomaly::GarbageRead => (Property::GarbageRead, Order::Plain),
            Anomaly::FutureRead => (Property::FutureRead, Order::Plain),
            Anomaly::Internal | Anomaly::Unrepeatable => (Property::Internal, Order::Plain),
            Anomaly::AbortedRead => (Property::G1a, Order::Plain),
            Anomaly::IntermediateRead => (Property::G1b, Order::Plain),
            Anomaly::DirtyUpdate => (Property::DirtyUpdate, Order::Plain),
            Anomaly::LostUpdate => (Property::LostUpdate, Order::Plain),
            Anomaly::Cycle(Class::G0, order) => (Property::G0, order),
            Anomaly::Cycle(Class::G1c, order) => (Property::G1c, order),
            Anomaly::Cycle(Class::GSingle, order) => (Property::GSingle, order),
            Anomaly::Cycle(Class::GNonadjacent, order) => (Property::GNonadjacent, order),
            Anomaly::Cycle(Class::G2Item, order) => (Property::G2Item, order),
            Anomaly::Phantom(Class::GSingle, order) => (Property::GSinglePredicate, order),
            Anomaly::Phantom(Class::GNonadjacent, order) => (Property::GNonadjacentPredicate, order),
            Anomaly::Phantom(_, order) => (Property::G2, order),
            Anomaly::PredicateMismatch => (Property::PredicateMismatch, Order::Plain),
            Anomaly::DuplicateDeletion => (Property::DuplicateDeletion, Order::Plain),
            Anomaly::StaleRead => (Property::StaleRead, Order::Plain),
            Anomaly::NonMonotonicView => (Property::NonMonotonicView, Order::Plain),
        };
        format!("{}{}", property.name(), order.suffix())
    }
}
