//! The keys of a system file that are valid, but change nothing.

use super::{description::Description, mistake::Mistake};
use whitewater_model::log_rules::Crashes;

impl Description {
    /// `text` is that of the file, in any table of which a placeholder may stand.
    #[doc(hidden)]
    pub fn keys_without_effect(&self, text: &str) -> Vec<Mistake> {
        let has_placeholder =
            |name: &str| text.contains(&format!("{{{name}}}")) || text.contains(&format!("{{{name}:"));
        let mut keys = Vec::new();
        let mut add = |path: &[&str], lacking: &str| {
            let sentence = format!("`{}` has no effect without {lacking}", path.join("."));
            keys.push(Mistake { path: path.iter().map(|key| (*key).to_owned()).collect(), sentence });
        };
        if self.node.join_command.is_some() && self.members.is_none() {
            add(&["node", "join_command"], "[members]");
        }
        for (key, is_set) in [("peers", self.node.peers.is_some()), ("separator", self.node.separator.is_some())] {
            if is_set && !has_placeholder("peers") {
                add(&["node", key], "the placeholder `{peers}`");
            }
        }
        for (role, node) in self.nodes() {
            if node.image.is_none() && node.health_schedule.is_some() && !node.ready.asks_node() {
                add(&[&self.table_of(role)[..], &["health_schedule"]].concat(), "a `ready` that asks the node");
            }
        }
        if !self.logs.allowed.is_empty() && self.logs.violations.is_empty() && self.logs.crashes == Crashes::Allow {
            add(&["logs", "allowed"], "`violations`, because all crashes are allowed");
        }
        // All variants have the same names.
        if let Some((name, variant)) = self.variants.first_key_value() {
            for value in variant.values.keys().filter(|value| !has_placeholder(&format!("variant:{value}"))) {
                add(&["variants", name, value], &format!("the placeholder `{{variant:{value}}}`"));
            }
        }
        keys
    }
}
