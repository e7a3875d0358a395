//! Sums up the file operations before a violation for which no cause is known.

use super::{Incident, NodeRecords, Step, StepKind, step::describe};
use crate::text::{at, plural};
use whitewater_model::disk::CallResult;

impl NodeRecords<'_> {
    /// Returns sentences about the last call that failed before this time, if one did. The error that follows a short write
    /// is only its consequence.
    pub(super) fn last_failure(&self, until: Option<u64>, steps: &[Step]) -> Option<String> {
        let mut failures = self.failures_in(0, until);
        if let [.., before, _] = failures[..]
            && self.files.operations[before].result == CallResult::CutShort
        {
            failures.pop();
        }
        let failed = &self.files.operations[*failures.last()?];
        let time = self.time(failed.time);
        let step = steps.iter().find(|step| step.operation.as_ref().is_some_and(|it| it.number == failed.number));
        let place = step.map(place).unwrap_or_default();
        let mut text = format!("At {}, a call of {} failed{place}: the {}.", at(time), self.node, describe(failed));
        if failures.len() > 1 {
            text += &format!(" {} had failed before.", plural(failures.len() as u64 - 1, "other call", "other calls"));
        }
        let promise = steps.iter().find(|step| step.kind == StepKind::Acknowledgement && step.time > time);
        text.extend(promise.map(|promise| format!(" Afterwards, {}.", promise.text)));
        Some(text)
    }

    /// Returns sentences about the moment at which a fault has ended the node.
    pub(super) fn last_step(&self, incident: &Incident, steps: &[Step]) -> Option<String> {
        let fault = incident.fault.as_ref().filter(|_| incident.is_restart)?;
        let last = steps.iter().rfind(|step| step.is_done())?;
        let loss = match incident.lost_changes as u64 {
            0 => "Its disk kept all changes".to_owned(),
            changes => format!("Its disk lost {}", plural(changes, "unsynced change", "unsynced changes")),
        };
        let (node, time) = (self.node, at(incident.time));
        Some(format!("{node} went down at {time} ({}), after the {}{}. {loss}.", fault.fault, last.text, place(last)))
    }
}

/// Returns words such as ` at src/store.rs:63 in replace`, or none if the stack is not known.
fn place(step: &Step) -> String {
    let frame = step.frames.iter().find(|frame| !frame.is_runtime && frame.is_named());
    frame.map(|frame| format!(" at {frame}")).unwrap_or_default()
}
