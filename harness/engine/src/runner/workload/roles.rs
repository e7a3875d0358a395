//! Records the roles of nodes that write no traces, as they report them when they are asked. Between two requests, a
//! role may have been won and lost again. So the record has only some of the elections.

use crate::{
    checker::{Budget, CheckResult, Checker, ElectionsRule, NodeTrace, OnPrefix, Record},
    cluster::Cluster,
    history::trace::{Role, TraceEvent, TraceEventKind},
    store::RunDir,
    system::NodeStatus,
    world::Life,
};
use serde::{
    Deserialize, Serialize,
    de::value::{Error, StrDeserializer},
};
use std::{
    collections::BTreeMap,
    fs::{self, OpenOptions},
    io::{self, Write},
};

/// Writes a line to a node's file whenever its role has changed, in the format of a trace. The field `since` is the time
/// at which the node was last asked and had its former role: the change lies between that time and `t`.
pub(crate) struct RoleRecord<'a> {
    run: &'a RunDir,
    known: BTreeMap<String, Known>,
}

/// The last answer of a node.
struct Known {
    kind: TraceEventKind,
    /// The process that gave it. The first answer of another process is a change, whatever the role.
    life: Option<Life>,
    asked: u64,
}

#[derive(Serialize)]
struct Line<'a> {
    #[serde(flatten)]
    event: &'a TraceEvent,
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<u64>,
}

impl<'a> RoleRecord<'a> {
    pub(crate) fn new(run: &'a RunDir) -> RoleRecord<'a> {
        RoleRecord { run, known: BTreeMap::new() }
    }

    /// Records the answers of the nodes to a request for their status, which lasted from `asked` to `t` on the
    /// machine's clock.
    pub(crate) fn record(
        &mut self,
        [asked, t]: [u64; 2],
        cluster: &Cluster,
        statuses: &[(String, io::Result<NodeStatus>)],
    ) -> io::Result<()> {
        for (node, status) in statuses {
            let life = cluster.life(node);
            let kind = match (life, status) {
                // Only a role ends a stop, so a node without roles would seem to stay down.
                (None, _) => self.known.contains_key(node).then_some(TraceEventKind::Stop {}),
                (_, Ok(status)) => role(status),
                _ => None,
            };
            if let Some(kind) = kind {
                self.write(node, life, asked, TraceEvent { t, kind })?;
            }
        }
        Ok(())
    }

    fn write(&mut self, node: &str, life: Option<Life>, asked: u64, event: TraceEvent) -> io::Result<()> {
        let before = self.known.insert(node.to_owned(), Known { kind: event.kind.clone(), life, asked });
        if before.as_ref().is_some_and(|before| before.kind == event.kind && before.life == life) {
            return Ok(());
        }
        let line = Line { event: &event, since: before.map(|before| before.asked) };
        let mut file = OpenOptions::new().create(true).append(true).open(self.run.node_roles(node))?;
        file.write_all(format!("{}\n", serde_json::to_string(&line)?).as_bytes())
    }
}

/// Judges the number of elections by the terms in which the nodes have reported that they lead.
pub(crate) struct ReportedElections {
    pub rule: ElectionsRule,
    pub run: RunDir,
}

impl Checker for ReportedElections {
    fn name(&self) -> &'static str {
        self.rule.name()
    }

    fn on_prefix(&self) -> OnPrefix {
        self.rule.on_prefix()
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        let read = |node: &String| {
            let text = fs::read_to_string(self.run.node_roles(node)).unwrap_or_default();
            let lines =
                (1..).zip(text.lines()).filter_map(|(number, line)| Some((number, serde_json::from_str(line).ok()?)));
            NodeTrace { node: node.clone(), lines: lines.collect(), broken: Vec::new() }
        };
        let mut traces: Vec<NodeTrace> = record.nodes.iter().chain(&record.spares).map(read).collect();
        let term_led = |event: &TraceEvent| match event.kind {
            TraceEventKind::Role { role: Role::Leader, term } if term > 0 => Some(term),
            _ => None,
        };
        let Some(first) = traces.iter().flat_map(|trace| &trace.lines).filter_map(|(_, event)| term_led(event)).min()
        else {
            return CheckResult::not_judged("no node has reported a term in which it leads".to_owned());
        };
        // The first leader was elected before the clients started, and has only been asked later.
        let events = traces.iter_mut().flat_map(|trace| &mut trace.lines).map(|(_, event)| event);
        events.filter(|event| term_led(event) == Some(first)).for_each(|event| event.t = 0);
        let Record { epoch, workload_end, election_timeout, .. } = *record;
        let faults = record.faults.clone();
        self.rule.check(&Record { traces, faults, epoch, workload_end, election_timeout, ..Record::default() }, budget)
    }
}

fn role(status: &NodeStatus) -> Option<TraceEventKind> {
    let role = Role::deserialize(StrDeserializer::<Error>::new(&status.role)).ok()?;
    Some(TraceEventKind::Role { role, term: status.term })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_term_after_the_first_one_is_an_election() {
        let judged = |terms: &[u64]| {
            let directory = tempfile::tempdir().expect("a directory");
            let run = RunDir::new(directory.path());
            fs::create_dir_all(run.node("n1")).expect("a directory");
            let mut roles = RoleRecord::new(&run);
            for (t, &term) in (101..).zip(terms) {
                roles
                    .write("n1", None, t, TraceEvent { t, kind: TraceEventKind::Role { role: Role::Leader, term } })
                    .expect("a file");
            }
            let record = Record { nodes: vec!["n1".into()], epoch: 100, workload_end: 100, ..Record::default() };
            let result = ReportedElections { rule: ElectionsRule { most: 1 }, run: run.clone() }
                .check(&record, Budget::default());
            (result.counts.get("elections").copied(), result.violations.len())
        };
        assert_eq!([judged(&[2, 5]), judged(&[2, 5, 6]), judged(&[0])], [(Some(1), 0), (Some(2), 1), (None, 0)]);
    }

    #[test]
    fn a_role_is_written_when_it_or_the_process_changes() {
        let directory = tempfile::tempdir().expect("a directory");
        let run = RunDir::new(directory.path());
        fs::create_dir_all(run.node("n1")).expect("a directory");
        let mut record = RoleRecord::new(&run);
        for (t, number, name, term) in
            [(11, 7, "follower", 2), (21, 7, "follower", 2), (31, 7, "leader", 3), (41, 8, "leader", 3)]
        {
            let status = NodeStatus { role: name.to_owned(), term, ..NodeStatus::default() };
            let kind = role(&status).expect("a role");
            record.write("n1", Some(Life { pid: 1, number }), t - 1, TraceEvent { t, kind }).expect("a file");
        }
        assert_eq!(
            fs::read_to_string(run.node_roles("n1")).expect("a file"),
            "{\"t\":11,\"e\":\"role\",\"role\":\"follower\",\"term\":2}\n\
             {\"t\":31,\"e\":\"role\",\"role\":\"leader\",\"term\":3,\"since\":20}\n\
             {\"t\":41,\"e\":\"role\",\"role\":\"leader\",\"term\":3,\"since\":30}\n"
        );
        assert_eq!(role(&NodeStatus::default()), None);
    }
}
