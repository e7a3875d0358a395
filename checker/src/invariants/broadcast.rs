//! Checks a set that only grows, and whose elements have to reach every node. Reads may be old until the time for
//! recovery is over. The check takes time linear in the length of all reads together.
//!
//! An element is *known* from its acknowledgement, or from the end of the first read that has it. Its *stable latency*
//! runs from then to the start of the last read that lacks it, as in Maelstrom.

use crate::{
    Budget, CheckResult, Checker, IMPOSSIBLE_VALUE, OnPrefix, Record, Rounds, Violation, WitnessOperation,
    history::{Invocation, Operation, Outcome},
    keyed::answer,
    promise::Ending,
    property::Property,
    text::time,
    values::value_text,
};
use rustc_hash::FxHashMap;
use serde_json::{Value, json};
use std::time::Duration;

const READ: &str = "read";
/// The quantiles of the stable latencies in percent, each with the name of its count.
const QUANTILES: [(&str, usize); 5] = [
    ("stable_ms_min", 0),
    (Broadcast::MEDIAN, 50),
    ("stable_ms_p95", 95),
    ("stable_ms_p99", 99),
    (Broadcast::MAX, 100),
];

/// The checker for one set. `read` returns `[key, elements]`, and any other operation adds its `[key, element]`. No
/// element is added twice.
#[derive(Clone, Copy, Debug, Default)]
pub struct Broadcast {
    /// How long the nodes may differ, from the first final read on.
    pub recovery: Duration,
}

struct Element<'a> {
    add: &'a Operation,
    /// The operation at whose end the element became known.
    known: Option<&'a Operation>,
    /// The positions of the last read that has the element, and of the last one that lacks it.
    last_present: Option<usize>,
    last_absent: Option<usize>,
}

struct Read<'a> {
    operation: &'a Operation,
    /// The positions of its elements.
    elements: Vec<usize>,
}

#[derive(Default)]
struct History<'a> {
    elements: Vec<Element<'a>>,
    /// The reads that succeeded, in the order of their starts.
    reads: Vec<Read<'a>>,
    violations: Vec<Violation>,
    /// Whether a node may still catch up, or no node has answered a final read.
    is_open: bool,
}

impl Broadcast {
    pub const NAME: &str = "broadcast";
    /// The names of the counts with the median and the maximum of the stable latencies.
    pub const MEDIAN: &str = "stable_ms_median";
    pub const MAX: &str = "stable_ms_max";
    /// The properties that an element violates if some nodes lack it in the end, and if a read has it twice.
    pub const UNDELIVERED: &str = Property::UndeliveredElement.name();
    pub const DUPLICATED: &str = Property::DuplicatedElement.name();

    fn history<'a>(&self, record: &'a Record) -> Result<History<'a>, String> {
        let mut history = History::default();
        let mut positions: FxHashMap<&Value, usize> = FxHashMap::default();
        for add in record.operations.iter().filter(|add| add.f != READ && add.outcome != Outcome::Fail) {
            if positions.insert(&add.input[1], history.elements.len()).is_some() {
                return Err(format!("event {}: {} is added a second time", add.call, value_text(&add.input[1])));
            }
            let known = (add.outcome == Outcome::Ok).then_some(add);
            history.elements.push(Element { add, known, last_present: None, last_absent: None });
        }
        for read in record.operations.iter().filter(|read| read.f == READ && read.outcome == Outcome::Ok) {
            history.add_read(read, answer(read)?, &positions);
        }
        history.find_last_absences();
        history.judge_end(Ending::of(record, self.recovery, |operation| operation.f != READ));
        Ok(history)
    }
}

impl<'a> History<'a> {
    fn add_read(&mut self, operation: &'a Operation, answer: &Value, positions: &FxHashMap<&Value, usize>) {
        let (number, mut elements) = (self.reads.len(), Vec::new());
        let mut wrong = (!answer.is_array()).then_some((IMPOSSIBLE_VALUE, answer, "a set is read as a list"));
        for value in answer.as_array().into_iter().flatten() {
            let position = positions.get(value).filter(|it| Some(self.elements[**it].add.call) < operation.ret);
            let Some(&position) = position else {
                wrong = Some((IMPOSSIBLE_VALUE, value, "no client had begun to add that, or its addition failed"));
                continue;
            };
            let element = &mut self.elements[position];
            if element.last_present.replace(number) == Some(number) {
                wrong = Some((Broadcast::DUPLICATED, value, "it stands twice in the answer, and a set has it once"));
            }
            if element.known.is_none_or(|known| operation.ret < known.ret) {
                element.known = Some(operation);
            }
            elements.push(position);
        }
        // Later reads usually repeat the mistake.
        if let Some((property, value, because)) = wrong.filter(|_| self.violations.is_empty()) {
            let value = value_text(value);
            let summary = format!("process {} read {value}{}, but {because}", operation.process, operation.at_node());
            let shown = vec![WitnessOperation::of(operation, format!("read with {value}"))];
            self.violations.push(Violation::shown(property, ("set", "{}"), summary, Vec::new(), shown));
        }
        self.reads.push(Read { operation, elements });
    }

    /// Goes back through the reads. Only the elements of a read stay undecided, so no step costs more than two reads.
    fn find_last_absences(&mut self) {
        let mut undecided: Vec<usize> = (0..self.elements.len()).collect();
        let mut seen_in = vec![usize::MAX; self.elements.len()];
        for (number, read) in self.reads.iter().enumerate().rev() {
            read.elements.iter().for_each(|position| seen_in[*position] = number);
            for position in undecided.extract_if(.., |position| seen_in[*position] != number) {
                self.elements[position].last_absent = Some(number);
            }
        }
    }

    fn judge_end(&mut self, ending: Ending) {
        // Where the node is not known, another process may have repeated any read but the newest.
        let counts = |(number, read): &(usize, &Read<'_>)| {
            read.operation.node.is_some() || ending.is_late(read.operation) || number + 1 == self.reads.len()
        };
        let last =
            ending.last_reads(self.reads.iter().enumerate().filter(counts).map(|(_, read)| (read.operation, read)));
        let mut holders = vec![0; self.elements.len()];
        last.iter().flat_map(|read| &read.elements).for_each(|position| holders[*position] += 1);
        self.is_open = last.is_empty();
        for read in last {
            let mut has = vec![false; self.elements.len()];
            read.elements.iter().for_each(|position| has[*position] = true);
            let lacking = self.elements.iter().enumerate().filter(|(position, _)| !has[*position]);
            let mut lacking: Vec<_> = lacking.filter_map(|(position, it)| Some((position, it.known?))).collect();
            self.is_open |= !lacking.is_empty();
            lacking.retain(|(_, known)| known.ret < Some(read.operation.call));
            if let Some(&(position, known)) = lacking.first().filter(|_| ending.is_late(read.operation)) {
                let element = value_text(&self.elements[position].add.input[1]);
                self.violations.push(missing(&element, [known, read.operation], holders[position], lacking.len() - 1));
            }
        }
    }

    /// Returns the stable latencies in ms, sorted, of the elements that the last read has.
    fn latencies(&self) -> Vec<u64> {
        let latency = |element: &Element<'_>| {
            let known = element.known.filter(|_| element.last_present > element.last_absent)?.end_time?;
            let absent = element.last_absent.map_or(0, |read| self.reads[read].operation.call_time);
            Some(absent.saturating_sub(known) / 1_000_000)
        };
        let mut latencies: Vec<u64> = self.elements.iter().filter_map(latency).collect();
        latencies.sort_unstable();
        latencies
    }
}

/// `holders` is the number of last reads that have the element, and `others` that of the other elements that `read` lacks.
fn missing(element: &str, [known, read]: [&Operation; 2], holders: usize, others: usize) -> Violation {
    let (did, text) = match known.f.as_str() {
        READ => ("read", format!("read with {element}")),
        f => ("acknowledged", format!("{f} {element}")),
    };
    let summary =
        format!("{element} was {did}{}, and the last read{} does not have it", known.at_node(), read.at_node());
    let mut explanation = vec![
        format!("{element} was {did}{} at {}.", known.at_node(), time(known.end_time.unwrap_or_default())),
        format!("The read{} began at {}, after the time for recovery.", read.at_node(), time(read.call_time)),
        format!("{element} is in {holders} of the nodes' last reads."),
    ];
    explanation.extend((others > 0).then(|| format!("This read lacks {} elements in all.", others + 1)));
    let shown = vec![WitnessOperation::of(known, text), WitnessOperation::of(read, format!("read without {element}"))];
    let property = if holders == 0 { Property::LostElement.name() } else { Broadcast::UNDELIVERED };
    Violation::shown(property, ("set", "{}"), summary, explanation, shown)
}

impl Checker for Broadcast {
    fn name(&self) -> &'static str {
        Broadcast::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let history = match self.history(record) {
            Ok(history) => history,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let latencies = history.latencies();
        let known = history.elements.iter().filter(|element| element.known.is_some()).count();
        let stale = latencies.iter().filter(|latency| **latency > 0).count();
        let counts = [("elements", known), ("stable", latencies.len()), ("stale", stale)];
        let mut counts = counts.map(|(name, count)| (name, count as u64)).to_vec();
        let mut summary = format!("each node that was asked has all {known} elements");
        if let Some(last) = latencies.len().checked_sub(1) {
            let quantiles = QUANTILES.map(|(name, share)| (name, latencies[last.min(latencies.len() * share / 100)]));
            let [_, median, p95, p99, max] = quantiles.map(|(_, ms)| ms);
            summary += &format!("; stable latency in ms: median {median}, p95 {p95}, p99 {p99}, max {max}");
            counts.extend(quantiles);
        }
        let result = CheckResult::of(history.violations, counts, || summary);
        let reason = "the set was not read at the end, or not until the nodes agreed".to_owned();
        let result = result.unknown_if(history.is_open && known > 0, reason);
        result.not_judged_unless(known > 0, "no element was added")
    }

    fn rounds(&self) -> Rounds {
        Rounds::UntilNodesAgree
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        let is_open = self.history(record).is_ok_and(|history| history.is_open && history.violations.is_empty());
        let first = record.operations.first().filter(|_| is_open);
        Vec::from_iter(first.map(|first| Invocation::new(READ, json!([first.input[0], null]))))
    }
}
