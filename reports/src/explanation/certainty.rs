//! Says from which moment on a violation was certain, if a search has measured that.

use crate::{run::Run, text::at};
use whitewater_model::store::{Certainty, read_json};

pub fn sentence(run: &Run) -> Option<String> {
    let Certainty { kind, certain, runs, open } = read_json(&run.dir.certainty()).ok()?;
    let Some(certain) = certain else {
        return match open {
            None | Some(0) => None,
            Some(open) => Some(format!("not by {}: a run with another seed from there did not show {kind}", at(open))),
        };
    };
    let mut text = format!(
        "from {} on: {runs} of {runs} runs with the same workload, other seeds and no new faults showed {kind}",
        at(certain)
    );
    if let Some(open) = open {
        text += &format!("; one from {} did not", at(open));
        if certain.saturating_sub(open) > Certainty::PERIOD_NS {
            text += ". The search ended before it had narrowed this down";
        }
        let begun =
            run.faults.iter().filter(|fault| fault.started.is_some_and(|time| (open..=certain).contains(&time)));
        let begun = Vec::from_iter(begun.map(|fault| fault.summary.as_str()));
        if !begun.is_empty() {
            text += &format!(". Begun between: {}", begun.join(", "));
        }
    }
    for fault in run.faults.iter().filter(|fault| fault.planned.0 <= certain && fault.started > Some(certain)) {
        text += &format!(". Due by then, so it may still have struck: {}", fault.summary);
    }
    Some(text)
}
