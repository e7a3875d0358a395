//! Informs the observers of a run, and keeps `schedule.json` up to date.

use super::{
    Clock, Observer, Phase, Progress, RunEvent, SetupProgress,
    workload::{clients::Counts, roles::RoleRecord},
};
use crate::{
    cluster::Cluster,
    history::{Fault, Link},
    lock,
    nemesis::{PlannedFault, Schedule, Sink},
    store::{HistoryWriter, RunDir, replace_json},
    system::NodeStatus,
    test::Test,
};
use serde_json::json;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};
use tokio::time::{interval, sleep};

/// The time between two [`Progress`] events.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);
/// The number of [`Progress`] events over which the rate is computed: one second.
const RATE_SAMPLES: usize = 4;
/// The time between two status requests to the nodes.
const STATUS_INTERVAL: Duration = Duration::from_millis(500);
/// The same for nodes that write no traces, whose roles are known only from their answers.
const ROLE_INTERVAL: Duration = Duration::from_millis(100);
/// A scan of all connections of the machine may take a hundredth of the time.
const SCAN_SHARE: u32 = 100;
/// The maximum time that an event may stay in the history's buffer.
const FLUSH_INTERVAL: Duration = Duration::from_millis(100);

/// The observers of a run and the warnings so far.
pub(super) struct Watchers<'a> {
    observers: &'a [Arc<dyn Observer>],
    warnings: Mutex<Vec<String>>,
    scans: Mutex<Scans>,
    phase: Mutex<Phase>,
}

/// The results of the scans for connections that bypass the proxies.
#[derive(Clone, Debug, Default)]
pub(super) struct Scans {
    /// The number of successful scans.
    pub(super) count: u64,
    /// The direct connections that were found.
    pub(super) leaks: BTreeSet<Link>,
    /// The error of the last failed scan.
    pub(super) error: Option<String>,
}

impl<'a> Watchers<'a> {
    pub(super) fn new(observers: &'a [Arc<dyn Observer>]) -> Watchers<'a> {
        Watchers { observers, warnings: Mutex::default(), scans: Mutex::default(), phase: Mutex::new(Phase::Setup) }
    }

    pub(super) fn tell(&self, event: &RunEvent) {
        self.tell_each(|observer| observer.observe(event));
    }

    pub(super) fn tell_setup(&self, progress: &SetupProgress) {
        self.tell_each(|observer| observer.observe_setup(progress));
    }

    fn tell_each(&self, tell: impl Fn(&dyn Observer)) {
        for observer in self.observers {
            // A panic of an observer must not end the run.
            if catch_unwind(AssertUnwindSafe(|| tell(&**observer))).is_err() {
                let text = "an observer of the run panicked".to_owned();
                let mut warnings = lock(&self.warnings);
                if !warnings.contains(&text) {
                    warnings.push(text);
                }
            }
        }
    }

    pub(super) fn is_setting_up(&self) -> bool {
        *lock(&self.phase) == Phase::Setup
    }

    pub(super) fn phase(&self, phase: Phase) {
        *lock(&self.phase) = phase;
        self.tell(&RunEvent::Phase(phase));
    }

    /// Sends a warning to the observers and saves it for the results. Repeated warnings are ignored.
    pub(super) fn warn(&self, text: String) {
        let mut warnings = lock(&self.warnings);
        if !warnings.contains(&text) {
            warnings.push(text.clone());
            drop(warnings);
            self.tell(&RunEvent::Warning(text));
        }
    }

    async fn scan(&self, cluster: &Cluster) {
        // The faults run in this task, too, and must not wait for the scan.
        let found = tokio::task::spawn_blocking(cluster.leak_scan()).await.unwrap_or_else(|error| Err(error.into()));
        let mut scans = lock(&self.scans);
        match found {
            Ok(leaks) => {
                scans.count += 1;
                scans.leaks.extend(leaks);
            }
            Err(error) => scans.error = Some(error.to_string()),
        }
    }

    pub(super) fn scans(&self) -> Scans {
        lock(&self.scans).clone()
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        lock(&self.warnings).clone()
    }
}

/// Receives the faults from the nemesis and reports them to the history, to `schedule.json`, and to the observers.
pub(super) struct FaultLog<'a> {
    pub(super) watchers: &'a Watchers<'a>,
    pub(super) history: &'a HistoryWriter,
    pub(super) run: &'a RunDir,
    pub(super) epoch: u64,
    plan: Mutex<Vec<PlannedFault>>,
    faults: Mutex<Faults>,
    /// The nodes that are healed in the end; `None` if all are.
    core: Mutex<Option<Vec<String>>>,
}

#[derive(Default)]
struct Faults {
    known: BTreeMap<u64, Fault>,
    in_force: BTreeMap<u64, String>,
}

impl<'a> FaultLog<'a> {
    /// Creates a log without faults, and writes the plan to `schedule.json`.
    pub(super) fn new(
        watchers: &'a Watchers<'a>,
        history: &'a HistoryWriter,
        run: &'a RunDir,
        epoch: u64,
        plan: &[PlannedFault],
    ) -> Self {
        let plan = Mutex::new(plan.to_vec());
        let log = FaultLog { watchers, history, run, epoch, plan, faults: Mutex::default(), core: Mutex::default() };
        log.save(&BTreeMap::new());
        log
    }

    /// Returns the nodes that are healed in the end; `None` if all are.
    pub(super) fn core(&self) -> Option<Vec<String>> {
        lock(&self.core).clone()
    }

    /// Returns the faults so far, in the order of the plan.
    pub(super) fn known(&self) -> Vec<Fault> {
        lock(&self.faults).known.values().cloned().collect()
    }

    /// Adds a fault to the plan, or replaces the one with its number.
    pub(super) fn plan(&self, fault: &PlannedFault) {
        let mut plan = lock(&self.plan);
        plan.retain(|known| known.id != fault.id);
        plan.push(fault.clone());
        plan.sort_by_key(|fault| fault.id);
    }

    /// Returns the start of the last fault of the plan, in ns.
    pub(super) fn last_start(&self) -> u64 {
        lock(&self.plan).last().map_or(0, |fault| fault.start_ns)
    }

    /// Saves what is known of the faults in the end.
    pub(super) fn revise(&self, faults: &[Fault]) {
        self.save(&faults.iter().map(|fault| (fault.id, fault.clone())).collect());
    }

    pub(super) fn in_force(&self) -> Vec<String> {
        lock(&self.faults).in_force.values().cloned().collect()
    }

    fn record(&self, faults: &Faults, edge: &str, fault: &Fault, note: &str) {
        let value = json!({"id": fault.id, "summary": fault.summary, "nodes": fault.nodes, "note": note});
        if let Err(error) = self.history.nemesis(&format!("{edge}-{}", fault.nemesis), value) {
            self.watchers.warn(format!("history.jsonl cannot be written: {error}"));
        }
        self.save(&faults.known);
    }

    fn save(&self, known: &BTreeMap<u64, Fault>) {
        if let Err(error) = replace_json(&self.run.schedule(), &Schedule::of(self.epoch, &lock(&self.plan), known)) {
            self.watchers.warn(format!("schedule.json cannot be written: {error}"));
        }
    }
}

impl Sink for FaultLog<'_> {
    fn started(&self, fault: &Fault) {
        let mut faults = lock(&self.faults);
        faults.known.insert(fault.id, fault.clone());
        faults.in_force.insert(fault.id, fault.summary.clone());
        self.record(&faults, "start", fault, "");
        drop(faults);
        self.watchers.tell(&RunEvent::FaultStarted(fault.clone()));
    }

    fn healed(&self, fault: &Fault) {
        let mut faults = lock(&self.faults);
        faults.known.insert(fault.id, fault.clone());
        faults.in_force.remove(&fault.id);
        self.record(&faults, "heal", fault, &fault.evidence.note);
        drop(faults);
        self.watchers.tell(&RunEvent::FaultHealed(fault.clone()));
    }

    /// A run that ends early skips hundreds of faults at once, so they reach the file only with its next change.
    fn skipped(&self, fault: &Fault) {
        lock(&self.faults).known.insert(fault.id, fault.clone());
    }

    fn core_chosen(&self, core: &[String]) {
        *lock(&self.core) = Some(core.to_vec());
    }
}

/// Monitors the workload and the nodes, and reports the progress, for as long as it is polled.
pub(super) async fn watch(cluster: &Cluster, counts: &Counts, clock: Clock, log: &FaultLog<'_>) -> ! {
    // The leader and the term. One task requests them and another one reports them, so that a slow node does not delay
    // the reports.
    let leadership = Mutex::new((None, 0));
    tokio::select! {
        never = ask(cluster, &leadership, clock, log) => never,
        never = show(counts, clock, log, &leadership) => never,
        never = flush(log) => never,
    }
}

async fn flush(log: &FaultLog<'_>) -> ! {
    let mut ticks = interval(FLUSH_INTERVAL);
    loop {
        ticks.tick().await;
        if let Err(error) = log.history.flush() {
            log.watchers.warn(format!("history.jsonl cannot be written: {error}"));
        }
    }
}

/// Returns the time between two questions for the roles of nodes without a trace.
pub fn role_interval(test: &Test) -> Duration {
    // The questions would take a large part of the real time of a deterministic trial.
    let least = if test.is_cued() { test.fail_over() / 12 } else { Duration::ZERO };
    least.clamp(ROLE_INTERVAL, STATUS_INTERVAL)
}

async fn ask(cluster: &Cluster, leadership: &Mutex<(Option<String>, u64)>, clock: Clock, log: &FaultLog<'_>) -> ! {
    let watchers = log.watchers;
    let mut roles = (!cluster.profile().has_trace).then(|| RoleRecord::new(log.run));
    let pause = if roles.is_some() { role_interval(cluster.test()) } else { STATUS_INTERVAL };
    let mut next_scan = Instant::now();
    let mut saved_exits = 0;
    loop {
        let exits = cluster.unexpected_exits();
        for exit in &exits {
            watchers.warn(format!("node {} ended unexpectedly: {}", exit.node, exit.status));
        }
        let crashes = cluster.node_ends().iter().filter(|end| end.facts.excuse().is_none()).count();
        if crashes > saved_exits && super::check::salvage::note_crashes(cluster, clock, log.run).is_ok() {
            saved_exits = crashes;
        }
        let begin = Instant::now();
        if begin >= next_scan {
            watchers.scan(cluster).await;
            next_scan = begin + SCAN_SHARE * begin.elapsed();
        }
        let asked = Instant::now();
        let statuses = cluster.statuses().await;
        if let Some(record) = &mut roles
            && let Err(error) =
                record.record([clock.time(asked), clock.now()].map(|time| clock.epoch() + time), cluster, &statuses)
        {
            watchers.warn(format!("the roles of the nodes cannot be written: {error}"));
            roles = None;
        }
        let (leader, term) = newest_leader(&statuses);
        {
            let mut known = lock(leadership);
            *known = (leader, known.1.max(term));
        }
        // A command that prints the leader may need much of the processors.
        sleep(pause.max(asked.elapsed())).await;
    }
}

async fn show(counts: &Counts, clock: Clock, log: &FaultLog<'_>, leadership: &Mutex<(Option<String>, u64)>) -> ! {
    let mut samples = VecDeque::from([(0, 0)]);
    let mut ticks = interval(PROGRESS_INTERVAL);
    // The first tick completes immediately, when there is no progress yet.
    ticks.tick().await;
    loop {
        ticks.tick().await;
        let (now, (ok, fail, info)) = (clock.now(), counts.read());
        let (then, ok_then) = *samples.front().expect("there is always a sample");
        samples.push_back((now, ok));
        if samples.len() > RATE_SAMPLES {
            samples.pop_front();
        }
        let (leader, term) = lock(leadership).clone();
        log.watchers.tell(&RunEvent::Progress(Progress {
            elapsed: Duration::from_nanos(now),
            ok,
            fail,
            info,
            rate: (ok - ok_then) as f64 * 1e9 / (now - then).max(1) as f64,
            faults: log.in_force(),
            leader,
            term,
        }));
    }
}

/// Returns the leader with the highest term, and the highest term. An older leader may not know yet that it has been
/// replaced.
fn newest_leader(statuses: &[(String, io::Result<NodeStatus>)]) -> (Option<String>, u64) {
    let answers = statuses.iter().filter_map(|(node, status)| status.as_ref().ok().map(|status| (node, status)));
    let leader = answers.clone().filter(|(_, status)| status.role == "leader").max_by_key(|(_, status)| status.term);
    let term = answers.map(|(_, status)| status.term).max().unwrap_or(0);
    (leader.map(|(node, _)| node.clone()), term)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Effect, Evidence, Process};
    use crate::nemesis::plan;
    use crate::store::read_events;

    fn fault(id: u64, healed: Option<u64>) -> Fault {
        let effect = if healed.is_some() { Effect::Installed } else { Effect::Indeterminate };
        Fault {
            id,
            nemesis: "kill".to_string(),
            summary: "kill n2".to_string(),
            nodes: vec!["n2".to_string()],
            started: Some(1),
            healed,
            evidence: Evidence { effect, note: "it died".to_string(), ..Evidence::default() },
            ..Fault::default()
        }
    }

    fn schedule(run: &RunDir) -> Schedule {
        serde_json::from_slice(&std::fs::read(run.schedule()).expect("a schedule")).expect("a whole one")
    }

    #[test]
    fn a_fault_is_in_the_history_and_in_the_schedule_as_soon_as_it_is_in_force() {
        let directory = tempfile::tempdir().expect("a directory");
        let run = RunDir::new(directory.path());
        let history = HistoryWriter::create(&run.history(), || 0).expect("a file");
        let watchers = Watchers::new(&[]);
        let plan = plan(&Test { nemesis: vec!["kill".to_string()], time_limit_ms: 5_000, ..Test::example() });
        assert!(plan.len() >= 2);
        let plan = &plan[..2];
        let log = FaultLog::new(&watchers, &history, &run, 77, plan);
        let outcomes = |run| schedule(run).faults.into_iter().map(|fault| fault.outcome).collect::<Vec<_>>();
        assert_eq!(
            (schedule(&run).epoch, outcomes(&run)),
            (Some(77), vec![None, None]),
            "what is to come stands there"
        );
        log.started(&fault(0, None));
        assert_eq!(log.in_force(), ["kill n2"]);
        assert_eq!(outcomes(&run), [Some(fault(0, None)), None]);
        log.healed(&fault(0, Some(2)));
        log.skipped(&Fault { started: None, ..fault(1, None) });
        assert!(log.in_force().is_empty());
        assert_eq!(outcomes(&run), [Some(fault(0, Some(2))), None], "a skipped fault causes no write");
        log.revise(&log.known());
        assert_eq!(outcomes(&run), [Some(fault(0, Some(2))), Some(Fault { started: None, ..fault(1, None) })]);
        let mut said = Vec::new();
        let read = read_events(&run.history(), |_, event| {
            said.push((event.process, event.f));
            Ok(())
        });
        read.expect("a whole history");
        assert_eq!(said, ["start-kill", "heal-kill"].map(|f| (Process::Nemesis, f.to_string())));
        assert!(watchers.warnings().is_empty());
    }

    #[test]
    fn of_two_leaders_the_one_with_the_higher_term_is_shown() {
        let status = |node: &str, role: &str, term| {
            (node.to_string(), Ok(NodeStatus { role: role.to_string(), term, ..NodeStatus::default() }))
        };
        let dead = ("n4".to_string(), Err(io::ErrorKind::ConnectionRefused.into()));
        let statuses = [status("n1", "leader", 3), status("n2", "leader", 5), status("n3", "candidate", 6), dead];
        assert_eq!(newest_leader(&statuses), (Some("n2".to_string()), 6));
        assert_eq!(newest_leader(&statuses[2..]), (None, 6));
    }
}
