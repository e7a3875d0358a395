//! Measures how long clients were not served because of faults, from the outages in the results.

use whitewater_model::{
    checker::Results,
    history::{Effect, Fault},
};

/// The effect of a run's faults on the service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outages {
    /// The number of faults that were in force at some time.
    pub faults: usize,
    /// The number of these faults during which there was an outage: a period longer than one availability window
    /// without a success.
    pub with_outage: usize,
    /// The median time from the beginning of the outage, or of the fault if that was later, to the next success, in ns.
    /// `None` if there was no outage, or if half of them lasted until the end of the workload.
    pub recovery: Option<u64>,
}

impl Outages {
    /// Computes the outages of a judged run.
    pub fn of(results: &Results) -> Outages {
        let felt = results.faults.iter().filter(|fault| fault.evidence.effect != Effect::Skipped);
        let felt: Vec<&Fault> = felt.filter(|fault| fault.started.is_some()).collect();
        let mut lengths: Vec<u64> = felt.iter().filter_map(|fault| longest(results, fault)).collect();
        lengths.sort_unstable();
        let median = lengths.get(lengths.len() / 2).copied();
        Outages { faults: felt.len(), with_outage: lengths.len(), recovery: median.filter(|&length| length != UNENDED) }
    }
}

/// The length of an outage that lasted until the end of the workload. It is greater than any other.
const UNENDED: u64 = u64::MAX;

/// Returns the length of the longest outage during a fault. An outage that had begun before the fault is counted from
/// the start of the fault.
fn longest(results: &Results, fault: &Fault) -> Option<u64> {
    let started = fault.started?;
    let healed = fault.healed.unwrap_or(u64::MAX);
    let during = results.availability.gaps.iter().filter(|gap| gap.start < healed && started < gap.end);
    let length = |gap: &whitewater_model::checker::Gap| match gap.end >= results.stats.duration {
        true => UNENDED,
        false => gap.end - gap.start.max(started),
    };
    during.map(length).max()
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::{
        checker::{Availability, Gap, Stats},
        history::Evidence,
    };

    #[test]
    fn the_time_to_recover_counts_only_faults_with_an_outage() {
        let fault = |started, healed| {
            let evidence = Evidence { effect: Effect::Installed, ..Evidence::default() };
            Fault { started: Some(started), healed: Some(healed), evidence, ..Fault::default() }
        };
        let gap = |(start, end)| Gap { start, end, majority: 0 };
        let of = |gaps: &[(u64, u64)]| {
            let availability =
                Availability { gaps: gaps.iter().copied().map(gap).collect(), ..Availability::default() };
            let stats = Stats { duration: 1000, ..Stats::default() };
            let faults = vec![fault(100, 200), fault(300, 400), fault(500, 600), fault(700, 800)];
            let Outages { faults, with_outage, recovery } =
                Outages::of(&Results { availability, stats, faults, ..Results::default() });
            (faults, with_outage, recovery)
        };
        assert_eq!(of(&[]), (4, 0, None));
        assert_eq!(of(&[(310, 450)]), (4, 1, Some(140)), "three faults that nobody felt are no recoveries within 0 ms");
        assert_eq!(
            of(&[(290, 320), (510, 610)]),
            (4, 2, Some(100)),
            "an outage that had begun before counts from the fault"
        );
        assert_eq!(of(&[(710, 1000)]), (4, 1, None), "it did not recover");
        assert_eq!(of(&[(210, 290)]), (4, 0, None), "no fault was in force");
    }
}
