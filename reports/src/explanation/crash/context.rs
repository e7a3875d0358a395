//! Sums up what a fault of the story has done to the files of its node.

use super::{Incident, NodeRecords, Step, StepKind, Tie};
use crate::text::{at, clip, plural};
use whitewater_explain::mention::{self, Mention};

const LINE_LETTERS: usize = 300;

impl NodeRecords<'_> {
    /// `said` is the message of the failure.
    pub(super) fn context(&self, incident: &Incident, tie: Tie, steps: &[Step], said: &str) -> Option<String> {
        match tie {
            Tie::Call if incident.is_restart => self.last_step(incident, steps),
            Tie::Call => self.first_failure(incident, steps),
            Tie::Loss => Some(incident.describe(self.node) + &self.mention(incident, said).unwrap_or_default()),
            Tie::Suspect | Tie::Node => None,
        }
    }

    /// Returns a sentence about the first line of output that names a file of which the incident has lost a change.
    fn mention(&self, incident: &Incident, said: &str) -> Option<String> {
        let loss = self.files.losses.iter().find(|loss| Some(loss.time) == incident.loss_time)?;
        let Mention { path, line, .. } = mention::of_loss(&self.run.dir, self.node, loss, said).into_iter().next()?;
        let line = clip(&line, LINE_LETTERS).replace('`', "'");
        Some(format!(" It lost a change of {path}, which the output names afterwards: `{line}`"))
    }

    /// The errors that follow the first one, as after a short write, may only be its consequence.
    fn first_failure(&self, incident: &Incident, steps: &[Step]) -> Option<String> {
        let failed = steps.iter().find(|step| step.is_central)?;
        let (time, place) = (at(failed.time), place(failed));
        let mut text = format!("At {time}, a call of {} failed{place}: the {}.", self.node, failed.text);
        if incident.failed_calls > 1 {
            let others = plural(incident.failed_calls as u64 - 1, "other call", "other calls");
            text += &format!(" That fault made {others} fail, too.");
        }
        if let Some(promise) =
            steps.iter().find(|step| step.kind == StepKind::Acknowledgement && step.time > failed.time)
        {
            text += &format!(" Afterwards, {}.", promise.text);
        }
        Some(text)
    }

    /// Returns sentences about the moment at which a fault has ended the node.
    fn last_step(&self, incident: &Incident, steps: &[Step]) -> Option<String> {
        let fault = incident.fault.as_ref()?;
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
