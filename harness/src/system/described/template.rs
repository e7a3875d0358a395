//! Texts with placeholders for what differs between the nodes.

use crate::{nearest, test::NodeSpec, view};
use serde::{Deserialize, Deserializer, de::Error};
use std::{net::IpAddr, ops::Range, path::Path};

/// The placeholders. A text that describes a peer can have only the first three.
const PLACEHOLDERS: [&str; 6] = ["name", "number", "host", "hosts", "peers", "data"];
const OF_PEER: usize = 3;

/// A text in which `{host}`, for example, stands for the address of a node. `${x}` stays as it is, `{{x}}` gives `{x}`,
/// and `{{{host}}}` the address in braces.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Template {
    text: String,
    /// The ranges of the text that are replaced, in order: by the value of a placeholder, or by nothing.
    gaps: Vec<(Range<usize>, Option<&'static str>)>,
}

impl TryFrom<String> for Template {
    type Error = String;

    fn try_from(text: String) -> Result<Template, String> {
        Template::with(text, &PLACEHOLDERS)
    }
}

impl Template {
    /// The template of a peer that is only its address.
    pub fn host() -> Template {
        Template::with("{host}".to_owned(), &PLACEHOLDERS).expect("a placeholder")
    }

    /// Creates the template of a path, which is the same for all nodes.
    pub fn path(path: &Path) -> Template {
        Template { text: path.display().to_string(), gaps: Vec::new() }
    }

    /// Deserializes the template of a peer.
    pub fn of_peer<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Template, D::Error> {
        Template::with(String::deserialize(deserializer)?, &PLACEHOLDERS[..OF_PEER]).map_err(D::Error::custom)
    }

    fn with(text: String, known: &[&'static str]) -> Result<Template, String> {
        let mut gaps = Vec::new();
        for (start, _) in text.match_indices('{') {
            // Words in capitals and longer texts in braces belong to shells, JSON and other languages.
            let length = text[start + 1..].bytes().take_while(u8::is_ascii_lowercase).count();
            let (before, (word, rest)) = (&text[..start], text[start + 1..].split_at(length));
            let Some(after) = rest.strip_prefix('}').filter(|_| length > 0) else { continue };
            let end = text.len() - after.len();
            let more_braces = before.chars().rev().zip(after.chars()).take_while(|pair| *pair == ('{', '}')).count();
            match (more_braces, known.iter().copied().find(|name| *name == word)) {
                (0, _) if before.ends_with('$') => {}
                (0, None) => {
                    let nearest = nearest(word, known.iter().copied());
                    return Err(format!("no placeholder is named `{{{word}}}`{nearest}"));
                }
                (0, name) => gaps.push((start..end, name)),
                (2, name @ Some(_)) => gaps.push((start - 1..end + 1, name)),
                _ => gaps.extend([(start..start + 1, None), (end - 1..end, None)]),
            }
        }
        Ok(Template { text, gaps })
    }

    /// Returns the text with its placeholders.
    pub fn text(&self) -> &str {
        &self.text
    }

    pub fn fill(&self, values: &Values) -> String {
        let mut text = self.text.clone();
        for (range, placeholder) in self.gaps.iter().rev() {
            let value = values.0.iter().find(|(name, _)| Some(*name) == *placeholder);
            text.replace_range(range.clone(), value.map_or("", |(_, value)| value));
        }
        text
    }
}

/// The values of all placeholders for one node.
#[derive(Clone, Debug)]
pub struct Values(Vec<(&'static str, String)>);

impl Values {
    /// Returns the values for a node. `peer` is the template for each node in `{peers}`, which are separated by commas
    /// unless each is a line.
    pub fn new(node: &NodeSpec, peer: &Template) -> Values {
        let mut all = vec![(node.name.as_str(), node.client.ip())];
        all.extend(node.peers.iter().map(|peer| (peer.name.as_str(), peer.address.ip())));
        // `n10` comes after `n9`.
        all.sort_by_key(|(name, _)| (name.len(), *name));
        let hosts: Vec<String> = all.iter().map(|(_, host)| host.to_string()).collect();
        let peers: Vec<String> = all.iter().map(|(name, host)| peer.fill(&Values::of_peer(name, *host))).collect();
        let peers = peers.join(if peer.text.ends_with('\n') { "" } else { "," });
        let Values(mut values) = Values::of_peer(&node.name, node.client.ip());
        let data = view::data(node.client.ip()).as_ref().unwrap_or(&node.data).display().to_string();
        values.extend([("hosts", hosts.join(",")), ("peers", peers), ("data", data)]);
        Values(values)
    }

    /// Replaces the node's address.
    pub fn at(mut self, host: IpAddr) -> Values {
        self.0.iter_mut().filter(|(name, _)| *name == "host").for_each(|(_, value)| *value = host.to_string());
        self
    }

    fn of_peer(name: &str, host: IpAddr) -> Values {
        let number = name.trim_start_matches('n').to_owned();
        Values(vec![("name", name.to_owned()), ("number", number), ("host", host.to_string())])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::PeerSpec;
    use proptest::{collection::vec, prelude::*, sample::select};

    fn template(text: &str) -> Template {
        Template::try_from(text.to_owned()).expect("a template")
    }

    #[test]
    fn placeholders_are_filled_with_what_a_node_has() {
        let address = |last: usize| format!("10.0.0.{last}:7000").parse().expect("an address");
        let peers = [10, 1].map(|n| PeerSpec { name: format!("n{n}"), address: address(n), client: address(n) });
        let node = NodeSpec {
            name: "n2".to_owned(),
            data: "/runs/n2/data".into(),
            trace: None,
            listen: address(2),
            client: address(2),
            control: address(2),
            peers: peers.into(),
            joins: false,
            spares: vec![],
            seed: 1,
            allows_faults: false,
        };
        let lines = Values::new(&node, &template("server.{number}={host}\n"));
        assert_eq!(template("{peers}").fill(&lines), "server.1=10.0.0.1\nserver.2=10.0.0.2\nserver.10=10.0.0.10\n");
        let values = Values::new(&node, &template("{name}=http://{host}:{number}"));
        let filled = |text: &str| template(text).fill(&values);
        assert_eq!(filled("--id={number} {name} {host}:80"), "--id=2 n2 10.0.0.2:80");
        assert_eq!(filled("{hosts}"), "10.0.0.1,10.0.0.2,10.0.0.10");
        assert_eq!(filled("{peers}"), "n1=http://10.0.0.1:1,n2=http://10.0.0.2:2,n10=http://10.0.0.10:10");
        assert_eq!(filled("{data}/log"), "/runs/n2/data/log");
        assert_eq!(
            template("{host} {hosts}").fill(&values.clone().at([10, 0, 1, 2].into())),
            "10.0.1.2 10.0.0.1,10.0.0.2,10.0.0.10"
        );
        assert_eq!(filled("${HOME} {\"a\": {}}"), "${HOME} {\"a\": {}}");
    }

    const MEANINGS: &[(&str, &str)] = &[
        ("{name}{number}", "n11"),
        ("${dir}${name}", "${dir}${name}"),
        ("${dir:-{name}}", "${dir:-n1}"),
        ("{{print}}{{name}}", "{print}{name}"),
        ("{{{name}}}", "{n1}"),
        ("{{{other}}}", "{{other}}"),
        ("{\"a\":{\"é\":{number}}}", "{\"a\":{\"é\":1}}"),
        ("{{name},1}", "{n1,1}"),
        ("{{.Name}}{{ name }}{{}}", "{{.Name}}{{ name }}{{}}"),
    ];

    proptest! {
        #[test]
        fn braces_of_other_languages_keep_their_meaning(parts in vec(select(MEANINGS), 0..6)) {
            let (text, filled): (String, String) = parts.into_iter().unzip();
            prop_assert_eq!(template(&text).fill(&Values::of_peer("n1", [10, 0, 0, 1].into())), filled);
        }

        #[test]
        fn any_text_is_refused_or_filled(text in "([{}$é]|name|x){0,20}") {
            let _ = Template::try_from(text).map(|text| text.fill(&Values::of_peer("n1", [10, 0, 0, 1].into())));
        }
    }

    #[test]
    fn an_unknown_placeholder_is_answered_with_the_nearest() {
        let error = Template::try_from("--id {nmae}".to_owned()).expect_err("it is unknown");
        assert_eq!(error, "no placeholder is named `{nmae}`; did you mean `name`?");
    }
}
