//! When the process of a node did not run. A fault lasts until its last node is back, so its period does not say that.

use whitewater_engine::nemesis::ANSWERING_AFTER;
use whitewater_model::{
    history::{Effect, Fault, ProcessState, Processes},
    store::{RunDir, StateChange},
};

/// The end of a period that lasted to the end of the run.
const NEVER: u64 = u64::MAX;

/// The periods in which a node certainly did not run, in order, in ns since the start of the run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Life {
    pub node: String,
    /// From each end of the process to the next start.
    pub down: Vec<(u64, u64)>,
    /// The periods in which the process was stopped, with its memory intact.
    pub paused: Vec<(u64, u64)>,
    /// Whether all periods are known, so that the node ran at all other times.
    pub is_recorded: bool,
}

impl Life {
    /// Reads the record of a node. For a run without one, the evidence of the faults gives some of the periods.
    pub fn read(dir: &RunDir, node: &str, epoch: Option<u64>, faults: &[Fault]) -> Life {
        let changes = StateChange::read(&dir.node_states(node));
        match epoch.filter(|_| !changes.is_empty()) {
            Some(epoch) => Life::recorded(node, &changes, epoch),
            None => Life::of_faults(node, faults),
        }
    }

    fn recorded(node: &str, changes: &[StateChange], epoch: u64) -> Life {
        let mut life = Life { node: node.to_owned(), is_recorded: true, ..Life::default() };
        let ends = changes.iter().skip(1).map(|next| next.t.saturating_sub(epoch)).chain([NEVER]);
        for (change, end) in changes.iter().zip(ends).filter(|(_, end)| *end > 0) {
            let period = (change.t.saturating_sub(epoch), end);
            let periods = match change.state {
                ProcessState::Dead => &mut life.down,
                ProcessState::Stopped => &mut life.paused,
                ProcessState::Running | ProcessState::NotStarted => continue,
            };
            match periods.last_mut() {
                Some(last) if last.1 == period.0 => last.1 = end,
                _ => periods.push(period),
            }
        }
        life
    }

    pub fn of_faults(node: &str, faults: &[Fault]) -> Life {
        let mut life = Life { node: node.to_owned(), ..Life::default() };
        let hits =
            |fault: &&Fault| fault.evidence.effect != Effect::Skipped && fault.nodes_down.iter().any(|it| it == node);
        for fault in faults.iter().filter(hits) {
            let (Some(started), numbers) = (fault.started, &fault.evidence.numbers) else { continue };
            if fault.processes() == Processes::Stopped {
                life.paused.push((started, fault.healed.unwrap_or(NEVER)));
            } else if let Some(healed) = fault.healed
                && numbers.contains_key(&format!("{node} {ANSWERING_AFTER}"))
                && !fault.parameters.contains_key("process")
            {
                // All nodes are started together, and the fault ends when the slowest one answers.
                let waits = numbers.iter().filter(|(name, _)| name.ends_with(ANSWERING_AFTER));
                let slowest = waits.map(|(_, ms)| ms.saturating_mul(1_000_000)).max().unwrap_or(0);
                let restart = healed.saturating_sub(slowest).max(started);
                // Other faults than a kill end a process at some time after they began.
                let is_killed = numbers.contains_key(&format!("{node} signal"));
                life.down.push((if is_killed { started } else { restart }, restart));
            }
        }
        life.down.sort_unstable();
        life.paused.sort_unstable();
        life
    }

    pub fn is_down(&self, moment: u64) -> bool {
        self.down.iter().any(|(from, to)| (*from..*to).contains(&moment))
    }

    pub fn is_paused(&self, moment: u64) -> bool {
        self.paused.iter().any(|(from, to)| (*from..*to).contains(&moment))
    }

    /// Returns whether the node was down or stopped in the whole period.
    pub fn is_absent(&self, (start, end): (u64, u64)) -> bool {
        self.down.iter().chain(&self.paused).any(|(from, to)| *from <= start && end < *to)
    }

    /// Returns the times of the restarts in a period.
    pub fn restarts(&self, (start, end): (u64, u64)) -> Vec<u64> {
        self.down.iter().map(|(_, to)| *to).filter(|to| *to != NEVER && (start..=end).contains(to)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::history::Evidence;

    #[test]
    fn the_record_gives_the_periods_after_the_start_of_the_run() {
        use ProcessState::{Dead, Running, Stopped};
        let changes = [(1, Running), (2, Dead), (3, Running), (20, Stopped), (30, Dead), (40, Running), (90, Dead)];
        let life = Life::recorded("n1", &changes.map(|(t, state)| StateChange { t, state }), 10);
        assert_eq!((&life.paused[..], &life.down[..]), (&[(10, 20)][..], &[(20, 30), (80, NEVER)][..]));
        assert_eq!(life.restarts((0, NEVER)), [30]);
    }

    #[test]
    fn without_a_record_a_node_is_not_down_while_a_slower_one_starts() {
        let numbers = [("n1 signal", 9), ("n1 answering after ms", 1), ("n3 answering after ms", 7)];
        let numbers = numbers.map(|(name, number)| (name.to_owned(), number)).into();
        let kill = Fault {
            nodes_down: vec!["n1".into(), "n3".into()],
            started: Some(1_000_000),
            healed: Some(9_000_000),
            evidence: Evidence { effect: Effect::Installed, numbers, ..Evidence::default() },
            ..Fault::default()
        };
        assert_eq!(Life::of_faults("n1", &[kill]).down, [(1_000_000, 2_000_000)]);
    }
}
