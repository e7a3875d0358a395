//! The parameters of the faults that answer requests, and the nodes that they concern.

use super::{Parameters, PlannedFault, Value, message::AwaitedMessage, role::ROLE};
use crate::{
    net::Reach,
    system::{System, dependencies},
    test::Test,
};
use simulator::message::Content;
use whitewater_protocols::{Answer, Code, Status};

pub(in crate::nemesis) const STATUS: &str = "status";
pub(in crate::nemesis) const CODE: &str = "code";
pub(in crate::nemesis) const REQUESTS: &str = "requests";
/// The values of that parameter.
pub(in crate::nemesis) const REACHES: [&str; 3] = ["one", "retries", "all"];

impl Parameters {
    pub(in crate::nemesis) fn status(&self) -> Status {
        self.word(STATUS).parse().ok().and_then(Status::of_error).expect("only known codes are allowed")
    }

    pub(in crate::nemesis) fn code(&self) -> Code {
        Code::named(self.word(CODE)).expect("only known codes are allowed")
    }
}

impl PlannedFault {
    #[doc(hidden)]
    pub fn answer(&self) -> Option<Answer> {
        self.kind.traits.answer.map(|answer| answer(&self.parameters))
    }

    pub(in crate::nemesis) fn reach(&self) -> Reach {
        if self.answer() == Some(Answer::CutOff) {
            return Reach::Client;
        }
        let has_choice = self.error_parameter().is_some();
        let position = REACHES.iter().position(|word| has_choice && *word == self.parameters.word(REQUESTS));
        [Reach::One, Reach::Retries, Reach::All][position.unwrap_or(0)]
    }

    /// Returns the name of the parameter that chooses the error, if its kind has several.
    pub(in crate::nemesis) fn error_parameter(&self) -> Option<&'static str> {
        self.kind.parameters.iter().map(|parameter| parameter.name).find(|name| [STATUS, CODE].contains(name))
    }

    /// Chooses the error of a kind that has several.
    #[doc(hidden)]
    pub fn set_error(&mut self, error: &'static str, hits_retries: bool) {
        self.parameters.set(self.error_parameter().expect("the kind has several errors"), Value::Word(error));
        self.parameters.set(REQUESTS, Value::Word(REACHES[usize::from(hits_retries)]));
    }

    /// Returns the nodes that give the answer, unless its message names a receiver.
    pub(in crate::nemesis) fn servers(&self, system: &dyn System, test: &Test) -> Vec<String> {
        match self.parameters.name(ROLE.name) {
            _ if !self.nodes.is_empty() => self.nodes.clone(),
            Some(role) => test.nodes_of(role).unwrap_or_else(|| test.node_names()),
            None => dependencies(system, test),
        }
    }

    /// Returns why no request can ever get the answer of this fault.
    pub(in crate::nemesis) fn lacks_request(&self, system: &dyn System, test: &Test) -> Option<&'static str> {
        let answer = self.answer()?;
        let awaited = self.awaited_message().and_then(Result::ok).map(|AwaitedMessage { kind, .. }| kind);
        let is_request = |content: &Content| matches!(content, Content::Request(_)) || *content == Content::ANY;
        if awaited.as_ref().is_some_and(|kind| kind.is_answer || !is_request(&kind.content)) {
            Some(
                "its `at_message` has to name a request, in the exact spelling of a known name, as in \"clients sends `PUT /orders/*`\" or \"app sends `Produce`\"",
            )
        } else if awaited.as_ref().and_then(|kind| kind.request()).is_some_and(|request| !request.may_get(answer)) {
            Some("no correct server gives this answer to the request in its `at_message`")
        } else if awaited.is_none_or(|kind| kind.to.is_none()) && self.servers(system, test).is_empty() {
            Some("no role has `dependency = true`; name the role that answers, with --role or in the schedule")
        } else {
            None
        }
    }
}
