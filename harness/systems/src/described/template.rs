//! Texts with placeholders for what differs between the nodes.

use super::Description;
use crate::{
    client::Endpoint,
    nearest,
    test::{NodeSpec, Test},
    view,
};
use serde::{Deserialize, Deserializer, de::Error};
use std::{collections::BTreeMap, net::IpAddr, ops::Range, path::Path};

const PLACEHOLDERS: [&str; 8] = ["name", "number", "host", "hosts", "peers", "data", "history", "command"];
/// The placeholders that go on with a colon and a name, such as `{hosts:proxy}`.
const WITH_NAME: [&str; 4] = ["hosts", "peers", "variant", "member"];
/// Earlier versions left `{first:…}` as it is, so only these forms are placeholders.
pub(super) const OF_FIRST: [&str; 3] = ["first:name", "first:number", "first:host"];

/// A text in which `{host}`, for example, stands for the address of a node. `${x}` stays as it is, `{{x}}` gives `{x}`,
/// and `{{{host}}}` the address in braces.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Template {
    text: String,
    /// The ranges of the text that are replaced, in order: by the value of a placeholder, or by nothing.
    gaps: Vec<(Range<usize>, Option<String>)>,
}

impl TryFrom<String> for Template {
    type Error = String;

    fn try_from(text: String) -> Result<Template, String> {
        Template::with(text, &[&PLACEHOLDERS[..], &OF_FIRST].concat())
    }
}

impl Template {
    /// The placeholders that a text about another node can have.
    pub const OF_PEER: [&str; 3] = ["name", "number", "host"];

    /// The template of a peer that is only its address.
    pub fn host() -> Template {
        Template::with("{host}".to_owned(), &PLACEHOLDERS).expect("a placeholder")
    }

    /// Creates the template of a path, which is the same for all nodes.
    pub fn path(path: &Path) -> Template {
        Template::literal(&path.to_string_lossy())
    }

    /// Creates a template in which braces mean nothing.
    pub(super) fn literal(text: &str) -> Template {
        Template { text: text.to_owned(), gaps: Vec::new() }
    }

    /// Deserializes the template of a peer.
    pub fn of_peer<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Template>, D::Error> {
        Template::with(String::deserialize(deserializer)?, &Template::OF_PEER).map(Some).map_err(D::Error::custom)
    }

    /// Creates a template with these placeholders.
    pub fn with(text: String, known: &[&str]) -> Result<Template, String> {
        let mut gaps = Vec::new();
        for (start, _) in text.match_indices('{') {
            // Words in capitals and longer texts in braces belong to shells, JSON and other languages.
            let inside = &text[start + 1..];
            let mut length = inside.bytes().take_while(u8::is_ascii_lowercase).count();
            let name = inside[length..].strip_prefix(':').filter(|_| WITH_NAME.contains(&&inside[..length]));
            let is_role = ["hosts", "peers"].contains(&&inside[..length]);
            let is_allowed = |character: &u8| is_in_name(*character) || is_role && *character == b'.';
            let name = name.map_or(0, |name| name.bytes().take_while(is_allowed).count());
            length += if name > 0 { 1 + name } else { 0 };
            let whole = known.iter().find(|name| inside.strip_prefix(**name).is_some_and(|rest| rest.starts_with('}')));
            length = whole.map_or(length, |name| name.len());
            let (before, (word, rest)) = (&text[..start], text[start + 1..].split_at(length));
            let Some(after) = rest.strip_prefix('}').filter(|_| length > 0) else { continue };
            let end = text.len() - after.len();
            let more_braces = before.chars().rev().zip(after.chars()).take_while(|pair| *pair == ('{', '}')).count();
            let is_known = known.contains(&word) || name > 0 && known.len() > Template::OF_PEER.len();
            match (more_braces, is_known.then(|| word.to_owned())) {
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

    pub fn placeholders(&self) -> impl Iterator<Item = &str> {
        self.gaps.iter().filter_map(|(_, name)| name.as_deref())
    }

    pub fn fill(&self, values: &Values) -> String {
        self.fill_with(|name, _| values.get(name).to_owned())
    }

    /// Replaces each placeholder by the result of a function, which gets its name and the text before it.
    pub fn fill_with(&self, value: impl Fn(&str, &str) -> String) -> String {
        let (mut text, mut end) = (String::new(), 0);
        for (range, placeholder) in &self.gaps {
            text += &self.text[end..range.start];
            text += &placeholder.as_ref().map(|name| value(name, &text)).unwrap_or_default();
            end = range.end;
        }
        text + &self.text[end..]
    }

    /// Returns the words of a command. A list of peers with spaces between them gives several, if it stands alone.
    pub fn words(&self, values: &Values) -> Vec<String> {
        let name = self.placeholders().find(|name| name.len() + 2 == self.text.len());
        match name.is_some_and(|name| values.get(&format!("{name} separator")) == " ") {
            true => self.fill(values).split(' ').map(str::to_owned).collect(),
            false => vec![self.fill(values)],
        }
    }
}

/// Returns whether a character can be in a bare key of TOML. The name of a role may also have dots.
pub(super) fn is_in_name(character: u8) -> bool {
    character.is_ascii_alphanumeric() || b"_-".contains(&character)
}

/// The values of all placeholders for one node.
#[derive(Clone, Debug, Default)]
pub struct Values(BTreeMap<String, String>);

impl Values {
    pub fn new(node: &NodeSpec, test: &Test, description: &Description) -> Values {
        let mut all = vec![(node.name.as_str(), node.client.ip())];
        all.extend(node.peers.iter().map(|peer| (peer.name.as_str(), peer.address.ip())));
        // `n10` comes after `n9`.
        all.sort_by_key(|(name, _)| (name.len(), *name));
        let role_of = |node: &str| test.role_of(node).map_or(description.first_role(), |role| &role.name);
        let Values(mut values) = Values::of_peer(&node.name, node.client.ip());
        for (role, described) in description.nodes() {
            let nodes = || all.iter().filter(|(name, _)| role_of(name) == role);
            let hosts: Vec<String> = nodes().map(|(_, host)| host.to_string()).collect();
            let peer = described.peers.clone().unwrap_or_else(Template::host);
            let peers: Vec<String> = nodes().map(|(name, host)| peer.fill(&Values::of_peer(name, *host))).collect();
            let separator = described.separator.as_deref().unwrap_or(if peer.text.ends_with('\n') { "" } else { "," });
            for suffix in [format!(":{role}")].into_iter().chain((role == role_of(&node.name)).then(String::new)) {
                values.insert(format!("hosts{suffix}"), hosts.join(","));
                values.insert(format!("peers{suffix}"), peers.join(separator));
                values.insert(format!("peers{suffix} separator"), separator.to_owned());
            }
        }
        values.extend(OF_FIRST.map(str::to_owned).into_iter().zip(identity(all[0].0, all[0].1)));
        values.extend(Values::of_variant(description, test.variant.as_deref()).0);
        let data = view::data(node.client.ip()).as_ref().unwrap_or(&node.data).display().to_string();
        Values(values).with([("data", data)])
    }

    pub fn of_variant(description: &Description, variant: Option<&str>) -> Values {
        let values = variant.and_then(|name| description.variants.get(name)).into_iter().flat_map(|it| &it.values);
        Values(values.map(|(name, value)| (format!("variant:{name}"), value.clone())).collect())
    }

    pub fn get(&self, placeholder: &str) -> &str {
        self.0.get(placeholder).map_or("", String::as_str)
    }

    /// Returns these values with some more, or in place of some.
    pub fn with<'a>(&self, more: impl IntoIterator<Item = (&'a str, String)>) -> Values {
        let mut values = self.clone();
        values.0.extend(more.into_iter().map(|(name, value)| (name.to_owned(), value)));
        values
    }

    /// Returns these values with the name, the number and the address of another node.
    pub fn at(&self, Endpoint { name, address }: &Endpoint) -> Values {
        self.with(Template::OF_PEER.into_iter().zip(identity(name, address.ip())))
    }

    pub fn of_member(Endpoint { name, address }: &Endpoint) -> Vec<(&'static str, String)> {
        ["member:name", "member:number", "member:host"].into_iter().zip(identity(name, address.ip())).collect()
    }

    fn of_peer(name: &str, host: IpAddr) -> Values {
        Values::default().with(Template::OF_PEER.into_iter().zip(identity(name, host)))
    }
}

/// Returns the name, the number and the address of a node.
fn identity(name: &str, host: IpAddr) -> [String; 3] {
    [name.to_owned(), name.trim_start_matches('n').to_owned(), host.to_string()]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::PeerSpec;
    use proptest::{collection::vec, prelude::*, sample::select};
    use serde_json::json;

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
        let with_peers = |peers: &str| {
            let own = json!({"command": ["a"], "ready": "tcp:1", "peers": peers});
            let file = json!({"node": own, "client": {"protocol": "redis", "port": 1}});
            Values::new(&node, &Test::example(), &serde_json::from_value(file).expect("a description"))
        };
        let lines = with_peers("server.{number}={host}\n");
        assert_eq!(template("{peers}").fill(&lines), "server.1=10.0.0.1\nserver.2=10.0.0.2\nserver.10=10.0.0.10\n");
        let values = with_peers("{name}=http://{host}:{number}");
        let filled = |text: &str| template(text).fill(&values);
        assert_eq!(filled("--id={number} {name} {host}:80"), "--id=2 n2 10.0.0.2:80");
        assert_eq!(filled("{hosts}"), "10.0.0.1,10.0.0.2,10.0.0.10");
        assert_eq!(filled("{peers}"), "n1=http://10.0.0.1:1,n2=http://10.0.0.2:2,n10=http://10.0.0.10:10");
        assert_eq!(filled("{data}/log"), "/runs/n2/data/log");
        assert_eq!(
            template("{host} {hosts}").fill(&values.with([("host", "10.0.1.2".to_owned())])),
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
        ("${hosts:-a}{a:b}{{hosts:db}}", "${hosts:-a}{a:b}{hosts:db}"),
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
        fn any_text_is_refused_or_filled(text in "([{}$é:]|name|hosts|x){0,20}") {
            let _ = Template::try_from(text).map(|text| text.fill(&Values::of_peer("n1", [10, 0, 0, 1].into())));
        }
    }

    #[test]
    fn an_unknown_placeholder_is_answered_with_the_nearest() {
        let error = Template::try_from("--id {nmae}".to_owned()).expect_err("it is unknown");
        assert_eq!(error, "no placeholder is named `{nmae}`; did you mean `name`?");
    }
}
