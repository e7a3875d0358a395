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

#[test]
fn starts_keep_to_a_low_rate_and_only_parallel_ones_come_together() {
    const SECOND: u64 = 1_000_000_000;
    for (name, longest_pause) in [("serial_driver_a", SECOND), ("parallel_driver_a", 2 * SECOND)] {
        let workload = CommandFiles(Commands { folder: "/".into(), names: vec![name.to_owned()] });
        let mut generator =
            workload.generator(&RunSpec::new(Test { rate: Some(1.0), concurrency: 10, ..Test::example() }));
        let (mut now, mut starts, mut running) = (0, Vec::new(), Vec::new());
        while now < 100 * SECOND {
            match generator.next(now, 0) {
                Next::Invoke(start) => {
                    starts.push(now);
                    running.push(start.f);
                }
                Next::Wait(until) => {
                    now = until;
                    for f in running.drain(..) {
                        let (process, kind, value) = (Process::Client(0), EventType::Ok, Value::Null);
                        let (error, found, node) = (None, None, None);
                        generator.complete(&Event { index: 0, time: now, process, kind, f, value, error, found, node });
                    }
                }
                Next::Done => unreachable!("drivers are repeated"),
            }
        }
        assert!((100..=101).contains(&starts.len()), "{starts:?}");
        assert_eq!(starts.windows(2).map(|pair| pair[1] - pair[0]).max(), Some(longest_pause), "{name}");
    }
}
