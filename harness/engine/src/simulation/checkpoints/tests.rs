use super::{
    course::{Course, Cues, ProbeSet, StartId},
    pool::{Assignment, Pool},
    server::Report,
};
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};
use simulator::branch::{Saved, Unsupported};
use std::collections::BTreeMap;

/// The size of each checkpoint.
const BYTES: u64 = 100;
const CALLS_OF_START: u64 = 1_000_000;
const CALLS_PER_SECOND: u64 = 1000;
/// The unit of all times in these tests.
const SECOND: i64 = 1_000_000_000;

/// A pool whose trees run nothing.
struct Bench {
    pool: Pool,
    checkpoints: u64,
    bytes: BTreeMap<super::TreeId, u64>,
}

fn course(start: u64, times: &[i64]) -> Course {
    let cues = Cues(times.iter().map(|time| (time * SECOND, 0)).collect());
    Course { start: StartId(start), cues, probes: ProbeSet::default() }
}

impl Bench {
    fn new(bytes_max: u64) -> Bench {
        Bench { pool: Pool::new(bytes_max, 4), checkpoints: 0, bytes: BTreeMap::new() }
    }

    fn begin(&mut self, course: &Course, save_at: &[u64]) -> Result<Option<Assignment>, Unsupported> {
        let save_at = Vec::from_iter(save_at.iter().map(|time| time * SECOND.cast_unsigned()));
        let discard = |tree, _| {
            let bytes = self.bytes.get_mut(&tree)?;
            *bytes -= BYTES;
            Some(*bytes)
        };
        let assigned = self.pool.assign(course, &save_at, u64::MAX, discard);
        self.bytes.retain(|tree, _| self.pool.has(*tree));
        assigned
    }

    fn end(&mut self, course: &Course, assignment: &Assignment) {
        let bytes = self.bytes.entry(assignment.tree).or_default();
        let calls_at = |time: i64| CALLS_OF_START + CALLS_PER_SECOND * (time / SECOND).cast_unsigned();
        let mut report = Report { calls: calls_at(100 * SECOND), length_ns: 100 * SECOND, ..Report::default() };
        for &time in &assignment.save_at {
            if *bytes + BYTES > assignment.bytes_max {
                report.unsaved = Some("too large".to_owned());
                report.lacks_room = true;
                continue;
            }
            *bytes += BYTES;
            self.checkpoints += 1;
            let id = serde_json::from_value(self.checkpoints.into()).unwrap();
            report.saved.push(Saved { id, time, calls: calls_at(time), bytes: BYTES });
        }
        self.pool.note_run(course, assignment, &Report { bytes: *bytes, ..report });
    }

    /// Returns the time of the checkpoint at which the test has begun.
    fn run(&mut self, course: &Course, save_at: &[u64]) -> Option<i64> {
        let assignment = self.begin(course, save_at).unwrap()?;
        self.end(course, &assignment);
        assignment.from.map(|saved| saved.time / SECOND)
    }
}

#[test]
fn a_test_begins_at_the_last_checkpoint_before_its_cues_differ() {
    let mut bench = Bench::new(10_000);
    assert_eq!(bench.run(&course(1, &[2, 4, 9]), &[4]), None);
    assert_eq!(bench.run(&course(1, &[2, 9]), &[]), Some(4));
    assert_eq!(bench.run(&course(1, &[2, 3, 4, 9]), &[]), Some(0));
    assert_eq!(bench.run(&course(1, &[4, 9]), &[]), Some(0));
    assert_eq!(
        bench.run(&Course { cues: Cues(vec![(2 * SECOND, 7), (9 * SECOND, 0)]), ..course(1, &[]) }, &[]),
        Some(0)
    );
    assert_eq!(bench.run(&course(2, &[2, 4, 9]), &[]), None);
}

#[test]
fn a_test_saves_where_it_leaves_another_one_if_that_saves_enough_calls() {
    for (fork, expected) in [(50, 50), (5, 0)] {
        let mut bench = Bench::new(10_000);
        bench.run(&course(1, &[fork, 90]), &[0]);
        assert_eq!(bench.run(&course(1, &[60, 90]), &[]), Some(0));
        assert_eq!(bench.run(&course(1, &[70, 90]), &[]), Some(expected));
    }
}

#[test]
fn a_start_gets_another_tree_if_its_first_is_busy_or_lacks_a_probe() {
    let mut bench = Bench::new(10_000);
    let plain = course(1, &[9]);
    let preempting = Course { probes: ProbeSet { may_preempt: true, has_coverage: false }, ..course(1, &[9]) };
    bench.run(&plain, &[0]);
    assert_eq!([(); 2].map(|()| bench.run(&preempting, &[])), [None, Some(0)]);
    let are_branches = [(); 3].map(|()| bench.begin(&plain, &[]).unwrap().unwrap().from.is_some());
    assert_eq!(are_branches, [true, true, false]);
}

#[test]
fn the_checkpoint_that_saves_the_fewest_calls_goes_first() {
    let mut bench = Bench::new(6 * BYTES);
    bench.run(&course(1, &[90]), &[50, 51]);
    (2..=4).for_each(|start| _ = bench.run(&course(start, &[90]), &[0]));
    assert_eq!(bench.run(&course(1, &[90]), &[]), Some(50));
}

#[test]
fn a_large_start_gets_all_memory_once_and_then_runs_cold() {
    let mut enough = Bench::new(BYTES);
    assert_eq!([(); 3].map(|()| enough.run(&course(1, &[9]), &[0])), [None, None, Some(0)]);

    let mut bench = Bench::new(BYTES - 1);
    for start in 1..=3 {
        assert_eq!([(); 2].map(|()| bench.run(&course(start, &[9]), &[0])), [None; 2]);
        assert_eq!(bench.begin(&course(start, &[9]), &[0]).unwrap_err().0, "too large");
    }
    assert_eq!(bench.begin(&course(4, &[9]), &[0]).unwrap_err().0, "too large");
}

#[test]
fn tests_that_run_at_the_same_time_stay_within_the_limits() {
    for seed in 0..20 {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut bench = Bench::new(rng.random_range(3 * BYTES..20 * BYTES));
        let mut running = Vec::new();
        for _ in 0..200 {
            let course = course(rng.random_range(0..6), &[rng.random_range(0..90), 90]);
            if let Ok(Some(assignment)) = bench.begin(&course, &[rng.random_range(0..90)]) {
                running.push((course, assignment));
            }
            while running.len() > rng.random_range(0..4) {
                let (course, assignment) = running.swap_remove(rng.random_range(0..running.len()));
                bench.end(&course, &assignment);
                assert!(bench.bytes.values().sum::<u64>() <= bench.pool.bytes_max && bench.bytes.len() <= 4);
            }
        }
        assert!(bench.checkpoints * BYTES > 2 * bench.pool.bytes_max, "seed {seed}");
    }
}
