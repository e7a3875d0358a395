//! Merges the traces of all nodes in order of time.

use super::property::TracePosition;
use crate::history::trace::TraceEvent;
use std::collections::VecDeque;

/// The lines of all traces that have not been judged yet.
#[derive(Debug)]
pub struct Merge(Vec<Waiting>);

/// The waiting lines of one trace.
#[derive(Debug, Default)]
struct Waiting {
    lines: VecDeque<(u64, TraceEvent)>,
    /// The time of the last line that was added.
    reached: u64,
    /// Whether further lines are ignored.
    is_closed: bool,
}

impl Merge {
    pub fn new(traces: usize) -> Merge {
        Merge((0..traces).map(|_| Waiting::default()).collect())
    }

    /// Adds the next line of a trace.
    ///
    /// # Errors
    /// Returns the time of the preceding line if that is later.
    pub fn push(&mut self, spot: TracePosition, event: TraceEvent) -> Result<(), u64> {
        let waiting = &mut self.0[spot.node];
        if waiting.is_closed {
            return Ok(());
        }
        if event.t < waiting.reached {
            return Err(waiting.reached);
        }
        waiting.reached = event.t;
        waiting.lines.push_back((spot.line, event));
        Ok(())
    }

    /// Ignores all further lines of a trace.
    pub fn close(&mut self, node: usize) {
        self.0[node].is_closed = true;
    }

    /// Ignores all further lines of a trace, and removes those that are waiting.
    pub fn forget(&mut self, node: usize) {
        self.close(node);
        self.0[node].lines.clear();
    }

    /// Returns the earliest line up to the time `until`. Of several lines with the same time, returns that of the first
    /// trace.
    pub fn pop(&mut self, until: u64) -> Option<(TracePosition, TraceEvent)> {
        let heads = self.0.iter().enumerate().filter_map(|(node, waiting)| {
            let (_, event) = waiting.lines.front()?;
            Some((event.t, node))
        });
        let (_, node) = heads.min().filter(|(t, _)| *t <= until)?;
        let (line, event) = self.0[node].lines.pop_front()?;
        Some((TracePosition { node, line }, event))
    }
}
