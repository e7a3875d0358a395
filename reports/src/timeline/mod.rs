//! The layout of a violation's operations on a time axis: the positions of bars, texts and arrows. The chart and the
//! HTML page use the same layout.

mod arrow;
mod lanes;
mod rows;
mod words;

pub use arrow::Arrow;

use crate::axis::TimeAxis;
use whitewater_model::{
    checker::{Witness, WitnessOperation, WitnessOrder},
    history::{Outcome, event_number, numbered},
};

/// The height of a bar.
pub const BAR: f64 = 11.0;
/// The free space above and below the rows of a lane.
const PADDING: f64 = 7.0;

/// The part of a witness that is drawn.
#[derive(Clone, Copy, Debug)]
pub struct Evidence<'a> {
    /// The accused operations: those that prove the violation.
    pub operations: &'a [WitnessOperation],
    /// Other operations, which are shown for context.
    pub context: &'a [WitnessOperation],
    /// The reason why the accused operations cannot be ordered.
    pub order: &'a WitnessOrder,
}

impl<'a> Evidence<'a> {
    /// Returns the evidence of a witness if it consists of operations.
    pub fn of(witness: &'a Witness) -> Option<Evidence<'a>> {
        match witness {
            Witness::Operations { operations, context, order, .. } if !operations.is_empty() => {
                Some(Evidence { operations, context, order })
            }
            _ => None,
        }
    }

    /// Returns whether the operations are transactions.
    fn are_transactions(&self) -> bool {
        self.operations.iter().any(WitnessOperation::is_transaction)
    }

    /// Returns the number of operations, such as `4 operations` or `2 transactions`.
    pub fn counted(&self) -> String {
        let (one, many) =
            if self.are_transactions() { ("transaction", "transactions") } else { ("operation", "operations") };
        crate::text::plural(self.operations.len() as u64, one, many)
    }
}

/// A complete layout.
#[derive(Debug)]
pub struct Timeline<'a> {
    pub axis: TimeAxis,
    /// The lanes of the processes, from top to bottom.
    pub lanes: Vec<ProcessLane>,
    /// The bars. Those of context operations come first.
    pub bars: Vec<Bar<'a>>,
    /// The arrows, which show the order of operations.
    pub arrows: Vec<Arrow>,
    /// The height of all lanes together.
    pub height: f64,
    /// The number of operations that are not drawn for lack of room.
    pub left_out: usize,
}

/// The lane of a process.
#[derive(Debug, PartialEq)]
pub struct ProcessLane {
    pub process: u64,
    /// The upper edge of the lane.
    pub top: f64,
    pub height: f64,
    /// The vertical middle of the lane's name.
    pub name_middle: f64,
}

/// The bar of an operation with its position.
#[derive(Debug)]
pub struct Bar<'a> {
    pub operation: &'a WitnessOperation,
    /// Whether the operation is one of those that prove the violation, and not only context.
    pub accused: bool,
    /// Whether the operation cannot come next after the longest possible order.
    pub impossible: bool,
    /// The left end of the bar.
    pub left: f64,
    /// The right end of the bar.
    pub right: f64,
    /// The upper edge of the bar.
    pub top: f64,
    /// Whether the bar has no end, because the operation may take effect at any later time.
    pub open: bool,
    /// The texts that describe the operation.
    pub texts: Vec<Text>,
}

/// A line of text with its position.
#[derive(Clone, Debug, PartialEq)]
pub struct Text {
    pub text: String,
    /// The left edge of the text.
    pub left: f64,
    /// The vertical middle of the text.
    pub middle: f64,
}

impl<'a> Timeline<'a> {
    /// Lays out the evidence between the two `sides`. `measure` returns the width of a text.
    pub fn new(evidence: Evidence<'a>, run_end: u64, sides: (f64, f64), measure: impl Fn(&str) -> f64) -> Timeline<'a> {
        if evidence.are_transactions() {
            rows::lay_out(evidence, run_end, sides, measure)
        } else {
            lanes::lay_out(evidence, run_end, sides, measure)
        }
    }

    fn empty(axis: TimeAxis) -> Timeline<'a> {
        let (lanes, bars, arrows) = (Vec::new(), Vec::new(), Vec::new());
        Timeline { axis, lanes, bars, arrows, height: 0.0, left_out: 0 }
    }
}

impl<'a> Bar<'a> {
    pub fn outcome(&self) -> Outcome {
        match self.operation.outcome.as_str() {
            "ok" => Outcome::Ok,
            "fail" => Outcome::Fail,
            _ => Outcome::Info,
        }
    }

    /// Creates the bar of an operation, without a vertical position and texts.
    fn new(operation: &'a WitnessOperation, axis: TimeAxis) -> Bar<'a> {
        // An operation with an unknown outcome may take effect long after its client has stopped waiting.
        let open = operation.end.is_none() || operation.outcome == "info";
        let left = axis.x(operation.start);
        let right = if open { axis.right } else { axis.x(operation.end.unwrap_or(u64::MAX)) };
        let right = right.max(left + 3.0);
        Bar { operation, accused: true, impossible: false, left, right, top: 0.0, open, texts: Vec::new() }
    }
}

/// Returns a time axis that contains all operations, with a margin.
fn axis<'a>(
    operations: impl Iterator<Item = &'a WitnessOperation> + Clone,
    run_end: u64,
    left: f64,
    right: f64,
) -> TimeAxis {
    let start = operations.clone().map(|operation| operation.start).min().unwrap_or(0);
    let ends = operations.map(|operation| match operation.end {
        Some(end) if operation.outcome != "info" => end,
        _ => operation.start,
    });
    let end = ends.max().unwrap_or(run_end).max(start);
    let (first, margin) = if event_number(start).is_some() { (numbered(0), 1) } else { (0, 50_000) };
    let margin = ((end - start) / 12).max(margin);
    TimeAxis::new(start.saturating_sub(margin).max(first), end.saturating_add(margin), left, right)
}
