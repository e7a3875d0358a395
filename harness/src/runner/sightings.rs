//! Notes the events of the nodes during the workload, so that a search can aim the faults of later runs at them.

use super::{Clock, watch::FaultLog};
use crate::{
    cluster::{Cluster, Tail},
    disk::{FileEvent, NodeDisk},
    nemesis::{Event, Sighting, counted_events},
    pattern::constant_part,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    future::pending,
    time::Duration,
};

const INTERVAL: Duration = Duration::from_millis(50);
/// The greatest number of sightings in a run, and of lines that are read from a node in one interval.
const SIGHTINGS_MAX: usize = 20_000;
const LINES_MAX: usize = 200;

/// Notes each event of a node once between two starts or heals of faults, for as long as it is polled.
pub(super) async fn note(cluster: &Cluster, clock: Clock, log: &FaultLog<'_>, all: &mut Vec<Sighting>) -> Infallible {
    if !cluster.test().notes_events {
        return pending().await;
    }
    let mut nodes: Vec<_> =
        cluster.nodes().iter().map(|node| (node, Tail::from_end(cluster.outputs(node)), cluster.pid(node))).collect();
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
        for (node, output, last_pid) in &mut nodes {
            let files = cluster.disk(node).map(NodeDisk::take_seen).unwrap_or_default().into_iter();
            let moments = |(action, file): (_, String)| {
                [false, true].map(|is_done| Event::File(FileEvent { action, is_done, file: file.clone() }))
            };
            let mut events: Vec<Event> = files.flat_map(moments).collect();
            let lines = output.lines();
            // An indented line continues a message, as those of a stack trace do.
            let messages = lines.lines().filter(|line| !line.starts_with(char::is_whitespace));
            events.extend(messages.take(LINES_MAX).filter_map(constant_part).map(Event::Line));
            for (event, count) in counted_events(cluster, node) {
                events.extend((counts.insert((*node, event.clone()), count).unwrap_or(0) < count).then_some(event));
            }
            let (pid, leads) = (cluster.pid(node), leader.as_ref() == Some(node));
            events.extend((std::mem::replace(last_pid, pid) != pid && pid.is_some()).then_some(Event::Start));
            match before.as_ref().map(|before| (before == *node, leads)) {
                Some((false, true)) => events.push(Event::Role("leader")),
                Some((true, false)) => events.push(Event::Role("follower")),
                _ => {}
            }
            for event in events {
                if all.len() < SIGHTINGS_MAX && noted.insert((*node, event.clone())) {
                    all.push(Sighting { time: clock.now(), node: (*node).clone(), leads, event });
                }
            }
        }
        cluster.sleep(INTERVAL).await;
    }
}
