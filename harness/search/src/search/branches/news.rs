//! Decides whether a branch has shown anything that the search would report or keep.

use crate::{
    exit::Exit,
    search::{
        Observed, Search,
        ending::evidence_of,
        judge::{Facts, judge},
        state::Undecided,
        task::Task,
        worlds::record,
    },
    series::{Outcome, Proposal},
    verdict::TroubleKind,
};

pub(super) enum News {
    /// A failure with this summary, which could change the exit code.
    Failure(String),
    /// An accepted finding, a smaller run of a known one, or the first example of a warning or of an undecided trial.
    Other,
}

impl Search<'_> {
    pub(super) fn news(&self, task: &Task, proposal: &Proposal, outcome: &Outcome) -> Option<News> {
        let evidence = &evidence_of(outcome, outcome.folder.as_ref().unwrap_or(&proposal.test.out));
        let wanted = self.wanted_by(task);
        let facts = Facts {
            proposal,
            outcome,
            evidence,
            has_crash_states: false,
            accepted: &self.accepted,
            wanted,
            stop: self.stop(),
        };
        let decisions = judge(task, &facts);
        let (limits, excused): (Vec<&Observed>, Vec<_>) =
            decisions.limits.iter().partition(|limit| task.is_bearable() || limit.symptom.is_of_recovery());
        let violations = decisions.violations.iter().filter(|it| self.state.is_new(it, &proposal.test.features));
        let limits =
            limits.into_iter().filter(|it| self.state.is_new(it, &proposal.test.features) || !self.is_known(it));
        let new = Vec::from_iter(violations.chain(limits));
        if let Some(open) = new.iter().find(|observed| !self.accepted.covers(observed, &proposal.test.features)) {
            return Some(News::Failure(open.summary.clone()));
        }
        let obstacle = decisions.shown.obstacle.as_ref();
        if let Some((_, reason)) = obstacle.filter(|(kind, _)| kind.exit_of_search() != Exit::Valid) {
            return Some(News::Failure(reason.clone()));
        }
        if outcome.is_interrupted() {
            return (!new.is_empty()).then_some(News::Other);
        }
        let lacks_example = |kind| self.state.account.kinds.get(&kind).is_none_or(|group| group.reproduce.is_none());
        let is_overloaded = !excused.is_empty() || decisions.shown.limit.is_some();
        let is_kept = !new.is_empty()
            || wanted
                .is_some_and(|first| decisions.violations.iter().any(|it| first.identity.is_shown_by(&it.identity)))
            || obstacle.is_some_and(|(kind, _)| lacks_example(*kind))
            || is_overloaded && lacks_example(Undecided::Overloaded)
            || evidence.printed.iter().any(|report| self.state.is_new_report(&report.identity));
        let ends_simulations = self.simulated.is_some()
            && (evidence.troubles.iter().any(|trouble| trouble.kind == TroubleKind::Simulator)
                || record(outcome).and_then(|record| record.fingerprint?.inexact).is_some());
        (is_kept || ends_simulations).then_some(News::Other)
    }
}
