//! Items that only earlier releases documented. See docs/reference/compatibility.md.
//! The items of each module here are exported by the module of the same name, or by the root of the crate.
#![allow(deprecated)]

use crate::{
    Budget, Linearizability, Verdict,
    history::{Event, Operation},
    linearizability::{KeyVerdict, key::known_key},
    objects::{Entry, Object, ObjectKind},
    reader::{
        Notation, export,
        notation::Parser,
        written::{Said, Written},
    },
    transactions::{anomaly::Anomaly, broken::ruling_out, models::Model},
};
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc};

// A warning would also hit each import of the function with this name.
pub mod availability {
    pub use crate::service::{AvailabilityRule, availability, availability_rule::NAME};
}

#[deprecated(note = "see docs/reference/compatibility.md")]
pub mod root {
    pub use crate::history::MISMATCH;

    pub mod bank {
        pub use crate::Bank;
    }
    pub mod cas_register {
        pub use crate::objects::{CasRegister, RegisterOp, ValueId};
        pub use crate::{history::MISMATCH, keyed::keyed};
    }
    pub mod certificate {
        pub use crate::linearizability::{Proof, prove};
    }
    pub mod decision {
        pub use crate::linearizability::{Decision, Wanted, decide};
    }
    pub mod elections {
        pub use crate::service::elections::{ElectionsRule, NAME};
    }
    pub mod long_fork {
        pub use crate::LongFork;
    }
    pub mod minimal {
        pub use crate::linearizability::explanation::beginnings::{NAIVE_MAX, Reach, late_for, reach};
        pub use crate::linearizability::minimal::{Core, as_core, outdated, shrink};
        pub use crate::linearizability::{certify, relevant};
    }
    pub mod model {
        pub use crate::objects::{Call as Deed, Model, Object, OpKind};
    }
    pub mod monitor {
        pub use crate::linearizability::Answer;
    }
    pub mod search {
        pub use crate::linearizability::{Found, search};
        pub use crate::objects::{Entry, NEVER};
    }
    pub mod session_guarantees {
        pub use crate::{SessionGuarantees, Sessions};
    }
    pub mod set_full {
        pub use crate::SetFull;
    }
    pub mod staleness {
        pub use crate::Staleness;
    }
    pub mod total_queue {
        pub use crate::TotalQueue;
    }
    pub mod unique_values {
        pub use crate::linearizability::monitors::{Answer as Decision, unique_values::decide};
    }
}

pub mod objects {
    pub use crate::objects::ObjectKind as Kind;
}
pub mod raft_safety {
    pub use crate::raft_safety::TracePosition as Spot;
}
pub mod synthetic {
    pub use crate::synthetic::Action as Deed;
}
pub mod trace {
    pub use crate::history::trace::TraceEventKind as Kind;
}
pub mod transactions {
    pub use crate::transactions::KeyType as Kind;
}

pub mod linearizability {
    use super::*;
    pub use crate::verdict::{CONTRADICTIONS, UNFIT};

    #[deprecated(note = "use `Linearizability::check_key`")]
    pub fn check_key<'a>(operations: impl IntoIterator<Item = &'a Operation>, budget: Budget) -> KeyVerdict {
        Linearizability::default().check_key(operations, budget)
    }

    #[deprecated(note = "use `Object::entry`")]
    pub fn entry<O: Object>(object: &mut O, operation: &Operation) -> Result<Option<Entry<O::Op>>, String> {
        object.entry(operation)
    }
}

#[doc(hidden)]
impl Linearizability {
    #[deprecated(note = "`Linearizability::verdict` separates the keys itself")]
    pub fn partition<'a>(&self, operations: &'a [Operation]) -> Result<BTreeMap<String, Vec<&'a Operation>>, String> {
        let mut keys: BTreeMap<String, Vec<&Operation>> = BTreeMap::new();
        for operation in operations {
            keys.entry(known_key(operation, self.kind.has_keys())?.into_owned()).or_default().push(operation);
        }
        Ok(keys)
    }
}

#[doc(hidden)]
impl ObjectKind {
    #[deprecated(note = "use `Linearizability::check_key`")]
    pub fn judge(self, initial: &Value, operations: &[&Operation], budget: Budget) -> KeyVerdict {
        Linearizability { initial: initial.clone(), kind: self }.check_key(operations.iter().copied(), budget)
    }

    #[deprecated(note = "use `Linearizability::verdict`")]
    pub fn verdict(self, initial: &Value, operations: &[&Operation], budget: Budget) -> Result<Verdict, String> {
        match self.judge(initial, operations, budget) {
            KeyVerdict::Linearizable { .. } => Ok(Verdict::Valid),
            KeyVerdict::Violated { .. } => Ok(Verdict::Invalid),
            KeyVerdict::Unknown { .. } => Ok(Verdict::Unknown),
            KeyVerdict::Unfit { reason } | KeyVerdict::Contradiction { reason, .. } => Err(reason),
        }
    }
}

impl Anomaly {
    #[deprecated(note = "use the checker `Transactions`")]
    pub fn breaks(self, inferred: bool) -> &'static [Model] {
        ruling_out(self, inferred)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[deprecated(note = "`reader::read_history` detects the form itself")]
pub enum Form {
    JsonLines,
    JsonArray,
    Edn,
    JepsenLog,
}

impl Form {
    /// Returns the form of a history file that begins with this text.
    pub fn of(beginning: &str) -> Form {
        if beginning.contains("jepsen.util - ") {
            return Form::JepsenLog;
        }
        let mut parser = Parser::new(Notation::Edn, beginning);
        let mut next = || parser.next_byte().ok().filter(u8::is_ascii).inspect(|_| parser.pass());
        match [next(), next(), next()] {
            [Some(b'['), Some(b'{'), Some(b'"')] => Form::JsonArray,
            [Some(b'[' | b'(' | b'#'), ..] | [Some(b'{'), Some(b':'), _] => Form::Edn,
            _ => Form::JsonLines,
        }
    }
}

/// Returns the event as Jepsen writes it; `None` if it is an operation on another key.
#[deprecated(note = "use `reader::export`")]
pub fn to_edn(event: &Event, key: Option<&str>) -> Option<String> {
    let written = Written {
        line: 1,
        index: Said::new(event.index),
        time: Said::new(event.time),
        process: Some(event.process),
        kind: event.kind,
        is_tuple: false,
        f: event.f.as_str().into(),
        value: Arc::new(event.value.clone()),
        error: event.error.as_deref().map(Into::into),
        found: event.found.clone().map(Arc::new),
        node: event.node.as_deref().map(Into::into),
    };
    export::line(event.index, &written, key, false)
}
