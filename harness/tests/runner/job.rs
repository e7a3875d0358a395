//! The form in which a test enters a simulation.

use whitewater_engine::{
    nemesis::{FAMILIES, plan_for},
    simulation::Job,
    system::System,
};
use whitewater_model::test::{Pacing, RunSpec, Test};
use whitewater_systems::{etcd::EtcdSystem, raft::RaftSystem};

#[test]
fn each_drawn_fault_enters_a_simulation_unchanged() {
    for (seed, system) in (0..12).zip([&RaftSystem as &dyn System, &EtcdSystem].into_iter().cycle()) {
        let (nemesis, pacing) =
            (FAMILIES.iter().map(|it| it.name.to_owned()).collect(), (seed < 4).then_some(Pacing::Open));
        let test =
            RunSpec::new(Test { seed, nemesis, pacing, swarm: seed > 7, time_limit_ms: 20_000, ..Test::example() });
        let faults = plan_for(system, &test);
        let text = serde_json::to_string(&Job::new(&test, &faults)).expect("JSON");
        let (opened, again) = serde_json::from_str::<Job>(&text).expect("a job").open().expect("faults");
        assert!(!faults.is_empty() && opened.with(|base| base.placed_as(&test)) == test && again.len() == faults.len());
        again.iter().zip(&faults).for_each(|(again, fault)| assert_eq!(again, fault));
    }
}
