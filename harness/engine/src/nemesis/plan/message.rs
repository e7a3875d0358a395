//! The parameter with which a fault waits for a message.

use super::{Domain, Parameter, PlannedFault, event::after};
use crate::{history::Link, nearest::find_named, points::MessageKind, test::Test};
use simulator::message::{Content, words};
use std::str::FromStr;
use whitewater_protocols::RequestKind;

/// A parameter that every kind of fault can have. It is no [`Event`](super::Event), because that type cannot gain variants.
pub const AT_MESSAGE: Parameter = Parameter::new(
    "at_message",
    "after its start, the fault waits for a message: n2 sends `SET` to n1, or n1 answers `COMMIT` 3 times",
    Domain::Name,
);

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct AwaitedMessage {
    pub kind: MessageKind,
    pub times: u64,
}

impl AwaitedMessage {
    pub fn check(&self, test: &Test) -> Result<(), String> {
        let mut names = test.node_names();
        names.extend(test.node_names().iter().map(|node| test.role_name(node).to_owned()));
        names.push(Link::CLIENTS.to_owned());
        names.dedup();
        let mut ends = [&self.kind.from].into_iter().chain(&self.kind.to);
        ends.try_for_each(|name| find_named("node or role", name, &names, String::as_str).map(drop))
    }

    fn parse(text: &str) -> Option<AwaitedMessage> {
        let counted = text.strip_suffix(" times").and_then(|text| text.rsplit_once(' '));
        let (text, times) = counted.map_or(Some((text, 1)), |(text, times)| Some((text, times.parse().ok()?)))?;
        let verbs = [(" sends ", false), (" answers ", true)].into_iter();
        let splits = verbs.filter_map(|(verb, is_answer)| Some((text.split_once(verb)?, is_answer)));
        let ((from, rest), is_answer) = splits.min_by_key(|((from, _), _)| from.len())?;
        let (content, rest) = parse_content(rest)?;
        let to = if rest.is_empty() { None } else { Some(after(rest, "to")?.to_owned()) };
        (times > 0)
            .then_some(AwaitedMessage { kind: MessageKind { from: from.to_owned(), to, is_answer, content }, times })
    }
}

/// Also returns the rest of the text.
fn parse_content(text: &str) -> Option<(Content, &str)> {
    if let Some(rest) = after(text, "a message") {
        return Some((Content::ANY, rest));
    }
    if let Some((quoted, rest)) = text.strip_prefix('`').and_then(|text| text.split_once('`'))
        && let Some(request) = RequestKind::parse(quoted)
        && after(rest, "after").is_none()
    {
        return Some((Content::Request(request.ok()?), rest));
    }
    if let Some((first, rest)) = parse_words(text) {
        let earlier = after(rest, "after").filter(|_| first.len() == 1);
        let (after, rest) = earlier.map_or(Some((Vec::new(), rest)), parse_words)?;
        return Some((Content::Words { first, after }, rest));
    }
    let (range, rest) = text.split_once(" bytes")?;
    let (least, most) = range.split_once(" to ").unwrap_or((range, range));
    Some((Content::Length { least: least.parse().ok()?, most: most.parse().ok()? }, rest))
}

fn parse_words(text: &str) -> Option<(Vec<String>, &str)> {
    let (quoted, rest) = text.strip_prefix('`')?.split_once('`')?;
    Some((words(quoted.as_bytes()), rest))
}

impl FromStr for AwaitedMessage {
    type Err = String;

    fn from_str(text: &str) -> Result<AwaitedMessage, String> {
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        for quoted in text.split('`').skip(1).step_by(2).map(str::trim) {
            if RequestKind::parse(quoted).transpose()?.is_some() {
                continue;
            }
            let known = words(quoted.as_bytes()).join(" ");
            if known != quoted || known.is_empty() {
                let advice = if known.is_empty() { "a message".to_owned() } else { format!("`{known}`") };
                return Err(format!(
                    "`at_message` knows only the first six words that have three letters or more and no digit, \
                     so replace `{quoted}` with: {advice}"
                ));
            }
        }
        let forms = "\"n2 sends `SET` to n1\" or \"n1 answers `COMMIT` after `UPDATE jobs` 3 times\"";
        AwaitedMessage::parse(&text).ok_or_else(|| format!("`at_message` cannot be \"{text}\"; write it as {forms}"))
    }
}

impl PlannedFault {
    pub(crate) fn awaited_message(&self) -> Option<Result<AwaitedMessage, String>> {
        self.parameters.name(AT_MESSAGE.name).map(str::parse)
    }

    /// Returns whether the simulator has to catch its message. The switch finds the request of an answer, also in real runs.
    pub(crate) fn awaits_message(&self) -> bool {
        let is_named = self.parameters.name(AT_MESSAGE.name).is_some() && self.kind.traits.answer.is_none();
        self.kind.traits.message_fate.is_some() || is_named
    }

    #[doc(hidden)]
    pub fn await_message(&mut self, kind: &MessageKind) {
        self.parameters.set_name(AT_MESSAGE.name, &kind.to_string());
    }

    /// Lets the fault wait until so many messages of this kind have come.
    #[doc(hidden)]
    pub fn await_messages(&mut self, kind: &MessageKind, times: u64) {
        if times == 1 {
            self.await_message(kind);
        } else {
            self.parameters.set_name(AT_MESSAGE.name, &format!("{kind} {times} times"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    #[test]
    fn a_pattern_that_would_match_other_messages_than_it_says_is_refused() {
        let refusal = |text: &str| text.parse::<AwaitedMessage>().expect_err(text);
        assert!(refusal("n1 sends `GET user:7`").ends_with("with: `GET user`"));
        for text in ["n1 sends", "n1 sends `GET` 0 times", "n1 sends `GET job` after `SET job`", "n1 sends `GET` n2"] {
            assert!(refusal(text).contains("write it as"));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn any_message_survives_a_schedule(
            texts in prop::collection::vec("( |`|é|3 times| sends | answers | to |after|auth| bytes|\\x00){0,9}", 2),
            to in prop::option::of("[a-z]{1,3}( db)?"),
            is_answer: bool,
            times in 1..3_u64,
        ) {
            let content = Content::of(texts[1].as_bytes(), &mut words(texts[0].as_bytes()));
            let kind = MessageKind { from: "web server".to_owned(), to, is_answer, content };
            prop_assert_eq!(format!(" {kind}  {times} times\n").parse(), Ok(AwaitedMessage { kind, times }));
        }
    }
}
