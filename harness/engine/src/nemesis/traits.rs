//! The terms in which a kind of fault describes itself to the runner, the search and the reports.

use super::{FaultKind, Parameters};
use crate::history::Fault;
use simulator::message::Fate;
use whitewater_protocols::Answer;

/// The purpose of a fault in an episode of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The nodes stay in the cluster, but each step takes longer, and other faults can hit in the middle of it.
    Slowing,
    /// The nodes hear the others late, and are heard at once.
    Lag,
    /// The others have to go on without the nodes.
    Removal,
    /// A removal by a cut of all links, by a cut of some, or by a pause.
    Cut,
    PartialCut,
    Pause,
    /// The nodes start again from their files.
    Restart,
    /// A restart that loses the data that was not synced.
    PowerLoss,
    /// A disk refuses writes or syncs.
    DiskError,
    /// The nodes get no requests, so their logs stay as they are.
    Silence,
    /// The nodes get many requests.
    Load,
    /// The action of an operator.
    Operation,
    /// The leader makes a node its successor.
    HandOver,
    /// The nodes are away, so that others are needed. Of the kinds that a test has, the one with the most weight is taken.
    Absence,
    /// All nodes start again at the end of a trial. The kinds are drawn equally often.
    LastRestart,
    /// Any fault. Each kind needs a weight for this purpose.
    Any,
}

impl Purpose {
    /// Returns how often a kind of fault is drawn for this purpose, relative to the others.
    pub fn weight(self, kind: &FaultKind) -> f64 {
        kind.purposes.iter().find(|(purpose, _)| *purpose == self).map_or(0.0, |(_, weight)| *weight)
    }
}

/// The properties that only some kinds of faults have.
#[derive(Clone, Copy)]
pub struct Traits {
    /// Whether a cluster should answer the fault with a fail-over. A test with it has to show one.
    pub fails_over: bool,
    /// Whether the fault need not cause an election if it hits one follower.
    #[doc(hidden)]
    pub is_quiet: bool,
    /// Whether the fault asks nodes to shut down before it kills them.
    pub(super) is_graceful: bool,
    /// Whether a served disk loses data that was not synced.
    pub(crate) loses_unsynced: bool,
    /// Whether the fault needs breakpoints. A search gives it trials of its own.
    #[doc(hidden)]
    pub is_inside_code: bool,
    /// Whether the fault hits none of the present nodes, so that a schedule has none to name.
    pub(super) needs_no_target: bool,
    /// Whether a machine without a server gets the fault only on request.
    pub(super) is_for_servers: bool,
    /// Whether a test of an earlier version may lack the nemesis, although its user has chosen `all`.
    pub(super) is_added_later: bool,
    /// The nemesis that stands for this one in a signature, because they differ only in the moments of their faults.
    #[doc(hidden)]
    pub cause: Option<&'static str>,
    /// A nemesis whose violations this one can cause, too.
    #[doc(hidden)]
    pub may_act_as: Option<&'static str>,
    /// The targets with which a search tries the fault at an event. It tries those of all kinds in the order of their numbers.
    #[doc(hidden)]
    pub strikes: &'static [(u32, Whom)],
    /// The purpose for which a search tries the fault at each crash point.
    #[doc(hidden)]
    pub at_call: Option<AtCall>,
    /// Set if the fault holds back the message for which it waits, or breaks its connection.
    #[doc(hidden)]
    pub message_fate: Option<Fate>,
    /// Set if the fault answers a request of HTTP or Kafka.
    #[doc(hidden)]
    pub answer: Option<fn(&Parameters) -> Answer>,
    /// The parameter that a search draws in its own way.
    #[doc(hidden)]
    pub varies: Option<(&'static str, Variation)>,
    /// A parameter, and its values with which a node may not notice damage. They are beyond the contract.
    pub(super) unnoticed: Option<(&'static str, &'static [&'static str])>,
    pub words: Words,
    /// Returns a sentence for each thing that the faults of a run have not tested.
    pub(super) gaps: Option<Gaps>,
    /// Returns a warning about the faults of a run.
    pub(super) warning: Option<Warning>,
}

type Gaps = fn(faults: &[Fault], nodes: &[String]) -> Vec<String>;
type Warning = fn(&[Fault]) -> Option<String>;

impl Traits {
    pub(super) const NONE: Traits = Traits {
        fails_over: false,
        is_quiet: false,
        is_graceful: false,
        loses_unsynced: false,
        is_inside_code: false,
        needs_no_target: false,
        is_for_servers: false,
        is_added_later: false,
        cause: None,
        may_act_as: None,
        strikes: &[],
        at_call: None,
        message_fate: None,
        answer: None,
        varies: None,
        unnoticed: None,
        words: Words::Shown("hit {nodes}"),
        gaps: None,
        warning: None,
    };
}

/// The target of a fault at an event.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Whom {
    /// The node of the event.
    It,
    Leader,
    /// Only for a fault of nodes.
    All,
}

/// A fault that a search tries at each crash point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AtCall {
    Kill,
    /// A power failure that loses all data that was not synced, and one that loses random parts.
    WholeLoss,
    PartialLoss,
    /// The call fails. The fault waits for it by itself.
    Error,
}

/// How a search draws a parameter.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Variation {
    /// The time that is added to each message or sync, in proportion to a fail-over.
    Delay,
    /// The longest time by which single messages are late, in proportion to a fail-over.
    Spread,
    /// The number of steps of a node until the fault. It is small, so that the fault comes at its place in a pattern.
    Countdown,
    /// A large probability.
    Share,
    /// Any allowed word.
    Word,
}

/// The words of a report for a fault of nodes, and when they apply. Otherwise it "killed" nodes that were down, or "was aimed
/// at" them. `{nodes}` stands for the nodes, and `{name}` for the parameter `name`.
#[derive(Clone, Copy)]
pub enum Words {
    /// Nodes were down.
    Down(&'static str),
    /// Nodes were down, and the evidence shows the effect.
    Damage(&'static str),
    /// No node was down, and the evidence shows the effect.
    Shown(&'static str),
    /// No node was down.
    Always(&'static str),
}
