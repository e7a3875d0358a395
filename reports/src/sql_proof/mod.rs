//! The proof of a violation as SQL: the schema, and the statements of a few sessions side by side, with their answers.

mod text;

pub use text::text;

use crate::{fault_row::named, run::Run, text::at, violations::violations};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{BufRead, BufReader},
};
use whitewater_model::{
    checker::{Results, Violation, Witness, WitnessOperation},
    store::{RunDir, Sender, Statement, Subject, read_json},
    verdict::INTEGRITY,
};

/// The number of the last jobs, and of the last batches, that a proof shows.
const JOBS_MAX: usize = 3;
/// The number of other writers of its row that a proof shows.
const WRITERS_MAX: usize = 2;
/// The number of sessions that fit side by side. Further ones share the columns.
pub const COLUMNS_MAX: usize = 4;

pub const LEGEND: &str = "Each key is a row of ww_lists: k7 has the id 7. Transactions append unique numbers to its list, and n \
    counts them. Only statements that are then undone write the number 0. Audits run at REPEATABLE READ. Statements and answers \
    are in the order in which the client sent and got them. Sessions marked as nearby may be unrelated; all others that ran \
    at the same time are left out.";

#[derive(Default)]
pub struct Proofs<'a> {
    pub schema: Vec<Sent>,
    pub settings: Vec<Sent>,
    /// For the first violation of each property. That of a search's finding comes first, then those with fewer sessions.
    pub proofs: Vec<Proof<'a>>,
}

pub struct Proof<'a> {
    pub violation: &'a Violation,
    pub sessions: Vec<String>,
    pub lines: Vec<Line>,
    /// A sentence for each fault that had begun.
    pub faults: Vec<String>,
}

/// A statement, its answer, or both if no other session did anything between them.
pub struct Line {
    pub time: u64,
    pub session: usize,
    pub sql: Option<String>,
    pub answer: Option<String>,
}

#[derive(Clone)]
pub struct Sent {
    pub sql: String,
    pub answer: String,
    node: String,
    sent_ns: u64,
    answered_ns: u64,
}

/// The units that belong to a violation, as far as the statements have been read.
struct Units<'a> {
    violation: &'a Violation,
    /// The operations of the witness that have not been met yet.
    awaited: Vec<&'a WitnessOperation>,
    /// The start of the first operation. Damage may be from any earlier job.
    since: u64,
    names: BTreeMap<u64, String>,
    jobs: BTreeSet<u64>,
    batches: BTreeSet<u64>,
    /// The row that has a wrong value. The operations that prove this often lack the write that has caused it.
    row: Option<u64>,
    /// The end of the first operation, or the time of an audit's finding.
    moment: u64,
    /// The other writers of the row that are nearest to that time: the distance in ns, the unit and the sender.
    writers: Vec<(u64, u64, Sender)>,
}

impl<'a> Units<'a> {
    fn of(checker: &str, violation: &'a Violation) -> Option<Units<'a>> {
        let (awaited, row) = match &violation.witness {
            Witness::Operations { operations, key, order, .. } => {
                let row = key.strip_prefix('k').and_then(|id| id.parse().ok());
                (Vec::from_iter(operations), row.filter(|_| order.edges.len() < 2))
            }
            // A reduced case has no time, and its explanation has its statements.
            _ if checker == INTEGRITY && violation.time.is_some() => (Vec::new(), None),
            _ => return None,
        };
        let since = awaited.iter().map(|operation| operation.start).min().unwrap_or(0);
        let moment = awaited.iter().filter_map(|operation| operation.end).min().or(violation.time).unwrap_or(0);
        Some(Units {
            violation,
            awaited,
            since,
            names: BTreeMap::new(),
            jobs: BTreeSet::new(),
            batches: BTreeSet::new(),
            row,
            moment,
            writers: Vec::new(),
        })
    }

    fn note(&mut self, &Statement { sender, unit, sent_ns, answered_ns, row, .. }: &Statement<'_>) {
        if sender == Sender::Audit && self.names.contains_key(&unit) {
            self.row = self.row.or(row);
        }
        let is_its = |it: &&WitnessOperation| {
            sender == Sender::Client(it.process) && (it.start..=it.end.unwrap_or(u64::MAX)).contains(&sent_ns)
        };
        let usual_name = || name_of(sender);
        if let Some(position) = self.awaited.iter().position(is_its) {
            let operation = self.awaited.remove(position);
            self.names
                .insert(unit, operation.name.clone().filter(|_| operation.is_transaction()).unwrap_or_else(usual_name));
        } else if self.violation.witness == Witness::None && self.violation.time == Some(answered_ns) {
            self.names.insert(unit, usual_name());
        } else if answered_ns >= self.since && Some(sent_ns) <= self.violation.time {
            match sender {
                Sender::Maintenance => _ = self.jobs.insert(unit),
                Sender::Batch => _ = self.batches.insert(unit),
                _ => {}
            }
        }
    }

    fn note_writer(&mut self, &Statement { sender, unit, sent_ns, answered_ns, row, .. }: &Statement<'_>) {
        let is_writer = row.is_some() && row == self.row && sender != Sender::Audit;
        let is_known = || self.names.contains_key(&unit) || self.writers.iter().any(|(_, known, _)| *known == unit);
        if is_writer && Some(sent_ns) <= self.violation.time && !is_known() {
            self.writers.push((answered_ns.abs_diff(self.moment), unit, sender));
            self.writers.sort_by_key(|(distance, ..)| *distance);
            self.writers.truncate(WRITERS_MAX);
        }
    }

    /// Returns each unit with the name of its session.
    fn all(&self) -> Vec<(u64, String)> {
        let mut all = Vec::from_iter(self.names.clone());
        all.sort_by_key(|(_, name)| (name.len(), name.clone()));
        let nearby = |sender| format!("nearby: {}", name_of(sender));
        all.extend(self.writers.iter().map(|(_, unit, sender)| (*unit, nearby(*sender))));
        for (units, sender) in [(&self.jobs, Sender::Maintenance), (&self.batches, Sender::Batch)] {
            let last = units.iter().rev().take(JOBS_MAX).filter(|unit| !self.names.contains_key(unit));
            all.extend(last.map(|unit| (*unit, nearby(sender))));
        }
        all
    }
}

fn name_of(sender: Sender) -> String {
    if let Sender::Client(process) = sender { format!("process {process}") } else { sender.to_string() }
}

/// Returns whether the report of a run has a proof. It is rendered after the verdict is printed.
pub fn is_expected(run: &RunDir, results: &Results) -> bool {
    run.statements().exists() && violations(results).into_iter().any(|(checker, it)| Units::of(checker, it).is_some())
}

/// The file may be larger than the memory. A run without it has no statements.
fn for_each_statement(run: &Run, mut visit: impl FnMut(&Statement<'_>)) {
    let Ok(file) = File::open(run.dir.statements()) else { return };
    for line in BufReader::new(file).lines().map_while(Result::ok) {
        Statement::parse(&line).iter().for_each(&mut visit);
    }
}

impl Proofs<'_> {
    pub fn of(run: &Run) -> Proofs<'_> {
        let mut properties = BTreeSet::new();
        let firsts = run.violations().into_iter().filter(|(_, violation)| properties.insert(&violation.property));
        let mut all = Vec::from_iter(firsts.filter_map(|(checker, violation)| Units::of(checker, violation)));
        if all.is_empty() {
            return Proofs::default();
        }
        let (mut schema, mut settings) = (None, None);
        for_each_statement(run, |statement| match statement.sender {
            Sender::Schema => schema = Some(statement.unit),
            // The last session before the load has had no fault, and has the settings of the features.
            Sender::Settings if statement.sent_ns == 0 => settings = Some(statement.unit),
            _ => all.iter_mut().for_each(|units| units.note(statement)),
        });
        all.retain(|units| !units.names.is_empty());
        let subject = read_json::<Subject>(&run.dir.subject()).map(|it| it.summary).unwrap_or_default();
        all.sort_by_key(|units| (units.violation.summary != subject, units.names.len()));
        for_each_statement(run, |statement| all.iter_mut().for_each(|units| units.note_writer(statement)));

        let wanted = all.iter().flat_map(Units::all).map(|(unit, _)| unit).chain(schema).chain(settings);
        let mut sent = BTreeMap::from_iter(wanted.map(|unit| (unit, Vec::new())));
        for_each_statement(run, |&Statement { unit, sent_ns, answered_ns, node, sql, answer, .. }| {
            if let Some(statements) = sent.get_mut(&unit) {
                statements.push(Sent {
                    sql: sql.into(),
                    answer: answer.into(),
                    node: node.into(),
                    sent_ns,
                    answered_ns,
                });
            }
        });
        let proofs = all.iter().map(|units| Proof::new(run, units, &sent)).collect();
        let [schema, settings] =
            [schema, settings].map(|unit| unit.and_then(|unit| sent.remove(&unit)).unwrap_or_default());
        Proofs { schema, settings, proofs }
    }
}

impl<'a> Proof<'a> {
    fn new(run: &Run, units: &Units<'a>, sent: &BTreeMap<u64, Vec<Sent>>) -> Proof<'a> {
        let (mut sessions, mut lines) = (Vec::new(), Vec::new());
        for (unit, name) in units.all() {
            for Sent { sql, answer, node, sent_ns, answered_ns } in sent[&unit].iter().cloned() {
                let name = format!("{name} at {node}");
                let session = sessions.iter().position(|known| *known == name).unwrap_or(sessions.len());
                sessions.extend((session == sessions.len()).then_some(name));
                lines.push(Line { time: sent_ns, session, sql: Some(sql), answer: None });
                lines.push(Line { time: answered_ns, session, sql: None, answer: Some(answer) });
            }
        }
        lines.sort_by_key(|line| line.time);
        lines.dedup_by(|later, earlier| {
            let is_answer = later.session == earlier.session && later.sql.is_none() && earlier.answer.is_none();
            if is_answer {
                earlier.answer = later.answer.take();
            }
            is_answer
        });
        let end = lines.last().map_or(0, |line| line.time);
        let begun = run.faults.iter().filter_map(|fault| Some((fault.started.filter(|start| *start <= end)?, fault)));
        let faults = begun.map(|(start, fault)| format!("Fault at {}: {}.", at(start), named(fault))).collect();
        Proof { violation: units.violation, sessions, lines, faults }
    }

    pub fn headings(&self) -> Vec<String> {
        let heading =
            |column| Vec::from_iter(self.sessions.iter().skip(column).step_by(COLUMNS_MAX).cloned()).join("; ");
        (0..self.sessions.len().min(COLUMNS_MAX)).map(heading).collect()
    }

    /// Returns the paragraphs of a line. The first names its session if that shares its column.
    pub fn paragraphs(&self, line: &Line) -> Vec<String> {
        let name = (self.sessions.len() > COLUMNS_MAX).then(|| format!("[{}]", self.sessions[line.session]));
        // A comment of the client has no answer.
        if line.answer.as_deref() == Some("") {
            return name.into_iter().chain(line.sql.clone()).collect();
        }
        let sql = line.sql.as_ref().map(|sql| format!("{sql};"));
        name.into_iter().chain(sql).chain(line.answer.as_ref().map(|answer| format!("-- {answer}"))).collect()
    }
}
