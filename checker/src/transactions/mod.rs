//! Checks whether transactions are strictly serializable: whether one order of all transactions fits their reads and
//! real time. If there is none, reports the anomalies, and which weaker consistency models may still hold.
//!
//! The method is that of Elle (Kingsbury and Alvaro, *Elle: Inferring Isolation Anomalies from Experimental
//! Observations*, VLDB 2020). The reads show the order of versions. The order of versions shows which transaction must
//! come before which (`graph`). A cycle proves that there is no order (`cycles`). Every reported anomaly is certain:
//! it follows from the observed reads alone. Where the reads leave the order of versions open, a search tries the
//! possible orders (`exact`). If it runs out of steps, the history is valid, and the summary says what is left open.
//!
//! Without that search, the check takes time linear in the length of the history, except for sorting. When a cycle is
//! described, each of its edges is derived again from the transactions themselves. If that fails, it is an error of
//! this checker, and the cycle does not count as an anomaly.

#[doc(hidden)]
pub mod anomaly;
pub(crate) mod broken;
mod components;
mod cycles;
mod evidence;
mod exact;
mod explain;
mod findings;
mod fresh;
#[doc(hidden)]
pub mod graph;
pub mod history;
mod isolation;
mod key_type;
mod list_append;
pub mod models;
mod order;
mod reading;
mod rw_register;
mod tell;
mod zones;

#[doc(hidden)]
pub use crate::deprecated::transactions::*;
#[doc(hidden)]
pub use fresh::Fresh;
pub use history::History;
pub use isolation::Isolation;
pub use key_type::KeyType;
pub use reading::read;

use super::{Budget, CheckResult, Checker, OnPrefix, Record, Verdict, verdict::CONTRADICTIONS};
use crate::history::Outcome;
use crate::ordering::{INCOMPLETE, Steps};
use anomaly::Anomaly;
pub(crate) use anomaly::Order;
use broken::{Broken, forbids};
use cycles::{Cycle, Search};
use exact::Exact;
use findings::{Finding, Findings};
use graph::{Edges, Graph, reason};
use list_append::Lists;
use models::Model;
use rw_register::Registers;
use std::collections::BTreeMap;

/// The name of the checkers in the results.
const NAME: &str = "transactions";

const REPEATED: &str = "a value is written twice";

/// The maximum number of edges that are examined in order to find short and specific cycles.
const SEARCH_STEPS_MAX: u64 = 10_000_000;
/// The same for cycles with predicates. They have steps of their own, because the others may use up theirs.
const PHANTOM_STEPS_MAX: u64 = 1_000_000;

/// The checker for transactions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Transactions {
    /// The type of the keys.
    pub kind: KeyType,
}

/// The result of judging a history.
#[derive(Debug, Default)]
pub struct Judgement {
    /// The model that was promised, or `None` if every anomaly is a violation.
    pub(super) promised: Option<Model>,
    /// The promise that demands more than that model, if there is one.
    fresh: Option<Fresh>,
    /// The anomalies that are violations.
    pub(super) findings: Findings,
    /// The number of findings of each anomaly that the promised model allows.
    pub(super) allowed: BTreeMap<Anomaly, u64>,
    pub(super) broken: Broken,
    /// The reason why the history was not judged completely.
    pub(super) undecided: Option<String>,
    /// Whether the search for an order was needed, and ran out of steps or has no rule for some answers.
    pub(super) is_incomplete: bool,
    /// The number of cycles whose edges could not be derived again.
    pub(super) contradictions: u64,
    edges: u64,
}

impl Judgement {
    /// Returns the verdict: invalid if there is an anomaly, and unknown if the history was not judged completely.
    pub fn verdict(&self) -> Verdict {
        match (self.findings.counts.is_empty(), self.undecided.is_none() && self.contradictions == 0) {
            (false, _) => Verdict::Invalid,
            (true, true) => Verdict::Valid,
            (true, false) => Verdict::Unknown,
        }
    }

    /// Returns the number of anomalies found, by name.
    pub fn anomalies(&self) -> BTreeMap<String, u64> {
        let mut names = BTreeMap::new();
        for (anomaly, count) in &self.findings.counts {
            *names.entry(anomaly.name()).or_default() += count;
        }
        names
    }

    /// Returns the models that the history violates. All others may hold.
    pub fn broken(&self) -> &Broken {
        &self.broken
    }

    /// Returns whether a valid verdict leaves some orders unexamined.
    #[doc(hidden)]
    pub fn is_incomplete(&self) -> bool {
        self.is_incomplete
    }

    fn promise_name(&self) -> Option<&'static str> {
        self.fresh.map(Fresh::promise_name).or(self.promised.map(Model::name))
    }

    /// Adds the result of the search for an order.
    fn add(&mut self, exact: Exact) {
        match exact {
            Exact::Kept => {}
            Exact::OutOfSteps | Exact::KeptWithoutRows => self.is_incomplete = true,
            Exact::Contradiction => self.contradictions += 1,
            Exact::Broken(finding) => {
                self.broken.add(finding.anomaly, false);
                self.findings.add(finding.anomaly, || finding);
            }
        }
    }

    /// Moves the anomalies that the model allows from the findings to `allowed`.
    fn allow(&mut self, model: Model, inferred: bool) {
        let Findings { told, counts } = &mut self.findings;
        told.retain(|finding| forbids(model, finding.anomaly, inferred));
        self.allowed.extend(counts.iter().filter(|(anomaly, _)| !forbids(model, **anomaly, inferred)));
        counts.retain(|anomaly, _| !self.allowed.contains_key(anomaly));
        if counts.contains_key(&Anomaly::GarbageRead) {
            self.broken.add_all();
        }
        if self.allowed.contains_key(&Anomaly::IncompatibleOrder) {
            let reason = "reads contradict each other about the order of a list, so a cycle of writes may be hidden";
            self.undecided.get_or_insert(reason.to_owned());
        }
    }
}

/// The order of versions as it follows from the reads, for each type of key.
enum Versions<'a> {
    Lists(Lists<'a>),
    Registers(Registers<'a>),
}

impl<'a> Versions<'a> {
    fn new(history: &'a History, promised: Option<Model>) -> Versions<'a> {
        match history.kind() {
            KeyType::ListAppend => Versions::Lists(Lists::new(history, promised == Some(Model::ReadUncommitted))),
            KeyType::RwRegister => Versions::Registers(Registers::new(history)),
        }
    }

    fn depend(&mut self, promised: Option<Model>, sessions: &[u64], edges: &mut Edges) {
        match self {
            Versions::Lists(lists) => {
                if promised == Some(Model::ReadUncommitted) {
                    lists.distrust_reads();
                }
                lists.depend(edges);
            }
            Versions::Registers(registers) => {
                registers.depend(edges);
                // In the other models, the order of sessions does not count, or real time implies it.
                if let Some(Model::StrongSessionSnapshotIsolation | Model::StrongSessionSerializable) = promised {
                    registers.depend_in_sessions(sessions, edges);
                }
            }
        }
    }

    fn is_there(&self, id: u32) -> bool {
        match self {
            Versions::Lists(lists) => lists.is_there(id),
            Versions::Registers(registers) => registers.is_there(id),
        }
    }

    fn why(&self, ids: (u32, u32), why: u8, names: (&str, &str)) -> Option<(u32, String)> {
        match self {
            Versions::Lists(lists) => lists.why(ids, why, names),
            Versions::Registers(registers) => registers.why(ids, why, names),
        }
    }

    fn take_findings(&mut self) -> Findings {
        match self {
            Versions::Lists(lists) => std::mem::take(&mut lists.findings),
            Versions::Registers(registers) => std::mem::take(&mut registers.findings),
        }
    }
}

/// Judges a history.
pub fn judge(history: &History, budget: Budget) -> Judgement {
    let processes: Vec<u64> = history.ids().map(|id| history.transaction(id).process).collect();
    judge_by(history, None, &processes, budget)
}

/// Judges a history by the model that was promised, if any. `sessions` has the session of each transaction.
fn judge_by(history: &History, promised: Option<Model>, sessions: &[u64], budget: Budget) -> Judgement {
    // An estimate before the graph is built: each operation adds at most two edges, except where the order of versions
    // is unknown. Real time and the order of processes add four edges per transaction.
    let (nodes, edges) = (2 * history.len(), 2 * history.operations() + 4 * history.len());
    if let Some(reason) = too_large(history, nodes, edges, budget) {
        return Judgement { undecided: Some(reason), ..Judgement::default() };
    }
    if history.repeat().is_some() {
        return judge_with_repeats(history, promised, sessions, budget);
    }
    let mut versions = Versions::new(history, promised);
    let mut edges = Edges::new(history.len());
    versions.depend(promised, sessions, &mut edges);
    order::processes(history, sessions, |id| versions.is_there(id), &mut edges);
    order::real_time(history, |id| versions.is_there(id), &mut edges);
    let graph = edges.graph(history.len());
    let undecided = too_large(history, graph.nodes(), graph.edges(), budget);
    let mut judgement = Judgement { promised, edges: graph.edges() as u64, undecided, ..Judgement::default() };
    let has_cycles = judgement.undecided.is_none() && !cycles::is_free(&graph);
    let found = if has_cycles { circles(history, &graph, &versions, budget, &mut judgement) } else { Vec::new() };
    judgement.findings = versions.take_findings();
    found.into_iter().for_each(|finding| judgement.findings.add(finding.anomaly, || finding));
    let inferred = history.kind() == KeyType::RwRegister;
    for anomaly in judgement.findings.counts.keys() {
        judgement.broken.add(*anomaly, inferred);
    }
    if let Some(model) = promised {
        judgement.allow(model, inferred);
    }
    let model = promised.unwrap_or(Model::StrictSerializable);
    if judgement.verdict() == Verdict::Valid && exact::is_needed(&versions, model, has_cycles) {
        judgement.add(exact::search(history, (&graph, Some(&versions)), model, Steps::of(budget)));
    }
    judgement
}

/// Judges a history in which a value is written more than once. A read then does not identify its writer, so only the
/// search can decide.
fn judge_with_repeats(history: &History, promised: Option<Model>, sessions: &[u64], budget: Budget) -> Judgement {
    let (model, mut edges) = (promised.unwrap_or(Model::StrictSerializable), Edges::new(history.len()));
    let may_count = |id| history.transaction(id).outcome != Outcome::Fail;
    order::processes(history, sessions, may_count, &mut edges);
    order::real_time(history, may_count, &mut edges);
    let graph = edges.graph(history.len());
    let mut judgement = Judgement { promised, edges: graph.edges() as u64, ..Judgement::default() };
    let is_decidable = exact::allows_repeats(model) && !history.has_rows();
    match is_decidable.then(|| exact::search(history, (&graph, None), model, Steps::of(budget))) {
        None | Some(Exact::OutOfSteps) => judgement.undecided = Some(REPEATED.to_owned()),
        Some(exact) => judgement.add(exact),
    }
    judgement
}

fn too_large(history: &History, nodes: usize, edges: usize, budget: Budget) -> Option<String> {
    let (transactions, needs) = (history.len(), history.bytes() + Graph::bytes(nodes, edges));
    if needs > budget.bytes || nodes.max(edges) >= i32::MAX as usize {
        let (needs, have) = (needs >> 20, budget.bytes >> 20);
        return Some(format!(
            "{transactions} transactions need {needs} MiB, and there are {have}; judge fewer at a time"
        ));
    }
    let steps = (nodes + edges) as u64;
    (steps > budget.steps).then(|| {
        format!("{transactions} transactions take {steps} steps, and there are {}; a larger budget helps", budget.steps)
    })
}

/// Searches for cycles, first of dependencies alone. Cycles that need the order of processes or real time are reported
/// only if they rule out further models.
fn circles(
    history: &History,
    graph: &Graph,
    versions: &Versions<'_>,
    budget: Budget,
    judgement: &mut Judgement,
) -> Vec<Finding> {
    let mut search = Search::new(graph, budget.steps.min(SEARCH_STEPS_MAX));
    let (mut broken, mut cycles) = (Broken::default(), Vec::new());
    let levels =
        [(0, Order::Plain), (reason::PROCESS, Order::Process), (reason::PROCESS | reason::REALTIME, Order::RealTime)];
    for (besides, order) in levels {
        let mut of_level = search.cycles(besides);
        if order == Order::Plain && history.has_rows() {
            of_level.extend(Search::new(graph, budget.steps.min(PHANTOM_STEPS_MAX)).phantoms());
        }
        for cycle in of_level {
            let anomaly = cycle.anomaly();
            let is_of_level = matches!(anomaly, Anomaly::Cycle(_, of) | Anomaly::Phantom(_, of) if of == order);
            if is_of_level && (broken.add(anomaly, history.kind() == KeyType::RwRegister) || order == Order::Plain) {
                cycles.push(cycle);
            }
        }
    }
    if history.kind() == KeyType::RwRegister
        && !broken.has(Model::ConsistentView)
        && let Some(cycle) = search.fractured()
    {
        broken.add(cycle.anomaly(), true);
        cycles.push(cycle);
    }
    if let Some(model) = judgement.promised.filter(|model| !broken.has(*model)) {
        cycles.extend(forbidden_cycle(history, graph, (model, budget), judgement));
    }
    let found: Vec<Finding> = cycles.iter().filter_map(|cycle| tell::circle(history, versions, cycle)).collect();
    judgement.contradictions += (cycles.len() - found.len()) as u64;
    found
}

/// Returns a cycle that the model forbids, if there is one.
fn forbidden_cycle(
    history: &History,
    graph: &Graph,
    (model, budget): (Model, Budget),
    judgement: &mut Judgement,
) -> Option<Cycle> {
    let Ok(cycles) = Search::new(graph, budget.steps).forbidden(model) else {
        let steps = budget.steps;
        judgement.undecided = Some(format!("the search for G-single takes over {steps} steps; a larger budget helps"));
        return None;
    };
    let inferred = history.kind() == KeyType::RwRegister;
    let forbidden = cycles.into_iter().filter(|cycle| forbids(model, cycle.anomaly(), inferred));
    forbidden.min_by_key(|cycle| cycle.steps.len())
}

impl Checker for Transactions {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        checked(self.kind, record, &|history| judge(history, budget))
    }
}

/// Reads the transactions of a record, and converts their judgement to a result.
fn checked(kind: KeyType, record: &Record, judge: &dyn Fn(&History) -> Judgement) -> CheckResult {
    match reading::read_with_repeats(kind, &record.operations) {
        Ok(history) => {
            let judgement = judge(&history);
            match reading::repeat(&history, &record.operations).filter(|_| judgement.undecided.is_some()) {
                Some(reason) => CheckResult::unfit(reason),
                None => tell::result(&history, &judgement, &record.operations)
                    .not_judged_unless(record.shows_data(), "no transaction read anything"),
            }
        }
        Err(reason) => match reading::non_lists(&record.operations) {
            violations if violations.is_empty() || kind != KeyType::ListAppend => CheckResult::unfit(reason),
            violations => CheckResult::of(violations, [], String::new),
        },
    }
}

/// Returns the counts for the results.
fn counts(history: &History, judgement: &Judgement) -> BTreeMap<String, u64> {
    let sizes = [
        ("transactions", history.len() as u64),
        ("keys", history.keys() as u64),
        ("operations", history.operations() as u64),
        ("edges", judgement.edges),
    ];
    let mut counts: BTreeMap<String, u64> = crate::sort::tree(sizes.map(|(name, count)| (name.to_owned(), count)));
    counts.extend(judgement.anomalies());
    counts.extend(judgement.is_incomplete.then(|| (INCOMPLETE.to_owned(), 1)));
    if judgement.contradictions > 0 {
        counts.insert(CONTRADICTIONS.to_owned(), judgement.contradictions);
    }
    counts
}
