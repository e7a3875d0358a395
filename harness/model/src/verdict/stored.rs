//! The evidence in the folder of a run.

use super::{Accusation, Evidence, Identity, InControlRun, Judgement, judge, judge::judge_for};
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

/// The contents of `no-start.json`. The run has it if a node has not come up, and nothing points to Whitewater or the machine.
#[derive(Serialize, Deserialize)]
pub struct NoStart {
    /// A sentence with the node's error, if it has given one.
    pub error: Option<String>,
}

impl Judgement {
    /// Judges the run with these results again. If a search has kept it for one accusation, that is its reason. Returns `None`
    /// if the run has no evidence that leads to the results.
    pub fn read(run: &RunDir, results: &Results) -> Option<Judgement> {
        let evidence: Evidence = read_json(&run.evidence()).ok()?;
        let judgement = judge_for(&evidence, evidence.subject(run));
        (judgement.reason == results.reason || judge(&evidence).reason == results.reason).then_some(judgement)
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
