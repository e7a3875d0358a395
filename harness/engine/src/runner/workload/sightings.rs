//! Notes the events of the nodes during the workload, so that a search can aim the faults of later runs at them.

use crate::{
    cluster::{Cluster, Tail},
    disk::{FileEvent, NodeDisk},
    nemesis::{Event, Sighting, counted_events},
    pattern::constant_part,
    runner::{Clock, watch::FaultLog},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    future::pending,
    time::Duration,
};

const INTERVAL: Duration = Duration::from_millis(50);
/// The greatest number of sightings in a run, and of lines that are read from a node in one interval.
const SIGHTINGS_MAX: usize = 20_000;
const LINES_MAX: usize = 200;

/// Notes each event of a node once between two starts or heals of faults, for as long as it is polled.
pub(crate) async fn note(cluster: &Cluster, clock: Clock, log: &FaultLog<'_>, all: &mut Vec<Sighting>) -> ! {
    if !cluster.test().notes_events {
        pending::<!>().await;
    }
    let mut nodes: Vec<_> = cluster
        .nodes()
        .iter()
        .filter(|node| !cluster.is_dependency(node))
        .map(|node| (node, Tail::from_end(cluster.outputs(node)), cluster.life(node)))
        .collect();
    let (mut leader, mut in_force, mut noted) = (None, Vec::new(), BTreeSet::new());
    let so_far = |node| {
        counted_events(cluster, String::as_str(node)).into_iter().map(move |(event, count)| ((node, event), count))
    };
    let mut counts = BTreeMap::from_iter(cluster.nodes().iter().flat_map(so_far));
    loop {
        let before = std::mem::replace(&mut leader, cluster.leaders().pop().map(|(_, leader)| leader));
        if std::mem::replace(&mut in_force, log.in_force()) != in_force {
            noted.clear();
        }
        for (node, output, last_life) in &mut nodes {
            let (life, leads) = (cluster.life(node), leader.as_ref() == Some(node));
            let mut note = |event: Event, exact: &dyn Fn() -> Option<u64>| {
                if all.len() < SIGHTINGS_MAX && noted.insert((*node, event.clone())) {
                    let time = exact().map_or_else(|| clock.now(), |time| time.saturating_sub(clock.epoch()));
                    all.push(Sighting { time, node: (*node).clone(), leads, event });
                }
            };
            for ((action, file), time) in cluster.disk(node).map(NodeDisk::take_seen).unwrap_or_default() {
                for is_done in [false, true] {
                    note(Event::File(FileEvent { action, is_done, file: file.clone() }), &|| Some(time));
                }
            }
            for (file, mut end, bytes) in output.parts() {
                let lines = bytes.split_inclusive(|byte| *byte == b'\n').map(|line| {
                    end += line.len() as u64;
                    (String::from_utf8_lossy(line), end)
                });
                // An indented line continues a message, as those of a stack trace do.
                for (line, end) in lines.filter(|(line, _)| !line.starts_with(char::is_whitespace)).take(LINES_MAX) {
                    if let Some(pattern) = constant_part(line.trim_end_matches(['\r', '\n'])) {
                        note(Event::Line(pattern), &|| simulator::guest::grown_at(&file, end));
                    }
                }
            }
            for (event, now) in counted_events(cluster, node) {
                if counts.insert((*node, event.clone()), now).unwrap_or_default().count < now.count {
                    note(event, &|| Some(now.last));
                }
            }
            if std::mem::replace(last_life, life) != life && life.is_some() {
                note(Event::Start, &|| None);
            }
            match before.as_ref().map(|before| (before == *node, leads)) {
                Some((false, true)) => note(Event::Role("leader"), &|| None),
                Some((true, false)) => note(Event::Role("follower"), &|| None),
                _ => {}
            }
        }
        // A simulation tells the exact times of most events.
        cluster.sleep(if cluster.test().deterministic { 3 * INTERVAL } else { INTERVAL }).await;
    }
}
