//! The faults that are drawn from patterns.

use super::made_up::{measurements, variants_of};
use crate::{
    nemesis::{Aim, Event, FAMILIES, Need, PlannedFault, Schedule, Target, Targets, Wait, earliest, usual_families},
    search::{
        State, Trial,
        draw::{
            Draw,
            pattern::is_possible,
            patterns::{PROMOTION, SCENARIOS},
        },
    },
    test::{RunSpec, Test},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Returns a trial for each of so many seeds. It may have all usual kinds of faults.
fn trials(usual: RunSpec, seeds: u64, trial: impl Fn(&mut Draw<'_>) -> Trial) -> Vec<Trial> {
    let (variants, _) = variants_of(usual, &[]);
    let (state, profile) = (State::default(), measurements());
    let kinds = Vec::from_iter(usual_families().flat_map(|family| family.kinds).copied());
    let draw = |seed| Draw { kinds: kinds.clone(), ..Draw::new(variants.first(), &state, &profile, seed, Vec::new()) };
    (0..seeds).map(|seed| trial(&mut draw(seed))).collect()
}

fn of_nodes(nodes: usize) -> RunSpec {
    RunSpec::new(Test { nodes, ..Test::example() })
}

fn assert_valid(Trial { test, faults, .. }: &Trial) {
    assert!(earliest(faults).into_iter().all(|start| start < test.time_limit_ms * 1_000_000));
    assert_eq!(Schedule::of(0, faults, &BTreeMap::new()).plan(test, Targets::Written).as_ref(), Ok(faults));
}

#[test]
fn every_kind_comes_up_in_a_schedule_that_keeps_the_contract() {
    let trials = trials(of_nodes(3), 600, |draw| draw.episodes(None).unwrap());
    trials.iter().for_each(assert_valid);
    let kinds = BTreeSet::from_iter(trials.iter().flat_map(|trial| &trial.faults).map(|fault| fault.kind.name));
    assert_eq!(kinds.len(), usual_families().map(|family| family.kinds.len()).sum::<usize>());
    let timeouts = BTreeSet::from_iter(trials.iter().map(|trial| trial.test.operation_timeout_ms.ilog10()));
    assert_eq!(timeouts, [1, 2, 3, 4].into());
}

fn of_scenario(name: &str) -> Vec<Trial> {
    let steps = SCENARIOS.iter().find(|scenario| scenario.name == name).unwrap().steps;
    trials(of_nodes(4).with(|base| Test { deterministic: true, ..base }), 30, |draw| {
        draw.kinds = FAMILIES.iter().flat_map(|family| family.kinds).copied().collect();
        assert!(is_possible(steps, &draw.kinds) && !is_possible(steps, &[]), "{name}");
        let mut timeline = draw.timeline(Trial::new(draw.space.usual.clone(), Vec::new()));
        let unit = timeline.fail_over;
        let end = timeline.episode(steps, unit, unit, 2 * unit);
        timeline.finish(end)
    })
}

#[test]
fn each_scenario_gives_a_valid_schedule_with_all_the_steps_that_it_needs() {
    for scenario in SCENARIOS {
        let trials = of_scenario(scenario.name);
        trials.iter().for_each(assert_valid);
        let counts = BTreeSet::from_iter(trials.iter().map(|trial| trial.faults.len()));
        let needed = scenario.steps.iter().filter(|step| !step.is_optional).count();
        assert_eq!(counts, (needed..=scenario.steps.len()).collect(), "{}", scenario.name);
    }
}

#[test]
fn all_nodes_lose_their_power_at_a_vote_and_its_candidate_is_cut_off() {
    let faults = &of_scenario("lost-votes")[0].faults;
    let waiting_for = |message| {
        let has_wait = |it: &&PlannedFault| it.when.iter().any(|it| it.event() == Some(&Event::Message(message)));
        faults.iter().find(has_wait).expect("a fault waits for it")
    };
    let (power, cut) = (waiting_for("a vote"), waiting_for("a vote request"));
    assert_eq!((power.kind.needs, power.aim), (Need::Power, Aim::Nodes(Target::All)));
    assert_eq!((cut.kind.needs, cut.when.last()), (Need::Links, Some(&Wait::Begun(power.id))));
}

#[test]
fn each_node_leads_a_smallest_majority_in_its_turn() {
    let trials = trials(of_nodes(5), 1, |draw| {
        let mut timeline = draw.timeline(Trial::new(draw.space.usual.clone(), Vec::new()));
        timeline.take_turns(Duration::ZERO);
        timeline.trial
    });
    let turns =
        trials[0].faults.chunks(2).map(|turn| format!("{} without {}", turn[0].nodes[0], turn[1].nodes.join(" ")));
    let expected = "n2 without n1 n5, n3 without n1 n2, n4 without n2 n3, n5 without n3 n4, n1 without n4 n5";
    assert_eq!(Vec::from_iter(turns).join(", "), expected);
}

#[test]
fn a_limit_on_elections_spares_the_leader_and_its_majority() {
    for Trial { faults, .. } in
        trials(of_nodes(3).with(|base| Test { elections_max: Some(3), ..base }), 50, |it| it.episodes(None).unwrap())
    {
        let is_of_last = |fault: &PlannedFault| {
            fault.nodes.iter().all(|node| node == "n3") && fault.links.iter().all(|it| it.from == "n3" || it.to == "n3")
        };
        assert!(faults.len() > 3 && faults.iter().all(is_of_last), "{faults:?}");
    }
}

#[test]
fn only_the_nodes_that_have_caught_up_can_replace_the_leader() {
    let trials = trials(of_nodes(5), 20, |draw| {
        let mut timeline = draw.timeline(Trial::new(draw.space.usual.clone(), Vec::new()));
        let unit = timeline.fail_over;
        let end = timeline.episode(PROMOTION, unit, unit, unit);
        timeline.finish(end)
    });
    for Trial { faults, .. } in trials {
        let [cut, removal] = &faults[..] else { panic!("{faults:?}") };
        assert_eq!(cut.nodes, ["n2", "n3"]);
        assert!(cut.end_ns.abs_diff(removal.start_ns) <= 1_000_000, "{faults:?}");
    }
}
