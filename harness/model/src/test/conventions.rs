//! The part of a system's profile that a test carries, because workloads and reports see no system.

use super::{Layouts, Limits, Test};
use crate::span::Span;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

/// The names of a system's nodes, the shape of its load, and the demands on it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Conventions {
    /// The names of the first nodes. Each further one is `n` and its number.
    pub node_names: Vec<String>,
    pub first_node_number: usize,
    /// The second host names that some nodes have in a sandbox, by node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub host_names: BTreeMap<String, String>,
    /// Whether each node in a sandbox has a `/run` for itself, which a power failure empties.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_own_locks: bool,
    /// The root folders and the mounts of programs in a sandbox.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Layouts::is_empty")]
    pub layouts: Layouts,

    /// A key is this text and a number.
    pub key_prefix: String,
    /// The probes of the harness use the number 0.
    pub first_key_number: u64,
    /// The number of keys that transactions and logs use at a time; `None` if it follows the number of clients.
    pub key_count: Option<usize>,
    /// The number of writes after which they retire a key; `None` if reads count, too.
    pub writes_per_key: Option<u32>,
    pub transaction_steps_max: usize,
    /// The size of a broadcast set up to which half of the operations are reads. Then reads become rare, because each
    /// returns all elements.
    pub small_set_size: u32,
    /// Whether the harness sends requests of its own, to see whether the cluster serves.
    pub allows_probes: bool,
    /// The time without operations before the final reads. It is a part of the time for recovery.
    pub wait: Span,

    /// Whether clients are programs of the user. They need time to start, and need not name the node with an error.
    pub has_client_programs: bool,
    /// Whether each node is known to answer for itself, so that the last values of the nodes can be compared.
    pub answers_locally: bool,
    /// Whether a node needs a majority to serve; `None` if that follows from the workload and its promise.
    pub needs_majority: Option<bool>,
    /// Whether the messages of nodes and clients are texts that a report can show.
    pub has_text_messages: bool,

    /// Whether the system has to serve after its start and after faults.
    pub demands_service: bool,
    /// Whether the user can allow more time for that with `--recovery`.
    pub has_recovery_option: bool,
    /// Whether a run has proved nothing if a function of its workload never succeeded, however seldom it was tried.
    pub needs_each_function: bool,
    /// Whether it is a violation if no request of some type succeeds.
    pub demands_answers: bool,
    pub limits: Limits,
    /// Whether final reads count towards the limit for availability.
    pub counts_final_reads: bool,
    /// Whether the answer that a key is missing, or has another value, counts as a failure there.
    pub counts_refusals: bool,
}

impl Default for Conventions {
    fn default() -> Conventions {
        Conventions {
            node_names: Vec::new(),
            first_node_number: 1,
            host_names: BTreeMap::new(),
            has_own_locks: false,
            layouts: Layouts::default(),
            key_prefix: "k".to_owned(),
            first_key_number: 1,
            key_count: None,
            writes_per_key: None,
            transaction_steps_max: 4,
            small_set_size: 2000,
            allows_probes: true,
            wait: Span(Duration::ZERO),
            has_client_programs: false,
            answers_locally: false,
            needs_majority: None,
            has_text_messages: false,
            demands_service: true,
            has_recovery_option: true,
            needs_each_function: true,
            demands_answers: false,
            limits: Limits::default(),
            counts_final_reads: false,
            counts_refusals: false,
        }
    }
}

impl Test {
    pub fn conventions(&self) -> Conventions {
        self.stated_conventions.clone().unwrap_or_else(|| self.implied_conventions())
    }

    /// Takes over the conventions of a profile. `test.json` has them only if its other fields do not imply them.
    pub fn adopt(&mut self, conventions: Conventions) {
        self.stated_conventions = Some(conventions).filter(|stated| *stated != self.implied_conventions());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::Maelstrom;

    #[test]
    fn a_saved_test_has_conventions_only_if_its_other_fields_do_not_imply_them() {
        let nodes = Maelstrom { names: vec!["first".to_owned()], ..Maelstrom::default() };
        let mut test = Test { maelstrom: Some(Box::new(nodes)), ..Test::example() };
        test.adopt(test.conventions());
        let saved = serde_json::to_value(&test).expect("JSON");
        assert_eq!(saved.get("conventions"), None);
        assert_eq!(serde_json::from_value::<Test>(saved).expect("a test").node_names(), ["first", "n1", "n2"]);

        test.adopt(Conventions { first_node_number: 7, ..Conventions::default() });
        let saved = serde_json::to_value(&test).expect("JSON");
        assert_eq!(serde_json::from_value::<Test>(saved).expect("a test").node_names(), ["n7", "n8", "n9"]);
    }
}
