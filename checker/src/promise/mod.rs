//! The promises of a system, and the checkers of those that are weaker than linearizability.

mod ending;
mod eventual;
mod object_history;
mod sequential;

pub(crate) use ending::Ending;
pub use eventual::Eventual;
pub use sequential::Sequential;

use crate::{Budget, Checker, Linearizability, Record, transactions::models::Model};

/// The name of the count of keys that keep a promise, but are not linearizable.
const NOT_LINEARIZABLE: &str = "keys_not_linearizable";

/// Returns how many keys are certainly not linearizable. No verdict depends on it, so it gets little of the budget.
fn not_linearizable(strongest: &Linearizability, record: &Record, budget: Budget) -> u64 {
    let result = strongest.check(record, Budget { steps: budget.steps / 10, ..budget });
    result.counts.get("keys_violated").copied().unwrap_or_default()
}

/// The consistency that a system promises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    Linearizable,
    Sequential,
    Eventual,
    Fifo,
    AtLeastOnce,
    /// A model of transactions.
    Isolation(Model),
}

impl Promise {
    /// Returns all promises. Of those for one kind of data, the strongest comes first.
    pub fn all() -> impl Iterator<Item = Promise> {
        use Promise::*;
        [Linearizable, Sequential, Eventual, Fifo, AtLeastOnce]
            .into_iter()
            .chain(Model::ALL.map(Isolation).into_iter().rev())
    }

    /// Returns the name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Promise::Linearizable => "linearizable",
            Promise::Sequential => "sequential",
            Promise::Eventual => "eventual",
            Promise::Fifo => "fifo",
            Promise::AtLeastOnce => "at-least-once",
            Promise::Isolation(model) => model.name(),
        }
    }

    /// Describes in a sentence what the promise demands.
    pub fn summary(self) -> &'static str {
        match self {
            Promise::Linearizable => "each operation takes effect at one moment between its start and its end",
            Promise::Sequential => "the operations on each register have an order that keeps the order of each session",
            Promise::Eventual => {
                "no value is invented, no element or addition is lost, and all nodes agree after recovery"
            }
            Promise::Fifo => "each element leaves its queue once, in order",
            Promise::AtLeastOnce => "each acknowledged element leaves its queue, in any order, and perhaps repeatedly",
            Promise::Isolation(model) => model.summary(),
        }
    }
}
