//! Shows the nodes of a system with several roles as `n3 (db)`. Files keep the bare names.

use crate::{
    store::{RunDir, read_json},
    symptom::RECOVERY,
    test::Test,
    verdict::{Evidence, Origin, Reason},
};
use std::{collections::BTreeMap, ops::Range};

#[derive(Clone, Debug, Default)]
pub struct NodeLabels {
    /// Empty unless the system has several roles.
    roles: BTreeMap<String, String>,
    /// Lines of programs, which a sentence may have without quotation marks.
    quotations: Vec<String>,
}

impl NodeLabels {
    pub fn of(test: &Test) -> NodeLabels {
        let mut labels = NodeLabels::default();
        if test.roles.len() > 1 {
            for node in test.all_node_names() {
                let role = test.role_name(&node).to_owned();
                labels.roles.insert(node, role);
            }
        }
        labels
    }

    /// A run whose settings cannot be read has bare names.
    pub fn read(run: &RunDir) -> NodeLabels {
        let mut labels = read_json(&run.test()).map(|test| NodeLabels::of(&test)).unwrap_or_default();
        if !labels.roles.is_empty()
            && let Ok(results) = read_json(&run.results())
        {
            let Evidence { accusations, retries, .. } = Evidence::read(run, &results);
            // A failed recovery has Whitewater's own sentence in the place of a program's.
            let said = accusations.iter().filter(|it| it.checker != RECOVERY).map(|it| &it.origin.said);
            let lines = said.chain(retries.iter().map(|retry| &retry.error)).flat_map(|text| text.lines());
            labels.quotations = lines.map(|line| line.trim().to_owned()).collect();
        }
        labels
    }

    pub fn role(&self, node: &str) -> Option<&str> {
        self.roles.get(node).map(String::as_str)
    }

    /// Returns the origin of a failed command with the roles of the nodes that its error names.
    pub fn with_roles(&self, origin: Origin) -> Origin {
        let error = origin.error.as_deref().or(origin.said.lines().next()).unwrap_or_default();
        let roles = error.split(|letter: char| !letter.is_alphanumeric()).filter_map(|word| self.role(word));
        Origin { identity: origin.identity.naming(&roles.collect()), ..origin }
    }

    pub fn label(&self, node: &str) -> String {
        self.role(node).map_or_else(|| node.to_owned(), |role| format!("{node} ({role})"))
    }

    /// Adds its role to the first mention of each node. Paths, addresses and quotations stay as they are. So do all lines
    /// but the first, because they are the output of a program.
    pub fn apply(&self, text: &str) -> String {
        let sentence = text.lines().next().unwrap_or_default();
        let mut mentions = BTreeMap::new();
        for (node, role) in &self.roles {
            if sentence.contains(&format!("{node} ({role}")) {
                continue;
            }
            let mut places = sentence.match_indices(node).map(|(start, _)| start..start + node.len());
            if let Some(place) = places.find(|place| {
                is_word(sentence, place) && !self.is_label(sentence, place) && !self.is_quoted(sentence, place.start)
            }) {
                mentions.insert(place.end, role);
            }
        }
        let mut labelled = text.to_owned();
        for (end, role) in mentions.into_iter().rev() {
            if text[end..].starts_with(" (") {
                labelled.insert_str(end + " (".len(), &format!("{role}; "));
            } else {
                labelled.insert_str(end, &format!(" ({role})"));
            }
        }
        labelled
    }

    pub fn apply_to_reason(&self, mut reason: Reason) -> Reason {
        for sentence in reason.remarks.iter_mut().chain([&mut reason.line]) {
            *sentence = self.apply(sentence);
        }
        reason
    }

    /// A role can have the name of a node, as in `n4 (n1)`.
    fn is_label(&self, sentence: &str, place: &Range<usize>) -> bool {
        self.roles.iter().any(|(node, role)| sentence[..place.end].ends_with(&format!("{node} ({role}")))
    }

    fn is_quoted(&self, sentence: &str, position: usize) -> bool {
        let is_open = |mark: char| sentence[..position].matches(mark).count() % 2 == 1;
        let mut quoted = self.quotations.iter().flat_map(|line| sentence.match_indices(line));
        is_open('`') || is_open('"') || quoted.any(|(start, line)| (start..start + line.len()).contains(&position))
    }
}

/// Returns whether this part of a sentence is no part of a longer name, a path or an address.
fn is_word(sentence: &str, place: &Range<usize>) -> bool {
    let before = &sentence[..place.start];
    let after = sentence[place.end..].trim_start_matches([':', '.', ',', ';', ')', '}']);
    (before.is_empty() || before.ends_with([' ', '(', '{', '+', '→', '↔']))
        && (after.is_empty() || after.starts_with([' ', '→', '↔']))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::{Needs, Role};

    fn labels(names: &[&str]) -> NodeLabels {
        let role =
            |name: &&str| Role { name: (*name).to_owned(), count: Some(1), has_clients: true, needs: Needs::One };
        NodeLabels::of(&Test { nodes: 2, roles: names.iter().map(role).collect(), ..Test::example() })
    }

    #[test]
    fn each_node_gets_its_role_once() {
        let several = labels(&["db", "web"]);
        for (text, labelled) in [
            ("n2: lost n1, and n1 ended", "n2 (web): lost n1 (db), and n1 ended"),
            ("kill n1 (1 s to 2 s)", "kill n1 (db; 1 s to 2 s)"),
            ("n1→n2", "n1 (db)→n2 (web)"),
        ] {
            assert_eq!([text, labelled].map(|text| several.apply(text)), [labelled; 2]);
            assert_eq!(labels(&["db"]).apply(text), text);
        }
    }

    #[test]
    fn a_role_with_the_name_of_a_node_gets_no_label() {
        let text = format!("n2 (n1) has the role {}", crate::words::role_name("n1"));
        assert_eq!(labels(&["db", "n1"]).apply(&text), text);
    }

    #[test]
    fn paths_addresses_and_the_words_of_programs_stay() {
        let labels = NodeLabels { quotations: vec!["n1 is empty".to_owned()], ..labels(&["db", "web"]) };
        for text in
            ["nodes/n1/stdout n1:80 n1.log n12 in1", "it printed `no n1 here`", "output:\nn1 up", "failed: n1 is empty"]
        {
            assert_eq!(labels.apply(text), text);
        }
    }
}
