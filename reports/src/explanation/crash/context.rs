//! Sums up a loss of data of which no replay has told which part matters.

use super::{Incident, NodeRecords};
use crate::text::clip;
use whitewater_explain::mention::{self, Mention};

const LINE_LETTERS: usize = 300;

impl NodeRecords<'_> {
    /// `said` is the message of the failure.
    pub(super) fn context(&self, incident: &Incident, said: &str) -> String {
        let loss = self.files.losses.iter().find(|loss| Some(loss.time) == incident.loss_time);
        match loss.and_then(|loss| mention::of_loss(&self.run.dir, self.node, loss, said).into_iter().next()) {
            Some(Mention { path, line, .. }) => format!(
                "{} It lost a change of {path}, which the output names afterwards: `{}`",
                incident.outline(self.node),
                clip(&line, LINE_LETTERS).replace('`', "'")
            ),
            None => incident.describe(self.node),
        }
    }
}
