//! The facts that the verdict line of a valid history must not leave out.

use crate::{
    Record,
    history::{Fault, Operation, Outcome},
    text::time,
};

/// A fact that no promise forbids, but that a reader of the verdict has to know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// A clause for the verdict line.
    pub sentence: String,
    /// An example from the history, or nothing.
    pub example: String,
    /// Whether the history has proved nothing because of it.
    pub is_decisive: bool,
}

impl Remark {
    /// Returns a remark for each count above 0, which begins its sentence.
    pub(crate) fn of_counts<const N: usize>(counts: [(u64, &str); N]) -> Vec<Remark> {
        let sentences = counts.iter().filter(|(count, _)| *count > 0).map(|(count, rest)| format!("{count} {rest}"));
        sentences.map(|sentence| Remark { sentence, example: String::new(), is_decisive: false }).collect()
    }
}

/// An update whose value a final read shows, although an update that began after its end was acknowledged, too.
pub(crate) struct Survivor<'a> {
    pub key: String,
    pub kept: &'a Operation,
    pub kept_value: String,
    pub later: &'a Operation,
    pub later_value: String,
}

impl Survivor<'_> {
    /// Returns whether `later` was acknowledged, and began after `kept` was.
    pub fn is_outdated(kept: &Operation, later: &Operation) -> bool {
        later.outcome == Outcome::Ok && kept.ret.is_some_and(|ret| ret < later.call)
    }

    /// Returns the faults that had not ended when the kept update began.
    pub fn faults<'r>(&self, record: &'r Record) -> impl Iterator<Item = &'r Fault> {
        let since = self.kept.call_time;
        record.faults.iter().filter(move |fault| fault.started.is_some() && fault.healed.is_none_or(|end| end >= since))
    }

    pub fn example(&self) -> String {
        format!(
            "{} ends with {}, which was acknowledged at {}; the update to {} began at {}, and was acknowledged, too",
            self.key,
            self.kept_value,
            time(self.kept.end_time.unwrap_or_default()),
            self.later_value,
            time(self.later.call_time)
        )
    }

    /// Returns the remark on these survivors. `what` is such as `value`. Those that no fault separates from their later update
    /// say more about the system, so the others count only if there are none.
    pub fn remark(survivors: &[Survivor<'_>], what: &str, record: &Record) -> Option<Remark> {
        let is_calm = |it: &&Survivor<'_>| it.faults(record).all(|fault| fault.started > it.later.end_time);
        let calm: Vec<_> = survivors.iter().filter(is_calm).collect();
        let (first, count, faults) = match calm.first() {
            None => (survivors.first()?, survivors.len(), "with a fault in between"),
            Some(first) if calm.iter().all(|it| it.faults(record).next().is_some()) => {
                (*first, calm.len(), "with no fault in between; a later fault may have lost them")
            }
            Some(first) => (*first, calm.len(), "with no fault in between"),
        };
        let keys = if count == 1 { "one key".to_owned() } else { format!("{count} keys") };
        let sentence = format!(
            "in {keys}, the {what} that survives is older than updates that began after it was acknowledged, {faults}"
        );
        Some(Remark { sentence, example: format!("an older {what} survives: {}", first.example()), is_decisive: false })
    }
}
