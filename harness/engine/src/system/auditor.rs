//! The interface to a system whose stored data can be examined while it serves.

use super::BoxFuture;
use crate::{
    checker::{Situation, Violation},
    verdict::Gap,
};
use std::{sync::Arc, time::Instant};

/// The runner calls the first three methods in their order, and drops each endless future when its phase is over.
pub trait Auditor: Send + Sync {
    /// Runs maintenance and audits beside a workload that has begun at this time.
    fn accompany_load(self: Arc<Self>, start: Instant) -> BoxFuture<'static, !>;

    /// Ends the work that clients have left open, because it would block the final reads.
    fn accompany_recovery(self: Arc<Self>) -> BoxFuture<'static, !>;

    /// Audits these nodes after the final reads. The error says why an audit has not ended.
    fn audit_finally(self: Arc<Self>, nodes: Vec<String>) -> BoxFuture<'static, Result<(), String>>;

    /// Returns the nodes that say that they are read-only.
    fn replicas(self: Arc<Self>) -> BoxFuture<'static, Vec<String>>;

    /// Sends only the operations of a violation again. If they show it, returns the file with their steps.
    fn reproduce(self: Arc<Self>, violation: Violation) -> BoxFuture<'static, Result<Option<String>, String>>;

    /// Notes that a fault begins. The test cannot tell whether one will, because a simulation learns of its faults only later.
    fn note_fault(&self);

    fn so_far(&self) -> Audit;
}

#[derive(Clone, Default)]
pub struct Audit {
    /// The number of audits of a node that have ended.
    pub audits: u64,
    /// The audits and the cases in words, as the subject of a sentence.
    pub examined: String,
    pub damage: Vec<Damage>,
    pub situations: Vec<Situation>,
    pub gaps: Vec<Gap>,
}

#[derive(Clone)]
pub struct Damage {
    /// Results and accept files store this name.
    pub property: &'static str,
    pub excuse: Excuse,
    pub node: String,
    /// In ns since the start of the workload.
    pub time: u64,
    pub summary: String,
    pub explanation: Vec<String>,
    /// Set if a reduced case shows it by itself, at any time. These words tell its bug from others with the same property.
    pub constructs: Option<Vec<String>>,
}

/// The circumstances in which a correct system may have some damage. A damaged file excuses any.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Excuse {
    DamagedFile,
    DiskError,
    /// Any fault, if the system promises no durability.
    LostCommits,
    AnyFault,
}
