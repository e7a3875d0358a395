//! The evidence in the folder of a run.

use super::{Accusation, Evidence, Identity, InControlRun, Reason, judge};
use crate::{
    checker::Results,
    store::{RunDir, Subject, read_json, replace_json},
};
use serde::{Deserialize, Serialize};
use std::io;

/// The contents of `subject.json`. Two bugs can have one summary, such as `node n1 ended by itself`.
#[derive(Serialize, Deserialize)]
struct Kept {
    #[serde(flatten)]
    subject: Subject,
    /// Earlier versions have stored none.
    identity: Option<Identity>,
}

/// Notes the violation for which a search keeps this run.
pub fn save_subject(run: &RunDir, subject: Subject, identity: &Identity) -> io::Result<()> {
    replace_json(&run.subject(), &Kept { subject, identity: Some(identity.clone()) })
}

impl Reason {
    /// Reads the reason of the run with these results. Returns `None` if the run has no evidence that leads to them.
    pub fn read(run: &RunDir, results: &Results) -> Option<Reason> {
        let judgement = judge(&read_json(&run.evidence()).ok()?);
        (judgement.reason == results.reason).then_some(judgement.parts)
    }
}

impl Evidence {
    /// Reads the evidence of the run with these results.
    pub fn read(run: &RunDir, results: &Results) -> Evidence {
        read_json(&run.evidence()).unwrap_or_else(|_| Evidence::of_earlier(results))
    }

    /// Returns the accusation for which a search has kept this run.
    pub fn subject(&self, run: &RunDir) -> Option<&Accusation> {
        let Kept { subject, identity } = read_json(&run.subject()).ok()?;
        let named = self.accusations.iter().filter(|it| it.checker == subject.checker && it.summary == subject.summary);
        named.min_by_key(|it| identity.as_ref() != Some(&it.origin.identity))
    }

    /// Returns the control run that has shown the failure for which this run was kept, or else its first one.
    pub fn deciding_control(&self, run: &RunDir) -> Option<&InControlRun> {
        let failure = self.subject(run).or_else(|| self.standing().first().copied())?;
        failure.origin.control.as_ref()
    }
}
