//! Faults take effect, leave evidence of it, and are undone.

use crate::{
    eventually,
    node::{Oddity, TestSystem, test},
    process::{LONG, is_alive, start},
};
use serde_json::json;
use std::{
    sync::Mutex,
    time::{Duration, Instant},
};
use tokio::sync::watch;
use whitewater_engine::{
    cluster::Cluster,
    nemesis::{Aim, FAMILIES, Family, Parameters, PlannedFault, Sink, Target, Wait, plan, run},
    net::grudge::Shape,
};
use whitewater_model::{
    history::{Effect, Fault, Link, ProcessState},
    test::Test,
};

/// A sink that records every report.
#[derive(Default)]
struct Told(Mutex<Vec<(&'static str, Fault)>>);

impl Told {
    fn has(&self, what: &str, count: usize) -> bool {
        self.0.lock().expect("no panic").iter().filter(|(told, _)| *told == what).count() >= count
    }
}

impl Sink for Told {
    fn started(&self, fault: &Fault) {
        self.0.lock().expect("no panic").push(("started", fault.clone()));
    }
    fn healed(&self, fault: &Fault) {
        self.0.lock().expect("no panic").push(("healed", fault.clone()));
    }
    fn skipped(&self, fault: &Fault) {
        self.0.lock().expect("no panic").push(("skipped", fault.clone()));
    }
}

const MS: u64 = 1_000_000;
/// An end time, in nanoseconds, that no test reaches.
const NEVER: u64 = 1_000_000 * MS;

/// Returns a planned fault of the first kind in a family.
fn planned(id: u64, (nemesis, aim): (&str, Aim), start_ms: u64, end_ns: u64) -> PlannedFault {
    let kind = Family::find(nemesis).expect("a nemesis").kinds[0];
    let parameters = Parameters::default();
    PlannedFault {
        id,
        kind,
        aim,
        parameters,
        start_ns: start_ms * MS,
        end_ns,
        when: vec![],
        random: id,
        nodes: vec![],
        links: vec![],
    }
}

/// Lets the times of a fault count from the moment at which another one is in force.
fn after(other: u64, fault: PlannedFault) -> PlannedFault {
    PlannedFault { when: vec![Wait::Begun(other)], ..fault }
}

fn kill(target: Target) -> (&'static str, Aim) {
    ("kill", Aim::Nodes(target))
}

fn pause(target: Target) -> (&'static str, Aim) {
    ("pause", Aim::Nodes(target))
}

fn partition(shape: Shape) -> (&'static str, Aim) {
    ("partition", Aim::Links(shape))
}

/// Runs a plan until `count` faults are in force and `then` holds, and then stops it. Returns the faults and the
/// reports.
async fn run_until(
    plan: Vec<PlannedFault>,
    cluster: &Cluster,
    count: usize,
    then: impl FnMut() -> bool,
) -> (Vec<Fault>, Vec<(&'static str, Fault)>) {
    let (told, stop) = (Told::default(), watch::Sender::new(false));
    let stopping = async {
        eventually("all faults are in force", || told.has("started", count)).await;
        // A fault that ends immediately may leave no evidence.
        let in_force = Instant::now();
        eventually("they have lasted for a while", || in_force.elapsed() > Duration::from_millis(20)).await;
        eventually("they are felt", then).await;
        stop.send_replace(true);
    };
    let (faults, ()) = tokio::join!(run(plan, cluster, Instant::now(), stop.subscribe(), &told), stopping);
    let told = told.0.into_inner().expect("no panic");
    (faults, told)
}

async fn assert_healthy(cluster: &Cluster) {
    for node in cluster.nodes() {
        assert_eq!(cluster.state(node), ProcessState::Running, "{node}");
        // A kill does not wait for the answer of a node that a pause has hit during its start.
        cluster.wait_answering(node, LONG).await.expect("an answer");
    }
    assert_eq!(cluster.links().links_cut(), []);
    assert_eq!(cluster.unexpected_exits(), []);
}

#[tokio::test]
async fn a_partition_counts_what_it_drops() {
    let (cluster, _directory) = start(TestSystem { leader: Some("n2"), ..TestSystem::default() }, 3).await;
    let dropped = || cluster.links().counters().values().map(|link| link.messages_dropped).sum::<u64>();
    let plan = vec![planned(0, partition(Shape::Leader), 0, NEVER)];
    let (faults, told) = run_until(plan.clone(), &cluster, 1, || dropped() >= 10).await;
    let fault = &faults[0];
    assert_eq!((fault.kind.as_str(), fault.target.as_str()), ("leader", "leader"));
    assert_eq!((fault.summary.as_str(), &fault.nodes[..]), ("n2 | n1 n3", &["n2".to_owned()][..]));
    assert_eq!((fault.links_cut.len(), fault.nodes_down.len()), (4, 0));
    assert_eq!(fault.evidence.effect, Effect::Installed, "{}", fault.evidence.note);
    let numbers = &fault.evidence.numbers;
    assert!(numbers["messages_dropped"] >= 10);
    let per_link = fault.links_cut.iter().map(|link| numbers[&format!("{}→{} dropped", link.from, link.to)]);
    assert_eq!(per_link.sum::<u64>(), numbers["messages_dropped"]);
    assert!(fault.started < fault.healed);

    let events: Vec<&str> = told.iter().map(|(told, _)| *told).collect();
    assert_eq!(events, ["started", "healed"]);
    assert_eq!((told[0].1.evidence.effect, told[0].1.healed), (Effect::Indeterminate, None), "nothing is known yet");
    assert_eq!(told[1].1, *fault);
    assert_healthy(&cluster).await;
}

#[tokio::test]
async fn who_is_named_is_hit_whoever_leads() {
    let (cluster, _directory) = start(TestSystem { leader: Some("n2"), ..TestSystem::default() }, 3).await;
    let dropped = || cluster.links().counters().values().map(|link| link.messages_dropped).sum::<u64>();
    let link = Link { from: "n1".to_owned(), to: "n3".to_owned() };
    let plan = vec![
        PlannedFault { links: vec![link.clone()], ..planned(0, ("partition", Aim::Named), 0, NEVER) },
        PlannedFault { nodes: vec!["n3".to_owned()], ..planned(1, pause(Target::Leader), 100, NEVER) },
    ];
    let (faults, _) = run_until(plan, &cluster, 2, || dropped() >= 1).await;
    let [cut, pause] = &faults[..] else { panic!("two faults: {faults:?}") };
    assert_eq!((cut.kind.as_str(), cut.target.as_str(), cut.summary.as_str()), ("named", "named", "n1→n3"));
    assert_eq!((&cut.links_cut[..], &cut.nodes[..]), (&[link][..], &["n1".to_owned()][..]));
    assert_eq!(cut.evidence.effect, Effect::Installed, "{}", cut.evidence.note);
    assert_eq!((pause.summary.as_str(), pause.target.as_str()), ("pause n3", "named"));
    assert_healthy(&cluster).await;
}

#[tokio::test]
async fn a_partition_that_nobody_felt_does_not_claim_otherwise() {
    let (cluster, _directory) = start(TestSystem { oddity: Oddity::IsSilent, ..TestSystem::default() }, 3).await;
    let plan = vec![planned(0, partition(Shape::Halves), 0, 20 * MS), planned(1, partition(Shape::Leader), 0, NEVER)];
    let (faults, _) = run_until(plan, &cluster, 2, || true).await;
    for fault in &faults {
        assert_eq!(fault.evidence.effect, Effect::Indeterminate);
        assert_eq!(fault.evidence.numbers["messages_dropped"], 0);
    }
    assert_eq!((faults[1].kind.as_str(), faults[1].target.as_str()), ("one", "one"));
    assert!(faults[1].evidence.note.contains("no leader was known"), "{}", faults[1].evidence.note);
}

#[tokio::test]
async fn killed_nodes_are_gone_and_answer_again() {
    let (cluster, _directory) = start(TestSystem::default(), 3).await;
    let before: Vec<u32> = cluster.nodes().iter().filter_map(|node| cluster.pid(node)).collect();
    let (faults, told) = run_until(vec![planned(0, kill(Target::All), 0, NEVER)], &cluster, 1, || {
        before.iter().all(|pid| !is_alive(*pid))
    })
    .await;
    let fault = &faults[0];
    assert_eq!((fault.summary.as_str(), fault.target.as_str()), ("kill n1 n2 n3", "all"));
    assert_eq!(fault.nodes_down, ["n1", "n2", "n3"]);
    assert_eq!(fault.evidence.effect, Effect::Installed, "{}", fault.evidence.note);
    for (node, pid) in cluster.nodes().iter().zip(before) {
        let number = |what: &str| fault.evidence.numbers[&format!("{node} {what}")];
        assert_eq!((number("pid"), number("signal")), (pid.into(), 9));
        assert_eq!(Some(number("pid after")), cluster.pid(node).map(u64::from));
    }
    assert_eq!(fault.evidence.numbers["answering_again"], 3);
    assert_eq!(told[0].1.evidence.effect, Effect::Installed, "this is known at once");
    assert!(fault.started < fault.healed);
    assert_healthy(&cluster).await;
}

#[tokio::test]
async fn paused_nodes_stand_still_and_go_on() {
    let (cluster, _directory) = start(TestSystem { leader: Some("n3"), ..TestSystem::default() }, 3).await;
    let plan = vec![planned(0, pause(Target::Leader), 0, NEVER)];
    let (faults, _) = run_until(plan, &cluster, 1, || cluster.state("n3") == ProcessState::Stopped).await;
    let fault = &faults[0];
    assert_eq!((fault.summary.as_str(), fault.target.as_str()), ("pause n3", "leader"));
    assert_eq!(fault.nodes_down, ["n3"]);
    assert_eq!(fault.evidence.effect, Effect::Installed, "{}", fault.evidence.note);
    for number in ["processes_stopped", "still_stopped_at_the_end", "running_again"] {
        assert_eq!(fault.evidence.numbers[number], 1, "{number}");
    }
    assert_healthy(&cluster).await;
}

#[tokio::test]
async fn overlapping_faults_are_undone_when_the_last_of_them_ends() {
    let (cluster, _directory) = start(TestSystem::default(), 3).await;
    // A partition would wait while all nodes are dead, so both begin before the kills.
    let plan = vec![
        planned(0, partition(Shape::Halves), 0, NEVER),
        after(0, planned(1, partition(Shape::One), 0, 2500 * MS)),
        after(1, planned(2, pause(Target::All), 0, NEVER)),
        after(2, planned(3, kill(Target::All), 0, 2500 * MS)),
        after(3, planned(4, kill(Target::All), 0, NEVER)),
        after(4, planned(5, pause(Target::One), 0, NEVER)),
    ];
    let is_dead = |node: &String| cluster.state(node) == ProcessState::Dead;
    let told = Told::default();
    let stop = watch::Sender::new(false);
    let stopping = async {
        eventually("the second kill is alone", || told.has("healed", 2)).await;
        assert!(cluster.nodes().iter().all(is_dead), "one of two kills is over, and they are still dead");
        assert!(!cluster.links().links_cut().is_empty(), "one of two partitions is over");
        stop.send_replace(true);
    };
    let (faults, ()) = tokio::join!(run(plan, &cluster, Instant::now(), stop.subscribe(), &told), stopping);
    let ids: Vec<u64> = faults.iter().map(|fault| fault.id).collect();
    assert_eq!(ids, [0, 1, 2, 3, 4, 5]);
    let effects: Vec<Effect> = faults[2..].iter().map(|fault| fault.evidence.effect).collect();
    let note = |id: usize| faults[id].evidence.note.as_str();
    // The second kill finds the nodes dead. It keeps them dead, but has no evidence that it killed any.
    assert_eq!(effects, [Effect::Installed, Effect::Installed, Effect::Indeterminate, Effect::Skipped]);
    assert!(note(3).contains("n1 is left to another fault"), "{}", note(3));
    assert!(note(4).contains("n1: cannot kill it: it is dead"), "{}", note(4));
    assert_eq!(note(5), "no node lived until the end", "who is dead is not paused");
    assert!(faults.iter().filter(|fault| fault.id != 5).all(|fault| fault.healed.is_some()));
    assert_healthy(&cluster).await;
}

#[tokio::test]
async fn a_fault_waits_while_another_has_killed_everybody() {
    let (cluster, _directory) = start(TestSystem::default(), 3).await;
    let plan = vec![
        planned(0, kill(Target::All), 0, 700 * MS),
        after(0, planned(1, pause(Target::One), 0, NEVER)),
        after(0, planned(2, partition(Shape::One), 0, NEVER)),
    ];
    let (faults, told) = run_until(plan, &cluster, 3, || true).await;
    let [kill, pause, partition] = &faults[..] else { panic!("three faults: {faults:?}") };
    assert_eq!(pause.evidence.effect, Effect::Installed, "{}", pause.evidence.note);
    for fault in [pause, partition] {
        assert!(fault.started.expect("it began") >= kill.planned.1, "no node is back before that: {fault:?}");
    }
    assert!(told.iter().all(|(what, _)| *what != "skipped"));
    assert_healthy(&cluster).await;
}

#[tokio::test]
async fn a_drawn_plan_runs_to_its_end_and_leaves_a_healthy_cluster() {
    let (cluster, _directory) = start(TestSystem { leader: Some("n1"), ..TestSystem::default() }, 5).await;
    let test = test(5, &["partition", "kill", "pause"]);
    let plan = plan(&test.with(|base| Test { time_limit_ms: 3000, nemesis_interval_ms: 300, ..base }));
    assert!(plan.len() >= 15, "{} faults", plan.len());
    let (told, stop) = (Told::default(), watch::Sender::new(false));
    let faults = run(plan.clone(), &cluster, Instant::now(), stop.subscribe(), &told).await;
    let planned = faults.iter().map(|fault| (fault.id, fault.planned));
    assert!(planned.eq(plan.iter().map(|fault| (fault.id, (fault.start_ns, fault.end_ns)))));
    for fault in faults.iter().filter(|fault| fault.started.is_some()) {
        assert!(fault.healed.is_some(), "{fault:?}");
    }
    // A busy machine may reach the end of a fault before the fault has an effect, so only its start is certain.
    for nemesis in ["partition", "kill", "pause"] {
        assert!(faults.iter().any(|fault| fault.nemesis == nemesis && fault.started.is_some()), "{faults:#?}");
    }
    assert_healthy(&cluster).await;
}

/// Returns a planned fault of the kind with this name, with these parameters.
fn named(id: u64, name: &str, aim: Aim, parameters: serde_json::Value) -> PlannedFault {
    let kind = FAMILIES.iter().flat_map(|family| family.kinds).find(|kind| kind.name == name).expect("a kind");
    let given = serde_json::from_value(parameters).expect("fields");
    let parameters = Parameters::complete(kind.parameters, &given, id, 1.0).expect("parameters");
    PlannedFault { kind, parameters, ..planned(id, ("kill", aim), 0, NEVER) }
}

#[tokio::test]
async fn nodes_are_restarted_in_turn_or_in_a_loop_and_live_in_the_end() {
    let (cluster, _directory) = start(TestSystem { leader: Some("n2"), ..TestSystem::default() }, 3).await;
    let soon = json!({"down": "1ms", "up": "1ms"});
    for (name, target) in [("rolling-restart", Target::All), ("crash-loop", Target::Leader)] {
        let first: Vec<_> = cluster.nodes().iter().map(|node| cluster.pid(node)).collect();
        let mut seen = std::collections::BTreeSet::new();
        // Every node, or only the leader, must have run as two new processes since the fault began.
        let is_done = || {
            let now = cluster.nodes().iter().map(|node| cluster.pid(node)).zip(&first);
            seen.extend(
                now.enumerate()
                    .filter(|(_, (now, first))| now.is_some() && now != *first)
                    .map(|(n, (now, _))| (n, now)),
            );
            let twice = |node| seen.iter().filter(|(of, _)| *of == node).count() >= 2;
            if target == Target::All { (0..3).all(twice) } else { twice(1) }
        };
        let plan = vec![named(0, name, Aim::Nodes(target), soon.clone())];
        let (faults, _) = run_until(plan, &cluster, 1, is_done).await;
        let Fault { evidence, nodes, healed, .. } = &faults[0];
        assert_eq!((evidence.effect, healed.is_some()), (Effect::Installed, true), "{}", evidence.note);
        assert_eq!(nodes.len(), if target == Target::All { 3 } else { 1 });
        let numbers = &evidence.numbers;
        assert!(numbers["processes_killed"] >= 2 * nodes.len() as u64, "{numbers:?}");
        assert_eq!(numbers["answering_again"], numbers["processes_killed"], "{}", evidence.note);
        assert_healthy(&cluster).await;
    }
}

#[tokio::test]
async fn starved_nodes_run_for_their_share() {
    let (cluster, _directory) = start(TestSystem::default(), 3).await;
    let mut stops = 0;
    let is_done = || {
        stops += usize::from(cluster.nodes().iter().any(|node| cluster.state(node) == ProcessState::Stopped));
        stops >= 20
    };
    let plan = vec![
        named(0, "starve", Aim::Nodes(Target::All), json!({"share": 0.2, "period": "20ms"})),
        // Where the two faults overlap, a node runs only while neither of them stops it.
        PlannedFault { start_ns: 50 * MS, ..planned(1, pause(Target::One), 50, 100 * MS) },
    ];
    let (faults, _) = run_until(plan, &cluster, 1, is_done).await;
    let Fault { evidence, .. } = &faults[0];
    assert_eq!(evidence.effect, Effect::Installed, "{}", evidence.note);
    assert!(evidence.numbers["stops"] >= 3, "{}", evidence.note);
    assert!(evidence.numbers["n1 ran percent"] < 100, "{}", evidence.note);
    assert_healthy(&cluster).await;
}

#[tokio::test]
async fn what_had_no_time_to_begin_is_skipped() {
    let (cluster, _directory) = start(TestSystem::default(), 3).await;
    let (told, stop) = (Told::default(), watch::Sender::new(true));
    let plan = vec![planned(0, kill(Target::One), 0, NEVER)];
    let faults = run(plan, &cluster, Instant::now(), stop.subscribe(), &told).await;
    assert_eq!((faults[0].evidence.effect, faults[0].started), (Effect::Skipped, None));
    assert!(told.has("skipped", 1) && !told.has("started", 1));
    assert_healthy(&cluster).await;
}
