use super::*;
use std::collections::BTreeSet;
use whitewater_model::{
    history::{EventType, Process},
    test::{RunSpec, Test},
};

#[test]
fn each_command_runs_only_beside_those_that_its_name_allows() {
    let names = ["anytime_a", "first_f", "parallel_driver_p", "serial_driver_s", "singleton_driver_o"];
    let workload = CommandFiles(Commands { folder: "/".into(), names: names.map(str::to_owned).into() });
    let (mut pairs, mut runs) = (BTreeSet::new(), BTreeSet::new());
    for seed in 0..50 {
        let test = RunSpec::new(Test { seed, rate: None, ..Test::example() });
        let (mut generator, mut rng) = (workload.generator(&test), seed::rng(seed, "ends"));
        let (mut running, mut started) = (Vec::<String>::new(), String::new());
        for _ in 0..300 {
            if running.len() == test.concurrency || !running.is_empty() && rng.random_bool(0.4) {
                let (f, process) = (running.swap_remove(rng.random_range(0..running.len())), Process::Client(0));
                let (kind, value) = (EventType::Ok, Value::Null);
                generator.complete(&Event {
                    index: 0,
                    time: 0,
                    process,
                    kind,
                    f,
                    value,
                    error: None,
                    found: None,
                    node: None,
                });
            } else if let Next::Invoke(Invocation { f, .. }) = generator.next(0, 0) {
                let letter = |name: &String| name[name.len() - 1..].to_owned();
                pairs.extend(running.iter().map(|other| letter(other.min(&f)) + &letter(other.max(&f))));
                started += &letter(&f);
                running.push(f);
            }
        }
        assert!(started.matches('o').count() <= 1);
        runs.insert(String::from_iter(BTreeSet::from_iter(started.chars())));
    }
    assert_eq!(Vec::from_iter(pairs), ["aa", "ao", "ap", "as", "pp"]);
    assert_eq!(Vec::from_iter(runs), ["ao", "aps"]);
}
