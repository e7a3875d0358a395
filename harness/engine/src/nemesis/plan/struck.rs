//! The step of a program at which a fault strikes, without what differs between two runs of one bug: nodes, counts and times.

use super::{
    Event, Need, PlannedFault, Wait,
    call::{CALL, FILE},
};
use crate::{disk::FileCall, nemesis::AtCall};
use serde::{Deserialize, Serialize};
use simulator::message::Content;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StruckStep {
    /// The full name of the fault's kind.
    pub fault: String,
    pub place: StepPlace,
    /// The call on the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<FileCall>,
    /// Whether the fault loses what earlier steps have not synced. It would do so at many later steps, too.
    pub loses_data: bool,
}

/// One bug shows at neighbouring steps. So all calls on a file are one place, and so are a request and its answer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepPlace {
    File(String),
    Message(Content),
}

impl PlannedFault {
    /// Returns `None` if the fault waits for no particular step. The length of a message says too little.
    #[doc(hidden)]
    pub fn struck_step(&self) -> Option<StruckStep> {
        let (place, call) = if let Some(Ok(awaited)) = self.awaited_message() {
            match awaited.kind.content {
                Content::Words { first, .. } if first.is_empty() => return None,
                Content::Length { .. } => return None,
                content => (StepPlace::Message(content), None),
            }
        } else {
            let (call, path) = self.awaited_call()?;
            (StepPlace::File(without_folders(&path)?.to_owned()), Some(call))
        };
        Some(StruckStep { fault: self.kind.full_name(), place, call, loses_data: self.kind.needs == Need::Power })
    }

    fn awaited_call(&self) -> Option<(FileCall, String)> {
        if let Ok(Some(awaited)) = self.awaited_point() {
            return Some((awaited.point.call, awaited.point.file));
        }
        if self.kind.traits.at_call == Some(AtCall::Error) {
            let call = FileCall::ALL.into_iter().find(|call| call.name() == self.parameters.word(CALL.name))?;
            return Some((call, self.parameters.files(FILE.name).to_owned()));
        }
        if let Some((file, _)) = self.awaited_write() {
            return Some((FileCall::Write, file.to_owned()));
        }
        let Event::File(event) = self.when.iter().rev().find_map(Wait::event)? else { return None };
        let call = FileCall::ALL.into_iter().find(|call| call.action() == Some(event.action))?;
        Some((call, event.file.clone()))
    }
}

/// Returns a pattern from its last part that names anything. The folders before that may be named after hashes or shards.
fn without_folders(path: &str) -> Option<&str> {
    let named = path.rfind(|letter| letter != '*' && letter != '/')?;
    Some(path[..named].rfind('/').map_or(path, |slash| &path[slash + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{AwaitedCall, FAMILIES},
        points::MessageKind,
        test::Test,
    };
    use std::time::Duration;

    fn fault(purpose: AtCall) -> PlannedFault {
        let mut kinds = FAMILIES.iter().flat_map(|family| family.kinds);
        let kind = kinds.find(|kind| kind.traits.at_call == Some(purpose)).expect("a kind");
        PlannedFault::at_once(kind, "n1", 0, &Test::example())
    }

    #[test]
    fn each_way_to_wait_for_a_call_names_its_file() {
        for call in FileCall::ALL {
            let awaited = AwaitedCall { node: Some("n1"), call, file: "3f/*.log", from: Duration::ZERO, passing: 3 };
            let steps = [AtCall::Kill, AtCall::Error, AtCall::WholeLoss].map(|purpose| {
                let mut fault = fault(purpose);
                fault.await_call(&awaited, 0);
                fault.struck_step().map(|step| (step.place, step.call, step.loses_data))
            });
            let expected = |loses_data| Some((StepPlace::File("*.log".to_owned()), Some(call), loses_data));
            assert_eq!(steps, [false, false, true].map(expected));
        }
        assert_eq!(fault(AtCall::Kill).struck_step(), None);
        assert_eq!(["a/jobs/*", "*"].map(without_folders), [Some("jobs/*"), None]);
    }

    #[test]
    fn a_request_and_its_answer_are_one_step() {
        let step = |from: &str, is_answer, word: &str| {
            let content = Content::Words { first: vec![word.to_owned()], after: Vec::new() };
            let mut fault = fault(AtCall::Kill);
            fault.await_message(&MessageKind { from: from.to_owned(), to: None, is_answer, content });
            fault.struck_step().expect("a step")
        };
        assert_eq!(step("n1", false, "LPOP"), step("n2", true, "LPOP"));
        assert_ne!(step("n1", false, "LPOP"), step("n1", false, "HSET"));
    }
}
